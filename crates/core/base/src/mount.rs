//! Usage of mounted file systems. Calls have a timeout, because a network file system can block forever when its server is down.

use parking_lot::{Condvar, Mutex};
use rustix::fs::{StatVfs, statvfs};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// File system types that do not depend on another host or process, and so need no timeout.
const LOCAL_TYPES: [&str; 9] = ["ext2", "ext3", "ext4", "xfs", "btrfs", "tmpfs", "ramfs", "vfat", "overlay"];
/// Timeout for querying a file system that is not in [`LOCAL_TYPES`].
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Mount points with a query in flight, and its deadline. They are not queried again meanwhile, so a hung mount blocks at most one thread.
static ASKED: Mutex<BTreeMap<PathBuf, Instant>> = Mutex::new(BTreeMap::new());
/// Notified when a mount point leaves [`ASKED`].
static ANSWERED: Condvar = Condvar::new();

/// Decodes a field of the kernel's mount tables, which escape whitespace and backslashes in octal, such as `\040` for a space.
pub fn unescape(word: &str) -> String {
    // Decode backslashes last, because a decoded backslash could be mistaken for the start of another escape sequence.
    word.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\")
}

/// Returns the blocks and inodes of the file system at `path`, which has the type `fs_type`.
///
/// # Errors
/// The error of the system, or [`io::ErrorKind::TimedOut`] for a file system that hangs. While it hangs, later calls fail at once.
pub fn usage(path: &Path, fs_type: &str) -> io::Result<StatVfs> {
    let query = |path: &Path| statvfs(path).map_err(io::Error::from);
    if LOCAL_TYPES.contains(&fs_type) { query(path) } else { ask(path, ANSWER_TIMEOUT, query) }
}

/// Runs `query` on a thread of its own, and waits at most `timeout` for it.
fn ask<T: Send + 'static>(
    path: &Path,
    timeout: Duration,
    query: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let no_answer = || io::Error::new(io::ErrorKind::TimedOut, format!("no answer within {timeout:?}"));
    let mut asked = ASKED.lock();
    // Several callers may query the same mount at once, so wait for the query in flight, and fail only after its deadline.
    while let Some(&deadline) = asked.get(path) {
        if Instant::now() >= deadline {
            return Err(no_answer());
        }
        ANSWERED.wait_until(&mut asked, deadline);
    }
    asked.insert(path.to_owned(), Instant::now() + timeout);
    drop(asked);
    let (sender, answer) = mpsc::channel();
    let own_path = path.to_owned();
    let thread = crate::task::spawn_job_thread("statvfs", move || {
        let result = query(&own_path);
        release(&own_path);
        // Sending fails if the caller has already timed out, which is fine.
        let _ = sender.send(result);
    });
    thread.inspect_err(|_| release(path))?;
    answer.recv_timeout(timeout).map_err(|_| no_answer())?
}

fn release(path: &Path) {
    ASKED.lock().remove(path);
    ANSWERED.notify_all();
}

#[cfg(test)]
mod tests;
