use super::*;
use model::RowRef;
use model::attribute::Value;
use model::span::{Resource, Span};

fn passes(filter: &str) -> Vec<bool> {
    let filter = SpanFilter::parse(filter).unwrap();
    let origin = Origin {
        resource: Resource {
            attributes: vec![("service.name".to_owned(), Value::String("shop".to_owned()))],
            ..Resource::default()
        },
        ..Origin::default()
    };
    let spans = [("7", 1), ("8", 2)].map(|(user, id)| Span {
        trace_id: [id; 16],
        name: "GET".to_owned(),
        attributes: vec![("user.id".to_owned(), Value::String(user.to_owned()))],
        ..Span::default()
    });
    let rows = spans.iter().map(|span| {
        let mut body = Vec::new();
        let metadata = span.metadata();
        span.encode_body(&mut body);
        (body, metadata)
    });
    let rows: Vec<_> = rows.collect();
    let rows = rows.iter().map(|(body, metadata)| RowRef { ts_ns: 0, body, metadata: metadata.as_ref() });
    filter.matches(origin.labels().as_ref(), &RowColumns::from_rows(rows))
}

#[test]
fn each_span_is_decided_on_alone() {
    for (filter, expected) in [
        ("{}", [true, true]),
        ("{ span.user.id = \"7\" }", [true, false]),
        ("{ .user.id =~ \"7|9\" }", [true, false]),
        ("{ resource.service.name = \"shop\" && span.user.id != \"7\" }", [false, true]),
        ("{ resource.service.name = \"other\" }", [false, false]),
        ("{ trace:id = \"02020202020202020202020202020202\" }", [false, true]),
        ("{ name = \"GET\" && nestedSetParent < 0 }", [true, true]),
    ] {
        assert_eq!(passes(filter), expected, "{filter}");
    }
    assert!(SpanFilter::parse("{}").unwrap().accepts_all());
    assert!(!SpanFilter::parse("{ name = \"GET\" }").unwrap().accepts_all());
}

#[test]
fn other_queries_are_refused() {
    for query in ["{} | count() > 1", "{} >> {}", "{ rootName = \"GET\" }", "{} | rate()"] {
        let error = SpanFilter::parse(query).unwrap_err();
        assert!(error.to_string().starts_with("the query must be one filter"), "{query}: {error}");
    }
}
