//! Default limits that follow the memory. `trefoil.head_memory` stands in for that of the machine.

use crate::harness::{Server, http_client, now_ns};
use serde_json::{Value, json};

#[tokio::test]
async fn a_server_with_more_memory_accepts_more_streams() {
    let time = now_ns().to_string();
    let stream =
        |pod: u32| json!({"stream": {"app": "shop", "pod": pod.to_string()}, "values": [[time, "x"]]});
    let push = json!({"streams": (0..6100).map(stream).collect::<Value>()}).to_string();
    for (head_memory, streams_max, status) in [("32MB", 5000, 429), ("1GB", 100_000, 204)] {
        let mut server = Server::with_defaults();
        server.add_config(&format!("trefoil: {{head_memory: {head_memory}}}\n"));
        server.start().await;
        let shown = format!("max_global_streams_per_user: {streams_max}");
        assert!(server.log_tail().contains(&format!("{shown},")), "{}", server.log_tail());
        let limits = http_client().get(format!("{}/config/tenant/v1/limits", server.url())).send().await;
        assert!(limits.unwrap().text().await.unwrap().contains(&format!("{shown}\n")));
        let request = http_client().post(format!("{}/loki/api/v1/push", server.url()));
        let response = request.header("Content-Type", "application/json").body(push.clone()).send().await;
        assert_eq!(response.unwrap().status(), status, "{head_memory}");
    }
}
