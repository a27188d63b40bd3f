//! Limits on the alerts, silences and on-call data of a tenant.

use crate::harness::{Server, http_client};
use serde_json::{Value, json};

const API: &str = "/alertmanager/api/v2";

async fn post(server: &Server, path: &str, body: &Value) -> (u16, String) {
    let request = http_client().post(format!("{}{API}/{path}", server.url()));
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

async fn list(server: &Server, path: &str) -> Vec<Value> {
    let answer = http_client().get(format!("{}{API}/{path}", server.url())).send().await.unwrap();
    serde_json::from_str(&answer.text().await.unwrap()).unwrap()
}

#[tokio::test]
async fn alerts_beyond_the_limit_are_rejected_and_the_others_are_listed() {
    let mut server = Server::with_limits("alertmanager_max_alerts_count: 3000");
    server.add_config("alertmanager: {webhook_url: 'http://127.0.0.1:9/'}\n");
    server.start().await;
    assert!(list(&server, "alerts/groups").await.is_empty());
    let alert = |number: usize| json!({"labels": {"alertname": format!("A{}", number % 3), "host": number.to_string()}});
    let (status, text) = post(&server, "alerts", &(0..12_000).map(alert).collect()).await;
    let expected = "\"9000 of 12000 alerts were rejected: the number of alerts would be 3001, but the limit is 3000; \
        stay below it, or raise alertmanager_max_alerts_count for this tenant\"";
    assert_eq!((status, text.as_str()), (400, expected));
    assert_eq!(post(&server, "alerts", &json!([alert(0)])).await.0, 200);
    assert_eq!(server.metric("trefoil_object_refusals_total", "kind=\"alert\"").await, 9000.0);

    let alerts = list(&server, "alerts").await;
    let groups = list(&server, "alerts/groups").await;
    assert_eq!((alerts.len(), groups.len()), (3000, 3));
    let status = json!({"inhibitedBy": [], "mutedBy": [], "silencedBy": [], "state": "active"});
    assert_eq!((&alerts[0]["labels"], &alerts[0]["status"]), (&alert(0)["labels"], &status));
    let expected = json!({
        "alerts": alerts[1000..2000], "labels": {"alertname": "A1"}, "receiver": {"name": "webhook"}, "routeLabels": {},
    });
    assert!(groups[1] == expected);
}

#[tokio::test]
async fn silences_stop_at_the_limit_and_survive_a_kill() {
    let mut server = Server::with_limits("alertmanager_max_silences_count: 40");
    server.start().await;
    let silence = |number: usize| {
        json!({
            "matchers": [{"name": "host", "value": format!("db{number}-.*"), "isRegex": true}],
            "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2200-01-01T00:00:00Z", "comment": "x".repeat(1000),
        })
    };
    for number in 0..40 {
        assert_eq!(post(&server, "silences", &silence(number)).await.0, 200);
    }
    let before = list(&server, "silences").await;
    assert_eq!((before.len(), &before[0]["status"]), (40, &json!({"state": "active"})));
    server.kill();
    server.start().await;
    assert_eq!(list(&server, "silences").await, before);
    assert_eq!(post(&server, "silences", &silence(39)).await.0, 200, "a retry needs no room");
    let (status, text) = post(&server, "silences", &silence(40)).await;
    assert!(status == 400 && text.contains("alertmanager_max_silences_count"), "{status} {text}");
}
