use super::*;
use crate::SpanColumns;
use crate::span::Span;

/// The weight of a span, which must be the same for its row and its columns.
fn weight(weights: &SpanWeights, trace_state: &str, own: Option<Value>, of_resource: Option<Value>) -> f64 {
    let attributes =
        |value: Option<Value>| value.map(|value| ("ratio".to_owned(), value)).into_iter().collect();
    let mut span = Span { attributes: attributes(own), ..Span::default() };
    let mut origin = Origin::default();
    span.details.trace_state = trace_state.to_owned();
    origin.resource.attributes = attributes(of_resource);
    let mut body = Vec::new();
    span.encode_body(&mut body);
    let of_row =
        weights.of_row(origin.labels().as_ref(), &SpanHead::read(&body).unwrap(), span.metadata().as_ref());
    assert_eq!(weights.of_span(&origin, SpanRef::new(&SpanColumns::from_spans([&span]), 0)), of_row);
    of_row
}

#[test]
fn the_trace_state_precedes_the_attribute_of_the_span_and_that_of_the_resource() {
    let weights = SpanWeights::new(true, "ratio");
    let quarter = || Some(Value::Double(0.25));
    let eighth = || Some(Value::String("0.125".to_owned()));
    assert_eq!(weight(&weights, "ot=th:8", quarter(), eighth()), 2.0);
    assert_eq!(weight(&weights, "a=b", quarter(), eighth()), 4.0);
    assert_eq!(weight(&weights, "", None, eighth()), 8.0);
    assert_eq!(weight(&weights, "", Some(Value::Int(1)), eighth()), 1.0);
    assert_eq!(weight(&weights, "trefoil=unsampled,ot=th:8", quarter(), None), 0.0);
    assert_eq!(weight(&SpanWeights::new(false, "ratio"), "ot=th:8", quarter(), None), 4.0);
    assert_eq!(weight(&SpanWeights::default(), "ot=th:8", quarter(), None), 1.0);
    assert_eq!(weight(&SpanWeights::new(true, ""), "ot=th:8", quarter(), None), 2.0);
}

#[test]
fn a_value_that_is_no_probability_is_not_used() {
    let weights = SpanWeights::new(true, "ratio");
    for value in [0.0, -0.5, 10.0, 1e-6, f64::NAN, f64::INFINITY] {
        assert_eq!(weight(&weights, "", Some(Value::Double(value)), None), 1.0, "{value}");
    }
    assert_eq!(weight(&weights, "ot=th:ffff", None, None), 65_536.0);
    assert_eq!(weight(&weights, "ot=th:ffffffffffffff", None, None), 1.0);
}
