//! Flushes all ingesters, and erases deleted rows from their write-ahead logs.

use crate::gather::Network;
use crate::handoff::Handoff;
use crate::transport::{Request, Service};
use crate::view::View;
use base::{Error, Result};
use bytes::Bytes;
use futures_util::future::{JoinAll, join_all};
use model::{
    BoxFuture, Deletion, EraseStep, Operate, PerSignal, PlannedDeletion, SeparationTimes, Signal, Tenant,
};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that writes recent rows to blocks.
pub const FLUSH: &str = "flush";

/// Name of the operation that erases earlier rows from logs.
pub const ERASE: &str = "erase";

/// Timeout for a flush on another ingester.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Serialize, Deserialize)]
struct FlushMessage {
    signal: Signal,
    /// The tenant to flush. `None` for all tenants.
    tenant: Option<Tenant>,
    /// Time until which rows of the tenant are to be stored apart from later ones.
    #[serde(default)]
    separate_until_ns: Option<i64>,
}

#[derive(Serialize, Deserialize)]
struct EraseMessage {
    signal: Signal,
    step: EraseStep,
}

fn encode(message: &impl Serialize) -> Result<Bytes> {
    let bytes = serde_json::to_vec(message);
    bytes.map(Bytes::from).map_err(|e| Error::bug("a message has no JSON").with_source(e))
}

fn silent_ingester(name: &str) -> Error {
    Error::unavailable(format!(
        "the ingester {name} may have data that is to be deleted, but it does not answer; start it, or run \
         `trefoil cluster forget {name}` if it is gone for good"
    ))
}

/// Operates on this node's store. A flush applies to the stores on all ingesters.
pub struct OperateAll {
    local: Arc<dyn Operate>,
    network: Arc<Network>,
    handoff: Arc<Handoff>,
    signal: Signal,
}

impl OperateAll {
    /// Operates `local`, the store of `signal` on this node. `handoff` flushes the rows that exist only as
    /// copies.
    pub fn new(
        local: Arc<dyn Operate>,
        network: Arc<Network>,
        handoff: Arc<Handoff>,
        signal: Signal,
    ) -> Self {
        Self { local, network, handoff, signal }
    }

    /// Erases the write-ahead logs of all ingesters before a deletion. Otherwise an ingester would bring the
    /// rows back with its next flush or start.
    async fn erase_all_logs(&self) -> Result<()> {
        for step in EraseStep::ALL {
            self.erase_logs(step).await?;
        }
        Ok(())
    }

    /// Sends a request about rows that are to be deleted to all other ingesters.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if one of them does not answer.
    fn ask_ingesters<'a>(
        &'a self,
        view: &View,
        operation: &'static str,
        body: Bytes,
    ) -> Result<JoinAll<BoxFuture<'a, Result<Bytes>>>> {
        let others = || view.all_ingesters().filter(|status| !view.is_own(&status.member.name));
        if let Some(missing) = others().find(|status| !status.is_healthy) {
            return Err(silent_ingester(&missing.member.name));
        }
        let requests = others().map(|status| {
            let request = Request { operation, body: body.clone(), timeout: FLUSH_TIMEOUT };
            self.network.transport.send(&status.member.address, request)
        });
        Ok(join_all(requests))
    }
}

impl Operate for OperateAll {
    fn flush(&self, tenant: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let body = encode(&FlushMessage {
                signal: self.signal,
                tenant: tenant.clone(),
                separate_until_ns: None,
            })?;
            let view = self.network.view.borrow().clone();
            let others = view.ingesters().filter(|status| !view.is_own(&status.member.name));
            let flushes = others.filter(|status| status.is_healthy).map(|status| {
                let request = Request { operation: FLUSH, body: body.clone(), timeout: FLUSH_TIMEOUT };
                self.network.transport.send(&status.member.address, request)
            });
            let (own, others) = tokio::join!(self.local.flush(tenant), join_all(flushes));
            own?;
            others.into_iter().try_for_each(|flushed| flushed.map(drop))?;
            self.handoff.write_all_copies(self.signal).await
        })
    }

    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        self.local.compact()
    }

    fn separate(&self, tenant: &Tenant, until_ns: i64) -> BoxFuture<'_, Result<()>> {
        let message = FlushMessage {
            signal: self.signal,
            tenant: Some(tenant.clone()),
            separate_until_ns: Some(until_ns),
        };
        let tenant = tenant.clone();
        Box::pin(async move {
            let view = self.network.view.borrow().clone();
            let requests = self.ask_ingesters(&view, FLUSH, encode(&message)?)?;
            let (own, others) = tokio::join!(self.local.separate(&tenant, until_ns), requests);
            own?;
            others.into_iter().try_for_each(|separated| separated.map(drop))
        })
    }

    fn keep_separate(&self, times: SeparationTimes) {
        self.local.keep_separate(times);
    }

    fn end_streams(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<()>> {
        self.local.end_streams(deletion)
    }

    fn delete(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<u64>> {
        Box::pin(async move {
            self.erase_all_logs().await?;
            self.local.delete(deletion).await
        })
    }

    fn plan_deletion(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<PlannedDeletion<'_>>> {
        Box::pin(async move {
            self.erase_all_logs().await?;
            self.local.plan_deletion(deletion).await
        })
    }

    fn erase_logs(&self, step: EraseStep) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let body = encode(&EraseMessage { signal: self.signal, step })?;
            let view = self.network.view.borrow().clone();
            // A missing ingester outlasts its gossip record. If it is only paused, it will flush its heads when it goes on.
            if let Some(name) = view.missing_ingesters().find(|name| !view.is_own(name)) {
                return Err(silent_ingester(name));
            }
            let requests = self.ask_ingesters(&view, ERASE, body)?;
            let (own, others) = tokio::join!(self.local.erase_logs(step), requests);
            own?;
            others.into_iter().try_for_each(|erased| erased.map(drop))
        })
    }

    fn snapshot(&self, tenant: Tenant, folder: PathBuf) -> BoxFuture<'_, Result<()>> {
        self.local.snapshot(tenant, folder)
    }

    fn ready(&self) -> Result<()> {
        self.local.ready()
    }
}

/// Answers the operation [`FLUSH`].
pub struct FlushService {
    stores: PerSignal<Arc<dyn Operate>>,
}

impl FlushService {
    /// Flushes `stores`.
    pub fn new(stores: PerSignal<Arc<dyn Operate>>) -> Self {
        Self { stores }
    }
}

impl Service for FlushService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let FlushMessage { signal, tenant, separate_until_ns } = serde_json::from_slice(&body)
                .map_err(|e| Error::invalid("cannot read the request to flush").with_source(e))?;
            let store = &self.stores[signal];
            match (tenant, separate_until_ns) {
                (Some(tenant), Some(until_ns)) => store.separate(&tenant, until_ns).await?,
                (tenant, _) => store.flush(tenant).await?,
            }
            Ok(Bytes::new())
        })
    }
}

/// Answers the operation [`ERASE`].
pub struct EraseService {
    stores: PerSignal<Arc<dyn Operate>>,
}

impl EraseService {
    /// Erases the logs of `stores`.
    pub fn new(stores: PerSignal<Arc<dyn Operate>>) -> Self {
        Self { stores }
    }
}

impl Service for EraseService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let EraseMessage { signal, step } = serde_json::from_slice(&body)
                .map_err(|e| Error::invalid("cannot read the request to erase logs").with_source(e))?;
            self.stores[signal].erase_logs(step).await?;
            Ok(Bytes::new())
        })
    }
}
