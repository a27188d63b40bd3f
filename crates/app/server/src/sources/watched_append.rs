//! Notices that a source cannot store what it makes.

use base::unit::MINUTE_NS;
use base::{Clock, ErrorKind, Result};
use model::{Ack, Append, Batch, BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Time after which a failure is forgotten if the source has had nothing more to write.
const FAILURE_NS: i64 = 5 * MINUTE_NS;

/// A store as one source uses it.
pub struct WatchedAppend {
    store: Arc<dyn Append>,
    clock: Clock,
    /// The tenants whose last write has failed, with its monotonic time.
    /// Its kind is [`tenant_state::StateKind::Counters`].
    failed_ns: Mutex<BTreeMap<Tenant, i64>>,
}

impl WatchedAppend {
    /// The failure that a source reports for [`WatchedAppend::failing_tenants`].
    pub const FAILURE: &str = "its samples cannot be stored";

    pub fn new(store: Arc<dyn Append>, clock: Clock) -> Arc<Self> {
        Arc::new(Self { store, clock, failed_ns: Mutex::default() })
    }

    pub fn failing_tenants(&self) -> BTreeSet<Tenant> {
        let (mut failed_ns, now_ns) = (self.failed_ns.lock(), self.clock.monotonic_ns());
        failed_ns.retain(|_, at_ns| now_ns - *at_ns < FAILURE_NS);
        failed_ns.keys().cloned().collect()
    }
}

impl Append for WatchedAppend {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            let tenant = batch.tenant().clone();
            let result = self.store.append(batch).await;
            // A limit of the tenant rejects data on purpose.
            let has_failed = result.as_ref().is_err_and(|error| {
                !matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Limit | ErrorKind::Rate)
            });
            if has_failed {
                self.failed_ns.lock().insert(tenant, self.clock.monotonic_ns())
            } else {
                self.failed_ns.lock().remove(&tenant)
            };
            result
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Error;
    use model::{BatchBuilder, Signal};

    struct FailingStore(Mutex<Option<ErrorKind>>);

    impl Append for FailingStore {
        fn append(&self, _: Batch) -> BoxFuture<'_, Result<Ack>> {
            let result = self.0.lock().map_or(Ok(Ack::default()), |kind| Err(Error::new(kind, "rejected")));
            Box::pin(std::future::ready(result))
        }
    }

    #[tokio::test]
    async fn a_tenant_fails_until_a_write_succeeds_or_none_follows() {
        let (store, clock) = (Arc::new(FailingStore(Mutex::default())), Clock::manual(0));
        let append = WatchedAppend::new(store.clone(), clock.clone());
        let (down, limited) = (Some(ErrorKind::Unavailable), Some(ErrorKind::Limit));
        for (error, count) in [(down, 1), (None, 0), (limited, 0), (down, 1)] {
            *store.0.lock() = error;
            let result = append.append(BatchBuilder::new(Tenant::single(), Signal::Sample, 0).build()).await;
            assert_eq!((result.is_err(), append.failing_tenants().len()), (error.is_some(), count));
        }
        clock.advance(FAILURE_NS);
        assert!(append.failing_tenants().is_empty());
    }
}
