//! Turns encoded rows into columns.

use super::{AttributeColumns, AttributeText, Dictionary, OptionalTexts, SpanColumns, SpanForm, SpanRef};
use crate::attribute::{Value, take_text};
use crate::row::{RowColumns, RowColumnsBuilder, RowRef};
use crate::span::{Attributes, Span, SpanDetails, SpanId, TraceId};
use crate::varint::{self, unzigzag};
use hashbrown::HashMap;
use std::borrow::Cow;
use std::sync::Arc;

impl SpanForm {
    /// Decodes the part of a body from the kind to the end of the status message. `None` when it is damaged.
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let ([kind, status], rest) = bytes.split_first_chunk()?;
        bytes = rest;
        let name = take_text(&mut bytes)?;
        let status_message = take_text(&mut bytes)?;
        bytes.is_empty().then_some(Self { kind: *kind, status: *status, name, status_message })
    }
}

impl SpanDetails {
    /// Decodes the rest of a body after the status message. Times of events count from the start of the span. `None` when it is
    /// damaged.
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        if bytes.is_empty() {
            return Some(Self::default());
        }
        let details = Self::take(0, &mut bytes)?;
        bytes.is_empty().then_some(details)
    }

    /// Reads only the trace state of the bytes that [`SpanDetails::decode`] takes. It is empty if they are damaged.
    pub fn trace_state_of(mut bytes: &[u8]) -> &str {
        varint::take_bytes(&mut bytes).and_then(|text| str::from_utf8(text).ok()).unwrap_or_default()
    }
}

/// Builds a [`Dictionary`] from frequently repeated values.
struct DictionaryBuilder<'a> {
    numbers: Vec<u32>,
    by_value: HashMap<&'a [u8], u32, foldhash::fast::RandomState>,
    distinct: Vec<&'a [u8]>,
    /// The last value with its number, which saves the hash lookup when consecutive rows are equal.
    last: Option<(&'a [u8], u32)>,
}

impl<'a> DictionaryBuilder<'a> {
    fn with_capacity(rows: usize) -> Self {
        let numbers = Vec::with_capacity(rows);
        Self { numbers, by_value: HashMap::default(), distinct: Vec::new(), last: None }
    }

    fn push(&mut self, value: &'a [u8]) {
        let number = match self.last.filter(|(last, _)| *last == value) {
            Some((_, number)) => number,
            None => {
                let next = self.distinct.len() as u32;
                let number = *self.by_value.entry(value).or_insert(next);
                if number == next {
                    self.distinct.push(value);
                }
                number
            }
        };
        self.last = Some((value, number));
        self.numbers.push(number);
    }

    fn build<T>(self, decode: impl Fn(&[u8]) -> Option<T>) -> Option<Dictionary<T>> {
        let values = self.distinct.into_iter().map(decode).collect::<Option<Vec<T>>>()?;
        Some(Dictionary { values: Arc::new(values), numbers: Arc::new(self.numbers) })
    }
}

impl SpanColumns {
    /// Columns of complete rows. `None` if a row is not a valid span.
    pub fn from_rows(rows: &RowColumns) -> Option<Self> {
        let count = rows.len();
        let mut trace_ids = DictionaryBuilder::with_capacity(count);
        let mut forms = DictionaryBuilder::with_capacity(count);
        let mut details = DictionaryBuilder::with_capacity(count);
        let mut span_ids: Vec<SpanId> = Vec::with_capacity(count);
        let mut parent_ids = Vec::with_capacity(count);
        let mut durations_ns = Vec::with_capacity(count);
        for row in rows.rows() {
            let (trace_id, rest) = row.body.split_at_checked(size_of::<TraceId>())?;
            let (span_id, rest) = rest.split_first_chunk::<8>()?;
            let (parent_id, mut rest) = rest.split_first_chunk::<8>()?;
            durations_ns.push(unzigzag(varint::take(&mut rest)?));
            // The form consists of the kind and status bytes, the name and the status message. Skip over
            // these to find where the details begin, so that only distinct forms and details have to be
            // decoded.
            let form = rest;
            let mut rest = form.get(2..)?;
            varint::take_bytes(&mut rest)?;
            varint::take_bytes(&mut rest)?;
            trace_ids.push(trace_id);
            span_ids.push(*span_id);
            parent_ids.push(*parent_id);
            forms.push(form.get(..form.len() - rest.len())?);
            details.push(rest);
        }
        Some(Self {
            starts_ns: Arc::new(rows.ts_ns.clone()),
            trace_ids: trace_ids.build(|id| id.try_into().ok())?,
            span_ids: Arc::new(span_ids),
            parent_ids: Arc::new(parent_ids),
            durations_ns: Arc::new(durations_ns),
            forms: forms.build(SpanForm::decode)?,
            details: details.build(SpanDetails::decode)?,
            attributes: attributes(rows),
        })
    }
}

impl SpanColumns {
    /// Columns of `spans`, which must be in the order of their starts if they are used as a run.
    pub fn from_spans<'a>(spans: impl IntoIterator<Item = &'a Span>) -> Self {
        let mut rows = RowColumnsBuilder::default();
        for span in spans {
            let metadata = span.metadata();
            let mut body = Vec::new();
            span.encode_body(&mut body);
            rows.push(RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() });
        }
        Self::from_rows(&rows.build()).unwrap_or_default()
    }
}

impl SpanRef<'_> {
    /// The complete span. All of its columns must have been read.
    pub fn to_span(self) -> Span {
        let mut details = self.details().cloned().unwrap_or_default();
        details.events.iter_mut().for_each(|event| event.ts_ns = event.ts_ns.wrapping_add(self.start_ns()));
        let attribute = |(name, text): (Cow<'_, str>, AttributeText<'_>)| {
            let value = Value::from_text(text.text_type, text.text);
            (name.into_owned(), value.unwrap_or_else(|| Value::String(text.text.to_owned())))
        };
        let mut attributes: Attributes = self.attributes().into_iter().map(attribute).collect();
        attributes.sort_by(|(one, _), (other, _)| one.cmp(other));
        Span {
            trace_id: self.trace_id(),
            span_id: self.id(),
            parent_id: self.parent_id(),
            start_ns: self.start_ns(),
            duration_ns: self.duration_ns(),
            name: self.name().to_owned(),
            kind: self.kind(),
            status: self.status(),
            status_message: self.status_message().to_owned(),
            attributes,
            details,
        }
    }
}

/// Attributes of rows that each have their own label set.
fn attributes(rows: &RowColumns) -> AttributeColumns {
    if rows.metadata_ends.is_empty() {
        return AttributeColumns::default();
    }
    let mut start = 0;
    let spans = rows.metadata_ends.iter().map(|end| (std::mem::replace(&mut start, *end), *end)).collect();
    let sets = Arc::new((1..=rows.len() as u32).collect());
    AttributeColumns::new(
        sets,
        std::iter::empty(),
        Arc::new(OptionalTexts::new(rows.metadata.clone(), spans)),
    )
}
