//! Reconstructs the alerts that fired in an incident's time range.
//!
//! `FiringTimes` collects the samples of the metric `ALERTS` and the log lines of the alert history.
//! `into_alerts` turns the samples of each series into firing periods, and adds the query from the rule, and
//! the annotations from the history or the rule's active alert.

use crate::{Alert, Manifest};
use base::unit::{MINUTE_NS, MS_NS};
use base::{Lease, Result};
use model::sample::is_stale;
use model::{Labels, RowColumns, RowRef, decode_float};
use redact::Redactor;
use serde::Deserialize;
use std::collections::BTreeMap;

/// Maximum number of alerts in a manifest. The `ALERTS` metric still contains all of them.
const ALERTS_MAX: usize = crate::bounded::ITEMS_MAX;

/// Time without a sample after which an alert counts as resolved, as for PromQL.
const PAUSE_NS: i64 = 5 * MINUTE_NS;

type Texts = BTreeMap<String, String>;

/// A line of the history.
#[derive(Deserialize)]
struct Change {
    labels: Texts,
    annotations: Texts,
    reference: Option<serde::de::IgnoredAny>,
}

/// An alerting rule as it is now.
#[derive(Clone, Debug, Default)]
pub struct Rule {
    pub name: String,
    pub query: String,
    /// Labels and annotations of its active alerts.
    pub alerts: Vec<(Texts, Texts)>,
}

/// Records each alert's evaluation times, and whether it was firing at each.
pub struct FiringTimes {
    alerts: BTreeMap<Labels, Vec<(i64, bool)>>,
    /// The annotations in the alert history, keyed by `ALERTS` series and time. Each comes with its whole log
    /// line if that line refers to evidence.
    history: BTreeMap<(Labels, i64), (Texts, Option<String>)>,
    memory: Lease,
}

impl FiringTimes {
    pub fn new(memory: Lease) -> Self {
        Self { alerts: BTreeMap::new(), history: BTreeMap::new(), memory }
    }

    /// Records the samples in `rows` if `labels` is the `ALERTS` series of a firing alert.
    pub fn add(&mut self, labels: &Labels, rows: &RowColumns) -> Result<()> {
        if labels.get("__name__") == Some("ALERTS") && labels.get("alertstate") == Some("firing") {
            self.memory.grow((rows.len() * 2 * size_of::<(i64, bool)>()) as u64)?;
            let times = rows.rows().filter_map(|row| Some((row.ts_ns, !is_stale(decode_float(row.body)?))));
            self.alerts.entry(labels.clone()).or_default().extend(times);
        }
        Ok(())
    }

    /// Records an alert history line if `is_wanted` accepts its alert's series. Returns whether the line was
    /// recorded.
    pub fn add_history(&mut self, line: &RowRef<'_>, is_wanted: impl Fn(&Labels) -> bool) -> Result<bool> {
        let Ok(Change { labels, annotations, reference }) = serde_json::from_slice(line.body) else {
            return Ok(false);
        };
        let own = labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let series = Labels::from_pairs(own.chain([("__name__", "ALERTS"), ("alertstate", "firing")]));
        if !is_wanted(&series) {
            return Ok(false);
        }
        self.memory.grow(4 * line.body.len() as u64)?;
        let text = reference.map(|_| String::from_utf8_lossy(line.body).into_owned());
        self.history.insert((series, line.ts_ns), (annotations, text));
        Ok(true)
    }

    /// Returns the alerts that fired in the range of `manifest`. Adds a warning to `manifest` if there are too many.
    pub fn into_alerts(
        self,
        rules: &[Rule],
        redactor: Option<&Redactor>,
        manifest: &mut Manifest,
    ) -> Vec<Alert> {
        let range = manifest.range();
        let mut found = Vec::new();
        for (labels, mut times) in self.alerts {
            times.sort_unstable();
            let periods = periods(&times, range.end_ns).into_iter();
            let periods = periods.filter(|(_, end_ns)| end_ns.is_none_or(|end_ns| end_ns > range.start_ns));
            found.extend(periods.map(|(start_ns, end_ns)| (start_ns, end_ns, labels.clone())));
        }
        found.sort_unstable();
        if found.len() > ALERTS_MAX {
            let count = found.len();
            manifest
                .warnings
                .push(format!("{ALERTS_MAX} of {count} alerts are listed; the metric ALERTS has all"));
        }
        let alerts = found.into_iter().take(ALERTS_MAX).map(|(start_ns, end_ns, labels)| {
            let start_ms = start_ns / MS_NS;
            let end_ms = end_ns.map(|end_ns| end_ns / MS_NS);
            let mut alert = Alert { start_ms, end_ms, ..described(&labels, rules, end_ns.is_none()) };
            let period = (labels.clone(), start_ns)..=(labels, end_ns.unwrap_or(range.end_ns));
            // Use the first history line of this period, unless it only refers to evidence that the active
            // alert's annotations already contain.
            if let Some((_, (annotations, line))) = self.history.range(period).next()
                && (line.is_none() || !alert.annotations.contains_key("evidence"))
            {
                (alert.annotations, alert.history_line) = (annotations.clone(), line.clone());
            }
            if let Some(redactor) = redactor {
                alert.name = redactor.text(&alert.name).into_owned();
                alert.query = redactor.text(&alert.query).into_owned();
                for (name, value) in alert.labels.iter_mut().chain(&mut alert.annotations) {
                    *value = redactor.field(name, value).into_owned();
                }
            }
            alert
        });
        alerts.collect()
    }
}

/// Returns the start and end of each period in which an alert fired. The end is `None` if the alert still
/// fires at `end_ns`.
///
/// `times` is sorted, and has `false` for a stale marker. A period ends at a stale marker, or at its last
/// sample if a gap longer than `PAUSE_NS` follows.
fn periods(times: &[(i64, bool)], end_ns: i64) -> Vec<(i64, Option<i64>)> {
    // `open` holds the first and the latest sample time of the current period.
    let mut periods = Vec::new();
    let mut open = None;
    for &(ts_ns, fires) in times {
        open = match open {
            Some((start_ns, last_ns)) if ts_ns - last_ns > PAUSE_NS => {
                periods.push((start_ns, Some(last_ns)));
                fires.then_some((ts_ns, ts_ns))
            }
            Some((start_ns, _)) if !fires => {
                periods.push((start_ns, Some(ts_ns)));
                None
            }
            Some((start_ns, _)) => Some((start_ns, ts_ns)),
            None => fires.then_some((ts_ns, ts_ns)),
        };
    }
    periods
        .extend(open.map(|(start_ns, last_ns)| (start_ns, (end_ns - last_ns > PAUSE_NS).then_some(last_ns))));
    periods
}

/// Describes an alert, without its times. It gets the annotations of the rule's active alert only if it `still_fires`.
fn described(series: &Labels, rules: &[Rule], still_fires: bool) -> Alert {
    let pairs = series.iter().filter(|(name, _)| !matches!(*name, "__name__" | "alertstate"));
    let mut labels: Texts = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let name = series.get("alertname").unwrap_or_default();
    let named = || rules.iter().filter(|rule| rule.name == name);
    let active =
        named().find_map(|rule| Some((rule, &rule.alerts.iter().find(|(own, _)| *own == labels)?.1)));
    let rule = active.map(|(rule, _)| rule).or_else(|| named().next());
    labels.remove("alertname");
    Alert {
        name: name.to_owned(),
        labels,
        query: rule.map(|rule| rule.query.clone()).unwrap_or_default(),
        annotations: active.filter(|_| still_fires).map(|(_, texts)| texts.clone()).unwrap_or_default(),
        ..Alert::default()
    }
}
