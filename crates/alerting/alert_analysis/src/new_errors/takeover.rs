//! Keeps the labels of the alerts about new errors that fired before a restart, so that nobody is notified twice.
//!
//! The same error may get another id afterwards: a node of another release has evaluated the rule, or another signal has
//! reported the error meanwhile.

use super::{ERROR_ID, REASON, SERVICE};
use base::unit::MS_NS;
use error_groups::News;
use model::Labels;
use model::service::PlacePart;
use std::collections::BTreeMap;

/// Maps the current id and start time (Unix milliseconds) of an error to the id in the labels of its restored
/// alert.
#[derive(Debug)]
pub(crate) struct Takeover(BTreeMap<(String, i64), String>);

impl Takeover {
    /// `found` is the result of the first evaluation, and `alerts` has the labels and the beginning of each restored alert.
    pub fn new(found: &[News], alerts: &[(&Labels, i64)]) -> Self {
        let restored_id = |news: &News| {
            let similar = alerts.iter().filter(|(labels, _)| labels.get(REASON) == Some(news.reason.name()));
            let similar =
                similar.filter_map(|&(labels, active_ns)| Some((labels.get(ERROR_ID)?, labels, active_ns)));
            // Prefer an alert about the error's own place to an alert about all places.
            let named = similar.clone().map(|(id, ..)| id).filter(|id| news.aliases.contains(id));
            named.min_by_key(|id| !news.aliases.is_of_place(id)).or_else(|| {
                // An error that is older than a restored alert must have had an alert too. If no alert has its id, the error was
                // grouped differently before the restart.
                let orphans = similar.filter(|&(id, labels, active_ns)| {
                    labels.get(SERVICE) == Some(news.service.name.as_str())
                        && news.since_ms <= active_ns / MS_NS
                        && PlacePart::ALL.iter().all(|part| labels.get(part.name()).is_none())
                        && !found.iter().any(|other| other.aliases.contains(id))
                });
                orphans.min_by_key(|(.., active_ns)| *active_ns).map(|(id, ..)| id)
            })
        };
        let ids = found
            .iter()
            .filter_map(|news| Some(((news.id.clone(), news.since_ms), restored_id(news)?.to_owned())));
        Self(ids.collect())
    }

    /// The id in the labels of the alert about `news`.
    pub fn id_of<'a>(&'a self, news: &'a News) -> &'a str {
        self.0.get(&(news.id.clone(), news.since_ms)).unwrap_or(&news.id)
    }
}

#[cfg(test)]
mod tests;
