//! Real logs and spans beside ClickHouse and Zstandard. They keep their times, so their blocks count as old.

use crate::contest::{Contest, DataSet};
use crate::figures::Figures;
use crate::nezha::{self, Line, Span, service};
use crate::report::Table;
use crate::timing::{Cache, check};
use crate::{Run, logs, traces};
use anyhow::{Result, ensure};
use base::unit::SECOND_NS;
use bench::queries::length;
use bench::queries::logs::{LIMIT, QueryKind};
use bench::queries::traces::{SEARCH_LIMIT, trace_size};
use bench::server::{Kind, Server};
use bytes::Bytes;
use model::span::Origin;
use model::trace::ScopeSpans;
use model::{Labels, RowRef, Signal};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::Command;

const PUSH_ROWS: usize = 2_000;
/// ClickHouse writes a part for each statement, and so needs larger batches.
const INSERT_ROWS: usize = 50_000;
const LOG_TABLE: &str = "CREATE TABLE bench (
    time Int64 CODEC(Delta, ZSTD(1)), app LowCardinality(String) CODEC(ZSTD(1)), pod LowCardinality(String) CODEC(ZSTD(1)),
    node LowCardinality(String) CODEC(ZSTD(1)), trace_id String CODEC(ZSTD(1)), span_id String CODEC(ZSTD(1)), body String CODEC(ZSTD(1)),
    INDEX traces trace_id TYPE bloom_filter(0.001) GRANULARITY 1, INDEX words body TYPE tokenbf_v1(32768, 3, 0) GRANULARITY 1
) ENGINE = MergeTree ORDER BY (app, time)";
const SPAN_TABLE: &str = "CREATE TABLE bench (
    time Int64 CODEC(Delta, ZSTD(1)), duration Int64 CODEC(ZSTD(1)), service LowCardinality(String) CODEC(ZSTD(1)),
    pod LowCardinality(String) CODEC(ZSTD(1)), name LowCardinality(String) CODEC(ZSTD(1)),
    trace_id String CODEC(ZSTD(1)), span_id UInt64 CODEC(ZSTD(1)), parent_id UInt64 CODEC(ZSTD(1)),
    INDEX traces trace_id TYPE bloom_filter(0.001) GRANULARITY 1, INDEX durations duration TYPE minmax GRANULARITY 1
) ENGINE = MergeTree ORDER BY (service, time)";

const LOGS: DataSet = DataSet::main("real-logs", Table::RealLogs, Kind::ClickHouse);
const TRACES: DataSet = DataSet::main("real-traces", Table::RealTraces, Kind::ClickHouse);

pub async fn measure_logs(run: &Run) -> Result<()> {
    let Some(lines) = nezha::lines(run)? else { return Ok(()) };
    let bytes: usize = lines.iter().map(|line| line.text.len()).sum();
    let title = format!("{} lines of {} MB", lines.len(), bytes / 1_000_000);
    let mut contest = Contest::start(run, LOGS, &title).await?;
    let bodies = |kind| match kind {
        Kind::Trefoil => lines.chunks(PUSH_ROWS).map(line_push).collect(),
        _ => statements(LOG_TABLE, &lines, |Line { ts_ns, pod, node, trace_id, span_id, text }| {
            json!([ts_ns, service(pod), pod, node, trace_id, span_id, text])
        }),
    };
    contest.ingest(Signal::Line, 1, bodies).await?;
    compare_with_zstd(
        run,
        "stored, beside zstd -19 --long",
        &lines,
        contest.servers[0].stored_bytes().await?,
    )?;
    let queries = log_queries(&lines);
    for query in &queries {
        contest.warm_and_cold(query.name, async |server: &Server, _| query.ask(server).await).await?;
    }
    contest.finish().await?;
    measure_dense_logs(run, &lines, &queries).await
}

/// Lets a copy of Trefoil's blocks get the dense encoding, and compares them with the original.
async fn measure_dense_logs(run: &Run, lines: &[Line], queries: &[LogQuery]) -> Result<()> {
    const ROWS: [&str; 3] = ["dense: rewriting", "dense: stored", "dense: stored, beside zstd -19 --long"];
    let name = |query: &LogQuery| format!("dense: {}", query.name);
    let query_rows =
        queries.iter().flat_map(|query| ["warm", "cold"].map(|state| format!("{}, {state}", name(query))));
    if !query_rows.chain(ROWS.map(str::to_owned)).any(|row| run.report.wants(&row)) {
        return Ok(());
    }
    let setting = ("compactor.dense_encoding_after", "1ms");
    let title =
        "Rows that begin with *dense* compare old blocks with the same blocks before their dense encoding";
    let mut contest = Contest::start_copy(run, LOGS, title, setting).await?;
    let dense = &contest.servers[0];
    let before = contest.servers[0].usage()?;
    dense.merge().await?;
    let text_gb = lines.iter().map(|line| line.text.len()).sum::<usize>() as f64 / 1e9;
    contest.row(ROWS[0], "s CPU/GB", Figures::new(dense.usage()?.cpu_since(&before) / text_gb, None), "");
    let stored = [dense.stored_bytes().await?, contest.servers[1].stored_bytes().await?];
    contest.row(ROWS[1], "MB", contest.figures(&stored, |bytes| *bytes as f64 / 1e6), "");
    compare_with_zstd(run, ROWS[2], lines, stored[0])?;
    // The rewrite has left memory and threads behind that the other server lacks.
    contest.servers[0].stop().await?;
    contest.servers[0].start_again().await?;
    for query in queries {
        contest.warm_and_cold(&name(query), async |server: &Server, _| query.ask(server).await).await?;
    }
    contest.finish().await
}

/// A query over all real logs.
struct LogQuery {
    name: &'static str,
    kind: QueryKind,
    logql: String,
    /// The same condition in SQL.
    condition: String,
    /// Number of lines that match.
    matches: u64,
    range_ns: (i64, i64),
}

impl LogQuery {
    async fn ask(&self, server: &Server) -> Result<()> {
        let Self { kind, logql, condition, .. } = self;
        let found = match (server.kind(), kind) {
            (Kind::Trefoil, _) => logs::ask_logql(server, logql, *kind, self.range_ns).await?,
            (_, QueryKind::Lines) => {
                count_rows(server, "*", &format!("{condition} ORDER BY time DESC LIMIT {LIMIT}")).await?
            }
            _ => hourly_volume(server, condition, "app").await?,
        };
        check(found, logs::expected(*kind, self.matches))
    }
}

fn log_queries(lines: &[Line]) -> Vec<LogQuery> {
    let range_ns = (lines[0].ts_ns, lines[lines.len() - 1].ts_ns);
    let middle = &lines[lines.len() / 2];
    let all = r#"{app=~".+"}"#;
    let id = &middle.trace_id;
    let app = service(&middle.pod);
    let count = |matches: &dyn Fn(&Line) -> bool| lines.iter().filter(|line| matches(line)).count() as u64;
    let text = |text: &str| {
        (
            format!("{all} |= {text:?}"),
            format!("body LIKE '%{text}%'"),
            count(&|line| line.text.contains(text)),
        )
    };
    let of_trace = (
        format!("{all} | trace_id={id:?}"),
        format!("trace_id = '{id}'"),
        count(&|line| line.trace_id == *id),
    );
    let of_app =
        (format!("{{app={app:?}}}"), format!("app = '{app}'"), count(&|line| service(&line.pod) == app));
    let queries = [
        ("a trace id in metadata", QueryKind::Lines, of_trace),
        ("a trace id in the text", QueryKind::Lines, text(id)),
        ("newest 100 of an app", QueryKind::Lines, of_app),
        ("newest 100 exceptions", QueryKind::Lines, text("Exception")),
        ("volume of a text filter", QueryKind::Range(3600), text(" WARN ")),
        ("volume of a frequent word", QueryKind::Range(3600), text("Success")),
        ("volume of all lines", QueryKind::Range(3600), (all.into(), "true".into(), lines.len() as u64)),
    ];
    let query = |(name, kind, (logql, condition, matches))| LogQuery {
        name,
        kind,
        logql,
        condition,
        matches,
        range_ns,
    };
    queries.map(query).into()
}

pub async fn measure_traces(run: &Run) -> Result<()> {
    let Some(spans) = nezha::spans(run)? else { return Ok(()) };
    let by_trace: Vec<_> = group(&spans, |span| span.trace_id).into_iter().collect();
    let title = format!("{} spans in {} traces", spans.len(), by_trace.len());
    let mut contest = Contest::start(run, TRACES, &title).await?;
    let bodies = |kind| match kind {
        Kind::Trefoil => spans.chunks(PUSH_ROWS).map(span_push).collect(),
        _ => statements(SPAN_TABLE, &spans, |span| {
            let Span { start_ns, duration_ns, pod, trace_id, span_id, parent_id, name } = span;
            json!([
                start_ns,
                duration_ns,
                service(pod),
                pod,
                name,
                format!("{trace_id:032x}"),
                span_id,
                parent_id
            ])
        }),
    };
    contest.ingest(Signal::Span, 1, bodies).await?;
    let read = async |server: &Server, round, count| {
        for (id, spans) in traces::sample(by_trace.len(), round, count).map(|at| &by_trace[at]) {
            let found = match server.kind() {
                Kind::Trefoil => trace_size(server, &format!("{id:032x}")).await?,
                _ => count_rows(server, "*", &format!("trace_id = '{id:032x}'")).await?,
            };
            check(found, spans.len())?;
        }
        Ok(())
    };
    contest.measure(traces::BY_ID, Cache::Warm, async |server, round| read(server, round, 100).await).await?;
    contest.measure("a trace by id", Cache::Cold, async |server, round| read(server, round, 1).await).await?;
    let start = spans[0].start_ns / SECOND_NS - 3600;
    let end = spans[spans.len() - 1].start_ns / SECOND_NS + 3600;
    let traceql = async |server: &Server, path: &str, query: &str, option: (&str, String)| {
        let parameters =
            [("q", query.to_owned()), ("start", start.to_string()), ("end", end.to_string()), option];
        anyhow::Ok(serde_json::from_str::<Value>(&server.get(path, &parameters).await?)?)
    };
    let slow =
        by_trace.iter().filter(|(_, spans)| spans.iter().any(|span| span.duration_ns > SECOND_NS)).count();
    let search = async |server: &Server, _| {
        let found = if server.kind() == Kind::Trefoil {
            let limit = ("limit", SEARCH_LIMIT.to_string());
            length(&traceql(server, "tempo/api/search", "{ duration > 1s }", limit).await?["traces"])
        } else {
            let newest = format!("GROUP BY trace_id ORDER BY max(time) DESC LIMIT {SEARCH_LIMIT}");
            count_rows(server, "trace_id", &format!("duration > {SECOND_NS} {newest}")).await?
        };
        check(found, slow.min(SEARCH_LIMIT))
    };
    contest.warm_and_cold("traces with slow spans", search).await?;
    let volume = async |server: &Server, _| {
        let found = if server.kind() == Kind::Trefoil {
            let query = "{} | count_over_time() by (resource.service.name)";
            let step = ("step", "1h".into());
            sum_of_samples(&traceql(server, "tempo/api/metrics/query_range", query, step).await?)
        } else {
            hourly_volume(server, "true", "service").await?
        };
        check(found, spans.len())
    };
    contest.warm_and_cold("volume by service", volume).await?;
    contest.finish().await
}

fn sum_of_samples(answer: &Value) -> usize {
    let series = answer["series"].as_array().into_iter().flatten();
    let samples = series.filter_map(|series| series["samples"].as_array()).flatten();
    samples.filter_map(|sample| sample["value"].as_f64()).sum::<f64>() as usize
}

async fn count_rows(server: &Server, columns: &str, clauses: &str) -> Result<usize> {
    Ok(server.sql(format!("SELECT {columns} FROM bench WHERE {clauses}")).await?.lines().count())
}

/// Queries ClickHouse for counts by hour and `column`, and returns their sum.
async fn hourly_volume(server: &Server, condition: &str, column: &str) -> Result<usize> {
    let groups = format!("{column}, intDiv(time, {})", base::unit::HOUR_NS);
    let counts = server.sql(format!("SELECT count() FROM bench WHERE {condition} GROUP BY {groups}")).await?;
    Ok(counts.lines().map(str::parse::<usize>).sum::<Result<_, _>>()?)
}

/// Compresses the text of the lines, stream after stream. This takes minutes, so the result is kept with the data.
fn compare_with_zstd(run: &Run, name: &str, lines: &[Line], stored_bytes: u64) -> Result<()> {
    let program = &run.options.zstd;
    let archive = run.folder.join("real-logs/text.zst");
    let note = if archive.exists() { "(zstd: earlier run)" } else { "" };
    if run.report.wants(name) && !archive.exists() {
        let mut text = tempfile::NamedTempFile::new()?;
        for line in group(lines, |line| &line.pod).values().flatten() {
            writeln!(text, "{}", line.text)?;
        }
        match Command::new(program).args(["-19", "--long", "-T0", "--stdout"]).arg(text.path()).output() {
            Ok(output) => {
                ensure!(output.status.success(), "zstd failed: {}", String::from_utf8_lossy(&output.stderr));
                std::fs::write(&archive, output.stdout)?;
            }
            Err(error) => run.report.missing(format!("{}: {error}; name it with --zstd", program.display())),
        }
    }
    let archive_mb = archive.metadata().ok().map(|file| file.len() as f64 / 1e6);
    run.report.row(Table::RealLogs, name, "MB", Figures::new(stored_bytes as f64 / 1e6, archive_mb), note);
    Ok(())
}

fn group<'a, T, K: Ord>(rows: &'a [T], key: impl Fn(&'a T) -> K) -> BTreeMap<K, Vec<&'a T>> {
    let mut groups = BTreeMap::<K, Vec<&T>>::new();
    rows.iter().for_each(|row| groups.entry(key(row)).or_default().push(row));
    groups
}

/// Statements that create `table` and fill it.
fn statements<T>(table: &str, rows: &[T], columns: impl Fn(&T) -> Value) -> Vec<Bytes> {
    let inserts = rows.chunks(INSERT_ROWS).map(|rows| {
        let rows: Vec<_> = rows.iter().map(|row| columns(row).to_string()).collect();
        format!("INSERT INTO bench FORMAT JSONCompactEachRow\n{}", rows.join("\n"))
    });
    std::iter::once(table.to_owned()).chain(inserts).map(Bytes::from).collect()
}

fn line_push(lines: &[Line]) -> Bytes {
    let with_labels = |line: &Line| {
        let labels =
            Labels::from_pairs([("app", service(&line.pod)), ("pod", &line.pod), ("node", &line.node)]);
        (labels, Labels::from_pairs([("trace_id", line.trace_id.as_str()), ("span_id", &line.span_id)]))
    };
    let lines: Vec<_> = lines.iter().map(|line| (line, with_labels(line))).collect();
    let mut streams = BTreeMap::new();
    for (line, (labels, metadata)) in &lines {
        let (_, rows) = streams.entry((&line.pod, &line.node)).or_insert((labels.as_ref(), Vec::new()));
        rows.push(RowRef { ts_ns: line.ts_ns, body: line.text.as_bytes(), metadata: metadata.as_ref() });
    }
    wire::loki::encode::push_body(&streams.into_values().collect::<Vec<_>>()).into()
}

fn span_push(spans: &[Span]) -> Bytes {
    let convert = |span: &Span| model::span::Span {
        trace_id: span.trace_id.to_be_bytes(),
        span_id: span.span_id.to_be_bytes(),
        parent_id: span.parent_id.to_be_bytes(),
        start_ns: span.start_ns,
        duration_ns: span.duration_ns,
        name: span.name.clone(),
        ..Default::default()
    };
    let groups = group(spans, |span| &span.pod).into_iter().map(|(pod, spans)| {
        let mut origin = Origin::default();
        for (name, value) in [("service.name", service(pod)), ("k8s.pod.name", pod)] {
            origin
                .resource
                .attributes
                .push((name.to_owned(), model::attribute::Value::String(value.to_owned())));
        }
        ScopeSpans { origin, spans: spans.into_iter().map(convert).collect() }
    });
    wire::otlp::traces::encode_proto::traces(&groups.collect::<Vec<_>>()).into()
}
