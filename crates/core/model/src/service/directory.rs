//! Groups the places in which a service name was seen into distinct services. The rules are in
//! `docs/internals/design/diagnosis.md#the-identity-of-a-service`.
//!
//! A `Place` says where a service runs. It consists of parts, such as the namespace, and any part may be
//! missing. `places_by_service` fills in the missing parts of each place from the places that do not
//! contradict it. Places that become equal are one service. For example, if `api` was seen in the namespace
//! `prod` and also without a namespace, there is one service. If it was also seen in `staging`, there are
//! two, and the rows without a namespace form a separate group.

use super::{Place, PlacePart};
use std::collections::{BTreeMap, BTreeSet};

/// Missing parts are filled in only if a name has at most this many places, because the work is quadratic.
pub const PLACES_MAX: usize = 200;

/// The services that share one name. Rows that fit several of these services form a separate group, which is not a service.
#[derive(Clone, Debug, Default)]
pub struct ServiceDirectory {
    name: String,
    /// Maps each observed place to the place of its service or group. The latter has only parts that occur in
    /// the service's own rows, so that an alert is never routed by a guessed part.
    owners: BTreeMap<Place, Place>,
    services: BTreeSet<Place>,
    /// Unique names of the services and groups.
    display_names: BTreeMap<Place, String>,
}

impl ServiceDirectory {
    /// Works out the distinct services from the `places` in which `name` was seen, in any signal.
    pub fn new(name: &str, places: &BTreeSet<Place>) -> Self {
        let mut directory = Self { name: name.to_owned(), ..Self::default() };
        // Rows that fit several services keep their place.
        directory.owners.extend(places.iter().map(|place| (place.clone(), place.clone())));
        let services =
            if directory.is_crowded() { fullest_places(places) } else { places_by_service(places) };
        for own in services {
            let service = own.iter().fold(Place::default(), |all, place| all.with_parts_of(place));
            directory.owners.extend(own.into_iter().map(|place| (place.clone(), service.clone())));
            directory.services.insert(service);
        }
        directory.display_names = display_names(name, &directory.owners.values().collect());
        directory
    }

    /// Whether several services have the name.
    pub fn is_shared(&self) -> bool {
        self.display_names.len() > 1
    }

    /// Whether there are more than [`PLACES_MAX`] places, in which case missing parts are not filled in.
    pub fn is_crowded(&self) -> bool {
        self.owners.len() > PLACES_MAX
    }

    /// The places of the services.
    pub fn services(&self) -> impl Iterator<Item = &Place> {
        self.services.iter()
    }

    /// The places of the services and groups, with their unique names.
    pub fn display_names(&self) -> impl Iterator<Item = (&Place, &str)> {
        self.display_names.iter().map(|(place, name)| (place, name.as_str()))
    }

    /// Returns the place of the service or group that rows from `place` belong to. Returns `None` if `place`
    /// was never observed and does not fit exactly one service.
    pub fn owner(&self, place: &Place) -> Option<&Place> {
        self.owners.get(place).or_else(|| {
            let place = with_namespace(place, self.owners.keys());
            let mut fitting = self.services.iter().filter(|service| !service.contradicts(&place));
            fitting.next().filter(|_| fitting.next().is_none())
        })
    }

    /// The place of the service that rows from `place` belong to; `None` if they fit several services, or none.
    pub fn service_at(&self, place: &Place) -> Option<&Place> {
        self.services.get(self.owner(place)?)
    }

    /// Whether rows from `place` belong to the service at `service`, or fit several services that include it.
    pub fn may_belong(&self, place: &Place, service: &Place) -> bool {
        !self.owners.get(place).unwrap_or(place).contradicts(service)
    }

    /// Returns the name to show to users: `api` if only one service has the name, and otherwise the name with
    /// its distinguishing parts, as in `api (staging)`.
    pub fn display_name(&self, place: &Place) -> &str {
        self.owner(place).and_then(|owner| self.display_names.get(owner)).unwrap_or(&self.name)
    }

    /// The parts that `place` would need to distinguish between the services that it fits.
    pub fn missing_parts(&self, place: &Place) -> Vec<PlacePart> {
        let fitting = || self.display_names.keys().filter(|other| !other.contradicts(place));
        let differs =
            |part: &PlacePart| fitting().filter_map(|one| one.get(*part)).collect::<BTreeSet<_>>().len() > 1;
        let parts: Vec<_> = PlacePart::ALL.into_iter().filter(differs).collect();
        if parts.is_empty() { vec![PlacePart::Namespace] } else { parts }
    }
}

/// Groups `places` by service. Places that fit several services are left out.
fn places_by_service(places: &BTreeSet<Place>) -> Vec<Vec<&Place>> {
    let all: Vec<Place> = places.iter().map(|place| with_namespace(place, places.iter())).collect();
    // A place whose parts are a subset of another place's parts is not evidence of a separate service.
    let fullest: Vec<&Place> =
        all.iter().filter(|place| !all.iter().any(|other| other.extends(place))).collect();
    // Adds to `own` the parts of all fullest places that fit it. Returns `None` if those places contradict
    // each other, which means that `own` fits several services.
    let complete = |own: &Place| {
        let mut fitting = fullest.iter().filter(|other| !other.contradicts(own));
        fitting.try_fold(own.clone(), |place, other| {
            (!other.contradicts(&place)).then(|| place.with_parts_of(other))
        })
    };
    let mut services = BTreeMap::<Place, Vec<&Place>>::new();
    for (place, service) in places.iter().zip(all.iter().map(complete)) {
        if let Some(service) = service {
            services.entry(service).or_default().push(place);
        }
    }
    services.into_values().collect()
}

/// Treats each of the `places` with the largest number of parts as a service.
fn fullest_places(places: &BTreeSet<Place>) -> Vec<Vec<&Place>> {
    let parts_max = places.iter().map(|place| place.parts().count()).max();
    places.iter().filter(|place| Some(place.parts().count()) == parts_max).map(|place| vec![place]).collect()
}

/// Fills in a missing Kubernetes namespace from the OpenTelemetry namespace, if one of the `seen` places has a Kubernetes
/// namespace with that name.
fn with_namespace<'a>(place: &Place, mut seen: impl Iterator<Item = &'a Place>) -> Place {
    match (place.get(PlacePart::Namespace), place.get(PlacePart::ServiceNamespace)) {
        (None, Some(value)) if seen.any(|other| other.get(PlacePart::Namespace) == Some(value)) => {
            place.clone().with(PlacePart::Namespace, value)
        }
        _ => place.clone(),
    }
}

/// Builds a unique name for each of `places` from the values in which they differ. If that name is already taken, the names of
/// the differing parts are added.
fn display_names(name: &str, places: &BTreeSet<&Place>) -> BTreeMap<Place, String> {
    let differs = PlacePart::ALL
        .map(|part| places.iter().map(|place| place.get(part)).collect::<BTreeSet<_>>().len() > 1);
    let mut taken = BTreeSet::new();
    let named = places.iter().map(|&place| {
        let parts = || place.parts().filter(|(part, _)| differs[*part as usize]);
        let mut values: Vec<&str> = parts().map(|(_, value)| value).collect();
        values.dedup();
        let mut text =
            if values.is_empty() { name.to_owned() } else { format!("{name} ({})", values.join(", ")) };
        if !taken.insert(text.clone()) {
            let values: Vec<_> = parts().map(|(part, value)| format!("{} {value}", part.name())).collect();
            text = format!("{name} ({})", values.join(", "));
        }
        (place.clone(), text)
    });
    named.collect()
}
