//! Reads ranges of a local file.
//!
//! Blocking reads run on tokio's blocking threads, into buffers that the calling thread has allocated. The
//! blocking threads are many and short-lived: buffers of their own would be fresh memory each time, and zeroing
//! it takes several times as long as reading.

use bytes::Bytes;
use object_store::Error;
use rustix::buffer::spare_capacity;
use rustix::io::{Errno, pread};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Buffer for the bytes of one range.
struct RangeBuffer {
    /// Offset of the range in the file.
    start: u64,
    /// Length of the range. The capacity of `bytes` may be larger.
    length: usize,
    bytes: Vec<u8>,
}

/// Reads `ranges` of the file at `path`. A range that reaches beyond the end of the file is returned shorter.
///
/// # Errors
/// [`Error::NotFound`] when there is no such file, [`Error::Generic`] when it cannot be read.
pub async fn read_ranges(path: PathBuf, ranges: &[Range<u64>]) -> object_store::Result<Vec<Bytes>> {
    let buffer = |range: &Range<u64>| {
        let length = range.end.saturating_sub(range.start) as usize;
        RangeBuffer { start: range.start, length, bytes: Vec::with_capacity(length) }
    };
    let buffers: Vec<RangeBuffer> = ranges.iter().map(buffer).collect();
    task::spawn_blocking_job("file_read", move || fill(&path, buffers).map_err(|e| store_error(&path, e)))
        .await?
}

fn fill(path: &Path, buffers: Vec<RangeBuffer>) -> io::Result<Vec<Bytes>> {
    let file = File::open(path)?;
    let fill_one = |RangeBuffer { start, length, mut bytes }: RangeBuffer| {
        while bytes.len() < length {
            let offset = start + bytes.len() as u64;
            match pread(&file, spare_capacity(&mut bytes), offset) {
                Ok(0) => break,
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
        bytes.truncate(length);
        Ok(Bytes::from(bytes))
    };
    buffers.into_iter().map(fill_one).collect()
}

fn store_error(path: &Path, source: io::Error) -> Error {
    match source.kind() {
        io::ErrorKind::NotFound => {
            Error::NotFound { path: path.display().to_string(), source: source.into() }
        }
        _ => Error::Generic { store: "directory", source: source.into() },
    }
}
