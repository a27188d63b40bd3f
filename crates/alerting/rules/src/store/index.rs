//! In-memory index of the groups of one tenant and API. A change touches only the affected group.

use super::document::StoredGroup;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// Groups by namespace, and in each in the order in which they were added.
#[derive(Default)]
pub(super) struct GroupIndex {
    namespaces: BTreeMap<String, Namespace>,
    next_serial: u64,
    pub totals: Totals,
}

#[derive(Default)]
struct Namespace {
    groups: BTreeMap<u64, Arc<StoredGroup>>,
    serials: HashMap<String, u64>,
}

/// Numbers over all groups.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Totals {
    pub groups: usize,
    pub rules: usize,
    pub slos: usize,
}

impl GroupIndex {
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<StoredGroup>> {
        let namespace = self.namespaces.get(namespace)?;
        namespace.groups.get(namespace.serials.get(name)?).cloned()
    }

    /// The groups of `namespace`, or of all namespaces.
    pub fn list(&self, namespace: Option<&str>) -> Vec<Arc<StoredGroup>> {
        match namespace {
            Some(name) => {
                self.namespaces.get(name).into_iter().flat_map(|all| all.groups.values()).cloned().collect()
            }
            None => self.namespaces.values().flat_map(|all| all.groups.values()).cloned().collect(),
        }
    }

    /// Adds a group at the end of its namespace, or in the place of the group with its name.
    pub fn insert(&mut self, stored: Arc<StoredGroup>) {
        let key = &stored.group.key;
        let totals = &mut self.totals;
        let namespace = self.namespaces.entry(key.namespace.clone()).or_default();
        let serial = *namespace.serials.entry(key.name.clone()).or_insert(self.next_serial);
        self.next_serial += 1;
        (totals.groups, totals.rules, totals.slos) =
            (totals.groups + 1, totals.rules + stored.size.rules, totals.slos + stored.size.slos);
        if let Some(old) = namespace.groups.insert(serial, stored) {
            self.subtract(&old);
        }
    }

    pub fn remove(&mut self, namespace: &str, name: &str) -> Option<Arc<StoredGroup>> {
        let all = self.namespaces.get_mut(namespace)?;
        let old = all.groups.remove(&all.serials.remove(name)?)?;
        if all.groups.is_empty() {
            self.namespaces.remove(namespace);
        }
        self.subtract(&old);
        Some(old)
    }

    fn subtract(&mut self, old: &StoredGroup) {
        let Totals { groups, rules, slos } = self.totals;
        self.totals =
            Totals { groups: groups - 1, rules: rules - old.size.rules, slos: slos - old.size.slos };
    }
}
