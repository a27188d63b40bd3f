//! Compression of the records of a batch.

use crate::protocol::codec::Reader;
use base::{Error, Result};
use bytes::Bytes;
use std::io::Write as _;
use wire::decompress::{self, Encoding};

/// Magic bytes of the snappy framing that Java clients write. Two version numbers follow, then blocks with
/// their lengths.
const XERIAL: &[u8] = b"\x82SNAPPY\0";

/// A compression, with its number in the attributes of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    None = 0,
    Gzip = 1,
    Snappy = 2,
    Lz4 = 3,
    Zstd = 4,
}

impl Compression {
    /// The compression with this name.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown one.
    pub fn parse(name: &str) -> Result<Self> {
        Ok(match name {
            "none" => Self::None,
            "gzip" => Self::Gzip,
            "snappy" => Self::Snappy,
            "lz4" => Self::Lz4,
            "zstd" => Self::Zstd,
            _ => {
                return Err(Error::invalid(format!(
                    "compression is none, gzip, snappy, lz4 or zstd, not {name:?}"
                )));
            }
        })
    }

    pub(super) fn compress(self, bytes: Vec<u8>) -> Result<Vec<u8>> {
        let compressed = match self {
            Self::None => Ok(bytes),
            Self::Gzip => Ok(wire::otlp::gzip(&bytes)),
            Self::Snappy => snap::raw::Encoder::new().compress_vec(&bytes).map_err(Into::into),
            Self::Lz4 => lz4(&bytes),
            Self::Zstd => zstd::bulk::compress(&bytes, 1),
        };
        compressed.map_err(|error| Error::bug("cannot compress a batch").with_source(error))
    }
}

fn lz4(bytes: &[u8]) -> std::io::Result<Vec<u8>> {
    use lz4_flex::frame::{BlockSize, FrameEncoder, FrameInfo};
    let mut encoder =
        FrameEncoder::with_frame_info(FrameInfo::new().block_size(BlockSize::Max64KB), Vec::new());
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}

/// Decompresses records whose compression has `number`, up to `bytes_max`.
pub(super) fn decompress(number: i16, bytes: Bytes, bytes_max: u64) -> Result<Bytes> {
    let unpack = |encoding, bytes: &[u8], bytes_max| {
        decompress::decompress(encoding, bytes, bytes_max).map_err(|failure| {
            Error::corrupt(format!(
                "cannot decompress the batch: {}",
                String::from_utf8_lossy(failure.error.text())
            ))
        })
    };
    let encoding = match number {
        0 => return Ok(bytes),
        1 => Encoding::Gzip,
        2 if bytes.starts_with(XERIAL) => {
            let mut blocks = Reader(bytes);
            let mut all = Vec::new();
            blocks.skip(XERIAL.len() + 8)?;
            while !blocks.0.is_empty() {
                all.extend(unpack(
                    Encoding::Snappy,
                    &blocks.bytes()?,
                    bytes_max.saturating_sub(all.len() as u64),
                )?);
            }
            return Ok(all.into());
        }
        2 => Encoding::Snappy,
        3 => Encoding::Lz4,
        4 => Encoding::Zstd,
        _ => return Err(Error::corrupt(format!("the batch has the unknown compression {number}"))),
    };
    Ok(unpack(encoding, &bytes, bytes_max)?.into())
}
