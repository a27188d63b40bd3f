//! Decides when a node stops accepting new rows because its disk is full or slow. Other ingesters accept the
//! rows meanwhile, so pushes neither fail nor wait.

use store::DiskUsage;

/// Free space below which no new rows are accepted. Flushing the WAL to blocks frees space again.
const FREE_BYTES_MIN: u64 = 64 << 20;
/// Free space at which a full disk accepts rows again.
const FREE_BYTES_ENOUGH: u64 = 2 * FREE_BYTES_MIN;
/// A check counts as slow if the average sync took at least this many seconds.
const SLOW_SYNC_S: f64 = 1.0;
/// Number of consecutive slow checks after which no new rows are accepted. Checks without syncs are ignored.
const SLOW_CHECKS: u32 = 10;
/// Number of checks after which a slow disk is tried again. While it gets no rows, it has no syncs that could be measured.
const REST_CHECKS: u32 = 60;

/// State of one disk over time. [`DiskWatch::check`] is called once a second.
#[derive(Debug, Default)]
pub struct DiskWatch {
    last: DiskUsage,
    slow_checks: u32,
    /// Checks until a slow disk is used again; 0 if it is in use.
    rest_checks: u32,
    is_full: bool,
}

impl DiskWatch {
    /// Returns the reason if the node should take no new rows now.
    pub fn check(&mut self, usage: DiskUsage) -> Option<&'static str> {
        let last = std::mem::replace(&mut self.last, usage);
        let needed = if self.is_full { FREE_BYTES_ENOUGH } else { FREE_BYTES_MIN };
        self.is_full = usage.free_bytes.is_some_and(|free_bytes| free_bytes < needed);
        let syncs = usage.syncs.saturating_sub(last.syncs);
        let seconds = usage.sync_seconds - last.sync_seconds;
        self.rest_checks = self.rest_checks.saturating_sub(1);
        match syncs {
            0 => {}
            _ if seconds < SLOW_SYNC_S * syncs as f64 => self.slow_checks = 0,
            _ => self.slow_checks += 1,
        }
        if self.slow_checks >= SLOW_CHECKS {
            (self.slow_checks, self.rest_checks) = (0, REST_CHECKS);
        }
        match self.is_full {
            true => Some("its disk is full"),
            false if self.rest_checks > 0 => Some("its disk is slow"),
            false => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_takes_no_rows_until_there_is_space_for_a_while() {
        let mut watch = DiskWatch::default();
        let mut check = |free_mib: u64| {
            watch.check(DiskUsage { free_bytes: Some(free_mib << 20), ..DiskUsage::default() })
        };
        assert_eq!(check(1000), None);
        assert_eq!(check(63), Some("its disk is full"));
        assert_eq!(check(100), Some("its disk is full"));
        assert_eq!(check(130), None);
        assert_eq!(check(100), None);
    }

    #[test]
    fn a_slow_disk_rests_for_a_minute() {
        let mut watch = DiskWatch::default();
        let mut usage = DiskUsage::default();
        let mut check = |seconds: f64| {
            usage.syncs += u64::from(seconds > 0.0);
            usage.sync_seconds += seconds;
            watch.check(usage)
        };
        for _ in 0..9 {
            assert_eq!(check(1.5), None);
        }
        assert_eq!(check(0.1), None, "one fast sync is enough");
        for _ in 0..9 {
            assert_eq!(check(1.5), None);
        }
        assert_eq!(check(1.5), Some("its disk is slow"));
        assert_eq!((0..100).filter(|_| check(0.0).is_some()).count(), 59);
    }
}
