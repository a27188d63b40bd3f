//! Listing of the objects of a catalogue. The numbers of an intact log have no gap.

use super::{Catalogue, ObjectKind, key_prefix, parse_name};
use base::{Error, Result};
use model::BoxFuture;

/// Number of attempts if objects are created or deleted while the log is listed or read.
pub(super) const READS_MAX: usize = 5;

/// Number and kind of an object.
pub(super) type ObjectId = (u64, ObjectKind);

/// Objects of a catalogue, lowest number first.
#[derive(Debug, Default)]
pub(super) struct Listing {
    /// Objects before the last gap: the remains of a log that was partly deleted, or a fork.
    pub strays: Vec<ObjectId>,
    /// Objects after the last gap in the numbers. For the numbers 1, 2, 5, 6, these are 5 and 6.
    pub run: Vec<ObjectId>,
}

impl Listing {
    /// Highest number; 0 without objects.
    pub fn last(&self) -> u64 {
        self.run.last().map_or(0, |(sequence, _)| *sequence)
    }

    /// Numbers of the objects of `kind` after the last gap.
    pub fn numbers(&self, kind: ObjectKind) -> impl DoubleEndedIterator<Item = u64> {
        self.run.iter().filter(move |id| id.1 == kind).map(|id| id.0)
    }
}

impl Catalogue {
    /// Lists the log. A listing is not atomic, so a gap is accepted only if two consecutive listings show it.
    pub(super) fn list_log(&self) -> BoxFuture<'_, Result<Listing>> {
        Box::pin(async move {
            let mut gap = None;
            for _ in 0..READS_MAX {
                let objects = self.bucket.list(&key_prefix(self.signal)).await?;
                let mut strays: Vec<ObjectId> =
                    objects.iter().filter_map(|object| parse_name(self.signal, &object.name)).collect();
                strays.sort_unstable();
                let last_gap = strays.windows(2).rposition(|pair| matches!(pair, [a, b] if b.0 - a.0 > 1));
                let run = strays.split_off(last_gap.map_or(0, |at| at + 1));
                if strays.is_empty() || gap == run.first().copied() {
                    return Ok(Listing { strays, run });
                }
                gap = run.first().copied();
            }
            Err(changes_too_fast())
        })
    }
}

pub(super) fn changes_too_fast() -> Error {
    Error::unavailable("the catalogue changes faster than it can be read")
}
