use super::*;
use crate::args::ConnectionOptions;

#[tokio::test]
async fn a_push_that_a_proxy_finds_too_large_is_sent_in_parts() {
    let line = |n: u64| format!("line {:x}", n.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let (sender, mut received) = mpsc::unbounded_channel();
    let proxy = axum::Router::new().fallback(move |body: bytes::Bytes| {
        if body.len() > 500 {
            return std::future::ready((StatusCode::PAYLOAD_TOO_LARGE, "<html>413</html>"));
        }
        sender.send(snap::raw::Decoder::new().decompress_vec(&body).unwrap()).unwrap();
        std::future::ready((StatusCode::OK, ""))
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    tokio::spawn(async { axum::serve(listener, proxy).await });
    let connection = ConnectionOptions {
        addr: Some(addr),
        token: Some("test".to_owned()),
        ..ConnectionOptions::default()
    };
    let client = Arc::new(Client::new(&connection).unwrap());
    let mut chunk = Chunk::new(Labels::from_pairs([("app", "shop")]));
    (1..100).for_each(|n| chunk.add(1, line(n).as_bytes(), None));
    chunk.add(1, (100..200).map(line).collect::<String>().as_bytes(), None);

    let refusal = push(client, vec![chunk], true, true).await.unwrap().refusal.unwrap();
    assert!(refusal.contains("client_max_body_size"), "the last line can never pass: {refusal}");
    let stored: Vec<u8> = std::iter::from_fn(|| received.try_recv().ok()).flatten().collect();
    let stored = String::from_utf8_lossy(&stored);
    let places: Vec<usize> = (1..100).map(|n| stored.find(&line(n)).unwrap()).collect();
    assert!(places.is_sorted());
}
