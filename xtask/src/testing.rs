//! Source files, temporary folders and repositories for the tests of this crate.

use crate::source::Source;
use crate::{command, git};
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

pub fn source(path: &str, text: &str) -> Source {
    Source { path: path.into(), text: text.to_owned() }
}

/// A folder that is removed when this is dropped.
pub struct Folder(pub PathBuf);

impl Folder {
    pub fn empty() -> Self {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("xtask-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let path = std::env::temp_dir().join(name);
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    /// Writes `files`, each a path and its text.
    pub fn with_files(files: &[(&str, &str)]) -> Self {
        let folder = Self::empty();
        files.iter().for_each(|(file, text)| folder.write(file, text));
        folder
    }

    /// An empty repository on the branch `main`.
    pub fn repository() -> Self {
        let folder = Self::empty();
        folder.git(&["init", "--quiet", "--initial-branch=main"]);
        folder
    }

    pub fn git(&self, args: &[&str]) -> String {
        git::output(&self.0, args).unwrap()
    }

    pub fn write(&self, file: &str, text: &str) {
        let path = self.0.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Commits a new file at this hour of a fixed day, and returns the commit.
    pub fn commit(&self, file: &str, hour: u32) -> String {
        self.write(file, file);
        self.git(&["add", "--all"]);
        let mut commit = git::commit_command(&self.0, file);
        command::output(commit.env("GIT_COMMITTER_DATE", format!("2020-01-01T{hour:02}:00:00Z"))).unwrap();
        self.git(&["rev-parse", "HEAD"])
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.0).unwrap();
    }
}
