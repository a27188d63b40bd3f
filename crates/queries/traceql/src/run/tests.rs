mod in_parts;
mod missing_data;

use super::*;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Attributes, Event, Link, Origin};
use model::trace::TraceMatch;
use model::{Append as _, BatchBuilder, RowRef, Signal, SpanColumns};
use proptest::prelude::*;
use std::collections::BTreeMap;
use traceql_syntax::ast::Field;
use traceql_syntax::ast::{Expr, Pipeline};

pub(super) const BASE_NS: i64 = 1_741_640_400_000_000_000;
pub(super) const MINUTE_NS: i64 = base::unit::MINUTE_NS;

pub(super) fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

pub(super) fn origin(service: &str) -> Origin {
    let mut origin = Origin::default();
    origin.scope.name = "lib".into();
    origin.resource.attributes = vec![("service.name".into(), text(service))];
    origin
}

pub(super) fn span(trace: u8, id: u8, parent: u8, minute: i64, attributes: &[(&str, Value)]) -> Span {
    let attributes = attributes.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
    Span {
        trace_id: [trace; 16],
        span_id: [id; 8],
        parent_id: [parent; 8],
        start_ns: BASE_NS + minute * MINUTE_NS,
        duration_ns: 1_000_000,
        name: format!("op{id}"),
        attributes,
        ..Span::default()
    }
}

pub(super) async fn push(store: &MemoryStore, tenant: &Tenant, groups: &[ScopeSpans]) {
    let mut batch = BatchBuilder::new(tenant.clone(), Signal::Span, BASE_NS);
    for group in groups {
        for span in &group.spans {
            let metadata = span.metadata();
            let mut body = Vec::new();
            span.encode_body(&mut body);
            batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() });
        }
        batch.end_stream(group.origin.labels().as_ref());
    }
    store.append(batch.build()).await.unwrap();
}

pub(super) fn group(service: &str, spans: Vec<Span>) -> ScopeSpans {
    ScopeSpans { origin: origin(service), spans }
}

/// All spans of `groups`, each with its origin.
pub(super) fn origin_spans(groups: &[ScopeSpans]) -> Vec<OriginSpan<'_>> {
    let of_group = |group: &'_ ScopeSpans| {
        // Tests are short, so the columns may stay in memory.
        let columns: &'static SpanColumns = Box::leak(Box::new(SpanColumns::from_spans(&group.spans)));
        columns.spans()
    };
    groups
        .iter()
        .flat_map(|group| of_group(group).map(|span| OriginSpan { span, origin: &group.origin }))
        .collect()
}

pub(super) fn engine(store: &MemoryStore) -> TraceEngine {
    TraceEngine::new(Arc::new(store.clone()), Pool::new(2).unwrap())
}

/// Returns `engine` and the notes that its queries make.
pub(super) fn noting(engine: TraceEngine) -> (TraceEngine, std::sync::mpsc::Receiver<(NoteLevel, String)>) {
    let (sender, notes) = std::sync::mpsc::sync_channel(100);
    (
        engine.with_notes(Arc::new(move |level, text| sender.try_send((level, text.to_owned())).unwrap())),
        notes,
    )
}

pub(super) fn tenants() -> Vec<Tenant> {
    vec![Tenant::single()]
}

fn pipeline(query: &str) -> Pipeline {
    match traceql_syntax::parse(query).unwrap().expr {
        Expr::Spans(pipeline) => pipeline,
        Expr::Metrics(_) => panic!("{query}"),
    }
}

fn search_request(query: &str) -> SearchRequest {
    SearchRequest {
        tenants: tenants(),
        pipeline: pipeline(query),
        range: TimeRange::ALL,
        duration_ns: 0..=i64::MAX,
        limit: 20,
        spans_per_spanset: 3,
        completeness: model::Completeness::REQUIRED,
    }
}

async fn search(store: &MemoryStore, query: &str) -> SearchOutcome {
    engine(store).search(&search_request(query), &Limits::default()).await.unwrap()
}

fn ids(traces: &[TraceMatch]) -> Vec<u8> {
    traces.iter().map(|trace| trace.id[0]).collect()
}

#[tokio::test]
async fn a_trace_has_the_spans_of_all_streams() {
    let store = MemoryStore::new();
    let first = vec![group("shop", vec![span(1, 1, 0, 0, &[]), span(2, 1, 0, 0, &[])])];
    let later = vec![group("db", vec![span(1, 2, 1, 3, &[]), span(1, 3, 1, 2, &[])])];
    let again = vec![group("shop", vec![span(1, 4, 1, 5, &[]), span(1, 1, 0, 0, &[])])];
    for groups in [&first, &later, &again] {
        push(&store, &Tenant::single(), groups).await;
    }
    let expected = vec![
        group("shop", vec![span(1, 1, 0, 0, &[]), span(1, 4, 1, 5, &[])]),
        group("db", vec![span(1, 3, 1, 2, &[]), span(1, 2, 1, 3, &[])]),
    ];
    for store in [store.clone(), store.shuffled(1), store.shuffled(2)] {
        let is_close = Some(TimeRange::new(BASE_NS, BASE_NS));
        for is_close in [None, is_close] {
            let outcome =
                engine(&store).trace_by_id(&tenants(), [1; 16], is_close, &Limits::default()).await.unwrap();
            assert_eq!((&outcome.groups, outcome.partial), (&expected, None));
            assert_eq!((outcome.stats.traces, outcome.stats.spans), (1, 5));
            assert!(outcome.stats.bytes > 0);
        }
    }
    let far = Some(TimeRange::new(0, 10));
    let outcome = engine(&store).trace_by_id(&tenants(), [1; 16], far, &Limits::default()).await.unwrap();
    assert_eq!((outcome.groups.len(), outcome.stats.traces), (0, 0));
}

#[tokio::test]
async fn a_span_that_was_sent_again_is_one_span() {
    let store = MemoryStore::new();
    let version = |status, duration_ns, minute| {
        let attributes = [("status", Value::Int(i64::from(status)))];
        Span { status, duration_ns, ..span(1, 2, 1, minute, &attributes) }
    };
    // The client's span has the same id, as Zipkin's tracers send it.
    let client = Span { kind: 3, ..span(1, 2, 1, 0, &[]) };
    let sent = [
        group("shop", vec![span(1, 1, 0, 0, &[]), version(0, 9_000_000, 0)]),
        group("shop", vec![version(2, 5_000_000, 0)]),
        // Other versions have another origin or start.
        group("starting", vec![version(1, 1_000_000, 0)]),
        group("shop", vec![version(1, -MINUTE_NS, 1)]),
        group("web", vec![client.clone()]),
    ];
    for group in &sent {
        push(&store, &Tenant::single(), std::slice::from_ref(group)).await;
    }
    let expected =
        [group("shop", vec![span(1, 1, 0, 0, &[]), version(2, 5_000_000, 0)]), group("web", vec![client])];
    for store in [store.clone(), store.shuffled(1), store.shuffled(2)] {
        let outcome =
            engine(&store).trace_by_id(&tenants(), [1; 16], None, &Limits::default()).await.unwrap();
        assert_eq!(outcome.groups, expected);
        assert_eq!(ids(&search(&store, "{ status = error && duration < 6ms }").await.traces), [1]);
        assert!(search(&store, "{ status = ok }").await.traces.is_empty());
        assert!(search(&store, "{ span.status = 0 }").await.traces.is_empty());
    }
}

#[tokio::test]
async fn a_rare_operand_of_any_age_confines_the_traces_that_are_read() {
    let store = MemoryStore::new();
    let mut spans: Vec<Span> = (1..=100).map(|trace| span(trace, 2, 1, 0, &[])).collect();
    spans.push(span(7, 1, 0, -200_000, &[("order", text("x"))]));
    push(&store, &Tenant::single(), &[group("ci", spans)]).await;
    let range = TimeRange::new(BASE_NS, BASE_NS + 1);
    let limits = Limits::default();
    let request =
        SearchRequest { range, ..search_request(r#"{ resource.service.name = "ci" } << { .order = "x" }"#) };
    let found = engine(&store).search(&request, &limits).await.unwrap();
    assert_eq!((ids(&found.traces), found.stats.traces), (vec![7], 1));
    let by_id = engine(&store).trace_by_id(&tenants(), [7; 16], Some(range), &limits).await.unwrap();
    assert_eq!(by_id.groups[0].spans.len(), 2);
}

#[tokio::test]
async fn a_search_finds_traces_that_overlap_its_range() {
    let store = MemoryStore::new();
    let long = Span { duration_ns: 30 * MINUTE_NS, ..span(1, 1, 0, 0, &[]) };
    let steps = vec![span(2, 1, 0, 5, &[]), span(2, 2, 1, 25, &[])];
    // These end before the range and begin after it.
    let others = vec![span(3, 1, 0, 5, &[]), span(4, 1, 0, 25, &[])];
    push(&store, &Tenant::single(), &[group("ci", [vec![long], steps, others].concat())]).await;
    let range = TimeRange::new(BASE_NS + 10 * MINUTE_NS, BASE_NS + 20 * MINUTE_NS);
    for store in [store.clone(), store.shuffled(1)] {
        for (query, expected) in
            [("{}", vec![2, 1]), ("{ name = \"op2\" }", vec![2]), ("{ duration > 1h }", vec![])]
        {
            let request = SearchRequest { range, ..search_request(query) };
            let mut found = ids(&engine(&store).search(&request, &Limits::default()).await.unwrap().traces);
            found.sort_unstable_by(|a, b| b.cmp(a));
            assert_eq!(found, expected, "{query}");
        }
    }
}

#[tokio::test]
async fn a_rare_trace_is_found_behind_many_others() {
    let store = MemoryStore::new();
    let mut spans: Vec<Span> = (1..=200).map(|trace| span(trace, 1, 0, i64::from(trace), &[])).collect();
    for rare in [3, 90] {
        spans[rare].duration_ns = MINUTE_NS;
    }
    push(&store, &Tenant::single(), &[group("s", spans)]).await;
    for store in [store.clone(), store.shuffled(4)] {
        for (limit, expected) in [(20, vec![91, 4]), (1, vec![91])] {
            for max_query_memory in [1 << 30, 40_000] {
                let limits =
                    Limits { max_query_memory: base::unit::ByteSize(max_query_memory), ..Limits::default() };
                let request = SearchRequest { limit, ..search_request("{ traceDuration > 1s }") };
                assert_eq!(ids(&engine(&store).search(&request, &limits).await.unwrap().traces), expected);
            }
        }
    }
}

#[tokio::test]
async fn a_trace_that_exceeds_the_memory_limit_is_partial() {
    let store = MemoryStore::new();
    push(&store, &Tenant::single(), &[group("a", vec![span(1, 1, 0, 0, &[])])]).await;
    let big = span(1, 2, 1, 0, &[("a", text(&"x".repeat(10_000)))]);
    push(&store, &Tenant::single(), &[group("b", vec![big])]).await;
    let limits = Limits { max_query_memory: base::unit::ByteSize(5_000), ..Limits::default() };
    let outcome = engine(&store).trace_by_id(&tenants(), [1; 16], None, &limits).await.unwrap();
    assert_eq!(outcome.groups.len(), 1);
    assert!(outcome.partial.unwrap().starts_with("query memory limit exceeded"), "names the limit");
    let partial = model::PartialResponse::default();
    let query = r#"{ resource.service.name = "a" } | select(.a)"#;
    let request = SearchRequest { completeness: partial.completeness(), ..search_request(query) };
    engine(&store).search(&request, &limits).await.unwrap();
    assert!(partial.reasons()[0].starts_with("a trace was searched only in part"));
}

#[tokio::test]
async fn a_trace_has_the_spans_of_all_tenants() {
    let store = MemoryStore::new();
    let a = Tenant::new("a").unwrap();
    let b = Tenant::new("b").unwrap();
    push(&store, &a, &[group("shop", vec![span(1, 1, 0, 0, &[])])]).await;
    push(&store, &b, &[group("shop", vec![span(1, 2, 1, 1, &[]), span(1, 1, 0, 0, &[])])]).await;
    let outcome = engine(&store).trace_by_id(&[a, b], [1; 16], None, &Limits::default()).await.unwrap();
    assert_eq!(outcome.groups, [group("shop", vec![span(1, 1, 0, 0, &[]), span(1, 2, 1, 1, &[])])]);
}

#[tokio::test]
async fn a_search_returns_summaries_of_matching_traces() {
    let store = MemoryStore::new();
    let mut failed = span(1, 2, 1, 1, &[("http.status_code", Value::Int(500))]);
    failed.status = 2;
    let spans = vec![span(1, 1, 0, 0, &[("http.status_code", Value::Int(200))]), failed];
    push(&store, &Tenant::single(), &[group("shop", spans)]).await;
    push(&store, &Tenant::single(), &[group("db", vec![span(1, 3, 2, 2, &[])])]).await;
    push(&store, &Tenant::single(), &[group("shop", vec![span(2, 1, 9, 0, &[])])]).await;
    let found =
        search(&store, "{ span.http.status_code >= 200 } | select(resource.service.name) | count() > 1")
            .await;
    let [trace] = found.traces.as_slice() else { panic!("{found:?}") };
    assert_eq!((trace.root_service.as_deref(), trace.root_name.as_deref()), (Some("shop"), Some("op1")));
    assert_eq!((trace.start_ns, trace.duration_ns), (BASE_NS, 2 * MINUTE_NS + 1_000_000));
    let services: Vec<_> =
        trace.services.iter().map(|(name, counts)| (name.as_str(), counts.spans, counts.errors)).collect();
    assert_eq!(services, [("db", 1, 0), ("shop", 2, 1)]);
    let [spanset] = trace.spansets.as_slice() else { panic!("{trace:?}") };
    assert_eq!((spanset.matched, spanset.spans.len()), (2, 2));
    assert_eq!(spanset.attributes, [("count()".to_owned(), Value::Int(2))]);
    assert_eq!(spanset.spans[1].id, [2; 8]);
    let attributes: Attributes =
        vec![("http.status_code".into(), Value::Int(500)), ("service.name".into(), text("shop"))];
    assert_eq!(spanset.spans[1].attributes, attributes);
    assert_eq!(
        (found.stats.traces, found.stats.candidates),
        (1, 1),
        "a span condition excludes the other trace"
    );
    for id in ["02020202020202020202020202020202", "2020202020202020202020202020202"] {
        let orphan = search(&store, &format!("{{ trace:id = \"{id}\" }}")).await;
        assert_eq!((orphan.traces.len(), &orphan.traces[0].root_service), (1, &None));
        assert_eq!(orphan.stats.candidates, 1, "storage finds the trace by its id");
    }
}

#[tokio::test]
async fn a_search_with_a_limit_returns_the_newest_traces() {
    let store = MemoryStore::new();
    for trace in 1..=50 {
        push(&store, &Tenant::single(), &[group("s", vec![span(trace, 1, 0, i64::from(trace) % 10, &[])])])
            .await;
    }
    for store in [store.clone(), store.shuffled(7)] {
        let request = SearchRequest { limit: 7, ..search_request("{}") };
        let found = engine(&store).search(&request, &Limits::default()).await.unwrap();
        assert_eq!(ids(&found.traces), [9, 19, 29, 39, 49, 8, 18]);
        assert!(found.stats.traces < 20, "{:?}", found.stats);
        let range = TimeRange::new(BASE_NS + 3 * MINUTE_NS, BASE_NS + 4 * MINUTE_NS);
        let found = engine(&store)
            .search(&SearchRequest { range, ..search_request("{}") }, &Limits::default())
            .await
            .unwrap();
        assert_eq!(ids(&found.traces), [3, 13, 23, 33, 43]);
        assert_eq!((found.stats.traces, found.stats.candidates), (5, 5));
        let duration_ns = 2_000_000..=i64::MAX;
        let long = SearchRequest { duration_ns, ..search_request("{}") };
        assert!(engine(&store).search(&long, &Limits::default()).await.unwrap().traces.is_empty());
    }
}

#[tokio::test]
async fn the_limit_on_the_bytes_of_a_subquery_of_logql_does_not_apply() {
    let store = MemoryStore::new();
    push(&store, &Tenant::single(), &[group("s", vec![span(1, 1, 0, 0, &[])])]).await;
    let limits = Limits { max_querier_bytes_read: base::unit::ByteSize(1), ..Limits::default() };
    let found = engine(&store).search(&search_request("{}"), &limits).await.unwrap();
    assert_eq!(ids(&found.traces), [1]);
}

fn tags_request(query: &str) -> TagsRequest {
    TagsRequest {
        tenants: tenants(),
        range: TimeRange::ALL,
        query: query.to_owned(),
        limit: 0,
        completeness: model::Completeness::REQUIRED,
    }
}

async fn store_with_tags() -> MemoryStore {
    let store = MemoryStore::new();
    let mut with_event = span(1, 1, 0, 0, &[("http.method", text("GET")), ("n", Value::Int(5))]);
    let event_attributes = vec![("exception.type".to_owned(), text("Oops"))];
    with_event.details.events =
        vec![Event { attributes: event_attributes, name: "exception".into(), ..Event::default() }];
    let list = Value::Array(vec![text("x"), text("y")]);
    let mut with_link = span(2, 1, 9, 0, &[("list", list), ("n", Value::Double(0.5))]);
    let link_attributes = vec![("why".to_owned(), Value::Bool(true))];
    with_link.details.links = vec![Link { attributes: link_attributes, ..Link::default() }];
    push(&store, &Tenant::single(), &[group("shop", vec![with_event]), group("db", vec![with_link])]).await;
    store
}

#[tokio::test]
async fn names_of_attributes_by_scope() {
    let store = store_with_tags().await;
    let names = async |query: &str, scopes: &[TagScope]| {
        let found = engine(&store).tag_names(&tags_request(query), scopes, &Limits::default()).await.unwrap();
        found
            .0
            .into_iter()
            .map(|(scope, names)| format!("{}: {}", scope.name(), names.join(" ")))
            .collect::<Vec<_>>()
    };
    let all = [
        "resource: service.name",
        "span: http.method list n",
        "event: exception.type",
        "link: why",
        "instrumentation: ",
    ];
    assert_eq!(names("", &TagScope::ALL).await, all);
    assert_eq!(names("", &[TagScope::Resource]).await, all[..1]);
    let expected = ["span: list n", "link: why"];
    let query = "{ resource.service.name = \"db\" && ";
    assert_eq!(names(query, &[TagScope::Span, TagScope::Link]).await, expected);
}

#[tokio::test]
async fn values_of_a_field() {
    let store = store_with_tags().await;
    let values = async |field: &str, query: &str| {
        let field: Field = pipeline(&format!("{{ {field} != nil }}")).fields().remove(0);
        let (values, stats) =
            engine(&store).tag_values(&tags_request(query), &field, &Limits::default()).await.unwrap();
        let values: Vec<_> = values.into_iter().map(|(kind, text)| format!("{kind} {text}")).collect();
        (values.join(", "), stats.spans)
    };
    assert_eq!(values("resource.service.name", "").await, ("string db, string shop".to_owned(), 0));
    assert_eq!(values("resource.service.name", "{ span.n = 5 }").await.0, "string shop");
    for (query, expected) in [
        ("{ span.n = 5 || span.list = \"y\" }", "string db, string shop"),
        ("{ span.n = 5 || span.list = \"z\" }", "string shop"),
        ("{ span.list =~ \"[xy]\" && resource.service.name = ", "string db"),
        ("{ span.n > 4 } && { span.n > 5 }", "string shop"),
        ("{ rootName = \"unknown\" && span.n < 5 }", "string db"),
    ] {
        assert_eq!(values("resource.service.name", query).await.0, expected, "{query}");
    }
    assert_eq!(values(".service.name", "").await.0, "string db, string shop");
    assert_eq!(values("span.n", "").await.0, "float 0.5, int 5");
    assert_eq!(values("span.list", "").await.0, "string x, string y");
    assert_eq!(values("event.exception.type", "").await.0, "string Oops");
    assert_eq!(values("link.why", "").await.0, "bool true");
    assert_eq!(values("event:name", "").await.0, "string exception");
    assert_eq!(values("name", "").await.0, "string op1");
    assert_eq!(values("rootServiceName", "").await.0, "string shop", "the other span is not a root");
    assert_eq!(values("instrumentation:name", "").await, ("string lib".to_owned(), 0));
    assert_eq!(values("status", "").await, ("keyword error, keyword ok, keyword unset".to_owned(), 0));
    let limits = Limits { max_bytes_per_tag_values_query: base::unit::ByteSize(3), ..Limits::default() };
    let service = pipeline("{ resource.service.name = \"a\" }").fields().remove(0);
    let partial = model::PartialResponse::default();
    let request = TagsRequest { completeness: partial.completeness(), ..tags_request("") };
    let (values, _) = engine(&store).tag_values(&request, &service, &limits).await.unwrap();
    assert_eq!(values.into_iter().collect::<Vec<_>>(), [("string", "db".to_owned())]);
    assert!(partial.reasons()[0].starts_with("only 1 values of resource.service.name are listed"));
    // Both streams have this value, which fits exactly.
    let library = pipeline("{ instrumentation:name = \"a\" }").fields().remove(0);
    assert!(engine(&store).tag_values(&tags_request(""), &library, &limits).await.is_ok());
}

#[tokio::test]
async fn too_many_names_are_reported() {
    let store = MemoryStore::new();
    let mut wide = span(1, 1, 0, 0, &[]);
    wide.attributes = (0..10_001).map(|at| (format!("a{at:05}"), Value::Int(1))).collect();
    push(&store, &Tenant::single(), &[group("s", vec![wide])]).await;
    for (limit, expected) in [(0, (10_000, 1)), (5, (5, 0))] {
        let partial = model::PartialResponse::default();
        let request = TagsRequest { limit, completeness: partial.completeness(), ..tags_request("") };
        let (names, _) =
            engine(&store).tag_names(&request, &[TagScope::Span], &Limits::default()).await.unwrap();
        assert_eq!((names[0].1.len(), partial.reasons().len()), expected);
    }
}

const QUERIES: [&str; 27] = [
    "{}",
    "{ .a = 1 }",
    "{ span.a = 1.5 }",
    "{ resource.a = \"x\" }",
    "{ .a = \"x\" && .b = true }",
    "{ .a = \"x\" || name = \"op2\" }",
    "{ span.a =~ \"x|y\" && span.b != nil }",
    "{ name =~ \"op[12]\" && resource.service.name = \"s1\" }",
    "{ .a != \"x\" }",
    "{ !(.a = \"x\") }",
    "{ .a = 0 }",
    "{ .a = \"\" }",
    "{ .a = 1 } && { .b = true }",
    "{ .a = 1 } || { .b = true }",
    "{ .a = 1 } > { name = \"op2\" }",
    "{ .a = 1 } !>> { .b = true }",
    "{ .a = 1 } &~ { .a = \"x\" }",
    "({ .a = 1 } | count() > 1) || { rootName = \"op1\" }",
    "{ rootName = \"op1\" && .a = 1 }",
    "{ rootServiceName = \"s1\" }",
    "{ nestedSetParent < 0 && (.a = 1 || .b = true) && (.b = false || .a = 1.5) }",
    "{ instrumentation:name = \"lib\" && span.a = true }",
    "{ (.a = 1 || .b = 1) && (.a = 1 || .b = 1) && (.a = 1 || .b = 1) }",
    "{ .a = 1 } | by(name) | count() >= 1",
    CHOICE_OF_VALUES,
    r#"{ .b = 1.5 || .b = "" || .b = 1 || .b = 2 || .b = true || .b = "." }"#,
    r#"{ (.a = "y" || .a = "v" || .a = "w" || .a = "z" || .a = "u") && .b != 1 }"#,
];

/// More alternatives than a query may have prefilters.
const CHOICE_OF_VALUES: &str = r#"{ .a = "x" || .a = "(" || .a = "y+" || .a = "b" || .a = "c" || .a = "d" }"#;

#[test]
fn a_choice_of_many_values_is_checked_by_the_storage() {
    let prefilters = traceql_syntax::prefilter::pipeline_prefilters(&pipeline(CHOICE_OF_VALUES));
    let matchers: Vec<_> = prefilters.iter().flat_map(|prefilter| &prefilter.matchers).collect();
    let choice = matchers
        .iter()
        .find(|matcher| matcher.op == model::MatchOp::Regex)
        .expect("one expression for all values");
    assert_eq!(
        ["x", "(", "y+", "d", "y", "yy", ""].map(|value| choice.matches(value)),
        [true, true, true, true, false, false, false]
    );
}

fn any_value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(text("x")),
        Just(text("y")),
        Just(text("")),
        Just(Value::Int(0)),
        Just(Value::Int(1)),
        Just(Value::Double(-0.0)),
        Just(Value::Double(1.0)),
        Just(Value::Double(1.5)),
        any::<bool>().prop_map(Value::Bool),
    ];
    leaf.prop_recursive(1, 3, 3, |inner| prop::collection::vec(inner, 0..3).prop_map(Value::Array))
}

pub(super) fn any_attributes() -> impl Strategy<Value = Attributes> {
    prop::collection::btree_map("[ab]", any_value(), 0..3).prop_map(|map| map.into_iter().collect())
}

/// Trace, number in the name, parent, minute, attributes of the span and its resource, and whether the service is `s1`.
pub(super) type SpanParameters = (u8, u8, u8, i64, Attributes, Attributes, bool);

pub(super) fn span_groups(parameters: Vec<SpanParameters>) -> Vec<ScopeSpans> {
    let group = |(at, (trace, number, parent, minute, span_attributes, resource_attributes, is_s1)): (
        usize,
        SpanParameters,
    )| {
        let mut group =
            group(if is_s1 { "s1" } else { "s2" }, vec![span(trace, at as u8 + 10, parent, minute, &[])]);
        group.origin.resource.attributes.extend(resource_attributes);
        group.spans[0].name = format!("op{number}");
        group.spans[0].attributes = span_attributes;
        group
    };
    parameters.into_iter().enumerate().map(group).collect()
}

/// Ids of the traces that `query` selects, without prefilters.
fn naive_search(groups: &[ScopeSpans], query: &str) -> Vec<u8> {
    let mut by_trace: BTreeMap<u8, Vec<OriginSpan<'_>>> = BTreeMap::new();
    for span in origin_spans(groups) {
        by_trace.entry(span.span.trace_id()[0]).or_default().push(span);
    }
    let pipeline = pipeline(query);
    let selected = |spans: &Vec<OriginSpan<'_>>| !Trace::new(spans).run(&pipeline).is_empty();
    by_trace.into_iter().filter(|(_, spans)| selected(spans)).map(|(id, _)| id).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn prefilters_lose_no_trace(
        parameters in prop::collection::vec(
            (1u8..5, 1u8..4, prop_oneof![Just(0u8), 10u8..16], 0i64..30, any_attributes(), any_attributes(), any::<bool>()),
            1..12,
        ),
        seed in any::<u64>(),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let groups = span_groups(parameters);
        let store = MemoryStore::new();
        runtime.block_on(push(&store, &Tenant::single(), &groups));
        let store = store.shuffled(seed);
        for query in QUERIES {
            let outcome = runtime.block_on(engine(&store).search(&search_request(query), &Limits::default()));
            let mut found = ids(&outcome.unwrap().traces);
            found.sort_unstable();
            prop_assert_eq!(found, naive_search(&groups, query), "{}", query);
        }
    }
}

#[tokio::test]
async fn a_trace_of_many_hours_is_one_trace() {
    let store = MemoryStore::new();
    let mut build = span(1, 1, 0, 0, &[]);
    build.duration_ns = 20 * 60 * MINUTE_NS;
    let steps = [0, 7 * 60, 19 * 60].map(|minute| span(1, minute as u8 + 2, 1, minute, &[]));
    push(&store, &Tenant::single(), &[group("ci", [vec![build], steps.to_vec()].concat())]).await;
    for minute in [0, 7 * 60, 19 * 60] {
        let start_ns = BASE_NS + minute * MINUTE_NS;
        let range = TimeRange::new(start_ns - MINUTE_NS, start_ns + MINUTE_NS);
        let request = SearchRequest { range, ..search_request("{ traceDuration > 19h } >> {}") };
        let found = engine(&store).search(&request, &Limits::default()).await.unwrap();
        let [trace] = found.traces.as_slice() else { panic!("{found:?}") };
        assert_eq!((trace.root_name.as_deref(), trace.services[0].1.spans), (Some("op1"), 4));
        let by_id =
            engine(&store).trace_by_id(&tenants(), [1; 16], Some(range), &Limits::default()).await.unwrap();
        assert_eq!(by_id.groups[0].spans.len(), 4);
    }
}
