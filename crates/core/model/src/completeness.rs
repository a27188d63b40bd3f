//! Tracks whether the result of a read is complete.
//!
//! A read that may lack data fails, unless its caller has a [`PartialResponse`], which collects the reasons.
//! A caller that forgets to check therefore cannot get incomplete data unnoticed.

use base::{Error, Result};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum number of reasons. A damaged disk could cause thousands.
const REASONS_MAX: usize = 10;

/// Says whether a read accepts an incomplete result. A store reports here when data in the range of the read may be missing.
#[derive(Clone, Debug)]
pub struct Completeness {
    is_required: bool,
    /// Collects the doubts, and the reasons of a read that does not fail.
    response: Option<PartialResponse>,
}

impl Completeness {
    /// The read fails if data may be missing.
    pub const REQUIRED: Self = Self { is_required: true, response: None };

    /// Whether the read fails if data may be missing.
    pub fn is_required(&self) -> bool {
        self.is_required
    }

    /// Returns `self` if it reports to a response, and `other` otherwise.
    #[must_use]
    pub fn or(self, other: &Self) -> Self {
        if self.response.is_some() { self } else { other.clone() }
    }

    /// Reports that data may be missing. `reason` is a sentence for users. The store continues with the rest
    /// only after `Ok`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] with the reason, if the caller takes no partial response.
    pub fn report_missing(&self, reason: String) -> Result<()> {
        let Some(partial) = self.response.as_ref().filter(|_| !self.is_required) else {
            return Err(Error::unavailable(reason));
        };
        insert_bounded(&mut partial.0.lock().reasons, reason);
        Ok(())
    }

    /// Reports that data may be missing, depending on whether a silent node is partitioned or dead. Data is
    /// missing only in a partition, and this node cannot tell which case it is. The read does not fail,
    /// because rules must continue when a node and the bucket fail together.
    pub fn report_doubt(&self, reason: String) {
        if let Some(partial) = &self.response {
            insert_bounded(&mut partial.0.lock().doubts, reason);
        }
    }
}

fn insert_bounded(reasons: &mut BTreeSet<String>, reason: String) {
    if reasons.len() < REASONS_MAX {
        reasons.insert(reason);
    }
}

#[derive(Debug, Default)]
struct Reports {
    reasons: BTreeSet<String>,
    doubts: BTreeSet<String>,
}

/// Allows reads to return incomplete data, and collects the reasons why they did. Its creator must pass
/// [`PartialResponse::reasons`] on with any result that may depend on the missing data. Clones share the reasons.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct PartialResponse(Arc<Mutex<Reports>>);

impl PartialResponse {
    /// Returns a [`Completeness`] that allows incomplete results and reports the reasons to this response.
    pub fn completeness(&self) -> Completeness {
        Completeness { is_required: false, response: Some(self.clone()) }
    }

    /// Like [`Completeness::REQUIRED`], but reports [doubts](Completeness::report_doubt) to this response.
    pub fn required_completeness(&self) -> Completeness {
        Completeness { is_required: true, response: Some(self.clone()) }
    }

    /// Reasons why data may be missing, sorted and without duplicates. Empty if all reads so far were complete.
    pub fn reasons(&self) -> Vec<String> {
        self.0.lock().reasons.iter().cloned().collect()
    }

    /// Returns the reasons given to [`Completeness::report_doubt`]. They appear as warnings in a response and
    /// have no other effect.
    pub fn doubts(&self) -> Vec<String> {
        self.0.lock().doubts.iter().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::ErrorKind;

    #[test]
    fn missing_data_fails_a_read_unless_its_caller_collects_the_reasons() {
        let error = Completeness::REQUIRED.report_missing("node-1 is away".to_owned()).unwrap_err();
        assert_eq!((error.kind(), error.to_string()), (ErrorKind::Unavailable, "node-1 is away".to_owned()));
        let partial = PartialResponse::default();
        for number in [1, 0, 1].into_iter().chain(2..100) {
            partial.completeness().report_missing(format!("block {number}")).unwrap();
        }
        assert_eq!(partial.reasons(), (0..10).map(|number| format!("block {number}")).collect::<Vec<_>>());
    }
}
