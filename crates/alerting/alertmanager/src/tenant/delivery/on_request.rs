//! Messages that are sent on request rather than for alerts: reports, and tests of receivers.

use super::{Target, latest_start, without_secrets};
use crate::alert::Alert;
use crate::dispatch::GroupId;
use crate::memory::Memory;
use crate::message::{Message, sha256_hex};
use crate::notification_log::{Notification, Reason};
use crate::receiver::{Integration, Letter};
use crate::tenant::{Alertmanager, AlertmanagerState, PostedAlert, Setup};
use base::unit::MINUTE_NS;
use base::{Error, ErrorKind, Result};
use model::{BoxFuture, Labels};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Integrations whose services keep an incident open until it is resolved.
const INCIDENT_KINDS: [&str; 5] = ["pagerduty", "opsgenie", "victorops", "jira", "incidentio"];

/// Name of an integration, and its answer to a test alert.
type TestAnswer = (String, Result<String>);

impl Alertmanager {
    /// Sends `letter` to the mail addresses of the receiver `name` and of whoever is on call for it. Returns the last answer.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] if there is no such address; errors of the mail server.
    pub fn send_letter<'a>(&'a self, name: &'a str, letter: &'a Letter) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            let setup = self.setup();
            let now_ns = self.shared.environment.clock.now_ns();
            let receivers = setup.receivers_of(name, &self.shared.state.lock().overrides.value, now_ns);
            let mut answer = None;
            for receiver in receivers {
                let integrations = setup.receivers.get(&receiver).map_or(&[][..], Vec::as_slice);
                let group = GroupId {
                    receiver,
                    route: letter.subject.clone(),
                    labels: Labels::default(),
                    ordinal: 0,
                };
                let message = self.shared.message(&setup, &group, &setup.config.route, Vec::new(), now_ns);
                for integration in integrations.iter().filter(|integration| integration.sends_mails()) {
                    let clients = self.shared.clients_for(integration)?;
                    let sent = integration.send_letter(&clients, &setup.templates, &message, letter).await;
                    answer = Some(without_secrets(&setup, sent)?);
                }
            }
            answer.ok_or_else(|| {
                Error::invalid(format!("the Alertmanager has no receiver {name:?} with email_configs"))
            })
        })
    }

    /// Sends a test alert to the receiver `name`, and returns the response of each integration.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown receiver.
    pub fn test_receiver<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Vec<TestAnswer>>> {
        Box::pin(async move {
            let setup = self.setup();
            let now_ns = self.shared.environment.clock.now_ns();
            let missing = || Error::new(ErrorKind::Missing, format!("there is no receiver {name:?}"));
            if !setup.receivers.contains_key(name) {
                return Err(missing());
            }
            let receivers = setup.receivers_of(name, &self.shared.state.lock().overrides.value, now_ns);
            let labels = Labels::from_pairs([("alertname", "TestAlert"), ("severity", "none")]);
            let alert = PostedAlert {
                labels: labels.clone(),
                annotations: Labels::from_pairs([("summary", "This is a test of the receiver")]),
                generator_url: self.shared.environment.external_url.clone(),
                ..PostedAlert::default()
            };
            let group = GroupId { receiver: name.to_owned(), route: "{}".to_owned(), labels, ordinal: 0 };
            let message = self.shared.message(
                &setup,
                &group,
                &setup.config.route,
                vec![Alert::new(alert, now_ns, MINUTE_NS)],
                now_ns,
            );
            let mut results = Vec::new();
            let mut integrations = Vec::new();
            for receiver in &receivers {
                let own = setup.receivers.get(receiver).into_iter().flatten();
                integrations.extend(own.map(|integration| (receiver, integration)));
            }
            for (receiver, integration) in integrations {
                let notified = self.shared.send_test(&setup, receiver, integration, &message).await;
                let key = Target::new(receiver, integration, Reason::Unknown).key(&message);
                let mut entry = Notification { key, status: "test".to_owned(), ..Notification::default() };
                match &notified {
                    Ok(answer) => entry.answer.clone_from(answer),
                    Err(error) => entry.error = error.to_string(),
                }
                self.shared.log(&entry).await;
                let own = receiver == name;
                let integration =
                    if own { integration.name.clone() } else { format!("{receiver}: {}", integration.name) };
                results.push((integration, notified));
            }
            base::task::spawn_job("receiver_test", end_test(self.shared.clone(), setup, receivers, message));
            Ok(results)
        })
    }
}

impl AlertmanagerState {
    async fn send_test(
        &self,
        setup: &Setup,
        receiver: &str,
        integration: &Integration,
        message: &Message,
    ) -> Result<String> {
        // Each test gets its own incident key, because the service would merge it into an incident that is
        // still open.
        let starts_ns = message.alerts.first().map_or(0, |alert| alert.starts_ns);
        let incident = &sha256_hex(&format!("{receiver}/{starts_ns}"));
        let target = Target { incident, ..Target::new(receiver, integration, Reason::Unknown) };
        let slot = self.wait_for_slot(&target, message, None, latest_start(Instant::now())).await?;
        without_secrets(setup, self.attempt(setup, &target, message, None, &mut Memory::new(), slot).await)
    }
}

/// Closes the incidents that the test `message` has opened. Waits a minute first, so that phones have time to
/// ring.
async fn end_test(
    shared: Arc<AlertmanagerState>,
    setup: Arc<Setup>,
    receivers: Vec<String>,
    mut message: Message,
) {
    let opens_incident = |one: &&Integration| one.sends_resolved && INCIDENT_KINDS.contains(&one.kind());
    let of_receiver = |name| {
        setup.receivers.get(name).into_iter().flatten().filter(opens_incident).map(move |one| (name, one))
    };
    let opened: Vec<(&String, _)> = receivers.iter().flat_map(of_receiver).collect();
    if opened.is_empty() {
        return;
    }
    tokio::time::sleep(Duration::from_secs(60)).await;
    // The test alert lasts one minute, so the message now reports it as resolved.
    message.now_ns += MINUTE_NS;
    for (receiver, integration) in opened {
        if let Err(error) = shared.send_test(&setup, receiver, integration, &message).await {
            tracing::warn!(tenant = %shared.tenant, receiver, %error, "cannot close the incident of a test; close it by hand");
        }
    }
}
