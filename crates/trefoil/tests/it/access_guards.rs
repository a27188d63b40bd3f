//! Revoked tokens end open connections, and the audit log is complete and cannot be forged.

use crate::harness::{Client, Server, TestClock, now_ns, wait_for};
use base::unit::MINUTE_NS;
use futures_util::StreamExt as _;
use reqwest::Method;
use serde_json::json;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;

const AUDIT: &str = r#"{job="trefoil/audit"}"#;

/// Time within which a token that has ended is rejected everywhere.
const END_TIME: Duration = Duration::from_secs(10);

async fn start(sections: &str) -> Server {
    let mut server = Server::with_tokens("", sections);
    server.start().await;
    server
}

async fn revoke(server: &Server, name: &str) {
    let path = format!("/trefoil/api/v1/tokens/{name}");
    assert_eq!(server.admin().send(Method::DELETE, &path, String::new()).await.0, 204);
}

/// Opens a tail. The future gives the reason with which the server closes it.
async fn tail(client: &Client) -> impl Future<Output = String> + use<> {
    let url = format!("{}/loki/api/v1/tail?query=%7Bapp%3D%22till%22%7D", client.url.replace("http", "ws"));
    let mut request = url.into_client_request().unwrap();
    request.headers_mut().insert("authorization", format!("Bearer {}", client.token).parse().unwrap());
    let (mut socket, _) = tokio_tungstenite::connect_async(request).await.unwrap();
    async move {
        loop {
            if let Message::Close(frame) = socket.next().await.unwrap().unwrap() {
                return frame.unwrap().reason.to_string();
            }
        }
    }
}

#[tokio::test]
async fn a_tail_ends_with_its_token_and_no_other() {
    let _clock = TestClock::start();
    let mut server = start("").await;
    let expires = model::time::rfc3339(now_ns() + 5 * MINUTE_NS);
    let guest = json!({"name": "guest", "tenants": ["shop"], "permissions": ["read"], "expires": expires});
    let guest = tail(&server.token(guest).await).await;
    let leaver = tail(&server.member_of("shop").await).await;
    let stayer = tail(&server.member_of("till").await).await;
    revoke(&server, "shop").await;
    server.step_clock(5 * MINUTE_NS);
    tokio::select! {
        (revoked, expired) = async { (leaver.await, guest.await) } => {
            assert!(revoked.contains("revoked") && expired.contains("has expired"), "{revoked}; {expired}");
        }
        reason = stayer => panic!("a valid token lost its tail: {reason}"),
        () = tokio::time::sleep(END_TIME) => panic!("a tail outlives its token"),
    }
}

#[tokio::test]
async fn a_download_and_an_upload_end_with_their_token() {
    let server = start("limits_config: {ingestion_rate_mb: 100, ingestion_burst_size_mb: 100, per_stream_rate_limit_burst: 100MB}").await;
    let shop = server.member_of("shop").await;
    // More than the buffers of both sockets hold.
    for _ in 0..12 {
        assert_eq!(shop.push(json!({"app": "till"}), &vec!["x".repeat(100_000); 30]).await.0, 204);
    }
    let path = "/loki/api/v1/query_range?limit=1000&query=%7Bapp%3D%22till%22%7D";
    let download =
        shop.request(Method::GET, path).header("accept-encoding", "identity").send().await.unwrap();
    assert!(download.content_length().unwrap() > 30_000_000);
    let mut upload = TcpStream::connect(("127.0.0.1", server.http_port)).await.unwrap();
    let head = format!(
        "POST /mcp HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {}\r\nContent-Length: 100\r\n\r\n{{",
        shop.token
    );
    upload.write_all(head.as_bytes()).await.unwrap();
    // Gives the server the time to accept that request.
    assert_eq!(shop.lines(r#"{app="none"}"#).await.len(), 0);
    revoke(&server, "shop").await;
    assert!(download.bytes().await.is_err(), "the rest of the answer is not sent");
    let mut status = [0; 12];
    let read = tokio::io::AsyncReadExt::read_exact(&mut upload, &mut status);
    tokio::time::timeout(END_TIME, read).await.unwrap().unwrap();
    assert_eq!(&status, b"HTTP/1.1 401");
}

#[tokio::test]
async fn the_audit_log_has_every_change() {
    let server = start("").await;
    let auditor = server.member_of("fake").await;
    let shop = server.member_of("shop").await;
    let backup =
        server.token(json!({"name": "backup", "tenants": ["shop"], "permissions": ["admin", "write"]})).await;
    for (client, name, method, path) in [
        (server.admin(), "operator", Method::GET, "/flush"),
        (&shop, "shop", Method::POST, "/flush/tenant"),
        (&backup, "backup", Method::POST, "/api/v1/admin/tsdb/snapshot"),
    ] {
        let (status, text) = client.send(method.clone(), path, String::new()).await;
        assert!(status < 300, "{path}: {text}");
        let entry = format!(r#"{AUDIT} |= `"by":"{name}"` |= `"request":"{method} {path}"`"#);
        assert_eq!(auditor.lines(&entry).await.len(), 1, "{path}");
    }
    let views = async || {
        let list = shop.send(Method::GET, "/trefoil/api/v1/documents/view", String::new()).await.1;
        list.matches(r#""name""#).count()
    };
    // Clients that hang up at different moments of their change.
    for index in 0..=40 {
        let mut client = TcpStream::connect(("127.0.0.1", server.http_port)).await.unwrap();
        let request = format!(
            "PUT /trefoil/api/v1/documents/view/v{index} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {}\r\n\
             Content-Length: 2\r\n\r\n{{}}",
            shop.token
        );
        client.write_all(request.as_bytes()).await.unwrap();
        std::thread::sleep(Duration::from_micros(index * 250));
        if index == 40 {
            // A server that has stalled begins no change for the clients that are gone, so the last one stays.
            wait_for("a view", async || views().await > 0).await;
        }
    }
    wait_for("as many entries as views", async || {
        let counts = (views().await, auditor.lines(&format!(r#"{AUDIT} |= "/view/""#)).await.len());
        if counts.0 > 0 && counts.0 == counts.1 { Ok(()) } else { Err(format!("{counts:?}")) }
    })
    .await;
}

#[tokio::test]
async fn a_token_of_the_audit_tenant_cannot_forge_block_or_delete_entries() {
    let sections =
        "limits_config: {max_global_streams_per_user: 5}\ncompactor: {delete_request_cancel_period: 0s}";
    let mut server = start(sections).await;
    let team = server.member_of("fake").await;
    for labels in [json!({"job": "trefoil/audit"}), json!({"job": "trefoil/audit", "__pattern__": "x"})] {
        let (status, text) = team.push(labels, &["forged".to_owned()]).await;
        assert!(status == 400 && text.contains("reserved"), "{status} {text}");
    }
    // After a flush and a restart the stream of the audit log is not active, and the team uses up the limit on streams.
    server.admin().send(Method::POST, "/flush", String::new()).await;
    server.terminate().await;
    server.start().await;
    let mut statuses = Vec::new();
    for index in 0..20 {
        let labels = json!({"job": "shop", "service_name": format!("s{index}")});
        statuses.push(team.push(labels, &["line".to_owned()]).await.0);
    }
    assert_eq!((statuses[0], statuses[19]), (204, 429));
    let delete = |query: &str| format!("/loki/api/v1/delete?start=1000000000&query={query}");
    let (status, text) =
        team.send(Method::POST, &delete("%7Bjob%3D%22trefoil/audit%22%7D"), String::new()).await;
    assert!(status == 400 && text.contains("audit log"), "{status} {text}");
    let everything =
        format!("/trefoil/api/v1/deletes?start=1000000000&end={}&logs=%7Bjob%3D~%22.%2B%22%7D", now_ns());
    let (status, text) = team.send(Method::POST, &everything, String::new()).await;
    assert_eq!(status, 202, "{text}");
    assert_eq!(team.lines(r#"{job="shop"}"#).await.len(), 0);
    let entries = team.lines(AUDIT).await;
    let has = |text: &str| entries.iter().any(|entry| entry.contains(text));
    assert!(has("created the token") && has(r#""kind":"deletes""#) && !has("forged"), "{entries:?}");
}
