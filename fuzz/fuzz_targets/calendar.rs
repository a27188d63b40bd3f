//! Calendars with shifts of on-call schedules.
#![no_main]

use alertmanager::schedule::calendar::occurrences;
use jiff::tz::TimeZone;
use model::TimeRange;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let range = TimeRange::new(1_770_000_000_000_000_000, 1_800_000_000_000_000_000);
    let as_event = format!("BEGIN:VCALENDAR\nBEGIN:VEVENT\n{text}\nEND:VEVENT\nEND:VCALENDAR\n");
    for text in [text, &as_event] {
        for one in occurrences(text.as_bytes(), &TimeZone::UTC, range, 1000).unwrap_or_default() {
            assert!(one.starts_ns < one.ends_ns);
        }
    }
});
