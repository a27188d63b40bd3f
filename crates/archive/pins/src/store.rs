//! Stores each tenant's pins in a collection named after the tenant. Pins stay parsed in memory, so a change
//! encodes only the changed pin.

use crate::pin::Pin;
use crate::selections::compile_stored;
use base::unit::MS_NS;
use base::{Error, Result};
use model::{BoxFuture, PerSignal, PinnedRows, ReadPins, Signal, Tenant};
use parking_lot::Mutex;
use quota::{Charge, ObjectKind, Quotas};
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};
use tenant_state::collection::{Frame, Record, UpdateContent};
use tenant_state::{Collection, Documents, Turn};

/// Memory of a parsed pin with its record in the collection, as a multiple of [`Pin::held_bytes`].
const MEMORY_FACTOR: u64 = 3;

/// Reads and changes stored pins.
pub struct PinStore {
    documents: Documents,
    /// Set only in a server, not in CLI commands.
    quotas: OnceLock<Quotas>,
    /// The pins of each tenant that has a document. A tenant's lock is held during a read or a write attempt. This state is classified as
    /// [`tenant_state::StateKind::Pins`].
    tenants: Mutex<HashMap<Tenant, Arc<tokio::sync::Mutex<TenantPins>>>>,
    /// The most recently compiled pins for each signal's store. Retention handles one tenant at a time, so caching one tenant is enough and
    /// memory does not grow with the number of tenants.
    compiled: Mutex<PerSignal<Option<Arc<CompiledPins>>>>,
}

struct TenantPins {
    collection: Collection,
    /// Oldest first, including expired ones.
    pins: Vec<Arc<Pin>>,
    charge: Option<Charge>,
}

/// A handle to a tenant's pins. Dropping the last handle removes the entry of a tenant without a document, so requests with arbitrary
/// tenant names do not leak memory.
struct OpenPins<'a> {
    store: &'a PinStore,
    tenant: &'a Tenant,
    known: Arc<tokio::sync::Mutex<TenantPins>>,
}

impl Drop for OpenPins<'_> {
    fn drop(&mut self) {
        let mut tenants = self.store.tenants.lock();
        // A count of 2 means that only this handle and the map hold a reference.
        if Arc::strong_count(&self.known) == 2
            && self.known.try_lock().is_ok_and(|known| known.collection.version() == 0)
        {
            tenants.remove(self.tenant);
        }
    }
}

struct CompiledPins {
    tenant: Tenant,
    version: u64,
    /// For each pin, its expiry in Unix milliseconds and the rows that it keeps.
    rows: Vec<(i64, PinnedRows)>,
}

/// A change of one pin.
pub(crate) enum PinEdit {
    /// Adds the pin, or replaces the one with its id.
    Set(Arc<Pin>),
    /// Removes the pin with this id.
    Remove(String),
}

/// Derives edits from the pins that have not expired. It runs again if another node has changed the pins, and may then find that
/// its own earlier edits are already stored.
type Decide<'a> = &'a (dyn Fn(&[Arc<Pin>]) -> Result<Vec<PinEdit>> + Sync);

impl PinEdit {
    fn to_record(&self) -> Result<Record> {
        match self {
            Self::Set(pin) => to_record(pin),
            Self::Remove(id) => Ok(Record::deletion(id)),
        }
    }

    fn from_record(record: &Record) -> serde_json::Result<Self> {
        if record.is_deletion() {
            Ok(Self::Remove(String::from_utf8_lossy(&record.key).into_owned()))
        } else {
            serde_json::from_slice(&record.content).map(|pin| Self::Set(Arc::new(pin)))
        }
    }
}

fn to_record(pin: &Pin) -> Result<Record> {
    let json =
        serde_json::to_vec(pin).map_err(|error| Error::bug("a pin cannot be written").with_source(error))?;
    Ok(Record::new(&pin.id, json))
}

/// Memory that `pin` takes in a [`PinStore`].
pub(crate) fn memory_bytes(pin: &Pin) -> u64 {
    MEMORY_FACTOR * pin.held_bytes()
}

impl TenantPins {
    fn apply(&mut self, edit: PinEdit) {
        let (added, removed) = match edit {
            PinEdit::Set(pin) => match self.pins.iter_mut().find(|known| known.id == pin.id) {
                Some(known) => (memory_bytes(&pin), Some(std::mem::replace(known, pin))),
                None => {
                    self.pins.push(pin.clone());
                    (memory_bytes(&pin), None)
                }
            },
            PinEdit::Remove(id) => {
                (0, self.pins.iter().position(|pin| pin.id == id).map(|at| self.pins.remove(at)))
            }
        };
        if let Some(charge) = &mut self.charge {
            charge.set(charge.bytes() + added - removed.map_or(0, |pin| memory_bytes(&pin)));
        }
    }
}

impl PinStore {
    /// Opens the pins in `documents`.
    pub fn new(documents: Documents) -> Self {
        Self { documents, quotas: OnceLock::new(), tenants: Mutex::default(), compiled: Mutex::default() }
    }

    /// Charges the pins to the memory of `quotas` from their next read on. Only the first call counts.
    pub fn set_quotas(&self, quotas: Quotas) {
        let _ = self.quotas.set(quotas);
    }

    /// The tenants with a document, and its version.
    pub(crate) async fn versions(&self) -> Result<BTreeMap<Tenant, u64>> {
        let versions = self.documents.watched_versions("").await?.into_iter();
        Ok(versions.filter_map(|(name, version)| Some((Tenant::new(&name).ok()?, version))).collect())
    }

    /// The newest pins, including expired ones, oldest first.
    pub(crate) async fn read(&self, tenant: &Tenant) -> Result<Vec<Arc<Pin>>> {
        let open = self.open(tenant);
        let mut known = open.known.lock().await;
        self.read_into(tenant, &mut known).await?;
        Ok(known.pins.clone())
    }

    /// Returns the pins with their version. `listed` is the version that a listing shows; if that version is in memory, no
    /// request is needed.
    pub(crate) async fn read_listed(&self, tenant: &Tenant, listed: u64) -> Result<(u64, Vec<Arc<Pin>>)> {
        let open = self.open(tenant);
        let mut known = open.known.lock().await;
        if known.collection.version() > listed {
            // A restore can lower the version.
            *known = self.unread(tenant);
        }
        if known.collection.version() != listed {
            self.read_into(tenant, &mut known).await?;
        }
        Ok((known.collection.version(), known.pins.clone()))
    }

    /// Drops the pins that have expired at `now_ms`, and stores the edits of `decide`.
    pub(crate) async fn change(&self, tenant: &Tenant, now_ms: i64, decide: Decide<'_>) -> Result<()> {
        let open = self.open(tenant);
        self.documents.change(tenant.as_str(), |turn| self.try_change(turn, &open, now_ms, decide)).await
    }

    /// Makes one attempt of `change`. Returns `None` if another attempt is needed.
    async fn try_change(
        &self,
        turn: Turn<'_>,
        open: &OpenPins<'_>,
        now_ms: i64,
        decide: Decide<'_>,
    ) -> Result<Option<()>> {
        let known = &mut *open.known.lock().await;
        self.read_into(open.tenant, known).await?;
        let (current, expired): (Vec<_>, Vec<_>) =
            known.pins.iter().cloned().partition(|pin| pin.expires_ms > now_ms);
        let mut edits = Vec::from_iter(expired.iter().map(|pin| PinEdit::Remove(pin.id.clone())));
        edits.extend(decide(&current)?);
        if edits.is_empty() {
            return Ok(Some(()));
        }
        let records = edits.iter().map(PinEdit::to_record).collect::<Result<Vec<_>>>()?;
        let pins = &known.pins;
        let all = || pins.iter().map(|pin| to_record(pin)).collect::<Result<Vec<_>>>();
        if !turn.write(&mut known.collection, &records, &all).await? {
            return Ok(None);
        }
        edits.into_iter().for_each(|edit| known.apply(edit));
        Ok(Some(()))
    }

    /// Deletes the data that exists only in earlier versions of the tenant's pins document.
    pub(crate) async fn erase_history(&self, tenant: &Tenant) -> Result<()> {
        self.documents.erase_history(tenant.as_str()).await
    }

    /// Releases the memory of the pins of `tenant`.
    pub(crate) fn forget(&self, tenant: &Tenant) {
        self.tenants.lock().remove(tenant);
        for signal in Signal::ALL {
            self.compiled.lock()[signal].take_if(|compiled| compiled.tenant == *tenant);
        }
    }

    fn unread(&self, tenant: &Tenant) -> TenantPins {
        let collection = Collection::new(self.documents.clone(), tenant.as_str(), Frame::JSON_LIST);
        TenantPins { collection, pins: Vec::new(), charge: None }
    }

    fn open<'a>(&'a self, tenant: &'a Tenant) -> OpenPins<'a> {
        let unread = || Arc::new(self.unread(tenant).into());
        let known = self.tenants.lock().entry(tenant.clone()).or_insert_with(unread).clone();
        OpenPins { store: self, tenant, known }
    }

    /// Updates `known` with the changes that other nodes have written.
    async fn read_into(&self, tenant: &Tenant, known: &mut TenantPins) -> Result<()> {
        // The message of the parser may quote the pin of another team.
        let unreadable = |error: serde_json::Error| {
            let at = error.column();
            Error::corrupt(format!(
                "the document pins/{tenant} is damaged at byte {at}, or a newer release wrote it"
            ))
        };
        let update = known.collection.read().await?;
        match update.content.clone() {
            UpdateContent::Whole(content) => {
                let pins =
                    base::task::run_blocking(move || serde_json::from_slice::<Vec<Pin>>(&content)).await;
                (known.pins, known.charge) =
                    (pins.map_err(unreadable)?.into_iter().map(Arc::new).collect(), None);
            }
            UpdateContent::Changes(records) => {
                let edits: serde_json::Result<Vec<_>> = records.iter().map(PinEdit::from_record).collect();
                edits.map_err(unreadable)?.into_iter().for_each(|edit| known.apply(edit));
            }
        }
        known.collection.advance(update);
        if let (None, Some(quotas)) = (&known.charge, self.quotas.get()) {
            let bytes = known.pins.iter().map(|pin| memory_bytes(pin)).sum();
            known.charge.insert(quotas.charge(tenant, ObjectKind::Pin)).set(bytes);
        }
        Ok(())
    }

    async fn compiled(&self, tenant: &Tenant, signal: Signal, version: u64) -> Result<Arc<CompiledPins>> {
        let last = self.compiled.lock()[signal].clone();
        if let Some(last) = last.filter(|last| last.tenant == *tenant && last.version == version) {
            return Ok(last);
        }
        let (read_version, pins) = self.read_listed(tenant, version).await?;
        if read_version < version {
            return Err(Error::unavailable(format!("version {version} of pins/{tenant} cannot be read yet")));
        }
        let of_pin =
            move |pin: &Arc<Pin>| Ok((pin.expires_ms, std::mem::take(&mut compile_stored(pin)?[signal])));
        let rows = base::task::run_blocking(move || pins.iter().map(of_pin).collect::<Result<_>>()).await?;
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
