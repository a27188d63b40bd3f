//! The items of a request that were not stored.

use std::borrow::Cow;
use std::collections::BTreeMap;

/// Maximum number of items whose individual reason is kept, and maximum size of each reason in bytes.
const REASONS_MAX: usize = 1000;
const REASON_BYTES_MAX: usize = 1024;

/// Maximum number of items that a summary names.
const SUMMARY_ITEMS_MAX: usize = 10;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// HTTP status.
    pub status: u16,
    pub reason: Cow<'static, str>,
}

/// Rejections by the position of their item, from 0.
#[derive(Clone, Debug, Default)]
pub struct Rejections(BTreeMap<usize, Rejection>);

impl Rejections {
    /// Rejects `item`, unless it is rejected already.
    pub fn add(&mut self, item: usize, status: u16, reason: &str) {
        let reason = if self.0.len() < REASONS_MAX {
            Cow::Owned(reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].to_owned())
        } else {
            Cow::Borrowed("too many rejected items to give each reason")
        };
        self.0.entry(item).or_insert(Rejection { status, reason });
    }

    pub fn get(&self, item: usize) -> Option<&Rejection> {
        self.0.get(&item)
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// The rejections to report to the sender as errors. Others have a success status, which can be configured for a blocked tenant.
    pub fn errors(&self) -> impl Iterator<Item = (usize, &Rejection)> {
        self.0
            .iter()
            .map(|(item, rejection)| (*item, rejection))
            .filter(|(_, rejection)| rejection.status >= 300)
    }

    /// The status of the first error, and a message that lists the first few errors as `noun` with a 1-based number.
    pub fn summary(&self, noun: &str) -> Option<(u16, String)> {
        let status = self.errors().next()?.1.status;
        let count = self.errors().count();
        let named = self.errors().take(SUMMARY_ITEMS_MAX);
        let named: Vec<_> =
            named.map(|(item, rejection)| format!("{noun} {}: {}", item + 1, rejection.reason)).collect();
        Some((status, format!("rejected {noun}s: {count}; any others were stored\n{}", named.join("\n"))))
    }
}
