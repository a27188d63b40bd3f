//! Replays the recording of the shop's real programs through an agent into a server. `tests/shop/README.md` describes the shop.

mod ledger;
mod recording;

pub use ledger::{Fact, FactKind};

use super::{Server, TIMEOUT, TestClock, free_ports, http_client, now_ns, wait_for};
use agent::{Agent, AgentOptions};
use base::Clock;
use base::metrics::Registry;
use base::unit::{DAY_NS, Period, SECOND_NS};
use recording::{Action, Step};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/shop");
/// The jobs in the shop's `agent.yaml` that read files.
const FILE_JOBS: [&str; 3] = ["files", "docker", "pods"];
/// Replaces the agent's pauses in real time, which would add up to minutes.
const PAUSE: Period = Period(10_000_000);
/// Time after the last step in which the agent must end its open entries.
const REST_NS: i64 = 15 * SECOND_NS;

/// A server that has all data of the shop, and the truth about that data. The test's clock stands shortly after the recording.
pub struct Shop {
    pub server: Server,
    /// Sorted by time.
    pub ledger: Vec<Fact>,
    _clock: TestClock,
}

/// Where the programs send OTLP.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum OtlpTarget {
    Agent,
    Server,
}

/// A stored log entry.
#[derive(Debug)]
pub struct Entry {
    pub time_ns: i64,
    pub text: String,
    /// The value of `detected_level`.
    pub level: String,
}

impl Shop {
    /// Starts `server` under a [`TestClock`] at the time of the recording, and returns when it has everything.
    pub async fn replay(mut server: Server, otlp_target: OtlpTarget) -> Self {
        let steps = recording::read();
        let clock = TestClock::standing_at(steps[0].time_ns());
        server.start().await;
        let mut host = Host::start(&server, otlp_target).await;
        for moment in recording::moments(&steps) {
            host.advance_to(moment[moment.len() - 1].time_ns(), &clock).await;
            host.play(moment, &server).await;
        }
        host.advance_to(now_ns() + REST_NS, &clock).await;
        let shop = Self { server, ledger: ledger::read(), _clock: clock };
        shop.wait_for_last_calls().await;
        host.agent.stop(TIMEOUT).await;
        shop
    }

    /// The facts of one kind, sorted by time.
    pub fn facts(&self, kind: FactKind) -> impl Iterator<Item = &Fact> + Clone {
        self.ledger.iter().filter(move |fact| fact.kind == kind)
    }

    /// The JSON response to a query about the recording. Its range is wide enough for entries that have got a wrong time.
    pub async fn query(&self, path: &str, params: &[(&str, &str)]) -> Value {
        let range = [("start", now_ns() - 8 * DAY_NS), ("end", now_ns() + DAY_NS)];
        let range = range.map(|(name, time_ns)| (name, time_ns.to_string()));
        self.get(
            path,
            &Vec::from_iter(range.iter().map(|(name, time)| (*name, &**time)).chain(params.iter().copied())),
        )
        .await
    }

    /// The answer to a request with only `params`.
    pub async fn get(&self, path: &str, params: &[(&str, &str)]) -> Value {
        let request = http_client().get(format!("{}{path}", self.server.url())).query(params);
        let answer = request.header("accept", "application/json").send().await.unwrap();
        let status = answer.status();
        let text = answer.text().await.unwrap();
        assert_eq!(status, 200, "{path} {params:?}: {text}");
        serde_json::from_str(&text).unwrap()
    }

    /// The entries that a LogQL query finds, sorted by time.
    pub async fn entries(&self, query: &str) -> Vec<Entry> {
        let answer = self.query("/loki/api/v1/query_range", &[("query", query), ("limit", "5000")]).await;
        let mut entries = Vec::new();
        for stream in answer["data"]["result"].as_array().unwrap() {
            entries.extend(stream["values"].as_array().unwrap().iter().map(|row| Entry {
                time_ns: row[0].as_str().unwrap().parse().unwrap(),
                text: row[1].as_str().unwrap().to_owned(),
                level: stream["stream"]["detected_level"].as_str().unwrap_or_default().to_owned(),
            }));
        }
        entries.sort_by_key(|entry| entry.time_ns);
        entries
    }

    /// The agent does not show that it holds an entry which may go on, and its stop would leave that entry for the next start.
    async fn wait_for_last_calls(&self) {
        for source in self.facts(FactKind::Source) {
            let calls = self.facts(FactKind::Log).filter(|call| call.source == source.source);
            let last = &calls.clone().last().unwrap().text;
            let count = calls.filter(|call| call.text.contains(last)).count();
            wait_for(&format!("the last log call of {}, {last:?}", source.source), async || {
                let entries = self.entries(&source.query).await;
                entries.iter().map(|entry| entry.text.matches(last).count()).sum::<usize>() >= count
            })
            .await;
        }
    }
}

/// The log folder and the agent of the shop's host. The agent runs in this process, because a child process has only the real time.
struct Host {
    agent: Arc<Agent>,
    clock: Clock,
    otlp_url: String,
    logs: PathBuf,
    written_lines: u64,
    /// By job and source. The agent's status drops a source with its file.
    read_lines: BTreeMap<(String, String), u64>,
    _dir: tempfile::TempDir,
}

impl Host {
    async fn start(server: &Server, otlp_target: OtlpTarget) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let [otlp_port] = free_ports();
        let logs = dir.path().join("log");
        let file = dir.path().join("agent.yaml");
        for folder in ["files", "containers", "pods"] {
            fs::create_dir_all(logs.join(folder)).unwrap();
        }
        let text = fs::read_to_string(format!("{FOLDER}/agent.yaml")).unwrap();
        let text = text.replace("${SERVER}", &server.url()).replace("${OTLP_PORT}", &otlp_port.to_string());
        fs::write(&file, text.replace("${LOGS}", logs.to_str().unwrap())).unwrap();
        let source = agent_loader::ConfigSource { config_file: Some(file), ..Default::default() };
        let mut config = agent_loader::load(&source).unwrap().config;
        let polling = &mut config.global.file_watch_config;
        (polling.min_poll_frequency, polling.max_poll_frequency) = (PAUSE, PAUSE);
        config.clients[0].batchwait = PAUSE;

        let clock = Clock::manual(now_ns());
        let options = AgentOptions {
            directory: dir.path().join("data"),
            registry: Registry::default(),
            clock: clock.clone(),
            predicate_compiler: query::logql::run::compile_predicate,
        };
        let agent = Agent::start(config, options).await.unwrap();
        let listens = || std::net::TcpStream::connect(("127.0.0.1", otlp_port)).is_ok();
        wait_in_real_time("the agent listens", listens).await;
        let otlp_url = match otlp_target {
            OtlpTarget::Agent => format!("http://127.0.0.1:{otlp_port}"),
            OtlpTarget::Server => format!("{}/otlp", server.url()),
        };
        Self { agent, clock, otlp_url, logs, written_lines: 0, read_lines: BTreeMap::new(), _dir: dir }
    }

    async fn advance_to(&self, time_ns: i64, server_clock: &TestClock) {
        let by_ns = (time_ns - now_ns()).max(0);
        server_clock.advance(Duration::from_nanos(by_ns as u64)).await;
        self.clock.advance(by_ns);
    }

    /// Returns when the agent has read the new lines and has emptied its disk buffer, so a busy host changes no time.
    async fn play(&mut self, moment: &[Step], server: &Server) {
        for step in moment {
            match &step.action {
                Action::Append { path } => self.append(path, step),
                Action::Rename { path, new_path } => {
                    fs::rename(self.logs.join(path), self.logs.join(new_path)).unwrap();
                }
                Action::Push { path, content_type } => {
                    post(&format!("{}{path}", self.otlp_url), content_type, step).await;
                }
                // The agent scrapes by real time, so these take the Pushgateway's way to the same series.
                Action::Scrape { job, instance } => {
                    let url = format!("{}/metrics/job/{job}/instance/{instance}", server.url());
                    post(&url, "text/plain", step).await;
                }
            }
        }
        wait_in_real_time("the agent reads and sends all lines", || self.has_caught_up()).await;
    }

    fn append(&mut self, path: &str, step: &Step) {
        let whole_path = self.logs.join(path);
        fs::create_dir_all(whole_path.parent().unwrap()).unwrap();
        let mut file = File::options().create(true).append(true).open(whole_path).unwrap();
        file.write_all(&step.body).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_nanos(step.time_ns() as u64)).unwrap();
        self.written_lines += memchr::memchr_iter(b'\n', &step.body).count() as u64;
    }

    fn has_caught_up(&mut self) -> bool {
        let status = self.agent.status();
        for source in status.sources.into_iter().filter(|source| FILE_JOBS.contains(&source.job.as_str())) {
            let read = self.read_lines.entry((source.job, source.name)).or_default();
            *read = source.lines.max(*read);
        }
        self.read_lines.values().sum::<u64>() >= self.written_lines
            && status.clients.iter().all(|client| client.waiting_bytes == 0)
    }
}

async fn post(url: &str, content_type: &str, step: &Step) {
    let request = http_client().post(url).header("content-type", content_type).body(step.body.clone());
    let answer = request.send().await.unwrap();
    assert!(answer.status().is_success(), "{url}: {}", answer.text().await.unwrap());
}

/// Unlike [`wait_for`], this leaves the test's clock where it is.
async fn wait_in_real_time(what: &str, mut is_met: impl FnMut() -> bool) {
    let started = Instant::now();
    while !is_met() {
        assert!(started.elapsed() < TIMEOUT, "timed out after {TIMEOUT:?}: {what}");
        tokio::time::sleep(PAUSE.duration()).await;
    }
}

/// The content of a file of the recording.
fn unpack(name: &str) -> Vec<u8> {
    zstd::decode_all(File::open(format!("{FOLDER}/recording/{name}")).unwrap()).unwrap()
}
