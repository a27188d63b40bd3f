//! Rows that a query chooses: lines by LogQL, samples by a selector of PromQL, spans by a filter of TraceQL.

mod values;

use base::{Error, Result};
use logql::reserved_labels::ERROR_LABEL;
use logql::run::pipeline::{Pipeline, PipelineOutput, Scratch};
use logql_syntax::ast::Expr;
use model::OwnStream;
use model::deletion::CLOCK_DIFFERENCE_MAX_NS;
use model::{Deletion, LabelsRef, MatchOp, Matcher, RowColumns, RowRef, Signal, Tenant, TimeRange};
use traceql::SpanFilter;

pub const WHOLE_TENANT: &str = r#"{service_name=~".+"} # the whole tenant"#;

/// Rows of a tenant that match a query.
#[derive(Clone, Debug)]
pub struct RowDeletion {
    tenant: Tenant,
    range: TimeRange,
    received_until_ns: i64,
    is_in_backup: bool,
    matchers: Vec<Matcher>,
    condition: Condition,
}

/// Condition on the rows of matching streams.
#[derive(Clone, Debug)]
enum Condition {
    /// Whole streams are chosen.
    None,
    Lines(Pipeline),
    Spans(Box<SpanFilter>),
}

impl RowDeletion {
    /// Chooses the rows of `signal` in `range` that pass `query`, whenever they were received.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for anything but a query that chooses single rows; for lines with Loki's text.
    pub fn new(signal: Signal, tenant: &Tenant, query: &str, range: TimeRange) -> Result<Self> {
        let (matchers, condition) = match signal {
            Signal::Line => lines(query)?,
            Signal::Sample => (promql_syntax::parse_selector(query)?, Condition::None),
            Signal::Span => {
                let filter = SpanFilter::parse(query)?;
                match filter.accepts_all() {
                    true => (Vec::new(), Condition::None),
                    false => (filter.matchers().to_vec(), Condition::Spans(Box::new(filter))),
                }
            }
        };
        Ok(Self {
            tenant: tenant.clone(),
            range,
            received_until_ns: i64::MAX,
            is_in_backup: false,
            matchers,
            condition,
        })
    }

    /// Whether the query names the stream of the audit log, so that it chooses nothing.
    pub fn names_audit_log(&self) -> bool {
        let has = |op| {
            let is_it = |matcher: &Matcher| {
                matcher.name == OwnStream::LABEL
                    && matcher.op == op
                    && matcher.value == OwnStream::Audit.job()
            };
            self.matchers.iter().any(is_it)
        };
        has(MatchOp::Equal) && has(MatchOp::NotEqual)
    }

    /// The same without rows that were received after `time_ns`.
    #[must_use]
    pub fn received_until(self, time_ns: i64) -> Self {
        Self { received_until_ns: time_ns, ..self }
    }

    /// The same for rows that blocks of a backup have brought back. Blocks that also have later rows were
    /// compacted after the deletion, so rows that match in them were loaded again.
    #[must_use]
    pub fn in_backup(self) -> Self {
        Self { is_in_backup: true, ..self }
    }

    /// The part of the deletion that takes whole streams, whose labels lists must not show.
    pub fn of_whole_streams(&self) -> Option<Self> {
        let matchers = match &self.condition {
            Condition::None => self.matchers.clone(),
            Condition::Lines(_) => return None,
            Condition::Spans(filter) => filter.whole_streams()?.to_vec(),
        };
        Some(Self { tenant: self.tenant.clone(), matchers, condition: Condition::None, ..*self })
    }

    /// Rows for which `is_chosen` is false, which gets their position, or that lie outside of the time range; `None` if these are
    /// all.
    fn without(
        &self,
        rows: &RowColumns,
        mut is_chosen: impl FnMut(usize, &RowRef<'_>) -> bool,
    ) -> Option<RowColumns> {
        let remains =
            |(at, row): &(usize, RowRef<'_>)| !self.range.contains(row.ts_ns) || !is_chosen(*at, row);
        let remaining: Vec<RowRef<'_>> =
            rows.rows().enumerate().filter(remains).map(|(_, row)| row).collect();
        (remaining.len() < rows.len()).then(|| RowColumns::from_rows(remaining))
    }
}

/// No request chooses the audit log, however wide its selector is.
fn lines(query: &str) -> Result<(Vec<Matcher>, Condition)> {
    let Ok(Expr::Log(log)) = logql_syntax::parse(query) else {
        return Err(Error::invalid("invalid query expression"));
    };
    let condition = match log.stages.as_slice() {
        [] => Condition::None,
        stages => Condition::Lines(Pipeline::compile(stages, PipelineOutput::Lines)?),
    };
    let mut matchers = log.matchers;
    matchers.push(Matcher::new(OwnStream::LABEL, MatchOp::NotEqual, OwnStream::Audit.job())?);
    Ok((matchers, condition))
}

impl Deletion for RowDeletion {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &self.matchers
    }

    fn received_until_ns(&self) -> i64 {
        self.received_until_ns
    }

    fn concerns(&self, first_ns: i64, last_ns: i64) -> bool {
        let is_mixed = last_ns.saturating_sub(CLOCK_DIFFERENCE_MAX_NS) > self.received_until_ns;
        first_ns <= self.received_until_ns && !(self.is_in_backup && is_mixed)
    }

    fn removes_streams(&self) -> bool {
        matches!(self.condition, Condition::None)
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        match &self.condition {
            Condition::None => self.without(rows, |_, _| true),
            Condition::Lines(pipeline) => {
                let (pipeline, mut scratch) = (pipeline.for_stream(&labels.to_owned()), Scratch::default());
                self.without(rows, |_, row| {
                    // A filter lets lines pass that it cannot evaluate. They must not be lost.
                    let line = pipeline.line(&mut scratch, *row);
                    line.is_some_and(|mut line| line.labels().get(ERROR_LABEL).is_none())
                })
            }
            Condition::Spans(filter) => {
                let chosen = filter.matches(labels, rows);
                self.without(rows, |at, _| chosen.get(at) == Some(&true))
            }
        }
    }
}

#[cfg(test)]
mod tests;
