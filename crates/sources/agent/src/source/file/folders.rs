//! The folders in which the files of a job appear.

use super::targets::{DEPTH_MAX, PATH, PATH_EXCLUDE, Targets, alternatives};
use crate::outbox::is_disk_buffer;
use std::collections::BTreeSet;
use std::fs::{self, DirEntry};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

/// Maximum number of folders per job that are watched only because a log may appear in them.
const FOLDERS_MAX: usize = 1024;

/// The folders that the searches of a job go through.
#[derive(Default)]
pub struct SearchedFolders {
    pub paths: BTreeSet<PathBuf>,
    /// Whether watching `paths` is enough: a search finds nothing new unless one of them changes.
    pub is_complete: bool,
}

impl SearchedFolders {
    pub fn of(targets: &Targets) -> Self {
        let config = targets.config();
        // These kinds of targets can change without a change in a folder: they depend on the API server, on
        // other files or on the time.
        let is_complete = config.kubernetes_sd_configs.is_empty()
            && config.file_sd_configs.is_empty()
            && !config.decompression.enabled
            && config.relabel_configs.iter().all(|rule| rule.target_label != PATH);
        let mut folders = Self { paths: BTreeSet::new(), is_complete };
        for docker in &config.docker_sd_configs {
            folders.add_below(Path::new(&docker.directory), 1, &[]);
        }
        for group in &config.static_configs {
            let Some(pattern) = group.labels.0.get(PATH) else {
                folders.is_complete = false;
                continue;
            };
            let excluded =
                group.labels.0.get(PATH_EXCLUDE).map(|text| alternatives(text)).unwrap_or_default();
            // A pattern that ends in `/**/*` excludes a whole tree, whose folders need no watch.
            let trees = excluded.iter().filter_map(|pattern| pattern.strip_suffix("/**/*"));
            folders.add_pattern(pattern, &trees.flat_map(glob::Pattern::new).collect::<Vec<_>>());
        }
        folders
    }

    fn add_pattern(&mut self, pattern: &str, excluded: &[glob::Pattern]) {
        if Path::new(pattern).is_dir() {
            return self.add_below(Path::new(pattern), DEPTH_MAX, excluded);
        }
        for pattern in alternatives(pattern) {
            // The folder above the first wildcard counts even while it is missing.
            if self.has_room() {
                self.paths.insert(folder_of(&pattern));
            }
            for level in Path::new(&pattern).ancestors().skip(1).take_while(|level| has_wildcard(level)) {
                for folder in glob::glob(&level.to_string_lossy()).into_iter().flatten().flatten() {
                    self.add_below(&folder, 0, excluded);
                }
            }
        }
    }

    /// Adds `folder` if it can be listed, and `depth` levels of folders below it.
    fn add_below(&mut self, folder: &Path, depth: usize, excluded: &[glob::Pattern]) {
        let is_excluded = |above: &Path| excluded.iter().any(|pattern| pattern.matches_path(above));
        if folder.ancestors().any(is_excluded)
            || folder.ancestors().take(2).any(is_disk_buffer)
            || !self.has_room()
        {
            return;
        }
        let Ok(entries) = fs::read_dir(folder) else { return };
        self.paths.insert(folder.to_owned());
        for entry in entries.take_while(|_| depth > 0).flatten() {
            let is_file = entry.file_type().is_ok_and(|kind| kind.is_file());
            if !is_file && !entry.file_name().as_encoded_bytes().starts_with(b".") {
                self.add_below(&entry.path(), depth - 1, excluded);
            }
        }
    }

    fn has_room(&mut self) -> bool {
        let has_room = self.paths.len() < FOLDERS_MAX;
        self.is_complete &= has_room;
        has_room
    }
}

/// A folder that the settings name.
#[derive(Debug)]
pub struct NamedFolder {
    path: PathBuf,
    is_failing: AtomicBool,
}

impl NamedFolder {
    /// The folder at `path`.
    pub fn new(path: &str) -> Self {
        Self { path: PathBuf::from(path), is_failing: AtomicBool::new(false) }
    }

    /// Everything in the folder. If it cannot be read, the reason is logged once.
    pub fn entries(&self) -> Vec<DirEntry> {
        let entries = fs::read_dir(&self.path).and_then(Iterator::collect);
        let has_failed = self.is_failing.swap(entries.is_err(), Ordering::Relaxed);
        entries.unwrap_or_else(|error: io::Error| {
            if !has_failed {
                tracing::warn!(folder = %self.path.display(), %error, "cannot look for log files");
            }
            Vec::new()
        })
    }
}

/// Returns the folder above the first wildcard of `pattern`. Without a wildcard, returns the path itself if
/// it is a folder, and otherwise its parent.
pub fn folder_of(pattern: &str) -> PathBuf {
    let path = Path::new(pattern);
    if path.is_dir() {
        return path.to_owned();
    }
    path.ancestors().skip(1).find(|part| !has_wildcard(part)).unwrap_or(Path::new("/")).to_owned()
}

fn has_wildcard(path: &Path) -> bool {
    path.to_string_lossy().contains(['*', '?', '[', '{'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_begins_in_the_folder_above_its_wildcards() {
        assert_eq!(folder_of("/none/log/*/a-*.log"), Path::new("/none/log"));
        assert_eq!(folder_of("/none/log/a.log"), Path::new("/none/log"));
    }

    #[test]
    fn every_level_of_a_pattern_counts_unless_it_is_excluded() {
        let dir = tempfile::tempdir().unwrap();
        for folder in ["a/logs", "b", "pods/c"] {
            fs::create_dir_all(dir.path().join(folder)).unwrap();
        }
        for pattern in ["", "*/logs/*.log", "**/*.log"] {
            let labels = serde_json::json!({PATH: dir.path().join(pattern), PATH_EXCLUDE: dir.path().join("{pods,x}/**")});
            let config = serde_json::from_value(serde_json::json!({"static_configs": [{"labels": labels}]}));
            let folders = SearchedFolders::of(&Targets::new(&config.unwrap()).unwrap());
            assert_eq!(
                folders.paths,
                ["", "a", "a/logs", "b"].map(|name| dir.path().join(name)).into(),
                "{pattern}"
            );
            assert!(folders.is_complete);
        }
    }
}
