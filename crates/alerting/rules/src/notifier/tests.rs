use super::*;
use crate::expand::AlertTexts;
use config::alerting::RelabelConfig;
use config::discovery::StaticTargetsConfig;
use model::Labels;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

/// Starts an Alertmanager that answers with `statuses` in turn and passes on the requests that it gets.
async fn alertmanager(statuses: Vec<u16>) -> (String, mpsc::UnboundedReceiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (sender, requests) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        let mut statuses = statuses.into_iter();
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            while !is_complete(&request) {
                if stream.read_buf(&mut request).await.unwrap() == 0 {
                    break;
                }
            }
            let _ = sender.send(String::from_utf8(request).unwrap());
            let status = statuses.next().unwrap_or(200);
            let answer = format!("HTTP/1.1 {status} x\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    (address, requests)
}

fn is_complete(request: &[u8]) -> bool {
    let text = String::from_utf8_lossy(request);
    let Some((head, body)) = text.split_once("\r\n\r\n") else { return false };
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    body.len() >= length.map_or(0, |length| length.parse().unwrap())
}

async fn next(requests: &mut mpsc::UnboundedReceiver<String>) -> String {
    tokio::time::timeout(Duration::from_secs(20), requests.recv()).await.expect("a request").unwrap()
}

fn message(name: &str) -> AlertMessage {
    let labels = Labels::from_pairs([("alertname", name), ("replica", "1")]);
    let texts = AlertTexts::new(labels, [("summary".to_owned(), "Down".to_owned())].into());
    AlertMessage {
        texts,
        starts_ns: 0,
        ends_ns: 1_500_000_000,
        generator_url: "http://x/graph".to_owned(),
        value: None,
        failure: None,
        causes: Vec::new(),
        provenance: None,
        reading: None,
    }
}

#[tokio::test]
async fn alerts_are_relabeled_and_repeated_until_they_arrive() {
    let (address, mut requests) = alertmanager(vec![500, 200]).await;
    let mut config = Config::for_tests();
    config.ruler.external_labels = [("dc".to_owned(), "eu".to_owned())].into();
    config.alerting.alert_relabel_configs = vec![RelabelConfig {
        regex: "replica".to_owned(),
        action: "labeldrop".to_owned(),
        ..RelabelConfig::default()
    }];
    let mut group = AlertmanagerTargetConfig {
        static_configs: vec![StaticTargetsConfig {
            targets: vec![address.clone()],
            ..StaticTargetsConfig::default()
        }],
        ..AlertmanagerTargetConfig::default()
    };
    group.authorization.credentials = config::Secret::new("token");
    config.alerting.alertmanagers = vec![group];
    let notifier = Notifier::start(&config, &Registry::default()).unwrap().unwrap();
    while notifier.urls().is_empty() {
        tokio::task::yield_now().await;
    }
    assert_eq!(notifier.urls(), [format!("http://{address}/api/v2/alerts")]);
    notifier.send(
        &Tenant::new("acme").unwrap(),
        &[AlertLabels::new(&config).unwrap().apply(message("a")).unwrap()],
    );
    for _ in 0..2 {
        let request = next(&mut requests).await;
        let (head, body) = request.split_once("\r\n\r\n").unwrap();
        assert!(head.starts_with("POST /api/v2/alerts HTTP/1.1"), "{head}");
        assert!(
            head.contains("authorization: Bearer token") && head.contains("x-scope-orgid: acme"),
            "{head}"
        );
        let expected = serde_json::json!([{
            "labels": {"alertname": "a", "dc": "eu"},
            "annotations": {"summary": "Down"},
            "startsAt": "1970-01-01T00:00:00Z",
            "endsAt": "1970-01-01T00:00:01.5Z",
            "generatorURL": "http://x/graph",
        }]);
        assert_eq!(serde_json::from_str::<serde_json::Value>(body).unwrap(), expected);
    }
}

#[tokio::test]
async fn refused_alerts_are_not_repeated() {
    let (address, mut requests) = alertmanager(vec![400]).await;
    let mut config = Config::for_tests();
    config.ruler.alertmanager_url = format!("http://user:secret@{address}");
    let notifier = Notifier::start(&config, &Registry::default()).unwrap().unwrap();
    while notifier.urls().is_empty() {
        tokio::task::yield_now().await;
    }
    for name in ["a", "b"] {
        notifier.send(&Tenant::single(), &[AlertLabels::new(&config).unwrap().apply(message(name)).unwrap()]);
        let request = next(&mut requests).await;
        assert!(request.contains(&format!("\"alertname\":\"{name}\"")), "{request}");
        assert!(request.contains("authorization: Basic dXNlcjpzZWNyZXQ="), "{request}");
    }
    assert!(Notifier::start(&Config::for_tests(), &Registry::default()).unwrap().is_none());
}
