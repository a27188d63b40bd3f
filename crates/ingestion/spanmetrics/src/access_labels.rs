//! Access labels: the labels that access policies select on. Span metrics inherit them from the resource, so that a team can read its own
//! metrics.

use crate::attributes::{attribute, cut, set};
use crate::settings::RESERVED_LABELS;
use model::span::RESOURCE;
use model::{Labels, LabelsBuilder, LabelsRef};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Labels that have another meaning in histograms, the service graph and the counters of SLOs.
const FIXED_LABELS: [&str; 5] = ["le", "client", "server", "connection_type", "latency"];

/// Prefixes of an access label: none if it applies to the whole series, otherwise the end of the service graph edge that it applies to.
const SIDES: [&str; 3] = ["", "client_", "server_"];

/// Maps the name of each access label to the labels of a span stream that may hold its value, in order of
/// precedence.
pub type AccessLabels = BTreeMap<String, Vec<String>>;

/// The access labels whose names have no other meaning in span metrics.
fn inherited(names: &AccessLabels) -> impl Iterator<Item = (&String, &Vec<String>)> {
    let is_fixed = |name: &str| RESERVED_LABELS.contains(&name) || FIXED_LABELS.contains(&name);
    names.iter().filter(move |(name, _)| !(name.starts_with("__") || is_fixed(name)))
}

/// Returns the name under which the dimension `label` is stored in a series with the labels `access`; `None` if it adds nothing.
///
/// Access policies must see the value of the resource, but a dimension can come from a span attribute. So a
/// dimension whose name policies test gets the prefix `__` if its value differs from the resource's. For
/// example, with the access label `team="a"`, the dimension `team="b"` is stored as `__team="b"`.
pub fn dimension_label<'a>(
    names: &AccessLabels,
    access: &Labels,
    label: &'a str,
    value: &str,
) -> Option<Cow<'a, str>> {
    let value = cut(value);
    if value.is_empty() || access.get(label) == Some(value) {
        return None;
    }
    // Whether `label` stands for the access label `name`, but the series has only other values for it.
    let is_foreign = |(name, sources): (&String, &Vec<String>)| {
        SIDES.iter().any(|side| {
            let is_tested = label
                .strip_prefix(side)
                .is_some_and(|rest| rest == name || sources.iter().any(|source| is_label_of(rest, source)));
            // A `client_` or `server_` label is compared with the value of that side or the common value. A
            // label without a prefix is compared with all values.
            let ends = SIDES.iter().filter(|end| side.is_empty() || end.is_empty() || *end == side);
            let is_of_end = |own: &str| ends.clone().any(|end| own.strip_prefix(end) == Some(name.as_str()));
            let mut values = access.iter().filter(|(own, _)| is_of_end(own)).peekable();
            is_tested && values.peek().is_some() && values.all(|(_, own)| own != value)
        })
    };
    Some(if inherited(names).any(is_foreign) { format!("__{label}").into() } else { label.into() })
}

/// Whether `label` is the name that the resource attribute in `source` has in metrics.
fn is_label_of(label: &str, source: &str) -> bool {
    let attribute = source.strip_prefix(RESOURCE).unwrap_or(source);
    attribute.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).eq(label.chars())
}

/// Returns the access labels of a stream of spans.
pub fn of_stream(names: &AccessLabels, stream: LabelsRef<'_>) -> Labels {
    let mut labels = LabelsBuilder::default();
    for (name, sources) in inherited(names) {
        let mut values = sources.iter().filter_map(|source| attribute(stream, source));
        set(&mut labels, name, values.find(|value| !value.is_empty()).unwrap_or(""));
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
    for (prefix, end, other) in [("client_", client, server), ("server_", server, client)] {
        for (name, value) in end.iter() {
            let prefix = if other.get(name) == Some(value) { "" } else { prefix };
            labels.set(&format!("{prefix}{name}"), value);
        }
    }
    labels.build()
}
