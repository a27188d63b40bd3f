//! When root runs a restore, changes the owner of the restored files to the owner of the enclosing directory. Otherwise that user's server
//! could not write there.
//!
//! That user can modify the directory concurrently, so every step starts from an open file descriptor and follows no symlinks.

use anyhow::{Context as _, Result};
use rustix::fs::{Dir, Mode, OFlags, openat};
use rustix::io::Errno;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

pub const ROOT: u32 = 0;
/// Recursion limit. A storage's directories are never nested this deeply.
const DEPTH_MAX: usize = 64;

/// A restore target inside a directory that is owned by a non-root user.
pub struct Handover {
    path: PathBuf,
    /// The path itself or its nearest ancestor that exists before the restore. `entry` is the name in that
    /// directory that leads towards the path, or `.` for the path itself.
    base: File,
    entry: OsString,
    user: u32,
    group: u32,
}

impl Handover {
    /// Finds the owner for `path`, which need not exist yet. `None` unless this process is root and that owner is not.
    pub fn prepare(path: &Path) -> Option<Self> {
        let path = std::path::absolute(path).ok().filter(|_| rustix::process::geteuid().is_root())?;
        let existing = path.ancestors().find(|ancestor| ancestor.is_dir())?;
        let entry = path.strip_prefix(existing).ok()?.iter().next().unwrap_or(OsStr::new(".")).to_owned();
        let base = File::open(existing).ok()?;
        let owner = base.metadata().ok().filter(|owner| owner.uid() != ROOT)?;
        Some(Self { path, base, entry, user: owner.uid(), group: owner.gid() })
    }

    /// Changes the owner of all of root's files at the path, including those left by an interrupted restore.
    pub fn apply(&self) -> Result<()> {
        self.give(&self.base, &self.entry, 0).with_context(|| {
            format!(
                "cannot give the files in {} to user {}; restore as that user",
                self.path.display(),
                self.user
            )
        })
    }

    fn give(&self, parent: &File, name: &OsStr, depth: usize) -> std::io::Result<()> {
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = match openat(parent, name, flags, Mode::empty()) {
            // A server has deleted it, or it is a link or a socket.
            Err(Errno::NOENT | Errno::LOOP | Errno::NXIO) => return Ok(()),
            opened => File::from(opened?),
        };
        let metadata = file.metadata()?;
        // Skip files with other hard links, because they may belong elsewhere.
        if metadata.uid() == ROOT && (metadata.is_dir() || metadata.is_file() && metadata.nlink() == 1) {
            fchown(&file, Some(self.user), Some(self.group))?;
        }
        if metadata.is_dir() && depth < DEPTH_MAX {
            for entry in Dir::read_from(&file)? {
                let entry = entry?;
                let name = entry.file_name().to_bytes();
                if !matches!(name, b"." | b".." | b"lost+found") {
                    self.give(&file, OsStr::from_bytes(name), depth + 1)?;
                }
            }
        }
        Ok(())
    }
}
