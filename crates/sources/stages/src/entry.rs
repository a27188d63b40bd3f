//! A log line with the state that the stages read and change.

use crate::decisions::SourceDecisions;
use crate::route::Route;
use model::{Labels, LabelsRef, Tenant, varint};
use otel_operators::LogRecord;
use std::borrow::Cow;
use std::sync::Arc;

/// Source of lines within a job, such as one file or one connection. Numbers are not reused.
pub type SourceId = u64;

/// Label with which a stage chooses the tenant of a line, as in Promtail and Alloy.
pub(crate) const TENANT_LABEL: &str = "__tenant_id__";

/// A line with everything that stages can read and change.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Text.
    pub line: String,
    /// Labels of the stream.
    pub labels: EntryLabels,
    /// Structured metadata.
    pub metadata: Vec<(String, String)>,
    /// Values that stages have found.
    pub extracted: ExtractedValues,
    /// Tenant that a stage has chosen.
    pub tenant: Option<Tenant>,
    /// Source of the line.
    pub source: SourceId,
    /// Position of the line in its source, from which it can be read again.
    pub offset: u64,
    /// The route that the line takes after the stages. `None` if it goes to all servers.
    pub route: Option<Arc<Route>>,
    /// The log record, in a job with a `receiver`. It takes the place of the line and its metadata.
    pub record: Option<Box<LogRecord>>,
    /// Records what the stages did with the lines of this source. `None` if the status does not show the
    /// source.
    pub decisions: Option<Arc<SourceDecisions>>,
}

impl Entry {
    /// A line as it was read.
    pub fn new(ts_ns: i64, line: String, labels: &Labels) -> Self {
        Self {
            ts_ns,
            line,
            labels: EntryLabels { base: labels.clone(), changed: None },
            metadata: Vec::new(),
            extracted: ExtractedValues { values: Vec::new(), labels: labels.clone() },
            tenant: None,
            source: 0,
            offset: 0,
            route: None,
            record: None,
            decisions: None,
        }
    }

    /// Notes a decision about the line for the status of its source.
    pub fn note(&self, decide: impl FnOnce(&SourceDecisions)) {
        if let Some(decisions) = &self.decisions {
            decide(decisions);
        }
    }

    /// Sets the metadata `name`.
    pub fn set_metadata(&mut self, name: &str, value: String) {
        self.metadata.retain(|(known, _)| known != name);
        self.metadata.push((name.to_owned(), value));
    }

    /// Removes the label `__tenant_id__` and makes its value the tenant, unless no tenant can have that name.
    pub(crate) fn take_tenant_label(&mut self) {
        let Some(name) = self.labels.get(TENANT_LABEL) else { return };
        if let Ok(tenant) = Tenant::new(name) {
            self.tenant = Some(tenant);
        }
        self.labels.remove(TENANT_LABEL);
    }

    /// Size in memory, apart from the labels that lines share.
    pub fn bytes(&self) -> usize {
        let metadata = self.metadata.iter().map(|(name, value)| name.len() + value.len());
        size_of::<Self>()
            + self.line.len()
            + metadata.sum::<usize>()
            + self.record.as_deref().map_or(0, LogRecord::bytes)
    }
}

/// Copy-on-write labels.
#[derive(Clone, Debug)]
pub struct EntryLabels {
    base: Labels,
    /// The changed set in canonical encoding. A builder would allocate every name and value, for each line of a container.
    changed: Option<Vec<u8>>,
}

impl EntryLabels {
    /// The labels as they are now.
    pub fn current(&self) -> LabelsRef<'_> {
        self.changed.as_deref().map_or(self.base.as_ref(), LabelsRef::from_canonical)
    }

    /// Value of the label `name`.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.current().get(name)
    }

    /// Sets a label.
    pub fn set(&mut self, name: &str, value: &str) {
        let old = self.current().bytes();
        let name = name.as_bytes();
        let value = value.as_bytes();
        // The encoded labels are sorted by name. Find the bytes `start..end` that the new pair replaces: the
        // old pair with that name, or an empty range at the insertion point.
        let mut rest = old;
        let mut start = 0;
        let mut end = 0;
        while let (Some(own), Some(own_value)) =
            (varint::take_bytes(&mut rest), varint::take_bytes(&mut rest))
            && own <= name
        {
            end = old.len() - rest.len();
            if own != name {
                start = end;
            } else if own_value == value {
                return;
            }
        }
        // Most lengths take one or two bytes.
        let mut new = Vec::with_capacity(old.len() + name.len() + value.len() + 4);
        new.extend_from_slice(&old[..start]);
        varint::put_bytes(&mut new, name);
        varint::put_bytes(&mut new, value);
        new.extend_from_slice(&old[end..]);
        self.changed = Some(new);
    }

    /// Removes a label.
    pub fn remove(&mut self, name: &str) {
        if self.get(name).is_some() {
            self.retain(|own| own != name);
        }
    }

    /// Removes all labels for whose name `keep` is false.
    pub fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        let old = self.current();
        if old.iter().any(|(name, _)| !keep(name)) {
            let mut new = Vec::with_capacity(old.bytes().len());
            old.write_filtered(|name, _| str::from_utf8(name).is_ok_and(&keep), &mut new);
            self.changed = Some(new);
        }
    }

    /// Replaces all labels.
    pub fn replace(&mut self, labels: Labels) {
        (self.base, self.changed) = (labels, None);
    }

    /// The labels as a set.
    pub fn build(&mut self) -> Labels {
        if let Some(changed) = self.changed.take() {
            self.base = LabelsRef::from_canonical(&changed).to_owned();
        }
        self.base.clone()
    }
}

/// The values that stages have extracted, by name. The line's original labels also count as extracted values.
#[derive(Clone, Debug)]
pub struct ExtractedValues {
    /// `None` hides the label of this name.
    values: Vec<(Arc<str>, Option<Value>)>,
    labels: Labels,
}

/// A value that a stage has found.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// Text.
    Text(String),
    /// A number of JSON.
    Number(serde_json::Number),
    /// A JSON boolean.
    Bool(bool),
}

impl ExtractedValues {
    /// Sets the value `name`.
    pub fn set(&mut self, name: &Arc<str>, value: Value) {
        let bytes = if let Value::Text(text) = &value { text.len() } else { 0 };
        if otel_processors::text_budget::spend(bytes) {
            self.put(name, Some(value));
        }
    }

    /// Removes the value `name`.
    pub fn remove(&mut self, name: &Arc<str>) {
        self.put(name, None);
    }

    /// Frees the values that stages have found.
    pub fn clear(&mut self) {
        self.values = Vec::new();
    }

    fn put(&mut self, name: &Arc<str>, value: Option<Value>) {
        match self.values.iter_mut().find(|(known, _)| known == name) {
            Some((_, old)) => *old = value,
            None => self.values.push((name.clone(), value)),
        }
    }

    /// The value `name` as text.
    pub fn text(&self, name: &str) -> Option<Cow<'_, str>> {
        let text = match self.values.iter().find(|(known, _)| &**known == name) {
            Some((_, value)) => value.as_ref().map(Value::text),
            None => self.labels.get(name).map(Cow::Borrowed),
        };
        text.filter(|text| otel_processors::text_budget::spend(text.len()))
    }

    /// The value `name` as a number. A duration such as `1.5s` counts in seconds.
    pub fn number(&self, name: &str) -> Option<f64> {
        match self.values.iter().find(|(known, _)| &**known == name) {
            Some((_, value)) => value.as_ref()?.number(),
            None => text_number(self.labels.get(name)?),
        }
    }

    /// Bytes of the texts that stages have found.
    pub fn bytes(&self) -> usize {
        self.values
            .iter()
            .map(|(_, value)| if let Some(Value::Text(text)) = value { text.len() } else { 0 })
            .sum()
    }

    /// All values as texts, each name once.
    pub fn texts(&self) -> impl Iterator<Item = (&str, Cow<'_, str>)> {
        let is_hidden = |name: &str| self.values.iter().any(|(known, _)| &**known == name);
        let values = self.values.iter().filter_map(|(name, value)| Some((&**name, value.as_ref()?.text())));
        let labels = self.labels.iter().filter(move |(name, _)| !is_hidden(name));
        values.chain(labels.map(|(name, value)| (name, Cow::Borrowed(value))))
    }
}

impl Value {
    /// The value as text. Numbers have no exponent.
    pub fn text(&self) -> Cow<'_, str> {
        match self {
            Self::Text(text) => Cow::Borrowed(text),
            Self::Number(number) => Cow::Owned(match (number.is_f64(), number.as_f64()) {
                (true, Some(float)) => float.to_string(),
                _ => number.to_string(),
            }),
            Self::Bool(value) => Cow::Borrowed(if *value { "true" } else { "false" }),
        }
    }

    fn number(&self) -> Option<f64> {
        match self {
            Self::Text(text) => text_number(text),
            Self::Number(number) => number.as_f64(),
            Self::Bool(value) => Some(f64::from(u8::from(*value))),
        }
    }
}

/// The number or duration that `text` holds.
fn text_number(text: &str) -> Option<f64> {
    let duration = || template::go::parse_duration_ns(text).ok().map(template::go::seconds);
    text.trim().parse().ok().or_else(duration)
}

/// The first `bytes` of `text`, or fewer, so that no character is cut.
pub fn start_of(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::LabelsBuilder;

    #[test]
    fn labels_change_as_in_a_builder() {
        let names = ["a", "ab", "b", "ä"];
        let long = "x".repeat(200);
        let values = [None, Some(""), Some("1"), Some(long.as_str())];
        // All sequences of three changes.
        for number in 0..16_usize.pow(3) {
            let base = Labels::from_pairs([("ab", "1"), ("c", "2")]);
            let mut builder = LabelsBuilder::from(base.as_ref());
            let mut labels = Entry::new(0, String::new(), &base).labels;
            for change in [number % 16, number / 16 % 16, number / 256] {
                let name = names[change % 4];
                if let Some(value) = values[change / 4] {
                    builder.set(name, value);
                    labels.set(name, value);
                } else {
                    builder.remove(name);
                    labels.remove(name);
                }
            }
            assert_eq!(labels.build(), builder.build(), "{number}");
        }
    }
}
