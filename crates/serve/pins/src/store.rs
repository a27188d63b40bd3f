//! The pins of each tenant, in the document `pins/<tenant>`.

use crate::pin::Pin;
use crate::selections::compile;
use base::unit::MS_NS;
use base::{Error, Result};
use model::{BoxFuture, PerSignal, PinnedRows, ReadPins, Signal, Tenant};
use parking_lot::Mutex;
use std::sync::Arc;
use tenant_state::Documents;

/// Part of the bucket with the pins.
pub const FOLDER: &str = "pins";

/// Attempts to write a document that others change at the same time.
const WRITE_ATTEMPTS: usize = 32;

/// Reads and changes stored pins.
pub struct PinStore {
    documents: Documents,
    /// The pins that each store has read last. Retention works on one tenant at a time, so memory does not grow with their number.
    compiled: Mutex<PerSignal<Option<Arc<CompiledPins>>>>,
}

struct CompiledPins {
    tenant: Tenant,
    version: u64,
    /// The rows of each pin, after its expiry in Unix milliseconds.
    rows: Vec<(i64, PinnedRows)>,
}

/// A change of the pins of a tenant, which may be repeated.
type Change<'a> = &'a (dyn Fn(&mut Vec<Pin>) -> Result<()> + Sync);

impl PinStore {
    /// Opens the pins in `documents`.
    pub fn new(documents: Documents) -> Self {
        Self { documents, compiled: Mutex::default() }
    }

    pub(crate) async fn tenants(&self) -> Result<Vec<Tenant>> {
        Ok(self
            .documents
            .watched_versions("")
            .await?
            .keys()
            .filter_map(|name| Tenant::new(name).ok())
            .collect())
    }

    /// The version of the document and its pins, including expired ones, oldest first.
    pub(crate) async fn read(&self, tenant: &Tenant) -> Result<(u64, Vec<Pin>)> {
        let Some(document) = self.documents.read(tenant.as_str()).await? else { return Ok((0, Vec::new())) };
        let pins = task::run_blocking(move || serde_json::from_slice(&document.content)).await;
        // The message of the parser may quote the pin of another team.
        let unreadable = |error: serde_json::Error| {
            let at = error.column();
            Error::corrupt(format!(
                "the document {FOLDER}/{tenant} is damaged at byte {at}, or a newer release wrote it"
            ))
        };
        Ok((document.version, pins.map_err(unreadable)?))
    }

    /// Drops the pins that have expired at `now_ms`, applies `change`, and returns the result.
    pub(crate) async fn change(&self, tenant: &Tenant, now_ms: i64, change: Change<'_>) -> Result<Vec<Pin>> {
        for _ in 0..WRITE_ATTEMPTS {
            let (version, before) = self.read(tenant).await?;
            let mut pins: Vec<Pin> = before.iter().filter(|pin| pin.expires_ms > now_ms).cloned().collect();
            change(&mut pins)?;
            if pins == before {
                return Ok(pins);
            }
            let json =
                serde_json::to_vec(&pins).map_err(|e| Error::bug("pins cannot be written").with_source(e))?;
            if self.documents.replace(tenant.as_str(), version, &json).await? {
                return Ok(pins);
            }
        }
        Err(Error::busy("too many pins are being changed at the same time; try again"))
    }

    async fn compiled(&self, tenant: &Tenant, signal: Signal, version: u64) -> Result<Arc<CompiledPins>> {
        let last = self.compiled.lock()[signal].clone();
        if let Some(last) = last.filter(|last| last.tenant == *tenant && last.version == version) {
            return Ok(last);
        }
        let (read_version, pins) = self.read(tenant).await?;
        if read_version < version {
            return Err(Error::unavailable(format!(
                "version {version} of {FOLDER}/{tenant} cannot be read yet"
            )));
        }
        let of_pin = move |pin: &Pin| Ok((pin.expires_ms, std::mem::take(&mut compile(pin)?[signal])));
        let rows = task::run_blocking(move || pins.iter().map(of_pin).collect::<Result<_>>()).await?;
        let compiled = Arc::new(CompiledPins { tenant: tenant.clone(), version: read_version, rows });
        self.compiled.lock()[signal] = Some(compiled.clone());
        Ok(compiled)
    }
}

impl ReadPins for PinStore {
    fn pinned_rows<'a>(
        &'a self,
        tenant: &'a Tenant,
        signal: Signal,
        now_ns: i64,
    ) -> BoxFuture<'a, Result<PinnedRows>> {
        Box::pin(async move {
            let versions = self.documents.watched_versions("").await?;
            // The local copy may lack a pin that another node has added.
            self.documents.check_current()?;
            let Some(version) = versions.get(tenant.as_str()) else { return Ok(PinnedRows::default()) };
            let compiled = self.compiled(tenant, signal, *version).await?;
            let current = compiled.rows.iter().filter(|(expires_ms, _)| *expires_ms > now_ns / MS_NS);
            Ok(PinnedRows(current.flat_map(|(_, rows)| rows.0.iter().cloned()).collect()))
        })
    }
}
