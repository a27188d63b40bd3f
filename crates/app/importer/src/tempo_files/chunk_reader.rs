//! Gives the `parquet` crate the bytes of one column chunk. The crate asks for a few bytes at a time, and each
//! read of a bucket is a request, so the chunk is read ahead.

use crate::tempo_files::{Source, read_range};
use base::{Error, Result};
use bytes::Bytes;
use parking_lot::Mutex;
use parquet::errors::Result as ParquetResult;
use parquet::file::reader::{ChunkReader, Length};
use std::io::{self, Read};
use std::ops::Range;
use std::sync::Arc;

/// Reads one chunk. Its clones share the buffer. All offsets count from the start of the file.
#[derive(Clone)]
pub struct BufferedChunk<'a> {
    source: &'a dyn Source,
    chunk_end: u64,
    read_ahead_bytes: u64,
    state: Arc<Mutex<State>>,
}

struct State {
    buffer: Bytes,
    buffer_start: u64,
    /// The crate turns errors into its own, which would make a bucket that is down look like a damaged block.
    source_error: Option<Error>,
}

impl<'a> BufferedChunk<'a> {
    /// `first_bytes` is the beginning of the chunk at `range`.
    pub fn new(source: &'a dyn Source, range: Range<u64>, first_bytes: Bytes, read_ahead_bytes: u64) -> Self {
        let state = State { buffer: first_bytes, buffer_start: range.start, source_error: None };
        Self { source, chunk_end: range.end, read_ahead_bytes, state: Arc::new(Mutex::new(state)) }
    }

    /// Returns the error of the source if a read has failed.
    pub fn take_source_error(&self) -> Option<Error> {
        self.state.lock().source_error.take()
    }

    fn bytes_at(&self, start: u64, length: usize) -> io::Result<Bytes> {
        let end = start.saturating_add(length as u64);
        if end > self.chunk_end {
            return Err(io::Error::other("a page is longer than its column"));
        }
        let mut state = self.state.lock();
        if let Err(error) = self.fill(&mut state, start..end) {
            state.source_error = Some(error);
            return Err(io::Error::other("the file cannot be read"));
        }
        Ok(state.buffer.slice(..length))
    }

    /// Makes the buffer begin with the bytes at `range`.
    fn fill(&self, state: &mut State, range: Range<u64>) -> Result<()> {
        let buffered = state.buffer_start..state.buffer_start + state.buffer.len() as u64;
        state.buffer = if buffered.contains(&range.start) {
            state.buffer.slice((range.start - buffered.start) as usize..)
        } else {
            Bytes::new()
        };
        state.buffer_start = range.start;
        let missing_start = range.start + state.buffer.len() as u64;
        if missing_start < range.end {
            let read_end = range.end.max(missing_start + self.read_ahead_bytes).min(self.chunk_end);
            let more = read_range(self.source, missing_start..read_end)?;
            state.buffer = [&state.buffer[..], &more[..]].concat().into();
        }
        Ok(())
    }
}

impl Length for BufferedChunk<'_> {
    fn len(&self) -> u64 {
        self.source.size()
    }
}

impl<'a> ChunkReader for BufferedChunk<'a> {
    type T = ChunkCursor<'a>;

    fn get_read(&self, start: u64) -> ParquetResult<Self::T> {
        Ok(ChunkCursor { chunk: self.clone(), position: start })
    }

    fn get_bytes(&self, start: u64, length: usize) -> ParquetResult<Bytes> {
        Ok(self.bytes_at(start, length)?)
    }
}

/// Reads a chunk from a position to its end.
pub struct ChunkCursor<'a> {
    chunk: BufferedChunk<'a>,
    position: u64,
}

impl Read for ChunkCursor<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let remaining_bytes = self.chunk.chunk_end.saturating_sub(self.position);
        let length = remaining_bytes.min(buffer.len() as u64) as usize;
        buffer[..length].copy_from_slice(&self.chunk.bytes_at(self.position, length)?);
        self.position += length as u64;
        Ok(length)
    }
}
