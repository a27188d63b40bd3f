//! Remembers across restarts which addresses have accepted metrics or traces of a tenant. Each pair has an empty file.

use base::masked;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

const DIRECTORY: &str = "accepted";
/// Most pairs that are remembered. Senders may choose the tenants.
const TARGETS_MAX: usize = 10_000;

pub struct WorkingTargets {
    directory: PathBuf,
    /// The files of the earlier processes and of this one, even if a full disk has refused them.
    files: Mutex<HashSet<PathBuf>>,
}

impl WorkingTargets {
    pub fn open(outbox_directory: &Path) -> Self {
        let directory = outbox_directory.join(DIRECTORY);
        let files = std::fs::read_dir(&directory).into_iter().flatten().flatten().map(|entry| entry.path());
        Self { files: Mutex::new(files.collect()), directory }
    }

    pub fn insert(&self, url: &str, tenant: &str) {
        let (file, mut files) = (self.file_of(url, tenant), self.files.lock());
        if files.len() >= TARGETS_MAX || !files.insert(file.clone()) {
            return;
        }
        if let Err(error) = std::fs::create_dir_all(&self.directory).and_then(|()| std::fs::write(&file, []))
        {
            tracing::warn!(
                file = %file.display(), %error,
                "cannot note that a server accepts metrics or traces; after a restart, status 404 would drop them"
            );
        }
    }

    /// The file that says that `url` has accepted data of `tenant`.
    pub fn proof(&self, url: &str, tenant: &str) -> Option<PathBuf> {
        self.files.lock().get(&self.file_of(url, tenant)).cloned()
    }

    /// The name is stored, so it must never change. A new password leaves it as it is.
    fn file_of(&self, url: &str, tenant: &str) -> PathBuf {
        self.directory.join(format!("{:016x}", xxh3_64(format!("{} {tenant}", masked::url(url)).as_bytes())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_known_after_a_restart_until_its_file_is_removed() {
        let directory = tempfile::tempdir().unwrap();
        let restart = || WorkingTargets::open(directory.path());
        restart().insert("http://agent:old@127.0.0.1/v1/traces", "shop");
        let url = "http://agent:new@127.0.0.1/v1/traces";
        assert_eq!(restart().proof(url, "other"), None);
        std::fs::remove_file(restart().proof(url, "shop").unwrap()).unwrap();
        assert_eq!(restart().proof(url, "shop"), None);
    }
}
