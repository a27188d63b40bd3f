//! Alerts that say that a service fails. The Alertmanager uses them to notify once about one cause.

use model::Labels;
use model::service::{NAME_LABELS, ServiceId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Annotation of an alerting rule whose alerts notify only if they outlive the alert of their cause.
/// Tools that know only Prometheus' keys
/// keep it; alerts do not have it.
pub const WAIT_FOR_CAUSE: &str = "trefoil_wait_for_cause";

/// Labels of alerts that name a service, the surest first. An alert may come from TraceQL, or be about a container.
pub fn name_labels() -> impl Iterator<Item = &'static str> {
    let sure = NAME_LABELS.into_iter().filter(|label| *label != "job");
    sure.chain(["resource_service_name", "container", "job"])
}

/// A service that fails, as an alert says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceFailure {
    /// Display name of the service. Nodes of earlier releases compare only such names, so they too keep namesakes apart.
    pub service: String,
    /// Services that it calls, directly or through others, and that make it fail. The nearest comes first.
    pub because_of: Vec<String>,
    /// Whether the alert notifies only if it outlives the alert of its cause.
    pub waits_for_cause: bool,
    /// Name and place of each of these services as labels, by its display name. Rulers of earlier releases send none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub identities: BTreeMap<String, Labels>,
}

impl ServiceFailure {
    /// Records the service behind `display_name`.
    pub fn identify(&mut self, display_name: &str, service: &ServiceId) {
        let place = service.place.parts().map(|(part, value)| (part.name(), value));
        let labels = Labels::from_pairs(place.chain([("service_name", service.name.as_str())]));
        self.identities.insert(display_name.to_owned(), labels);
    }

    /// The service that fails, and those that make it fail.
    pub fn services(&self) -> impl Iterator<Item = ServiceId> {
        self.because_of.iter().chain([&self.service]).map(|name| {
            let known = self.identities.get(name).and_then(|labels| ServiceId::of(labels.as_ref()));
            known.unwrap_or_else(|| ServiceId { name: name.clone(), ..ServiceId::default() })
        })
    }

    /// Approximate memory.
    pub(crate) fn bytes(&self) -> usize {
        let identities = self.identities.iter().map(|(name, labels)| name.len() + labels.bytes().len() + 64);
        self.because_of.iter().map(|name| name.len() + 32).chain(identities).sum()
    }
}
