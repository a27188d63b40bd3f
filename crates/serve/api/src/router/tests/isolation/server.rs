//! A server with real stores and the random data of some teams, half in blocks and half in heads.

use super::super::outage::{self, NOW_NS};
use super::super::*;
use api_common::context::SignalStore;
use auth::token::{Restriction, TokenRequest};
use auth::{Principal, Roles};
use base::unit::SECOND_NS;
use futures_util::StreamExt as _;
use model::{PerSignal, Signal};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use spanmetrics::SpanMetrics;

pub const STEPS: i64 = 8;
const STEP_NS: i64 = 60 * SECOND_NS;

pub type Caller = Arc<Principal>;

/// The data of a server.
#[derive(Clone, Copy)]
pub struct DataSet {
    pub teams: &'static [&'static str],
    /// Namespace and name of a service that has a span in each trace of the shop.
    pub partner: &'static str,
    /// Values that the rule `private` hides.
    pub email: &'static str,
    pub card: &'static str,
}

pub struct TestServer {
    pub context: Context,
    router: Router,
    pub data: DataSet,
    pub admin: Caller,
    _folder: tempfile::TempDir,
}

/// The id of the trace that `team` has in a step.
pub fn trace_id(team: &str, step: i64) -> String {
    format!("{}{step:024x}", base::hex::encode(team.as_bytes()))
}

pub fn error_line(team: &str, email: &str) -> String {
    format!("ERROR java.lang.IllegalStateException: {team} cannot reach {email}")
}

fn attributes(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect()
}

fn caller(roles: &Roles, permissions: &[Permission], restriction: Restriction) -> Caller {
    let permissions = permissions.iter().copied().collect();
    let tenants = vec![Tenant::single(), Tenant::new("second").unwrap()];
    let request = TokenRequest { name: "test".into(), tenants, permissions, restriction, expires_ns: None };
    Arc::new(roles.principal_of_token(&auth::token::Token::create(request, NOW_NS).unwrap().1).unwrap())
}

fn config(folder: &Path) -> Arc<config::Config> {
    let mut config = config::Config::for_tests();
    config.common.path_prefix = folder.display().to_string();
    config.tuning.append_timeout = base::unit::Period(STEP_NS);
    (config.trefoil.require_token, config.lbac.enabled) = (true, true);
    config.querier.multi_tenant_queries_enabled = true;
    let rule = config.trefoil.hidden_fields.entry("private".into()).or_default();
    (rule.fields, rule.values) = (vec!["card".into()], vec!["email".into()]);
    Arc::new(config)
}

/// Writes the rows of an incident file as JSON, so that they can be compared.
const ENCODER: incident_file::BlockEncoder = |_, _, runs, _| {
    let text = |row: model::RowRef<'_>| format!("{} {} {}", row.ts_ns, row.body.escape_ascii(), row.metadata);
    let rows = runs
        .iter()
        .flat_map(|(stream, rows)| rows.rows().map(move |row| format!("{} {}", stream.labels, text(row))));
    Ok(json!(std::collections::BTreeSet::from_iter(rows)).to_string().into())
};

impl TestServer {
    pub async fn start(data: DataSet) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let base = outage::context(&Arc::default()).await;
        let config = config(folder.path());
        let limits = base.limits();
        let registry = base.registry();
        let bucket = bucket::Bucket::memory();
        let clock = base.clock().clone();
        let pool = base.pool().clone();
        let shared = store::SharedResources::new(
            config.clone(),
            bucket.clone(),
            limits.clone(),
            clock,
            registry.clone(),
            pool,
        );
        let mut stores = Vec::new();
        for signal in Signal::ALL {
            let store = store::Store::open(
                signal,
                shared.clone().with_division(store::Division::new(Arc::new(|_| None))),
            )
            .await
            .unwrap();
            store.started().await.unwrap();
            stores.push(SignalStore::new(Arc::new(store)));
        }
        let stores = PerSignal::new(|signal| stores[signal as usize].clone());
        let past = Clock::manual(NOW_NS - STEPS * STEP_NS - 10 * SECOND_NS);
        let append = stores.metrics.append.clone();
        let span_metrics =
            Arc::new(SpanMetrics::new(append, limits.clone(), past.clone(), registry.clone(), None));
        let namespace = ("namespace".to_owned(), label_access::stored_names(Signal::Span, "namespace"));
        span_metrics.set_access_labels([(None, [namespace].into())].into());
        let context = base.with(|parts| {
            parts.process = Arc::new(api_common::context::Process { start_ns: NOW_NS, ..Default::default() });
            parts.access.roles = Arc::new(Roles::new(&config).unwrap());
            (parts.core.config, parts.core.stores) = (config, stores);
            parts.services.span_metrics = Some(span_metrics.clone());
            parts.services.incidents.encoder = Some(ENCODER);
        });
        let admin = caller(
            &context.access().roles,
            &[Permission::Read, Permission::Write, Permission::Admin],
            Restriction::default(),
        );
        let server = Self { router: http(&context, ""), context, data, admin, _folder: folder };
        for team in data.teams {
            server.push_day(team).await;
        }
        for step in 0..STEPS {
            for team in data.teams {
                server.push_step(team, step, past.now_ns()).await;
            }
            past.advance(STEP_NS);
            span_metrics.flush().await;
            if step == STEPS / 2 {
                server.post("/flush", json!({})).await;
            }
        }
        for team in data.teams {
            server.report(team).await;
        }
        server
    }

    pub fn reader(&self, selectors: &[&str], hide: &[&str]) -> Caller {
        let [selectors, hide] =
            [selectors, hide].map(|texts| texts.iter().map(|text| (*text).to_owned()).collect());
        caller(&self.context.access().roles, &[Permission::Read], Restriction { selectors, hide })
    }

    pub async fn send(
        &self,
        caller: &Caller,
        request: http::request::Builder,
        body: Vec<u8>,
    ) -> (u16, bytes::Bytes) {
        let request =
            request.header(header::CONTENT_TYPE, "application/json").body(Body::from(body)).unwrap();
        let (parts, body) = self.router.clone().oneshot(sent_by(caller, request)).await.unwrap().into_parts();
        (parts.status.as_u16(), axum::body::to_bytes(body, usize::MAX).await.unwrap())
    }

    pub async fn get(&self, caller: &Caller, path: &str) -> (u16, String) {
        let (status, body) = self.send(caller, Request::get(escaped(path)), Vec::new()).await;
        (status, String::from_utf8_lossy(&body).into_owned())
    }

    async fn post(&self, path: &str, body: Value) {
        let answer = self.send(&self.admin, Request::post(escaped(path)), body.to_string().into()).await;
        assert!(answer.0 < 300, "{path}: {answer:?}");
    }

    /// Pushes a day of two metrics, of which one has stopped, so that its selector is blind.
    async fn push_day(&self, team: &str) {
        let labels = attributes(&[("namespace", team), ("job", team)]);
        let point = |age: i64| json!({"timeUnixNano": (NOW_NS - age * 4 * STEP_NS).to_string(), "asDouble": 1, "attributes": labels});
        let metrics = [("gone", 10..400), ("alive", 0..400)]
            .map(|(name, ages)| json!({"name": name, "gauge": {"dataPoints": Value::from_iter(ages.rev().map(point))}}));
        self.post("/v1/metrics", json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}))
            .await;
    }

    /// Pushes all signals. The data of a team do not depend on which other teams there are.
    async fn push_step(&self, team: &str, step: i64, start_ns: i64) {
        let DataSet { partner, email, card, .. } = self.data;
        let trace = trace_id(team, step);
        let seed: u64 = std::env::var("PROPTEST_RNG_SEED").map_or(0, |seed| seed.parse().unwrap());
        let mut random = StdRng::seed_from_u64(model::stream::fingerprint(trace.as_bytes()) ^ seed);
        let mut time = || start_ns + random.random_range(0..STEP_NS / 2000) * 1000;
        let only = format!("only_{team}");
        let version = format!("{team}-{}", step / 5);
        let mut streams = Vec::new();
        let mut points = Vec::new();
        let mut spans = Vec::new();
        // Both teams have a service `web`, and each uses both spellings of the namespace.
        for (service, namespace) in [("web", "namespace"), (team, "k8s_namespace_name")] {
            let labels = [
                (namespace, team),
                ("service_name", service),
                ("app", team),
                (&only, "1"),
                ("card", card),
                ("service_version", &version),
            ];
            let lines = [
                json!({"level": "info", "user": email, "card": card, "took": time() % 997, &only: 1})
                    .to_string(),
                format!("level=info msg=\"order of {team} is paid\" card={card} took={}", time() % 997),
                error_line(team, email),
            ];
            let values =
                lines.map(|line| json!([time().to_string(), line, {"trace_id": trace, "sender": email}]));
            streams.push(json!({"stream": model::Labels::from_pairs(labels), "values": values}));
            let at = time().to_string();
            let sender = attributes(&[("sender", email)]);
            let exemplar =
                json!({"timeUnixNano": at, "asDouble": 1, "traceId": trace, "filteredAttributes": sender});
            points.push(json!({"timeUnixNano": at, "asDouble": time() % 997, "attributes": attributes(&labels), "exemplars": [exemplar]}));
        }
        let calls =
            [(team, "web", 2), (team, "web", 3), (team, team, 2), (team, team, 3), (partner, partner, 2)];
        for (parent, (namespace, service, kind)) in
            calls.into_iter().enumerate().take(if team == "shop" { 5 } else { 4 })
        {
            let resource =
                attributes(&[("k8s.namespace.name", namespace), ("service.name", service), ("card", card)]);
            let at = time();
            let own_name = format!("only_{namespace}");
            let own = attributes(&[("user", email), (&own_name, "1"), ("peer.service", namespace)]);
            let span = json!({
                "traceId": trace, "spanId": format!("{:016x}", parent + 1), "kind": kind, "name": format!("get {namespace}"),
                "parentSpanId": if parent == 0 { String::new() } else { format!("{parent:016x}") },
                "startTimeUnixNano": at.to_string(), "endTimeUnixNano": (at + time() % SECOND_NS).to_string(),
                "status": {"code": if namespace == "bank" || step > 5 { 2 } else { 0 }, "message": format!("{namespace} {email}")},
                "attributes": own, "events": [{"timeUnixNano": at.to_string(), "name": namespace, "attributes": own}],
            });
            spans.push(json!({"resource": {"attributes": resource}, "scopeSpans": [{"spans": [span]}]}));
        }
        let metrics = ["up", &only].map(|name| json!({"name": name, "description": format!("Ask {email}"), "gauge": {"dataPoints": points}}));
        self.post("/loki/api/v1/push", json!({"streams": streams})).await;
        self.post("/v1/metrics", json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}))
            .await;
        self.post("/v1/traces", json!({"resourceSpans": spans})).await;
    }

    /// Adds the things that a server keeps beside its stores.
    async fn report(&self, team: &str) {
        let DataSet { email, card, .. } = self.data;
        let text = error_line(team, email);
        let labels = json!({"namespace": team, "card": card});
        let target = |pool: &str| wire::targets::ListedTarget {
            pool: pool.to_owned(),
            url: format!("http://{team}.invalid/{card}"),
            labels: serde_json::from_value(labels.clone()).unwrap(),
            health: "down".to_owned(),
            last_error: text.clone(),
            ..Default::default()
        };
        let pool = |name: &str| wire::targets::ScrapePool {
            name: name.to_owned(),
            down: 1,
            error: text.clone(),
            ..Default::default()
        };
        let rejected = json!([{"kind": "PodMonitor", "name": format!("{team}/pods"), "reason": text}]);
        let list = json!({"pools": [pool("pods"), pool(team)], "targets": [target("pods"), target(team)], "rejected": rejected});
        self.post("/trefoil/api/v1/targets", json!({"agent": team, "intervalMs": 60_000, "list": list}))
            .await;
        self.post("/trefoil/api/v1/agents", json!({"name": team, "errors": [text], "detail": {}})).await;
        self.post(
            &format!(r#"/trefoil/api/v1/detail?query={{namespace="{team}",card="{card}"}}"#),
            json!({}),
        )
        .await;
        self.post(&format!(r#"/trefoil/api/v1/detail?query={{namespace="{team}"}}"#), json!({})).await;
        let time_ms = NOW_NS / 1_000_000 - 1000 - i64::from(team.as_bytes()[0]);
        let deployment =
            json!({"service": team, "version": "2", "text": text, "labels": labels, "timeMs": time_ms});
        self.post("/trefoil/api/v1/deployments", deployment).await;
        let tenant = Tenant::single();
        let query = format!(r#"{{app="{team}"}} |= "{email}""#);
        let deletes = self.context.services().deletes.as_ref().unwrap();
        let series = format!(r#"{{app="{team}",user="{email}"}}"#);
        deletes
            .add(&tenant, &[(Signal::Line, &query), (Signal::Sample, &series)], model::TimeRange::new(0, 1))
            .await
            .unwrap();
        let now_ns = self.context.clock().now_ns();
        let discard = push_admission::Discard::new(Signal::Line, "line_too_long", 1, now_ns, Some(&query));
        self.context.admission().discards.add(&tenant, discard);
        self.context.slow_queries().add(
            &[tenant],
            None,
            "logql",
            &query,
            std::time::Duration::from_secs(99),
            time_ms,
        );
    }

    async fn push_line(&self, team: &str, app: &str, time_ns: i64, line: &str) {
        let stream =
            json!({"stream": {"namespace": team, "app": app}, "values": [[time_ns.to_string(), line]]});
        self.post("/loki/api/v1/push", json!({"streams": [stream]})).await;
    }

    /// Returns the streams that a tail sends of the past, and while each team pushes a line at `time_ns`.
    pub async fn tail(&self, caller: &Caller, path: &str, time_ns: i64) -> Value {
        let (client, socket) = tokio::io::duplex(1 << 20);
        let router = self.router.clone();
        let caller = caller.clone();
        let service =
            hyper::service::service_fn(move |request| router.clone().oneshot(sent_by(&caller, request)));
        let socket = hyper_util::rt::TokioIo::new(socket);
        tokio::spawn(
            hyper::server::conn::http1::Builder::new().serve_connection(socket, service).with_upgrades(),
        );
        let url = escaped(&format!(r#"ws://127.0.0.1{path}?limit=5&query={{app=~".+"}}"#));
        let mut frames = tokio_tungstenite::client_async(url, client).await.unwrap().0;
        let mut streams = Vec::new();
        while !json!(streams).to_string().contains("end of the tail") {
            let tokio_tungstenite::tungstenite::Message::Text(frame) = frames.next().await.unwrap().unwrap()
            else {
                continue;
            };
            if streams.is_empty() {
                for team in self.data.teams {
                    self.push_line(team, "live", time_ns, &error_line(team, self.data.email)).await;
                }
                self.push_line("shop", "live", time_ns + 1, "end of the tail").await;
            }
            streams.extend(
                serde_json::from_str::<Value>(&frame).unwrap()["streams"].as_array().unwrap().clone(),
            );
        }
        streams.into()
    }
}

fn sent_by<B>(caller: &Caller, mut request: Request<B>) -> Request<B> {
    request.headers_mut().entry("x-scope-orgid").or_insert(Tenant::single().as_str().parse().unwrap());
    request.extensions_mut().insert(caller.clone());
    request.extensions_mut().insert(api_common::shutdown::ShutdownSignal::never());
    request
}

/// Escapes the characters of queries that a URL cannot have.
pub fn escaped(url: &str) -> String {
    let escape = |c: char| if " \"+<>`".contains(c) { format!("%{:02X}", c as u8) } else { c.to_string() };
    url.chars().map(escape).collect()
}
