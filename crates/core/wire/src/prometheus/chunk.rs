//! Chunks of Prometheus' storage: the samples of a series, compressed. They stand in blocks and in answers to remote read
//! (described in `tsdb/docs` of the repository of Prometheus).

mod bits;
mod histogram;
mod xor;

use crate::error::WireError;
use model::sample::Histogram;

pub use xor::encode as encode_floats;

/// Number of the encoding of floats.
pub const FLOATS: u8 = 1;
/// Number of the encoding of native histograms with integer counts.
const HISTOGRAMS: u8 = 2;
/// Number of the encoding of native histograms with float counts.
const FLOAT_HISTOGRAMS: u8 = 3;

/// Most samples that Prometheus puts into a chunk; readers expect chunks of this size.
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
/// [`base::ErrorKind::Invalid`] for damaged bytes and for encodings that only experimental versions write.
pub fn decode(encoding: u8, data: &[u8]) -> Result<ChunkSamples, WireError> {
    match encoding {
        FLOATS => xor::decode(data).map(ChunkSamples::Floats),
        HISTOGRAMS => histogram::decode(data, true).map(ChunkSamples::Histograms),
        FLOAT_HISTOGRAMS => histogram::decode(data, false).map(ChunkSamples::Histograms),
        other => Err(WireError::invalid(format!(
            "chunks of the encoding {other} cannot be read; 1 (floats), 2 and 3 (histograms) can"
        ))),
    }
}

#[cfg(test)]
mod tests;
