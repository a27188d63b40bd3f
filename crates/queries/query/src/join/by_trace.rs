//! Joins by trace. The joined query reads the outer query's time range plus a margin, but a trace can extend
//! beyond that. So the traces that reach the join (`TestedTraces`) are followed further, depending on the
//! kind of the joined query:
//!
//! - For spans, `traces_of_spans` evaluates the query on the tested traces.
//! - For log lines, `add_distant_lines` also reads the times that the unmatched traces cover.
//! - For tables and metrics, `report_distant_traces` only warns.
//!
//! If too many traces reach the join, the tested ones are only a sample, which serves to detect missed
//! traces. A match in the sample that the result lacks proves that the result is cut, and fails the query.

use super::Stores;
use base::unit::HOUR_NS;
use base::{Error, ErrorKind, Result};
use logql::parse::ast::LogExpr;
use logql::run::limits::clip_to_lookback;
use model::TimeRange;
use model::filter::KeySet;
use model::span::TraceId;
use query_shared::join::{Join, JoinScope, Keys, TestedTraces};
use std::collections::BTreeMap;
use traceql::parse::ast::Pipeline;
use traceql::run::{Extents, NoteLevel, Side};

/// Log lines are read up to this far beyond the margin, or up to the length of the range if that is longer. One span with a wrong timestamp
/// must not make a join read all stored lines.
const DISTANCE_NS_MIN: i64 = HOUR_NS;

impl Stores {
    /// The traces in which `spans` selects a span, for a query that reads `range`. `near` is that range with its margin.
    pub(super) async fn traces_of_spans(
        &self,
        (join, spans): (&Join, Pipeline),
        (range, near): (TimeRange, TimeRange),
        tested: Option<&TestedTraces>,
        scope: &JoinScope<'_>,
    ) -> Result<Keys> {
        let engine = self.traces_within(scope);
        let mut sampled: Vec<TraceId> = Vec::new();
        if let Some(tested) = tested
            && let Some(exact) = engine.matching_traces(spans.clone(), near, &tested.ids, scope).await?
        {
            if !tested.is_sample {
                return Ok(exact);
            }
            sampled.extend(exact.ids().iter().copied());
        }
        match tested {
            Some(tested) if tested.is_sample => self.note_many_traces(),
            Some(_) => self.note_margin("some traces are too large or cannot be read"),
            None => {}
        }
        let keys =
            engine.trace_keys(spans, (near, Side::both(range, join.query.range(range))), scope).await?;
        let missed: KeySet = sampled.into_iter().filter(|id| !keys.contains_id(*id)).collect();
        if !missed.is_empty() {
            // A trace within the margin was evaluated as a whole. If it no longer matches, more of its spans have arrived meanwhile.
            let (extents, _lease) = engine.extents(missed, scope).await?;
            let distant = distant_traces(extents, near);
            self.require_matches(&keys, &distant)?;
            self.report_missed(join, &keys, distant, scope)?;
        }
        Ok(keys)
    }

    /// Adds to `keys` the `tested` traces that have a line matching `log` beyond the margin of `range`. Lines are stored by time, so a
    /// trace's spans show where to look.
    pub(super) async fn add_distant_lines(
        &self,
        (join, log): (&Join, &LogExpr),
        range: TimeRange,
        tested: &TestedTraces,
        scope: &JoinScope<'_>,
        mut keys: Keys,
    ) -> Result<Keys> {
        let near = join.query.range(range);
        let now_ns = self.clock.now_ns();
        let stored = TimeRange::new(
            clip_to_lookback(scope.limits, i64::MIN, now_ns, now_ns).unwrap_or(now_ns),
            now_ns,
        );
        let readable = near.widened(range.length_ns().max(DISTANCE_NS_MIN));
        let (extents, _lease) = self.extents_of_unmatched(tested, &keys, scope).await?;
        let mut found = Vec::new();
        let mut unread = Vec::new();
        // Search before and after the margin. `parts` holds, for each unmatched trace, the time on this side
        // in which it may have lines.
        for side in Side::both(range, near).iter().filter_map(|side| side.times.intersection(stored)) {
            let part_of =
                |extent: &TimeRange| join.query.range(extent.intersection(side)?).intersection(side);
            let mut parts: Vec<_> =
                extents.iter().filter_map(|(id, extent)| Some((*id, part_of(extent)?))).collect();
            if let Some(read) =
                parts.iter().filter_map(|(_, part)| part.intersection(readable)).reduce(TimeRange::hull)
            {
                match self.logs_within(scope).line_keys((join, log), read, scope.tenants, scope.limits).await
                {
                    Ok(lines) => {
                        found.extend(parts.iter().map(|(id, _)| *id).filter(|id| lines.contains_id(*id)));
                        // Keep only the traces whose part extends beyond what was read.
                        parts.retain(|(_, part)| read.hull(*part) != read);
                    }
                    // The user's own range was within the limits, so its result is returned with a warning.
                    Err(error) if error.kind() == ErrorKind::Limit => {}
                    Err(error) => return Err(error),
                }
            }
            unread.extend(parts.into_iter().map(|(id, _)| id));
        }
        if !tested.is_sample {
            keys = keys.with_ids(found.iter().copied())?;
        }
        self.require_matches(&keys, &found)?;
        self.report_missed(join, &keys, [found, unread].concat(), scope)?;
        Ok(keys)
    }

    /// Warns of `tested` traces that `keys` lacks and whose spans reach beyond the margin of `range`. A joined table or metric is not
    /// evaluated there, because another range would change its values.
    pub(super) async fn report_distant_traces(
        &self,
        join: &Join,
        range: TimeRange,
        tested: &TestedTraces,
        scope: &JoinScope<'_>,
        keys: &Keys,
    ) -> Result<()> {
        let (extents, _lease) = self.extents_of_unmatched(tested, keys, scope).await?;
        self.report_missed(join, keys, distant_traces(extents, join.query.range(range)), scope)
    }

    /// Returns the time extents of the `tested` traces that are not in `keys`. Adds a note if the extents cannot show how far the traces
    /// reach.
    async fn extents_of_unmatched(
        &self,
        tested: &TestedTraces,
        keys: &Keys,
        scope: &JoinScope<'_>,
    ) -> Result<Extents> {
        let unmatched: KeySet = tested.ids.iter().copied().filter(|id| !keys.contains_id(*id)).collect();
        let count = unmatched.len();
        let (extents, lease) = self.traces_within(scope).extents(unmatched, scope).await?;
        if tested.is_sample {
            self.note_many_traces();
        } else if extents.len() < count {
            self.note_margin("some traces have no stored spans");
        } else if count > 0 {
            let text = "a join by trace covers five minutes around the time range, and more only where the trace has spans";
            (self.notes)(NoteLevel::Scope, text);
        }
        Ok((extents, lease))
    }

    fn note_many_traces(&self) {
        self.note_margin(&format!("more than {} traces reach it", TestedTraces::LEN_MAX));
    }

    /// Adds an info note that traces were not followed beyond the margin. Few traces extend that far, so this alone does not justify a
    /// warning.
    fn note_margin(&self, reason: &str) {
        let text = format!(
            "a join by trace covers five minutes around the time range, and may miss data beyond that, because {reason}; widen \
             the range if your traces take longer"
        );
        (self.notes)(NoteLevel::Info, &text);
    }

    /// Fails if `keys` lacks one of the traces `matches`, unless the client has asked for a part.
    fn require_matches(&self, keys: &Keys, matches: &[TraceId]) -> Result<()> {
        if self.accepts_part {
            return Ok(());
        }
        let Some(id) = matches.iter().filter(|id| !keys.contains_id(**id)).min() else { return Ok(()) };
        Err(Error::limit(format!(
            "trace {:032x} matches over five minutes outside the time range, and more than {} traces reach the join, which \
             are too many to follow; choose a range that contains the traces, filter more of them out before the join, \
             or accept an incomplete answer with partial=true",
            u128::from_be_bytes(*id),
            TestedTraces::LEN_MAX,
        )))
    }

    /// Warns if `keys` lacks one of the traces `ids`, which match or may match.
    fn report_missed(
        &self,
        join: &Join,
        keys: &Keys,
        ids: Vec<TraceId>,
        scope: &JoinScope<'_>,
    ) -> Result<()> {
        let Some(id) = ids.into_iter().filter(|id| !keys.contains_id(*id)).min() else { return Ok(()) };
        let reason = format!(
            "the joined query {} could not follow all traces that reach beyond the time range, such as {:032x}; choose a range \
             that contains the traces of interest, or filter the others out before the join",
            join.query,
            u128::from_be_bytes(id),
        );
        if let Some(completeness) = &self.completeness {
            return completeness.report_missing(reason);
        }
        for tenant in scope.tenants {
            tracing::warn!(%tenant, reason, "the result of a rule may be incomplete");
        }
        Ok(())
    }
}

/// Returns the traces whose extents reach beyond `near`.
fn distant_traces(extents: BTreeMap<TraceId, TimeRange>, near: TimeRange) -> Vec<TraceId> {
    extents.into_iter().filter(|(_, extent)| near.hull(*extent) != near).map(|(id, _)| id).collect()
}
