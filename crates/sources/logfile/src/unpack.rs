//! Decompresses files that hold one text, such as rotated logs.

use crate::content::{self, Content};
use crate::read_error::read_error;
use base::Result;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek as _, SeekFrom};
use std::path::Path;

/// Memory for decompressing xz, in KiB. `xz -9` needs 64 MiB.
const XZ_MEMORY_KIB: u32 = 256 << 10;
/// Bytes at the start of a file that tell its compression.
const START_BYTES: u64 = 512;

/// The decompressed content of `input`, or `input` itself if `content` is no compression.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] when the decoder cannot start.
pub fn unpack<'r>(content: Content, name: &str, input: Box<dyn Read + 'r>) -> Result<Box<dyn Read + 'r>> {
    Ok(match content {
        Content::Gzip => Box::new(flate2::read::MultiGzDecoder::new(input)),
        Content::Zstd => Box::new(zstd::Decoder::new(input).map_err(|error| read_error(name, error))?),
        Content::Bzip2 => Box::new(bzip2::read::MultiBzDecoder::new(input)),
        Content::Xz => {
            Box::new(lzma_rust2::XzReader::new_mem_limit(BufReader::new(input), true, XZ_MEMORY_KIB))
        }
        Content::Lz4 => Box::new(lz4_flex::frame::FrameDecoder::new(input)),
        Content::Text | Content::Zip | Content::Tar | Content::Binary(_) | Content::Unreadable => input,
    })
}

/// Reads the text of the compressed `file`, which was at `path`, from its start. `None` if it is not compressed, or an archive
/// of several files.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a file that cannot be read.
pub fn open_compressed(path: &Path, mut file: File) -> Result<Option<Box<dyn Read>>> {
    let name = path.to_string_lossy();
    let read_error = |error| read_error(&name, error);
    let mut start = Vec::new();
    file.seek(SeekFrom::Start(0)).map_err(read_error)?;
    file.by_ref().take(START_BYTES).read_to_end(&mut start).map_err(read_error)?;
    let content = content::detect(&start);
    match content {
        Content::Text | Content::Tar | Content::Binary(_) | Content::Unreadable => return Ok(None),
        Content::Zip => return only_member(file).map_err(read_error),
        _ => {}
    }
    file.seek(SeekFrom::Start(0)).map_err(read_error)?;
    unpack(content, &name, Box::new(BufReader::new(file))).map(Some)
}

/// Reads the only member of a single-file zip archive, as loggers create them. The library's own reader cannot be returned, because it
/// borrows the archive.
fn only_member(file: File) -> io::Result<Option<Box<dyn Read>>> {
    let mut zip = zip::ZipArchive::new(BufReader::new(file))?;
    if zip.len() != 1 {
        return Ok(None);
    }
    let member = zip.by_index_raw(0)?;
    let start = member.data_start().filter(|_| !member.encrypted());
    let method = member.compression();
    let bytes = member.compressed_size();
    drop(member);
    let Some(start) = start else { return Ok(None) };
    let mut file = zip.into_inner();
    file.seek(SeekFrom::Start(start))?;
    Ok(match method {
        zip::CompressionMethod::Stored => Some(Box::new(file.take(bytes))),
        zip::CompressionMethod::Deflated => {
            Some(Box::new(flate2::bufread::DeflateDecoder::new(file.take(bytes))))
        }
        _ => None,
    })
}
