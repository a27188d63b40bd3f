//! Codecs of sections. Each thread reuses its zstd contexts and buffers, because creating them costs more than compressing a
//! small section.

use base::{Error, Result};
use pco::data_types::Number;
use pco::{ChunkConfig, DeltaSpec, ModeSpec};
use std::cell::RefCell;
use zstd::zstd_safe::zstd_sys::ZSTD_EndDirective;
use zstd::zstd_safe::{CCtx, CParameter, InBuffer, OutBuffer, SafeResult, get_error_name};

/// Largest decoded section. Pages aim at 2 MiB, so only a single huge row comes near the limit, and admission rejects such
/// rows long before.
pub const DECODED_BYTES_MAX: usize = 256 << 20;

/// Largest buffer that a thread keeps for reuse.
const REUSED_BUFFER_BYTES: usize = 16 << 20;

/// Spare capacity after decompressed bytes, for readers that append zeros.
const SPARE_BYTES: usize = 64;

/// Levels 1 and 3 compress log text equally well, and level 1 is faster.
const ZSTD_LEVEL: i32 = 1;

/// Level of a [`DenseCompressor`]. Level 13 would double the time of a dense page, for 2 to 4 % of its size.
const DENSE_LEVEL: i32 = 6;
/// A [`DenseCompressor`] uses its own frame only if that is at most this percentage of the normal frame's size, because frames with more
/// matches take longer to decode.
const DENSE_WORTH_PERCENT: usize = 98;

/// Shortest match that zstd looks for in numbers. Shorter ones are coincidences and not worth a reference.
const NUMBERS_MATCH_BYTES: u32 = 7;
/// Minimum size in bytes of a part of a number section that gets its own Huffman table.
const PART_BYTES_MIN: usize = 512;
/// Minimum size in bytes of a part of a text section that gets its own Huffman table. Tables for text are larger than for numbers.
const WORDS_PART_BYTES_MIN: usize = 4096;

/// On timestamps, level 3 of pco is within a percent of the default level and more than twice as fast.
const PCO_LEVEL: usize = 3;

/// Encoding of a section's stored bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Codec {
    /// The raw bytes.
    None = 0,
    /// One zstd frame that states its content size.
    Zstd = 1,
    /// Columns in the format of the `pco` crate. Their number and type depend on the section.
    Pco = 2,
    /// No stored bytes: log lines are restored from other sections.
    Columns = 3,
    /// No stored bytes: samples are restored from other sections.
    Samples = 4,
    /// No stored bytes: spans are restored from other sections.
    Spans = 5,
    /// Differences between the times of neighbouring rows.
    Rises = 6,
}

impl Codec {
    /// The codec with this stored byte.
    pub fn from_byte(byte: u8) -> Option<Self> {
        Some(match byte {
            0 => Self::None,
            1 => Self::Zstd,
            2 => Self::Pco,
            3 => Self::Columns,
            4 => Self::Samples,
            5 => Self::Spans,
            6 => Self::Rises,
            _ => return None,
        })
    }
}

#[derive(Default)]
struct Contexts {
    compressor: Option<zstd::bulk::Compressor<'static>>,
    numbers: Option<CCtx<'static>>,
    words: Option<CCtx<'static>>,
    decompressor: Option<zstd::bulk::Decompressor<'static>>,
    compressed: Vec<u8>,
}

thread_local! {
    static CONTEXTS: RefCell<Contexts> = RefCell::default();
    static SCRATCH: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Appends `raw` to `out`, compressed if that is smaller, and returns the codec.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if zstd fails.
pub fn compress(raw: &[u8], out: &mut Vec<u8>) -> Result<Codec> {
    let failed = |e: std::io::Error| Error::bug("zstd cannot compress").with_source(e);
    CONTEXTS.with_borrow_mut(|contexts| {
        let compressor = match &mut contexts.compressor {
            Some(compressor) => compressor,
            none => none.insert(zstd::bulk::Compressor::new(ZSTD_LEVEL).map_err(failed)?),
        };
        contexts.compressed.clear();
        contexts.compressed.reserve(zstd::compress_bound(raw.len()));
        compressor.compress_to_buffer(raw, &mut contexts.compressed).map_err(failed)?;
        Ok(contexts.append_smaller(raw, out))
    })
}

/// Like [`compress`], for byte planes of numbers. Each part gets a Huffman table of its own, because the frequencies of bytes
/// differ from plane to plane. Parts end at `ends`, ascending; all are in one frame.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if zstd fails.
pub fn compress_parts(raw: &[u8], ends: impl Iterator<Item = usize>, out: &mut Vec<u8>) -> Result<Codec> {
    CONTEXTS.with_borrow_mut(|contexts| {
        let context = match &mut contexts.numbers {
            Some(context) => context,
            none => none.insert(new_context(ZSTD_LEVEL, Some(NUMBERS_MATCH_BYTES))?),
        };
        write_frame(context, raw, &long_parts(raw, ends, PART_BYTES_MIN), &mut contexts.compressed)?;
        Ok(contexts.append_smaller(raw, out))
    })
}

/// Like [`compress_parts`], for column values stored as text. Hexadecimal ids take 20 % more space if they share a Huffman table with other
/// text.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if zstd fails.
pub fn compress_words(raw: &[u8], ends: impl Iterator<Item = usize>, out: &mut Vec<u8>) -> Result<Codec> {
    let ends = long_parts(raw, ends, WORDS_PART_BYTES_MIN);
    if ends.is_empty() {
        return compress(raw, out);
    }
    CONTEXTS.with_borrow_mut(|contexts| {
        let context = match &mut contexts.words {
            Some(context) => context,
            none => none.insert(new_context(ZSTD_LEVEL, None)?),
        };
        write_frame(context, raw, &ends, &mut contexts.compressed)?;
        Ok(contexts.append_smaller(raw, out))
    })
}

/// Compresses with more effort than [`compress`]. Its context takes several megabytes, so no thread keeps one.
#[derive(Default)]
pub struct DenseCompressor {
    context: Option<CCtx<'static>>,
    frame: Vec<u8>,
}

impl std::fmt::Debug for DenseCompressor {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("DenseCompressor").finish_non_exhaustive()
    }
}

impl DenseCompressor {
    /// Like [`compress_parts`]. `usual` appends `raw` with the normal compression, and its output is kept unless the dense frame is clearly
    /// smaller.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] if zstd fails.
    pub fn compress(
        &mut self,
        raw: &[u8],
        ends: impl Iterator<Item = usize>,
        out: &mut Vec<u8>,
        usual: impl FnOnce(&mut Vec<u8>) -> Result<Codec>,
    ) -> Result<Codec> {
        let start = out.len();
        let codec = usual(out)?;
        if codec == Codec::Zstd {
            let context = match &mut self.context {
                Some(context) => context,
                none => none.insert(new_context(DENSE_LEVEL, None)?),
            };
            write_frame(context, raw, &long_parts(raw, ends, PART_BYTES_MIN), &mut self.frame)?;
            if self.frame.len() * 100 <= (out.len() - start) * DENSE_WORTH_PERCENT {
                out.truncate(start);
                out.extend_from_slice(&self.frame);
            }
        }
        Ok(codec)
    }
}

fn zstd_error(code: usize) -> Error {
    Error::bug(format!("zstd cannot compress: {}", get_error_name(code)))
}

fn new_context(level: i32, match_bytes: Option<u32>) -> Result<CCtx<'static>> {
    let mut context = CCtx::create();
    context.set_parameter(CParameter::CompressionLevel(level)).map_err(zstd_error)?;
    if let Some(bytes) = match_bytes {
        context.set_parameter(CParameter::MinMatch(bytes)).map_err(zstd_error)?;
    }
    Ok(context)
}

/// Returns a subset of `ends` that divides `raw` into parts of at least `bytes_min` bytes. A shorter part is
/// joined with its neighbour.
fn long_parts(raw: &[u8], ends: impl Iterator<Item = usize>, bytes_min: usize) -> Vec<usize> {
    let mut start = 0;
    let is_long = |end: &usize| {
        let is_long = *end >= start + bytes_min && end + bytes_min <= raw.len();
        if is_long {
            start = *end;
        }
        is_long
    };
    ends.filter(is_long).collect()
}

/// Replaces `frame` by the result of [`put_frame`].
fn write_frame(context: &mut CCtx<'_>, raw: &[u8], ends: &[usize], frame: &mut Vec<u8>) -> Result<()> {
    frame.clear();
    // Each block has a header of three bytes.
    frame.reserve(zstd::compress_bound(raw.len()) + 3 * (ends.len() + 1));
    put_frame(context, raw, ends, frame).map(drop).map_err(zstd_error)
}

/// Compresses `raw` into one frame, with a block for each part.
fn put_frame(context: &mut CCtx<'_>, raw: &[u8], ends: &[usize], out: &mut Vec<u8>) -> SafeResult {
    context.reset(zstd::zstd_safe::ResetDirective::SessionOnly)?;
    context.set_pledged_src_size(Some(raw.len() as u64))?;
    let mut out = OutBuffer::around(out);
    let mut start = 0;
    for end in ends.iter().copied().filter(|end| *end < raw.len()) {
        let mut part = InBuffer::around(raw.get(start..end).unwrap_or(&[]));
        while context.compress_stream2(&mut out, &mut part, ZSTD_EndDirective::ZSTD_e_flush)? > 0 {}
        start = end;
    }
    let mut part = InBuffer::around(raw.get(start..).unwrap_or(&[]));
    while context.compress_stream2(&mut out, &mut part, ZSTD_EndDirective::ZSTD_e_end)? > 0 {}
    Ok(out.pos())
}

impl Contexts {
    /// Appends `raw` or its compressed form, whichever is smaller.
    fn append_smaller(&mut self, raw: &[u8], out: &mut Vec<u8>) -> Codec {
        let is_smaller = self.compressed.len() < raw.len();
        out.extend_from_slice(if is_smaller { &self.compressed } else { raw });
        if self.compressed.capacity() > REUSED_BUFFER_BYTES {
            self.compressed = Vec::new();
        }
        if is_smaller { Codec::Zstd } else { Codec::None }
    }
}

/// Decodes `stored` into `out`, which is cleared first.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] if the result does not have `raw_len` bytes, or if that is more than [`DECODED_BYTES_MAX`].
pub fn decompress(codec: Codec, stored: &[u8], raw_len: usize, out: &mut Vec<u8>) -> Result<()> {
    out.clear();
    if raw_len > DECODED_BYTES_MAX {
        return Err(Error::corrupt(format!("section of {raw_len} bytes, limit {DECODED_BYTES_MAX}")));
    }
    match codec {
        Codec::None if stored.len() == raw_len => out.extend_from_slice(stored),
        Codec::Zstd => decompress_frame(stored, raw_len, out)?,
        Codec::None | Codec::Pco | Codec::Columns | Codec::Samples | Codec::Spans | Codec::Rises => {
            return Err(Error::corrupt(format!("{} bytes {codec:?} for {raw_len} raw", stored.len())));
        }
    }
    Ok(())
}

fn decompress_frame(stored: &[u8], raw_len: usize, out: &mut Vec<u8>) -> Result<()> {
    // Checked before memory is allocated for the content.
    let stated = zstd::zstd_safe::get_frame_content_size(stored).ok().flatten();
    if stated != Some(raw_len as u64) {
        return Err(Error::corrupt(format!("zstd frame of {stated:?} bytes instead of {raw_len}")));
    }
    let failed = |e: std::io::Error| Error::corrupt("zstd frame").with_source(e);
    out.reserve_exact(raw_len + SPARE_BYTES);
    let written = CONTEXTS.with_borrow_mut(|contexts| {
        let decompressor = match &mut contexts.decompressor {
            Some(decompressor) => decompressor,
            none => none.insert(zstd::bulk::Decompressor::new().map_err(failed)?),
        };
        decompressor.decompress_to_buffer(stored, out).map_err(failed)
    })?;
    if written != raw_len {
        return Err(Error::corrupt(format!("zstd frame gave {written} bytes instead of {raw_len}")));
    }
    Ok(())
}

/// Takes this thread's scratch buffer, which is not cleared. Give it back with [`return_scratch`].
pub fn take_scratch() -> Vec<u8> {
    SCRATCH.take()
}

/// Returns `buffer`, so that the next [`take_scratch`] of this thread reuses it.
pub fn return_scratch(buffer: Vec<u8>) {
    if buffer.capacity() <= REUSED_BUFFER_BYTES {
        SCRATCH.set(buffer);
    }
}

/// Appends a pco column of `values` to `out`.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if pco fails.
pub fn compress_numbers<T: Number>(values: &[T], out: &mut Vec<u8>) -> Result<()> {
    put_numbers(values, ModeSpec::Auto, out)
}

/// Like [`compress_numbers`], for values that are all multiples of `unit`.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if pco fails.
pub fn compress_multiples(values: &[u64], unit: u64, out: &mut Vec<u8>) -> Result<()> {
    put_numbers(values, if unit > 1 { ModeSpec::TryIntMult(unit) } else { ModeSpec::Classic }, out)
}

/// Compresses with a known `mode`, which saves pco the time to detect one.
fn put_numbers<T: Number>(values: &[T], mode: ModeSpec, out: &mut Vec<u8>) -> Result<()> {
    let config = ChunkConfig::default().with_compression_level(PCO_LEVEL);
    let config = config.with_delta_spec(DeltaSpec::NoOp).with_mode_spec(mode);
    pco::standalone::simple_compress_into(values, &config, out)
        .map(|_| ())
        .map_err(|e| Error::bug("pco cannot compress").with_source(e))
}

/// Decodes a pco column into `out`.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] if `stored` is not a pco column of `out.len()` values.
pub fn decompress_numbers<T: Number>(stored: &[u8], out: &mut [T]) -> Result<()> {
    let progress = pco::standalone::simple_decompress_into(stored, out)
        .map_err(|e| Error::corrupt("pco column").with_source(e))?;
    if !progress.finished || progress.n_processed != out.len() {
        return Err(Error::corrupt(format!("pco column of other than {} values", out.len())));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
