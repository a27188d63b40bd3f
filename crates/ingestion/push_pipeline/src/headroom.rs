//! Looks at the memory that the process really holds. Budgets do not count everything, and a burst can fill several at once.

use std::sync::LazyLock;

/// Memory that each byte of a push takes during ingestion: as sent, decompressed, in a batch and in a head.
const BYTES_PER_PUSHED_BYTE: u64 = 4;

/// Memory that the process may reach with its pushes: seven eighths of that of its container or host.
static BYTES_MAX: LazyLock<u64> = LazyLock::new(|| base::memory::available_bytes() / 8 * 7);

/// Whether pushes of `pushed_bytes` fit beside what the process holds now. True where the system does not tell.
pub fn fits(pushed_bytes: u64) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    fits_beside(&status, pushed_bytes, *BYTES_MAX)
}

fn fits_beside(status: &str, pushed_bytes: u64, bytes_max: u64) -> bool {
    // Pages of files do not count: the system takes them back before it kills the process.
    let held = status.lines().find_map(|line| {
        line.strip_prefix("RssAnon:")?.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()
    });
    held.is_none_or(|held_kib| (held_kib << 10) + pushed_bytes * BYTES_PER_PUSHED_BYTE <= bytes_max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pushes_fit_into_what_the_process_leaves() {
        let status = "VmRSS:\t     900 kB\nRssAnon:\t     600 kB\nRssFile:\t     300 kB\n";
        assert!(fits_beside(status, 100 << 10, 1000 << 10));
        assert!(!fits_beside(status, 101 << 10, 1000 << 10));
        assert!(fits_beside("", 101 << 10, 1));
    }
}
