//! Usage reports of a server and of a cluster.

use crate::harness::{Client, Server, now_ns, wait_for};
use reqwest::Method;
use serde_json::{Value, json};

const USAGE: &str = "/trefoil/api/v1/usage";
const LOGQL: &str = "/loki/api/v1/query_range";
const STATS: &str = "/api/v1/status/metric_names_stats";
const DASHBOARD: (&str, &str) = ("x-dashboard-uid", "shop");
const BY_HAND: (&str, &str) = ("x-dashboard-uid", "");

async fn text(client: &Client, path: &str) -> String {
    let (status, text) = client.send(Method::GET, path, String::new()).await;
    assert_eq!(status, 200, "{path}: {text}");
    text
}

async fn get(client: &Client, path: &str) -> Value {
    serde_json::from_str(&text(client, path).await).unwrap()
}

async fn ask(client: &Client, path: &str, query: &str, (name, value): (&str, &str)) {
    let request =
        client.request(Method::GET, path).query(&[("query", query), ("q", query), ("match[]", query)]);
    let answer = request.header(name, value).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{path}: {}", answer.text().await.unwrap());
}

/// Name, number of rows and readers of each row of a report, sorted.
fn summary(report: &Value) -> Vec<String> {
    let line = |row: &Value| {
        let kinds = ["query", "dashboard", "rule"]
            .into_iter()
            .filter(|kind| row["lastRead"][format!("{kind}Ms")].is_i64());
        kinds.fold(format!("{} {}", row["name"].as_str().unwrap(), row["rows"]), |line, kind| {
            line + " " + kind
        })
    };
    let mut lines: Vec<String> = report["rows"].as_array().unwrap().iter().map(line).collect();
    lines.sort();
    lines
}

async fn rows(client: &Client, params: &str) -> Vec<String> {
    summary(&get(client, &format!("{USAGE}?{params}")).await)
}

/// Starts a server with two lines, two samples and a span of each of two teams.
async fn start(trefoil: &str, sections: &str) -> (Server, Client) {
    let sections = format!("{sections}\nlimits_config:\n  metrics_generator_processors: []\n");
    let mut server = Server::with_tokens(trefoil, &sections);
    server.start().await;
    let client = server.member_of("acme").await;
    for (id, service, team) in [(1, "shop", "a"), (2, "bank", "b")] {
        let lines = [1, 2].map(|order| format!("order {order} of ann@{service}.test (paid)"));
        assert_eq!(client.push(json!({"app": service, "team": team}), &lines).await.0, 204);
        let [name, team] = [("service.name", service), ("team", team)]
            .map(|(key, value)| json!({"key": key, "value": {"stringValue": value}}));
        let time = now_ns().to_string();
        let points = json!([{"timeUnixNano": time, "asDouble": 1, "attributes": [team]}]);
        let metrics = ["up", service].map(|name| json!({"name": name, "gauge": {"dataPoints": points}}));
        let span = json!({"traceId": format!("{id:032}"), "spanId": format!("{id:016}"), "name": "get", "startTimeUnixNano": time, "endTimeUnixNano": time});
        for (path, body) in [
            (
                "/v1/metrics",
                json!({"resourceMetrics": [{"resource": {"attributes": [name]}, "scopeMetrics": [{"metrics": metrics}]}]}),
            ),
            (
                "/v1/traces",
                json!({"resourceSpans": [{"resource": {"attributes": [name, team]}, "scopeSpans": [{"spans": [span]}]}]}),
            ),
        ] {
            assert_eq!(client.send(Method::POST, path, body.to_string()).await.0, 200);
        }
    }
    (server, client)
}

#[tokio::test]
async fn reads_are_told_apart_and_survive_a_restart() {
    let (mut server, client) = start("", "").await;
    for (path, query) in [
        ("/api/v1/query", r#"count({__name__=~".+"})"#),
        ("/api/v1/series", "bank"),
        (LOGQL, r#"{app=~".+"}"#),
        ("/loki/api/v1/detected_fields", r#"{app="bank"}"#),
        ("/trefoil/api/v1/fields", r#"{app="bank"}"#),
        ("/trefoil/api/v1/findings", ""),
        ("/trefoil/api/v1/usage?by=pattern", ""),
        ("/api/v2/search/tag/name/values", r#"{resource.team="b"}"#),
        (LOGQL, r#"{app="shop"} |= "nothing""#),
        ("/federate", "shop"),
        ("/tempo/api/traces/1", "{}"),
    ] {
        ask(&client, path, query, BY_HAND).await;
    }
    ask(&client, "/api/v1/query", "bank", ("x-trefoil-reader", "background")).await;
    ask(&client, "/prometheus/api/v1/query", "shop", DASHBOARD).await;
    ask(&client, "/api/metrics/query_range", r#"{resource.team="b"} | rate()"#, DASHBOARD).await;
    let group = |expr| json!({"name": "g", "interval": "1s", "rules": [{"alert": "Down", "expr": expr}]});
    let replay = json!({"groups": [{"name": "g", "rules": group("bank == 0")["rules"]}]}).to_string();
    assert_eq!(client.send(Method::POST, "/trefoil/api/v1/noise/replay", replay).await.0, 200);
    assert_eq!(client.send(Method::POST, "/config/v1/rules/a", group("up == 0").to_string()).await.0, 202);
    wait_for("the rule reads", async || rows(&client, "by=metric").await.contains(&"up 2 rule".into())).await;
    let since = get(&client, USAGE).await["readsSinceMs"].as_i64().unwrap();

    server.terminate().await;
    server.start().await;
    // The state of the rule group is in the logs too, without a team. The number of its lines depends on timing.
    let mut services = rows(&client, "").await;
    let mut teams = rows(&client, "by=team&unread=true").await;
    services.retain(|row| !row.starts_with("trefoil "));
    teams.retain(|row| !row.starts_with(' '));
    assert_eq!(services, ["bank 2", "shop 2 query"]);
    assert_eq!(teams, ["b 2"]);
    assert_eq!(rows(&client, "by=metric&team=a").await, ["shop 1 query dashboard", "up 1 rule"]);
    // The ruler writes a metric of its own.
    wait_for("there are four metrics", async || rows(&client, "by=metric").await.len() == 4).await;
    assert_eq!(rows(&client, "signal=traces&by=team").await, ["a 1 query", "b 1 dashboard"]);
    assert_eq!(rows(&client, "by=pattern&team=b").await, ["order <_> of ann@bank.test (paid) 2"]);
    let unused = json!([{"metricName": "bank", "queryRequestsCount": 0, "lastRequestTimestamp": 0}]);
    let expected = json!({"status": "success", "statsCollectedSince": since / 1000, "statsCollectedRecordsTotal": 4, "records": unused});
    for params in ["le=0&match_pattern=^.{2,4}$", "limit=1&le=-1", "match_pattern=a.k&limit=0"] {
        assert_eq!(get(&client, &format!("{STATS}?{params}")).await, expected);
    }
    let metrics = text(&client, &format!("{USAGE}/metrics")).await;
    assert!(metrics.contains("trefoil_usage_series{signal=\"metrics\",service=\"shop\"} 2\n"), "{metrics}");
    for wrong in [
        "?by=pod",
        "?by=metric&signal=logs",
        "?start=0",
        "?since=0s",
        "?limit=10001",
        "/csv?month=9999-01",
        "/csv?by=pattern",
    ] {
        assert_eq!(
            client.send(Method::GET, &format!("{USAGE}{wrong}"), String::new()).await.0,
            400,
            "{wrong}"
        );
    }
}

#[tokio::test]
async fn data_that_an_alert_waits_for_is_read() {
    let (_server, client) = start("", "").await;
    let alert = ("fromalert", "true");
    ask(&client, "/api/v1/query", r#"count({__name__=~".+"})"#, alert).await;
    ask(&client, "/api/v1/query", r#"shop{code="500"}"#, alert).await;
    ask(&client, "/api/v1/query", r#"up{job="nightly"}"#, DASHBOARD).await;
    ask(&client, "/api/v1/query", r#"bank{code="500"}"#, BY_HAND).await;
    assert_eq!(rows(&client, "by=metric").await, ["bank 1", "shop 1 rule", "up 2 dashboard"]);
    assert_eq!(rows(&client, "by=metric&service=bank").await, ["bank 1", "up 1"]);
    assert_eq!(rows(&client, "signal=metrics").await, ["bank 2", "shop 2 rule"]);
    for (selector, expected) in [
        (r#"{container="proxy"}"#, ["bank 2", "shop 2"]),
        (r#"{app="shop", stream="stderr"}"#, ["bank 2", "shop 2 rule"]),
        (r#"{level="fatal"}"#, ["bank 2 rule", "shop 2 rule"]),
    ] {
        ask(&client, LOGQL, selector, alert).await;
        assert_eq!(rows(&client, "").await, expected);
    }
    assert!(text(&client, USAGE).await.contains("can look unread"));
    let group =
        json!({"name": "g", "interval": "1s", "rules": [{"alert": "New", "expr": "trefoil_new_errors"}]});
    assert_eq!(client.send(Method::POST, "/config/v1/rules/a", group.to_string()).await.0, 202);
    wait_for("the rule reads all spans", async || {
        rows(&client, "signal=traces").await == ["bank 1 rule", "shop 1 rule"]
    })
    .await;
}

#[tokio::test]
async fn a_restricted_reader_sees_and_marks_only_its_own_usage() {
    let (server, client) = start("hidden_fields: {private: {fields: [team], values: [email]}}", "").await;
    let team = server
        .token(json!({"tenants": ["acme"], "permissions": ["read"], "selectors": ["{team=\"a\"}"]}))
        .await;
    ask(&team, "/api/v1/query", r#"{__name__=~"up|bank"}"#, BY_HAND).await;
    ask(&team, "/api/v1/query", r#"{__name__=~".+"}"#, DASHBOARD).await;
    ask(&client, "/api/v1/query", r#"up{team="b"}"#, DASHBOARD).await;
    assert_eq!(rows(&team, "by=metric").await, ["shop 1", "up 1 query"]);
    assert_eq!(rows(&client, "by=metric&team=b").await, ["bank 1", "up 1 dashboard"]);
    let report = get(&team, &format!("{USAGE}?by=metric")).await;
    assert_eq!(report["rows"][1]["proposals"]["retention"][0]["selector"], r#"{__name__="up", team="a"}"#);

    let masked =
        server.token(json!({"tenants": ["acme"], "permissions": ["read"], "hide": ["private"]})).await;
    ask(&masked, LOGQL, r#"{team="a"}"#, BY_HAND).await;
    assert_eq!(rows(&masked, "").await, ["bank 2", "shop 2"], "a guess must not be confirmed");
    for (path, hidden) in [("?by=pattern", "ann@"), ("/csv", "\"b\""), ("/metrics?by=team", "\"b\"")] {
        let path = format!("{USAGE}{path}");
        assert!(
            text(&client, &path).await.contains(hidden) && !text(&masked, &path).await.contains(hidden),
            "{path}"
        );
        let own = text(&team, &path).await;
        assert!(!own.contains("bank") && !own.contains("\"b\""), "{own}");
    }
}

#[tokio::test]
async fn proposals_are_valid_settings_and_recording_can_be_off() {
    let (mut server, client) =
        start("usage_record_reads: false", "compactor: {retention_enabled: true}").await;
    assert_eq!(get(&client, STATS).await["records"], json!([]));
    let mut retention = Vec::new();
    let mut rules = Vec::new();
    for params in ["", "by=pattern", "by=metric", "signal=metrics", "signal=traces&by=team"] {
        let report = get(&client, &format!("{USAGE}?service=bank&{params}")).await;
        assert!(report["readsSinceMs"].is_null());
        retention.extend_from_slice(report["rows"][0]["proposals"]["retention"].as_array().unwrap());
        rules.extend_from_slice(report["rows"][0]["proposals"]["ingestRules"].as_array().unwrap());
    }
    assert_eq!((retention.len(), rules.len()), (4, 5));
    assert_eq!(client.lines(rules[1]["selector"].as_str().unwrap()).await.len(), 2);
    let config = std::fs::read_to_string(server.config()).unwrap();
    let config =
        format!("{config}  retention_stream: {}\n  ingest_rules: {}\n", json!(retention), json!(rules));
    std::fs::write(server.config(), config).unwrap();
    server.kill();
    server.start().await;
    let report = get(&client, &format!("{USAGE}?service=bank")).await;
    assert_eq!(report["rows"][0]["proposals"]["retention"][0]["period"], "3d");
}

#[tokio::test]
async fn the_monthly_table_outlives_retention() {
    let compactor = "compactor: {retention_enabled: true, compaction_interval: 1s}";
    let mut server = Server::with_tokens("usage_save_interval: 1s", &format!("{compactor}\n"));
    server.start().await;
    let client = server.member_of("acme").await;
    let old_ns = now_ns() - 3 * base::unit::DAY_NS;
    let push = json!({"streams": [{"stream": {"app": "shop", "team": "a"}, "values": [[old_ns.to_string(), "paid"]]}]});
    assert_eq!(client.send(Method::POST, "/loki/api/v1/push", push.to_string()).await.0, 204);
    assert_eq!(server.admin().send(Method::POST, "/flush", String::new()).await.0, 204);
    let month = &model::time::rfc3339(old_ns)[..7];
    let document = server.dir().join(format!("data/bucket/usage/acme/logs-{month}/{:020}", 1));
    wait_for("the month is saved", async || document.exists()).await;
    let bytes = get(&client, &format!("{USAGE}?since=7d")).await["total"]["bytes"].clone();

    let config = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(server.config(), config + "limits_config: {retention_period: 60h}").unwrap();
    server.kill();
    server.start().await;
    wait_for("retention removes the line", async || rows(&client, "since=7d").await.is_empty()).await;
    let table = text(&client, &format!("{USAGE}/csv?month={month}")).await;
    assert!(
        table.contains(&format!("\n{month},logs,\"a\",\"shop\",{bytes},1,1,{month}-01T00:00:00Z,")),
        "{table}"
    );
}

#[tokio::test]
async fn a_cluster_counts_rows_once_and_keeps_the_reads_of_a_killed_node() {
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes =
        ["a", "b", "c"].map(|name| Server::node(name, "all", bucket.path(), 0, &["bucket".to_owned()]));
    for node in &mut nodes {
        node.flags.push("-trefoil.usage-save-interval=1s".to_owned());
        node.start().await;
    }
    for node in &nodes {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    // With several tenants, some have the killed node as their leader.
    let tenants = ["a", "b", "c", "d"];
    for (node, tenant) in nodes.iter().flat_map(|node| tenants.map(|tenant| (node, tenant))) {
        node.push_as(tenant, "paid").await;
        node.lines_of(tenant).await;
    }
    let [victim, survivors @ ..] = &mut nodes;
    // Only reads may take time to arrive. Volumes must be right in every answer, also while the survivors have only copies.
    let is_complete = async || {
        for (node, tenant) in survivors.iter().flat_map(|node| tenants.map(|tenant| (node, tenant))) {
            let Ok(report) = node.get_as(tenant, USAGE).await else { return false };
            assert_eq!(summary(&report), ["shop 3 query"], "{report}");
            if report["rows"][0]["lastRead"]["count"].as_u64() < Some(3) {
                return false;
            }
        }
        true
    };
    wait_for("all reads are merged", &is_complete).await;
    victim.kill();
    wait_for("the others know the same", &is_complete).await;
}
