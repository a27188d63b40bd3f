//! Searches that pass on their results early.

use super::*;
use base::unit::DAY_NS;
use std::sync::Mutex;

/// The early parts of a search over the two days before [`BASE_NS`], then its rest, and the result of the ordinary search.
async fn parts(store: &MemoryStore, query: &str, limit: usize) -> (Vec<SearchOutcome>, Vec<TraceMatch>) {
    let range = TimeRange::new(BASE_NS - 2 * DAY_NS, BASE_NS);
    let request = SearchRequest { range, limit, ..search_request(query) };
    let limits = Limits::default();
    let parts = Mutex::new(Vec::new());
    let early = |part| -> BoxFuture<'_, Result<()>> {
        parts.lock().unwrap().push(part);
        Box::pin(std::future::ready(Ok(())))
    };
    let rest = engine(store).search_in_parts(&request, &limits, Some(&early)).await.unwrap();
    let mut parts = parts.into_inner().unwrap();
    parts.push(rest);
    (parts, engine(store).search(&request, &limits).await.unwrap().traces)
}

#[tokio::test]
async fn a_rare_trace_is_passed_on_before_older_spans_are_searched() {
    let store = MemoryStore::new();
    let rare = |trace, minute| span(trace, 1, 0, minute, &[("rare", Value::Bool(true))]);
    let spans = vec![rare(1, -5), rare(2, -30), rare(3, -2000), span(4, 1, 0, -10, &[])];
    push(&store, &Tenant::single(), &[group("shop", spans)]).await;
    let (parts, _) = parts(&store, "{ span.rare = true }", 20).await;
    let seen: Vec<_> = parts.iter().map(|part| (ids(&part.traces), part.stats.candidates)).collect();
    assert_eq!(seen, [(vec![1], 1), (vec![2], 2), (vec![3], 3), (vec![], 3)]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn the_parts_have_the_traces_of_an_ordinary_search(
        spans in prop::collection::vec((1..40u8, prop_oneof![-90..5i64, -3000..0i64], 0..3i64), 0..60),
        query in prop::sample::select(vec!["{}", "{ .n = 1 }", "{ .n > 0 } | count() > 1"]),
        limit in 1..30usize,
    ) {
        let spans = spans.into_iter().zip(1..);
        let spans = spans.map(|((trace, minute, n), id)| span(trace, id, 0, minute, &[("n", Value::Int(n))]));
        let (parts, whole) = tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
            let store = MemoryStore::new();
            push(&store, &Tenant::single(), &[group("shop", spans.collect())]).await;
            parts(&store, query, limit).await
        });
        let mut joined: Vec<TraceMatch> = parts.into_iter().flat_map(|part| part.traces).collect();
        joined.sort_by_key(|trace| (std::cmp::Reverse(trace.start_ns), trace.id));
        prop_assert_eq!(joined, whole);
    }
}
