//! Periodic status reports, from which a Trefoil server lists its agents. The response to a report may
//! request *detail*: data, such as debug logs, that otherwise stays on the agent's host.

use super::{Client, OutboxPart, start_of};
use crate::hostname::hostname;
use crate::status::SourceRegistry;
use base::unit::MS_NS;
use parking_lot::Mutex;
use reqwest::{Method, StatusCode, Url};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use wire::agents::{AgentReport, ReportAnswer};

/// Pause after a server without a report endpoint, such as Loki, has answered 404 or 405.
pub(super) const UNKNOWN_PAUSE: Duration = Duration::from_secs(1800);
/// Maximum number of errors in a report, and the maximum length of each.
const ERRORS_MAX: usize = 10;
const ERROR_BYTES_MAX: usize = 300;
/// Longest answer to a report.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Facts about the agent that all its clients report.
#[derive(Clone, Debug, Default)]
pub struct AgentFacts {
    /// Start time of the agent, in Unix nanoseconds.
    pub started_ns: i64,
    /// State of its sources.
    pub sources: SourceRegistry,
    /// Reason why the last reload had no effect.
    pub reload_error: Arc<Mutex<Option<String>>>,
    /// Whether no client sends logs. The clients for metrics and traces then send the reports instead.
    pub has_no_log_client: Arc<AtomicBool>,
}

impl Client {
    /// Reports regularly. Never returns.
    pub(super) async fn report(&self) {
        let interval = self.config.report_interval.duration();
        // A server has one client for each part of the outbox. Only the first of them polls for detail requests.
        let asks_for_detail =
            self.outbox.detail().is_some() && OutboxPart::wanted_by(&self.config).next() == Some(self.part);
        if interval.is_zero() || self.addresses().reports.is_none() {
            std::future::pending::<()>().await;
        }
        let mut takes_reports = false;
        loop {
            // Whether this client sends the full report that puts the agent on the server's list.
            let is_listed =
                self.part == OutboxPart::Lines || self.facts.has_no_log_client.load(Ordering::Relaxed);
            if (!is_listed && !asks_for_detail) || self.locate(&self.config.tenant_id).await.is_err() {
                tokio::time::sleep(interval).await;
                continue;
            }
            let only_detail =
                || AgentReport { name: hostname(), is_only_detail: true, ..AgentReport::default() };
            let own = if is_listed { self.agent_report(interval) } else { only_detail() };
            let status = self.send_report(&self.config.tenant_id, own).await;
            takes_reports |= status.is_some_and(|status| status.is_success());
            // A 404 or 405 means that the server has no report endpoint only if no report has ever succeeded,
            // because a proxy may answer 404 while the server is down.
            let is_unknown = !takes_reports
                && matches!(status, Some(StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED));
            if is_unknown && asks_for_detail {
                tracing::warn!(
                    server = base::masked::urls(&self.server),
                    "this server takes no reports, so it cannot request the debug logs that stay on this host; turn off detail.enabled to send them"
                );
            }
            for tenant in self.other_detail_tenants().iter().filter(|_| !is_unknown) {
                self.send_report(tenant, only_detail()).await;
            }
            tokio::time::sleep(if is_unknown { UNKNOWN_PAUSE } else { interval }).await;
        }
    }

    /// Sends a report for `tenant`. Returns the HTTP status; `None` if there was no response. Failures are
    /// not logged, because pushes to the same server already report them.
    async fn send_report(&self, tenant: &str, report: AgentReport) -> Option<StatusCode> {
        let report = AgentReport { detail: self.detail_report(tenant), ..report };
        let body = serde_json::to_vec(&report).ok()?;
        let url = self.addresses().reports.as_ref()?;
        let response = self.post_json(url, tenant, body).await.ok()?;
        let status = response.status();
        if status.is_success()
            && let Some(answer) = read_answer(response).await
        {
            self.set_detail_requests(tenant, answer.detail);
        }
        Some(status)
    }

    pub(super) async fn post_json(
        &self,
        url: &Url,
        tenant: &str,
        body: Vec<u8>,
    ) -> base::Result<reqwest::Response> {
        let post = self.http.request(Method::POST, url.as_str())?;
        let tenant_header = (!tenant.is_empty()).then_some(("x-scope-orgid", tenant));
        let headers = self.config.headers.iter().chain(tenant_header);
        let post = headers.fold(post, |post, (name, value)| post.header(name, value));
        self.http.send(post.header("content-type", "application/json").body(body)).await
    }

    fn agent_report(&self, interval: Duration) -> AgentReport {
        let sources = self.facts.sources.all();
        let status = self.status.lock().clone();
        let failed = sources.iter().filter_map(|source| Some((source.known_name(), source.error.as_ref()?)));
        let reload = self.facts.reload_error.lock().clone().map(|error| format!("configuration: {error}"));
        let errors = reload
            .into_iter()
            .chain(self.outbox.losses())
            .chain(self.outbox.warning())
            .chain(failed.map(|(name, error)| format!("{name}: {error}")));
        AgentReport {
            name: hostname(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            started_ms: self.facts.started_ns / MS_NS,
            interval_ms: i64::try_from(interval.as_millis()).unwrap_or(i64::MAX),
            sources: sources.len() as u64,
            lines: sources.iter().map(|source| source.lines).sum(),
            bytes: sources.iter().map(|source| source.bytes).sum(),
            lag_bytes: sources.iter().filter_map(|source| source.lag_bytes).sum(),
            waiting_bytes: status.waiting_bytes,
            refused_lines: status.rejected_lines,
            errors: errors.take(ERRORS_MAX).map(|text| start_of(&text, ERROR_BYTES_MAX).to_owned()).collect(),
            ..AgentReport::default()
        }
    }
}

/// Parses the response to a report. An empty body gives the default; `None` if the body is too large or
/// invalid.
async fn read_answer(mut response: reqwest::Response) -> Option<ReportAnswer> {
    let mut body = Vec::new();
    while let Some(part) = response.chunk().await.ok()? {
        if body.len() + part.len() > ANSWER_BYTES_MAX {
            return None;
        }
        body.extend_from_slice(&part);
    }
    if body.is_empty() { Some(ReportAnswer::default()) } else { serde_json::from_slice(&body).ok() }
}
