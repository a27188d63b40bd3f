//! Parameters of tools: their schemas, and the check of arguments.

use crate::ToolError;
use crate::answer::cut;
use serde_json::{Map, Value, json};

/// Longest text of an argument, in bytes. Escaped, it must fit into the URL of a query.
const TEXT_BYTES_MAX: usize = 16 << 10;

#[derive(Clone, Copy)]
pub struct Parameter {
    pub name: &'static str,
    pub kind: Kind,
    pub description: &'static str,
}

#[derive(Clone, Copy)]
pub enum Kind {
    RequiredText,
    Text,
    /// One of these texts.
    Choice(&'static [&'static str]),
    /// A number from 1 to `max`.
    Count {
        default: u64,
        max: u64,
    },
}

pub const fn required(name: &'static str, description: &'static str) -> Parameter {
    Parameter { name, kind: Kind::RequiredText, description }
}

pub const fn optional(name: &'static str, description: &'static str) -> Parameter {
    Parameter { name, kind: Kind::Text, description }
}

pub const fn limit(default: u64, max: u64, description: &'static str) -> Parameter {
    Parameter { name: "limit", kind: Kind::Count { default, max }, description }
}

pub const SINCE: Parameter =
    optional("since", "Length of the range before its end, such as 15m or 2d. Default: 1h.");
pub const START: Parameter =
    optional("start", "Start of the range in RFC 3339 or as now-1h, instead of since.");
pub const END: Parameter = optional("end", "End of the range, in the same forms. Default: now.");
pub const ENVIRONMENT: Parameter = optional("environment", "Only services of this environment.");
pub const NAMESPACE: Parameter = optional("namespace", "Only services of this namespace.");
pub const LANGUAGE: Parameter = Parameter {
    name: "language",
    kind: Kind::Choice(&["logql", "promql", "traceql"]),
    description: "Language of the query. Default: the first of these in which it is valid; promql if it has __name__.",
};

impl Parameter {
    pub fn is_required(&self) -> bool {
        matches!(self.kind, Kind::RequiredText)
    }

    pub fn schema(&self) -> Value {
        let mut schema = match self.kind {
            Kind::RequiredText | Kind::Text => json!({"type": "string"}),
            Kind::Choice(choices) => json!({"type": "string", "enum": choices}),
            Kind::Count { default, max } => {
                json!({"type": "integer", "minimum": 1, "maximum": max, "default": default})
            }
        };
        schema["description"] = self.description.into();
        schema
    }

    /// Validates the argument, or returns the default. Models send null or "" for omitted arguments, and URLs carry numbers as strings.
    fn check(&self, argument: Option<&Value>) -> Result<Value, ToolError> {
        let argument = argument.filter(|value| !value.is_null() && *value != "");
        let wrong = |value: &Value, expected: String| {
            Err(ToolError::invalid(format!(
                "{} is {}, must be {expected}",
                self.name,
                cut(&value.to_string(), 80)
            )))
        };
        match (self.kind, argument) {
            (Kind::RequiredText, None) => {
                Err(ToolError::invalid(format!("{} is missing. {}", self.name, self.description)))
            }
            (Kind::Count { default, .. }, None) => Ok(default.into()),
            (_, None) => Ok(Value::Null),
            (Kind::Count { max, .. }, Some(value)) => match crate::answer::number_of(value) {
                Some(count) if count.fract() == 0.0 && (1.0..=max as f64).contains(&count) => {
                    Ok((count as u64).into())
                }
                _ => wrong(value, format!("a whole number from 1 to {max}")),
            },
            (Kind::Choice(choices), Some(value)) if !choices.iter().any(|choice| value == choice) => {
                wrong(value, format!("one of {}", choices.join(", ")))
            }
            (_, Some(value)) if value.as_str().is_some_and(|text| text.len() <= TEXT_BYTES_MAX) => {
                Ok(value.clone())
            }
            (_, Some(value)) => wrong(value, format!("a text of at most {TEXT_BYTES_MAX} bytes")),
        }
    }
}

/// Validates `arguments`, and returns an object with a valid value for each parameter.
pub fn check(parameters: &[Parameter], arguments: &Value) -> Result<Value, ToolError> {
    if !arguments.is_object() && !arguments.is_null() {
        return Err(ToolError::invalid("the arguments must be a JSON object"));
    }
    let names: Vec<&str> = parameters.iter().map(|parameter| parameter.name).collect();
    let mut given = arguments.as_object().into_iter().flat_map(Map::keys);
    if let Some(unknown) = given.find(|name| !names.contains(&name.as_str())) {
        let unknown = cut(unknown, 80);
        let names = names.join(", ");
        return Err(ToolError::invalid(format!("there is no parameter {unknown:?}, only {names}")));
    }
    let checked = parameters.iter().map(|one| Ok((one.name.to_owned(), one.check(arguments.get(one.name))?)));
    checked.collect::<Result<Map<_, _>, _>>().map(Value::Object)
}
