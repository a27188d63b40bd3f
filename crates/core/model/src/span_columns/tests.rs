use super::*;
use crate::attribute::{TextType, Value};
use crate::span::{Event, Link, Span};
use proptest::prelude::*;

fn any_value() -> impl Strategy<Value = Value> {
    prop_oneof![
        "[a-c]{0,3}".prop_map(Value::String),
        any::<bool>().prop_map(Value::Bool),
        any::<i64>().prop_map(Value::Int),
        (-100i32..100).prop_map(|number| Value::Double(f64::from(number) / 8.0)),
        prop::collection::vec((0i64..3).prop_map(Value::Int), 0..3).prop_map(Value::Array),
    ]
}

fn any_span() -> impl Strategy<Value = Span> {
    let attributes = prop::collection::btree_map("[ab\u{1f}]{1,2}", any_value(), 0..4);
    let numbers = (0u8..3, 0u8..3, 0u8..3, any::<i32>(), any::<i32>(), 0u8..6, 0u8..3);
    (attributes, numbers, "[xy]{0,2}", any::<bool>()).prop_map(|(attributes, numbers, name, has_details)| {
        let (trace, id, parent, start, duration, kind, status) = numbers;
        let mut span = Span {
            trace_id: [trace; 16],
            span_id: [id; 8],
            parent_id: [parent; 8],
            start_ns: start.into(),
            duration_ns: duration.into(),
            name: name.clone(),
            kind,
            status,
            status_message: name,
            attributes: attributes.into_iter().collect(),
            ..Span::default()
        };
        if has_details {
            let event = Event { ts_ns: i64::from(start) + 5, name: "e".into(), ..Event::default() };
            span.details.events.push(event);
            span.details.links.push(Link::default());
        }
        span
    })
}

proptest! {
    #[test]
    fn columns_return_the_spans(spans in prop::collection::vec(any_span(), 0..12), rows in prop::collection::vec(0usize..12, 0..5)) {
        let columns = SpanColumns::from_spans(&spans);
        let restored: Vec<Span> = columns.spans().map(SpanRef::to_span).collect();
        prop_assert_eq!(&restored, &spans);
        for (span, found) in spans.iter().zip(columns.spans()) {
            for (name, value) in &span.attributes {
                let text = found.attribute(name).unwrap();
                prop_assert_eq!(&Value::from_text(text.text_type, text.text).unwrap(), value);
            }
            prop_assert!(found.attribute("missing").is_none());
        }
        let rows: Vec<u32> = rows.into_iter().filter(|row| *row < spans.len()).map(|row| row as u32).collect();
        let gathered: Vec<Span> = columns.gather(&rows).spans().map(SpanRef::to_span).collect();
        let expected: Vec<Span> = rows.iter().map(|row| spans[*row as usize].clone()).collect();
        prop_assert_eq!(gathered, expected);
    }
}

#[test]
fn labels_tell_the_types_of_attributes() {
    for value in [Value::String("x".into()), Value::Int(5), Value::Double(0.5), Value::Array(Vec::new())] {
        let (label, text) = value.to_label("a");
        let (name, text_type) = TextType::of_label(&label);
        assert_eq!((&*name, Value::from_text(text_type, &text)), ("a", Some(value.clone())));
        assert!(TextType::labels_of("a").any(|known| known == label));
    }
    assert_eq!(TextType::of_label("a\u{1f}q").1, TextType::String, "no known type");
}

#[test]
fn damaged_rows_are_no_spans() {
    let rows = crate::row::RowColumns::from_rows([crate::row::RowRef {
        ts_ns: 1,
        body: &[7; 20],
        metadata: crate::labels::LabelsRef::EMPTY,
    }]);
    assert!(SpanColumns::from_rows(&rows).is_none());
}
