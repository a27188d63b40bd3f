//! Exposes our metrics under the names that other products use, so that their rules and dashboards work.

use super::{MetricKind, Registry, Series, label_text};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// Another product's metric that has the same meaning as one of ours.
#[derive(Clone, Copy, Debug)]
pub struct Twin {
    /// Name in the other product.
    pub name: &'static str,
    /// Name of our counter or gauge that supplies the values.
    pub of: &'static str,
    /// Pairs of a label in the other product and our label that supplies its value. Series that differ only in other labels are
    /// combined.
    pub labels: &'static [(&'static str, &'static str)],
    /// If set, only series with this label name and value are included.
    pub only: Option<(&'static str, &'static str)>,
    /// Whether combined series yield their maximum instead of their sum, which suits timestamps.
    pub is_largest: bool,
}

impl Registry {
    /// Renders `twins` in Prometheus' text format. A twin is left out if its source metric has no values, or if a metric with its
    /// name is already registered.
    pub fn render_twins(&self, twins: &[Twin]) -> String {
        let mut out = String::new();
        let families = self.0.read();
        for twin in twins.iter().filter(|twin| !families.contains_key(twin.name)) {
            let Some((metric, family)) = families.get(twin.of) else { continue };
            let position = |label: &str| metric.labels.iter().position(|other| *other == label);
            let mut values: BTreeMap<Vec<String>, f64> = BTreeMap::new();
            for (label_values, series) in family {
                let value_of = |label: &str| position(label).and_then(|at| label_values.get(at));
                let is_meant =
                    twin.only.is_none_or(|(label, wanted)| value_of(label).is_some_and(|is| is == wanted));
                let (Series::Counter(super::Counter(number)) | Series::Gauge(super::Gauge(number))) = series
                else {
                    continue;
                };
                if is_meant {
                    let key =
                        twin.labels.iter().map(|(_, label)| value_of(label).cloned().unwrap_or_default());
                    let number = number.get();
                    let combine = |other: &mut f64| {
                        *other = if twin.is_largest { other.max(number) } else { *other + number }
                    };
                    values.entry(key.collect()).and_modify(combine).or_insert(number);
                }
            }
            let kind = if metric.kind == MetricKind::Counter { "counter" } else { "gauge" };
            let _ = writeln!(out, "# HELP {0} {1}\n# TYPE {0} {kind}", twin.name, metric.help);
            let names: Vec<&str> = twin.labels.iter().map(|(name, _)| *name).collect();
            for (label_values, value) in values {
                let _ = writeln!(out, "{}{} {value}", twin.name, label_text(&names, &label_values, None));
            }
        }
        out
    }
}
