//! Spans of OpenTelemetry traces and their encoding as rows (`docs/internals/format/batch.md`, "span").
//!
//! Spans of the same resource and instrumentation scope form a stream, whose labels are the attributes of both
//! ([`Origin`]). The timestamp of a row is the start of the span, its metadata are the span's attributes
//! ([`crate::attribute`]), and its body holds all other fields. The body begins with the trace id, so that
//! [`crate::Predicate::Key`] finds the spans of a trace.

use crate::attribute::{DEPTH_MAX, Value, put_attributes, take_attributes, take_count, take_text};
use crate::labels::{Labels, LabelsBuilder, LabelsRef};
use crate::row::RowRef;
use crate::varint::{self, unzigzag, zigzag};

mod head;
pub mod sampling;

pub use head::SpanHead;

/// Id of a trace.
pub type TraceId = [u8; 16];
/// Id of a span, unique within its trace. All zero: no span.
pub type SpanId = [u8; 8];

/// Whether `name` is one of the metrics that the server generates from spans.
pub fn is_span_metric(name: &str) -> bool {
    ["traces_spanmetrics_", "traces_slo_", "traces_service_graph_"]
        .iter()
        .any(|start| name.starts_with(start))
}

/// Names of OpenTelemetry's `SpanKind` in the order of their numbers.
pub const SPAN_KINDS: [&str; 6] = [
    "SPAN_KIND_UNSPECIFIED",
    "SPAN_KIND_INTERNAL",
    "SPAN_KIND_SERVER",
    "SPAN_KIND_CLIENT",
    "SPAN_KIND_PRODUCER",
    "SPAN_KIND_CONSUMER",
];

/// The kind of a span that answers a call.
pub const SERVER: u8 = 2;
/// The kind of a span that makes a call.
pub const CLIENT: u8 = 3;
/// The kind of a span that sends a message.
pub const PRODUCER: u8 = 4;
/// The kind of a span that receives a message.
pub const CONSUMER: u8 = 5;

/// The status of a span that reports neither success nor failure.
pub const STATUS_UNSET: u8 = 0;
/// The status of a span that was explicitly marked as successful.
pub const STATUS_OK: u8 = 1;
/// The status of a span that has failed.
pub const STATUS_ERROR: u8 = 2;

/// Names of OpenTelemetry's `StatusCode` in the order of their numbers.
pub const STATUS_CODES: [&str; 3] = ["STATUS_CODE_UNSET", "STATUS_CODE_OK", "STATUS_CODE_ERROR"];

/// Pairs of name and value. Once stored, they are sorted by name.
pub type Attributes = Vec<(String, Value)>;

/// A span without its resource and scope.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Span {
    /// The trace that the span belongs to.
    pub trace_id: TraceId,
    /// Id of this span.
    pub span_id: SpanId,
    /// Id of the parent; all zero for the root of the trace.
    pub parent_id: SpanId,
    /// Start of the span, Unix nanoseconds. It is the timestamp of the row.
    pub start_ns: i64,
    /// End minus start. Negative when the clock of the sender was set back meanwhile.
    pub duration_ns: i64,
    /// Name of the operation.
    pub name: String,
    /// `SpanKind` of OTLP: 0 unspecified, 1 internal, 2 server, 3 client, 4 producer, 5 consumer.
    pub kind: u8,
    /// `StatusCode` of OTLP: 0 unset, 1 ok, 2 error.
    pub status: u8,
    /// Description of the status, usually of an error.
    pub status_message: String,
    /// Attributes of the span. They are the metadata of the row.
    pub attributes: Attributes,
    /// Fields that most spans do not have. When all are empty they take no space in the row.
    pub details: SpanDetails,
}

/// Fields that most spans do not have. When all are empty they take no space in the row.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SpanDetails {
    /// The W3C `tracestate` header.
    pub trace_state: String,
    /// W3C trace flags in the lowest byte, flags of OTLP above.
    pub flags: u32,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
    /// Number of events that the sender dropped.
    pub dropped_events: u32,
    /// Number of links that the sender dropped.
    pub dropped_links: u32,
    /// Events during the span.
    pub events: Vec<Event>,
    /// Links to other spans.
    pub links: Vec<Link>,
}

/// An event of a span.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Event {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Name of the event.
    pub name: String,
    /// Attributes.
    pub attributes: Attributes,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
}

/// A link from a span to another one, perhaps of another trace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Link {
    /// Trace of the other span.
    pub trace_id: TraceId,
    /// Id of the other span.
    pub span_id: SpanId,
    /// The W3C `tracestate` header.
    pub trace_state: String,
    /// Attributes.
    pub attributes: Attributes,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
    /// W3C trace flags in the lowest byte, flags of OTLP above.
    pub flags: u32,
}

/// Resource and instrumentation scope that spans come from. Spans with equal origins form a stream.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Origin {
    /// The service, host or process that was traced.
    pub resource: Resource,
    /// The library that recorded the spans.
    pub scope: InstrumentationScope,
}

/// An OpenTelemetry resource.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Resource {
    /// Attributes, such as `service.name`.
    pub attributes: Attributes,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
    /// URL of the semantic conventions that the attributes follow.
    pub schema_url: String,
}

/// An OpenTelemetry instrumentation scope.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct InstrumentationScope {
    /// Name of the library.
    pub name: String,
    /// Version of the library.
    pub version: String,
    /// Attributes.
    pub attributes: Attributes,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
    /// URL of the semantic conventions that the spans follow.
    pub schema_url: String,
}

/// Prefix of labels that hold attributes of the resource.
pub const RESOURCE: &str = "resource.";
/// Prefix of labels that hold attributes of the scope.
pub const SCOPE: &str = "scope.";
/// Label that holds the name of the scope.
pub const SCOPE_NAME: &str = "scope:name";
/// Label that holds the version of the scope.
pub const SCOPE_VERSION: &str = "scope:version";

// Labels for the other fields. Their colon keeps them apart from attributes.
const RESOURCE_DROPPED: &str = "resource:dropped";
const RESOURCE_SCHEMA: &str = "resource:schema";
const SCOPE_DROPPED: &str = "scope:dropped";
const SCOPE_SCHEMA: &str = "scope:schema";

/// The labels that store `attributes`, with `prefix` before their names.
fn attribute_labels(prefix: &str, attributes: &[(String, Value)]) -> impl Iterator<Item = (String, String)> {
    attributes.iter().map(move |(name, value)| {
        let (name, text) = value.to_label(name);
        ([prefix, &*name].concat(), text.into_owned())
    })
}

impl Origin {
    /// Labels of the stream.
    pub fn labels(&self) -> Labels {
        let Self { resource, scope } = self;
        let of_resource = attribute_labels(RESOURCE, &resource.attributes);
        let mut labels =
            LabelsBuilder::from_iter(of_resource.chain(attribute_labels(SCOPE, &scope.attributes)));
        let dropped =
            [(RESOURCE_DROPPED, resource.dropped_attributes), (SCOPE_DROPPED, scope.dropped_attributes)];
        for (name, count) in dropped.into_iter().filter(|(_, count)| *count > 0) {
            labels.set(name, &count.to_string());
        }
        let texts = [
            (RESOURCE_SCHEMA, &resource.schema_url),
            (SCOPE_SCHEMA, &scope.schema_url),
            (SCOPE_NAME, &scope.name),
            (SCOPE_VERSION, &scope.version),
        ];
        for (name, text) in texts.into_iter().filter(|(_, text)| !text.is_empty()) {
            labels.set(name, text);
        }
        labels.build()
    }

    /// Reverses [`Origin::labels`].
    pub fn from_labels(labels: LabelsRef<'_>) -> Self {
        let mut origin = Self::default();
        for (name, text) in labels.iter() {
            let attribute = |name: &str| {
                let (name, value) = Value::from_label(name, text);
                (name.into_owned(), value)
            };
            if let Some(name) = name.strip_prefix(RESOURCE) {
                origin.resource.attributes.push(attribute(name));
            } else if let Some(name) = name.strip_prefix(SCOPE) {
                origin.scope.attributes.push(attribute(name));
            } else {
                match name {
                    RESOURCE_DROPPED => origin.resource.dropped_attributes = text.parse().unwrap_or(0),
                    RESOURCE_SCHEMA => origin.resource.schema_url = text.to_owned(),
                    SCOPE_DROPPED => origin.scope.dropped_attributes = text.parse().unwrap_or(0),
                    SCOPE_SCHEMA => origin.scope.schema_url = text.to_owned(),
                    SCOPE_NAME => origin.scope.name = text.to_owned(),
                    SCOPE_VERSION => origin.scope.version = text.to_owned(),
                    _ => {}
                }
            }
        }
        origin
    }
}

/// Key indexes list a span that lasts longer than this under the times at which it is running. This value is
/// part of the index format.
pub const LONG_SPAN_NS: i64 = 5 * base::unit::MINUTE_NS;

/// Greatest distance between the starts of two versions of a span. It is a part of the format of blocks.
pub const VERSION_DISTANCE_NS: i64 = 10 * base::unit::SECOND_NS;

/// Decodes only the duration of a body.
#[inline]
pub fn duration_ns_of(body: &[u8]) -> Option<i64> {
    varint::take(&mut body.get(size_of::<(TraceId, SpanId, SpanId)>()..)?).map(unzigzag)
}

/// Decodes only the trace id of a body.
pub fn trace_id_of(body: &[u8]) -> Option<TraceId> {
    body.first_chunk().copied()
}

impl Span {
    /// Metadata of the row: the attributes as labels.
    pub fn metadata(&self) -> Labels {
        LabelsBuilder::from_iter(attribute_labels("", &self.attributes)).build()
    }

    /// Appends the encoded body of the row.
    pub fn encode_body(&self, out: &mut Vec<u8>) {
        out.extend(self.trace_id);
        out.extend(self.span_id);
        out.extend(self.parent_id);
        varint::put(out, zigzag(self.duration_ns));
        out.extend([self.kind, self.status]);
        varint::put_bytes(out, self.name.as_bytes());
        varint::put_bytes(out, self.status_message.as_bytes());
        if self.details != SpanDetails::default() {
            self.details.put(self.start_ns, out);
        }
    }

    /// Decodes a row. `None` when it is damaged.
    pub fn decode(row: &RowRef<'_>) -> Option<Self> {
        let mut span = Self::decode_body(row.ts_ns, row.body)?;
        let attribute = |(name, text)| {
            let (name, value) = Value::from_label(name, text);
            (name.into_owned(), value)
        };
        span.attributes = row.metadata.iter().map(attribute).collect();
        Some(span)
    }

    /// Like [`Span::decode`], but leaves the attributes empty.
    pub fn decode_body(start_ns: i64, body: &[u8]) -> Option<Self> {
        let mut rest = body;
        let trace_id = take_id(&mut rest)?;
        let span_id = take_id(&mut rest)?;
        let parent_id = take_id(&mut rest)?;
        let duration_ns = unzigzag(varint::take(&mut rest)?);
        let ([kind, status], tail) = rest.split_first_chunk()?;
        rest = tail;
        let name = take_text(&mut rest)?;
        let status_message = take_text(&mut rest)?;
        let details =
            if rest.is_empty() { SpanDetails::default() } else { SpanDetails::take(start_ns, &mut rest)? };
        rest.is_empty().then_some(Self {
            trace_id,
            span_id,
            parent_id,
            start_ns,
            duration_ns,
            name,
            kind: *kind,
            status: *status,
            status_message,
            attributes: Attributes::new(),
            details,
        })
    }
}

impl SpanDetails {
    fn put(&self, start_ns: i64, out: &mut Vec<u8>) {
        varint::put_bytes(out, self.trace_state.as_bytes());
        for number in [self.flags, self.dropped_attributes, self.dropped_events, self.dropped_links] {
            varint::put(out, u64::from(number));
        }
        varint::put(out, self.events.len() as u64);
        for event in &self.events {
            varint::put(out, zigzag(event.ts_ns.wrapping_sub(start_ns)));
            varint::put_bytes(out, event.name.as_bytes());
            put_attributes(out, &event.attributes);
            varint::put(out, u64::from(event.dropped_attributes));
        }
        varint::put(out, self.links.len() as u64);
        for link in &self.links {
            out.extend(link.trace_id);
            out.extend(link.span_id);
            varint::put_bytes(out, link.trace_state.as_bytes());
            put_attributes(out, &link.attributes);
            varint::put(out, u64::from(link.dropped_attributes));
            varint::put(out, u64::from(link.flags));
        }
    }

    pub(crate) fn take(start_ns: i64, input: &mut &[u8]) -> Option<Self> {
        let trace_state = take_text(input)?;
        let [flags, dropped_attributes, dropped_events, dropped_links] =
            [take_u32(input)?, take_u32(input)?, take_u32(input)?, take_u32(input)?];
        let events = take_count(input)?;
        let events = (0..events).map(|_| Event::take(start_ns, input)).collect::<Option<_>>()?;
        let links = take_count(input)?;
        let links = (0..links).map(|_| Link::take(input)).collect::<Option<_>>()?;
        Some(Self { trace_state, flags, dropped_attributes, dropped_events, dropped_links, events, links })
    }
}

impl Event {
    fn take(start_ns: i64, input: &mut &[u8]) -> Option<Self> {
        Some(Self {
            ts_ns: start_ns.wrapping_add(unzigzag(varint::take(input)?)),
            name: take_text(input)?,
            attributes: take_attributes(input, 0)?,
            dropped_attributes: take_u32(input)?,
        })
    }
}

impl Link {
    fn take(input: &mut &[u8]) -> Option<Self> {
        Some(Self {
            trace_id: take_id(input)?,
            span_id: take_id(input)?,
            trace_state: take_text(input)?,
            attributes: take_attributes(input, 0)?,
            dropped_attributes: take_u32(input)?,
            flags: take_u32(input)?,
        })
    }
}

/// Whether no attribute is nested deeper than [`DEPTH_MAX`], the maximum that can be stored.
pub fn can_store(attributes: &Attributes) -> bool {
    attributes.iter().all(|(_, value)| value.depth() <= DEPTH_MAX)
}

fn take_id<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    let (id, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(*id)
}

fn take_u32(input: &mut &[u8]) -> Option<u32> {
    u32::try_from(varint::take(input)?).ok()
}

/// Returns the length to which a span's `exception.stacktrace` is truncated, given the value of
/// `ingestion_max_attribute_bytes`. Tempo's default of 2 KB would cut off Java's root cause and Python's
/// innermost frames, so it is raised to 32 KB. Limits do not record whether a value was set explicitly, so 2
/// KB always counts as that default.
pub fn stack_trace_bytes_max(attribute_bytes_max: u64) -> u64 {
    if attribute_bytes_max == 2048 { 32 << 10 } else { attribute_bytes_max }
}

#[cfg(test)]
mod tests;
