//! Names that other products have for our numbers, so that their rules and dashboards find them.

use super::{MetricKind, Registry, Series, label_text};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// A metric of another product that says the same as one of ours.
#[derive(Clone, Copy, Debug)]
pub struct Twin {
    /// Name in the other product.
    pub name: &'static str,
    /// The counter or gauge with the numbers.
    pub of: &'static str,
    /// Labels there, each with the label of ours that has its value. Series that differ only in other labels become one.
    pub labels: &'static [(&'static str, &'static str)],
    /// Label and value that series must have to count.
    pub only: Option<(&'static str, &'static str)>,
    /// Takes the largest value of several series, as for times, instead of their sum.
    pub is_largest: bool,
}

impl Registry {
    /// The metrics `twins` in Prometheus' text format. Those of which there are no numbers, and those that exist under their own name,
    /// are left out.
    pub fn render_twins(&self, twins: &[Twin]) -> String {
        let (mut out, families) = (String::new(), self.0.read());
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
