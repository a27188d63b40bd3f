//! Finds the commit since which changes select suites.

use crate::git;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// A clone without any other hint counts the commits of so many hours before its last one as new.
const RECENT_HOURS: u64 = 4;

pub struct Base {
    pub commit: String,
    /// Completes "changed since COMMIT, ".
    pub reason: String,
    /// Whether everything up to it has been checked. That is not known of a guess, or of the user's choice.
    pub is_checked: bool,
}

/// For each commit at which a run has begun, the last commit before it that had been checked. After the run has passed, that is the
/// commit itself. The cache keeps them, so a new clone of the same work knows them, too.
pub struct CheckedCommits {
    /// Each line has a commit and its base. Later lines count.
    file: PathBuf,
    checkout: PathBuf,
}

impl CheckedCommits {
    pub fn new(cache: &Path, checkout: &Path) -> Self {
        Self { file: cache.join("bases"), checkout: checkout.to_owned() }
    }

    /// The merge base with `since`, or else the newest checked commit in the history.
    pub fn base(&self, since: Option<&str>) -> Result<Base, String> {
        if let Some(revision) = since {
            let commit = self.git(&["merge-base", revision, "HEAD"]);
            let commit = commit
                .ok_or_else(|| format!("--since={revision} names no revision with a common history"))?;
            return Ok(Base { commit, reason: format!("the merge base with {revision}"), is_checked: false });
        }
        let text = fs::read_to_string(&self.file).unwrap_or_default();
        let landed = self.landed();
        let mut bases: BTreeMap<&str, &str> = text.lines().filter_map(|line| line.split_once(' ')).collect();
        bases.extend(landed.as_deref().map(|commit| (commit, commit)));
        let history = git::output(&self.checkout, &["rev-list", "--topo-order", "HEAD"])?;
        if let Some(commit) = history.lines().find_map(|commit| bases.get(commit)) {
            let reason = "which has landed or has passed here".to_owned();
            return Ok(Base { commit: (*commit).to_owned(), reason, is_checked: true });
        }
        let seconds: u64 =
            self.git(&["log", "-1", "--format=%ct"]).and_then(|time| time.parse().ok()).unwrap_or_default();
        let before = format!("--min-age={}", seconds.saturating_sub(RECENT_HOURS * 3600));
        let commit = self.git(&["rev-list", "-1", "--first-parent", &before, "HEAD"]);
        let reason = format!("{RECENT_HOURS} hours before the last commit; --since names a better base");
        commit.map(|commit| Base { commit, reason, is_checked: false }).ok_or_else(|| {
            "this clone has no earlier commit to compare with; fetch its history, or pass --all".to_owned()
        })
    }

    /// The commit on which the local work builds: the last that `origin/main` has, or else the one at which `main` was created.
    fn landed(&self) -> Option<String> {
        let created =
            || Some(self.git(&["rev-list", "--walk-reflogs", "main", "--"])?.lines().last()?.to_owned());
        let commit = self.git(&["merge-base", "origin/main", "HEAD"]).or_else(created);
        // A clone without local work was made to check this very commit.
        commit.filter(|commit| Some(commit) != self.unchanged_head().as_ref())
    }

    /// The last commit, unless the working tree differs from it.
    pub fn unchanged_head(&self) -> Option<String> {
        let is_unchanged =
            git::files_changed_since(&self.checkout, "HEAD").is_ok_and(|files| files.is_empty());
        self.git(&["rev-parse", "HEAD"]).filter(|_| is_unchanged)
    }

    /// Notes the base of a run that begins.
    pub fn add_base(&self, base: &Base) -> Result<(), String> {
        match self.git(&["rev-parse", "HEAD"]) {
            // Only a run that passes may make a commit its own base.
            Some(head) if base.is_checked && head != base.commit => self.add(&head, &base.commit),
            _ => Ok(()),
        }
    }

    pub fn add_passed(&self, commit: &str) -> Result<(), String> {
        self.add(commit, commit)
    }

    fn add(&self, commit: &str, base: &str) -> Result<(), String> {
        let folder = self.file.parent().map_or(Ok(()), fs::create_dir_all);
        let file = folder.and_then(|()| File::options().create(true).append(true).open(&self.file));
        let written = file.and_then(|mut file| writeln!(file, "{commit} {base}"));
        written.map_err(|error| format!("{}: {error}", self.file.display()))
    }

    fn git(&self, args: &[&str]) -> Option<String> {
        git::answer(&self.checkout, args)
    }
}

#[cfg(test)]
mod tests;
