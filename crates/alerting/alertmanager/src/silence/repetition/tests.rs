use super::*;
use model::time::{parse_rfc3339, rfc3339};

fn repetition(weekdays: &[&str], start_time: &str, end_time: &str, location: &str) -> Result<Repetition> {
    let text = |text: &str| text.to_owned();
    RepetitionConfig {
        weekdays: weekdays.iter().copied().map(text).collect(),
        start_time: text(start_time),
        end_time: text(end_time),
        location: text(location),
    }
    .try_into()
}

#[test]
fn the_present_time_is_found_or_the_next_one() {
    let sunday_night = repetition(&["sunday"], "22:00", "06:00", "Europe/Berlin").unwrap();
    let office = repetition(&["monday:friday"], "09:00", "17:30", "").unwrap();
    let midnight = repetition(&[], "00:00", "24:00", "").unwrap();
    let early = repetition(&[], "02:30", "03:30", "Europe/Berlin").unwrap();
    for (repetition, now, start, end) in [
        // 1 March 2026 is a Sunday.
        (&sunday_night, "2026-03-01T20:59:59Z", "2026-03-01T21:00:00Z", "2026-03-02T05:00:00Z"),
        (&sunday_night, "2026-03-02T04:59:59Z", "2026-03-01T21:00:00Z", "2026-03-02T05:00:00Z"),
        (&sunday_night, "2026-03-02T05:00:00Z", "2026-03-08T21:00:00Z", "2026-03-09T05:00:00Z"),
        // The clocks change in the night before.
        (&sunday_night, "2026-03-29T12:00:00Z", "2026-03-29T20:00:00Z", "2026-03-30T04:00:00Z"),
        // The clocks jump from 02:00 to 03:00.
        (&early, "2026-03-29T01:10:00Z", "2026-03-29T01:00:00Z", "2026-03-29T01:30:00Z"),
        (&office, "2026-03-06T17:30:00Z", "2026-03-09T09:00:00Z", "2026-03-09T17:30:00Z"),
        (&office, "2026-03-06T17:29:59Z", "2026-03-06T09:00:00Z", "2026-03-06T17:30:00Z"),
        (&midnight, "2026-03-06T00:00:00Z", "2026-03-06T00:00:00Z", "2026-03-07T00:00:00Z"),
    ] {
        let (found_start, found_end) = repetition.next(parse_rfc3339(now).unwrap()).unwrap();
        assert_eq!((rfc3339(found_start).as_str(), rfc3339(found_end).as_str()), (start, end), "{now}");
    }
}

#[test]
fn mistakes_are_named() {
    for (repetition, words) in [
        (repetition(&["someday"], "22:00", "06:00", ""), "someday"),
        (repetition(&[], "25:00", "06:00", ""), "25:00"),
        (repetition(&[], "71582789:00", "06:00", ""), "71582789:00"),
        (repetition(&[], "24:00", "06:00", ""), "must be a time between"),
        (repetition(&[], "22:00", "six", ""), "six"),
        (repetition(&[], "22:00", "06:00", "Europe/Paradise"), "unknown time zone"),
    ] {
        let error = repetition.unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}
