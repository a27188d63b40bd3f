//! The copy of the checkout in which continuous integration runs.
//!
//! Cargo judges files by their times, and compiles the path of the checkout into tests, so a new clone could use nothing that an earlier
//! one has built. The copy has a fixed path, and a file in it is written only when its hash has changed. Edits in the checkout do not
//! reach a run that has begun, so each record describes what was really checked.

use crate::{command, git};
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The copy, which no other run can change until this is dropped.
pub struct Workspace {
    pub folder: PathBuf,
    _lock: File,
}

impl Workspace {
    /// Makes the copy in `cache` equal to the working tree of `checkout`. Ignored files, such as the target folder, stay as they are.
    pub fn update(cache: &Path, checkout: &Path) -> Result<Self, String> {
        let folder = cache.join("workspace");
        let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
        fs::create_dir_all(&folder).map_err(failed)?;
        let lock = File::create(folder.with_extension("lock")).map_err(failed)?;
        lock.try_lock().map_err(|_| {
            format!(
                "another run uses {}; wait for it, or name another folder in TREFOIL_CI_CACHE",
                folder.display()
            )
        })?;
        if !folder.join(".git/HEAD").exists() {
            git::output(&folder, &["init", "--quiet"])?;
        }
        if git::answer(&folder, &["rev-parse", "--verify", "HEAD"]).is_none() {
            // The program contains the revision. This one never changes, so a new commit alone compiles nothing.
            command::output(&mut git::commit_command(&folder, "The copy for continuous integration"))?;
        }
        let tree = store_tree(&folder.join(".git"), checkout)?;
        // Without this, git would write every file again whose inode has changed, as in a restored cache.
        git::output(&folder, &["update-index", "-q", "--refresh"])?;
        git::output(&folder, &["read-tree", "--reset", "-u", &tree])?;
        git::output(&folder, &["clean", "--force", "-d", "--quiet"])?;
        Ok(Self { folder, _lock: lock })
    }
}

/// Stores the working tree of `checkout` in `repository`, and returns the hash of the tree.
fn store_tree(repository: &Path, checkout: &Path) -> Result<String, String> {
    let index = repository.join("checkout-index");
    let in_repository = |args: &[&str]| {
        let mut git = git::command(checkout, args);
        git.env("GIT_DIR", repository).env("GIT_WORK_TREE", checkout).env("GIT_INDEX_FILE", &index);
        git
    };
    command::output(&mut in_repository(&["read-tree", "--empty"]))?;
    let files: String = git::files(checkout)?.into_iter().map(|file| file + "\0").collect();
    command::filter(&mut in_repository(&["update-index", "--add", "-z", "--stdin"]), &files)?;
    Ok(command::output(&mut in_repository(&["write-tree"]))?.trim().to_owned())
}

#[cfg(test)]
mod tests;
