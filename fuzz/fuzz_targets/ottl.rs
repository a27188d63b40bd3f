//! Statements and conditions of OTTL: those that are accepted run on any record.
#![no_main]

use otel_processors::data::{EVENT, Kind, LOG, METRIC, POINTS, RESOURCE, Record, SCOPE, SPAN};
use otel_processors::ottl::{Condition, Context, EvalContext, Statement, named_contexts};
use wire::otlp::value::{AnyValue, KeyValue};

const CONTEXTS: [(Context, Option<&Kind>, Option<&Kind>); 7] = [
    (Context::Resource, None, None),
    (Context::Scope, None, None),
    (Context::Log, Some(&LOG), None),
    (Context::Span, Some(&SPAN), None),
    (Context::SpanEvent, Some(&SPAN), Some(&EVENT)),
    (Context::Metric, Some(&METRIC), None),
    (Context::DataPoint, Some(&METRIC), Some(&POINTS[1])),
];

fn record(kind: &'static Kind) -> Record<'static> {
    let text = |text: &'static str| AnyValue::String(text.as_bytes().into());
    let pair =
        |(key, value): (&'static str, AnyValue<'static>)| KeyValue { key: key.as_bytes().into(), value };
    let pairs = [
        ("text", text("a=1 b=\"é\" http://x/y?z")),
        ("number", AnyValue::Int(-7)),
        ("list", AnyValue::Array(vec![AnyValue::Double(0.5), text("x"), AnyValue::Empty])),
        ("map", AnyValue::Map(vec![pair(("json", text("{\"a\":[1]}")))])),
    ];
    let mut record = Record::new(kind);
    record.attributes_mut().extend(pairs.map(pair));
    record
}

libfuzzer_sys::fuzz_target!(|text: &str| {
    named_contexts(text);
    for (context, item, inner) in CONTEXTS {
        let statement = Statement::parse(text, context);
        let condition = Condition::parse(text, context);
        let mut resource = record(&RESOURCE);
        let mut scope = record(&SCOPE);
        let mut item = item.map(record);
        let mut inner = inner.map(record);
        let mut ctx = EvalContext {
            scope: Some(&mut scope),
            item: item.as_mut(),
            inner: inner.as_mut(),
            ..EvalContext::new(&mut resource, 1_741_640_402_317_558_270)
        };
        if let Ok(statement) = &statement {
            let _ = statement.run(&mut ctx);
        }
        if let Ok(condition) = &condition {
            let _ = condition.holds(&mut ctx);
        }
    }
});
