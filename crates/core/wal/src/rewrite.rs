//! Makes closed segments smaller by changing the payloads of their records.

use crate::directory::Directory;
use crate::replay::read_error;
use crate::segment::{Event, Header, HeaderError, RecordHeader, Scanner, payload_checksum};
use base::Result;
use bytes::Bytes;
use std::fs::File;
use std::io::{self, BufWriter, Read as _, Write as _};
use std::sync::Arc;

/// Replaces the payload of every record in `segment` by what `change` returns. Records keep their positions, so readers can
/// continue. A crash leaves either the old or the new segment.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the disk fails or the log is closed. The old segment stays then.
pub fn rewrite(
    directory: &Arc<Directory>,
    segment: u64,
    mut change: impl FnMut(Bytes) -> Bytes,
) -> Result<()> {
    let mut write = || -> io::Result<()> {
        let mut start = Vec::new();
        directory.open_segment(segment)?.take(crate::segment::HEADER_BYTES as u64).read_to_end(&mut start)?;
        let header = Header::decode(&start).map_err(|error| match error {
            HeaderError::Damaged => io::Error::other("the header is damaged"),
            HeaderError::Version(version) => io::Error::other(format!("unknown version {version}")),
        })?;
        let mut scanner = Scanner::new(directory.open_segment(segment)?, Some(segment))?;
        directory.replace(segment, |file: File| {
            let mut out = BufWriter::new(file);
            out.write_all(&header.encode())?;
            while let Some(event) = scanner.next()? {
                let Event::Record { sequence, payload } = event else { continue };
                let payload = change(payload);
                let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
                let payload_checksum = payload_checksum(&payload);
                let record = RecordHeader { mark: header.mark, sequence, payload_checksum, length };
                out.write_all(&record.encode())?;
                out.write_all(&payload)?;
            }
            out.into_inner().map_err(io::IntoInnerError::into_error)
        })
    };
    directory.while_locked(|_| write()).map_err(|error| read_error(directory, segment, error))
}
