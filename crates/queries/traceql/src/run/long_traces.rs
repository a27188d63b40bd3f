//! Finds long traces, such as a job of several hours, that extend from a time range beyond its surrounding margins.
//!
//! Spans are stored by start time, so a query that reads only the range and its margins may miss such a trace entirely. Key indexes record
//! which blocks have long spans that are running at a given time.

use super::TraceEngine;
use super::candidates::Candidates;
use super::fetch::SpanFetcher;
use super::needed_columns::NeededColumns;
use base::{Lease, Result};
use model::filter::KeySet;
use model::span::TraceId;
use model::{BoxFuture, Predicate, TimeRange};
use query_shared::join::JoinScope;
use std::collections::BTreeMap;
use traceql_syntax::ast::{Field, Intrinsic, Pipeline};
use traceql_syntax::prefilter::{Prefilter, operand_prefilters};

/// Estimated memory of an entry of [`Extents`].
const EXTENT_BYTES: u64 = 64;

/// For each trace, the time from the start of its first span to the end of its last one.
pub type Extents = (BTreeMap<TraceId, TimeRange>, Lease);

/// All time on one side of a range, beyond the margin around that range.
#[derive(Clone, Copy, Debug)]
pub struct Side {
    pub times: TimeRange,
    /// The gap between the range and `times`. A span that overlaps both the range and `times` covers this
    /// whole gap.
    margin: TimeRange,
}

impl Side {
    /// Returns the sides before and after `range`. `near` must extend `range` by at least [`model::span::LONG_SPAN_NS`] at both ends.
    pub fn both(range: TimeRange, near: TimeRange) -> [Self; 2] {
        let new = TimeRange::new;
        [
            Self { times: new(i64::MIN, near.start_ns), margin: new(near.start_ns, range.start_ns) },
            Self { times: new(near.end_ns, i64::MAX), margin: new(range.end_ns, near.end_ns) },
        ]
    }
}

impl TraceEngine {
    /// Returns the extent for each trace in `ids` that has stored spans.
    pub fn extents<'a>(&'a self, ids: KeySet, scope: &'a JoinScope<'a>) -> BoxFuture<'a, Result<Extents>> {
        let prefilter = Prefilter { predicates: vec![Predicate::Keys(ids)], ..Prefilter::default() };
        Box::pin(async move {
            let (tolerant, missing) = self.fetcher(scope.tenants, scope.limits).tolerant();
            let found = extents(tolerant.clone(), prefilter, TimeRange::ALL).await?;
            tolerant.note_skipped(&missing);
            Ok(found)
        })
    }
}

/// Returns the extent of each trace, counting only spans that pass `prefilter`, start within `starts`, and do
/// not end before [`SpanFetcher::running_at_ns`].
async fn extents(fetcher: SpanFetcher<'_>, prefilter: Prefilter, starts: TimeRange) -> Result<Extents> {
    let end_ns_min = fetcher.running_at_ns.unwrap_or(i64::MIN);
    let columns =
        NeededColumns::of_any_span(&[Field::Intrinsic(Intrinsic::Duration)]).ending_from(end_ns_min);
    let mut runs = fetcher.prefiltered_runs(&[prefilter], starts, &columns, None);
    let mut extents = BTreeMap::new();
    let mut lease = fetcher.budget.lease(0)?;
    while let Some((_, run)) = fetcher.next_spans(&mut runs).await? {
        for span in run.spans.spans().filter(|span| span.end_ns() >= end_ns_min) {
            let own = TimeRange::new(span.start_ns(), span.end_ns().max(span.start_ns()).saturating_add(1));
            let extent = extents.entry(span.trace_id()).or_insert(own);
            *extent = own.hull(*extent);
            lease.resize(extents.len() as u64 * EXTENT_BYTES)?;
        }
    }
    Ok((extents, lease))
}

/// Returns the traces that reach from the range into one of `sides`, and may have a span of an operand of `pipeline` there.
/// Unreadable data is skipped, because a lost block of any age would otherwise make every query incomplete.
pub(super) fn long_candidates<'a>(
    fetcher: &'a SpanFetcher<'a>,
    pipeline: &'a Pipeline,
    [past, future]: [Side; 2],
) -> BoxFuture<'a, Result<Vec<TraceId>>> {
    Box::pin(async move {
        let (tolerant, missing) = fetcher.tolerant();
        let mut ids = Vec::new();
        // Most ranges end at the current time. Then there are no later spans, and the durations of the spans in the range need not be read.
        let has_future = {
            let columns = NeededColumns::of_any_span(&[]);
            let mut later =
                tolerant.prefiltered_runs(&[Prefilter::default()], future.times, &columns, Some(1));
            tolerant.next_spans(&mut later).await?.is_some()
        };
        for side in std::iter::once(past).chain(has_future.then_some(future)) {
            // First find the traces with a span that covers the whole margin. Then keep those of them that
            // have a span in `side.times` that passes a prefilter.
            let running = SpanFetcher { running_at_ns: Some(side.margin.end_ns), ..tolerant.clone() };
            let (long, _lease) =
                extents(running, Prefilter::default(), TimeRange::new(i64::MIN, side.margin.start_ns))
                    .await?;
            if long.is_empty() {
                continue;
            }
            let is_long = Predicate::Keys(long.keys().copied().collect());
            let mut prefilters = operand_prefilters(pipeline);
            prefilters.iter_mut().for_each(|one| one.predicates.push(is_long.clone()));
            ids.extend(
                Candidates::new(&tolerant, vec![(side.times, prefilters)], None)
                    .next_batch(usize::MAX)
                    .await?,
            );
        }
        fetcher.note_skipped(&missing);
        Ok(ids)
    })
}
