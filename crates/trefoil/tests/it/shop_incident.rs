//! A server whose tenant `acme` has a failing service, for the tests of tools and of files of incidents.

use crate::harness::{Server, http_client, run, trefoil, wait_for};
use base::unit::{MINUTE_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};

/// A failed trace from `web` to `cart`.
pub const TRACE: &str = "0bf92f3577b34da6a3ce929d0e0e4736";

/// A password in a line, a span and a dashboard.
pub const PASSWORD: &str = "hunter2-of-the-shop";

/// A server with tokens.
pub struct Shop {
    pub server: Server,
    /// Secrets of the tokens that read `acme`, write `acme`, and read and write `other`.
    pub reader: String,
    pub writer: String,
    pub other: String,
}

/// Sends `body` as JSON. Returns the status, and the answer as JSON or else as a text.
pub async fn send(method: Method, url: &str, token: &str, body: &Value) -> (u16, Value) {
    let request = http_client().request(method, url).bearer_auth(token);
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    let status = answer.status().as_u16();
    let text = answer.text().await.unwrap();
    (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

impl Shop {
    /// Returns when the alert `CartFails` fires.
    pub async fn start() -> Self {
        let mut server = Server::with_limits("max_query_length: 2d");
        server.add_config("trefoil: {require_token: true}\nruler: {enable_api: true}\n");
        let token = |flags: &[&str]| {
            let mut create = trefoil(&["token", "create"]);
            run(create.args(flags).arg("--config.file").arg(server.config())).out.trim().to_owned()
        };
        let reader = token(&["--tenant", "acme", "--read"]);
        let writer = token(&["--tenant", "acme", "--write"]);
        let other = token(&["--tenant", "other", "--read", "--write"]);
        server.start().await;
        let shop = Self { server, reader, writer, other };
        shop.fill(crate::harness::now_ns()).await;
        let query = json!({"query": "ALERTS{alertstate=\"firing\"}", "since": "1m"});
        let history = json!({"service": "trefoil", "text": "active_since"});
        wait_for("the alert fires", async || {
            shop.tool("ask", &query).await["series"] != json!([])
                && shop.tool("search", &history).await["lines"] != 0
        })
        .await;
        shop
    }

    /// The answer of a tool to the reader of `acme`.
    pub async fn tool(&self, name: &str, arguments: &Value) -> Value {
        call_tool(&self.server.url(), &self.reader, name, arguments).await
    }

    async fn write(&self, method: Method, path: &str, token: &str, body: Value) {
        let (status, answer) = send(method, &format!("{}{path}", self.server.url()), token, &body).await;
        assert!(status < 300, "{path}: {answer}");
    }

    async fn fill(&self, now_ns: i64) {
        let ago =
            |minutes: i64, seconds: i64| (now_ns - minutes * MINUTE_NS - seconds * SECOND_NS).to_string();
        let metadata = json!({"trace_id": "b".repeat(32)});
        let failed = (0..30).map(|n| {
            json!([ago(1, n), format!("level=error msg=\"pool exhausted\" order={n} zone=b"), metadata])
        });
        let served = (0..40).map(|n| json!([ago(12, n), format!("level=info msg=served order={n} zone=a")]));
        let login =
            json!([ago(1, 0), format!("level=info msg=login password={PASSWORD}"), {"trace_id": TRACE}]);
        let cart: Vec<_> = failed.chain(served).chain([login]).collect();
        let stream =
            |service: &str, values: Value| json!({"stream": {"service_name": service}, "values": values});
        let streams = [stream("cart", cart.into()), stream("payroll", json!([[ago(1, 0), "salary paid"]]))];
        self.write(Method::POST, "/loki/api/v1/push", &self.writer, json!({"streams": streams})).await;
        let streams = [stream("cart", json!([[ago(1, 0), "line of the other tenant"]]))];
        self.write(Method::POST, "/loki/api/v1/push", &self.other, json!({"streams": streams})).await;

        let text = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
        let resource = |service: &str| json!({"attributes": [text("service.name", service)]});
        let spans = |service: &str, trace: &str, id: &str, parent: &str, code: u8| {
            let span = json!({
                "traceId": trace, "spanId": id.repeat(16), "parentSpanId": parent.repeat(16), "name": format!("in {service}"),
                "startTimeUnixNano": ago(1, 1), "endTimeUnixNano": ago(1, 0), "status": {"code": code, "message": "no pool"},
                "attributes": [text("db.password", PASSWORD)],
            });
            json!({"resource": resource(service), "scopeSpans": [{"spans": [span]}]})
        };
        let spans = [
            spans("web", TRACE, "1", "", 0),
            spans("cart", TRACE, "2", "1", 2),
            spans("payroll", &"a".repeat(32), "3", "", 0),
        ];
        self.write(Method::POST, "/otlp/v1/traces", &self.writer, json!({"resourceSpans": spans})).await;

        let gauges = ["cart", "payroll"].map(|service| {
            let point = |n: i64| json!({"timeUnixNano": ago(n, 1), "asDouble": if n < 10 && service == "cart" { 9 } else { 1 }});
            let gauge = json!({"name": "waiting", "gauge": {"dataPoints": (0..25).rev().map(point).collect::<Vec<_>>()}});
            json!({"resource": resource(service), "scopeMetrics": [{"metrics": [gauge]}]})
        });
        self.write(Method::POST, "/otlp/v1/metrics", &self.writer, json!({"resourceMetrics": gauges})).await;

        for service in ["cart", "payroll"] {
            let board = json!({"title": service, "description": format!("log in with password={PASSWORD}"), "panels": []});
            self.write(
                Method::PUT,
                &format!("/trefoil/api/v1/documents/dashboard/{service}"),
                &self.writer,
                board,
            )
            .await;
        }
        let deployment =
            json!({"service": "cart", "version": "2.0", "timeMs": (now_ns - 3 * MINUTE_NS) / 1_000_000});
        self.write(Method::POST, "/trefoil/api/v1/deployments", &self.writer, deployment).await;
        // The first diagnosis of a process is slow, and the evidence of an alert has only three seconds.
        self.tool("findings", &json!({})).await;
        let rule =
            json!({"alert": "CartFails", "expr": "waiting > 5", "annotations": {"summary": "orders wait"}});
        let group = json!({"name": "shop", "interval": "1s", "rules": [rule]});
        self.write(Method::POST, "/prometheus/config/v1/rules/shop", &self.writer, group).await;
    }
}

/// The answer of a tool of the server at `url`, which must succeed.
pub async fn call_tool(url: &str, token: &str, name: &str, arguments: &Value) -> Value {
    let (status, answer) =
        send(Method::POST, &format!("{url}/trefoil/api/v1/tools/{name}"), token, arguments).await;
    assert_eq!(status, 200, "{name} {arguments}: {answer}");
    answer
}
