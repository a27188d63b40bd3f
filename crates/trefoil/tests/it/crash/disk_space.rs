//! A server on a small disk: it warns ahead, and gets out of a disk that is full to the last byte.

use super::server::Tmpfs;
use crate::harness::{HOUR, MINUTE, Server, TestClock, http_client, now_ns};
use base::unit::DAY_NS;
use serde_json::{Value, json};
use std::fmt::Write as _;

const RUNNING_OUT: &str = "TrefoilDiskRunningOut";

fn server_on(disk: &Tmpfs) -> Server {
    let server = Server::unconfigured();
    let config = json!({
        "server": {
            "http_listen_address": "127.0.0.1", "http_listen_port": server.http_port,
            "grpc_listen_port": 0, "otlp_http_port": 0, "otlp_grpc_port": 0,
        },
        "common": {"path_prefix": disk.path().join("data")},
        "limits_config": {"reject_old_samples": false},
        // The audit log would add a new line to each block of old ones.
        "trefoil": {"audit_tenant": ""},
    });
    server.write_config(&config.to_string());
    server
}

/// Pushes 20 lines with 80 kB of random bytes in all, and returns the status.
async fn push(server: &Server, app: &str, ts_ns: i64) -> u16 {
    let mut random = super::Random(ts_ns.unsigned_abs() | 1);
    let mut text = || {
        (0..500).fold(String::new(), |mut text, _| {
            write!(text, "{:016x}", random.below(u64::MAX)).unwrap();
            text
        })
    };
    let values: Vec<Value> = (0..20).map(|line| json!([(ts_ns + line).to_string(), text()])).collect();
    let request = http_client().post(format!("{}/loki/api/v1/push", server.url()));
    let body = json!({"streams": [{"stream": {"app": app}, "values": values}]}).to_string();
    let answer = request.header("content-type", "application/json").body(body).send().await.unwrap();
    answer.status().as_u16()
}

async fn get(server: &Server, path: &str) -> Value {
    let answer = http_client().get(format!("{}{path}", server.url())).send().await.unwrap();
    serde_json::from_str(&answer.text().await.unwrap()).unwrap()
}

async fn alerts(server: &Server) -> Vec<String> {
    let alerts = get(server, "/alertmanager/api/v2/alerts").await;
    let name = |alert: &Value| alert["labels"]["alertname"].as_str().unwrap().to_owned();
    let mut names: Vec<String> = alerts.as_array().unwrap().iter().map(name).collect();
    // Data on a tmpfs raises an alert of its own.
    names.retain(|name| name != "TrefoilNeedsAttention");
    names.sort();
    names
}

async fn lines(server: &Server, app: &str) -> String {
    let query = format!("sum(count_over_time({{app=\"{app}\"}}[29d]))");
    let data = server.get("/loki/api/v1/query", &[("query", &query)]).await;
    data["result"][0]["value"][1].as_str().unwrap_or("0").to_owned()
}

async fn hours_left(server: &Server) -> Option<i64> {
    Some(get(server, "/cluster/disks").await["disks"][0]["full_in_seconds"].as_i64()? / 3600)
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_server_warns_days_ahead_also_after_a_restart_until_retention_suffices() {
    let clock = TestClock::start();
    let disk = Tmpfs::mount(12).expect("mounting a small disk needs root");
    let mut server = server_on(&disk);
    // With the default limit, the disk would never be full.
    server.change_config(|config| config["compactor"] = json!({"retention_enabled": false}));
    server.start().await;
    for hour in 0..8 {
        if hour < 4 {
            assert_eq!((alerts(&server).await, hours_left(&server).await), (vec![], None));
        }
        for _ in 0..2 {
            assert_eq!(push(&server, "shop", now_ns()).await, 204);
            server.flush().await;
            clock.advance_in_steps(HOUR / 2, HOUR / 2).await;
        }
    }
    for _ in 0..2 {
        clock.advance(MINUTE / 2).await;
        // A day brings 4 MB of blocks and at most as much of key indexes, and 8 to 12 MB are free.
        let hours = hours_left(&server).await.unwrap();
        assert!((24..72).contains(&hours), "{hours} hours");
        assert_eq!(alerts(&server).await, [RUNNING_OUT]);
        server.terminate().await;
        server.start().await;
    }
    server.terminate().await;
    let compactor = json!({"retention_enabled": true, "logs_retention_size": "5MB"});
    server.change_config(|config| config["compactor"] = compactor);
    server.start().await;
    clock.advance_in_steps(5 * MINUTE, MINUTE).await;
    assert_eq!((alerts(&server).await, hours_left(&server).await), (vec![], None));
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_server_warns_of_its_data_on_a_tmpfs() {
    let disk = Tmpfs::mount(64).expect("mounting a small disk needs root");
    let mut server = server_on(&disk);
    server.start().await;
    let status = get(&server, "/cluster/status").await;
    assert!(status["warnings"].to_string().contains("data is stored on a tmpfs"), "{status}");
}

/// Fills the disk of a server that has old blocks and a long log, and restarts it without retention and then with `setting` of `section`.
async fn recover_from_a_full_disk(section: &str, setting: &str, value: &str) {
    let clock = TestClock::start();
    let disk = Tmpfs::mount(8).expect("mounting a small disk needs root");
    let mut server = server_on(&disk);
    server.start().await;
    for number in 0..20 {
        assert_eq!(push(&server, "old", now_ns() - 20 * DAY_NS + number * DAY_NS / 2).await, 204);
        server.flush().await;
    }
    for number in 0..3 {
        assert_eq!(push(&server, "new", now_ns() - DAY_NS / 2 + number * 100).await, 204);
    }
    server.terminate().await;
    server.change_config(|config| config["trefoil"]["flush_bytes"] = json!("100KB"));
    disk.fill(&disk.path().join("ballast"));

    server.start().await;
    clock.advance(MINUTE / 2).await;
    assert_eq!([lines(&server, "old").await, lines(&server, "new").await], ["400", "60"]);
    assert_eq!(push(&server, "new", now_ns()).await, 503);
    assert_eq!(alerts(&server).await, ["TrefoilDiskFull", RUNNING_OUT]);
    server.terminate().await;

    disk.fill(&disk.path().join("more-ballast"));
    server.change_config(|config| {
        config["compactor"] = json!({"retention_enabled": true});
        config[section][setting] = json!(value);
    });
    server.start().await;
    clock.advance(2 * MINUTE).await;
    assert_eq!(push(&server, "later", now_ns()).await, 204);
    assert_eq!(lines(&server, "new").await, "60");
    assert_ne!(lines(&server, "old").await, "400");
    assert_eq!(get(&server, "/cluster/status").await["problems"], json!([]));
}

#[tokio::test]
#[ignore = "needs root"]
async fn retention_by_age_frees_a_full_disk() {
    recover_from_a_full_disk("limits_config", "retention_period", "7d").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn retention_by_free_space_frees_a_full_disk() {
    recover_from_a_full_disk("compactor", "retention_free_space", "1MB").await;
}
