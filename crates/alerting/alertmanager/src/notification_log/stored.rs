//! The form in which a notification is stored: without quoted log lines or spans, and without deleted values.
//! See `docs/internals/format/alert-logs.md`.
//!
//! `Notification::stored_form` applies the delete requests to each alert, and removes the quotes from its
//! annotations. A service may repeat a quote in its response, so `Echoes` drops a response body that shares
//! eight consecutive bytes with a quote. Finally, deleted values are erased from the group key, the response
//! and the error.

use super::{KnownAlert, Notification};
use crate::alert::Alert;
use model::Labels;
use model::labels::GoQuoted;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tenant_state::alert_texts::{AlertEraser, DELETED, NOT_STORED, without_quotes};
use xxhash_rust::xxh3::xxh3_64;

/// A response counts as repeating a quote if the two share this many consecutive bytes.
const ECHO_BYTES_MIN: usize = 8;

/// The group `key` with the values of the `deleted` labels replaced by `DELETED`.
pub(crate) fn erased_group_key(key: &str, deleted: &Labels) -> String {
    deleted.iter().fold(key.to_owned(), |key, (name, value)| {
        key.replace(&format!("{name}={}", GoQuoted(value)), &format!("{name}={}", GoQuoted(DELETED)))
    })
}

impl Notification {
    /// The entry as it is written. `current` finds an alert by its labels. `eraser` returns the delete
    /// requests that must still be applied to an alert, if there are any.
    pub fn stored_form(
        &self,
        current: impl Fn(&Labels) -> Option<Arc<Alert>>,
        eraser: impl Fn(&Alert) -> Option<AlertEraser>,
    ) -> Self {
        let mut stored = self.clone();
        let mut echoes = Echoes::new([&self.answer, &self.error]);
        // `confirmed` collects the labels of the alerts to which no delete request applies.
        let mut erasers = Vec::new();
        let mut confirmed = Vec::new();
        let mut erase = |alert: Alert| {
            alert.quotes().for_each(|quote| echoes.find(quote));
            let Some(eraser) = eraser(&alert) else {
                confirmed.push(alert.labels.clone());
                return alert;
            };
            let erased = alert.erased(&eraser);
            erasers.push(eraser);
            erased
        };
        for known in &mut stored.alerts {
            let mut alert = known.renewed(i64::MAX);
            alert.reading = alert.reading.or_else(|| current(&known.labels).map(|current| current.reading()));
            let Alert { labels, annotations, generator_url, failure, .. } = erase(alert);
            known.annotations = without_quotes(&labels, &annotations, NOT_STORED);
            (known.labels, known.generator_url, known.failure) = (labels, generator_url, failure);
        }
        for labels in &mut stored.ended {
            let unknown = || KnownAlert::with_labels(labels).renewed(0);
            *labels = erase(current(labels).map_or_else(unknown, Arc::unwrap_or_clone)).labels;
        }
        (stored.answer, stored.error) = (echoes.cut(&self.answer), echoes.cut(&self.error));
        // Most alerts of a large group have the same deleted labels, or none.
        let erasers: BTreeMap<_, _> =
            erasers.iter().map(|eraser| (eraser.deleted_labels(), eraser)).collect();
        for (deleted, eraser) in erasers {
            // A deleted label stays in the group key if one of those alerts still has it.
            let is_gone = |(name, value): &(&str, &str)| {
                confirmed.iter().all(|labels| labels.get(name) != Some(*value))
            };
            stored.key.group =
                erased_group_key(&stored.key.group, &Labels::from_pairs(deleted.iter().filter(is_gone)));
            (stored.answer, stored.error) = (eraser.text(&stored.answer), eraser.text(&stored.error));
            if stored.status == super::HELD {
                stored.reason = eraser.text(&stored.reason);
            }
        }
        if stored.key.group != self.key.group {
            stored.group_hash = format!("{:016x}", xxh3_64(self.key.group.as_bytes()));
        }
        stored
    }
}

/// Finds the parts of quotes that a service has repeated in its answer.
struct Echoes<'a> {
    in_answers: HashSet<&'a [u8]>,
    found: HashSet<&'a [u8]>,
}

impl<'a> Echoes<'a> {
    fn new(answers: [&'a str; 2]) -> Self {
        let parts = answers.into_iter().flat_map(|text| body(text).as_bytes().windows(ECHO_BYTES_MIN));
        Self { in_answers: parts.collect(), found: HashSet::new() }
    }

    fn find(&mut self, quote: &str) {
        if !self.in_answers.is_empty() {
            let parts = quote.as_bytes().windows(ECHO_BYTES_MIN);
            self.found.extend(parts.filter_map(|part| self.in_answers.get(part).copied()));
        }
    }

    /// Replaces the whole response body in `text` if it repeats a quote. Removing only the match is not
    /// enough, because escapes would hide other parts of the quote from the search.
    fn cut(&self, text: &str) -> String {
        let body = body(text);
        if body.as_bytes().windows(ECHO_BYTES_MIN).any(|part| self.found.contains(part)) {
            format!("{}{NOT_STORED}", text.strip_suffix(body).unwrap_or_default())
        } else {
            text.to_owned()
        }
    }
}

/// The response body in an answer or error: the text after a prefix such as `status 400: `. It is empty for
/// errors that come from this server.
fn body(text: &str) -> &str {
    text.split_once("status ").and_then(|(_, rest)| rest.split_once(": ")).map_or("", |(_, body)| body)
}
