//! Finds traces that overlap the time range of a search although no span that passes starts in it: a job that began before, or whose
//! next step began after.

use super::candidates::Candidates;
use super::fetch::{PrefilteredRun, SpanFetcher};
use super::needed_columns::NeededColumns;
use super::with_margin;
use base::Result;
use hashbrown::HashMap;
use model::filter::KeySet;
use model::span::TraceId;
use model::{Predicate, TimeRange};
use traceql_syntax::ast::{Field, Intrinsic};
use traceql_syntax::prefilter::Prefilter;

/// Most traces before the time range, and after it, that are looked at. Those nearest to its end come first.
const TRACES_MAX: usize = 4096;

/// Traces with a span near `range`, but not in it, that passes any of `prefilters`.
///
/// # Errors
/// Errors of the store; [`base::ErrorKind::Limit`] beyond the limits of the query.
pub(super) async fn nearby_traces(
    fetcher: &SpanFetcher<'_>,
    prefilters: &[Prefilter],
    range: TimeRange,
) -> Result<Vec<TraceId>> {
    let wide = with_margin(range);
    let (before, after) =
        (TimeRange::new(wide.start_ns, range.start_ns), TimeRange::new(range.end_ns, wide.end_ns));
    let mut ids: Vec<TraceId> = Vec::new();
    for part in [before, after].into_iter().filter(|part| part.start_ns < part.end_ns) {
        ids.extend(Candidates::new(fetcher, prefilters, part, None).next_batch(TRACES_MAX).await?);
    }
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}

/// Traces of `ids` that overlap `range`, newest first.
///
/// # Errors
/// The errors of [`nearby_traces`].
pub(super) async fn overlapping_traces(
    fetcher: &SpanFetcher<'_>,
    mut ids: Vec<TraceId>,
    range: TimeRange,
) -> Result<Vec<TraceId>> {
    if ids.is_empty() {
        return Ok(ids);
    }
    let times = trace_times(fetcher, &ids, with_margin(range)).await?;
    ids.retain(|id| times.get(id).is_some_and(|(start_ns, end_ns)| range.overlaps(*start_ns, *end_ns)));
    ids.sort_unstable_by_key(|id| std::cmp::Reverse((times.get(id).copied(), *id)));
    Ok(ids)
}

/// Start of the first span and end of the last one of the traces `ids`, among their spans in `range`.
async fn trace_times(
    fetcher: &SpanFetcher<'_>,
    ids: &[TraceId],
    range: TimeRange,
) -> Result<HashMap<TraceId, (i64, i64)>> {
    let keys = Predicate::Keys(ids.iter().copied().collect::<KeySet>());
    let prefilter = Prefilter { predicates: vec![keys], ..Prefilter::default() };
    let columns = NeededColumns::of_any_span(&[Field::Intrinsic(Intrinsic::Duration)]);
    let mut runs = fetcher.prefiltered_runs(&[prefilter], range, &columns, None);
    let mut times: HashMap<TraceId, (i64, i64)> = HashMap::new();
    while let Some(PrefilteredRun { run, .. }) = fetcher.next_run(&mut runs).await? {
        for span in run.spans.spans() {
            let (start_ns, end_ns) = (span.start_ns(), span.end_ns());
            let known = times.entry(span.trace_id()).or_insert((start_ns, end_ns));
            *known = (known.0.min(start_ns), known.1.max(end_ns));
        }
    }
    Ok(times)
}
