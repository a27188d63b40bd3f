//! Conditions that policies test on single spans.

use crate::data::{Record, attribute};
use crate::ottl::{Condition, Context, EvalContext};
use crate::steps::settings::Settings;
use crate::steps::transform::ErrorMode;
use base::{Error, Result};
use model::go_regex::GoRegex;
use std::ops::RangeInclusive;
use wire::otlp::value::AnyValue;
use wire::protobuf::{FieldReader, FieldValue};

/// Status codes by their numbers.
const STATUS_CODES: [&str; 3] = ["UNSET", "OK", "ERROR"];
/// Types of all policies.
const TYPES: &str = "always_sample, latency, numeric_attribute, probabilistic, status_code, string_attribute, rate_limiting, \
                     bytes_limiting, span_count, trace_state, trace_flags, boolean_attribute, ottl_condition, and, not, drop \
                     and composite";

#[derive(Debug)]
pub enum SpanTest {
    /// An attribute of the span or of its resource.
    Attribute(String, ValueSet),
    Status(Vec<u64>),
    /// An entry of the trace state has one of these values.
    State(String, Vec<String>),
    /// The program has marked the span as sampled.
    Flags,
    /// One of the conditions on the span, or on one of its events, holds.
    Conditions(Vec<Condition>, Vec<Condition>),
}

/// Values of an attribute.
#[derive(Debug)]
pub enum ValueSet {
    Texts(Vec<String>),
    Patterns(Vec<GoRegex>),
    Numbers(RangeInclusive<i64>),
    Bool(bool),
}

impl SpanTest {
    /// Reads the section of a policy of the type `kind`.
    pub fn read(kind: &str, keys: &Settings) -> Result<Self> {
        let key =
            |keys: &Settings| keys.optional::<String>("key").ok_or_else(|| Error::invalid("key is missing"));
        Ok(match kind {
            "string_attribute" => {
                keys.allow(&[("cache_max_size", "it only sets the size of a cache")]);
                let values: Vec<String> = keys.take("values");
                let wanted = if keys.take("enabled_regex_matching") {
                    let patterns = values.iter().map(|value| GoRegex::new(value));
                    ValueSet::Patterns(patterns.collect::<Result<_, _>>()?)
                } else {
                    ValueSet::Texts(values)
                };
                Self::Attribute(key(keys)?, wanted)
            }
            "numeric_attribute" => {
                // The Collector treats a bound of 0 as no bound.
                let bound = |key: &str| Ok::<_, Error>(keys.optional::<i64>(key).filter(|bound| *bound != 0));
                let range = bound("min_value")?.unwrap_or(i64::MIN)..=bound("max_value")?.unwrap_or(i64::MAX);
                Self::Attribute(key(keys)?, ValueSet::Numbers(range))
            }
            "boolean_attribute" => Self::Attribute(key(keys)?, ValueSet::Bool(keys.take("value"))),
            "status_code" => {
                let number = |name: &String| match STATUS_CODES.iter().position(|known| known == name) {
                    Some(number) => Ok(number as u64),
                    None => {
                        Err(Error::invalid(format!("status codes are OK, ERROR and UNSET, not {name:?}")))
                    }
                };
                Self::Status(
                    keys.take::<Vec<String>>("status_codes").iter().map(number).collect::<Result<_, _>>()?,
                )
            }
            "trace_state" => Self::State(key(keys)?, keys.take("values")),
            "trace_flags" => Self::Flags,
            "ottl_condition" => {
                // A condition that fails keeps no trace, whatever the mode is.
                ErrorMode::read(keys, ErrorMode::Ignore);
                let conditions = |key: &str, context: Context| -> Result<Vec<Condition>> {
                    keys.take::<Vec<String>>(key).iter().map(|text| Condition::parse(text, context)).collect()
                };
                Self::Conditions(
                    conditions("span", Context::Span)?,
                    conditions("spanevent", Context::SpanEvent)?,
                )
            }
            other => return Err(Error::invalid(format!("there is no type {other:?}; there are {TYPES}"))),
        })
    }

    /// Whether `span` passes the test. It reads the span fields 3 (trace state), 15 (status) and 16 (flags,
    /// of which bit 0 means sampled).
    pub fn holds<'a>(
        &'a self,
        resource: &mut Record<'a>,
        scope: &mut Record<'a>,
        span: &mut Record<'a>,
        now_ns: i64,
    ) -> bool {
        match self {
            Self::Attribute(key, wanted) => [resource, span].into_iter().any(|record| {
                attribute(record.attributes(), key.as_bytes()).is_some_and(|value| wanted.has(value))
            }),
            Self::Status(codes) => codes.contains(&status_code(&span.text(15))),
            Self::State(key, values) => {
                let state = span.text(3);
                let state = String::from_utf8_lossy(&state);
                let mut entries = state.split(',').filter_map(|entry| entry.trim().split_once('='));
                entries.any(|(name, value)| name == key && values.iter().any(|wanted| wanted == value))
            }
            Self::Flags => span.number(16) & 1 == 1,
            Self::Conditions(of_span, of_events) => {
                let mut any = |conditions: &'a [Condition],
                               span: &mut Record<'a>,
                               event: Option<&mut Record<'a>>| {
                    let scope = Some(&mut *scope);
                    let item = Some(span);
                    let ctx =
                        &mut EvalContext { scope, item, inner: event, ..EvalContext::new(resource, now_ns) };
                    conditions.iter().any(|condition| condition.holds(ctx).unwrap_or(false))
                };
                if any(of_span, span, None) {
                    return true;
                }
                let mut events = if of_events.is_empty() { return false } else { span.take_inner() };
                let holds = events.iter_mut().any(|event| any(of_events, span, Some(event)));
                span.put_inner(events, false);
                holds
            }
        }
    }
}

impl ValueSet {
    fn has(&self, value: &AnyValue<'_>) -> bool {
        match (self, value) {
            (Self::Texts(texts), AnyValue::String(text)) => {
                !text.is_empty() && texts.iter().any(|wanted| wanted.as_bytes() == &**text)
            }
            (Self::Patterns(patterns), AnyValue::String(text)) => {
                !text.is_empty() && patterns.iter().any(|pattern| pattern.is_match(text))
            }
            (Self::Numbers(range), AnyValue::Int(number)) => range.contains(number),
            (Self::Bool(wanted), AnyValue::Bool(flag)) => wanted == flag,
            _ => false,
        }
    }
}

/// The code in an encoded status.
fn status_code(status: &[u8]) -> u64 {
    let mut fields = FieldReader::new(status, "Status");
    let mut code = 0;
    while let Ok(Some(field)) = fields.next_field() {
        if let (3, FieldValue::Varint(number)) = field {
            code = number;
        }
    }
    code
}
