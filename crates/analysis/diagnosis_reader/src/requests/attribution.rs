//! Determines from a series' labels which service's requests it counts, and whether they failed.

use integrations::meanings::{Conditions, Meanings, Requests, Source};
use model::service::{self, NAME_LABELS, PlacePart};
use model::{Labels, LabelsRef};

/// Value that Istio gives to a label when it does not know the workload.
const UNKNOWN: &str = "unknown";

/// Tries `names` in order, and returns the stored name and value for the first one that is in `labels` with a
/// known value.
pub fn named<'a>(labels: LabelsRef<'a>, names: &[String]) -> Option<(&'a str, &'a str)> {
    names.iter().filter_map(|name| service::pair(labels, name)).find(|(_, value)| *value != UNKNOWN)
}

/// The label that names the service whose requests a series counts.
pub fn service_pair<'a>(meaning: &Requests, labels: LabelsRef<'a>) -> Option<(&'a str, &'a str)> {
    if meaning.service.is_empty() { service::name_pair(labels) } else { named(labels, &meaning.service) }
}

/// Rewrites `labels` as if the service itself had reported the series, so that they give its name, location
/// and instance.
pub fn of_service(meaning: &Requests, labels: &Labels) -> Option<Labels> {
    let own = labels.as_ref();
    let name = if meaning.service.is_empty() { service::name(own)? } else { service_pair(meaning, own)?.1 };
    let name = meaning.service_pattern.as_ref().map_or(name, |pattern| pattern.part_of(name));
    let namespace =
        named(own, &meaning.namespace).map(|(_, value)| (PlacePart::Namespace.labels()[0], value));
    let is_among =
        |label: &str, names: &[&str]| names.iter().any(|name| service::is_named(label.as_bytes(), name));
    // The labels of a proxy's series describe the proxy, so only its cluster and environment are kept. Other
    // series lose only the labels that are replaced.
    let is_kept = |label: &str| match meaning.source {
        Source::Proxy => {
            [PlacePart::Cluster, PlacePart::Environment].iter().any(|part| is_among(label, part.labels()))
        }
        _ => {
            !(is_among(label, &NAME_LABELS)
                || namespace.is_some() && is_among(label, PlacePart::Namespace.labels()))
        }
    };
    let kept = labels.iter().filter(|(label, _)| is_kept(label));
    Some(Labels::from_pairs(kept.chain([(NAME_LABELS[0], name)]).chain(namespace)))
}

/// Returns the alternative conditions that mark a failure: `own`, or if that is empty, the failure statuses
/// of all integrations.
pub fn failure_conditions(own: &[Conditions], meanings: &Meanings) -> Vec<Conditions> {
    if !own.is_empty() {
        return own.to_vec();
    }
    let matchers = meanings.statuses.iter().flat_map(|status| &status.failed);
    matchers.map(|matcher| Conditions(vec![matcher.clone()])).collect()
}
