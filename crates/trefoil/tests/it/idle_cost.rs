//! The requests that idle servers make to their object store. `docs/internals/design/measurements.md` has the figures.

pub mod object_store;

use crate::harness::{HOUR, MINUTE, Server, TestClock, free_ports, http_client, now_ns, run, trefoil};
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use object_store::{ObjectStore, Requests};
use serde_json::{Value, json};
use std::time::Duration;

/// Highest monthly bill of three idle nodes, and its share for the work that they do less often than every eight minutes.
const CLUSTER_DOLLARS_MAX: f64 = 0.5;
const RARE_WORK_DOLLARS: f64 = 0.14;
/// Listings of the first search for orphans and key indexes, ten minutes after the start. They belong to the rare work.
const FIRST_MAINTENANCE: [(&str, u32); 3] = [("data/", 3), ("data/keys", 3), ("data/catalogue", 6)];

/// The work after a push takes up to four rounds of a minute: the metadata of its metric is saved, the change mark is read, and the other
/// nodes compare their local copies twice.
const CLUSTER_SETTLING: Duration = Duration::from_secs(5 * 60);

/// Shorter than a pause that nodes notice, and a third of their shortest interval.
const CLUSTER_STEP: Duration = Duration::from_millis(3334);

/// A node that has its bucket in `store`, and default settings otherwise.
fn node(store: &ObjectStore, name: &str, join_port: u16, join_members: &[String]) -> Server {
    let server = Server::node(name, "all", "unused".as_ref(), join_port, join_members);
    server.change_config(|config| config["common"]["storage"] = json!({"s3": store.settings("data")}));
    server
}

/// A server without a cluster, on which tenants can use all features.
fn single_server(store: &ObjectStore) -> Server {
    let server = Server::with_defaults();
    let config = json!({
        "auth_enabled": true,
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": server.http_port, "otlp_http_port": 0, "otlp_grpc_port": 0},
        "common": {"path_prefix": server.data(), "storage": {"s3": store.settings("data")}},
        "compactor": {"retention_enabled": true},
        "limits_config": {"retention_period": "30d", "max_pinned_size_bytes": "1GB"},
        "trefoil": {"daily_export": {"enabled": true, "s3": store.settings("archive")}},
    });
    server.write_config(&config.to_string());
    server
}

struct Tenant<'a> {
    server: &'a Server,
    name: String,
    token: Option<&'a str>,
}

impl Tenant<'_> {
    async fn post(&self, path: &str, content_type: &str, body: String) {
        let mut request = http_client().post(format!("{}{path}", self.server.url())).body(body);
        if let Some(token) = self.token {
            request = request.bearer_auth(token);
        }
        let answer = request
            .header("x-scope-orgid", &self.name)
            .header("content-type", content_type)
            .send()
            .await
            .unwrap();
        assert!(answer.status().is_success(), "{path}: {}", answer.text().await.unwrap());
    }

    async fn post_json(&self, path: &str, body: Value) {
        self.post(path, "application/json", body.to_string()).await;
    }

    async fn push_line_and_sample(&self) {
        let time = now_ns().to_string();
        let stream = json!({"stream": {"app": "shop"}, "values": [[time, "an order"]]});
        self.post_json("/loki/api/v1/push", json!({"streams": [stream]})).await;
        let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
        let metric =
            json!({"name": "orders", "gauge": {"dataPoints": [{"timeUnixNano": time, "asDouble": 1}]}});
        let metrics = json!([{"resource": resource, "scopeMetrics": [{"metrics": [metric]}]}]);
        self.post_json("/otlp/v1/metrics", json!({"resourceMetrics": metrics})).await;
    }

    async fn push_span(&self) {
        let time = now_ns().to_string();
        let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
        let span = json!({
            "traceId": "1".repeat(32), "spanId": "1".repeat(16), "name": "order", "startTimeUnixNano": time, "endTimeUnixNano": time,
        });
        let spans = json!([{"resource": resource, "scopeSpans": [{"spans": [span]}]}]);
        self.post_json("/v1/traces", json!({"resourceSpans": spans})).await;
    }

    async fn use_all_features(&self) {
        self.push_line_and_sample().await;
        self.push_span().await;
        let [start, end] = [now_ns(), now_ns() + DAY_NS].map(model::time::rfc3339);
        let matchers = json!([{"name": "app", "value": "shop", "isRegex": false}]);
        let now_ms = now_ns() / MS_NS;
        for (path, document) in [
            (
                "/prometheus/config/v1/rules/shop",
                json!({"name": "shop", "rules": [{"alert": "NoOrders", "expr": "orders == 0"}]}),
            ),
            (
                "/alertmanager/api/v2/silences",
                json!({"matchers": matchers, "startsAt": start, "endsAt": end, "createdBy": "test", "comment": "test"}),
            ),
            ("/api/dashboards/db", json!({"dashboard": {"uid": "shop", "title": "Shop", "panels": []}})),
            (
                "/trefoil/api/v1/ingest_rules",
                json!({"name": "passwords", "signal": "logs", "selector": "{}", "action": "mask", "fields": ["password"]}),
            ),
            (
                "/trefoil/api/v1/pins",
                json!({"startMs": now_ms - 60_000, "endMs": now_ms, "services": ["shop"]}),
            ),
        ] {
            self.post_json(path, document).await;
        }
        self.post("/metrics/job/backup", "text/plain", "backup_ok 1\n".to_owned()).await;
    }
}

/// The requests in `duration`, after those that follow the last change have had the time `settling`.
async fn idle_requests(
    clock: &TestClock,
    store: &ObjectStore,
    [settling, duration, step]: [Duration; 3],
) -> Requests {
    clock.advance_in_steps(settling, step).await;
    store.take_requests();
    clock.advance_in_steps(duration, step).await;
    store.take_requests()
}

/// At Amazon's prices: $5 for a million puts or listings, and $0.40 for a million other requests.
fn dollars_a_month(requests: &Requests, duration: Duration) -> f64 {
    let price = |operation: &str| if matches!(operation, "PUT" | "LIST") { 5e-6 } else { 0.4e-6 };
    let dollars: f64 =
        requests.iter().map(|((operation, _), count)| f64::from(*count) * price(operation)).sum();
    dollars * (30 * 24 * HOUR).div_duration_f64(duration)
}

/// The monthly bill of three nodes that require tokens and have stored some data, from their requests in `duration`.
async fn cluster_bill(duration: Duration) -> f64 {
    let clock = TestClock::start();
    let store = ObjectStore::start().await;
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = ports.map(|port| node(&store, &format!("node-{port}"), port, &join));
    let token_file = nodes[0].dir().join("tokens.json");
    for node in &nodes {
        node.change_config(|config| {
            config["trefoil"]["require_token"] = true.into();
            config["trefoil"]["token_file"] = json!(token_file);
            // The first rounds save what the tenant has done, and must end before the count. Later ones must cost nothing.
            config["trefoil"]["usage_save_interval"] = "1m".into();
        });
    }
    let create =
        ["token", "create", "--name", "operator", "--admin", "--write", "--tenant", "shop", "--config.file"];
    let token = run(trefoil(&create).arg(nodes[0].config())).out;
    for node in &mut nodes {
        node.start().await;
    }
    let operator = |server| Tenant { server, name: "shop".to_owned(), token: Some(token.trim()) };
    // After a span, a node would go on writing its metrics for some minutes.
    operator(&nodes[0]).push_line_and_sample().await;
    for node in &nodes {
        operator(node).post_json("/flush", Value::Null).await;
    }
    let mut requests = idle_requests(&clock, &store, [CLUSTER_SETTLING, duration, CLUSTER_STEP]).await;
    for (folder, listings) in FIRST_MAINTENANCE {
        let key = ("LIST".to_owned(), folder.to_owned());
        requests.entry(key).and_modify(|count| *count = count.saturating_sub(listings));
    }
    let dollars = dollars_a_month(&requests, duration);
    println!("${dollars:.3} a month, from these requests in {duration:?}: {requests:?}");
    dollars
}

/// `TREFOIL_IDLE_HOURS=6` includes all rare work, and takes some minutes.
#[tokio::test]
async fn three_idle_nodes_cost_less_than_half_a_dollar_a_month() {
    let (duration, dollars_max) = match std::env::var("TREFOIL_IDLE_HOURS") {
        Ok(hours) => (HOUR * hours.parse::<u32>().unwrap(), CLUSTER_DOLLARS_MAX),
        Err(_) => (7 * MINUTE, CLUSTER_DOLLARS_MAX - RARE_WORK_DOLLARS),
    };
    let dollars = cluster_bill(duration).await;
    // The presence record alone costs more than the lower bound.
    assert!((0.1..dollars_max).contains(&dollars), "${dollars:.3}");
}

/// The requests of a single server in twenty minutes, whose tenants have used all features before.
async fn requests_with_tenants(count: usize) -> Requests {
    let clock = TestClock::start();
    let store = ObjectStore::start().await;
    // The daily export at 03:00 UTC writes the data of each tenant, so the test begins at 06:00 or 18:00.
    let wait = Duration::from_nanos((6 * HOUR_NS - now_ns()).rem_euclid(12 * HOUR_NS) as u64);
    clock.advance_in_steps(wait, wait).await;
    let mut server = single_server(&store);
    server.start().await;
    for number in 0..count {
        Tenant { server: &server, name: format!("tenant-{number}"), token: None }.use_all_features().await;
    }
    // The first evaluation of a group, and the gap that the first step is for it, are written to the tenant's logs.
    clock.advance_in_steps(6 * MINUTE, MINUTE).await;
    server.flush().await;
    idle_requests(&clock, &store, [16 * MINUTE, 20 * MINUTE, MINUTE]).await
}

#[tokio::test]
async fn an_idle_tenant_adds_no_request() {
    const FURTHER_TENANTS: u32 = 8;
    let few = requests_with_tenants(1).await;
    let many = requests_with_tenants(1 + FURTHER_TENANTS as usize).await;
    let [few_sum, many_sum] = [&few, &many].map(|requests| requests.values().sum::<u32>());
    // The work of the whole server may fall into the twenty minutes once more or less.
    assert!(few_sum > 0 && many_sum < few_sum + FURTHER_TENANTS, "{few:?}\n{many:?}");
}
