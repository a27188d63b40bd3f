//! Segments of the log: pages of 32 KiB with fragments of records.

use crate::metric_files::file::unreadable;
use base::Result;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use wire::decompress::{Encoding, decompress};
use wire::prometheus::chunk::checksum;

const PAGE_BYTES: usize = 32 << 10;

/// The size of a fragment header, which has the type, length and checksum.
const HEADER_BYTES: usize = 7;

/// Compression flags in the type byte of a fragment.
const SNAPPY: u8 = 1 << 3;
const ZSTD: u8 = 1 << 4;

/// Largest record, before and after decompression.
const RECORD_BYTES_MAX: u64 = 1 << 30;

/// Passes each record of the file at `path` to `visit`. A damaged record ends the file, as in Prometheus.
///
/// # Errors
/// A file that cannot be read, and the errors of `visit`.
pub fn read(path: &Path, visit: &mut dyn FnMut(&[u8]) -> Result<()>) -> Result<()> {
    let mut file = File::open(path).map_err(|error| unreadable(path, error))?;
    let mut page = Vec::with_capacity(PAGE_BYTES);
    let mut record = Vec::new();
    loop {
        page.clear();
        let length = (&mut file).take(PAGE_BYTES as u64).read_to_end(&mut page);
        if length.map_err(|error| unreadable(path, error))? == 0 {
            return Ok(());
        }
        let mut rest = &page[..];
        while let Some((header, data)) = rest.split_first_chunk::<HEADER_BYTES>() {
            let flags = header[0];
            let kind = header[0] & 7;
            // The rest of the page is empty.
            if kind == 0 {
                break;
            }
            let length = usize::from(u16::from_be_bytes([header[1], header[2]]));
            let sum = u32::from_be_bytes([header[3], header[4], header[5], header[6]]);
            let Some((fragment, behind)) = data.split_at_checked(length) else { return Ok(()) };
            if checksum(fragment) != sum {
                return Ok(());
            }
            rest = behind;
            // Type 1 is a whole record, 2 is a record's first fragment, 3 a middle fragment and 4 its last fragment.
            if kind <= 2 {
                record.clear();
            }
            if record.len() > RECORD_BYTES_MAX as usize {
                return Ok(());
            }
            record.extend_from_slice(fragment);
            if kind == 1 || kind == 4 {
                let encoding = match flags & (SNAPPY | ZSTD) {
                    SNAPPY => Some(Encoding::Snappy),
                    ZSTD => Some(Encoding::Zstd),
                    _ => None,
                };
                match encoding.map(|encoding| decompress(encoding, &record, RECORD_BYTES_MAX)) {
                    None => visit(&record)?,
                    Some(Ok(content)) => visit(&content)?,
                    Some(Err(_)) => return Ok(()),
                }
            }
        }
    }
}
