//! An alert as a ruler or a client posts it to an Alertmanager.

use label_access::Provenance;
use model::Labels;
use model::service::ServiceId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tenant_state::Reading;

/// Message about an alert, as senders post it. Missing times are filled in.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PostedAlert {
    /// Labels that identify the alert.
    pub labels: Labels,
    /// Annotations, such as the summary. They are not part of the alert's identity.
    pub annotations: Labels,
    /// Beginning, Unix nanoseconds.
    pub starts_ns: Option<i64>,
    /// End, or time after which it counts as resolved.
    pub ends_ns: Option<i64>,
    /// Link to the rule.
    pub generator_url: String,
    /// Value of the series of a rule's alert. Clients cannot set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<f64>,
    /// Service that fails, if the sender says so.
    pub failure: Option<ServiceFailure>,
    /// Facts about the rule that has made the alert. Clients cannot set them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provenance: Option<Arc<Provenance>>,
    /// The read of stored rows from which the labels and annotations of a rule's alert come. Clients cannot set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reading: Option<Arc<Reading>>,
}

impl PostedAlert {
    /// Approximate size in memory and as JSON.
    pub fn bytes(&self) -> usize {
        let texts = self.labels.bytes().len() + self.annotations.bytes().len() + self.generator_url.len();
        let rule =
            self.provenance.as_ref().map_or(0, |rule| rule.size_bytes() + rule.policy.stored_text().len());
        size_of::<Self>() + texts + rule
    }
}

/// The failing service that an alert reports, with the services that cause the failure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceFailure {
    /// Display name of the service. It is the key in `identities`, so services with the same name need different
    /// display names.
    pub service: String,
    /// Services that it calls, directly or through others, and that make it fail. The nearest comes first.
    pub because_of: Vec<String>,
    /// Whether the alert notifies only if it outlives the alert of its cause, unless a route says otherwise.
    pub waits_for_cause: bool,
    /// Name and place of each of these services as labels, by its display name. Entries of the notification log
    /// may lack them.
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

    /// Approximate size in memory, in bytes.
    pub fn bytes(&self) -> usize {
        let identities = self.identities.iter().map(|(name, labels)| name.len() + labels.bytes().len() + 80);
        self.because_of.iter().chain([&self.service]).map(|name| name.len() + 40).chain(identities).sum()
    }
}
