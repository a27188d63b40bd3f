//! Filters in braces that can be evaluated on a single span, without the rest of its trace.

use super::run::pipeline::{OriginSpan, Trace};
use base::Result;
use model::span::Origin;
use model::{LabelsRef, Matcher, RowColumns, SpanColumns};
use traceql_syntax::ParsedSpanFilter;
use traceql_syntax::prefilter::Prefilter;

/// Filter for single spans, such as `{ span.user.id = "7" }`.
#[derive(Clone, Debug)]
pub struct SpanFilter {
    parsed: ParsedSpanFilter,
}

impl SpanFilter {
    /// Parses a filter.
    ///
    /// # Errors
    /// Errors of [`ParsedSpanFilter::parse`].
    pub fn parse(text: &str) -> Result<Self> {
        Ok(Self { parsed: ParsedSpanFilter::parse(text)? })
    }

    /// See [`ParsedSpanFilter::accepts_all`].
    pub fn accepts_all(&self) -> bool {
        self.parsed.accepts_all()
    }

    /// See [`ParsedSpanFilter::matchers`].
    pub fn matchers(&self) -> &[Matcher] {
        self.parsed.matchers()
    }

    /// See [`ParsedSpanFilter::prefilters`].
    pub fn prefilters(&self) -> &[Prefilter] {
        &self.parsed.prefilters
    }

    /// See [`ParsedSpanFilter::whole_streams`].
    pub fn whole_streams(&self) -> Option<&[Matcher]> {
        self.parsed.whole_streams()
    }

    /// Returns for each of `rows`, which are spans of a stream with `labels`, whether it passes. If any row
    /// is damaged, none passes.
    pub fn matches(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Vec<bool> {
        let may_match = |prefilter: &Prefilter| prefilter.matchers.iter().all(|m| m.matches_labels(labels));
        let columns =
            if self.parsed.prefilters.iter().any(may_match) { SpanColumns::from_rows(rows) } else { None };
        let Some(columns) = columns else { return vec![false; rows.len()] };
        let origin = Origin::from_labels(labels);
        let matches = columns.spans().map(|span| {
            let spans = [OriginSpan { span, origin: &origin }];
            !Trace::new(&spans).run(&self.parsed.pipeline).is_empty()
        });
        matches.collect()
    }

    /// Tells for each span of `trace` whether it passes.
    pub fn matches_in(&self, trace: &Trace<'_>) -> Vec<bool> {
        let mut matches = vec![false; trace.spans().len()];
        for at in trace.run(&self.parsed.pipeline).into_iter().flat_map(|set| set.spans) {
            matches[at] = true;
        }
        matches
    }
}

#[cfg(test)]
mod tests;
