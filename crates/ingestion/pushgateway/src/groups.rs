//! The groups of one tenant in memory, with their consistency checks and quotas.
//!
//! `apply` changes the groups at once, and saves the previous state of each in `undo`. `changed_records`
//! returns the records that must be stored. After that, `confirm` makes the changes final, or `roll_back`
//! restores the previous state.

use crate::group::{AdmittedPush, Family, Group};
use base::{Error, Result};
use bytes::Bytes;
use ingest_rules::ActiveRules;
use model::{Labels, Tenant};
use quota::{Charge, Limit, ObjectKind, Quotas};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use tenant_state::Erasure;
use tenant_state::collection::{Record, UpdateContent};
use wire::series::MetricType;

/// Size of all records of a tenant. A document may be a third larger, which leaves room for labels that new rules add.
const STORED_BYTES: Limit = Limit::fixed(48 << 20);

/// Memory for each byte of a record: the record, the parsed group, the indexes, and a snapshot or the samples that are being stored.
const MEMORY_FACTOR: u64 = 5;

/// A change of the groups of a tenant. Applying it twice has the effect of applying it once.
pub enum Change {
    Push(AdmittedPush),
    /// Deletes the group with this digest of its grouping key.
    Delete(String),
    DeleteById(String),
    /// Deletes all groups. The worker then erases their earlier versions.
    DeleteAll,
    /// Deletes the groups without a push after this time in Unix milliseconds.
    Expire(i64),
    /// Applies the rules that were added after a push.
    ApplyRules(Arc<ActiveRules>),
    /// Removes the series that these delete requests cover.
    Erase(Vec<Erasure>),
}

/// A group, with the JSON record in which it is stored.
#[derive(Clone)]
struct Entry {
    group: Arc<Group>,
    record: Bytes,
}

impl Entry {
    fn new(group: Group) -> Result<Self> {
        Ok(Self { record: group.encode()?.into(), group: Arc::new(group) })
    }
}

/// Counts how often a series occurs across the groups.
#[derive(Default)]
struct Occurrences {
    all: i32,
    /// Occurrences in families that no rule has relabelled.
    as_pushed: i32,
}

pub struct Groups {
    tenant: Tenant,
    quotas: Quotas,
    charge: Charge,
    by_key: BTreeMap<String, Entry>,
    record_bytes: u64,
    series: HashMap<Labels, Occurrences>,
    /// The type of each family, and the number of groups that have it.
    kinds: HashMap<String, (u8, i32)>,
    /// The last confirmed state of each group that has changed; `None` if the group did not exist.
    undo: BTreeMap<String, Option<Entry>>,
    /// Series that have ended and have no stale marker yet.
    pub ended: HashSet<Labels>,
    /// The delete requests of the tenant. A series that one covers gets no stale marker, which would store its labels again.
    pub erasures: Vec<Erasure>,
}

/// Reads the content of a tenant's document.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn parse_document(content: &[u8]) -> Result<Vec<Group>> {
    serde_json::from_slice(content).map_err(unreadable)
}

fn unreadable(error: serde_json::Error) -> Error {
    Error::corrupt("the stored Pushgateway groups cannot be read").with_source(error)
}

impl Groups {
    pub fn new(tenant: Tenant, quotas: Quotas) -> Self {
        Self {
            charge: quotas.charge(&tenant, ObjectKind::PushGroup),
            tenant,
            quotas,
            by_key: BTreeMap::new(),
            record_bytes: 0,
            series: HashMap::new(),
            kinds: HashMap::new(),
            undo: BTreeMap::new(),
            ended: HashSet::new(),
            erasures: Vec::new(),
        }
    }

    pub fn all(&self) -> impl ExactSizeIterator<Item = &Arc<Group>> {
        self.by_key.values().map(|entry| &entry.group)
    }

    pub fn get(&self, key: &str) -> Option<&Group> {
        self.by_key.get(key).map(|entry| &*entry.group)
    }

    pub fn records(&self) -> Vec<Record> {
        self.by_key.iter().map(|(key, entry)| Record::new(key, entry.record.clone())).collect()
    }

    /// The records of the changes that are not confirmed.
    pub fn changed_records(&self) -> Vec<Record> {
        let content =
            |key: &String| self.by_key.get(key).map(|entry| entry.record.clone()).unwrap_or_default();
        self.undo.keys().map(|key| Record::new(key, content(key))).collect()
    }

    /// Applies `change`. A push that fails changes only the failure time of its group.
    pub fn apply(&mut self, change: &Change, now_ms: i64) -> Result<()> {
        match change {
            Change::Push(push) => {
                let families = push.families.as_ref().map_err(|problem| Error::invalid(problem.to_string()));
                return families.and_then(|families| self.push(push, Some(families), now_ms)).inspect_err(
                    |_| {
                        // Ignore errors: the quotas may not allow a new group just to record its failure.
                        let _ = self.push(push, None, now_ms);
                    },
                );
            }
            Change::Delete(key) => self.set(key, None),
            Change::DeleteById(id) => self.delete_if(&|group| group.id == *id),
            Change::DeleteAll => self.delete_if(&|_| true),
            Change::Expire(until_ms) => self.delete_if(&|group| group.changed_ms() <= *until_ms),
            Change::Erase(erasures) => {
                for rest in self.all().filter_map(|group| group.without(erasures)).collect::<Vec<_>>() {
                    let key = rest.key.clone();
                    self.set(&key, (!rest.parts.is_empty()).then(|| Entry::new(rest)).transpose()?);
                }
            }
            Change::ApplyRules(rules) => {
                let limits = self.quotas.limits(&self.tenant);
                for old in self.all().cloned().collect::<Vec<_>>() {
                    if let Some(new) = old.after_new_rules(&self.tenant, rules, &limits)? {
                        self.set(&old.key, Some(Entry::new(new)?));
                    }
                }
            }
        }
        Ok(())
    }

    /// Loads the content from the bucket, ignoring the quotas.
    pub fn load(&mut self, content: &UpdateContent) -> Result<()> {
        let mut entries = Vec::new();
        match content {
            UpdateContent::Whole(document) => {
                entries.extend(self.by_key.keys().map(|key| (key.clone(), None)));
                for group in parse_document(document)? {
                    entries.push((group.key.clone(), Some(Entry::new(group)?)));
                }
            }
            UpdateContent::Changes(records) => {
                for record in records {
                    let parse = || Entry::new(serde_json::from_slice(&record.content).map_err(unreadable)?);
                    let entry = (!record.is_deletion()).then(parse).transpose()?;
                    entries.push((String::from_utf8_lossy(&record.key).into_owned(), entry));
                }
            }
        }
        entries.into_iter().for_each(|(key, entry)| self.set(&key, entry));
        self.confirm();
        Ok(())
    }

    /// Makes the changes final, and notes the series that have ended. Returns the new families.
    pub fn confirm(&mut self) -> Vec<Arc<Family>> {
        let mut new = Vec::new();
        for (key, old) in std::mem::take(&mut self.undo) {
            let old = old.map(|entry| entry.group).unwrap_or_default();
            for family in old.families() {
                let is_erased = old.erased_by(family, &self.erasures);
                self.ended.extend(
                    family.series.iter().map(|(labels, _)| labels).filter(|one| !is_erased(one)).cloned(),
                );
            }
            let kept: HashSet<_> = old.families().map(Arc::as_ptr).collect();
            let families = self.get(&key).into_iter().flat_map(Group::families);
            new.extend(families.filter(|family| !kept.contains(&Arc::as_ptr(family))).cloned());
        }
        self.ended.retain(|labels| !self.series.contains_key(labels));
        self.ended.shrink_to_fit();
        self.series.shrink_to(2 * self.series.len());
        self.kinds.shrink_to(2 * self.kinds.len());
        self.charge.set(self.record_bytes * MEMORY_FACTOR);
        new
    }

    /// Undoes the changes that are not confirmed.
    pub fn roll_back(&mut self) {
        for (key, old) in std::mem::take(&mut self.undo) {
            self.swap(&key, old);
        }
        self.charge.set(self.record_bytes * MEMORY_FACTOR);
    }

    fn push(&mut self, push: &AdmittedPush, families: Option<&[Arc<Family>]>, now_ms: i64) -> Result<()> {
        let new = Entry::new(Group::after(self.get(&push.key), push, families, now_ms))?;
        let bytes_before = self.record_bytes;
        // Take the old group out of the indexes first, so that the new one is checked only against the other
        // groups.
        let old = self.swap(&push.key, None);
        let checked = match families {
            Some(_) => {
                self.check_consistency(&new.group).and_then(|()| self.check_quotas(&new, bytes_before))
            }
            // Recording a failure needs a quota check only if it creates the group.
            None if old.is_none() => self.check_quotas(&new, bytes_before),
            None => Ok(()),
        };
        if checked.is_ok() {
            self.swap(&push.key, Some(new));
            self.undo.entry(push.key.clone()).or_insert(old);
        } else {
            self.swap(&push.key, old);
        }
        checked
    }

    /// Checks `group` against all others. The errors name only its own series.
    fn check_consistency(&self, group: &Group) -> Result<()> {
        let mut own = HashSet::new();
        for family in group.families() {
            let other_kind = self.kinds.get(&family.key).map_or(family.kind, |(kind, _)| *kind);
            for (labels, _) in &family.series {
                if other_kind != family.kind {
                    let [own, other] =
                        [family.kind, other_kind].map(|kind| MetricType::from_number(kind.into()).name());
                    return Err(Error::invalid(format!(
                        "the series {labels} has the type {own}, but its metric has the type {other} in another group; \
                         use the same type, or delete that group"
                    )));
                }
                let is_taken = self.series.get(labels).is_some_and(|count| count.as_pushed > 0);
                if !family.is_relabelled && (is_taken || !own.insert(labels)) {
                    return Err(Error::invalid(format!(
                        "the series {labels} belongs to another group or metric already; change its labels, or delete the other one"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Checks that the quotas allow `new`. `bytes_before` is the total size of the records before the entry that `new` replaces was
    /// removed.
    fn check_quotas(&mut self, new: &Entry, bytes_before: u64) -> Result<()> {
        let kind = ObjectKind::PushGroup;
        let bytes = self.record_bytes + new.record.len() as u64;
        // Equal sizes mean that no entry was removed, so the group is new.
        if self.record_bytes == bytes_before {
            self.quotas.check_count(&self.tenant, kind, self.by_key.len() + 1)?;
        }
        if bytes > bytes_before {
            self.quotas.check(
                &self.tenant,
                kind,
                STORED_BYTES,
                bytes,
                "the bytes of all Pushgateway groups",
            )?;
            self.charge.resize(bytes * MEMORY_FACTOR)?;
        }
        Ok(())
    }

    fn delete_if(&mut self, test: &dyn Fn(&Group) -> bool) {
        let keys: Vec<_> = self.all().filter(|group| test(group)).map(|group| group.key.clone()).collect();
        keys.iter().for_each(|key| self.set(key, None));
    }

    /// Replaces or deletes the group `key`, and records its previous state for `roll_back`.
    fn set(&mut self, key: &str, new: Option<Entry>) {
        if new.is_some() || self.by_key.contains_key(key) {
            let old = self.swap(key, new);
            self.undo.entry(key.to_owned()).or_insert(old);
        }
    }

    /// Replaces or deletes the group `key` and updates the indexes, without recording the change in `undo`.
    /// Returns the old entry.
    fn swap(&mut self, key: &str, new: Option<Entry>) -> Option<Entry> {
        let old = self.by_key.remove(key).inspect(|old| self.count(old, -1));
        if let Some(new) = new {
            self.count(&new, 1);
            self.by_key.insert(key.to_owned(), new);
        }
        old
    }

    /// Adds `entry` to the indexes if `sign` is 1, and removes it if `sign` is -1.
    fn count(&mut self, entry: &Entry, sign: i32) {
        self.record_bytes =
            self.record_bytes.saturating_add_signed(i64::from(sign) * entry.record.len() as i64);
        for family in entry.group.families() {
            let (kind, count) = self.kinds.entry(family.key.clone()).or_default();
            *count += sign;
            if sign > 0 {
                *kind = family.kind;
            } else if *count == 0 {
                self.kinds.remove(&family.key);
            }
            for (labels, _) in &family.series {
                let count = self.series.entry(labels.clone()).or_default();
                count.all += sign;
                count.as_pushed += if family.is_relabelled { 0 } else { sign };
                if count.all == 0 {
                    self.series.remove(labels);
                }
            }
        }
    }
}
