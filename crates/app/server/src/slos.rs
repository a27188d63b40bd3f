//! Tells the span metrics which SLOs to count.

use crate::cluster::SloPeers;
use rules::Ruler;
use rules::sli::SpanSli;
use spanmetrics::SpanMetrics;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Time between two requests to the other rulers. It is shorter after the start, while the node joins its cluster.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(10);

/// Shortest time between two updates while many groups change.
const PAUSE: Duration = Duration::from_millis(500);

/// Time for which an SLO is still counted after the rulers stop reporting it, so that no requests go
/// uncounted during an outage of the rulers.
const KEEP: Duration = Duration::from_secs(3600);

/// If more SLOs than this are known from other rulers, those that are no longer reported are dropped at once.
const KEPT_MAX: usize = 10_000;

/// Follows the SLOs of `ruler` and of its `peers` from now on.
pub fn start(ruler: Arc<Ruler>, peers: Option<SloPeers>, metrics: Arc<SpanMetrics>) {
    base::task::spawn_restarting("slo_counters", move || {
        follow(ruler.clone(), peers.clone(), metrics.clone())
    });
}

async fn follow(ruler: Arc<Ruler>, peers: Option<SloPeers>, metrics: Arc<SpanMetrics>) {
    let mut changes = ruler.changes();
    let started = Instant::now();
    let mut remote = BTreeMap::<SpanSli, Instant>::new();
    loop {
        if let Some(peers) = &peers {
            let slis = peers.span_slis().await;
            let now = Instant::now();
            let has_room = remote.len() <= KEPT_MAX;
            remote.retain(|_, seen| has_room && seen.elapsed() < KEEP);
            remote.extend(slis.into_iter().map(|sli| (sli, now)));
        }
        let own = ruler.span_slis();
        metrics.set_slos(
            own.iter().chain(remote.keys()).map(|sli| (&sli.tenant, sli.service.as_str(), sli.latency_ns)),
        );
        let interval = (started.elapsed() / 4).min(POLL_INTERVAL_MAX);
        tokio::time::sleep(PAUSE).await;
        let _ = tokio::time::timeout(interval, changes.changed()).await;
    }
}
