//! Candidates in the margins of a search: traces with a matching span near the time range, such as a job that began before it.
//!
//! Few of these traces overlap the range. Pages record their trace ids and their longest span, so those few can be found without reading
//! the others.

use super::candidates::Candidates;
use super::fetch::SpanFetcher;
use super::needed_columns::NeededColumns;
use super::surroundings;
use base::Result;
use hashbrown::HashSet;
use model::span::TraceId;
use model::{BoxFuture, Predicate, TimeRange};
use traceql_syntax::ast::{Field, Intrinsic};
use traceql_syntax::prefilter::Prefilter;

/// The time between a range and one end of its surroundings. Both variants hold the range of the search, not
/// the margin itself.
#[derive(Clone, Copy, Debug)]
pub(super) enum Margin {
    Before(TimeRange),
    After(TimeRange),
}

impl Margin {
    /// Returns the traces that may overlap the range, and have a span in the margin that passes one of `prefilters`, newest first.
    pub fn candidates<'a>(
        self,
        fetcher: &'a SpanFetcher<'a>,
        prefilters: Vec<Prefilter>,
    ) -> BoxFuture<'a, Result<Vec<TraceId>>> {
        Box::pin(async move {
            let times = match self {
                Self::Before(range) => TimeRange::new(surroundings(range).start_ns, range.start_ns),
                Self::After(range) => TimeRange::new(range.end_ns, surroundings(range).end_ns),
            };
            let mut candidates = Candidates::new(fetcher, vec![(times, prefilters)], None);
            let mut ids = candidates.next_batch(usize::MAX).await?;
            if !ids.is_empty()
                && let Some(overlapping) = self.overlapping(fetcher, &ids).await?
            {
                ids.retain(|id| overlapping.contains(id));
            }
            Ok(ids)
        })
    }

    /// Returns the `ids` that reach from the margin into the range, or past it. `None` means that this cannot
    /// be decided without reading the complete traces.
    ///
    /// A trace in the margin before the range needs a span that ends at or after the start of the range. A
    /// trace in the margin after the range needs a span that starts before the end of the range.
    async fn overlapping(
        self,
        fetcher: &SpanFetcher<'_>,
        ids: &[TraceId],
    ) -> Result<Option<HashSet<TraceId>>> {
        // Each entry of `reads` is a range of start times and an optional `running_at_ns`. A lookup of more
        // ids than the key indexes accept would make the store read its whole history. The key indexes also
        // record long spans, so with many ids the past is searched only for spans that are still running at
        // the start of the range.
        let is_few = ids.len() <= fetcher.lookups_max;
        let (reads, end_min_ns) = match self {
            Self::Before(range) => {
                let border_ns = surroundings(range).start_ns;
                let past = (TimeRange::new(i64::MIN, border_ns), (!is_few).then_some(range.start_ns));
                (vec![(TimeRange::new(border_ns, i64::MAX), None), past], range.start_ns)
            }
            Self::After(range) if is_few => (vec![(TimeRange::new(i64::MIN, range.end_ns), None)], i64::MIN),
            Self::After(_) => return Ok(None),
        };
        let keys = Predicate::Keys(ids.iter().copied().collect());
        let prefilters = [Prefilter { predicates: vec![keys], ..Prefilter::default() }];
        let columns =
            NeededColumns::of_any_span(&[Field::Intrinsic(Intrinsic::Duration)]).ending_from(end_min_ns);
        let (mut tolerant, missing) = fetcher.tolerant();
        let mut found = HashSet::new();
        for (starts, running_at_ns) in reads {
            tolerant.running_at_ns = running_at_ns;
            let mut runs = tolerant.prefiltered_runs(&prefilters, starts, &columns, None);
            while let Some((_, run)) = tolerant.next_spans(&mut runs).await? {
                let reaching =
                    run.spans.spans().filter(|span| span.end_ns().max(span.start_ns()) >= end_min_ns);
                found.extend(reaching.map(|span| span.trace_id()));
            }
        }
        Ok(missing.reasons().is_empty().then_some(found))
    }
}
