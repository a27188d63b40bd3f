use super::*;
use bytes::Bytes;
use model::Labels;

fn stream(labels: &[(&str, &str)], lines: &[&str]) -> ResultStream {
    let line = |text: &&str| ResultLine {
        ts_ns: 1,
        text: Bytes::from((*text).to_owned()),
        metadata: Labels::from_pairs([("trace", "x1")]),
        parsed: Labels::default(),
    };
    ResultStream {
        labels: Labels::from_pairs(labels.iter().copied()),
        lines: lines.iter().map(line).collect(),
    }
}

fn memory() -> ByteBudget {
    ByteBudget::unbounded("test")
}

fn detected_fields(streams: &[ResultStream]) -> Vec<String> {
    let fields = fields(streams, Parser::OF_LOKI, 1000, &memory()).unwrap();
    let mut lines: Vec<_> = fields
        .iter()
        .map(|f| {
            format!("{} {} {} {:?} {:?}", f.label, f.field_type.text(), f.cardinality, f.parsers, f.json_path)
        })
        .collect();
    lines.sort();
    lines
}

#[test]
fn values_have_the_first_type_that_parses() {
    for (value, field_type) in [
        ("1", FieldType::Int),
        ("-7", FieldType::Int),
        ("1.5", FieldType::Float),
        ("NaN", FieldType::Float),
        ("true", FieldType::Boolean),
        ("t", FieldType::Boolean),
        ("1h2m3.5s", FieldType::Duration),
        ("5MB", FieldType::Bytes),
        ("1.5 GiB", FieldType::Bytes),
        ("10.0.0.1", FieldType::String),
        ("", FieldType::String),
    ] {
        assert_eq!(FieldType::detect(value), field_type, "{value}");
    }
}

#[test]
fn json_fields_have_a_path_and_logfmt_comes_second() {
    let streams = [stream(
        &[("app", "a")],
        &[
            r#"{"app":"x","user":{"id":7,"n ame":"ü"},"list":[1],"ok":true}"#,
            r#"{"app":"y","user":{"id":8,"n ame":"v"}}"#,
            r#"level=info ok=false size=5KB __error__=forged"#,
            "plain words",
        ],
    )];
    assert_eq!(
        detected_fields(&streams),
        [
            r#"app_extracted string 2 [Json] ["app"]"#,
            r#"level string 1 [Logfmt] []"#,
            r#"ok boolean 2 [Json, Logfmt] ["ok"]"#,
            r#"size bytes 1 [Logfmt] []"#,
            r#"trace string 1 [] []"#,
            r#"user_id int 2 [Json] ["user", "id"]"#,
            r#"user_n_ame string 2 [Json] ["user", "n ame"]"#,
        ]
    );
    assert_eq!(field_values(&streams, Parser::OF_LOKI, "user_id", 10, &memory()).unwrap(), ["7", "8"]);
    assert_eq!(field_values(&streams, Parser::OF_LOKI, "user_id", 1, &memory()).unwrap().len(), 1);
    assert_eq!(field_values(&streams, Parser::OF_LOKI, "app", 10, &memory()).unwrap(), Vec::<String>::new());
    assert_eq!(fields(&streams, Parser::OF_LOKI, 2, &memory()).unwrap().len(), 2);
}

#[test]
fn parse_finds_the_fields_of_every_format() {
    let access = r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /items/7?page=2 HTTP/1.1" 502 5"#;
    let streams = [stream(&[], &[access, r#"{"status":200}"#, "status=404"])];
    let found = fields(&streams, &[Parser::Parse], 100, &memory()).unwrap();
    let labels = Vec::from_iter(found.iter().map(|field| field.label.as_str()));
    assert_eq!(labels, ["trace", "bytes", "client", "method", "path", "route", "status"]);
    assert!(found[1..].iter().all(|field| field.parsers == [Parser::Parse]));
    let statuses = field_values(&streams, &[Parser::Parse], "status", 10, &memory()).unwrap();
    assert_eq!(statuses, ["200", "404", "502"]);
}

#[test]
fn uuids_are_recognised() {
    for id in ["6ba7b810-9dad-11d1-80b4-00c04fd430c8", "6ba7b8109dad11d180b400c04fd430c8"] {
        assert!(is_uuid(id), "{id}");
    }
    for word in ["fleet-1", "", "12", "6ba7b810-9dad-11d1-80b4-00c04fd430cg", "a-b"] {
        assert!(!is_uuid(word), "{word}");
    }
}

#[test]
fn thousands_of_values_are_counted_exactly() {
    let lines = Vec::from_iter((0..4000).map(|at| format!("n={}", at % 3000)));
    let lines = Vec::from_iter(lines.iter().map(String::as_str));
    assert_eq!(
        fields(&[stream(&[], &lines)], Parser::OF_LOKI, 10, &memory()).unwrap().pop().unwrap().cardinality,
        3000
    );
    let streams = [stream(&[], &lines)];
    let small = ByteBudget::new("query", 20_000);
    assert_eq!(fields(&streams, Parser::OF_LOKI, 10, &small).unwrap_err().kind(), base::ErrorKind::Limit);
    assert_eq!(
        field_values(&streams, Parser::OF_LOKI, "n", 3000, &small).unwrap_err().kind(),
        base::ErrorKind::Limit
    );
}
