//! Joins groups that belong to the same service under different location labels, and groups that users have merged. Then assigns their
//! marks.

use super::{Collector, service_key};
use crate::group::GroupStats;
use crate::services::{Services, Source};
use crate::{id, marks, search_query};
use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of sources that are remembered. If a group's source is missing, its query also selects other services with the same name.
const SOURCES_MAX: usize = 10_000;

impl Collector {
    pub fn add_source(&mut self, source: Source) {
        let bytes = source.held_bytes();
        if self.sources.len() < SOURCES_MAX && self.sources.insert(source) {
            self.source_bytes += bytes;
        }
    }

    /// The distinct names of the services of the groups.
    pub fn service_names(&self) -> Vec<String> {
        let names: BTreeSet<&String> = self.groups.values().map(|group| &group.service.name).collect();
        names.into_iter().cloned().collect()
    }

    /// Merges the groups so that each pair of error and service has one group. Groups that the place filters exclude are dropped.
    pub fn join(&mut self, services: Arc<Services>) {
        let mut parts = Vec::from_iter(std::mem::take(&mut self.groups).into_values());
        // The first part gives the group its id. Parts from log lines are preferred, because traces may be
        // sampled and logs are not.
        parts.sort_by_key(|part| {
            Reverse((part.count > 0, part.is_from_unsampled_signal(), part.service.place.parts().count()))
        });
        for mut part in parts {
            let Some(service) = services.find(&part.service) else { continue };
            match self.groups.entry(id::in_place(part.error, id::place_hash(&service.id.place))) {
                Entry::Occupied(group) => group.into_mut().merge(&part),
                Entry::Vacant(slot) => {
                    part.aliases = service.aliases(part.error);
                    (part.service, part.display_name) = (service.id.clone(), service.display_name.clone());
                    slot.insert(part);
                }
            }
        }
        for group in self.groups.values_mut() {
            if let Some(service) = services.find(&group.service) {
                group.aliases.former = service.former_aliases(&group.formers);
            }
        }
        if !self.merges.is_empty() {
            self.apply_merges(&services);
        }
        for group in self.groups.values() {
            self.former_groups.add(group);
        }
        self.groups.retain(|_, group| group.is_selected || self.request.selects(&group.service.place));
        for group in self.groups.values_mut() {
            group.set_mark(marks::of_error(&self.marks, &group.aliases));
            let conditions = services.conditions(&group.service, group.signal);
            search_query::narrow(&mut group.query, group.signal, &group.service.name, &conditions);
        }
        let incomplete = std::mem::take(&mut self.gaps.incomplete).into_iter();
        self.gaps.incomplete =
            incomplete.map(|own| services.find(&own).map_or(own, |service| service.id.clone())).collect();
        self.services = Some(services);
    }

    /// Adds up the merged groups of each service. The target gives the result its id and texts, if it occurs in the range.
    fn apply_merges(&mut self, services: &Services) {
        let mut parts = Vec::new();
        let mut groups = BTreeMap::new();
        for (key, group) in std::mem::take(&mut self.groups) {
            match self.merges.find(&group.aliases) {
                Some((own, target)) => parts.push((key, group, own, target)),
                None => drop(groups.insert(key, group)),
            }
        }
        // The first part of each merged set absorbs the others. Parts that occur in the range come first, and
        // among them the target.
        parts.sort_by_key(|(_, part, own, target)| (part.count == 0, own != target));
        for (key, mut part, own, target) in parts {
            let key = *self.merged_keys.entry((target, service_key(&part.service))).or_insert(key);
            match groups.entry(key) {
                Entry::Occupied(group) => absorb(group.into_mut(), &part, services),
                Entry::Vacant(slot) => {
                    part.merged_ids = self.merges.set_of(target).into_iter().map(id::format_id).collect();
                    part.aliases.merged.clone_from(&part.merged_ids);
                    // Later merges must refer to an id that is in the merged set.
                    if let Some(id) = part.aliases.here.iter().find(|id| **id == id::format_id(own)) {
                        part.id.clone_from(id);
                    }
                    slot.insert(part);
                }
            }
        }
        self.groups = groups;
        // The cached shapes refer to the keys from before the merges.
        self.shapes.clear();
    }
}

/// Adds the merged group `part` to `group`, with its ids.
fn absorb(group: &mut GroupStats, part: &GroupStats, services: &Services) {
    let signal = group.signal;
    let query = group.query.clone();
    group.merge(part);
    // The query must find the error whose title the group has.
    (group.signal, group.query) = (signal, query);
    group.aliases.merged.extend(part.aliases.current().map(str::to_owned));
    if let Some(service) = services.find(&group.service) {
        group.aliases.former = service.former_aliases(&group.formers);
    }
}
