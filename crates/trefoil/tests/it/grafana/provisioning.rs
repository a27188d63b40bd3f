//! Follows the links that the provisioning file of the guide sets up, as Grafana's front end does.

use crate::harness::{MINUTE, Server, TestClock, http_client, now_ns};
use regex::Regex;
use serde_json::{Value, json};

const GUIDE: &str = include_str!("../../../../../docs/guide/query/grafana.md");
const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

/// The data sources of the guide's file, with `server` in their URLs.
struct DataSources(Vec<Value>);

impl DataSources {
    fn of_guide(server: &Server) -> Self {
        let file = GUIDE.split("```yaml\n").find(|block| block.starts_with("# datasources.yaml")).unwrap();
        let file =
            file.split("```").next().unwrap().replace("http://HOST:3100", &server.url()).replace("$$", "$");
        let file: Value = config::yaml::parse_inferring_types(&file).unwrap();
        Self(file["datasources"].as_array().unwrap().clone())
    }

    fn source(&self, uid: &str) -> &Value {
        self.0.iter().find(|source| source["uid"] == uid).unwrap()
    }

    async fn get(&self, uid: &str, path: &str, query: &str) -> Value {
        let url = format!("{}{path}", text(&self.source(uid)["url"]));
        let response = http_client().get(&url).query(&[("query", query)]).send().await.unwrap();
        assert_eq!(response.status(), 200, "{url}");
        serde_json::from_str(&response.text().await.unwrap()).unwrap()
    }

    /// Checks that `link` opens the trace with `id`.
    async fn open_trace(&self, link: &Value, id: &str) {
        let trace = self.get(text(&link["datasourceUid"]), &format!("/api/v2/traces/{id}"), "").await;
        assert_eq!(
            trace["trace"]["resourceSpans"][0]["scopeSpans"][0]["spans"][0]["name"], "pay",
            "{link}: {trace}"
        );
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// Pushes a span, a counter with an exemplar, and log lines that name the trace in each usual way.
async fn push_request_of_shop(server: &Server) {
    let time = now_ns().to_string();
    let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
    let span = json!({"traceId": TRACE_ID, "spanId": "00f067aa0ba902b7", "name": "pay", "kind": 2, "startTimeUnixNano": time, "endTimeUnixNano": time});
    let line =
        |body: String, id: &str| json!({"timeUnixNano": time, "body": {"stringValue": body}, "traceId": id});
    let lines = [
        line("paid".into(), TRACE_ID),
        line(format!("msg=paid trace_id={TRACE_ID}"), ""),
        line(json!({"traceId": TRACE_ID}).to_string(), ""),
        line("of no trace".into(), ""),
    ];
    let point = json!({"timeUnixNano": time, "asInt": "1", "exemplars": [{"timeUnixNano": time, "asInt": "1", "traceId": TRACE_ID}]});
    let metric = json!({"name": "payments", "sum": {"isMonotonic": true, "aggregationTemporality": 2, "dataPoints": [point]}});
    for (path, body) in [
        ("/v1/traces", json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]})),
        ("/v1/logs", json!({"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": lines}]}]})),
        (
            "/v1/metrics",
            json!({"resourceMetrics": [{"resource": resource, "scopeMetrics": [{"metrics": [metric]}]}]}),
        ),
    ] {
        let request =
            http_client().post(format!("{}{path}", server.url())).header("content-type", "application/json");
        assert_eq!(request.body(body.to_string()).send().await.unwrap().status(), 200, "{path}");
    }
}

/// The trace id that a derived field finds in a line with `labels`.
fn derive<'a>(field: &Value, labels: &'a Value, line: &'a str) -> Option<&'a str> {
    assert_eq!(field["url"], "${__value.raw}");
    let regex = Regex::new(text(&field["matcherRegex"])).unwrap();
    match text(&field["matcherType"]) {
        "label" => {
            labels.as_object()?.iter().find(|(name, _)| regex.is_match(name)).map(|(_, value)| text(value))
        }
        _ => Some(regex.captures(line)?.get(1)?.as_str()),
    }
}

#[tokio::test]
async fn spans_logs_and_exemplars_are_linked() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    server.start().await;
    push_request_of_shop(&server).await;
    clock.advance_in_steps(MINUTE, MINUTE / 4).await;
    let sources = DataSources::of_guide(&server);

    let to_logs = &sources.source("tempo")["jsonData"]["tracesToLogsV2"];
    assert_eq!(
        (&to_logs["tags"][0]["key"], &to_logs["filterByTraceID"]),
        (&json!("service.name"), &json!(true))
    );
    let label = text(&to_logs["tags"][0]["value"]);
    let query = format!(
        r#"{{{label}="shop"}} | label_format has_id=`{{{{ contains "{TRACE_ID}" __line__ }}}}` | has_id="true" or trace_id="{TRACE_ID}""#
    );
    let logs = sources.get(text(&to_logs["datasourceUid"]), "/loki/api/v1/query_range", &query).await;
    let fields = sources.source("loki")["jsonData"]["derivedFields"].as_array().unwrap();
    let mut linked_lines = 0;
    for stream in logs["data"]["result"].as_array().unwrap() {
        for line in stream["values"].as_array().unwrap() {
            let link = fields
                .iter()
                .find_map(|field| Some((field, derive(field, &stream["stream"], text(&line[1]))?)));
            let (field, id) = link.unwrap_or_else(|| panic!("{line} has no link"));
            sources.open_trace(field, id).await;
            linked_lines += 1;
        }
    }
    assert_eq!(linked_lines, 3);

    let destinations =
        sources.source("prometheus")["jsonData"]["exemplarTraceIdDestinations"].as_array().unwrap();
    for metric in ["payments_total", "traces_spanmetrics_latency_bucket"] {
        let answer = sources.get("prometheus", "/api/v1/query_exemplars", metric).await;
        let labels = &answer["data"][0]["exemplars"][0]["labels"];
        let link = destinations.iter().find_map(|link| Some((link, labels[text(&link["name"])].as_str()?)));
        let (link, id) = link.unwrap_or_else(|| panic!("{metric} has no link: {answer}"));
        sources.open_trace(link, id).await;
    }
}
