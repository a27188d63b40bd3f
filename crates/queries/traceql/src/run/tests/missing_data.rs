//! Queries while old spans cannot be read.

use super::*;
use base::ErrorKind;
use base::unit::DAY_NS;
use model::{RunStream, Selection, StreamQuery, StreamStats};

/// A store that reports missing data for the times before [`BASE_NS`] minus a day.
struct DamagedPast(MemoryStore);

impl Select for DamagedPast {
    fn select(&self, selection: Selection) -> RunStream {
        if selection.range.start_ns < BASE_NS - DAY_NS
            && let Err(error) = selection.completeness.report_missing("a block is damaged".to_owned())
        {
            return Box::pin(futures_util::stream::iter([Err(error)]));
        }
        self.0.select(selection)
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(query)
    }
}

#[tokio::test]
async fn unreadable_old_spans_matter_only_to_traces_that_lack_a_parent() {
    let store = MemoryStore::new();
    let limits = Limits::default();
    let order = [("order", text("x"))];
    // The second trace began before the range, and the third has an earlier root that can be read.
    let roots = [(1, 1, 1), (2, 1, -90), (3, 1, -90), (3, 9, -600)];
    let roots = roots.map(|(trace, id, minute)| span(trace, id, 0, minute, &order));
    let children = [1, 2, 3].map(|trace| span(trace, 2, 1, 2, &[]));
    push(&store, &Tenant::single(), &[group("ci", roots.into()), group("ci", children.into())]).await;
    let range = TimeRange::new(BASE_NS, BASE_NS + 5 * MINUTE_NS);
    let engine = TraceEngine::new(Arc::new(DamagedPast(store.clone())), Pool::inline());
    let search = async |query: &str, lookups_max| {
        let request = SearchRequest { range, ..search_request(query) };
        engine.clone().with_lookups_max(lookups_max).search(&request, &limits).await
    };
    for lookups_max in [1, 100] {
        for query in ["{}", r#"{ .order = "x" } > { name = "op2" }"#] {
            assert_eq!(ids(&search(query, lookups_max).await.unwrap().traces), [1, 2, 3], "{query}");
        }
    }
    assert_eq!(ids(&search("{ traceDuration > 5h }", 100).await.unwrap().traces), [3]);
    push(&store, &Tenant::single(), &[group("ci", vec![span(4, 2, 1, 2, &[])])]).await;
    for lookups_max in [1, 100] {
        assert_eq!(search("{}", lookups_max).await.unwrap_err().kind(), ErrorKind::Unavailable);
    }
    let unknown = engine.trace_by_id(&tenants(), [5; 16], Some(range), &limits).await.map(drop);
    assert_eq!(unknown.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test]
async fn a_search_notes_each_limit_that_can_hide_a_span() {
    let store = MemoryStore::new();
    // The child starts ten hours before its root.
    let spans = vec![span(1, 2, 1, -600, &[]), span(1, 1, 0, 1, &[]), span(2, 1, 0, 1, &[])];
    push(&store, &Tenant::single(), &[group("ci", spans)]).await;
    let damaged = TraceEngine::new(Arc::new(DamagedPast(store.clone())), Pool::inline());
    for (engine, query, expected) in [
        (engine(&store), "{ traceDuration > 5h }", None),
        (engine(&store).with_lookups_max(1), "{ traceDuration > 5h }", Some("before their root")),
        (engine(&store), r#"{ name = "op2" }"#, Some("from 2025-03-10T20:00:00Z to 2025-03-10T22:05:00Z")),
        (damaged, r#"{ name = "op2" }"#, Some("cannot be read")),
    ] {
        let (engine, notes) = noting(engine);
        let range = TimeRange::new(BASE_NS, BASE_NS + 5 * MINUTE_NS);
        let request = SearchRequest { range, limit: 1, ..search_request(query) };
        let found = engine.search(&request, &Limits::default()).await.unwrap().traces;
        let notes: String = notes.try_iter().map(|(_, text)| text).collect();
        assert_eq!(found.is_empty(), expected.is_some(), "{query}");
        assert!(expected.map_or(notes.is_empty(), |text| notes.contains(text)), "{query}: {notes}");
    }
}

#[tokio::test]
async fn a_search_that_finds_fewer_traces_than_its_limit_has_no_note() {
    let store = MemoryStore::new();
    push(&store, &Tenant::single(), &[group("ci", vec![span(1, 1, 0, 1, &[])])]).await;
    let (engine, notes) = noting(engine(&store));
    let request = SearchRequest { limit: 20, ..search_request("{}") };
    assert_eq!(ids(&engine.search(&request, &Limits::default()).await.unwrap().traces), [1]);
    assert_eq!(notes.try_iter().next(), None);
}
