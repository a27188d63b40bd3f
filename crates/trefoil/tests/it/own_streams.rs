//! The log streams that the server writes itself: no client writes them, no limit rejects them, and only selectors that name them
//! match them.

use crate::alerts::webhook;
use crate::harness::{Client, Server, now_ns, wait_for};
use base::unit::{HOUR_NS, MINUTE_NS};
use futures_util::StreamExt as _;
use model::OwnStream;
use reqwest::Method;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;

const ANY_SERVICE: &str = r#"{service_name=~".+"}"#;
const OWN_SERVICE: &str = r#"{service_name="trefoil"}"#;

/// Starts a server that sends its notifications at once. The returned value keeps their receiver.
async fn start(sections: &str) -> (Server, impl Sized + use<>) {
    let (url, bodies) = webhook().await;
    let mut server = Server::with_tokens("", sections);
    let file = server.dir().join("alertmanager.yaml");
    let route = "route: {receiver: r, group_by: [alertname], group_wait: 0s}";
    std::fs::write(&file, format!("{route}\nreceivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}]"))
        .unwrap();
    server.add_config(&format!("\nalertmanager: {{fallback_config_file: '{}'}}\n", file.display()));
    server.start().await;
    (server, bodies)
}

/// Saves `rules` and one whose alert `Always` fires, and waits until the audit log, the history and the notification log have a line.
async fn fill_own_streams(client: &Client, rules: &[Value]) {
    let rules = [&[json!({"alert": "Always", "expr": "vector(1)"})], rules].concat();
    let group = json!({"name": "g", "interval": "1s", "rules": rules});
    let (status, text) = client.send(Method::POST, "/loki/api/v1/rules/n", group.to_string()).await;
    assert_eq!(status, 202, "{text}");
    for own in [OwnStream::Audit, OwnStream::AlertHistory, OwnStream::SentNotifications] {
        let selector = format!("{{{}}}", own.matcher().unwrap());
        wait_for(own.job(), async || client.lines(&selector).await.pop()).await;
    }
}

/// The response to a request about the last hour, with `selector` in each parameter that takes one.
async fn read(client: &Client, path: &str, selector: &str) -> Vec<u8> {
    let range = [("start", now_ns() - HOUR_NS), ("end", now_ns() + MINUTE_NS)];
    let selectors = ["query", "match[]"].map(|name| (name, selector));
    let request = client.request(Method::GET, path).query(&range);
    let answer = request.query(if selector.is_empty() { &[][..] } else { &selectors }).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{path}: {}", answer.text().await.unwrap());
    answer.bytes().await.unwrap().into()
}

async fn read_text(client: &Client, path: &str, selector: &str) -> String {
    String::from_utf8_lossy(&read(client, path, selector).await).into_owned()
}

/// Opens a tail. The future gives its frames up to the one that contains `last`.
async fn tail(client: &Client, selector: &str, last: &'static str) -> impl Future<Output = String> + use<> {
    let mut url =
        reqwest::Url::parse(&format!("{}/loki/api/v1/tail", client.url.replace("http", "ws"))).unwrap();
    url.query_pairs_mut().append_pair("query", selector);
    let mut request = url.as_str().into_client_request().unwrap();
    request.headers_mut().insert("authorization", format!("Bearer {}", client.token).parse().unwrap());
    let (mut socket, _) = tokio_tungstenite::connect_async(request).await.unwrap();
    async move {
        let mut frames = String::new();
        while !frames.contains(last) {
            if let Message::Text(text) = socket.next().await.unwrap().unwrap() {
                frames.push_str(&text);
            }
        }
        frames
    }
}

#[tokio::test]
async fn no_protocol_writes_them() {
    let labels = "{attributes_config: [{action: index_label, attributes: [job]}]}";
    let (server, _receiver) =
        start(&format!("limits_config: {{otlp_config: {{resource_attributes: {labels}}}}}")).await;
    let client = server.member_of("fake").await;
    for job in OwnStream::ALL.map(OwnStream::job) {
        let time = now_ns().to_string();
        let document = json!({"msg": "forged", "job": job});
        let resource = json!({"attributes": [{"key": "job", "value": {"stringValue": job}}]});
        let records = json!([{"logRecords": [{"timeUnixNano": time, "body": {"stringValue": "forged"}}]}]);
        let loki = json!({"streams": [{"stream": {"job": job}, "values": [[time, "forged"]]}]});
        for (path, body) in [
            ("/loki/api/v1/push", loki.to_string()),
            (
                "/otlp/v1/logs",
                json!({"resourceLogs": [{"resource": resource, "scopeLogs": records}]}).to_string(),
            ),
            ("/elasticsearch/shop/_bulk?_stream_fields=job", format!("{{\"index\":{{}}}}\n{document}\n")),
            ("/jsonline?_stream_fields=job", document.to_string()),
            ("/services/collector/event?_stream_fields=job", json!({"event": document}).to_string()),
        ] {
            let (status, text) = client.send(Method::POST, path, body).await;
            assert!(text.contains("is reserved"), "{job} at {path}: {status} {text}");
        }
    }
    assert_eq!(client.lines(r#"{job=~"trefoil/.+"} |= "forged""#).await, [""; 0]);
}

#[tokio::test]
async fn no_limit_of_the_tenant_rejects_them() {
    let limits = "max_global_streams_per_user: 5, max_line_size: 10, per_stream_rate_limit: 50, per_stream_rate_limit_burst: 50";
    let (server, _receiver) = start(&format!("limits_config: {{{limits}}}")).await;
    let client = server.member_of("fake").await;
    let mut statuses = Vec::new();
    for index in 0..20 {
        statuses
            .push(client.push(json!({"service_name": format!("s{index}")}), &["line".to_owned()]).await.0);
    }
    assert_eq!((statuses[0], statuses[19]), (204, 429));
    fill_own_streams(&client, &[]).await;
}

#[tokio::test]
async fn they_match_only_selectors_that_name_them() {
    let (server, _receiver) = start("").await;
    let client = server.member_of("fake").await;
    let any_tail = tail(&client, ANY_SERVICE, "of a user").await;
    let own_tail = tail(&client, OWN_SERVICE, "trefoil/alerts").await;
    let rule = |name: &str, selector: &str| json!({"alert": name, "expr": format!(r#"sum(count_over_time({selector} |= "Always" [1h]))"#)});
    fill_own_streams(&client, &[rule("Any", ANY_SERVICE), rule("Own", OWN_SERVICE)]).await;
    let has_fired = async |name: &str| {
        !client
            .lines(&format!(r#"{{job="trefoil/alerts"}} | json | labels_alertname="{name}""#))
            .await
            .is_empty()
    };
    wait_for("the rule that names the streams", async || has_fired("Own").await.then_some(())).await;
    // The rule before it was evaluated over the same lines.
    assert!(!has_fired("Any").await);
    let start: Value = serde_json::from_slice(&read(&client, "/trefoil/api/v1/start", "").await).unwrap();
    assert_eq!(start["newestNs"].get("logs"), Some(&Value::Null), "the tenant has sent no logs: {start}");
    let usage = read_text(&client, "/trefoil/api/v1/usage?signal=logs&by=service", "").await;
    assert!(usage.contains(r#""trefoil""#), "{usage}");

    let of_user = json!({"job": "trefoil/server", "service_name": "trefoil"});
    assert_eq!(client.push(of_user, &["of a user".to_owned()]).await.0, 204);
    let frames = any_tail.await;
    assert!(!OwnStream::ALL.iter().any(|own| frames.contains(own.job())), "{frames}");
    own_tail.await;
    for is_flushed in [false, true] {
        if is_flushed {
            assert_eq!(server.admin().send(Method::POST, "/flush", String::new()).await.0, 204);
        }
        assert_eq!(client.lines(ANY_SERVICE).await, ["of a user"]);
        for path in ["query_range", "series", "label/job/values", "index/volume?targetLabels=job"] {
            for (selector, is_named) in [(ANY_SERVICE, false), (OWN_SERVICE, true)] {
                let text = read_text(&client, &format!("/loki/api/v1/{path}"), selector).await;
                let found = ["trefoil/server", "trefoil/alerts"].map(|job| text.contains(job));
                assert_eq!(found, [true, is_named], "{path} {selector}: {text}");
            }
        }
        let jobs = read_text(&client, "/loki/api/v1/label/job/values", "").await;
        assert!(jobs.contains("trefoil/alerts"), "{jobs}");
    }
    // An incident without services has all data, and its own selectors are those of queries.
    let mut counts = Vec::new();
    for parameters in ["", "?service=none&logs=%7Bjob%3D~%22.%2B%22%7D"] {
        let file = read(&client, &format!("/trefoil/api/v1/incident{parameters}"), "").await;
        counts.push(incident_file::IncidentFile::decode(&file.into()).unwrap().manifest.lines);
    }
    assert!(counts[0] > 4 && counts[1] == 1, "{counts:?}");
}

#[tokio::test]
async fn an_alert_that_can_match_its_own_record_has_a_warning() {
    let (server, _receiver) = start("").await;
    let client = server.member_of("fake").await;
    let selectors = [
        OWN_SERVICE,
        ANY_SERVICE,
        r#"{service_name="trefoil", job!~"trefoil/.+"}"#,
        r#"{job="trefoil/alerts"}"#,
    ];
    let rule = |selector: &str| json!({"alert": "Errors", "expr": format!(r#"sum(count_over_time({selector} |= "error" [5m]))"#)});
    fill_own_streams(&client, &selectors.map(rule)).await;
    let listed = wait_for("the warning", async || {
        let text = read_text(&client, "/prometheus/api/v1/rules", "").await;
        if text.contains("its own record") { Ok(text) } else { Err(text) }
    })
    .await;
    assert_eq!(listed.matches("its own record").count(), 1, "{listed}");
}
