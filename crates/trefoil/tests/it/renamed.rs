//! Settings and parameters that were renamed. The old name is an error that gives the new one.

use crate::harness::{Server, http_client, run, trefoil};
use crate::shop_incident::send;
use incident_file::IncidentFile;
use reqwest::Method;
use serde_json::json;
use std::process::Command;

/// Standard error of a command that must fail.
fn error_of(command: &mut Command) -> String {
    let done = command.output().unwrap();
    assert!(!done.status.success(), "{command:?}");
    String::from_utf8(done.stderr).unwrap()
}

#[test]
fn an_old_key_in_a_file_fails_with_its_new_name() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    let server = ["--verify-config"];
    let prometheus = ["--verify-config", "-config.from=prometheus"];
    let agent = ["agent", "--verify-config"];
    for (args, text, new_name) in [
        (&server[..], "trefoil: {boards_directory: a}", "`trefoil.dashboards_directory`"),
        (&server[..], "reports: {boards: [{board: a}]}", "`reports.dashboards`"),
        (&server[..], "reports: {dashboards: [{board: a}]}", "`dashboard`"),
        (&prometheus[..], "{scrape_configs: [], reports: {boards: [{board: a}]}}", "`reports.dashboards`"),
        (&agent[..], "outbox: {directory: a}", "`disk_buffer`"),
    ] {
        std::fs::write(&file, text).unwrap();
        let error = error_of(trefoil(args).arg("--config.file").arg(&file));
        assert!(error.contains(new_name), "{text}: {error}");
    }
}

#[test]
fn an_old_key_in_a_flag_fails_with_its_new_name() {
    for flag in ["--set=outbox.directory=/queue", "-outbox.directory=/queue"] {
        let error = error_of(&mut trefoil(&["agent", "--verify-config", flag]));
        assert!(error.contains("`disk_buffer`"), "{flag}: {error}");
    }
    for flag in ["--set=trefoil.boards_directory=/files", "-trefoil.boards-directory=/files"] {
        let error = error_of(&mut trefoil(&["--verify-config", flag]));
        assert!(error.contains("`trefoil.dashboards_directory`"), "{flag}: {error}");
    }
}

#[test]
fn flags_set_the_new_keys() {
    let args = ["agent", "--verify-config", "--print-config-stderr", "-disk-buffer.directory=/queue"];
    let printed = run(&mut trefoil(&args)).err;
    assert!(printed.contains("disk_buffer:\n  directory: /queue"), "{printed}");
    let args = ["--verify-config", "--print-config-stderr", "-trefoil.dashboards-directory=/files"];
    let printed = run(&mut trefoil(&args)).err;
    assert!(printed.contains("dashboards_directory: /files"), "{printed}");
}

#[test]
fn the_permission_for_dashboards_keeps_its_stored_name() {
    let dir = tempfile::tempdir().unwrap();
    let token = |args: &[&str]| run(trefoil(&["token"]).args(args).arg("--data").arg(dir.path())).out;
    token(&["create", "--tenant", "fake", "--name", "a", "--dashboards"]);
    let list = token(&["list"]);
    assert!(list.contains("dashboards"), "{list}");
    let stored = std::fs::read_to_string(dir.path().join("tokens.json")).unwrap();
    assert!(stored.contains("\"boards\""), "{stored}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_parameter_does_not_put_more_dashboards_into_an_incident_file() {
    let mut server = Server::new("");
    server.start().await;
    for name in ["a", "b", "c"] {
        let url = format!("{}/trefoil/api/v1/documents/dashboard/{name}", server.url());
        assert_eq!(send(Method::PUT, &url, "", &json!({"title": name})).await.0, 204);
    }
    let get = async |params: &str| {
        http_client().get(format!("{}/trefoil/api/v1/incident?{params}", server.url())).send().await.unwrap()
    };
    for (params, dashboards) in
        [("dashboard=a", 1), ("dashboard=a&dashboard=b", 2), ("dashboard=a&no_dashboards=true", 0)]
    {
        let file = IncidentFile::decode(&get(params).await.bytes().await.unwrap()).unwrap();
        assert_eq!(file.manifest.dashboards, dashboards, "{params}");
    }
    for (params, advice) in [("board=a", "write dashboard"), ("no_boards=true", "write no_dashboards")] {
        let response = get(params).await;
        assert_eq!(response.status(), 400, "{params}");
        assert!(response.text().await.unwrap().contains(advice), "{params}");
    }
}
