//! Decides which service the rows of a stream belong to, when several have the same name (`docs/internals/design/errors.md`).

use crate::context::{UNKNOWN_SERVICE, service_label};
use crate::id::{self, Aliases};
use model::service::{self, Place, PlacePart, ServiceDirectory, ServiceId};
use model::{Labels, Signal};
use std::collections::{BTreeMap, BTreeSet};

/// The streams of one signal that have the same service name and the same place labels, such as the namespace and the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    /// The service as these labels give it.
    pub service: ServiceId,
    /// Whether the labels are named as in [`Signal::has_attribute_labels`].
    has_attribute_labels: bool,
    /// The labels of the place, with their stored names.
    labels: Vec<(String, String)>,
}

impl Source {
    pub fn of(signal: Signal, labels: &Labels) -> Self {
        let name = labels.get(service_label(signal)).unwrap_or(UNKNOWN_SERVICE).to_owned();
        let names = PlacePart::ALL.into_iter().flat_map(PlacePart::labels);
        let pairs = names.filter_map(|name| service::pair(labels.as_ref(), name));
        Self {
            service: ServiceId { name, place: Place::of(labels.as_ref()) },
            has_attribute_labels: signal.has_attribute_labels(),
            labels: pairs.map(|(label, value)| (label.to_owned(), value.to_owned())).collect(),
        }
    }

    /// Returns the approximate memory of the source, including its overhead as an entry of a B-tree.
    pub fn held_bytes(&self) -> usize {
        let of_label =
            |(label, value): &(String, String)| 2 * size_of::<String>() + label.len() + value.len();
        2 * size_of::<Self>() + text_bytes(&self.service) + self.labels.iter().map(of_label).sum::<usize>()
    }

    /// Empty if the streams lack `label`.
    fn value(&self, label: &str) -> &str {
        self.labels.iter().find(|(own, _)| own == label).map_or("", |(_, value)| value)
    }
}

/// Bytes of the texts of `service`.
pub fn text_bytes(service: &ServiceId) -> usize {
    service.name.len() + service.place.parts().map(|(_, value)| value.len()).sum::<usize>()
}

/// A label with the values that it may have. An empty value stands for a missing label.
pub type Condition<'a> = (&'a str, BTreeSet<&'a str>);

/// One service, which may consist of several sources.
pub struct Service {
    pub id: ServiceId,
    /// The name, plus the parts of the place that distinguish the service from others with the same name.
    pub display_name: String,
    /// The hashes of the places that match only this service: its own place, and less specific ones.
    place_hashes: Vec<u64>,
}

impl Service {
    /// The ids of `error` in this service.
    pub fn aliases(&self, error: u64) -> Aliases {
        let here = self.place_hashes.iter().map(|hash| id::format_id(id::in_place(error, *hash)));
        Aliases { everywhere: id::format_id(error), here: here.collect(), ..Aliases::default() }
    }

    /// The ids of the errors with the former numbers `formers` in this service.
    pub fn former_aliases(&self, formers: &BTreeSet<u64>) -> Vec<Aliases> {
        formers.iter().map(|former| self.aliases(*former)).collect()
    }
}

/// The services that share one name.
struct Namesakes {
    sources: Vec<Source>,
    directory: ServiceDirectory,
    /// The services by place. There are also entries for rows that match several services.
    services: BTreeMap<Place, Service>,
}

impl Namesakes {
    fn new(name: &str, places: &BTreeSet<Place>, sources: Vec<Source>) -> Self {
        let directory = ServiceDirectory::new(name, places);
        let service = |(own, display_name): (&Place, &str)| {
            let fitting = reductions(own).filter(|place| directory.owner(place) == Some(own));
            let service = Service {
                id: ServiceId { name: name.to_owned(), place: own.clone() },
                display_name: display_name.to_owned(),
                place_hashes: fitting.map(|place| id::place_hash(&place)).collect(),
            };
            (own.clone(), service)
        };
        let services = directory.display_names().map(service).collect();
        Self { sources, directory, services }
    }
}

/// Returns every place made of a subset of the parts of `place`, from the empty place to `place` itself.
fn reductions(place: &Place) -> impl Iterator<Item = Place> {
    let mut all = vec![Place::default()];
    for (part, value) in place.parts() {
        let with_part: Vec<Place> = all.iter().map(|smaller| smaller.clone().with(part, value)).collect();
        all.extend(with_part);
    }
    all.into_iter()
}

/// The services that have errors, and the other services with the same names.
#[derive(Default)]
pub struct Services(BTreeMap<String, Namesakes>);

impl Services {
    /// Sources whose name is not among `with_errors` are left out.
    pub fn new<'a>(with_errors: impl Iterator<Item = &'a ServiceId>, sources: BTreeSet<Source>) -> Self {
        let mut seen: BTreeMap<&str, (BTreeSet<Place>, Vec<Source>)> = BTreeMap::new();
        for service in with_errors {
            seen.entry(&service.name).or_default().0.insert(service.place.clone());
        }
        for source in sources {
            if let Some((places, sources)) = seen.get_mut(source.service.name.as_str()) {
                places.insert(source.service.place.clone());
                sources.push(source);
            }
        }
        let named = seen
            .into_iter()
            .map(|(name, (places, sources))| (name.to_owned(), Namesakes::new(name, &places, sources)));
        Self(named.collect())
    }

    /// The first name that has more than [`service::PLACES_MAX`] places.
    pub fn crowded_name(&self) -> Option<&str> {
        self.0.iter().find(|(_, all)| all.directory.is_crowded()).map(|(name, _)| name.as_str())
    }

    /// Returns the service that rows with the labels of `service` belong to. Returns `None` if these labels were not seen and match either
    /// no service or several.
    pub fn find(&self, service: &ServiceId) -> Option<&Service> {
        let namesakes = self.0.get(&service.name)?;
        namesakes.services.get(namesakes.directory.owner(&service.place)?)
    }

    /// Conditions that separate the streams of `service` from other services with the same name.
    pub fn conditions(&self, service: &ServiceId, signal: Signal) -> Vec<Condition<'_>> {
        let Some(namesakes) = self.0.get(&service.name) else { return Vec::new() };
        let owner = namesakes.directory.owner(&service.place);
        let sources = || {
            namesakes
                .sources
                .iter()
                .filter(|source| source.has_attribute_labels == signal.has_attribute_labels())
        };
        let (own, mut others): (Vec<&Source>, Vec<&Source>) =
            sources().partition(|source| namesakes.directory.owner(&source.service.place) == owner);
        let labels: BTreeSet<&str> =
            sources().flat_map(|source| &source.labels).map(|(label, _)| label.as_str()).collect();
        let mut conditions: Vec<Condition<'_>> = labels
            .into_iter()
            .filter(|_| !own.is_empty())
            .map(|label| (label, own.iter().map(|source| source.value(label)).collect()))
            .collect();
        // A label with a single value is always part of the conditions. Other labels are added only if they exclude another
        // service with the same name.
        let is_fixed = |values: &BTreeSet<&str>| values.len() == 1 && !values.contains("");
        conditions.sort_by_key(|(_, values)| !is_fixed(values));
        conditions.retain(|(label, values)| {
            let count = others.len();
            others.retain(|other| values.contains(other.value(label)));
            is_fixed(values) || others.len() < count
        });
        conditions
    }
}

#[cfg(test)]
mod tests;
