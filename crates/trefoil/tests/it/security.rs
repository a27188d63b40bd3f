//! A server that requires certificates and tokens, used from the command line.

use crate::harness::{Server, trefoil, wait_for};
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Output, Stdio};

/// Path of a file that `certificates/make.sh` has made.
fn certificate(name: &str) -> String {
    format!("{}/../../tests/fixtures/certificates/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Starts a server that requires certificates and tokens, without waiting for it.
fn spawn_server() -> Server {
    let mut server = Server::unconfigured();
    let cert = certificate("server.pem");
    let key = certificate("server.key");
    let ca = certificate("authority.pem");
    server.write_config(&format!(
        "server:\n  http_listen_address: 127.0.0.1\n  http_listen_port: {}\n  otlp_http_port: 0\n  \
         otlp_grpc_port: 0\n  http_tls_config: {{cert_file: {cert}, key_file: {key}, client_ca_file: {ca}, \
         client_auth_type: RequireAndVerifyClientCert}}\n\
         common: {{path_prefix: {}}}\ntrefoil: {{require_token: true}}\n",
        server.http_port,
        server.data().display()
    ));
    server.spawn();
    server
}

/// Runs `trefoil token` with the configuration of `server`.
fn run_token(server: &Server, args: &[&str]) -> Output {
    trefoil(&["token"]).args(args).arg("--config.file").arg(server.config()).output().unwrap()
}

/// A command that uses `server` with a certificate.
fn client(server: &Server, args: &[&str], token: &str) -> Command {
    let mut command = trefoil(args);
    command.env("TREFOIL_TOKEN", token);
    command.args(["--addr", &format!("https://127.0.0.1:{}", server.http_port)]);
    command.args(["--ca-cert", &certificate("authority.pem")]);
    command.args(["--cert", &certificate("client.pem"), "--key", &certificate("client.key")]);
    command
}

/// Waits until listing labels succeeds, or fails. Returns what was printed to standard error.
async fn wait_for_access(server: &Server, token: &str, succeeds: bool) -> String {
    wait_for(if succeeds { "access" } else { "a refusal" }, async || {
        let done = client(server, &["labels"], token).output().unwrap();
        let err = String::from_utf8(done.stderr).unwrap();
        if done.status.success() == succeeds { Ok(err) } else { Err(err) }
    })
    .await
}

#[tokio::test]
async fn clients_need_a_certificate_and_a_token() {
    let server = spawn_server();
    let created = run_token(&server, &["create", "--tenant", "shop", "--read", "--write", "--name", "cli"]);
    let token = String::from_utf8(created.stdout).unwrap().trim().to_owned();
    assert!(token.starts_with("trefoil_"), "{}", String::from_utf8_lossy(&created.stderr));
    wait_for_access(&server, &token, true).await;

    let file = server.dir().join("lines");
    std::fs::write(&file, "one\ntwo\n").unwrap();
    let pushed = client(&server, &["push", "-q", "--label", "app=till"], &token).arg(&file).status().unwrap();
    assert!(pushed.success());
    let mut tail = client(&server, &["tail", "{app=\"till\"}", "-o", "raw"], &token);
    let mut tail = tail.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!([lines.next(), lines.next()], [Some("one".to_owned()), Some("two".to_owned())]);
    tail.kill().unwrap();
    tail.wait().unwrap();

    let url = format!("https://127.0.0.1:{}", server.http_port);
    let without =
        trefoil(&["labels", "--addr", &url, "--token", &token, "--tls-skip-verify"]).output().unwrap();
    assert!(!without.status.success(), "no certificate");
    let err = wait_for_access(&server, "trefoil_0", false).await;
    assert!(err.contains("the token is not known to this server") && err.contains("401"), "{err}");

    let listed = String::from_utf8(run_token(&server, &["list"]).stdout).unwrap();
    assert!(listed.lines().nth(1).unwrap().starts_with("cli   shop    read, write  20"), "{listed}");
    let administrator = run_token(&server, &["create", "--admin", "--name", "ops"]).stdout;
    let administrator = String::from_utf8(administrator).unwrap().trim().to_owned();
    let at_server = |args: &[&str]| {
        let done = client(&server, &[&["token"][..], args].concat(), &administrator).output().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).unwrap().trim().to_owned()
    };
    let shared =
        at_server(&["create", "--tenant", "shop", "--read", "--expires", "1d", "--name", "grafana/1"]);
    wait_for_access(&server, &shared, true).await;
    assert!(at_server(&["list"]).contains("grafana/1"));
    at_server(&["revoke", "grafana/1"]);
    wait_for_access(&server, &shared, false).await;
    assert!(run_token(&server, &["revoke", "cli"]).status.success());
    assert!(wait_for_access(&server, &token, false).await.contains("it may have been revoked"));
    assert_eq!(run_token(&server, &["revoke", "cli"]).status.code(), Some(1));
}

#[test]
fn tokens_need_a_permission_and_among_several_tenants_a_tenant() {
    let dir = tempfile::tempdir().unwrap();
    for (args, is_valid) in [
        (&["--tenant", "shop"][..], false),
        (&["--read"][..], true),
        (&["--tenant", "a/b", "--read"][..], false),
        (&["--admin"][..], true),
        (&["--tenant", "shop", "--write"][..], true),
        (&["--push", "--name", "of-shop"][..], true),
        (&["--tenant", "till", "--write"][..], true),
        (&["--read"][..], false),
    ] {
        let done = trefoil(&["token", "create", "--data"]).arg(dir.path()).args(args).output().unwrap();
        assert_eq!(done.status.success(), is_valid, "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    }
    let listed = trefoil(&["token", "list", "--data"]).arg(dir.path()).output().unwrap().stdout;
    let listed = String::from_utf8(listed).unwrap();
    assert!(listed.lines().any(|line| line.split_whitespace().take(2).eq(["of-shop", "shop"])), "{listed}");
}
