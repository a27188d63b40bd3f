//! The version of the segments that may have compressed batches (`docs/internals/format/wal.md`).

use model::Batch;
use wal::Wal;

/// Version of a log with compressed batches, see [`wal::Options::version`].
const COMPRESSED_WAL_VERSION: u32 = 3;

/// If the encoded `batch` is compressed, raises the version of `wal` so that older releases refuse to open
/// it. They would otherwise skip the record as damaged.
pub fn require_version_of(batch: &[u8], wal: &Wal) {
    if Batch::is_compressed(batch) {
        wal.raise_version(COMPRESSED_WAL_VERSION);
    }
}
