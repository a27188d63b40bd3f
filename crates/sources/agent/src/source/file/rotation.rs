//! Finds rotated files that were not read to their end: renamed, copied or compressed ones.
//!
//! `LogState::rotated_files` works in these steps:
//!
//! - `own_siblings` opens the files that are named like rotations of the log, oldest first.
//! - `assign_positions` matches the stored positions to these files by inode.
//! - `move_position` matches the remaining positions by content, for text that was copied or compressed.
//! - `skip_old` marks the files that the `Horizon` covers as read. Any text that remains is unread.
//!
//! For example, if `app.log` was read up to offset 500 and is now `app.log.1.gz`, its position moves to the
//! archive, and reading resumes at byte 500 of the decompressed text.

use super::known::KnownPositions;
use super::listings::Listings;
use super::names::{customary_order, doubtful_scheme, is_original_of, is_packed, is_rotated_name_of};
use super::position::{FileId, FilePosition, HEAD_BYTES, TAIL_BYTES, created_ns, modified_ns, unix_ns};
use super::reader::FileReader;
use logfile::Encoding;
use logfile::content::{Content, detect};
use serde::{Deserialize, Serialize};
use std::cell::{LazyCell, OnceCell};
use std::collections::HashSet;
use std::fs::{self, File, Metadata};
use std::io::Read;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// Maximum number of listings of a folder. It is listed until two results agree, because logrotate renames files one at a time.
const LOOKS_MAX: usize = 50;
const LOOK_PAUSE: Duration = Duration::from_millis(10);
/// Length of the prefix by which a [`Horizon`] recognises a larger archive. Hashing its end would mean
/// decompressing all of it.
const MARK_BYTES: usize = 16 << 10;

/// Separates the rotated files of a log that predate the job or are fully read from those that are unread. It
/// is stored before the unread files are read.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Horizon {
    /// Files without a position that were last written before this time are not read. In Unix nanoseconds.
    pub since_ns: i64,
    /// Content hashes of the skipped files. They keep a file skipped when compressing or copying gives it a
    /// later modification time.
    pub skipped: Vec<FilePosition>,
    /// Hash of the rotated files, if all of them are fully read and there is no file at the log's path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked: Option<u64>,
}

/// The state of a log that is needed to examine its rotated files.
pub struct LogState<'a> {
    pub path: &'a Path,
    /// The file at the log's path. It may have been rotated by now, in which case it and all newer files are
    /// read later.
    pub current: Option<(FileId, &'a File)>,
    /// Rotated files that are read now. Compressed ones have no file here.
    pub open: Vec<(FileId, Option<&'a File>)>,
    /// Returns the reader of a file if another log has that file open.
    pub reader_elsewhere: &'a dyn Fn(FileId) -> Option<&'a FileReader>,
    /// The files that other logs have opened through a link to this log, or under the names of its rotations.
    pub related_files: &'a dyn Fn() -> Vec<&'a File>,
    pub listings: &'a Listings,
    /// Positions whose text may have moved to a rotated file, oldest first.
    pub known: Vec<(FileId, &'a FilePosition)>,
    /// All positions of the job.
    pub positions: &'a KnownPositions,
    pub horizon: Horizon,
    /// The configured encoding; `None` to detect it.
    pub encoding: Option<Encoding>,
}

/// Rotated files of a log.
#[derive(Default)]
pub struct RotatedFiles {
    /// Files with text that was not read, oldest first.
    pub unread: Vec<UnreadFile>,
    /// Positions that apply to another file now, because the text was copied or compressed.
    pub moved: Vec<MovedPosition>,
    /// Whether any rotated file contains text that was already read.
    pub has_known_text: bool,
    /// The uncompressed files that contain text that was already read.
    pub known_plain: Vec<FileId>,
    /// Whether the original of an archive is still being read. The archive gets its position only afterwards.
    pub awaits_original: bool,
    /// The horizon for the next search.
    pub horizon: Horizon,
}

/// A rotated file with text that was not read.
pub struct UnreadFile {
    pub path: PathBuf,
    /// Device and inode, which stay the same when the file is renamed.
    pub id: FileId,
    /// Reads the missing text.
    pub reader: FileReader,
}

/// A position whose text has moved to another file.
pub struct MovedPosition {
    /// File that had the text.
    pub from: FileId,
    /// File that has it now.
    pub to: FileId,
    pub position: FilePosition,
}

/// A file that may be a rotation of the log. It is held open, so that renaming it has no effect.
struct Sibling {
    path: PathBuf,
    file: File,
    id: FileId,
    length: u64,
    modified: SystemTime,
    /// The latest time at which its text was probably written.
    written: SystemTime,
    /// Part that was read, as far as it is known.
    read: Option<ReadPart>,
    head: OnceCell<Vec<u8>>,
}

/// The part of a rotated file that has been read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadPart {
    /// The file is being read now, or is the archive of such a file.
    Open,
    /// Everything before this offset.
    Until(u64),
    /// Everything.
    Whole,
}

impl LogState<'_> {
    /// Finds the rotated files, and determines which parts of them have been read.
    ///
    /// A log is a sequence of file contents, which are read in order. Content can move: its file is renamed,
    /// or it is copied or compressed into another file. Each position is therefore first assigned to the file
    /// that holds its content now. The other files are unread unless the [`Horizon`] marks them as old. Names
    /// only help to put them in order.
    pub fn rotated_files(&self) -> RotatedFiles {
        // `pending_ns` is the time up to which the horizon may advance: the modification time of the oldest
        // file that still has to be read. It starts with the current file's time, which is taken before the
        // listing, so no file that is rotated later can be older. A time in the future is ignored.
        let metadata = self.current.and_then(|(_, file)| file.metadata().ok());
        let modified = metadata.as_ref().and_then(|file| file.modified().ok());
        let mut pending_ns = modified.filter(|time| time.elapsed().is_ok()).map_or(0, unix_ns);
        let (mut siblings, mut others) = self.own_siblings();
        // The current file may have been rotated and compressed since it was opened. Its archive must not be
        // taken for an older file.
        let current = siblings.iter().rposition(|sibling| {
            self.current.is_some_and(|(id, file)| sibling.id == id || sibling.is_compressed_from(file))
        });
        others.extend(siblings.drain(current.unwrap_or(siblings.len())..));
        let elsewhere = self.assign_positions(&mut siblings);
        let mut found = RotatedFiles::default();
        // The newest position is assigned first, because an older position can point into the same content.
        for (id, position) in elsewhere.into_iter().rev() {
            let moved = move_position(&mut siblings, position, self.is_current(id, position));
            found.moved.extend(moved.map(|(to, position)| MovedPosition { from: id, to, position }));
        }
        found.has_known_text = siblings.iter().any(|sibling| sibling.read.is_some());
        let plain = siblings.iter().filter(|sibling| sibling.read.is_some() && !is_packed(&sibling.path));
        found.known_plain = plain.map(|sibling| sibling.id).collect();
        found.awaits_original =
            siblings.iter().any(|sibling| sibling.read == Some(ReadPart::Open) && !self.is_open(sibling.id));
        // The horizon also covers files with doubtful names, because they may later prove to belong to this
        // log.
        let mut horizon = self.skip_old(siblings.iter_mut().chain(&mut others).collect());
        for sibling in siblings {
            let offset = match sibling.read {
                Some(ReadPart::Whole) => continue,
                Some(ReadPart::Until(offset)) => offset,
                None | Some(ReadPart::Open) => 0,
            };
            if is_packed(&sibling.path) || offset < sibling.length {
                pending_ns = pending_ns.min(unix_ns(sibling.modified));
                // Leave out files that are already being read, and a copy of the current file that is still
                // being made.
                if sibling
                    .read
                    .map_or_else(|| !self.is_copy_of_current(&sibling), |read| read != ReadPart::Open)
                {
                    found.unread.extend(sibling.into_unread(offset, self.encoding));
                }
            }
        }
        horizon.since_ns = horizon.since_ns.max(pending_ns);
        RotatedFiles { horizon, ..found }
    }

    fn is_old(&self, sibling: &Sibling) -> bool {
        unix_ns(sibling.modified) < self.horizon.since_ns
    }

    /// Marks the files that the horizon covers as fully read. Returns the earliest horizon that still covers
    /// them.
    fn skip_old(&self, mut siblings: Vec<&mut Sibling>) -> Horizon {
        siblings.retain(|sibling| {
            sibling.read.is_none()
                && !self.known.iter().any(|(id, position)| *id == sibling.id && sibling.has_read(position))
        });
        // A mark is an entry of `Horizon::skipped`. A new file can have the same short text as an old one, so
        // each mark is used only once, and the oldest files are matched first.
        siblings.sort_by_key(|sibling| sibling.modified);
        let mut marks = self.horizon.skipped.clone();
        let mut horizon = Horizon::default();
        for sibling in siblings {
            let is_old = self.is_old(sibling);
            let read_ns = unix_ns(sibling.modified);
            let unchanged = marks.iter().position(|mark| is_old && mark.read_ns == read_ns);
            let mark = unchanged
                .or_else(|| marks.iter().position(|mark| sibling.has_mark(mark)))
                .map(|at| marks.remove(at));
            if is_old {
                horizon.since_ns = read_ns + 1;
            }
            if is_old || mark.is_some() {
                sibling.read = Some(ReadPart::Whole);
                horizon
                    .skipped
                    .extend(mark.or_else(|| sibling.mark()).map(|mark| FilePosition { read_ns, ..mark }));
            } else if let Some(at) =
                marks.iter().position(|mark| mark.is_unique() && sibling.find(mark).is_some())
            {
                // A writer has appended to an old file.
                sibling.read = Some(ReadPart::Until(marks[at].offset));
                horizon.skipped.push(marks.remove(at));
            }
        }
        horizon
    }

    /// Returns the rotated files of this log, oldest first, and separately the siblings that may belong to
    /// another log.
    ///
    /// A file with an ambiguous name, such as `worker-1.log`, counts as a rotation in only two cases:
    ///
    /// - A file with the same naming scheme has content of this log.
    /// - No file has such content, and this one was last written just before the current file was created.
    fn own_siblings(&self) -> (Vec<Sibling>, Vec<Sibling>) {
        let is_own = |(id, position): &&(FileId, &FilePosition)| {
            !is_rotated_name_of(self.path, position.real_path()) && !self.is_unmoved(*id, position)
        };
        let own: Vec<_> = self.known.iter().filter(is_own).collect();
        let has_own_text = |sibling: &Sibling| {
            let is_in = |(id, position): &&(FileId, &FilePosition)| {
                (sibling.id == *id && sibling.has_read(position)) || sibling.find(position).is_some()
            };
            self.current.is_some_and(|(id, _)| sibling.id == id) || own.iter().any(is_in)
        };
        let mut siblings = without_copies(siblings(self.listings, self.path, !own.is_empty()));
        siblings.retain(|sibling| !self.is_archive_of_current(sibling));
        let mut proven = HashSet::new();
        for sibling in &siblings {
            let scheme = doubtful_scheme(self.path, &sibling.path);
            let scheme = scheme.filter(|scheme| !proven.contains(scheme) && has_own_text(sibling));
            proven.extend(scheme);
        }
        let is_doubtful = |sibling: &Sibling| {
            doubtful_scheme(self.path, &sibling.path).is_some_and(|scheme| !proven.contains(&scheme))
        };
        let lacks_own_text = siblings.iter().any(is_doubtful) && !siblings.iter().any(has_own_text);
        let (siblings, others) = siblings
            .into_iter()
            .partition(|sibling| !is_doubtful(sibling) || (lacks_own_text && self.has_ended_unseen(sibling)));
        (oldest_first(self.path, siblings), others)
    }

    /// Whether `sibling` is `a.log.gz`, and is made from the `a.log` that is still there.
    fn is_archive_of_current(&self, sibling: &Sibling) -> bool {
        is_packed(&sibling.path)
            && sibling.path.with_extension("") == self.path
            && self.current.is_some_and(|(_, file)| created_ns(file) <= unix_ns(sibling.modified))
    }

    fn is_open(&self, id: FileId) -> bool {
        self.open.iter().any(|(open, _)| *open == id) || (self.reader_elsewhere)(id).is_some()
    }

    /// Whether `sibling` is in the log's folder, has no position under its own name, and was last written
    /// between the last read and the creation of the current file. In that case the known text was probably
    /// rotated away, or the log was empty.
    fn has_ended_unseen(&self, sibling: &Sibling) -> bool {
        sibling.path.parent() == self.path.parent()
            && !self.known.iter().any(|(_, position)| position.path == sibling.path)
            && unix_ns(sibling.modified)
                > self.known.last().map_or(self.horizon.since_ns, |(_, last)| last.read_ns)
            && self.current.is_some_and(|(_, file)| unix_ns(sibling.modified) < created_ns(file))
    }

    /// Assigns each known position to the sibling that it was stored for. Returns the remaining positions,
    /// whose text has moved or is gone.
    fn assign_positions(&self, siblings: &mut [Sibling]) -> Vec<(FileId, &FilePosition)> {
        for sibling in siblings.iter_mut() {
            sibling.read = self.is_open(sibling.id).then_some(ReadPart::Open);
        }
        let mut elsewhere = Vec::new();
        for (id, position) in &self.known {
            let own = siblings.iter_mut().find(|sibling| sibling.id == *id && sibling.has_read(position));
            match own {
                Some(sibling) => sibling.note_read(position),
                None => elsewhere.push((*id, *position)),
            }
        }
        // A position is valid for its file, no matter which log stored it.
        for sibling in siblings.iter_mut().filter(|sibling| sibling.read != Some(ReadPart::Whole)) {
            for position in self.positions.of_file(sibling.id) {
                if sibling.has_read(position) && position.has_head(sibling.head()) {
                    sibling.note_read(position);
                }
            }
        }
        // An archive counts as open while its removed original is still being read.
        let related = LazyCell::new(self.related_files);
        for sibling in
            siblings.iter_mut().filter(|sibling| sibling.read.is_none() && is_packed(&sibling.path))
        {
            if self.open.iter().any(|(_, file)| file.is_some_and(|file| sibling.is_compressed_from(file)))
                || (!self.is_old(sibling) && related.iter().any(|file| sibling.is_compressed_from(file)))
            {
                sibling.read = Some(ReadPart::Open);
            }
        }
        // The inode of a removed file may by now belong to another open file.
        let is_read_now = |id: FileId, position: &FilePosition| {
            self.open.iter().any(|(open, _)| *open == id)
                || (self.reader_elsewhere)(id).is_some_and(|reader| reader.has_head_of(position))
        };
        elsewhere.retain(|(id, position)| !is_read_now(*id, position) && !self.is_unmoved(*id, position));
        elsewhere
    }

    /// Whether the text before `position` is still in the file at the path. `position` was stored for the
    /// file `id`.
    fn is_unmoved(&self, id: FileId, position: &FilePosition) -> bool {
        self.is_current(id, position) && self.current.is_some_and(|(_, file)| position.matches(file))
    }

    /// Whether `position`, which was stored for the file `id`, refers to the current file. Its text may since
    /// have been truncated away.
    fn is_current(&self, id: FileId, position: &FilePosition) -> bool {
        self.current.is_some_and(|(current, file)| id == current && !position.is_older_than(file))
    }

    /// Whether `sibling` is a copy of the current file that `copytruncate` is making. Until the original is truncated, the
    /// content is read from the original. Short content is not enough evidence, because an older file can have the same.
    fn is_copy_of_current(&self, sibling: &Sibling) -> bool {
        let Some((_, current)) = self.current.filter(|_| !is_packed(&sibling.path)) else { return false };
        let end = FilePosition::in_file(self.path, &sibling.file, sibling.length);
        end.is_ok_and(|end| end.matches(current) && (end.is_unique() || end.read_ns > modified_ns(current)))
    }
}

/// Finds the sibling that now has the text of `position`, and returns its id with the position in it.
/// `is_cut` means that the former file was copied and truncated; otherwise that file is gone.
fn move_position(
    siblings: &mut [Sibling],
    position: &FilePosition,
    is_cut: bool,
) -> Option<(FileId, FilePosition)> {
    // If the copy already has a position of its own, that position is the later one, and stays.
    if is_cut && siblings.iter().any(|sibling| sibling.read.is_some() && sibling.find(position).is_some()) {
        return None;
    }
    let last = siblings.len().checked_sub(1)?;
    let mut unread: Vec<_> =
        siblings.iter_mut().enumerate().filter(|(_, sibling)| sibling.read.is_none()).collect();
    // Several files can have the same short text, and each of them takes one position. Try first those whose
    // modification time matches the position, because an archive keeps the time of its original.
    unread.sort_by_key(|(_, sibling)| unix_ns(sibling.modified) != position.read_ns);
    let (sibling, position) = unread.into_iter().find_map(|(at, sibling)| {
        let found = sibling.find(position).or_else(|| {
            // Lines that were written while the log was being copied are not in the copy, so the newest copy
            // may end before the position. It then counts as read to its end.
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
        let id = FileId::of(&metadata);
        let length = metadata.len();
        let modified = metadata.modified().ok()?;
        Some(Self { path, file, id, length, modified, written: modified, read: None, head: OnceCell::new() })
    }

    /// Whether `position`, which was stored for the same inode, belongs to this file. The content of a compressed file is not
    /// compared, because such files never change.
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

    /// Returns `position` transferred to this file, if this file contains the text that precedes it.
    fn find(&self, position: &FilePosition) -> Option<FilePosition> {
        if position.offset == 0 || !position.has_head(self.head()) {
            return None;
        }
        let is_complete = if is_packed(&self.path) {
            position.find_in_compressed(&self.path, self.file.try_clone().ok()?).ok()??
        } else {
            position.matches(&self.file).then_some(false)?
        };
        // The copy's own time is stored, because it later distinguishes this file from another with the same
        // inode.
        Some(FilePosition { is_complete, read_ns: modified_ns(&self.file), ..position.clone() })
    }

    /// Whether this file begins like the text of `position`, but ends before that position.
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
        self.head.get_or_init(|| self.start(HEAD_BYTES))
    }

    fn start(&self, bytes: usize) -> Vec<u8> {
        let mut start = vec![0; bytes];
        let length = if is_packed(&self.path) {
            let file = self.file.try_clone().ok();
            let text = file.and_then(|file| logfile::open_compressed(&self.path, file).ok().flatten());
            text.map_or(0, |mut text| read_start(&mut text, &mut start))
        } else {
            self.file.read_at(&mut start, 0).unwrap_or(0)
        };
        start.truncate(length);
        start
    }

    /// Returns the position by which this file's content is recognised: its end, or [`MARK_BYTES`] in a
    /// larger archive.
    fn mark(&self) -> Option<FilePosition> {
        if !is_packed(&self.path) {
            return FilePosition::in_file(Path::new(""), &self.file, self.length).ok();
        }
        let text = self.start(MARK_BYTES);
        let head = &text[..text.len().min(HEAD_BYTES)];
        let tail = &text[text.len().saturating_sub(TAIL_BYTES)..];
        Some(FilePosition::new(Path::new(""), text.len() as u64, head, tail, 0))
    }

    /// Whether this file has the content that `mark` was made from, with nothing appended. A mark at
    /// `MARK_BYTES` only requires the same beginning.
    fn has_mark(&self, mark: &FilePosition) -> bool {
        self.find(mark).is_some_and(|found| {
            let is_end = if is_packed(&self.path) { found.is_complete } else { self.length == mark.offset };
            is_end || mark.offset == MARK_BYTES as u64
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

/// Fills `start` from `text`, and returns the number of bytes. After a read error, keeps what was read so
/// far.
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

/// Opens the [`Listings::rotated_paths`] of a log. The folder is listed again until the names stop changing,
/// because a file could otherwise be missed or opened twice.
fn siblings(listings: &Listings, path: &Path, has_history: bool) -> Vec<Sibling> {
    let open = || -> Vec<Sibling> {
        listings.rotated_paths(path, has_history).into_iter().filter_map(Sibling::open).collect()
    };
    let mut siblings = open();
    for _ in 0..LOOKS_MAX {
        let paths = listings.rotated_paths(path, has_history);
        let is_same = |(path, sibling): (&PathBuf, &Sibling)| {
            sibling.path == *path && fs::metadata(path).is_ok_and(|now| FileId::of(&now) == sibling.id)
        };
        if paths.len() == siblings.len() && paths.iter().zip(&siblings).all(is_same) {
            break;
        }
        std::thread::sleep(LOOK_PAUSE);
        siblings = open();
    }
    siblings
}

/// Whether `sibling` can be text in some encoding, rather than an archive.
fn may_be_text(sibling: &Sibling) -> bool {
    matches!(detect(sibling.head()), Content::Text | Content::Unreadable)
}

/// Removes archives whose original still exists, because they are still being written.
fn without_copies(mut siblings: Vec<Sibling>) -> Vec<Sibling> {
    let is_temporary =
        |sibling: &Sibling| sibling.path.extension().is_some_and(|extension| extension == "tmp");
    // Logback gives a temporary name to the original, and the kubelet to the archive.
    siblings.retain(|sibling| !is_temporary(sibling) || (sibling.length > 0 && may_be_text(sibling)));
    let mut originals: HashSet<PathBuf> = siblings.iter().map(|sibling| sibling.path.clone()).collect();
    for original in siblings.iter().filter(|sibling| is_temporary(sibling)) {
        let is_copy = |other: &&Sibling| {
            other.modified >= original.modified && is_original_of(&original.path, &other.path)
        };
        originals.extend(siblings.iter().filter(is_copy).map(|archive| archive.path.with_extension("")));
    }
    siblings
        .retain(|sibling| !is_packed(&sibling.path) || !originals.contains(&sibling.path.with_extension("")));
    siblings
}

/// Sorts the rotated files of the log at `path` by the times of their last writes, because loggers count in either direction.
///
/// An archive may carry the time of its compression, which some programs delay until the next rotation. Its
/// time is therefore capped at that of the next plain file in name order, and it sorts before that file.
fn oldest_first(path: &Path, mut siblings: Vec<Sibling>) -> Vec<Sibling> {
    siblings.sort_by_cached_key(|sibling| customary_order(path, &sibling.path));
    let mut next_plain = None;
    for sibling in siblings.iter_mut().rev() {
        if is_packed(&sibling.path) {
            sibling.written = next_plain.map_or(sibling.written, |next| sibling.written.min(next));
        } else {
            next_plain = Some(sibling.written);
        }
    }
    siblings.sort_by_key(|sibling| (sibling.written, !is_packed(&sibling.path), sibling.modified));
    siblings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_moves_although_another_log_has_its_inode() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.log");
        let reused = FileId { device: 0, inode: 0 };
        let file = File::create(&path).unwrap();
        let position = FilePosition::new(&path, 2, b"1\n", b"1\n", 0);
        fs::write(dir.path().join("a.log.1.zst"), zstd::encode_all(&b"1\n2\n"[..], 1).unwrap()).unwrap();
        let other = FileReader::plain(tempfile::tempfile().unwrap(), 0, None).unwrap();
        let state = LogState {
            path: &path,
            current: Some((FileId::of(&file.metadata().unwrap()), &file)),
            open: Vec::new(),
            known: vec![(reused, &position)],
            positions: &KnownPositions::default(),
            reader_elsewhere: &|id| (id == reused).then_some(&other),
            related_files: &Vec::new,
            listings: &Listings::default(),
            horizon: Horizon::default(),
            encoding: None,
        };
        assert_eq!(state.rotated_files().unread[0].reader.offset(), 2);
    }

    #[test]
    fn the_archive_of_an_open_file_is_no_older_text() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.log");
        let text = b"a line that is long enough\n";
        fs::write(&path, text).unwrap();
        let file = File::open(&path).unwrap();
        let current = Some((FileId::of(&file.metadata().unwrap()), &file));
        let unread = || {
            let open = Vec::new();
            let known = Vec::new();
            let state = LogState {
                path: &path,
                current,
                open,
                known,
                positions: &KnownPositions::default(),
                reader_elsewhere: &|_| None,
                related_files: &Vec::new,
                listings: &Listings::default(),
                horizon: Horizon::default(),
                encoding: None,
            };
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
}
