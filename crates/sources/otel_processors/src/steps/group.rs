//! `groupbyattrs`: moves attributes of items to their resources.

use super::Processor;
use super::settings::Settings;
use crate::data::{
    Attributes, METRIC, RESOURCE, Record, ResourceGroup, ScopeGroup, Telemetry, set_attribute,
};
use base::Result;
use indexmap::IndexMap;
use std::collections::HashMap;
use wire::otlp::value::KeyValue;

/// The processor `groupbyattrs`.
#[derive(Debug)]
pub struct GroupByAttributes {
    keys: Vec<String>,
}

impl GroupByAttributes {
    pub fn new(settings: &Settings) -> Result<Self> {
        Ok(Self { keys: settings.take("keys") })
    }

    /// Removes from `item` the attributes that move to its resource, and returns them.
    fn take<'a>(&self, item: &mut Record<'a>) -> Attributes<'a> {
        let is_moved = |pair: &KeyValue<'a>| self.keys.iter().any(|key| key.as_bytes() == &*pair.key);
        if !item.attributes().iter().any(is_moved) {
            return Vec::new();
        }
        item.attributes_mut().extract_if(.., |pair| is_moved(pair)).collect()
    }
}

/// The regrouped output. Resources are in the order of their first occurrence.
#[derive(Default)]
struct Groups<'a> {
    resources: Vec<ResourceGroup<'a>>,
    /// Indexes of resources by their attributes, and of scopes by their resource's index and their content.
    places: HashMap<Vec<u8>, usize>,
    scope_places: HashMap<(usize, Vec<u8>), usize>,
}

/// Encodes the attributes into a single key for comparison.
fn key_of(attributes: &Attributes<'_>) -> Vec<u8> {
    let mut record = Record::new(&RESOURCE);
    let mut key = Vec::new();
    record.attributes_mut().clone_from(attributes);
    record.encode(&mut key);
    key
}

impl<'a> Groups<'a> {
    /// Returns the index of the output resource that has the attributes from `of` plus the `moved` ones. Adds
    /// that resource if it is new.
    fn resource(&mut self, of: &ResourceGroup<'a>, moved: Attributes<'a>) -> usize {
        let mut resource = of.resource.clone();
        if !moved.is_empty() {
            let attributes = resource.attributes_mut();
            moved.into_iter().for_each(|pair| set_attribute(attributes, pair.key, pair.value));
        }
        *self.places.entry(key_of(resource.attributes())).or_insert_with(|| {
            self.resources.push(ResourceGroup { resource, scopes: Vec::new(), others: of.others.clone() });
            self.resources.len() - 1
        })
    }

    fn add(&mut self, resource: usize, scope: &ScopeGroup<'a>, scope_key: &[u8], item: Record<'a>) {
        let scopes = &mut self.resources[resource].scopes;
        let at = *self.scope_places.entry((resource, scope_key.to_vec())).or_insert_with(|| {
            scopes.push(ScopeGroup {
                scope: scope.scope.clone(),
                items: Vec::new(),
                others: scope.others.clone(),
            });
            scopes.len() - 1
        });
        scopes[at].items.push(item);
    }
}

/// Groups the items of `data` that have equal resources.
pub fn grouped(data: Telemetry<'_>) -> Telemetry<'_> {
    if data.resources.len() < 2 {
        return data;
    }
    GroupByAttributes { keys: Vec::new() }.group(data)
}

impl Processor for GroupByAttributes {
    fn process<'a>(&'a self, data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        Ok(self.group(data))
    }
}

impl GroupByAttributes {
    fn group<'a>(&self, mut data: Telemetry<'a>) -> Telemetry<'a> {
        let mut groups = Groups::default();
        for mut group in std::mem::take(&mut data.resources) {
            let own = groups.resource(&group, Vec::new());
            for mut scope in std::mem::take(&mut group.scopes) {
                let mut scope_key = Vec::new();
                scope.scope.encode(&mut scope_key);
                for mut item in std::mem::take(&mut scope.items) {
                    if !std::ptr::eq(item.kind(), &METRIC) {
                        let moved = self.take(&mut item);
                        let resource = if moved.is_empty() { own } else { groups.resource(&group, moved) };
                        groups.add(resource, &scope, &scope_key, item);
                        continue;
                    }
                    // Points of one metric can belong to several resources.
                    let mut points: IndexMap<Vec<u8>, (Attributes<'a>, Vec<Record<'a>>)> = IndexMap::new();
                    for mut point in item.take_inner() {
                        let moved = self.take(&mut point);
                        points.entry(key_of(&moved)).or_insert_with(|| (moved, Vec::new())).1.push(point);
                    }
                    for (moved, points) in points.into_values() {
                        let mut metric = item.clone();
                        metric.put_inner(points, true);
                        let resource = groups.resource(&group, moved);
                        groups.add(resource, &scope, &scope_key, metric);
                    }
                }
            }
        }
        data.resources = groups.resources;
        data.remove_empty();
        data
    }
}
