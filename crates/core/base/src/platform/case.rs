//! Detects case-insensitive file systems, on which `Team` and `team` are the same name. They are the default on macOS, whose directories
//! may also be mounted into Linux containers, so the check probes the file system instead of relying on the operating system.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// Whether `directory` may be case-insensitive. The check writes nothing, so it cannot tell for an empty mount point and returns `true`
/// there. Does blocking disk I/O.
pub fn may_ignore_case(directory: &Path) -> bool {
    let Ok(directory) = directory.canonicalize() else { return true };
    let device = |path: &Path| path.metadata().ok().map(|metadata| metadata.dev());
    // The check looks up an existing name in a different case. It tries the directory's own name first,
    // except for a mount point, whose name lies in another file system. Otherwise it tries the directory's
    // entries.
    let try_name = |path: &Path| Some(exists(&path.with_file_name(swap_case(path.file_name()?.to_str()?)?)));
    let is_mount_point = directory.parent().and_then(device) != device(&directory);
    let by_own_name = if is_mount_point { None } else { try_name(&directory) };
    let by_entry = || fs::read_dir(&directory).ok()?.flatten().find_map(|entry| try_name(&entry.path()));
    by_own_name.or_else(by_entry).unwrap_or(true)
}

/// Whether `name` in `directory` resolves to an entry whose name differs from it in case. Does blocking disk I/O.
///
/// # Errors
/// The directory has such a name, but cannot be listed.
pub fn has_other_case(directory: &Path, name: &str) -> io::Result<bool> {
    // Listing the directory is only necessary if both spellings exist.
    if !swap_case(name).is_some_and(|other| exists(&directory.join(name)) && exists(&directory.join(other))) {
        return Ok(false);
    }
    let lowercase = name.to_lowercase();
    let mut has_other = false;
    for entry in fs::read_dir(directory)? {
        let listed = entry?.file_name();
        if listed == name {
            return Ok(false);
        }
        has_other |= listed.to_string_lossy().to_lowercase() == lowercase;
    }
    Ok(has_other)
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Returns `name` in a different letter case; `None` if it has no letters.
fn swap_case(name: &str) -> Option<String> {
    [name.to_ascii_uppercase(), name.to_lowercase(), name.to_uppercase()]
        .into_iter()
        .find(|other| other != name)
}
