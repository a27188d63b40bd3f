//! The merge algorithm shared by all document kinds. Records from the backup are merged into the storage's
//! records by key, and no stored record is removed.
//!
//! In this file, `present` is the storage's version and `saved` is the backup's. `Merge::apply` passes each
//! saved record to `decide_present` or `decide_missing`, where `None` means that there is nothing to write or
//! report. A missing record keeps its place: merging the saved `a, b, c` into the present `a, c, d` gives `a,
//! b, c, d`.

use super::Outcome;
use super::forms::{Form, Lifetime, Order, Winner};
use super::records::{Content, Record};
use serde_json::Value;
use std::collections::HashMap;

/// Outcome of the merge for one record, or for the order of the records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    pub outcome: Outcome,
    pub noun: &'static str,
    pub name: String,
}

/// The parameters of a merge.
#[derive(Clone, Copy)]
pub struct Merge<'a> {
    pub form: &'a Form,
    pub overwrite: bool,
    pub now_ns: i64,
}

impl Merge<'_> {
    /// The decisions for a storage that has never had the document. It gets all records, also those that have ended.
    pub fn copy(self, saved: &Content) -> Vec<Decision> {
        saved.records.iter().map(|record| self.decision(self.addition(record), record)).collect()
    }

    /// Merges `saved` into `present`.
    pub fn apply(self, present: &mut Content, saved: Content) -> Vec<Decision> {
        let mut decisions = Vec::from_iter(self.restore_order(&mut present.records, &saved.records));
        let positions = positions(&present.records);
        // A missing record is inserted after the record that precedes it in the backup. Slot `n` is before the present record
        // `n`.
        let mut slots = vec![Vec::new(); present.records.len() + 1];
        let mut slot = 0;
        for record in saved.records {
            let position = positions.get(&record.key).copied();
            slot = position.map_or(slot, |at| at + 1);
            let outcome = match position {
                Some(at) => self.decide_present(&present.records[at], &record),
                None => self.decide_missing(&record),
            };
            let Some(outcome) = outcome else { continue };
            decisions.push(self.decision(outcome, &record));
            match position {
                _ if !outcome.is_write() => {}
                Some(at) => present.records[at] = record,
                None => slots[slot].push(record),
            }
        }
        let mut known = std::mem::take(&mut present.records).into_iter();
        present.records = slots.into_iter().flat_map(|added| added.into_iter().chain(known.next())).collect();
        if let Order::Sorted(key) = self.form.order {
            present.records.sort_by_cached_key(|record| key(&record.value()));
        }
        (self.form.update_fields)(&mut present.fields, &saved.fields, self.now_ns);
        decisions
    }

    fn decide_missing(self, saved: &Record) -> Option<Outcome> {
        match (self.form.lifetime, self.addition(saved)) {
            (Lifetime::UntilRevoked(_), Outcome::Added) => Some(Outcome::Withheld),
            (_, outcome) => (!self.has_ended(&saved.value())).then_some(outcome),
        }
    }

    fn decide_present(self, present: &Record, saved: &Record) -> Option<Outcome> {
        if present.text == saved.text {
            return None;
        }
        let present = present.value();
        let saved = saved.value();
        if present == saved || self.has_ended(&saved) {
            return None;
        }
        if let Lifetime::UntilRevoked(is_revoked) = self.form.lifetime {
            return (is_revoked(&saved) && !is_revoked(&present)).then_some(Outcome::Revoked);
        }
        // A record that has ended counts as deleted, as a deleted silence does, so the backup's version is
        // added again.
        if self.has_ended(&present) {
            return Some(Outcome::Added);
        }
        match (self.form.winner)(&present, &saved) {
            Winner::Storage => None,
            Winner::Backup => Some(Outcome::Replaced),
            Winner::Undecided => Some(self.conflict()),
        }
    }

    /// If the order is significant, puts the records that both sides have into the order of the backup. They are rearranged
    /// within the positions that they already occupy, and only with `overwrite`.
    fn restore_order(self, present: &mut [Record], saved: &[Record]) -> Option<Decision> {
        let Order::Significant(noun) = self.form.order else { return None };
        let positions = positions(present);
        let wanted: Vec<usize> =
            saved.iter().filter_map(|record| positions.get(&record.key).copied()).collect();
        if wanted.is_sorted() {
            return None;
        }
        if self.overwrite {
            let before = present.to_vec();
            let mut places = wanted.clone();
            places.sort_unstable();
            places.into_iter().zip(wanted).for_each(|(to, from)| present[to].clone_from(&before[from]));
        }
        Some(Decision { outcome: self.conflict(), noun, name: String::new() })
    }

    fn conflict(self) -> Outcome {
        if self.overwrite { Outcome::Replaced } else { Outcome::Kept }
    }

    fn addition(self, saved: &Record) -> Outcome {
        match self.form.lifetime {
            Lifetime::UntilRevoked(is_revoked) if is_revoked(&saved.value()) => Outcome::Revoked,
            _ => Outcome::Added,
        }
    }

    fn has_ended(self, record: &Value) -> bool {
        let Lifetime::Until(end_ns) = self.form.lifetime else { return false };
        end_ns(record).is_some_and(|end_ns| end_ns <= self.now_ns)
    }

    fn decision(self, outcome: Outcome, record: &Record) -> Decision {
        Decision { outcome, noun: self.form.noun, name: record.name.clone() }
    }
}

impl Outcome {
    /// Whether the storage gets the record of the backup.
    pub(super) fn is_write(self) -> bool {
        !matches!(self, Self::Kept | Self::Withheld)
    }
}

fn positions(records: &[Record]) -> HashMap<String, usize> {
    records.iter().map(|record| record.key.clone()).zip(0..).collect()
}
