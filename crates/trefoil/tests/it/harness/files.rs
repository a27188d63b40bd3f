//! The search for a text in files, which may have it compressed.

use memchr::memmem;
use std::io::Read as _;
use std::path::Path;

const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// The content of each zstd frame in `bytes`.
pub fn zstd_frames(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    memmem::find_iter(bytes, &ZSTD_MAGIC).map(|start| {
        let mut decoded = Vec::new();
        // The magic can occur by chance, and the start of a frame that was cut is still worth a search.
        let _ = zstd::Decoder::new(&bytes[start..]).unwrap().single_frame().read_to_end(&mut decoded);
        decoded
    })
}

/// Whether `file` has `text` as plain bytes, or in a compressed record if it is a segment of a log. A file that is gone has none.
/// Blocks are not decompressed, because those of the audit log keep the queries of delete requests.
pub fn file_holds(file: &Path, text: &str) -> bool {
    let bytes = std::fs::read(file).unwrap_or_default();
    let finder = memmem::Finder::new(text);
    let is_segment = file.extension().is_some_and(|extension| extension == "wal");
    finder.find(&bytes).is_some()
        || is_segment && zstd_frames(&bytes).any(|frame| finder.find(&frame).is_some())
}
