//! Whom a stream belongs to, as its labels tell. Limits on the streams of a tenant hold for those who have used them up.

use crate::labels::{GoQuoted, LabelsRef};
use crate::signal::Signal;
use crate::stream::fingerprint;
use base::shares::{Holder, UsedBy};

/// Labels that can name an owner. The first one that a stream has counts.
type Names = &'static [&'static str];

impl Signal {
    /// Labels with the two owners of a stream: the metric and the service of a series; the service of the others, and where they come
    /// from.
    fn owner_names(self) -> [Names; 2] {
        match self {
            Self::Line => [
                &["service_name", "service", "app", "job", "container"],
                &["host", "hostname", "instance", "namespace", "k8s_namespace_name"],
            ],
            Self::Sample => [&["__name__"], &["job", "service_name", "service", "app"]],
            Self::Span => [
                &["resource.service.name"],
                &["resource.host.name", "resource.k8s.namespace.name", "resource.service.namespace"],
            ],
        }
    }
}

/// Owners of a stream: names and values of labels. Both together are the holder of the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamOwner<'a>([Option<(&'static str, &'a str)>; 2]);

impl<'a> StreamOwner<'a> {
    /// Finds out whom the stream with these labels belongs to.
    pub fn of(signal: Signal, labels: LabelsRef<'a>) -> Self {
        let find = |names: Names| names.iter().find_map(|name| Some((*name, labels.get(name)?)));
        Self(signal.owner_names().map(find))
    }

    /// The hashed names.
    pub fn hashed(&self) -> Holder {
        let hash = |(name, value): (&str, &str)| fingerprint(&[name.as_bytes(), value.as_bytes()].concat());
        let owners = self.0.map(|owner| owner.map(hash));
        let name = owners.iter().fold(0, |name: u64, owner| name.rotate_left(1) ^ owner.unwrap_or(0));
        Holder { name: name as u32, owners: owners.map(|owner| owner.map(|owner| owner as u32)) }
    }

    /// Selector of the streams of whoever has used up a limit, and their number; `None` if it is nobody in particular.
    pub fn selector(&self, used_by: UsedBy) -> Option<(String, u64)> {
        let (owners, count) = match (used_by, self.0) {
            (UsedBy::All, _) => return None,
            (UsedBy::Holder(count), owners) => (owners, count),
            (UsedBy::FirstOwner(count), [owner, _]) | (UsedBy::SecondOwner(count), [_, owner]) => {
                ([owner, None], count)
            }
        };
        let pairs: Vec<_> =
            owners.iter().flatten().map(|(name, value)| format!("{name}={}", GoQuoted(value))).collect();
        (!pairs.is_empty()).then(|| (format!("{{{}}}", pairs.join(", ")), count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labels::Labels;

    fn selectors(signal: Signal, labels: &[(&str, &str)]) -> [Option<String>; 3] {
        let labels = Labels::from_pairs(labels.iter().copied());
        let owner = StreamOwner::of(signal, labels.as_ref());
        [UsedBy::Holder(1), UsedBy::FirstOwner(1), UsedBy::SecondOwner(1)]
            .map(|used_by| owner.selector(used_by).map(|(selector, _)| selector))
    }

    fn texts(texts: [&str; 3]) -> [Option<String>; 3] {
        texts.map(|text| (!text.is_empty()).then(|| text.to_owned()))
    }

    #[test]
    fn a_series_belongs_to_its_metric_and_service() {
        let found = selectors(Signal::Sample, &[("__name__", "orders"), ("job", "shop"), ("app", "other")]);
        let both = r#"{__name__="orders", job="shop"}"#;
        assert_eq!(found, texts([both, r#"{__name__="orders"}"#, r#"{job="shop"}"#]));
    }

    #[test]
    fn a_log_stream_belongs_to_its_service_and_place() {
        let found = selectors(Signal::Line, &[("app", "shop"), ("host", "a\"b")]);
        assert_eq!(found, texts([r#"{app="shop", host="a\"b"}"#, r#"{app="shop"}"#, r#"{host="a\"b"}"#]));
        assert_eq!(selectors(Signal::Line, &[("x", "y")]), texts(["", "", ""]));
    }

    #[test]
    fn equal_values_of_two_labels_are_two_owners() {
        let labels = Labels::from_pairs([("app", "shop"), ("namespace", "shop")]);
        let Holder { name, owners } = StreamOwner::of(Signal::Line, labels.as_ref()).hashed();
        assert!(owners[0] != owners[1] && name != 0);
    }
}
