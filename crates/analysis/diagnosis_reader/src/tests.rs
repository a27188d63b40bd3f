mod logs;
mod meanings;
mod own_changes;

use super::*;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, MS_NS, SECOND_NS};
use diagnosis::observations::{Level, MeasureKind};
use model::memory_store::MemoryStore;
use model::span::{Link, Span};
use model::{Append as _, BatchBuilder, Labels, RowRef, Signal};

const NOW_NS: i64 = 1_800_000_000 * SECOND_NS;
const START_NS: i64 = NOW_NS - HOUR_NS;

struct World {
    stores: PerSignal<Arc<MemoryStore>>,
    reader: Reader,
    /// The last half hour, whose grid has 240 steps of 15 seconds from [`START_NS`].
    request: Request,
}

type Pairs<'a> = &'a [(&'a str, &'a str)];

fn labels(pairs: Pairs<'_>) -> Labels {
    Labels::from_pairs(pairs.iter().copied())
}

impl World {
    fn new() -> Self {
        let stores = PerSignal::new(|_| Arc::new(MemoryStore::new()));
        let reader = Reader {
            stores: stores.as_ref().map(|store| store.clone() as Arc<dyn Select>),
            pool: Pool::inline(),
            clock: Clock::manual(NOW_NS),
            tenants: vec![Tenant::single()],
            limits: Arc::default(),
            memory: ByteBudget::unbounded("test"),
            integrations: Catalog::default(),
            changes: Vec::new(),
        };
        let range = TimeRange::new(NOW_NS - 30 * MINUTE_NS, NOW_NS);
        let request =
            Request { range, environment: String::new(), namespace: String::new(), expected: Vec::new() };
        Self { stores, reader, request }
    }

    async fn append(&self, signal: Signal, stream: Pairs<'_>, rows: Vec<(i64, Vec<u8>, Labels)>) {
        let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
        let rows = rows.iter().map(|(ts_ns, body, metadata)| RowRef {
            ts_ns: *ts_ns,
            body,
            metadata: metadata.as_ref(),
        });
        batch.add_rows(labels(stream).as_ref(), rows.collect::<Vec<_>>());
        self.stores[signal].append(batch.build()).await.unwrap();
    }

    /// A sample at each of the `minutes` after [`START_NS`].
    async fn samples(&self, stream: Pairs<'_>, minutes: std::ops::Range<i64>, value: fn(i64) -> f64) {
        let row = |minute| {
            (
                START_NS + minute * MINUTE_NS,
                model::sample::float_body(value(minute)).to_vec(),
                Labels::default(),
            )
        };
        self.append(Signal::Sample, stream, minutes.map(row).collect()).await;
    }

    async fn spans(&self, service: &str, spans: impl IntoIterator<Item = Span>) {
        let row = |span: Span| {
            let mut body = Vec::new();
            span.encode_body(&mut body);
            (span.start_ns, body, span.metadata())
        };
        self.append(
            Signal::Span,
            &[("resource.service.name", service)],
            spans.into_iter().map(row).collect(),
        )
        .await;
    }

    /// An error in each minute, whose trace id is the number of the minute, from 1.
    async fn errors(&self, service: &str, environment: &str) {
        let row = |minute: i64| {
            let metadata = labels(&[("detected_level", "error"), ("trace_id", &format!("{minute:032x}"))]);
            (
                START_NS + minute * MINUTE_NS - SECOND_NS,
                format!("order {minute} was refused").into_bytes(),
                metadata,
            )
        };
        self.append(
            Signal::Line,
            &[("service_name", service), ("env", environment)],
            (1..=60).map(row).collect(),
        )
        .await;
    }

    async fn observe(&self) -> Observations {
        let context = self.reader.context(self.request.range).unwrap();
        let inventory = Inventory::read(&context, &self.request).await.unwrap();
        observe(&context, &inventory, &self.request).await.unwrap()
    }

    async fn logging_services(&self) -> (Vec<String>, String) {
        let seen = self.observe().await;
        assert_eq!(seen.logs.len(), seen.messages.len());
        (seen.logs.iter().map(|volume| volume.service.to_string()).collect(), seen.notes.concat())
    }
}

fn span(trace: u128, (id, parent): (u64, u64), kind: u8, start_ns: i64) -> Span {
    let span_id = id.to_be_bytes();
    let parent_id = parent.to_be_bytes();
    Span {
        trace_id: trace.to_be_bytes(),
        span_id,
        parent_id,
        kind,
        start_ns,
        duration_ns: MS_NS,
        ..Span::default()
    }
}

#[tokio::test]
async fn the_server_of_a_shared_span_is_the_child_of_its_client() {
    for server_parent in [0, 1] {
        let world = World::new();
        let named = |name: &str, ids, kind, ms: i64| Span {
            name: name.into(),
            ..span(1, ids, kind, START_NS + ms * MS_NS)
        };
        let caller =
            [named("page", (1, 0), 2, 0), named("call", (2, 1), 3, 1), named("connect", (3, 2), 1, 2)];
        world.spans("gateway", caller).await;
        world.spans("api", [named("serve", (2, server_parent), 2, 3), named("work", (4, 2), 1, 4)]).await;
        let spans = world.observe().await.spans;
        let parents = spans.iter().map(|child| {
            let parents = spans.iter().filter(|span| span.span_id == child.parent_id);
            format!("{}<{}", child.name, parents.map(|span| &*span.name).collect::<String>())
        });
        assert_eq!(
            Vec::from_iter(parents),
            ["page<", "call<page", "connect<call", "serve<call", "work<serve"]
        );
    }
}

#[tokio::test]
async fn a_message_has_its_counts_and_its_newest_traces() {
    let world = World::new();
    world.errors("shop", "prod").await;
    let seen = world.observe().await;
    let [message] = &seen.messages[..] else { panic!("{:?}", seen.messages) };
    assert_eq!((message.level, &message.count[..8]), (Level::Error, &[0., 0., 0., 1., 0., 0., 0., 1.][..]));
    assert_eq!((&seen.logs[0].errors, &seen.logs[0].lines), (&message.count, &message.count));
    assert_eq!(message.trace_ids, (41..=60).rev().collect::<Vec<_>>());
    assert_eq!(seen.notes, [""; 0]);
}

#[tokio::test]
async fn a_stack_trace_without_a_level_is_an_error() {
    let stack = "TypeError: no items\n    at Cart.total (/app/cart.js:1:40)";
    for (detected, expected) in [("unknown", Level::Error), ("info", Level::Info)] {
        let world = World::new();
        let line = (START_NS, stack.into(), labels(&[("detected_level", detected)]));
        world.append(Signal::Line, &[("service_name", "shop")], vec![line]).await;
        assert_eq!(world.observe().await.messages[0].level, expected);
    }
}

#[tokio::test]
async fn filters_and_policies_keep_lines_out() {
    let mut world = World::new();
    world.errors("payroll", "prod").await;
    world.errors("shop", "test").await;
    world.request.environment = "prod".into();
    assert_eq!(world.logging_services().await.0, ["payroll"]);
    world.request.environment.clear();

    let limits = Arc::make_mut(&mut world.reader.limits);
    limits.blocked_queries = vec![Default::default()];
    (limits.blocked_queries[0].pattern, limits.blocked_queries[0].regex) = (".*payroll.*".into(), true);
    let (services, notes) = world.logging_services().await;
    assert!(
        services == ["shop"] && notes.contains("payroll were not read, because blocked_queries"),
        "{notes}"
    );

    Arc::make_mut(&mut world.reader.limits).required_labels = vec!["cluster".into()];
    let (services, notes) = world.logging_services().await;
    assert!(services.is_empty() && notes.contains("required matchers [cluster]"), "{notes}");
}

#[tokio::test]
async fn counters_survive_resets_and_late_starts() {
    let mut world = World::new();
    let stream =
        |job, code| [("__name__", "http_requests_total"), ("job", job), ("instance", "a"), ("code", code)];
    world.samples(&stream("old", "200"), 0..60, |minute| (minute % 30 * 40 + 40) as f64).await;
    world.samples(&stream("old", "500"), 50..60, |_| 8.0).await;
    world.samples(&stream("young", "200"), 50..60, |minute| 1e6 + minute as f64 * 4.0).await;
    world
        .samples(&[("__name__", "process_cpu_seconds_total"), ("job", "old")], 0..60, |minute| {
            minute as f64 * 30.0
        })
        .await;
    let seen = world.observe().await;
    let requests = seen.aggregates.unwrap().requests;
    let rounded = |series: &[f64]| series.iter().map(|value| value.round()).collect::<Vec<_>>();
    // The last minute has no sample yet, and goes on at the rate of the one before.
    assert_eq!(rounded(&requests[0].count), [[10.0; 196].as_slice(), &[12.0; 4], &[10.0; 40]].concat());
    assert_eq!((&*requests[0].operation, grid::total(&requests[0].failed).round()), ("instance = a", 8.0));
    assert_eq!(grid::total(&requests[1].count).round(), 40.0);
    assert_eq!(
        (seen.measures[0].kind, (seen.measures[0].values[100] * 100.0).round()),
        (MeasureKind::CpuCores, 50.0)
    );

    Arc::make_mut(&mut world.reader.limits).cardinality_limit = 2;
    let seen = world.observe().await;
    assert!(seen.aggregates.is_none() && seen.notes[0].contains("more than 2 series"), "{:?}", seen.notes);
}

#[tokio::test]
async fn an_unknown_gauge_belongs_to_its_host() {
    let world = World::new();
    world.samples(&[("__name__", "host_cpu_percent"), ("host", "h1")], 0..60, |_| 95.0).await;
    let seen = world.observe().await;
    let [measure] = &seen.measures[..] else { panic!("{:?}", seen.measures) };
    assert_eq!((&*measure.instance, measure.values[0]), ("h1", 95.0));
    assert_eq!(measure.query.as_ref().unwrap().text, r#"sum(host_cpu_percent{host="h1"})"#);
}

#[tokio::test]
async fn the_trace_of_a_consumer_continues_that_of_its_message() {
    let world = World::new();
    let mut consumer = span(2, (20, 0), 5, START_NS + 1);
    consumer.details.links.push(Link {
        trace_id: 1_u128.to_be_bytes(),
        span_id: 10_u64.to_be_bytes(),
        ..Link::default()
    });
    world.spans("shop", [span(1, (10, 0), 4, START_NS)]).await;
    world.spans("mail", [consumer, span(2, (21, 20), 3, START_NS + 2)]).await;
    let parents: Vec<_> =
        world.observe().await.spans.iter().map(|span| (span.trace_id, span.parent_id)).collect();
    assert_eq!(parents, [(1, 0), (1, 10), (1, 20)]);
}

#[tokio::test]
async fn too_many_spans_are_sampled_as_whole_traces() {
    let mut world = World::new();
    // The memory suffices for 2,500 of the 7,200 spans.
    world.reader.memory = ByteBudget::new("test", 3_000_000);
    let starts = || (0..3600).map(|second| (second as u128 + 1, START_NS + second * SECOND_NS));
    world.spans("web", starts().map(|(trace, ts_ns)| span(trace, (1, 0), 2, ts_ns))).await;
    world.spans("shop", starts().map(|(trace, ts_ns)| span(trace, (2, 1), 2, ts_ns + 1))).await;
    let calls = [
        ("__name__", "traces_spanmetrics_calls_total"),
        ("service", "web"),
        ("span_kind", "SPAN_KIND_SERVER"),
    ];
    // Span metrics are missing, then they end too early, and then they cover the grid.
    for (minutes, note) in
        [(0..1, "one in 3 traces"), (1..50, "one in 3 traces"), (50..60, "counted by metrics")]
    {
        world.samples(&calls, minutes, |minute| minute as f64 * 60.0).await;
        let seen = world.observe().await;
        assert!(seen.notes.concat().contains(note), "{:?}", seen.notes);
        assert!((500..3000).contains(&seen.spans.len()), "{}", seen.spans.len());
        let parts = seen.spans.chunk_by(|a, b| a.trace_id == b.trace_id);
        assert!(parts.map(<[_]>::len).all(|count| count == 2));
    }
}

#[tokio::test]
async fn an_old_fault_is_found_in_the_spans_or_metrics_of_the_day_before() {
    let mut world = World::new();
    for (start_ns, duration_ns) in [(START_NS - DAY_NS, 20 * MS_NS), (START_NS, 9 * SECOND_NS)] {
        let one = |at: i64| {
            let start_ns = start_ns + at * 10 * SECOND_NS;
            Span { duration_ns, ..span(start_ns as u128, (1, 0), 2, start_ns) }
        };
        world.spans("shop", (0..360).map(one)).await;
    }
    let stream = |code| [("__name__", "http_requests_total"), ("job", "api"), ("code", code)];
    for minutes in [-1440..-1380, -5..60] {
        world.samples(&stream("200"), minutes.clone(), |minute| (minute + 1440) as f64 * 92.0).await;
        world.samples(&stream("500"), minutes, |minute| (minute + 10).max(0) as f64 * 8.0).await;
    }
    let findings = world.reader.diagnose(&world.request).await.unwrap().report.findings;
    let mut summaries: Vec<&str> = findings.iter().map(|one| one.summary.as_str()).collect();
    summaries.sort_unstable();
    assert_eq!(
        summaries,
        [
            "api failed in 8% of its requests in the last 60 minutes, up from none at the same time a day before.",
            "shop was slow: requests took 9 s on average in the last 60 minutes, up from 20 ms at the same time a day before."
        ]
    );

    Arc::make_mut(&mut world.reader.limits).max_query_lookback = base::unit::Period(DAY_NS);
    assert!(world.observe().await.earlier.is_empty());
}

#[tokio::test]
async fn a_range_beyond_the_limit_on_searches_has_a_note_only_if_it_has_spans() {
    let mut world = World::new();
    Arc::make_mut(&mut world.reader.limits).max_search_duration = base::unit::Period(7 * DAY_NS);
    world.request.range.start_ns = NOW_NS - 30 * DAY_NS;
    assert_eq!(world.observe().await.notes, [""; 0]);
    world.spans("shop", [span(1, (1, 0), 2, START_NS)]).await;
    let notes = world.observe().await.notes.concat();
    assert!(notes.contains("within max_search_duration") && !notes.contains("too many"), "{notes}");
}

#[tokio::test]
async fn a_large_range_has_recent_findings_from_logs_and_earlier_ones_from_metrics() {
    let mut world = World::new();
    world.request.range.start_ns = NOW_NS - DAY_NS;
    let stream = |code| [("__name__", "http_requests_total"), ("job", "api"), ("code", code)];
    world.samples(&stream("200"), -2880..60, |minute| (minute + 2880) as f64 * 600.0).await;
    world.samples(&stream("500"), -2880..60, |minute| (minute + 600).clamp(0, 60) as f64 * 300.0).await;
    let line = |second: i64| {
        let (level, text) = if second < 600 { ("error", "the disk is full") } else { ("info", "done") };
        (NOW_NS - second * SECOND_NS, text.into(), labels(&[("detected_level", level)]))
    };
    world.append(Signal::Line, &[("service_name", "mail")], (1..7200).step_by(2).map(line).collect()).await;
    let diagnose =
        async |budget| world.reader.diagnose_within(&world.request, budget, None).await.unwrap().report;
    let ids = |report: &Report| report.findings.iter().map(|one| one.id.clone()).collect::<Vec<_>>();

    let undivided = diagnose(overview::BUDGET).await;
    assert!(!undivided.notes.concat().contains("too much data"), "{:?}", undivided.notes);
    let divided = diagnose(Budget { lines: 10_000.0, ..overview::BUDGET }).await;
    assert_eq!(ids(&divided), ["newerrors-mail", "errors-api"]);
    let earlier = undivided.findings.iter().find(|one| one.id == "errors-api").unwrap();
    assert_eq!(
        (divided.findings[1].start_ms, divided.findings[1].end_ms),
        (earlier.start_ms, earlier.end_ms)
    );
    assert!(divided.notes[0].contains("only since 2027-01-15T07:00:00Z"), "{:?}", divided.notes);
    let known = |values: &[f64]| values.iter().filter(|value| value.is_finite()).count();
    let [api, mail] = &divided.services[..] else { panic!("{:?}", divided.services) };
    assert_eq!((known(&api.requests_per_second.values), known(&mail.lines_per_second.values)), (60, 3));

    let short = diagnose(Budget { lines: 10_000.0, overview_samples: 700.0, ..overview::BUDGET }).await;
    assert_eq!(ids(&short), ["newerrors-mail"]);
    assert!(short.notes[0].contains("Since 2027-01-15T03:00:00Z"), "{:?}", short.notes);

    Arc::make_mut(&mut world.reader.limits).max_querier_bytes_read = base::unit::ByteSize(500_000);
    let limited = world.reader.diagnose(&world.request).await.unwrap().report;
    assert!(limited.notes[0].contains("only since 2027-01-15T07:00:00Z"), "{:?}", limited.notes);
}

#[tokio::test]
async fn odd_ranges_have_a_bounded_grid() {
    let mut world = World::new();
    world.errors("shop", "prod").await;
    Arc::make_mut(&mut world.reader.limits).max_query_length = Default::default();
    for (start_ns, end_ns) in [(0, 1), (0, NOW_NS), (NOW_NS - 1, NOW_NS), (NOW_NS, i64::MAX)] {
        world.request.range = TimeRange::new(start_ns, end_ns);
        assert!((1..=360).contains(&world.observe().await.grid.steps));
        world.reader.diagnose(&world.request).await.unwrap();
    }
}

#[tokio::test]
async fn sampled_spans_have_weights_and_a_note() {
    let world = World::new();
    let sampled = |(trace, trace_state): (u128, &str)| {
        let mut span = span(trace, (1, 0), 2, START_NS + trace as i64 * MINUTE_NS);
        span.details.trace_state = trace_state.to_owned();
        span
    };
    world.spans("shop", [(1, ""), (2, "ot=th:c"), (3, "trefoil=unsampled")].map(sampled)).await;
    let seen = world.observe().await;
    assert_eq!(seen.spans.iter().map(|span| span.weight.0).collect::<Vec<_>>(), [1.0, 4.0]);
    assert!(seen.notes.concat().contains("counts of requests are estimates"), "{:?}", seen.notes);
}

#[tokio::test]
async fn equally_named_services_in_two_places_have_their_own_rows_and_queries() {
    let mut world = World::new();
    world.errors("api", "prod").await;
    world.errors("api", "test").await;
    world.errors("shop", "prod").await;
    world.spans("shop", [span(1, (1, 0), 2, START_NS)]).await;
    for stream in [[("job", "api"), ("env", "prod")], [("job", "api"), ("code", "200")]] {
        world
            .samples(&[("__name__", "http_requests_total"), stream[0], stream[1]], 0..60, |minute| {
                minute as f64
            })
            .await;
    }
    let requesting = |seen: &Observations| {
        Vec::from_iter(
            seen.aggregates.iter().flat_map(|all| &all.requests).map(|one| one.service.to_string()),
        )
    };
    let seen = world.observe().await;
    let queries = seen
        .messages
        .iter()
        .map(|one| (&*one.service, one.query.as_ref().unwrap().text.split(" |").next().unwrap()));
    assert_eq!(
        Vec::from_iter(queries),
        [
            ("api (prod)", r#"{service_name="api", env="prod"}"#),
            ("api (test)", r#"{service_name="api", env="test"}"#),
            ("shop", r#"{service_name="shop"}"#)
        ]
    );
    assert!(seen.logs.iter().all(|volume| grid::total(&volume.lines) == 60.0));
    assert_eq!(&*seen.spans[0].source.service, "shop");
    // The series without an environment fits both.
    assert_eq!(requesting(&seen), ["api", "api (prod)"]);
    assert!(seen.notes.concat().contains("no label tells them apart"), "{:?}", seen.notes);

    world.request.environment = "test".into();
    assert_eq!(requesting(&world.observe().await), ["api (test)"]);
}

#[tokio::test]
async fn a_death_that_the_host_reports_is_a_crash_of_the_named_service() {
    for (text, expected) in [
        ("Out of memory: Killed process 71 (shop) total-vm:9kB", ("shop", Level::Error)),
        ("shop.service: Failed with result 'exit-code'.", ("shop", Level::Error)),
        ("Out of memory: Killed process 71 (java) total-vm:9kB", ("host", Level::Warning)),
    ] {
        let world = World::new();
        world.errors("shop", "prod").await;
        world
            .append(Signal::Line, &[("service_name", "host")], vec![(START_NS, text.into(), labels(&[]))])
            .await;
        let crash = world.observe().await.messages.into_iter().find(|one| one.is_crash).unwrap();
        assert_eq!((&*crash.service, crash.level), expected);
    }
}

#[tokio::test]
async fn an_error_of_one_host_names_it() {
    let world = World::new();
    let lines = |host: &str, level: &str, text: &str| {
        let metadata = labels(&[("detected_level", level), ("host_name", host)]);
        (0..20).map(|minute| (START_NS + minute * MINUTE_NS, text.into(), metadata.clone())).collect()
    };
    for (host, level, text, expected) in [
        ("a", "error", "disk failed", None),
        ("b", "info", "done", Some("a")),
        ("b", "error", "disk failed", None),
    ] {
        world.append(Signal::Line, &[("service_name", "worker")], lines(host, level, text)).await;
        let message = world.observe().await.messages.remove(0);
        assert_eq!((&*message.text, message.writer.as_deref()), ("disk failed", expected));
    }
}

#[tokio::test]
async fn the_logs_of_the_smallest_services_are_left_out_if_memory_is_short() {
    let mut world = World::new();
    // The memory suffices for 100 services.
    world.reader.memory = ByteBudget::new("test", 12_000_000);
    world.errors("z-busy", "prod").await;
    for number in 0..400 {
        let line = (NOW_NS - MINUTE_NS, b"done".to_vec(), Labels::default());
        let service = format!("quiet-{number}");
        world.append(Signal::Line, &[("service_name", service.as_str())], vec![line]).await;
    }
    let seen = world.observe().await;
    assert_eq!(seen.logs.len(), 100, "{:?}", seen.notes);
    assert!(seen.logs.iter().any(|volume| &*volume.service == "z-busy"));
    assert!(seen.is_incomplete);
    assert!(seen.notes.concat().contains("there are too many services"), "{:?}", seen.notes);
}
