//! Filter policies, which choose the spans that generated metrics count.

use crate::{FilterAttribute, FilterMatch, FilterPolicy, FilterValue};
use base::{Error, Result};
use model::attribute::{TextType, Value};
use model::go_regex::GoRegex;
use model::labels::LabelsRef;
use model::span::{RESOURCE, SPAN_KINDS, STATUS_CODES, SpanHead};

/// Compiled filter policies. The default accepts every span.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FilterPolicies {
    include: Vec<Vec<Condition>>,
    include_any: Vec<Vec<Condition>>,
    exclude: Vec<Vec<Condition>>,
}

#[derive(Clone, Debug, PartialEq)]
struct Condition {
    field: Field,
    test: Test,
}

#[derive(Clone, Debug, PartialEq)]
enum Field {
    Name,
    Kind,
    Status,
    /// An attribute of the span, given by the labels that can store it. An exact match has one label. A
    /// regular expression has one label for each type, with the string type first, and sees the values of the
    /// other types as empty.
    Span(Vec<String>),
    /// An attribute of the resource, given by its labels as for `Span`.
    Resource(Vec<String>),
}

#[derive(Clone, Debug, PartialEq)]
enum Test {
    Equal(String),
    Regex(Box<GoRegex>),
}

impl FilterPolicies {
    /// Compiles `policies`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the number of the first invalid policy.
    pub fn new(policies: &[FilterPolicy]) -> Result<Self> {
        let mut filter = Self::default();
        for (number, policy) in (1_usize..).zip(policies) {
            if *policy == FilterPolicy::default() {
                return Err(Error::invalid(format!("policy {number} needs include, include_any or exclude")));
            }
            for (key, written, compiled) in [
                ("include", &policy.include, &mut filter.include),
                ("include_any", &policy.include_any, &mut filter.include_any),
                ("exclude", &policy.exclude, &mut filter.exclude),
            ] {
                let Some(written) = written else { continue };
                let located =
                    |error: Error| Error::invalid(format!("{key} of policy {number}: {}", error.message()));
                compiled.push(conditions(written).map_err(located)?);
            }
        }
        Ok(filter)
    }

    /// Whether a span passes the filter, given the `labels` of its stream and the `metadata` of its row.
    ///
    /// A span that matches any `exclude` policy fails. Otherwise it passes if it matches any `include_any`
    /// policy, or if there are `include` policies and it matches all of them. Without policies of either kind
    /// it passes too.
    pub fn accepts(&self, labels: LabelsRef<'_>, span: &SpanHead<'_>, metadata: LabelsRef<'_>) -> bool {
        let matches = |all: &Vec<Condition>| all.iter().all(|one| one.holds(labels, span, metadata));
        let is_included = || {
            if self.include.is_empty() {
                self.include_any.is_empty()
            } else {
                self.include.iter().all(matches)
            }
        };
        !self.exclude.iter().any(matches) && (self.include_any.iter().any(matches) || is_included())
    }
}

fn conditions(written: &FilterMatch) -> Result<Vec<Condition>> {
    let is_regex = match written.match_type.as_str() {
        "strict" => false,
        "regex" => true,
        other => return Err(Error::invalid(format!("match_type is {other:?}; it must be strict or regex"))),
    };
    written.attributes.iter().map(|attribute| Condition::new(attribute, is_regex)).collect()
}

impl Condition {
    fn new(FilterAttribute { key, value }: &FilterAttribute, is_regex: bool) -> Result<Self> {
        let value = match value {
            None => return Err(Error::invalid(format!("the key {key:?} needs a value"))),
            Some(FilterValue::Bool(value)) => Value::Bool(*value),
            Some(FilterValue::Int(value)) => Value::Int(*value),
            Some(FilterValue::Double(value)) => Value::Double(*value),
            Some(FilterValue::Text(value)) => Value::String(value.clone()),
        };
        let labels = |prefix: &str, name: &str| -> Vec<String> {
            let name = format!("{prefix}{}", name.replace('"', ""));
            if is_regex {
                TextType::labels_of(&name).collect()
            } else {
                vec![value.to_label(&name).0.into_owned()]
            }
        };
        let field = match (key.as_str(), key.split_once('.').filter(|(_, name)| !name.is_empty())) {
            ("name" | "span:name", _) => Field::Name,
            ("kind" | "span:kind", _) => Field::Kind,
            ("status" | "span:status", _) => Field::Status,
            (_, Some(("span", name))) => Field::Span(labels("", name)),
            (_, Some(("resource", name))) => Field::Resource(labels(RESOURCE, name)),
            _ => {
                return Err(Error::invalid(format!(
                    "the key {key:?} must be name, kind, status, span.NAME or resource.NAME"
                )));
            }
        };
        let text = value.to_label("").1.into_owned();
        if (is_regex || field == Field::Name) && !matches!(value, Value::String(_)) {
            return Err(Error::invalid(format!(
                "the value {text} of {key} must be a text; put it in quotes"
            )));
        }
        if is_regex {
            return Ok(Self { field, test: Test::Regex(Box::new(GoRegex::new(&text)?)) });
        }
        let names: &[&str] = match field {
            Field::Kind => &SPAN_KINDS,
            Field::Status => &STATUS_CODES,
            _ => &[],
        };
        if !names.is_empty() && !names.contains(&text.as_str()) {
            return Err(Error::invalid(format!("{key} is {text:?}; it must be one of {}", names.join(", "))));
        }
        Ok(Self { field, test: Test::Equal(text) })
    }

    fn holds(&self, labels: LabelsRef<'_>, span: &SpanHead<'_>, metadata: LabelsRef<'_>) -> bool {
        let text = match &self.field {
            Field::Name => Some(span.name.as_bytes()),
            Field::Kind => SPAN_KINDS.get(usize::from(span.kind)).map(|name| name.as_bytes()),
            Field::Status => STATUS_CODES.get(usize::from(span.status)).map(|name| name.as_bytes()),
            Field::Span(names) => find(metadata, names),
            Field::Resource(names) => find(labels, names),
        };
        text.is_some_and(|text| match &self.test {
            Test::Equal(value) => value.as_bytes() == text,
            Test::Regex(regex) => regex.is_match(text),
        })
    }
}

/// The text of the attribute with the labels `names`. As in Tempo, a regular expression sees values of other types as empty.
fn find<'a>(labels: LabelsRef<'a>, names: &[String]) -> Option<&'a [u8]> {
    labels.pairs().find_map(|(label, text)| {
        let position = names.iter().position(|name| name.as_bytes() == label)?;
        Some(if position == 0 { text } else { &text[..0] })
    })
}
