//! Distinguishes services that share a name, by their place: cluster, environment or namespace.
//! `docs/internals/design/diagnosis.md` has the rules.
//!
//! `Sightings` collects the places in which one name occurs. `Namesakes` derives the distinct services from
//! them, each with a display name such as `api (staging)` and a `PlaceFilter` that selects only its streams.
//! `Services` holds the namesakes of all names.

mod filter;

pub use filter::{PlaceFilter, any_of};

use diagnosis::observations::{Name, Selectors};
use model::service::{Place, PlacePart, ServiceDirectory, ServiceId, first_value, is_named};
use model::span::RESOURCE;
use model::{Labels, LabelsRef, MatchOp, PerSignal, Signal};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

/// Returns the names of all labels that locate a service, such as its cluster or namespace.
pub fn place_label_names() -> impl Iterator<Item = &'static str> {
    PlacePart::ALL.into_iter().flat_map(PlacePart::labels).copied()
}

/// Returns only the location labels among `labels`, under their stored names.
pub fn place_labels(labels: LabelsRef<'_>) -> Labels {
    labels.filtered(|label, _| place_label_names().any(|name| is_named(label, name)))
}

/// Labels from which [`Place::of`] reads `place`.
pub fn labels_of(place: &Place) -> Labels {
    Labels::from_pairs(place.parts().map(|(part, value)| (part.name(), value)))
}

/// Returns the service on one `side` (`client` or `server`) of a service graph edge. A label without such a prefix applies to both sides.
pub fn edge_end(labels: LabelsRef<'_>, side: &str) -> ServiceId {
    let own =
        labels.iter().filter_map(|(name, value)| Some((name.strip_prefix(side)?.strip_prefix('_')?, value)));
    let own = Labels::from_pairs(own);
    let place = PlacePart::ALL.into_iter().fold(Place::of(labels), |place, part| {
        match first_value(own.as_ref(), part.labels()) {
            Some(value) => place.with(part, value),
            None => place,
        }
    });
    ServiceId { name: labels.get(side).unwrap_or_default().to_owned(), place }
}

/// Splits a display name into the service name and the values that name its place, such as the namespace.
pub fn split_display_name(text: &str) -> Option<(&str, Vec<&str>)> {
    let (name, values) = text.strip_suffix(')')?.rsplit_once(" (")?;
    (!name.is_empty()).then_some((name, values.split(", ").collect()))
}

/// The locations in which one service name was seen.
#[derive(Clone, Debug, Default)]
pub struct Sightings {
    /// Numbers of streams by their [`place_labels`].
    streams: PerSignal<BTreeMap<Labels, usize>>,
    /// Locations known from a source other than streams, such as an alert.
    places: BTreeSet<Place>,
}

impl Sightings {
    /// Records a stream.
    pub fn add(&mut self, signal: Signal, labels: LabelsRef<'_>) {
        *self.streams[signal].entry(place_labels(labels)).or_default() += 1;
    }

    /// Records that the service runs in `place`, whether or not a stream says so.
    pub fn add_place(&mut self, place: Place) {
        self.places.insert(place);
    }

    /// The places of the streams.
    pub fn stream_places(&self) -> impl Iterator<Item = Place> {
        self.streams.values().into_iter().flat_map(BTreeMap::keys).map(|labels| Place::of(labels.as_ref()))
    }
}

/// The services that share one name, with the streams in which they were found.
#[derive(Clone, Debug, Default)]
pub struct Namesakes {
    directory: ServiceDirectory,
    sightings: Sightings,
}

impl Deref for Namesakes {
    type Target = ServiceDirectory;

    fn deref(&self) -> &ServiceDirectory {
        &self.directory
    }
}

impl Namesakes {
    /// Derives the distinct services called `name` from the locations in `sightings`.
    pub fn new(name: &str, sightings: Sightings) -> Self {
        let places = sightings.stream_places().chain(sightings.places.iter().cloned()).collect();
        Self { directory: ServiceDirectory::new(name, &places), sightings }
    }

    /// The sightings from which these services were derived.
    pub fn sightings(&self) -> &Sightings {
        &self.sightings
    }

    /// The places of the services that `display_name` may mean. The name may come from another time range, in which other
    /// services were seen.
    pub fn find(&self, display_name: &str) -> Vec<&Place> {
        if let Some((place, _)) = self.display_names().find(|(_, name)| *name == display_name) {
            return vec![place];
        }
        let Some((_, values)) = split_display_name(display_name) else { return Vec::new() };
        let has_all = |place: &&Place| values.iter().all(|value| place.parts().any(|(_, own)| own == *value));
        self.services().filter(has_all).collect()
    }

    /// Returns a filter that selects, among the `signal` streams with this name, the streams of the service
    /// or group that owns `place`.
    pub fn filter(&self, signal: Signal, place: &Place) -> PlaceFilter {
        let owner = self.owner(place).unwrap_or(place);
        self.filter_by(signal, owner, |place| self.owner(place) == Some(owner))
    }

    /// Selects the streams that [may belong](ServiceDirectory::may_belong) to a service in `place`.
    pub fn filter_of_fitting(&self, signal: Signal, place: &Place) -> PlaceFilter {
        self.filter_by(signal, place, |other| self.may_belong(other, place))
    }

    fn filter_by(&self, signal: Signal, place: &Place, is_wanted: impl Fn(&Place) -> bool) -> PlaceFilter {
        let mut streams: Vec<_> = self.sightings.streams[signal].iter().collect();
        streams.sort_by_key(|(_, count)| Reverse(**count));
        let (mut wanted, others): (Vec<&Labels>, Vec<&Labels>) = streams
            .into_iter()
            .map(|(labels, _)| labels)
            .partition(|labels| is_wanted(&Place::of(labels.as_ref())));
        // If the service has no streams of this signal, the filter is built from the labels that they would
        // have.
        let prefix = if signal.has_attribute_labels() { RESOURCE } else { "" };
        let expected: Vec<_> =
            place.parts().map(|(part, value)| (format!("{prefix}{}", part.name()), value)).collect();
        let expected = Labels::from_pairs(expected.iter().map(|(name, value)| (name.as_str(), *value)));
        if wanted.is_empty() {
            wanted.push(&expected);
        }
        PlaceFilter::of_most(&wanted, &others)
    }
}

/// All known services, indexed by name.
#[derive(Clone, Debug, Default)]
pub struct Services {
    by_name: BTreeMap<String, Namesakes>,
    /// Services and groups that share their name, by their display names.
    shared: BTreeMap<String, ServiceId>,
}

impl Services {
    /// Finds the services behind the sightings of each name.
    pub fn new(sightings: BTreeMap<String, Sightings>) -> Self {
        let mut services = Self::default();
        for (name, sightings) in sightings {
            let namesakes = Namesakes::new(&name, sightings);
            for (place, display_name) in namesakes.display_names().filter(|_| namesakes.is_shared()) {
                services
                    .shared
                    .insert(display_name.to_owned(), ServiceId { name: name.clone(), place: place.clone() });
            }
            services.by_name.insert(name, namesakes);
        }
        services
    }

    /// The services of `name`, if it was seen.
    pub fn named(&self, name: &str) -> Option<&Namesakes> {
        self.by_name.get(name)
    }

    /// The services of `name`, if there are several.
    pub fn namesakes(&self, name: &str) -> Option<&Namesakes> {
        self.named(name).filter(|namesakes| namesakes.is_shared())
    }

    /// The services and groups that share their name, with their display names.
    pub fn shared(&self) -> &BTreeMap<String, ServiceId> {
        &self.shared
    }

    /// The cluster and the environment of each service, by its display name.
    pub fn environments(&self) -> BTreeMap<Name, [Name; 2]> {
        let value =
            |place: &Place, part| place.parts().find(|one| one.0 == part).map_or("", |one| one.1).into();
        let of = |place| [PlacePart::Cluster, PlacePart::Environment].map(|part| value(&place, part));
        let names = self.by_name.keys().chain(self.shared.keys());
        names.map(|name| (name.as_str().into(), of(self.identity(name).place))).collect()
    }

    /// Returns the unique display name for `service`, which identifies a service or a group of rows by its
    /// labels.
    pub fn display_name<'a>(&'a self, service: &'a ServiceId) -> &'a str {
        self.namesakes(&service.name)
            .map_or(&service.name, |namesakes| namesakes.display_name(&service.place))
    }

    /// Returns the service name as stored in labels, without the location that `display_name` may add.
    pub fn plain_name<'a>(&'a self, display_name: &'a str) -> &'a str {
        self.shared.get(display_name).map_or(display_name, |service| &service.name)
    }

    /// Resolves `display_name` to a service. An unknown service gets an empty location.
    pub fn identity(&self, display_name: &str) -> ServiceId {
        self.shared.get(display_name).cloned().unwrap_or_else(|| {
            let only =
                self.named(display_name).and_then(|all| all.services().next().filter(|_| !all.is_shared()));
            ServiceId { name: display_name.to_owned(), place: only.cloned().unwrap_or_default() }
        })
    }

    /// Returns a filter that separates the service `display_name` from other services with the same name in `signal`.
    pub fn filter(&self, signal: Signal, display_name: &str) -> PlaceFilter {
        let filter = |service: &ServiceId| Some(self.named(&service.name)?.filter(signal, &service.place));
        self.shared.get(display_name).and_then(filter).unwrap_or_default()
    }

    /// The parts of queries that select the rows of the service `display_name`.
    pub fn selectors(&self, display_name: &str) -> Selectors {
        let name = self.plain_name(display_name);
        Selectors {
            lines: self.filter(Signal::Line, display_name).selector("service_name", MatchOp::Equal, name),
            spans: self.filter(Signal::Span, display_name).span_condition(name),
        }
    }
}

#[cfg(test)]
mod tests;
