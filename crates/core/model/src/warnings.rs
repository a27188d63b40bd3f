//! Warnings of a query, collected while it runs.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum number of warnings. A damaged disk could cause thousands.
const WARNINGS_MAX: usize = 10;

/// Reasons why an answer is incomplete, without duplicates. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Warnings(Arc<Mutex<BTreeSet<String>>>);

impl Warnings {
    /// Adds a warning, unless there are already many.
    pub fn add(&self, warning: String) {
        let mut warnings = self.0.lock();
        if warnings.len() < WARNINGS_MAX {
            warnings.insert(warning);
        }
    }

    /// All warnings, sorted.
    pub fn texts(&self) -> Vec<String> {
        self.0.lock().iter().cloned().collect()
    }
}
