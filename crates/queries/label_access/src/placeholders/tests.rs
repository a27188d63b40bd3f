use super::*;
use crate::PseudonymKey;
use crate::tests::{SHOP, matchers, policy, selection};
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, FieldValue, Labels, Reduction, RowColumns, SpanFields, Tenant};

const TRACE_ID: [u8; 16] = [1; 16];

fn placeholder() -> Span {
    let span_id = [2; 8];
    let parent_id = [3; 8];
    let name = NAME.to_owned();
    Span { trace_id: TRACE_ID, span_id, parent_id, start_ns: 5, duration_ns: 7, name, ..Span::default() }
}

fn span() -> Span {
    Span {
        name: "pay".into(),
        kind: 2,
        status: 2,
        status_message: "declined".into(),
        attributes: vec![("card".into(), Value::String("4111".into()))],
        ..placeholder()
    }
}

fn span_rows() -> RowColumns {
    let span = span();
    let mut body = Vec::new();
    span.encode_body(&mut body);
    RowColumns::from_rows([RowRef { ts_ns: span.start_ns, body: &body, metadata: span.metadata().as_ref() }])
}

#[tokio::test]
async fn spans_of_others_are_placeholders_only_when_a_trace_is_read_by_its_id() {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    for team in ["bank", "shop"] {
        batch.add_rows(
            Labels::from_pairs([("resource.team", team)]).as_ref(),
            RunRows::from(span_rows()).rows(),
        );
    }
    store.append(batch.build()).await.unwrap();
    let view =
        policy(&[SHOP]).restrict_with_placeholders(Arc::new(store), Pool::inline(), &PseudonymKey::default());
    let with = |predicates| Selection { predicates, ..selection(Signal::Span) };
    let by_id = || with(vec![Predicate::Key(TRACE_ID)]);
    let card = Predicate::Metadata(matchers(r#"{card="4111"}"#).remove(0));
    let with_status = |status| {
        let spans = Some(SpanFields { status, ..SpanFields::default() });
        Selection { reduction: Some(Arc::new(Reduction { spans, ..Reduction::default() })), ..by_id() }
    };
    for (selection, has_placeholder) in [
        (by_id(), true),
        (with_status(None), true),
        (with_status(Some(span().status)), false),
        (with(Vec::new()), false),
        (with(vec![Predicate::Key(TRACE_ID), card]), false),
        (Selection { matchers: matchers(r#"{"resource.team"=~".+"}"#), ..by_id() }, false),
        (
            Selection { fields: vec![FieldValue { name: "card".into(), value: "4111".into() }], ..by_id() },
            false,
        ),
    ] {
        let runs: Vec<Run> = view.select(selection.clone()).try_collect().await.unwrap();
        let mut found = Vec::from_iter(runs.iter().map(|run| {
            let span = Span::decode(&run.rows.rows().next().unwrap()).unwrap();
            (is_placeholder(&Origin::from_labels(run.stream.labels.as_ref())), span)
        }));
        found.sort_by_key(|(is_placeholder, _)| *is_placeholder);
        let expected = [(false, span())].into_iter().chain(has_placeholder.then(|| (true, placeholder())));
        assert_eq!(found, Vec::from_iter(expected), "{selection:?}");
        assert!(runs.iter().all(|run| run.stream.labels.get("resource.team") != Some("bank")));
    }
    assert_eq!(view.streams(by_id().stream_query()).await.unwrap().len(), 1);
}

#[test]
fn spans_in_columns_stay_in_columns_with_their_arrival() {
    let columns = SpanRows::new(SpanColumns::from_rows(&span_rows()).unwrap());
    let rows = RunRows::Spans(SpanRows { arrival: 9, shared_ns: Some((1, 8)), ..columns });
    let Some(RunRows::Spans(replaced)) = replace(&rows) else { panic!("the form of the rows has changed") };
    assert_eq!(Vec::from_iter(replaced.spans().map(SpanRef::to_span)), [placeholder()]);
    assert_eq!((replaced.arrival, replaced.shared_ns), (9, Some((1, 8))));
}

#[test]
fn a_damaged_span_gets_no_placeholder() {
    let rows = RowColumns::from_rows([RowRef { ts_ns: 1, body: &TRACE_ID, metadata: LabelsRef::EMPTY }]);
    assert!(replace(&rows.into()).is_none());
}
