//! A server that requires certificates and tokens, used from the command line.

use crate::process::free_ports;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

/// Longest wait for a server that starts, and for a revoked token.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A server on one port, with its data in `dir`. It is killed when this is dropped.
struct Server<'a> {
    dir: &'a Path,
    port: u16,
    child: Child,
}

impl Drop for Server<'_> {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

fn trefoil() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trefoil"));
    for variable in ["LOKI_ADDR", "LOKI_ORG_ID", "LOKI_USERNAME", "TREFOIL_TOKEN", "TREFOIL_CONFIG"] {
        command.env_remove(variable);
    }
    command
}

/// Path of a file that `certificates/make.sh` has made.
fn certificate(name: &str) -> String {
    format!("{}/../../tests/certificates/{name}", env!("CARGO_MANIFEST_DIR"))
}

impl<'a> Server<'a> {
    fn start(dir: &'a Path) -> Self {
        let [port] = free_ports();
        let (cert, key, ca) =
            (certificate("server.pem"), certificate("server.key"), certificate("authority.pem"));
        let text = format!(
            "server:\n  http_listen_address: 127.0.0.1\n  http_listen_port: {port}\n  otlp_http_port: 0\n  \
             otlp_grpc_port: 0\n  http_tls_config: {{cert_file: {cert}, key_file: {key}, client_ca_file: {ca}, \
             client_auth_type: RequireAndVerifyClientCert}}\n\
             common: {{path_prefix: {}}}\ntrefoil: {{require_token: true}}\n",
            dir.join("data").display()
        );
        let config = dir.join("trefoil.yaml");
        std::fs::write(&config, text).unwrap();
        let child = trefoil().arg("--config.file").arg(&config).stdout(Stdio::null()).spawn().unwrap();
        Self { dir, port, child }
    }

    /// Runs `trefoil token`.
    fn token(&self, args: &[&str]) -> Output {
        let config = self.dir.join("trefoil.yaml");
        trefoil().arg("token").args(args).arg("--config.file").arg(config).output().unwrap()
    }

    /// A command that uses the server with a certificate.
    fn client(&self, args: &[&str], token: &str) -> Command {
        let mut command = trefoil();
        command.args(args).env("TREFOIL_TOKEN", token);
        command.args(["--addr", &format!("https://127.0.0.1:{}", self.port)]);
        command.args(["--ca-cert", &certificate("authority.pem")]);
        command.args(["--cert", &certificate("client.pem"), "--key", &certificate("client.key")]);
        command
    }

    /// Waits until listing labels succeeds, or fails. Returns what was printed to standard error.
    fn wait_until(&self, token: &str, succeeds: bool) -> String {
        let started = Instant::now();
        loop {
            let done = self.client(&["labels"], token).output().unwrap();
            let err = String::from_utf8(done.stderr).unwrap();
            if done.status.success() == succeeds {
                return err;
            }
            assert!(started.elapsed() < TIMEOUT, "{err}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

#[test]
fn clients_need_a_certificate_and_a_token() {
    let dir = tempfile::tempdir().unwrap();
    let server = Server::start(dir.path());
    let created = server.token(&["create", "--tenant", "shop", "--read", "--write", "--name", "cli"]);
    let token = String::from_utf8(created.stdout).unwrap().trim().to_owned();
    assert!(token.starts_with("trefoil_"), "{}", String::from_utf8_lossy(&created.stderr));
    server.wait_until(&token, true);

    let file = dir.path().join("lines");
    std::fs::write(&file, "one\ntwo\n").unwrap();
    let pushed = server.client(&["push", "-q", "--label", "app=till"], &token).arg(&file).status().unwrap();
    assert!(pushed.success());
    let mut tail = server.client(&["tail", "{app=\"till\"}", "-o", "raw"], &token);
    let mut tail = tail.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!([lines.next(), lines.next()], [Some("one".to_owned()), Some("two".to_owned())]);
    tail.kill().unwrap();
    tail.wait().unwrap();

    let url = format!("https://127.0.0.1:{}", server.port);
    let without =
        trefoil().args(["labels", "--addr", &url, "--token", &token, "--tls-skip-verify"]).output().unwrap();
    assert!(!without.status.success(), "no certificate");
    let err = server.wait_until("trefoil_0", false);
    assert!(err.contains("the token is not known to this server") && err.contains("401"), "{err}");

    let listed = String::from_utf8(server.token(&["list"]).stdout).unwrap();
    assert!(listed.lines().nth(1).unwrap().starts_with("cli   shop    read, write  20"), "{listed}");
    let administrator = server.token(&["create", "--admin", "--name", "ops"]).stdout;
    let administrator = String::from_utf8(administrator).unwrap().trim().to_owned();
    let at_server = |args: &[&str]| {
        let done = server.client(&[&["token"][..], args].concat(), &administrator).output().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).unwrap().trim().to_owned()
    };
    let shared =
        at_server(&["create", "--tenant", "shop", "--read", "--expires", "1d", "--name", "grafana/1"]);
    server.wait_until(&shared, true);
    assert!(at_server(&["list"]).contains("grafana/1"));
    at_server(&["revoke", "grafana/1"]);
    server.wait_until(&shared, false);
    assert!(server.token(&["revoke", "cli"]).status.success());
    assert!(server.wait_until(&token, false).contains("it may have been revoked"));
    assert_eq!(server.token(&["revoke", "cli"]).status.code(), Some(1));
}

#[test]
fn tokens_need_a_tenant_and_a_permission() {
    let dir = tempfile::tempdir().unwrap();
    for (args, is_valid) in [
        (&["--tenant", "shop"][..], false),
        (&["--read"][..], false),
        (&["--tenant", "a/b", "--read"][..], false),
        (&["--admin"][..], true),
        (&["--tenant", "shop", "--write"][..], true),
    ] {
        let done = trefoil().args(["token", "create", "--data"]).arg(dir.path()).args(args).output().unwrap();
        assert_eq!(done.status.success(), is_valid, "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    }
}
