//! Masks spans, as rows and in columns. Structs are taken apart field by field, so that a new text cannot be forgotten.

use super::{LabelChange, LabelScope, Masker};
use crate::rule::{Rules, hides_field, replacement};
use crate::text;
use base::{Error, Lease, Result};
use hashbrown::HashMap;
use model::attribute::{TextType, Value};
use model::span::{Event, Link, Span, SpanDetails};
use model::span_columns::{AttributeColumns, AttributeText, Dictionary, OptionalTexts, SpanForm};
use model::{LabelsBuilder, SpanColumns, SpanRows};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// Masks texts in place.
struct SpanEditor<'a> {
    rules: &'a Rules,
    /// Gives the text behind each masked one.
    suffix: &'a dyn Fn() -> String,
    has_changed: bool,
}

impl<'a> SpanEditor<'a> {
    fn new(rules: &'a Rules) -> Self {
        Self { rules, suffix: &String::new, has_changed: false }
    }

    fn replacement(&mut self, masked: &str) -> String {
        self.has_changed = true;
        masked.to_owned() + &(self.suffix)()
    }

    fn text(&mut self, text: &mut String) {
        if let Some(masked) = text::mask_str(self.rules, text) {
            *text = self.replacement(&masked);
        }
    }

    fn value(&mut self, path: &str, value: &mut Value) {
        let is_hidden_number = match value {
            Value::String(text) if text.is_empty() => return,
            Value::Int(_) | Value::Double(_) => text::mask_str(self.rules, &value.to_label("").1).is_some(),
            _ => false,
        };
        if is_hidden_number || hides_field(self.rules, path.as_bytes()) {
            let new = replacement(self.rules, value.to_label("").1.as_bytes());
            *value = Value::String(self.replacement(&new));
            return;
        }
        match value {
            Value::String(text) => self.text(text),
            Value::Bytes(bytes) => {
                if let Some(masked) = text::mask(self.rules, bytes) {
                    *bytes = [masked, self.replacement("").into_bytes()].concat();
                }
            }
            Value::Array(values) => values.iter_mut().for_each(|value| self.value(path, value)),
            Value::Map(pairs) => self.attributes(path, pairs),
            Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => {}
        }
    }

    fn attributes(&mut self, path: &str, pairs: &mut [(String, Value)]) {
        for (name, value) in pairs {
            self.value(&[path, name].join("."), value);
            self.text(name);
        }
    }

    fn form(&mut self, form: &mut SpanForm) {
        let SpanForm { name, status_message, kind: _, status: _ } = form;
        self.text(name);
        self.text(status_message);
    }

    fn details(&mut self, details: &mut SpanDetails) {
        let SpanDetails {
            trace_state,
            events,
            links,
            flags: _,
            dropped_attributes: _,
            dropped_events: _,
            dropped_links: _,
        } = details;
        self.text(trace_state);
        for Event { name, attributes, ts_ns: _, dropped_attributes: _ } in events {
            self.text(name);
            self.attributes("", attributes);
        }
        for Link { trace_state, attributes, trace_id: _, span_id: _, dropped_attributes: _, flags: _ } in
            links
        {
            self.text(trace_state);
            self.attributes("", attributes);
        }
    }

    /// The column of `rows`, with only their values. Each distinct value is masked once.
    fn dictionary<T: Clone + Default>(
        &mut self,
        column: &Dictionary<T>,
        rows: Range<usize>,
        mask: fn(&mut Self, &mut T),
    ) -> Dictionary<T> {
        let (mut values, mut positions) = (Vec::new(), HashMap::new());
        let renumber = |number: &u32| {
            *positions.entry(*number).or_insert_with(|| {
                let mut value = column.values.get(*number as usize).cloned().unwrap_or_default();
                mask(self, &mut value);
                values.push(value);
                values.len() as u32 - 1
            })
        };
        let numbers = column.numbers.iter().take(rows.end).skip(rows.start).map(renumber).collect();
        Dictionary { values: Arc::new(values), numbers: Arc::new(numbers) }
    }
}

pub(super) fn mask_body(rules: &Rules, body: &[u8]) -> Result<Option<Vec<u8>>> {
    // Times in a body count from the start of the span, so any start gives the same bytes.
    let mut span = Span::decode_body(0, body).ok_or_else(|| Error::corrupt("a span cannot be read"))?;
    let mut editor = SpanEditor::new(rules);
    editor.text(&mut span.name);
    editor.text(&mut span.status_message);
    editor.details(&mut span.details);
    Ok(editor.has_changed.then(|| {
        let mut masked = Vec::with_capacity(body.len());
        span.encode_body(&mut masked);
        masked
    }))
}

/// Change of the attribute `name` that is stored as `stored`.
pub(super) fn attribute_change(
    rules: &Rules,
    name: &str,
    text_type: TextType,
    stored: &str,
    suffix: &dyn Fn() -> String,
) -> Option<LabelChange> {
    let as_string = || LabelChange::Type {
        label: label_of(name, TextType::String),
        value: replacement(rules, stored.as_bytes()).into_owned() + &suffix(),
    };
    match text_type {
        TextType::String => {
            text::mask_field(rules, name, stored).map(|masked| LabelChange::Value(masked + &suffix()))
        }
        TextType::Bool | TextType::Int | TextType::Double => {
            text::mask_field(rules, name, stored).map(|_| as_string())
        }
        TextType::Encoded => {
            let value = Value::from_text(text_type, stored).filter(|_| !hides_field(rules, name.as_bytes()));
            let Some(mut value) = value else { return Some(as_string()) };
            let suffix = std::cell::LazyCell::new(suffix);
            let mut editor = SpanEditor { rules, suffix: &|| String::clone(&suffix), has_changed: false };
            editor.value(name, &mut value);
            editor.has_changed.then(|| LabelChange::Value(value.to_label(name).1.into_owned()))
        }
    }
}

fn label_of(name: &str, text_type: TextType) -> String {
    let value = match text_type {
        TextType::String => Value::String(String::new()),
        TextType::Bool => Value::Bool(false),
        TextType::Int => Value::Int(0),
        TextType::Double => Value::Double(0.0),
        TextType::Encoded => Value::Empty,
    };
    value.to_label(name).0.into_owned()
}

impl Masker {
    /// Masks spans in columns. With `only_names`, the values of attributes are not needed.
    pub fn span_rows(
        &self,
        spans: &SpanRows,
        only_names: bool,
        lease: &mut Lease,
    ) -> Result<Option<SpanRows>> {
        let (columns, rows) = (&*spans.columns, spans.range.clone());
        let mut editor = SpanEditor::new(&self.rules);
        let forms = editor.dictionary(&columns.forms, rows.clone(), SpanEditor::form);
        let details = editor.dictionary(&columns.details, rows.clone(), SpanEditor::details);
        let attributes = match only_names {
            true => Some(self.attribute_names(spans)),
            false if self.changes_attributes(spans) => Some(self.attribute_columns(spans, lease)?),
            false => None,
        };
        if !editor.has_changed && attributes.is_none() {
            return Ok(None);
        }
        lease.grow(spans.held_bytes())?;
        let copy = columns.gather(&rows.map(|row| row as u32).collect::<Vec<_>>());
        let columns =
            SpanColumns { forms, details, attributes: attributes.unwrap_or(copy.attributes), ..copy };
        Ok(Some(SpanRows { arrival: spans.arrival, shared_ns: spans.shared_ns, ..SpanRows::new(columns) }))
    }

    fn attribute_names(&self, spans: &SpanRows) -> AttributeColumns {
        let names = spans.columns.attributes.names(&spans.range).into_iter();
        let visible = names.filter(|name| !self.removes(LabelScope::Row, name));
        let labels: Vec<String> = visible.map(|name| label_of(&name, TextType::String)).collect();
        AttributeColumns::of_names(labels.iter().map(String::as_str))
    }

    fn changes_attributes(&self, spans: &SpanRows) -> bool {
        let names = spans.columns.attributes.names(&spans.range);
        let changes = |(name, value): &(Cow<'_, str>, AttributeText<'_>)| {
            attribute_change(&self.rules, name, value.text_type, value.text, &String::new).is_some()
        };
        names.iter().any(|name| self.removes(LabelScope::Row, name))
            || !names.is_empty() && spans.spans().any(|span| span.attributes().iter().any(changes))
    }

    fn attribute_columns(&self, spans: &SpanRows, lease: &mut Lease) -> Result<AttributeColumns> {
        let (mut bytes, mut places, mut sets) = (Vec::new(), Vec::new(), Vec::with_capacity(spans.len()));
        let mut known = HashMap::new();
        for span in spans.spans() {
            let attributes = span.attributes();
            if let Some(set) = known.get(&attributes) {
                sets.push(*set);
                continue;
            }
            let mut labels = LabelsBuilder::default();
            for (name, value) in &attributes {
                labels.set(&label_of(name, value.text_type), value.text);
            }
            let labels = labels.build();
            let masked = self.metadata(labels.as_ref()).unwrap_or(labels);
            lease.grow((masked.bytes().len() + size_of_val(attributes.as_slice())) as u64)?;
            places.push((bytes.len() as u32, (bytes.len() + masked.bytes().len()) as u32));
            bytes.extend_from_slice(masked.bytes());
            sets.push(places.len() as u32);
            known.insert(attributes, places.len() as u32);
        }
        let texts = Arc::new(OptionalTexts::new(bytes.into(), places));
        Ok(AttributeColumns::new(Arc::new(sets), std::iter::empty(), texts))
    }
}
