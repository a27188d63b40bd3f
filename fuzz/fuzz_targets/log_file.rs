//! Files of any content: each can be read to its end, entries are bounded, and no line is dated ahead of the clock.
#![no_main]

use logfile::lines::LINE_BYTES_MAX;
use logfile::time::LiveTimes;
use logfile::{Entry, EntryReader, TimeSettings};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let zone = jiff::tz::TimeZone::UTC;
    let latest_ns = 1_766_214_393_000_000_000;
    let mut live = LiveTimes::new(zone.clone(), latest_ns);
    let lines = bytes.split(|byte| *byte == b'\n');
    live.learn(lines.clone(), latest_ns);
    for line in lines {
        for (ts_ns, _) in [live.of_live_line(line, latest_ns), live.of_old_line(line, latest_ns)] {
            assert!(!logfile::time::is_ahead_of_clock(ts_ns, latest_ns));
        }
    }
    let settings = TimeSettings { zone, order: None, first_year: None, latest_ns };
    let _ = logfile::open_stream("fuzz", None, bytes, &mut |text| {
        let mut entries = EntryReader::new(text, &settings, false, || None)?;
        let mut entry = Entry::default();
        while entries.next(&mut entry)? {
            // A legacy character may take three bytes in UTF-8.
            assert!(entry.text.len() <= 3 * LINE_BYTES_MAX);
        }
        Ok(())
    });
});
