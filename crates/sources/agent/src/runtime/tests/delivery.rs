//! Each line reaches its own tenant once, however the clients are edited while a proxy rejects requests.
//! `TREFOIL_DELIVERY_SEEDS=FIRST..END` chooses other histories.

use super::*;
use axum::http::{HeaderMap, StatusCode};
use rand::prelude::*;
use std::io::Write as _;

/// Pairs of a tenant and a line.
type Lines = Vec<(String, String)>;

#[derive(Default)]
struct Proxy {
    /// The answer to all pushes during an outage.
    rejection: Option<StatusCode>,
    accepted: Lines,
}

async fn start_proxy(proxy: Arc<Mutex<Proxy>>) -> String {
    let push = async move |headers: HeaderMap, body: bytes::Bytes| {
        let mut proxy = proxy.lock();
        if let Some(status) = proxy.rejection {
            return status;
        }
        let tenant = headers.get("x-scope-orgid").or(headers.get("authorization")).unwrap().to_str().unwrap();
        let body = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
        for rest in String::from_utf8_lossy(&body).split("<line ").skip(1) {
            proxy.accepted.push((tenant.replace("Bearer ", ""), rest.split('>').next().unwrap().to_owned()));
        }
        StatusCode::NO_CONTENT
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/loki/api/v1/push", listener.local_addr().unwrap());
    let app = axum::Router::new().route("/loki/api/v1/push", axum::routing::post(push));
    tokio::spawn(async { axum::serve(listener, app).await });
    url
}

/// A configuration with a client and a log for each tenant, and the log `all` for all of them.
struct Setup {
    directory: tempfile::TempDir,
    url: String,
    /// The setting that chooses the tenant.
    tenant_key: &'static str,
    /// Whether clients are called by their places, as the endpoints of Alloy are.
    is_translated: bool,
    /// Each name has this number.
    renames: u32,
    tenants: Vec<String>,
}

impl Setup {
    fn config(&self) -> AgentConfig {
        let job = |name: &str| json!({"job_name": name, "static_configs": [{"labels": {"__path__": self.directory.path().join(name)}}]});
        let mut clients = Vec::new();
        let mut jobs = vec![job("all")];
        for (at, tenant) in self.tenants.iter().enumerate() {
            let name = format!(
                "{} {}",
                self.renames,
                if self.is_translated { at.to_string() } else { tenant.clone() }
            );
            let components =
                if self.is_translated { json!({"logs": format!("{name} logs")}) } else { json!({}) };
            clients.push(json!({
                "name": name, "components": components, "url": self.url, self.tenant_key: tenant,
                "batchwait": "10ms", "backoff_config": {"min_period": "100ms", "max_period": "200ms"},
            }));
            jobs.push(job(tenant));
            jobs[at + 1]["send_to"] = json!([name]);
        }
        config(json!({"clients": clients, "scrape_configs": jobs}))
    }

    fn append(&self, log: &str, text: &str) {
        let file =
            std::fs::OpenOptions::new().create(true).append(true).open(self.directory.path().join(log));
        file.unwrap().write_all(text.as_bytes()).unwrap();
    }

    /// Writes a line into each log, and waits until they are in the disk buffer. Returns who must get them.
    async fn write_lines(&self, agent: &Agent, step: u32) -> Lines {
        let is_buffered = |log: &str| {
            let bytes = self.directory.path().join(log).metadata().unwrap().len();
            let positions = agent.outbox.positions(&format!("{FILE_KIND}{log}|"));
            positions.values().any(|position| position.contains(&format!("\"offset\":{bytes},")))
        };
        let logs = self.tenants.iter().map(String::as_str).chain(["all"]);
        logs.clone().for_each(|log| self.append(log, &format!("<line {log} {step}>\n")));
        wait(agent, |_| logs.clone().all(is_buffered)).await;
        self.tenants
            .iter()
            .flat_map(|tenant| [tenant, "all"].map(|log| (tenant.clone(), format!("{log} {step}"))))
            .collect()
    }

    /// Renames and reorders the clients, and may add and remove one. Returns the removed tenant.
    fn edit(&mut self, random: &mut StdRng, step: u32) -> Option<String> {
        let adds = random.random_bool(0.5);
        if adds {
            self.append(&format!("t{step}"), "");
            self.tenants.push(format!("t{step}"));
        }
        let removed = (self.tenants.len() > 1 && random.random_bool(0.5)).then(|| self.tenants.remove(0));
        // Another tenant under the name of the removed one would be a correction of that client.
        self.renames += u32::from(random.random_bool(0.3) || self.is_translated && adds && removed.is_some());
        self.tenants.shuffle(random);
        removed
    }
}

async fn run_history(seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let proxy = Arc::<Mutex<Proxy>>::default();
    let mut setup = Setup {
        directory: tempfile::tempdir().unwrap(),
        url: start_proxy(proxy.clone()).await,
        tenant_key: if random.random_bool(0.5) { "tenant_id" } else { "bearer_token" },
        is_translated: random.random_bool(0.5),
        renames: 0,
        tenants: vec!["a".to_owned(), "b".to_owned()],
    };
    for log in ["a", "b", "all"] {
        setup.append(log, "");
    }
    let start = async |setup: &Setup| {
        Agent::start(setup.config(), options(&setup.directory.path().join("agent"))).await.unwrap()
    };
    let mut agent = start(&setup).await;
    let mut expected = Lines::new();
    let mut removed = Vec::new();
    for step in 0..5 {
        proxy.lock().rejection = StatusCode::from_u16(*[404, 429, 502].choose(&mut random).unwrap()).ok();
        expected.extend(setup.write_lines(&agent, step).await);
        removed.extend(setup.edit(&mut random, step));
        if random.random_bool(0.5) {
            agent.apply(setup.config()).await.unwrap();
        } else {
            agent.stop(Duration::ZERO).await;
            agent = start(&setup).await;
        }
    }
    setup.tenants.extend(removed);
    agent.apply(setup.config()).await.unwrap();
    expected.extend(setup.write_lines(&agent, 5).await);
    proxy.lock().rejection = None;
    agent.stop(Duration::from_secs(60)).await;
    let mut accepted = proxy.lock().accepted.clone();
    accepted.sort();
    expected.sort();
    assert_eq!(accepted, expected, "seed {seed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_reaches_its_own_tenant_once() {
    let seeds = std::env::var("TREFOIL_DELIVERY_SEEDS").unwrap_or("0..6".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        run_history(seed).await;
    }
}
