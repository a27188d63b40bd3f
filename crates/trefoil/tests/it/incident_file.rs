//! An incident is saved as a file, and shown without its server.

use crate::harness::{Server, run, trefoil};
use crate::shop_incident::{PASSWORD, Shop, TRACE, call_tool, send};
use reqwest::Method;
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{ChildStdout, Stdio};
use testkit::ChildGuard;

/// `trefoil open`. It is killed when this is dropped.
pub struct Viewer {
    _child: ChildGuard,
    pub url: String,
    /// The process ends if it cannot print.
    _output: BufReader<ChildStdout>,
}

impl Viewer {
    pub fn start(file: &Path) -> Self {
        let mut command = trefoil(&["open"]);
        command.arg(file).env("TMPDIR", file.parent().unwrap());
        let mut child = ChildGuard::spawn(command.stdout(Stdio::piped())).unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        let link = (&mut output)
            .lines()
            .find_map(|line| Some(line.unwrap().strip_prefix("  open ")?.trim().to_owned()));
        let url = link.unwrap().split_once("/ui/home?from=").unwrap().0.to_owned();
        Self { _child: child, url, _output: output }
    }

    async fn tool(&self, name: &str, arguments: Value) -> Value {
        call_tool(&self.url, "", name, &arguments).await
    }

    pub async fn get(&self, path: &str) -> Value {
        send(Method::GET, &format!("{}/trefoil/api/v1/{path}", self.url), "", &Value::Null).await.1
    }
}

async fn has_only_the_service(opened: &Viewer) {
    let values = async |signal, name| {
        opened.tool("labels", json!({"signal": signal, "name": name})).await["items"].take()
    };
    assert_eq!(values("logs", "service_name").await, json!(["cart", "trefoil"]));
    assert_eq!(values("metrics", "job").await, json!(["cart"]));
    assert_eq!(values("traces", "resource.service.name").await, json!(["cart", "web"]), "the trace is whole");
    assert_eq!(opened.tool("search", json!({})).await["lines"], 32, "errors, login and deployment");
    assert_eq!(opened.tool("search", json!({"service": "trefoil"})).await["lines"], 1, "the alert");
    let boards = opened.get("documents/dashboard").await;
    assert_eq!(
        boards["documents"].as_array().unwrap().iter().map(|one| &one["title"]).collect::<Vec<_>>(),
        ["cart"]
    );
    let incident = opened.get("start").await["incident"].take();
    assert_eq!(
        (&incident["title"], &incident["alerts"][0]["query"]),
        (&json!("No pool"), &json!("waiting > 5"))
    );
    let evidence = opened.tool("evidence", json!({"alert": "CartFails"})).await;
    assert_eq!(evidence["errors"][0]["count"], 30, "{evidence}");
    assert_eq!(evidence["alerts"][0]["summary"], "orders wait");
    let errors = opened.tool("errors", json!({})).await;
    assert!(errors["notes"].to_string().contains("only its own range"), "{errors}");
}

/// The texts that a file has where the password was.
async fn places_of_the_password(opened: &Viewer) -> [String; 3] {
    let line = opened.tool("search", json!({"text": "login"})).await["groups"][0]["text"].take();
    let span =
        opened.tool("trace", json!({"id": TRACE})).await["spans"][1]["attributes"]["db.password"].take();
    let board = opened.get("documents/dashboard/cart").await["description"].take();
    [line, span, board].map(|text| text.as_str().unwrap().rsplit('=').next().unwrap().to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_shows_an_incident_without_its_server() {
    let mut shop = Shop::start().await;
    let dir = tempfile::tempdir().unwrap();
    let [clean, whole, damaged] = ["clean", "whole", "damaged"].map(|name| dir.path().join(name));
    let save = |file: &Path, more: &[&str]| {
        let mut command =
            trefoil(&["incident", "--addr", &shop.server.url(), "--token", &shop.reader, "--since", "10m"]);
        command.args(more).arg("--output").arg(file);
        command
    };
    let out = run(&mut save(&clean, &["cart", "--title", "No pool"])).out;
    assert!(out.contains("1 trace with 2 spans, 1 alert, 1 dashboard"), "{out}");
    run(&mut save(&whole, &["--keep-secrets"]));
    for (file, more, expected) in [
        (&clean, ["cart", "web"], "File exists"),
        (&damaged, ["no", "such"], "have no data"),
        (&damaged, ["--dashboard", "none"], "no dashboard has"),
        (&damaged, ["--from", "-3d"], "exceeds the limit"),
    ] {
        let error = String::from_utf8(save(file, &more).output().unwrap().stderr).unwrap();
        assert!(error.contains(expected), "{error}");
    }
    let times = json!({"query": "{service_name=\"cart\"} |= \"exhausted\"", "limit": 50});
    let lines = shop.tool("ask", &times).await["lines"].take();
    shop.server.kill();

    let opened = Viewer::start(&clean);
    has_only_the_service(&opened).await;
    assert_eq!(opened.tool("ask", times).await["lines"], lines);
    let [line, span, board] = places_of_the_password(&opened).await;
    assert!(line.starts_with("REDACTED-") && line == span && line == board, "{line} {span} {board}");
    for (method, path) in
        [(Method::POST, "/loki/api/v1/push"), (Method::PUT, "/trefoil/api/v1/documents/dashboard/a")]
    {
        assert_eq!(send(method, &format!("{}{path}", opened.url), "", &json!({})).await.0, 403, "{path}");
    }
    let opened = Viewer::start(&whole);
    assert_eq!(places_of_the_password(&opened).await, [PASSWORD; 3]);
    assert_eq!(opened.tool("search", json!({"service": "payroll"})).await["lines"], 1);

    std::fs::write(&damaged, &std::fs::read(&clean).unwrap()[..500]).unwrap();
    let error = String::from_utf8(trefoil(&["open"]).arg(&damaged).output().unwrap().stderr).unwrap();
    assert!(error.contains("cut off or changed"), "{error}");
}

/// A server without tenants that has lines of `cart` and `payroll` from a minute ago, and one of `cart` from three hours ago.
async fn server_with_limits(limits: &str) -> Server {
    let mut server = Server::with_limits(limits);
    server.start().await;
    let ago = |minutes: i64| (crate::harness::now_ns() - minutes * base::unit::MINUTE_NS).to_string();
    let streams = [("cart", 1), ("cart", 180), ("payroll", 1)].map(|(service, minutes)| {
        json!({"stream": {"service_name": service, "zone": "a"}, "values": [[ago(minutes), "paid"]]})
    });
    let url = format!("{}/loki/api/v1/push", server.url());
    assert_eq!(send(Method::POST, &url, "", &json!({"streams": streams})).await.0, 204);
    server
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_has_only_what_queries_may_read() {
    let blocked = "blocked_queries: [{pattern: payroll, regex: true}]";
    let cases: [(&str, &[&str], &str); 9] = [
        (blocked, &["cart", "payroll"], "query blocked by policy"),
        (blocked, &["cart", "--logs", r#"{service_name="payroll"}"#], "query blocked by policy"),
        (blocked, &["cart"], "1 line,"),
        ("required_labels: [zone]", &[], "missing required matchers [zone]"),
        ("required_labels: [zone]", &["cart"], "a selector that is allowed"),
        ("required_labels: [zone]", &["cart", "--logs", r#"{zone="a",service_name="payroll"}"#], "1 line,"),
        ("max_search_duration: 5m", &[], "max_search_duration"),
        ("max_query_bytes_read: 1B", &[], "would read too many bytes"),
        ("max_querier_bytes_read: 1B", &[], "query too large"),
    ];
    for cases in cases.chunk_by(|one, other| one.0 == other.0) {
        let server = server_with_limits(cases[0].0).await;
        for (limits, more, expected) in cases {
            let dir = tempfile::tempdir().unwrap();
            let mut command = trefoil(&["incident", "--addr", &server.url(), "--since", "10m"]);
            let output = command.args(*more).arg("--output").arg(dir.path().join("file")).output().unwrap();
            let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert!(text.contains(expected), "{limits} {more:?}: {text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_window_reaches_behind_the_lookback() {
    let server = server_with_limits("max_query_lookback: 1h").await;
    for query in [
        r#"sum(count_over_time({service_name="cart"}[1d]))"#,
        r#"sum_over_time(sum(count_over_time({service_name="cart"}[1s]))[4h:1s])"#,
    ] {
        let arguments = json!({"query": format!("logql({query})"), "language": "promql", "since": "1s"});
        let answer = call_tool(&server.url(), "", "ask", &arguments).await;
        assert_eq!(answer["series"][0]["last"].as_f64(), Some(1.0), "{query}: {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_and_traces_behind_the_lookback_are_not_read() {
    for (limits, samples, old_trace) in [("", "2", 200), ("max_query_lookback: 1h", "1", 404)] {
        let server = server_with_limits(limits).await;
        let ask = async |method, path: &str, body: Value| {
            send(method, &format!("{}{path}", server.url()), "", &body).await
        };
        for minutes in [180, 1] {
            let time = (crate::harness::now_ns() - minutes * base::unit::MINUTE_NS).to_string();
            let gauge =
                json!({"name": "waiting", "gauge": {"dataPoints": [{"timeUnixNano": time, "asDouble": 1}]}});
            let metrics = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [gauge]}]}]});
            let span = json!({
                "traceId": format!("{minutes:032}"), "spanId": "00000000000000a1", "name": "pay",
                "startTimeUnixNano": time, "endTimeUnixNano": time,
            });
            let spans = json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]});
            assert_eq!(ask(Method::POST, "/otlp/v1/metrics", metrics).await.0, 200);
            assert_eq!(ask(Method::POST, "/otlp/v1/traces", spans).await.0, 200);
        }
        let count = server.get("/api/v1/query", &[("query", "count_over_time(waiting[1d])")]).await;
        assert_eq!(count["result"][0]["value"][1], samples, "{limits}");
        for (minutes, status) in [(1, 200), (180, old_trace)] {
            assert_eq!(
                ask(Method::GET, &format!("/tempo/api/traces/{minutes:032}"), Value::Null).await.0,
                status,
                "{limits}"
            );
        }
    }
}
