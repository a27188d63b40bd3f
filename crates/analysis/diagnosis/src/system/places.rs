//! The processes of each service, and the hosts and zones that they share.

use super::{Role, System};
use crate::observations::{Instance, MeasureKind, Name, Observations, Source};
use peer::address::without_port;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

/// Attributes of a [`Source`] that name its host, in order of preference. In Kubernetes, `host.name` is often
/// the name of the pod.
const HOST_ATTRIBUTES: [&str; 2] = ["k8s.node.name", "host.name"];
const ZONE_ATTRIBUTE: &str = "cloud.availability_zone";

/// One process of a service.
#[derive(Clone, Debug, Default)]
pub struct Process {
    /// The node indexes of the process's host and zone, in this order.
    pub places: [Option<usize>; 2],
    /// The index of the process in [`Observations::instances`].
    pub instance: Option<usize>,
}

impl Process {
    pub fn is_in(&self, place: usize) -> bool {
        self.places.contains(&Some(place))
    }
}

/// A process with the names of its host and zone, which may be empty.
struct Sighting<'a> {
    node: usize,
    name: &'a Name,
    places: [&'a str; 2],
    instance: Option<usize>,
}

fn places_of(source: &Source) -> [&str; 2] {
    let value = |name: &str| source.attributes.iter().find(|one| *one.0 == *name).map(|one| &*one.1);
    [HOST_ATTRIBUTES.into_iter().find_map(value), value(ZONE_ATTRIBUTE)].map(Option::unwrap_or_default)
}

fn sightings<'a>(system: &System<'a>, instances: &'a [Instance]) -> Vec<Sighting<'a>> {
    let mut all = Vec::new();
    for (index, one) in instances.iter().enumerate() {
        let name = &one.name;
        let places = [&*one.node, &*one.zone];
        let instance = Some(index);
        all.extend(system.node_id(&one.service).map(|node| Sighting { node, name, places, instance }));
    }
    let spans = system.traces.spans;
    let mut seen = HashSet::new();
    for (node, own) in system.nodes.iter().enumerate() {
        let sources = own.requests.spans.iter().map(|span| &spans[*span].source);
        for source in sources.filter(|source| seen.insert(Arc::as_ptr(source))) {
            all.push(Sighting { node, name: &source.instance, places: places_of(source), instance: None });
        }
    }
    all
}

/// Adds the processes. A host or zone becomes a node only if it has measures or several services.
pub fn add<'a>(system: &mut System<'a>, observations: &'a Observations) {
    let sightings = sightings(system, &observations.instances);
    let mut residents: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
    for one in &sightings {
        for place in one.places {
            residents.entry(place).or_default().insert(one.node);
        }
    }
    let hosts = system.services().filter(|(_, node)| node.role == Role::Host);
    let mut ids: BTreeMap<Name, usize> =
        hosts.map(|(id, node)| (without_port(&node.name).into(), id)).collect();
    for one in &sightings {
        for (index, role) in [Role::Host, Role::Zone].into_iter().enumerate() {
            let name = one.places[index];
            let mut place = system.node_id(name).or_else(|| ids.get(without_port(name)).copied());
            if place.is_none() && residents[name].len() > 1 {
                place = system.add_node(&name.into());
                place.into_iter().for_each(|id| system.nodes[id].role = role);
                ids.extend(place.map(|id| (Name::from(name), id)));
            }
            let place = place.filter(|id| system.nodes[*id].role == role);
            let process = system.nodes[one.node].processes.entry(one.name.clone()).or_default();
            process.places[index] = process.places[index].or(place);
            process.instance = process.instance.or(one.instance);
        }
    }
    add_exporters(system, observations, &ids);
}

/// Assigns a host to each scrape target that has the host's address, such as its node exporter.
fn add_exporters(system: &mut System<'_>, observations: &Observations, hosts: &BTreeMap<Name, usize>) {
    let processes = system.nodes.iter().flat_map(|node| node.processes.values());
    let zones: BTreeMap<usize, usize> =
        processes.filter_map(|one| one.places[0].zip(one.places[1])).collect();
    for measure in observations.measures.iter().filter(|measure| measure.kind == MeasureKind::Up) {
        let host = hosts.get(without_port(&measure.instance)).copied();
        if let Some((host, node)) = host.zip(system.node_id(super::owner_of(measure))) {
            let process = system.nodes[node].processes.entry(measure.instance.clone()).or_default();
            if process.places[0].is_none() {
                process.places = [Some(host), zones.get(&host).copied()];
            }
        }
    }
}
