use super::*;
use crate::forms;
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
    let redactor = redactor();
    let hash = GoRegex::new("REDACTED-[0-9a-f]{12}").unwrap();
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
    let one = redactor();
    let other = redactor();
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
    let mut body = Vec::new();
    let metadata = span.metadata();
    span.encode_body(&mut body);
    let rows = RowColumns::from_rows([RowRef { ts_ns: 0, body: &body, metadata: metadata.as_ref() }]);
    let redactor = redactor();
    let rows = redactor.rows(Signal::Span, rows).unwrap();
    assert!(!has(&rows.bodies, &token()) && !has(&rows.metadata, &token()));
    assert!(!has(&rows.metadata, &base::hex::encode(token().as_bytes())));
    assert_eq!(redactor.count(), 11);
    assert_eq!(Span::decode(&rows.row(0)).unwrap().attributes[0], ("n".to_owned(), Value::Int(7)));
}

/// `text` with `*` for each replacement.
fn starred(text: &str) -> String {
    let hash = GoRegex::new("REDACTED-[0-9a-f]{12}").unwrap();
    String::from_utf8_lossy(&hash.replace_all(text.as_bytes(), b"*")).into_owned()
}

/// Texts of an attribute, with those inside of it.
fn texts_of(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![text.clone()],
        Value::Bytes(bytes) => vec![String::from_utf8_lossy(bytes).into_owned()],
        Value::Array(values) => values.iter().flat_map(texts_of).collect(),
        Value::Map(pairs) => pairs.iter().flat_map(|(_, value)| texts_of(value)).collect(),
        _ => Vec::new(),
    }
}

/// The results of `text` in each place of logs, spans and dashboards.
fn in_all_places(redactor: &Redactor, text: &str) -> Vec<String> {
    let labels = Labels::from_pairs([("note", text)]);
    let line = RowColumns::from_rows([RowRef { ts_ns: 1, body: text.as_bytes(), metadata: labels.as_ref() }]);
    let line = redactor.rows(Signal::Line, line).unwrap();
    let mut all = vec![String::from_utf8_lossy(line.row(0).body).into_owned()];
    all.extend(line.row(0).metadata.iter().map(|(_, value)| value.to_owned()));
    all.extend(redactor.labels(labels.as_ref()).iter().map(|(_, value)| value.to_owned()));

    let string = || Value::String(text.to_owned());
    let attributes = vec![
        ("bytes".to_owned(), Value::Bytes(text.into())),
        ("list".into(), Value::Array(vec![string()])),
        ("map".into(), Value::Map(vec![("note".into(), string())])),
        ("note".into(), string()),
    ];
    let mut span = Span {
        name: text.into(),
        status_message: text.into(),
        attributes: attributes.clone(),
        ..Span::default()
    };
    span.details.events.push(Event { name: text.into(), attributes: attributes.clone(), ..Event::default() });
    span.details.links.push(Link { attributes, ..Link::default() });
    let mut body = Vec::new();
    let metadata = span.metadata();
    span.encode_body(&mut body);
    let rows = RowColumns::from_rows([RowRef { ts_ns: 0, body: &body, metadata: metadata.as_ref() }]);
    let span = Span::decode(&redactor.rows(Signal::Span, rows).unwrap().row(0)).unwrap();
    let event = &span.details.events[0];
    let link = &span.details.links[0];
    all.extend([span.name.clone(), span.status_message.clone(), event.name.clone()]);
    let attributes = span.attributes.iter().chain(&event.attributes).chain(&link.attributes);
    all.extend(attributes.flat_map(|(_, value)| texts_of(value)));

    let mut dashboard =
        serde_json::json!({"links": [{"url": text}], "templating": {"list": [{"query": text}]}});
    redactor.json("", &mut dashboard);
    let places = ["/links/0/url", "/templating/list/0/query"];
    all.extend(places.map(|place| dashboard.pointer(place).unwrap().as_str().unwrap().to_owned()));
    assert_eq!(all.len(), 20);
    all
}

#[test]
fn each_form_loses_its_secret_in_each_place_and_ordinary_lines_stay() {
    let redactor = Redactor::new(&[]).unwrap();
    let ordinary = forms::ordinary().into_iter().map(|text| forms::Form { expected: text.clone(), text });
    let mut wrong = Vec::new();
    for forms::Form { text, expected } in forms::secrets().into_iter().chain(ordinary) {
        let mut results = in_all_places(&redactor, &text).into_iter().map(|cleaned| starred(&cleaned));
        wrong.extend(
            results.find(|cleaned| *cleaned != expected).map(|cleaned| format!("{text}\n  {cleaned}")),
        );
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn each_form_loses_its_secret_inside_json_once_and_twice() {
    let redactor = Redactor::new(&[]).unwrap();
    let mut wrong = Vec::new();
    for forms::Form { mut text, mut expected } in forms::secrets() {
        for _ in 0..2 {
            (text, expected) = (
                serde_json::json!({"log": text}).to_string(),
                serde_json::json!({"log": expected}).to_string(),
            );
            let cleaned = starred(&redactor.text(&text));
            wrong.extend((cleaned != expected).then(|| format!("{text}\n  {cleaned}")));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn secret_names_cover_whole_values_of_any_type() {
    let redactor = redactor();
    let text = |text: &str| Value::String(text.to_owned());
    for name in
        ["db.password", "pwd", "api_key", "access_token", "refresh_token", "auth_token", "id_token", "Cookie"]
    {
        let map = Value::Map(vec![("old".into(), text("two words"))]);
        for value in [
            text("two words"),
            Value::Bytes(b"two \xff".into()),
            Value::Int(1234),
            Value::Array(vec![text("a b")]),
            map,
        ] {
            let (label, stored) = value.to_label(name);
            let labels = redactor.labels(Labels::from_pairs([(&*label, &*stored)]).as_ref());
            let (label, stored) = labels.iter().next().unwrap();
            let (kept_name, cleaned) = Value::from_label(label, stored);
            assert_eq!(
                (&*kept_name, starred(&texts_of(&cleaned).concat())),
                (name, "*".to_owned()),
                "{value:?}"
            );
        }
    }
    let mut arguments = Value::Array(["mysql", "--password", "a b", "--token=c", "shop"].map(text).into());
    redactor.attribute("process.command_args", &mut arguments);
    assert_eq!(starred(&texts_of(&arguments).join("|")), "mysql|--password|*|--token=*|shop");
}

#[test]
fn variables_and_headers_of_dashboards_lose_their_values() {
    let dashboard = |secret: &str| {
        serde_json::json!({
            "templating": {"list": [
                {"name": "api_key", "type": "constant", "query": secret, "current": {"text": secret, "value": [secret]}},
                {"name": "token", "options": [{"selected": true, "text": secret}]},
                {"name": "pod", "query": "cart-1234", "current": {"text": "cart-1234"}},
            ]},
            "headers": [{"key": "X-Api-Key", "value": secret}, ["Authorization", secret], {"Cookie": secret}],
            "httpHeaderValue1": secret,
        })
    };
    let mut cleaned = dashboard("summer 26");
    redactor().json("", &mut cleaned);
    assert_eq!(starred(&cleaned.to_string()), dashboard("*").to_string());
}

#[test]
fn collections_of_documents_lose_their_items_and_references_stay() {
    let document = |secret: &str| {
        serde_json::json!({
            "secrets": {"db": secret},
            "passwords": [secret],
            "api_key": {"id": "1", "key": secret},
            "tlsSecret": {"name": "db", "key": "url"},
            "status": {"secrets": 3, "has_password": 1, "secret": "ingress/shop-tls"},
        })
    };
    let mut cleaned = document("summer");
    redactor().json("", &mut cleaned);
    assert_eq!(starred(&cleaned.to_string()), document("*").to_string());
}

#[test]
fn a_value_goes_on_behind_bytes_that_are_no_utf8() {
    let mut cleaned = Vec::new();
    redactor().bytes(b"password=a\xffb user=\xfe", &mut cleaned);
    assert_eq!(starred(&String::from_utf8_lossy(&cleaned)), "password=* user=\u{fffd}");
}

/// Pieces of which the scanner's syntax is made.
const PIECES: [&str; 40] = [
    "password",
    "token",
    "Authorization",
    "cookie",
    "--secret",
    "value",
    "=",
    ":",
    "=>",
    " ",
    "\n",
    "\"",
    "'",
    "\\",
    "\\\"",
    "{",
    "}",
    "[",
    "]",
    "(",
    ")",
    "<",
    ">",
    "</",
    ",",
    ";",
    "&",
    "%22",
    "%3D",
    "&quot;",
    "\x1b[1m",
    "|",
    "a",
    "1",
    "ä",
    "😀",
    "://",
    "@",
    "Bearer ",
    "<![CDATA[",
];

#[test]
fn random_texts_cause_no_panic_and_json_stays_valid() {
    let redactor = Redactor::new(&["a.1", "u00"]).unwrap();
    let mut seed = 1u64;
    let mut random = |below: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) as usize % below
    };
    for _ in 0..20_000 {
        let [one, other] =
            [(); 2].map(|()| (0..random(12)).map(|_| PIECES[random(PIECES.len())]).collect::<String>());
        redactor.text(&format!("{one}{other}"));
        let json =
            serde_json::json!({"a": one, one.as_str(): [other, 1], "password": 1, "b": other}).to_string();
        let cleaned = redactor.text(&json);
        assert!(serde_json::from_str::<serde_json::Value>(&cleaned).is_ok(), "{json}\n{cleaned}");
    }
}

/// CPU time of this thread. On a busy host, the wall clock would count the waits of long runs and not of short ones.
fn thread_cpu_ns() -> i64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    time.tv_sec * base::unit::SECOND_NS + time.tv_nsec
}

#[test]
fn repeated_pieces_take_linear_time() {
    let redactor = Redactor::new(&[]).unwrap();
    let names =
        ["password", "token", "cookie=", "authorization: a ", "<password", "\"password\"", "--token "];
    let ends = [
        "", "=", "=a ", "=[", "={", "=<", ">", " ", "\"", "=\"", "=\\", "%3D", ": |\n ", "=a x!", ",",
        "=a&lt;",
    ];
    let pieces = names.iter().flat_map(|name| ends.map(|end| ("", format!("{name}{end}"), "")));
    let others = [
        ("password={", "\"\" ", ""),
        ("", "cookie=a\\\" ", "\"x"),
        ("", "curl mysql -pa ", ""),
        ("\"", "cookie=a\\u005cu005cu005cu005cu005cu0022 ", ""),
    ];
    for (before, piece, after) in
        pieces.chain(others.map(|(before, piece, after)| (before, piece.to_owned(), after)))
    {
        // The least of some attempts, because other tests share the processor's caches.
        let time = |count: usize| {
            let text = [before, &piece.repeat(count), after].concat();
            let start = thread_cpu_ns();
            redactor.text(&text);
            thread_cpu_ns() - start
        };
        assert!((0..5).any(|_| time(2000) < 60 * time(100)), "{piece:?}");
    }
}
