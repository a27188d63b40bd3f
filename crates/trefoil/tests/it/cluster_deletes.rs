//! Deletion of lines in a cluster while a node is down.

use crate::deletes::holds;
use crate::harness::{Server, free_ports, http_client, wait_for};
use serde_json::json;

const SECRET: &str = "user-7f3a";

#[tokio::test(flavor = "multi_thread")]
async fn deleted_lines_leave_the_log_of_a_node_that_was_down() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| {
        config["compactor"] = json!({
            "delete_request_cancel_period": "0s", "compaction_interval": "1s", "retention_delete_delay": "0s",
        });
        });
        node
    };
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    a.push_as("t", &format!("login of {SECRET}")).await;
    a.push_as("t", "login of another").await;
    let data = |node: &Server| node.dir().join("data");
    let keeper = [&a, &b, &c].into_iter().position(|node| holds(&data(node), SECRET)).unwrap();
    let (down, up) = match keeper {
        0 => (&mut a, [&b, &c]),
        1 => (&mut b, [&a, &c]),
        _ => (&mut c, [&a, &b]),
    };
    down.kill();

    let request = http_client().post(format!("{}/loki/api/v1/delete", up[0].url()));
    let query = format!("{{app=\"shop\"}} |= \"{SECRET}\"");
    let start = (crate::harness::now_ns() / 1_000_000_000 - 3600).to_string();
    let request = request.header("x-scope-orgid", "t").query(&[("query", &query), ("start", &start)]);
    assert_eq!(request.send().await.unwrap().status(), 204);
    assert_eq!(up[0].lines_of("t").await, ["login of another"]);
    // The lines are only in the copies of other nodes, which send hashes for a count unless they are asked for more.
    let count = up[0]
        .get_as("t", "/loki/api/v1/query?query=sum(count_over_time(%7Bapp=%22shop%22%7D[1h]))")
        .await
        .unwrap();
    assert_eq!(count["data"]["result"][0]["value"][1], "1");
    wait_for("the request on other nodes", async || {
        (up[1].lines_of("t").await == ["login of another"]).then_some(())
    })
    .await;
    assert!(holds(&data(&*down), SECRET));

    down.start().await;
    down.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    assert_eq!(down.lines_of("t").await, ["login of another"]);
    let requests = wait_for("the end of the deletion", async || {
        let requests = up[0].get_as("t", "/loki/api/v1/delete").await.ok()?;
        (requests[0]["status"] == "processed").then_some(requests)
    })
    .await;
    assert_eq!(requests[0]["deleted_lines"], 1, "{requests}");
    wait_for("the end of the bytes", async || {
        let directories = [data(up[0]), data(up[1]), data(&*down), bucket.path().to_owned()];
        (!directories.iter().any(|directory| holds(directory, SECRET))).then_some(())
    })
    .await;
    assert_eq!(up[0].lines_of("t").await, ["login of another"]);
}
