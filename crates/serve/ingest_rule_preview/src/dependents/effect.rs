//! Compares the data that one selector finds before and after the rules.
//!
//! `compare` first compares stream labels (`add_stream`), regardless of the rows, because an alert on a log
//! line that has not occurred yet still needs its stream. It then runs the query's row filter on the sampled
//! rows before and after the rules (`add_rows`). If neither shows an effect, `compare_awaited` checks the
//! streams that the selector could match in the future.

use super::selectors::{RowFilter, Selector, check_metric_is_known};
use super::{awaited, spans};
use crate::trial::Trial;
use base::Result;
use base::pool::check_cancelled;
use model::span::SpanHead;
use model::{Batch, Labels, LabelsRef, RowColumns};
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
    /// Whether the selector no longer matches anything in the trial's streams.
    pub ends: bool,
    /// Whether the query names none of `labels`, but depends on them because it uses all labels.
    is_implied: bool,
    /// Whether the effect is on streams that did not occur in the time range.
    is_awaited: bool,
}

impl Finding {
    pub fn reason(&self) -> String {
        let labels = Vec::from_iter(self.labels.iter().map(String::as_str)).join(", ");
        let effect = match self.effect {
            Effect::NoData if labels.is_empty() => "A selector of the query would find no data.".to_owned(),
            Effect::NoData => format!(
                "A selector of the query would find no data, because the rule removes or changes {labels}."
            ),
            Effect::LabelRemoved | Effect::LabelChanged if self.is_implied => {
                let verb = if self.effect == Effect::LabelRemoved { "removes" } else { "adds or changes" };
                format!(
                    "The query joins by, groups by or returns labels that it does not name, and the rule {verb} {labels}."
                )
            }
            Effect::LabelRemoved => format!("The query uses {labels}, which the rule removes."),
            Effect::LabelChanged => format!("The query uses {labels}, whose values the rule changes."),
            Effect::LessData => "The query would find only a part of its data.".to_owned(),
            Effect::MoreData | Effect::Unknown => {
                "The query would find data that it does not find today.".to_owned()
            }
        };
        if self.is_awaited {
            format!("{effect} This concerns series or streams that did not occur in the time range.")
        } else {
            effect
        }
    }
}

#[derive(Default)]
struct LabelChanges {
    removed: BTreeSet<String>,
    changed: BTreeSet<String>,
}

impl LabelChanges {
    fn add(&mut self, name: &str, is_removed: bool) {
        let list = if is_removed { &mut self.removed } else { &mut self.changed };
        list.insert(name.to_owned());
    }
}

/// The differences between the data that a selector finds before and after the rules.
#[derive(Default)]
struct Difference {
    labels: LabelChanges,
    /// Changes to stream labels that a LogQL query needs but does not match on. The lines may still have
    /// these labels as metadata or parsed fields, so the changes count only if no rows are available to check
    /// that.
    unconfirmed: LabelChanges,
    loses: bool,
    gains: bool,
}

/// Whether a selector finds anything before and after the rules.
#[derive(Clone, Copy, Default)]
struct Finds {
    before: bool,
    after: bool,
}

/// Returns the effect of the rules on `selector`, if they have one.
pub fn compare(selector: &Selector, trial: &Trial) -> Result<Option<Finding>> {
    check_metric_is_known(selector)?;
    let mut difference = Difference::default();
    let mut streams = Finds::default();
    for (labels, fate) in &trial.streams {
        difference.add_stream(selector, labels, &fate.outputs, &mut streams)?;
    }
    let rows = if streams.after { difference.add_rows(selector, trial)? } else { Finds::default() };
    if !rows.before {
        difference.accept_unconfirmed();
    }
    match difference.finding(selector, !streams.after || (rows.before && !rows.after)) {
        None => compare_awaited(selector, trial, streams.before),
        finding => Ok(finding),
    }
}

fn compare_awaited(selector: &Selector, trial: &Trial, has_streams: bool) -> Result<Option<Finding>> {
    let mut difference = Difference::default();
    let mut streams = Finds::default();
    for labels in awaited::streams(selector, trial, has_streams)? {
        let (outputs, loses_rows) = trial.try_stream(&trial.rules, &labels)?;
        difference.loses |= loses_rows;
        difference.add_stream(selector, &labels, &outputs, &mut streams)?;
    }
    if !has_streams {
        difference.accept_unconfirmed();
    }
    let finding = difference.finding(selector, !has_streams && !streams.after);
    Ok(finding.map(|finding| Finding { is_awaited: true, ..finding }))
}

/// Whether the rules filter individual rows in the streams of `selector`, but the trial has no row that the selector matches.
pub fn lacks_rows(selector: &Selector, trial: &Trial) -> Result<bool> {
    if !trial.signal.has_events()
        || !trial.rules.reads_rows(trial.signal)
        || !trial.streams.keys().any(|labels| matches(selector, labels.as_ref()))
    {
        return Ok(false);
    }
    let mut scratch = Scratch::default();
    for chunk in trial.changed.by_rank.values().chain(trial.unchanged.by_rank.values()) {
        if !rows_of(selector, &chunk.before, &mut scratch)?.values.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn matches(selector: &Selector, labels: LabelsRef<'_>) -> bool {
    selector.matchers.iter().all(|matcher| matcher.matches_labels(labels))
}

impl Difference {
    /// Returns the worst effect, or `None` if there is no difference. `ends` means that the selector no
    /// longer finds anything.
    fn finding(self, selector: &Selector, ends: bool) -> Option<Finding> {
        let Self { labels: LabelChanges { removed, changed }, loses, gains, .. } = self;
        let (effect, labels) = match () {
            () if !removed.is_empty() => (Effect::LabelRemoved, removed),
            () if !changed.is_empty() => (Effect::LabelChanged, changed),
            () if loses => (Effect::LessData, BTreeSet::new()),
            () if gains => (Effect::MoreData, BTreeSet::new()),
            () => return None,
        };
        let is_implied =
            !selector.needs.named.iter().chain(&selector.matched_labels).any(|name| labels.contains(name));
        Some(Finding { effect, labels, ends, is_implied, is_awaited: false })
    }

    fn accept_unconfirmed(&mut self) {
        self.labels.removed.append(&mut self.unconfirmed.removed);
        self.labels.changed.append(&mut self.unconfirmed.changed);
    }

    /// Compares the stream `before` with the `outputs` to which its rows go, and records in `finds` whether
    /// the selector matches them.
    fn add_stream(
        &mut self,
        selector: &Selector,
        before: &Labels,
        outputs: &HashSet<Labels>,
        finds: &mut Finds,
    ) -> Result<()> {
        check_cancelled()?;
        let matched = matches(selector, before.as_ref());
        finds.before |= matched;
        self.loses |= matched && outputs.is_empty();
        for after in outputs {
            let matches = if after == before { matched } else { matches(selector, after.as_ref()) };
            finds.after |= matches;
            self.loses |= matched && !matches;
            self.gains |= matches && !matched;
            if matched && after != before {
                self.add_labels(selector, before, after);
            }
        }
        Ok(())
    }

    fn add_labels(&mut self, selector: &Selector, before: &Labels, after: &Labels) {
        let names = before.iter().chain(after.iter()).map(|(name, _)| name);
        for name in names.filter(|name| before.get(name) != after.get(name)) {
            let is_in = |names: &[String]| names.iter().any(|one| one == name);
            let is_needed = is_in(&selector.needs.named) || selector.needs.implies(name);
            // A parser in the query may still extract the label from a text.
            if is_in(&selector.matched_labels) || (is_needed && !selector.signal.has_text_bodies()) {
                self.labels.add(name, after.get(name).is_none());
            } else if is_needed {
                self.unconfirmed.add(name, after.get(name).is_none());
            }
        }
    }

    /// Compares the rows that the rules change. The result's `before` covers only the chunks that have such
    /// rows.
    fn add_rows(&mut self, selector: &Selector, trial: &Trial) -> Result<Finds> {
        let mut scratch = Scratch::default();
        let mut finds = Finds::default();
        for chunk in trial.changed.by_rank.values() {
            let before = rows_of(selector, &chunk.before, &mut scratch)?;
            let after = rows_of(selector, &chunk.after, &mut scratch)?;
            finds.before |= !before.values.is_empty();
            finds.after |= !after.values.is_empty();
            self.loses |= after.values.len() < before.values.len() || after.bytes < before.bytes;
            self.gains |= after.values.len() > before.values.len() || after.bytes > before.bytes;
            if after.values.len() <= before.values.len() {
                self.add_values(selector, &before, &after);
            }
        }
        for chunk in trial.unchanged.by_rank.values() {
            finds.after = finds.after
                || (finds.before && !rows_of(selector, &chunk.after, &mut scratch)?.values.is_empty());
        }
        Ok(finds)
    }

    /// Compares the label values of matching rows. A named label counts as removed if more rows lack it, and
    /// as changed if it has a new value.
    fn add_values(&mut self, selector: &Selector, before: &Rows, after: &Rows) {
        for (at, name) in selector.needs.named.iter().enumerate() {
            let lacking = |rows: &Rows| rows.values.iter().filter(|row| row[at].is_none()).count();
            let known: HashSet<_> = before.values.iter().map(|row| &row[at]).collect();
            if lacking(after) > lacking(before) {
                self.labels.add(name, true);
            } else if after.values.iter().any(|row| !known.contains(&row[at])) {
                self.labels.add(name, false);
            }
        }
        after.implied.difference(&before.implied).for_each(|(name, _)| self.labels.add(name, false));
        // If rows were dropped, a missing label may have belonged only to them, so it does not count as
        // removed.
        if after.values.len() == before.values.len() {
            let kept: HashSet<_> = after.implied.iter().map(|(name, _)| name).collect();
            let lost = before.implied.iter().filter(|(name, _)| !kept.contains(name));
            lost.for_each(|(name, _)| self.labels.add(name, true));
        }
    }
}

/// The rows of a batch that match a selector.
#[derive(Default)]
struct Rows {
    /// For each row, its values of the labels that the query names.
    values: Vec<Vec<Option<String>>>,
    /// Names and values of the labels that the query needs from the lines without naming them.
    implied: HashSet<(String, String)>,
    /// Length of the lines, if the query measures it.
    bytes: usize,
}

fn rows_of(selector: &Selector, batch: &Batch, scratch: &mut Scratch) -> Result<Rows> {
    check_cancelled()?;
    let mut found = Rows::default();
    let needs = &selector.needs;
    for stream in batch.streams().filter(|stream| matches(selector, stream.labels)) {
        let of_span =
            |row| Vec::from_iter(needs.named.iter().map(|name| spans::value_of(name, stream.labels, row)));
        match &selector.filter {
            RowFilter::All => {}
            RowFilter::Lines(pipeline) => {
                let pipeline = pipeline.for_stream(&stream.labels.to_owned());
                for row in stream.rows() {
                    let Some(mut line) = pipeline.line(scratch, row) else { continue };
                    found.bytes += if selector.counts_bytes { line.text().len() } else { 0 };
                    let values = needs.named.iter().map(|name| line.labels().get(name).map(str::to_owned));
                    found.values.push(values.collect());
                    if needs.all_except.is_some() {
                        let implied = line.labels().iter().filter(|(name, _)| needs.implies(name));
                        found
                            .implied
                            .extend(implied.map(|(name, value)| (name.to_owned(), value.to_owned())));
                    }
                }
            }
            RowFilter::Spans(filter) => {
                let passes = filter.matches(stream.labels, &RowColumns::from_rows(stream.rows()));
                let rows = stream.rows().zip(passes).filter_map(|(row, passes)| passes.then_some(row));
                found.values.extend(rows.map(of_span));
            }
            RowFilter::RootSpans => {
                let roots = stream
                    .rows()
                    .filter(|row| SpanHead::read(row.body).is_some_and(|span| span.parent_id == [0; 8]));
                found.values.extend(roots.map(of_span));
            }
        }
    }
    Ok(found)
}
