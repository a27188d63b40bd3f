//! The current time. All code reads it from a [`Clock`], so that tests can set it.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

/// Source of the current time. Cloning a manual clock shares it.
#[derive(Clone, Debug, Default)]
pub enum Clock {
    /// The clock of the operating system.
    #[default]
    System,
    /// A clock for tests, which stands still until [`Clock::advance`]. Unix nanoseconds.
    Manual(Arc<AtomicI64>),
}

impl Clock {
    /// Makes a manual clock that shows `now_ns`, Unix nanoseconds.
    pub fn manual(now_ns: i64) -> Self {
        Self::Manual(Arc::new(AtomicI64::new(now_ns)))
    }

    /// The current time, Unix nanoseconds.
    pub fn now_ns(&self) -> i64 {
        match self {
            Self::System => SystemTime::now()
                .duration_since(UNIX_EPOCH)
                .map_or(0, |d| i64::try_from(d.as_nanos()).unwrap_or(i64::MAX)),
            Self::Manual(now) => now.load(Ordering::Relaxed),
        }
    }

    /// Moves a manual clock forward. Has no effect on the system clock.
    pub fn advance(&self, by_ns: i64) {
        if let Self::Manual(now) = self {
            now.fetch_add(by_ns, Ordering::Relaxed);
        }
    }
}
