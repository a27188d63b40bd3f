//! A part of a trace: the spans that pass a filter, and some of their relatives.

use super::pipeline::{OriginSpan, Trace};
use crate::SpanFilter;

#[derive(Clone, Debug)]
pub struct TracePart {
    /// Filter for the spans that are looked for.
    pub filter: SpanFilter,
    /// Levels of ancestors that are added to each of them.
    pub ancestor_levels: usize,
    /// Levels of descendants that are added to each of them.
    pub descendant_levels: usize,
}

impl TracePart {
    /// The spans among `spans`, which are those of one trace, that belong to the part.
    pub(super) fn select<'t>(&self, spans: &[OriginSpan<'t>]) -> Vec<OriginSpan<'t>> {
        let trace = Trace::new(spans);
        let matches = self.filter.matches_in(&trace);
        let kept = trace.with_relatives(&matches, self.ancestor_levels, self.descendant_levels);
        spans.iter().zip(kept).filter(|(_, is_kept)| *is_kept).map(|(span, _)| *span).collect()
    }
}
