//! Pages through the lines of a time range.

use super::lines::Line;
use super::row_limit::RowLimit;
use super::time::REQUEST_RANGE_NS;
use crate::args::QueryOptions;
use crate::terminal::count_text;
use anyhow::{Result, bail};
use std::collections::HashSet;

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
    /// Maximum number of lines that the server returns for a request, once it has said so.
    page_lines_max: usize,
    /// Timestamps whose lines filled the largest page, so that some may be missing.
    crowded: Option<CrowdedTimes>,
    /// Number of lines until the limit.
    remaining: usize,
    line_count: usize,
    is_finished: bool,
    /// Lines of the last page with the timestamp at which the next one begins.
    overlap: HashSet<Line>,
}

/// Timestamps with more lines than a page can have.
struct CrowdedTimes {
    first_ns: i64,
    count: u64,
}

impl Pager {
    /// Pages through the time range from `start_ns` to `end_ns`.
    pub fn new(options: &QueryOptions, start_ns: i64, end_ns: i64) -> Self {
        let limit = RowLimit::of_query(options);
        let remaining = if limit.is_all() { usize::MAX } else { limit.count };
        Self {
            start_ns,
            end_ns,
            range_ns: (start_ns, end_ns),
            is_forward: options.forward,
            page_lines: options.batch.max(1),
            page_lines_max: usize::MAX,
            crowded: None,
            remaining,
            line_count: 0,
            is_finished: false,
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
        if self.is_forward {
            (self.start_ns, self.end_ns.min(self.start_ns.saturating_add(REQUEST_RANGE_NS)))
        } else {
            (self.start_ns.max(self.end_ns.saturating_sub(REQUEST_RANGE_NS)), self.end_ns)
        }
    }

    /// Number of lines to request for the next page.
    fn limit(&self) -> usize {
        self.page_lines.min(self.remaining.saturating_add(self.overlap.len()))
    }

    /// Lowers the page size to the server's line `limit` after a failed request. Returns whether the request can be retried.
    pub fn lower_limit(&mut self, limit: Option<usize>) -> bool {
        // The size of the first page is the user's choice.
        let Some(limit) = limit.filter(|limit| self.line_count > 0 && (1..self.limit()).contains(limit))
        else {
            return false;
        };
        (self.page_lines, self.page_lines_max) = (limit, limit);
        true
    }

    /// Fails if lines may be missing because too many have one timestamp.
    pub fn require_complete(&self) -> Result<()> {
        let Some(CrowdedTimes { first_ns, count }) = self.crowded else { return Ok(()) };
        bail!(
            "lines may be missing at {}, first at {}: the server returns at most {} lines with one timestamp; raise its \
             limits_config.max_entries_limit_per_query, or select fewer streams",
            count_text(count, "timestamp"),
            model::time::rfc3339(first_ns),
            self.page_lines_max
        )
    }

    /// Adds a page and returns its new lines in order.
    ///
    /// After a full page, the next request begins at its last timestamp, and after a shorter page at the end
    /// of the requested range. If a full page has nothing new, the page size is doubled. If even the largest
    /// page has only one timestamp, that timestamp is skipped, and `require_complete` reports it.
    pub fn add_page(&mut self, mut lines: Vec<Line>) -> Vec<Line> {
        let is_full = lines.len() >= self.limit();
        lines.sort_by_key(|line| if self.is_forward { line.ts_ns } else { -line.ts_ns });
        let last_ns = lines.last().map(|line| line.ts_ns);
        let overlap = lines.iter().filter(|line| Some(line.ts_ns) == last_ns).cloned().collect();
        // If more lines have this timestamp than fit on a page, the same page comes again.
        let is_stuck = is_full && lines.iter().all(|line| self.overlap.contains(line));
        let is_crowded =
            lines.len() >= self.page_lines_max && lines.first().map(|line| line.ts_ns) == last_ns;
        if is_stuck {
            self.page_lines = self.page_lines.saturating_mul(2).min(self.page_lines_max);
        }
        let mut new: Vec<Line> = lines.into_iter().filter(|line| !self.overlap.contains(line)).collect();
        new.truncate(self.remaining);
        self.remaining -= new.len();
        self.line_count += new.len();
        let requested = self.request_range_ns();
        match last_ns.filter(|_| is_full) {
            Some(last_ns) if is_crowded && self.remaining > 0 => self.skip_crowded(last_ns),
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

    /// Skips past `ts_ns`, because no request can fetch the remaining lines with that timestamp.
    fn skip_crowded(&mut self, ts_ns: i64) {
        self.crowded.get_or_insert(CrowdedTimes { first_ns: ts_ns, count: 0 }).count += 1;
        if self.is_forward {
            self.start_ns = ts_ns.saturating_add(1);
        } else {
            self.end_ns = ts_ns;
        }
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

#[cfg(test)]
mod tests;
