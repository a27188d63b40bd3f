//! Reports of the agent's scrape targets to the server that gets their samples.

use super::report::UNKNOWN_PAUSE;
use super::{Client, OutboxPart};
use crate::hostname::hostname;
use model::stream::fingerprint;
use reqwest::{StatusCode, Url};
use std::time::Duration;
use wire::targets::{TargetList, TargetReport};

/// Size of the entries of a report. A server accepts 2 MiB.
const LIST_BYTES_MAX: usize = 2_000_000;
/// Pause before the first report. It doubles up to the interval, so that the first scrapes show soon.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
/// Paths at which Trefoil takes remote write. A proxy's prefix may stand before them.
const WRITE_PATHS: [&str; 4] =
    ["/prometheus/api/v1/write", "/api/v1/write", "/api/v1/push", "/api/prom/push"];

impl Client {
    /// Reports regularly while there are scrape jobs. Never returns.
    pub(super) async fn report_targets(&self) {
        let interval = self.config.report_interval.duration();
        let Some(url) = self.targets_url().filter(|_| !interval.is_zero()) else {
            return std::future::pending().await;
        };
        let (mut pause, mut server_has_list, mut last_status) =
            (FIRST_PAUSE.min(interval), false, StatusCode::OK);
        loop {
            tokio::time::sleep(pause).await;
            pause = pause.saturating_mul(2).min(interval);
            let list = self.facts.sources.scrapers.list_for(&self.server);
            let has_list = list != TargetList::default();
            if !has_list && !server_has_list {
                continue;
            }
            let Ok(body) = serde_json::to_vec(&self.target_report(list, interval)) else { continue };
            // The pushes of samples report a server that is down.
            let Ok(response) = self.post_json(&url, &self.config.tenant_id, body).await else { continue };
            match response.status() {
                StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => pause = UNKNOWN_PAUSE,
                status if status.is_success() => server_has_list = has_list,
                status if status.is_client_error() && status != last_status => {
                    tracing::warn!(client = self.server, %status, "the server rejects the report of scrape targets, so it does not list them");
                }
                _ => {}
            }
            last_status = response.status();
        }
    }

    /// `None` unless this client sends samples by remote write to a path that Trefoil has.
    fn targets_url(&self) -> Option<Url> {
        let signals = &self.config.signals;
        let has_metrics = self.part == OutboxPart::Signals
            && (signals.is_empty() || signals.iter().any(|name| name == "metrics"));
        let prefix = WRITE_PATHS.iter().find_map(|path| self.addresses.metrics.path().strip_suffix(path))?;
        let mut url = self.addresses.metrics.clone();
        url.set_path(&format!("{prefix}/trefoil/api/v1/targets"));
        (has_metrics && self.addresses.reports.is_some()).then_some(url)
    }

    fn target_report(&self, mut list: TargetList, interval: Duration) -> TargetReport {
        let (agent, removed) = (hostname(), scrape::list::truncate(&mut list, usize::MAX, LIST_BYTES_MAX));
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
