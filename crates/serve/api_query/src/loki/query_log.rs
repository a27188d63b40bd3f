//! The query log: for each LogQL query one line in the log of the process, and metrics, both with the names that Loki uses.
//! Also the statistics in responses.

use crate::QueryRequest;
use api_common::context::Context;
use api_common::error::status_of;
use base::ErrorKind;
use base::metrics::{Metric, SECONDS_BUCKETS};
use base::unit::go_duration_text;
use http::{HeaderMap, StatusCode, header};
use model::{QueryResult, TimeRange};
use query::logql::parse::ast::{Expr, Stage};
use query::logql::run::QueryOutcome;
use query::shared::engine::QueryStats;
use std::time::{Duration, Instant};
use wire::response::stats::{Chunk, Index, Ingester, Querier, Stats, Store, Summary};

static LATENCY: Metric = Metric::histogram(
    "loki_logql_querystats_latency_seconds",
    "Duration of queries.",
    &["status_code", "type", "range"],
    SECONDS_BUCKETS,
);

static BYTES_PER_SECOND: Metric = Metric::histogram(
    "loki_logql_querystats_bytes_processed_per_seconds",
    "Bytes that queries processed per second.",
    &["status_code", "type", "range"],
    &[5e7, 1e8, 2e8, 4e8, 6e8, 8e8, 1e9, 2e9, 3e9, 4e9, 5e9, 6e9, 1e10, 1.5e10, 2e10],
);

static DUPLICATES: Metric =
    Metric::counter("loki_logql_querystats_duplicates_total", "Duplicate lines that queries removed.", &[]);

/// Duration from which a query has `latency=slow` in the log.
const SLOW: Duration = Duration::from_secs(10);

/// Parameters of a query that are logged.
#[derive(Clone, Debug)]
pub struct LoggedQuery {
    /// Text in LogQL.
    pub query: String,
    /// `range` or `instant`.
    pub range_type: &'static str,
    /// Range of the query. Start and end of an instant query are equal.
    pub range: TimeRange,
    /// Step in nanoseconds; 0 for an instant query.
    pub step_ns: i64,
    /// Maximum number of lines in the result.
    pub limit: usize,
}

/// The query log entry of a running query, written on drop. If [`QueryLogRecord::finish`] was not called, the query counts as cancelled:
/// its client disconnected, or it timed out.
pub struct QueryLogRecord {
    context: Context,
    query: LoggedQuery,
    tenants: String,
    user_agent: String,
    tags: String,
    now_ns: i64,
    queue_time: Duration,
    started: Instant,
    status: StatusCode,
    stats: QueryStats,
    returned_lines: usize,
}

impl QueryLogRecord {
    /// Starts the record of `query`.
    pub fn start(request: &QueryRequest, query: LoggedQuery) -> Self {
        Self {
            context: request.context.clone(),
            query,
            tenants: request.tenants.to_string(),
            user_agent: header_text(&request.headers, header::USER_AGENT.as_str()),
            tags: sanitized_tags(&header_text(&request.headers, super::QUERY_TAGS_HEADER)),
            now_ns: request.now_ns,
            queue_time: request.resources.queue_time,
            started: Instant::now(),
            status: status_of(ErrorKind::Cancelled),
            stats: QueryStats::default(),
            returned_lines: 0,
        }
    }

    /// Adds the result of the query and writes the record. Returns the result.
    ///
    /// # Errors
    /// The error in `result`.
    pub fn finish(mut self, result: base::Result<QueryOutcome>) -> base::Result<QueryOutcome> {
        match result {
            Ok(outcome) => {
                self.status = StatusCode::OK;
                self.stats = outcome.stats.clone();
                if let QueryResult::Streams(streams) = &outcome.answer {
                    self.returned_lines = streams.iter().map(|stream| stream.lines.len()).sum();
                }
                Ok(outcome)
            }
            Err(error) => {
                self.status = status_of(error.kind());
                Err(error)
            }
        }
    }

    fn count(&self, elapsed: Duration, query_type: &str) {
        let registry = self.context.registry();
        let labels = [self.status.as_str(), query_type, self.query.range_type];
        registry.histogram(&LATENCY, &labels).observe(elapsed.as_secs_f64());
        let rate = per_second(self.stats.bytes_processed(), elapsed);
        registry.histogram(&BYTES_PER_SECOND, &labels).observe(rate as f64);
        registry.counter(&DUPLICATES, &[]).add(self.stats.scan.duplicates as f64);
    }

    fn log(&self, elapsed: Duration, query_type: &str) {
        let query = &self.query;
        let stats = &self.stats;
        let before_now = |ts_ns: i64| go_duration_text(self.now_ns.saturating_sub(ts_ns));
        tracing::info!(
            target: "metrics.go", // Becomes `caller=metrics.go`, by which dashboards find the line.
            component = "querier",
            org_id = self.tenants,
            latency = if elapsed > SLOW { "slow" } else { "fast" },
            user_agent = self.user_agent,
            query = query.query,
            query_hash = base::fnv32::fnv1(query.query.bytes()),
            query_type,
            range_type = query.range_type,
            length = go_duration_text(query.range.length_ns()),
            start_delta = before_now(query.range.start_ns),
            end_delta = before_now(query.range.end_ns),
            step = go_duration_text(query.step_ns),
            duration = go_text(elapsed),
            status = self.status.as_u16(),
            limit = query.limit,
            returned_lines = self.returned_lines,
            throughput = per_second(stats.bytes_processed(), elapsed),
            total_bytes = stats.bytes_processed(),
            total_bytes_structured_metadata = stats.scan.metadata_bytes,
            lines_per_second = per_second(stats.lines_processed(), elapsed),
            total_lines = stats.lines_processed(),
            post_filter_lines = stats.lines_passed,
            total_entries = stats.entries_returned,
            queue_time = go_text(self.queue_time),
            compute_seconds = stats.compute_seconds,
            peak_memory_bytes = stats.peak_memory_bytes,
            pages_read = stats.scan.pages_read,
            pages_skipped = stats.scan.pages_skipped,
            fetched_bytes = stats.scan.fetched_bytes,
            bucket_requests = stats.scan.bucket_requests,
            bucket_rounds = stats.scan.bucket_rounds,
            tags = self.tags,
            "query"
        );
    }
}

impl Drop for QueryLogRecord {
    fn drop(&mut self) {
        let elapsed = self.started.elapsed();
        let query_type = query_type(&self.query.query);
        self.count(elapsed, query_type);
        self.log(elapsed, query_type);
    }
}

fn header_text(headers: &HeaderMap, name: &str) -> String {
    headers.get(name).map_or_else(String::new, |value| String::from_utf8_lossy(value.as_bytes()).into_owned())
}

/// Replaces all characters that could end a field of the log line.
fn sanitized_tags(tags: &str) -> String {
    let allowed = |c: char| c.is_ascii_alphanumeric() || "-=.@, ".contains(c);
    tags.chars().map(|c| if allowed(c) { c } else { '_' }).collect()
}

/// Value of `query_type` in Loki's log. A log query without filters is `limited`, because it reads no more
/// lines than it returns.
fn query_type(query: &str) -> &'static str {
    match query::logql::parse(query) {
        Ok(Expr::Metric(_) | Expr::Table(_)) => "metric",
        Ok(Expr::Log(log)) if log.stages.iter().any(is_filter) => "filter",
        Ok(Expr::Log(_)) => "limited",
        Err(_) => "invalid",
    }
}

fn is_filter(stage: &Stage) -> bool {
    matches!(stage, Stage::LineFilter(_) | Stage::LabelFilter(_) | Stage::Search(_))
}

fn go_text(duration: Duration) -> String {
    go_duration_text(i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX))
}

fn per_second(count: u64, elapsed: Duration) -> u64 {
    (count as f64 / elapsed.as_secs_f64().max(1e-9)) as u64
}

/// Converts statistics to Loki's response format. Data in heads is reported under `ingester`, and data in blocks under `store`.
pub fn response_stats(stats: &QueryStats, queue_time: Duration) -> Stats {
    let scan = &stats.scan;
    let elapsed = Duration::from_secs_f64(stats.exec_seconds.max(0.0));
    let heads = Chunk { head_bytes: scan.head_bytes, head_lines: scan.head_rows, ..Chunk::default() };
    let blocks = Chunk {
        decompressed_bytes: scan.block_bytes,
        decompressed_lines: scan.block_rows,
        compressed_bytes: scan.compressed_bytes,
        duplicates: scan.duplicates,
        post_filter_lines: stats.lines_passed,
        decompressed_metadata_bytes: scan.metadata_bytes,
        ..Chunk::default()
    };
    Stats {
        summary: Summary {
            bytes_per_second: per_second(stats.bytes_processed(), elapsed),
            lines_per_second: per_second(stats.lines_processed(), elapsed),
            total_bytes: stats.bytes_processed(),
            total_lines: stats.lines_processed(),
            exec_seconds: stats.exec_seconds,
            queue_seconds: queue_time.as_secs_f64(),
            subqueries: 0,
            entries_returned: stats.entries_returned,
            splits: stats.selections,
            shards: 0,
            post_filter_lines: stats.lines_passed,
            metadata_bytes: scan.metadata_bytes,
        },
        querier: Querier {
            store: Store {
                chunks_ref: scan.pages_considered,
                chunks_downloaded: scan.pages_read,
                bucket_requests: scan.bucket_requests,
                bucket_rounds: scan.bucket_rounds,
                chunk: blocks,
                ..Store::default()
            },
            exec_seconds: stats.compute_seconds,
        },
        ingester: Ingester {
            reached: 1,
            batches: stats.runs,
            lines_sent: scan.rows_passed,
            store: Store { chunk: heads, ..Store::default() },
            ..Ingester::default()
        },
        index: Index {
            total_chunks: scan.pages_considered,
            post_filter_chunks: scan.pages_considered.saturating_sub(scan.pages_skipped),
            used_filters: scan.pages_skipped > 0,
            ..Index::default()
        },
        ..Stats::default()
    }
}

#[cfg(test)]
mod tests;
