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

/// Imports one request into a server that answers GET at all other paths with `other`, POST there with 404, and [`LIVE_PATH`] with
/// `live_status`. Returns the number of requests with samples that have reached [`LIVE_PATH`].
async fn live_pushes(other: (u16, &'static str), live_status: u16) -> Result<usize> {
    let (sender, mut received) = tokio::sync::mpsc::unbounded_channel();
    let server =
        axum::Router::new().fallback(move |method: Method, uri: axum::http::Uri, body: bytes::Bytes| {
            let (status, text) = if uri.path() == LIVE_PATH {
                sender.send(body).unwrap();
                (live_status, "")
            } else if method == Method::GET {
                other
            } else {
                (404, "")
            };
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
    let client = Client::new(&connection).unwrap();
    let destination = Destination::ask(&client, "").await?;
    assert_eq!(destination.push(&client, b"samples", 1, false).await?, UnstoredSamples::default());
    Ok(std::iter::from_fn(|| received.try_recv().ok()).filter(|body| body.starts_with(b"samples")).count())
}

#[tokio::test]
async fn older_servers_and_proxies_get_the_samples_as_live_pushes() {
    let upgraded_node = (200, r#"{"tenant":"a","now_ns":0}"#);
    for other in [(404, "not found"), (403, "forbidden"), (200, "<html>"), (503, "<html>"), upgraded_node] {
        assert_eq!(live_pushes(other, 204).await.unwrap(), 1, "{other:?}");
    }
    let error = live_pushes((503, "the bucket is down"), 204).await.unwrap_err().to_string();
    assert_eq!(error, "the bucket is down");
    let error = live_pushes((404, "not found"), 401).await.unwrap_err().to_string();
    assert!(error.contains("--token"), "{error}");
}
