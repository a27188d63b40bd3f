use super::*;
use model::span::{Event, Link};

/// Has the form of a token of GitHub. It is put together, so that no scanner takes this file for a leak.
fn token() -> String {
    format!("ghp_{}", "a1B2c3D4e5F6".repeat(3))
}

fn redactor() -> Redactor {
    Redactor::new(&[r"\w+@example\.com"]).unwrap()
}

fn has(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

#[test]
fn secrets_leave_texts_and_the_rest_stays() {
    let (redactor, hash) = (redactor(), GoRegex::new("REDACTED-[0-9a-f]{12}").unwrap());
    for (text, expected) in [
        (format!("push with {} failed", token()), "push with * failed"),
        ("user=ann@example.com password=hunter2 ok".to_owned(), "user=* password=* ok"),
        (r#"{"db_password": "two \" words","n":1}"#.to_owned(), r#"{"db_password": "*","n":1}"#),
        (r#"body="{\"secret\":\"a b\"}""#.to_owned(), r#"body="{\"secret\":\"*\"}""#),
        (
            r#"{"Authorization":["Bearer a"],"set-cookie":"id=b"}"#.to_owned(),
            r#"{"Authorization":["*"],"set-cookie":"*"}"#,
        ),
        ("authorization=Bearer a Cookie: id=b; c=d".to_owned(), "authorization=Bearer * Cookie: *"),
        ("GET /?access_token=a&apiKey=b&tokens=3".to_owned(), "GET /?access_token=*&apiKey=*&tokens=3"),
        (r#"{"secret":{"name":"a"},"password":null,"cookie":[]} authorization failed"#.to_owned(), ""),
        (
            "Uid=ann;Pwd=a; mysql --password b --db-token 'c d'".to_owned(),
            "Uid=ann;Pwd=*; mysql --password * --db-token '*'",
        ),
        (r#"["--password", "a", "--user", "b"]"#.to_owned(), r#"["--password", "*", "--user", "b"]"#),
        (
            r#"{"a":"\"","password":-12.5,"b":"secret=3"}"#.to_owned(),
            r#"{"a":"\"","password":"*","b":"secret=*"}"#,
        ),
        ("wrong password for ann, trace_id=4bf92f3577b34da6a3ce929d0e0e4736".to_owned(), ""),
    ] {
        let cleaned = redactor.text(&text);
        let expected = if expected.is_empty() { &text } else { expected };
        assert_eq!(String::from_utf8_lossy(&hash.replace_all(cleaned.as_bytes(), b"*")), expected);
    }
    assert_eq!(redactor.count(), 17);
}

#[test]
fn a_part_of_a_number_leaves_valid_json() {
    let cleaned =
        Redactor::new(&[r"4\d{15}"]).unwrap().text(r#"{"card":14111111111111111,"n":1}"#).into_owned();
    let value: serde_json::Value = serde_json::from_str(&cleaned).unwrap();
    assert!(value["card"].as_str().unwrap().starts_with("REDACTED-") && value["n"] == 1, "{cleaned}");
}

#[test]
fn equal_secrets_stay_equal_only_within_a_file() {
    let (one, other) = (redactor(), redactor());
    assert_eq!(one.text("ann@example.com"), one.field("user", "ann@example.com"));
    assert_ne!(one.text("ann@example.com"), one.text("bob@example.com"));
    assert_ne!(one.text("ann@example.com"), other.text("ann@example.com"));
}

#[test]
fn names_of_fields_tell_secrets() {
    let key = "Zx81kQp0Lm3Vt7Yw92Hd";
    let pairs = [("api_key", key), ("order", key), ("http.Cookie", "a"), ("pod", "cart-1")];
    let labels = redactor().labels(Labels::from_pairs(pairs).as_ref());
    let kept: Vec<_> = labels.iter().filter(|(_, value)| !value.starts_with("REDACTED-")).collect();
    assert_eq!(kept, [("order", key), ("pod", "cart-1")]);
}

#[test]
fn lines_that_are_no_utf8_lose_their_secrets() {
    let body = [b"\xff ", token().as_bytes(), b" \xfe"].concat();
    let rows = RowColumns::from_rows([RowRef { ts_ns: 1, body: &body, metadata: LabelsRef::EMPTY }]);
    let rows = redactor().rows(Signal::Line, rows).unwrap();
    assert!(rows.bodies.starts_with(b"\xff REDACTED-") && rows.bodies.ends_with(b" \xfe"), "{rows:?}");
}

#[test]
fn no_part_of_a_span_keeps_a_secret() {
    let nested = Value::Array(vec![Value::Map(vec![("a".into(), Value::Bytes(token().into_bytes()))])]);
    let attributes = vec![
        ("n".to_owned(), Value::Int(7)),
        ("nested".into(), nested),
        ("text".into(), Value::String(token())),
    ];
    let mut span =
        Span { name: token(), status_message: token(), attributes: attributes.clone(), ..Span::default() };
    span.details.trace_state = token();
    span.details.events.push(Event { name: token(), attributes: attributes.clone(), ..Event::default() });
    span.details.links.push(Link { trace_state: token(), attributes, ..Link::default() });
    let (mut body, metadata) = (Vec::new(), span.metadata());
    span.encode_body(&mut body);
    let rows = RowColumns::from_rows([RowRef { ts_ns: 0, body: &body, metadata: metadata.as_ref() }]);
    let redactor = redactor();
    let rows = redactor.rows(Signal::Span, rows).unwrap();
    assert!(!has(&rows.bodies, &token()) && !has(&rows.metadata, &token()));
    assert!(!has(&rows.metadata, &base::hex::encode(token().as_bytes())));
    assert_eq!(redactor.count(), 11);
    assert_eq!(Span::decode(&rows.row(0)).unwrap().attributes[0], ("n".to_owned(), Value::Int(7)));
}
