//! Silences that are created while a node is unfit. Each gets an alert of its own, which the receiver must never see.

use super::deployment::{Deployment, RECOVERY};
use super::documents::{self, TENANTS};
use super::receiver::Alert;
use super::report::{Outcome, print_step};
use super::unfit::TAKEOVER_LIMIT;
use crate::chaos::client::ClusterClient;
use crate::chaos::machine::ProcessorTime;
use crate::chaos::node::Node;
use futures_util::future::join_all;
use serde_json::Value;
use std::time::{Duration, Instant};

/// Time after which a client gives up a request and sends it again.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_secs(1);

/// The alerts whose silences were accepted.
pub struct Silences(Vec<Alert>);

impl Silences {
    /// Creates a silence for each tenant on each node but `unfit`, and makes its alert true as soon as it is accepted.
    pub async fn create(deployment: &Deployment<'_>, unfit: &Node) -> Self {
        let began = Instant::now();
        let others = deployment.cluster.nodes.iter().filter(|node| node.number != unfit.number);
        let creations =
            others.flat_map(|node| TENANTS.map(|tenant| (node, tenant))).map(async |(node, tenant)| {
                let pulse = format!("{}-{}", deployment.load.epochs(), node.number);
                let alert = Alert { tenant: tenant.to_owned(), name: "SilencedLater".to_owned(), pulse };
                if let Err(problem) = create_silence(node, &alert).await {
                    deployment
                        .report
                        .add_violation(format!("{} accepts no silence of {tenant} {problem}", node.name));
                    return None;
                }
                write_series(deployment, &alert, 1.0).await;
                Some(alert)
            });
        let alerts: Vec<Alert> = join_all(creations).await.into_iter().flatten().collect();
        print_step(&format!("{} silences are accepted after {:.1?}", alerts.len(), began.elapsed()));
        Self(alerts)
    }

    /// Waits until `node` shows each alert as suppressed. An alert that never reached its Alertmanager would prove nothing.
    pub async fn check(&self, deployment: &Deployment<'_>, node: &Node) {
        let began = Instant::now();
        for alert in &self.0 {
            while let Err(problem) = check_suppressed(node, alert).await {
                if began.elapsed() > RECOVERY {
                    let problem = format!(
                        "{} does not show {alert} as suppressed after {RECOVERY:?}: {problem}",
                        node.name
                    );
                    return deployment.report.add_violation(problem);
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
    }

    /// Makes the alerts false, so that the Alertmanager of the quiet tenant can become idle again.
    pub async fn end_alerts(self, deployment: &Deployment<'_>) {
        for alert in &self.0 {
            write_series(deployment, alert, 0.0).await;
        }
    }
}

async fn create_silence(server: &ClusterClient, alert: &Alert) -> Outcome {
    let server = server.of_tenant(alert.tenant.clone());
    let began = Instant::now();
    let processor_time = ProcessorTime::now();
    let silence =
        documents::silence(&[("alertname", &alert.name), ("pulse", &alert.pulse)], "during a fault");
    loop {
        let request = server.post_json("/alertmanager/api/v2/silences", &silence);
        let answer = tokio::time::timeout(REQUEST_TIMEOUT, request)
            .await
            .unwrap_or_else(|_| Err("no answer".to_owned()));
        match answer {
            Ok(()) => return Ok(()),
            Err(error) if began.elapsed() > TAKEOVER_LIMIT => {
                return Err(format!(
                    "for {TAKEOVER_LIMIT:?}: {:.300}; {}",
                    error.trim(),
                    processor_time.explain()
                ));
            }
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

async fn write_series(deployment: &Deployment<'_>, alert: &Alert, value: f64) {
    let labels = [("__name__", "chaos_silenced"), ("pulse", alert.pulse.as_str())];
    deployment.alerts.write(&alert.tenant, &labels, value).await;
}

async fn check_suppressed(server: &ClusterClient, alert: &Alert) -> Outcome {
    let answer = server.of_tenant(alert.tenant.clone()).try_get("/alertmanager/api/v2/alerts", &[]).await?;
    let is_same = |shown: &&Value| {
        shown["labels"]["alertname"] == alert.name && shown["labels"]["pulse"] == alert.pulse
    };
    let shown = answer.as_array().into_iter().flatten().find(is_same).ok_or("it is not listed")?;
    match shown["status"]["state"].as_str() {
        Some("suppressed") => Ok(()),
        _ => Err(format!("its status is {}", shown["status"])),
    }
}
