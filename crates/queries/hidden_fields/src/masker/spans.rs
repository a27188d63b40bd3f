//! Masks spans, as rows and in columns. Structs are destructured exhaustively, so that a newly added text field cannot be overlooked.

use super::{LabelChange, Masker};
use crate::rule::{Rules, hides_field, replacement};
use crate::text;
use base::{Error, Lease, Result};
use model::attribute::{TextType, Value};
use model::span::{Event, Link, Span, SpanDetails};
use model::span_columns::{AttributeColumns, Dictionary, SpanForm};
use model::{Reduction, SpanColumns, SpanFields};
use std::ops::Range;
use std::sync::Arc;

/// If there are at least this many rows per distinct value, all values are masked without checking which of them the rows use.
const ROWS_PER_VALUE: usize = 8;

/// The parts of columnar spans that a query reads. If a store returns other parts, they are dropped instead
/// of masked.
pub struct SpanNeeds {
    pub fields: SpanFields,
    /// Names of attributes, without their types; `None` for all.
    pub attributes: Option<Vec<String>>,
}

impl SpanNeeds {
    /// The needs of `reduction`; `None` if it does not ask for spans in columns.
    pub fn of(reduction: &Reduction) -> Option<Self> {
        let attributes = reduction.names.as_ref().map(|labels| {
            let mut names: Vec<String> =
                labels.iter().map(|label| TextType::of_label(label).0.into()).collect();
            names.sort_unstable();
            names.dedup();
            names
        });
        Some(Self { fields: reduction.spans?, attributes })
    }
}

/// Masks texts in place.
struct SpanEditor<'a> {
    rules: &'a Rules,
    /// Returns the suffix to append to each masked text.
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

    /// Masks the value of the attribute at the dotted `path`, including nested arrays and maps. A value that
    /// is hidden as a whole becomes a string, whatever its type was.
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
            Value::String(text) => {
                if let Some(masked) = text::mask_field(self.rules, path, text) {
                    *text = self.replacement(&masked);
                }
            }
            Value::Bytes(bytes) => {
                if let Some(masked) = text::mask_below(self.rules, path, bytes) {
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

    /// Masks the trace state, and drops events and links.
    fn trace_state(&mut self, details: &mut SpanDetails) {
        self.has_changed |= !details.events.is_empty() || !details.links.is_empty();
        (details.events, details.links) = (Vec::new(), Vec::new());
        self.details(details);
    }

    /// Masks a dictionary-encoded column, so that each distinct value is masked only once. Returns `None` if
    /// no value needs a mask. Values that `rows` do not use may be replaced by the default value.
    fn dictionary<T: Clone + Default>(
        &mut self,
        column: &Dictionary<T>,
        rows: &[Range<usize>],
        mask: fn(&mut Self, &mut T),
    ) -> Option<Dictionary<T>> {
        let row_count: usize = rows.iter().map(Range::len).sum();
        let has_few_values = column.values.len() * ROWS_PER_VALUE <= row_count;
        let mut is_read = vec![has_few_values; column.values.len()];
        if !has_few_values {
            for number in rows.iter().flat_map(Clone::clone).filter_map(|row| column.numbers.get(row)) {
                if let Some(is_read) = is_read.get_mut(*number as usize) {
                    *is_read = true;
                }
            }
        }
        self.has_changed = false;
        let masked = |(value, is_read): (&T, bool)| {
            let mut value = if is_read { value.clone() } else { T::default() };
            if is_read {
                mask(self, &mut value);
            }
            value
        };
        let values: Vec<T> = column.values.iter().zip(is_read).map(masked).collect();
        self.has_changed.then(|| Dictionary { values: Arc::new(values), numbers: column.numbers.clone() })
    }
}

/// Masks the encoded body of a span. Returns `None` if it has nothing to hide.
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

/// Returns how masking changes the attribute `name`, whose stored text is `stored`.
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

/// Returns the name of the label that stores the attribute `name` when its value has the type `text_type`.
pub(super) fn label_of(name: &str, text_type: TextType) -> String {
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
    /// Masks the parts of `rows` that `needs` lists. Rows keep their positions in `columns`, and only the given `rows` may be read
    /// afterwards.
    pub fn span_columns(
        &self,
        columns: &SpanColumns,
        rows: &[Range<usize>],
        needs: &SpanNeeds,
        lease: &mut Lease,
    ) -> Result<SpanColumns> {
        let SpanColumns {
            starts_ns,
            trace_ids,
            span_ids,
            parent_ids,
            durations_ns,
            forms,
            details,
            attributes,
        } = columns;
        let mut editor = SpanEditor::new(&self.rules);
        let masked_forms = editor.dictionary(forms, rows, SpanEditor::form);
        let masked_details = match needs.fields {
            SpanFields { details: true, .. } => editor.dictionary(details, rows, SpanEditor::details),
            SpanFields { trace_states: true, .. } => {
                editor.dictionary(details, rows, SpanEditor::trace_state)
            }
            _ => Some(Dictionary::default()),
        };
        let form_bytes = masked_forms.as_ref().map_or(0, |forms| size_of_val(forms.values.as_slice()));
        let detail_bytes =
            masked_details.as_ref().map_or(0, |details| size_of_val(details.values.as_slice()));
        // The factor of 2 allows for texts, events and links, which take about as much memory as the structs.
        lease.grow(2 * (form_bytes + detail_bytes) as u64)?;
        let attributes = match needs.attributes.as_deref() {
            _ if needs.fields.attribute_names => self.attribute_names(attributes, rows),
            Some([]) => AttributeColumns::default(),
            names => self.attribute_columns(columns, rows, names, lease)?,
        };
        Ok(SpanColumns {
            starts_ns: starts_ns.clone(),
            trace_ids: trace_ids.clone(),
            span_ids: span_ids.clone(),
            parent_ids: parent_ids.clone(),
            durations_ns: durations_ns.clone(),
            forms: masked_forms.unwrap_or_else(|| forms.clone()),
            details: masked_details.unwrap_or_else(|| details.clone()),
            attributes,
        })
    }
}
