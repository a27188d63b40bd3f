//! The failure of the shop as those see it who are on call: its rows go to a server whose time is simulated, the rules of the demo are
//! evaluated, and a receiver gets the notifications.

mod built_in;

use super::sender::{DemoSender, RULES, shop_samples};
use super::shop::{Activity, Shop};
use alertmanager::AlertmanagerService;
use alertmanager::tenant::{ConfigFiles, Environment as AlertmanagerEnvironment};
use api::Context;
use base::metrics::Registry;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use base::{Clock, Pool};
use model::memory_store::MemoryStore;
use model::{PerSignal, Select, Tenant};
use rules::alert::AlertMessage;
use rules::engines::Engines;
use rules::evaluator::{AlertSink, Environment, GroupEvaluator};
use rules::expand::External;
use rules::expression::Ambiguous;
use rules::file::{RuleGroup, parse_group};
use rules::group::GroupDefaults;
use rules::{Group, GroupKey, Origin};
use serde_json::Value;
use server::to_posted_alert;
use spanmetrics::SpanMetrics;
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{Documents, StateKind};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::mpsc;

/// First start of the demo, in Unix seconds. Payments fail from 420 seconds before it to 240 seconds after it.
const ORIGIN_S: i64 = 7200 * 236_111;
const RUN_S: std::ops::Range<i64> = -720..690;
const STEP_S: i64 = 15;

/// Gives the alerts of rules to the Alertmanager.
struct Inbox(Arc<AlertmanagerService>);

impl AlertSink for Inbox {
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>, _: Option<rules::evaluator::GroupState>) {
        self.0.put(tenant, messages.into_iter().map(to_posted_alert).collect()).unwrap();
    }
}

/// Starts a server that takes webhooks, and returns its URL and the bodies that it gets.
async fn webhook() -> (String, mpsc::UnboundedReceiver<Value>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let (sender, bodies) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            while stream.read_buf(&mut request).await.unwrap() > 0 {
                let text = String::from_utf8_lossy(&request);
                let body = text.split_once("\r\n\r\n").map(|(_, body)| serde_json::from_str(body));
                if let Some(Ok(body)) = body {
                    let _ = sender.send(body);
                    break;
                }
            }
            let answer = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    (url, bodies)
}

/// Runs `work` while no deadline can pass, so that the evidence of an alert does not depend on the speed of the host.
async fn with_stopped_timers<T>(work: impl Future<Output = T>) -> T {
    let (_running, ended) = std::sync::mpsc::channel::<()>();
    // Paused time jumps to the next timer when the runtime is idle, unless a blocking task runs.
    tokio::task::spawn_blocking(move || ended.recv());
    tokio::time::pause();
    let output = work.await;
    tokio::time::resume();
    output
}

/// The shop, and a server with a receiver.
struct World {
    shop: Shop,
    sender: DemoSender,
    span_metrics: Arc<SpanMetrics>,
    context: Context,
    environment: Environment,
    alertmanager: Arc<AlertmanagerService>,
    bodies: mpsc::UnboundedReceiver<Value>,
}

/// The world at `start_s` after the first start of the demo.
async fn world_at(start_s: i64) -> World {
    let store = Arc::new(MemoryStore::new());
    let pool = Pool::new(2).unwrap();
    let clock = Clock::manual((ORIGIN_S + start_s) * SECOND_NS);
    let (url, bodies) = webhook().await;
    let alertmanager = AlertmanagerEnvironment {
        append: store.clone(),
        select: store.clone(),
        documents: Documents::in_memory(StateKind::AlertmanagerObjects),
        clock: clock.clone(),
        external_url: String::new(),
        registry: Registry::default(),
        quotas: quota::Quotas::default(),
        cluster: Arc::new(alertmanager::tenant::Alone),
    };
    let setup = ConfigFiles::for_webhook(&url).setup().unwrap();
    let alertmanager = Arc::new(AlertmanagerService::new(alertmanager, setup));
    alertmanager.for_tenant(&Tenant::single()).ready().await;

    let mut context = Context::with_store(store.clone(), pool.clone());
    context = context.with(|parts| parts.core.clock = clock.clone());
    let limits = context.limits().clone();
    let registry = context.registry().clone();
    let span_metrics = SpanMetrics::new(store.clone(), limits.clone(), clock.clone(), registry, None);
    let span_metrics = Arc::new(span_metrics);
    context = context.with(|parts| parts.services.span_metrics = Some(span_metrics.clone()));
    let server = api::Server::bind(context.clone()).await.unwrap();
    let (_, address) = *server.addresses().iter().find(|(name, _)| *name == "http").unwrap();
    tokio::spawn(server.run(std::future::pending()));
    let sender = DemoSender::new(&format!("http://{address}"), None).unwrap();

    let select = store.clone();
    let stores = PerSignal::new(|_| -> Arc<dyn Select> { select.clone() });
    let environment = Environment {
        engines: Engines::new(stores, limits, pool.clone(), clock.clone())
            .with_computed_metrics(Arc::new(alert_analysis::Analyzer::default())),
        append: store.clone(),
        logs: Some(store),
        sink: Arc::new(Inbox(alertmanager.clone())),
        external: Arc::new(External { url: "http://trefoil".to_owned(), ..External::default() }),
        pool,
        clock: clock.clone(),
        shares: rules::shares::Shares::new(1),
        quotas: quota::Quotas::default(),
        resend_ns: MINUTE_NS,
        outage_tolerance_ns: HOUR_NS,
        predecessor: None,
        registry: Registry::default(),
        evidence: 3,
        analysis: Some(Arc::new(alert_analysis::Analyzer::default())),
        stops: Default::default(),
    };
    World { shop: Shop::new(ORIGIN_S), sender, span_metrics, context, environment, alertmanager, bodies }
}

fn evaluator_of(environment: Environment, rules: RuleGroup) -> (Arc<Group>, GroupEvaluator) {
    let key = GroupKey::new(&Tenant::single(), Origin::PrometheusApi, "demo", "shop");
    let defaults = GroupDefaults { interval_ns: MINUTE_NS, ambiguous: Ambiguous::PromQl };
    let group = Arc::new(Group::new(key, rules, defaults).unwrap());
    (group.clone(), GroupEvaluator::new(Arc::new(environment), group, None))
}

impl World {
    async fn run_shop(&mut self, seconds: i64) {
        let start_s = self.environment.clock.now_ns() / SECOND_NS;
        let mut activity = Activity::default();
        (start_s..start_s + seconds).for_each(|second| self.shop.run_second(second, &mut activity));
        self.environment.clock.advance(seconds * SECOND_NS);
        self.sender.send(&activity, &shop_samples(&self.shop, start_s + seconds)).await;
        self.span_metrics.flush().await;
    }

    async fn evaluate(&self, (group, evaluator): &mut (Arc<Group>, GroupEvaluator)) {
        with_stopped_timers(evaluator.evaluate(self.environment.clock.now_ns())).await;
        let errors: Vec<_> = group.status().rules.into_iter().filter_map(|rule| rule.error).collect();
        assert!(errors.is_empty(), "{errors:?}");
    }

    /// The notifications about new alerts since the previous call.
    async fn first_messages(&mut self) -> Vec<Value> {
        // Wakes the Alertmanager, which does not know of the simulated time.
        self.alertmanager.put(&Tenant::single(), Vec::new()).unwrap();
        tokio::time::sleep(Duration::from_millis(50)).await;
        let is_first = |message: &Value| {
            ["first notification", "new alerts added"]
                .contains(&message["notification_reason"].as_str().unwrap())
        };
        std::iter::from_fn(|| self.bodies.try_recv().ok()).filter(is_first).collect()
    }
}

/// The notifications about new alerts while the payments of the shop fail once.
async fn first_messages(rules: &str) -> Vec<Value> {
    let mut world = world_at(RUN_S.start).await;
    let mut messages = Vec::new();
    let mut evaluator = evaluator_of(world.environment.clone(), parse_group(rules).unwrap());
    for _ in RUN_S.step_by(STEP_S as usize) {
        world.run_shop(STEP_S).await;
        world.evaluate(&mut evaluator).await;
        messages.extend(world.first_messages().await);
    }
    messages
}

#[tokio::test]
async fn only_the_cause_of_the_failure_is_notified() {
    let messages = first_messages(RULES).await;
    let [message, of_logs] = messages.as_slice() else { panic!("{messages:#?}") };
    assert_eq!(of_logs["commonAnnotations"]["summary"], "payment logs errors", "{of_logs:#?}");
    let alerts = message["alerts"].as_array().unwrap();
    assert_eq!(alerts.len(), 1, "{alerts:#?}");
    let text = |name: &str| alerts[0]["annotations"][name].as_str().unwrap_or_default();
    assert!(text("summary").starts_with("payment fails in "), "{alerts:#?}");
    assert!(text("evidence").contains("\"PoolTimeout: connection pool exhausted\" is in "), "{alerts:#?}");
    assert!(text("evidence").contains("a failed trace of "), "{alerts:#?}");
    assert!(text("evidence_url").contains("connection+pool+exhausted"), "{alerts:#?}");

    let messages = first_messages(&RULES.replace("trefoil_wait_for_cause", "note")).await;
    assert!(messages.len() >= 3, "{messages:#?}");
}

#[tokio::test]
async fn a_cause_is_quoted_only_if_its_data_agrees_with_the_alert() {
    let rules = ["service_name", "service_name, service_version"].map(|by| {
        let expr = format!(
            r#"sum by ({by}) (rate({{service_name="checkout"}} | detected_level="error" [2m])) > 0.1"#
        );
        serde_json::json!({"alert": "Errors", "expr": expr, "for": "1m"})
    });
    let messages = first_messages(&serde_json::json!({"name": "shop", "rules": rules}).to_string()).await;
    let alerts = Vec::from_iter(messages.iter().flat_map(|message| message["alerts"].as_array().unwrap()));
    assert_eq!(alerts.len(), 2, "{messages:#?}");
    for alert in alerts {
        // The two services have different versions.
        let end = if alert["labels"]["service_version"].is_null() { ':' } else { '\n' };
        let evidence = alert["annotations"]["evidence"].as_str().unwrap();
        assert!(evidence.contains(&format!("affected by payment{end}")), "{evidence}");
    }
}
