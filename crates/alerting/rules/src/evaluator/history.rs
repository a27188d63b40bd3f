//! History of alerts: a log line for each alert that begins to fire, and for each that is resolved.

use super::GroupEvaluator;
use crate::alert::{Alert, AlertState, annotation_set};
use base::unit::SECOND_NS;
use base::{Error, Result};
use model::time::rfc3339;
use model::{Append, OwnStream, Tenant};
use serde_json::json;
use std::time::Duration;
use tenant_state::alert_texts::{NOT_STORED, without_quotes};
use tokio::time::timeout;

/// Number of log lines that are built and written at a time.
const LINES_PER_WRITE: usize = 1024;

/// Timeout of a write. The evaluation waits only briefly, and the write then continues in the background.
const WRITE_TIME_MAX: Duration = Duration::from_secs(30);

impl GroupEvaluator {
    /// Writes the changes of the evaluation at `ts_ns` to the tenant's logs.
    pub(super) async fn log_changes(&mut self, ts_ns: i64) {
        let changes = self.take_changes();
        let Some(logs) = self.environment.logs.clone().filter(|_| !changes.is_empty()) else { return };
        let key = self.group.key.clone();
        let now_ns = self.environment.clock.now_ns();
        let job = base::task::spawn_job("alert_history", async move {
            let written = timeout(WRITE_TIME_MAX, write(&*logs, &key.tenant, &changes, ts_ns, now_ns)).await;
            if let Err(error) =
                written.unwrap_or_else(|_| Err(Error::unavailable("the store does not answer")))
            {
                tracing::warn!(%error, group = %key, "cannot write the history of alerts");
            }
        });
        let _ = timeout(self.recorder.patience(), job).await;
    }
}

async fn write(logs: &dyn Append, tenant: &Tenant, changes: &[Alert], ts_ns: i64, now_ns: i64) -> Result<()> {
    // Chunks bound the memory when many alerts have long annotations.
    for part in changes.chunks(LINES_PER_WRITE) {
        let lines: Vec<_> = part.iter().map(|alert| (ts_ns, line(alert))).collect();
        OwnStream::AlertHistory.write(logs, tenant, &lines, now_ns).await?;
    }
    Ok(())
}

/// The line about `alert`. It refers to the evidence, and quotes no row.
fn line(alert: &Alert) -> String {
    let state = if alert.state == AlertState::Firing { "firing" } else { "resolved" };
    let annotations = without_quotes(&alert.texts.labels, &annotation_set(alert.annotations()), NOT_STORED);
    let mut line = json!({
        "state": state,
        "labels": alert.texts.labels,
        "annotations": annotations,
        "active_since": rfc3339(alert.active_ns / SECOND_NS * SECOND_NS),
    });
    if let Some(reference) = &alert.reference {
        line["reference"] = json!(reference);
    }
    line.to_string()
}
