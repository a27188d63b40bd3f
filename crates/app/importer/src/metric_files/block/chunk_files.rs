//! Reads the chunk files of a Prometheus block.
//!
//! A chunk consists of the length of its data as a varint, one byte for the encoding, the data, and a 4-byte
//! checksum of the encoding and the data.

use crate::metric_files::bytes::Reader;
use crate::metric_files::file::unreadable;
use base::{Error, Result};
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use wire::prometheus::chunk::checksum;

/// The magic number at the start of a chunk file.
const FIRST_BYTES: u32 = 0x85bd_40dd;

/// Number of bytes read at once. Reading ahead pays off, because chunks are requested in file order.
const WINDOW_BYTES: usize = 1 << 20;

/// Largest chunk.
const CHUNK_BYTES_MAX: u64 = 64 << 20;

/// Files `000001`, `000002` and so on, of which one is open.
pub struct ChunkFiles {
    paths: Vec<PathBuf>,
    open: Option<(usize, File)>,
    /// Part of the open file, from `start` on.
    window: Vec<u8>,
    start: u64,
}

impl ChunkFiles {
    /// Finds the files in `directory`.
    pub fn open(directory: &Path) -> Result<Self> {
        let paths = model::path_pattern::entries(directory)?;
        Ok(Self { paths, open: None, window: Vec::new(), start: 0 })
    }

    /// Returns the encoding and data of the chunk at `reference`. Its upper 32 bits are the file's index from
    /// 0, and its lower 32 bits are the offset in that file.
    pub fn read(&mut self, reference: u64) -> Result<(u8, &[u8])> {
        let number = (reference >> 32) as usize;
        let position = reference & 0xffff_ffff;
        self.select(number)?;
        // The length takes at most 5 bytes here.
        let mut head = Reader::new(self.bytes(position, 6)?);
        let available = head.rest.len();
        let length = head.varint()?;
        let head_bytes = (available - head.rest.len()) as u64;
        if length > CHUNK_BYTES_MAX {
            return Err(Error::corrupt(format!(
                "a chunk has {length} bytes; the maximum is {CHUNK_BYTES_MAX}"
            )));
        }
        let all = self.bytes(position + head_bytes, length as usize + 5)?;
        let (content, sum) = all.split_at_checked(length as usize + 1).unwrap_or_default();
        if sum.len() < 4 || checksum(content).to_be_bytes() != sum[..4] {
            return Err(Error::corrupt("the checksum of a chunk is wrong"));
        }
        Ok((content[0], &content[1..]))
    }

    /// Opens the file with the index `number`, unless it is already open.
    fn select(&mut self, number: usize) -> Result<()> {
        if self.open.as_ref().is_some_and(|(open, _)| *open == number) {
            return Ok(());
        }
        let path = self
            .paths
            .get(number)
            .ok_or_else(|| Error::corrupt(format!("the file chunks/{:06} is missing", number + 1)))?;
        let file = File::open(path).map_err(|error| unreadable(path, error))?;
        self.open = Some((number, file));
        (self.start, self.window) = (0, Vec::new());
        if Reader::new(self.bytes(0, 8)?).u32()? != FIRST_BYTES {
            return Err(Error::corrupt(format!("chunks/{:06} is no file with chunks", number + 1)));
        }
        Ok(())
    }

    /// Returns `wanted` bytes from `position` on, or fewer at the end of the file. The window is refilled if
    /// it lacks them.
    fn bytes(&mut self, position: u64, wanted: usize) -> Result<&[u8]> {
        let offset = position.checked_sub(self.start).map(|offset| offset as usize);
        let is_there = offset.is_some_and(|offset| offset + wanted <= self.window.len());
        if !is_there {
            let Some((_, file)) = &self.open else { return Ok(&[]) };
            self.window.resize(WINDOW_BYTES.max(wanted), 0);
            let mut filled = 0;
            while filled < self.window.len() {
                match file.read_at(&mut self.window[filled..], position + filled as u64) {
                    Ok(0) => break,
                    Ok(count) => filled += count,
                    Err(error) => {
                        return Err(Error::invalid("cannot read a file with chunks").with_source(error));
                    }
                }
            }
            self.window.truncate(filled);
            self.start = position;
        }
        let offset = (position - self.start) as usize;
        let end = (offset + wanted).min(self.window.len());
        Ok(&self.window[offset..end])
    }
}
