//! Sends the detail (debug logs and unsampled spans) that a server requests in its responses to reports.
//! Detail bypasses the outbox, where it could displace other log lines.

use super::request::requests;
use super::{Client, OutboxPart};
use crate::outbox::CLIENT_TENANT;
use crate::outbox::detail::{Detail, DetailSelection, START};
use base::unit::{MS_NS, SECOND_NS};
use base::{Error, Result};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use wal::Position;
use wire::agents::{DetailProgress, DetailReport, DetailRequest};

/// Maximum expected delay between a row's timestamp and its arrival on the disk. It includes the time that spans wait for
/// sampling.
const LATE_ROWS_NS: i64 = 120 * SECOND_NS;
/// Timeout for sending one portion of detail. The next response to a report starts a new attempt.
const PORTION_TIMEOUT: Duration = Duration::from_secs(300);
/// Maximum number of tenants, besides the client's own, for which a server is polled for detail requests.
/// `REQUESTS_MAX` limits the open requests of each tenant.
const TENANTS_MAX: usize = 100;
const REQUESTS_MAX: usize = 128;

/// The detail that one server has requested.
#[derive(Debug, Default)]
pub struct DetailWork {
    /// Open requests by tenant, from the server's latest response.
    requests: Mutex<BTreeMap<String, Vec<OpenRequest>>>,
    /// Notified when the server has answered.
    asked: Notify,
}

#[derive(Clone, Debug)]
struct OpenRequest {
    request: DetailRequest,
    /// Position after the last record that was sent.
    next: Position,
    progress: DetailProgress,
    /// Whether the agent has at least once sent all the rows that it had for this request.
    has_caught_up: bool,
}

impl Client {
    /// Returns the tenants, other than the client's own, for which the agent holds detail for this server.
    pub(super) fn other_detail_tenants(&self) -> Vec<String> {
        let names = crate::route::buffer_names(&self.config);
        let tenants: BTreeSet<String> =
            names.iter().filter_map(|name| Some(self.outbox.detail()?.tenants(name))).flatten().collect();
        let is_other = |tenant: &String| tenant != CLIENT_TENANT && *tenant != self.config.tenant_id;
        self.detail_work.requests.lock().retain(|tenant, _| !is_other(tenant) || tenants.contains(tenant));
        tenants.into_iter().filter(is_other).take(TENANTS_MAX).collect()
    }

    /// Returns the counts of the detail that the agent has sent to `tenant`; `None` if the agent keeps no detail.
    pub(super) fn detail_report(&self, tenant: &str) -> Option<DetailReport> {
        self.outbox.detail()?;
        let all = self.detail_work.requests.lock();
        let answered = all.get(tenant).into_iter().flatten().filter(|open| open.has_caught_up);
        Some(DetailReport { sent: answered.map(|open| open.progress.clone()).collect() })
    }

    /// Replaces the open requests of `tenant` with those from the response to a report. Known requests keep
    /// their progress.
    pub(super) fn set_detail_requests(&self, tenant: &str, requests: Vec<DetailRequest>) {
        let Some(detail) = self.outbox.detail() else { return };
        let mut all = self.detail_work.requests.lock();
        let before = all.remove(tenant).unwrap_or_default();
        let open = |request: DetailRequest| {
            before.iter().find(|open| open.request == request).cloned().unwrap_or_else(|| {
                let answered = detail.answered.get(&self.request_key(tenant, &request));
                let new = || DetailProgress { id: request.id.clone(), ..DetailProgress::default() };
                let has_caught_up = answered.is_some();
                let progress = answered.unwrap_or_else(new);
                OpenRequest { request, next: START, progress, has_caught_up }
            })
        };
        all.insert(tenant.to_owned(), requests.into_iter().take(REQUESTS_MAX).map(open).collect());
        self.detail_work.asked.notify_one();
    }

    fn request_key(&self, tenant: &str, request: &DetailRequest) -> String {
        format!("{}|{tenant}|{}", self.server, request.id)
    }

    /// Sends the requested detail after each response to a report. Never returns.
    pub(super) async fn send_detail(&self) {
        loop {
            self.detail_work.asked.notified().await;
            let Some(detail) = self.outbox.detail() else { continue };
            // Requests take turns with one portion each, so that a large request does not delay the others.
            let mut has_more = true;
            while std::mem::take(&mut has_more) {
                let all = self.detail_work.requests.lock().clone();
                for (tenant, requests) in all {
                    for open in requests.into_iter().filter(|open| !open.progress.is_done) {
                        match self.send_portion(detail, &tenant, open).await {
                            Ok(is_last) => has_more |= !is_last,
                            Err(error) => {
                                tracing::warn!(%error, "cannot send the detail that a server requested");
                            }
                        }
                    }
                }
            }
        }
    }

    /// Sends the next rows of a request. Returns whether there are no more at the moment.
    async fn send_portion(&self, detail: &Arc<Detail>, tenant: &str, mut open: OpenRequest) -> Result<bool> {
        let selection = DetailSelection::new(&open.request, &self.config, tenant)?;
        // Rows can arrive late, so a request stays open until `LATE_ROWS_NS` after the end of its time range.
        let is_over = self.outbox.clock().now_ns()
            > open.request.end_ms.saturating_mul(MS_NS).saturating_add(LATE_ROWS_NS);
        let log = detail.clone();
        let from = open.next;
        let read = base::task::spawn_blocking_job("detail_read", move || log.read(&selection, from)).await;
        let portion = read.map_err(|error| Error::bug("reading detail panicked").with_source(error))??;
        let send = async {
            for part in OutboxPart::wanted_by(&self.config) {
                for request in requests(std::slice::from_ref(&portion.record), &self.config, part) {
                    self.deliver(request).await;
                }
            }
        };
        let sent = tokio::time::timeout(PORTION_TIMEOUT, send).await;
        sent.map_err(|_| Error::unavailable(format!("the server has not taken it in {PORTION_TIMEOUT:?}")))?;
        open.next = portion.next;
        open.has_caught_up |= portion.is_last;
        open.progress.lines += portion.lines;
        open.progress.spans += portion.spans;
        open.progress.is_done = portion.is_last && is_over;
        if open.progress.is_done {
            detail.answered.add(self.request_key(tenant, &open.request), open.progress.clone());
        }
        let mut all = self.detail_work.requests.lock();
        if let Some(known) =
            all.get_mut(tenant).into_iter().flatten().find(|known| known.request == open.request)
        {
            *known = open;
        }
        Ok(portion.is_last)
    }
}
