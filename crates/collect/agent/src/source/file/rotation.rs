//! Finds rotated files that were not read to their end: renamed, copied or compressed ones.

use super::position::{FileId, FilePosition, HEAD_BYTES, modified_ns};
use super::reader::FileReader;
use logfile::Encoding;
use std::cell::OnceCell;
use std::collections::{BTreeSet, HashSet};
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::Read;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// Extensions of compressed files.
const PACKED: &[&str] = &[".gz", ".xz", ".zst", ".bz2", ".lz4"];
/// Rotated files of one log that are looked at.
const FILES_MAX: usize = 1000;

/// Looks at a folder until two have the same result: logrotate renames files one after the other.
const LOOKS_MAX: usize = 50;
const LOOK_PAUSE: Duration = Duration::from_millis(10);

/// Facts about a log when its rotated files are looked at.
pub struct LogState<'a> {
    pub path: &'a Path,
    /// The file at the path. It may have been rotated by now; it and newer files are read later.
    pub current: (FileId, &'a File),
    /// Rotated files that are read now. Compressed ones have no file here.
    pub open: Vec<(FileId, Option<&'a File>)>,
    /// Positions in files of the log, oldest first.
    pub known: Vec<(FileId, &'a FilePosition)>,
    /// Files that have changed since then are new if none has a known text, Unix nanoseconds.
    pub since_ns: i64,
    /// Replaces detection.
    pub encoding: Option<Encoding>,
}

/// Rotated files of a log.
#[derive(Default)]
pub struct RotatedFiles {
    /// Files with text that was not read, oldest first.
    pub unread: Vec<UnreadFile>,
    /// Positions that apply to another file now, because the text was copied or compressed.
    pub moved: Vec<MovedPosition>,
}

/// A rotated file with text that was not read.
pub struct UnreadFile {
    pub path: PathBuf,
    /// Identity.
    pub id: FileId,
    /// Reads the missing text.
    pub reader: FileReader,
}

/// A position in a file whose text was in another one before.
pub struct MovedPosition {
    /// File that had the text.
    pub from: FileId,
    /// File that has it now.
    pub to: FileId,
    pub position: FilePosition,
}

/// An open file that may be a rotated one. It stays the same when its path changes.
struct Sibling {
    path: PathBuf,
    file: File,
    id: FileId,
    length: u64,
    modified: SystemTime,
    /// Part that was read, as far as it is known.
    read: Option<ReadPart>,
    head: OnceCell<Vec<u8>>,
}

/// Part of a rotated file that was read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadPart {
    /// The file is read now.
    Open,
    /// Everything before this offset.
    Until(u64),
    /// Everything.
    Whole,
}

impl LogState<'_> {
    /// Finds the rotated files, and compares them with what was read.
    ///
    /// A log is a sequence of texts, which are read one after the other. A text can move: its file is renamed, or it is copied or
    /// compressed into another file. So each position is first assigned to the file that has its text now. Behind the newest file with
    /// a position, everything is new.
    pub fn rotated_files(&self) -> RotatedFiles {
        let mut siblings = siblings(self.path);
        // The file at the path may have been rotated and compressed since it was opened. Its archive is no older text.
        let current = siblings
            .iter()
            .rposition(|sibling| sibling.id == self.current.0 || sibling.is_compressed_from(self.current.1));
        siblings.truncate(current.unwrap_or(siblings.len()));
        if siblings.is_empty() {
            return RotatedFiles::default();
        }
        let elsewhere = self.assign_positions(&mut siblings);
        let mut found = RotatedFiles::default();
        // The newest first: an older one can be in the same text.
        for (id, position) in elsewhere.into_iter().rev() {
            let moved = move_position(&mut siblings, position, self.is_current(id, position));
            found.moved.extend(moved.map(|(to, position)| MovedPosition { from: id, to, position }));
        }
        let last_read = siblings.iter().rposition(|sibling| sibling.read.is_some());
        let since = SystemTime::UNIX_EPOCH + Duration::from_nanos(u64::try_from(self.since_ns).unwrap_or(0));
        for (at, sibling) in siblings.into_iter().enumerate() {
            let offset = match (sibling.read, last_read) {
                (Some(ReadPart::Open | ReadPart::Whole), _) => continue,
                (Some(ReadPart::Until(offset)), _) => offset,
                // Files before the newest one that was read are older than the job.
                (None, Some(last)) if at < last => continue,
                (None, None) if sibling.modified <= since => continue,
                (None, _) if self.is_copy_of_current(&sibling) => continue,
                (None, _) => 0,
            };
            if is_packed(&sibling.path) || offset < sibling.length {
                found.unread.extend(sibling.into_unread(offset, self.encoding));
            }
        }
        found
    }

    /// Assigns positions to the files in which they are, and returns the others, whose texts have moved.
    fn assign_positions(&self, siblings: &mut [Sibling]) -> Vec<(FileId, &FilePosition)> {
        for sibling in siblings.iter_mut() {
            let is_open = self.open.iter().any(|(id, _)| *id == sibling.id);
            sibling.read = is_open.then_some(ReadPart::Open);
        }
        let mut elsewhere = Vec::new();
        for (id, position) in &self.known {
            let own = siblings.iter_mut().find(|sibling| sibling.id == *id && sibling.has_read(position));
            match own {
                Some(sibling) => sibling.note_read(position),
                None => elsewhere.push((*id, *position)),
            }
        }
        for sibling in siblings.iter_mut().filter(|sibling| sibling.read.is_none()) {
            if self.open.iter().any(|(_, file)| file.is_some_and(|file| sibling.is_compressed_from(file))) {
                sibling.read = Some(ReadPart::Open);
            }
        }
        elsewhere.retain(|(id, position)| {
            let is_open = self.open.iter().any(|(open, _)| open == id);
            let is_unmoved = self.is_current(*id, position) && position.matches(self.current.1);
            !is_open && !is_unmoved
        });
        elsewhere
    }

    /// Whether `position`, which is that of the file `id`, was in the file at the path.
    fn is_current(&self, id: FileId, position: &FilePosition) -> bool {
        id == self.current.0 && !position.is_older_than(self.current.1)
    }

    /// Whether `sibling` is a copy of the file at the path, which is cut when the copy is complete. Its text is read from the original
    /// until then. An older file can have the same short text.
    fn is_copy_of_current(&self, sibling: &Sibling) -> bool {
        if is_packed(&sibling.path) {
            return false;
        }
        let end = FilePosition::in_file(self.path, &sibling.file, sibling.length);
        end.is_ok_and(|end| {
            end.matches(self.current.1) && (end.is_unique() || end.read_ns > modified_ns(self.current.1))
        })
    }
}

/// Assigns `position` to another file that has its text now. With `is_cut`, the former file was copied and cut; otherwise it is gone.
fn move_position(
    siblings: &mut [Sibling],
    position: &FilePosition,
    is_cut: bool,
) -> Option<(FileId, FilePosition)> {
    // The copy can have a position of its own, which is a later one.
    if is_cut && siblings.iter().any(|sibling| sibling.read.is_some() && sibling.find(position).is_some()) {
        return None;
    }
    let (last, mut unread) =
        (siblings.len() - 1, siblings.iter_mut().enumerate().filter(|(_, sibling)| sibling.read.is_none()));
    // Several files can have the same short text. Each of them takes one position.
    let (sibling, position) = unread.find_map(|(at, sibling)| {
        let found = sibling.find(position).or_else(|| {
            // Lines that were written while the log was copied are not in the copy.
            let is_part = is_cut && at == last && sibling.is_part_before(position);
            let end = is_part.then(|| FilePosition::in_file(&position.path, &sibling.file, sibling.length));
            end?.ok().map(|end| FilePosition { order: position.order, spacing: position.spacing, ..end })
        })?;
        Some((sibling, found))
    })?;
    sibling.note_read(&position);
    Some((sibling.id, position))
}

impl Sibling {
    fn open(path: PathBuf) -> Option<Self> {
        let file = File::open(&path).ok()?;
        let metadata = file.metadata().ok().filter(Metadata::is_file)?;
        let (id, length, modified) = (FileId::of(&metadata), metadata.len(), metadata.modified().ok()?);
        Some(Self { path, file, id, length, modified, read: None, head: OnceCell::new() })
    }

    /// Whether `position`, which is that of a file with the same number, is in this one. Compressed files never change.
    fn has_read(&self, position: &FilePosition) -> bool {
        position.offset > 0
            && !position.is_older_than(&self.file)
            && (is_packed(&self.path) || position.matches(&self.file))
    }

    fn note_read(&mut self, position: &FilePosition) {
        let offset = match self.read {
            Some(ReadPart::Open | ReadPart::Whole) => return,
            Some(ReadPart::Until(offset)) => offset.max(position.offset),
            None => position.offset,
        };
        self.read = Some(if position.is_complete { ReadPart::Whole } else { ReadPart::Until(offset) });
    }

    /// The position in this file, if it has the text before `position`.
    fn find(&self, position: &FilePosition) -> Option<FilePosition> {
        if position.offset == 0 || !position.has_head(self.head()) {
            return None;
        }
        let is_complete = if is_packed(&self.path) {
            position.find_in_compressed(&self.path, self.file.try_clone().ok()?).ok()??
        } else {
            position.matches(&self.file).then_some(false)?
        };
        // Times tell whether a file with the same number is this one.
        Some(FilePosition { is_complete, read_ns: modified_ns(&self.file), ..position.clone() })
    }

    /// Whether the text ends before `position`, and begins like the one that was read.
    fn is_part_before(&self, position: &FilePosition) -> bool {
        !is_packed(&self.path) && self.length < position.offset && position.has_head(self.head())
    }

    /// Whether this file was compressed from `original`, which is still open, but removed.
    fn is_compressed_from(&self, original: &File) -> bool {
        let length = original.metadata().ok().filter(|metadata| metadata.nlink() == 0).map(|file| file.len());
        let end = length.and_then(|length| FilePosition::in_file(&self.path, original, length).ok());
        is_packed(&self.path) && end.is_some_and(|end| self.find(&end).is_some())
    }

    /// The first bytes of the text.
    fn head(&self) -> &[u8] {
        self.head.get_or_init(|| {
            let mut head = vec![0; HEAD_BYTES];
            let length = if is_packed(&self.path) {
                let file = self.file.try_clone().ok();
                let text = file.and_then(|file| logfile::open_compressed(&self.path, file).ok().flatten());
                text.map_or(0, |mut text| read_start(&mut text, &mut head))
            } else {
                self.file.read_at(&mut head, 0).unwrap_or(0)
            };
            head.truncate(length);
            head
        })
    }

    fn into_unread(self, offset: u64, encoding: Option<Encoding>) -> Option<UnreadFile> {
        let reader = if is_packed(&self.path) {
            FileReader::compressed(&self.path, self.file, offset, encoding)
        } else {
            FileReader::plain(self.file, offset, encoding)
        };
        match reader {
            Ok(reader) => Some(UnreadFile { path: self.path, id: self.id, reader }),
            Err(error) => {
                let file = self.path.display();
                tracing::warn!(%file, %error, "cannot read a rotated log file; its last lines may be missing");
                None
            }
        }
    }
}

/// Fills `start` from `text` and returns the number of bytes. Damaged texts have the start that can be read.
fn read_start(text: &mut dyn Read, start: &mut [u8]) -> usize {
    let mut length = 0;
    while length < start.len() {
        match text.read(&mut start[length..]) {
            Ok(0) | Err(_) => break,
            Ok(read) => length += read,
        }
    }
    length
}

/// Whether the name of a file says that it is compressed.
pub fn is_packed(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    PACKED.iter().any(|extension| name.ends_with(extension))
}

/// Files beside `path` whose names say that they were rotated from it, the oldest first. While names change, the folder is looked at
/// again: otherwise a file could be missing, or be there twice.
fn siblings(path: &Path) -> Vec<Sibling> {
    let open = || -> Vec<Sibling> {
        let names = rotated_names(path);
        names.iter().filter_map(|name| Sibling::open(path.with_file_name(name))).collect()
    };
    let mut siblings = open();
    if siblings.is_empty() && rotated_names(path).is_empty() {
        return siblings;
    }
    for _ in 0..LOOKS_MAX {
        let names = rotated_names(path);
        let is_same = |(name, sibling): (&OsString, &Sibling)| {
            let now = fs::metadata(path.with_file_name(name));
            sibling.path.file_name() == Some(name) && now.is_ok_and(|now| FileId::of(&now) == sibling.id)
        };
        if names.len() == siblings.len() && names.iter().zip(&siblings).all(is_same) {
            break;
        }
        std::thread::sleep(LOOK_PAUSE);
        siblings = open();
    }
    without_copies(siblings)
}

/// Leaves out compressed files whose original is still there: they are not complete. Sorts the others, the oldest first.
fn without_copies(siblings: Vec<Sibling>) -> Vec<Sibling> {
    let originals: HashSet<PathBuf> = siblings.iter().map(|sibling| sibling.path.clone()).collect();
    let is_complete = |path: &Path| !is_packed(path) || !originals.contains(&path.with_extension(""));
    let mut siblings: Vec<Sibling> =
        siblings.into_iter().filter(|sibling| is_complete(&sibling.path)).collect();
    // Some programs give a compressed file the time of its compression, so names are the better order where they have one.
    let numbers: Option<Vec<u64>> = siblings.iter().map(|sibling| number_of(&sibling.path)).collect();
    match numbers {
        Some(_) => siblings.sort_by_key(|sibling| std::cmp::Reverse(number_of(&sibling.path))),
        None => siblings.sort_by_key(|sibling| sibling.modified),
    }
    siblings
}

/// The number of a rotated log like `app.log.3.gz`; the newest one has the lowest.
fn number_of(path: &Path) -> Option<u64> {
    let name = path.file_name()?.to_str()?;
    let name = PACKED.iter().find_map(|extension| name.strip_suffix(extension)).unwrap_or(name);
    let (_, number) = name.rsplit_once('.')?;
    // Longer ones are dates, of which the newest is the highest.
    number.parse().ok().filter(|_| number.len() < 6)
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
pub fn is_rotated_name(name: &str, other: &str) -> bool {
    let other = PACKED.iter().find_map(|extension| other.strip_suffix(extension)).unwrap_or(other);
    let is_mark = |mark: &str| {
        let mark = mark.trim_start_matches(['.', '-', '_']);
        let is_number = |c: char| c.is_ascii_digit() || matches!(c, '.' | '-' | '_' | ':' | 'T' | 'Z' | '+');
        mark == "old" || (mark.starts_with(|c: char| c.is_ascii_digit()) && mark.chars().all(is_number))
    };
    if let Some(mark) = other.strip_prefix(name) {
        return mark.starts_with(['.', '-', '_']) && is_mark(mark);
    }
    let Some((stem, extension)) = name.rsplit_once('.') else { return false };
    let mark = other.strip_prefix(stem).and_then(|rest| rest.strip_suffix(extension)?.strip_suffix('.'));
    mark.is_some_and(|mark| mark.starts_with(['.', '-', '_']) && is_mark(mark))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_archive_of_an_open_file_is_no_older_text() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.log");
        let text = b"a line that is long enough\n";
        fs::write(&path, text).unwrap();
        let file = File::open(&path).unwrap();
        let current = (FileId::of(&file.metadata().unwrap()), &file);
        let unread = || {
            let (open, known) = (Vec::new(), Vec::new());
            let state = LogState { path: &path, current, open, known, since_ns: 0, encoding: None };
            state.rotated_files().unread.into_iter().map(|unread| unread.path).collect::<Vec<_>>()
        };
        // Rotated twice before it was read. The older archive was never read either.
        let older = dir.path().join("a.log.3.zst");
        fs::write(&older, zstd::encode_all(&b"an older line\n"[..], 1).unwrap()).unwrap();
        fs::write(dir.path().join("a.log.2.zst"), zstd::encode_all(&text[..], 1).unwrap()).unwrap();
        fs::write(dir.path().join("a.log.1"), "a newer line\n").unwrap();
        fs::remove_file(&path).unwrap();
        assert_eq!(unread(), [older]);
    }

    #[test]
    fn numbers_tell_the_order_of_rotated_files() {
        for (name, number) in [
            ("app.log.3.gz", Some(3)),
            ("app.log.12", Some(12)),
            ("app.log.20261220", None),
            ("app-3.log", None),
            ("app.log.old", None),
        ] {
            assert_eq!(number_of(Path::new(name)), number, "{name}");
        }
    }

    #[test]
    fn rotated_files_are_known_by_their_names() {
        for other in [
            "app.log.1",
            "app.log.12.gz",
            "app.log-20261220",
            "app.log-20261220-1766188800.zst",
            "app-2026-12-20.log",
            "app.1.log",
            "app.log.old",
            "app-2026-12-20T10.log.gz",
        ] {
            assert!(is_rotated_name("app.log", other), "{other}");
        }
        for other in
            ["app.log", "app-error.log", "app.log.bak1", "apple.log", "app2.log", "other.log.1", "app.txt"]
        {
            assert!(!is_rotated_name("app.log", other), "{other}");
        }
        assert!(is_rotated_name("syslog", "syslog.1") && !is_rotated_name("syslog", "syslog2"));
    }
}
