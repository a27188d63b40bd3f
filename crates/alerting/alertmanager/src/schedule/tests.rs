use super::*;
use model::time::{parse_rfc3339, rfc3339};
use rand::{RngExt as _, SeedableRng as _};

fn schedule(text: &str) -> Result<Schedule> {
    Schedule::parse(&config::yaml::from_str(text).unwrap())
}

fn ns(time: &str) -> i64 {
    parse_rfc3339(time).unwrap()
}

/// Person, start and end of each shift.
fn texts(shifts: &[Shift]) -> Vec<(&str, String, String)> {
    let text = |shift: &Shift| (rfc3339(shift.starts_ns), rfc3339(shift.ends_ns));
    shifts.iter().map(|shift| (&*shift.person, text(shift).0, text(shift).1)).collect()
}

fn owned<const N: usize>(shifts: [(&'static str, &str, &str); N]) -> Vec<(&'static str, String, String)> {
    shifts.map(|(person, start, end)| (person, start.to_owned(), end.to_owned())).into()
}

#[test]
fn people_take_turns_at_the_same_time_of_the_day() {
    let weekly =
        schedule("{people: [anna, ben], starts: '2026-03-16 09:00', location: Europe/Berlin}").unwrap();
    // The clocks change on 29 March.
    let found = weekly.shifts(&[], ns("2026-03-20T00:00:00Z"), ns("2026-04-01T00:00:00Z"));
    let expected = owned([
        ("anna", "2026-03-16T08:00:00Z", "2026-03-23T08:00:00Z"),
        ("ben", "2026-03-23T08:00:00Z", "2026-03-30T07:00:00Z"),
        ("anna", "2026-03-30T07:00:00Z", "2026-04-06T07:00:00Z"),
    ]);
    assert_eq!(texts(&found), expected);
    for (time, person) in [
        ("2026-03-23T07:59:59Z", "anna"),
        ("2026-03-23T08:00:00Z", "ben"),
        ("2026-03-30T06:59:59Z", "ben"),
        ("2026-03-30T07:00:00Z", "anna"),
        // Before the first shift the order goes on backwards.
        ("2026-03-16T07:59:59Z", "ben"),
    ] {
        assert_eq!(weekly.people_at(&[], ns(time)), [person], "{time}");
    }
    let nights = schedule("{people: [day, night], starts: '2026-01-01 08:00', shift: 12h}").unwrap();
    assert_eq!(nights.people_at(&[], ns("2026-02-03T19:59:59Z")), ["day"]);
    assert_eq!(nights.people_at(&[], ns("2026-02-03T20:00:00Z")), ["night"]);
}

#[test]
fn others_can_stand_in() {
    let schedule = schedule("{people: [anna, ben], starts: '2026-03-01 00:00', shift: 1d}").unwrap();
    let entry = |id: &str, person: &str, start: &str, end: &str| Override {
        id: id.to_owned(),
        schedule: "s".to_owned(),
        person: person.to_owned(),
        starts_ns: ns(start),
        ends_ns: ns(end),
        level: None,
    };
    let overrides = [
        entry("1", "carla", "2026-03-01T12:00:00Z", "2026-03-02T06:00:00Z"),
        entry("2", "ben", "2026-03-01T18:00:00Z", "2026-03-01T20:00:00Z"),
    ];
    let found = schedule.shifts(&overrides, ns("2026-03-01T00:00:00Z"), ns("2026-03-03T00:00:00Z"));
    let expected = owned([
        ("anna", "2026-03-01T00:00:00Z", "2026-03-01T12:00:00Z"),
        ("carla", "2026-03-01T12:00:00Z", "2026-03-01T18:00:00Z"),
        ("ben", "2026-03-01T18:00:00Z", "2026-03-01T20:00:00Z"),
        ("carla", "2026-03-01T20:00:00Z", "2026-03-02T06:00:00Z"),
        ("ben", "2026-03-02T06:00:00Z", "2026-03-03T00:00:00Z"),
    ]);
    assert_eq!(texts(&found), expected);
    let person = |time: &str| schedule.people_at(&overrides, ns(time)).concat();
    assert_eq!(person("2026-03-01T12:00:00Z"), "carla");
    assert_eq!(person("2026-03-02T05:59:59Z"), "carla");
    assert_eq!(person("2026-03-02T06:00:00Z"), "ben");
}

#[test]
fn mistakes_are_named() {
    for (text, words) in [
        ("{starts: '2026-03-01 00:00'}", "needs people"),
        ("{people: [a], starts: monday}", "\"monday\""),
        ("{people: [a], starts: '2026-03-01 00:00', shift: 1s}", "at least a minute"),
        ("{people: [a], starts: '2026-03-01 00:00', location: Mars}", "unknown time zone"),
    ] {
        let error = schedule(text).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

/// Cuts each override out of all shifts before it.
fn naive_shifts(schedule: &Schedule, overrides: &[Override], start_ns: i64, end_ns: i64) -> Vec<Shift> {
    let mut shifts: Vec<Shift> = schedule.turns(start_ns, end_ns).take(SHIFTS_MAX).collect();
    for entry in overrides.iter().filter(|entry| entry.starts_ns < end_ns && entry.ends_ns > start_ns) {
        let without = |shift: Shift| {
            let before = Shift { ends_ns: shift.ends_ns.min(entry.starts_ns), ..shift.clone() };
            let after = Shift { starts_ns: shift.starts_ns.max(entry.ends_ns), ..shift };
            [before, after].into_iter().filter(|part| part.starts_ns < part.ends_ns)
        };
        shifts = shifts.into_iter().flat_map(without).collect();
        let Override { id, person, starts_ns, ends_ns, .. } = entry.clone();
        shifts.push(Shift { person: person.into(), starts_ns, ends_ns, override_id: id });
    }
    shifts.retain(|shift| shift.starts_ns < end_ns && shift.ends_ns > start_ns);
    shifts.sort_by_key(|shift| shift.starts_ns);
    shifts
}

#[test]
fn shifts_are_those_of_the_naive_algorithm() {
    let mut random = rand::rngs::StdRng::seed_from_u64(51);
    let schedule =
        schedule("{people: [a, b], starts: '2026-03-01 00:00', shift: 5h, location: Europe/Berlin}").unwrap();
    let hour = |hours: i64| ns("2026-03-27T00:00:00Z") + hours * 60 * MINUTE_NS;
    for _ in 0..300 {
        let overrides = (0..random.random_range(0..25)).map(|id| {
            let starts = random.random_range(0..100);
            let hours_max = random.random_range(1..40);
            let starts_ns = hour(starts);
            let ends_ns = hour(starts + random.random_range(1..=hours_max));
            Override {
                id: id.to_string(),
                schedule: "s".to_owned(),
                person: "c".to_owned(),
                starts_ns,
                ends_ns,
                level: None,
            }
        });
        let overrides: Vec<_> = overrides.collect();
        let start_ns = hour(random.random_range(0..50));
        let end_ns = hour(random.random_range(50..120));
        let expected = naive_shifts(&schedule, &overrides, start_ns, end_ns);
        assert_eq!(schedule.shifts(&overrides, start_ns, end_ns), expected, "{overrides:?}");
    }
    assert!(
        !schedule.has_too_many_turns(hour(0), hour(4900)) && schedule.has_too_many_turns(hour(0), hour(5100))
    );
}

#[test]
fn the_offset_of_the_beginning_counts() {
    for (keys, expected) in [
        ("starts: '2026-01-05T09:00:00+05:00'", "2026-07-06T04:00:00Z"),
        ("starts: '2026-01-05T09:00:00Z'", "2026-07-06T09:00:00Z"),
        ("starts: '2026-01-05T09:00:00+05:00', location: Europe/Berlin", "2026-07-06T03:00:00Z"),
    ] {
        let now_ns = ns("2026-07-07T00:00:00Z");
        let shifts = schedule(&format!("{{people: [a], {keys}}}")).unwrap().shifts(&[], now_ns, now_ns + 1);
        assert_eq!(rfc3339(shifts[0].starts_ns), expected, "{keys}");
    }
}
