//! The function `info`: adds labels of info metrics, such as `target_info`, to the series of the same job and
//! instance.
//!
//! `info_series` reads the info series and indexes them by `job` and `instance`. For each point of an input
//! series, `add_labels` finds the info series that are valid at that step (`current_info_series`) and copies
//! their labels (`enriched_labels`).

use super::evaluator::{Evaluator, Operand, Series, merge_equal_labels};
use super::sample::Value;
use crate::plan::{InfoSelection, info_selection};
use base::pool::check_cancelled;
use base::{Error, Result};
use hashbrown::HashMap;
use model::{Labels, LabelsBuilder, Matcher};
use promql_syntax::ast::Call;
use query_shared::eval::series::{METRIC_LABELS, METRIC_NAME};
use query_shared::eval::window::Steps;
use std::collections::BTreeMap;

/// Labels that a series and its info series have in common.
const IDENTIFYING_LABELS: [&str; 2] = ["instance", "job"];

/// Info series with the steps at which it has a value.
struct InfoSeries {
    labels: Labels,
    /// Sorted by step.
    samples: Vec<InfoSample>,
}

/// The sample that gives an info series its value at one step.
struct InfoSample {
    step: u32,
    ts_ns: i64,
}

impl InfoSeries {
    fn name(&self) -> &str {
        self.labels.get(METRIC_NAME).unwrap_or("")
    }

    /// Unix nanoseconds of the sample at `step`.
    fn sample_ns(&self, step: u32) -> Option<i64> {
        let at = self.samples.binary_search_by_key(&step, |sample| sample.step).ok()?;
        self.samples.get(at).map(|sample| sample.ts_ns)
    }
}

impl Evaluator<'_> {
    /// Evaluates `info(v, {…})`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if several info series contradict each other.
    pub fn info(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let selection = info_selection(call)?;
        let inner = call.args.first().ok_or_else(|| Error::bug("arguments are missing"))?;
        let series = self.vector(inner, steps)?;
        let info_series = self.info_series(&selection, steps)?;
        let mut enriched = Vec::with_capacity(series.len());
        for one in series {
            check_cancelled()?;
            let name = one.labels.get(METRIC_NAME).unwrap_or("");
            // A series that is itself one of the selected info metrics is passed through unchanged.
            if selection.name_matchers.iter().all(|matcher| matcher.matches(name)) {
                enriched.push(one);
                continue;
            }
            let candidates = identity(&one.labels).and_then(|identity| info_series.get(&identity));
            let candidates = candidates.map(Vec::as_slice).unwrap_or_default();
            add_labels(one, candidates, &selection.label_matchers, &mut enriched)?;
        }
        merge_equal_labels(enriched).map(Operand::Vector)
    }

    /// Reads the selected info series, by their identifying labels.
    fn info_series(
        &self,
        selection: &InfoSelection,
        steps: &Steps,
    ) -> Result<HashMap<Labels, Vec<InfoSeries>>> {
        let mut by_identity: HashMap<Labels, Vec<InfoSeries>> = HashMap::new();
        for (labels, samples) in self.newest_samples(&selection.selector, steps)? {
            if samples.iter().any(|(_, _, value)| matches!(value, Value::Histogram(_))) {
                return Err(Error::invalid(format!(
                    "this should be an info metric, with float samples: {labels}"
                )));
            }
            if let Some(identity) = identity(&labels) {
                let samples =
                    samples.into_iter().map(|(step, ts_ns, _)| InfoSample { step, ts_ns }).collect();
                by_identity.entry(identity).or_default().push(InfoSeries { labels, samples });
            }
        }
        Ok(by_identity)
    }
}

/// Identifying labels of a series; `None` if it has none.
fn identity(labels: &Labels) -> Option<Labels> {
    let pairs = IDENTIFYING_LABELS.into_iter().filter_map(|name| Some((name, labels.get(name)?)));
    let pairs: Vec<(&str, &str)> = pairs.filter(|(_, value)| !value.is_empty()).collect();
    (!pairs.is_empty()).then(|| Labels::from_pairs(pairs))
}

/// Appends `series` to `enriched`, with the labels that its info series have at each step. If those labels
/// change over time, the points are split across several series.
fn add_labels(
    series: Series,
    candidates: &[InfoSeries],
    label_matchers: &[Matcher],
    enriched: &mut Vec<Series>,
) -> Result<()> {
    // Info series rarely change, so the previous step's info series and resulting labels are cached.
    let mut previous_step: Option<(Vec<usize>, Option<Labels>)> = None;
    for (step, value) in series.points {
        let current = current_info_series(candidates, step)?;
        let labels = match previous_step.take().filter(|(before, _)| *before == current) {
            Some((_, labels)) => labels,
            None => {
                let info_labels =
                    current.iter().filter_map(|at| candidates.get(*at)).map(|info| &info.labels);
                enriched_labels(&series.labels, info_labels, label_matchers)?
            }
        };
        if let Some(labels) = &labels {
            match enriched
                .last_mut()
                .filter(|last| last.labels == *labels && last.drops_name == series.drops_name)
            {
                Some(last) if last.points.last().is_some_and(|point| point.0 < step) => {
                    last.points.push((step, value));
                }
                _ => enriched.push(Series {
                    labels: labels.clone(),
                    points: vec![(step, value)],
                    drops_name: series.drops_name,
                }),
            }
        }
        previous_step = Some((current, labels));
    }
    Ok(())
}

/// Returns the indexes of the info series that are valid at `step`. For each info metric, the series with the newest sample is chosen.
fn current_info_series(candidates: &[InfoSeries], step: u32) -> Result<Vec<usize>> {
    let mut newest: BTreeMap<&str, (i64, usize)> = BTreeMap::new();
    for (at, info) in candidates.iter().enumerate() {
        let Some(ts_ns) = info.sample_ns(step) else { continue };
        match newest.get(info.name()) {
            Some((known_ns, known)) if *known_ns == ts_ns => {
                let known = candidates.get(*known).map(|info| info.labels.to_string()).unwrap_or_default();
                let ts_ms = ts_ns / 1_000_000;
                return Err(Error::invalid(format!(
                    "found duplicate series for info metric: existing {known} @ {ts_ms}, new {} @ {ts_ms}",
                    info.labels
                )));
            }
            Some((known_ns, _)) if *known_ns > ts_ns => {}
            _ => {
                newest.insert(info.name(), (ts_ns, at));
            }
        }
    }
    Ok(newest.into_values().map(|(_, at)| at).collect())
}

/// Adds the labels of the info series to `labels`. Returns `None` if there is no info series but `label_matchers` require an info
/// label.
fn enriched_labels<'a>(
    labels: &Labels,
    info_labels: impl Iterator<Item = &'a Labels>,
    label_matchers: &[Matcher],
) -> Result<Option<Labels>> {
    let is_selected =
        |name: &str| label_matchers.is_empty() || label_matchers.iter().any(|matcher| matcher.name == name);
    let mut added: BTreeMap<&str, &str> = BTreeMap::new();
    let mut has_info = false;
    for info in info_labels {
        has_info = true;
        for (name, value) in info.iter() {
            let is_own = labels.get(name).is_some();
            if METRIC_LABELS.contains(&name) || is_own || !is_selected(name) {
                continue;
            }
            if added.insert(name, value).is_some_and(|before| before != value) {
                return Err(Error::invalid(format!("conflicting label: {name}")));
            }
        }
    }
    if !has_info && !label_matchers.iter().all(Matcher::matches_empty) {
        return Ok(None);
    }
    let mut builder = LabelsBuilder::from(labels.as_ref());
    for (name, value) in added {
        builder.set(name, value);
    }
    Ok(Some(builder.build()))
}
