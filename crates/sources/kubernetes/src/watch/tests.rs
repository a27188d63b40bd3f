use super::*;
use crate::testing::serve;
use config::discovery::KubernetesDiscoveryConfig;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The end of a watch that gets `message`.
async fn end_after(message: &str) -> Result<WatchEnd> {
    let (url, _requests) = serve(vec![("/pods", format!("{message}\n"))]).await;
    let config =
        KubernetesDiscoveryConfig { api_server: url.clone(), ..KubernetesDiscoveryConfig::default() };
    let api = Api::new(&config).unwrap();
    Objects::default().follow(&api, &format!("{url}/pods"), &mut "1".to_owned()).await
}

#[tokio::test]
async fn only_an_old_version_makes_a_new_list_necessary() {
    let status = |code: u64| {
        format!(r#"{{"type": "ERROR", "object": {{"kind": "Status", "code": {code}, "message": "why"}}}}"#)
    };
    assert!(matches!(end_after(&status(410)).await, Ok(WatchEnd::Expired)));
    assert!(end_after(&status(500)).await.is_err_and(|error| error.to_string() == "why"));
}

#[tokio::test]
async fn long_lists_come_in_pages() {
    let page = |name: &str, next: &str| {
        format!(
            r#"{{"metadata": {{"resourceVersion": "7", "continue": "{next}"}}, "items": [{{"metadata": {{"name": "{name}"}}}}]}}"#
        )
    };
    let (url, _requests) =
        serve(vec![("/pods?limit=500&continue=next", page("b", "")), ("/pods", page("a", "next"))]).await;
    let config =
        KubernetesDiscoveryConfig { api_server: url.clone(), ..KubernetesDiscoveryConfig::default() };
    let api = Api::new(&config).unwrap();
    let objects = Objects::default();
    assert_eq!(objects.list(&api, &format!("{url}/pods"), "").await.unwrap(), "7");
    assert_eq!(objects.all().len(), 2);
}

#[tokio::test]
async fn a_server_in_trouble_is_not_asked_for_lists() {
    let trouble = r#"{"type": "ERROR", "object": {"code": 500, "message": "etcd has no leader"}}"#;
    let list = r#"{"metadata": {"resourceVersion": "7"}, "items": []}"#;
    let (url, mut requests) =
        serve(vec![("/pods?watch", format!("{trouble}\n")), ("/pods?limit", list.to_owned())]).await;
    let config =
        KubernetesDiscoveryConfig { api_server: url.clone(), ..KubernetesDiscoveryConfig::default() };
    let watching =
        Arc::new(Objects::default()).watch(Arc::new(Api::new(&config).unwrap()), format!("{url}/pods"), None);
    let observation = async {
        while requests.len() < 2 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    };
    tokio::select! {
        () = watching => panic!("the watch has ended"),
        () = observation => {}
    }
    requests.close();
    let mut asked = Vec::new();
    while let Some(line) = requests.recv().await {
        asked.push(line.contains("watch=1"));
    }
    assert_eq!(asked, [false, true]);
}

#[tokio::test]
async fn messages_without_an_object_end_a_watch() {
    for message in ["[]", "1", r#"{"type": "ADDED"}"#, r#"{"type": "ADDED", "object": 5}"#] {
        let end = end_after(message).await;
        assert!(end.is_err_and(|error| error.to_string().contains("has no object")), "{message}");
    }
}

#[tokio::test]
async fn watches_that_end_at_once_are_repeated_after_a_pause() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut requests = 0;
    let answer = async {
        while let Ok((mut stream, _)) = listener.accept().await {
            requests += 1;
            let _ = stream.read(&mut [0; 4096]).await;
            let _ =
                stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").await;
        }
    };
    let config =
        KubernetesDiscoveryConfig { api_server: url.clone(), ..KubernetesDiscoveryConfig::default() };
    let api = Arc::new(Api::new(&config).unwrap());
    let watching = Arc::new(Objects::default()).watch(api, format!("{url}/pods"), Some("1".to_owned()));
    let both = async { tokio::join!(answer, watching) };
    let _ = tokio::time::timeout(Duration::from_millis(500), both).await;
    assert_eq!(requests, 1);
}

#[tokio::test]
async fn lists_use_the_cache_never_go_back_and_obey_retry_after() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/pods", listener.local_addr().unwrap());
    let server = tokio::spawn(async move {
        let mut asked = Vec::new();
        for status in ["429 Too Many Requests\r\nretry-after: 1", "504 Timeout", "200 OK"] {
            let mut stream = listener.accept().await.unwrap().0;
            let mut request = [0; 4096];
            let length = stream.read(&mut request).await.unwrap();
            asked.push(String::from_utf8_lossy(&request[..length]).split(' ').nth(1).unwrap().to_owned());
            let answer = format!("HTTP/1.1 {status}\r\nconnection: close\r\n\r\n{{\"message\": \"why\"}}");
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
        asked
    });
    let api = Api::new(&KubernetesDiscoveryConfig { api_server: url.clone(), ..Default::default() }).unwrap();
    let objects = Objects::default();
    let begin = Instant::now();
    objects.list(&api, &url, "").await.unwrap_err();
    assert!(objects.error().unwrap().ends_with("429 Too Many Requests: why"));
    objects.list(&api, &url, "9").await.unwrap();
    assert!(begin.elapsed() >= Duration::from_secs(1) && objects.error().is_none());
    let starts = ["resourceVersion=0", "resourceVersion=9&resourceVersionMatch=NotOlderThan", "continue="];
    assert_eq!(server.await.unwrap(), starts.map(|start| format!("/pods?limit=500&{start}")));
}

/// Answers the first request for pod logs with `answer`, which must make the start fail. Returns the client's first bytes.
async fn fail_to_start_pod_logs(scheme: &str, answer: &[u8]) -> Vec<u8> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let api_server = format!("{scheme}://{}", listener.local_addr().unwrap());
    let config = KubernetesDiscoveryConfig { api_server, enable_http2: true, ..Default::default() };
    let server = async move {
        let mut stream = listener.accept().await.unwrap().0;
        let mut request = [0; 4096];
        let length = stream.read(&mut request).await.unwrap();
        stream.write_all(answer).await.unwrap();
        request[..length].to_vec()
    };
    let (request, started) = tokio::join!(server, crate::pod_logs::PodLogs::start(&config));
    assert!(started.is_err());
    request
}

#[tokio::test]
async fn a_source_that_fails_to_start_obeys_retry_after() {
    let begin = Instant::now();
    fail_to_start_pod_logs("http", b"HTTP/1.1 429 Too Many Requests\r\nretry-after: 1\r\n\r\n").await;
    assert!(begin.elapsed() >= Duration::from_secs(1));
}

#[tokio::test]
async fn pod_logs_never_offer_http2() {
    let hello = fail_to_start_pod_logs("https", b"").await;
    // The ALPN extension of a ClientHello: its type, its length, and a list with one protocol.
    let alpn: &[u8] = b"\x00\x10\x00\x0b\x00\x09\x08http/1.1";
    assert!(hello.windows(alpn.len()).any(|bytes| bytes == alpn), "{hello:?}");
}

#[tokio::test]
async fn only_the_status_tells_that_a_list_is_forbidden() {
    let reason = "a webhook returned HTTP status 403 Forbidden";
    for (status, is_forbidden) in [("403 Forbidden", true), ("400 Bad Request", false)] {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let api_server = format!("http://{}", listener.local_addr().unwrap());
        let url = format!("{api_server}/pods");
        let api = Api::new(&KubernetesDiscoveryConfig { api_server, ..Default::default() }).unwrap();
        let answer = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let _ = stream.read(&mut [0; 4096]).await;
            let text = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{reason}", reason.len());
            stream.write_all(text.as_bytes()).await.unwrap();
            stream
        };
        let objects = Objects::default();
        assert!(tokio::join!(objects.list(&api, &url, ""), answer).0.is_err());
        let message = format!("cannot list /pods: server returned HTTP status {status}: {reason}");
        assert_eq!(objects.list_states(), [ListState::Failed { message, is_forbidden }]);
    }
}
