//! Pins in this process.

use api::context::Core;
use model::Signal;
use pins::{PinService, PinStore};
use std::sync::Arc;
use std::time::Duration;
use store::Division;

/// Longest time between two maintenance runs for pins. If the compaction interval is shorter, that interval
/// is used, as for retention.
const INTERVAL_MAX: Duration = Duration::from_secs(600);

/// Creates the service, and starts to measure pins and to delete expired ones.
pub fn start(core: &Core, store: Arc<PinStore>, division: Division) -> Arc<PinService> {
    store.set_quotas(core.quotas.clone());
    let service = Arc::new(PinService {
        store,
        stores: core.stores.as_ref().map(|store| store.select.clone()),
        query_memory: core.query_memory.clone(),
        quotas: core.quotas.clone(),
        clock: core.clock.clone(),
        registry: core.registry.clone(),
    });
    let interval = core.config.compactor.compaction_interval.duration();
    let interval = if interval.is_zero() { INTERVAL_MAX } else { interval.min(INTERVAL_MAX) };
    let maintained = service.clone();
    base::task::spawn_restarting("pins", move || {
        let service = maintained.clone();
        let division = division.clone();
        async move {
            let mut reported = Vec::new();
            loop {
                tokio::time::sleep(interval).await;
                service.maintain(division.leads(Signal::Line), &mut reported).await;
            }
        }
    });
    service
}
