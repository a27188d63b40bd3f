//! A node that is worse off than its peers leaves its work to them, and takes it back afterwards.

use crate::alerts::webhook;
use crate::harness::{MINUTE, Server, TestClock, free_ports, http_client, now_ns, wait_for};
use base::unit::{MINUTE_NS, SECOND_NS};
use serde_json::json;
use std::path::Path;
use std::time::Duration;

/// Enough for each node to own a group and an Alertmanager.
const TENANTS: usize = 9;
const STEP: Duration = Duration::from_secs(2);

/// Gives each tenant an alert that fires as long as its ruler's clock is within five minutes of the present.
fn write_alerting(directory: &Path, webhook_url: &str) {
    let expr = format!("abs(vector(time()) - {}) < 300", now_ns() / SECOND_NS + 120);
    let file = json!({"groups": [{"name": "g", "interval": "10s", "rules": [{"alert": "A", "expr": expr}]}]});
    for tenant in (0..TENANTS).map(|number| directory.join(format!("rules/t{number}"))) {
        std::fs::create_dir_all(&tenant).unwrap();
        std::fs::write(tenant.join("rules.yaml"), file.to_string()).unwrap();
    }
    let routes = json!({
        "route": {"receiver": "r", "group_wait": "1s", "group_interval": "5s"},
        "receivers": [{"name": "r", "webhook_configs": [{"url": webhook_url}]}],
    });
    std::fs::write(directory.join("routes.yaml"), routes.to_string()).unwrap();
}

async fn readiness(node: &Server) -> String {
    http_client().get(format!("{}/ready", node.url())).send().await.unwrap().text().await.unwrap()
}

#[tokio::test]
async fn steps_of_one_clock_neither_resolve_nor_repeat_alerts() {
    let clock = TestClock::start();
    let directory = tempfile::tempdir().unwrap();
    let ports = free_ports::<3>();
    let directory = directory.path();
    let (webhook_url, mut notifications) = webhook().await;
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Server::node(name, "all", &directory.join("bucket"), port, &join);
        node.change_config(|config| {
            config["ruler_storage"] = json!({"local": {"directory": directory.join("rules")}});
            config["alertmanager"] = json!({"fallback_config_file": directory.join("routes.yaml")});
        });
        node
    };
    write_alerting(directory, &webhook_url);
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    for node in [&mut a, &mut b, &mut c] {
        node.start().await;
    }
    clock.advance_in_steps(MINUTE / 2, STEP).await;
    wait_for("all alerts", async || (notifications.len() >= TENANTS).then_some(())).await;
    while notifications.try_recv().is_ok() {}

    for (step_ns, direction) in [(10 * MINUTE_NS, "ahead of"), (-10 * MINUTE_NS, "behind")] {
        c.step_clock(step_ns);
        let text = readiness(&c).await;
        assert!(text.contains("unfit: its clock is") && text.contains(direction), "{text}");
        clock.advance_in_steps(MINUTE / 2, STEP).await;
        assert_eq!(c.metric("trefoil_node_unfit", "clock").await, 1.0);
        assert_eq!(a.get_as("a", "/cluster/status").await.unwrap()["healthy"], false);
        for tenant in (0..TENANTS).map(|number| format!("t{number}")) {
            for (path, list) in
                [("/alertmanager/api/v2/alerts", ""), ("/prometheus/api/v1/alerts", "/data/alerts")]
            {
                let answer = c.get_as(&tenant, path).await.unwrap();
                assert_eq!(answer.pointer(list).unwrap().as_array().unwrap().len(), 1, "{tenant}: {answer}");
            }
        }

        c.step_clock(-step_ns);
        clock.advance_in_steps(MINUTE / 2, STEP).await;
        assert_eq!(readiness(&c).await, "ready\n");
        assert_eq!(a.get_as("a", "/cluster/status").await.unwrap()["problems"], json!([]));
        assert_eq!(notifications.try_recv().ok(), None, "{direction}");
    }
}
