//! `trefoil import --loki` from a generated bucket into real servers.

mod old_bucket;
mod speed;

use crate::harness::{Server, http_client};
use base::unit::{DAY_NS, SECOND_NS};
use futures_util::StreamExt as _;
use importer::loki_files::Encoding;
use old_bucket::OldBucket;
use serde_json::{Value, json};
use std::process::Command;
use std::time::Duration;

/// Returns whether the command succeeded, and all that it printed.
fn run(command: &mut Command) -> (bool, String) {
    let output = command.output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn succeed(command: &mut Command) -> String {
    let (is_success, text) = run(command);
    assert!(is_success, "{text}");
    text
}

async fn streams(server: &Server, query: &str) -> Value {
    let params = [("query", query), ("since", "29d"), ("direction", "forward")];
    server.get("/loki/api/v1/query_range", &params).await["result"].take()
}

fn texts(streams: &Value) -> Vec<&str> {
    let values = streams.as_array().unwrap().iter().flat_map(|stream| stream["values"].as_array().unwrap());
    values.map(|value| value[1].as_str().unwrap()).collect()
}

fn push_of(app: &str, time_ns: i64, text: &str) -> Value {
    json!({"streams": [{"stream": {"app": app}, "values": [[time_ns.to_string(), text]]}]})
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_lines_count_once_and_do_not_disturb_live_ones() {
    let mut server = Server::with_limits(
        "max_global_streams_per_user: 2, increment_duplicate_timestamp: true, retention_period: 25d",
    );
    server.add_config("compactor: {retention_enabled: true}\n");
    server.start().await;
    let now_ns = crate::harness::now_ns();
    let old_ns = now_ns - 20 * DAY_NS;
    let mut bucket = OldBucket::new(Encoding::Gzip);
    bucket.add("fake", &[("app", "shop")], &[(old_ns, "one"), (old_ns, "two")]);
    bucket.add("fake", &[("__stream_shard__", "1"), ("app", "shop")], &[(old_ns, "two")]);
    bucket.add("fake", &[("app", "shop")], &[(now_ns - 1, "only in Loki"), (now_ns, "error in both")]);
    bucket.add("fake", &[("app", "shop")], &[(now_ns - 27 * DAY_NS, "expired")]);
    for pod in ["a", "b", "c"] {
        bucket.add("fake", &[("pod", pod)], &[(old_ns, "pod")]);
    }
    let bucket = bucket.serve(Duration::ZERO).await;
    server.push(&push_of("shop", now_ns, "error in both")).await;
    let plan = succeed(bucket.import(&server).arg("--plan"));
    assert!(plan.contains("in 6 requests") && plan.contains("at once: 1 chunk"), "{plan}");
    assert_eq!(texts(&streams(&server, r#"{app="shop"}"#).await), ["error in both"]);

    let url = format!("ws://127.0.0.1:{}/loki/api/v1/tail?query=%7Bapp%3D%22shop%22%7D", server.http_port);
    let (mut tail, _) = tokio_tungstenite::connect_async(url).await.unwrap();
    let mut tail_until = async |text: &str| {
        let mut seen = String::new();
        while !seen.contains(text) {
            let message = tokio::time::timeout(Duration::from_secs(60), tail.next()).await;
            seen += &message.unwrap().unwrap().unwrap().to_string();
        }
        seen
    };
    tail_until("error in both").await;
    succeed(&mut bucket.import(&server));
    server.push(&push_of("shop", now_ns + 1, "live")).await;
    assert!(!tail_until("live").await.contains("only in Loki"));
    assert!(succeed(&mut bucket.import(&server)).contains("nothing to import"));

    server.kill();
    server.start().await;
    server.push(&push_of("second", now_ns, "within the limit")).await;
    server.flush().await;
    succeed(bucket.import(&server).arg("--again"));
    let shop = streams(&server, r#"{app="shop"}"#).await;
    assert_eq!(shop[0]["stream"], json!({"app": "shop", "service_name": "shop"}));
    let mut lines = texts(&shop);
    lines.sort_unstable();
    assert_eq!(lines, ["error in both", "live", "one", "only in Loki", "two"]);
    assert_eq!(texts(&streams(&server, r#"{pod=~".+"}"#).await).len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_that_were_deleted_on_the_server_return_only_on_request() {
    // The delete request names the lines as the rule stores them.
    let rule = r#"ingest_rules: [{name: users, signal: logs, selector: '{app="shop"}', action: mask, fields: [user]}]"#;
    for (limits, user) in [("", "ann"), (rule, "***")] {
        let mut server = Server::with_limits(limits);
        server.start().await;
        let time_ns = crate::harness::now_ns() - DAY_NS;
        let mut bucket = OldBucket::new(Encoding::Snappy);
        let lines = [(time_ns - DAY_NS, "early erased"), (time_ns, "erased"), (time_ns + 1, "kept")];
        bucket.add("fake", &[("app", "shop"), ("user", "ann")], &lines[..1]);
        bucket.add("fake", &[("app", "shop"), ("user", "ann")], &lines[1..]);
        bucket.add("fake", &[("app", "bank")], &[(time_ns, "not erased")]);
        let bucket = bucket.serve(Duration::ZERO).await;
        let stored = async || {
            let streams = streams(&server, r#"{app=~".+"}"#).await;
            let mut lines = texts(&streams);
            lines.sort_unstable();
            lines.join(", ")
        };
        assert!(!succeed(&mut bucket.import(&server)).contains("--restore-deleted"));
        let query = format!(r#"{{user="{user}"}} |= "erased""#);
        let start = (time_ns / SECOND_NS - 60).to_string();
        let request = http_client().post(format!("{}/loki/api/v1/delete", server.url()));
        assert_eq!(request.query(&[("query", query), ("start", start)]).send().await.unwrap().status(), 204);
        let text = succeed(bucket.import(&server).arg("--again"));
        assert!(
            text.contains("on the server: 1.") && text.contains("left out 1 log line that the server"),
            "{text}"
        );
        assert_eq!(stored().await, "early erased, kept, not erased");
        succeed(bucket.import(&server).args(["--again", "--restore-deleted"]));
        assert_eq!(stored().await, "early erased, erased, kept, not erased");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_lines_fail_the_command_and_arrive_after_the_limit_is_raised() {
    let mut server = Server::with_limits("max_line_size: 10");
    server.start().await;
    let time_ns = crate::harness::now_ns() - DAY_NS;
    let mut bucket = OldBucket::new(Encoding::Snappy);
    bucket.add("a", &[("app", "shop")], &[(time_ns, "short"), (time_ns + 1, "a longer error")]);
    bucket.add("b", &[("app", "shop")], &[(time_ns, "of b")]);
    let bucket = bucket.serve(Duration::ZERO).await;
    let (is_success, text) = run(&mut bucket.import(&server));
    assert!(!is_success && text.contains("would be merged"), "{text}");
    let args = ["--tenant", "a", "--detection", "off"];
    let (is_success, text) = run(bucket.import(&server).args(args));
    assert!(!is_success && text.contains("rejected 1 log line") && text.contains("max entry size"), "{text}");
    server.kill();
    server.flags = vec!["--set=limits_config.max_line_size=100".to_owned()];
    server.start().await;
    succeed(bucket.import(&server).args(args));
    let shop = streams(&server, r#"{app="shop", service_name=""} | detected_level="""#).await;
    assert_eq!(texts(&shop), ["short", "a longer error"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_distributor_passes_imports_on_for_tenants_that_may_backfill() {
    let blocks = tempfile::tempdir().unwrap();
    let node = |name, target| Server::node(name, target, blocks.path(), 0, &["bucket".to_owned()]);
    let mut main = node("main", "all");
    let mut distributor = node("distributor", "distributor");
    main.flags.push("--set=limits_config.max_global_streams_per_user=1".to_owned());
    distributor.flags.push("--set=limits_config.backfill=always".to_owned());
    main.start().await;
    distributor.start().await;
    let time_ns = crate::harness::now_ns() - 60 * SECOND_NS;
    let mut bucket = OldBucket::new(Encoding::Lz4);
    for (tenant, pod) in [("a", "1"), ("a", "2"), ("a", "3"), ("b", "4")] {
        bucket.add(tenant, &[("app", "shop"), ("pod", pod)], &[(time_ns, pod)]);
    }
    let bucket = bucket.serve(Duration::ZERO).await;
    let (is_success, text) = run(&mut bucket.import(&main));
    assert!(!is_success && text.contains("the limit backfill"), "{text}");
    succeed(bucket.import(&distributor).args(["--tenant", "a", "--tenant", "b=c"]));
    assert_eq!(main.lines_of("a").await, ["1", "2", "3"]);
    assert_eq!(main.lines_of("c").await, ["4"]);
}
