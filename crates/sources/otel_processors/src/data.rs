//! OTLP requests as mutable records.
//!
//! Logs, metrics and traces have the same outer messages: resources, scopes and items. `Telemetry::decode`
//! validates the whole request, but each `Record` keeps its raw bytes, and is decoded only when it is first
//! accessed. That is why even its getters take `&mut self`. A record is encoded again only if it was changed,
//! so a rule about resources does not touch their thousands of spans.

mod check;
mod kind;
mod unique;

pub use kind::{EVENT, Kind, LOG, METRIC, POINTS, RESOURCE, SCOPE, SPAN};
pub use unique::UniquePairs;

use model::Signal;
use model::varint;
use std::borrow::Cow;
use std::net::IpAddr;
use wire::WireError;
use wire::decode_budget::DecodeBudget;
use wire::otlp::proto::key_value;
use wire::otlp::value::{AnyValue, DEPTH_MAX, KeyValue};
use wire::protobuf::{FieldReader, FieldValue, put_message};

/// Attributes in order. Keys are unique.
pub type Attributes<'a> = Vec<KeyValue<'a>>;

/// An unlimited budget, for decoding part of a request that was already checked as a whole. With a smaller budget, a rule would skip data
/// that exceeds it.
pub(crate) fn checked() -> DecodeBudget {
    DecodeBudget::new(usize::MAX)
}

/// An export request.
#[derive(Clone, Debug)]
pub struct Telemetry<'a> {
    /// Signal of the items.
    pub signal: Signal,
    /// Address of the program that has sent the request, if it is known.
    pub peer: Option<IpAddr>,
    /// Items by resource.
    pub resources: Vec<ResourceGroup<'a>>,
}

/// Items of one resource.
#[derive(Clone, Debug)]
pub struct ResourceGroup<'a> {
    /// The resource.
    pub resource: Record<'a>,
    /// Items by scope.
    pub scopes: Vec<ScopeGroup<'a>>,
    /// Further fields, such as the URL of the schema.
    pub others: Vec<Field<'a>>,
}

/// Items of one instrumentation scope.
#[derive(Clone, Debug)]
pub struct ScopeGroup<'a> {
    /// The scope.
    pub scope: Record<'a>,
    /// Log records, metrics or spans.
    pub items: Vec<Record<'a>>,
    /// Further fields, such as the URL of the schema.
    pub others: Vec<Field<'a>>,
}

/// Number and value of a field.
pub type Field<'a> = (u32, FieldContent<'a>);

/// Names of the span kinds, indexed by their numbers.
pub const KIND_NAMES: [&str; 6] = [
    "SPAN_KIND_UNSPECIFIED",
    "SPAN_KIND_INTERNAL",
    "SPAN_KIND_SERVER",
    "SPAN_KIND_CLIENT",
    "SPAN_KIND_PRODUCER",
    "SPAN_KIND_CONSUMER",
];

/// Value of a field by its wire type.
#[derive(Clone, Debug, PartialEq)]
pub enum FieldContent<'a> {
    /// Integers, booleans and enumerations.
    Varint(u64),
    /// Eight bytes.
    Fixed64(u64),
    /// Four bytes.
    Fixed32(u32),
    /// A text, bytes or a message.
    Bytes(Cow<'a, [u8]>),
}

/// A message with attributes.
#[derive(Clone, Debug)]
pub struct Record<'a> {
    kind: &'static Kind,
    /// The encoded message as it was received.
    raw: &'a [u8],
    /// Whether `raw` has been decoded into `fields` and `attributes`.
    is_open: bool,
    is_changed: bool,
    /// All fields but the attributes and `inner`.
    fields: Vec<Field<'a>>,
    attributes: Attributes<'a>,
    inner: Option<Box<Inner<'a>>>,
}

/// Records nested in another record: the data points of a metric, or the events of a span.
#[derive(Clone, Debug)]
struct Inner<'a> {
    /// Number of the field with the records. For a metric, this number also gives the metric's type.
    number: u32,
    /// The other fields of the message that holds a metric's data points.
    others: Vec<Field<'a>>,
    records: Vec<Record<'a>>,
}

impl<'a> Telemetry<'a> {
    /// Decodes a request and validates all of it, so that a rule that removes text cannot skip a corrupt record.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a corrupt message, [`base::ErrorKind::Limit`] for one that would take too much memory.
    pub fn decode(signal: Signal, body: &'a [u8]) -> Result<Self, WireError> {
        let budget = &DecodeBudget::new(body.len());
        let item = match signal {
            Signal::Line => &LOG,
            Signal::Sample => &METRIC,
            Signal::Span => &SPAN,
        };
        let mut resources = Vec::new();
        let mut fields = FieldReader::new(body, "request");
        while let Some((number, value)) = fields.next_field()? {
            if number == 1 {
                budget.push(&mut resources, resource_group(value.bytes("resource")?, item, budget)?)?;
            }
        }
        Ok(Self { signal, peer: None, resources })
    }

    /// The request in protobuf.
    pub fn encode(&self) -> Vec<u8> {
        let items = self.resources.iter().flat_map(|group| &group.scopes).flat_map(|scope| &scope.items);
        let mut out = Vec::with_capacity(items.map(|item| item.raw.len() + 32).sum());
        for group in &self.resources {
            put_message(&mut out, 1, |out| {
                put_message(out, 1, |out| group.resource.encode(out));
                for scope in &group.scopes {
                    put_message(out, 2, |out| {
                        put_message(out, 1, |out| scope.scope.encode(out));
                        scope.items.iter().for_each(|item| put_message(out, 2, |out| item.encode(out)));
                        scope.others.iter().for_each(|field| put_field(out, field));
                    });
                }
                group.others.iter().for_each(|field| put_field(out, field));
            });
        }
        out
    }

    /// Whether there is no item.
    pub fn is_empty(&self) -> bool {
        self.resources.is_empty()
    }

    /// Number of items.
    pub fn len(&self) -> usize {
        self.resources.iter().flat_map(|group| &group.scopes).map(|scope| scope.items.len()).sum()
    }

    /// Removes scopes and resources without items.
    pub fn remove_empty(&mut self) {
        for group in &mut self.resources {
            group.scopes.retain(|scope| !scope.items.is_empty());
        }
        self.resources.retain(|group| !group.scopes.is_empty());
    }
}

fn resource_group<'a>(
    bytes: &'a [u8],
    item: &'static Kind,
    budget: &DecodeBudget,
) -> Result<ResourceGroup<'a>, WireError> {
    let mut group =
        ResourceGroup { resource: Record::new(&RESOURCE), scopes: Vec::new(), others: Vec::new() };
    let mut fields = FieldReader::new(bytes, "resource");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => group.resource = Record::read(&RESOURCE, value.bytes("resource")?, budget)?,
            2 => budget.push(&mut group.scopes, scope_group(value.bytes("scope")?, item, budget)?)?,
            _ => budget.push(&mut group.others, (number, value.into()))?,
        }
    }
    Ok(group)
}

fn scope_group<'a>(
    bytes: &'a [u8],
    item: &'static Kind,
    budget: &DecodeBudget,
) -> Result<ScopeGroup<'a>, WireError> {
    let mut group = ScopeGroup { scope: Record::new(&SCOPE), items: Vec::new(), others: Vec::new() };
    let mut fields = FieldReader::new(bytes, "scope");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => group.scope = Record::read(&SCOPE, value.bytes("scope")?, budget)?,
            2 => budget.push(&mut group.items, Record::read(item, value.bytes("item")?, budget)?)?,
            _ => budget.push(&mut group.others, (number, value.into()))?,
        }
    }
    Ok(group)
}

impl<'a> Record<'a> {
    /// A record without fields.
    pub fn new(kind: &'static Kind) -> Self {
        Self {
            kind,
            raw: &[],
            is_open: true,
            is_changed: false,
            fields: Vec::new(),
            attributes: Vec::new(),
            inner: None,
        }
    }

    /// A record that is decoded later. `raw` is checked now.
    fn read(kind: &'static Kind, raw: &'a [u8], budget: &DecodeBudget) -> Result<Self, WireError> {
        check::record(kind, raw, budget)?;
        Ok(Self { raw, is_open: false, ..Self::new(kind) })
    }

    /// Kind of the record. Points differ by the type of their metric.
    pub fn kind(&self) -> &'static Kind {
        self.kind
    }

    /// Size of the message as it came.
    pub fn received_bytes(&self) -> usize {
        self.raw.len()
    }

    /// Decodes the fields and attributes, unless that has already been done.
    fn open(&mut self) {
        if std::mem::replace(&mut self.is_open, true) {
            return;
        }
        let budget = checked();
        // These capacities fit most records, so the lists rarely reallocate.
        self.fields.reserve(8);
        self.attributes.reserve((self.raw.len() / 24).min(16));
        let mut fields = FieldReader::new(self.raw, self.kind.name);
        // Errors cannot occur here, because the request was validated when it was decoded.
        while let Ok(Some((number, value))) = fields.next_field() {
            match value {
                FieldValue::Bytes(pair) if number == self.kind.attributes => {
                    self.attributes
                        .extend(short_text_pair(pair).or_else(|| key_value(pair, 0, &budget).ok()));
                }
                _ => self.fields.push((number, value.into())),
            }
        }
    }

    /// Returns the field `number`. If it occurs several times, the last one counts, as in all protobuf
    /// decoders.
    pub fn field(&mut self, number: u32) -> Option<&FieldContent<'a>> {
        self.open();
        self.fields.iter().rev().find(|(other, _)| *other == number).map(|(_, value)| value)
    }

    /// All values of the repeated field `number`.
    pub fn all_fields(&mut self, number: u32) -> impl Iterator<Item = &FieldContent<'a>> {
        self.open();
        self.fields.iter().filter(move |(other, _)| *other == number).map(|(_, value)| value)
    }

    /// Sets the field `number`; `None` removes it.
    pub fn set_field(&mut self, number: u32, value: Option<FieldContent<'a>>) {
        self.open();
        self.is_changed = true;
        self.fields.retain(|(other, _)| *other != number);
        self.fields.extend(value.map(|value| (number, value)));
    }

    /// Appends a value to the repeated field `number`.
    pub fn add_field(&mut self, number: u32, value: FieldContent<'a>) {
        self.open();
        self.is_changed = true;
        self.fields.push((number, value));
    }

    /// The attributes, to be read.
    pub fn attributes(&mut self) -> &Attributes<'a> {
        self.open();
        &self.attributes
    }

    /// The attributes, to be changed.
    pub fn attributes_mut(&mut self) -> &mut Attributes<'a> {
        self.open();
        self.is_changed = true;
        &mut self.attributes
    }

    /// The text in the field `number`.
    pub fn text(&mut self, number: u32) -> Cow<'a, [u8]> {
        match self.field(number) {
            Some(FieldContent::Bytes(text)) => text.clone(),
            _ => Cow::Borrowed(&[]),
        }
    }

    /// The number in the field `number`, whatever its wire type is; 0 if it is missing.
    pub fn number(&mut self, number: u32) -> u64 {
        match self.field(number) {
            Some(FieldContent::Varint(value) | FieldContent::Fixed64(value)) => *value,
            Some(FieldContent::Fixed32(value)) => u64::from(*value),
            _ => 0,
        }
    }

    /// Takes out the data points of a metric or the events of a span, so that they can be modified separately from their parent. Return
    /// them with [`Record::put_inner`].
    pub fn take_inner(&mut self) -> Vec<Record<'a>> {
        self.open_inner();
        self.inner.as_mut().map(|inner| std::mem::take(&mut inner.records)).unwrap_or_default()
    }

    /// Puts back the records from `Record::take_inner`. `has_changed` says whether records were added or
    /// removed.
    pub fn put_inner(&mut self, records: Vec<Record<'a>>, has_changed: bool) {
        self.is_changed |= has_changed;
        if let Some(inner) = &mut self.inner {
            inner.records = records;
        }
    }

    /// Number of the field with the points of a metric, which tells its type; 0 if it has none.
    pub fn inner_number(&mut self) -> u32 {
        self.open_inner();
        self.inner.as_ref().map_or(0, |inner| inner.number)
    }

    /// Changes the type of a metric to that of the field `number`, whose points must have the same form.
    pub fn set_inner_number(&mut self, number: u32) {
        self.open_inner();
        self.is_changed = true;
        if let Some(inner) = &mut self.inner {
            inner.number = number;
        }
    }

    /// The field `number` of the message that holds a metric's data points: its temporality (2), or whether it is monotonic (3).
    pub fn inner_field(&mut self, number: u32) -> u64 {
        self.open_inner();
        let others = self.inner.as_ref().map_or(&[][..], |inner| &inner.others);
        others.iter().find(|(other, _)| *other == number).map_or(0, |(_, value)| match value {
            FieldContent::Varint(value) => *value,
            _ => 0,
        })
    }

    /// Sets the field `number` of the message that holds a metric's data points.
    pub fn set_inner_field(&mut self, number: u32, value: u64) {
        self.open_inner();
        self.is_changed = true;
        if let Some(inner) = &mut self.inner {
            inner.others.retain(|(other, _)| *other != number);
            inner.others.push((number, FieldContent::Varint(value)));
        }
    }

    /// Moves the nested records out of `fields` into `inner`, without decoding them yet. A span holds its
    /// events directly, whereas a metric wraps its points in a message such as `Sum`.
    fn open_inner(&mut self) {
        self.open();
        if self.inner.is_some() {
            return;
        }
        let mut inner = Inner { number: 0, others: Vec::new(), records: Vec::new() };
        for (number, kind) in self.kind.inner {
            let found = self.fields.extract_if(.., |(other, _)| other == number);
            for (_, content) in found {
                // Fields that were set by a rule are never records.
                let FieldContent::Bytes(Cow::Borrowed(bytes)) = content else { continue };
                inner.number = *number;
                if self.kind.is_inner_wrapped {
                    let mut fields = FieldReader::new(bytes, kind.name);
                    while let Ok(Some((number, value))) = fields.next_field() {
                        match value {
                            FieldValue::Bytes(raw) if number == 1 => {
                                inner.records.push(Self { raw, is_open: false, ..Self::new(kind) });
                            }
                            _ => inner.others.push((number, value.into())),
                        }
                    }
                } else {
                    inner.records.push(Self { raw: bytes, is_open: false, ..Self::new(kind) });
                }
            }
        }
        self.inner = Some(Box::new(inner));
    }

    /// Whether `raw` cannot be reused, because this record or a nested one was changed or newly created.
    fn must_be_encoded(&self) -> bool {
        let inner = self.inner.iter().flat_map(|inner| &inner.records);
        self.is_changed
            || (self.is_open && self.raw.is_empty())
            || inner.into_iter().any(Self::must_be_encoded)
    }

    /// Appends the message.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        if !self.must_be_encoded() {
            out.extend_from_slice(self.raw);
            return;
        }
        self.fields.iter().for_each(|field| put_field(out, field));
        for pair in &self.attributes {
            put_message(out, self.kind.attributes, |out| put_pair(out, pair, 0));
        }
        let Some(inner) = self.inner.as_ref().filter(|inner| inner.number != 0) else { return };
        if !self.kind.is_inner_wrapped {
            inner.records.iter().for_each(|record| put_message(out, inner.number, |out| record.encode(out)));
            return;
        }
        put_message(out, inner.number, |out| {
            inner.records.iter().for_each(|record| put_message(out, 1, |out| record.encode(out)));
            inner.others.iter().for_each(|field| put_field(out, field));
        });
    }
}

impl<'a> From<FieldValue<'a>> for FieldContent<'a> {
    fn from(value: FieldValue<'a>) -> Self {
        match value {
            FieldValue::Varint(value) => Self::Varint(value),
            FieldValue::Fixed64(value) => Self::Fixed64(value),
            FieldValue::Fixed32(value) => Self::Fixed32(value),
            FieldValue::Bytes(value) => Self::Bytes(Cow::Borrowed(value)),
        }
    }
}

fn put_field(out: &mut Vec<u8>, (number, value): &Field<'_>) {
    let mut tag = |wire_type: u64| varint::put(out, u64::from(*number) << 3 | wire_type);
    match value {
        FieldContent::Varint(value) => {
            tag(0);
            varint::put(out, *value);
        }
        FieldContent::Fixed64(value) => {
            tag(1);
            out.extend(value.to_le_bytes());
        }
        FieldContent::Bytes(value) => {
            tag(2);
            varint::put_bytes(out, value);
        }
        FieldContent::Fixed32(value) => {
            tag(5);
            out.extend(value.to_le_bytes());
        }
    }
}

/// Fast path for decoding the most common attribute: a short key with a short string value, whose lengths
/// each fit into one byte. Returns `None` for any other form.
#[inline]
fn short_text_pair(bytes: &[u8]) -> Option<KeyValue<'_>> {
    // The tags are `0x0a` for field 1 (the key, and the string in the value) and `0x12` for field 2 (the
    // value).
    let [0x0a, key_length @ ..0x80, rest @ ..] = bytes else { return None };
    let (key, rest) = rest.split_at_checked(usize::from(*key_length))?;
    let [0x12, value_length @ ..0x80, 0x0a, text_length, text @ ..] = rest else { return None };
    let is_whole = usize::from(*text_length) == text.len() && usize::from(*value_length) == text.len() + 2;
    is_whole.then(|| KeyValue { key: key.into(), value: AnyValue::String(text.into()) })
}

fn put_pair(out: &mut Vec<u8>, pair: &KeyValue<'_>, depth: usize) {
    put_message(out, 1, |out| out.extend_from_slice(&pair.key));
    put_message(out, 2, |out| put_nested(out, &pair.value, depth));
}

/// Appends the fields of an `AnyValue`. The number of the field tells the type, so default values are written, too.
pub fn put_value(out: &mut Vec<u8>, value: &AnyValue<'_>) {
    put_nested(out, value, 0);
}

/// Appends a value that is nested `depth` levels deep. Lists and maps that are too deep for decoders are written as JSON.
fn put_nested(out: &mut Vec<u8>, value: &AnyValue<'_>, depth: usize) {
    match value {
        AnyValue::Array(_) | AnyValue::Map(_) if depth >= DEPTH_MAX => {
            put_message(out, 1, |out| out.extend_from_slice(&value.text()));
        }
        AnyValue::Empty => {}
        AnyValue::String(text) => put_message(out, 1, |out| out.extend_from_slice(text)),
        AnyValue::Bool(flag) => out.extend([2 << 3, u8::from(*flag)]),
        AnyValue::Int(number) => put_field(out, &(3, FieldContent::Varint(*number as u64))),
        AnyValue::Double(number) => put_field(out, &(4, FieldContent::Fixed64(number.to_bits()))),
        AnyValue::Array(values) => put_message(out, 5, |out| {
            values.iter().for_each(|value| put_message(out, 1, |out| put_nested(out, value, depth + 1)));
        }),
        AnyValue::Map(pairs) => put_message(out, 6, |out| {
            pairs.iter().for_each(|pair| put_message(out, 1, |out| put_pair(out, pair, depth + 1)));
        }),
        AnyValue::Bytes(bytes) => put_message(out, 7, |out| out.extend_from_slice(bytes)),
    }
}

/// The value of the attribute `key`.
pub fn attribute<'p, 'a>(attributes: &'p [KeyValue<'a>], key: &[u8]) -> Option<&'p AnyValue<'a>> {
    attributes.iter().find(|pair| *pair.key == *key).map(|pair| &pair.value)
}

/// Sets the attribute `key`.
pub fn set_attribute<'a>(attributes: &mut Attributes<'a>, key: Cow<'a, [u8]>, value: AnyValue<'a>) {
    match attributes.iter_mut().find(|pair| pair.key == key) {
        Some(pair) => pair.value = value,
        None => attributes.push(KeyValue { key, value }),
    }
}

#[cfg(test)]
mod tests;
