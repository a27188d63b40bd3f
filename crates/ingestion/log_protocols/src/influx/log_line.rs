//! Converts an InfluxDB point to a log line.

use crate::influx::Options;
use crate::influx::point::{Point, Value};
use hidden_fields::renaming::{self, LINE, RECORD};
use model::log_fields::{LABELS, MESSAGE, POINTS, SERVICE};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use wire::push::{LabelPairs, PushBuilder};

/// Adds `point` as its message with structured metadata, or as a JSON object if it has no message or metadata cannot hold the rest.
pub fn add(point: &Point<'_>, options: &Options, push: &mut PushBuilder<'static>) {
    let labels = labels(point, options);
    let message = MESSAGE.names(POINTS).find_map(|key| text_field(point, key));
    match message.and_then(|(at, text)| Some((at, text, metadata(point, at, &labels, options)?))) {
        Some((at, text, metadata)) => {
            metadata.into_iter().for_each(|(name, value)| push.add_metadata(name.into_bytes(), value));
            add_renamings(point, Some(at), push);
            push.end_entry(point.ts_ns, text.to_vec());
        }
        None => {
            add_renamings(point, None, push);
            push.end_entry(point.ts_ns, json(point, &labels).into_bytes());
        }
    }
    push.end_or_extend_stream(labels);
}

/// Records the original keys of the message and of the service, so that masks and hidden fields also match by these names.
fn add_renamings(point: &Point<'_>, message_at: Option<usize>, push: &mut PushBuilder<'static>) {
    let line = message_at.map(|at| (point.fields[at].0.as_bytes(), LINE));
    let service = service(point).map(|(key, _)| (key.as_bytes(), "service_name"));
    if let Some(record) = renaming::record(line.into_iter().chain(service)) {
        push.add_metadata(RECORD.as_bytes(), record);
    }
}

/// Returns the key and the value of the tag or field that names the service.
fn service<'p>(point: &'p Point<'_>) -> Option<(&'static str, &'p str)> {
    SERVICE.names(POINTS).find_map(|key| {
        let of_field = || std::str::from_utf8(text_field(point, key)?.1).ok();
        Some((key, point.tag(key).map(|value| &**value).or_else(of_field)?))
    })
}

/// Returns the index and the value of a string field that is not empty.
fn text_field<'p>(point: &'p Point<'_>, key: &str) -> Option<(usize, &'p [u8])> {
    point.fields.iter().enumerate().find_map(|(at, (other, value))| match value {
        Value::Text(text) if other == key && !text.is_empty() => Some((at, &**text)),
        _ => None,
    })
}

fn label_name(key: &str) -> Option<String> {
    wire::label_name::normalize(key.as_bytes()).ok().map(Cow::into_owned)
}

/// Returns the stream labels: the tags that are configured as labels, plus `service_name`, `measurement` and
/// `db`. Labels with empty values are left out.
fn labels(point: &Point<'_>, options: &Options) -> LabelPairs<'static> {
    let is_label = |key: &str| {
        if options.stream_tags.is_empty() {
            LABELS.names(POINTS).any(|name| name == key)
        } else {
            options.stream_tags.contains(key)
        }
    };
    let tags = point.tags.iter().filter(|(key, _)| is_label(key));
    let mut labels: BTreeMap<Cow<'static, str>, &str> =
        tags.filter_map(|(key, value)| Some((label_name(key)?.into(), &**value))).collect();
    let service = service(point).map(|(_, value)| value);
    labels.insert("service_name".into(), service.unwrap_or(&point.measurement));
    labels.insert("measurement".into(), &point.measurement);
    labels.insert("db".into(), point.tag("db").map_or(options.database.as_str(), |value| value));
    let present = labels.into_iter().filter(|(_, value)| !value.is_empty());
    present.map(|(name, value)| (name, value.to_owned().into())).collect()
}

/// Returns the tags that are not among the `labels`.
fn other_tags<'p>(point: &'p Point<'_>, labels: &LabelPairs<'_>) -> Vec<(&'p str, &'p str)> {
    point.tags.iter().filter(|tag| !labels.contains(tag)).map(|(key, value)| (&**key, &**value)).collect()
}

/// Returns the remaining tags and all fields except the message as structured metadata. Returns `None` if a
/// name is invalid or repeats, or if the tenant's limits on metadata would reject the line.
fn metadata(
    point: &Point<'_>,
    message_at: usize,
    labels: &LabelPairs<'_>,
    options: &Options,
) -> Option<BTreeMap<String, Vec<u8>>> {
    let tags = other_tags(point, labels).into_iter().map(|(key, value)| (key, value.as_bytes().to_vec()));
    let fields = point.fields.iter().enumerate().filter(|(at, _)| *at != message_at);
    let fields = fields.map(|(_, (key, value))| match value {
        Value::Text(text) => (&**key, text.to_vec()),
        other => (&**key, json_value(other).trim_matches('"').into()),
    });
    let mut metadata = BTreeMap::new();
    let mut bytes = 0;
    for (key, value) in tags.chain(fields) {
        let name = label_name(key)?;
        bytes += name.len() + value.len();
        let fits = metadata.len() < options.metadata_count_max && bytes <= options.metadata_bytes_max;
        if !fits || metadata.insert(name, value).is_some() {
            return None;
        }
    }
    Some(metadata)
}

/// Formats the remaining tags and all fields as a JSON object. A field with the same key as one of these tags
/// gets the suffix `_field`.
fn json(point: &Point<'_>, labels: &LabelPairs<'_>) -> String {
    let tags = other_tags(point, labels);
    let tag_keys: BTreeSet<&str> = tags.iter().map(|(key, _)| *key).collect();
    let tags = tags.iter().map(|(key, value)| format!("{}:{}", quoted(key), quoted(value)));
    let fields = point.fields.iter().map(|(key, value)| {
        let key = if tag_keys.contains(&**key) { quoted(&format!("{key}_field")) } else { quoted(key) };
        format!("{key}:{}", json_value(value))
    });
    format!("{{{}}}", tags.chain(fields).collect::<Vec<_>>().join(","))
}

fn json_value(value: &Value<'_>) -> String {
    match value {
        Value::Float(value) if value.is_finite() => format!("{value:?}").trim_end_matches(".0").to_owned(),
        Value::Float(value) => format!("\"{value}\""),
        Value::Integer(value) => value.to_string(),
        Value::Boolean(value) => value.to_string(),
        Value::Text(text) => quoted(&String::from_utf8_lossy(text)),
    }
}

fn quoted(text: &str) -> String {
    serde_json::to_string(text).unwrap_or_default()
}
