//! Decides whether two alerts are about the same service. If in doubt they count as different, so that both
//! are notified.

use crate::alert::{Alert, ServiceFailure};
use model::service::{Place, ServiceId};
use std::collections::{BTreeMap, BTreeSet};

/// A service that an alert names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NamedService {
    pub id: ServiceId,
    /// Whether the ruler knew other services of that name. If so, the place identifies exactly one.
    has_namesakes: bool,
}

impl NamedService {
    /// The service of `alert`, and those that make it fail.
    pub fn of(alert: &Alert, failure: &ServiceFailure) -> (Self, Vec<Self>) {
        let own = Self::read(failure, &failure.service, &Place::of(alert.labels.as_ref()));
        let causes = failure.because_of.iter().map(|name| Self::read(failure, name, &own.id.place)).collect();
        (own, causes)
    }

    /// Reads the identity of the service `display_name`. Parts of the place that the ruler did not know are taken from `default`,
    /// because most calls stay within one place. An alert that is restored from the log may have only names.
    fn read(failure: &ServiceFailure, display_name: &str, default: &Place) -> Self {
        let sent = failure.identities.get(display_name).and_then(|labels| ServiceId::of(labels.as_ref()));
        let ServiceId { name, place } =
            sent.unwrap_or_else(|| ServiceId { name: display_name.to_owned(), place: Place::default() });
        let place = place.parts().fold(default.clone(), |place, (part, value)| place.with(part, value));
        Self { has_namesakes: name != display_name, id: ServiceId { name, place } }
    }

    /// Returns the smallest value with this service name, as the start of a range query.
    pub fn first_of_name(&self) -> Self {
        Self { id: ServiceId { name: self.id.name.clone(), place: Place::default() }, has_namesakes: false }
    }
}

/// The names that are known to belong to several services.
pub(super) struct SharedNames<'a>(BTreeSet<&'a str>);

impl<'a> SharedNames<'a> {
    /// Finds the ambiguous names among the `services` of all alerts.
    pub fn among(services: impl Iterator<Item = &'a NamedService>) -> Self {
        let mut places = BTreeMap::<&str, Place>::new();
        let mut shared = BTreeSet::new();
        for NamedService { id, has_namesakes } in services {
            let known = places.entry(&id.name).or_default();
            if *has_namesakes || known.contradicts(&id.place) {
                shared.insert(id.name.as_str());
            }
            *known = id.place.parts().fold(known.clone(), |place, (part, value)| place.with(part, value));
        }
        Self(shared)
    }

    /// Whether `a` and `b` are the same service. A missing part of a place matches any value, unless another known service could
    /// be meant.
    pub fn are_same(&self, a: &NamedService, b: &NamedService) -> bool {
        // The name is unambiguous if both places identify one service, or if no other service is known to
        // have the name.
        let is_unambiguous = || match (a.has_namesakes, b.has_namesakes) {
            (true, true) => true,
            (false, false) => !self.0.contains(a.id.name.as_str()),
            _ => false,
        };
        a.id == b.id || (a.id.name == b.id.name && !a.id.place.contradicts(&b.id.place) && is_unambiguous())
    }
}
