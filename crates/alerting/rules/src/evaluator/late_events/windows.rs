//! Describes the time windows in which an alerting rule reads log lines or spans.
//!
//! With a 1-minute interval and no `for`, the windows of a `[5m]` range overlap, so a late row is still seen
//! by the next evaluations: `grace_ns` is 2.5 minutes. The windows of a `[20s]` range do not overlap, so
//! `grace_ns` is 0, each window ends `LAG_NS` before its evaluation, and `step_ns` is 20 seconds, so that no
//! row falls between two windows.

use crate::evaluator::missing_data::{Effect, effect_of_missing_rows};
use crate::group::ParsedRule;
use crate::sources::{Source, sources};
use base::unit::{MS_NS, SECOND_NS};
use model::select::LATE_NS_MIN;
use model::{Labels, Signal};

/// Time by which the ruler's clock may be ahead of an ingester's without further queries.
pub(super) const CLOCK_LEAD_NS_MAX: i64 = SECOND_NS;

/// Time by which a window ends before its evaluation if no later window overlaps it. The store does not
/// record rows as late below this delay, so the evaluation must wait for them.
const LAG_NS: i64 = LATE_NS_MIN + CLOCK_LEAD_NS_MAX;

/// Maximum number of steps into which an interval is divided, so that windows shorter than the interval leave
/// no gaps.
const STEPS_PER_INTERVAL_MAX: i64 = 600;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Windows {
    /// Text of the expression. If it changes, the recorded results no longer apply.
    text: String,
    sources: Vec<Source>,
    pub interval_ns: i64,
    /// Time between the ends of two windows, which divides the interval.
    pub step_ns: i64,
    /// Length of the longest window.
    pub reach_ns: i64,
    /// A row may miss its first window by this long, because the following windows contain it too. 0 if
    /// windows do not overlap.
    pub grace_ns: i64,
    /// See [`LAG_NS`]; 0 if windows overlap.
    pub lag_ns: i64,
    /// The rule's `for` duration.
    pub hold_ns: i64,
    /// Whether a higher value proves that a new matching row has arrived in the window.
    pub has_exact_counts: bool,
}

impl Windows {
    /// Returns `None` unless `rule` alerts on the presence of log lines or spans. A rule such as
    /// `absent_over_time(…)` only describes the moment of its evaluation.
    pub fn of(rule: &ParsedRule, interval_ns: i64) -> Option<Self> {
        let mut sources = if rule.definition.is_alert() { sources(&rule.expression) } else { return None };
        sources.retain(|source| source.signal.has_events());
        let ranges_ns = || sources.iter().map(|source| source.range_ns.unwrap_or(interval_ns).max(MS_NS));
        let shortest_ns = ranges_ns().min()?;
        let reach_ns = ranges_ns().max()?;
        let effect =
            Some(effect_of_missing_rows(&rule.expression)).filter(|effect| *effect != Effect::Any)?;
        let overlap_ns = shortest_ns - interval_ns;
        let hold_ns = rule.timing.hold_ns;
        // A late row must still appear in enough windows to satisfy `for`.
        let harmless_ns =
            (shortest_ns / 2).min(overlap_ns.saturating_sub(hold_ns)).max(interval_ns.max(LAG_NS));
        let grace_ns = if overlap_ns >= LAG_NS { harmless_ns.min(overlap_ns) } else { 0 };
        let fits = |count: &i64| interval_ns % (count * MS_NS) == 0 && interval_ns / count <= shortest_ns;
        Some(Self {
            text: rule.expression.text.clone(),
            sources,
            interval_ns,
            step_ns: interval_ns / (1..=STEPS_PER_INTERVAL_MAX).find(fits).unwrap_or(1),
            reach_ns,
            grace_ns,
            lag_ns: if grace_ns == 0 { LAG_NS } else { 0 },
            hold_ns,
            has_exact_counts: grace_ns == 0 && effect == Effect::Lower,
        })
    }

    pub fn reads_signal(&self, signal: Signal) -> bool {
        self.sources.iter().any(|source| source.signal == signal)
    }

    pub fn reads_stream(&self, signal: Signal, labels: &Labels) -> bool {
        let selects = |source: &Source| source.matchers.iter().all(|one| one.matches_labels(labels.as_ref()));
        self.sources.iter().any(|source| source.signal == signal && selects(source))
    }
}
