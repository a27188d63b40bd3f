//! Follows rule files while they change.
//!
//! A file that is being overwritten is missing, empty or cut short for a moment, and is often valid in that state. Loading it
//! would resolve the alerts of the missing rules. A change therefore counts only when two checks in a row have seen it.

use super::{RuleFiles, RuleText, RuleTexts};
use base::Result;
use model::Tenant;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Time between two checks of the rule files.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Maximum number of checks for which a change is held back. An empty file waits that long, because `generate > rules.yaml`
/// leaves the file empty for as long as the command runs.
const HELD_CHECKS_MAX: u32 = 12;

/// Reason for a check of the rule files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// The server starts or reloads its configuration, so the files are meant to be complete.
    Reload,
    /// The [`CHECK_INTERVAL`] has passed.
    Timer,
}

/// The state of each rule file by its tenant and path (`StateKind::RuleGroups`).
/// A file that keeps changing does not delay the others.
#[derive(Debug, Default)]
pub struct FileWatch(BTreeMap<(Tenant, String), WatchedFile>);

/// The contents of a file, where `None` means that it does not exist.
#[derive(Debug, Default)]
struct WatchedFile {
    in_force: Option<Arc<str>>,
    last_seen: Option<Arc<str>>,
    held_checks: u32,
}

impl FileWatch {
    /// Reads all files, but returns the previous content of those that may be incomplete. Waits for the disk.
    ///
    /// # Errors
    /// A file that cannot be read.
    pub fn check(&mut self, files: &RuleFiles, trigger: Trigger) -> Result<RuleTexts> {
        let read = files.texts()?.0;
        // Without previous contents, waiting would report that there are no rules.
        let trigger = if self.0.is_empty() { Trigger::Reload } else { trigger };
        let mut order: Vec<_> = read.iter().map(|file| (file.tenant.clone(), file.name.clone())).collect();
        let mut seen: BTreeMap<_, _> = order.iter().cloned().zip(read).collect();
        order.extend(self.0.keys().filter(|key| !seen.contains_key(key)).cloned());
        for key in seen.keys() {
            self.0.entry(key.clone()).or_default();
        }
        self.0.retain(|key @ (_, name), file| {
            file.observe(name, seen.remove(key).map(|read| read.text), trigger);
            file.in_force.is_some() || file.last_seen.is_some()
        });
        let texts = order.into_iter().filter_map(|key| {
            let text = self.0.get(&key)?.in_force.clone()?;
            let (tenant, name) = key;
            Some(RuleText { name, tenant, text })
        });
        Ok(RuleTexts(texts.collect()))
    }
}

impl WatchedFile {
    fn observe(&mut self, name: &str, text: Option<Arc<str>>, trigger: Trigger) {
        let is_stable = text == self.last_seen;
        let is_emptied =
            text.as_deref() == Some("") && self.in_force.as_deref().is_some_and(|old| !old.is_empty());
        let is_complete = !is_emptied && (is_stable || trigger == Trigger::Reload);
        if is_complete || text == self.in_force || self.held_checks >= HELD_CHECKS_MAX {
            self.in_force.clone_from(&text);
            self.held_checks = 0;
        } else if trigger == Trigger::Timer {
            self.held_checks += 1;
        }
        if is_emptied && !is_stable {
            tracing::warn!(file = name, "a rule file is empty; its rules end if it stays empty for a minute");
        }
        self.last_seen = text;
    }
}
