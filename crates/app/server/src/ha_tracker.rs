//! Saves the elected replica of each Prometheus HA pair in the bucket, for restarts.

use crate::cluster::ClusterNode;
use base::unit::MS_NS;
use base::{Clock, Error, Result};
use bucket::Bucket;
use config::Config;
use push_admission::AdmissionState;
use push_admission::samples::{Election, HaTracker};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::{Document, Documents, Edit, StateKind};

/// Name of the document with all elections.
const DOCUMENT: &str = "elections";

/// Timeout for reading the saved elections at startup. Without them, the first replica of each HA pair that
/// sends samples is elected.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Creates the admission state with the saved elections, and then keeps exchanging elections with other
/// nodes.
///
/// # Errors
/// An error indicates a bug in this program.
pub async fn start(config: &Config, bucket: &Bucket, node: &ClusterNode) -> Result<Arc<AdmissionState>> {
    let config = &config.distributor.ha_tracker;
    let tracker = HaTracker::new(config.ha_tracker_failover_timeout.ns());
    let admission = Arc::new(AdmissionState::new(tracker));
    if config.enable_ha_tracker {
        let documents = Documents::open(bucket, StateKind::HaElections);
        let interval = config.ha_tracker_update_timeout.duration().max(Duration::from_secs(1));
        let first = exchange(&admission, &documents, interval);
        match tokio::time::timeout(START_TIMEOUT, first).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(%error, "cannot read the elected HA replicas"),
            Err(_) => tracing::warn!("reading the elected HA replicas from the bucket timed out"),
        }
        node.share_ha_elections(&admission);
        let shared = admission.clone();
        let clock = bucket.clock().clone();
        let silence = config.ha_tracker_failover_timeout.duration() + 2 * interval;
        base::task::spawn_restarting("ha_tracker", move || {
            synchronize(shared.clone(), documents.clone(), clock.clone(), interval, silence)
        });
    }
    Ok(admission)
}

/// Keeps exchanging elections as long as some elected replica has sent samples to any node within `silence`.
/// After that time, the next push starts a new election.
async fn synchronize(
    admission: Arc<AdmissionState>,
    documents: Documents,
    clock: Clock,
    interval: Duration,
    silence: Duration,
) {
    let mut last_error = None;
    loop {
        tokio::time::sleep(interval).await;
        let oldest_ms = clock.now_ns() / MS_NS - silence.as_millis() as i64;
        if admission.ha_tracker.elections().iter().all(|election| election.received_ms < oldest_ms) {
            continue;
        }
        match exchange(&admission, &documents, interval).await {
            Ok(()) => last_error = None,
            Err(error) => {
                let error = error.to_string();
                if last_error.as_ref() != Some(&error) {
                    tracing::warn!(%error, "cannot share the elected HA replicas");
                    last_error = Some(error);
                }
            }
        }
    }
}

/// Merges the saved elections into this node's state, and saves the elections that the bucket lacks.
async fn exchange(admission: &AdmissionState, documents: &Documents, interval: Duration) -> Result<()> {
    documents.update(DOCUMENT, |present| merge(admission, present, interval)).await
}

fn merge(admission: &AdmissionState, present: Option<Document>, interval: Duration) -> Result<Edit<()>> {
    let saved = present.map_or(Ok(Vec::new()), |document| parse(&document.content))?;
    admission.ha_tracker.merge(&saved);
    let elections = admission.ha_tracker.elections();
    // Other nodes only need to know that the elected replica is still sending, so a time that has advanced by
    // less than half an interval is not worth a write.
    let half_ms = interval.as_millis() as i64 / 2;
    let is_known = |election: &Election| {
        saved.iter().any(|other| {
            (&other.tenant, &other.cluster, &other.replica)
                == (&election.tenant, &election.cluster, &election.replica)
                && election.received_ms - other.received_ms < half_ms
        })
    };
    if elections.iter().all(is_known) {
        return Ok(Edit::Keep(()));
    }
    let content = serde_json::to_vec(&elections)
        .map_err(|error| Error::bug("cannot write the choices").with_source(error))?;
    Ok(Edit::Replace(content, ()))
}

fn parse(content: &[u8]) -> Result<Vec<Election>> {
    serde_json::from_slice(content)
        .map_err(|error| Error::corrupt(format!("the document {DOCUMENT} is damaged")).with_source(error))
}
