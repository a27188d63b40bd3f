//! Tail sampling between a receiver and its servers.

use super::*;
use axum::body::Bytes;
use serde_json::json;

/// Starts a server that notes the first bytes of the trace ids that it gets.
async fn server() -> (String, Arc<Mutex<Vec<u8>>>) {
    let ids = Arc::new(Mutex::new(Vec::new()));
    let noted = ids.clone();
    let app = axum::Router::new().fallback(move |headers: axum::http::HeaderMap, body: Bytes| async move {
        assert_eq!(headers["content-encoding"], "gzip");
        let mut plain = Vec::new();
        std::io::Read::read_to_end(&mut flate2::read::GzDecoder::new(&body[..]), &mut plain).unwrap();
        crate::spans::spans(&plain, &mut |span| noted.lock().push(span.trace_id[0])).unwrap();
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, app).await });
    (url, ids)
}

#[tokio::test(flavor = "multi_thread")]
async fn one_server_gets_the_traces_that_an_earlier_processor_has_marked() {
    let dir = tempfile::tempdir().unwrap();
    let (all_url, all) = server().await;
    let (few_url, few) = server().await;
    let [port] = testkit::free_ports().unwrap();
    let policy = json!({"type": "boolean_attribute", "boolean_attribute": {"key": "keep", "value": true}});
    let config = json!({
        "clients": [{"name": "all", "otlp_url": all_url}, {"name": "few", "otlp_url": few_url}],
        "otlp": {"http_port": port, "send_to": {"traces": ["all", "mark"]}},
        "processors": [
            {
                "name": "mark", "type": "transform", "send_to": ["choose"],
                "settings": {"trace_statements": ["set(span.attributes[\"keep\"], true) where span.name == \"pay\""]},
            },
            {"name": "choose", "type": "tail_sampling", "settings": {"policies": [policy]}, "send_to": ["few"]},
        ],
    });
    let options = AgentOptions {
        directory: dir.path().to_owned(),
        registry: Registry::default(),
        clock: Clock::System,
        predicate_compiler: crate::stage::reject_filters,
    };
    let agent = Agent::start(serde_json::from_value::<agent_config::AgentConfig>(config).unwrap(), options)
        .await
        .unwrap();
    let client = network::plain_client(Duration::from_secs(30)).unwrap();
    for (id, name) in [("01", "get"), ("02", "get"), ("02", "pay")] {
        let span = json!({"traceId": id.repeat(16), "spanId": "01".repeat(8), "name": name});
        let body = json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}).to_string();
        let post = || {
            client
                .post(format!("http://127.0.0.1:{port}/v1/traces"))
                .header("content-type", "application/json")
        };
        let mut answer = post().body(body.clone()).send().await;
        for _ in 0..500 {
            if answer.is_err() {
                tokio::time::sleep(Duration::from_millis(20)).await;
                answer = post().body(body.clone()).send().await;
            }
        }
        assert_eq!(answer.unwrap().status(), 200);
    }
    agent.stop(Duration::from_secs(30)).await;
    assert_eq!((all.lock().clone(), few.lock().clone()), (vec![1, 2, 2], vec![2, 2]));
}
