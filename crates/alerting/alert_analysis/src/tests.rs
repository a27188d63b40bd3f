mod blind;
mod failures;
mod isolation;
mod upgrade;

use crate::Analyzer;
use base::{Clock, Pool};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Labels, LabelsRef, PerSignal, RowRef, Select, Signal, Tenant};
use parking_lot::Mutex;
use rules::alert::AlertMessage;
use rules::analysis::Analysis;
use rules::engines::Engines;
use rules::evaluator::{AlertSink, Environment, GroupEvaluator};
use rules::expand::External;
use rules::group::{Group, GroupDefaults, GroupKey, GroupStatus, Origin};
use std::sync::Arc;

const S: i64 = 1_000_000_000;
/// Start of all tests, Unix seconds.
const START: i64 = 1_700_000_000;

#[derive(Default)]
struct Inbox(Mutex<Vec<AlertMessage>>);

impl AlertSink for Inbox {
    fn send(&self, _: &Tenant, messages: Vec<AlertMessage>, _: Option<rules::evaluator::GroupState>) {
        self.0.lock().extend(messages);
    }
}

struct Fixture {
    store: MemoryStore,
    inbox: Arc<Inbox>,
    limits: Limits,
    pool: Pool,
    analysis: Option<Arc<dyn Analysis>>,
}

impl Fixture {
    fn new() -> Self {
        Self {
            store: MemoryStore::new(),
            inbox: Arc::default(),
            limits: Limits::default(),
            pool: Pool::new(1).unwrap(),
            analysis: Some(Arc::new(Analyzer::default())),
        }
    }

    /// A fixture without compute threads, during whose work a paused clock would run to the next timeout.
    fn inline() -> Self {
        Self { pool: Pool::inline(), ..Self::new() }
    }

    /// Evaluates the group in `text` ten seconds after the start.
    async fn evaluate(&self, text: &str) -> GroupStatus {
        let pool = self.pool.clone();
        let clock = Clock::manual(START * S);
        let store = Arc::new(self.store.clone());
        let stores = PerSignal::new(|_| -> Arc<dyn Select> { store.clone() });
        let environment = Environment {
            engines: Engines::new(stores, self.limits.clone().fixed(), pool.clone(), clock.clone()),
            append: store,
            logs: None,
            sink: self.inbox.clone(),
            external: Arc::new(External { url: "http://trefoil".to_owned(), ..External::default() }),
            pool,
            clock,
            shares: rules::shares::Shares::new(1),
            quotas: quota::Quotas::default(),
            resend_ns: 60 * S,
            outage_tolerance_ns: 0,
            predecessor: None,
            registry: Default::default(),
            evidence: 2,
            analysis: self.analysis.clone(),
            stops: Default::default(),
        };
        let key = GroupKey {
            tenant: Tenant::single(),
            origin: Origin::File,
            namespace: "ns".to_owned(),
            name: "g".to_owned(),
        };
        let definition = rules::file::parse_group(text).unwrap();
        let group = Arc::new(Group::new(key, definition, GroupDefaults::every(15 * S)).unwrap());
        GroupEvaluator::new(Arc::new(environment), group.clone(), None).evaluate((START + 10) * S).await;
        group.status()
    }

    async fn add_sample(&self, labels: Labels, ts_ns: i64, value: f64) {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
        let body = model::sample::float_body(value);
        batch.add_rows(labels.as_ref(), [RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY }]);
        self.store.append(batch.build()).await.unwrap();
    }
}

#[tokio::test]
async fn alerts_carry_the_newest_lines() {
    let fixture = Fixture::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for app in ["shop", "other"] {
        let texts: Vec<_> = (0..3).map(|number| format!("error {number} of {app}")).collect();
        let rows = (0..).zip(&texts).map(|(second, text)| RowRef {
            ts_ns: (START + second) * S,
            body: text.as_bytes(),
            metadata: model::LabelsRef::EMPTY,
        });
        batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), rows);
    }
    fixture.store.append(batch.build()).await.unwrap();
    let group = "name: g\nrules:\n- alert: Errors\n  expr: 'sum by (app) (count_over_time({app=~\".+\"} |= \"error\" [1m])) > 2'\n";
    fixture.evaluate(group).await;
    let messages = std::mem::take(&mut *fixture.inbox.0.lock());
    let shop = messages.iter().find(|message| message.texts.labels.get("app") == Some("shop")).unwrap();
    let annotation = |name| &shop.texts.annotations.iter().find(|(known, _)| known == name).unwrap().1;
    assert_eq!(annotation("evidence"), "error 1 of shop\nerror 2 of shop");
    let url = annotation("evidence_url");
    assert!(
        url.starts_with("http://trefoil/ui/logs?q=%7Bapp%3D~") && url.ends_with("&to=1700000010000"),
        "{url}"
    );
}

#[tokio::test]
async fn each_alert_quotes_the_lines_of_its_result_whatever_labels_the_rule_sets() {
    for (label, prefix) in [("{{ $labels.team }}", ""), ("team-{{ $labels.team }}", "team-")] {
        let mut fixture = Fixture::new();
        fixture.limits.max_query_series = 2000;
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        let texts = Vec::from_iter((0..1010).map(|team| format!("team={team} denied")));
        let rows = (0..).zip(&texts).map(|(at, text)| RowRef {
            ts_ns: START * S + at,
            body: text.as_bytes(),
            metadata: LabelsRef::EMPTY,
        });
        batch.add_rows(Labels::from_pairs([("job", "gateway")]).as_ref(), rows);
        fixture.store.append(batch.build()).await.unwrap();
        let expr = "sum by (team) (count_over_time({job=\"gateway\"} | logfmt [5m])) > 0";
        let rule = serde_json::json!({"alert": "Denied", "expr": expr, "labels": {"team": label}});
        fixture.evaluate(&serde_json::json!({"name": "g", "rules": [rule]}).to_string()).await;
        let messages = std::mem::take(&mut *fixture.inbox.0.lock());
        let mut quotes = 0;
        assert_eq!(messages.len(), texts.len());
        for message in messages {
            let team = message.texts.labels.get("team").unwrap().strip_prefix(prefix).unwrap();
            let (_, evidence) =
                message.texts.annotations.iter().find(|(name, _)| name == "evidence").unwrap();
            if evidence != rules::analysis::NO_EVIDENCE {
                assert_eq!(evidence.lines().last(), Some(&*format!("team={team} denied")));
                assert_eq!(evidence.matches("denied").count(), 1, "{evidence}");
                quotes += 1;
            }
        }
        assert!(quotes >= 10, "{quotes}");
    }
}

#[tokio::test]
async fn alerts_on_metrics_say_why_their_service_fails() {
    let fixture = Fixture::new();
    for (client, server) in [("user", "shop"), ("shop", "payment")] {
        for (metric, count) in [("total", 100.0), ("failed_total", 40.0)] {
            let name = format!("traces_service_graph_request_{metric}");
            let labels = Labels::from_pairs([("__name__", &*name), ("client", client), ("server", server)]);
            fixture.add_sample(labels.clone(), (START - 100) * S, 0.0).await;
            fixture.add_sample(labels, START * S, count).await;
        }
    }
    fixture
        .add_sample(
            Labels::from_pairs([("__name__", "failed_requests"), ("service", "shop")]),
            START * S,
            1.0,
        )
        .await;
    let error = Labels::from_pairs([(model::DETECTED_LEVEL, "error")]);
    let rows = (0..10).map(|second| RowRef {
        ts_ns: (START + second) * S,
        body: b"level=error msg=\"payment answered 503\"",
        metadata: error.as_ref(),
    });
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    batch.add_rows(Labels::from_pairs([("service_name", "shop")]).as_ref(), rows);
    fixture.store.append(batch.build()).await.unwrap();

    let group = "name: g\nrules:\n- alert: Failures\n  expr: failed_requests > 0\n  \
        annotations: {trefoil_wait_for_cause: 'true'}\n";
    let status = fixture.evaluate(group).await;
    let message = fixture.inbox.0.lock().pop().unwrap();
    let failure = message.failure.unwrap();
    assert_eq!(
        (failure.service.as_str(), failure.because_of, failure.waits_for_cause),
        ("shop", vec!["payment".to_owned()], true)
    );
    let [(_, evidence), (_, url)] = &*message.texts.annotations else {
        panic!("{:?}", message.texts.annotations)
    };
    let expected = "shop fails in 40 % of its requests, because of payment\n\
        \"payment answered 503\" is in 100 % of the lines of shop";
    assert_eq!(evidence, expected);
    assert!(url.starts_with("http://trefoil/ui/logs?q=") && url.contains("payment"), "{url}");
    assert_eq!(status.rules[0].alerts[0].annotations().count(), 2, "the page shows it, too");

    let other = "{name: g, rules: [{alert: Other, expr: 'count_over_time({service_name=\"shop\"}[1m])'}]}";
    fixture.evaluate(other).await;
    let message = fixture.inbox.0.lock().pop().unwrap();
    let causes = Vec::from_iter(message.causes.iter().map(|cause| cause.name.as_str()));
    assert_eq!((message.failure, causes), (None, vec!["payment"]), "its words do not tell a failure");
}

#[tokio::test]
async fn evidence_and_causes_are_those_of_the_alerts_own_service() {
    let fixture = Fixture::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    let error = Labels::from_pairs([(model::DETECTED_LEVEL, "error")]);
    let row = |second: i64, text: &'static str| RowRef {
        ts_ns: (START + second) * S,
        body: text.as_bytes(),
        metadata: error.as_ref(),
    };
    for (namespace, failed, lines, text) in [
        ("shop", 40.0, 3, "the basket store does not answer"),
        ("billing", 90.0, 9, "PayrollError: rejected\n    at Payroll.send (/app/payroll.js:1:40)"),
    ] {
        for (client, server) in [("user", "api"), ("api", "db")] {
            for (metric, count) in [("total", 100.0), ("failed_total", failed)] {
                let name = format!("traces_service_graph_request_{metric}");
                let labels =
                    [("__name__", &*name), ("client", client), ("server", server), ("namespace", namespace)];
                fixture.add_sample(Labels::from_pairs(labels), (START - 100) * S, 0.0).await;
                fixture.add_sample(Labels::from_pairs(labels), START * S, count).await;
            }
            let labels = Labels::from_pairs([("service_name", server), ("namespace", namespace)]);
            batch.add_rows(labels.as_ref(), (0..lines).map(|second| row(second, text)));
        }
    }
    let deployment = [
        ("service_name", "api"),
        ("namespace", "billing"),
        ("event", "deployment"),
        ("service_version", "payroll-2"),
    ];
    batch.add_rows(Labels::from_pairs(deployment).as_ref(), [row(0, "version payroll-2")]);
    fixture.store.append(batch.build()).await.unwrap();
    let rule = |name: &str, by: &str| {
        format!(
            "- alert: {name}\n  expr: 'sum by ({by}) (count_over_time({{service_name=\"api\"}} | detected_level=\"error\" [1m]))'\n"
        )
    };
    let group = format!(
        "name: g\nrules:\n{}{}",
        rule("Each", "service_name, namespace"),
        rule("All", "service_name")
    );
    fixture.evaluate(&group).await;
    let messages = std::mem::take(&mut *fixture.inbox.0.lock());
    let of = |namespace: Option<&str>| {
        let message =
            messages.iter().find(|message| message.texts.labels.get("namespace") == namespace).unwrap();
        let (_, evidence) = message.texts.annotations.iter().find(|(name, _)| name == "evidence").unwrap();
        (evidence.as_str(), message.failure.as_ref())
    };
    let (shop, failure) = of(Some("shop"));
    assert!(shop.starts_with("api (shop) fails in 40 % of its requests, because of db (shop)\n"), "{shop}");
    assert!(shop.contains("basket store") && !shop.to_lowercase().contains("payroll"), "{shop}");
    let services = failure
        .unwrap()
        .services()
        .map(|one| (one.name, one.place.parts().map(|(_, value)| value).collect::<String>()));
    assert_eq!(Vec::from_iter(services), [("db".into(), "shop".into()), ("api".into(), "shop".into())]);
    let (billing, _) = of(Some("billing"));
    assert!(billing.contains("runs version payroll-2") && billing.contains("PayrollError"), "{billing}");
    let expected = "The alert fits several services named api, so none is described. \
        Add the label for their namespace to the \"by\" clause of the rule.";
    // The lines that the rule has counted follow.
    let (all, failure) = of(None);
    assert_eq!((all.lines().next(), failure), (Some(expected), None));
    assert!(!all.contains("runs version"), "{all}");
}
