//! Name of a write-ahead log. The catalogue stores log positions together with this name. Logs of copies have one, too.

use base::{Error, Result};
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

/// Name of the file in the directory of the WAL.
const FILE: &str = "writer";
/// Length of a name in hexadecimal digits.
const DIGITS: usize = 32;

/// Returns the name of the WAL in `dir`. A log without segments gets a new name: its positions start again
/// and must not be confused with positions from an earlier log in this directory.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the directory cannot be read or written.
pub fn load_or_create(dir: &Path, is_new: bool) -> Result<String> {
    let failed = |e: io::Error| {
        Error::unavailable(format!(
            "cannot read or write the name of the write-ahead log in {}",
            dir.display()
        ))
        .with_source(e)
    };
    if !is_new {
        match fs::read_to_string(dir.join(FILE)) {
            Ok(name) if is_name(&name) => return Ok(name),
            // With a new name the whole log is replayed. Rows that are already in blocks are removed as
            // duplicates.
            Ok(_) => tracing::warn!(
                "the name of the write-ahead log in {} is damaged; creating a new one",
                dir.display()
            ),
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            Err(e) => return Err(failed(e)),
        }
    }
    // The old name is removed first, so that it is never used with the positions of a new log. If the new name cannot be
    // written, the next start creates another one and replays the whole log.
    remove(dir).map_err(failed)?;
    let name = format!("{:032x}", rand::random::<u128>());
    match write(dir, &name) {
        // A full disk does not stop the start: once the node runs, it frees space by flushing its rows to blocks.
        Err(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => {
            tracing::warn!(%error, "cannot keep the name of the write-ahead log in {}", dir.display());
        }
        written => written.map_err(failed)?,
    }
    Ok(name)
}

/// Returns the name in `dir` if it has a valid one, and writes nothing.
pub fn read(dir: &Path) -> Option<String> {
    fs::read_to_string(dir.join(FILE)).ok().filter(|name| is_name(name))
}

/// Removes the file, which needs no free space.
fn remove(dir: &Path) -> io::Result<()> {
    match fs::remove_file(dir.join(FILE)) {
        Ok(()) => File::open(dir)?.sync_all(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Gives the WAL in `dir` a new name, because it lacks records of which other nodes may have copies. These
/// copies stay valid under the old name.
pub fn replace(dir: &Path) -> String {
    let name = format!("{:032x}", rand::random::<u128>());
    if let Err(error) = write(dir, &name) {
        // The next start finds the old name and replays rows that are in blocks. They are removed as duplicates.
        tracing::warn!(%error, "cannot write the new name of the write-ahead log in {}", dir.display());
    }
    name
}

/// Writes `name` unless `dir` has one.
///
/// # Errors
/// Errors of the file system.
pub fn restore(dir: &Path, name: &str) -> io::Result<()> {
    if dir.join(FILE).exists() { Ok(()) } else { write(dir, name) }
}

fn is_name(text: &str) -> bool {
    text.len() == DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Writes the file atomically.
fn write(dir: &Path, name: &str) -> io::Result<()> {
    let draft = dir.join("writer.draft");
    let mut file = File::create(&draft)?;
    file.write_all(name.as_bytes())?;
    file.sync_all()?;
    fs::rename(&draft, dir.join(FILE))?;
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests;
