//! Backups as operators make them: with one command, or with one setting.

use crate::harness::{Client, Random, Server, now_ns, run, trefoil, wait_for, wait_for_text};
use crate::idle_cost::object_store::ObjectStore;
use backup::{Destination, StateSummary, list_states};
use reqwest::Method;
use serde_json::json;
use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

const TENANT: &str = "fake";
const URL: &str = "s3://backups/nightly";
const MISSED: &str = "a scheduled backup is missing";

fn command(server: &Server, args: &[&str]) -> Command {
    let mut command = trefoil(args);
    command.arg("--config.file").arg(server.config()).env("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9");
    command
}

/// A server that keeps its data in `store`, if there is one, and has these keys of `trefoil.backup` for a bucket of `backups`.
fn server_with(store: Option<&ObjectStore>, backups: &ObjectStore, mut keys: serde_json::Value) -> Server {
    let storage = store.map(|store| format!("storage: {{s3: {}}}", store.settings("data")));
    let server = Server::new(&storage.unwrap_or_default());
    (keys["destination"], keys["s3"]) = (json!(URL), backups.settings(""));
    server.add_config(&format!("trefoil: {}\n", json!({"backup": keys})));
    server
}

async fn states(server: &Server) -> Vec<StateSummary> {
    let source = server::ConfigSource { config_file: Some(server.config()), ..Default::default() };
    list_states(&Destination::open(URL, &source.load().unwrap().config).unwrap(), None)
        .await
        .unwrap_or_default()
}

/// Waits for a state that is complete up to `time_ns`.
async fn wait_for_backup(server: &Server, time_ns: i64) {
    let is_complete = |state: &StateSummary| state.complete_until_ns > Some(time_ns);
    wait_for("a complete backup", async || states(server).await.iter().any(is_complete)).await;
}

async fn status(server: &Server) -> String {
    server.get_as(TENANT, "/cluster/status").await.unwrap().to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scheduled_backup_has_each_line_that_was_acknowledged_before_its_time() {
    let store = ObjectStore::start().await;
    let backups = ObjectStore::start().await;
    let mut random = Random(7);
    let mut server = server_with(Some(&store), &backups, json!({"interval": "1s", "keep": 0}));
    server.start().await;
    let mut acknowledged = Vec::new();
    for round in 0..8 {
        // Puts whose answers are lost begin the outages, so that runs end in each of their steps.
        let (bucket, part) =
            [(&backups, ".block"), (&store, ".block"), (&backups, "record"), (&backups, "/locks/")]
                [round % 4];
        bucket.fail_after_put(part);
        for _ in 0..20 + random.below(20) {
            let line = format!("line {}", acknowledged.len());
            server.push_as(TENANT, &line).await;
            acknowledged.push((now_ns(), line));
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let is_killed = round % 3 != 1;
        if is_killed {
            server.kill();
        }
        bucket.end_failures();
        if is_killed {
            server.start().await;
        }
        // On a busy machine, no run would end between two outages.
        if round % 2 == 1 {
            wait_for_backup(&server, now_ns()).await;
        }
    }
    server.kill();

    let complete: Vec<_> =
        states(&server).await.iter().filter_map(|state| Some((state.id, state.complete_until_ns?))).collect();
    assert!(complete.len() >= 4, "{complete:?}");
    for (id, until_ns) in complete.iter().rev().step_by(complete.len().div_ceil(6)) {
        let mut copy = server_with(None, &backups, json!({}));
        run(&mut command(&copy, &["restore", "--state", &id.to_string()]));
        copy.start().await;
        let lines = copy.lines_of(TENANT).await;
        let distinct = BTreeSet::from_iter(&lines);
        let missing = Vec::from_iter(
            acknowledged.iter().filter(|(at_ns, line)| at_ns < until_ns && !distinct.contains(line)),
        );
        assert!(missing.is_empty() && distinct.len() == lines.len(), "the state {id} lacks {missing:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missed_backup_is_reported_until_one_succeeds_and_old_ones_are_pruned() {
    let backups = ObjectStore::start().await;
    backups.set_refusal(Some(403));
    let mut server = server_with(None, &backups, json!({"interval": "1s", "keep": 2}));
    for _ in ["the first start", "a restart"] {
        server.start().await;
        wait_for_text(MISSED, async || status(&server).await).await;
        server.kill();
    }
    server.start().await;
    backups.set_refusal(None);
    server.push_as(TENANT, "a line").await;
    let ids = async || Vec::from_iter(states(&server).await.iter().map(|state| state.id));
    wait_for("two states remain", async || matches!(ids().await[..], [first, _] if first > 1)).await;
    assert!(!status(&server).await.contains(MISSED));
    assert!(server.metric("trefoil_backup_complete_timestamp_seconds", "").await > 1e9);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_replacement_alerts_and_continues_the_backups() {
    let backups = ObjectStore::start().await;
    let [mut old, mut new] = [(); 2].map(|()| server_with(None, &backups, json!({"interval": "1s"})));
    old.start().await;
    old.push_as(TENANT, "a line").await;
    wait_for_backup(&old, now_ns()).await;
    old.terminate().await;
    backups.delete_objects("/locks/");
    let before = states(&old).await;

    run(&mut command(&new, &["restore"]));
    new.start().await;
    wait_for_text("the backups of another installation", async || new.log_tail()).await;
    assert!(status(&new).await.contains("is a restored copy"));
    let manual = command(&new, &["backup"]).output().unwrap();
    let refusal = String::from_utf8(manual.stderr).unwrap();
    assert!(refusal.contains("the backups of another installation"), "{refusal}");
    assert_eq!(states(&new).await, before);

    run(&mut command(&new, &["restore", "--replace"]));
    wait_for_backup(&new, now_ns()).await;
    wait_for("alerting is on", async || !status(&new).await.contains("is a restored copy")).await;
    assert_eq!(new.lines_of(TENANT).await, ["a line"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_command_flushes_and_one_brings_data_tokens_and_alerting_to_a_new_host() {
    let mut old = Server::with_tokens("", "");
    let mut new = Server::with_tokens("", "");
    let create = |name| {
        run(&mut command(
            &old,
            &["token", "create", "--tenant", TENANT, "--read", "--write", "--admin", "--name", name],
        ))
        .out
    };
    let [owner, leaver] = ["owner", "leaver"].map(|name| create(name).trim().to_owned());
    old.start().await;
    let client = Client::new(old.url(), owner.clone());
    assert_eq!(client.push(json!({"app": "shop"}), &["not flushed".to_owned()]).await.0, 204);
    let folder = old.dir().join("backup");
    let folder = folder.to_str().unwrap();

    let not_flushed = command(&old, &["backup", folder, "--token", "trefoil_0"]).output().unwrap();
    let error = String::from_utf8(not_flushed.stderr).unwrap();
    assert!(!not_flushed.status.success() && error.contains("the server was not flushed"), "{error}");
    assert_eq!(client.send(Method::DELETE, "/trefoil/api/v1/tokens/leaver", String::new()).await.0, 204);
    let flushed = run(&mut command(&old, &["backup", folder, "--keep", "1"])).out;
    assert!(flushed.contains("complete up to") && flushed.contains("removed 1 state"), "{flushed}");

    let restored = run(&mut command(&new, &["restore", folder, "--replace"])).out;
    assert!(restored.contains(r#"added the token "owner""#), "{restored}");
    new.start().await;
    let client = Client::new(new.url(), owner.clone());
    assert_eq!(client.lines(r#"{app="shop"}"#).await, ["not flushed"]);
    assert!(
        !client.send(Method::GET, "/cluster/status", String::new()).await.1.contains("nobody is notified")
    );
    let status = ["cluster", "status", "--allow-warnings", "--addr", &new.url(), "--token", &owner];
    run(&mut trefoil(&status));
    assert_eq!(
        Client::new(new.url(), leaver).send(Method::GET, "/loki/api/v1/labels", String::new()).await.0,
        401
    );

    for server in [&old, &new] {
        run(&mut command(server, &["token", "revoke", "owner"]));
        let again = run(&mut command(server, &["restore", folder, "--replace"])).out;
        assert!(again.contains(r#"skipped the token "owner""#), "{again}");
        assert!(!run(&mut command(server, &["token", "list"])).out.contains("owner"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_flush_of_another_server_does_not_make_a_backup_complete() {
    let mut server = Server::with_defaults();
    let mut other = Server::with_defaults();
    tokio::join!(server.start(), other.start());
    server.push_as(TENANT, "flushed").await;
    server.flush().await;
    server.push_as(TENANT, "not flushed").await;
    let folder = server.dir().join("backup");
    let back_up = |args: &[&str]| run(command(&server, &["backup"]).arg(&folder).args(args));
    assert!(back_up(&["--addr", &other.url()]).err.contains("another installation"));
    assert!(back_up(&["--list"]).out.contains("may lack unflushed data"));
    server.kill();
    assert!(!run(command(&server, &["backup"]).arg(&folder)).out.contains("complete"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_that_has_lost_its_backups_gets_none_until_the_operator_begins_anew() {
    let mut server = Server::with_defaults();
    let folder = server.dir().join("backup");
    let volume = server.dir().join("volume");
    server.add_config(&format!("trefoil: {}\n", json!({"backup": {"destination": folder}})));
    server.start().await;
    wait_for_text("made a backup", async || server.log_tail()).await;
    server.kill();
    std::fs::rename(&folder, volume).unwrap();
    server.start().await;
    wait_for_text("mount its volume", async || server.log_tail()).await;
    assert!(status(&server).await.contains(MISSED) && !folder.exists());
    let refused = command(&server, &["backup"]).output().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("mount its volume") && !folder.exists());
    run(&mut command(&server, &["backup", "--new"]));
    wait_for("the end of the warning", async || !status(&server).await.contains(MISSED)).await;
}
