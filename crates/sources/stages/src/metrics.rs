//! `metrics`: counts lines and their values. The metrics are shown by the agent's `/metrics`.

use super::{Stage, StageContext, keys};
use crate::entry::Entry;
use agent_config::{MetricActionConfig, MetricStageConfig};
use base::{Clock, Error, Result};
use model::Labels;
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;
use std::sync::Arc;

/// Maximum number of series per metric. Further streams are not counted.
const SERIES_MAX: usize = 10_000;

/// Numbers about lines that stages count.
#[derive(Clone, Debug, Default)]
pub struct LineMetrics {
    /// Lines that stages have dropped, by reason.
    dropped: Arc<Mutex<BTreeMap<String, u64>>>,
    /// Metrics that the configuration declares.
    pub custom: CustomMetrics,
}

impl LineMetrics {
    /// Counts a line that a stage drops.
    pub fn count_dropped(&self, reason: &str) {
        let mut dropped = self.dropped.lock();
        match dropped.get_mut(reason) {
            Some(count) => *count += 1,
            None => drop(dropped.insert(reason.to_owned(), 1)),
        }
    }

    /// All metrics in Prometheus' text format, without the series that are idle at `now_ns`.
    pub fn render(&self, now_ns: i64) -> String {
        let mut out = String::new();
        let dropped = self.dropped.lock().clone();
        if !dropped.is_empty() {
            out.push_str("# HELP logentry_dropped_lines_total Lines that stages have dropped.\n");
            out.push_str("# TYPE logentry_dropped_lines_total counter\n");
        }
        for (reason, count) in dropped {
            let reason = model::labels::GoQuoted(&reason);
            // Writing to a string cannot fail.
            let _ = writeln!(out, "logentry_dropped_lines_total{{reason={reason}}} {count}");
        }
        self.custom.render(now_ns, &mut out);
        out
    }
}

/// Metrics that the configuration declares, by name.
#[derive(Clone, Debug, Default)]
pub struct CustomMetrics(Arc<Mutex<BTreeMap<String, CustomMetric>>>);

#[derive(Debug)]
struct CustomMetric {
    help: String,
    kind: Kind,
    buckets: Vec<f64>,
    idle_ns_max: i64,
    series: HashMap<Labels, Series>,
}

#[derive(Clone, Debug, Default)]
struct Series {
    value: f64,
    /// Observations up to each bound of a histogram.
    counts: Vec<u64>,
    count: u64,
    changed_ns: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Counter,
    Gauge,
    Histogram,
}

impl CustomMetrics {
    /// Removes all metrics, before the configuration is read again.
    pub fn clear(&self) {
        self.0.lock().clear();
    }

    fn change(&self, name: &str, labels: &Labels, now_ns: i64, change: impl FnOnce(&mut Series, &[f64])) {
        let mut metrics = self.0.lock();
        let Some(metric) = metrics.get_mut(name) else { return };
        let CustomMetric { series, buckets, .. } = metric;
        if series.len() >= SERIES_MAX && !series.contains_key(labels) {
            return;
        }
        let series = series.entry(labels.clone()).or_default();
        series.counts.resize(buckets.len(), 0);
        series.changed_ns = now_ns;
        change(series, buckets);
    }

    fn render(&self, now_ns: i64, out: &mut String) {
        for (name, metric) in self.0.lock().iter_mut() {
            let idle_ns_max = metric.idle_ns_max;
            metric.series.retain(|_, series| now_ns.saturating_sub(series.changed_ns) <= idle_ns_max);
            let kind = format!("{:?}", metric.kind).to_lowercase();
            // Writing to a string cannot fail.
            let _ = writeln!(out, "# HELP {name} {}\n# TYPE {name} {kind}", metric.help.replace('\n', " "));
            let mut series: Vec<_> = metric.series.iter().collect();
            series.sort_unstable_by(|a, b| a.0.cmp(b.0));
            for (labels, series) in series {
                render_series(out, name, metric, labels, series);
            }
        }
    }
}

fn render_series(out: &mut String, name: &str, metric: &CustomMetric, labels: &Labels, series: &Series) {
    let pairs: Vec<String> =
        labels.iter().map(|(name, value)| format!("{name}={}", model::labels::GoQuoted(value))).collect();
    let pairs = pairs.join(",");
    if metric.kind != Kind::Histogram {
        let _ = writeln!(out, "{name}{{{pairs}}} {}", series.value);
        return;
    }
    let comma = if pairs.is_empty() { "" } else { "," };
    for (bound, count) in metric.buckets.iter().zip(&series.counts) {
        let _ = writeln!(out, "{name}_bucket{{{pairs}{comma}le=\"{bound}\"}} {count}");
    }
    let _ = writeln!(out, "{name}_bucket{{{pairs}{comma}le=\"+Inf\"}} {}", series.count);
    let _ = writeln!(out, "{name}_sum{{{pairs}}} {}\n{name}_count{{{pairs}}} {}", series.value, series.count);
}

/// The stage `metrics`.
pub struct Metrics {
    rules: Vec<Rule>,
    clock: Clock,
    custom: CustomMetrics,
}

/// Describes how lines update a metric.
struct Rule {
    metric: String,
    source: String,
    kind: Kind,
    config: MetricActionConfig,
    action: String,
}

impl Metrics {
    pub fn new(value: &Value, context: &StageContext) -> Result<Self> {
        let mut rules = Vec::new();
        for (name, value) in value.as_object().into_iter().flatten() {
            let rule = Rule::new(name, value, &context.metrics.custom);
            rules.push(rule.map_err(|error| Error::invalid(format!("metric {name}: {error}")))?);
        }
        Ok(Self { rules, clock: context.clock.clone(), custom: context.metrics.custom.clone() })
    }
}

impl Rule {
    fn new(name: &str, value: &Value, custom: &CustomMetrics) -> Result<Self> {
        let config: MetricStageConfig = keys("metrics", value)?;
        let kind = match config.r#type.to_lowercase().as_str() {
            "counter" => Kind::Counter,
            "gauge" => Kind::Gauge,
            "histogram" => Kind::Histogram,
            other => {
                return Err(Error::invalid(format!(
                    "type must be Counter, Gauge or Histogram, not {other:?}"
                )));
            }
        };
        let action = config.config.action.to_lowercase();
        let is_known = match kind {
            Kind::Counter => matches!(action.as_str(), "inc" | "add"),
            Kind::Gauge => matches!(action.as_str(), "set" | "inc" | "dec" | "add" | "sub"),
            Kind::Histogram => true,
        };
        if !is_known {
            return Err(Error::invalid(format!("a {} has no action {action:?}", config.r#type)));
        }
        let metric = format!("{}{name}", config.prefix);
        let mut buckets = config.config.buckets.clone();
        buckets.sort_unstable_by(f64::total_cmp);
        if kind == Kind::Histogram && buckets.is_empty() {
            buckets = base::metrics::SECONDS_BUCKETS.to_vec();
        }
        let declared = CustomMetric {
            help: config.description.clone(),
            kind,
            buckets,
            idle_ns_max: config.max_idle_duration.ns(),
            series: HashMap::new(),
        };
        custom.0.lock().entry(metric.clone()).or_insert(declared);
        let source = if config.source.is_empty() { name.to_owned() } else { config.source.clone() };
        Ok(Self { metric, source, kind, config: config.config, action })
    }

    /// The number by which `entry` changes the metric; `None` if it does not.
    fn number(&self, entry: &Entry) -> Option<f64> {
        if self.config.match_all {
            return Some(if self.config.count_entry_bytes { entry.line.len() as f64 } else { 1.0 });
        }
        let text = entry.extracted.text(&self.source)?;
        if self.config.value.as_deref().is_some_and(|value| value != text) {
            return None;
        }
        match self.action.as_str() {
            "inc" | "dec" if self.kind != Kind::Histogram => Some(1.0),
            _ => entry.extracted.number(&self.source),
        }
    }
}

impl Stage for Metrics {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let labels = entry.labels.build();
        let now_ns = self.clock.now_ns();
        for rule in &self.rules {
            let Some(number) = rule.number(&entry) else { continue };
            self.custom.change(&rule.metric, &labels, now_ns, |series, buckets| match rule.kind {
                Kind::Histogram => {
                    series.value += number;
                    series.count += 1;
                    let counts = series.counts.iter_mut().zip(buckets);
                    counts.filter(|(_, bound)| number <= **bound).for_each(|(count, _)| *count += 1);
                }
                // Counters never fall.
                Kind::Counter => series.value += number.max(0.0),
                Kind::Gauge => match rule.action.as_str() {
                    "set" => series.value = number,
                    "dec" | "sub" => series.value -= number,
                    _ => series.value += number,
                },
            });
        }
        Some(entry)
    }
}
