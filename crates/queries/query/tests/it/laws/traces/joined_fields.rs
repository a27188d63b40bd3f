//! The law that `v in F of traceql(Q)` holds exactly when `Q | { F = v }` finds a span.

use super::*;
use model::span::Link;

/// Number of different values of each kind. Most are rare, so that a span which is left out makes a difference.
const VALUES: u8 = 24;

/// The trace of the probe for the first value. Each probe is a span with one value in `span.v`.
const FIRST_PROBE: u128 = 1000;

fn text(number: u8) -> String {
    format!("t{number}")
}

fn span_id(number: u8) -> String {
    base::hex::encode(&[number; 8])
}

fn trace_id(number: u8) -> String {
    base::hex::encode(&[number; 16])
}

type ValueOf = fn(u8) -> String;

/// The fields, each with the text of its value for a number.
const FIELDS: [(&str, ValueOf); 7] = [
    ("link:spanID", span_id),
    ("link:traceID", trace_id),
    ("link.k", text),
    ("event.k", text),
    ("event:name", text),
    ("span.k", text),
    ("rootName", text),
];

/// Gives `span` several events and links. Some lack the attribute `k`, and some have an array in it.
fn add_items(span: &mut Span, random: &Random) {
    let number = || random.between(1, VALUES.into()) as u8;
    let attributes = || match random.below(4) {
        0 => Vec::new(),
        1 => vec![(
            "k".into(),
            Value::Array(vec![Value::String(text(number())), Value::String(text(number()))]),
        )],
        _ => vec![("k".into(), Value::String(text(number())))],
    };
    for _ in 0..random.below(4) {
        span.details.events.push(Event {
            name: text(number()),
            attributes: attributes(),
            ..Event::default()
        });
    }
    for _ in 0..random.below(4) {
        let trace_id = [number(); 16];
        let span_id = [number(); 8];
        span.details.links.push(Link { trace_id, span_id, attributes: attributes(), ..Link::default() });
    }
    span.attributes.splice(0..0, attributes());
    if span.parent_id == [0; 8] && random.one_in(2) {
        span.name = text(number());
    }
}

fn probe(at: usize, value: &str) -> Vec<SentSpan> {
    let span = Span {
        trace_id: (FIRST_PROBE + at as u128).to_be_bytes(),
        span_id: [1; 8],
        start_ns: MIDNIGHT_NS,
        attributes: vec![("v".into(), Value::String(value.into()))],
        ..Span::default()
    };
    vec![(span, "probe")]
}

#[test]
fn a_join_has_the_values_that_comparisons_find() {
    Campaign::run(async |campaign, random| {
        let kinds: [ValueOf; 3] = [text, span_id, trace_id];
        let values = Vec::from_iter(kinds.iter().flat_map(|value_of| (1..=VALUES).map(value_of)));
        let mut traces: Vec<_> = (1..=TRACES).map(|id| trace(random, id)).collect();
        traces.iter_mut().flatten().for_each(|(span, _)| add_items(span, random));
        let probes = Vec::from_iter(values.iter().enumerate().map(|(at, value)| probe(at, value)));
        let rows = rows(random, &[&traces[..], &probes[..]].concat());
        let layouts = Layouts::new(Signal::Span, &rows, &[], random).await;
        for (field, value_of) in FIELDS.into_iter().cycle().take(2 * FIELDS.len()) {
            let spans = match random.below(4) {
                0 => random
                    .text(r#"{ link.k =~ "t1.*" };{ event.k =~ "t1.*" };{ span.k =~ "t1.*" }"#)
                    .to_owned(),
                _ => spansets(random, random.pick(&[0, 0, 1])),
            };
            let mut expected = Answer::default();
            for value in (1..=VALUES).map(value_of) {
                let comparison = format!(r#"{spans} | {{ {field} = "{value}" }}"#);
                if traces.iter().any(|trace| !selected_starts_ns(&comparison, trace).is_empty()) {
                    let at = values.iter().position(|one| *one == value).unwrap();
                    expected.add(&trace_labels((FIRST_PROBE + at as u128).to_be_bytes()), 0, 1.0);
                }
            }
            let join = TraceRequest {
                text: format!("{{ span.v in {field} of traceql({spans}) }}"),
                range: TimeRange::new(START_NS, NOW_NS),
                limit: 1000,
                lookups_max: 1000,
            };
            campaign.queries += 1;
            campaign.with_result += u64::from(!expected.0.is_empty());
            let found = join.ids(&layouts.stored).await;
            campaign.compare("a join has the values that comparisons find", &join, &Ok(expected), &found);
        }
    });
}
