use super::*;
use crate::run::pipeline::{OriginSpan, Trace};
use crate::run::tests::*;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::Span;
use model::trace::ScopeSpans;
use proptest::prelude::*;
use std::collections::BTreeMap;
use traceql_syntax::ast::{Expr, Pipeline};
use traceql_syntax::parse;

mod charts;
mod long_ranges;
mod shortcuts;

fn request(query: &str, minutes: i64, step: i64) -> SpanMetricsRequest {
    let Expr::Metrics(expr) = parse(query).unwrap().expr else { panic!("{query}") };
    let end_ns = BASE_NS + minutes * MINUTE_NS;
    let range_ns = step * MINUTE_NS;
    SpanMetricsRequest {
        tenants: tenants(),
        expr,
        steps: Steps { start_ns: BASE_NS, end_ns, step_ns: range_ns },
        range_ns,
    }
}

async fn run(store: &MemoryStore, query: &str) -> Result<SpanMetricsOutcome> {
    engine(store).metrics(request(query, 4, 1), &Limits::default()).await
}

fn labels(series: &Series) -> BTreeMap<String, Value> {
    let pairs = series.labels.iter().map(|(name, text)| Value::from_label(name, text));
    pairs.map(|(name, value)| (name.into_owned(), value)).collect()
}

/// One line per series: labels, then the values at the five steps, `-` for a missing value.
fn series_texts(found: &SpanMetricsOutcome) -> Vec<String> {
    let line = |series: &Series| {
        let labels: Vec<String> = labels(series)
            .iter()
            .map(|(name, value)| match value {
                Value::String(text) => format!("{name}={text}"),
                Value::Int(number) => format!("{name}={number}"),
                other => format!("{name}={other:?}"),
            })
            .collect();
        let value = |minute| {
            let point = series.points.iter().find(|point| point.0 == BASE_NS + minute * MINUTE_NS);
            point.map_or("-".to_owned(), |point| point.1.to_string())
        };
        let values: Vec<String> = (0..5).map(value).collect();
        format!("{}: {}", labels.join(","), values.join(" "))
    };
    found.series.iter().map(line).collect()
}

/// Store with two traces. In the first, shop calls db in the second minute.
async fn store_with_traces() -> MemoryStore {
    let store = MemoryStore::new();
    let code = |code| ("code", Value::Int(code));
    let n = |n| ("n", Value::Int(n));
    let mut failed = span(1, 2, 1, 1, &[code(500), n(3)]);
    failed.status = 2;
    let shop = vec![span(1, 1, 0, 0, &[code(200), n(1)]), failed, span(2, 1, 0, 3, &[code(200), n(8)])];
    let db = vec![span(1, 3, 2, 1, &[("rows", Value::Double(0.3))])];
    push(&store, &Tenant::single(), &[group("shop", shop), group("db", db)]).await;
    store
}

const TABLE: [(&str, &[&str]); 34] = [
    ("{} | count_over_time()", &["__name__=count_over_time: 1 2 0 1 0"]),
    ("{ .code = 404 } | count_over_time()", &[]),
    ("{ status = error } | rate()", &["__name__=rate: 0 0.016666666666666666 0 0 0"]),
    (
        "{} | count_over_time() by(resource.service.name)",
        &["resource.service.name=db: 0 1 0 0 0", "resource.service.name=shop: 1 1 0 1 0"],
    ),
    (
        "{} | count_over_time() by(span.code)",
        &["span.code=nil: 0 1 0 0 0", "span.code=200: 1 0 0 1 0", "span.code=500: 0 1 0 0 0"],
    ),
    (
        "{} | count_over_time() by(status, duration)",
        &["duration=1ms,status=error: 0 1 0 0 0", "duration=1ms,status=unset: 1 1 0 1 0"],
    ),
    ("{} | max_over_time(span.n)", &["__name__=max_over_time: 1 3 - 8 -"]),
    ("{} | min_over_time(.rows)", &["__name__=min_over_time: - 0.3 - - -"]),
    ("{} | sum_over_time(span.n) by(name)", &["name=op1: 1 - - 8 -", "name=op2: - 3 - - -"]),
    ("{} | avg_over_time(duration)", &["__name__=avg_over_time: 0.001 0.001 - 0.001 -"]),
    ("{} | quantile_over_time(span.n, 0.5, 1)", &["p=Double(0.5): 1 3 - 8 -", "p=Double(1.0): 1 3 - 8 -"]),
    (
        "{} | histogram_over_time(span.n) by(name)",
        &[
            "__bucket=Double(1.0),name=op1: 1 0 0 0 0",
            "__bucket=Double(4.0),name=op2: 0 1 0 0 0",
            "__bucket=Double(8.0),name=op1: 0 0 0 1 0",
        ],
    ),
    ("{} | histogram_over_time(duration)", &["__bucket=Double(0.001048576): 1 2 0 1 0"]),
    // If values are equal, the first labels win.
    ("{} | count_over_time() by(name) | topk(1)", &["name=op1: 1 - 0 1 0", "name=op2: - 1 - - -"]),
    ("{} | max_over_time(span.n) by(name) | bottomk(1)", &["name=op1: 1 - - 8 -", "name=op2: - 3 - - -"]),
    ("{} | count_over_time() > 1", &["__name__=count_over_time: - 2 - - -"]),
    (
        "{} | count_over_time() by(name) | topk(2) >= 1",
        &["name=op1: 1 - - 1 -", "name=op2: - 1 - - -", "name=op3: - 1 - - -"],
    ),
    ("{} | max_over_time(duration) < 1ms", &[]),
    ("{} | max_over_time(duration) = 1ms", &["__name__=max_over_time: 0.001 0.001 - 0.001 -"]),
    ("({ .code = 500 } | count_over_time()) / ({} | count_over_time())", &[": 0 0.5 - 0 -"]),
    ("({} | count_over_time()) * 2", &[": 2 4 0 2 0"]),
    ("1 - ({} | count_over_time())", &[": 0 -1 1 0 1"]),
    (
        "({ .code = 200 } | count_over_time() by(name)) + ({} | count_over_time() by(name))",
        &["name=op1: 2 0 0 2 0"],
    ),
    // A total is compared with each group.
    (
        "({} | count_over_time()) - ({} | count_over_time() by(name))",
        &["name=op1: 0 2 0 0 0", "name=op2: 1 1 0 1 0", "name=op3: 1 1 0 1 0"],
    ),
    (
        "({} | count_over_time() by(name)) / ({} | count_over_time())",
        &["name=op1: 1 0 - 1 -", "name=op2: 0 0.5 - 0 -", "name=op3: 0 0.5 - 0 -"],
    ),
    ("2 * 3 + ({} | count_over_time())", &[": 7 8 6 7 6"]),
    // These read complete traces.
    ("{ .code = 200 } > {} | count_over_time()", &["__name__=count_over_time: 0 1 0 0 0"]),
    ("{ .rows > 0 } << {} | count_over_time()", &["__name__=count_over_time: 1 1 0 0 0"]),
    ("{} | count() > 2 | count_over_time()", &["__name__=count_over_time: 1 2 0 0 0"]),
    ("{} | count_over_time() by(rootName)", &["rootName=op1: 1 2 0 1 0"]),
    ("{} | max_over_time(traceDuration)", &["__name__=max_over_time: 60.001 60.001 - 0.001 -"]),
    ("{ nestedSetParent < 0 } | count_over_time()", &["__name__=count_over_time: 1 0 0 1 0"]),
    ("({} | count_over_time()) / (2 * (3 - 1))", &[": 0.25 0.5 0 0.25 0"]),
    // A span that fulfils both conditions counts once.
    ("{ .code = 200 || name = \"op1\" } | count_over_time()", &["__name__=count_over_time: 1 0 0 1 0"]),
];

#[tokio::test]
async fn a_span_that_was_sent_again_with_another_start_counts_once() {
    let store = MemoryStore::new();
    for (version, code) in [(0, 100), (1, 200)] {
        let mut sent = span(1, 2, 1, 0, &[("code", Value::Int(code))]);
        sent.start_ns += version * base::unit::SECOND_NS;
        push(&store, &Tenant::single(), &[group("shop", vec![sent, span(version as u8 + 5, 2, 0, 0, &[])])])
            .await;
    }
    for store in [store.clone(), store.shuffled(1), store.shuffled(2)] {
        for (query, expected) in [
            ("{} | count_over_time()", "__name__=count_over_time: 2 1 0 0 0"),
            ("{} | sum_over_time(span.code)", "__name__=sum_over_time: - 200 - - -"),
        ] {
            assert_eq!(series_texts(&run(&store, query).await.unwrap()), [expected]);
        }
    }
}

#[tokio::test]
async fn queries_return_series() {
    let store = store_with_traces().await;
    for (query, expected) in TABLE {
        for store in [store.clone(), store.shuffled(3)] {
            let found = run(&store, query).await.unwrap();
            assert_eq!(series_texts(&found), expected, "{query}");
        }
    }
}

#[tokio::test]
async fn an_instant_query_has_one_window() {
    let store = store_with_traces().await;
    let steps = Steps::instant(BASE_NS + 3 * MINUTE_NS);
    let query =
        SpanMetricsRequest { steps, range_ns: 3 * MINUTE_NS, ..request("{} | count_over_time()", 0, 1) };
    let found = engine(&store).metrics(query, &Limits::default()).await.unwrap();
    assert_eq!(
        found.series[0].points,
        [(BASE_NS + 3 * MINUTE_NS, 3.0)],
        "the window is right-closed, so the first span is outside"
    );
}

#[tokio::test]
async fn complete_traces_are_read_only_if_necessary() {
    let store = store_with_traces().await;
    let stats = async |query| run(&store, query).await.unwrap().stats;
    let roots = stats("{ nestedSetParent < 0 && .code = 200 } | rate()").await;
    assert_eq!((roots.traces, roots.candidates), (0, 0));
    let rows = stats("{ .code = 200 } || { .rows > 0 } | select(.a) | by(name) | rate()").await;
    assert_eq!((rows.traces, rows.candidates), (0, 0));
    let ancestors = stats("{ .rows > 0 } << {} | rate()").await;
    assert_eq!((ancestors.traces, ancestors.candidates), (1, 1));
    let traces = stats("{} >> { .rows > 0 } | rate()").await;
    assert_eq!((traces.traces, traces.candidates), (1, 1));
    let both = stats("({ .n > 1 && rootName != nil } | rate()) + ({} | rate() by(traceDuration))").await;
    assert_eq!((both.traces, both.candidates), (4, 4));
}

#[tokio::test]
async fn exceeded_limits_are_reported() {
    let store = store_with_traces().await;
    let limits = Limits { max_query_series: 1, ..Limits::default() };
    let error = engine(&store).metrics(request("{} | rate() by(name)", 4, 1), &limits).await.unwrap_err();
    assert_eq!(error.kind(), base::ErrorKind::Limit);
    assert!(error.to_string().contains("more than 1 series, the limit max_query_series"), "{error}");
    let many = MemoryStore::new();
    let spans = (1..=40).map(|id| span(id, 1, 0, i64::from(id) % 4, &[])).collect();
    push(&many, &Tenant::single(), &[group("s", spans)]).await;
    let limits = Limits { max_query_memory: base::unit::ByteSize(2_000), ..Limits::default() };
    let query = request("{} | rate() by(rootName)", 4, 1);
    let error = engine(&many).metrics(query, &limits).await.unwrap_err();
    assert!(error.to_string().starts_with("query memory limit exceeded"), "{error}");
}

#[tokio::test]
async fn compare_counts_values_apart() {
    let store = store_with_traces().await;
    let found = series_texts(&run(&store, "{} | compare({ status = error }, 1)").await.unwrap());
    for expected in [
        "__meta_type=selection,span.code=500: 0 1 0 0 0",
        "__meta_type=baseline,span.code=200: 1 0 0 1 0",
        "__meta_type=baseline_total,resource.service.name=nil: 1 1 0 1 0",
        "__meta_type=selection_total,resource.service.name=nil: 0 1 0 0 0",
        "__meta_type=baseline,name=op1: 1 0 0 1 0",
        "__meta_type=baseline_total,name=nil: 1 1 0 1 0",
        "__meta_type=selection,rootName=op1: 0 1 0 0 0",
        "__meta_type=baseline,rootServiceName=shop: 1 1 0 1 0",
        "__meta_type=baseline,statusMessage=: 1 1 0 1 0",
        "__meta_type=selection,instrumentation:name=lib: 0 1 0 0 0",
    ] {
        assert!(found.iter().any(|series| series == expected), "{expected} is not in {found:#?}");
    }
    let is_second_name = |series: &String| series.starts_with("__meta_type=baseline,name=op3");
    assert!(!found.iter().any(is_second_name), "only the most frequent value");
    assert!(found.iter().all(|series| series.contains("__meta_type=")), "{found:#?}");
}

#[tokio::test]
async fn compare_reads_no_complete_traces_for_root_spans() {
    let store = store_with_traces().await;
    let compare = async |spans| run(&store, &format!("{spans} | compare({{ .n = 8 }})")).await.unwrap();
    let by_span = compare("{ nestedSetParent < 0 && true }").await;
    let by_trace = compare("{ nestedSetParent < 0 || false }").await;
    assert_eq!((by_span.stats.traces, by_trace.stats.traces), (0, 2));
    assert_eq!(series_texts(&by_span), series_texts(&by_trace));
}

#[tokio::test]
async fn exemplars_belong_to_their_series() {
    let store = store_with_traces().await;
    for (query, expected) in [
        ("{} | count_over_time() by(name)", vec![(0, 1, None), (0, 2, None), (1, 1, None)]),
        ("({} | count_over_time()) * 2", vec![(0, 1, None), (0, 1, None), (0, 2, None)]),
        ("{} | max_over_time(span.n)", vec![(0, 1, Some(1.0)), (0, 1, Some(3.0)), (0, 2, Some(8.0))]),
        (
            "{} | quantile_over_time(span.n, 0.5, 0.9) by(rootName)",
            vec![(0, 1, Some(1.0)), (0, 1, Some(3.0)), (0, 2, Some(8.0))],
        ),
    ] {
        let (found, _) = charts::chart(&store, query, 0, &Limits::default()).await;
        let exemplars = found.exemplars.iter().enumerate().flat_map(|(series, exemplars)| {
            exemplars.iter().map(move |exemplar| (series, exemplar.trace_id[0], exemplar.value))
        });
        assert_eq!(exemplars.collect::<Vec<_>>(), expected, "{query}");
    }
}

#[tokio::test]
async fn all_traces_are_counted() {
    let store = MemoryStore::new();
    let spans = |from| (from..from + 100).map(|id| span(id, 1, 0, i64::from(id) % 4, &[])).collect();
    push(&store, &Tenant::single(), &[group("a", spans(1)), group("b", spans(101))]).await;
    for max_query_memory in [1 << 30, 40_000] {
        let limits = Limits { max_query_memory: base::unit::ByteSize(max_query_memory), ..Limits::default() };
        let query = request("{} | count_over_time() by(rootName)", 4, 1);
        let found = engine(&store).metrics(query, &limits).await.unwrap();
        assert_eq!(series_texts(&found), ["rootName=op1: 50 50 50 50 0"]);
        assert_eq!((found.stats.traces, found.stats.candidates), (200, 200));
    }
}

#[tokio::test]
async fn only_the_last_version_of_a_span_counts() {
    let store = MemoryStore::new();
    let state = |state: &str, status| {
        let mut span = span(1, 1, 0, 1, &[("state", Value::String(state.to_owned()))]);
        (span.status, span.duration_ns) = (status, i64::from(status) * 1_000_000);
        span
    };
    for version in [state("running", 0), state("failed", 2)] {
        push(&store, &Tenant::single(), &[group("shop", vec![version, span(2, 1, 0, 1, &[])])]).await;
    }
    for (query, expected) in [
        ("{} | count_over_time()", vec!["__name__=count_over_time: 0 2 0 0 0"]),
        ("{ span.state != nil } | count_over_time() by(span.state)", vec!["span.state=failed: 0 1 0 0 0"]),
        ("{ span.state = \"failed\" } | count_over_time()", vec!["__name__=count_over_time: 0 1 0 0 0"]),
        ("{ span.state = \"running\" } | count_over_time()", vec![]),
        ("{ span.state = \"running\" || resource.service.name = \"shop\" } | max_over_time(duration)", {
            vec!["__name__=max_over_time: - 0.002 - - -"]
        }),
        ("{ rootName = \"op1\" } | count_over_time()", vec!["__name__=count_over_time: 0 2 0 0 0"]),
    ] {
        for store in [store.clone(), store.shuffled(5)] {
            assert_eq!(series_texts(&run(&store, query).await.unwrap()), expected, "{query}");
        }
    }
}

const FILTERS: [&str; 12] = [
    "{}",
    "{ .a = 1 }",
    "{ .a = \"x\" || name = \"op2\" }",
    "{ .a = 1 || .b = true || span.a != nil && resource.b = 1 }",
    "{ .a = 1 } || { .b = true }",
    "{ .a = 1 } && { .b = true }",
    "{ .a != nil } > { name = \"op2\" }",
    "{ .a = 1 } !>> { .b != nil }",
    "{ .a != nil } &~ { .b != nil }",
    "{ rootServiceName = \"s1\" }",
    "{} | by(name) | count() > 1",
    "{ .a != nil } | { .b != nil }",
];

type Values = BTreeMap<String, Vec<(i64, f64)>>;

/// Start of a span, numbers of its attribute `a`, and its name.
type SelectedSpan = (i64, Vec<f64>, String);

/// Spans that `query` selects, evaluated trace by trace.
fn selected_spans(groups: &[ScopeSpans], query: &str) -> Vec<SelectedSpan> {
    let mut by_trace: BTreeMap<u8, Vec<OriginSpan<'_>>> = BTreeMap::new();
    for span in origin_spans(groups) {
        by_trace.entry(span.span.trace_id()[0]).or_default().push(span);
    }
    let Expr::Spans(pipeline) = parse(query).unwrap().expr else { panic!("{query}") };
    by_trace.values().flat_map(|spans| selected_spans_of_trace(spans, &pipeline)).collect()
}

fn selected_spans_of_trace(spans: &[OriginSpan<'_>], pipeline: &Pipeline) -> Vec<SelectedSpan> {
    let trace = Trace::new(spans);
    let selected = |at: usize| {
        let span = spans[at].span;
        let attributes = span.to_span().attributes;
        let attribute = attributes.iter().find(|(name, _)| name == "a").map(|(_, value)| value);
        let number = |value: &Value| match value {
            Value::Int(number) => Some(*number as f64),
            Value::Double(number) => Some(*number),
            _ => None,
        };
        let numbers = match attribute {
            Some(Value::Array(values)) => values.iter().filter_map(number).collect(),
            value => value.and_then(number).into_iter().collect(),
        };
        (span.start_ns(), numbers, span.name().to_owned())
    };
    trace.run(pipeline).into_iter().flat_map(|set| set.spans).map(selected).collect()
}

/// Series of `{filter} | {function} by(name)`, computed window by window.
fn naive_series(groups: &[ScopeSpans], filter: &str, function: &str, steps: &Steps) -> Values {
    let spans = selected_spans(groups, filter);
    let mut series = Values::new();
    for (_, _, name) in &spans {
        series.entry(name.clone()).or_default();
    }
    for (name, points) in &mut series {
        for step in 0..steps.count() {
            let end_ns = steps.ts_ns(step);
            let is_in_window = |start_ns: i64| end_ns - steps.step_ns < start_ns && start_ns <= end_ns;
            let window =
                spans.iter().filter(|(start_ns, _, span_name)| span_name == name && is_in_window(*start_ns));
            let numbers: Vec<f64> = window.clone().flat_map(|(_, numbers, _)| numbers).copied().collect();
            let sum: f64 = numbers.iter().sum();
            let value = match function.split('(').next().unwrap_or_default() {
                "count_over_time" => Some(window.count() as f64),
                "rate" => Some(window.count() as f64 / (steps.step_ns as f64 / 1e9)),
                _ if numbers.is_empty() => None,
                "sum_over_time" => Some(sum),
                "avg_over_time" => Some(sum / numbers.len() as f64),
                "max_over_time" => numbers.iter().copied().reduce(f64::max),
                "min_over_time" => numbers.iter().copied().reduce(f64::min),
                _ => Some(median(numbers)),
            };
            points.extend(value.map(|value| (end_ns, value)));
        }
    }
    series.retain(|_, points| points.iter().any(|point| point.1 != 0.0) || function.contains("span.a"));
    series.retain(|_, points| !points.is_empty());
    series
}

fn median(mut numbers: Vec<f64>) -> f64 {
    numbers.sort_by(f64::total_cmp);
    let last = numbers.len() - 1;
    (numbers[last / 2] + numbers[last.div_ceil(2)]) / 2.0
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn series_match_the_naive_ones(
        parameters in prop::collection::vec(
            (1u8..5, 1u8..4, prop_oneof![Just(0u8), 10u8..16], 0i64..40, any_attributes(), any_attributes(), any::<bool>()),
            1..12,
        ),
        seed in any::<u64>(),
        step in 1i64..9,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let groups = span_groups(parameters);
        let store = MemoryStore::new();
        runtime.block_on(push(&store, &Tenant::single(), &groups));
        let store = store.shuffled(seed);
        for filter in FILTERS {
            for function in [
                "rate()", "count_over_time()", "sum_over_time(span.a)", "avg_over_time(span.a)",
                "max_over_time(span.a)", "min_over_time(span.a)", "quantile_over_time(span.a, 0.5)",
            ] {
                let query = request(&format!("{filter} | {function} by(name)"), 30, step);
                let expected = naive_series(&groups, filter, function, &query.steps);
                let found = runtime.block_on(engine(&store).metrics(query, &Limits::default())).unwrap();
                let found: Values = found.series.into_iter().map(|series| {
                    let Some(Value::String(name)) = labels(&series).remove("name") else { panic!("no name") };
                    (name, series.points)
                }).collect();
                prop_assert!(are_close(&found, &expected), "{} | {}: {:?} {:?}", filter, function, found, expected);
            }
        }
    }
}

fn are_close(a: &Values, b: &Values) -> bool {
    let is_close = |a: &(i64, f64), b: &(i64, f64)| a.0 == b.0 && (a.1 - b.1).abs() <= 1e-9;
    let are_points_close = |a: &[(i64, f64)], b: &[(i64, f64)]| {
        a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_close(a, b))
    };
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.0 == b.0 && are_points_close(a.1, b.1))
}

/// The naive twin of weights: a store that has each span as often as its weight says.
#[tokio::test]
async fn a_sampled_span_counts_like_as_many_copies() {
    let sampled = MemoryStore::new();
    let copied = MemoryStore::new();
    let mut originals = Vec::new();
    let mut copies = Vec::new();
    let kinds = [("", None, 1), ("ot=th:8", None, 2), ("a=b,ot=th:c", Some(0.5), 4), ("", Some(0.125), 8)];
    for (at, (trace_state, ratio, weight)) in
        (0..).zip(kinds.into_iter().chain([("trefoil=unsampled", None, 0)]))
    {
        for minute in 0..3 {
            let mut attributes = vec![("n", Value::Int(i64::from(at) * 3 + minute))];
            attributes.extend(ratio.map(|ratio| ("ratio", Value::Double(ratio))));
            let first = 50 * at + 10 * minute as u8;
            let of_trace = |trace| Span { status: at % 3, ..span(trace, 1 + at % 2, 0, minute, &attributes) };
            copies.extend((first..first + weight).map(of_trace));
            let mut original = of_trace(first);
            original.details.trace_state = trace_state.to_owned();
            originals.push(original);
        }
    }
    push(&sampled, &Tenant::single(), &[group("shop", originals)]).await;
    push(&copied, &Tenant::single(), &[group("shop", copies)]).await;
    let limits = Limits {
        metrics_generator_processor_span_metrics_span_multiplier_key: "ratio".to_owned(),
        ..Limits::default()
    };
    for query in [
        "{} | count_over_time()",
        "{} | count_over_time() by(name, status)",
        "{ status = error } | count_over_time() by(span.n)",
        "{ rootName != \"x\" } | count_over_time()",
        "({ status = error } | count_over_time()) / ({} | count_over_time())",
        "{} | sum_over_time(span.n)",
        "{} | avg_over_time(span.n) by(name)",
        "{} | max_over_time(span.n)",
        "{} | quantile_over_time(span.n, 0.1, 0.5, 0.9)",
        "{} | histogram_over_time(span.n)",
        "{} | compare({ status = error })",
    ] {
        let found = engine(&sampled).metrics(request(query, 4, 1), &limits).await.unwrap();
        let expected = run(&copied, query).await.unwrap();
        assert_eq!(series_texts(&found), series_texts(&expected), "{query}");
        assert!(found.is_extrapolated && !expected.is_extrapolated, "{query}");
    }
    let stored = run(&sampled, "({} | count_over_time()) * 1 with(extrapolate=false)").await.unwrap();
    assert_eq!((series_texts(&stored), stored.is_extrapolated), (vec![": 5 5 5 0 0".to_owned()], false));
    let error = parse("{} | rate() with(extrapolate=1)").unwrap_err().to_string();
    assert!(error.contains("the hint extrapolate=1 must be true or false"), "{error}");
}

#[tokio::test]
async fn quantiles_take_weights_that_are_no_whole_numbers() {
    let store = MemoryStore::new();
    // The ones stand for 3,200 spans, and the twos for 2,400.
    let spans = (0..4800u64).map(|at| {
        let mut span = span(1, 1, 0, 0, &[("n", Value::Int(1 + at as i64 % 2))]);
        span.span_id = at.to_be_bytes();
        span.details.trace_state = if at % 2 == 0 { "ot=th:4" } else { "" }.to_owned();
        span
    });
    push(&store, &Tenant::single(), &[group("shop", spans.collect())]).await;
    let found = run(&store, "{} | quantile_over_time(span.n, 0.55, 0.59)").await.unwrap();
    assert_eq!(series_texts(&found), ["p=Double(0.55): 1 - - - -", "p=Double(0.59): 2 - - - -"]);
}

#[tokio::test]
async fn neighbours_share_a_weight_only_if_their_thresholds_are_equal() {
    let store = MemoryStore::new();
    let states = [
        "ot=rv:f0000000000001;th:8",
        "ot=rv:f0000000000002;th:8",
        "",
        "ot=rv:f0000000000002;th:c",
        "ot=rv:1;th:8;aaaaaaa;x",
        "ot=rv:1;th:e;aaaaaaa;x",
    ];
    let spans = (1..).zip(states).map(|(id, trace_state)| {
        let mut span = span(id, id, 0, 1, &[]);
        span.start_ns -= 100 - i64::from(id);
        span.details.trace_state = trace_state.to_owned();
        span
    });
    push(&store, &Tenant::single(), &[group("shop", spans.collect())]).await;
    let found = run(&store, "{} | count_over_time()").await.unwrap();
    assert_eq!(
        series_texts(&found),
        [format!("__name__=count_over_time: 0 {} 0 0 0", 2 + 2 + 1 + 4 + 2 + 8)]
    );
}
