//! The table format that defines kube-state metrics, and the series that a row produces for an object.
//!
//! A *path* is a list of field names, separated by dots. A list on the path expands to all its items, and
//! `conditions[type=Ready]` selects the items with that value. Paths of labels and values are relative to the
//! row's item. A label's path can start with `/` to be relative to the object, and `path|text` gives it a
//! default. A label with an empty path has the item itself as its value.
//!
//! For example, the row `each("_spec_taint", "spec.taints", &[("key", "key")], One)` in the kind with the
//! prefix `kube_node` yields `kube_node_spec_taint{key="…"} 1` for each taint of a node. `Kind::identity`
//! adds the label `node`.

use super::quantity;
use model::time::parse_rfc3339;
use serde_json::Value;
use std::borrow::Cow;

/// Names of labels with the paths of their values.
pub type LabelPaths = &'static [(&'static str, &'static str)];
/// The labels of a series, in addition to those that identify its object.
pub type OwnLabels = Vec<(Cow<'static, str>, Box<str>)>;

/// The three states of a condition, each as a pair of the label value and the `status` in the object.
const CONDITION_STATES: [(&str, &str); 3] = [("true", "True"), ("false", "False"), ("unknown", "Unknown")];

pub const CREATED: Metric = metric("_created", Measure::Time("metadata.creationTimestamp"));
pub const DELETED: Metric = metric("_deletion_timestamp", Measure::Time("metadata.deletionTimestamp"));
pub const VERSION: Metric = metric("_metadata_resource_version", Measure::Number("metadata.resourceVersion"));

/// A kind of objects with its metrics.
#[derive(Debug)]
pub struct Kind {
    /// Its group and version in the API.
    pub api_version: &'static str,
    /// Name in the API and in the settings.
    pub plural: &'static str,
    /// Beginning of the names of its metrics.
    pub prefix: &'static str,
    /// Labels of all its series.
    pub identity: LabelPaths,
    pub has_namespace: bool,
    pub metrics: &'static [Metric],
}

/// One row of a table: the definition of a metric.
#[derive(Debug)]
pub struct Metric {
    /// Name after the prefix of its kind.
    pub suffix: &'static str,
    /// Path of the items for each of which series are produced. If empty, the object itself is the only item.
    each: &'static str,
    labels: LabelPaths,
    measure: Measure,
}

/// How the values of a metric are derived from an item.
#[derive(Debug)]
pub enum Measure {
    /// Always 1. The information is in the labels.
    One,
    /// A number, a quantity such as `500Mi`, or a flag. No series without it.
    Number(&'static str),
    /// A number for a field that the API omits when it is 0. A missing field counts as 0.
    Count(&'static str),
    /// The latest of the times at a path, in seconds since 1970. No series without one.
    Time(&'static str),
    /// How many items a path has.
    Length(&'static str),
    /// One series for each state, with 1 for the current state and 0 for the others. The fields are the
    /// label, the path of the current state, and all states.
    States(&'static str, &'static str, &'static [&'static str]),
    /// Three series for a condition, with `true`, `false` and `unknown` in this label. The current status has
    /// the value 1.
    Condition(&'static str),
    /// One series with the value 1 and the label `reason`, which comes from the state at the path. No series
    /// if that state is missing.
    Reason(&'static str),
    /// A series with the value 1 for each string at a path. The fields are the label and the path.
    EachText(&'static str, &'static str),
    /// A map of quantities, with the labels `resource` and `unit`.
    Resources(&'static str),
    /// A function for other values. It gets the item and the object.
    Code(fn(&Value, &Value) -> Vec<Point>),
}

/// A value with its labels.
#[derive(Clone, Debug, PartialEq)]
pub struct Point {
    pub labels: OwnLabels,
    pub value: f64,
}

impl Point {
    pub fn new(labels: &[(&'static str, &str)], value: f64) -> Self {
        let labels = labels.iter().map(|(name, text)| (Cow::Borrowed(*name), Box::from(*text)));
        Self { labels: labels.collect(), value }
    }

    /// 1 if `is_so`, else 0.
    pub fn flag(labels: &[(&'static str, &str)], is_so: bool) -> Self {
        Self::new(labels, f64::from(u8::from(is_so)))
    }
}

/// A metric with one series for the object.
pub const fn metric(suffix: &'static str, measure: Measure) -> Metric {
    Metric { suffix, each: "", labels: &[], measure }
}

/// A metric with series for each item at a path.
pub const fn each(suffix: &'static str, each: &'static str, labels: LabelPaths, measure: Measure) -> Metric {
    Metric { suffix, each, labels, measure }
}

impl Metric {
    /// The series of this metric for an object. Labels without a value are left out, as a scrape does.
    pub fn points(&self, object: &Value) -> Vec<Point> {
        let mut all = Vec::new();
        for item in items(object, self.each) {
            for mut point in self.measure.points(item, object) {
                point.labels.extend(labels(self.labels, item, object));
                point.labels.retain(|(_, text)| !text.is_empty());
                point.labels.shrink_to_fit();
                all.push(point);
            }
        }
        all
    }
}

impl Measure {
    fn points(&self, item: &Value, object: &Value) -> Vec<Point> {
        let plain = |value: Option<f64>| value.map(|value| Point::new(&[], value)).into_iter().collect();
        match *self {
            Self::One => plain(Some(1.0)),
            Self::Number(path) => plain(number(field(item, path))),
            Self::Count(path) => plain(Some(number(field(item, path)).unwrap_or(0.0))),
            Self::Time(path) => plain(items(item, path).into_iter().filter_map(seconds).reduce(f64::max)),
            Self::Length(path) => plain(Some(items(item, path).len() as f64)),
            Self::States(label, path, states) => {
                let Some(present) = field(item, path).as_str() else { return Vec::new() };
                states.iter().map(|state| Point::flag(&[(label, state)], *state == present)).collect()
            }
            Self::Condition(label) => CONDITION_STATES
                .iter()
                .map(|(state, status)| Point::flag(&[(label, state)], item["status"] == *status))
                .collect(),
            Self::Reason(path) => items(item, path)
                .into_iter()
                .map(|state| Point::new(&[("reason", &text(&state["reason"]))], 1.0))
                .collect(),
            Self::EachText(label, path) => {
                items(item, path).into_iter().map(|value| Point::new(&[(label, &text(value))], 1.0)).collect()
            }
            Self::Resources(path) => entries(field(item, path))
                .filter_map(|(name, amount)| {
                    Some(Point::new(
                        &[("resource", &sanitized(name)), ("unit", unit(name)?)],
                        number(amount)?,
                    ))
                })
                .collect(),
            Self::Code(points) => points(item, object),
        }
    }
}

/// Values of labels for an item of an object.
pub fn labels(paths: LabelPaths, item: &Value, object: &Value) -> OwnLabels {
    let labels = paths.iter().map(|(name, path)| {
        let (path, default) = path.split_once('|').unwrap_or((path, ""));
        let value = path.strip_prefix('/').map_or_else(|| field(item, path), |path| field(object, path));
        let text = Some(text(value)).filter(|text| !text.is_empty()).unwrap_or(default.into());
        (Cow::Borrowed(*name), Box::from(text))
    });
    labels.filter(|(_, text): &(_, Box<str>)| !text.is_empty()).collect()
}

/// Returns all non-null values at `path`.
pub fn items<'v>(from: &'v Value, path: &str) -> Vec<&'v Value> {
    let mut found = vec![from];
    for step in path.split('.').filter(|step| !step.is_empty()) {
        let (name, wanted) = match step.strip_suffix(']').and_then(|step| step.split_once('[')) {
            Some((name, condition)) => (name, condition),
            None => (step, ""),
        };
        let conditions = || wanted.split(',').filter_map(|condition| condition.split_once('='));
        found = found
            .into_iter()
            .flat_map(|value| {
                value[name].as_array().map_or(std::slice::from_ref(&value[name]), Vec::as_slice)
            })
            .filter(|item| !item.is_null() && conditions().all(|(name, value)| text(&item[name]) == value))
            .collect();
    }
    found
}

/// Returns the first value at `path`, or null.
pub fn field<'v>(from: &'v Value, path: &str) -> &'v Value {
    items(from, path).first().copied().unwrap_or(&Value::Null)
}

/// Names and values of a map.
pub fn entries(map: &Value) -> impl Iterator<Item = (&String, &Value)> {
    map.as_object().into_iter().flatten()
}

/// A text, number or flag as a text; empty for anything else.
pub fn text(value: &Value) -> Cow<'_, str> {
    match value {
        Value::String(text) => Cow::Borrowed(text),
        Value::Number(_) | Value::Bool(_) => Cow::Owned(value.to_string()),
        _ => Cow::Borrowed(""),
    }
}

/// A number, a quantity or a flag.
pub fn number(value: &Value) -> Option<f64> {
    match value {
        Value::String(text) => quantity::parse(text),
        Value::Bool(flag) => Some(f64::from(u8::from(*flag))),
        other => other.as_f64(),
    }
}

fn seconds(time: &Value) -> Option<f64> {
    parse_rfc3339(time.as_str()?).ok().map(|ns| ns.div_euclid(1_000_000_000) as f64)
}

/// Replaces each character that is not an ASCII letter or digit with `_`.
pub fn sanitized(name: &str) -> String {
    name.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }).collect()
}

fn unit(resource: &str) -> Option<&'static str> {
    match resource {
        "cpu" => Some("core"),
        "memory" | "storage" | "ephemeral-storage" => Some("byte"),
        name if name.starts_with("hugepages-") || name.starts_with("attachable-volumes-") => Some("byte"),
        name if name == "pods" || (name.contains('/') && !name.contains("kubernetes.io/")) => Some("integer"),
        _ => None,
    }
}
