//! Room on the disk for positions. Without them no segment can be removed, so a full disk would stay full
//! forever.

use base::Result;
use std::fs;
use std::path::{Path, PathBuf};

/// Smallest size of the reserve.
const BYTES_MIN: u64 = 64 << 10;

/// A file without meaning, which is removed when positions need its room.
#[derive(Debug)]
pub struct Reserve {
    path: PathBuf,
    /// Size that is enough for the files that were written.
    bytes: u64,
}

impl Reserve {
    /// The reserve at `path`.
    pub fn new(path: PathBuf) -> Self {
        let reserve = Self { path, bytes: BYTES_MIN };
        reserve.fill();
        reserve
    }

    /// Replaces the file at `path`, also on a full disk.
    ///
    /// # Errors
    /// Errors of [`base::replace_file`].
    pub fn replace_file(&mut self, path: &Path, content: &[u8]) -> Result<()> {
        self.bytes = self.bytes.max((2 * content.len() as u64).next_power_of_two());
        base::replace_file(path, content).or_else(|error| match fs::remove_file(&self.path) {
            Ok(()) => base::replace_file(path, content),
            Err(_) => Err(error),
        })
    }

    /// Takes up room again, if there is any.
    pub fn fill(&self) {
        let is_full = fs::metadata(&self.path).is_ok_and(|file| file.len() >= self.bytes);
        if !is_full && fs::write(&self.path, vec![0; self.bytes as usize]).is_err() {
            // A part of it is of no use here, but may be for others.
            let _ = fs::remove_file(&self.path);
        }
    }
}
