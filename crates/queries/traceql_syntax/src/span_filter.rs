//! Filters in braces that can be evaluated on a single span, and the conditions on streams that they imply.

use super::ast::{Comparison, Expr, Field, FieldExpr, FieldOp, Literal, Pipeline, Scope, SpansetExpr, Stage};
use super::prefilter::{Prefilter, filter_prefilters, is_span_local};
use base::{Error, Result};
use model::Matcher;

/// Filter for single spans, such as `{ span.user.id = "7" }`. `traceql::SpanFilter` evaluates it.
#[derive(Clone, Debug)]
pub struct ParsedSpanFilter {
    /// A pipeline whose only stage is the filter.
    pub pipeline: Pipeline,
    /// Alternative conditions. Every span that passes the filter meets at least one of them.
    pub prefilters: Vec<Prefilter>,
}

impl ParsedSpanFilter {
    /// Parses a filter.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a query that is more than one filter, or that depends on other spans.
    pub fn parse(text: &str) -> Result<Self> {
        let Expr::Spans(pipeline) = super::parse(text)?.expr else { return Err(unsuitable()) };
        match pipeline.stages.as_slice() {
            [Stage::Spansets(SpansetExpr::Filter(filter))] if is_span_local(filter) => {
                Ok(Self { prefilters: filter_prefilters(filter), pipeline })
            }
            _ => Err(unsuitable()),
        }
    }

    /// Whether every span passes: the filter is `{}`.
    pub fn accepts_all(&self) -> bool {
        let all = Stage::Spansets(SpansetExpr::Filter(FieldExpr::Literal(Literal::Bool(true))));
        self.pipeline.stages == [all]
    }

    /// Conditions on stream labels that every passing span meets.
    pub fn matchers(&self) -> &[Matcher] {
        match self.prefilters.as_slice() {
            [prefilter] => &prefilter.matchers,
            _ => &[],
        }
    }

    /// Conditions on stream labels that select exactly the streams whose spans all pass, if the filter only compares resource
    /// attributes with strings.
    pub fn whole_streams(&self) -> Option<&[Matcher]> {
        let [Stage::Spansets(SpansetExpr::Filter(filter))] = self.pipeline.stages.as_slice() else {
            return None;
        };
        // The first prefilter compares the attributes as strings. The others cover attributes that are
        // arrays.
        let matchers = self.prefilters.first()?.matchers.as_slice();
        let is_exact = resource_condition_count(filter)? == matchers.len()
            && !matchers.iter().any(Matcher::matches_empty);
        is_exact.then_some(matchers)
    }
}

/// Number of conditions in `resource.a = "x" && resource.b =~ "y"`; `None` for a filter of another form.
fn resource_condition_count(filter: &FieldExpr) -> Option<usize> {
    let field = match filter {
        FieldExpr::Binary(binary) => match (binary.op, &binary.right) {
            (FieldOp::And, right) => {
                return Some(resource_condition_count(&binary.left)? + resource_condition_count(right)?);
            }
            (FieldOp::Compare(Comparison::Equal), FieldExpr::Literal(Literal::Text(_))) => &binary.left,
            _ => return None,
        },
        FieldExpr::Match(regex) if !regex.negated => &regex.value,
        _ => return None,
    };
    matches!(field, FieldExpr::Field(Field::Attribute(attribute)) if attribute.scope == Scope::Resource)
        .then_some(1)
}

fn unsuitable() -> Error {
    Error::invalid("the query must be one filter for single spans, such as { span.user.id = \"7\" }")
}
