//! Chunks of Prometheus' storage: the samples of a series, compressed. They are used in blocks and in answers to remote read
//! (described in `tsdb/docs` of the repository of Prometheus).

mod bits;
mod histogram;
mod start_time;
mod xor;
mod xor2;

use crate::error::WireError;
use model::sample::Histogram;

pub use xor::encode as encode_floats;

/// Number of the encoding of floats.
pub const FLOATS: u8 = 1;
/// Number of the encoding of native histograms with integer counts.
const HISTOGRAMS: u8 = 2;
/// Number of the encoding of native histograms with float counts.
const FLOAT_HISTOGRAMS: u8 = 3;
/// Number of the XOR2 encoding of floats, which may have start timestamps.
const FLOATS_XOR2: u8 = 4;
/// Number of the encoding of native histograms with integer counts and start timestamps.
const HISTOGRAMS_WITH_START: u8 = 5;
/// Number of the encoding of native histograms with float counts and start timestamps.
const FLOAT_HISTOGRAMS_WITH_START: u8 = 6;

/// Maximum number of samples that Prometheus puts into a chunk; readers expect chunks of this size.
pub const SAMPLES_PER_CHUNK: usize = 120;

/// Checksum of Prometheus' storage: CRC-32 with Castagnoli's polynomial.
pub fn checksum(bytes: &[u8]) -> u32 {
    crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, bytes) as u32
}

/// Samples of a chunk with their times in Unix milliseconds.
#[derive(Clone, Debug, PartialEq)]
pub enum ChunkSamples {
    /// Floats.
    Floats(Vec<(i64, f64)>),
    /// Native histograms.
    Histograms(Vec<(i64, Histogram)>),
}

/// Decodes a chunk.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for damaged bytes and for unknown encodings.
pub fn decode(encoding: u8, data: &[u8]) -> Result<ChunkSamples, WireError> {
    match encoding {
        FLOATS => xor::decode(data).map(ChunkSamples::Floats),
        HISTOGRAMS => histogram::decode(data, true, false).map(ChunkSamples::Histograms),
        FLOAT_HISTOGRAMS => histogram::decode(data, false, false).map(ChunkSamples::Histograms),
        FLOATS_XOR2 => xor2::decode(data).map(ChunkSamples::Floats),
        HISTOGRAMS_WITH_START => histogram::decode(data, true, true).map(ChunkSamples::Histograms),
        FLOAT_HISTOGRAMS_WITH_START => histogram::decode(data, false, true).map(ChunkSamples::Histograms),
        other => Err(WireError::invalid(format!(
            "chunks of the encoding {other} cannot be read; 1 and 4 (floats) and 2, 3, 5 and 6 (histograms) can"
        ))),
    }
}

#[cfg(test)]
mod tests;
