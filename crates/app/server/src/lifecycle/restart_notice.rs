//! Reports in the status which changed settings need a restart.

use base::unit::HOUR_NS;
use base::{Warning, Warnings};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// A change that the server has noticed by itself is only a note for this long. A rolling restart begins with
/// a new file on all nodes, and `trefoil cluster status --wait` between two restarts would fail if the nodes
/// that restart later showed a warning.
const ROLLOUT_NS: i64 = HOUR_NS;

/// The keys whose values in the file are not in force.
pub struct RestartNotice {
    warnings: Warnings,
    /// Each key, with the monotonic time at which its note becomes a warning.
    keys: BTreeMap<String, i64>,
}

impl RestartNotice {
    pub fn new(warnings: Warnings) -> Self {
        Self { warnings, keys: BTreeMap::new() }
    }

    /// Replaces the pending keys. `is_urgent` makes them warnings at once; it is set if an operator requested
    /// the reload, or if the whole file was rejected.
    pub fn set(&mut self, keys: &[String], is_urgent: bool, now_ns: i64) {
        let mut former = std::mem::take(&mut self.keys);
        let due_ns = if is_urgent { now_ns } else { now_ns.saturating_add(ROLLOUT_NS) };
        for key in keys {
            let earlier_ns = former.remove(key);
            if earlier_ns.is_none() {
                tracing::warn!("{key} has changed, which takes effect after a restart");
            }
            self.keys.insert(key.clone(), earlier_ns.map_or(due_ns, |earlier_ns| earlier_ns.min(due_ns)));
        }
        for key in former.keys() {
            self.warnings.set(warning(key), "", false);
            self.warnings.set_passing(warning(key), false);
        }
        self.show(now_ns);
    }

    /// Turns the notes whose time has come into warnings.
    pub fn show(&self, now_ns: i64) {
        for (key, due_ns) in &self.keys {
            self.warnings.set(warning(key), "", *due_ns <= now_ns);
            self.warnings.set_passing(warning(key), *due_ns > now_ns);
        }
    }
}

/// Returns the warning about `key`. Each warning is created once and leaked. Their number is bounded by the
/// declared settings, and no text from the file reaches the status.
fn warning(key: &str) -> &'static Warning {
    static ALL: Mutex<BTreeMap<String, &'static Warning>> = Mutex::new(BTreeMap::new());
    ALL.lock().entry(key.to_owned()).or_insert_with(|| {
        let cause = format!("the change of {key} is not in force").leak();
        Box::leak(Box::new(Warning { cause, fix: "restart the node" }))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_note_becomes_a_warning_after_an_hour_and_ends_with_its_change() {
        let warnings = Warnings::default();
        let keys = ["target".to_owned()];
        let mut notice = RestartNotice::new(warnings.clone());
        let counts = || (warnings.passing_texts().len(), warnings.texts().len());
        notice.set(&keys, false, 0);
        notice.set(&keys, false, HOUR_NS - 1);
        assert_eq!(counts(), (1, 0));
        notice.show(HOUR_NS);
        assert_eq!(counts(), (0, 1));
        notice.set(&[], false, HOUR_NS);
        assert_eq!(counts(), (0, 0));
        notice.set(&keys, true, HOUR_NS);
        assert_eq!(
            Vec::from_iter(warnings.texts()),
            ["the change of target is not in force; restart the node"]
        );
    }
}
