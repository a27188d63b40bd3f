//! The rows that a delete request selects: log lines by LogQL, samples by a PromQL selector, and spans by a TraceQL filter.

mod escapes;
mod label_test;
mod prefilters;
pub(super) mod values;

use crate::deletes::alert_logs::is_alert_log;
use base::{Error, Result};
use logql::run::pipeline::{Pipeline, PipelineOutput, Scratch};
use logql_syntax::ast::{Expr, Stage};
use model::OwnStream;
use model::deletion::{CLOCK_DIFFERENCE_MAX_NS, DeletionId, DeletionPrefilter};
use model::{Deletion, LabelsRef, MatchOp, Matcher, RowColumns, RowRef, Signal, Tenant, TimeRange};
use std::sync::Arc;
use traceql::SpanFilter;
use values::NamedValues;

/// The log query that removes a tenant. It selects every stream except the audit log, including streams without `service_name`, the alert
/// history and the notification log. Stored requests have this text, so it must not change.
pub const WHOLE_TENANT: &str = r#"{service_name=~".+"} # the whole tenant"#;

/// Rows of a tenant that match a query.
#[derive(Clone, Debug)]
pub struct RowDeletion {
    /// Clones share the ID. They may apply to different stored data (see `received_until` and `in_backup`),
    /// but choose the same rows within that data.
    id: DeletionId,
    tenant: Tenant,
    range: TimeRange,
    received_until_ns: i64,
    is_in_backup: bool,
    matchers: Vec<Matcher>,
    condition: Condition,
    /// Whether the condition applies to logs but spares the alert history and the notification log.
    spares_alert_logs: bool,
    values: Arc<NamedValues>,
}

/// Condition on the rows of matching streams.
#[derive(Clone, Debug)]
enum Condition {
    /// The matching streams are deleted as a whole.
    None,
    Lines(Pipeline, Arc<[Stage]>),
    Spans(Box<SpanFilter>),
}

impl RowDeletion {
    /// Selects the rows of `signal` in `range` that match `query`, regardless of when they were received.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] unless the query selects individual rows.
    pub fn new(signal: Signal, tenant: &Tenant, query: &str, range: TimeRange) -> Result<Self> {
        let is_whole_tenant = query == WHOLE_TENANT;
        let (matchers, condition, values) = match signal {
            Signal::Line if is_whole_tenant => (vec![no_audit_log()?], Condition::None, NamedValues::none()),
            Signal::Line => lines(query)?,
            Signal::Sample => {
                let matchers = promql_syntax::parse_selector(query)?;
                let values = NamedValues::of_series(&matchers);
                (matchers, Condition::None, values)
            }
            Signal::Span => spans(query)?,
        };
        Ok(Self {
            id: DeletionId::unique(),
            tenant: tenant.clone(),
            range,
            received_until_ns: i64::MAX,
            is_in_backup: false,
            matchers,
            condition,
            spares_alert_logs: signal.has_own_streams() && !is_whole_tenant,
            values: Arc::new(values),
        })
    }

    /// Whether the condition applies to logs but spares the alert history and the notification log.
    pub(super) fn spares_alert_logs(&self) -> bool {
        self.spares_alert_logs
    }

    /// The values that the query names.
    pub(super) fn values(&self) -> &NamedValues {
        &self.values
    }

    /// Whether the query matches a line of the stream with `labels`, even if that stream is exempt from deletion.
    pub(super) fn chooses_line(&self, labels: LabelsRef<'_>, row: RowRef<'_>) -> bool {
        let passes = || match &self.condition {
            Condition::None => true,
            Condition::Lines(pipeline, _) => values::passes(pipeline, &labels.to_owned(), row),
            Condition::Spans(_) => false,
        };
        self.range.contains(row.ts_ns) && self.selects(labels) && passes()
    }

    fn selects(&self, labels: LabelsRef<'_>) -> bool {
        self.matchers.iter().all(|matcher| matcher.matches_labels(labels))
    }

    /// Whether the query explicitly selects the audit log, in which case it deletes nothing.
    pub fn names_audit_log(&self) -> bool {
        let has = |op| {
            let is_it = |matcher: &Matcher| {
                matcher.name == OwnStream::LABEL
                    && matcher.op == op
                    && matcher.value == OwnStream::Audit.job()
            };
            self.matchers.iter().any(is_it)
        };
        // Every log query gets the `!=` matcher from `no_audit_log`, so an `=` matcher beside it comes from
        // the user.
        has(MatchOp::Equal) && has(MatchOp::NotEqual)
    }

    /// Excludes the rows that were received after `time_ns` from the condition.
    #[must_use]
    pub fn received_until(self, time_ns: i64) -> Self {
        Self { received_until_ns: time_ns, ..self }
    }

    /// Returns the deletion for rows that the blocks of a backup have brought back. It spares blocks that also have later rows:
    /// they were compacted after the deletion, so any matching rows in them were ingested again.
    #[must_use]
    pub fn in_backup(self) -> Self {
        Self { is_in_backup: true, ..self }
    }

    /// Returns the part of this deletion that covers whole streams. Label listings must hide these streams.
    pub fn of_whole_streams(&self) -> Option<Self> {
        let matchers = match &self.condition {
            Condition::None => self.matchers.clone(),
            Condition::Lines(..) => return None,
            Condition::Spans(filter) => filter.whole_streams()?.to_vec(),
        };
        let tenant = self.tenant.clone();
        let values = self.values.clone();
        Some(Self { id: DeletionId::unique(), tenant, matchers, condition: Condition::None, values, ..*self })
    }

    /// Returns the rows that remain: rows outside the time range, and rows for which `is_chosen` is false. `is_chosen` also
    /// gets the position of the row. `None` if all rows remain.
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

/// Returns a matcher that excludes the audit log, which no request may delete, however broad its selector is.
fn no_audit_log() -> Result<Matcher> {
    Matcher::new(OwnStream::LABEL, MatchOp::NotEqual, OwnStream::Audit.job())
}

fn lines(query: &str) -> Result<(Vec<Matcher>, Condition, NamedValues)> {
    let invalid = |problem: &str| Error::invalid(format!("invalid query expression {query}: {problem}"));
    let Expr::Log(log) = logql_syntax::parse(query).map_err(|error| invalid(&error.to_string()))? else {
        return Err(invalid("a metric query selects no lines; use only its selector and filters"));
    };
    if log.stages.iter().any(|stage| matches!(stage, Stage::Distinct(_) | Stage::Sort(_))) {
        return Err(invalid("distinct and sort cannot select lines to delete; remove these stages"));
    }
    // A search may match more in a later release, and it names no field whose value could be erased elsewhere.
    if let Some(stage) = log.stages.iter().find(|stage| matches!(stage, Stage::Search(_))) {
        return Err(invalid(&format!(
            "`{stage}` cannot select lines to delete; name the text or the field, as in |= \"text\" or | user=\"7\""
        )));
    }
    // A stored request must select the same lines in every release.
    if log.stages.contains(&Stage::Parse) {
        return Err(invalid(
            "`| parse` cannot select lines to delete, because later releases may know more formats; use json, logfmt, pattern or regexp",
        ));
    }
    let condition = match log.stages.as_slice() {
        [] => Condition::None,
        stages => Condition::Lines(Pipeline::compile(stages, PipelineOutput::Lines)?, stages.into()),
    };
    let values = match &condition {
        Condition::Lines(pipeline, _) => NamedValues::of_lines(&log.matchers, &log.stages, pipeline)?,
        _ => NamedValues::of_streams(&log.matchers),
    };
    let mut matchers = log.matchers;
    matchers.push(no_audit_log()?);
    Ok((matchers, condition, values))
}

fn spans(query: &str) -> Result<(Vec<Matcher>, Condition, NamedValues)> {
    let filter = SpanFilter::parse(query)?;
    if filter.accepts_all() {
        return Ok((Vec::new(), Condition::None, NamedValues::none()));
    }
    let values = NamedValues::of_spans(&traceql::parse::ParsedSpanFilter::parse(query)?.pipeline);
    Ok((filter.matchers().to_vec(), Condition::Spans(Box::new(filter)), values))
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

    fn matches(&self, labels: LabelsRef<'_>) -> bool {
        self.selects(labels) && !(self.spares_alert_logs && is_alert_log(labels))
    }

    fn concerns(&self, first_ns: i64, last_ns: i64) -> bool {
        let is_mixed = last_ns.saturating_sub(CLOCK_DIFFERENCE_MAX_NS) > self.received_until_ns;
        first_ns <= self.received_until_ns && !(self.is_in_backup && is_mixed)
    }

    fn id(&self) -> Option<DeletionId> {
        Some(self.id)
    }

    fn prefilters(&self) -> Vec<DeletionPrefilter> {
        match &self.condition {
            Condition::None => vec![DeletionPrefilter::default()],
            Condition::Lines(_, stages) => prefilters::of_lines(stages),
            Condition::Spans(filter) => prefilters::of_spans(filter),
        }
    }

    fn removes_streams(&self) -> bool {
        matches!(self.condition, Condition::None)
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        match &self.condition {
            Condition::None => self.without(rows, |_, _| true),
            Condition::Lines(pipeline, _) => {
                let pipeline = pipeline.for_stream(&labels.to_owned());
                let mut scratch = Scratch::default();
                // The deletion takes exactly the lines that the query would show, including lines with `__error__`.
                self.without(rows, |_, row| pipeline.line(&mut scratch, *row).is_some())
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
