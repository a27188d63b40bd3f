//! Evidence is stored as a reference, and delete requests reach the alerts in memory and all later notifications.

use crate::alerts::webhook;
use crate::harness::{Server, TestClock, http_client, now_ns, wait_for};
use crate::shop_incident::call_tool;
use base::unit::SECOND_NS;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::sync::mpsc::UnboundedReceiver;

const ADDRESS: &str = "ada@example.org";

/// Starts a server with one `rule`, whose alerts are grouped by all labels, and pushes `lines` of a shop.
async fn start(interval: &str, rule: &Value, lines: &[&str]) -> (Server, UnboundedReceiver<Value>) {
    let (url, messages) = webhook().await;
    let mut server = Server::new("");
    let rules = server.dir().join("rules.yaml");
    let routes = server.dir().join("routes.yaml");
    let groups = json!({"groups": [{"name": "g", "interval": interval, "rules": [rule]}]});
    std::fs::write(&rules, groups.to_string()).unwrap();
    let config = json!({
        "route": {"receiver": "r", "group_by": ["..."], "group_wait": "0s", "group_interval": "1s"},
        "receivers": [{"name": "r", "webhook_configs": [{"url": url}]}],
    });
    std::fs::write(&routes, config.to_string()).unwrap();
    let rules = rules.display();
    let routes = routes.display();
    server.add_config(&format!(
        "rule_files: ['{rules}']\nalertmanager: {{fallback_config_file: '{routes}'}}\n"
    ));
    server.start().await;
    let values: Vec<_> = lines.iter().map(|line| json!([(now_ns() - SECOND_NS).to_string(), line])).collect();
    server.push(&json!({"streams": [{"stream": {"service_name": "shop"}, "values": values}]})).await;
    (server, messages)
}

async fn delete(server: &Server, text: &str) {
    let request = http_client().post(format!("{}/trefoil/api/v1/deletes", server.url()));
    let query = format!("{{service_name=\"shop\"}} |= \"{text}\"");
    assert_eq!(request.query(&[("logs", query)]).send().await.unwrap().status(), 202);
}

/// The answers of all endpoints that list alerts.
async fn lists(server: &Server) -> Vec<String> {
    let mut answers = Vec::new();
    for path in
        ["api/v1/alerts", "api/v1/rules", "alertmanager/api/v2/alerts", "alertmanager/api/v2/alerts/groups"]
    {
        let answer = http_client().get(format!("{}/{path}", server.url())).send().await.unwrap();
        answers.push(answer.text().await.unwrap());
    }
    answers
}

/// Waits for a line with `part` in the stream `job`, and returns the newest one.
async fn own_line(server: &Server, job: &str, part: &str) -> String {
    let query = format!("{{job=\"trefoil/{job}\"}} |= `{part}`");
    wait_for(&query, async || {
        let data = server.get("/loki/api/v1/query_range", &[("query", &query)]).await;
        Some(data["result"][0]["values"][0][1].as_str()?.to_owned())
    })
    .await
}

async fn next(messages: &mut UnboundedReceiver<Value>) -> Value {
    wait_for("a notification", async || messages.try_recv().ok()).await
}

#[tokio::test]
async fn an_alert_that_goes_on_gets_new_evidence_before_its_next_evaluation() {
    let clock = TestClock::start();
    let expr = r#"sum by (service_name, level) (count_over_time({service_name="shop"} | logfmt [1h])) > 0"#;
    let lines = [&format!("level=error msg=declined user={ADDRESS}")[..], "level=error msg=expired"];
    let (server, mut messages) = start("10m", &json!({"alert": "Errors", "expr": expr}), &lines).await;
    clock.advance_in_steps(Duration::from_secs(600), Duration::from_secs(30)).await;
    let message = next(&mut messages).await;
    assert!(message["commonAnnotations"]["evidence"].to_string().contains(ADDRESS), "{message}");
    let history = own_line(&server, "alerts", "firing").await;
    for line in [&history, &own_line(&server, "notifications", "firing").await] {
        assert!(!line.contains("declined") && !line.contains("expired"), "{line}");
    }
    let resolved = async || {
        let request = http_client().get(format!("{}/trefoil/api/v1/evidence", server.url()));
        request.query(&[("alert", &history)]).send().await.unwrap().text().await.unwrap()
    };
    assert!(resolved().await.contains(ADDRESS), "{}", resolved().await);

    // The second request names the value of a label, but the alert does not depend on its rows.
    let request = http_client().post(format!("{}/trefoil/api/v1/deletes", server.url()));
    delete(&server, ADDRESS).await;
    let other = [("logs", r#"{service_name=~".+"} |~ "^error""#)];
    assert_eq!(request.query(&other).send().await.unwrap().status(), 202);
    for answer in lists(&server).await.into_iter().chain([resolved().await]) {
        assert!(!answer.contains("example.org"), "{answer}");
    }
    wait_for("new evidence", async || {
        let is_whole = |answer: &String| answer.contains("msg=expired") && !answer.contains("[deleted]");
        lists(&server).await.iter().all(is_whole).then_some(())
    })
    .await;
    assert!(resolved().await.contains("msg=expired"));
    assert!(messages.try_recv().is_err(), "nobody is paged twice");
}

#[tokio::test]
async fn an_alert_about_a_deleted_value_is_resolved_without_it() {
    let _clock = TestClock::start();
    let rule = json!({
        "alert": "Declined",
        "expr": r#"sum by (user) (count_over_time({service_name="shop"} | logfmt [1h])) > 0"#,
        "keep_firing_for": "3s",
        "annotations": {"summary": "{{ $labels.user }} cannot pay"},
    });
    let (server, mut messages) = start("1s", &rule, &[&format!("user={ADDRESS}")]).await;
    let firing = next(&mut messages).await;
    delete(&server, ADDRESS).await;
    let deleted_s = now_ns() / SECOND_NS + 1;
    for answer in lists(&server).await {
        assert!(!answer.contains("example.org"), "{answer}");
    }
    let resolved = next(&mut messages).await;
    let alert = &resolved["alerts"][0];
    assert_eq!([&alert["status"], &alert["annotations"]["summary"]], ["resolved", "[deleted] cannot pay"]);
    assert_eq!(alert["fingerprint"], firing["alerts"][0]["fingerprint"]);
    let lines = [
        own_line(&server, "alerts", r#""state":"resolved""#).await,
        own_line(&server, "notifications", r#""status":"resolved""#).await,
    ];
    for text in lines.into_iter().chain([resolved.to_string()]) {
        assert!(text.contains("[deleted]") && !text.contains("example.org"), "{text}");
    }
    let newest = format!("max_over_time(timestamp(ALERTS)[1m:1s]) > {deleted_s}");
    assert_eq!(server.get("/prometheus/api/v1/query", &[("query", &newest)]).await["result"], json!([]));
}

#[tokio::test]
async fn a_restart_brings_the_evidence_back_and_a_past_alert_still_has_it() {
    let clock = TestClock::start();
    let expr = r#"sum by (service_name) (count_over_time({service_name="shop"} [2m])) > 0"#;
    let (mut server, mut messages) =
        start("2s", &json!({"alert": "Lines", "expr": expr}), &["card expired"]).await;
    next(&mut messages).await;
    own_line(&server, "notifications", "firing").await;
    server.terminate().await;
    server.start().await;
    wait_for("evidence", async || {
        lists(&server).await.iter().all(|text| text.contains("card expired")).then_some(())
    })
    .await;
    clock.advance_in_steps(Duration::from_secs(130), Duration::from_secs(5)).await;
    assert_eq!(next(&mut messages).await["status"], "resolved", "nobody is paged twice");
    own_line(&server, "alerts", r#""state":"resolved""#).await;
    let answer = call_tool(&server.url(), "", "evidence", &json!({"alert": "Lines"})).await;
    assert_eq!(answer["alerts"][0]["evidence"], "card expired", "{answer}");
}
