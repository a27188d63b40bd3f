//! A day of generated logs beside VictoriaLogs.

use crate::contest::{Contest, DataSet};
use crate::ingest::SENDERS;
use crate::report::Table;
use crate::timing::{Cache, check};
use crate::{Run, drilldown};
use anyhow::{Context as _, Result};
use bench::corpus::{self, Corpus};
use bench::queries::logs::{self, ALL_STREAMS, LIMIT, Query, QueryKind, count_containing, count_lines};
use bench::server::{Kind, Server};
use bytes::Bytes;
use model::Signal;
use serde_json::Value;
use std::cell::LazyCell;

const MIXED: DataSet = DataSet::main("logs", Table::Logs, Kind::VictoriaLogs);
const BYTES: usize = 1_000_000_000;
const STREAMS: usize = 1_075;
const NESTED: DataSet = DataSet { folder: "logs-nested", prefix: "nested JSON: ", ..MIXED };
const NESTED_BYTES: usize = 200_000_000;
const NESTED_STREAMS: usize = 200;
/// Queries that filter by a status and a latency.
const FIELD_QUERIES: [(&str, QueryKind); 2] =
    [("count by two JSON fields", QueryKind::Instant), ("newest 100 by two JSON fields", QueryKind::Lines)];

pub async fn measure(run: &Run) -> Result<()> {
    let corpus = corpus::generate_with(run.scaled(BYTES), STREAMS, run.end_ns, bench::line::generate_long);
    let mut contest = Contest::start(run, MIXED, &title(&corpus)).await?;
    let bodies = LazyCell::new(|| bodies(&corpus));
    contest.ingest(Signal::Line, SENDERS, move |_| bodies.to_vec()).await?;
    let failures = SlowFailures::in_lines(&corpus, "status")?;
    let filters = filters(&corpus)?;
    for cache in Cache::BOTH {
        failures.measure(&mut contest, cache).await?;
        for (name, kind, filter) in &filters {
            contest
                .measure(name, cache, async |server, _| filter.ask(server, *kind, corpus.range_ns).await)
                .await?;
        }
        if cache == Cache::Warm {
            contest.report_peak_memory()?;
        }
    }
    contest.summarize("queries");
    drilldown::measure_logs(&contest, &corpus).await?;
    contest.finish().await
}

pub async fn measure_nested(run: &Run) -> Result<()> {
    let corpus = corpus::generate_nested(run.scaled(NESTED_BYTES), NESTED_STREAMS, run.end_ns);
    let mut contest = Contest::start(run, NESTED, &title(&corpus)).await?;
    let bodies = LazyCell::new(|| bodies(&corpus));
    contest.fill(Signal::Line, SENDERS, move |_| bodies.to_vec()).await?;
    let failures = SlowFailures::in_lines(&corpus, "http.status")?;
    for cache in Cache::BOTH {
        failures.measure(&mut contest, cache).await?;
    }
    contest.finish().await
}

fn title(corpus: &Corpus) -> String {
    let lines = corpus.line_count();
    let megabytes = corpus.raw_bytes() / 1_000_000;
    format!("{lines} lines of {megabytes} MB in {} streams over 24 hours", corpus.streams.len())
}

pub fn bodies(corpus: &Corpus) -> Vec<Bytes> {
    bench::pushes::bodies(corpus).map(Bytes::from).collect()
}

/// Counts all lines that the server has in `range_ns`.
pub async fn count_all(server: &Server, range_ns: (i64, i64)) -> Result<usize> {
    match server.kind() {
        Kind::Trefoil => ask_logql(server, ALL_STREAMS, QueryKind::Instant, range_ns).await,
        _ => ask_logsql(server, "*", QueryKind::Instant, range_ns).await,
    }
}

/// The JSON lines with a status of at least 500, which the [`FIELD_QUERIES`] filter by their latency.
struct SlowFailures {
    /// Path of the status, with dots.
    status: &'static str,
    /// Their latencies in ascending order.
    latencies: Vec<f64>,
    range_ns: (i64, i64),
}

impl SlowFailures {
    fn in_lines(corpus: &Corpus, status: &'static str) -> Result<Self> {
        let pointer = format!("/{}", status.replace('.', "/"));
        let mut latencies = Vec::new();
        for (_, line) in corpus.lines().filter(|(labels, _)| labels.get("kind") == Some("json")) {
            let fields: Value = serde_json::from_slice(line.text)?;
            let has_failed = fields.pointer(&pointer).and_then(Value::as_u64) >= Some(500);
            latencies.extend(fields["latency_ms"].as_f64().filter(|_| has_failed));
        }
        latencies.sort_unstable_by(f64::total_cmp);
        Ok(Self { status, latencies, range_ns: corpus.range_ns })
    }

    async fn measure(&self, contest: &mut Contest<'_>, cache: Cache) -> Result<()> {
        for (name, kind) in FIELD_QUERIES {
            // Each round has a threshold of its own, so that no cache knows the answer.
            let ask = async |server: &Server, round: usize| {
                self.slower_than(800 + round as u64).ask(server, kind, self.range_ns).await
            };
            contest.measure(name, cache, ask).await?;
        }
        Ok(())
    }

    fn slower_than(&self, ms: u64) -> Filter {
        let path = self.status;
        let label = self.status.replace('.', "_");
        Filter {
            logql: format!(r#"{{kind="json"}} | json | {label} >= 500 | latency_ms > {ms}"#),
            logsql: format!(r#"{{kind="json"}} {path}:>=500 latency_ms:>{ms}"#),
            matches: (self.latencies.len() - self.latencies.partition_point(|latency| *latency <= ms as f64))
                as u64,
        }
    }
}

/// The same selection of lines in both languages.
struct Filter {
    logql: String,
    logsql: String,
    matches: u64,
}

impl Filter {
    async fn ask(&self, server: &Server, kind: QueryKind, range_ns: (i64, i64)) -> Result<()> {
        let found = match server.kind() {
            Kind::Trefoil => ask_logql(server, &self.logql, kind, range_ns).await?,
            _ => ask_logsql(server, &self.logsql, kind, range_ns).await?,
        };
        check(found, expected(kind, self.matches))
    }
}

/// Number of lines in a correct answer, or the sum of its counts.
pub fn expected(kind: QueryKind, matches: u64) -> usize {
    (if kind == QueryKind::Lines { matches.min(LIMIT) } else { matches }) as usize
}

/// Queries the newest lines of `filter`, their count, or their volume by app. Returns the number of lines.
pub async fn ask_logql(
    server: &Server,
    filter: &str,
    kind: QueryKind,
    (start_ns, end_ns): (i64, i64),
) -> Result<usize> {
    let hours = (end_ns - start_ns) / base::unit::HOUR_NS + 1;
    let text = match kind {
        QueryKind::Lines => filter.to_owned(),
        QueryKind::Instant => format!("sum(count_over_time({filter} [{hours}h]))"),
        QueryKind::Range(step) => format!("sum by (app) (count_over_time({filter} [{step}s]))"),
    };
    // A window excludes its start.
    let (path, parameters) =
        logs::request(&Query { name: "", text, kind, expected: None }, (start_ns - 1, end_ns));
    let answer: Value =
        serde_json::from_str(&server.get(&format!("loki/api/v1/{path}"), &parameters).await?)?;
    Ok(logs::describe(&answer["data"]["result"]).1 as usize)
}

async fn ask_logsql(
    server: &Server,
    filter: &str,
    kind: QueryKind,
    (start_ns, end_ns): (i64, i64),
) -> Result<usize> {
    let mut parameters = vec![("start", start_ns.to_string()), ("end", end_ns.to_string())];
    match kind {
        QueryKind::Lines => parameters.extend([("query", filter.to_owned()), ("limit", LIMIT.to_string())]),
        QueryKind::Instant => parameters.push(("query", format!("{filter} | stats count() lines"))),
        QueryKind::Range(step) => {
            parameters.push(("query", format!("{filter} | stats by (_time:{step}s, app) count() lines")));
        }
    }
    let answer = server.get("select/logsql/query", &parameters).await?;
    let lines = |row: &str| -> Result<usize> {
        let row: Value = serde_json::from_str(row)?;
        Ok(row["lines"].as_str().map_or(Ok(1), str::parse)?)
    };
    answer.lines().map(lines).sum()
}

fn filters(corpus: &Corpus) -> Result<Vec<(&'static str, QueryKind, Filter)>> {
    let filter =
        |logql: &str, logsql: &str, matches| Filter { logql: logql.into(), logsql: logsql.into(), matches };
    let text = |text: &str| {
        filter(&format!("{ALL_STREAMS} |= {text:?}"), &format!("{text:?}"), count_containing(corpus, text))
    };
    let needles = &corpus.needles;
    let app = r#"{app="nginx-0"}"#;
    let id = needles.metadata.as_ref().context("the lines have no metadata")?;
    let of_trace = filter(&format!("{ALL_STREAMS} | trace_id={id:?}"), &format!("trace_id:={id:?}"), 1);
    let of_app = filter(app, app, count_lines(corpus, |labels, _| labels.get("app") == Some("nginx-0")));
    Ok(vec![
        ("a trace id in metadata", QueryKind::Lines, of_trace),
        ("a rare phrase", QueryKind::Lines, text(&needles.phrase)),
        ("volume of a text filter", QueryKind::Range(900), text(&needles.common)),
        ("a request id in the text", QueryKind::Lines, text(&needles.request)),
        ("newest 100 of an app", QueryKind::Lines, of_app),
        ("volume of all lines", QueryKind::Range(900), filter(ALL_STREAMS, "*", corpus.line_count() as u64)),
    ])
}
