//! Pages through the lines of a time range.

use super::lines::Line;
use super::time::REQUEST_RANGE_NS;
use crate::args::QueryOptions;
use std::collections::HashSet;

/// Server's default for `limits_config.max_entries_limit_per_query`.
const RESPONSE_LINES_MAX: usize = 5000;

/// Requests the lines of a time range page by page.
///
/// A page can end in the middle of lines with the same timestamp. The next page therefore begins at this
/// timestamp again, and lines that were on the last page are skipped.
pub struct Pager {
    /// Time range that is not read yet, in Unix nanoseconds.
    start_ns: i64,
    end_ns: i64,
    /// The whole time range.
    range_ns: (i64, i64),
    is_forward: bool,
    /// Number of lines per request.
    page_lines: usize,
    /// Number of lines until the limit.
    remaining: usize,
    line_count: usize,
    is_finished: bool,
    /// Whether the query sorts its whole result, so that pages cannot be joined. It gets one page.
    is_single_page: bool,
    /// Lines of the last page with the timestamp at which the next one begins.
    overlap: HashSet<Line>,
}

impl Pager {
    /// Pages through the time range from `start_ns` to `end_ns`.
    pub fn new(options: &QueryOptions, start_ns: i64, end_ns: i64) -> Self {
        let remaining = if options.limit == 0 { usize::MAX } else { options.limit };
        Self {
            start_ns,
            end_ns,
            range_ns: (start_ns, end_ns),
            is_forward: options.forward,
            page_lines: options.batch.max(1),
            remaining,
            line_count: 0,
            is_finished: false,
            is_single_page: sorts_result(&options.query),
            overlap: HashSet::new(),
        }
    }

    /// Whether there are no more pages.
    pub fn is_finished(&self) -> bool {
        self.is_finished
    }

    /// Number of lines so far.
    pub fn line_count(&self) -> usize {
        self.line_count
    }

    /// Parameters of the request for the next page.
    pub fn params(&self, options: &QueryOptions) -> Vec<(&'static str, String)> {
        let direction = if self.is_forward { "forward" } else { "backward" };
        let (start_ns, end_ns) = self.request_range_ns();
        let mut params = vec![
            ("query", options.query.clone()),
            ("start", start_ns.to_string()),
            ("end", end_ns.to_string()),
            ("limit", self.limit().to_string()),
            ("direction", direction.to_owned()),
        ];
        params.extend(options.partial.then(|| ("partial", "true".to_owned())));
        params
    }

    /// Time range of the next page.
    fn request_range_ns(&self) -> (i64, i64) {
        match self.is_forward {
            _ if self.is_single_page => (self.start_ns, self.end_ns),
            true => (self.start_ns, self.end_ns.min(self.start_ns.saturating_add(REQUEST_RANGE_NS))),
            false => (self.start_ns.max(self.end_ns.saturating_sub(REQUEST_RANGE_NS)), self.end_ns),
        }
    }

    /// Number of lines to request for the next page.
    fn limit(&self) -> usize {
        if self.is_single_page {
            return self.remaining.min(RESPONSE_LINES_MAX);
        }
        self.page_lines.min(self.remaining.saturating_add(self.overlap.len()))
    }

    /// Adds a page and returns its new lines in order.
    pub fn add_page(&mut self, mut lines: Vec<Line>) -> Vec<Line> {
        if self.is_single_page {
            self.line_count = lines.len();
            self.is_finished = true;
            return lines;
        }
        let is_full = lines.len() >= self.limit();
        lines.sort_by_key(|line| if self.is_forward { line.ts_ns } else { -line.ts_ns });
        let last_ns = lines.last().map(|line| line.ts_ns);
        let overlap = lines.iter().filter(|line| Some(line.ts_ns) == last_ns).cloned().collect();
        if is_full && lines.iter().all(|line| self.overlap.contains(line)) {
            // More lines have this timestamp than fit on a page, so the same page would come again.
            self.page_lines = self.page_lines.saturating_mul(2);
        }
        let mut new: Vec<Line> = lines.into_iter().filter(|line| !self.overlap.contains(line)).collect();
        new.truncate(self.remaining);
        self.remaining -= new.len();
        self.line_count += new.len();
        let requested = self.request_range_ns();
        match last_ns.filter(|_| is_full) {
            Some(last_ns) if self.is_forward => self.start_ns = last_ns,
            // The end of a time range is exclusive.
            Some(last_ns) => self.end_ns = last_ns.saturating_add(1),
            None if self.is_forward => self.start_ns = requested.1,
            None => self.end_ns = requested.0,
        }
        self.is_finished = self.remaining == 0 || self.start_ns >= self.end_ns;
        self.overlap = if is_full { overlap } else { HashSet::new() };
        new
    }

    /// Length of the time range in milliseconds.
    pub fn total_ms(&self) -> u64 {
        self.range_ns.1.abs_diff(self.range_ns.0) / 1_000_000
    }

    /// Length of the time range read so far, in milliseconds.
    pub fn progress_ms(&self) -> u64 {
        let read_ns = if self.is_forward {
            self.start_ns.abs_diff(self.range_ns.0)
        } else {
            self.range_ns.1.abs_diff(self.end_ns)
        };
        read_ns / 1_000_000
    }
}

/// Whether `query` has a stage that works on the whole result, such as a sort. `false` for invalid queries: the
/// server rejects them.
fn sorts_result(query: &str) -> bool {
    match query::logql::parse(query) {
        Ok(query::logql::parse::ast::Expr::Log(log)) => {
            log.stages.iter().any(query::logql::parse::ast::Stage::is_result_stage)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests;
