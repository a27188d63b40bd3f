//! Reports of the agent's scrape targets to the server that gets their samples.

use super::report::UNKNOWN_PAUSE;
use super::{Client, OutboxPart};
use crate::hostname::hostname;
use model::stream::fingerprint;
use reqwest::{StatusCode, Url};
use std::time::Duration;
use wire::targets::{TargetList, TargetReport};

/// Maximum size of the entries in a report. A server accepts 2 MiB.
const LIST_BYTES_MAX: usize = 2_000_000;
/// Pause before the first report. It doubles up to the interval, so that the first scrapes show soon.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
/// Paths at which Trefoil accepts remote write, possibly after a proxy's prefix.
const WRITE_PATHS: [&str; 4] =
    ["/prometheus/api/v1/write", "/api/v1/write", "/api/v1/push", "/api/prom/push"];

impl Client {
    /// Reports regularly while there are scrape jobs. Never returns.
    pub(super) async fn report_targets(&self) {
        let interval = self.config.report_interval.duration();
        if interval.is_zero() || self.targets_url().is_none() {
            return std::future::pending().await;
        }
        // `Backoff` does not fit: the maximum changes with the answers, and jitter would exceed the interval that a report announces.
        let mut pause = FIRST_PAUSE.min(interval);
        let mut pause_max = interval;
        // `takes_reports` is set once the server has accepted a report. `server_has_list` says that it holds
        // a non-empty list, which an empty report must clear when the last scrape job is gone.
        let mut takes_reports = false;
        let mut server_has_list = false;
        let mut last_status = StatusCode::OK;
        loop {
            tokio::time::sleep(pause.min(pause_max)).await;
            pause = pause.saturating_mul(2).min(pause_max);
            let list = self.facts.sources.scrapers.list_for(&self.server);
            let has_list = list != TargetList::default();
            if !has_list && !server_has_list {
                continue;
            }
            let located = self.locate(&self.config.tenant_id).await;
            let Some(url) = located.ok().and_then(|()| self.targets_url()) else { continue };
            // Other products use the same remote write paths, so an empty report first checks that the server
            // is Trefoil.
            let mut answer = None;
            if !takes_reports {
                answer = self.post_targets(&url, TargetList::default(), interval).await;
                takes_reports = answer == Some(StatusCode::NO_CONTENT);
            }
            if takes_reports {
                answer = self.post_targets(&url, list, interval).await;
            }
            // An outage is not logged here, because the pushes of samples already report it.
            let Some(status) = answer.filter(|status| !status.is_server_error()) else { continue };
            match status {
                StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => takes_reports = false,
                StatusCode::NO_CONTENT => server_has_list = has_list,
                _ if status.is_client_error() && status != last_status => {
                    tracing::warn!(client = self.server, %status, "the server rejects the report of scrape targets, so it does not list them");
                }
                _ => {}
            }
            last_status = status;
            // The pause grows slowly, because the server may be upgraded a moment after its agents.
            pause_max = if takes_reports { interval } else { UNKNOWN_PAUSE.max(interval) };
        }
    }

    /// Returns the status of the answer, if there is one.
    async fn post_targets(&self, url: &Url, list: TargetList, interval: Duration) -> Option<StatusCode> {
        let body = serde_json::to_vec(&self.target_report(list, interval)).ok()?;
        Some(self.post_json(url, &self.config.tenant_id, body).await.ok()?.status())
    }

    /// Returns the URL for target reports; `None` unless this client uses remote write with one of Trefoil's
    /// paths.
    fn targets_url(&self) -> Option<Url> {
        let signals = &self.config.signals;
        let has_metrics = self.part == OutboxPart::Signals
            && (signals.is_empty() || signals.iter().any(|name| name == "metrics"));
        let prefix =
            WRITE_PATHS.iter().find_map(|path| self.addresses().metrics.path().strip_suffix(path))?;
        let mut url = self.addresses().metrics.clone();
        url.set_path(&format!("{prefix}/trefoil/api/v1/targets"));
        (has_metrics && self.addresses().reports.is_some()).then_some(url)
    }

    fn target_report(&self, mut list: TargetList, interval: Duration) -> TargetReport {
        let agent = hostname();
        let removed = scrape::list::truncate(&mut list, usize::MAX, LIST_BYTES_MAX);
        if removed > 0 {
            list.warnings.push(format!(
                "the agent {agent} left {removed} entries out of its report of at most {LIST_BYTES_MAX} bytes, healthy targets first; \
                 its own /api/v1/targets has all"
            ));
        }
        let sender = format!("{} {}", self.outbox.directory().display(), self.server);
        let interval_ms = i64::try_from(interval.as_millis()).unwrap_or(i64::MAX);
        TargetReport { agent, instance: fingerprint(sender.as_bytes()).to_string(), interval_ms, list }
    }
}
