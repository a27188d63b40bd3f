//! An hour of the shop with the built-in alerts.

use super::*;
use crate::shop::story::{Incident, Moment};
use model::Signal;
use rules::alert::AlertState;
use rules::engines::Scope;
use rules::expression::Expression;
use std::collections::{BTreeMap, BTreeSet};

/// The first period of the story, with all incidents and two harmless deployments.
const PERIOD_S: std::ops::Range<i64> = -3000..600;
const FAILING: [Incident; 2] = [Incident::OomKills, Incident::PoolExhausted];

/// Sends no alert, so that only one of the evaluators notifies.
struct Nobody;

impl AlertSink for Nobody {
    fn send(&self, _: &Tenant, _: Vec<AlertMessage>, _: Option<rules::evaluator::GroupState>) {}
}

/// The environment of a server that gets only `signal`.
fn with_only(environment: &Environment, signal: Signal) -> Environment {
    let mut stores = environment.engines.stores().clone();
    let empty = Arc::new(MemoryStore::new());
    for other in Signal::ALL.into_iter().filter(|other| *other != signal) {
        stores[other] = empty.clone();
    }
    let engines = environment.engines.with_stores(stores);
    Environment {
        engines,
        append: empty,
        logs: None,
        sink: Arc::new(Nobody),
        analysis: None,
        ..environment.clone()
    }
}

impl World {
    /// The incident that goes on, or has ended in the last three minutes.
    fn incident(&self) -> Option<Incident> {
        let now_s = self.environment.clock.now_ns() / SECOND_NS;
        (now_s - 180..now_s).rev().find_map(|second| Moment::new(ORIGIN_S, second).incident())
    }

    /// The values of `label` in the result of `query`.
    async fn values(&self, query: &str, label: &str) -> BTreeSet<String> {
        let scope = Scope { tenants: vec![Tenant::single()], window_ns: MINUTE_NS };
        let Environment { engines, clock, .. } = &self.environment;
        let query = Expression::parse(query, Ambiguous::PromQl).unwrap();
        let samples = with_stopped_timers(engines.instant(&scope, &query, clock.now_ns())).await.unwrap();
        samples.iter().filter_map(|sample| sample.labels.get(label)).map(str::to_owned).collect()
    }
}

#[tokio::test]
async fn each_incident_with_failed_requests_is_paged_and_no_routine_event() {
    let mut world = world_at(PERIOD_S.start).await;
    let requests = world.context.services().integrations.get("requests").unwrap();
    let rules = alert_analysis::integration_alerts::default_group(requests).unwrap();
    let mut paging = evaluator_of(world.environment.clone(), rules.clone());
    let failures = RuleGroup { rules: rules.rules[..1].to_vec(), ..rules };
    let mut of_signals = [Signal::Line, Signal::Span]
        .map(|signal| (evaluator_of(with_only(&world.environment, signal), failures.clone()), Vec::new()));
    let mut paged = BTreeMap::<String, Vec<Vec<String>>>::new();
    for second in PERIOD_S.step_by(60) {
        world.run_shop(60).await;
        world.evaluate(&mut paging).await;
        for message in world.first_messages().await {
            let services =
                message["alerts"].as_array().unwrap().iter().map(|alert| &alert["labels"]["service"]);
            let services = services.map(|name| name.as_str().unwrap().to_owned()).collect();
            paged.entry(format!("{:?}", world.incident())).or_default().push(services);
        }
        for (evaluator, incidents) in &mut of_signals {
            world.evaluate(evaluator).await;
            let alerts = evaluator.0.status().rules.remove(0).alerts;
            let now_ns = world.environment.clock.now_ns();
            if alerts.iter().any(|alert| alert.state == AlertState::Firing && alert.fired_ns == Some(now_ns))
            {
                incidents.push(world.incident());
            }
        }
        match second + 60 {
            // A minute after the harmless deployment of the frontend.
            -2220 => assert_eq!(world.values("trefoil_findings", "service").await, BTreeSet::new()),
            -120 => {
                assert!(world.values("trefoil_findings", "service").await.contains("payment"));
                let sources = world.values("trefoil_service_failed_requests >= 5", "source").await;
                for source in ["traces_spanmetrics_calls_total", "http_requests_total", "logs"] {
                    assert!(sources.iter().any(|name| name.starts_with(source)), "{sources:?}");
                }
            }
            _ => {}
        }
    }
    for (_, mut incidents) in of_signals {
        incidents.dedup();
        assert_eq!(incidents, FAILING.map(Some));
    }
    assert_eq!(
        Vec::from_iter(paged.keys().cloned()),
        FAILING.map(|incident| format!("{:?}", Some(incident))),
        "{paged:?}"
    );
    assert!(paged.values().all(|messages| messages.len() == 1), "{paged:?}");
    // The callers of payment wait for it. nginx has no spans, so nothing shows that it is one of them.
    let services = BTreeSet::from_iter(paged["Some(PoolExhausted)"].iter().flatten().map(String::as_str));
    assert_eq!(services, ["nginx", "payment"].into(), "{paged:?}");
}
