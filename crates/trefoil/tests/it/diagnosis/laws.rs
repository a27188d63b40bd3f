//! Laws that hold for every incident, on raw lines, samples and spans. Each system is a tenant, and the clock stands still.

use super::attribute;
use super::queries::check_facts;
use crate::harness::{Client, Server, TestClock};
use base::unit::SECOND_NS;
use reqwest::Method;
use serde_json::{Value, json};

pub const NOW_NS: i64 = 1_800_000_000 * SECOND_NS;
const DAY_SECONDS: i64 = 86_400;

#[derive(Clone, Copy, Debug)]
enum Sign {
    AccessLog(u16),
    Counter(u16),
    Spans(u16),
    /// This line takes the place of the usual one.
    Line(&'static str),
    Silence,
}

const REFUSED: Sign = Sign::Line("ERROR dial tcp 10.0.0.5:5432: connection refused");
const WITHOUT_LEVEL: Sign = Sign::Line("failed to process a job: the quota is used up");
const SIGNS: [Sign; 9] = [
    Sign::AccessLog(503),
    Sign::AccessLog(401),
    Sign::Counter(500),
    Sign::Counter(429),
    Sign::Spans(500),
    Sign::Spans(404),
    REFUSED,
    Sign::Silence,
    WITHOUT_LEVEL,
];

/// A service that works every 15 seconds, and has shown `sign` for the last `seconds`.
#[derive(Clone, Copy, Debug)]
struct Service {
    name: &'static str,
    environment: &'static str,
    sign: Sign,
    seconds: i64,
    /// How many of each four moments show it.
    quarters: i64,
}

fn shop(sign: Sign) -> Service {
    Service { name: "shop", environment: "production", sign, seconds: 900, quarters: 4 }
}

pub async fn post(client: &Client, path: &str, body: Value) {
    let (status, text) = client.send(Method::POST, path, body.to_string()).await;
    assert!(status < 300, "{path}: {text}");
}

pub fn time(seconds_ago: i64) -> String {
    (NOW_NS - seconds_ago * SECOND_NS).to_string()
}

impl Service {
    /// Pushes the hour before the same time some `days` ago, and for an earlier day also the minutes after it.
    async fn push(self, client: &Client, days: i64) {
        let moments = || {
            (if days > 0 { -50 } else { 0 }..250).rev().map(|step| 15 * step + 7).map(|ago| {
                (
                    ago + days * DAY_SECONDS,
                    self.seconds > 0 && ago < self.seconds && ago / 15 % 4 < self.quarters,
                )
            })
        };
        let resource = json!({"attributes": [attribute("service.name", self.name), attribute("deployment.environment.name", self.environment)]});
        let status = |code: u16, fails: bool| json!({"key": "http.response.status_code", "value": {"intValue": if fails { code } else { 200 }}});
        let (path, body) = match self.sign {
            Sign::Spans(code) => {
                let span = |(ago, fails)| {
                    json!({
                        "traceId": format!("{:016x}{ago:016x}", model::stream::fingerprint(self.name.as_bytes())),
                        "spanId": "0000000000000001", "name": "GET /", "kind": 2, "attributes": [status(code, fails)],
                        "startTimeUnixNano": time(ago), "endTimeUnixNano": time(ago - 1),
                    })
                };
                let spans = Vec::from_iter(moments().map(span));
                (
                    "traces",
                    json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]}),
                )
            }
            Sign::Counter(code) => {
                let mut counts = [0; 2];
                let mut points = Vec::new();
                for (ago, fails) in moments() {
                    counts[usize::from(fails)] += 30;
                    points.extend([false, true].map(|fails| {
                        let count = counts[usize::from(fails)];
                        json!({"timeUnixNano": time(ago), "asDouble": count, "attributes": [status(code, fails)]})
                    }));
                }
                let sum = json!({"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": points});
                let scopes = json!([{"metrics": [{"name": "http_requests_total", "sum": sum}]}]);
                ("metrics", json!({"resourceMetrics": [{"resource": resource, "scopeMetrics": scopes}]}))
            }
            Sign::Silence if moments().all(|(_, fails)| fails) => return,
            _ => {
                let line = |(ago, fails)| {
                    Some(json!({"timeUnixNano": time(ago), "body": {"stringValue": self.line(fails)?}}))
                };
                let scopes = json!([{"logRecords": Vec::from_iter(moments().filter_map(line))}]);
                ("logs", json!({"resourceLogs": [{"resource": resource, "scopeLogs": scopes}]}))
            }
        };
        post(client, &format!("/otlp/v1/{path}"), body).await;
    }

    fn line(self, fails: bool) -> Option<String> {
        match self.sign {
            Sign::AccessLog(code) => {
                Some(format!(r#""GET / HTTP/1.1" {} 512"#, if fails { code } else { 200 }))
            }
            Sign::Line(text) if fails => Some(text.to_owned()),
            _ => (!fails).then(|| "job done".to_owned()),
        }
    }
}

/// A tenant in which one healthy service keeps the data flowing on each of `days`.
async fn system(server: &Server, tenant: &str, days: &[i64]) -> Client {
    let client = server.member_of(tenant).await;
    for day in days {
        for (name, sign) in [("wiki", Sign::AccessLog(200)), ("mail", Sign::Spans(200))] {
            Service { name, seconds: 0, ..shop(sign) }.push(&client, *day).await;
        }
    }
    client
}

pub async fn start() -> (TestClock, Server) {
    let clock = TestClock::standing_at(NOW_NS);
    let mut server = Server::with_tokens("", "limits_config: {reject_old_samples: false}\n");
    server.start().await;
    (clock, server)
}

/// The findings under Now that concern `service`, without their relative scores and the ids of traces.
async fn incidents(client: &Client, service: &str) -> Vec<Value> {
    let path = format!("/trefoil/api/v1/findings?start={}&end={NOW_NS}&service={service}", time(1800));
    let answer: Value =
        serde_json::from_str(&client.send(Method::GET, &path, String::new()).await.1).unwrap();
    let mut all = answer["findings"].as_array().unwrap().clone();
    all.retain(|one| one["section"] == "now");
    for one in &mut all {
        one["score"] = Value::Null;
        one["evidence"].as_array_mut().unwrap().iter_mut().for_each(|fact| fact["traceId"] = Value::Null);
    }
    all
}

#[tokio::test]
async fn other_names_healthy_services_and_an_unrelated_system_change_no_finding() {
    let (_clock, server) = start().await;
    for (number, sign) in SIGNS.into_iter().enumerate() {
        let alone = system(&server, &format!("alone-{number}"), &[0]).await;
        shop(sign).push(&alone, 0).await;
        let expected = incidents(&alone, "shop").await;
        assert_eq!(expected.len(), 1, "{sign:?}");

        let crowded = system(&server, &format!("crowded-{number}"), &[0]).await;
        let staging = |name, sign| Service { name, environment: "staging", seconds: 920, ..shop(sign) };
        for service in [
            Service { name: "bazaar", ..shop(sign) },
            Service { name: "busy", seconds: 0, ..shop(Sign::Counter(500)) },
            staging(
                "report",
                Sign::Line("panic: no port\n\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:7 +0x1d"),
            ),
            staging("postgres", Sign::Line("ERROR password authentication failed")),
            staging("other", SIGNS[(number + 1) % SIGNS.len()]),
        ] {
            service.push(&crowded, 0).await;
        }
        let found = json!(incidents(&crowded, "bazaar").await).to_string();
        assert_eq!(found.replace("bazaar", "shop"), json!(expected).to_string(), "{sign:?}");
    }
}

#[tokio::test]
async fn a_longer_incident_is_still_found() {
    let (_clock, server) = start().await;
    for (number, sign) in SIGNS.into_iter().enumerate() {
        let client = system(&server, &format!("long-{number}"), &[1, 0]).await;
        for (name, seconds) in [("longer", 2700), ("nearly", 3500), ("older", 10_000)] {
            Service { name, seconds: 0, ..shop(sign) }.push(&client, 1).await;
            Service { name, seconds, ..shop(sign) }.push(&client, 0).await;
            assert_eq!(incidents(&client, name).await.len(), 1, "{sign:?} for {seconds} s");
        }
    }
}

#[tokio::test]
async fn a_worse_incident_is_still_found() {
    let (_clock, server) = start().await;
    for (number, sign) in SIGNS.into_iter().enumerate() {
        let mut is_found = Vec::new();
        for quarters in 1..=4 {
            let client = server.member_of(&format!("worse-{number}-{quarters}")).await;
            Service { quarters, ..shop(sign) }.push(&client, 0).await;
            is_found.push(!incidents(&client, "shop").await.is_empty());
            if quarters == 4 {
                // The service also fails in a second way.
                shop(SIGNS[(number + 3) % SIGNS.len()]).push(&client, 0).await;
                is_found.push(!incidents(&client, "shop").await.is_empty());
            }
        }
        assert!(is_found.is_sorted() && is_found[3], "{sign:?}: {is_found:?}");
    }
}

#[tokio::test]
async fn the_tool_search_finds_the_lines_that_count_as_errors() {
    let (_clock, server) = start().await;
    let client = server.member_of("acme").await;
    let stack = "TypeError: no user info\n    at load (/app/user.js:1:40)";
    let lines = [
        "ERROR no stock",
        "SEVERE: no disk",
        "fail: Shop.Cart[0] no cart",
        stack,
        &format!("INFO {stack}"),
        "it may fail: soon",
    ];
    let mut values = Vec::from_iter(lines.map(|line| json!([time(60), line])));
    values.push(json!([time(60), "retrying", {"exception_type": "IOException"}]));
    post(
        &client,
        "/loki/api/v1/push",
        json!({"streams": [{"stream": {"service_name": "shop"}, "values": values}]}),
    )
    .await;
    let ask = async |method, path: &str, body: &str| -> Value {
        serde_json::from_str(
            &client.send(method, &format!("/trefoil/api/v1/{path}"), body.to_owned()).await.1,
        )
        .unwrap()
    };
    assert_eq!(ask(Method::GET, "errors", "").await["errors"].as_array().unwrap().len(), 5);
    let found = ask(Method::POST, "tools/search", r#"{"level": "error"}"#).await;
    assert_eq!(found["lines"], 5, "{found}");
}

#[tokio::test]
async fn a_job_that_ends_as_a_day_or_a_week_before_is_no_incident() {
    let (_clock, server) = start().await;
    for (days, seconds, expected) in [(1, 900, 0), (7, 900, 0), (7, 0, 1), (3, 900, 1)] {
        let client = system(&server, &format!("job-{days}-{seconds}"), &[0]).await;
        Service { seconds, ..shop(Sign::Silence) }.push(&client, days).await;
        shop(Sign::Silence).push(&client, 0).await;
        let found = incidents(&client, "shop").await;
        assert_eq!(found.len(), expected, "{days} days before");
        assert!(found.iter().all(|one| one["confidence"] == "weak"), "{found:?}");
    }
}

#[tokio::test]
async fn a_quoted_text_occurs_as_often_as_its_sentence_says() {
    let (_clock, server) = start().await;
    let pairs =
        [("the cart is empty", "the card is blocked"), ("http://orders timed out", "http://stock timed out")];
    for (number, (old, new)) in pairs.into_iter().enumerate() {
        let client = system(&server, &format!("quotes-{number}"), &[0]).await;
        let line = |ago, text| json!([time(ago), format!("Error: {text}\n    at call (/app/web.js:6:25)")]);
        let lines =
            (130..3600).step_by(20).map(|ago| line(ago, old)).chain((1..=120).map(|ago| line(ago, new)));
        let stream = json!({"stream": {"service_name": "shop"}, "values": Vec::from_iter(lines)});
        post(&client, "/loki/api/v1/push", json!({"streams": [stream]})).await;
        let found = json!(incidents(&client, "shop").await).to_string();
        assert!(found.contains(&format!("{new}” 120 times")) && !found.contains(old), "{found}");
    }
}

/// Checks the facts of the findings about `service`, of which there must be some.
async fn check_queries(client: &Client, service: &str) -> Vec<Value> {
    let get = async |path: &str, params: &[(&str, &str)]| {
        let url = reqwest::Url::parse_with_params("http://127.0.0.1", params).unwrap();
        let text =
            client.send(Method::GET, &format!("{path}?{}", url.query().unwrap()), String::new()).await.1;
        serde_json::from_str(&text).unwrap_or_else(|_| panic!("{params:?}: {text}"))
    };
    let findings = incidents(client, service).await;
    assert!(check_facts(&findings, get).await > 0, "{findings:?}");
    findings
}

#[tokio::test]
async fn the_query_of_each_fact_finds_what_the_fact_states() {
    let (_clock, server) = start().await;
    for (number, sign) in SIGNS.into_iter().enumerate() {
        let client = system(&server, &format!("queries-{number}"), &[0]).await;
        shop(sign).push(&client, 0).await;
        check_queries(&client, "shop").await;
    }
}

/// A proxy and a service behind it, whose rarest route fails with an exception that three nested spans record.
#[tokio::test]
async fn a_failing_route_behind_a_proxy_is_one_finding_with_exact_counts() {
    let (_clock, server) = start().await;
    let client = server.member_of("acme").await;
    let routes = ["/products", "/products", "/search", "/checkout"];
    let mut spans = Vec::new();
    let mut lines = Vec::new();
    for ago in (2..3600).rev().step_by(2) {
        let route = routes[ago as usize / 2 % routes.len()];
        let fails = route == "/checkout" && ago < 600;
        lines.push(json!([
            time(ago),
            format!(r#""GET {route} HTTP/1.1" {} 512"#, if fails { 500 } else { 200 })
        ]));
        let exception = [attribute("exception.type", "KeyError"), attribute("exception.message", "'coupon'")];
        let events = Vec::from_iter(
            fails.then(|| json!({"name": "exception", "timeUnixNano": time(ago), "attributes": exception})),
        );
        spans.extend((1..=3).map(|id| {
            json!({
                "traceId": format!("{ago:032x}"), "spanId": format!("{id:016x}"), "parentSpanId": format!("{:016x}", id - 1),
                "name": if id == 1 { format!("GET {route}") } else { format!("middleware {id}") }, "kind": if id == 1 { 2 } else { 1 },
                "startTimeUnixNano": time(ago), "endTimeUnixNano": time(ago - 1), "status": {"code": 2 * u8::from(fails)}, "events": events,
            })
        }));
    }
    post(
        &client,
        "/loki/api/v1/push",
        json!({"streams": [{"stream": {"service_name": "nginx"}, "values": lines}]}),
    )
    .await;
    let alone = check_queries(&client, "nginx").await;
    assert_eq!(alone[0]["evidence"][0]["count"], 75, "{alone:?}");
    assert!(!json!(alone).to_string().contains("nginx logged"), "{alone:?}");

    let client = server.member_of("traced").await;
    post(
        &client,
        "/loki/api/v1/push",
        json!({"streams": [{"stream": {"service_name": "nginx"}, "values": lines}]}),
    )
    .await;
    let resource = json!({"attributes": [attribute("service.name", "web")]});
    post(
        &client,
        "/otlp/v1/traces",
        json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]}),
    )
    .await;
    let found = check_queries(&client, "nginx").await;
    let [finding] = &found[..] else { panic!("{found:?}") };
    assert_eq!(
        [&finding["headline"], &finding["confidence"]],
        ["Errors in web: “KeyError: 'coupon'”", "strong"]
    );
    assert!(finding.to_string().contains("'coupon'” 75 times"), "{finding}");
}
