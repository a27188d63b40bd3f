use super::*;
use crate::route;
use model::Labels;

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn meaning(request: &Request<'_>) -> String {
    let seconds =
        request.latency().and_then(Duration::seconds).map_or("-".to_owned(), |seconds| seconds.to_string());
    let route = format!("{} {}", text(&request.method), text(&request.route())).trim().to_owned();
    let parts = [seconds, route, text(&request.upstream), text(&request.address)];
    Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(", ")
}

fn fields(line: &str, names: &[&str]) -> String {
    let mut found = Vec::new();
    Line::parse(line.as_bytes()).fields(
        |name| names.contains(&name),
        |name, value| found.push(format!("{name}={}", text(&value.text()))),
    );
    found.join(" ")
}

#[test]
fn requests_are_read_from_each_format() {
    let lines =
        include_str!("requests.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    for [expected, template] in Vec::from_iter(lines).as_chunks().0 {
        for (status, outcome) in [("200", LogLevel::Info), ("404", LogLevel::Warn), ("503", LogLevel::Error)]
        {
            let written = template.replace("STATUS", status).replace("ESC", "\x1b");
            let line = Line::parse(written.as_bytes());
            let request = line.request(LabelsRef::EMPTY);
            assert_eq!(request.as_ref().map_or("no request".to_owned(), meaning), *expected, "{written}");
            let Some(request) = request else { continue };
            assert_eq!(request.outcome(), outcome, "{written}");
            assert_eq!(fields(&written, &["status"]), format!("status={status}"), "{written}");
            let found = LevelReader::standard().read(written.as_bytes()).unwrap();
            assert_eq!(
                found.level,
                if found.source.is_stated() { LogLevel::Info } else { outcome },
                "{written}"
            );
        }
    }
}

#[test]
fn an_access_log_stays_one_whatever_is_appended() {
    let start =
        r#"192.0.2.1 - - [30/Dec/2026:21:00:00 +0000] "GET /items/7?q=info HTTP/1.1" 502 5 "-" "curl""#;
    for (end, duration) in [
        ("", ""),
        (" 0.250", " duration_s=0.250"),
        (r#" "10.0.0.7" - TLSv1.3 0.250 0.1"#, " duration_s=0.250"),
        (" urt=0.1 rt=0.250 level=debug", " duration_s=0.250"),
        (r#" [a] "open"#, ""),
    ] {
        let line = format!("{start}{end}");
        let expected = format!("status=502{duration} route=/items/{{id}}");
        assert_eq!(fields(&line, &["status", "route", "duration_s"]), expected);
        assert_eq!(Line::parse(line.as_bytes()).level(), Some(LogLevel::Error), "{line}");
    }
}

#[test]
fn requests_can_lack_a_status_of_http_or_be_in_the_metadata() {
    let request = |line: &str| Line::parse(line.as_bytes()).request(LabelsRef::EMPTY).unwrap().into_owned();
    assert_eq!(request(r#"{"msg":"request handled","duration_ms":30}"#).certainty, Certainty::Duration);
    let grpc = request(r#"{"grpc.code":"Unavailable","grpc.method":"Charge","grpc.time_ms":250}"#);
    assert_eq!((grpc.outcome(), meaning(&grpc).as_str()), (LogLevel::Error, "0.25, Charge"));
    assert_eq!(request(r#""GET /chat HTTP/1.1" 101 0 "-" "-" 3600.000"#).latency(), None);
    assert_eq!(meaning(&request("method=GET path=/ status=200 took=1m30.5s")), "90.5, GET /");
    let metadata =
        Labels::from_pairs([("duration_us", "250000"), ("http_route", "/cart"), ("http_status_code", "200")]);
    assert_eq!(meaning(&Line::parse(b"done").request(metadata.as_ref()).unwrap()), "0.25, /cart");
}

#[test]
fn routes_have_no_ids() {
    for (target, expected) in [
        ("/v1/oauth2/2fa/users/7?a=1", "/v1/oauth2/2fa/users/{id}"),
        ("/u/ann@example.com/550e8400-e29b-41d4-a716-446655440000/", "/u/{id}/{id}/"),
        ("/a/b/c/d/e/f/g/h", "/a/b/c/d/e/f/*"),
        ("https://shop", "/"),
        ("*", ""),
    ] {
        assert_eq!(text(&route::of(target.as_bytes())), expected);
    }
}

#[test]
fn messages_have_no_header() {
    for (line, expected) in [
        ("2026-03-01 12:00:00 [main] ERROR com.shop.Cart - no stock\n\tat a.B.c", "no stock"),
        ("2026-03-01 12:00:00 ERROR Error in handler", "Error in handler"),
        ("2026-03-01 12:00:00 ERROR [main] java.io.IOException: closed", "java.io.IOException: closed"),
        ("ERROR 2026-03-01 12:00:00,123 TraceID: 12ab user=7 3 orders failed", "3 orders failed"),
        ("2026/03/01 12:00:00 error connecting to db", "error connecting to db"),
        ("panic: no port", "panic: no port"),
        (r#"{"event":"e","msg":"M\u00fcller \ud83d\ude00 \x\nmore"}"#, r"Müller 😀 \x"),
        (r#"level=info msg="say \"a\"""#, r#"say "a""#),
        ("plain words", "plain words"),
    ] {
        assert_eq!(text(&Line::parse(line.as_bytes()).message()), expected, "{line}");
    }
}

#[test]
fn trace_ids_are_found_in_any_format() {
    for (line, expected) in [
        (r#"{"trace":{"id":"ab12"}}"#, Some("ab12")),
        ("level=info traceID=ab12", Some("ab12")),
        ("12:00:00 INFO [trace_id=ab12] paid", Some("ab12")),
        ("2027-01-04T10:10:22Z INFO 14 --- [main] [ab12-cd] a.Shop : up", Some("ab12")),
        ("12:00:00 INFO trace_id=0 paid", None),
    ] {
        assert_eq!(Line::parse(line.as_bytes()).trace_id(), expected.map(str::as_bytes), "{line}");
    }
}

#[test]
fn white_space_behind_a_value_of_json_is_no_part_of_it() {
    let line = "{ \"msg\": \"paid\" , \"user\": null , \"path\": \"/\", \"code\": 500\n}";
    assert_eq!(fields(line, &["msg", "user", "status"]), "msg=paid status=500");
}

#[test]
fn the_names_of_fields_do_not_multiply_a_long_key() {
    let line = format!(r#"{{"{}":{{{}"a":1}},"b":1}}"#, "k".repeat(4000), r#""a":1,"#.repeat(1000));
    let mut name_bytes = 0;
    Line::parse(line.as_bytes()).fields(|_| true, |name, _| name_bytes += name.len());
    assert!((1..line.len()).contains(&name_bytes), "{name_bytes}");
}

#[test]
fn a_long_line_takes_no_longer_than_its_parts() {
    const PARTS: usize = 32;
    let time = |line: &str, repeats: usize| {
        let started = std::time::Instant::now();
        for _ in 0..repeats {
            let line = Line::parse(line.as_bytes());
            std::hint::black_box((line.level(), line.request(LabelsRef::EMPTY)));
        }
        started.elapsed()
    };
    let forms: [fn(usize) -> String; 3] = [
        |count| format!("GET /cart 200 {}", "a\tb\tc\td\t".repeat(count)),
        |count| format!(r#""GET /cart HTTP/1.1" 200 5 {}"#, r#""ab""cd""#.repeat(count)),
        |count| format!(r#"{{"{}":{{{}"a":1}}}}"#, "k".repeat(count), r#""a":"/","#.repeat(count)),
    ];
    for form in forms {
        let part = form(900);
        let whole = form(PARTS * 900);
        // Another process can spoil one try, whereas quadratic time spoils all.
        assert!((0..5).any(|_| time(&whole, 1) < 4 * time(&part, PARTS)), "{}", form(1));
    }
}
