//! Tracks the free space on the disk that holds the blocks, if the bucket is a directory.

use base::disk::DiskSpace;
use base::unit::MS_NS;
use model::PerSignal;
use parking_lot::Mutex;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

/// Pushes reuse a measurement for this long if it showed at least `REUSED_FREE_BYTES_MIN` free bytes. No
/// writer can fill that much space in that time.
const REUSED_FOR_NS: i64 = 100 * MS_NS;
const REUSED_FREE_BYTES_MIN: u64 = 2 << 30;

/// The space on the disk of `directory`. Some network file systems report a size of 0, which does not mean that they are full.
pub fn space_of(directory: &Path) -> Option<DiskSpace> {
    DiskSpace::of(directory).filter(|space| space.total_bytes > 0)
}

/// The disk of a bucket that is a directory. The stores of a process share it.
#[derive(Debug)]
pub struct BlockDisk {
    /// Directory of the bucket. `None` for an object store.
    directory: Option<PathBuf>,
    /// Whether the write-ahead logs are on this disk, too.
    pub has_wal: bool,
    /// The last measurement, less the blocks that were put since.
    space: Mutex<Option<DiskSpace>>,
    /// Monotonic time until which an ample measurement is reused.
    reused_until_ns: AtomicI64,
    /// Monotonic time of the last push that was rejected for the reserve, and the bytes that it needed.
    pub last_rejection: Mutex<Option<(i64, u64)>>,
    /// Monotonic time at which the disk was last full or had little more than the reserve free.
    pub last_shortage_ns: Mutex<Option<i64>>,
    /// The [`crate::SizeLimits::revision`] and the monotonic time of the last check of `retention.total`.
    pub last_total_check: Mutex<Option<(u64, i64)>>,
    /// Uncompressed size of each write-ahead log: the last estimate plus the batches appended since. The
    /// value is huge before the first estimate.
    pub wal_bytes: PerSignal<AtomicU64>,
}

impl BlockDisk {
    /// The disk of `directory`. Does blocking disk I/O.
    pub fn new(directory: Option<&Path>, wal_directory: &Path) -> Self {
        // The directory of the logs may not exist yet.
        let device = |path: &Path| {
            let path = std::path::absolute(path).ok()?;
            path.ancestors().find_map(|path| path.metadata().ok()).map(|metadata| metadata.dev())
        };
        Self {
            directory: directory.map(Path::to_owned),
            has_wal: directory.and_then(device).is_some_and(|own| device(wal_directory) == Some(own)),
            space: Mutex::new(directory.and_then(space_of)),
            reused_until_ns: AtomicI64::new(i64::MIN),
            last_rejection: Mutex::default(),
            last_shortage_ns: Mutex::default(),
            last_total_check: Mutex::default(),
            wal_bytes: PerSignal::new(|_| AtomicU64::new(1 << 56)),
        }
    }

    /// Asks the system for the space. Does blocking disk I/O.
    pub fn measure(&self) -> Option<DiskSpace> {
        if let Some(directory) = &self.directory {
            self.set_space(space_of(directory));
        }
        *self.space.lock()
    }

    pub fn set_space(&self, space: Option<DiskSpace>) {
        *self.space.lock() = space;
    }

    /// Returns the space on the disk of the blocks. It is measured here only if the write-ahead logs are on the same disk.
    /// Otherwise the last measurement is returned, because pushes must not wait for another disk, such as a network file system
    /// that hangs. `now_ns` is the monotonic time.
    pub fn space(&self, now_ns: i64) -> Option<DiskSpace> {
        let known = *self.space.lock();
        let is_ample = known.is_some_and(|space| space.free_bytes >= REUSED_FREE_BYTES_MIN);
        if !self.has_wal || (is_ample && now_ns < self.reused_until_ns.load(Ordering::Relaxed)) {
            return known;
        }
        self.reused_until_ns.store(now_ns.saturating_add(REUSED_FOR_NS), Ordering::Relaxed);
        self.measure()
    }

    /// Subtracts a new object of `bytes` from the free space, until the next measurement replaces the
    /// estimate.
    pub fn note_put(&self, bytes: u64) {
        if let Some(space) = &mut *self.space.lock() {
            space.free_bytes = space.free_bytes.saturating_sub(bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_ample_measurement_is_reused_and_only_for_a_moment() {
        let directory = tempfile::tempdir().unwrap();
        let disk = BlockDisk::new(Some(directory.path()), directory.path());
        let is_reused = |free_bytes, now_ns| {
            let made_up = Some(DiskSpace { free_bytes, total_bytes: u64::MAX });
            disk.set_space(made_up);
            disk.space(now_ns) == made_up
        };
        assert!(!is_reused(1 << 40, 0));
        assert!(is_reused(1 << 40, 99 * MS_NS));
        assert!(!is_reused(1 << 40, 100 * MS_NS));
        assert!(!is_reused(1 << 30, 101 * MS_NS));
    }
}
