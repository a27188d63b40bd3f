use super::*;
use crate::args::ConnectionOptions;
use base::unit::{DAY_NS, MS_NS};
use model::Labels;
use reqwest::StatusCode;

#[test]
fn selectors_and_pins_keep_samples_beyond_the_default_period() {
    let day_ms = DAY_NS / MS_NS;
    let description = serde_json::json!({
        "tenant": "a",
        "now_ns": 100 * DAY_NS,
        "retention_period": "5d",
        "retention_stream": [{"selector": "{job=\"billing\"}", "priority": 1, "period": "50d"}],
        "pinned_ranges_ms": [[10 * day_ms, 11 * day_ms]],
    });
    let kept = serde_json::from_value::<Destination>(description).unwrap().kept_samples().unwrap();
    let kept_days = |job: &str| {
        let is_kept = kept.of_series(Labels::from_pairs([("job", job)]).as_ref());
        [9, 10, 12, 49, 50, 94, 95].into_iter().filter(|day| is_kept(*day * day_ms)).collect::<Vec<i64>>()
    };
    assert_eq!(kept_days("shop"), [10, 95]);
    assert_eq!(kept_days("billing"), [10, 50, 94, 95]);
}

#[test]
fn only_the_rejected_part_of_a_request_counts_as_rejected() {
    let partly = (200, r#"{"rejected":2,"deleted":1,"error":"too new"}"#.to_owned());
    let stored = (200, r#"{"rejected":0,"deleted":3,"error":null}"#.to_owned());
    let expected = UnstoredSamples { rejected: 2, deleted: 4, error: Some("too new".to_owned()) };
    assert_eq!(add_up(&[partly, stored.clone()], 10), expected);
    let expected = UnstoredSamples { rejected: 10, deleted: 0, error: Some("forbidden".to_owned()) };
    assert_eq!(add_up(&[stored, (403, "forbidden".to_owned())], 10), expected);
}

/// Returns a client of a server that answers GET with `description`, and POST with `push_status`.
async fn client_of(description: (u16, &'static str), push_status: u16) -> Client {
    let server = axum::Router::new().fallback(move |method: Method| {
        let (status, text) = if method == Method::GET { description } else { (push_status, "") };
        std::future::ready((StatusCode::from_u16(status).unwrap(), text))
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    tokio::spawn(async { axum::serve(listener, server).await });
    let connection = ConnectionOptions {
        addr: Some(addr),
        token: Some("test".to_owned()),
        ..ConnectionOptions::default()
    };
    Client::new(&connection).unwrap()
}

async fn error_of_asking(description: (u16, &'static str)) -> String {
    let client = client_of(description, 200).await;
    Destination::ask(&client).await.err().unwrap().to_string()
}

#[tokio::test]
async fn a_blocked_endpoint_is_an_error_that_names_its_path() {
    for description in [(404, "not found"), (403, "forbidden"), (200, "<html>")] {
        let error = error_of_asking(description).await;
        assert!(error.contains(PATH) && error.contains("proxy"), "{error}");
    }
    let client = client_of((200, r#"{"tenant":"a","now_ns":0}"#), 405).await;
    assert_eq!(Destination::ask(&client).await.unwrap().tenant, "a");
    let error = push_samples(&client, b"samples", 1, false).await.unwrap_err().to_string();
    assert!(error.contains(PATH) && error.contains("proxy"), "{error}");
}

#[tokio::test]
async fn errors_of_the_server_keep_their_reason() {
    assert_eq!(error_of_asking((503, "the bucket is down")).await, "the bucket is down");
    let error = error_of_asking((401, "unknown token")).await;
    assert!(error.contains("--token"), "{error}");
}
