//! Limit on batches that are sent twice. Without it, an overloaded cluster would get up to twice the load.

use std::sync::{Mutex, PoisonError};

/// At most 1/`SHARE` of the bytes may be sent a second time.
const SHARE: usize = 20;
/// Maximum number of bytes that are saved up for second tries.
const SAVED_BYTES_MAX: usize = 16 << 20;

/// Number of bytes that may still be sent a second time.
#[derive(Debug)]
pub struct RetryBudget(Mutex<usize>);

impl Default for RetryBudget {
    fn default() -> Self {
        Self(Mutex::new(SAVED_BYTES_MAX))
    }
}

impl RetryBudget {
    /// Counts `bytes` that are sent for the first time.
    pub fn allow_for(&self, bytes: usize) {
        let mut allowed = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *allowed = (*allowed + bytes / SHARE).min(SAVED_BYTES_MAX);
    }

    /// Takes the allowance for a second try of `bytes`. Returns false if it is used up.
    pub fn take(&self, bytes: usize) -> bool {
        let mut allowed = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let rest = allowed.checked_sub(bytes);
        *allowed = rest.unwrap_or(*allowed);
        rest.is_some()
    }
}
