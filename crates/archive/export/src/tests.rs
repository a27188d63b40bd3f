use super::*;
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use base::{Clock, ErrorKind};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::sample::{Buckets, Histogram, STALE_BITS, Sample};
use model::span::{Event, Link, Span};
use model::{Append as _, BatchBuilder, Labels, PerSignal, RowRef, RunStream, StreamQuery, StreamStats};
use std::time::Duration;

pub fn seeded(seed: u64, number: u64) -> u64 {
    xxhash_rust::xxh3::xxh3_64_with_seed(&number.to_le_bytes(), seed)
}

pub async fn add(
    store: &MemoryStore,
    signal: Signal,
    labels: &[(&str, &str)],
    ts_ns: i64,
    body: &[u8],
    metadata: Labels,
) {
    let mut batch = BatchBuilder::new(Tenant::single(), signal, 0);
    batch.add_rows(
        Labels::from_pairs(labels.iter().copied()).as_ref(),
        [RowRef { ts_ns, body, metadata: metadata.as_ref() }],
    );
    store.append(batch.build()).await.unwrap();
}

/// Adds lines that compress badly to three streams. Half of them have one time. Returns the sorted lines.
pub async fn add_lines(store: &MemoryStore, start_ns: i64, count: u64) -> Vec<String> {
    let mut lines = Vec::new();
    for number in 0..count {
        let ts_ns = start_ns + (number % 2 * (seeded(1, number) % (3 * HOUR_NS as u64))) as i64;
        let line = (2..30).map(|seed| seeded(seed, number).to_string()).collect::<String>();
        add(
            store,
            Signal::Line,
            &[("app", &(number % 3).to_string())],
            ts_ns,
            line.as_bytes(),
            Labels::default(),
        )
        .await;
        lines.push(line);
    }
    lines.sort();
    lines
}

/// The sorted values of a text column in `files`.
pub fn column(name: &str, files: impl IntoIterator<Item = Bytes>) -> Vec<String> {
    let value = |row: String| {
        row.split(&format!(" {name}: \"")).nth(1).unwrap().split('"').next().unwrap().to_owned()
    };
    let mut values: Vec<String> =
        files.into_iter().flat_map(|file| rows_as_text(file).unwrap()).map(value).collect();
    values.sort();
    values
}

/// Tells after how many runs a selection fails, and how.
type Fault = Box<dyn Fn(&Selection) -> Option<(usize, ErrorKind)> + Send + Sync>;

pub struct FaultyStore(pub MemoryStore, pub Fault);

impl Select for FaultyStore {
    fn select(&self, selection: Selection) -> RunStream {
        let fault = self.1(&selection);
        let runs = self.0.select(selection);
        let Some((count, kind)) = fault else { return runs };
        Box::pin(runs.take(count).chain(stream::iter([Err(Error::new(kind, "injected"))])))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(query)
    }
}

#[derive(Default)]
struct File {
    bytes: Vec<u8>,
    pause: Duration,
}

impl Sink for File {
    fn write(&mut self, bytes: Bytes, _: bool) -> BoxFuture<'_, Result<()>> {
        self.bytes.extend_from_slice(&bytes);
        Box::pin(async move {
            tokio::time::sleep(self.pause).await;
            Ok(())
        })
    }
}

async fn prepare(store: impl Select + 'static, signal: Signal, query: &str) -> Result<Export> {
    let store: Arc<dyn Select> = Arc::new(store);
    let stores = Stores::new(PerSignal::new(|_| store.clone()), Pool::inline(), Clock::manual(DAY_NS));
    let range = TimeRange::new(0, DAY_NS);
    let memory = ByteBudget::new("test", 1 << 20);
    let scope = Scope {
        tenant: Tenant::single(),
        signal,
        range,
        store,
        limits: Arc::default(),
        memory,
        pool: Pool::inline(),
    };
    Export::of_query(scope, query, &stores).await
}

async fn file(store: impl Select + 'static, signal: Signal, query: &str) -> Bytes {
    let mut file = File::default();
    prepare(store, signal, query).await.unwrap().write(&mut file).await.unwrap();
    file.bytes.into()
}

const ALL_LINES: &str = r#"{app=~".+"}"#;

#[tokio::test]
async fn lines_pass_the_pipeline_and_keep_invalid_bytes() {
    let store = MemoryStore::new();
    for (ts_ns, line) in [(1, &b"n=1"[..]), (2, b"n=2"), (3, b"n=3 \xff"), (DAY_NS, b"n=4")] {
        add(&store, Signal::Line, &[("app", "a")], ts_ns, line, Labels::from_pairs([("user", "u")])).await;
    }
    let rows =
        rows_as_text(file(store.clone(), Signal::Line, r#"{app="a"} | logfmt n | n > 1"#).await).unwrap();
    let labels = r#"labels: {"app" -> "a"}, structured_metadata: {"user" -> "u"}"#;
    let expected = [
        format!(r#"{{timestamp: 2, line: "n=2", line_bytes: null, {labels}, parsed: {{"n" -> "2"}}}}"#),
        format!(
            r#"{{timestamp: 3, line: "n=3 �", line_bytes: [110, 61, 51, 32, 255], {labels}, parsed: {{"n" -> "3"}}}}"#
        ),
    ];
    assert_eq!(rows, expected);
    assert!(rows_as_text(file(store, Signal::Line, r#"{app="b"}"#).await).unwrap().is_empty());
}

#[tokio::test]
async fn queries_that_return_no_stored_rows_are_rejected() {
    for (signal, query, text) in [
        (Signal::Line, r#"rate({a="b"}[1m])"#, "must return log lines"),
        (Signal::Line, r#"{a="b"} | distinct a"#, "need all lines in memory"),
        (Signal::Sample, "rate(up[1m])", "takes a selector"),
        (Signal::Span, "{} | rate()", "must return spans"),
    ] {
        let error = prepare(MemoryStore::new(), signal, query).await.err().unwrap();
        assert!(error.to_string().contains(text), "{error}");
    }
}

#[tokio::test]
async fn only_floats_have_a_value() {
    let store = MemoryStore::new();
    let stale = f64::from_bits(STALE_BITS);
    let positive = Buckets { spans: vec![(1, 2)], counts: vec![3.0, 4.0] };
    for (ts_ns, sample) in [
        (1, Sample::Float(1.0)),
        (1, Sample::Float(2.0)),
        (2, Sample::Float(stale)),
        (
            3,
            Sample::Histogram(Box::new(Histogram { count: 7.0, sum: 9.0, positive, ..Histogram::default() })),
        ),
        (4, Sample::Histogram(Box::new(Histogram { sum: stale, ..Histogram::default() }))),
        (5, Sample::Exemplar(5.0)),
    ] {
        let mut body = Vec::new();
        sample.encode(&mut body);
        let metadata = Labels::from_pairs((ts_ns == 5).then_some(("trace_id", "1a")));
        add(&store, Signal::Sample, &[("__name__", "up"), ("job", "a")], ts_ns, &body, metadata).await;
    }
    let rows = rows_as_text(file(store, Signal::Sample, "up").await).unwrap();
    let rows: Vec<_> = rows
        .iter()
        .map(|row| row.split_once(r#"name: "up", labels: {"job" -> "a"}, kind: "#).unwrap().1)
        .collect();
    let stale = r#""stale", value: null, histogram: null, exemplar: null}"#;
    let histogram = concat!(
        r#""histogram", value: null, histogram: {count: 7.0, sum: 9.0, schema: 0, zero_threshold: 0E0, reset_hint: "unknown", "#,
        "buckets: [{lower: 1.0, upper: 2.0, count: 3.0}, {lower: 2.0, upper: 4.0, count: 4.0}]}, exemplar: null}"
    );
    let exemplar =
        r#""exemplar", value: null, histogram: null, exemplar: {value: 5.0, labels: {"trace_id" -> "1a"}}}"#;
    assert_eq!(
        rows,
        [r#""float", value: 2.0, histogram: null, exemplar: null}"#, stale, histogram, stale, exemplar]
    );
}

#[tokio::test]
async fn spans_match_as_in_traceql() {
    let store = MemoryStore::new();
    let pair = |name: &str, value| (name.to_owned(), value);
    for (name, service, id, parent, status) in
        [("root", "a", 1, 0, 0), ("begun", "b", 2, 1, 0), ("ended", "b", 2, 1, 2), ("leaf", "a", 3, 2, 2)]
    {
        // The trace crosses the border between two windows.
        let start_ns = HOUR_NS + (i64::from(id) - 2) * SECOND_NS;
        let mut span = Span {
            trace_id: [1; 16],
            span_id: [id; 8],
            parent_id: [parent; 8],
            start_ns,
            name: name.into(),
            status,
            ..Span::default()
        };
        span.attributes = vec![pair("n", Value::Int(id.into()))];
        let attributes = vec![
            pair("x", Value::Empty),
            pair("x", Value::Array(vec![Value::Bool(true)])),
            pair("y", Value::Bytes(vec![255])),
        ];
        span.details.events = vec![Event::default(), Event { attributes, ..Event::default() }];
        span.details.links = vec![Link::default(); usize::from(parent)];
        let mut body = Vec::new();
        span.encode_body(&mut body);
        add(&store, Signal::Span, &[("resource.service.name", service)], start_ns, &body, span.metadata())
            .await;
    }
    for (query, names) in [
        ("{}", "ended leaf root"),
        ("{ status = unset }", "root"),
        ("{ .n = 2 }", "ended"),
        (r#"{ resource.service.name = "a" || resource.service.name =~ "a|b" }"#, "ended leaf root"),
        (r#"{ name = "root" } >> { status = error }"#, "ended leaf"),
        ("{} | count() > 2", "ended leaf root"),
        ("{} | count() > 3", ""),
    ] {
        assert_eq!(
            column("name", [file(store.clone(), Signal::Span, query).await]).join(" "),
            names,
            "{query}"
        );
    }
    let row = rows_as_text(file(store, Signal::Span, "{ .n = 1 }").await).unwrap().concat();
    for part in [
        "parent_span_id: null",
        r#"attributes: {"n" -> "1"}, service_name: "a""#,
        r#"{"x" -> "[true]", "y" -> "ff"}"#,
        "links: []",
    ] {
        assert!(row.contains(part), "{part} in {row}");
    }
}

#[tokio::test(start_paused = true)]
async fn interrupted_and_divided_selections_return_each_line_once() {
    let store = MemoryStore::new();
    let lines = add_lines(&store, 0, 400).await;
    for seed in 0..12 {
        let attempts = AtomicU64::new(0);
        let fault = move |selection: &Selection| {
            let attempt = attempts.fetch_add(1, Ordering::Relaxed);
            let runs = seeded(seed, attempt) as usize % 2;
            if selection.range.contains(0) && selection.shard.is_none_or(|shard| shard.count < 16) {
                Some((runs, ErrorKind::Limit))
            } else {
                (attempt > 20 && attempt.is_multiple_of(3)).then_some((runs + 1, ErrorKind::Unavailable))
            }
        };
        let export = prepare(FaultyStore(store.shuffled(seed), Box::new(fault)), Signal::Line, ALL_LINES)
            .await
            .unwrap();
        let mut file = File { pause: Duration::from_secs(seed % 2 * 100), ..File::default() };
        export.write(&mut file).await.unwrap();
        assert!(column("line", [file.bytes.into()]) == lines, "seed {seed}");
        assert_eq!(
            (export.progress.rows(), export.progress.permille(), export.scope.memory.used_bytes()),
            (400, 1000, 0)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_stalled_sink_stops_the_reading() {
    let store = MemoryStore::new();
    add_lines(&store, 0, 400).await;
    let export = prepare(store, Signal::Line, ALL_LINES).await.unwrap();
    let mut file = File { pause: Duration::from_secs(1000), ..File::default() };
    tokio::time::timeout(Duration::from_secs(900), export.write(&mut file)).await.unwrap_err();
    assert!((1..200).contains(&export.progress.rows()));
}

#[tokio::test(start_paused = true)]
async fn a_failed_export_is_no_parquet_file() {
    let store = MemoryStore::new();
    add_lines(&store, 0, 400).await;
    for kind in [ErrorKind::Unavailable, ErrorKind::Limit, ErrorKind::Corrupt] {
        let fault = move |selection: &Selection| (selection.range.start_ns >= HOUR_NS).then_some((0, kind));
        let export =
            prepare(FaultyStore(store.clone(), Box::new(fault)), Signal::Line, ALL_LINES).await.unwrap();
        let mut file = File::default();
        assert_eq!(export.write(&mut file).await.unwrap_err().kind(), kind);
        assert!(file.bytes.len() > 10_000 && rows_as_text(file.bytes.into()).is_err());
    }
}

#[tokio::test]
async fn downloads_end_with_the_file_or_with_the_error() {
    use crate::download::{Download, FrameReader};
    use futures_util::TryStreamExt as _;
    let store = MemoryStore::new();
    let lines = add_lines(&store, 0, 400).await;
    let start = async |fails_ns: i64| {
        let fault = move |selection: &Selection| {
            selection.range.contains(fails_ns).then_some((0, ErrorKind::Corrupt))
        };
        let export =
            prepare(FaultyStore(store.clone(), Box::new(fault)), Signal::Line, ALL_LINES).await.unwrap();
        let (download, writing) = Download::new(export, Box::new(()), Box::pin(std::future::pending()));
        tokio::spawn(writing);
        download
    };
    let delay = Duration::from_secs(600);
    assert!(start(0).await.file(delay).await.is_err());
    for (fails_ns, expected) in [(-1, Ok(lines)), (HOUR_NS, Err("injected".to_owned()))] {
        let check = |file: Result<Vec<u8>>| {
            assert!(
                file.map(|file| column("line", [file.into()])).map_err(|error| error.to_string()) == expected
            );
        };
        check(start(fails_ns).await.file(delay).await.unwrap().map_ok(Vec::from).try_concat().await);
        let frames = start(fails_ns).await.frames().map_ok(Vec::from).try_concat().await.unwrap();
        for size in [1, 7, usize::MAX] {
            let mut reader = FrameReader::default();
            check(
                frames
                    .chunks(size)
                    .map(|chunk| reader.read(chunk))
                    .collect::<Result<Vec<_>>>()
                    .map(|parts| parts.concat()),
            );
            assert_eq!(reader.header.done, expected.is_ok());
        }
    }
}
