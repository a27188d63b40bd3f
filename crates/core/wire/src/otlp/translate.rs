//! Translation of OTLP logs into a push of log lines, by the rules of Loki's OTLP endpoint.
//!
//! Some attributes of the resource become labels of the stream, as [`AttributeRules`] say. All other attributes and fields
//! become structured metadata. The body becomes the line.

use crate::decode_budget::{DecodeBudget, charge};
use crate::error::WireError;
use crate::label_name;
use crate::otlp::encode_logs::LABELS;
use crate::otlp::rules::{AttributeAction, AttributeRules};
use crate::otlp::value::{AnyValue, KeyValue};
use crate::otlp::{LogRecord, LogsData, ScopeLogs, id_text};
use crate::push::{DetachedEntry, LabelPairs, MetadataPair, Push, PushBuilder};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Label for the service that a stream comes from.
pub const SERVICE_NAME: &str = "service_name";

/// Value of [`SERVICE_NAME`] when the service is unknown.
pub const UNKNOWN_SERVICE: &str = "unknown_service";

type LabelMap<'a> = BTreeMap<Cow<'a, str>, Cow<'a, str>>;

/// Translates `logs`.
///
/// `discover_service_name` are labels whose value becomes `service_name` when the resource does not have it; an empty list
/// turns this off. Records without a timestamp get `received_ns`. Memory for copied attributes and joined names is taken from
/// `budget`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] when the budget is used up.
pub fn to_push<'a>(
    logs: LogsData<'a>,
    rules: &AttributeRules,
    discover_service_name: &[String],
    received_ns: i64,
    budget: &DecodeBudget,
) -> Result<Push<'a>, WireError> {
    let push = PushBuilder::default();
    let mut translator = Translator { push, rules, received_ns, budget, own_streams: BTreeMap::new() };
    for resource in logs.resources {
        let are_labels = *resource.schema_url == *LABELS.as_bytes();
        let (labels, metadata) =
            translate_resource(resource.attributes, are_labels, rules, discover_service_name, budget)?;
        for scope in resource.scopes {
            translator.scope(scope, &labels, &metadata)?;
        }
    }
    let mut push = translator.finish();
    push.invalid = logs.invalid;
    Ok(push)
}

/// Translates the attributes of a resource into labels and structured metadata. With `are_labels`, which is set for resources
/// from an agent, attributes without a rule become labels.
fn translate_resource<'a>(
    attributes: Vec<KeyValue<'a>>,
    are_labels: bool,
    rules: &AttributeRules,
    discover_service_name: &[String],
    budget: &DecodeBudget,
) -> Result<(LabelMap<'a>, Vec<MetadataPair<'a>>), WireError> {
    let is_service_name =
        |pair: &KeyValue<'_>| pair.key.as_ref() == b"service.name" && !pair.value.text().is_empty();
    let mut has_service_name = discover_service_name.is_empty() || attributes.iter().any(is_service_name);
    let mut labels = LabelMap::new();
    let mut metadata = Vec::new();
    for attribute in attributes {
        match rules.resource(&attribute.key, are_labels) {
            AttributeAction::Drop => {}
            AttributeAction::StructuredMetadata => {
                flatten(attribute.key, attribute.value, budget, &mut metadata)?;
            }
            AttributeAction::IndexLabel => {
                let mut pairs = Vec::new();
                flatten(attribute.key, attribute.value, budget, &mut pairs)?;
                for (name, value) in pairs {
                    let (name, value) = to_label(&name, value);
                    if !has_service_name && discover_service_name.iter().any(|label| *label == name) {
                        labels.insert(SERVICE_NAME.into(), value.clone());
                        has_service_name = true;
                    }
                    labels.insert(name, value);
                }
            }
        }
    }
    if !has_service_name {
        labels.insert(SERVICE_NAME.into(), UNKNOWN_SERVICE.into());
    }
    Ok((labels, metadata))
}

/// Converts an attribute into a label: escapes the name, and replaces invalid UTF-8 in the value.
fn to_label<'a>(name: &[u8], value: Cow<'a, [u8]>) -> (Cow<'a, str>, Cow<'a, str>) {
    let value = match value {
        Cow::Borrowed(bytes) => String::from_utf8_lossy(bytes),
        Cow::Owned(bytes) => Cow::Owned(String::from_utf8_lossy(&bytes).into_owned()),
    };
    (Cow::Owned(label_name::escape(name)), value)
}

/// Appends an attribute as pairs of text to `out`. A map becomes one pair for each value, named by joining
/// the map's name and the key with `_`: the key `method` in the map `http` becomes `http_method`. Only the
/// map's name is normalised here. Other names are normalised later.
fn flatten<'a>(
    key: Cow<'a, [u8]>,
    value: AnyValue<'a>,
    budget: &DecodeBudget,
    out: &mut Vec<MetadataPair<'a>>,
) -> Result<(), WireError> {
    let AnyValue::Map(pairs) = value else {
        return budget.push(out, (key, value.into_text()));
    };
    let prefix = label_name::escape(&key);
    for pair in pairs {
        budget.take(prefix.len() + 1 + pair.key.len())?;
        let joined = [prefix.as_bytes(), b"_", &pair.key].concat();
        flatten(Cow::Owned(joined), pair.value, budget, out)?;
    }
    Ok(())
}

struct Translator<'a, 'r> {
    push: PushBuilder<'a>,
    rules: &'r AttributeRules,
    received_ns: i64,
    budget: &'r DecodeBudget,
    /// Records that have labels from their own attributes, grouped by the labels of the stream that they end up in.
    own_streams: BTreeMap<LabelPairs<'a>, Vec<DetachedEntry<'a>>>,
}

impl<'a> Translator<'a, '_> {
    /// Translates the logs of a scope. `labels` and `metadata` come from the resource.
    fn scope(
        &mut self,
        ScopeLogs { scope, records }: ScopeLogs<'a>,
        labels: &LabelMap<'a>,
        metadata: &[MetadataPair<'a>],
    ) -> Result<(), WireError> {
        self.budget.take(metadata_bytes(metadata))?;
        let mut shared = metadata.to_vec();
        for attribute in scope.attributes {
            // Scope attributes can never become labels, as in Loki.
            if self.rules.scope(&attribute.key) == AttributeAction::StructuredMetadata {
                flatten(attribute.key, attribute.value, self.budget, &mut shared)?;
            }
        }
        for (name, value) in [("scope_name", scope.name), ("scope_version", scope.version)] {
            if !value.is_empty() {
                shared.push((name.as_bytes().into(), value));
            }
        }
        if scope.dropped_attributes > 0 {
            let count = scope.dropped_attributes.to_string().into_bytes();
            shared.push((b"scope_dropped_attributes_count".into(), count.into()));
        }
        // A batch repeats the shared metadata for each row that differs from its neighbours in any pair.
        let shared_bytes: usize = shared.iter().map(|(name, value)| name.len() + value.len()).sum();
        charge(shared_bytes.saturating_mul(records.len()))?;
        for (name, value) in shared {
            self.push.add_metadata(name, value);
        }
        self.push.share_metadata();
        self.records(records, labels)
    }

    /// Adds records to the stream with `labels`, except those that have labels of their own.
    fn records(&mut self, records: Vec<LogRecord<'a>>, labels: &LabelMap<'a>) -> Result<(), WireError> {
        for record in records {
            let ts_ns = self.timestamp_ns(&record);
            let (own_labels, line) = self.record(record)?;
            if own_labels.is_empty() {
                self.push.end_entry(ts_ns, line);
                continue;
            }
            self.budget.take(label_bytes(labels))?;
            let mut all_labels = labels.clone();
            all_labels.extend(own_labels);
            let entry = self.push.end_detached_entry(ts_ns, line);
            self.own_streams.entry(to_pairs(&all_labels)).or_default().push(entry);
        }
        if self.push.has_entries() {
            self.budget.take(label_bytes(labels))?;
            self.push.end_or_extend_stream(to_pairs(labels));
        }
        Ok(())
    }

    fn timestamp_ns(&self, record: &LogRecord<'_>) -> i64 {
        match (record.time_ns, record.observed_ns) {
            (0, 0) => self.received_ns,
            (0, observed_ns) => observed_ns as i64,
            (time_ns, _) => time_ns as i64,
        }
    }

    /// Adds the metadata of a record to the current entry. Returns the labels that the record has of its own, and its line.
    fn record(&mut self, record: LogRecord<'a>) -> Result<(LabelMap<'a>, Cow<'a, [u8]>), WireError> {
        let mut labels = LabelMap::new();
        let mut pairs = Vec::new();
        for attribute in record.attributes {
            // The record's own `event_name` field takes precedence over an attribute with that name.
            if attribute.key.as_ref() == b"event_name" && !record.event_name.is_empty() {
                continue;
            }
            match self.rules.log(&attribute.key) {
                AttributeAction::Drop => {}
                AttributeAction::StructuredMetadata => {
                    flatten(attribute.key, attribute.value, self.budget, &mut pairs)?;
                }
                AttributeAction::IndexLabel => {
                    let mut label_pairs = Vec::new();
                    flatten(attribute.key, attribute.value, self.budget, &mut label_pairs)?;
                    for (name, value) in label_pairs {
                        labels.extend([to_label(&name, value)]);
                    }
                }
            }
            for (name, value) in pairs.drain(..) {
                self.push.add_metadata(name, value);
            }
        }
        if self.rules.severity_text_as_label && !record.severity_text.is_empty() {
            labels.extend([to_label(b"severity_text", record.severity_text.clone())]);
        }
        let has_both_times = record.time_ns != 0 && record.observed_ns != 0;
        for (name, number) in [
            ("observed_timestamp", if has_both_times { record.observed_ns } else { 0 }),
            ("severity_number", record.severity_number as u64),
            ("dropped_attributes_count", u64::from(record.dropped_attributes)),
            ("flags", u64::from(record.flags)),
        ] {
            if number != 0 {
                self.push.add_metadata(name.as_bytes(), (number as i64).to_string().into_bytes());
            }
        }
        for (name, text) in [
            ("severity_text", record.severity_text),
            ("trace_id", id_text(&record.trace_id)),
            ("span_id", id_text(&record.span_id)),
            ("event_name", record.event_name),
        ] {
            if !text.is_empty() {
                self.push.add_metadata(name.as_bytes(), text);
            }
        }
        Ok((labels, record.body.into_text()))
    }

    fn finish(mut self) -> Push<'a> {
        for (labels, entries) in self.own_streams {
            entries.into_iter().for_each(|entry| self.push.add_entry(entry));
            self.push.end_stream(labels);
        }
        self.push.build()
    }
}

/// Memory that a copy of `pairs` takes.
fn metadata_bytes(pairs: &[MetadataPair<'_>]) -> usize {
    let owned_bytes = |text: &Cow<'_, [u8]>| if let Cow::Owned(bytes) = text { bytes.len() } else { 0 };
    pairs.iter().map(|pair| size_of_val(pair) + owned_bytes(&pair.0) + owned_bytes(&pair.1)).sum()
}

/// Memory that a copy of `labels` takes, approximately.
fn label_bytes(labels: &LabelMap<'_>) -> usize {
    labels.iter().map(|pair| 2 * size_of::<Cow<'_, str>>() + pair.0.len() + pair.1.len()).sum()
}

/// Labels as [`Push`] has them: sorted and without empty values.
fn to_pairs<'a>(labels: &LabelMap<'a>) -> LabelPairs<'a> {
    let pairs = labels.iter().filter(|(_, value)| !value.is_empty());
    pairs.map(|(name, value)| (name.clone(), value.clone())).collect()
}
