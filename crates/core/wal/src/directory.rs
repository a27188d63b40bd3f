//! The directory of a WAL. Segments are created and removed so that a crash at any moment leaves either the
//! old or the new state.
//!
//! A segment is written as a `.tmp` file, synced and then renamed to `.wal`. The lock file holds an
//! `Inventory` of the segments that should exist. It is updated after a segment is created, and before
//! segments are removed. A segment that the inventory counts but the directory lacks has therefore been lost,
//! which `lacks_segments` reports.

use crate::inventory::Inventory;
use crate::segment::{HEADER_BYTES, Header, Position};
use base::disk::DiskSpace;
use base::{Error, Result};
use parking_lot::{Mutex, RwLock};
use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Digits of a segment number in a file name.
const DIGITS: usize = 20;

/// Name of the file that is locked, and that holds the [`Inventory`].
const LOCK_FILE: &str = "LOCK";
/// Maximum number of bytes that are read from the lock file.
const LOCK_FILE_BYTES_MAX: u64 = 1024;

/// File extension of a removed segment that an earlier release has kept for reuse.
const SPARE_EXTENSION: &str = "spare";

/// Number of attempts to lock the directory, and the pause between them.
const LOCK_TRIES: u32 = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// Locks `file`. Retries because the previous owner may be about to release the lock: a killed process that
/// has not ended yet, or a child process that inherited the file and is about to run another program.
fn lock_with_retries(file: &File) -> Result<(), TryLockError> {
    for _ in 1..LOCK_TRIES {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
            locked => return locked,
        }
    }
    file.try_lock()
}

/// The segment files of one WAL.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    /// Size of each segment in bytes, by segment number.
    sizes: Mutex<BTreeMap<u64, u64>>,
    /// Held while the inventory is written.
    inventory: Mutex<Inventory>,
    /// Position after the newest acknowledged record.
    reach: Mutex<Position>,
    /// Lock on a directory that was created again while the WAL was open.
    new_lock: Mutex<Option<File>>,
    /// Whether this WAL still holds the directory lock. Once it is released, the files may belong to another WAL.
    is_locked: RwLock<bool>,
}

impl Directory {
    /// Creates the directory if it is missing, locks it for this process until the returned file is closed,
    /// and lists the segments.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], naming the directory, when it cannot be used or another
    /// process uses it.
    pub fn open(path: &Path) -> Result<(Self, File)> {
        let failed = |what: &str, e: io::Error| {
            Error::unavailable(format!("{what} wal directory {}", path.display())).with_source(e)
        };
        base::file::create_directory(path).map_err(|e| failed("cannot create", e))?;
        let is_new = !path.join(LOCK_FILE).exists();
        let lock = open_lock_file(path).map_err(|e| failed("cannot write to", e))?;
        lock_with_retries(&lock).map_err(|e| match e {
            TryLockError::WouldBlock => {
                Error::unavailable(format!("wal directory {} is in use by another process", path.display()))
            }
            TryLockError::Error(e) => failed("cannot lock", e),
        })?;
        let sizes = list_segments(path).map_err(|e| failed("cannot list", e))?;
        let mut stored = Vec::new();
        (&lock).take(LOCK_FILE_BYTES_MAX).read_to_end(&mut stored).map_err(|e| failed("cannot read", e))?;
        let inventory = Inventory::decode(&stored).unwrap_or_else(|| assumed_inventory(&sizes));
        // A WAL that has never been used has its reach in segment 0, before every real position.
        let segment = if is_new && sizes.is_empty() { 0 } else { inventory.first };
        let directory = Self {
            path: path.to_owned(),
            sizes: Mutex::new(sizes),
            inventory: Mutex::new(inventory),
            reach: Mutex::new(Position { segment, sequence: 0 }),
            new_lock: Mutex::default(),
            is_locked: RwLock::new(true),
        };
        // If the newest segments of the inventory are lost, move the reach past them, to the segment that is
        // created next.
        if directory.next_segment() > directory.newest().unwrap_or(0).saturating_add(1) {
            directory.advance_reach(Position { segment: directory.next_segment(), sequence: 0 });
        }
        Ok((directory, lock))
    }

    /// Returns the number for a new segment. The number of a lost segment is not reused.
    pub fn next_segment(&self) -> u64 {
        let last = self.inventory.lock().last;
        self.newest().unwrap_or(0).max(last).saturating_add(1)
    }

    /// Position after the newest acknowledged record.
    pub fn reach(&self) -> Position {
        *self.reach.lock()
    }

    /// Notes that the records before `position` are acknowledged.
    pub fn advance_reach(&self, position: Position) {
        let mut reach = self.reach.lock();
        *reach = position.max(*reach);
    }

    /// Whether segments of the inventory were missing when the directory was listed. Call it before the WAL
    /// is changed.
    pub fn lacks_segments(&self) -> bool {
        let inventory = *self.inventory.lock();
        Inventory::new(inventory.first, inventory.last, &self.sizes()).count < inventory.count
    }

    /// Whether somebody has removed or shortened files since the directory was listed.
    pub fn has_lost_files(&self) -> bool {
        file_bytes(&self.path.join(LOCK_FILE)).is_none() || !self.lost_segments().is_empty()
    }

    /// Returns the segments that are still needed but whose files were shortened or removed, each with its file size (`None` if removed).
    fn lost_segments(&self) -> Vec<(u64, Option<u64>)> {
        let is_short = |(segment, written): (u64, u64)| {
            let bytes = file_bytes(&self.segment_path(segment, "wal"));
            // The WAL itself may have removed or truncated the file meanwhile.
            let is_needed = segment >= self.inventory.lock().first;
            let written = written.min(*self.sizes.lock().get(&segment)?);
            (is_needed && bytes.is_none_or(|bytes| bytes < written)).then_some((segment, bytes))
        };
        self.sizes().into_iter().filter_map(is_short).collect()
    }

    /// Accepts the loss of files and continues with those that remain. Returns whether segments were lost since the directory was listed.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn accept_losses(&self) -> io::Result<bool> {
        base::file::create_directory(&self.path)?;
        let lock = open_lock_file(&self.path)?;
        // Locking fails if this is still the file that the WAL has locked.
        if lock.try_lock().is_ok() {
            *self.new_lock.lock() = Some(lock);
        }
        let lost = self.lost_segments();
        for (segment, bytes) in &lost {
            match bytes {
                Some(bytes) => self.set_size(*segment, *bytes),
                None => drop(self.sizes.lock().remove(segment)),
            }
        }
        // A missing segment that was already emptied is not a loss, but it must be forgotten, or readers would look for its file.
        let first = self.inventory.lock().first;
        for (segment, _) in self.sizes().range(..first) {
            if file_bytes(&self.segment_path(*segment, "wal")).is_none() {
                self.sizes.lock().remove(segment);
            }
        }
        self.write_inventory(0)?.iter().try_for_each(File::sync_data)?;
        self.advance_reach(Position { segment: 1, sequence: 0 });
        Ok(!lost.is_empty())
    }

    /// Runs `change` while no other WAL can open the directory. Every thread except the writer must use this to change files.
    ///
    /// # Errors
    /// Fails if `change` fails or the WAL is closed.
    pub fn while_locked<T>(&self, change: impl FnOnce(&Self) -> io::Result<T>) -> io::Result<T> {
        let is_locked = self.is_locked.read();
        if *is_locked { change(self) } else { Err(io::Error::other("the log is closed")) }
    }

    /// Waits for the changes of other threads, rejects later ones, and releases the lock that
    /// [`Directory::accept_losses`] has taken.
    pub fn unlock(&self) {
        *self.is_locked.write() = false;
        self.new_lock.lock().take();
    }

    /// Writes the inventory with the segments from `first` on. Returns the lock file, which is not synced yet, or `None` if that
    /// file was removed.
    fn write_inventory(&self, first: u64) -> io::Result<Option<File>> {
        let mut inventory = self.inventory.lock();
        let last = inventory.last.max(self.newest().unwrap_or(0));
        let first = inventory.first.max(first.min(last.saturating_add(1)));
        *inventory = Inventory::new(first, last, &self.sizes.lock());
        let file = match OpenOptions::new().write(true).open(self.path.join(LOCK_FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        // If the write fails, as on a full disk, empty the file: a missing inventory is safer than an outdated one.
        file.write_all_at(&inventory.encode(), 0).or_else(|_| file.set_len(0))?;
        Ok(Some(file))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Size of each segment in bytes, by segment number.
    pub fn sizes(&self) -> BTreeMap<u64, u64> {
        self.sizes.lock().clone()
    }

    /// Records that `segment` has `bytes`.
    pub fn set_size(&self, segment: u64, bytes: u64) {
        self.sizes.lock().insert(segment, bytes);
    }

    /// Number of the newest segment.
    pub fn newest(&self) -> Option<u64> {
        self.sizes.lock().last_key_value().map(|(segment, _)| *segment)
    }

    /// Number and size of the newest segment.
    pub fn size_of_newest(&self) -> Option<(u64, u64)> {
        self.sizes.lock().last_key_value().map(|(segment, bytes)| (*segment, *bytes))
    }

    /// The lowest existing segment number that is at least `segment`.
    pub fn first_from(&self, segment: u64) -> Option<u64> {
        self.sizes.lock().range(segment..).next().map(|(number, _)| *number)
    }

    /// Opens a segment for reading.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn open_segment(&self, segment: u64) -> io::Result<File> {
        File::open(self.segment_path(segment, "wal"))
    }

    /// Creates a segment with a synced header and returns it open for writing.
    ///
    /// # Errors
    /// Errors of the file system. The segment does not exist then.
    pub fn create(&self, header: &Header) -> io::Result<File> {
        let draft = self.segment_path(header.segment, "tmp");
        let created = self.write_header_and_rename(header, &draft);
        if created.is_err() {
            // The next `open` would also remove the file, but it would take up space until then.
            let _ = fs::remove_file(&draft);
        }
        created
    }

    fn write_header_and_rename(&self, header: &Header, draft: &Path) -> io::Result<File> {
        let mut file = File::create(draft)?;
        file.write_all(&header.encode())?;
        file.sync_all()?;
        let path = self.segment_path(header.segment, "wal");
        fs::rename(draft, &path)?;
        // Without this sync, a power loss could remove the file name and with it all records of the segment.
        if let Err(e) = sync_directory(&self.path) {
            let _ = fs::remove_file(&path);
            return Err(e);
        }
        self.set_size(header.segment, HEADER_BYTES as u64);
        // An inventory that omits the newest segment is still valid, so this write needs no sync and its failure is harmless.
        let _ = self.write_inventory(0);
        Ok(file)
    }

    /// Replaces the file of `segment` by one that `write` fills and returns.
    ///
    /// # Errors
    /// Errors of the file system and of `write`. The old file stays then.
    pub fn replace(&self, segment: u64, write: impl FnOnce(File) -> io::Result<File>) -> io::Result<()> {
        let draft = self.segment_path(segment, "tmp");
        let replaced = File::create(&draft).and_then(write).and_then(|file| {
            file.sync_all()?;
            fs::rename(&draft, self.segment_path(segment, "wal"))?;
            file.metadata()
        });
        match replaced {
            Ok(metadata) => self.set_size(segment, metadata.len()),
            Err(error) => {
                let _ = fs::remove_file(&draft);
                return Err(error);
            }
        }
        sync_directory(&self.path)
    }

    /// Truncates `segment` to `bytes` and syncs it.
    ///
    /// # Errors
    /// Errors of the file system.
    pub fn truncate(&self, segment: u64, bytes: u64) -> io::Result<()> {
        let file = OpenOptions::new().write(true).open(self.segment_path(segment, "wal"))?;
        file.set_len(bytes)?;
        file.sync_all()?;
        self.set_size(segment, bytes);
        Ok(())
    }

    /// Removes the segments before `segment`, oldest first, and returns how many were removed. The newest segment is only emptied, so that
    /// its number is not used again after a restart. Needs no free space.
    ///
    /// # Errors
    /// Errors of the file system. The remaining segments stay.
    pub fn remove_before(&self, segment: u64) -> io::Result<usize> {
        let sizes = self.sizes();
        let newest = sizes.last_key_value().map(|(number, _)| *number);
        let mut removed = 0;
        let is_kept =
            |(number, bytes): (&u64, &u64)| Some(*number) == newest && *bytes <= HEADER_BYTES as u64;
        if !sizes.range(..segment).all(is_kept) {
            // Update the inventory first. Otherwise the removed segments would count as lost after a crash.
            self.write_inventory(segment)?.iter().try_for_each(File::sync_data)?;
        }
        for (number, bytes) in sizes.range(..segment) {
            let path = self.segment_path(*number, "wal");
            if file_bytes(&path).is_none() && *number < self.inventory.lock().first {
                self.sizes.lock().remove(number);
            } else if Some(*number) != newest {
                fs::remove_file(path)?;
                self.sizes.lock().remove(number);
                removed += 1;
            } else if *bytes > HEADER_BYTES as u64 {
                self.truncate(*number, HEADER_BYTES as u64)?;
                removed += 1;
            }
        }
        if removed > 0 {
            sync_directory(&self.path)?;
        }
        Ok(removed)
    }

    /// Free bytes on the disk that this process may use.
    pub fn free_bytes(&self) -> Option<u64> {
        DiskSpace::of(&self.path).map(|space| space.free_bytes)
    }

    fn segment_path(&self, segment: u64, extension: &str) -> PathBuf {
        self.path.join(format!("{segment:0DIGITS$}.{extension}"))
    }
}

/// Size of a file; `None` if it does not exist. Any other error returns `u64::MAX`, so that it is not mistaken for data loss.
fn file_bytes(file: &Path) -> Option<u64> {
    match fs::metadata(file) {
        Ok(metadata) => Some(metadata.len()),
        Err(error) => (error.kind() != io::ErrorKind::NotFound).then_some(u64::MAX),
    }
}

fn open_lock_file(directory: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(true).truncate(false).open(directory.join(LOCK_FILE))
}

/// The inventory to assume for a WAL that has none, because it is new or was written by an older release.
fn assumed_inventory(sizes: &BTreeMap<u64, u64>) -> Inventory {
    let last = sizes.last_key_value().map_or(0, |(segment, _)| *segment);
    let was_emptied = sizes.len() == 1 && sizes.values().all(|bytes| *bytes == HEADER_BYTES as u64);
    Inventory::new(if was_emptied { last.saturating_add(1) } else { 1 }, last, sizes)
}

fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Lists segments with their sizes. Removes spare files, and segments whose creation was interrupted.
fn list_segments(path: &Path) -> io::Result<BTreeMap<u64, u64>> {
    let mut sizes = BTreeMap::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let name = entry.file_name();
        let Some((number, extension)) = name.to_str().and_then(parse_segment_name) else { continue };
        match extension {
            "wal" => drop(sizes.insert(number, entry.metadata()?.len())),
            SPARE_EXTENSION | "tmp" => fs::remove_file(entry.path())?,
            _ => {}
        }
    }
    Ok(sizes)
}

fn parse_segment_name(name: &str) -> Option<(u64, &str)> {
    let (digits, extension) = name.split_once('.')?;
    let numeric = digits.len() == DIGITS && digits.bytes().all(|b| b.is_ascii_digit());
    Some((numeric.then(|| digits.parse().ok())??, extension))
}
