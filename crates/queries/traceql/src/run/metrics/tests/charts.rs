//! Results for clients of Tempo's API: their labels, their exemplars, and the limit on their series.

use super::*;
use base::unit::ByteSize;
use model::PartialResponse;

/// The chart of `query` with five exemplars, and the reasons why it is partial.
pub(super) async fn chart(
    store: &MemoryStore,
    query: &str,
    series_max: usize,
    limits: &Limits,
) -> (SpanMetricsOutcome, Vec<String>) {
    let partial = PartialResponse::default();
    let options =
        ChartOptions { exemplars: 5, series_max, accepts_part: true, completeness: partial.completeness() };
    let outcome = engine(store).chart(request(query, 4, 1), &options, limits).await.unwrap();
    (outcome, partial.reasons())
}

/// Store with a root span for each of `users`, in ten pushes. The spans have several times, and several values of `n`.
async fn store_with_users(users: impl Iterator<Item = u32>) -> MemoryStore {
    let of_user = |(at, user): (u32, u32)| {
        let attributes = [("user", text(&format!("u{user:05}"))), ("n", Value::Int(1 << (at % 3)))];
        let mut span = span(0, 1, 0, i64::from(at % 5), &attributes);
        span.trace_id = u128::from(at + 1).to_be_bytes();
        span
    };
    let store = MemoryStore::new();
    let spans: Vec<Span> = (0..).zip(users).map(of_user).collect();
    for (at, some) in spans.chunks(spans.len().div_ceil(10)).enumerate() {
        push(&store, &Tenant::single(), &[group(&format!("s{at}"), some.to_vec())]).await;
    }
    store
}

#[tokio::test]
async fn series_have_the_labels_that_tempo_gives_them() {
    let store = store_with_traces().await;
    let table: [(&str, &[&str]); 9] = [
        ("{ .code = 404 } | rate()", &["__name__=rate: 0 0 0 0 0"]),
        ("{ .code = 404 } | rate() by(name)", &[]),
        ("{ .code = 404 } | max_over_time(duration)", &[]),
        (
            "({ .code = 404 } | rate()) / ({} | count_over_time())",
            &["__name__=(rate / count_over_time): 0 0 - 0 -"],
        ),
        ("({} | count_over_time()) * 2", &["__name__=count_over_time: 2 4 0 2 0"]),
        ("{ .rows > 0 } | count_over_time() by(span.code, name)", &["name=op3: 0 1 0 0 0"]),
        ("{ .rows > 0 } | count_over_time() by(span.n, span.code)", &["span.n=nil: 0 1 0 0 0"]),
        ("{ .rows > 0 } | histogram_over_time(span.rows) by(span.n)", &["__bucket=Double(0.5): 0 1 0 0 0"]),
        ("({ .rows > 0 } | rate() by(span.n)) / ({} | rate())", &["span.n=nil: 0 0.5 - 0 -"]),
    ];
    for (query, expected) in table {
        let (found, reasons) = chart(&store, query, 0, &Limits::default()).await;
        assert_eq!(series_texts(&found), expected, "{query}");
        assert!(reasons.is_empty(), "{query}: {reasons:?}");
    }
    let compare = "{} | compare({ status = error })";
    let (found, _) = chart(&store, compare, 1, &Limits::default()).await;
    assert_eq!(found.series, run(&store, compare).await.unwrap().series);
}

#[tokio::test]
async fn exemplars_lie_where_their_series_has_a_value() {
    let store = MemoryStore::new();
    let of = |(id, minute, n)| span(id, id, 0, minute, &[("n", Value::Int(n))]);
    let spans = [(1, 1, 1), (2, 1, 9), (3, 2, 9), (4, 2, 1)].map(of);
    push(&store, &Tenant::single(), &[group("shop", spans.to_vec())]).await;
    for (query, expected) in [
        ("{} | quantile_over_time(span.n, 0, 1)", vec![vec![(1, Some(1.0))], vec![(3, Some(9.0))]]),
        ("{} | max_over_time(span.n) by(name) | topk(1)", vec![vec![], vec![(3, Some(9.0))]]),
        ("{} | sum_over_time(span.n) by(name) > 5", vec![vec![], vec![(3, Some(9.0))]]),
        ("({} | max_over_time(span.n)) * 1000", vec![vec![(1, None), (3, None)]]),
    ] {
        let (found, _) = chart(&store, query, 0, &Limits::default()).await;
        let of_series =
            |some: &Vec<SpanExemplar>| some.iter().map(|one| (one.trace_id[0], one.value)).collect();
        assert_eq!(found.exemplars.iter().map(of_series).collect::<Vec<Vec<_>>>(), expected, "{query}");
    }
}

#[tokio::test]
async fn only_a_caller_that_collects_the_reasons_gets_a_part_of_the_series() {
    let store = store_with_users([1, 2, 2, 3, 3, 3].into_iter()).await;
    let limits = Limits { max_query_series: 2, ..Limits::default() };
    for query in ["{} | count_over_time() by(span.user)", "{} | count_over_time() by(span.user) >= 0"] {
        for (requested, users, limit) in [
            (0, &["u00002", "u00003"][..], "more than 2 series, the limit max_query_series"),
            (3, &["u00002", "u00003"], "more than 2 series, the limit max_query_series"),
            (1, &["u00003"], "more than 1 series, the limit maxSeries"),
        ] {
            let (found, reasons) = chart(&store, query, requested, &limits).await;
            let found: Vec<_> = found.series.iter().filter_map(|one| one.labels.get("span.user")).collect();
            assert_eq!(found, users, "{query}");
            assert!(matches!(&*reasons, [reason] if reason.contains(limit)), "{query}: {reasons:?}");
        }
        for (accepts_part, completeness) in
            [(true, Completeness::REQUIRED), (false, PartialResponse::default().completeness())]
        {
            let options = ChartOptions { exemplars: 0, series_max: 0, accepts_part, completeness };
            assert!(engine(&store).chart(request(query, 4, 1), &options, &limits).await.is_err(), "{query}");
        }
        assert!(engine(&store).metrics(request(query, 4, 1), &limits).await.is_err(), "{query}");
    }
    let (found, reasons) =
        chart(&store, "{} | max_over_time(span.n) by(span.user) | bottomk(1) = 4", 1, &limits).await;
    assert_eq!((series_texts(&found), reasons), (vec!["span.user=u00002: - - 4 - -".to_owned()], vec![]));
}

/// Spans of 10,000 users, of which the last has 40 more.
async fn store_with_many_users() -> MemoryStore {
    store_with_users((0..10_000).chain([9999; 40])).await
}

#[tokio::test]
async fn series_beyond_the_limit_take_no_memory() {
    let store = store_with_many_users().await;
    let limits = Limits { max_query_series: 3, max_query_memory: ByteSize(3 << 20), ..Limits::default() };
    let query = "{} | count_over_time() by(span.user)";
    let error = engine(&store).metrics(request(query, 4, 1), &limits).await.unwrap_err();
    assert!(error.to_string().starts_with("query memory limit exceeded"), "{error}");
    let (found, reasons) = chart(&store, query, 0, &limits).await;
    assert_eq!(series_texts(&found).last().unwrap(), "span.user=u09999: 8 8 8 8 9");
    assert_eq!((found.series.len(), reasons.len()), (3, 1));
}

#[tokio::test]
async fn compare_leaves_out_the_rarest_values_when_memory_is_short() {
    let store = store_with_many_users().await;
    let query = "{} | compare({ status = error }, 1)";
    let (all, reasons) = chart(&store, query, 0, &Limits::default()).await;
    assert!(reasons.is_empty(), "{reasons:?}");
    let limits = Limits { max_query_memory: ByteSize(8 << 20), ..Limits::default() };
    let (found, reasons) = chart(&store, query, 0, &limits).await;
    assert_eq!(series_texts(&found), series_texts(&all));
    assert!(matches!(&*reasons, [reason] if reason.contains("more than 4096 values")), "{reasons:?}");
}

/// Takes the series of the users with the most spans from a complete result, as long as all series of a user fit.
fn naive_cut(all: Vec<Series>, users: &[u32], series_max: usize) -> Vec<Series> {
    let user = |series: &Series| series.labels.get("span.user").unwrap()[1..].parse::<u32>().unwrap();
    let mut ranked = users.to_vec();
    ranked.sort_by_key(|one| (std::cmp::Reverse(users.iter().filter(|other| *other == one).count()), *one));
    ranked.dedup();
    let count_of = |some: &[u32]| all.iter().filter(|series| some.contains(&user(series))).count();
    while count_of(&ranked) > series_max {
        ranked.pop();
    }
    all.into_iter().filter(|series| ranked.contains(&user(series))).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn the_kept_series_are_those_with_the_most_spans_and_are_exact(
        users in prop::collection::vec(0u32..12, 1..60),
        series_max in 3usize..14,
        seed in any::<u64>(),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let store = runtime.block_on(store_with_users(users.iter().copied())).shuffled(seed);
        for spans in ["{}", "{ rootName = \"op1\" }"] {
            for function in ["rate()", "max_over_time(span.n)", "quantile_over_time(span.n, 0.5, 1)", "histogram_over_time(span.n)"] {
                let query = format!("{spans} | {function} by(span.user)");
                let all = runtime.block_on(run(&store, &query)).unwrap().series;
                let (found, reasons) = runtime.block_on(chart(&store, &query, series_max, &Limits::default()));
                prop_assert_eq!(reasons.len(), usize::from(all.len() > series_max), "{}", &query);
                prop_assert_eq!(found.series, naive_cut(all, &users, series_max), "{}", &query);
            }
        }
    }
}

#[tokio::test]
async fn too_many_spans_to_compare_cause_a_warning_but_fail_no_rule() {
    let store = MemoryStore::new();
    for service in 0..200u64 {
        let numbered = |at: u64| Span {
            span_id: at.to_be_bytes(),
            start_ns: BASE_NS + at as i64,
            ..span(1, 1, 0, 0, &[])
        };
        push(&store, &Tenant::single(), &[group(&service.to_string(), (1..=100).map(numbered).collect())])
            .await;
    }
    for (bytes, is_given_up) in [(1 << 30, false), (512 << 10, true)] {
        let (engine, notes) =
            noting(TraceEngine::new(std::sync::Arc::new(store.clone()), base::Pool::inline()));
        let limits = Limits { max_query_memory: ByteSize(bytes), ..Limits::default() };
        let outcome = engine.metrics(request("{} | count_over_time()", 4, 1), &limits).await.unwrap();
        assert_eq!(series_texts(&outcome), ["__name__=count_over_time: 0 20000 0 0 0"]);
        assert_eq!(notes.try_iter().any(|(level, _)| level == crate::run::NoteLevel::Warning), is_given_up);
    }
}

#[tokio::test]
async fn the_note_on_versions_needs_a_span_that_was_sent_again_with_another_start() {
    let store = MemoryStore::new();
    for (delay_ns, has_note) in [(1, false), (1_000, true)] {
        let version = Span { start_ns: BASE_NS + delay_ns, ..span(1, 1, 0, 0, &[]) };
        push(&store, &Tenant::single(), &[group("shop", vec![version])]).await;
        let (engine, notes) =
            noting(TraceEngine::new(std::sync::Arc::new(store.clone()), base::Pool::inline()));
        let query = request("{} | count_over_time()", 4, 1);
        let outcome = engine.metrics(query, &Limits::default()).await.unwrap();
        assert_eq!(series_texts(&outcome), ["__name__=count_over_time: 0 1 0 0 0"]);
        assert_eq!(notes.try_iter().any(|(_, text)| text.contains("ten seconds")), has_note);
    }
}
