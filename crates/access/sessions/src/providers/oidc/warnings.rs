//! Logs problems with the provider's settings, which would otherwise repeat with every request.

use base::Clock;
use base::unit::MINUTE_NS;
use parking_lot::Mutex;
use std::collections::HashMap;

/// Time between two warnings about one subject.
const INTERVAL_NS: i64 = 10 * MINUTE_NS;

/// The time of the last warning about each subject.
pub struct Warnings {
    clock: Clock,
    logged_ns: Mutex<HashMap<String, i64>>,
}

impl Warnings {
    pub fn new(clock: Clock) -> Self {
        Self { clock, logged_ns: Mutex::default() }
    }

    /// Logs `text` unless `subject` was logged lately. Subjects must come from the configuration, which bounds their number.
    pub fn log(&self, subject: &str, text: &str) {
        let now_ns = self.clock.monotonic_ns();
        let mut logged_ns = self.logged_ns.lock();
        if logged_ns.get(subject).is_none_or(|at_ns| now_ns - at_ns >= INTERVAL_NS) {
            logged_ns.insert(subject.to_owned(), now_ns);
            tracing::warn!("{text}");
        }
    }
}
