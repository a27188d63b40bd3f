//! Decompression of request bodies, up to a limit.

mod snappy;

pub use snappy::snappy;

use crate::decode_budget;
use crate::error::WireError;
use flate2::{Decompress, FlushDecompress, Status};
use std::io::{self, Read};

/// Compression of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// A snappy block, or snappy's framed format. Collectors send both under the name `snappy`.
    Snappy,
    /// gzip, with one or several members.
    Gzip,
    /// `deflate` of HTTP: zlib according to the standard, raw deflate in Go's servers and their clients. Both are accepted.
    Deflate,
    /// zstd frames.
    Zstd,
    /// LZ4 frames.
    Lz4,
}

/// Failure to decompress a body.
#[derive(Debug)]
pub struct DecompressError {
    /// Output up to the error; `None` when the header is wrong already. Loki decodes JSON while it decompresses, so its
    /// error text depends on this part.
    pub partial_output: Option<Vec<u8>>,
    /// The error.
    pub error: WireError,
}

/// The header chunk of snappy's framed format. No valid raw block begins like this, because its first copy would point before the output.
const SNAPPY_FRAMES_START: &[u8] = b"\xff\x06\x00\x00sNaPpY";

/// Maximum window size of zstd as a power of two. The decoder allocates the whole window at once.
const ZSTD_WINDOW_LOG_MAX: u32 = 27;

/// Bytes by which the output buffer grows while the decompressed size is unknown.
const GROWTH_BYTES: usize = 64 << 10;

/// Decompresses `body`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] when the output exceeds `limit_bytes`, [`base::ErrorKind::Invalid`] for a
/// truncated or damaged body. The error texts match Loki's.
pub fn decompress(encoding: Encoding, body: &[u8], limit_bytes: u64) -> Result<Vec<u8>, DecompressError> {
    match encoding {
        Encoding::Snappy if body.starts_with(SNAPPY_FRAMES_START) => {
            let reader = snap::read::FrameDecoder::new(body);
            read(reader, limit_bytes, |error| format!("snappy: {error}"))
        }
        Encoding::Snappy => {
            let mut buffer = Vec::new();
            let size = snappy(body, limit_bytes, &mut buffer)?.len();
            buffer.truncate(size);
            // Release the slack that the decoder needed, which can far exceed the output of a small body.
            buffer.shrink_to_fit();
            Ok(buffer)
        }
        Encoding::Gzip => gzip(body, limit_bytes),
        Encoding::Deflate => deflate(body, limit_bytes),
        Encoding::Zstd => zstd(body, limit_bytes),
        Encoding::Lz4 => {
            let reader = lz4_flex::frame::FrameDecoder::new(body);
            read(reader, limit_bytes, |error| format!("lz4: {error}"))
        }
    }
}

/// The text that Loki sends for a body that is too large.
fn too_large(size_bytes: u64, limit_bytes: u64) -> WireError {
    WireError::too_large(format!(
        "request body too large: message decompressed size too large than max ({size_bytes} vs {limit_bytes})"
    ))
}

fn damaged(partial_output: impl Into<Option<Vec<u8>>>, text: impl Into<Vec<u8>>) -> DecompressError {
    DecompressError { partial_output: partial_output.into(), error: WireError::invalid(text) }
}

fn over_limit(size_bytes: u64, limit_bytes: u64) -> DecompressError {
    DecompressError { partial_output: None, error: too_large(size_bytes, limit_bytes) }
}

fn charge_output(bytes: usize) -> Result<(), DecompressError> {
    decode_budget::charge(bytes).map_err(|error| DecompressError { partial_output: None, error })
}

fn gzip(body: &[u8], limit_bytes: u64) -> Result<Vec<u8>, DecompressError> {
    // Go's error depends on whether the body is shorter than a header, so this is checked first.
    const HEADER_LEN: usize = 10;
    match body {
        [] => return Err(damaged(None, "EOF")),
        short if short.len() < HEADER_LEN => return Err(damaged(None, "unexpected EOF")),
        [0x1f, 0x8b, 8, ..] => {}
        _ => return Err(damaged(None, "gzip: invalid header")),
    }
    read(flate2::bufread::MultiGzDecoder::new(body), limit_bytes, |error| {
        let text = error.to_string();
        if error.kind() == io::ErrorKind::UnexpectedEof {
            "unexpected EOF".to_owned()
        } else if text.contains("checksum") {
            "gzip: invalid checksum".to_owned()
        } else if text.contains("header") {
            "gzip: invalid header".to_owned()
        } else {
            "flate: corrupt input".to_owned()
        }
    })
}

fn deflate(body: &[u8], limit_bytes: u64) -> Result<Vec<u8>, DecompressError> {
    // A zlib header has the method 8, and its two bytes are a multiple of 31. Raw streams rarely begin like this; if one
    // does, reading it as zlib fails.
    let is_zlib = matches!(body, [cmf, flags, ..]
        if cmf & 15 == 8 && u16::from_be_bytes([*cmf, *flags]).is_multiple_of(31));
    if is_zlib {
        match inflate(body, true, limit_bytes) {
            Err(failed) if failed.error.kind() == base::ErrorKind::Invalid => {}
            done => return done,
        }
    }
    inflate(body, false, limit_bytes)
}

/// Inflates a zlib or raw stream. The reader of flate2 is not used, because it accepts truncated streams.
fn inflate(body: &[u8], is_zlib: bool, limit_bytes: u64) -> Result<Vec<u8>, DecompressError> {
    let mut inflate = Decompress::new(is_zlib);
    let mut out = Vec::with_capacity(body.len().saturating_mul(2).min(GROWTH_BYTES));
    loop {
        if out.len() as u64 > limit_bytes {
            return Err(over_limit(out.len() as u64, limit_bytes));
        }
        if out.capacity() == out.len() {
            out.reserve(GROWTH_BYTES);
        }
        let in_before = inflate.total_in();
        let out_before = out.len();
        let rest = body.get(in_before as usize..).unwrap_or(&[]);
        let status = inflate.decompress_vec(rest, &mut out, FlushDecompress::None);
        charge_output(out.len() - out_before)?;
        match status {
            Ok(Status::StreamEnd) if out.len() as u64 <= limit_bytes => return Ok(out),
            Ok(_) if inflate.total_in() == in_before && out.len() == out_before => {
                return Err(damaged(out, "unexpected EOF"));
            }
            Ok(_) => {}
            Err(_) => {
                let text = format!("flate: corrupt input before offset {}", inflate.total_in());
                return Err(damaged(out, text));
            }
        }
    }
}

fn zstd(body: &[u8], limit_bytes: u64) -> Result<Vec<u8>, DecompressError> {
    let text = |error: io::Error| format!("zstd: {error}");
    let mut reader = match zstd::stream::read::Decoder::with_buffer(body) {
        Ok(reader) => reader,
        Err(error) => return Err(damaged(None, text(error))),
    };
    if let Err(error) = reader.window_log_max(ZSTD_WINDOW_LOG_MAX) {
        return Err(damaged(None, text(error)));
    }
    read(reader, limit_bytes, text)
}

/// Reads at most `limit_bytes`. `text` converts errors of `reader`.
fn read(
    reader: impl Read,
    limit_bytes: u64,
    text: impl Fn(io::Error) -> String,
) -> Result<Vec<u8>, DecompressError> {
    let mut out = Vec::new();
    let mut reader = reader.take(limit_bytes.saturating_add(1));
    loop {
        match reader.by_ref().take(GROWTH_BYTES as u64).read_to_end(&mut out) {
            Ok(_) if out.len() as u64 > limit_bytes => return Err(over_limit(out.len() as u64, limit_bytes)),
            Ok(size) if size < GROWTH_BYTES => return Ok(out),
            Ok(size) => charge_output(size)?,
            Err(error) => return Err(damaged(out, text(error))),
        }
    }
}

#[cfg(test)]
mod tests;
