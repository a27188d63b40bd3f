//! Delete requests erase quotes and values from the lines that earlier releases wrote about alerts, and keep the state in them.

use crate::alerts::webhook;
use crate::deletes::holds;
use crate::harness::{Server, TestClock, free_ports, http_client, now_ns, wait_for};
use model::{Operate as _, OwnStream, Signal, Tenant};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::UnboundedReceiver;

/// The first line is the history of an alert that fires for user 7, and the third is its notification. Both quote [`MAIL`].
const LINES: &str = include_str!("../../../queries/deletion/src/deletes/alert_logs/earlier_releases.jsonl");
const MAIL: &str = "ada@example.org";

const SINGLE: &str = "fake";
const USER: (&str, &str) = ("logs", r#"{app="shop"} | json | user="7""#);
const OTHER_SPANS: (&str, &str) = ("traces", r#"{ span.order = "1" }"#);

/// Writes these two lines to the write-ahead log below `data`, and to a block in `bucket` if `flushes`. No server writes such lines now.
fn plant(data: &Path, bucket: &Path, tenant: &str, flushes: bool) {
    let mut config = config::Config::for_tests();
    config.common.path_prefix = data.display().to_string();
    let bucket = bucket.to_owned();
    let tenant = Tenant::new(tenant).unwrap();
    let written_ns = now_ns() - 10 * base::unit::SECOND_NS;
    let write = async move {
        let limits = config.limits_config.clone().fixed();
        let pool = base::Pool::new(1).unwrap();
        let bucket = store::folder_bucket(&bucket).unwrap();
        let registry = base::metrics::Registry::default();
        let shared = store::SharedResources::new(
            Arc::new(config),
            bucket,
            limits,
            base::Clock::System,
            registry,
            pool,
        );
        let store = store::Store::open(Signal::Line, shared).await.unwrap();
        store.started().await.unwrap();
        for (stream, at) in [(OwnStream::AlertHistory, 0), (OwnStream::SentNotifications, 2)] {
            let line = (written_ns, LINES.lines().nth(at).unwrap().to_owned());
            stream.write(&store, &tenant, &[line], written_ns).await.unwrap();
        }
        if flushes {
            store.flush(None).await.unwrap();
        }
    };
    // The tasks of the store end with their runtime, and release the directory.
    std::thread::spawn(|| tokio::runtime::Runtime::new().unwrap().block_on(write)).join().unwrap();
}

fn compactor(cancel_period: &str) -> Value {
    json!({"delete_request_cancel_period": cancel_period, "compaction_interval": "1s", "retention_delete_delay": "0s"})
}

/// A started server with the planted lines, and the notifications of their receiver.
async fn server() -> (Server, UnboundedReceiver<Value>) {
    let mut server = Server::new("");
    let (url, notifications) = webhook().await;
    let route = json!({"receiver": "r", "group_by": ["alertname", "user"], "group_wait": "0s", "group_interval": "5s"});
    let receivers = json!({"route": route, "receivers": [{"name": "r", "webhook_configs": [{"url": url}]}]});
    let file = server.dir().join("alertmanager.yaml");
    std::fs::write(&file, receivers.to_string()).unwrap();
    let alertmanager = json!({"fallback_config_file": file});
    server.add_config(&format!("compactor: {}\nalertmanager: {alertmanager}\n", compactor("10s")));
    plant(&server.data(), &server.data().join("bucket"), SINGLE, false);
    server.start().await;
    (server, notifications)
}

/// Number of lines of the alert history and of sent notifications that have `text`.
async fn count(server: &Server, tenant: &str, text: &str) -> usize {
    let query = format!(r#"{{job=~"trefoil/(alerts|notifications)"}} |= `{text}`"#);
    let request = http_client().get(format!("{}/loki/api/v1/query_range", server.url()));
    let answer = request.header("x-scope-orgid", tenant).query(&[("query", query)]).send().await.unwrap();
    let answer: Value = serde_json::from_str(&answer.text().await.unwrap()).unwrap();
    let streams = answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{answer}"));
    streams.iter().map(|stream| stream["values"].as_array().unwrap().len()).sum()
}

async fn delete(server: &Server, tenant: &str, selection: (&str, &str)) -> String {
    let request = http_client().post(format!("{}/trefoil/api/v1/deletes", server.url()));
    let answer = request.header("x-scope-orgid", tenant).query(&[selection]).send().await.unwrap();
    let status = answer.status();
    let text = answer.text().await.unwrap();
    assert_eq!(status, 202, "{text}");
    serde_json::from_str::<Value>(&text).unwrap()["request_id"].as_str().unwrap().to_owned()
}

/// Waits until the request `id` is processed, and returns its number of deleted rows.
async fn deleted_rows(server: &Server, tenant: &str, id: &str) -> u64 {
    wait_for("the request is processed", async || {
        let parts = server.get_as(tenant, &format!("/trefoil/api/v1/deletes?request_id={id}")).await.ok()?;
        parts[0]["deleted_rows"].as_u64().filter(|_| parts[0]["status"] == "processed")
    })
    .await
}

/// Posts the alert of the planted lines with the end `ends_at`.
async fn report(server: &Server, ends_at: &str) {
    let labels = json!({"alertname": "Failures", "app": "shop", "severity": "error", "user": "7"});
    let request = http_client().post(format!("{}/alertmanager/api/v2/alerts", server.url()));
    let body = json!([{"labels": labels, "endsAt": ends_at}]).to_string();
    let answer = request.header("content-type", "application/json").body(body).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
}

fn time_in(seconds: i64) -> String {
    model::time::rfc3339(now_ns() + seconds * base::unit::SECOND_NS)
}

#[tokio::test]
async fn quotes_are_hidden_until_a_cancellation_and_gone_after_the_cancel_period() {
    let clock = TestClock::start();
    let (server, _notifications) = server().await;
    assert!(holds(&server.data(), MAIL));
    assert_eq!(count(&server, SINGLE, MAIL).await, 2);
    let id = delete(&server, SINGLE, OTHER_SPANS).await;
    assert_eq!(count(&server, SINGLE, MAIL).await, 0);
    let cancel =
        http_client().delete(format!("{}/trefoil/api/v1/deletes?request_id={id}&force=true", server.url()));
    assert_eq!(cancel.send().await.unwrap().status(), 204);
    assert_eq!(count(&server, SINGLE, MAIL).await, 2);

    let id = delete(&server, SINGLE, OTHER_SPANS).await;
    assert_eq!(deleted_rows(&server, SINGLE, &id).await, 0);
    wait_for("the bytes are gone", async || !holds(&server.data(), MAIL)).await;
    let id = delete(&server, SINGLE, ("logs", r#"{job="trefoil/alerts"} |= "Payments""#)).await;
    assert_eq!(deleted_rows(&server, SINGLE, &id).await, 2);
    // Blocks are compressed, so a query must show them too when no request hides anything.
    clock.advance_in_steps(Duration::from_secs(360), Duration::from_secs(60)).await;
    for (text, lines) in [(MAIL, 0), ("Payments", 0), ("evidence_url", 2)] {
        assert_eq!(count(&server, SINGLE, text).await, lines, "{text}");
    }
}

/// A server that has started after the labels of its alert were erased.
async fn restarted_server() -> (Server, UnboundedReceiver<Value>) {
    let (mut server, notifications) = server().await;
    let id = delete(&server, SINGLE, USER).await;
    deleted_rows(&server, SINGLE, &id).await;
    server.terminate().await;
    server.start().await;
    // The lines are those of the post, of the notification and of the shutdown.
    assert_eq!(count(&server, SINGLE, r#""user":"[deleted]""#).await, 3);
    (server, notifications)
}

#[tokio::test]
async fn an_erased_alert_that_still_fires_is_not_notified_again_after_a_restart_but_its_end_is() {
    let clock = TestClock::start();
    let (server, mut notifications) = restarted_server().await;
    report(&server, &time_in(3600)).await;
    clock.advance_in_steps(Duration::from_secs(420), Duration::from_secs(30)).await;
    report(&server, &time_in(0)).await;
    let first = wait_for("a notification", async || notifications.try_recv().ok()).await;
    assert_eq!(
        (&first["status"], &first["groupLabels"]["user"]),
        (&json!("resolved"), &json!("7")),
        "{first}"
    );
}

#[tokio::test]
async fn an_erased_alert_that_nobody_reports_after_a_restart_is_resolved_without_its_values() {
    let clock = TestClock::start();
    let (_server, mut notifications) = restarted_server().await;
    clock.advance_in_steps(Duration::from_secs(180), Duration::from_secs(30)).await;
    assert!(notifications.try_recv().is_err(), "its sender may need some time");
    clock.advance_in_steps(Duration::from_secs(150), Duration::from_secs(30)).await;
    let first = wait_for("a notification", async || notifications.try_recv().ok()).await;
    let user = &first["alerts"][0]["labels"]["user"];
    assert_eq!((&first["status"], user), (&json!("resolved"), &json!("[deleted]")), "{first}");
    assert!(!first.to_string().contains(MAIL), "{first}");
}

#[tokio::test]
async fn quotes_leave_all_nodes_of_a_cluster() {
    let clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<2>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut a, mut b] = [("a", ports[0]), ("b", ports[1])].map(|(name, port)| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| config["compactor"] = compactor("20s"));
        node
    });
    // Two lines are in a block, and two later ones only in the log of the second node.
    plant(&a.data(), bucket.path(), "t", true);
    plant(&b.data(), bucket.path(), "t", false);
    assert!(holds(&b.data(), MAIL));
    tokio::join!(a.start(), b.start());
    for node in [&a, &b] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
    }
    assert_eq!(count(&a, "t", MAIL).await, 4);
    let id = delete(&a, "t", OTHER_SPANS).await;
    assert_eq!(count(&a, "t", MAIL).await, 0);
    wait_for("the request on the other node", async || count(&b, "t", MAIL).await == 0).await;
    deleted_rows(&a, "t", &id).await;
    let directories = [a.data(), b.data(), bucket.path().to_owned()];
    wait_for("the bytes are gone", async || !directories.iter().any(|directory| holds(directory, MAIL)))
        .await;

    // Five minutes after the request, queries show the lines as they are stored.
    tokio::join!(a.terminate(), b.terminate());
    clock.advance_in_steps(Duration::from_secs(300), Duration::from_secs(300)).await;
    tokio::join!(a.start(), b.start());
    assert_eq!([count(&b, "t", MAIL).await, count(&b, "t", "evidence_url").await], [0, 4]);
}
