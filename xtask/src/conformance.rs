//! `cargo x conformance`: sends recorded requests to a new server and compares its responses with those of
//! Loki. The recordings are not part of the project: `TREFOIL_LOKI_ANSWERS` names their folder.
//! With `--cluster`, five processes with separate roles answer.

use crate::command::{self, Server};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// Roles of the processes of a cluster. The last one gets the requests, and passes all of them on.
const ROLES: &[&str] = &["ingester", "distributor", "read", "backend", "gateway"];
/// Longest wait until a process is ready.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Compares all responses. `args` are passed to the comparison program, such as `--filter '^logql[.]json'
/// --show 20 --require 90`, except for `--cluster`.
pub fn run(args: &[String]) -> Result<(), String> {
    let is_cluster = args.iter().any(|arg| arg == "--cluster");
    let args = args.iter().filter(|arg| *arg != "--cluster");
    let recordings = testkit::Corpus::LokiAnswers.folder()?;
    let program = match std::env::var_os("TREFOIL_BINARY") {
        Some(program) => program.into(),
        None => command::build_release()?,
    };
    let data = std::env::temp_dir().join(format!("trefoil-conformance-{}", std::process::id()));
    std::fs::create_dir_all(&data).map_err(|e| format!("cannot create {}: {e}", data.display()))?;
    let roles = if is_cluster { ROLES } else { &["all"] };
    let mut servers = Vec::new();
    let mut port = 0;
    for role in roles {
        [port] = testkit::free_ports().map_err(|error| format!("no free port: {error}"))?;
        let mut server = server(&program, &recordings, &data, port);
        server.arg(format!("-target={role}"));
        if is_cluster {
            join(&mut server, role, &data);
        }
        servers.push(start(&mut server, port)?);
    }
    let compared = testkit::python()
        .arg(recordings.join("diff.py"))
        .args(["--corpus", "visible.jsonl", "--golden", "golden", "--push"])
        .args(["--b", &format!("http://127.0.0.1:{port}")])
        .args(args)
        .current_dir(&recordings)
        .status();
    let keep_data = std::env::var_os("TREFOIL_KEEP").is_some();
    if !keep_data && let Err(error) = std::fs::remove_dir_all(&data) {
        eprintln!("cannot remove {}: {error}", data.display());
    }
    match compared {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the comparison failed: {status}")),
        Err(error) => Err(format!("Python cannot be started: {error}")),
    }
}

/// Command that runs a server with the configuration of the recorded Loki.
fn server(program: &Path, recordings: &Path, data: &Path, port: u16) -> Command {
    let mut server = Command::new(program);
    server
        .arg(format!("-config.file={}", recordings.join("loki-reference.yaml").display()))
        .args(["-config.expand-env=true", "-server.otlp-http-port=0", "-server.otlp-grpc-port=0"])
        // Loki's default, which its errors quote.
        .arg("-store.max-query-length=721h")
        .env("CONF_HTTP_PORT", port.to_string())
        .env("CONF_GRPC_PORT", "0")
        .env("CONF_DATA_DIR", data)
        .env("CONF_OVERRIDES", recordings.join("loki-reference-overrides.yaml"))
        .stdout(Stdio::null());
    server
}

/// Makes a server a member of the cluster whose blocks are below `data`.
fn join(server: &mut Command, name: &str, data: &Path) {
    let settings = [
        format!("common.storage.filesystem.chunks_directory={}", data.join("chunks").display()),
        format!("common.storage.filesystem.rules_directory={}", data.join("rules").display()),
        format!("common.ring.instance_id={name}"),
        "memberlist.bind_port=0".to_owned(),
        "memberlist.join_members=bucket".to_owned(),
    ];
    server.args(settings.iter().flat_map(|setting| ["--set", setting]));
    server.env("CONF_DATA_DIR", data.join(name));
}

fn start(server: &mut Command, port: u16) -> Result<Server, String> {
    let server = Server::start(server)?;
    let started = Instant::now();
    while started.elapsed() < START_TIMEOUT {
        if is_ready(port).unwrap_or(false) {
            return Ok(server);
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    Err(format!("the server on port {port} was not ready within {START_TIMEOUT:?}"))
}

fn is_ready(port: u16) -> std::io::Result<bool> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(START_TIMEOUT))?;
    stream.write_all(b"GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer.starts_with("HTTP/1.1 200"))
}
