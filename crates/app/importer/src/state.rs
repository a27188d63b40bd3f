//! The work that earlier runs have finished: a file to which ids of 8 bytes are appended. A lost or damaged id only makes a later
//! run repeat that work, so the file needs neither a checksum nor a sync.

use base::{Error, Result};
use parking_lot::Mutex;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Maximum number of ids in the file.
const IDS_MAX: usize = 4 << 20;
/// Individual chunks are recorded in addition to their jobs only while the file has fewer ids than this.
pub const DETAILED_IDS_MAX: usize = 1 << 20;

/// Identifies work in the [`State`].
pub fn work_id(parts: &[&[u8]]) -> u64 {
    parts.iter().fold(0, |id, part| xxh3_64_with_seed(part, id))
}

/// The state for one bucket and one server.
pub struct State {
    path: PathBuf,
    /// Sorted ids of earlier runs.
    earlier: Vec<u64>,
    writer: Mutex<Writer>,
}

#[derive(Default)]
struct Writer {
    /// `None` while the import is only planned.
    file: Option<File>,
    /// Ids that were recorded before the file was opened.
    waiting: Vec<u8>,
    count: usize,
    discards_file: bool,
}

impl State {
    /// Loads the ids of earlier runs. With `again`, they are ignored, and `begin` empties the file.
    pub fn open(directory: &Path, name: &str, again: bool) -> Result<Self> {
        base::file::create_directory(directory).map_err(|error| failed(directory, error))?;
        let path = directory.join(name);
        let mut bytes = Vec::new();
        if !again && path.exists() {
            let read =
                File::open(&path).and_then(|file| file.take(8 * IDS_MAX as u64).read_to_end(&mut bytes));
            read.map_err(|error| failed(&path, error))?;
        }
        let mut earlier: Vec<u64> = bytes.as_chunks().0.iter().map(|id| u64::from_le_bytes(*id)).collect();
        earlier.sort_unstable();
        let writer = Mutex::new(Writer { count: earlier.len(), discards_file: again, ..Writer::default() });
        Ok(Self { path, earlier, writer })
    }

    /// Whether an earlier run has recorded `id`.
    pub fn contains(&self, id: u64) -> bool {
        self.earlier.binary_search(&id).is_ok()
    }

    pub fn has_room_for_details(&self) -> bool {
        self.writer.lock().count < DETAILED_IDS_MAX
    }

    /// Notes that this run uses `value` for the choice `key`. Returns whether earlier runs have used only other values.
    pub fn changes_choice(&self, key: u64, value: &str) -> Result<bool> {
        let id = work_id(&[&key.to_le_bytes(), value.as_bytes()]);
        self.record(&[id, key])?;
        Ok(self.contains(key) && !self.contains(id))
    }

    /// Opens the file for appending. Nothing is written to it before this call, so an import that is only planned does not change it.
    pub fn begin(&self) -> Result<()> {
        let discards_file = self.writer.lock().discards_file;
        let file = File::options().create(true).append(true).open(&self.path).and_then(|file| {
            // Cuts off a partly written id, so that new ids stay aligned.
            let length = file.metadata()?.len();
            if discards_file || !length.is_multiple_of(8) {
                file.set_len(if discards_file { 0 } else { length - length % 8 })?;
            }
            Ok(file)
        });
        self.writer.lock().file = Some(file.map_err(|error| failed(&self.path, error))?);
        self.record(&[])
    }

    /// Records `ids` in their order, as far as there is room.
    pub fn record(&self, ids: &[u64]) -> Result<()> {
        let Writer { file, waiting, count, .. } = &mut *self.writer.lock();
        for id in ids.iter().filter(|id| !self.contains(**id)).take(IDS_MAX - *count) {
            waiting.extend(id.to_le_bytes());
            *count += 1;
        }
        let Some(file) = file else { return Ok(()) };
        file.write_all(&std::mem::take(waiting)).map_err(|error| failed(&self.path, error))
    }
}

/// The error of a file in the state directory.
pub fn failed(path: &Path, error: io::Error) -> Error {
    Error::unavailable(format!(
        "cannot use {}: {error}; --state-dir chooses another directory",
        path.display()
    ))
}
