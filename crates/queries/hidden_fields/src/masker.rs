//! Masks the labels and rows of one tenant and signal. Each function returns `None` if its input has nothing to hide, so that
//! nothing is copied then.

mod span_attributes;
mod spans;

pub use spans::SpanNeeds;

use crate::renaming::{self, LINE};
use crate::rule::{Rules, hides_copy, hides_field, may_have_copy, replacement};
use crate::{PseudonymKey, text};
use base::Result;
use model::attribute::TextType;
use model::segment::{SEGMENT_NAME, Segment};
use model::{Labels, LabelsBuilder, LabelsRef, RowRef, Signal, Stream, Tenant, varint};
use std::borrow::Cow;
use std::sync::{Arc, Mutex};

#[derive(Clone)]
pub struct Masker {
    pub rules: Arc<Rules>,
    pub signal: Signal,
    /// `None` if labels get no pseudonyms.
    pseudonyms: Option<(PseudonymKey, Tenant)>,
    /// Labels of the series that this masker and its clones have masked.
    known: Arc<Mutex<crate::known_labels::KnownLabels>>,
}

/// Whether a label belongs to a stream or to a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LabelScope {
    /// The label is a stream label. Its masked value gets a pseudonym.
    Stream,
    /// The label is structured metadata, an attribute of a span, or a label of an exemplar.
    Row,
}

/// Change of one label.
enum LabelChange {
    Value(String),
    /// An attribute of another type becomes a string, which is stored in another label.
    Type {
        label: String,
        value: String,
    },
    /// The label is removed because its name contains a hidden value. Masking names instead could make two names equal.
    Removal,
}

impl Masker {
    pub fn new(rules: Arc<Rules>, key: &PseudonymKey, tenant: &Tenant, signal: Signal) -> Self {
        Self { rules, signal, pseudonyms: Some((key.clone(), tenant.clone())), known: Arc::default() }
    }

    pub fn without_pseudonyms(rules: Arc<Rules>, signal: Signal) -> Self {
        Self { rules, signal, pseudonyms: None, known: Arc::default() }
    }

    pub fn stream(&self, stream: Arc<Stream>) -> Arc<Stream> {
        let labels = stream.labels.as_ref();
        // If another thread holds the cache, this thread masks the labels itself instead of waiting.
        let masked = match self.signal.has_series().then(|| self.known.try_lock()) {
            Some(Ok(mut known)) => known.mask(labels, |label| self.stream_labels(label)),
            _ => self.stream_labels(labels),
        };
        masked.map_or(stream, |labels| Arc::new(Stream::new(labels)))
    }

    pub fn stream_labels(&self, labels: LabelsRef<'_>) -> Option<Labels> {
        self.labels(LabelScope::Stream, labels)
    }

    pub fn metadata(&self, labels: LabelsRef<'_>) -> Option<Labels> {
        // A segment contains only numbers that the store has written, so it needs no mask. Without it, queries would give wrong
        // answers.
        let is_segment = |(name, text)| name == SEGMENT_NAME && Segment::decode(text, 0).is_some();
        if self.signal.has_floats() && labels.iter().all(is_segment) {
            return None;
        }
        self.labels(LabelScope::Row, labels)
    }

    /// Whether a quick scan proves that `bytes` has nothing to hide. `bytes` holds any number of encoded
    /// label sets. The result is always `false` for signals other than logs.
    pub fn are_clean_labels(&self, bytes: &[u8]) -> bool {
        self.signal.has_text_bodies()
            && text::is_clean(&self.rules, bytes)
            && !may_have_copy(&self.rules, bytes)
    }

    /// Whether a log line's whole text may have to be hidden. Only the line's metadata shows whether it does.
    pub fn may_hide_lines(&self) -> bool {
        self.signal.has_text_bodies() && self.rules.iter().any(|rule| !rule.fields.is_empty())
    }

    /// Name of the field whose value became the log line with `metadata`; empty if there is none, or if no rule names a field.
    pub fn line_field<'m>(&self, metadata: LabelsRef<'m>) -> &'m str {
        if !self.may_hide_lines() {
            return "";
        }
        renaming::recorded(metadata)
            .find(|renaming| renaming.stored == LINE)
            .map_or("", |renaming| renaming.sent)
    }

    pub fn body(&self, row: RowRef<'_>) -> Result<Option<Vec<u8>>> {
        self.body_of(self.line_field(row.metadata), row.body)
    }

    /// Like [`Masker::body`], for a row whose [`Masker::line_field`] is `field`.
    pub fn body_of(&self, field: &str, body: &[u8]) -> Result<Option<Vec<u8>>> {
        match self.signal {
            Signal::Line if !body.is_empty() && hides_field(&self.rules, field.as_bytes()) => {
                Ok(Some(replacement(&self.rules, body).as_bytes().to_vec()))
            }
            Signal::Line => Ok(text::mask_below(&self.rules, field, body)),
            Signal::Sample => Ok(None),
            Signal::Span => spans::mask_body(&self.rules, body),
        }
    }

    /// Returns the value that the reader sees for `label` if `value` is stored. It is empty if masking removes the label.
    pub fn visible_value<'v>(&self, scope: LabelScope, label: &str, value: &'v str) -> Cow<'v, str> {
        match self.change(scope, label, value) {
            None => value.into(),
            Some(LabelChange::Value(masked)) => masked.into(),
            Some(LabelChange::Type { .. } | LabelChange::Removal) => "".into(),
        }
    }

    /// Name and type of the field that `label` stores.
    pub fn field_of<'l>(&self, label: &'l str) -> (Cow<'l, str>, TextType) {
        if self.signal.has_attribute_labels() {
            TextType::of_label(label)
        } else {
            (label.into(), TextType::String)
        }
    }

    /// The labels that store the same attribute as `label` with another type. Masking turns their values into
    /// strings, which then appear in `label`.
    pub fn typed_labels(&self, label: &str) -> Vec<String> {
        match self.field_of(label) {
            (name, TextType::String) if self.signal.has_attribute_labels() => {
                TextType::labels_of(&name).skip(1).collect()
            }
            _ => Vec::new(),
        }
    }

    pub fn removes(&self, scope: LabelScope, name: &str) -> bool {
        scope == LabelScope::Row && text::mask(&self.rules, name.as_bytes()).is_some()
    }

    fn change(&self, scope: LabelScope, label: &str, value: &str) -> Option<LabelChange> {
        let (name, text_type) = self.field_of(label);
        let suffix = || match (scope, &self.pseudonyms) {
            (LabelScope::Stream, Some((key, tenant))) => key.suffix(tenant, label, value),
            _ => String::new(),
        };
        if self.removes(scope, &name) {
            Some(LabelChange::Removal)
        } else {
            self.value_change(&name, text_type, value, &suffix)
        }
    }

    /// Returns how masking changes a value of the field `name`, whose name stays visible. `suffix` returns the text to append to each mask.
    fn value_change(
        &self,
        name: &str,
        text_type: TextType,
        value: &str,
        suffix: &dyn Fn() -> String,
    ) -> Option<LabelChange> {
        if text_type == TextType::String && hides_copy(&self.rules, name, value) {
            Some(LabelChange::Value(replacement(&self.rules, value.as_bytes()).into_owned() + &suffix()))
        } else {
            spans::attribute_change(&self.rules, name, text_type, value, suffix)
        }
    }

    fn labels(&self, scope: LabelScope, labels: LabelsRef<'_>) -> Option<Labels> {
        if self.are_clean_labels(labels.bytes()) {
            return None;
        }
        let change = |(label, value)| Some((label, self.change(scope, label, value)?));
        let mut changes = labels.iter().filter_map(change).peekable();
        changes.peek()?;
        let mut bytes = Vec::with_capacity(labels.bytes().len());
        let mut strings = Vec::new();
        let mut put =
            |pair: [&str; 2]| pair.iter().for_each(|text| varint::put_bytes(&mut bytes, text.as_bytes()));
        for (label, value) in labels.iter() {
            match changes.next_if(|(changed, _)| *changed == label) {
                None => put([label, value]),
                Some((_, LabelChange::Value(value))) => put([label, &value]),
                Some((_, LabelChange::Type { label, value })) => strings.push((label, value)),
                Some((_, LabelChange::Removal)) => {}
            }
        }
        let masked = LabelsRef::from_canonical(&bytes);
        if strings.is_empty() {
            return Some(masked.to_owned());
        }
        // A masked value that became a string is dropped if the attribute already has a string value.
        let mut builder = LabelsBuilder::from(masked);
        for (label, value) in strings.iter().filter(|(label, _)| masked.get(label).is_none()) {
            builder.set(label, value);
        }
        Some(builder.build())
    }
}
