//! Each line reaches its own tenant once and in order, while its log is rotated, the agent is killed and reloaded, its clients and
//! labels are edited, and a proxy rejects requests. `TREFOIL_DELIVERY_SEEDS=FIRST..END` chooses other histories.

use super::Random;
use crate::harness::{Agent, wait_for};
use axum::http::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::sync::Arc;
use std::time::Duration;
use testkit::rotation::Logger;

#[derive(Default)]
struct Proxy {
    /// The answer to all pushes.
    status: StatusCode,
    /// The accepted lines of each tenant that has pushed. As in a server, a repeated push adds nothing, because its times are equal.
    accepted: BTreeMap<String, BTreeSet<(i64, String)>>,
}

async fn start_proxy(proxy: Arc<Mutex<Proxy>>) -> String {
    let push = async move |headers: HeaderMap, body: bytes::Bytes| {
        let Proxy { status, accepted } = &mut *proxy.lock();
        let tenant = headers.get("x-scope-orgid").or(headers.get("authorization")).unwrap().to_str().unwrap();
        let lines = accepted.entry(tenant.replace("Bearer ", "")).or_default();
        let body = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
        let push = wire::loki::proto::push(&body).unwrap();
        if status.is_success() {
            let entries = push.streams().iter().flat_map(|stream| push.entries(stream));
            lines
                .extend(entries.map(|entry| (entry.ts_ns, String::from_utf8_lossy(entry.line).into_owned())));
        }
        *status
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/loki/api/v1/push", listener.local_addr().unwrap());
    let app = axum::Router::new().route("/loki/api/v1/push", axum::routing::post(push));
    tokio::spawn(async { axum::serve(listener, app).await });
    url
}

fn gzip(text: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

/// A tenant with its own log, job and client.
struct Tenant {
    name: String,
    logger: Logger,
    expected: Vec<String>,
    is_configured: bool,
}

struct History {
    seed: u64,
    random: Random,
    agent: Agent,
    is_running: bool,
    proxy: Arc<Mutex<Proxy>>,
    url: String,
    tenants: Vec<Tenant>,
}

impl History {
    fn config(&self) -> Value {
        let mut clients = Vec::new();
        let mut jobs = Vec::new();
        let tenant_key = if self.seed.is_multiple_of(2) { "tenant_id" } else { "bearer_token" };
        for (at, tenant) in self.tenants.iter().filter(|tenant| tenant.is_configured).enumerate() {
            // Names pass from one client to another, but not to a new tenant: that would be a correction of the old client.
            let name = format!("{at} of {}", self.tenants.len());
            clients.push(json!({
                "name": name, "url": self.url, tenant_key: tenant.name,
                "batchwait": "10ms", "backoff_config": {"min_period": "50ms", "max_period": "100ms"},
            }));
            let labels = json!({"__path__": tenant.logger.pattern(), "client": name});
            jobs.push(
                json!({"job_name": tenant.name, "static_configs": [{"labels": labels}], "send_to": [name]}),
            );
        }
        json!({
            "server": {"http_listen_address": "127.0.0.1", "http_listen_port": self.agent.port, "enable_runtime_reload": true},
            "global": {"file_watch_config": {"min_poll_frequency": "10ms", "max_poll_frequency": "20ms"}},
            "target_config": {"sync_period": "100ms"},
            "disk_buffer": {"directory": "buffer"}, "clients": clients, "scrape_configs": jobs,
        })
    }

    /// Starts the agent, or requests a reload without waiting for it.
    async fn apply(&mut self) {
        self.agent.write_config(&self.config());
        if std::mem::replace(&mut self.is_running, true) {
            let url = format!("http://127.0.0.1:{}/reload", self.agent.port.unwrap());
            reqwest::Client::new().post(url).send().await.unwrap().error_for_status().unwrap();
        } else {
            self.agent.start().await;
        }
    }

    async fn add_tenant(&mut self) {
        let name = format!("t{}", self.tenants.len());
        let pick = &mut |count| self.random.below(count as u64) as usize;
        let mut logger = Logger::new(&self.agent.dir().join(&name), pick(usize::MAX), pick, gzip).unwrap();
        let expected = logger.write(2).unwrap();
        self.tenants.push(Tenant { name: name.clone(), logger, expected, is_configured: true });
        self.apply().await;
        // Files that are rotated long before the first search of a job are not read.
        wait_for("the new job runs", async || self.proxy.lock().accepted.contains_key(&name)).await;
    }

    async fn step(&mut self) {
        self.proxy.lock().status =
            StatusCode::from_u16([204, 404, 429, 502][self.random.below(4) as usize]).unwrap();
        for tenant in &mut self.tenants {
            if self.random.below(5) < 3 {
                tenant.logger.rotate().unwrap();
            }
            if !self.is_running && self.random.below(4) == 0 {
                tenant.logger.copy_rotated().unwrap();
            }
            // Some files are shorter than the text by which a position recognises them.
            tenant.expected.extend(tenant.logger.write([1, 3, 40][self.random.below(3) as usize]).unwrap());
        }
        let chosen = self.random.below(self.tenants.len() as u64) as usize;
        self.tenants.swap(0, chosen);
        match self.random.below(8) {
            0 => self.add_tenant().await,
            1 | 2 if self.tenants[1..].iter().any(|tenant| tenant.is_configured) => {
                self.tenants[0].is_configured ^= true;
                self.apply().await;
            }
            3 | 4 => self.apply().await,
            _ => {}
        }
        if self.random.below(4) == 0 {
            tokio::time::sleep(Duration::from_millis(self.random.below(50))).await;
            self.agent.kill();
            self.is_running = false;
        }
    }

    async fn verify(mut self) {
        self.proxy.lock().status = StatusCode::NO_CONTENT;
        for tenant in &mut self.tenants {
            tenant.is_configured = true;
            if self.random.below(2) == 0 {
                tenant.logger.rotate().unwrap();
            }
        }
        self.apply().await;
        for Tenant { name, logger, expected, .. } in &mut self.tenants {
            let what = format!("seed {}: {logger:?}", self.seed);
            let lines =
                || Vec::from_iter(self.proxy.lock().accepted[name].iter().map(|(_, line)| line.clone()));
            // No further line may be needed to get the earlier ones. Repeated lines would come before a further one.
            wait_for(&what, async || lines().len() >= expected.len()).await;
            expected.extend(logger.write(1).unwrap());
            wait_for(&what, async || lines().contains(expected.last().unwrap())).await;
            assert_eq!(logger.first_difference(&lines(), expected), None, "{what}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_reaches_its_own_tenant_once() {
    let seeds = std::env::var("TREFOIL_DELIVERY_SEEDS").unwrap_or(format!("0..{}", testkit::campaign(3, 10)));
    let (first, end) = seeds.split_once("..").unwrap();
    let [port] = testkit::free_ports().unwrap();
    for seed in first.parse::<u64>().unwrap()..end.parse().unwrap() {
        let proxy = Arc::<Mutex<Proxy>>::default();
        let mut agent = Agent::new(&Value::Null);
        agent.port = Some(port);
        let random = Random((seed + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let url = start_proxy(proxy.clone()).await;
        let mut history = History { seed, random, agent, is_running: false, proxy, url, tenants: Vec::new() };
        history.add_tenant().await;
        history.add_tenant().await;
        for _ in 0..12 {
            history.step().await;
        }
        history.verify().await;
    }
}
