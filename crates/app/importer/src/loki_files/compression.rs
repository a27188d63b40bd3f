//! Decompression into reused buffers, up to a limit.

use crate::loki_files::binary::take_array;
use base::{Error, Result};
use std::io::Read;
use zstd::zstd_safe::{DCtx, DParameter, ResetDirective};

pub const GZIP_START: [u8; 2] = [0x1f, 0x8b];
const LZ4_START: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
const LZ4_HAS_BLOCK_CHECKSUMS: u8 = 0x10;
const LZ4_HAS_CONTENT_SIZE: u8 = 0x08;
const LZ4_UNCOMPRESSED: u32 = 1 << 31;
const LZ4_MAX_BLOCK_BYTES: usize = 4 << 20;
/// The largest window of zstd, as a power of two. Loki's is 8 MiB.
const ZSTD_MAX_WINDOW_LOG: u32 = 25;

/// The compression of a chunk's blocks. The discriminants are the codes stored in the chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    None = 0,
    Gzip = 1,
    /// LZ4 frames. Loki has a code for each of the four block sizes.
    Lz4 = 3,
    /// Framed snappy.
    Snappy = 4,
    /// Raw deflate.
    Flate = 8,
    Zstd = 9,
}

impl Encoding {
    pub const ALL: [Self; 6] = [Self::None, Self::Gzip, Self::Lz4, Self::Snappy, Self::Flate, Self::Zstd];

    pub(crate) fn from_code(code: u8) -> Option<Self> {
        match code {
            5..=7 => Some(Self::Lz4),
            _ => Self::ALL.into_iter().find(|encoding| *encoding as u8 == code),
        }
    }
}

/// Decompression state that is too costly to allocate for each small chunk.
#[derive(Default)]
pub struct Decompressor {
    zstd: Option<DCtx<'static>>,
    lz4_block: Vec<u8>,
}

impl Decompressor {
    /// Replaces the content of `out`.
    pub fn decompress(
        &mut self,
        encoding: Encoding,
        input: &[u8],
        max_bytes: usize,
        out: &mut Vec<u8>,
    ) -> Result<()> {
        out.clear();
        let mut read = |reader: &mut dyn Read| reader.take(max_bytes as u64 + 1).read_to_end(out).is_ok();
        let is_valid = match encoding {
            Encoding::None => read(&mut { input }),
            Encoding::Gzip => read(&mut flate2::bufread::MultiGzDecoder::new(input)),
            Encoding::Flate => read(&mut flate2::bufread::DeflateDecoder::new(input)),
            Encoding::Snappy => read(&mut snap::read::FrameDecoder::new(input)),
            Encoding::Zstd => {
                let context = self.zstd.get_or_insert_with(DCtx::create);
                context.reset(ResetDirective::SessionOnly).is_ok()
                    && context.set_parameter(DParameter::WindowLogMax(ZSTD_MAX_WINDOW_LOG)).is_ok()
                    && read(&mut zstd::stream::read::Decoder::with_context(input, context))
            }
            Encoding::Lz4 => self.read_lz4(input, max_bytes, out).is_some(),
        };
        if out.len() > max_bytes {
            return Err(Error::limit(format!("the decompressed data exceed the limit of {max_bytes} bytes")));
        }
        is_valid
            .then_some(())
            .ok_or_else(|| Error::corrupt(format!("the {encoding:?} data cannot be decompressed")))
    }

    /// Reads a frame of independent blocks. The library's reader would clear 4 MiB for each frame, however small it is. The frame's
    /// checksums are skipped, because the chunk has its own.
    fn read_lz4(&mut self, input: &[u8], max_bytes: usize, out: &mut Vec<u8>) -> Option<()> {
        let mut input = input.strip_prefix(&LZ4_START)?;
        let [flags, _block_size] = take_array(&mut input)?;
        // Skip the header's checksum byte, and the eight bytes of the content size if the frame has them.
        input = input.get(if flags & LZ4_HAS_CONTENT_SIZE == 0 { 1 } else { 9 }..)?;
        if self.lz4_block.is_empty() {
            self.lz4_block = vec![0; LZ4_MAX_BLOCK_BYTES];
        }
        while out.len() <= max_bytes {
            let header = u32::from_le_bytes(take_array(&mut input)?);
            if header == 0 {
                break;
            }
            let mut block = input.split_off(..(header & !LZ4_UNCOMPRESSED) as usize)?;
            if header & LZ4_UNCOMPRESSED == 0 {
                let length = lz4_flex::block::decompress_into(block, &mut self.lz4_block).ok()?;
                block = &self.lz4_block[..length];
            }
            out.extend_from_slice(block);
            if flags & LZ4_HAS_BLOCK_CHECKSUMS != 0 {
                take_array::<4>(&mut input)?;
            }
        }
        Some(())
    }
}
