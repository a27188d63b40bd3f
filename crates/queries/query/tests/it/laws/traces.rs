//! Data, grammar and laws of TraceQL. The model evaluates a query on each whole trace, without prefilters, slices or a store.

mod joined_fields;

use super::answer::{Answer, number_of};
use super::layout::{Layouts, Row, append, open, sort_by_arrival};
use super::random::Random;
use super::{Campaign, NOW_NS, QUERIES_PER_SEED, Request, START_NS};
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS};
use limits::Limits;
use model::attribute::Value;
use model::span::{Event, Origin, Span, SpanDetails, TraceId};
use model::{Completeness, Labels, Operate as _, Signal, SpanColumns, Tenant, TimeRange};
use query::join::Stores;
use query::shared::eval::window::Steps;
use query::traceql::parse::ast::Expr;
use query::traceql::run::pipeline::{OriginSpan, Trace};
use query::traceql::run::{SearchRequest, SpanMetricsRequest, TraceEngine};

const TRACES: u128 = 12;
/// Time around which most traces and queries lie.
const MIDNIGHT_NS: i64 = START_NS + 2 * DAY_NS;

/// A span with the name of its service.
type SentSpan = (Span, &'static str);

fn origin(service: &str) -> Origin {
    let mut origin = Origin::default();
    origin.resource.attributes = vec![("service.name".into(), Value::String(service.into()))];
    origin
}

fn row((span, service): &SentSpan) -> Row {
    let mut body = Vec::new();
    span.encode_body(&mut body);
    Row { stream: origin(service).labels(), ts_ns: span.start_ns, body, metadata: span.metadata() }
}

/// A trace of seconds to days. Children may start with their parent, long after its end, or a little before it. Some spans are lost.
fn trace(random: &Random, id: u128) -> Vec<SentSpan> {
    let unit_ns = random.pick(&[SECOND_NS, MINUTE_NS, HOUR_NS, 5 * HOUR_NS]);
    let mut spans: Vec<SentSpan> = Vec::new();
    for number in 1..=random.between(3, 8) as u8 {
        let parent = (number > 1).then(|| random.pick(&spans).0);
        let start_ns = match &parent {
            Some(parent) => parent.start_ns + random.below(5) * unit_ns - random.below(2) * SECOND_NS,
            None => MIDNIGHT_NS + random.between(-12, 4) * HOUR_NS,
        };
        let event = Event { name: "retry".into(), ..Event::default() };
        let span = Span {
            trace_id: id.to_be_bytes(),
            span_id: [number; 8],
            parent_id: parent.map_or([0; 8], |parent| parent.span_id),
            start_ns,
            duration_ns: random.pick(&[SECOND_NS, 2 * SECOND_NS, 5 * unit_ns]),
            name: random.text("get;put").into(),
            status: random.pick(&[0, 2]),
            attributes: vec![("n".into(), Value::Int(random.between(1, 3)))],
            details: SpanDetails {
                events: Vec::from_iter(random.one_in(2).then_some(event)),
                ..SpanDetails::default()
            },
            ..Span::default()
        };
        spans.push((span, random.text("web;db")));
    }
    spans.retain(|_| !random.one_in(10));
    spans
}

/// The rows of `traces` in the order of their arrival. Some spans were first sent with other values.
fn rows(random: &Random, traces: &[Vec<SentSpan>]) -> Vec<Row> {
    let mut spans = traces.concat();
    sort_by_arrival(&mut spans, |(span, _)| span.start_ns, random);
    let outdated = spans.iter().filter(|_| random.one_in(8)).map(|(span, service)| {
        row(&(Span { status: 2 - span.status, name: "open".into(), ..span.clone() }, service))
    });
    outdated.chain(spans.iter().map(row)).collect()
}

/// Hundreds of traces of one span whose parent is missing.
fn orphans() -> Vec<Row> {
    let orphan = |id: u128| {
        let trace_id = id.to_be_bytes();
        let start_ns = MIDNIGHT_NS + 1;
        let name = "orphan".into();
        row(&(
            Span { trace_id, span_id: [1; 8], parent_id: [9; 8], start_ns, name, ..Span::default() },
            "web",
        ))
    };
    (1000..1300).map(orphan).collect()
}

fn filter(random: &Random) -> String {
    let condition = || {
        random.text(
            r#"true;name = "get";name != "get";status = error;span.n = 1;.n > 1;duration > 1s;resource.service.name = "web";
            event:name = "retry";traceDuration > 2h;rootName = "get";span:childCount > 0;nestedSetParent < 0"#,
        )
    };
    match random.below(6) {
        0 => format!("{{ {} && {} }}", condition(), condition()),
        1 => format!("{{ {} || {} }}", condition(), condition()),
        _ => format!("{{ {} }}", condition()),
    }
}

fn spansets(random: &Random, depth: u32) -> String {
    let inner = || spansets(random, depth - 1);
    match if depth == 0 { 0 } else { random.below(6) } {
        0 => filter(random),
        1 => format!(
            "({} | {})",
            filter(random),
            random.text("count() > 1;max(duration) > 1s;by(name) | count() < 3")
        ),
        _ => format!("({} {} {})", inner(), random.text("&&;||;>;>>;<;<<;~;!>;!<;!>>;&>>;&<"), inner()),
    }
}

#[derive(Clone, Debug)]
struct TraceRequest {
    text: String,
    range: TimeRange,
    /// Most traces of a search.
    limit: usize,
    lookups_max: usize,
}

fn trace_labels(id: TraceId) -> Labels {
    Labels::from_pairs([("trace", &*u128::from_be_bytes(id).to_string())])
}

impl Request for TraceRequest {
    async fn ask(&self, stores: &Stores, limits: &Limits) -> Result<Answer> {
        let tenants = vec![Tenant::single()];
        let range = self.range;
        let engine = stores.traces().with_lookups_max(self.lookups_max);
        let pipeline = match query::traceql::parse(&self.text).expect(&self.text).expr {
            Expr::Spans(pipeline) => pipeline,
            Expr::Metrics(expr) => {
                let step_ns = range.length_ns() / 4;
                let steps =
                    Steps { start_ns: range.start_ns - 1 + step_ns, end_ns: range.end_ns - 1, step_ns };
                let outcome =
                    engine.metrics(SpanMetricsRequest { tenants, expr, steps, range_ns: step_ns }, limits);
                return Ok(Answer::of_series(outcome.await?.series).filtered(|_, value| value != 0.0));
            }
        };
        let duration_ns = 0..=i64::MAX;
        let limit = self.limit;
        let search = SearchRequest {
            tenants,
            pipeline,
            range,
            duration_ns,
            limit,
            spans_per_spanset: 10,
            completeness: Completeness::REQUIRED,
        };
        let mut answer = Answer::default();
        for found in engine.search(&search, limits).await?.traces {
            let labels = trace_labels(found.id);
            answer.add(&labels, found.duration_ns, number_of(found.root_name.unwrap_or_default().as_bytes()));
            for span in found.spansets.iter().flat_map(|set| &set.spans) {
                answer.add(&labels, span.start_ns, span.id[0].into());
            }
        }
        Ok(answer)
    }
}

impl TraceRequest {
    fn with_text(&self, text: String) -> Self {
        Self { text, limit: 1000, ..*self }
    }

    async fn ids(&self, stores: &Stores) -> Result<Answer> {
        Ok(Answer(self.answer(stores).await?.0.into_keys().map(|id| (id, vec![(0, 1.0)])).collect()))
    }
}

/// Starts of the spans of `trace` that the query `text` selects.
fn selected_starts_ns(text: &str, trace: &[SentSpan]) -> Vec<i64> {
    let Expr::Spans(pipeline) = query::traceql::parse(text).unwrap().expr else { panic!("{text}") };
    let (spans, origins): (Vec<_>, Vec<_>) =
        trace.iter().map(|(span, name)| (span.clone(), origin(name))).unzip();
    let columns = SpanColumns::from_spans(&spans);
    let spans: Vec<_> =
        columns.spans().zip(&origins).map(|(span, origin)| OriginSpan { span, origin }).collect();
    let whole = Trace::new(&spans);
    whole.run(&pipeline).into_iter().flat_map(|set| set.spans).map(|at| spans[at].span.start_ns()).collect()
}

/// Compares the traces of `search`, and the number of its spans, with the model.
async fn check_model(
    campaign: &mut Campaign,
    search: &TraceRequest,
    traces: &[Vec<SentSpan>],
    stores: &Stores,
) {
    let found = search.answer(stores).await.unwrap();
    let mut expected = 0;
    let mut wrong = None;
    for (id, trace) in (1..=TRACES).zip(traces) {
        let starts_ns = selected_starts_ns(&search.text, trace);
        let in_range = starts_ns.iter().filter(|ns| search.range.contains(**ns)).count();
        let overlaps = trace.iter().any(|(span, _)| span.start_ns < search.range.end_ns)
            && trace.iter().any(|(span, _)| span.start_ns + span.duration_ns >= search.range.start_ns);
        let near = search.range.widened(HOUR_NS);
        let is_covered = |ns: &i64| {
            let mut spans = trace.iter().map(|(span, _)| (span.start_ns, span.start_ns + span.duration_ns));
            overlaps && near.contains(*ns)
                || spans
                    .any(|(first, last)| (first..=last).contains(ns) && search.range.overlaps(first, last))
        };
        let is_right = match found.0.get(&trace_labels(id.to_be_bytes())) {
            Some(points) => overlaps && points.len() == 1 + starts_ns.len(),
            None => !starts_ns.iter().any(is_covered),
        };
        wrong = wrong.or((!is_right).then(|| format!("trace {id} has the matches {starts_ns:?}")));
        expected += in_range;
    }
    campaign.record("a search sees whole traces", search, wrong);
    let counts =
        search.with_text(format!("{} | count_over_time()", search.text)).answer(stores).await.unwrap();
    let count: f64 = counts.0.values().flatten().map(|(_, count)| count).sum();
    let law =
        if search.range.length_ns() > DAY_NS { "slices change nothing" } else { "metrics see whole traces" };
    campaign.record(
        law,
        search,
        (count != expected as f64).then(|| format!("{count} instead of {expected} spans")),
    );
}

async fn check_query(campaign: &mut Campaign, random: &Random, traces: &[Vec<SentSpan>], layouts: &Layouts) {
    let length_ns = random.pick(&[2, 6, 12, 24, 96]) * HOUR_NS;
    let start_ns = MIDNIGHT_NS - random.between(1, 3) * length_ns / 4;
    let spans = spansets(random, random.pick(&[0, 1, 1, 2]));
    let function = random.text(
        ";;;;| rate() by (rootName);| count_over_time() by (name) | topk(1);| max_over_time(duration) by (span.n);
        | quantile_over_time(duration, 0.5);| histogram_over_time(duration)",
    );
    let range = TimeRange::new(start_ns, start_ns + length_ns);
    let limit = random.pick(&[2, 1000]);
    let request = TraceRequest {
        text: format!("{spans} {function}"),
        range,
        limit,
        lookups_max: random.pick(&[3, 1000, 1000]),
    };
    let expected = campaign.check(&request, layouts, random).await;
    let stores = &layouts.stored;
    match random.below(10) {
        0 => {
            let among = TraceRequest {
                text: format!(r#"{spans} | {{ name != "orphan" }} {function}"#),
                lookups_max: 200,
                ..request
            };
            campaign.compare(
                "unrelated data changes nothing",
                &among,
                &expected,
                &among.answer(&layouts.crowded).await,
            );
        }
        1 | 2 => {
            let (op, mirrored) =
                random.pick(&[("&&", "&&"), ("||", "||"), (">>", "<<"), ("<", ">"), ("&>", "&<")]);
            let other = filter(random);
            let [a, b] = [format!("{spans} {op} {other}"), format!("{other} {mirrored} {spans}")]
                .map(|text| request.with_text(text));
            campaign.compare("operands commute", &a, &a.ids(stores).await, &b.ids(stores).await);
        }
        3 => {
            let spans =
                if random.one_in(4) { r#"{ name = "open" || span.n = 1 }"#.to_owned() } else { spans };
            let search = TraceRequest { range: TimeRange::new(START_NS, NOW_NS), ..request.with_text(spans) };
            let join = search.with_text(format!("{{ trace:id in traceql({}) }}", search.text));
            campaign.compare(
                "a join has the traces of a search",
                &join,
                &search.ids(stores).await,
                &join.ids(stores).await,
            );
        }
        4..=6 => check_model(campaign, &request.with_text(spans), traces, stores).await,
        _ => {}
    }
}

#[test]
fn traceql_keeps_its_laws() {
    Campaign::run(async |campaign, random| {
        let traces: Vec<_> = (1..=TRACES).map(|id| trace(random, id)).collect();
        let layouts = Layouts::new(Signal::Span, &rows(random, &traces), &orphans(), random).await;
        for _ in 0..QUERIES_PER_SEED {
            check_query(campaign, random, &traces, &layouts).await;
        }
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_a_long_span_without_reading_the_history() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(Signal::Span, &folder, &Random::new(0)).await;
    for day in 2..22u8 {
        let start_ns = NOW_NS - i64::from(day) * DAY_NS;
        let duration_ns = if day == 9 { 9 * DAY_NS } else { HOUR_NS };
        let span = Span { trace_id: [day; 16], span_id: [1; 8], start_ns, duration_ns, ..Span::default() };
        append(&store, Signal::Span, &[row(&(span, "web"))]).await;
        store.flush(None).await.unwrap();
    }
    store.compact_now().await.unwrap();
    let Expr::Spans(pipeline) = query::traceql::parse("{}").unwrap().expr else { panic!() };
    let search = SearchRequest {
        tenants: vec![Tenant::single()],
        pipeline,
        range: TimeRange::new(NOW_NS - HOUR_NS, NOW_NS),
        duration_ns: 0..=i64::MAX,
        limit: 10,
        spans_per_spanset: 1,
        completeness: Completeness::REQUIRED,
    };
    let engine = TraceEngine::new(std::sync::Arc::new(store), base::Pool::inline());
    let found = engine.search(&search, &Limits::default()).await.unwrap();
    assert_eq!(Vec::from_iter(found.traces.iter().map(|trace| trace.id)), [[9; 16]]);
    assert_eq!(found.stats.blocks, 3, "its block is read for the duration, the filter and the trace");
}
