//! Rewrites one line of an alert log, to remove the values that a delete request covers. `find_labels` first
//! collects the covered labels of the line. `erase_line` then replaces their values in the label sets, the
//! group key and all free text.
//!
//! An alert history line is one alert with `labels` and `annotations`. A notification line has such objects in `alerts`, label sets in
//! `ended`, and its group key in `group`. All other strings except the [`STATE_FIELDS`] are treated as free text, so a new field is erased
//! without having to be listed here.

use crate::deletes::condition::values::{DELETED, NamedValues, has_word, word_starts};
use model::stream::fingerprint;
use model::{Labels, LabelsRef};
use query_shared::go::unquote;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::ops::Range;

/// Annotation that quotes lines or traces.
const EVIDENCE: &str = "evidence";

/// Annotation that quotes the message of an error. The summary repeats it.
const ERROR_TITLE: &str = "error_title";

/// The label with the rule's name. Its value never comes from ingested data.
const ALERT_NAME: &str = "alertname";

/// Hashes of a history line's labels and of a group's key, taken before they were first changed. They keep
/// different alerts apart, which would otherwise be duplicates, and tell a restarted server which group was
/// notified.
const LABELS_HASH: &str = "labels_hash";
const GROUP_HASH: &str = "group_hash";

/// Fields that say what was sent when and to whom. They come from the configuration and from the server, and never change.
const STATE_FIELDS: [&str; 14] = [
    "active_since",
    "firing",
    GROUP_HASH,
    "incident",
    "integration",
    LABELS_HASH,
    "memory",
    "provenance",
    "reading",
    "receiver",
    "resolved",
    "state",
    "status",
    "via",
];

/// The labels and texts that are replaced.
#[derive(Clone, Copy)]
pub(super) enum Values<'a> {
    None,
    Named(&'a NamedValues),
    All,
}

/// A rewrite of alert log lines. It is idempotent.
#[derive(Clone, Copy)]
pub(super) struct LineRewrite<'a> {
    /// Whether the annotations that quote ingested data, `evidence` and `error_title`, are removed.
    pub(super) removes_quotes: bool,
    pub(super) values: Values<'a>,
}

impl LineRewrite<'_> {
    /// Returns the rewritten line, or `None` if it is unchanged.
    pub(super) fn apply(self, line: &[u8]) -> Option<String> {
        let mut eraser = Eraser::new(self);
        let Ok(mut fields) = serde_json::from_slice::<Map<String, Value>>(line) else {
            // Earlier releases let clients push to these streams.
            let mut text = String::from_utf8_lossy(line).into_owned();
            eraser.find_labels(&Map::new());
            eraser.erase_text(&mut text);
            return eraser.is_changed.then_some(text);
        };
        eraser.find_labels(&fields);
        eraser.erase_line(&mut fields);
        eraser.is_changed.then(|| Value::Object(fields).to_string())
    }
}

/// State for rewriting one line, or one alert within a notification.
struct Eraser<'a> {
    rewrite: LineRewrite<'a>,
    /// Names and values of the labels to replace. The values are also removed from free text, where templates may have copied them.
    labels: BTreeSet<(String, String)>,
    /// Whether the line filters of the request concern any alert in the line.
    filters_apply: bool,
    is_changed: bool,
}

impl<'a> Eraser<'a> {
    fn new(rewrite: LineRewrite<'a>) -> Self {
        Self { rewrite, labels: BTreeSet::new(), filters_apply: false, is_changed: false }
    }

    fn find_labels(&mut self, line: &Map<String, Value>) {
        let Values::Named(values) = self.rewrite.values else { return };
        let list = |name: &str| line.get(name).and_then(Value::as_array).into_iter().flatten();
        let of_alerts = list("alerts").filter_map(|alert| alert.get("labels"));
        let sets = line.get("labels").into_iter().chain(of_alerts).chain(list("ended"));
        let mut sets: Vec<Labels> = sets.filter_map(Value::as_object).map(labels_of).collect();
        // The group key is used only if the line has no label sets. Alerts have all labels of their group, plus others that may contradict
        // the request.
        if let Some(key) = line.get("group").and_then(Value::as_str).filter(|_| sets.is_empty()) {
            let pairs = key_pairs(key);
            sets.push(Labels::from_pairs(pairs.iter().map(|pair| (pair.name, pair.value.as_str()))));
        }
        self.filters_apply = values.filters_apply_to(LabelsRef::EMPTY)
            || sets.iter().any(|labels| values.filters_apply_to(labels.as_ref()));
        let named = sets.iter().flat_map(|labels| values.named_labels(labels.as_ref()));
        let named = named.filter(|(name, _)| *name != ALERT_NAME);
        self.labels = named.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    }

    /// Erases the values in `line`. If its labels or its group key change, a hash of the original is added,
    /// unless an earlier rewrite has added one.
    fn erase_line(&mut self, line: &mut Map<String, Value>) {
        let hashed = [("labels", LABELS_HASH), ("group", GROUP_HASH)];
        let originals = hashed.map(|(field, _)| line.get(field).cloned());
        self.erase_fields(line);
        for ((field, hash_field), original) in hashed.into_iter().zip(originals) {
            let Some(original) = original.filter(|original| line.get(field) != Some(original)) else {
                continue;
            };
            let text = original.as_str().map_or_else(|| original.to_string(), str::to_owned);
            line.entry(hash_field).or_insert_with(|| format!("{:016x}", fingerprint(text.as_bytes())).into());
        }
    }

    fn erase_fields(&mut self, fields: &mut Map<String, Value>) {
        for (name, value) in fields.iter_mut().filter(|(name, _)| !STATE_FIELDS.contains(&name.as_str())) {
            match (name.as_str(), value) {
                ("labels", Value::Object(labels)) => self.erase_labels(labels),
                ("ended", Value::Array(sets)) => {
                    sets.iter_mut()
                        .filter_map(Value::as_object_mut)
                        .for_each(|labels| self.erase_labels(labels));
                }
                ("alerts", Value::Array(alerts)) => {
                    alerts.iter_mut().for_each(|alert| self.erase_alert(alert));
                }
                ("annotations", Value::Object(annotations)) => self.erase_annotations(annotations),
                ("group", Value::String(key)) => self.erase_group_key(key),
                ("generator_url", Value::String(url)) => self.erase_link(url),
                (_, value) => self.erase_value(value),
            }
        }
    }

    /// Erases only the values that occur in this alert's own labels. A short id from another alert could equal an unrelated number here,
    /// such as a count.
    fn erase_alert(&mut self, alert: &mut Value) {
        let Value::Object(fields) = alert else { return self.erase_value(alert) };
        let mut eraser = Self::new(self.rewrite);
        eraser.find_labels(fields);
        eraser.erase_fields(fields);
        self.is_changed |= eraser.is_changed;
    }

    fn erase_value(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => self.erase_text(text),
            Value::Array(values) => values.iter_mut().for_each(|value| self.erase_value(value)),
            Value::Object(fields) => self.erase_fields(fields),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn erase_labels(&mut self, labels: &mut Map<String, Value>) {
        for (name, value) in labels {
            if value.as_str().is_some_and(|text| self.erases_label(name, text)) {
                *value = DELETED.into();
                self.is_changed = true;
            }
        }
    }

    fn erases_label(&self, name: &str, value: &str) -> bool {
        let is_named = || self.labels.contains(&(name.to_owned(), value.to_owned()));
        value != DELETED && (matches!(self.rewrite.values, Values::All) || is_named())
    }

    fn erase_annotations(&mut self, annotations: &mut Map<String, Value>) {
        let mut title = None;
        if self.rewrite.removes_quotes {
            title = annotations.remove(ERROR_TITLE);
            self.is_changed |= annotations.remove(EVIDENCE).is_some() || title.is_some();
        }
        let title = title.as_ref().and_then(Value::as_str).filter(|title| !title.is_empty());
        for value in annotations.values_mut() {
            if let (Value::String(text), Some(title)) = (&mut *value, title) {
                *text = text.replace(title, DELETED);
            }
            self.erase_value(value);
        }
    }

    /// Replaces label values in a group key such as `{}/{severity="page"}:{user="7"}`, keeping the structure of the key.
    fn erase_group_key(&mut self, key: &mut String) {
        let is_erased = |pair: &KeyPair<'_>| self.erases_label(pair.name, &pair.value);
        let places: Vec<_> = key_pairs(key).into_iter().filter(is_erased).map(|pair| pair.place).collect();
        for place in places.into_iter().rev() {
            key.replace_range(place, DELETED);
            self.is_changed = true;
        }
    }

    /// Removes a link's query string if it contains erased values, or the whole link if that is not enough. A restarted server resends the
    /// link, and receivers reject an invalid URL.
    fn erase_link(&mut self, url: &mut String) {
        let page = url.split_once('?').map_or(url.as_str(), |(page, _)| page);
        let kept = [url.as_str(), page].into_iter().find(|link| self.erased(link) == *link);
        let kept_bytes = kept.map_or(0, str::len);
        self.is_changed |= kept_bytes < url.len();
        url.truncate(kept_bytes);
    }

    fn erase_text(&mut self, text: &mut String) {
        let erased = self.erased(text);
        self.is_changed |= erased != *text;
        *text = erased;
    }

    /// Returns `text` without the values of erased labels. The whole text is erased if it contains text that the request names, or an
    /// escaped form of a value.
    fn erased(&self, text: &str) -> String {
        let mut erased = text.to_owned();
        for (_, value) in self.labels.iter().filter(|(_, value)| !value.is_empty()) {
            for start in word_starts(&erased, value).collect::<Vec<_>>().into_iter().rev() {
                erased.replace_range(start..start + value.len(), DELETED);
            }
        }
        let has_value = || self.labels.iter().any(|(_, value)| !value.is_empty() && has_word(&erased, value));
        let is_changed = erased != text;
        let is_lost = self.erases_text(text) || (is_changed && self.erases_text(&erased)) || has_value();
        if is_lost { DELETED.to_owned() } else { erased }
    }

    /// Whether the whole `text` must be erased. Empty text is kept, because an empty `error` means that a notification was sent.
    fn erases_text(&self, text: &str) -> bool {
        let is_named = || match self.rewrite.values {
            Values::None => false,
            Values::Named(values) => self.filters_apply && values.names_text(text),
            Values::All => true,
        };
        !text.is_empty() && text != DELETED && is_named()
    }
}

fn labels_of(object: &Map<String, Value>) -> Labels {
    Labels::from_pairs(object.iter().filter_map(|(name, value)| Some((name.as_str(), value.as_str()?))))
}

/// A label, or a matcher of a route, in the key of a group.
struct KeyPair<'a> {
    name: &'a str,
    value: String,
    /// Byte range of the value within the key, excluding the quotes.
    place: Range<usize>,
}

/// Parses the `name="value"` pairs of a group key. For example, `{}/{severity="page"}:{user="7"}` has the
/// pairs `severity` and `user`.
fn key_pairs(key: &str) -> Vec<KeyPair<'_>> {
    let mut pairs = Vec::new();
    let mut name_start = 0;
    let mut value_start = None;
    let mut is_escaped = false;
    for (at, character) in key.char_indices() {
        match (value_start, character) {
            (None, '{' | ',') => name_start = at + 1,
            (None, '"') => value_start = Some(at + 1),
            (Some(start), '"') if !is_escaped => {
                let name =
                    key.get(name_start..start - 1).unwrap_or_default().trim_matches([' ', '=', '!', '~']);
                let quoted = key.get(start - 1..=at).unwrap_or_default();
                let value = unquote(quoted).unwrap_or_else(|| quoted.to_owned());
                pairs.push(KeyPair { name, value, place: start..at });
                value_start = None;
            }
            _ => {}
        }
        is_escaped = !is_escaped && character == '\\';
    }
    pairs
}
