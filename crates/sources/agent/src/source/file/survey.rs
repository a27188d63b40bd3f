//! Classifies the files in a watched folder: each is a log, is named like a rotated file, or is skipped for a
//! reason.

use super::names::{has_rotated_ending, is_packed};
use super::targets::{DEPTH_MAX, FILES_MAX};
use crate::outbox::is_disk_buffer;
use logfile::Encoding;
use logfile::content::{Content, detect_with_encoding};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// Files in log folders that are not text logs. They are recognised by name, because they may be empty.
const IGNORED_FILES: &[&str] = &["README", "btmp", "wtmp", "faillog", "lastlog"];

/// Maximum number of files that are examined below a folder. It exceeds the limit on logs, so that archives
/// and other files do not use that up.
pub const ENTRIES_MAX: usize = 10 * FILES_MAX;

/// Why a file is not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Hidden,
    TooDeep,
    NoText,
    Unreadable,
    Compressed,
    Rotated,
    Excluded,
    TooOld,
    Copy,
    Unnamed,
    DiskBuffer,
}

impl Reason {
    /// The reason as the status shows it.
    pub fn text(self) -> &'static str {
        match self {
            Self::Hidden => "hidden; name it in a pattern to read it",
            Self::TooDeep => "more than 8 folders deep; name it in a pattern to read it",
            Self::NoText => "not a text log",
            Self::Unreadable => {
                "a binary file, or UTF-16 without a byte order mark; read such a file by itself, with --encoding utf-16le \
                 or in a job of its own with `encoding: utf-16le` (or utf-16be)"
            }
            Self::Compressed => "compressed; if its lines are missing, send it with `trefoil load`",
            Self::Rotated => "named like a rotated file; it is read when it grows",
            Self::DiskBuffer => "the disk buffer of an agent",
            Self::Excluded => "excluded by the job's settings",
            Self::TooOld => "older than ignore_older_than",
            Self::Copy => "has only text of the log beside it, like a copy; it is read when it differs",
            Self::Unnamed => "has new text, but no pattern of the job names it; name its folder to read it",
        }
    }
}

/// The verdict of a search on a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Log,
    /// Text in a folder under a name such as `app.log.1`, which is a rotated file for some loggers and the live one for others.
    Numbered,
    LeftOut(Reason),
}

impl Verdict {
    /// Whether the file can be a log that a pattern is meant for. An unreadable one may only lack its encoding.
    pub fn may_be_log(self) -> bool {
        match self {
            Self::LeftOut(reason) => reason == Reason::Unreadable,
            _ => true,
        }
    }
}

/// Adds all files below a folder.
pub fn survey_folder(
    folder: &Path,
    depth: usize,
    encoding: Option<Encoding>,
    files: &mut Vec<(PathBuf, Verdict)>,
) {
    let entries = fs::read_dir(folder);
    // An unreadable folder counts as a log, so that the user is warned.
    if entries.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
        files.push((folder.to_owned(), Verdict::Log));
    }
    let mut entries: Vec<PathBuf> =
        entries.into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    entries.sort_unstable();
    for path in entries {
        if files.len() >= ENTRIES_MAX {
            return;
        }
        let Ok(metadata) = fs::metadata(&path) else { continue };
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let verdict = if name.starts_with('.') {
            Verdict::LeftOut(Reason::Hidden)
        } else if metadata.is_dir() && is_disk_buffer(&path) {
            Verdict::LeftOut(Reason::DiskBuffer)
        } else if metadata.is_dir() && depth < DEPTH_MAX {
            survey_folder(&path, depth + 1, encoding, files);
            continue;
        } else if metadata.is_dir() {
            Verdict::LeftOut(Reason::TooDeep)
        } else if !metadata.is_file() || IGNORED_FILES.contains(&&*name) {
            Verdict::LeftOut(Reason::NoText)
        } else if is_packed(&path) {
            Verdict::LeftOut(Reason::Compressed)
        } else {
            match verdict_by_content(&path, encoding, || false) {
                Some(Verdict::Log) if has_rotated_ending(&path) => Verdict::Numbered,
                Some(verdict) => verdict,
                None => continue,
            }
        };
        files.push((path, verdict));
    }
}

/// Classifies a file by its first bytes; `None` if it is gone. `unpacks` says whether a compressed file
/// counts as a log; most are rotated logs that were already followed. An unreadable file counts as a log, so
/// that the user is warned.
pub fn verdict_by_content(
    path: &Path,
    encoding: Option<Encoding>,
    unpacks: impl FnOnce() -> bool,
) -> Option<Verdict> {
    // A program may have just created the archive, and not written its first bytes.
    let is_new_archive = || is_packed(path) && fs::metadata(path).is_ok_and(|metadata| metadata.len() == 0);
    Some(match content_of(path, encoding) {
        Ok(Content::Text) if !is_new_archive() => Verdict::Log,
        Ok(Content::Binary(_)) => Verdict::LeftOut(Reason::NoText),
        Ok(Content::Unreadable) => Verdict::LeftOut(Reason::Unreadable),
        Ok(Content::Text | Content::Zip | Content::Tar) => Verdict::LeftOut(Reason::Compressed),
        Ok(_) if unpacks() => Verdict::Log,
        Ok(_) => Verdict::LeftOut(Reason::Compressed),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
        Err(_) => Verdict::Log,
    })
}

pub fn content_of(path: &Path, encoding: Option<Encoding>) -> io::Result<Content> {
    let mut start = Vec::new();
    File::open(path)?.take(512).read_to_end(&mut start)?;
    Ok(detect_with_encoding(&start, encoding))
}
