//! Decides whether a disk needs a warning, and composes the warning's text.

use api::cluster::DiskWarning;
use base::unit::{ByteSize, DAY_NS, HOUR_NS};
use store::{Disk, DiskKind};

/// The warning starts this long before the disk is estimated to be full.
const NOTICE_NS: i64 = 7 * DAY_NS;
/// Space is low if less than 1/N of the disk is usable.
const LOW_SHARE: u64 = 10;
/// Lower bound of the threshold for low space on a disk that is mostly used by other programs. A tenth of
/// such a disk can last for years, so the threshold is the larger of this size and a tenth of the server's
/// own stored and usable bytes. It never exceeds a tenth of the disk.
const LOW_BYTES: u64 = 2 << 30;
/// An active warning raises the time and space thresholds by 1/N, so that flushes and compactions do not make
/// it flap.
const HYSTERESIS_SHARE: u8 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The disk will be full soon or has little space, or the default limit deletes data soon.
    Warning,
    /// Pushes are rejected.
    Critical,
}

/// Returns the severity for `disk`, or `None` if it needs no warning. `was_warned` says whether it had a
/// warning at the last measurement.
pub fn severity(disk: &Disk, was_warned: bool) -> Option<Severity> {
    let mut notice_ns = NOTICE_NS;
    let mut low_bytes = low_bytes(disk);
    if was_warned {
        notice_ns += notice_ns / i64::from(HYSTERESIS_SHARE);
        low_bytes += low_bytes / u64::from(HYSTERESIS_SHARE);
    }
    let is_near =
        [disk.full_in_ns, disk.limit_in_ns].into_iter().flatten().any(|left_ns| left_ns <= notice_ns);
    if disk.is_full {
        Some(Severity::Critical)
    } else {
        (is_near || disk.usable_bytes < low_bytes).then_some(Severity::Warning)
    }
}

/// Returns the usable space below which `disk` needs a warning, regardless of the estimated time until it is
/// full.
fn low_bytes(disk: &Disk) -> u64 {
    let own_bytes = disk.stored_bytes.saturating_add(disk.usable_bytes);
    let low_bytes = (disk.space.total_bytes / LOW_SHARE).min(LOW_BYTES.max(own_bytes / LOW_SHARE));
    match disk.kept_free_bytes {
        0 => low_bytes,
        // The operator has chosen how much space retention keeps free. Less than half of that means that retention finds nothing
        // more to remove.
        kept_bytes => low_bytes.min(kept_bytes / 2),
    }
}

/// Composes the warning for `disk`. The text contains no paths, because any member of the operator's tenant
/// can read it.
pub fn warning(disk: &Disk) -> DiskWarning {
    let lacks_space = disk.is_full || disk.full_in_ns.is_some() || disk.usable_bytes < low_bytes(disk);
    if let Some(left_ns) = disk.limit_in_ns.filter(|_| !lacks_space) {
        return limit_warning(ByteSize(disk.default_limit_bytes), left_ns);
    }
    let (name, fix) = match (disk.kind, disk.kept_free_bytes) {
        (DiskKind::Blocks, 0) => (
            "The disk of the stored data",
            "Enlarge the disk, or keep less: set a shorter retention or a lower retention.total. Both apply without \
             a restart.",
        ),
        (DiskKind::Blocks, _) => (
            "The disk of the stored data",
            "Enlarge the disk, or remove other files from it. compactor.retention_free_space never deletes pinned data or data from \
             the last 24 hours.",
        ),
        (DiskKind::Wal, _) => (
            "The disk of the write-ahead log",
            "Enlarge the disk, or remove other files from it. If blocks cannot be stored, fix that first, because the log grows \
             meanwhile.",
        ),
    };
    let state = match disk.full_in_ns {
        _ if disk.is_full => "is full, so pushes are rejected".to_owned(),
        Some(left_ns) => format!("will be full in {}", time_text(left_ns)),
        None => "has little space left".to_owned(),
    };
    let free = bytes_text(disk.space.free_bytes);
    let total = bytes_text(disk.space.total_bytes);
    DiskWarning { problem: format!("{name} {state}: {free} of {total} are free."), fix: fix.to_owned() }
}

fn limit_warning(limit: ByteSize, left_ns: i64) -> DiskWarning {
    let state = match left_ns {
        0 => format!("is at or near its default limit of {limit}"),
        _ => format!("will reach its default limit of {limit} in {}", time_text(left_ns)),
    };
    DiskWarning {
        problem: format!("The stored data {state}, beyond which the oldest days are deleted."),
        // The status shows the fix without the problem.
        fix: "The default limit on the data's size applies, whatever the disk has free. Store that limit or another retention on the \
              page Server → Retention, or with `trefoil retention set`. That ends the warning."
            .to_owned(),
    }
}

fn time_text(duration_ns: i64) -> String {
    match (duration_ns + HOUR_NS / 2) / HOUR_NS {
        ..=1 => "an hour or less".to_owned(),
        hours @ ..48 => format!("about {hours} hours"),
        _ => format!("about {} days", (duration_ns + DAY_NS / 2) / DAY_NS),
    }
}

/// A size in the decimal units of the UI.
fn bytes_text(bytes: u64) -> String {
    let (unit_bytes, unit) = match bytes {
        1_000_000_000_000.. => (1e12, "TB"),
        1_000_000_000.. => (1e9, "GB"),
        _ => (1e6, "MB"),
    };
    format!("{:.1} {unit}", bytes as f64 / unit_bytes)
}

#[cfg(test)]
mod tests;
