//! Finds the commit since which changes select suites.

use crate::git;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// A clone without any other hint counts the commits of so many hours before its last one as new.
const RECENT_HOURS: u64 = 4;

pub struct Base {
    pub commit: String,
    /// Completes "changed since COMMIT, ".
    pub reason: String,
}

/// The commits that have landed, or have passed on this machine. The cache keeps them, so a new clone of the same work knows them, too.
pub struct CheckedCommits {
    file: PathBuf,
    checkout: PathBuf,
}

impl CheckedCommits {
    pub fn new(cache: &Path, checkout: &Path) -> Self {
        Self { file: cache.join("checked-commits"), checkout: checkout.to_owned() }
    }

    /// The merge base with `since`, or else the newest checked commit in the history.
    pub fn base(&self, since: Option<&str>) -> Result<Base, String> {
        if let Some(revision) = since {
            let commit = self.git(&["merge-base", revision, "HEAD"]);
            let commit = commit
                .ok_or_else(|| format!("--since={revision} names no revision with a common history"))?;
            return Ok(Base { commit, reason: format!("the merge base with {revision}") });
        }
        self.add_landed()?;
        let (checked, history) =
            (self.read(), git::output(&self.checkout, &["rev-list", "--topo-order", "HEAD"])?);
        if let Some(commit) = history.lines().find(|commit| checked.contains(commit)) {
            return Ok(Base {
                commit: commit.to_owned(),
                reason: "which has landed or has passed here".to_owned(),
            });
        }
        let seconds: u64 =
            self.git(&["log", "-1", "--format=%ct"]).and_then(|time| time.parse().ok()).unwrap_or_default();
        let before = format!("--min-age={}", seconds.saturating_sub(RECENT_HOURS * 3600));
        let commit = self.git(&["rev-list", "-1", "--first-parent", &before, "HEAD"]);
        let reason = format!("{RECENT_HOURS} hours before the last commit; --since names a better base");
        commit.map(|commit| Base { commit, reason }).ok_or_else(|| {
            "this clone has no earlier commit to compare with; fetch its history, or pass --all".to_owned()
        })
    }

    /// Adds the commit on which the local work builds: the last that `origin/main` has, or else the one at which `main` was created.
    fn add_landed(&self) -> Result<(), String> {
        let created =
            || Some(self.git(&["rev-list", "--walk-reflogs", "main", "--"])?.lines().last()?.to_owned());
        match self.git(&["merge-base", "origin/main", "HEAD"]).or_else(created) {
            // A clone without local work was made to check this very commit.
            Some(commit) if Some(&commit) != self.unchanged_head().as_ref() => self.add(&commit),
            _ => Ok(()),
        }
    }

    /// The last commit, unless the working tree differs from it.
    pub fn unchanged_head(&self) -> Option<String> {
        let is_unchanged =
            git::files_changed_since(&self.checkout, "HEAD").is_ok_and(|files| files.is_empty());
        self.git(&["rev-parse", "HEAD"]).filter(|_| is_unchanged)
    }

    pub fn add(&self, commit: &str) -> Result<(), String> {
        if self.read().contains(commit) {
            return Ok(());
        }
        let folder = self.file.parent().map_or(Ok(()), fs::create_dir_all);
        let file = folder.and_then(|()| File::options().create(true).append(true).open(&self.file));
        let written = file.and_then(|mut file| writeln!(file, "{commit}"));
        written.map_err(|error| format!("{}: {error}", self.file.display()))
    }

    fn read(&self) -> String {
        fs::read_to_string(&self.file).unwrap_or_default()
    }

    fn git(&self, args: &[&str]) -> Option<String> {
        git::answer(&self.checkout, args)
    }
}

#[cfg(test)]
mod tests;
