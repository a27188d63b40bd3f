//! Joins over random requests give the same answers as loops over these requests.

use base::unit::{MINUTE_NS, Period, SECOND_NS};
use base::{ByteBudget, Clock, ErrorKind, Pool, Result};
use limits::Limits;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Origin, Span};
use model::{
    Append as _, BatchBuilder, Direction, Labels, PerSignal, QueryResult, RowRef, Select, Signal, Tenant,
    TimeRange,
};
use proptest::prelude::*;
use query::join::{Language, Stores, check};
use query::logql::run::RangeQuery;
use query::promql::query::{LOOKBACK_NS, MetricQuery};
use query::promql::run::MetricAnswer;
use query::shared::eval::window::Steps;
use query::shared::join::trace_id;
use query::traceql::parse::ast::Expr;
use query::traceql::run::{NoteLevel, SearchRequest};
use query::{logql, promql, traceql};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const START_NS: i64 = 1_741_640_400 * SECOND_NS;
const END_NS: i64 = START_NS + 10 * MINUTE_NS;

/// Place of the trace id in the lines of a request.
#[derive(Clone, Copy, Debug, PartialEq)]
enum IdPlace {
    Metadata,
    /// Upper case and without the zeros at its front.
    ShortMetadata,
    /// Metadata `traceID`.
    OtherMetadata,
    /// A label of the stream, while the metadata names another trace.
    Stream,
    Text,
    Nowhere,
}

/// A request has a span and a line in each of the services `web` and `pay`.
#[derive(Clone, Debug)]
struct Request {
    number: u32,
    second: i64,
    user: u8,
    web_ms: i64,
    /// The span of `pay` begins half a second after that of `web`.
    pay_ms: i64,
    has_failed: bool,
    is_declined: bool,
    has_spans: bool,
    /// Time from the lines to the spans.
    delay_ns: i64,
    /// Further delay of the span of `pay`, and the delay of its line.
    pay_delays_ns: (i64, i64),
    id_place: IdPlace,
}

impl Request {
    fn id(&self) -> u128 {
        0xab00_0000_0000_0000 + u128::from(self.number)
    }

    fn ts_ns(&self) -> i64 {
        START_NS + self.second * SECOND_NS + i64::from(self.number) + 1
    }

    fn is_linked(&self) -> bool {
        self.has_spans && self.id_place != IdPlace::Nowhere
    }

    fn has_otlp_label(&self) -> bool {
        matches!(self.id_place, IdPlace::Metadata | IdPlace::ShortMetadata | IdPlace::Stream)
    }

    fn is_slow(&self) -> bool {
        self.web_ms.max(500 + self.pay_ms) > 2000
    }
}

fn requests() -> impl Strategy<Value = Vec<Request>> {
    use IdPlace::*;
    let places =
        prop::sample::subsequence(vec![Metadata, ShortMetadata, OtherMetadata, Stream, Text, Nowhere], 1..=6);
    let request = (0..590i64, 0..6u8, 0..3000i64, 0..2000i64, any::<[bool; 2]>(), 0..8, 0..6usize);
    (places, prop::collection::vec(request, 0..25)).prop_map(|(places, all)| {
        let numbered = (0..).zip(all);
        let requests = numbered.map(|(number, (second, user, web_ms, pay_ms, flags, sampled, place))| {
            let [has_failed, is_declined] = flags;
            let has_spans = sampled > 0;
            let id_place = places[place % places.len()];
            Request {
                number,
                second,
                user,
                web_ms,
                pay_ms,
                has_failed,
                is_declined,
                has_spans,
                delay_ns: 0,
                pay_delays_ns: (0, 0),
                id_place,
            }
        });
        requests.collect()
    })
}

fn add_line(batch: &mut BatchBuilder, request: &Request, service: &str) {
    let outcome = if request.is_declined && service == "pay" { "declined" } else { "fine" };
    let mut text = format!("n={} user=u{} outcome={outcome}", request.number, request.user);
    let id = match request.id_place {
        IdPlace::Metadata | IdPlace::OtherMetadata => Some(format!("{:032x}", request.id())),
        IdPlace::Stream => Some(format!("{:032x}", request.id() ^ 1)),
        IdPlace::ShortMetadata => Some(format!("{:X}", request.id())),
        IdPlace::Text | IdPlace::Nowhere => None,
    };
    if request.id_place == IdPlace::Text {
        text += &format!(" traceId={:032x}", request.id());
    }
    let name = if request.id_place == IdPlace::OtherMetadata { "traceID" } else { "trace_id" };
    let metadata = Labels::from_pairs(id.iter().map(|id| (name, id.as_str())));
    let ts_ns = request.ts_ns() + i64::from(service == "pay") * request.pay_delays_ns.1;
    batch.add_row(RowRef { ts_ns, body: text.as_bytes(), metadata: metadata.as_ref() });
    let own = (request.id_place == IdPlace::Stream).then(|| format!("{:032x}", request.id()));
    let labels = own.iter().map(|id| ("trace_id", id.as_str())).chain([("service_name", service)]);
    batch.end_stream(Labels::from_pairs(labels).as_ref());
}

fn add_span(batch: &mut BatchBuilder, request: &Request, service: &str) {
    let is_pay = service == "pay";
    let span = Span {
        trace_id: request.id().to_be_bytes(),
        span_id: [1 + u8::from(is_pay); 8],
        parent_id: [u8::from(is_pay); 8],
        start_ns: request.ts_ns()
            + request.delay_ns
            + i64::from(is_pay) * (SECOND_NS / 2 + request.pay_delays_ns.0),
        duration_ns: if is_pay { request.pay_ms } else { request.web_ms } * 1_000_000,
        status: if is_pay && request.has_failed { 2 } else { 0 },
        attributes: Vec::from_iter(
            is_pay.then(|| ("user".into(), Value::String(format!("u{}", request.user)))),
        ),
        ..Span::default()
    };
    let metadata = span.metadata();
    let mut body = Vec::new();
    let mut origin = Origin::default();
    span.encode_body(&mut body);
    origin.resource.attributes = vec![("service.name".into(), Value::String(service.into()))];
    batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() });
    batch.end_stream(origin.labels().as_ref());
}

/// Stores with `requests`, and the metric `locked`, which is the number of each user. Another tenant has the same trace
/// ids with other outcomes.
async fn stores(requests: &[Request], seed: u64) -> Stores {
    let stores = PerSignal::new(|_| MemoryStore::new());
    let worst = |request: &Request| Request {
        web_ms: 9000,
        has_failed: true,
        is_declined: true,
        has_spans: true,
        ..request.clone()
    };
    let others: Vec<Request> = requests.iter().map(worst).collect();
    for (tenant, requests) in [(Tenant::single(), requests), (Tenant::new("other").unwrap(), &others)] {
        for (request, service) in requests.iter().flat_map(|request| [(request, "web"), (request, "pay")]) {
            let mut batch = BatchBuilder::new(tenant.clone(), Signal::Line, END_NS);
            add_line(&mut batch, request, service);
            stores.logs.append(batch.build()).await.unwrap();
            if request.has_spans {
                let mut batch = BatchBuilder::new(tenant.clone(), Signal::Span, END_NS);
                add_span(&mut batch, request, service);
                stores.traces.append(batch.build()).await.unwrap();
            }
        }
    }
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, END_NS);
    for user in 0..6 {
        for minute in 0..=10 {
            let body = model::sample::float_body(f64::from(user));
            let metadata = Labels::default();
            batch.add_row(RowRef {
                ts_ns: START_NS + minute * MINUTE_NS,
                body: &body,
                metadata: metadata.as_ref(),
            });
        }
        batch
            .end_stream(Labels::from_pairs([("__name__", "locked"), ("user", &format!("u{user}"))]).as_ref());
    }
    stores.metrics.append(batch.build()).await.unwrap();
    let stores = stores.map(|store| -> Arc<dyn Select> { Arc::new(store.shuffled(seed)) });
    Stores::new(stores, Pool::new(1).unwrap(), Clock::manual(END_NS + 10_000 * MINUTE_NS))
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

fn range_query(query: &str, limit: usize) -> RangeQuery {
    RangeQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        start_ns: START_NS,
        end_ns: END_NS,
        step_ns: 10 * MINUTE_NS,
        interval_ns: 0,
        limit,
        direction: Direction::Backward,
        categorize: false,
        align: false,
        cursor: None,
        partial: None,
        now_ns: END_NS,
    }
}

/// Times of the newest lines of `query`, newest first.
async fn line_times(stores: &Stores, query: &str, limit: usize) -> Vec<i64> {
    let outcome = stores.logs().range(range_query(query, limit), &Limits::default()).await.unwrap();
    let QueryResult::Streams(streams) = outcome.answer else { panic!("{query}") };
    let mut times: Vec<i64> =
        streams.iter().flat_map(|stream| &stream.lines).map(|line| line.ts_ns).collect();
    times.sort_unstable_by(|a, b| b.cmp(a));
    times
}

async fn trace_ids(stores: &Stores, query: &str) -> BTreeSet<u128> {
    let Expr::Spans(pipeline) = traceql::parse(query).unwrap().expr else { panic!("{query}") };
    let tenants = vec![Tenant::single()];
    let range = TimeRange::new(START_NS, END_NS);
    let request = SearchRequest {
        tenants,
        pipeline,
        range,
        duration_ns: 0..=i64::MAX,
        limit: 100,
        spans_per_spanset: 1,
        completeness: model::Completeness::REQUIRED,
    };
    let outcome = stores.traces().search(&request, &Limits::default()).await.unwrap();
    outcome.traces.iter().map(|trace| u128::from_be_bytes(trace.id)).collect()
}

/// Values of a PromQL query at each minute, by the value of the label `user` and the minute. Zeros are left out.
async fn values(stores: &Stores, text: &str) -> Result<BTreeMap<(String, i64), f64>> {
    let query = MetricQuery {
        tenants: vec![Tenant::single()],
        text: text.to_owned(),
        expr: promql::parse(text)?,
        steps: Steps { start_ns: START_NS, end_ns: END_NS, step_ns: MINUTE_NS },
        instant: false,
        lookback_ns: LOOKBACK_NS,
    };
    let outcome = stores.metrics().metrics(query, &Limits::default()).await?;
    let MetricAnswer::Matrix(series) = outcome.answer else { panic!("{text}") };
    let points = series.iter().flat_map(|series| series.points.iter().map(move |point| (series, point)));
    let points = points.map(|(series, (ts_ns, value))| {
        let user = series.labels.get("user").unwrap_or("").to_owned();
        ((user, (ts_ns - START_NS) / MINUTE_NS), value.float().unwrap())
    });
    Ok(points.filter(|(_, value)| *value != 0.0).collect())
}

/// Whether a request is in the answer, given all requests.
type Twin = fn(&Request, &[Request]) -> bool;

fn user_was(request: &Request, all: &[Request], condition: fn(&Request) -> bool) -> bool {
    all.iter().any(|other| other.user == request.user && condition(other))
}

/// Stages after `{service_name="web"}`.
const LINE_JOINS: [(&str, Twin); 16] = [
    ("| trace.duration > 2s", |r, _| r.is_linked() && r.is_slow()),
    ("| logfmt | trace.duration > 2s", |r, _| r.is_linked() && r.is_slow()),
    ("| trace.status = error | trace.duration <= 2s", |r, _| r.is_linked() && r.has_failed && !r.is_slow()),
    (r#"| trace.user = "u1""#, |r, _| r.is_linked() && r.user == 1),
    (r#"| trace.service = "none""#, |_, _| false),
    ("| trace not in traceql({ status = error })", |r, _| !(r.is_linked() && r.has_failed)),
    ("| trace in traceql({ duration > 1s } > { status = error })", |r, _| {
        r.is_linked() && r.web_ms > 1000 && r.has_failed
    }),
    ("| trace_id in traceql({})", |r, _| r.is_linked() && r.has_otlp_label()),
    (r#"| trace in logql({service_name="pay"} |= "declined")"#, |r, _| {
        r.id_place != IdPlace::Nowhere && r.is_declined
    }),
    (r#"| logfmt | user in logql({service_name="pay"} | logfmt | outcome="declined")"#, |r, all| {
        user_was(r, all, |other| other.is_declined)
    }),
    (
        r#"| logfmt | label_format who=user | who not in user of logql({service_name="pay"} | trace.status = error | logfmt)"#,
        |r, all| !user_was(r, all, |other| other.is_linked() && other.has_failed),
    ),
    ("| logfmt | user in span.user of traceql({ duration > 1s })", |r, all| {
        user_was(r, all, |other| other.has_spans && other.pay_ms > 1000)
    }),
    (r#"| trace_id not in logql({service_name="pay"} |= "declined")"#, |r, _| {
        !(r.is_declined && r.has_otlp_label())
    }),
    (
        r#"| logfmt | user in logql({service_name="pay"} | logfmt | trace.status = error | stats count() by (user))"#,
        |r, all| user_was(r, all, |other| other.is_linked() && other.has_failed),
    ),
    ("| logfmt | user in promql(locked > 3)", |r, _| r.user > 3),
    (
        r#"| logfmt | user in logql(sum by (user) (rate({service_name="pay"} |= "declined" | logfmt [1m])))"#,
        |r, all| user_was(r, all, |other| other.is_declined),
    ),
];

const SPAN_JOINS: [(&str, Twin); 5] = [
    (r#"{ trace:id in logql({service_name="pay"} |= "declined") }"#, |r, _| r.is_linked() && r.is_declined),
    (r#"{ status = error && trace:id not in logql({service_name="pay"} |= "declined") }"#, |r, _| {
        r.has_failed && !(r.is_linked() && r.is_declined)
    }),
    (r#"{ trace:id in logql({service_name="pay"} |= "declined") || status = error }"#, |r, _| {
        r.has_failed || r.is_linked() && r.is_declined
    }),
    (r#"{} > { span.user in logql({service_name="pay"} |= "declined" | logfmt) }"#, |r, all| {
        user_was(r, all, |other| other.is_declined)
    }),
    ("{ .user in promql(locked < 2) }", |r, _| r.user < 2),
];

async fn compare_lines(stores: &Stores, all: &[Request], joins: &[(&str, Twin)]) {
    for (stages, twin) in joins {
        let query = format!(r#"{{service_name="web"}} {stages}"#);
        let mut expected: Vec<i64> = all.iter().filter(|one| twin(one, all)).map(Request::ts_ns).collect();
        expected.sort_unstable_by(|a, b| b.cmp(a));
        assert_eq!(line_times(stores, &query, 100).await, expected, "{query}");
        assert_eq!(line_times(stores, &query, 2).await, expected[..expected.len().min(2)], "{query}");
        let count = format!("logql(sum(count_over_time({query} [10m])))");
        let counted = values(stores, &count).await.unwrap().get(&(String::new(), 10)).copied();
        assert_eq!(counted.unwrap_or(0.0), expected.len() as f64, "{count}");
    }
}

async fn compare_series(stores: &Stores, all: &[Request]) {
    // Sums of `weight` over the requests of the last `minutes`, each at its time plus `delay_ns`.
    let twin = |minutes: i64, delay_ns: i64, weight: fn(&Request) -> u8| {
        let mut sums = BTreeMap::new();
        for request in all.iter().filter(|request| weight(request) > 0) {
            let first = (request.ts_ns() + delay_ns - START_NS) / MINUTE_NS + 1;
            for minute in first..(first + minutes).min(11) {
                *sums.entry((format!("u{}", request.user), minute)).or_default() +=
                    f64::from(weight(request));
            }
        }
        sums
    };
    let lines = r#"logql(sum by (user) (count_over_time({service_name="pay"} |= "declined" | logfmt [1m])))"#;
    let weighted = values(stores, &format!("locked * on (user) {lines}")).await.unwrap();
    assert_eq!(weighted, twin(1, 0, |r| r.user * u8::from(r.is_declined)));
    let summed = values(stores, &format!("sum_over_time({lines}[3m:1m])")).await.unwrap();
    assert_eq!(summed, twin(3, 0, |r| r.is_declined.into()));
    let spans = r#"traceql({ status = error && trace:id in logql({service_name="pay"} |= "declined") }
        | count_over_time() by (span.user))"#;
    let expected = twin(1, SECOND_NS / 2, |r| (r.is_linked() && r.has_failed && r.is_declined).into());
    assert_eq!(values(stores, spans).await.unwrap(), expected);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() })]
    #[test]
    fn joins_agree_with_loops(mut all in requests(), is_crowded in prop::bool::weighted(0.4), seed: u64) {
        // The traces of few lines are looked up, and those of many lines are searched.
        all.extend(slow_requests(if is_crowded { 95 } else { 0 }).into_iter().skip(25));
        block_on(async {
            let stores = stores(&all, seed).await;
            compare_lines(&stores, &all, &LINE_JOINS).await;
            for (query, twin) in SPAN_JOINS {
                let expected = all.iter().filter(|one| one.has_spans && twin(one, &all)).map(Request::id).collect();
                assert_eq!(trace_ids(&stores, query).await, expected, "{query}");
            }
            compare_series(&stores, &all).await;
        });
    }

    #[test]
    fn joins_follow_long_traces_or_say_so(
        mut all in requests(),
        minutes in prop::collection::vec(prop::sample::select(vec![-50, -16, 0, 16, 50i64]), 25),
        (is_crowded, is_far) in any::<(bool, bool)>(),
        seed: u64,
    ) {
        // The span of `web` lasts from its line to the span and the line of `pay`.
        for (request, minutes) in all.iter_mut().zip(minutes).filter(|(request, _)| request.has_spans) {
            let ns = minutes * MINUTE_NS * if is_far { 60 } else { 1 };
            (request.delay_ns, request.pay_delays_ns) = (ns.min(0), (ns.max(0), ns));
            request.web_ms += ns.abs() / 1_000_000;
        }
        all.extend(slow_requests(if is_crowded { 95 } else { 0 }).into_iter().skip(25));
        block_on(async {
            let partial = model::PartialResponse::default();
            let stores = stores(&all, seed).await.reporting_to(partial.completeness());
            compare_lines(&stores, &all, &[0, 5, 6].map(|at| LINE_JOINS[at])).await;
            if !is_far {
                compare_lines(&stores, &all, &[LINE_JOINS[8]]).await;
            }
            assert_eq!(partial.reasons(), [""; 0]);
            let (query, twin) = SPAN_JOINS[0];
            let expected: BTreeSet<_> = all.iter().filter(|one| twin(one, &all)).map(Request::id).collect();
            let found = trace_ids(&stores, query).await;
            let is_reported = !partial.reasons().is_empty();
            assert!(if is_reported { is_far && found.is_subset(&expected) } else { found == expected });
        });
    }

    #[test]
    fn few_lines_find_their_traces_at_any_distance(
        mut all in requests(),
        minutes in prop::collection::vec(prop::sample::select(vec![-100_000, -180, -16, 0, 16, 3000]), 25),
        seed: u64,
    ) {
        all.iter_mut().zip(minutes).for_each(|(request, minutes)| request.delay_ns = minutes * MINUTE_NS);
        let by_trace = Vec::from_iter(LINE_JOINS.into_iter().filter(|(stages, _)| !stages.contains(" of traceql")));
        block_on(async { compare_lines(&stores(&all, seed).await, &all, &by_trace).await });
    }
}

fn slow_requests(count: u32) -> Vec<Request> {
    let request = |number| Request {
        number,
        second: 1,
        user: 1,
        web_ms: 3000,
        pay_ms: 1,
        has_failed: false,
        is_declined: true,
        has_spans: true,
        delay_ns: 0,
        pay_delays_ns: (0, 0),
        id_place: IdPlace::Metadata,
    };
    (0..count).map(request).collect()
}

#[test]
fn joins_follow_delayed_messages_or_say_so() {
    for (count, has_long_span) in [(90, false), (1001, false), (1001, true)] {
        let mut all = slow_requests(count);
        for request in &mut all {
            (request.has_failed, request.pay_delays_ns) = (true, (30 * MINUTE_NS, 30 * MINUTE_NS));
            request.web_ms += i64::from(has_long_span) * 30 * 60_000;
        }
        block_on(async {
            let stores = stores(&all, 0).await;
            for (query, is_exact) in [
                (r#"{service_name="web"} | trace.status = error"#, count <= 1000 || has_long_span),
                (r#"{service_name="web"} | trace in logql({service_name="pay"})"#, count <= 1000),
                (r#"{ trace:id in logql({service_name="pay"}) }"#, count <= 1000),
                (
                    r#"{service_name="web"} | trace in logql({service_name="pay"} | stats count() by (trace_id))"#,
                    false,
                ),
                (r#"{ trace:id in logql(count_over_time({service_name="pay"} [1m])) }"#, false),
            ] {
                let partial = model::PartialResponse::default();
                let stores = stores.clone().reporting_to(partial.completeness());
                let found = match logql::parse(query) {
                    Ok(_) => line_times(&stores, query, 2000).await.len(),
                    Err(_) => trace_ids(&stores, query).await.len(),
                };
                assert_eq!(
                    (found == all.len(), partial.reasons().is_empty()),
                    (is_exact, is_exact),
                    "{count} {query}"
                );
            }
        });
    }
}

#[test]
fn a_join_fails_if_it_has_missed_a_match() {
    let mut all = slow_requests(1001);
    for request in &mut all {
        request.has_failed = true;
        request.pay_delays_ns = (30 * MINUTE_NS, 30 * MINUTE_NS);
    }
    block_on(async {
        let stores = stores(&all, 0).await.accepting_part(false);
        for join in ["trace.status = error", r#"trace in logql({service_name="pay"})"#] {
            let query = range_query(&format!(r#"{{service_name="web"}} | {join}"#), 2000);
            let error = stores.logs().range(query, &Limits::default()).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Limit, "{join}");
            assert!(error.message().contains("too many to follow"), "{error}");
        }
        // These traces are as long, but have no match.
        let unmatched = r#"{service_name="web"} | trace in logql({service_name="none"})"#;
        assert!(line_times(&stores, unmatched, 2000).await.is_empty());
    });
}

#[test]
fn a_join_that_cannot_see_a_delay_notes_its_margin() {
    let lines = r#"{service_name="web"} | trace in logql({service_name="pay"})"#;
    for (query, count, has_spans, span_minutes, expected) in [
        (lines, 3, true, 30, None),
        (lines, 3, true, 0, Some(NoteLevel::Scope)),
        (lines, 3, false, 30, Some(NoteLevel::Info)),
        (lines, 1001, true, 30, Some(NoteLevel::Info)),
        (r#"{service_name="web"} | trace.service = "pay""#, 3, true, 30, None),
        (r#"{service_name="web"} | trace.service = "pay""#, 1001, true, 30, Some(NoteLevel::Info)),
    ] {
        let mut all = slow_requests(count);
        let (sender, notes) = std::sync::mpsc::sync_channel(100);
        let last = all.last_mut().unwrap();
        (last.has_spans, last.pay_delays_ns) = (has_spans, (span_minutes * MINUTE_NS, 30 * MINUTE_NS));
        let found = block_on(async {
            let stores =
                stores(&all, 0).await.with_notes(Arc::new(move |level, _| sender.try_send(level).unwrap()));
            line_times(&stores, query, 2000).await.len()
        });
        let level = notes.try_iter().min().filter(|level| *level != NoteLevel::Scope || found < all.len());
        assert_eq!((found == all.len(), level), (expected.is_none(), expected), "{count} {query}");
    }
}

#[test]
fn a_join_of_two_searches_follows_a_delayed_span_and_keeps_the_traces_near_its_range() {
    let mut all = slow_requests(3);
    (all[0].has_failed, all[0].pay_delays_ns) = (true, (30 * MINUTE_NS, 0));
    // Both spans start before the range, and one ends in it.
    (all[1].has_failed, all[1].delay_ns) = (true, -2 * SECOND_NS);
    block_on(async {
        let stores = stores(&all, 0).await;
        for (operator, expected) in [("in", &all[..2]), ("not in", &all[2..])] {
            let query = format!("{{ trace:id {operator} traceql({{ status = error }}) }}");
            assert_eq!(
                trace_ids(&stores, &query).await,
                expected.iter().map(Request::id).collect(),
                "{query}"
            );
        }
    });
}

#[test]
fn a_long_trace_that_is_not_tested_causes_no_warning() {
    let mut all = slow_requests(2);
    (all[0].user, all[0].is_declined, all[0].web_ms) = (2, false, 5 * 3_600_000);
    block_on(async {
        let partial = model::PartialResponse::default();
        let stores = stores(&all, 0).await.reporting_to(partial.completeness());
        for (user, expected) in [(1, (1, 0)), (2, (0, 1))] {
            let query = format!(
                r#"{{ .user = "u{user}" && trace:id in logql({{service_name="pay"}} |= "declined") }}"#
            );
            assert_eq!((trace_ids(&stores, &query).await.len(), partial.reasons().len()), expected);
        }
    });
}

#[test]
fn a_joined_query_has_the_limits_of_the_tenant() {
    block_on(async {
        let stores = stores(&slow_requests(600), 0).await;
        let query = || range_query(r#"{service_name="web",x=""} | trace in logql({service_name="pay"})"#, 1);
        let limits = Limits { required_labels: vec!["x".into()], ..Limits::default() };
        let error = stores.logs().range(query(), &limits).await.unwrap_err();
        assert!(
            error
                .message()
                .starts_with("in the joined query logql({service_name=\"pay\"}): stream selector is")
        );

        let memory = ByteBudget::new("query", 40_000);
        let error =
            stores.logs().with_memory(memory.clone()).range(query(), &Limits::default()).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Limit);
        assert!(error.message().contains("values; let the joined query select less data"), "{error}");

        let too_short = Period(9 * MINUTE_NS);
        for (joined, limits, name) in [
            ("{}", Limits { max_search_duration: too_short, ..Limits::default() }, "max_search_duration"),
            (
                "{} | rate() by (trace:id)",
                Limits { max_metrics_duration: too_short, ..Limits::default() },
                "max_metrics_duration",
            ),
        ] {
            let mut query =
                range_query(&format!(r#"{{service_name="web"}} | trace in traceql({joined})"#), 1);
            let error = stores.logs().range(query.clone(), &limits).await.unwrap_err();
            assert!(error.message().contains(name), "{error}");
            query.end_ns = START_NS + too_short.ns();
            stores.logs().range(query, &limits).await.unwrap();
        }

        let limits = Limits { max_query_series: 5, ..Limits::default() };
        let slow = range_query(r#"{service_name="web"} | trace.duration > 2s"#, 1000);
        assert_eq!(stores.logs().range(slow, &limits).await.unwrap().stats.entries_returned, 600);
    });
}

#[test]
fn explanations_have_the_leaves_of_joined_queries() {
    block_on(async {
        let stores = stores(&slow_requests(3), 0).await;
        let tenants = [Tenant::single()];
        let limits = Limits::default();
        let query = range_query(
            r#"{a="b"} | trace.duration > 2s | user in logql({c="d"} | user in promql(locked))"#,
            1,
        );
        let mut explanation = stores.logs().explain_range(&query, &limits).await.unwrap();
        stores.explain_joins(&mut explanation, &tenants, &limits).await.unwrap();
        assert!(explanation.leaves[0].stages[0].why.contains("traceql({ trace:duration > 2s })"));
        let texts: Vec<&str> = explanation.leaves[1..].iter().map(|leaf| leaf.text.as_str()).collect();
        let expected = [
            "joined traceql: { traceDuration > 2s }",
            r#"joined logql: {c="d"} | user in promql(locked)"#,
            r#"joined promql: {__name__="locked"}"#,
        ];
        assert_eq!(texts, expected);
        let explain = async |text: &str| {
            stores.explain_other(text, Steps::instant(END_NS), &tenants, &limits).await.unwrap().unwrap()
        };
        let spans = explain(r#"{ trace:id in logql({a="b"}) && .user in promql(locked) }"#).await;
        let places: Vec<_> = spans.leaves[0].stages.iter().map(|stage| stage.done_by).collect();
        assert_eq!((places, spans.leaves[1].start_ns), (vec!["store", "engine"], END_NS - 5 * MINUTE_NS));
        let series =
            explain(r#"sum(locked) / max_over_time(logql(rate({a="b"}[1m]))[1h:1m] offset 1h)"#).await;
        let tree = ["/", "├─ sum", "│  └─ locked", "└─ max_over_time", "   └─ subquery"];
        assert_eq!(series.root[..5], tree);
        let joined = &series.leaves[1];
        assert_eq!([joined.start_ns, joined.end_ns].map(|ns| (END_NS + 1 - ns) / MINUTE_NS), [120, 60]);
    });
}

#[test]
fn joins_are_printed_as_they_are_parsed() {
    let lines = r#"{a="b"} | trace.duration > 2s | id not in span.id of traceql({ .x = ")" }) | distinct in"#;
    assert_eq!(logql::parse(lines).unwrap().to_string(), lines);
    let commented = logql::parse("{a=\"b\"} | id in logql( {c=`(`} # why)\n)").unwrap();
    assert_eq!(commented.to_string(), "{a=\"b\"} | id in logql({c=`(`})");
    let spans = r#"{ !trace:id in logql({a="b"} |= "\")") && status = error }"#;
    assert_eq!(traceql::parse(spans).unwrap().to_string(), spans);
    let metrics = r#"logql / logql(sum(rate({a="b"} | json [5m])))"#;
    assert_eq!(promql::parse(metrics).unwrap().to_string(), metrics);
}

#[test]
fn mistakes_are_named() {
    let deep = format!(r#"{{a="b"}}{}{}"#, r#" | id in logql({a="b"}"#.repeat(2000), ")".repeat(2000));
    let many = format!(r#"{{a="b"}}{}"#, " | trace.duration > 2s".repeat(9));
    for (language, text, expected) in [
        (Language::LogQl, r#"{a="b"} | id in logql({c="d"}"#, "logql( is not closed"),
        (Language::LogQl, r#"{a="b"} | trace.duration"#, "needs a field, an operator and a value"),
        (Language::LogQl, r#"{a="b"} | trace.duration > "x""#, "in the joined query traceql("),
        (Language::LogQl, r#"{a="b"} | trace.duration > 2s or c="d""#, "a join is a stage of its own"),
        (Language::LogQl, &deep, "a join holds more than 8 queries"),
        (Language::LogQl, &many, "joins more than 8 queries"),
        (Language::TraceQl, "{ trace:id in promql() }", "needs a query"),
        (Language::PromQl, "logql(rate({a=1}))", "in the joined query logql(rate({a=1})): parse error"),
    ] {
        let error = check(language, text).unwrap_err();
        assert!(error.message().contains(expected), "{error}");
    }
    let error = block_on(async { values(&stores(&[], 0).await, r#"logql({a="b"})"#).await.unwrap_err() });
    assert!(error.message().contains("selects lines and has no value"), "{error}");
    assert!(traceql::SpanFilter::parse(r#"{ trace:id in logql({a="b"}) }"#).is_err());
}

#[test]
fn trace_ids_are_found_in_texts() {
    let id = "4bf92f3577b34da6a3ce929d0e0e4736";
    let find = |text: &str| trace_id::find(text.replace('@', id).as_bytes()).map(u128::from_be_bytes);
    for text in
        ["trace_id=@", r#"{"traceId": "@"}"#, "grace TraceID:@ x", "trace=@", "traceparent: 00-@-00f0-01"]
    {
        assert_eq!(find(text), u128::from_str_radix(id, 16).ok(), "{text}");
    }
    for text in ["parent_trace_id=0123456789abcdef trace_id=@", "otelTraceID=@ lastTraceId=0123456789abcdef"]
    {
        assert_eq!(find(text), u128::from_str_radix(id, 16).ok(), "{text}");
    }
    let unnamed = model::go_regex::GoRegex::new(trace_id::UNNAMED_IDS).unwrap();
    for text in ["[main] [@-00f067aa0ba902b7] a", "[app,@,00f067aa0ba902b7]", "[app,@,00f067aa0ba902b7,true]"]
    {
        assert_eq!(find(text), u128::from_str_radix(id, 16).ok(), "{text}");
        assert!(unnamed.is_match(text.as_bytes()), "{text}");
    }
    for text in ["[@]", "[0@-00f067aa0ba902b7]", "[@-00f067aa0ba902b]", "x@-00f067aa0ba902b7]"] {
        assert_eq!(find(text), None, "{text}");
    }
    assert_eq!(
        find("traceID=123456789abcdef"),
        Some(0x123_4567_89ab_cdef),
        "Jaeger leaves out zeros at the front"
    );
    for text in ["@", "grace=@", "trace_id=@0", "trace_id=@x", "trace_id@", "trace_id=4bf9", "trace"] {
        assert_eq!(find(text), None, "{text}");
    }
}

#[test]
fn trace_ids_are_parsed_as_numbers_are() {
    for (length, byte) in (0..=33).flat_map(|length| (0..=u8::MAX).map(move |byte| (length, byte))) {
        let mut text = b"4bf92F3577b34da6a3ce929d0e0E47360"[..length].to_vec();
        if let Some(changed) = text.get_mut(usize::from(byte) % length.max(1)) {
            *changed = byte;
        }
        let digits = std::str::from_utf8(&text).ok().filter(|text| length <= 32 && !text.starts_with('+'));
        let expected = digits.and_then(|text| u128::from_str_radix(text, 16).ok());
        assert_eq!(trace_id::parse(&text).map(u128::from_be_bytes), expected, "{text:?}");
    }
}

#[test]
fn an_id_in_a_text_is_found_among_many_lines_that_only_speak_of_traces() {
    block_on(async {
        let stores = PerSignal::new(|_| MemoryStore::new());
        let with_id = format!("trace_id={:032x}", 7);
        for number in 0..200 {
            let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, END_NS);
            let text = if number == 100 { with_id.as_str() } else { "stack trace follows" };
            let ts_ns = START_NS + number * SECOND_NS;
            let metadata = Labels::default();
            batch.add_row(RowRef { ts_ns, body: text.as_bytes(), metadata: metadata.as_ref() });
            batch.end_stream(Labels::from_pairs([("app", "a"), ("pod", &number.to_string())]).as_ref());
            stores.logs.append(batch.build()).await.unwrap();
        }
        let stores = stores.map(|store| -> Arc<dyn Select> { Arc::new(store) });
        let stores = Stores::new(stores, Pool::new(1).unwrap(), Clock::manual(END_NS));
        let times = line_times(&stores, r#"{app="a"} | trace in logql({app="a"})"#, 10).await;
        assert_eq!(times, [START_NS + 100 * SECOND_NS]);
    });
}
