//! `cargo x canary [MINUTES]`: runs `trefoil canary` against a server that flushes, merges blocks and is killed
//! far more often than in production. Fails when acknowledged lines are missing, duplicated or out of order.

use crate::command::{self, Server};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

const PORT: u16 = 13_177;
/// Time between two kills.
const KILL_INTERVAL: Duration = Duration::from_secs(60);
/// Time between two requests to merge blocks.
const MERGE_INTERVAL: Duration = Duration::from_secs(25);

/// Runs the canary. The first of `args` is the number of minutes, by default ten.
pub fn run(args: &[String]) -> Result<(), String> {
    let minutes = args.first().map_or("10", String::as_str);
    let binary = match std::env::var_os("TREFOIL_BINARY") {
        Some(binary) => PathBuf::from(binary),
        None => command::build_debug()?,
    };
    let data = std::env::temp_dir().join(format!("trefoil-canary-{}", std::process::id()));
    std::fs::create_dir_all(&data).map_err(|e| format!("{}: {e}", data.display()))?;
    let result = run_canary(&binary, &data, minutes);
    println!("blocks at the end: {}", count_blocks(&data.join("bucket/fake")));
    let removed = std::fs::remove_dir_all(&data).map_err(|e| format!("{}: {e}", data.display()));
    result.and(removed)
}

/// Runs the canary and disturbs the server until it ends.
fn run_canary(binary: &Path, data: &Path, minutes: &str) -> Result<(), String> {
    let config = data.join("trefoil.yaml");
    let text = format!(
        "server: {{http_listen_address: 127.0.0.1, http_listen_port: {PORT}, otlp_http_port: 0, otlp_grpc_port: 0}}\n\
         common: {{path_prefix: {}}}\n\
         ingester: {{max_chunk_age: 20s, chunk_idle_period: 20s}}\n\
         compactor: {{compaction_interval: 15s, retention_delete_delay: 30s}}\n",
        data.display()
    );
    std::fs::write(&config, text).map_err(|e| format!("{}: {e}", config.display()))?;
    let log = data.join("server.log");
    let mut server = start_server(binary, &config, &log)?;
    let mut canary = Command::new(binary)
        .args(["canary", "--for", &format!("{minutes}m"), "--interval", "20ms"])
        .args(["--addr", &format!("http://127.0.0.1:{PORT}")])
        .spawn()
        .map_err(|e| format!("{}: {e}", binary.display()))?;
    let mut started = Instant::now();
    let mut merged = Instant::now();
    let mut kills = 0u64;
    let status = loop {
        if let Some(status) = canary.try_wait().map_err(|e| e.to_string())? {
            break status;
        }
        if merged.elapsed() > MERGE_INTERVAL {
            merged = Instant::now();
            post("/compact");
        }
        if started.elapsed() > KILL_INTERVAL {
            // Kills at varying times within a flush or merge.
            post(if kills.is_multiple_of(2) { "/compact" } else { "/flush" });
            sleep(Duration::from_millis(kills * 37 % 150));
            drop(server);
            kills += 1;
            server = start_server(binary, &config, &log)?;
            started = Instant::now();
        }
        sleep(Duration::from_millis(200));
    };
    drop(server);
    let text = std::fs::read_to_string(&log).unwrap_or_default();
    let merges = text.lines().filter(|line| line.contains("compacted blocks")).count();
    let errors: Vec<&str> = text.lines().filter(|line| line.contains("level=error")).collect();
    println!("{kills} kills, {merges} merges, {} errors in the log", errors.len());
    errors.iter().take(10).for_each(|line| println!("{line}"));
    if status.success() && errors.is_empty() { Ok(()) } else { Err(format!("the canary failed: {status}")) }
}

fn start_server(binary: &Path, config: &Path, log: &Path) -> Result<Server, String> {
    let message = |e: std::io::Error| format!("{}: {e}", log.display());
    let log = std::fs::OpenOptions::new().create(true).append(true).open(log).map_err(message)?;
    let stdout = log.try_clone().map_err(message)?;
    Server::start(Command::new(binary).arg("run").arg("--config.file").arg(config).stdout(stdout).stderr(log))
}

/// Sends a POST request without waiting for the operation to finish.
fn post(path: &str) {
    let Ok(mut stream) = TcpStream::connect(("127.0.0.1", PORT)) else { return };
    let _ = stream.set_read_timeout(Some(Duration::from_millis(20)));
    let _ = write!(stream, "POST {path} HTTP/1.1\r\nHost: canary\r\nContent-Length: 0\r\n\r\n");
    let _ = stream.read(&mut [0; 64]);
}

/// Number of blocks below a directory.
fn count_blocks(directory: &Path) -> usize {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let count = |entry: std::fs::DirEntry| match entry.path() {
        path if path.is_dir() => count_blocks(&path),
        path => usize::from(path.extension().is_some_and(|extension| extension == "block")),
    };
    entries.map(count).sum()
}
