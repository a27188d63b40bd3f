//! Access labels: the labels that access policies select on. Span metrics inherit them from the resource, so that a team can read its own
//! metrics.
//!
//! An edge of the service graph has two resources. An access label in which they differ is stored for each
//! end, as `client_team` and `server_team`.

use crate::attributes::{attribute, cut, set};
use crate::settings::RESERVED_LABELS;
use model::span::RESOURCE;
use model::{Labels, LabelsBuilder, LabelsRef};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Labels that have another meaning in histograms, the service graph and the counters of SLOs.
const FIXED_LABELS: [&str; 5] = ["le", "client", "server", "connection_type", "latency"];

/// Maps the name of each access label to its sources: the labels of a span stream that may hold its value, in
/// order of precedence.
pub type AccessLabels = BTreeMap<String, Vec<String>>;

/// The part of a series that a label describes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    /// The whole series, which for an edge means both ends.
    Both,
    Client,
    Server,
}

impl Side {
    const ALL: [Self; 3] = [Self::Both, Self::Client, Self::Server];

    /// The beginning of the names of the labels of this side.
    fn prefix(self) -> &'static str {
        match self {
            Self::Both => "",
            Self::Client => "client_",
            Self::Server => "server_",
        }
    }

    fn overlaps(self, other: Self) -> bool {
        self == other || self == Self::Both || other == Self::Both
    }
}

/// Whether span metrics inherit the access label `name`. They do not if the name has another meaning there.
fn is_inherited(name: &str) -> bool {
    !name.starts_with("__") && !RESERVED_LABELS.contains(&name) && !FIXED_LABELS.contains(&name)
}

/// Returns the access labels of a stream of spans.
pub fn of_stream(access_labels: &AccessLabels, stream: LabelsRef<'_>) -> Labels {
    let mut labels = LabelsBuilder::default();
    for (name, sources) in access_labels {
        if !is_inherited(name) {
            continue;
        }
        let mut values = sources.iter().filter_map(|source| attribute(stream, source));
        if let Some(value) = values.find(|value| !value.is_empty()) {
            set(&mut labels, name, value);
        }
    }
    labels.build()
}

/// Returns the access labels of a service graph edge. If the two ends differ in a label, it is set with the prefixes `client_` and
/// `server_`, because the edge belongs to neither team alone.
pub fn of_edge(client: &Labels, server: &Labels) -> Labels {
    if client == server {
        return client.clone();
    }
    let mut labels = LabelsBuilder::default();
    set_labels_of_end(&mut labels, Side::Client, client, server);
    set_labels_of_end(&mut labels, Side::Server, server, client);
    labels.build()
}

fn set_labels_of_end(edge: &mut LabelsBuilder, side: Side, this_end: &Labels, other_end: &Labels) {
    for (name, value) in this_end.iter() {
        let is_shared = other_end.get(name) == Some(value);
        if is_shared {
            edge.set(name, value);
        } else {
            edge.set(&format!("{}{name}", side.prefix()), value);
        }
    }
}

/// Returns the name under which the dimension `label` is stored in a series whose access labels are
/// `series_access`; `None` if it adds nothing.
///
/// Access policies must see the value of the resource, but a dimension can come from a span attribute. So a
/// dimension whose name policies test gets the prefix `__` if its value differs from the resource's. For
/// example, with the access label `team="a"`, the dimension `team="b"` is stored as `__team="b"`.
pub fn dimension_label<'a>(
    access_labels: &AccessLabels,
    series_access: &Labels,
    label: &'a str,
    value: &str,
) -> Option<Cow<'a, str>> {
    let value = cut(value);
    let is_already_set = series_access.get(label) == Some(value);
    if value.is_empty() || is_already_set {
        return None;
    }
    for (name, sources) in access_labels {
        if !is_inherited(name) {
            continue;
        }
        for side in Side::ALL {
            let Some(unprefixed) = label.strip_prefix(side.prefix()) else { continue };
            if stands_for(unprefixed, name, sources) && contradicts(series_access, name, side, value) {
                return Some(Cow::Owned(format!("__{label}")));
            }
        }
    }
    Some(Cow::Borrowed(label))
}

/// Whether a label of metrics has the name of the access label `name`, or that of one of its `sources`.
fn stands_for(label: &str, name: &str, sources: &[String]) -> bool {
    label == name || sources.iter().any(|source| is_label_of(label, source))
}

/// Whether `label` is the name that the resource attribute in `source` has in metrics.
fn is_label_of(label: &str, source: &str) -> bool {
    let attribute = source.strip_prefix(RESOURCE).unwrap_or(source);
    let sanitized = attribute.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' });
    sanitized.eq(label.chars())
}

/// Whether `series_access` gives the access label `name` values for `side`, and `value` is none of them.
///
/// For example, `client_team="a", server_team="b"` contradicts the team `b` for the client, but not for both
/// ends.
fn contradicts(series_access: &Labels, name: &str, side: Side, value: &str) -> bool {
    let mut has_other_value = false;
    for (stored_label, stored_value) in series_access.iter() {
        let Some(stored_side) = side_of(stored_label, name) else { continue };
        if !stored_side.overlaps(side) {
            continue;
        }
        if stored_value == value {
            return false;
        }
        has_other_value = true;
    }
    has_other_value
}

/// Returns the side for which `label` holds the access label `name`; `None` if it is another label.
fn side_of(label: &str, name: &str) -> Option<Side> {
    let prefix = label.strip_suffix(name)?;
    Side::ALL.into_iter().find(|side| side.prefix() == prefix)
}
