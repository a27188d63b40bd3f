//! The places of the recorded files.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures");
const DATA_DIRECTORIES: &str = "data_directories";

pub fn data_directory(commit: &str) -> PathBuf {
    Path::new(FIXTURES).join(DATA_DIRECTORIES).join(commit)
}

/// The backup of [`data_directory`].
pub fn backup(commit: &str) -> PathBuf {
    Path::new(FIXTURES).join("backups").join(commit)
}

/// The secrets of the tokens whose hashes [`data_directory`] has.
pub fn token_secrets(commit: &str) -> PathBuf {
    Path::new(FIXTURES).join("token_secrets").join(commit)
}

/// The disk buffer of an agent.
pub fn agent_directory(commit: &str) -> PathBuf {
    Path::new(FIXTURES).join("agent_directories").join(commit)
}

/// The commits that have a data directory.
pub fn recorded_commits() -> BTreeSet<String> {
    let entries = fs::read_dir(Path::new(FIXTURES).join(DATA_DIRECTORIES)).unwrap();
    let folders = entries.map(Result::unwrap).filter(|entry| entry.path().is_dir());
    folders.map(|folder| folder.file_name().into_string().unwrap()).collect()
}

/// Copies the contents of the files below `from`. Like git, it keeps no empty folders, permissions, times or hard links.
pub fn copy(from: &Path, to: &Path) {
    let entries =
        fs::read_dir(from).unwrap_or_else(|error| panic!("cannot read {}: {error}", from.display()));
    for entry in entries {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::create_dir_all(to).unwrap();
            fs::write(target, fs::read(entry.path()).unwrap()).unwrap();
        }
    }
}
