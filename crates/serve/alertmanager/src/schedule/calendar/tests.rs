use super::*;
use model::time::{parse_rfc3339, rfc3339};

/// Occurrences of `events` from March to May 2026, for a schedule in Berlin.
fn read(events: &[&str]) -> Result<Vec<String>> {
    let events: String = events.iter().map(|event| format!("BEGIN:VEVENT\n{event}\nEND:VEVENT\n")).collect();
    let text = format!("BEGIN:VCALENDAR\n{events}END:VCALENDAR\n").replace('\n', "\r\n");
    let range =
        TimeRange::new(parse_rfc3339("2026-03-01T00:00:00Z")?, parse_rfc3339("2026-05-01T00:00:00Z")?);
    let found = occurrences(&text, &zone("Europe/Berlin")?, range, 20)?;
    let short = |ns: i64| rfc3339(ns)[5..16].to_owned();
    Ok(found
        .iter()
        .map(|one| format!("{} {} {}", one.summary, short(one.starts_ns), short(one.ends_ns)))
        .collect())
}

#[test]
fn times_have_their_own_zone_or_that_of_the_schedule() {
    let events = [
        "SUMMARY:an\n na\\, shop\nDTSTART:20260302T080000Z\nDTEND:20260303T080000Z\nBEGIN:VALARM\nDURATION:PT5M\nEND:VALARM",
        "SUMMARY:ben\nDTSTART;TZID=\"America/New_York\":20260303T090000\nDURATION:PT12H",
        "SUMMARY:carla\nDTSTART;VALUE=DATE:20260304",
        "SUMMARY:gone\nSTATUS:CANCELLED\nDTSTART:20260305T080000Z",
        "SUMMARY:over\nDTSTART:20250305T080000Z",
    ];
    let expected = [
        "anna, shop 03-02T08:00 03-03T08:00",
        "ben 03-03T14:00 03-04T02:00",
        "carla 03-03T23:00 03-04T23:00",
    ];
    assert_eq!(read(&events).unwrap(), expected);
}

#[test]
fn repeated_events_keep_their_time_of_the_day_and_have_exceptions() {
    let events = [
        "UID:1\nSUMMARY:anna\nDTSTART:20260209T090000\nDTEND:20260216T090000\nRRULE:FREQ=WEEKLY;INTERVAL=2\nEXDATE:20260309T090000",
        "UID:1\nSUMMARY:ben\nRECURRENCE-ID:20260406T090000\nDTSTART:20260406T090000\nDTEND:20260408T090000",
    ];
    let expected = [
        "anna 02-23T08:00 03-02T08:00",
        "anna 03-23T08:00 03-30T07:00",
        "anna 04-20T07:00 04-27T07:00",
        "ben 04-06T07:00 04-08T07:00",
    ];
    assert_eq!(read(&events).unwrap(), expected);
}

#[test]
fn rules_choose_days_as_the_standard_says() {
    // 3 March 2026 is a Tuesday.
    for (rule, expected) in [
        ("FREQ=DAILY;INTERVAL=3;COUNT=3", "03 06 09"),
        ("FREQ=DAILY;BYDAY=SA,SU,TU;UNTIL=20260308", "03 07 08"),
        ("FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO", "03 08 17 22"),
        ("FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU", "03 15 17 29"),
    ] {
        let found = read(&[&format!("SUMMARY:a\nDTSTART:20260303T090000Z\nRRULE:{rule}")]).unwrap();
        assert_eq!(found.iter().map(|one| &one[5..7]).collect::<Vec<_>>().join(" "), expected, "{rule}");
    }
}

#[test]
fn errors_name_the_event_and_the_value() {
    for (event, expected) in [
        (
            "SUMMARY:anna\nDTSTART:20260303T090000Z\nRRULE:FREQ=MONTHLY",
            "event \"anna\": RRULE has FREQ=MONTHLY",
        ),
        ("SUMMARY:anna\nDTSTART;TZID=Nowhere:20260303T090000", "unknown time zone Nowhere"),
        ("SUMMARY:anna\nDTSTART:20260303T090000Z\nRRULE:COUNT=2", "RRULE has no FREQ"),
        ("SUMMARY:anna\nDTSTART:tomorrow", "\"tomorrow\" is no time"),
        ("SUMMARY:anna\nDTSTART:20260303T090000Z\nRRULE:FREQ=DAILY", "more than 20 shifts"),
    ] {
        let error = read(&[event]).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    let cut_off = occurrences("BEGIN:VCALENDAR\nBEGIN:VEVENT\n", &TimeZone::UTC, TimeRange::ALL, 1);
    assert!(cut_off.unwrap_err().to_string().contains("END:VCALENDAR"));
}
