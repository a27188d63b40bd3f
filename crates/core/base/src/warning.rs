//! Conditions that last until somebody acts. The cluster status lists the warnings from all nodes, and each
//! warning raises a built-in alert.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Declaration of a lasting warning. Any user may read the cluster status, so the texts are static and the details go to the log. `cause`
/// also identifies the warning's alert.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Warning {
    /// The condition and its effect, as the first part of a sentence.
    pub cause: &'static str,
    /// The action that ends it.
    pub fix: &'static str,
}

impl Warning {
    fn text(&self) -> String {
        format!("{}; {}", self.cause, self.fix)
    }
}

/// The warnings that are currently active in a process. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Warnings {
    lasting: Arc<Mutex<BTreeSet<(&'static Warning, String)>>>,
    passing: Arc<Mutex<BTreeSet<&'static Warning>>>,
}

impl Warnings {
    /// Records whether `warning` is active for `subject`, such as a signal or a tenant. The warning lasts while it is active for any
    /// subject.
    pub fn set(&self, warning: &'static Warning, subject: &str, holds: bool) {
        let mut all = self.lasting.lock();
        let key = (warning, subject.to_owned());
        if holds {
            all.insert(key);
        } else {
            all.remove(&key);
        }
    }

    /// Whether `warning` holds for any subject.
    pub fn holds(&self, warning: &Warning) -> bool {
        self.lasting.lock().iter().any(|(held, _)| *held == warning)
    }

    /// One sentence for each warning.
    pub fn texts(&self) -> BTreeSet<String> {
        self.lasting.lock().iter().map(|(warning, _)| warning.text()).collect()
    }

    /// Records whether a temporary `warning` holds: one that ends by itself and that no operator can end. It
    /// appears only as a note in the status.
    pub fn set_passing(&self, warning: &'static Warning, holds: bool) {
        if holds {
            self.passing.lock().insert(warning);
        } else {
            self.passing.lock().remove(warning);
        }
    }

    /// One sentence for each warning of [`Warnings::set_passing`].
    pub fn passing_texts(&self) -> BTreeSet<String> {
        self.passing.lock().iter().map(|warning| warning.text()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_lasts_until_its_last_subject_is_repaired_and_names_none() {
        static BROKEN: Warning = Warning { cause: "a file is broken", fix: "repair it" };
        let warnings = Warnings::default();
        for (subject, holds, count) in [("a", true, 1), ("b", true, 1), ("a", false, 1), ("b", false, 0)] {
            warnings.set(&BROKEN, subject, holds);
            assert_eq!(Vec::from_iter(warnings.texts()), vec!["a file is broken; repair it"; count]);
        }
    }
}
