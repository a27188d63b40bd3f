//! `attributes` and `resource`: actions on attributes.

use super::Processor;
use super::matching::{Match, Properties};
use super::settings::Settings;
use crate::data::{Attributes as Pairs, METRIC, Telemetry, attribute, set_attribute};
use base::{Error, Result};
use model::go_regex::GoRegex;
use serde_json::Value;
use std::borrow::Cow;
use wire::otlp::value::{AnyValue, KeyValue};

/// The processors `attributes` and `resource`.
#[derive(Debug)]
pub struct Attributes {
    actions: Vec<Action>,
    chosen: Option<Match>,
    is_of_resources: bool,
}

#[derive(Debug)]
struct Action {
    key: String,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    Set { inserts: bool, updates: bool, value: Source, default: Option<AnyValue<'static>> },
    Delete(Option<GoRegex>),
    Hash(Option<GoRegex>),
    Extract(GoRegex),
    Convert(Type),
}

#[derive(Debug)]
enum Source {
    Value(AnyValue<'static>),
    Attribute(String),
    Nothing,
}

#[derive(Clone, Copy, Debug)]
enum Type {
    Int,
    Double,
    Text,
}

impl Attributes {
    /// The processor `attributes`, which changes log records, spans, and points of metrics.
    pub fn of_items(settings: &Settings) -> Result<Self> {
        let actions = settings.each("actions", Action::new);
        Ok(Self { actions, chosen: Match::read(settings, Properties::Items)?, is_of_resources: false })
    }

    /// The processor `resource`.
    pub fn of_resources(settings: &Settings) -> Result<Self> {
        let actions = settings.each("attributes", Action::new);
        Ok(Self { actions, chosen: None, is_of_resources: true })
    }

    fn change<'a>(&'a self, pairs: &mut Pairs<'a>) {
        self.actions.iter().for_each(|action| action.apply(pairs));
    }
}

impl Action {
    fn new(keys: &Settings) -> Result<Self> {
        let key: String = keys.take("key");
        let name: String = keys.take("action");
        let pattern = keys.optional::<String>("pattern").filter(|pattern| !pattern.is_empty());
        let pattern = pattern.map(|pattern| GoRegex::new(&pattern)).transpose()?;
        let kind = match name.to_lowercase().as_str() {
            name @ ("insert" | "update" | "upsert") => {
                let value: Option<Value> = keys.optional("value");
                let from: String = keys.take("from_attribute");
                let default: Option<Value> = keys.optional("default_value");
                Kind::Set {
                    inserts: name != "update",
                    updates: name != "insert",
                    value: match value {
                        Some(value) => Source::Value(literal(&value)),
                        None if !from.is_empty() => Source::Attribute(from),
                        None => Source::Nothing,
                    },
                    default: default.map(|value| literal(&value)),
                }
            }
            "delete" => Kind::Delete(pattern),
            "hash" => Kind::Hash(pattern),
            "extract" => Kind::Extract(
                pattern.ok_or_else(|| Error::invalid(format!("the action for {key:?} has no pattern")))?,
            ),
            "convert" => Kind::Convert(match keys.take::<String>("converted_type").as_str() {
                "int" => Type::Int,
                "double" => Type::Double,
                "string" => Type::Text,
                other => {
                    return Err(Error::invalid(format!(
                        "converted_type must be int, double or string, not {other:?}"
                    )));
                }
            }),
            other => return Err(Error::invalid(format!("the agent does not have the action {other:?}"))),
        };
        Ok(Self { key, kind })
    }

    fn apply<'a>(&'a self, pairs: &mut Pairs<'a>) {
        let is_named = |regex: &Option<GoRegex>, pair: &KeyValue<'a>| {
            *pair.key == *self.key.as_bytes() || regex.as_ref().is_some_and(|regex| regex.is_match(&pair.key))
        };
        match &self.kind {
            Kind::Set { inserts, updates, value, default } => {
                let is_known = attribute(pairs, self.key.as_bytes()).is_some();
                if !if is_known { *updates } else { *inserts } {
                    return;
                }
                let value = match value {
                    Source::Value(value) => Some(borrowed(value)),
                    Source::Attribute(key) => attribute(pairs, key.as_bytes()).cloned(),
                    Source::Nothing => None,
                };
                if let Some(value) = value.or_else(|| default.as_ref().map(borrowed)) {
                    set_attribute(pairs, Cow::Borrowed(self.key.as_bytes()), value);
                }
            }
            Kind::Delete(regex) => pairs.retain(|pair| !is_named(regex, pair)),
            Kind::Hash(regex) => {
                for pair in pairs.iter_mut().filter(|pair| is_named(regex, pair)) {
                    let hash = hashed(&pair.value);
                    pair.value = AnyValue::String(hash.into_bytes().into());
                }
            }
            Kind::Extract(regex) => {
                let Some(AnyValue::String(text)) = attribute(pairs, self.key.as_bytes()).cloned() else {
                    return;
                };
                let Some(captures) = regex.compiled().captures(&text) else { return };
                for (at, name) in regex.group_names().iter().enumerate() {
                    if let (Some(name), Some(found)) = (name, captures.get(at)) {
                        let value = AnyValue::String(found.as_bytes().to_vec().into());
                        set_attribute(pairs, Cow::Borrowed(name.as_bytes()), value);
                    }
                }
            }
            Kind::Convert(to) => {
                if let Some(pair) = pairs.iter_mut().find(|pair| *pair.key == *self.key.as_bytes())
                    && let Some(value) = converted(&pair.value, *to)
                {
                    pair.value = value;
                }
            }
        }
    }
}

fn converted(value: &AnyValue<'_>, to: Type) -> Option<AnyValue<'static>> {
    let text = value.text();
    let text = String::from_utf8_lossy(&text);
    match (to, value) {
        (Type::Text, _) => Some(AnyValue::String(text.into_owned().into_bytes().into())),
        (Type::Int, AnyValue::Double(number)) => Some(AnyValue::Int(*number as i64)),
        (Type::Int, AnyValue::Bool(value)) => Some(AnyValue::Int(i64::from(*value))),
        (Type::Int, _) => text.parse().ok().map(AnyValue::Int),
        (Type::Double, AnyValue::Bool(value)) => Some(AnyValue::Double(f64::from(u8::from(*value)))),
        (Type::Double, _) => text.parse().ok().map(AnyValue::Double),
    }
}

/// A value of the settings.
fn literal(value: &Value) -> AnyValue<'static> {
    match value {
        Value::Null => AnyValue::Empty,
        Value::Bool(value) => AnyValue::Bool(*value),
        Value::Number(number) => match number.as_i64() {
            Some(number) => AnyValue::Int(number),
            None => AnyValue::Double(number.as_f64().unwrap_or_default()),
        },
        Value::String(text) => AnyValue::String(text.as_bytes().to_vec().into()),
        Value::Array(items) => AnyValue::Array(items.iter().map(literal).collect()),
        Value::Object(entries) => {
            let pair = |(key, value): (&String, &Value)| KeyValue {
                key: key.as_bytes().to_vec().into(),
                value: literal(value),
            };
            AnyValue::Map(entries.iter().map(pair).collect())
        }
    }
}

fn borrowed<'a>(value: &'a AnyValue<'static>) -> AnyValue<'a> {
    match value {
        AnyValue::String(text) => AnyValue::String(Cow::Borrowed(text)),
        other => other.clone(),
    }
}

impl Processor for Attributes {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        if self.actions.is_empty() {
            return Ok(data);
        }
        for group in &mut data.resources {
            if self.is_of_resources {
                self.change(group.resource.attributes_mut());
                continue;
            }
            for scope in &mut group.scopes {
                for item in &mut scope.items {
                    let is_chosen = self
                        .chosen
                        .as_ref()
                        .is_none_or(|chosen| chosen.chooses(&mut group.resource, &mut scope.scope, item));
                    if !is_chosen {
                        continue;
                    }
                    if std::ptr::eq(item.kind(), &METRIC) {
                        let mut points = item.take_inner();
                        points.iter_mut().for_each(|point| self.change(point.attributes_mut()));
                        item.put_inner(points, false);
                    } else {
                        self.change(item.attributes_mut());
                    }
                }
            }
        }
        Ok(data)
    }
}

/// The SHA-256 of a value. Numbers are hashed with the same byte encoding as in the Collector.
fn hashed(value: &AnyValue<'_>) -> String {
    let bytes = match value {
        AnyValue::Bool(flag) => vec![u8::from(*flag)],
        AnyValue::Int(number) => number.to_le_bytes().to_vec(),
        AnyValue::Double(number) => number.to_le_bytes().to_vec(),
        other => other.text().into_owned(),
    };
    base::hex::encode(aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &bytes).as_ref())
}
