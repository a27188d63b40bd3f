//! The decisions of stages about the lines of a source, for its status.

use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

/// Time format of lines that get the time at which the agent reads them.
pub const READING_TIME: &str = "time of reading";
/// Time format of lines that keep the time of their container runtime.
pub static RUNTIME_TIME: LazyLock<Arc<str>> = LazyLock::new(|| Arc::from("time of the runtime"));
/// A log may mix entries with and without a time. Its time format stays until this many in a row have none.
const UNTIMED_RUN_MAX: u32 = 100;

/// Records what stages did with the lines of one source. Each line carries a reference to it, because a held line may be dropped or
/// timestamped while another source is being processed.
#[derive(Debug, Default)]
pub struct SourceDecisions {
    /// Lines that were dropped.
    pub left_out: LineCount,
    /// Lines that were appended to the entry before them.
    pub joined: LineCount,
    /// Lines whose end was cut off.
    pub truncated: LineCount,
    times: Mutex<Times>,
}

/// A number of lines.
#[derive(Debug, Default)]
pub struct LineCount(AtomicU64);

impl LineCount {
    pub fn add(&self, lines: u64) {
        self.0.fetch_add(lines, Ordering::Relaxed);
    }

    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

#[derive(Debug, Default)]
struct Times {
    format: Option<Arc<str>>,
    /// Entries without a time that may still follow before `format` changes.
    untimed_left: u32,
}

impl SourceDecisions {
    /// Records the `format` of an entry's timestamp. If `is_timed` is false, the entry has none, and `format` describes the time that it
    /// gets instead.
    pub fn note_time(&self, format: &Arc<str>, is_timed: bool) {
        let mut times = self.times.lock();
        times.untimed_left = if is_timed { UNTIMED_RUN_MAX } else { times.untimed_left.saturating_sub(1) };
        if (is_timed || times.untimed_left == 0) && times.format.as_ref() != Some(format) {
            times.format = Some(format.clone());
        }
    }

    /// Where the times of the last entries come from; `None` if no stage has looked for one.
    pub fn time_format(&self) -> Option<String> {
        self.times.lock().format.as_deref().map(str::to_owned)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_format_outlasts_some_entries_without_a_time() {
        let decisions = SourceDecisions::default();
        let reading = Arc::from(READING_TIME);
        decisions.note_time(&reading, false);
        assert_eq!(decisions.time_format().unwrap(), READING_TIME);
        decisions.note_time(&RUNTIME_TIME, true);
        for _ in 0..UNTIMED_RUN_MAX {
            assert_eq!(decisions.time_format().unwrap(), **RUNTIME_TIME);
            decisions.note_time(&reading, false);
        }
        assert_eq!(decisions.time_format().unwrap(), READING_TIME);
    }
}
