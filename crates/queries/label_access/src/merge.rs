//! Merges the runs of selections that have no stream in common.

use base::Result;
use futures_util::StreamExt as _;
use model::{Direction, Run, RunStream, TimeRange};
use std::task::{Context, Poll};

struct Merge {
    /// Selections that have not ended, each with the [`Run::bound_ns`] of its last run.
    sources: Vec<(RunStream, i64)>,
    direction: Direction,
}

/// Returns the runs of all `sources`, with bounds that hold for all of them.
pub fn merge(mut sources: Vec<RunStream>, direction: Direction, range: TimeRange) -> RunStream {
    if sources.len() == 1 {
        return sources.swap_remove(0);
    }
    let start_ns = match direction {
        Direction::Forward => range.start_ns,
        Direction::Backward => range.end_ns,
    };
    let mut merge = Merge { sources: sources.into_iter().map(|runs| (runs, start_ns)).collect(), direction };
    Box::pin(futures_util::stream::poll_fn(move |context| merge.poll(context)))
}

impl Merge {
    /// Returns the index and bound of the source that has advanced least. Reading only from this source lets a query with a limit stop
    /// early. Ties go to the last source.
    fn last(&self) -> Option<(usize, i64)> {
        let bounds = self.sources.iter().map(|(_, bound_ns)| *bound_ns).enumerate();
        match self.direction {
            Direction::Forward => bounds.rev().min_by_key(|(_, bound_ns)| *bound_ns),
            Direction::Backward => bounds.max_by_key(|(_, bound_ns)| *bound_ns),
        }
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Run>>> {
        while let Some((at, _)) = self.last() {
            match std::task::ready!(self.sources[at].0.poll_next_unpin(context)) {
                None => drop(self.sources.remove(at)),
                Some(Err(error)) => return Poll::Ready(Some(Err(error))),
                Some(Ok(mut run)) => {
                    self.sources[at].1 = run.bound_ns;
                    // The merged stream can only promise the bound of the source that has advanced least.
                    run.bound_ns = self.last().map_or(run.bound_ns, |(_, bound_ns)| bound_ns);
                    return Poll::Ready(Some(Ok(run)));
                }
            }
        }
        Poll::Ready(None)
    }
}

#[cfg(test)]
mod tests;
