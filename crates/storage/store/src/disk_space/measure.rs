//! Measures the disks of a process, for its metrics and its warnings.

use super::reserve::margin_bytes;
use crate::block_disk::space_of;
use crate::engine::Engine;
use crate::forecast::Growth;
use base::disk::DiskSpace;
use base::metrics::Metric;
use std::sync::Arc;

/// A disk that holds only the write-ahead logs counts as full when its free space is below the margin divided
/// by this number, because large records no longer fit then.
const FULL_WAL_SHARE: u64 = 16;

/// A limit on the stored data is nearly reached when less than 1/N of it is left.
const NEAR_LIMIT_SHARE: u64 = 10;

static FREE_BYTES: Metric = Metric::gauge(
    "trefoil_disk_free_bytes",
    "Free space on a disk in bytes: that of the write-ahead logs, and that of the blocks if they are in a directory.",
    &["disk"],
);

static TOTAL_BYTES: Metric = Metric::gauge("trefoil_disk_size_bytes", "Size of a disk in bytes.", &["disk"]);

/// The use of a disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskKind {
    /// It has the blocks, and perhaps the write-ahead logs.
    #[default]
    Blocks,
    /// It has the write-ahead logs, but no blocks.
    Wal,
}

impl DiskKind {
    /// Value of the label `disk`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Blocks => "blocks",
            Self::Wal => "wal",
        }
    }
}

/// State of one disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Disk {
    /// Its use.
    pub kind: DiskKind,
    /// Its size and free space.
    pub space: DiskSpace,
    /// The free bytes, plus the size of the write-ahead logs if they share the disk with blocks, since a flush frees that space.
    pub usable_bytes: u64,
    /// Size of the blocks on the disk, or of the write-ahead logs if it has no blocks. Blocks count as 0
    /// until the whole catalogue is read.
    pub stored_bytes: u64,
    /// Free space that retention maintains on it; 0 for none.
    pub kept_free_bytes: u64,
    /// Whether pushes are rejected.
    pub is_full: bool,
    /// Estimated time until pushes are rejected; `None` if that is unknown, or more than a year.
    pub full_in_ns: Option<i64>,
    /// The default limit on the size of the stored data, or 0 if somebody has chosen the retention.
    pub default_limit_bytes: u64,
    /// Estimated time until that limit deletes data, and 0 if it is nearly reached; otherwise like `full_in_ns`.
    pub limit_in_ns: Option<i64>,
}

/// Measures the disks, and updates their metrics. `engines` has one engine for each signal. Does blocking
/// disk I/O.
pub fn measure(engines: &[&Arc<Engine>]) -> Vec<Disk> {
    let Some(first) = engines.first() else { return Vec::new() };
    let wal_space = space_of(&first.config.wal_directory());
    let block_space = first.block_disk.measure();
    for (kind, space) in [(DiskKind::Wal, wal_space), (DiskKind::Blocks, block_space)] {
        let Some(space) = space else { continue };
        first.registry.gauge(&FREE_BYTES, &[kind.name()]).set(space.free_bytes as f64);
        first.registry.gauge(&TOTAL_BYTES, &[kind.name()]).set(space.total_bytes as f64);
    }
    let wal_bytes: u64 = engines.iter().map(|engine| engine.wal.usage().bytes).sum();
    let of_blocks = block_space.map(|space| {
        let usable_bytes = space.free_bytes + if first.block_disk.has_wal { wal_bytes } else { 0 };
        let sizes = (first.size_limits)();
        let kept_free_bytes = sizes.free_bytes;
        let forecast = forecast_all(engines);
        let growth = forecast.as_ref().map(|(_, growth)| growth).filter(|_| kept_free_bytes == 0);
        let time_to_ns = |bytes| growth.and_then(|growth| growth.time_to_ns(bytes));
        let disk_room_bytes = usable_bytes.saturating_sub(margin_bytes(space));
        let used_bytes: u64 = engines.iter().map(|engine| engine.used_bytes()).sum();
        let limit_room_bytes = sizes.total_bytes.saturating_sub(used_bytes);
        let has_limit = sizes.total_bytes > 0;
        let is_limit_first = has_limit && limit_room_bytes < disk_room_bytes;
        let is_limit_near = limit_room_bytes < sizes.total_bytes / NEAR_LIMIT_SHARE;
        let limit_in_ns = if is_limit_near { Some(0) } else { time_to_ns(limit_room_bytes) };
        let has_default_limit = has_limit && sizes.is_total_default;
        Disk {
            kind: DiskKind::Blocks,
            space,
            usable_bytes,
            stored_bytes: forecast.as_ref().map_or(0, |(bytes, _)| *bytes),
            kept_free_bytes,
            is_full: first.is_disk_full(),
            full_in_ns: time_to_ns(disk_room_bytes).filter(|_| !is_limit_first),
            default_limit_bytes: if has_default_limit { sizes.total_bytes } else { 0 },
            limit_in_ns: limit_in_ns.filter(|_| has_default_limit),
        }
    });
    let of_wal = wal_space.filter(|_| !first.block_disk.has_wal).map(|space| Disk {
        kind: DiskKind::Wal,
        space,
        usable_bytes: space.free_bytes,
        stored_bytes: wal_bytes,
        is_full: space.free_bytes < margin_bytes(space) / FULL_WAL_SHARE,
        ..Disk::default()
    });
    of_blocks.into_iter().chain(of_wal).collect()
}

/// The sum of [`Engine::forecast`] over all signals.
fn forecast_all(engines: &[&Arc<Engine>]) -> Option<(u64, Growth)> {
    let mut all_bytes = 0;
    let mut all_growth = Growth::default();
    for engine in engines {
        let (bytes, growth) = engine.forecast()?;
        all_bytes += bytes;
        all_growth.add(&growth, 1.0);
    }
    Some((all_bytes, all_growth))
}
