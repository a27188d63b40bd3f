//! The state that the guides let a user expect of each cell after the steps so far.

use super::answers::{Answers, Cell, Content, Question, TraceCounts};
use super::bounds::{self, Function, Points, Thinning};
use super::deployment::{DOWNSAMPLING_INTERVAL_NS, RETENTION_NS, REWRITE_AFTER_NS, SAMPLED_SHARE};
use super::episode::{AGGREGATED, DOWNSAMPLED, Episode, FAILED_TRACES, TRACES};
use base::unit::{DAY_NS, MINUTE_NS};
use model::Signal;
use std::collections::{BTreeMap, BTreeSet};

/// The id of a delete request.
pub type RequestId = String;

/// An episode and a service, which a pin keeps together.
pub type PinScope = (usize, &'static str);

/// A change of stored data that a history must have shown, or its checks would prove little.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    DenseEncoding,
    Downsampling,
    Aggregation,
    Sampling,
    Retention,
    /// Data that a delete request had removed is visible again.
    Recovery,
}

impl Effect {
    pub const ALL: [Self; 6] = [
        Self::DenseEncoding,
        Self::Downsampling,
        Self::Aggregation,
        Self::Sampling,
        Self::Retention,
        Self::Recovery,
    ];
}

#[derive(Clone, Debug, Default)]
pub struct CellState {
    /// The answers directly after the push.
    original: Content,
    /// The samples of each pod, by the shape of its series.
    pub samples: BTreeMap<String, Vec<Points>>,
    /// The delete requests that cover it, except for cancelled ones.
    pub hidden_by: BTreeSet<RequestId>,
    /// Whether a delete request has removed it from the storage.
    pub is_removed: bool,
    /// Whether a restore has brought it back after that.
    pub is_recovered: bool,
    /// Whether it was old enough for a rewrite while it had no pin.
    may_be_rewritten: bool,
    /// Whether any part of it may be missing.
    pub is_uncertain: bool,
    /// The time from which retention has had to remove it.
    pub expired_since_ns: Option<i64>,
    /// The counts of its traces, once they were seen sampled.
    sampled: Option<TraceCounts>,
}

#[derive(Clone, Debug, Default)]
pub struct Model {
    pub episodes: Vec<Episode>,
    pub cells: BTreeMap<Cell, CellState>,
    /// The ids of the pins.
    pub pins: BTreeMap<PinScope, String>,
    pub dashboards: BTreeSet<String>,
}

impl Model {
    /// Notes what background work may do at `now_ns`.
    pub fn age(&mut self, now_ns: i64) {
        for (cell, state) in &mut self.cells {
            if self.pins.contains_key(&(cell.episode, cell.service)) {
                state.expired_since_ns = None;
                continue;
            }
            let episode = &self.episodes[cell.episode];
            state.may_be_rewritten |= now_ns - episode.start_ns >= REWRITE_AFTER_NS;
            state.is_uncertain |= now_ns - episode.start_ns >= RETENTION_NS;
            if now_ns - episode.end_ns() > RETENTION_NS {
                state.expired_since_ns.get_or_insert(now_ns);
            }
        }
    }

    /// Checks `answers`, and returns the effects that they show.
    pub fn check(&mut self, answers: &Answers, now_ns: i64) -> BTreeSet<Effect> {
        assert_eq!(answers.dashboards, self.dashboards);
        let nothing = Content::default();
        let mut seen = BTreeSet::new();
        for (cell, state) in &mut self.cells {
            let found = answers.cells.get(cell).unwrap_or(&nothing);
            match state.check(cell, found, now_ns) {
                Ok(effect) => {
                    let is_recovered = state.is_recovered && *found != nothing;
                    seen.extend(effect.into_iter().chain(is_recovered.then_some(Effect::Recovery)));
                }
                Err(problem) => panic!("{cell:?}: {problem}"),
            }
        }
        seen
    }
}

impl CellState {
    pub fn new(original: Content) -> Self {
        Self { original, ..Self::default() }
    }

    fn check(&mut self, cell: &Cell, found: &Content, now_ns: i64) -> Result<Option<Effect>, String> {
        let is_overdue = self.expired_since_ns.is_some_and(|since_ns| now_ns - since_ns > DAY_NS);
        if is_overdue || self.is_removed || !self.hidden_by.is_empty() {
            let is_empty = *found == Content::default();
            return is_empty.then_some(is_overdue.then_some(Effect::Retention)).ok_or_else(|| {
                format!("it is deleted or has expired ({is_overdue}), but queries find {found:?}")
            });
        }
        if self.is_uncertain {
            return self.check_part(found).map(|()| None);
        }
        let Some(difference) = self.original.difference(found) else { return Ok(None) };
        let effect = match (cell.signal, cell.service) {
            (Signal::Span, _) if self.may_be_rewritten => Effect::Sampling,
            (Signal::Sample, DOWNSAMPLED) if self.may_be_rewritten => Effect::Downsampling,
            (Signal::Sample, AGGREGATED) if self.may_be_rewritten => Effect::Aggregation,
            _ => return Err(format!("it has changed: {difference}")),
        };
        match effect {
            Effect::Sampling => self.check_sampled(found.traces)?,
            Effect::Aggregation => self.check_series(Thinning::Aggregation(MINUTE_NS), found)?,
            _ => self.check_series(Thinning::Downsampling(DOWNSAMPLING_INTERVAL_NS), found)?,
        }
        Ok(Some(effect))
    }

    fn check_series(&self, thinning: Thinning, found: &Content) -> Result<(), String> {
        for (key @ (question, shape), before) in &self.original.series {
            let after = found.series.get(key).cloned().unwrap_or_default();
            let tolerance = match (thinning, question) {
                (Thinning::Downsampling(_), _) if shape == "steps" || shape == "sparse" => Some(0.0),
                (Thinning::Aggregation(_), Question::Quantile | Question::OfFloats(Function::Increase)) => {
                    Some(0.02)
                }
                // The bounds are those of the buckets, so a quantile only has to exist.
                (Thinning::Downsampling(_), Question::Quantile) => Some(f64::INFINITY),
                _ => None,
            };
            if tolerance.is_some_and(|share| !bounds::is_within(share, before, &after)) {
                return Err(format!("{key:?} is {after:?} instead of {before:?}"));
            }
            if *question != Question::Quantile {
                let checked =
                    bounds::check(thinning, question.function(), &self.samples[shape], before, &after);
                checked.map_err(|problem| format!("{shape}: {problem}"))?;
            }
        }
        Ok(())
    }

    /// Checks that nothing counts twice in data that may be partly gone.
    fn check_part(&self, found: &Content) -> Result<(), String> {
        let is_part = found.lines.len() <= self.original.lines.len()
            && found.lines.iter().all(|line| self.original.lines.contains(line))
            && found.traces.stored <= TRACES
            && found.traces.failed <= FAILED_TRACES;
        is_part.then_some(()).ok_or_else(|| format!("{found:?} is no part of {:?}", self.original))
    }

    /// The estimate is a random number, but it is drawn only once.
    fn check_sampled(&mut self, found: TraceCounts) -> Result<(), String> {
        let deviation = (TRACES as f64 * (1.0 - SAMPLED_SHARE) / SAMPLED_SHARE).sqrt();
        let is_right = found == *self.sampled.get_or_insert(found)
            && found.failed == FAILED_TRACES
            && found.stored < TRACES
            && found.estimated.abs_diff(TRACES) as f64 <= 4.0 * deviation;
        is_right.then_some(()).ok_or_else(|| format!("its traces are {found:?}, and were {:?}", self.sampled))
    }
}
