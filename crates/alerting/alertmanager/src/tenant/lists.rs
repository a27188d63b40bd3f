//! The lists of a tenant that are stored in the bucket as collections of JSON records: silences, overrides
//! and acknowledgements.
//!
//! `read_into` loads a list, or applies the changes of other nodes to it. `change_list` asks a `Plan` for an
//! `Edit`, writes only the changed records, and then applies the edit in memory. After a conflict it reads
//! the list and asks the plan again. The memory of each list is charged to the tenant.

use super::{AlertmanagerState, Environment, State};
use base::{Error, Result};
use model::Tenant;
use quota::{Charge, ObjectKind};
use serde_json::value::RawValue;
use std::collections::{BTreeMap, HashSet};
use tenant_state::Turn;
use tenant_state::collection::{Collection, Frame, Record, UpdateContent};
use tokio::sync::Mutex;

/// Names of the documents below the tenant, with the kinds of their items.
const DOCUMENTS: [(&str, ObjectKind); 5] = [
    ("silences", ObjectKind::Silence),
    ("repeated-silences", ObjectKind::Silence),
    ("restricted-silences", ObjectKind::Silence),
    ("covers", ObjectKind::OnCallOverride),
    ("acknowledgements", ObjectKind::Acknowledgement),
];

/// Position in [`DOCUMENTS`].
#[derive(Clone, Copy, Debug)]
pub(super) enum Document {
    LastingSilences,
    RepeatedSilences,
    RestrictedSilences,
    Overrides,
    Acknowledgements,
}

impl Document {
    /// Name of the document of `tenant`.
    pub(super) fn name(self, tenant: &Tenant) -> String {
        format!("{tenant}/{}", DOCUMENTS[self as usize].0)
    }
}

/// The parsed items of a list.
pub(super) trait Items: Default + Send + 'static {
    type Item: Clone + Send + Sync + 'static;

    /// Parses a record. Stored records are loaded even if they exceed the limits.
    fn parse(json: &[u8]) -> Result<Self::Item>;
    fn key(item: &Self::Item) -> String;
    fn json(item: &Self::Item) -> serde_json::Result<Vec<u8>>;

    /// White space before the record with `key`. The document is sorted by it.
    fn heading(_key: &str) -> &'static str {
        ""
    }

    fn all(&self) -> Vec<Self::Item>;
    fn apply(&mut self, edit: Edit<Self::Item>);

    /// Memory of the items, with their records in the collection.
    fn memory_bytes(&self) -> u64;
}

/// A change of a list. No key occurs twice.
pub(super) struct Edit<T> {
    /// New and changed items.
    pub put: Vec<T>,
    /// Keys of deleted items.
    pub removed: Vec<String>,
    /// Number of bytes by which the memory of the list grows.
    pub growth_bytes: u64,
}

impl<T> Default for Edit<T> {
    fn default() -> Self {
        Self { put: Vec::new(), removed: Vec::new(), growth_bytes: 0 }
    }
}

/// Says where a list is kept: its document in the bucket, and its field in the state.
pub(super) struct List<L> {
    pub document: Document,
    pub in_state: fn(&mut State) -> &mut L,
}

/// Computes an edit from the current state. The flag is true on a retry, when an earlier attempt may already
/// have been stored.
pub(super) type Plan<'a, T> = &'a (dyn Fn(&State, bool) -> Result<Edit<T>> + Sync);

struct StoredList {
    name: String,
    collection: Collection,
    charge: Charge,
}

/// The documents of all lists. Each lock is held for a read, and for an attempt to write.
pub(super) struct StoredLists([Mutex<StoredList>; DOCUMENTS.len()]);

impl StoredLists {
    pub(super) fn new(tenant: &Tenant, environment: &Environment) -> Self {
        Self(DOCUMENTS.map(|(name, kind)| {
            let name = format!("{tenant}/{name}");
            let collection = Collection::new(environment.documents.clone(), &name, Frame::JSON_LIST);
            Mutex::new(StoredList { name, collection, charge: environment.quotas.charge(tenant, kind) })
        }))
    }
}

impl AlertmanagerState {
    pub(super) async fn read_list<L: Items>(&self, list: &List<L>) -> Result<()> {
        self.read_into(list, &mut *self.stored.0[list.document as usize].lock().await).await
    }

    /// Reads the list again if `versions`, the latest document versions by name, shows that it has changed.
    pub(super) async fn refresh_list<L: Items>(
        &self,
        list: &List<L>,
        versions: &BTreeMap<String, u64>,
    ) -> Result<()> {
        let mut stored = self.stored.0[list.document as usize].lock().await;
        if versions.get(&stored.name).is_some_and(|version| *version > stored.collection.version()) {
            self.read_into(list, &mut stored).await
        } else {
            Ok(())
        }
    }

    async fn read_into<L: Items>(&self, list: &List<L>, stored: &mut StoredList) -> Result<()> {
        let update = stored.collection.read().await?;
        let corrupt =
            |error| Error::corrupt(format!("the document {} cannot be read", stored.name)).with_source(error);
        match update.content.clone() {
            UpdateContent::Changes(records) if records.is_empty() => {}
            UpdateContent::Changes(records) => {
                let edit =
                    base::task::run_blocking(move || parse_changes::<L>(&records)).await.map_err(corrupt)?;
                (list.in_state)(&mut self.state.lock()).apply(edit);
            }
            UpdateContent::Whole(content) => {
                let items =
                    base::task::run_blocking(move || parse_whole::<L>(&content)).await.map_err(corrupt)?;
                let older = std::mem::replace((list.in_state)(&mut self.state.lock()), items);
                drop(older);
            }
        }
        stored.collection.advance(update);
        stored.charge.set((list.in_state)(&mut self.state.lock()).memory_bytes());
        Ok(())
    }

    /// Changes a list in storage and in memory. If another server changes it first, `plan` decides again on its version.
    pub(super) async fn change_list<L: Items>(&self, list: &List<L>, plan: Plan<'_, L::Item>) -> Result<()> {
        self.check_ready()?;
        let name = list.document.name(&self.tenant);
        self.environment.documents.change(&name, |turn| self.try_change_list(turn, list, plan)).await
    }

    async fn try_change_list<L: Items>(
        &self,
        turn: Turn<'_>,
        list: &List<L>,
        plan: Plan<'_, L::Item>,
    ) -> Result<Option<()>> {
        let (_, kind) = DOCUMENTS[list.document as usize];
        let mut stored = self.stored.0[list.document as usize].lock().await;
        if turn.is_repeated() {
            self.read_into(list, &mut stored).await?;
        }
        let edit = plan(&self.state.lock(), turn.is_repeated())?;
        if edit.put.is_empty() && edit.removed.is_empty() {
            return Ok(Some(()));
        }
        let mut growth = self.environment.quotas.charge(&self.tenant, kind);
        growth.resize(edit.growth_bytes)?;
        let mut changes = records::<L>(edit.put.clone()).await?;
        changes.extend(edit.removed.iter().map(|key| Record::deletion(key).under(L::heading(key))));
        let needs_all = stored.collection.needs_all_records();
        let all = if needs_all { (list.in_state)(&mut self.state.lock()).all() } else { Vec::new() };
        let all = records::<L>(all).await?;
        if !turn.write(&mut stored.collection, &changes, &|| Ok(all.clone())).await? {
            return Ok(None);
        }
        let mut state = self.state.lock();
        let items = (list.in_state)(&mut state);
        items.apply(edit);
        stored.charge.set(items.memory_bytes());
        Ok(Some(()))
    }
}

async fn records<L: Items>(items: Vec<L::Item>) -> Result<Vec<Record>> {
    let is_short = items.len() <= 2;
    let encode = move || {
        let record = |item| {
            let json = L::json(item).map_err(|error| Error::bug("cannot write JSON").with_source(error))?;
            let key = L::key(item);
            Ok(Record::new(&key, json.into_boxed_slice()).under(L::heading(&key)))
        };
        items.iter().map(record).collect()
    };
    if is_short { encode() } else { base::task::run_blocking(encode).await }
}

/// Parses one record of JSON.
pub(super) fn from_json<'a, T: serde::Deserialize<'a>>(json: &'a [u8]) -> Result<T> {
    serde_json::from_slice(json).map_err(|error| Error::corrupt(error.to_string()))
}

fn parse_whole<L: Items>(content: &[u8]) -> Result<L> {
    let records: Vec<&RawValue> = from_json(content)?;
    let put = records.iter().map(|record| L::parse(record.get().as_bytes())).collect::<Result<_>>()?;
    let mut items = L::default();
    items.apply(Edit { put, ..Edit::default() });
    Ok(items)
}

/// The newest of `records` for each key, in their order.
fn parse_changes<L: Items>(records: &[Record]) -> Result<Edit<L::Item>> {
    let mut edit = Edit::default();
    let mut seen = HashSet::new();
    for record in records.iter().rev().filter(|record| seen.insert(&record.key[..])) {
        if record.is_deletion() {
            edit.removed.push(String::from_utf8_lossy(&record.key).into_owned());
        } else {
            edit.put.push(L::parse(&record.content)?);
        }
    }
    edit.put.reverse();
    Ok(edit)
}
