//! Tells by their names which files may be rotated ones.

use super::position::FileId;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

/// Extensions of compressed files.
const PACKED: &[&str] = &[".gz", ".xz", ".zst", ".bz2", ".lz4"];
/// Rotated files of one log that are looked at.
const FILES_MAX: usize = 1000;
/// Subfolders in which rotated files are looked for.
const FOLDERS_MAX: usize = 100;
/// Fewest digits of a date. Shorter numbers count rotations.
const DATE_DIGITS_MIN: usize = 6;

/// Whether the name of a file says that it is compressed.
pub fn is_packed(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    PACKED.iter().any(|extension| name.ends_with(extension))
}

/// The number of a rotated log like `app.log.3.gz`; the newest one has the lowest.
pub fn number_of(path: &Path) -> Option<u64> {
    let name = path.file_name()?.to_str()?;
    let (_, number) = unpacked(name).rsplit_once('.')?;
    // Longer ones are dates, of which the newest is the highest.
    number.parse().ok().filter(|_| number.len() < DATE_DIGITS_MIN)
}

/// The path beside which the log at `path` is rotated. Docker rotates the target of a pod's link.
pub fn origin(path: &Path) -> PathBuf {
    let is_link = path.is_symlink() && rotated_names(path).is_empty();
    is_link.then(|| fs::canonicalize(path).ok()).flatten().unwrap_or_else(|| path.to_owned())
}

fn rotated_names(path: &Path) -> BTreeSet<OsString> {
    let (Some(directory), Some(name)) = (path.parent(), path.file_name()) else { return BTreeSet::new() };
    let name = name.to_string_lossy();
    let names = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.file_name());
    names.filter(|other| is_rotated_name(&name, &other.to_string_lossy())).take(FILES_MAX).collect()
}

/// Paths into which the log at `path` may have been rotated. With `has_history`, also those in the folders beside it, as with
/// logrotate's `olddir`. A folder with a file of the log's name belongs to another log.
pub fn rotated_paths(path: &Path, has_history: bool) -> Vec<PathBuf> {
    let mut places = vec![path.to_owned()];
    if has_history && let (Some(directory), Some(name)) = (path.parent(), path.file_name()) {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        let others = folders.map(|folder| folder.path().join(name)).filter(|other| !other.exists());
        places.extend(others.take(FOLDERS_MAX).collect::<BTreeSet<_>>());
    }
    let paths_beside = |place: &PathBuf| -> Vec<PathBuf> {
        rotated_names(place).into_iter().map(|name| place.with_file_name(name)).collect()
    };
    places.iter().flat_map(paths_beside).take(FILES_MAX).collect()
}

/// Whether the file `id` has one of the names into which the log at `path` is rotated.
pub fn is_rotated(path: &Path, id: FileId) -> bool {
    let mut files = rotated_names(path).into_iter().map(|name| fs::metadata(path.with_file_name(name)));
    files.any(|metadata| metadata.is_ok_and(|metadata| FileId::of(&metadata) == id))
}

/// Whether the log at `path` may have become the file at `other`.
pub fn is_rotated_path(path: &Path, other: &Path) -> bool {
    let names = path.file_name().zip(other.file_name());
    path.parent() == other.parent()
        && names
            .is_some_and(|(name, other)| is_rotated_name(&name.to_string_lossy(), &other.to_string_lossy()))
}

/// Whether a log called `name` may have become `other`: `app.log.1`, `app.log-20261220.gz`, `app-2026-12-20.log`, `app.1.log`,
/// `app.log.old`.
fn is_rotated_name(name: &str, other: &str) -> bool {
    mark_of(name, other).is_some()
}

/// The number, date or `old` that a rotation has added to `name` to make `other`.
fn mark_of<'a>(name: &str, other: &'a str) -> Option<&'a str> {
    let other = unpacked(other);
    let added = other.strip_prefix(name).or_else(|| {
        let (stem, extension) = name.rsplit_once('.')?;
        other.strip_prefix(stem)?.strip_suffix(extension)?.strip_suffix('.')
    })?;
    let mark = added.strip_prefix(['.', '-', '_'])?.trim_start_matches(['.', '-', '_']);
    let is_number = |c: char| c.is_ascii_digit() || matches!(c, '.' | '-' | '_' | ':' | 'T' | 'Z' | '+');
    let is_mark =
        mark == "old" || (mark.starts_with(|c: char| c.is_ascii_digit()) && mark.chars().all(is_number));
    is_mark.then_some(mark)
}

fn unpacked(name: &str) -> &str {
    PACKED.iter().find_map(|extension| name.strip_suffix(extension)).unwrap_or(name)
}

/// Returns the naming scheme of `other`, which is its path without digits, if it is unclear whether `other` is a rotation of the
/// log at `path` or a different log. Examples are `worker-1.log`, `access_8080.log` and any file in another folder. Files that
/// were rotated in the same way have the same scheme.
pub fn doubtful_scheme(path: &Path, other: &Path) -> Option<PathBuf> {
    let (name, other_name) = (path.file_name()?.to_string_lossy(), other.file_name()?.to_string_lossy());
    let mark = mark_of(&name, &other_name)?;
    let is_address = mark.parse::<Ipv4Addr>().is_ok();
    let is_date = mark.bytes().filter(u8::is_ascii_digit).count() >= DATE_DIGITS_MIN;
    let is_clear = !is_address && (is_date || mark == "old" || other_name.starts_with(&format!("{name}.")));
    let scheme = || other.with_file_name(unpacked(&other_name).replace(|c: char| c.is_ascii_digit(), ""));
    (!is_clear || path.parent() != other.parent()).then(scheme)
}

/// Whether a file that was found in a folder is a rotated one by its ending. A date or an IP address is the ending of a live log,
/// unless there is a file with the name before it.
pub fn has_rotated_ending(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let Some((base, ending)) = name.rsplit_once('.') else { return false };
    if !ending.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-') {
        return ending == "old";
    }
    let is_address =
        name.rsplit(|c: char| !c.is_ascii_digit()).take(4).filter(|part| part.parse::<u8>().is_ok()).count()
            == 4
            && name.matches('.').count() >= 3;
    let is_counter = ending.len() < DATE_DIGITS_MIN && !is_address;
    is_counter || path.with_file_name(base).is_file()
}

#[cfg(test)]
mod tests;
