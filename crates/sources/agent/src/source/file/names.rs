//! Recognises possible rotated files by their names.
//!
//! A rotation adds a *mark* to the name of a log, either at the end or before the extension: `1` in
//! `app.log.1`, or `2026-12-20` in `app-2026-12-20.log`. `mark_of` extracts the mark, `is_rotated_path` tests
//! a pair of paths, and `logs_before` works backwards from a rotated file to its possible logs.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

/// Extensions of compressed files.
const PACKED: &[&str] = &[".gz", ".xz", ".zst", ".bz2", ".lz4", ".zip"];
/// Characters between the name of a log and the number or date of a rotation.
const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// Minimum number of digits of a date. Shorter numbers count rotations.
const DATE_DIGITS_MIN: usize = 6;

/// Whether the name of a file says that it is compressed.
pub fn is_packed(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    PACKED.iter().any(|extension| name.ends_with(extension))
}

/// Whether the file at `path` has an archive beside it.
pub fn has_archive(path: &str) -> bool {
    PACKED.iter().any(|extension| Path::new(&format!("{path}{extension}")).is_file())
}

/// Returns a key that sorts `other` among the rotated files of the log at `path`, oldest first. By
/// convention, a higher date (and counter after it) is newer, and a higher counter alone is older. Log4j 2
/// counts the other way, so this key decides only where file times cannot.
pub fn customary_order(path: &Path, other: &Path) -> Vec<i64> {
    let [name, other] = [path, other].map(|path| path.file_name().unwrap_or_default().to_string_lossy());
    let mark = mark_of(&name, &other).unwrap_or_default();
    let numbers = mark.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse::<i64>().ok());
    let sign = if is_date(mark) { 1 } else { -1 };
    numbers.map(|number| sign * number).collect()
}

fn is_date(mark: &str) -> bool {
    mark.bytes().filter(u8::is_ascii_digit).count() >= DATE_DIGITS_MIN
}

/// The paths of all logs that may have become the file at `other`: the inverse of [`is_rotated_path`].
pub fn logs_before(other: &Path) -> Vec<PathBuf> {
    let full_name = other.file_name().unwrap_or_default().to_string_lossy();
    let name = unpacked(&full_name);
    let extension = name.rfind('.').map_or("", |at| &name[at..]);
    let stems = name.match_indices(SEPARATORS).map(|(at, _)| &name[..at]);
    let mut logs: Vec<String> =
        stems.flat_map(|stem| [stem.to_owned(), format!("{stem}{extension}")]).collect();
    logs.push(name.to_owned());
    logs.retain(|log| is_rotated_name(log, &full_name));
    logs.sort();
    logs.dedup();
    logs.into_iter().map(|log| other.with_file_name(log)).collect()
}

/// Whether the log at `path` may have become the file at `other`.
pub fn is_rotated_path(path: &Path, other: &Path) -> bool {
    is_rotated_name_of(path, other) && path.parent() == other.parent()
}

/// Like [`is_rotated_path`], in whichever folder `other` is.
pub fn is_rotated_name_of(path: &Path, other: &Path) -> bool {
    let names = path.file_name().zip(other.file_name());
    names.is_some_and(|(name, other)| is_rotated_name(&name.to_string_lossy(), &other.to_string_lossy()))
}

/// Like [`logs_before`], and also the logs of these names in the folder above, as with logrotate's `olddir`.
pub fn logs_around(other: &Path) -> Vec<PathBuf> {
    let beside = logs_before(other);
    let above = beside.iter().filter_map(|log| Some(log.parent()?.parent()?.join(log.file_name()?)));
    above.chain(beside.iter().cloned()).collect()
}

/// Whether Logback may be compressing the file at `temporary` into `archive`.
pub fn is_original_of(temporary: &Path, archive: &Path) -> bool {
    temporary.to_string_lossy().starts_with(&*archive.with_extension("").to_string_lossy())
}

/// Whether a log called `name` may have become `other`: `app.log.1`, `app.log-20261220.gz`, `app-2026-12-20.log`, `app.1.log`,
/// `app.log.old`, `app.log.gz`.
fn is_rotated_name(name: &str, other: &str) -> bool {
    mark_of(name, other).is_some()
}

/// Returns the number, date or `old` that a rotation added to `name` to produce `other`. The mark is empty if
/// `other` is only the compressed `name`, and `None` if `other` is not a rotation of it.
fn mark_of<'a>(name: &str, other: &'a str) -> Option<&'a str> {
    if other.strip_prefix(name).is_some_and(|added| PACKED.contains(&added)) {
        return Some("");
    }
    let other = unpacked(other);
    let added = other.strip_prefix(name).or_else(|| {
        let (stem, extension) = name.rsplit_once('.')?;
        other.strip_prefix(stem)?.strip_suffix(extension)?.strip_suffix('.')
    })?;
    let mark = added.strip_prefix(SEPARATORS)?.trim_start_matches(SEPARATORS);
    let is_number = |c: char| c.is_ascii_digit() || matches!(c, '.' | '-' | '_' | ':' | 'T' | 'Z' | '+');
    let is_mark =
        mark == "old" || (mark.starts_with(|c: char| c.is_ascii_digit()) && mark.chars().all(is_number));
    is_mark.then_some(mark)
}

/// Removes the extension of an archive, or the `NANOSECONDS.tmp` of a file that Logback is about to compress.
fn unpacked(name: &str) -> &str {
    if let Some(name) = name.strip_suffix(".tmp") {
        return name.trim_end_matches(|c: char| c.is_ascii_digit());
    }
    PACKED.iter().find_map(|extension| name.strip_suffix(extension)).unwrap_or(name)
}

/// Returns the naming scheme of `other` if it is unclear whether `other` is a rotation of the log at `path`
/// or a different log. Examples are `worker-1.log`, `access_8080.log` and any file in another folder.
///
/// The scheme is the path with the digits and any archive extension removed from the file name, so files that
/// were rotated in the same way share it: `worker-1.log` and `worker-2.log.gz` both give `worker-.log`.
pub fn doubtful_scheme(path: &Path, other: &Path) -> Option<PathBuf> {
    let name = path.file_name()?.to_string_lossy();
    let other_name = other.file_name()?.to_string_lossy();
    let mark = mark_of(&name, &other_name)?;
    let is_address = mark.parse::<Ipv4Addr>().is_ok();
    let is_clear =
        !is_address && (is_date(mark) || mark == "old" || other_name.starts_with(&format!("{name}.")));
    let scheme = || other.with_file_name(unpacked(&other_name).replace(|c: char| c.is_ascii_digit(), ""));
    (!is_clear || path.parent() != other.parent()).then(scheme)
}

/// Whether a file that was found in a folder has the suffix of a rotated file. A date or an IP address counts
/// as the suffix of a live log, unless a file without that suffix exists.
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
