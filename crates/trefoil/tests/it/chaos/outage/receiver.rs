//! A webhook receiver that judges each notification when it arrives.

use super::report::Report;
use super::rule_watch::RuleWatch;
use crate::chaos::network;
use axum::Json;
use axum::extract::State;
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex};
use std::time::Instant;
use tokio::task::JoinSet;

/// One of the alerts of the test.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Alert {
    pub tenant: String,
    pub name: String,
    /// Number of a pulse; empty for other alerts.
    pub pulse: String,
}

impl std::fmt::Display for Alert {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the alert {}{} of {}", self.name, self.pulse, self.tenant)
    }
}

pub struct Receiver {
    /// Time of the last notification of each alert with each status.
    arrivals: Mutex<HashMap<(Alert, String), Instant>>,
    /// Alerts that the test has made false.
    ended: Mutex<HashSet<Alert>>,
    watch: Arc<RuleWatch>,
    report: Arc<Report>,
}

impl Receiver {
    /// Starts to listen in one of `tasks`. Returns the URL, too.
    pub async fn start(
        watch: Arc<RuleWatch>,
        report: Arc<Report>,
        tasks: &mut JoinSet<()>,
    ) -> (Arc<Self>, String) {
        let receiver = Arc::new(Self { arrivals: Mutex::default(), ended: Mutex::default(), watch, report });
        let listener = tokio::net::TcpListener::bind((network::host_address(), 0)).await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        // Open connections outlive the task, and must not report anything then.
        let state = Arc::downgrade(&receiver);
        let router = axum::Router::new().route("/", axum::routing::post(receive)).with_state(state);
        tasks.spawn(async move { axum::serve(listener, router).await.unwrap() });
        (receiver, url)
    }

    /// Time at which `alert` was last notified with `status`.
    pub fn arrival(&self, alert: &Alert, status: &str) -> Option<Instant> {
        self.arrivals.lock().unwrap().get(&(alert.clone(), status.to_owned())).copied()
    }

    /// Allows `alert` to be resolved from now on.
    pub fn allow_resolution(&self, alert: &Alert) {
        self.ended.lock().unwrap().insert(alert.clone());
    }

    fn judge(&self, alert: &Alert, status: &str) {
        if !["Always", "Pulse", "Absent", "Silenced", "SilencedLater"].contains(&alert.name.as_str()) {
            return self.report.count(|counts| counts.built_in += 1);
        }
        let is_firing = status == "firing";
        self.report.count(|counts| *(if is_firing { &mut counts.firing } else { &mut counts.resolved }) += 1);
        let earlier =
            self.arrivals.lock().unwrap().insert((alert.clone(), status.to_owned()), Instant::now());
        let problem = match (alert.name.as_str(), earlier) {
            ("Absent", _) if is_firing => "fires although its series is always written".to_owned(),
            ("Silenced" | "SilencedLater", _) if is_firing => "is sent although it is silenced".to_owned(),
            ("Absent" | "Silenced" | "SilencedLater", _) => return,
            _ if !is_firing && !self.ended.lock().unwrap().contains(alert) => {
                "is resolved while it is true".to_owned()
            }
            (_, None) => return,
            (_, Some(earlier)) if self.watch.is_near_handover(earlier) => {
                return self.report.count(|counts| counts.repeated += 1);
            }
            (_, Some(earlier)) => format!("is sent as {status} again after {:.1?}", earlier.elapsed()),
        };
        self.report.add_violation(format!("{alert} {problem}"));
    }
}

async fn receive(State(receiver): State<std::sync::Weak<Receiver>>, Json(message): Json<Value>) {
    let Some(receiver) = receiver.upgrade() else { return };
    for alert in message["alerts"].as_array().unwrap() {
        let label = |name: &str| alert["labels"][name].as_str().unwrap_or_default().to_owned();
        let key = Alert { tenant: label("tenant"), name: label("alertname"), pulse: label("pulse") };
        receiver.judge(&key, alert["status"].as_str().unwrap());
    }
}
