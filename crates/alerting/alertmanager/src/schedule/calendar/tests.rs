use super::*;
use crate::interval::zone;
use model::time::{parse_rfc3339, rfc3339};

const OUTLOOK_ZONE: &str = "BEGIN:VTIMEZONE\nTZID:W. Europe Standard Time\n\
    BEGIN:STANDARD\nDTSTART:16010101T030000\nTZOFFSETFROM:+0200\nTZOFFSETTO:+0100\nRRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=10\nEND:STANDARD\n\
    BEGIN:DAYLIGHT\nDTSTART:16010101T020000\nTZOFFSETFROM:+0100\nTZOFFSETTO:+0200\nRRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=3\nEND:DAYLIGHT\n\
    END:VTIMEZONE\n";

/// Occurrences of `events` from March to May 2026, for a schedule in Berlin.
fn read(events: &[&str]) -> Result<Vec<String>> {
    let events: String = events.iter().map(|event| format!("BEGIN:VEVENT\n{event}\nEND:VEVENT\n")).collect();
    let text = format!("BEGIN:VCALENDAR\n{OUTLOOK_ZONE}{events}END:VCALENDAR\n").replace('\n', "\r\n");
    let range =
        TimeRange::new(parse_rfc3339("2026-03-01T00:00:00Z")?, parse_rfc3339("2026-05-01T00:00:00Z")?);
    let found = occurrences(text.as_bytes(), &zone("Europe/Berlin")?, range, 20)?;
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
        ("FREQ=MONTHLY", "03 03"),
        ("FREQ=MONTHLY;BYDAY=1TU,-1FR", "03 27 07 24"),
        ("FREQ=MONTHLY;BYMONTHDAY=3,31", "03 31 03"),
        ("FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=2,-1", "03 31 02 30"),
        ("FREQ=YEARLY;BYWEEKNO=10,12;BYDAY=TU", "03 17"),
        ("FREQ=HOURLY;INTERVAL=36;COUNT=3", "03 04 06"),
        ("FREQ=DAILY;INTERVAL=3;COUNT=3", "03 06 09"),
        ("FREQ=DAILY;BYDAY=SA,SU,TU;UNTIL=20260308", "03 07 08"),
        ("FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO", "03 08 17 22"),
        ("FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU", "03 15 17 29"),
    ] {
        let found =
            read(&[&format!("SUMMARY:a\nDTSTART:20260303T090000Z\nDURATION:PT1H\nRRULE:{rule}")]).unwrap();
        assert_eq!(found.iter().map(|one| &one[5..7]).collect::<Vec<_>>().join(" "), expected, "{rule}");
    }
}

#[test]
fn errors_name_the_event_and_the_value() {
    for (event, expected) in [
        (
            "SUMMARY:anna\nDTSTART:20260303T090000Z\nDURATION:PT1H\nRRULE:FREQ=SECONDLY",
            "event \"anna\": RRULE has FREQ=SECONDLY",
        ),
        ("SUMMARY:anna\nDTSTART;TZID=Nowhere:20260303T090000", "unknown time zone Nowhere"),
        ("SUMMARY:anna\nDTSTART:20260303T090000Z\nDURATION:PT1H\nRRULE:COUNT=2", "RRULE has no FREQ"),
        ("SUMMARY:anna\nDTSTART:tomorrow", "\"tomorrow\" is no time"),
        ("SUMMARY:anna\nDTSTART:20260303T090000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY", "more than 20 shifts"),
    ] {
        let error = read(&[event]).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    let cut_off = occurrences(b"BEGIN:VCALENDAR\nBEGIN:VEVENT\n", &TimeZone::UTC, TimeRange::ALL, 1);
    assert!(cut_off.unwrap_err().to_string().contains("END:VCALENDAR"));
}

#[test]
fn a_zone_of_outlook_equals_that_of_iana_in_each_half_hour() {
    let text = format!("BEGIN:VCALENDAR\n{OUTLOOK_ZONE}END:VCALENDAR");
    let first = jiff::civil::datetime(2026, 1, 1, 0, 0, 0, 0);
    let zones = Zones::new(
        &syntax::components(&text).unwrap(),
        &TimeZone::UTC,
        first + DAY * 400,
        &mut Budget::default(),
    );
    let [outlook, iana] =
        ["W. Europe Standard Time", "Europe/Berlin"].map(|name| zones.get(Some(name)).unwrap());
    for time in first.series(jiff::Span::new().minutes(30)).take(365 * 48) {
        assert_eq!((outlook.utc(time), outlook.local(time)), (iana.utc(time), iana.local(time)), "{time}");
    }
}

#[test]
fn the_newest_version_counts_and_a_change_can_hold_for_the_future() {
    let events = [
        "UID:1\nSEQUENCE:2\nSUMMARY:anna\nDTSTART:20260302T090000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY;COUNT=4\nEXDATE:20260303T090000Z",
        "UID:1\nSEQUENCE:1\nSUMMARY:outdated\nDTSTART:20260302T090000Z\nDURATION:PT1H",
        "UID:1\nSUMMARY:deleted\nRECURRENCE-ID:20260303T090000Z\nDTSTART:20260303T100000Z\nDURATION:PT1H",
        "UID:1\nSUMMARY:ben\nRECURRENCE-ID;RANGE=THISANDFUTURE:20260304T090000Z\nDTSTART:20260304T120000Z\nDURATION:PT2H",
        "UID:2\nSUMMARY:no length\nDTSTART:20260302T090000Z",
    ];
    let expected =
        ["anna 03-02T09:00 03-02T10:00", "ben 03-05T12:00 03-05T14:00", "ben 03-04T12:00 03-04T14:00"];
    assert_eq!(read(&events).unwrap(), expected);
}

#[test]
fn a_shortened_series_loses_the_changes_beyond_its_end() {
    let events = [
        "UID:1\nSEQUENCE:2\nSUMMARY:anna\nDTSTART:20260302T090000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY;COUNT=2",
        "UID:1\nSEQUENCE:1\nSUMMARY:ben\nRECURRENCE-ID:20260303T090000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY",
        "UID:1\nSEQUENCE:1\nSUMMARY:deleted\nRECURRENCE-ID:20260304T090000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY",
    ];
    assert_eq!(read(&events).unwrap(), ["anna 03-02T09:00 03-02T10:00", "ben 03-03T09:00 03-03T10:00"]);
}

#[test]
fn a_series_that_ends_before_it_begins_has_no_shift() {
    for (until, count) in [("085959", 0), ("090000", 1)] {
        let event =
            format!("DTSTART:20260302T090000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY;UNTIL=20260302T{until}Z");
        assert_eq!(read(&[event.as_str()]).unwrap().len(), count);
    }
}

#[test]
fn a_line_may_be_folded_within_a_character() {
    assert_eq!(syntax::unfold(b"j\xc3\r\n \xb6rg\r\n"), "jörg\n");
}

/// Calendars that Trefoil reads differently on purpose. `docs/internals/design/alerts.md#on-call` has the reasons.
const KNOWN_DIFFERENCES: [&str; 3] =
    ["friday13-NOT.ics", "google_aus_holidays.ics", "issue_75_range_parameter.ics"];

/// `tests/calendars/expand.py` writes the file that `TREFOIL_TEST_CALENDARS` names.
#[test]
#[ignore = "needs public calendars"]
fn public_calendars_give_the_shifts_of_recurring_ical_events() {
    type Shifts = BTreeSet<(i64, i64, String)>;
    let file = std::fs::read(std::env::var("TREFOIL_TEST_CALENDARS").unwrap()).unwrap();
    let cases: Vec<(String, String, i64, i64, Shifts)> = serde_json::from_slice(&file).unwrap();
    let mut equal = 0;
    let mut different = 0;
    for (path, location, start_ns, end_ns, expected) in &cases {
        let shift = |one: Occurrence| {
            (one.starts_ns, one.ends_ns, one.summary.replace(|c: char| !c.is_ascii_alphanumeric(), ""))
        };
        let found = occurrences(
            &std::fs::read(path).unwrap(),
            &zone(location).unwrap(),
            TimeRange::new(*start_ns, *end_ns),
            100_000,
        );
        match found.map(|found| found.into_iter().map(shift).collect::<Shifts>()) {
            Ok(found) if found == *expected => equal += 1,
            Ok(found) => {
                different += usize::from(!KNOWN_DIFFERENCES.iter().any(|name| path.ends_with(*name)));
                for one in found.symmetric_difference(expected).take(4) {
                    let side = if found.contains(one) { "extra" } else { "missing" };
                    println!("{path}: {side} {} {} {}", rfc3339(one.0), rfc3339(one.1), one.2);
                }
            }
            Err(error) => println!("{path}: rejected: {error}"),
        }
    }
    println!("{} calendars, {equal} equal, {different} different without a known reason", cases.len());
    assert!(cases.len() >= 50 && equal * 10 >= cases.len() * 9 && different == 0);
}
