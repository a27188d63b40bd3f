//! Compares the data of one selector before and after the rules.
//!
//! Streams are compared first, whatever their rows are: an alert on a line that has not occurred yet still needs its stream.

use super::selectors::{RowFilter, Selector, check_metric_is_known};
use super::spans;
use crate::preview::trial::Trial;
use base::Result;
use base::pool::check_cancelled;
use model::{Batch, LabelsRef, RowColumns, Signal};
use query::logql::run::pipeline::Scratch;
use serde::Serialize;
use std::collections::{BTreeSet, HashSet};

/// Effect of ingest rules on a query, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    NoData,
    LabelRemoved,
    LabelChanged,
    LessData,
    MoreData,
    Unknown,
}

pub struct Finding {
    pub effect: Effect,
    /// Labels that the query uses, and that are removed or changed.
    pub labels: BTreeSet<String>,
    /// Whether the selector finds nothing any more in the streams of the trial.
    pub ends: bool,
}

impl Finding {
    pub fn reason(&self) -> String {
        let labels = Vec::from_iter(self.labels.iter().map(String::as_str)).join(", ");
        match self.effect {
            Effect::NoData if labels.is_empty() => "A selector of the query would find no data.".to_owned(),
            Effect::NoData => format!(
                "A selector of the query would find no data, because the rule removes or changes {labels}."
            ),
            Effect::LabelRemoved => format!("The query uses {labels}, which the rule removes."),
            Effect::LabelChanged => format!("The query uses {labels}, whose values the rule changes."),
            Effect::LessData => "The query would find only a part of its data.".to_owned(),
            Effect::MoreData | Effect::Unknown => {
                "The query would find data that it does not find today.".to_owned()
            }
        }
    }
}

#[derive(Default)]
struct Difference {
    removed: BTreeSet<String>,
    changed: BTreeSet<String>,
    loses: bool,
    gains: bool,
}

/// Returns the effect of the rules on `selector`, if they have one.
pub fn compare(selector: &Selector, trial: &Trial) -> Result<Option<Finding>> {
    check_metric_is_known(selector)?;
    let mut difference = Difference::default();
    let keeps_streams = difference.add_streams(selector, trial)?;
    let loses_all_rows = keeps_streams && difference.add_rows(selector, trial)?;
    let Difference { removed, changed, loses, gains } = difference;
    let (effect, labels) = match () {
        () if !removed.is_empty() => (Effect::LabelRemoved, removed),
        () if !changed.is_empty() => (Effect::LabelChanged, changed),
        () if loses => (Effect::LessData, BTreeSet::new()),
        () if gains => (Effect::MoreData, BTreeSet::new()),
        () => return Ok(None),
    };
    Ok(Some(Finding { effect, labels, ends: !keeps_streams || loses_all_rows }))
}

fn matches(selector: &Selector, labels: LabelsRef<'_>) -> bool {
    selector.matchers.iter().all(|matcher| matcher.matches_labels(labels))
}

impl Difference {
    /// Returns whether any stream matches afterwards.
    fn add_streams(&mut self, selector: &Selector, trial: &Trial) -> Result<bool> {
        // LogQL also groups by metadata and parsed fields, so only its rows tell whether a label is gone.
        let grouped = selector.labels.iter().filter(|_| selector.signal != Signal::Line);
        let (names, mut keeps_any) = (BTreeSet::from_iter(grouped.chain(&selector.matched_labels)), false);
        for (before, fate) in &trial.streams {
            check_cancelled()?;
            let matched = matches(selector, before.as_ref());
            self.loses |= matched && fate.outputs.is_empty();
            for after in &fate.outputs {
                let matches = if after == before { matched } else { matches(selector, after.as_ref()) };
                keeps_any |= matches;
                self.loses |= matched && !matches;
                self.gains |= matches && !matched;
                for name in names.iter().filter(|name| matched && before.get(name) != after.get(name)) {
                    let list = if after.get(name).is_none() { &mut self.removed } else { &mut self.changed };
                    list.insert((*name).clone());
                }
            }
        }
        Ok(keeps_any)
    }

    /// Returns whether rows match before, and none afterwards.
    fn add_rows(&mut self, selector: &Selector, trial: &Trial) -> Result<bool> {
        let (mut scratch, mut had_rows, mut has_rows) = (Scratch::default(), false, false);
        for chunk in trial.changed.by_rank.values() {
            let (before, after) = (
                rows_of(selector, &chunk.before, &mut scratch)?,
                rows_of(selector, &chunk.after, &mut scratch)?,
            );
            had_rows |= !before.is_empty();
            has_rows |= !after.is_empty();
            self.loses |= after.len() < before.len();
            self.gains |= after.len() > before.len();
            for (at, name) in selector.labels.iter().enumerate().filter(|_| after.len() <= before.len()) {
                let lacking = |rows: &[Values]| rows.iter().filter(|row| row[at].is_none()).count();
                let known: HashSet<_> = before.iter().map(|row| &row[at]).collect();
                if lacking(&after) > lacking(&before) {
                    self.removed.insert(name.clone());
                } else if after.iter().any(|row| !known.contains(&row[at])) {
                    self.changed.insert(name.clone());
                }
            }
        }
        for chunk in trial.unchanged.by_rank.values() {
            has_rows = has_rows || (had_rows && !rows_of(selector, &chunk.after, &mut scratch)?.is_empty());
        }
        Ok(had_rows && !has_rows)
    }
}

/// The values of [`Selector::labels`] in one row.
type Values = Vec<Option<String>>;

/// The rows of `batch` that match.
fn rows_of(selector: &Selector, batch: &Batch, scratch: &mut Scratch) -> Result<Vec<Values>> {
    check_cancelled()?;
    let mut found = Vec::new();
    for stream in batch.streams().filter(|stream| matches(selector, stream.labels)) {
        match &selector.filter {
            RowFilter::All => {}
            RowFilter::Lines(pipeline) => {
                let pipeline = pipeline.for_stream(&stream.labels.to_owned());
                for row in stream.rows() {
                    if let Some(mut line) = pipeline.line(scratch, row) {
                        found.push(
                            selector
                                .labels
                                .iter()
                                .map(|name| line.labels().get(name).map(str::to_owned))
                                .collect(),
                        );
                    }
                }
            }
            RowFilter::Spans(filter) => {
                let passes = filter.matches(stream.labels, &RowColumns::from_rows(stream.rows()));
                for (row, _) in stream.rows().zip(passes).filter(|(_, passes)| *passes) {
                    found.push(
                        selector
                            .labels
                            .iter()
                            .map(|name| spans::value_of(name, stream.labels, row))
                            .collect(),
                    );
                }
            }
        }
    }
    Ok(found)
}
