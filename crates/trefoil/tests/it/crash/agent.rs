//! An agent follows a log that is rotated in every way, while it and the server are killed and the server hangs. Each line must
//! arrive once, and in order.

use super::server::{DataLocation, single_server};
use super::{Random, rounds, seed};
use crate::harness::{Agent, Server};
use crate::traffic::QueryTarget;
use rustix::process::Signal;
use serde_json::json;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Rotated files that are kept, which is more than the test makes. An agent that is away finds its lines there.
const ROTATED_MAX: usize = 500;
/// Longest time without a further line. A busy host needs long for all of them.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(120);
/// Lines in an answer of the server.
const PAGE: usize = 5000;
/// Lines that are written at once, at most, also in a run with very many.
const BURST: u64 = 40;
const LONG_BURST: u64 = 1500;
/// Lines that the writer is ahead of the server, at most.
const LEAD_MAX: u64 = 5_000_000;
/// Wrong lines that are described.
const WRONG_MAX: usize = 10;

/// Configures an agent that follows `a.log` in `logs`.
fn following_agent(dir: &Path, server: &str, logs: &Path) -> Agent {
    Agent::new(&json!({
        "server": {"disable": true, "log_level": "debug"},
        "disk_buffer": {"directory": dir.join("outbox")},
        "clients": [{
            "url": server, "timeout": "2s", "batchwait": "50ms",
            "backoff_config": {"min_period": "20ms", "max_period": "200ms"},
        }],
        "target_config": {"sync_period": "100ms"},
        "global": {"file_watch_config": {"min_poll_frequency": "20ms", "max_poll_frequency": "50ms"}},
        "scrape_configs": [{
            "job_name": "test",
            "static_configs": [{"labels": {"job": "test", "__path__": logs.join("a.log")}}],
        }],
    }))
}

/// Writes numbered lines and rotates their file.
struct Writer {
    progress: Arc<Progress>,
    thread: JoinHandle<()>,
}

/// Progress of the writer and the reader, which they tell each other.
#[derive(Default)]
struct Progress {
    is_stopped: AtomicBool,
    written: AtomicU64,
    /// The writer waits for the server when it is far ahead: otherwise rotated files are removed before they are read.
    arrived: AtomicU64,
}

impl Writer {
    fn start(folder: &Path, random: Random) -> Self {
        let folder = folder.to_owned();
        let progress = Arc::new(Progress::default());
        let shared = progress.clone();
        Self { progress, thread: std::thread::spawn(move || write(&folder, random, &shared)) }
    }

    fn written(&self) -> u64 {
        self.progress.written.load(Ordering::Relaxed)
    }

    /// Ends writing and returns the number of lines.
    fn stop(self) -> u64 {
        self.progress.is_stopped.store(true, Ordering::Relaxed);
        self.thread.join().unwrap();
        self.progress.written.load(Ordering::Relaxed)
    }
}

fn write(folder: &Path, mut random: Random, progress: &Progress) {
    let path = folder.join("a.log");
    let open = || File::options().create(true).append(true).open(&path).unwrap();
    let lines = |file: &mut File, count: u64| {
        let number = progress.written.load(Ordering::Relaxed);
        let text: String = (number..number + count).map(|n| format!("line {n} of the test\n")).collect();
        // Sometimes a line is written in two parts.
        let (first, second) = text.split_at(text.len() / 2);
        file.write_all(first.as_bytes()).unwrap();
        file.write_all(second.as_bytes()).unwrap();
        progress.written.fetch_add(count, Ordering::Relaxed);
    };
    let mut file = open();
    let burst = if lines_min() > 0 { LONG_BURST } else { BURST };
    while !progress.is_stopped.load(Ordering::Relaxed) {
        lines(&mut file, 1 + random.below(burst));
        std::thread::sleep(Duration::from_millis(random.below(10)));
        let lead = progress.written.load(Ordering::Relaxed) - progress.arrived.load(Ordering::Relaxed);
        if lead > LEAD_MAX {
            std::thread::sleep(Duration::from_millis(100));
            continue;
        }
        match random.below(200) {
            // Renamed. The writer goes on for a moment before it opens the new file.
            0 => {
                if !run_logrotate(folder, "nocreate") {
                    shift(folder);
                    fs::rename(&path, folder.join("a.log.1")).unwrap();
                }
                lines(&mut file, 3);
                std::thread::sleep(Duration::from_millis(random.below(50)));
                lines(&mut file, 3);
                file = open();
            }
            // Copied and cut.
            1 => copy_and_cut(folder, &file),
            // The last rotated file is compressed, which logrotate does by itself.
            2 if logrotate().is_none() => compress(&folder.join("a.log.1")),
            _ => {}
        }
    }
}

fn copy_and_cut(folder: &Path, log: &File) {
    if !run_logrotate(folder, "copytruncate") {
        shift(folder);
        fs::copy(folder.join("a.log"), folder.join("a.log.1")).unwrap();
        log.set_len(0).unwrap();
    }
}

/// The program that `TREFOIL_TEST_LOGROTATE` names. Without it, the test rotates the log itself in the same way.
fn logrotate() -> Option<OsString> {
    std::env::var_os("TREFOIL_TEST_LOGROTATE")
}

/// Rotates the log by logrotate. Returns `false` without that program.
fn run_logrotate(folder: &Path, mode: &str) -> bool {
    let Some(program) = logrotate() else { return false };
    let log = folder.join("a.log");
    let dir = folder.parent().unwrap();
    let settings = format!("rotate {ROTATED_MAX}\nmissingok\ncompress\ndelaycompress\n{mode}");
    let config = dir.join("logrotate.conf");
    fs::write(&config, format!("{} {{\n{settings}\n}}\n", log.display())).unwrap();
    let state = dir.join("logrotate.state");
    let done = Command::new(program).args(["--force", "--state"]).args([state, config]).output().unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    true
}

/// Makes room for `a.log.1`, as logrotate does.
fn shift(folder: &Path) {
    for number in (1..=ROTATED_MAX).rev() {
        for extension in ["", ".gz"] {
            let path = folder.join(format!("a.log.{number}{extension}"));
            let next = folder.join(format!("a.log.{}{extension}", number + 1));
            if path.exists() {
                fs::rename(path, next).unwrap();
            }
        }
    }
}

fn compress(path: &Path) {
    let Ok(text) = fs::read(path) else { return };
    let modified = fs::metadata(path).unwrap().modified().unwrap();
    let packed = File::create(path.with_extension("1.gz")).unwrap();
    let mut encoder = flate2::write::GzEncoder::new(packed, flate2::Compression::fast());
    encoder.write_all(&text).unwrap();
    encoder.finish().unwrap().set_modified(modified).unwrap();
    fs::remove_file(path).unwrap();
}

/// Reads the stored lines in the order of their times, and compares them with the written ones.
struct Arrivals {
    next_ns: i64,
    /// Number of the first line that is still to come.
    expected: u64,
    /// The first lines that came in another place.
    wrong: Vec<String>,
    wrong_count: u64,
}

impl Arrivals {
    fn since(begin_ns: i64) -> Self {
        Self { next_ns: begin_ns, expected: 0, wrong: Vec::new(), wrong_count: 0 }
    }

    /// Reads all lines that have come since the last call. Later ones are left for the next: a fast writer would never let this end.
    async fn read(&mut self, server: &Server) {
        let end_ns = crate::harness::now_ns();
        loop {
            let params = [
                ("query", "{job=\"test\"}".to_owned()),
                ("start", self.next_ns.to_string()),
                ("end", end_ns.to_string()),
                ("limit", PAGE.to_string()),
                ("direction", "forward".to_owned()),
            ];
            let answer = QueryTarget::get(server, "/loki/api/v1/query_range", &params).await.unwrap();
            let streams = answer["data"]["result"].as_array().unwrap();
            let values = streams.iter().flat_map(|stream| stream["values"].as_array().unwrap());
            let mut page: Vec<(i64, u64)> = values
                .map(|value| {
                    let number = value[1].as_str().unwrap().split(' ').nth(1).unwrap();
                    (value[0].as_str().unwrap().parse().unwrap(), number.parse().unwrap())
                })
                .collect();
            page.sort_unstable();
            let Some((last_ns, _)) = page.last() else { return };
            self.next_ns = last_ns + 1;
            page.into_iter().for_each(|(ts_ns, number)| self.add(ts_ns, number));
        }
    }

    fn add(&mut self, ts_ns: i64, number: u64) {
        if number != self.expected {
            self.wrong_count += 1;
            if self.wrong.len() < WRONG_MAX {
                self.wrong.push(format!("line {number} at {ts_ns} instead of line {}", self.expected));
            }
        }
        // A repeated line is no reason to wait for those behind it again.
        self.expected = self.expected.max(number + 1);
    }
}

/// Number of lines that the test writes at least; 0 means as many as there are until the last fault.
fn lines_min() -> u64 {
    std::env::var("TREFOIL_CRASH_LINES").ok().and_then(|text| text.parse().ok()).unwrap_or(0)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_arrives_once_and_in_order() {
    let seed = seed();
    let mut random = Random(seed | 1);
    let begin_ns = crate::harness::now_ns();
    let dir = tempfile::tempdir().unwrap();
    let logs = dir.path().join("logs");
    fs::create_dir(&logs).unwrap();
    let mut server = single_server("", DataLocation::Temporary);
    server.start().await;
    let mut agent = following_agent(dir.path(), &server.url(), &logs);
    agent.spawn();
    let begin = Instant::now();
    let writer = Writer::start(&logs, Random(seed.rotate_left(7) | 1));
    let mut arrivals = Arrivals::since(begin_ns);
    // Until its first search the agent does not know since when it is wanted.
    while arrivals.expected == 0 {
        assert!(begin.elapsed() < ARRIVAL_TIMEOUT, "no line arrives");
        tokio::time::sleep(Duration::from_millis(50)).await;
        arrivals.read(&server).await;
    }
    let mut round = 0;
    while round < rounds(8) || writer.written() < lines_min() {
        round += 1;
        tokio::time::sleep(Duration::from_millis(100 + random.below(900))).await;
        let pause = Duration::from_millis(random.below(700));
        match random.below(4) {
            0 | 1 => {
                agent.kill();
                tokio::time::sleep(pause).await;
                agent.spawn();
            }
            2 => {
                server.kill();
                tokio::time::sleep(pause).await;
                server.start().await;
            }
            _ => {
                server.signal(Signal::STOP);
                tokio::time::sleep(pause * 3).await;
                server.signal(Signal::CONT);
            }
        }
        if round % 20 == 0 {
            arrivals.read(&server).await;
            writer.progress.arrived.store(arrivals.expected, Ordering::Relaxed);
            eprintln!(
                "round {round}: {} lines written, {} arrived, {} in a wrong place {:?}",
                writer.written(),
                arrivals.expected,
                arrivals.wrong_count,
                arrivals.wrong,
            );
        }
    }
    let count = writer.stop();
    let mut last_arrival = Instant::now();
    while arrivals.expected < count && last_arrival.elapsed() < ARRIVAL_TIMEOUT {
        tokio::time::sleep(Duration::from_millis(200)).await;
        let before = arrivals.expected;
        arrivals.read(&server).await;
        if arrivals.expected > before {
            last_arrival = Instant::now();
        }
    }
    // Once more from the start: lines can have come behind the reader.
    let mut all = Arrivals::since(begin_ns);
    all.read(&server).await;
    assert!(
        all.expected == count && all.wrong_count == 0,
        "{} of {count} lines, {} in a wrong place: {:#?}",
        all.expected,
        all.wrong_count,
        all.wrong
    );
    eprintln!("{count} lines arrived once and in order, through {round} faults");
}
