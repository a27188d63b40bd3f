//! Paths such as `resource.attributes["host.name"]`, resolved to the fields of records.

use super::call::Expression;
use crate::data::KIND_NAMES;
use base::{Error, Result};
use wire::otlp::value::AnyValue;

/// Kind of the records on which statements run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Context {
    Resource,
    Scope,
    Log,
    Span,
    SpanEvent,
    Metric,
    DataPoint,
}

/// The record that a path leads to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordLevel {
    Resource,
    Scope,
    /// The log record, span or metric.
    Item,
    /// The event of a span, or the point of a metric.
    Inner,
}

/// The type of a field, with its protobuf field number.
///
/// A `[u32; 4]` has one field number per kind of data point: number, histogram, exponential histogram and
/// summary. It is 0 if that kind lacks the field. Other records repeat their number four times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    Attributes,
    /// A map that lives as long as the statements run on one record.
    Cache,
    Text(u32),
    Int([u32; 4], IntegerEncoding),
    Float([u32; 4]),
    Time([u32; 4]),
    /// An ID, given by its field number and its length in bytes. `IdText` is the same ID in hexadecimal.
    Id(u32, usize),
    IdText(u32, usize),
    /// The body of a log record, and the same as text.
    Body,
    BodyText,
    TraceState,
    /// The kind of a span as one of these names, which are indexed by the kind's number.
    KindName(&'static [&'static str; 6]),
    StatusCode,
    StatusMessage,
    MetricType,
    /// A field of the message that holds a metric's data points.
    OfPoints(u32),
    IsMonotonic,
}

/// Wire type of an integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntegerEncoding {
    Varint,
    ZigZag,
    Fixed64,
    Fixed32,
}

/// A resolved path.
#[derive(Clone, Debug)]
pub struct Path {
    pub place: RecordLevel,
    pub access: Access,
    /// Keys and indexes after the field.
    pub keys: Vec<Expression>,
}

const fn int(number: u32, wire: IntegerEncoding) -> Access {
    Access::Int([number; 4], wire)
}

/// The two forms of a number point's value. A point has only one of them.
pub const VALUE_DOUBLE: Access = Access::Float([DOUBLE_FIELD, 0, 0, 0]);
pub const VALUE_INT: Access = Access::Int([INT_FIELD, 0, 0, 0], IntegerEncoding::Fixed64);
pub const DOUBLE_FIELD: u32 = 4;
pub const INT_FIELD: u32 = 6;

/// Field of a span that has its kind.
pub const KIND_FIELD: u32 = 6;

const RESOURCE: &[(&str, Access)] =
    &[("attributes", Access::Attributes), ("dropped_attributes_count", int(2, IntegerEncoding::Varint))];
const SCOPE: &[(&str, Access)] = &[
    ("name", Access::Text(1)),
    ("version", Access::Text(2)),
    ("attributes", Access::Attributes),
    ("dropped_attributes_count", int(4, IntegerEncoding::Varint)),
];
const LOG: &[(&str, Access)] = &[
    ("attributes", Access::Attributes),
    ("body", Access::Body),
    ("body.string", Access::BodyText),
    ("severity_number", int(2, IntegerEncoding::Varint)),
    ("severity_text", Access::Text(3)),
    ("event_name", Access::Text(12)),
    ("trace_id", Access::Id(9, 16)),
    ("trace_id.string", Access::IdText(9, 16)),
    ("span_id", Access::Id(10, 8)),
    ("span_id.string", Access::IdText(10, 8)),
    ("time_unix_nano", int(1, IntegerEncoding::Fixed64)),
    ("observed_time_unix_nano", int(11, IntegerEncoding::Fixed64)),
    ("time", Access::Time([1; 4])),
    ("observed_time", Access::Time([11; 4])),
    ("dropped_attributes_count", int(7, IntegerEncoding::Varint)),
    ("flags", int(8, IntegerEncoding::Fixed32)),
];
const SPAN: &[(&str, Access)] = &[
    ("attributes", Access::Attributes),
    ("name", Access::Text(5)),
    ("kind", int(KIND_FIELD, IntegerEncoding::Varint)),
    (
        "kind.string",
        Access::KindName(&["Unspecified", "Internal", "Server", "Client", "Producer", "Consumer"]),
    ),
    ("kind.deprecated_string", Access::KindName(&KIND_NAMES)),
    ("trace_id", Access::Id(1, 16)),
    ("trace_id.string", Access::IdText(1, 16)),
    ("span_id", Access::Id(2, 8)),
    ("span_id.string", Access::IdText(2, 8)),
    ("parent_span_id", Access::Id(4, 8)),
    ("parent_span_id.string", Access::IdText(4, 8)),
    ("trace_state", Access::TraceState),
    ("status.code", Access::StatusCode),
    ("status.message", Access::StatusMessage),
    ("start_time_unix_nano", int(7, IntegerEncoding::Fixed64)),
    ("end_time_unix_nano", int(8, IntegerEncoding::Fixed64)),
    ("start_time", Access::Time([7; 4])),
    ("end_time", Access::Time([8; 4])),
    ("dropped_attributes_count", int(10, IntegerEncoding::Varint)),
    ("dropped_events_count", int(12, IntegerEncoding::Varint)),
    ("dropped_links_count", int(14, IntegerEncoding::Varint)),
    ("flags", int(16, IntegerEncoding::Fixed32)),
];
const EVENT: &[(&str, Access)] = &[
    ("attributes", Access::Attributes),
    ("name", Access::Text(2)),
    ("time_unix_nano", int(1, IntegerEncoding::Fixed64)),
    ("time", Access::Time([1; 4])),
    ("dropped_attributes_count", int(4, IntegerEncoding::Varint)),
];
const METRIC: &[(&str, Access)] = &[
    ("name", Access::Text(1)),
    ("description", Access::Text(2)),
    ("unit", Access::Text(3)),
    ("type", Access::MetricType),
    ("metadata", Access::Attributes),
    ("aggregation_temporality", Access::OfPoints(2)),
    ("is_monotonic", Access::IsMonotonic),
];
const POINT: &[(&str, Access)] = &[
    ("attributes", Access::Attributes),
    ("start_time_unix_nano", int(2, IntegerEncoding::Fixed64)),
    // An exponential point has its start in field 2 and its time in field 3, too.
    ("time_unix_nano", int(3, IntegerEncoding::Fixed64)),
    ("start_time", Access::Time([2; 4])),
    ("time", Access::Time([3; 4])),
    ("value_double", VALUE_DOUBLE),
    ("value_int", VALUE_INT),
    ("flags", Access::Int([8, 10, 10, 8], IntegerEncoding::Varint)),
    ("count", Access::Int([0, 4, 4, 4], IntegerEncoding::Fixed64)),
    ("sum", Access::Float([0, 5, 5, 5])),
    ("scale", Access::Int([0, 0, 6, 0], IntegerEncoding::ZigZag)),
    ("zero_count", Access::Int([0, 0, 7, 0], IntegerEncoding::Fixed64)),
];

/// Names of constants, and their numbers.
const CONSTANTS: &[(&str, i64)] = &[
    ("SPAN_KIND_UNSPECIFIED", 0),
    ("SPAN_KIND_INTERNAL", 1),
    ("SPAN_KIND_SERVER", 2),
    ("SPAN_KIND_CLIENT", 3),
    ("SPAN_KIND_PRODUCER", 4),
    ("SPAN_KIND_CONSUMER", 5),
    ("STATUS_CODE_UNSET", 0),
    ("STATUS_CODE_OK", 1),
    ("STATUS_CODE_ERROR", 2),
    ("FLAG_NONE", 0),
    ("FLAG_NO_RECORDED_VALUE", 1),
    ("AGGREGATION_TEMPORALITY_UNSPECIFIED", 0),
    ("AGGREGATION_TEMPORALITY_DELTA", 1),
    ("AGGREGATION_TEMPORALITY_CUMULATIVE", 2),
    ("METRIC_DATA_TYPE_NONE", 0),
    ("METRIC_DATA_TYPE_GAUGE", 1),
    ("METRIC_DATA_TYPE_SUM", 2),
    ("METRIC_DATA_TYPE_HISTOGRAM", 3),
    ("METRIC_DATA_TYPE_EXPONENTIAL_HISTOGRAM", 4),
    ("METRIC_DATA_TYPE_SUMMARY", 5),
    ("SEVERITY_NUMBER_UNSPECIFIED", 0),
];
/// Levels, each with four severity numbers.
const SEVERITIES: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

/// The number of a constant such as `SPAN_KIND_SERVER`.
pub fn constant(name: &str) -> Option<AnyValue<'static>> {
    let known = CONSTANTS.iter().find(|(other, _)| *other == name).map(|(_, number)| *number);
    let severity = || {
        let level = name.strip_prefix("SEVERITY_NUMBER_")?;
        let (word, step) = match level.strip_suffix(['2', '3', '4']) {
            Some(word) => (word, i64::from(level.as_bytes()[word.len()] - b'1')),
            None => (level, 0),
        };
        Some(SEVERITIES.iter().position(|other| *other == word)? as i64 * 4 + 1 + step)
    };
    known.or_else(severity).map(AnyValue::Int)
}

impl Context {
    /// The context with this name in settings.
    pub fn parse(name: &str) -> Option<Self> {
        Some(match name {
            "resource" => Self::Resource,
            "scope" | "instrumentation_scope" => Self::Scope,
            "log" => Self::Log,
            "span" => Self::Span,
            "spanevent" => Self::SpanEvent,
            "metric" => Self::Metric,
            "datapoint" => Self::DataPoint,
            _ => return None,
        })
    }

    /// Returns the level and the fields of the record that a path's first segment names, or `None` if that
    /// record is not visible from this context. For example, `span` is visible from a span event.
    fn place(self, name: &str) -> Option<(RecordLevel, &'static [(&'static str, Access)])> {
        let named = Self::parse(name)?;
        let is_visible = match named {
            Self::Resource => true,
            Self::Scope => self != Self::Resource,
            Self::Span => matches!(self, Self::Span | Self::SpanEvent),
            Self::Metric => matches!(self, Self::Metric | Self::DataPoint),
            _ => self == named,
        };
        is_visible.then(|| named.own_place())
    }

    pub(super) fn own_place(self) -> (RecordLevel, &'static [(&'static str, Access)]) {
        match self {
            Self::Resource => (RecordLevel::Resource, RESOURCE),
            Self::Scope => (RecordLevel::Scope, SCOPE),
            Self::Log => (RecordLevel::Item, LOG),
            Self::Span => (RecordLevel::Item, SPAN),
            Self::SpanEvent => (RecordLevel::Inner, EVENT),
            Self::Metric => (RecordLevel::Item, METRIC),
            Self::DataPoint => (RecordLevel::Inner, POINT),
        }
    }

    /// Resolves the path `names` to a field. A path that does not start with a record name refers to the context's own record.
    ///
    /// # Errors
    /// An unknown field.
    pub fn resolve(self, names: &[String]) -> Result<(RecordLevel, Access)> {
        let of = |(place, fields): (RecordLevel, &'static [(&'static str, Access)]), names: &[String]| {
            let name = names.join(".");
            if name == "cache" {
                return Some((place, Access::Cache));
            }
            fields.iter().find(|(field, _)| *field == name).map(|(_, access)| (place, *access))
        };
        let named = names.split_first().and_then(|(first, rest)| of(self.place(first)?, rest));
        let found = named.or_else(|| of(self.own_place(), names));
        found.ok_or_else(|| {
            Error::invalid(format!(
                "there is no field {:?} in the context {self:?}, or the agent does not have it",
                names.join(".")
            ))
        })
    }
}
