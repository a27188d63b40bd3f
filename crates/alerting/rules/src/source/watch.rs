//! Follows rule files while they change.
//!
//! A file that is being overwritten is missing, empty or cut short for a moment, and is often valid in that state. Loading it
//! would resolve the alerts of the missing rules. A change therefore counts only when two checks in a row have seen it.

use super::{Content, FileId, LoadedFiles, RuleFiles, parse, shared_budget_errors};
use crate::file::RuleGroup;
use crate::group::GroupKey;
use std::collections::{BTreeMap, BTreeSet};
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

/// The state of each rule file (`StateKind::RuleGroups`). A file that is invalid or keeps changing does not delay the others.
#[derive(Debug, Default)]
pub struct FileWatch {
    files: BTreeMap<FileId, WatchedFile>,
    has_checked: bool,
}

/// The state of one rule file. A content of `None` means that the file does not exist.
#[derive(Debug, Default)]
struct WatchedFile {
    in_force: Option<Content>,
    last_seen: Option<Content>,
    held_checks: u32,
    /// The groups of its last valid content.
    groups: Option<Vec<(GroupKey, RuleGroup)>>,
    error: Option<String>,
}

impl FileWatch {
    /// Reads all files, and returns their rules; `None` if nothing has changed since the previous call.
    /// Blocks on disk I/O.
    pub fn check(&mut self, files: &RuleFiles, trigger: Trigger) -> Option<LoadedFiles> {
        let mut seen = BTreeMap::from_iter(files.texts());
        let mut has_changed = !std::mem::replace(&mut self.has_checked, true);
        // There are no previous contents to keep, so holding the change back would report that there are no
        // rules.
        let trigger = if self.files.is_empty() { Trigger::Reload } else { trigger };
        // Collect the fixed prefix of each path or pattern that could not be read. A known file with such a
        // prefix that is absent from the listing may still exist, so it keeps its rules.
        let mut unreadable = Vec::new();
        for (id, content) in &seen {
            self.files.entry(id.clone()).or_default();
            unreadable
                .extend(content.text().err().and(id.name.split(['*', '?', '[']).next()).map(str::to_owned));
        }
        self.files.retain(|id, file| {
            let content = seen.remove(id);
            let is_unlisted =
                file.groups.is_some() && unreadable.iter().any(|start| id.name.starts_with(start));
            if content.is_some() || !is_unlisted {
                has_changed |= file.observe(id, content, trigger);
            }
            file.in_force.is_some() || file.last_seen.is_some()
        });
        has_changed.then(|| self.loaded())
    }

    fn loaded(&self) -> LoadedFiles {
        let mut loaded = LoadedFiles::default();
        let mut keys = BTreeSet::new();
        for (id, file) in &self.files {
            let Some(content) = &file.in_force else { continue };
            loaded.errors.extend(file.error.clone());
            let Some(groups) = &file.groups else {
                loaded.unknown.files.push((id.clone(), content.clone()));
                continue;
            };
            loaded.unknown.known.insert(id.name.clone());
            for (key, group) in groups {
                if keys.insert(key) {
                    loaded.groups.push((key.clone(), group.clone()));
                } else {
                    let file = &id.name;
                    let GroupKey { name, namespace, .. } = key;
                    loaded.errors.push(format!(
                        "{file}: the group {name:?} exists in the namespace {namespace:?} already"
                    ));
                }
            }
        }
        loaded.errors.extend(shared_budget_errors(&loaded.groups));
        loaded
    }
}

impl WatchedFile {
    /// Records the `content` that a check has seen. Returns whether it has replaced the content in force.
    fn observe(&mut self, id: &FileId, content: Option<Content>, trigger: Trigger) -> bool {
        let is_empty = |content: &Content| content.text().is_ok_and(str::is_empty);
        let is_stable = content == self.last_seen;
        let is_in_force = content == self.in_force;
        let is_emptied = content.as_ref().is_some_and(is_empty)
            && self.in_force.as_ref().is_some_and(|old| !is_empty(old));
        // A change takes effect when it is stable or a reload asks for it. A file that was emptied, or that
        // keeps changing, waits for `HELD_CHECKS_MAX` checks.
        let is_complete = !is_emptied && (is_stable || trigger == Trigger::Reload);
        let is_new = !is_in_force && (is_complete || self.held_checks >= HELD_CHECKS_MAX);
        if is_new {
            self.in_force.clone_from(&content);
            match content.as_ref().map(|content| parse(id, content)).transpose() {
                Ok(groups) => (self.groups, self.error) = (groups, None),
                Err(error) => self.error = Some(error.to_string()),
            }
        }
        if is_new || is_in_force {
            self.held_checks = 0;
        } else if trigger == Trigger::Timer {
            self.held_checks += 1;
        }
        if is_emptied && !is_stable {
            tracing::warn!(
                file = id.name,
                "a rule file is empty; its rules end if it stays empty for a minute"
            );
        }
        self.last_seen = content;
        is_new
    }
}
