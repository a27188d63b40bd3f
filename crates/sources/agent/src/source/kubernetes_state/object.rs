//! Computes the series of a Kubernetes object, and stale markers for series that have ended. The agent keeps
//! only these series, not the object.

use super::metric::{self, Kind, OwnLabels, Point, entries, sanitized, text};
use agent_config::KubernetesStateConfig;
use model::sample::STALE_BITS;
use serde_json::Value;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use wire::series::{METRIC_NAME, Series};

/// Stands for all kinds, and for all labels.
pub const ALL: &str = "*";

/// All series of an object.
#[derive(Debug, PartialEq)]
pub struct ObjectSeries {
    identity: OwnLabels,
    /// Sorted by name and labels, without duplicates.
    rows: Vec<Row>,
}

#[derive(Debug, PartialEq)]
struct Row {
    name: Arc<str>,
    point: Point,
}

impl Row {
    fn key(&self) -> (&str, &OwnLabels) {
        (&self.name, &self.point.labels)
    }
}

/// The Kubernetes labels or annotations that become labels of a `…_labels` or `…_annotations` metric.
#[derive(Debug)]
struct Allowlist {
    metric: Arc<str>,
    /// `label` or `annotation`.
    what: &'static str,
    names: Vec<String>,
}

/// Makes the series of the objects of a kind.
#[derive(Debug)]
pub struct SeriesMaker {
    kind: &'static Kind,
    /// Names of the metrics of the kind, in their order.
    names: Vec<Arc<str>>,
    allowlists: Vec<Allowlist>,
}

impl SeriesMaker {
    pub fn new(kind: &'static Kind, config: &KubernetesStateConfig) -> Self {
        let lists = [
            ("label", &config.metric_labels_allowlist),
            ("annotation", &config.metric_annotations_allowlist),
        ];
        let allowlists = lists.into_iter().filter_map(|(what, lists)| {
            let names = lists.get(kind.plural).or(lists.get(ALL)).filter(|names| !names.is_empty())?.clone();
            Some(Allowlist { metric: format!("{}_{what}s", kind.prefix).into(), what, names })
        });
        let names = kind.metrics.iter().map(|metric| format!("{}{}", kind.prefix, metric.suffix).into());
        Self { kind, names: names.collect(), allowlists: allowlists.collect() }
    }

    pub fn series(&self, object: &Value) -> ObjectSeries {
        let mut rows = Vec::new();
        for (metric, name) in self.kind.metrics.iter().zip(&self.names) {
            rows.extend(metric.points(object).into_iter().map(|point| Row { name: name.clone(), point }));
        }
        rows.extend(self.allowlists.iter().map(|list| list.row(object)));
        rows.sort_by(|a, b| a.key().cmp(&b.key()));
        rows.dedup_by(|a, b| a.key() == b.key());
        rows.shrink_to_fit();
        ObjectSeries { identity: metric::labels(self.kind.identity, object, object), rows }
    }
}

impl Allowlist {
    fn row(&self, object: &Value) -> Row {
        let all = entries(&object["metadata"][format!("{}s", self.what)]);
        let allowed =
            all.filter(|(name, _)| self.names.iter().any(|allowed| allowed == ALL || allowed == *name));
        Row { name: self.metric.clone(), point: map_point(self.what, allowed) }
    }
}

/// Returns a point whose labels are the entries of `map`. With the prefix `label`, the key
/// `app.kubernetes.io/name` becomes `label_app_kubernetes_io_name`. Keys that yield the same name get the
/// suffixes `_conflict1`, `_conflict2` and so on.
pub fn map_point<'v>(prefix: &str, map: impl Iterator<Item = (&'v String, &'v Value)>) -> Point {
    let mut by_label: BTreeMap<String, Vec<&Value>> = BTreeMap::new();
    for (name, value) in map {
        by_label.entry(format!("{prefix}_{}", snake_case(name))).or_default().push(value);
    }
    let mut labels = BTreeMap::new();
    for (name, values) in &by_label {
        for (value, number) in values.iter().zip(1..) {
            let name = if values.len() == 1 { name.clone() } else { format!("{name}_conflict{number}") };
            labels.insert(name, text(value));
        }
    }
    let labels = labels.into_iter().filter(|(_, text)| !text.is_empty());
    let labels = labels.map(|(name, text)| (name.into(), text.into())).collect();
    Point { labels, value: 1.0 }
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    let mut follows_small = false;
    for letter in sanitized(name).chars() {
        if follows_small && letter.is_ascii_uppercase() {
            snake.push('_');
        }
        follows_small = letter.is_ascii_lowercase() || letter.is_ascii_digit();
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

/// Time and labels that all series of a round have.
#[derive(Clone, Copy, Debug)]
pub struct Round<'a> {
    /// Labels that are added to every series. The labels of the series take precedence.
    pub labels: &'a [(String, String)],
    pub ts_ms: i64,
}

impl<'a> Round<'a> {
    /// A series with the labels of the round.
    pub fn series(self, name: &'a str, own: &[&'a OwnLabels], value: f64) -> Series<'a> {
        let own = own.iter().copied().flatten().map(|(name, text)| (name.as_bytes(), text.as_bytes()));
        let common = self.labels.iter().map(|(name, text)| (name.as_bytes(), text.as_bytes()));
        let mut labels: Vec<_> =
            [(METRIC_NAME, name.as_bytes())].into_iter().chain(own).chain(common).collect();
        // The sort is stable, so the first of two labels with one name stays.
        labels.sort_by_key(|(name, _)| *name);
        labels.dedup_by_key(|(name, _)| *name);
        Series { labels, floats: vec![(self.ts_ms, value)], ..Series::default() }
    }

    /// Returns the series of the objects `now`, and a stale marker for each series of `before` that has
    /// ended. Without the markers, a deleted pod would be counted for five more minutes.
    pub fn changes(
        self,
        before: &'a [Arc<ObjectSeries>],
        now: &'a [Arc<ObjectSeries>],
    ) -> impl Iterator<Item = Series<'a>> + Send {
        let present: HashMap<&OwnLabels, &Arc<ObjectSeries>> =
            now.iter().map(|one| (&one.identity, one)).collect();
        let changed = before.iter().map(|old| (old, present.get(&old.identity).copied()));
        let changed = changed.filter(|(old, new)| !new.is_some_and(|new| Arc::ptr_eq(old, new)));
        let mut ended = Vec::new();
        for (old, new) in changed {
            let rows = new.map_or(&[][..], |new| &new.rows);
            let is_gone = |row: &&Row| rows.binary_search_by(|other| other.key().cmp(&row.key())).is_err();
            ended.extend(old.rows.iter().filter(is_gone).map(|row| (old, row, f64::from_bits(STALE_BITS))));
        }
        let current =
            now.iter().flat_map(|object| object.rows.iter().map(move |row| (object, row, row.point.value)));
        ended.into_iter().chain(current).map(move |(object, row, value)| {
            self.series(&row.name, &[&object.identity, &row.point.labels], value)
        })
    }
}
