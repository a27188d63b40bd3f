//! Changes that a delete request makes in the *alert logs*: the alert history and the streams of the notification log.
//!
//! A restarted server reads these lines to learn which notifications its receivers already got, so a request never removes a line. It only
//! replaces the quoted data and the values in the line.

mod line;

use crate::deletes::condition::RowDeletion;
use base::Result;
use line::{LineRewrite, Values};
use model::deletion::CLOCK_DIFFERENCE_MAX_NS;
use model::row::RowColumnsBuilder;
use model::{
    Deletion, Labels, LabelsRef, MatchOp, Matcher, OwnStream, RowColumns, RowRef, Signal, Tenant, TimeRange,
};
use std::sync::{Arc, LazyLock};
use tenant_state::RULE_WINDOW_MAX_NS;

/// Labels of each alert log.
static STREAMS: LazyLock<Vec<Labels>> = LazyLock::new(|| streams().map(OwnStream::labels).collect());

fn streams() -> impl Iterator<Item = OwnStream> {
    OwnStream::ALL.into_iter().filter(|stream| *stream != OwnStream::Audit)
}

/// Whether the log stream with `labels` is an alert log. A client's stream with the same `job` but different labels is not.
pub fn is_alert_log(labels: LabelsRef<'_>) -> bool {
    STREAMS.iter().any(|stream| stream.bytes() == labels.bytes())
}

/// Returns an alert log line with everything removed that any request could erase. The result is the same before and after any request.
pub fn fully_erased(line: &[u8]) -> Vec<u8> {
    let erased = LineRewrite { removes_quotes: true, values: Values::All }.apply(line);
    let text = erased.map_or_else(|| line.to_vec(), String::into_bytes);
    let Ok(mut fields) = serde_json::from_slice::<serde_json::Value>(&text) else { return text };
    // The order of the fields may depend on the order of the requests.
    fields.sort_all_objects();
    fields.to_string().into_bytes()
}

/// Whether a selector of log streams matches an alert log.
pub(super) fn selects_alert_logs(matchers: &[Matcher]) -> bool {
    STREAMS.iter().any(|stream| matchers.iter().all(|matcher| matcher.matches_labels(stream.as_ref())))
}

/// The changes that one request makes in the alert logs. As a [`Deletion`], it keeps all rows and replaces their bodies.
pub(super) struct AlertLogRewrite {
    request: Arc<RowDeletion>,
    matchers: [Matcher; 1],
    /// Time range of the lines to rewrite: from the first deleted row to the arrival of the request. These lines are written at their own
    /// timestamp, so unlike deleted rows they need not be stored separately from later data.
    range: TimeRange,
    /// Whether quotes are removed, which holds for requests for logs or traces. A quote does not record where
    /// it came from, so any such request may concern it.
    removes_quotes: bool,
    names_own_streams: bool,
}

impl AlertLogRewrite {
    /// Returns the rewrite for a `request` that deletes rows of `signal`, or `None` if the request leaves the alert logs unchanged or
    /// deletes them.
    pub(super) fn of(signal: Signal, request: &Arc<RowDeletion>) -> Result<Option<Self>> {
        let is_needed = match signal {
            Signal::Line => request.spares_alert_logs(),
            Signal::Sample => !request.values().is_empty(),
            Signal::Span => true,
        };
        if !is_needed {
            return Ok(None);
        }
        let jobs: Vec<_> = streams().map(OwnStream::job).collect();
        let start_ns = request.range().start_ns.saturating_sub(CLOCK_DIFFERENCE_MAX_NS);
        let end_ns = request.received_until_ns().saturating_add(CLOCK_DIFFERENCE_MAX_NS);
        Ok(Some(Self {
            request: request.clone(),
            matchers: [Matcher::new(OwnStream::LABEL, MatchOp::Regex, &jobs.join("|"))?],
            range: TimeRange::new(start_ns, end_ns.max(start_ns)),
            removes_quotes: signal.has_events(),
            names_own_streams: signal.has_own_streams() && OwnStream::are_named_by(request.matchers()),
        }))
    }

    /// Whether the request targets the server's own streams. In that case the rewritten lines count as its deleted rows.
    pub(super) fn names_own_streams(&self) -> bool {
        self.names_own_streams
    }

    /// Returns the new body for `row` in the alert log with `labels`, or `None` if it is unchanged.
    fn rewritten(&self, labels: LabelsRef<'_>, row: RowRef<'_>) -> Option<String> {
        if !self.range.contains(row.ts_ns) {
            return None;
        }
        // A line can contain values derived from the deleted rows only while a rule's window can still reach
        // back to these rows.
        let may_be_derived = row.ts_ns < self.request.range().end_ns.saturating_add(RULE_WINDOW_MAX_NS);
        let values = if may_be_derived { Values::Named(self.request.values()) } else { Values::None };
        let text = LineRewrite { removes_quotes: self.removes_quotes, values }.apply(row.body);
        let body = text.as_ref().map_or(row.body, String::as_bytes);
        // If the request selects the alert logs themselves and its query still matches the rewritten line, all values are
        // erased. The query must not find the line again, even if it names no value in it.
        if self.names_own_streams && self.request.chooses_line(labels, RowRef { body, ..row }) {
            return LineRewrite { removes_quotes: true, values: Values::All }.apply(row.body);
        }
        text
    }
}

impl Deletion for AlertLogRewrite {
    fn tenant(&self) -> &Tenant {
        self.request.tenant()
    }

    fn range(&self) -> TimeRange {
        self.range
    }

    fn matchers(&self) -> &[Matcher] {
        &self.matchers
    }

    fn matches(&self, labels: LabelsRef<'_>) -> bool {
        is_alert_log(labels)
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let texts: Vec<_> = rows.rows().map(|row| self.rewritten(labels, row)).collect();
        if texts.iter().all(Option::is_none) {
            return None;
        }
        let mut rewritten = RowColumnsBuilder::default();
        for (row, text) in rows.rows().zip(&texts) {
            rewritten.push(RowRef { body: text.as_ref().map_or(row.body, String::as_bytes), ..row });
        }
        Some(rewritten.build())
    }
}

#[cfg(test)]
mod tests;
