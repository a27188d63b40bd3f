//! Role bindings and restricted service tokens in the real program.

use crate::harness::{Client, Server, program};
use reqwest::Method;
use serde_json::json;
use std::process::Command;

const SETTINGS: &str = "enable_lifecycle: true, sign_in: {proxy: {trusted_networks: 127.0.0.1/32}}, \
                        hidden_fields: {mail: {values: [email]}}, role_bindings: [{role: viewer, groups: [shop], hide: [mail]}]";

/// The standard output of a command that succeeds, or all output of one that fails.
fn run(args: &str) -> Result<String, String> {
    let output = Command::new(program()).args(args.split(' ')).output().unwrap();
    let [out, errors] =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).trim().to_owned());
    if output.status.success() { Ok(out) } else { Err(out + &errors) }
}

#[tokio::test]
async fn restricted_tokens_stay_restricted_after_a_restart() {
    let mut server = Server::with_tokens(SETTINGS, "");
    server.start().await;
    let writer = server.member_of("fake").await;
    for namespace in ["shop", "pay"] {
        assert_eq!(
            writer.push(json!({"namespace": namespace}), &[format!("{namespace} a@example.com")]).await.0,
            204
        );
    }
    let in_file = format!("--config.file {}", server.config().display());
    let at_server = format!("--addr {} --token {}", server.admin().url, server.admin().token);
    let readers: [Client; 2] = [in_file, at_server].map(|place| {
        let create = format!(
            "token create {place} --tenant fake --read --dashboards --selector {{namespace=\"shop\",a=\"\"}}"
        );
        assert!(run(&format!("{create} --hide mails")).unwrap_err().contains("no rule \"mails\""));
        assert!(run(&format!("{create} --push")).unwrap_err().contains("separate token"));
        let mut reader = writer.clone();
        reader.token = run(&format!("{create} --hide mail")).unwrap();
        assert!(run(&format!("token list {place}")).unwrap().contains("namespace=\"shop\""));
        reader
    });
    server.terminate().await;
    server.start().await;
    for reader in readers {
        let lines = reader.lines("{namespace=~\".+\"}").await;
        assert!(
            lines.len() == 1 && lines[0].starts_with("shop") && !lines[0].contains("example"),
            "{lines:?}"
        );
    }
}

#[tokio::test]
async fn changed_bindings_are_checked_and_changed_masks_need_a_restart() {
    let mut server = Server::with_tokens(SETTINGS, "");
    server.start().await;
    assert_eq!(server.admin().send(Method::POST, "/-/reload", String::new()).await.0, 200);
    let file = server.config();
    let text = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(&file, text.replace("[email]", "[email], fields: [user]")).unwrap();
    let (status, error) = server.admin().send(Method::POST, "/-/reload", String::new()).await;
    assert!(status >= 400 && error.contains("trefoil.hidden_fields; restart"), "{status} {error}");
    for (right, wrong) in [("viewer", "reader"), ("hide:", "hides:"), ("email", "postcard")] {
        std::fs::write(&file, text.replace(right, wrong)).unwrap();
        let error = run(&format!("check {}", file.display())).unwrap_err();
        assert!(error.contains(wrong.trim_end_matches(':')), "{error}");
    }
}
