//! Applies the rules of one signal to the streams of a batch.
//!
//! A `Plan` holds what the rules do to a stream based on its labels alone. It ends by keeping the stream,
//! dropping it, or naming a rule that must see each row. `Evaluation::follow` carries out the plan, and
//! `change_rows` runs such a rule. If the rule changes anything, the remaining rows are regrouped by their
//! labels and queued in `pending`, and each group continues with a new plan from the next rule.
//!
//! The output batch is built only once something changes. `finish` then gives distinct timestamps to log
//! lines that are identical.

use crate::action::{Action, CompiledRule, RowChange, RowContext};
use crate::checks::{self, LabelMeasures};
use crate::plan::{Plan, PlanEnd};
use crate::spacing::{ChangedLine, Claim, LineSpacer, PushedLine, StreamHasher};
use base::pool::check_cancelled;
use base::{Error, Result};
use hidden_fields::renaming::Renaming;
use indexmap::IndexMap;
use limits::Limits;
use model::batch::BatchStream;
use model::row::RowColumnsBuilder;
use model::span::{Origin, Span};
use model::{Batch, BatchBuilder, Labels, LabelsRef, RowRef, Signal, SpanWeights};
use push_admission::lines::{Repeats, truncate_line};
use push_admission::spans::AttributeTruncater;
use std::collections::VecDeque;

/// Rules may grow a batch by this many bytes plus twice its original size.
const GROWTH_BYTES: usize = 8 << 20;

/// A batch after its rules.
#[derive(Clone, Debug)]
pub struct RuleOutcome {
    /// Rows to store. It shares the bytes of the given batch if no rule had an effect.
    pub batch: Batch,
    /// Effect of each rule, in the order of the rules.
    pub effects: Vec<RuleEffect>,
    /// Rows whose result exceeds a limit.
    pub rejected: RejectedRows,
    /// The lines whose timestamps still have to be confirmed by the cluster.
    pub(crate) claims: Vec<Claim>,
}

/// Effect of one rule. Bytes are counted as in [`BatchStream::row_bytes`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RuleEffect {
    pub dropped_rows: u64,
    pub dropped_bytes: u64,
    pub changed_rows: u64,
    pub rejected_rows: u64,
}

/// Rows that cannot be stored as the rules have changed them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RejectedRows {
    pub rows: u64,
    /// Text for the client about the first of them.
    pub reason: String,
}

/// How far some rows have progressed through the rules.
#[derive(Clone, Copy)]
struct Progress {
    /// Index of the next rule.
    next: usize,
    /// The last rule that has changed the labels.
    relabelled_by: Option<usize>,
    /// See [`RowContext::kept_rate`].
    kept_rate: f64,
}

/// The origin of some rows on their way through the rules.
#[derive(Clone, Copy)]
struct RowOrigins<'p> {
    stream: StreamHasher<'p>,
    /// For each row, the hash of the line as it was pushed if a rule has removed or replaced part of it. The
    /// slice is empty as long as no rule has changed a row.
    lines: &'p [Option<PushedLine>],
}

impl RowOrigins<'_> {
    fn line(&self, at: usize) -> Option<PushedLine> {
        self.lines.get(at).copied().flatten()
    }
}

/// An entry for each row of a batch, in the order of its streams.
type PushedLines = Vec<Option<PushedLine>>;

pub struct Evaluation<'a> {
    rules: &'a [CompiledRule],
    batch: &'a Batch,
    /// The renamings that the protocol has made in all streams.
    renamings: &'a [Renaming<'a>],
    limits: &'a Limits,
    spacer: &'a LineSpacer,
    weights: SpanWeights,
    effects: Vec<RuleEffect>,
    rejected: RejectedRows,
    /// The lines in the result that rules may have made equal to others.
    changed: Vec<ChangedLine>,
    /// Number of rows in the result.
    kept_rows: usize,
    /// `None` as long as the result is the first `unchanged_streams` of `batch`.
    output: Option<BatchBuilder>,
    unchanged_streams: usize,
    /// Changed rows of the current stream, which wait for further rules.
    pending: VecDeque<(Batch, PushedLines, Progress)>,
    added_bytes: usize,
}

/// Whether a stream of `signal` has exemplars, which are the only samples with metadata.
pub fn has_exemplars(signal: Signal, stream: &BatchStream<'_>) -> bool {
    signal.has_exemplars() && stream.row_bytes() > stream.bodies.len() as u64
}

fn builder_like(batch: &Batch) -> BatchBuilder {
    BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns())
}

impl<'a> Evaluation<'a> {
    /// Creates an evaluation of `rules`. They are a subset of `rule_count` rules, each of which gets an entry
    /// in the effects.
    pub fn new(
        rules: &'a [CompiledRule],
        rule_count: usize,
        batch: &'a Batch,
        renamings: &'a [Renaming<'a>],
        limits: &'a Limits,
        spacer: &'a LineSpacer,
    ) -> Self {
        Self {
            rules,
            batch,
            renamings,
            limits,
            spacer,
            weights: limits.span_weights(),
            effects: vec![RuleEffect::default(); rule_count],
            rejected: RejectedRows::default(),
            changed: Vec::new(),
            kept_rows: 0,
            output: None,
            unchanged_streams: 0,
            pending: VecDeque::new(),
            added_bytes: 0,
        }
    }

    /// Returns the result, after giving identical log lines distinct timestamps.
    pub fn finish(self, repeats: Repeats) -> RuleOutcome {
        let batch = self.output.map_or_else(|| self.batch.clone(), BatchBuilder::build);
        let (batch, claims) = self.spacer.space(batch, &self.changed, repeats);
        RuleOutcome { batch, effects: self.effects, rejected: self.rejected, claims }
    }

    /// Adds the next stream of the batch to the result unchanged.
    #[inline]
    pub fn keep(&mut self, stream: &BatchStream<'_>) {
        self.kept_rows += stream.row_count as usize;
        match &mut self.output {
            Some(output) => output.copy_stream(stream),
            None => self.unchanged_streams += 1,
        }
    }

    /// Takes the next stream of the batch through the rules, beginning with its `plan`.
    pub fn add(&mut self, stream: &BatchStream<'_>, plan: &Plan) -> Result<()> {
        let pushed = RowOrigins { stream: self.spacer.for_stream(self.batch, stream.labels), lines: &[] };
        self.follow(pushed, stream, plan, Progress { next: 0, relabelled_by: None, kept_rate: 1.0 })?;
        while let Some((batch, lines, progress)) = self.pending.pop_front() {
            let mut rest = lines.as_slice();
            for part in batch.streams() {
                let pushed = RowOrigins {
                    lines: rest.split_off(..part.row_count as usize).unwrap_or_default(),
                    ..pushed
                };
                self.follow(pushed, &part, &self.plan(progress.next, part.labels, &part), progress)?;
            }
        }
        Ok(())
    }

    /// Plans the rules from index `first` on for `stream`, whose labels are now `labels`.
    pub fn plan(&self, first: usize, labels: LabelsRef<'_>, stream: &BatchStream<'_>) -> Plan {
        Plan::new(
            self.rules,
            first,
            self.batch.tenant(),
            labels,
            self.renamings,
            has_exemplars(self.batch.signal(), stream),
        )
    }

    /// Applies rules until `stream` is kept, dropped, or replaced by pending rows.
    fn follow(
        &mut self,
        pushed: RowOrigins<'_>,
        stream: &BatchStream<'_>,
        plan: &Plan,
        mut progress: Progress,
    ) -> Result<()> {
        let mut later_plan = None;
        loop {
            check_cancelled()?;
            let plan: &Plan = later_plan.as_ref().unwrap_or(plan);
            for index in &plan.changed_by {
                self.effect(*index).changed_rows += stream.row_count;
                progress.relabelled_by = Some(*index);
            }
            let labels = plan.labels.as_ref().map_or(stream.labels, Labels::as_ref);
            match (plan.end, progress.relabelled_by) {
                (PlanEnd::Keep, None) if pushed.lines.is_empty() => self.keep(stream),
                (PlanEnd::Keep, None) => self.keep_changed(pushed, stream, labels),
                (PlanEnd::Keep, Some(index)) => {
                    let signal = self.batch.signal();
                    let measures = plan.measures.unwrap_or_else(|| LabelMeasures::new(signal, labels));
                    match checks::labels(signal, self.limits, pushed.stream.labels, labels, measures) {
                        Ok(()) => {
                            self.grow(
                                index,
                                labels.bytes().len().saturating_sub(stream.labels.bytes().len()),
                            )?;
                            self.keep_changed(pushed, stream, labels);
                        }
                        Err(error) => self.reject(index, stream.row_count, &error),
                    }
                }
                (PlanEnd::Drop(index), _) => self.discard(index, stream.row_count, stream.row_bytes()),
                (PlanEnd::Rows(index), _) => {
                    // If the rule has no effect on any row, the same stream continues with the next rule.
                    if !self.change_rows(index, (labels, pushed), stream, progress)? {
                        let mut next = self.plan(index + 1, labels, stream);
                        next.labels = next.labels.or_else(|| plan.labels.clone());
                        later_plan = Some(next);
                        continue;
                    }
                }
            }
            return Ok(());
        }
    }

    /// Adds the rows of `stream` to the result under `labels`, and records the log lines that may have become
    /// equal to others. Other signals need no such record: spans differ by their ids, and a series has one
    /// sample per timestamp.
    fn keep_changed(&mut self, pushed: RowOrigins<'_>, stream: &BatchStream<'_>, labels: LabelsRef<'_>) {
        let first = self.kept_rows;
        if self.batch.signal().keeps_repeats() && pushed.stream.loses_labels(labels) {
            let line = |(at, row)| (first + at, pushed.line(at).unwrap_or_else(|| pushed.stream.pushed(row)));
            self.changed.extend(stream.rows().enumerate().map(line));
        } else {
            self.changed.extend((first..).zip(pushed.lines).filter_map(|(at, line)| Some((at, (*line)?))));
        }
        self.kept_rows += stream.row_count as usize;
        self.output().copy_stream_as(stream, labels);
    }

    /// Applies one rule to each row. Returns whether it had an effect, in which case the remaining rows are pending.
    fn change_rows(
        &mut self,
        index: usize,
        (labels, pushed): (LabelsRef<'_>, RowOrigins<'_>),
        stream: &BatchStream<'_>,
        progress: Progress,
    ) -> Result<bool> {
        let rule = &self.rules[index];
        let selected = rule.selector.select_rows(labels, stream);
        if !selected.contains(&true) {
            return Ok(false);
        }
        let common_labels = rule.change_labels(self.batch.tenant(), labels, self.renamings);
        let labels = labels.to_owned();
        let weights = self.weights.clone();
        let context = RowContext { labels: &labels, kept_rate: progress.kept_rate, weights: &weights };
        let rate = if let Action::Sample(rate) = rule.action { Some(rate) } else { None };
        // Rows that get other labels or another sampling probability leave the stream. `staying` collects the
        // others, and remains `None` until a row is changed or dropped.
        let mut moved: IndexMap<Labels, (RowColumnsBuilder, PushedLines)> = IndexMap::new();
        let mut staying: Option<(BatchBuilder, PushedLines)> = None;
        for (at, (row, is_selected)) in stream.rows().zip(selected).enumerate() {
            let change = if is_selected {
                self.change_row(index, &context, common_labels.as_ref(), row)?
            } else {
                Some(RowChange::default())
            };
            if staying.is_none() && change == Some(RowChange::default()) {
                continue;
            }
            let (staying, staying_lines) = staying.get_or_insert_with(|| {
                let mut builder = builder_like(self.batch);
                stream.rows().take(at).for_each(|row| builder.add_row(row));
                (builder, (0..at).map(|before| pushed.line(before)).collect())
            });
            let Some(change) = change else { continue };
            let changed = change.apply(row);
            let line =
                rule.signal.keeps_repeats().then(|| pushed.stream.note_change(pushed.line(at), row, changed));
            match change.labels.as_ref().or((rate.is_some() && change.body.is_some()).then_some(&labels)) {
                None => {
                    staying.add_row(changed);
                    staying_lines.push(line.flatten());
                }
                Some(new) => {
                    if !moved.contains_key(new) {
                        let replaced_bytes = if moved.is_empty() { labels.bytes().len() } else { 0 };
                        self.grow(index, new.bytes().len().saturating_sub(replaced_bytes))?;
                    }
                    let (rows, lines) = moved.entry(new.clone()).or_default();
                    rows.push(changed);
                    lines.push(line.flatten());
                }
            }
        }
        let Some((mut staying, staying_lines)) = staying else { return Ok(false) };
        self.output();
        staying.end_stream(labels.as_ref());
        let mut progress = Progress { next: index + 1, ..progress };
        self.pending.push_back((staying.build(), staying_lines, progress));
        match rate {
            Some(rate) => progress.kept_rate = rate,
            None => progress.relabelled_by = Some(index),
        }
        self.add_moved(moved, progress);
        Ok(true)
    }

    /// Queues the rows that have left their stream for the remaining rules.
    fn add_moved(&mut self, moved: IndexMap<Labels, (RowColumnsBuilder, PushedLines)>, progress: Progress) {
        let mut batch = builder_like(self.batch);
        let mut all_lines = Vec::new();
        for (labels, (rows, lines)) in moved {
            batch.add_rows(labels.as_ref(), rows.build().rows());
            all_lines.extend(lines);
        }
        self.pending.push_back((batch.build(), all_lines, progress));
    }

    /// Applies one rule to a selected row, and counts the effect. Returns `None` if the row is dropped or
    /// rejected.
    ///
    /// `common_labels` are the stream's labels after this rule. If they are `None`, every selected row is
    /// dropped.
    fn change_row(
        &mut self,
        index: usize,
        context: &RowContext<'_>,
        common_labels: Option<&Labels>,
        row: RowRef<'_>,
    ) -> Result<Option<RowChange>> {
        check_cancelled()?;
        let mut change = match common_labels.map_or(Ok(None), |_| self.rules[index].change_row(context, row))
        {
            Ok(Some(change)) => change,
            Ok(None) => {
                self.discard(index, 1, row.body.len() as u64 + row.metadata.pair_bytes());
                return Ok(None);
            }
            Err(error) => {
                self.reject(index, 1, &error);
                return Ok(None);
            }
        };
        change.labels = change.labels.or_else(|| common_labels.filter(|new| *new != context.labels).cloned());
        if change == RowChange::default() {
            return Ok(Some(change));
        }
        truncate(self.batch.signal(), self.limits, row, &mut change);
        let new = change.apply(row);
        if let Err(error) = checks::row(self.batch, self.limits, row, new) {
            self.reject(index, 1, &error);
            return Ok(None);
        }
        self.grow(index, encoded_bytes(new).saturating_sub(encoded_bytes(row)))?;
        self.effect(index).changed_rows += 1;
        Ok(Some(change))
    }

    /// The builder for the result. The first call creates it and copies the streams that were unchanged so far.
    fn output(&mut self) -> &mut BatchBuilder {
        self.output.get_or_insert_with(|| {
            let mut output = builder_like(self.batch);
            output.reserve(self.batch.bytes().len() + self.batch.bytes().len() / 16);
            self.batch.streams().take(self.unchanged_streams).for_each(|stream| output.copy_stream(&stream));
            output
        })
    }

    fn effect(&mut self, index: usize) -> &mut RuleEffect {
        &mut self.effects[self.rules[index].position]
    }

    fn discard(&mut self, index: usize, rows: u64, bytes: u64) {
        self.output();
        self.effect(index).dropped_rows += rows;
        self.effect(index).dropped_bytes += bytes;
    }

    fn reject(&mut self, index: usize, rows: u64, error: &Error) {
        self.output();
        self.effect(index).rejected_rows += rows;
        if self.rejected.rows == 0 {
            let name = &self.rules[index].name;
            self.rejected.reason = format!(
                "the result of ingest rule {name:?} was rejected: {error}; change the rule or the limit"
            );
        }
        self.rejected.rows += rows;
    }

    /// Counts `bytes` that the rule `index` has added to the batch, and fails if the batch has grown too
    /// much.
    fn grow(&mut self, index: usize, bytes: usize) -> Result<()> {
        self.added_bytes += bytes;
        let bytes_max = GROWTH_BYTES + 2 * self.batch.bytes().len();
        if self.added_bytes > bytes_max {
            return Err(Error::limit(format!(
                "ingest rule {:?} adds more than {bytes_max} bytes to a push; change the rule or send smaller batches",
                self.rules[index].name
            )));
        }
        Ok(())
    }
}

fn encoded_bytes(row: RowRef<'_>) -> usize {
    row.body.len() + row.metadata.bytes().len()
}

/// Shortens the texts that admission would have shortened.
fn truncate(signal: Signal, limits: &Limits, row: RowRef<'_>, change: &mut RowChange) {
    let exceeds = |bytes: usize, limit: u64| limit > 0 && bytes as u64 > limit;
    match signal {
        Signal::Line if limits.truncates_lines() => {
            if let Some(body) =
                change.body.as_mut().filter(|body| exceeds(body.len(), limits.max_line_size.0))
            {
                *body = truncate_line(body, limits, &mut Vec::new()).to_vec();
            }
        }
        Signal::Span => {
            let limit = limits.ingestion_max_attribute_bytes;
            let mut truncater = AttributeTruncater::new(limit);
            if let Some(labels) =
                change.labels.as_mut().filter(|labels| exceeds(labels.bytes().len(), limit.0))
            {
                let mut origin = Origin::from_labels(Labels::as_ref(labels));
                truncater.origin(&mut origin);
                *labels = origin.labels();
            }
            let long = Some(change.apply(row)).filter(|new| exceeds(encoded_bytes(*new), limit.0));
            if let Some(mut span) = long.and_then(|new| Span::decode(&new)) {
                truncater.span(&mut span);
                span.encode_body(change.body.insert(Vec::new()));
                change.metadata = Some(span.metadata());
            }
        }
        Signal::Line | Signal::Sample => {}
    }
}
