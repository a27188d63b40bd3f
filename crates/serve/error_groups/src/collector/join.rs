//! Joins the groups of the places that belong to one service, and gives them their marks.

use super::Collector;
use crate::services::{Services, Source};
use crate::{id, marks, search_query};
use model::Signal;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// Most sources that are remembered. Without its source, a group has a query that also selects its namesakes.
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

    /// Replaces the groups by one for each error and service, without those that the filters on the place exclude.
    pub fn join(&mut self, services: Arc<Services>) {
        let mut parts = Vec::from_iter(std::mem::take(&mut self.groups).into_values());
        // The first part gives the group its id. Traces may be sampled and logs are not, so lines are the steadier choice.
        parts.sort_by_key(|part| {
            Reverse((part.count > 0, part.signal == Signal::Line, part.service.place.parts().count()))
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
}
