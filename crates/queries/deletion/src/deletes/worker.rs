//! Removes the rows of requests from storage.

use crate::deletes::requests::{DeleteRequest, DeleteRequests};
use base::{ErrorKind, Result};
use model::{BoxFuture, Operate, PerSignal, Signal, Tenant};
use std::sync::Arc;
use std::time::Duration;

/// Time between two searches for requests that are due.
const INTERVAL: Duration = Duration::from_secs(10);

/// Interval between in-memory checks for requests that the holders of derived state have not received.
const DERIVED_INTERVAL: Duration = Duration::from_secs(1);

/// Tells whether this process deletes a tenant's rows for a signal. If several processes share a bucket, only one should.
pub type OwnsTenant = Box<dyn Fn(Signal, &Tenant) -> bool + Send + Sync>;

/// Settings of the worker.
pub struct WorkerConfig {
    /// How long a request can be cancelled, in nanoseconds. Stored data does not change during this period.
    pub cancel_period_ns: i64,
    /// Tells which requests this process carries out.
    pub owns_tenant: OwnsTenant,
    /// Whether the rows of a tenant are deleted, and not only hidden.
    pub deletes: Box<dyn Fn(&Tenant) -> bool + Send + Sync>,
}

impl WorkerConfig {
    fn carries_out(&self, tenant: &Tenant, request: &DeleteRequest) -> bool {
        (self.owns_tenant)(request.signal, tenant) && (self.deletes)(tenant)
    }

    /// Number of the due requests for `signal` that this process has not finished.
    pub fn backlog(&self, requests: &DeleteRequests, signal: Signal) -> usize {
        let due = requests.due(self.cancel_period_ns);
        due.iter()
            .filter(|(tenant, request, _)| request.signal == signal && self.carries_out(tenant, request))
            .count()
    }
}

/// Removes the rows of due requests from `stores`. Never returns.
pub fn run(
    requests: Arc<DeleteRequests>,
    stores: PerSignal<Arc<dyn Operate>>,
    config: WorkerConfig,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        tokio::join!(requests.follow(), hide_derived(&requests), work(&requests, &stores, &config));
    })
}

async fn hide_derived(requests: &DeleteRequests) {
    loop {
        requests.hide_derived().await;
        tokio::time::sleep(DERIVED_INTERVAL).await;
    }
}

async fn work(requests: &DeleteRequests, stores: &PerSignal<Arc<dyn Operate>>, config: &WorkerConfig) {
    loop {
        requests.refresh_if_old().await;
        // The local copy may contain a request that has since been cancelled, so it is only used to hide rows, never to delete them.
        if requests.are_current() {
            if let Err(error) = requests.separate().await {
                tracing::debug!(%error, "the data to delete is not stored separately from newer data yet");
            }
            if let Err(error) = requests.end_streams().await {
                tracing::debug!(%error, "deleted streams count as active for now");
            }
            let is_any_due = !requests.due(config.cancel_period_ns).is_empty();
            if is_any_due && requests.refresh().await.is_ok() && requests.are_current() {
                delete_due(requests, stores, config).await;
            }
            // One process does this for all tenants.
            requests.erase_expired((config.owns_tenant)(Signal::Line, &Tenant::single())).await;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn delete_due(requests: &DeleteRequests, stores: &PerSignal<Arc<dyn Operate>>, config: &WorkerConfig) {
    for (tenant, request, deletion) in requests.due(config.cancel_period_ns) {
        if !config.carries_out(&tenant, &request) {
            continue;
        }
        // A store that is starting would fail the deletion, and one that cannot start reports that itself.
        if [request.signal, Signal::Line].iter().any(|signal| stores[*signal].ready().is_err()) {
            continue;
        }
        let id = &request.id;
        let signal = request.signal.name();
        let finished = async {
            // The rows are deleted even if rewriting the alert logs fails: one lost block must not keep the values in all other
            // blocks.
            let rewritten = rewrite_alert_logs(requests, stores, &tenant, &request).await;
            if rewritten.as_ref().is_err_and(|error| error.kind() == ErrorKind::Missing) {
                return rewritten;
            }
            let planned = stores[request.signal].plan_deletion(deletion).await?;
            // The count is stored first, because a rerun after a crash finds only the remaining rows.
            let request = requests.note_count(&tenant, &request, planned.rows).await?;
            let rows = planned.run.await?.max(request.deleted_rows) + rewritten?;
            requests.erase_derived(&tenant, &request).await?;
            requests.finish(&tenant, &request, rows).await?;
            Ok::<_, base::Error>(rows)
        };
        match finished.await {
            Ok(rows) => tracing::info!(%tenant, request = id, signal, rows, "deleted data"),
            Err(error) if error.kind() == ErrorKind::Missing => {}
            Err(error) => {
                tracing::error!(
                    %tenant, request = id, signal, %error,
                    "cannot delete the data yet; it stays hidden"
                );
            }
        }
    }
}

/// Erases the values of `request` from the stored alert history and notification log. Returns the number of lines that count as deleted.
async fn rewrite_alert_logs(
    requests: &DeleteRequests,
    stores: &PerSignal<Arc<dyn Operate>>,
    tenant: &Tenant,
    request: &DeleteRequest,
) -> Result<u64> {
    let Some(rewrite) = requests.rewrite_of(tenant, request)? else { return Ok(0) };
    let is_counted = rewrite.names_own_streams();
    let lines = stores[Signal::Line].delete(rewrite).await?;
    Ok(if is_counted { lines } else { 0 })
}

#[cfg(test)]
mod tests;
