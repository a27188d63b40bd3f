use super::*;
use base::Pool;
use base::unit::SECOND_NS;
use limits::Limits;
use logql::run::{InstantQuery, LogEngine};
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Labels, QueryResult, RowRef, Signal, Tenant};
use std::sync::Arc;

const SELECTOR: &str = r#"{service_name="web"}"#;

fn seconds(line: &AccessLine) -> Option<f64> {
    let unit = line.layout.unit?;
    line.duration.map(|value| value / f64::from(unit.per_second()))
}

fn meaning(line: &AccessLine) -> String {
    let seconds = seconds(line).map_or("-".to_owned(), |seconds| seconds.to_string());
    let parts = [&seconds, &line.route, &line.upstream[0], &line.upstream[1]].map(String::as_str);
    Vec::from_iter(parts.into_iter().filter(|part| !matches!(*part, ""))).join(", ")
}

async fn answer(rows: &[(String, Labels)], query: String) -> Vec<f64> {
    let store = Arc::new(MemoryStore::new());
    let time_ns = 100 * SECOND_NS;
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, time_ns);
    let rows = rows.iter().zip(time_ns - 10..).map(|((body, metadata), ts_ns)| RowRef {
        ts_ns,
        body: body.as_bytes(),
        metadata: metadata.as_ref(),
    });
    batch.add_rows(Labels::from_pairs([("service_name", "web")]).as_ref(), Vec::from_iter(rows));
    store.append(batch.build()).await.unwrap();
    let instant = InstantQuery {
        tenants: vec![Tenant::single()],
        query: query.clone(),
        time_ns,
        partial: None,
        now_ns: time_ns,
    };
    match LogEngine::new(store, Pool::inline())
        .instant(instant, &Limits::default())
        .await
        .map(|outcome| outcome.answer)
    {
        Ok(QueryResult::Vector(points)) => points.iter().map(|point| point.value).collect(),
        other => panic!("{query}: {other:?}"),
    }
}

/// Checks a request with three statuses, and that its queries find the one failure and the duration.
async fn check(expected: &str, row: impl Fn(&str) -> (String, Labels)) {
    let rows = ["200", "404", "503"].map(row);
    let parse = |(body, metadata): &(String, Labels)| AccessLine::parse(body.as_bytes(), metadata.as_ref());
    let lines = rows.each_ref().map(|row| parse(row).unwrap_or_else(|| panic!("{row:?}")));
    let outcomes = lines.each_ref().map(|line| line.outcome);
    assert_eq!(outcomes, [Outcome::Success, Outcome::ClientError, Outcome::Failure], "{rows:?}");
    let line = &lines[2];
    assert_eq!(meaning(line), expected, "{}", rows[2].0);
    let failures = line.layout.failures_query(SELECTOR, &line.route).unwrap();
    assert_eq!(answer(&rows, format!("sum(count_over_time({failures} [1m]))")).await, [1.0], "{failures}");
    let rejections = line.layout.rejections_query(SELECTOR, &route::shortened(&line.route, 1)).unwrap();
    assert_eq!(
        answer(&rows, format!("sum(count_over_time({rejections} [1m]))")).await,
        [1.0],
        "{rejections}"
    );
    // The sign is learnt from any line, and must find the failures.
    let sign = lines[0].layout.failure_sign.as_ref().unwrap();
    let (body, metadata) = &rows[2];
    let tested = sign.label.as_ref().map_or(body.as_str(), |label| metadata.get(label).unwrap());
    assert!(regex::Regex::new(&sign.expression).unwrap().is_match(tested), "{sign:?} {tested}");
    if let Some(seconds) = seconds(line) {
        let durations = line.layout.durations_query(SELECTOR, &line.route, line.layout.unit.unwrap());
        assert_eq!(answer(&rows, durations.clone()).await, [seconds], "{durations}");
    }
}

#[tokio::test]
async fn requests_are_read_from_each_format_and_found_by_their_queries() {
    let cases = include_str!("../../../../../core/logline/src/line/requests.txt");
    let lines = cases.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    for [expected, line] in Vec::from_iter(lines).as_chunks().0 {
        match *expected {
            "no request" => assert_eq!(AccessLine::parse(line.as_bytes(), LabelsRef::EMPTY), None, "{line}"),
            _ => {
                check(expected, |status| {
                    (line.replace("STATUS", status).replace("ESC", "\x1b"), Labels::default())
                })
                .await;
            }
        }
    }
    let metadata = |status: &str| {
        Labels::from_pairs([("duration_us", "250000"), ("http_route", "/cart"), ("http_status_code", status)])
    };
    check("0.25, /cart", |status| ("done".to_owned(), metadata(status))).await;
}

#[test]
fn lines_without_a_status_of_http_are_less_certain_or_have_one_of_grpc() {
    let parse = |line: &str| AccessLine::parse(line.as_bytes(), LabelsRef::EMPTY).unwrap();
    let timed = parse(r#"{"msg":"request handled","duration_ms":30}"#);
    assert_eq!((timed.certainty, timed.layout.failures_query(SELECTOR, "")), (Certainty::Duration, None));
    let grpc = parse(r#"{"grpc.code":"Unavailable","grpc.method":"Charge","grpc.time_ms":250}"#);
    assert_eq!((grpc.outcome, meaning(&grpc).as_str()), (Outcome::Failure, "0.25, Charge"));
    assert_eq!(parse(r#""GET /chat HTTP/1.1" 101 0 "-" "-" 3600.000"#).duration, None);
}

#[test]
fn queries_name_the_fields_of_the_parser() {
    let line = AccessLine::parse(br#""GET /cart/7 HTTP/1.1" 503 512"#, LabelsRef::EMPTY).unwrap();
    for (operation, filter) in [
        (line.route.as_str(), r#" | route="/cart/{id}""#),
        (route::shortened(&line.route, 1).as_str(), r#" | route=~"/cart/.*""#),
        ("", ""),
    ] {
        let expected = format!(r#"{SELECTOR} | parse{filter} | status=~"5..""#);
        assert_eq!(line.layout.failures_query(SELECTOR, operation), Some(expected));
    }
}

#[test]
fn a_line_is_plain_without_a_level_of_its_own_or_a_reason_for_its_failure() {
    for (line, expected) in [
        (r#""GET / HTTP/1.1" 503 512"#, true),
        ("[GIN] 2026/12/30 - 21:00:00 | 500 | 2ms | ::1 | GET \"/\"\nError #01: no stock", false),
        (r#"{"uri":"/","status":500,"error":""}"#, true),
        (r#"{"uri":"/","status":404,"error":"code=404, message=Not Found"}"#, true),
        (r#"{"uri":"/","status":500,"error":"no stock"}"#, false),
        (r#"{"level":"error","msg":"no stock","path":"/","status":500}"#, false),
    ] {
        assert_eq!(
            AccessLine::parse(line.as_bytes(), LabelsRef::EMPTY).unwrap().is_plain,
            expected,
            "{line}"
        );
    }
}
