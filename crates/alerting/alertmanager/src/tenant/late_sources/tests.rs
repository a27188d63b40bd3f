use crate::AlertmanagerService;
use crate::tenant::tests::{S, START, config, environment, pass_interval, posted, settle};
use crate::tenant::{Alertmanager, ConfigFiles, PostedAlert};
use crate::testing::{Requests, server};
use bucket::Bucket;
use model::Tenant;
use std::sync::Arc;

/// The Alertmanager of a process that has just started.
async fn restarted() -> (Arc<Alertmanager>, Requests) {
    let (url, requests) = server(&[]).await;
    let environment = Arc::into_inner(environment(&Bucket::memory(), &Arc::default())).unwrap();
    let files = ConfigFiles { alertmanager_config: config(&url), ..ConfigFiles::default() };
    (AlertmanagerService::new(environment, files.setup().unwrap()).for_tenant(&Tenant::single()), requests)
}

fn old(name: &str, severity: &str) -> PostedAlert {
    PostedAlert { starts_ns: Some(START - 600 * S), ..posted(name, severity) }
}

async fn notified(alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<String> {
    settle(alertmanager).await;
    let name = |(_, body): (String, String)| {
        let body: serde_json::Value = serde_json::from_str(&body).unwrap();
        body["groupLabels"]["alertname"].as_str().unwrap().to_owned()
    };
    let mut names: Vec<_> = std::iter::from_fn(|| requests.try_recv().ok()).map(name).collect();
    names.sort();
    names
}

#[tokio::test]
async fn an_inhibited_alert_that_returns_before_its_source_is_not_sent() {
    let (alertmanager, mut requests) = restarted().await;
    alertmanager.put(vec![old("Target", "info")]).unwrap();
    assert_eq!(notified(&alertmanager, &mut requests).await, [""; 0]);
    pass_interval(&alertmanager);
    alertmanager.put(vec![old("Source", "page")]).unwrap();
    assert_eq!(notified(&alertmanager, &mut requests).await, ["Source"]);
    pass_interval(&alertmanager);
    assert_eq!(notified(&alertmanager, &mut requests).await, [""; 0]);
}

#[tokio::test]
async fn only_old_targets_wait_and_only_for_two_minutes() {
    let (alertmanager, mut requests) = restarted().await;
    alertmanager.ready().await;
    alertmanager.shared.environment.clock.advance(90 * S);
    let brief = PostedAlert { ends_ns: Some(START + 100 * S), ..old("Brief", "info") };
    alertmanager
        .put(vec![old("Target", "info"), old("Other", "none"), posted("New", "info"), brief])
        .unwrap();
    assert_eq!(notified(&alertmanager, &mut requests).await, ["Brief", "New", "Other"]);
    alertmanager.shared.environment.clock.advance(30 * S);
    alertmanager.shared.has_changed.notify_one();
    assert_eq!(notified(&alertmanager, &mut requests).await, ["Target"]);
}

#[test]
fn a_further_takeover_does_not_prolong_a_running_wait() {
    let mut wait = super::SourceWait::OVER;
    for (arrived_s, until_s) in [(0, 120), (100, 120), (130, 250)] {
        wait.begin(arrived_s * S, 0);
        assert_eq!(wait.until_ns, until_s * S);
    }
}
