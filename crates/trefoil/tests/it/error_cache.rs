//! The cached hours of the Errors page follow the stored data, and the view of each reader.

use crate::harness::{Client, Server, http_client, now_ns, wait_for};
use base::unit::{HOUR_NS, MINUTE_NS};
use reqwest::Method;
use serde_json::{Value, json};

/// With it, a few kilobytes are read as hours.
const LIMITS: &str = "limits_config: {max_querier_bytes_read: 20KB}\n";
const PROMPT_DELETES: &str = "compactor: {delete_request_cancel_period: 0s, compaction_interval: 1s}\n";

/// Sends the requests of one reader of the tenant `acme`.
struct Reader {
    client: Client,
    /// The last whole hour before the test.
    end_ns: i64,
}

impl Reader {
    fn new(client: Client) -> Self {
        Self { client, end_ns: now_ns() / HOUR_NS * HOUR_NS }
    }

    async fn send(&self, request: reqwest::RequestBuilder) -> String {
        let answer = request.header("x-scope-orgid", "acme").send().await.unwrap();
        let status = answer.status();
        let text = answer.text().await.unwrap();
        assert!(status.is_success(), "{status}: {text}");
        text
    }

    /// Pushes an error of `service` in each of `hours` before the end.
    async fn push(&self, service: &str, text: &str, hours: std::ops::Range<i64>) {
        let line = json!({"level": "error", "msg": text, "padding": "x".repeat(500)}).to_string();
        let value = |hour: i64| json!([(self.end_ns - hour * HOUR_NS + 30 * MINUTE_NS).to_string(), line]);
        let values: Vec<Value> = hours.rev().map(value).collect();
        let body = json!({"streams": [{"stream": {"service_name": service}, "values": values}]});
        let request = self.client.request(Method::POST, "/loki/api/v1/push").body(body.to_string());
        self.send(request.header("x-trefoil-backfill", "true")).await;
    }

    async fn delete(&self, query: &str) {
        let start = ((self.end_ns - 24 * HOUR_NS) / 1_000_000_000).to_string();
        let request = self.client.request(Method::POST, "/loki/api/v1/delete");
        self.send(request.query(&[("query", query), ("start", &start)])).await;
    }

    /// Count and message of each group of the last `hours`, sorted.
    async fn errors(&self, hours: i64) -> Vec<String> {
        let range = [("start", self.end_ns - hours * HOUR_NS), ("end", self.end_ns)];
        let text = self.send(self.client.request(Method::GET, "/trefoil/api/v1/errors").query(&range)).await;
        let answer: Value = serde_json::from_str(&text).unwrap();
        let line = |group: &Value| format!("{} {}", group["count"], group["message"].as_str().unwrap());
        let mut lines: Vec<String> = answer["errors"].as_array().unwrap().iter().map(line).collect();
        lines.sort();
        lines
    }
}

/// Fills the cache behind `reader`, and then changes the past through `writer`, which is a client of `ingester`.
async fn check_late_rows_and_deletions(ingester: &Server, writer: &Reader, reader: &Reader) {
    let flush = async || {
        let request = http_client().post(format!("{}/flush", ingester.url())).header("x-scope-orgid", "acme");
        let token = if writer.client.token.is_empty() { "" } else { &ingester.admin().token };
        assert_eq!(request.bearer_auth(token).send().await.unwrap().status(), 204);
    };
    writer.push("shop", "no stock", 1..13).await;
    writer.push("bank", "ann@bank.test is locked", 1..13).await;
    flush().await;
    for _ in 0..2 {
        assert_eq!(reader.errors(12).await, ["12 ann@bank.test is locked", "12 no stock"]);
    }
    writer.push("mail", "late", 5..6).await;
    let with_late_row = ["1 late", "12 ann@bank.test is locked", "12 no stock"];
    assert_eq!(reader.errors(12).await, with_late_row, "the row is in a head");
    flush().await;
    assert_eq!(reader.errors(12).await, with_late_row, "the row is in a block");
    reader.delete(r#"{service_name="mail"} |= "late""#).await;
    assert_eq!(reader.errors(12).await, with_late_row[1..]);
}

#[tokio::test]
async fn cached_errors_follow_late_rows_deletions_and_policies() {
    let hidden = "hidden_fields: {private: {values: [email]}}";
    let mut server = Server::with_tokens(hidden, &format!("{LIMITS}{PROMPT_DELETES}"));
    server.start().await;
    let token = async |mut request: Value| {
        request["tenants"] = json!(["acme"]);
        server.token(request).await
    };
    let all = Reader::new(token(json!({"permissions": ["read", "write"]})).await);
    check_late_rows_and_deletions(&server, &all, &all).await;
    let requests = || all.client.request(Method::GET, "/loki/api/v1/delete");
    wait_for("the row is removed", async || all.send(requests()).await.contains("processed")).await;

    let team = token(json!({"permissions": ["read"], "selectors": [r#"{service_name="shop"}"#]})).await;
    let masked = token(json!({"permissions": ["read"], "hide": ["private"]})).await;
    let [team, masked] = [team, masked].map(|client| Reader { client, end_ns: all.end_ns });
    for _ in 0..2 {
        assert_eq!(all.errors(12).await, ["12 ann@bank.test is locked", "12 no stock"]);
        assert_eq!(team.errors(12).await, ["12 no stock"]);
        assert_eq!(masked.errors(12).await, ["12 *** is locked", "12 no stock"]);
    }
}

#[tokio::test]
async fn cached_errors_of_a_querier_follow_the_rows_of_an_ingester() {
    let bucket = tempfile::tempdir().unwrap();
    let ports = crate::harness::free_ports::<2>();
    let members = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = [("a", "all", ports[0]), ("b", "read", ports[1])]
        .map(|(name, target, port)| Server::node(name, target, bucket.path(), port, &members));
    for node in &mut nodes {
        node.change_config(|config| {
            config["limits_config"] = json!({"max_querier_bytes_read": "20KB"});
            config["common"]["replication_factor"] = json!(1);
        });
        node.start().await;
    }
    let writer = Reader::new(Client::new(nodes[0].url(), String::new()));
    let reader = Reader { client: Client::new(nodes[1].url(), String::new()), end_ns: writer.end_ns };
    nodes[1].wait_for_ring(&[("a", "ACTIVE")]).await;
    check_late_rows_and_deletions(&nodes[0], &writer, &reader).await;
}
