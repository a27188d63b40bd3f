//! The members that an installation expects decide its health, its quorum and its retention.

use crate::harness::{Server, http_client, now_ns, run_on, trefoil, wait_for, wait_for_value};
use base::unit::DAY_NS;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

fn node(name: &str, bucket: &Path) -> Server {
    Server::node(name, "all", bucket, 0, &["bucket".to_owned()])
}

async fn status(node: &Server) -> Value {
    node.get_as("a", "/cluster/status").await.unwrap()
}

/// Kills `node`, which is called `name`, as soon as its entry is stored. A start waits only a second for that.
pub async fn kill_member(node: &mut Server, name: &str, bucket: &Path) {
    wait_for("the entry of the node", async || {
        let revisions = std::fs::read_dir(bucket.join("cluster/installation")).unwrap().flatten();
        let mut stored = revisions.filter(|entry| entry.file_name().len() == 20);
        stored.any(|entry| {
            std::fs::read_to_string(entry.path()).is_ok_and(|text| text.contains(&format!("\"{name}\":{{")))
        })
    })
    .await;
    node.kill();
}

/// Waits until the only problems are the `missing` nodes, and the quorum that they may leave.
async fn wait_for_missing(node: &Server, missing: &[&str]) {
    wait_for_value(
        "the missing nodes",
        Vec::from_iter(missing.iter().map(ToString::to_string)),
        async || {
            let status = status(node).await;
            let problems = status["problems"].as_array().unwrap().iter().filter_map(Value::as_str);
            let others = problems.filter(|text| !text.starts_with("too few ingesters"));
            others.map(|text| text.split(" is missing").next().unwrap().to_owned()).collect()
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_survivor_of_a_pair_is_not_healthy_and_acknowledges_only_blocks() {
    let bucket = tempfile::tempdir().unwrap();
    let [mut a, mut b] = ["a", "b"].map(|name| node(name, bucket.path()));
    a.start().await;
    b.start().await;
    for tenant in ["a", "b", "c", "d"] {
        a.push_as(tenant, "first").await;
    }
    kill_member(&mut b, "b", bucket.path()).await;
    wait_for_missing(&a, &["b"]).await;
    a.push_as("a", "paid").await;
    assert_eq!(
        (&status(&a).await["healthy"], a.metric("trefoil_cluster_healthy", "").await),
        (&json!(false), 0.0)
    );
    // Its replacement has an empty disk, and finds no node that remembers the dead one.
    a.kill();
    std::fs::remove_dir_all(a.data()).unwrap();
    a.start().await;
    wait_for_missing(&a, &["b"]).await;
    assert_eq!(a.lines_of("a").await, ["first", "paid"]);
    a.wait_for_ring(&[("a", "ACTIVE"), ("b", "UNHEALTHY")]).await;
    assert_eq!(a.metric("loki_ring_members", r#"name="ingester",state="UNHEALTHY""#).await, 1.0);
    a.push_as("a", "alone").await;
    for (name, error) in [("a", "a is running"), ("typo", "no member is called")] {
        let output = trefoil(&["cluster", "forget", name, "--addr", &a.url()]).output().unwrap();
        assert!(
            !output.status.success() && String::from_utf8_lossy(&output.stderr).contains(error),
            "{output:?}"
        );
    }
    assert!(run_on(&a, &["cluster", "forget", "b"]).contains("forgot b"));
    assert_eq!(status(&a).await["problems"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn pods_that_leave_or_come_back_under_new_names_need_no_command() {
    let bucket = tempfile::tempdir().unwrap();
    let [mut a, mut b, mut c, mut d] = ["a", "b", "c", "d"].map(|name| node(name, bucket.path()));
    for node in [&mut a, &mut b, &mut c] {
        node.start().await;
    }
    c.terminate().await;
    kill_member(&mut b, "b", bucket.path()).await;
    wait_for_missing(&a, &["b"]).await;
    d.start().await;
    wait_for_missing(&a, &[]).await;
    tokio::join!(a.terminate(), d.terminate());
    a.start().await;
    wait_for_missing(&a, &[]).await;
}

fn set_retention(node: &Server, period: &str) {
    node.change_config(|config| {
        config["compactor"] = json!({"retention_enabled": true, "compaction_interval": "1s"});
        config["limits_config"] = json!({"retention_period": period, "reject_old_samples": false});
    });
}

/// The ages of the stored lines, in days.
async fn days(node: &Server) -> Vec<i64> {
    let path = "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&since=20d";
    let answer = wait_for("an answer", async || node.get_as("a", path).await).await;
    let values = answer["data"]["result"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|stream| stream["values"].as_array().unwrap());
    values.map(|value| value[1].as_str().unwrap().parse().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_longest_retention_holds_while_its_node_is_down_and_ends_with_a_rollout() {
    let bucket = tempfile::tempdir().unwrap();
    let [mut long, mut short] = ["long", "short"].map(|name| node(name, bucket.path()));
    set_retention(&long, "12d");
    set_retention(&short, "3d");
    long.start().await;
    short.start().await;
    for day in [1, 5, 6, 14, 15] {
        let body = json!({"streams": [{"stream": {"app": "shop"}, "values": [[(now_ns() - day * DAY_NS).to_string(), day.to_string()]]}]});
        let post = |path: &str| http_client().post(long.url() + path).header("x-scope-orgid", "a");
        assert_eq!(
            post("/loki/api/v1/push")
                .header("content-type", "application/json")
                .body(body.to_string())
                .send()
                .await
                .unwrap()
                .status(),
            204
        );
        assert_eq!(post("/flush").send().await.unwrap().status(), 204);
    }
    // Each node owns one of the two oldest days, so both have applied their retention.
    for node in [&long, &short] {
        wait_for_value("the stored days", vec![1, 5, 6], async || days(node).await).await;
    }
    let notes = status(&long).await["notes"].to_string();
    assert!(notes.contains("retention_period is 12d on long, but 3d on short"), "{notes}");
    long.kill();
    short.kill();
    short.start().await;
    tokio::time::sleep(Duration::from_secs(4)).await;
    assert_eq!(days(&short).await, [1, 5, 6]);
    set_retention(&long, "3d");
    long.start().await;
    wait_for_value("the stored days", vec![1], async || days(&short).await).await;
    assert!(!status(&short).await["notes"].to_string().contains("retention"));
}
