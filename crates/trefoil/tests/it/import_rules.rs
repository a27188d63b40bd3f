//! Imports the rule groups, Alertmanager configurations and silences in the buckets of Loki and Mimir.

use crate::harness::{Server, http_client, trefoil};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE;
use serde_json::Value;
use std::fs;
use std::path::Path;
use wire::protobuf::{put_bytes, put_message, put_varint};

const NAMESPACE: &str = "shop/ü ?";
const RULE_PATH: &str = "shop%2F%C3%BC%20%3F/errors";
const CONFIG: &str = "route: {receiver: team}\nreceivers: [{name: team}]\n";

fn write(bucket: &Path, name: &str, bytes: &[u8]) {
    fs::create_dir_all(bucket.join(name).parent().unwrap()).unwrap();
    fs::write(bucket.join(name), bytes).unwrap();
}

fn put_pair(out: &mut Vec<u8>, number: u32, name: &str, value: &[u8]) {
    put_message(out, number, |pair| {
        put_bytes(pair, 1, name.as_bytes());
        put_bytes(pair, 2, value);
    });
}

fn write_group(bucket: &Path, tenant: &str, expr: &str) {
    let mut group = Vec::new();
    put_bytes(&mut group, 1, b"errors");
    put_bytes(&mut group, 2, NAMESPACE.as_bytes());
    put_message(&mut group, 3, |interval| put_varint(interval, 1, 30));
    put_message(&mut group, 4, |rule| {
        put_bytes(rule, 1, expr.as_bytes());
        put_bytes(rule, 3, b"Errors");
        put_message(rule, 4, |hold| put_varint(hold, 1, 300));
        put_pair(rule, 5, "severity", b"1");
        put_pair(rule, 6, "summary", b"{{ $value }}\nerrors");
    });
    write(
        bucket,
        &format!("rules/{tenant}/{}/{}", URL_SAFE.encode(NAMESPACE), URL_SAFE.encode("errors")),
        &group,
    );
}

fn write_alertmanager(bucket: &Path, tenant: &str) {
    let mut config = Vec::new();
    let mut state = Vec::new();
    put_bytes(&mut config, 2, CONFIG.as_bytes());
    put_pair(&mut config, 3, "a.tmpl", b"{{ define \"a\" }}a{{ end }}");
    write(bucket, &format!("alerts/{tenant}"), &config);
    let silences = include_bytes!("../../../app/importer/src/objects/silences.bin");
    put_message(&mut state, 1, |parts| put_pair(parts, 1, &format!("sil:{tenant}"), silences));
    write(bucket, &format!("alertmanager/{tenant}/fullstate"), &state);
}

/// Whether the command has succeeded, and its messages.
fn import(server: &Server, args: &[&str]) -> (bool, String) {
    let mut command = trefoil(&["import", "--addr", &server.url()]);
    command.args(args);
    let output = command.env("XDG_STATE_HOME", server.dir()).current_dir(server.dir()).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

async fn read(server: &Server, tenant: &str, path: &str) -> String {
    let request = http_client().get(format!("{}{path}", server.url())).header("accept", "application/yaml");
    request.header("x-scope-orgid", tenant).send().await.unwrap().text().await.unwrap()
}

async fn server() -> Server {
    let mut server = Server::with_limits("backfill: always");
    server.add_config("auth_enabled: true\nalertmanager: {enable_api: true}\n");
    server.start().await;
    server
}

#[tokio::test(flavor = "multi_thread")]
async fn the_objects_of_mimir_arrive_once_and_replace_nothing() {
    let server = server().await;
    let bucket = server.dir().join("mimir");
    let group = format!("/prometheus/config/v1/rules/{RULE_PATH}");
    write_group(&bucket, "a", "errors > 1");
    write_group(&bucket, "b", "errors > 2");
    write_alertmanager(&bucket, "a");
    write(&bucket, "alerts/b", b"\x0a\x01b");
    write(server.dir(), "mimir.yaml", b"common: {storage: {backend: filesystem, filesystem: {dir: mimir}}}");
    let (is_ok, text) = import(&server, &["--mimir", "mimir.yaml", "--plan"]);
    assert!(is_ok && text.matches("To import").count() == 4, "{text}");
    let (is_ok, text) = import(&server, &["--mimir", "mimir.yaml"]);
    assert!(is_ok && text.starts_with("imported the silence") && text.lines().count() == 4, "{text}");
    let found = rules::file::parse_group(&read(&server, "a", &group).await).unwrap();
    let expected = r#"{name: errors, interval: 30s, rules: [{alert: Errors, expr: errors > 1, for: 5m, labels: {severity: "1"},
        annotations: {summary: "{{ $value }}\nerrors"}}]}"#;
    assert_eq!(found, rules::file::parse_group(expected).unwrap());
    assert!(read(&server, "b", &group).await.contains("errors > 2"));
    assert!(read(&server, "a", "/api/v1/alerts").await.contains("a.tmpl"));
    assert_eq!(import(&server, &["--mimir", "mimir"]), (true, String::new()));

    let silences =
        async || -> Value { serde_json::from_str(&read(&server, "a", "/api/v2/silences").await).unwrap() };
    let silence = silences().await[0].take();
    assert_eq!((&silence["status"]["state"], &silence["createdBy"]), (&"active".into(), &"anna".into()));
    let url = format!("{}/api/v2/silence/{}", server.url(), silence["id"].as_str().unwrap());
    assert_eq!(http_client().delete(url).header("x-scope-orgid", "a").send().await.unwrap().status(), 200);
    write_group(&bucket, "a", "errors > 3");
    write(&bucket, "alerts/c", b"\xff");
    let (is_ok, text) = import(&server, &["--mimir", "mimir"]);
    assert!(
        !is_ok && text.contains("cannot read alerts/c") && text.matches("keeps its own").count() == 2,
        "{text}"
    );
    assert!(read(&server, "a", &group).await.contains("errors > 1"));
    assert_eq!(silences().await.as_array().unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_follow_the_data_into_its_tenant() {
    let server = server().await;
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../app/importer/golden");
    let archive = fs::File::open(golden.join("loki_files/loki3-tsdb.tar.gz")).unwrap();
    tar::Archive::new(flate2::read::GzDecoder::new(archive)).unpack(server.dir().join("loki")).unwrap();
    write_group(&server.dir().join("loki/bucket"), "29", r#"count_over_time({app="shop"}[5m]) > 1"#);
    let args = ["--loki", "loki/bucket", "--tenant", "29=web"];
    let group = format!("/loki/api/v1/rules/{RULE_PATH}");
    for (more, has_rule) in [(&["--rules", "skip"][..], false), (&[], true)] {
        let (is_ok, text) = import(&server, &[&args[..], more].concat());
        assert!(is_ok, "{text}");
        assert_eq!(read(&server, "web", &group).await.contains("count_over_time"), has_rule);
    }

    let bucket = server.dir().join("mimir");
    let block = "01MA9HADNZEQH1MSQ81SNX4611";
    for name in ["meta.json", "index", "chunks/000001"] {
        let bytes = fs::read(golden.join("metric_files/prometheus").join(block).join(name)).unwrap();
        write(&bucket, &format!("blocks/a/{block}/{name}"), &bytes);
    }
    write_group(&bucket, "a", "errors > 1");
    write_group(&bucket, "b", "errors > 2");
    let (is_ok, text) = import(&server, &["mimir/blocks/a", "--org-id", "web"]);
    assert!(is_ok && text.matches("imported the rule group").count() == 1, "{text}");
    assert!(
        read(&server, "web", &format!("/prometheus/config/v1/rules/{RULE_PATH}"))
            .await
            .contains("errors > 1")
    );
}
