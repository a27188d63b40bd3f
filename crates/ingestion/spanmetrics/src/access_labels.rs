//! Labels by which access policies choose data. Span metrics inherit them from the resource, so that a team
//! can read them.

use crate::settings::RESERVED_LABELS;
use crate::spans::{attribute, set};
use model::{Labels, LabelsBuilder, LabelsRef};
use std::collections::BTreeMap;

/// Labels that have another meaning in histograms, the service graph and the counters of SLOs.
const FIXED_LABELS: [&str; 5] = ["le", "client", "server", "connection_type", "latency"];

/// Names of access labels, each with the labels of a stream of spans that may hold its value, in the order of precedence.
pub type AccessLabels = BTreeMap<String, Vec<String>>;

/// Returns the access labels of a stream of spans.
pub fn of_stream(names: &AccessLabels, stream: LabelsRef<'_>) -> Labels {
    let mut labels = LabelsBuilder::default();
    for (name, sources) in names {
        if !(name.starts_with("__") || RESERVED_LABELS.iter().chain(&FIXED_LABELS).any(|fixed| fixed == name))
        {
            let mut values = sources.iter().filter_map(|source| attribute(stream, source));
            set(&mut labels, name, values.find(|value| !value.is_empty()).unwrap_or(""));
        }
    }
    labels.build()
}

/// Returns the labels of an edge of the service graph. A label in which the ends differ gets the prefix of each end, because the
/// edge belongs to neither team alone.
pub fn of_edge(client: &Labels, server: &Labels) -> Labels {
    if client == server {
        return client.clone();
    }
    let mut labels = LabelsBuilder::default();
    for (prefix, end, other) in [("client_", client, server), ("server_", server, client)] {
        for (name, value) in end.iter() {
            let prefix = if other.get(name) == Some(value) { "" } else { prefix };
            labels.set(&format!("{prefix}{name}"), value);
        }
    }
    labels.build()
}
