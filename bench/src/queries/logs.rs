//! Queries of logs with their correct results.

use crate::corpus::{Corpus, Line};
use model::Labels;
use serde_json::Value;

pub struct Query {
    pub name: &'static str,
    pub text: String,
    pub kind: QueryKind,
    /// Number of lines in the result, or the sum of its numbers. `None` when it is not checked.
    pub expected: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum QueryKind {
    /// The newest 100 lines.
    Lines,
    /// An instant query at the end of the time range.
    Instant,
    /// A range query with this step in seconds.
    Range(u32),
}

/// Selector for all streams.
pub const ALL_STREAMS: &str = "{kind=~\".+\"}";
/// Most lines of an answer.
pub const LIMIT: u64 = 100;
/// Regular expression that ignores case.
const IGNORE_CASE: &str = "(?i)TIME.?OUT|refuseD";
/// Regular expression without literals.
pub const DIGITS: &str = "[0-9]{5}[a-f][0-9]{3}";

/// Queries that match few lines or none. They are measured with warm and with cold caches.
pub fn needle_queries(corpus: &Corpus) -> Vec<Query> {
    let needles = &corpus.needles;
    let of = |name, needle: &str| Query {
        name,
        text: format!("{ALL_STREAMS} |= \"{needle}\""),
        kind: QueryKind::Lines,
        expected: Some(count_containing(corpus, needle).min(LIMIT)),
    };
    let mut all = vec![
        of("rare token", &needles.rare),
        of("request id", &needles.request),
        of("phrase", &needles.phrase),
        of("trace id", &needles.trace),
        of("absent word", "nosuchwordanywhere"),
    ];
    if let Some(trace) = &needles.metadata {
        all.push(Query {
            name: "trace id in metadata",
            text: format!("{ALL_STREAMS} | trace_id=\"{trace}\""),
            kind: QueryKind::Lines,
            expected: Some(1),
        });
    }
    all
}

/// Queries that read many lines.
pub fn scan_queries(corpus: &Corpus) -> Vec<Query> {
    let common = &corpus.needles.common;
    let count = |name, condition: String, expected: u64| Query {
        name,
        text: format!("sum(count_over_time({ALL_STREAMS} {condition} [25h]))"),
        kind: QueryKind::Instant,
        expected: Some(expected),
    };
    let matching = |expression: &str| {
        let regex = regex::bytes::Regex::new(expression).expect("a literal");
        count_lines(corpus, |_, line| regex.is_match(line.text))
    };
    // The windows do not overlap, so each line is counted once.
    let over = |name, text: String, step_seconds| Query {
        name,
        text,
        kind: QueryKind::Range(step_seconds),
        expected: Some(corpus.line_count() as u64),
    };
    let mut all = vec![
        newest_lines_query(corpus),
        count("common phrase, count", format!("|= \"{common}\""), count_containing(corpus, common)),
        count("case-insensitive regex, count", format!("|~ \"{IGNORE_CASE}\""), matching(IGNORE_CASE)),
        count("literal-free regex, count", format!("|~ \"{DIGITS}\""), matching(DIGITS)),
        over("count by app per hour", format!("sum by (app) (count_over_time({ALL_STREAMS} [1h]))"), 3600),
        over(
            "volume by level per 15 min",
            format!("sum by (detected_level) (count_over_time({ALL_STREAMS} [15m]))"),
            900,
        ),
    ];
    let has = |kind| corpus.streams.iter().any(|stream| stream.labels.get("kind") == Some(kind));
    if has("json") && has("logfmt") {
        all.extend(field_queries());
    }
    all
}

fn field_queries() -> Vec<Query> {
    let instant =
        |name, text: &str| Query { name, text: text.to_owned(), kind: QueryKind::Instant, expected: None };
    vec![
        instant(
            "json field filter, count of an app",
            "sum(count_over_time({app=\"json-1\"} | json | status >= 500 [25h]))",
        ),
        instant(
            "logfmt duration filter, count of an app",
            "sum(count_over_time({app=\"logfmt-2\"} | logfmt | duration > 1s [25h]))",
        ),
        instant(
            "json field filter, count of all",
            "sum(count_over_time({kind=\"json\"} | json | status >= 500 [25h]))",
        ),
        instant(
            "p99 of a json field by app",
            "quantile_over_time(0.99, {kind=\"json\"} | json | unwrap latency_ms [25h]) by (app)",
        ),
        instant(
            "topk of a json path",
            "topk(5, sum by (http_path) (count_over_time({kind=\"json\"} | json [25h])))",
        ),
        instant(
            "count by a field of a pattern",
            "sum by (status) (count_over_time({kind=\"nginx\"} | pattern `<ip> - - [<_>] \"<method> <path> <_>\" <status> <size> <_>` [25h]))",
        ),
        instant(
            "count by a field of parse",
            "sum by (status) (count_over_time({kind=\"nginx\"} | parse [25h]))",
        ),
        Query {
            name: "newest 100 lines with a json field",
            text: "{app=\"json-1\"} | json | status = 502".to_owned(),
            kind: QueryKind::Lines,
            expected: None,
        },
        Query {
            name: "newest 100 lines with a rare json field",
            text: "{kind=\"json\"} | json | latency_ms > 1995".to_owned(),
            kind: QueryKind::Lines,
            expected: None,
        },
    ]
}

fn newest_lines_query(corpus: &Corpus) -> Query {
    let app = corpus.streams.first().and_then(|s| s.labels.get("app")).unwrap_or_default();
    let lines = count_lines(corpus, |labels, _| labels.get("app") == Some(app));
    Query {
        name: "newest 100 lines of an app",
        text: format!("{{app=\"{app}\"}}"),
        kind: QueryKind::Lines,
        expected: Some(lines.min(LIMIT)),
    }
}

pub fn count_lines(corpus: &Corpus, matches: impl Fn(&Labels, Line<'_>) -> bool) -> u64 {
    corpus.lines().filter(|(labels, line)| matches(labels, *line)).count() as u64
}

pub fn count_containing(corpus: &Corpus, needle: &str) -> u64 {
    let finder = memchr::memmem::Finder::new(needle);
    count_lines(corpus, |_, line| finder.find(line.text).is_some())
}

/// Path and parameters of a query. Range queries begin at a multiple of the step, as those of dashboards.
pub fn request(query: &Query, range_ns: (i64, i64)) -> (&'static str, Vec<(&'static str, String)>) {
    // The end of a time range is exclusive.
    let start_ns = range_ns.0;
    let end_ns = range_ns.1 + 1_000_000;
    let mut params = vec![("query", query.text.clone()), ("limit", "100".to_owned())];
    let mut range = |start_ns: i64, end_ns: i64| {
        params.extend([("start", start_ns.to_string()), ("end", end_ns.to_string())]);
    };
    let path = match query.kind {
        QueryKind::Instant => {
            params.push(("time", end_ns.to_string()));
            "query"
        }
        QueryKind::Lines => {
            range(start_ns, end_ns);
            "query_range"
        }
        QueryKind::Range(step_seconds) => {
            let step_ns = i64::from(step_seconds) * 1_000_000_000;
            let after = |ns: i64| ns.div_euclid(step_ns) * step_ns + step_ns;
            range(after(start_ns), after(end_ns));
            params.push(("step", step_seconds.to_string()));
            "query_range"
        }
    };
    (path, params)
}

/// Description of a result, and its number of lines or the sum of its numbers.
pub fn describe(result: &Value) -> (String, f64) {
    let rows = result.as_array().map(Vec::as_slice).unwrap_or_default();
    let values = |row: &Value| row["values"].as_array().cloned().unwrap_or_default();
    if rows.first().is_some_and(|row| row.get("stream").is_some()) {
        let lines: usize = rows.iter().map(|row| values(row).len()).sum();
        return (format!("{lines} lines"), lines as f64);
    }
    let number = |point: &Value| point[1].as_str().and_then(|text| text.parse::<f64>().ok()).unwrap_or(0.0);
    let numbers = rows.iter().flat_map(|row| match row.get("value") {
        Some(point) => vec![number(point)],
        None => values(row).iter().map(number).collect(),
    });
    let numbers: Vec<f64> = numbers.collect();
    let first = numbers.first().map_or("none".to_owned(), f64::to_string);
    (format!("{} series, first number {first}", rows.len()), numbers.iter().sum())
}
