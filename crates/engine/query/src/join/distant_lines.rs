//! The lines that long traces have beyond the margin of a join by trace. Lines are stored by time, so spans tell where to look.

use super::Stores;
use base::unit::{HOUR_NS, SECOND_NS, go_duration_text};
use base::{ErrorKind, Result};
use logql::parse::ast::LogExpr;
use logql::run::limits::clip_to_lookback;
use model::TimeRange;
use model::filter::KeySet;
use query_shared::join::{Join, JoinScope, Keys};
use traceql::run::Side;

/// Lines are read this far beyond the margin, or as far as the range is long. One span with a wrong time must not make each join read
/// all stored lines.
const DISTANCE_NS_MIN: i64 = HOUR_NS;

impl Stores {
    /// Adds the traces to `keys` that reach from `range` beyond its margin, and have a line of `log` there. Reports the traces that
    /// remain undecided.
    pub(super) async fn add_distant_lines(
        &self,
        (join, log): (&Join, &LogExpr),
        (range, tested): (TimeRange, Option<&KeySet>),
        scope: &JoinScope<'_>,
        mut keys: Keys,
    ) -> Result<Keys> {
        let (near, now_ns) = (join.query.range(range), self.clock.now_ns());
        let oldest_ns = clip_to_lookback(scope.limits, i64::MIN, now_ns, now_ns).unwrap_or(now_ns);
        let readable = near.widened(range.length_ns().max(DISTANCE_NS_MIN));
        let (traces, logs, mut unread) = (self.traces_within(scope), self.logs_within(scope), Vec::new());
        for side in Side::both(range, near) {
            let Some(times) = side.times.intersection(TimeRange::new(oldest_ns, now_ns)) else { continue };
            let (long, _lease) = traces.long_traces(side, tested, scope).await?;
            let open = long.into_iter().filter(|(id, _)| !keys.contains_id(*id));
            let mut open: Vec<_> = open
                .filter_map(|(id, extent)| Some((id, join.query.range(extent).intersection(times)?)))
                .collect();
            let parts = open.iter().filter_map(|(_, extent)| extent.intersection(readable));
            if let Some(read) = parts.reduce(TimeRange::hull) {
                match logs.line_keys((join, log), read, scope.tenants, scope.limits).await {
                    Ok(found) => {
                        keys = keys
                            .with_ids(open.iter().map(|(id, _)| *id).filter(|id| found.contains_id(*id)))?;
                        open.retain(|(_, extent)| read.hull(*extent) != read);
                    }
                    Err(error) if error.kind() == ErrorKind::Limit => {}
                    Err(error) => return Err(error),
                }
            }
            unread.extend(open);
        }
        if let Some((id, extent)) = unread.into_iter().find(|(id, _)| !keys.contains_id(*id))
            && let Some(completeness) = &self.completeness
        {
            let beyond_ns = near.hull(extent).length_ns().saturating_sub(near.length_ns());
            completeness.report_missing(format!(
                "the joined query {} has not read all log lines of long traces: trace {:032x} reaches {} beyond the time \
                 range; widen the range",
                join.query,
                u128::from_be_bytes(id),
                go_duration_text(beyond_ns - beyond_ns % SECOND_NS),
            ))?;
        }
        Ok(keys)
    }
}
