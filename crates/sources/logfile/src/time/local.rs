//! Converts the local time of a time zone to Unix time.

use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, TimeZone};
use logline::time::zone::Abbreviation;

/// Zones change their offset only at multiples of this time.
const OFFSET_STEP_NS: i64 = 15 * MINUTE_NS;
/// Lines may be this much older than the line before them, because several threads write them.
const DISORDER_NS: i64 = MINUTE_NS;

/// Converts the local times of one time zone.
#[derive(Clone, Debug)]
pub struct LocalClock {
    zone: TimeZone,
    /// The cached step of local time (see [`OFFSET_STEP_NS`]), and the zone's offsets during that step.
    known: Option<(i64, Offsets)>,
    /// Offsets of abbreviations that the zone itself uses; `None` for others.
    abbreviations: Vec<(&'static str, Option<i64>)>,
}

/// Offsets in nanoseconds east of UTC. The two differ only for a local time that occurs twice because the clocks went back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Offsets {
    first: i64,
    second: i64,
}

/// The moments that a local time can mean, in Unix nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moments {
    /// The earlier one.
    pub first_ns: i64,
    /// The later moment; equal to `first_ns` if the local time is unambiguous.
    pub second_ns: i64,
}

impl Moments {
    /// Whether the clocks passed this time twice.
    pub fn is_repeated(self) -> bool {
        self.first_ns != self.second_ns
    }

    /// Chooses the moment for a line that follows a line at `expected_ns` and was written before `latest_ns`. Lines of a file are
    /// in order, so the earlier moment is chosen unless it lies before the previous line.
    pub fn choose(self, expected_ns: Option<i64>, disorder_ns: i64, latest_ns: i64) -> i64 {
        let is_before = expected_ns.is_some_and(|expected_ns| {
            self.first_ns < expected_ns.saturating_sub(disorder_ns.max(DISORDER_NS))
        });
        let is_possible = self.second_ns <= latest_ns.saturating_add(DISORDER_NS);
        if is_before && is_possible { self.second_ns } else { self.first_ns }
    }
}

impl LocalClock {
    pub fn new(zone: TimeZone) -> Self {
        Self { zone, known: None, abbreviations: Vec::new() }
    }

    /// The moments at which the clocks showed `local_ns`.
    pub fn moments(&mut self, local_ns: i64) -> Moments {
        let Offsets { first, second } = self.offsets(local_ns);
        Moments { first_ns: local_ns.saturating_sub(first), second_ns: local_ns.saturating_sub(second) }
    }

    /// Nanoseconds east of UTC while the clocks show `local_ns`.
    pub fn offset_ns(&mut self, local_ns: i64) -> i64 {
        self.offsets(local_ns).first
    }

    fn offsets(&mut self, local_ns: i64) -> Offsets {
        let step = local_ns.div_euclid(OFFSET_STEP_NS);
        if let Some((known_step, offsets)) = self.known
            && known_step == step
        {
            return offsets;
        }
        let ns = |offset: jiff::tz::Offset| i64::from(offset.seconds()) * SECOND_NS;
        let found = Timestamp::from_nanosecond(i128::from(local_ns)).map(|local| {
            let local = TimeZone::UTC.to_datetime(local);
            match self.zone.to_ambiguous_timestamp(local).offset() {
                // Some programs keep using the old offset after the clocks go forward.
                AmbiguousOffset::Unambiguous { offset } | AmbiguousOffset::Gap { before: offset, .. } => {
                    Offsets { first: ns(offset), second: ns(offset) }
                }
                AmbiguousOffset::Fold { before, after } => Offsets { first: ns(before), second: ns(after) },
            }
        });
        let offsets = found.unwrap_or(Offsets { first: 0, second: 0 });
        self.known = Some((step, offsets));
        offsets
    }

    /// Nanoseconds east of UTC that `abbreviation` means in this zone, around the time `near_ns`. `None` if the zone does not use it.
    pub fn offset_of(&mut self, abbreviation: &Abbreviation, near_ns: i64) -> Option<i64> {
        let name = abbreviation.name;
        if let Some((_, offset_ns)) = self.abbreviations.iter().find(|(known, _)| *known == name) {
            return *offset_ns;
        }
        // A whole year is searched, because the abbreviation may stand for summer or winter time.
        let found = (0..12).find_map(|month| {
            let at_ns = near_ns.saturating_sub(month * 30 * DAY_NS);
            let info = self.zone.to_offset_info(Timestamp::from_nanosecond(i128::from(at_ns)).ok()?);
            (info.abbreviation() == name).then(|| i64::from(info.offset().seconds()) * SECOND_NS)
        });
        self.abbreviations.push((name, found));
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::HOUR_NS;

    fn ns(text: &str) -> i64 {
        text.parse::<Timestamp>().unwrap().as_nanosecond() as i64
    }

    #[test]
    fn a_repeated_hour_has_two_moments() {
        let mut berlin = LocalClock::new(TimeZone::get("Europe/Berlin").unwrap());
        let repeated = berlin.moments(ns("2025-10-26T02:30:00Z"));
        let first_ns = ns("2025-10-26T00:30:00Z");
        let second_ns = ns("2025-10-26T01:30:00Z");
        assert_eq!(repeated, Moments { first_ns, second_ns });
        assert!(!berlin.moments(ns("2025-10-26T03:00:00Z")).is_repeated());
        assert!(!berlin.moments(ns("2025-03-30T02:30:00Z")).is_repeated(), "a time that did not exist");
        let choose = |before_ns| repeated.choose(before_ns, 0, i64::MAX);
        assert_eq!(choose(None), first_ns);
        assert_eq!(choose(Some(first_ns + 10 * SECOND_NS)), first_ns, "lines of several threads");
        assert_eq!(choose(Some(first_ns + 10 * MINUTE_NS)), second_ns);
        assert_eq!(repeated.choose(Some(first_ns + HOUR_NS / 2), HOUR_NS, i64::MAX), first_ns);
        assert_eq!(repeated.choose(Some(first_ns + HOUR_NS / 2), 0, first_ns + HOUR_NS / 2), first_ns);
    }

    #[test]
    fn abbreviations_have_the_meaning_of_the_zone() {
        let known = |zone: &str, name: &str| {
            let (written, _) = logline::time::zone::parse(name.as_bytes()).unwrap();
            let logline::time::zone::WrittenZone::Abbreviation(abbreviation) = written else {
                panic!("{written:?}")
            };
            let mut clock = LocalClock::new(TimeZone::get(zone).unwrap());
            clock.offset_of(abbreviation, ns("2025-10-10T00:00:00Z")).map(|ns| ns / HOUR_NS)
        };
        assert_eq!(known("Asia/Shanghai", "CST"), Some(8));
        assert_eq!(known("America/Chicago", "CST"), Some(-6));
        assert_eq!(known("Europe/Berlin", "CST"), None);
    }
}
