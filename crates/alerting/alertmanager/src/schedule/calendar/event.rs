//! The times of one event (RFC 5545, 3.6.1).
//!
//! `Event::starts` expands an event in the local time of its `DTSTART`. It takes the start itself and the
//! occurrences of each `RRULE`, adds those of `RDATE`, and removes those of `EXRULE`. The caller applies
//! `EXDATE` and the changed occurrences. `Length::period` converts an occurrence to UTC.

use super::recurrence::{Budget, Recurrence};
use super::syntax::{Component, Property, local_time};
use super::zones::{Zone, Zones};
use base::{Error, Result};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

pub const DAY: SignedDuration = SignedDuration::from_hours(24);

/// A date, or a time in a zone.
#[derive(Clone)]
pub struct Moment {
    pub local: DateTime,
    pub zone: Zone,
    pub is_date: bool,
    /// Whether the file names no zone for it.
    is_floating: bool,
}

impl Moment {
    pub fn parse(text: &str, property: &Property<'_>, zones: &Zones) -> Result<Self> {
        let name = property.parameter("TZID");
        let is_utc = text.ends_with('Z');
        let zone = if is_utc { Zone::Iana(TimeZone::UTC) } else { zones.get(name)? };
        Ok(Self {
            local: local_time(text)?,
            zone,
            is_date: !text.contains('T'),
            is_floating: name.is_none() && !is_utc,
        })
    }

    pub fn utc(&self) -> DateTime {
        self.zone.utc(self.local)
    }

    /// The same moment as a local time in the zone of `other`.
    pub fn on_clock_of(&self, other: &Self) -> DateTime {
        // Keep the local time if both zones agree on it, because a conversion would move a time that a change
        // of the clocks skips.
        let is_same = self.is_floating || other.zone.utc(self.local) == self.utc();
        if is_same { self.local } else { other.zone.local(self.utc()) }
    }
}

/// Length of an occurrence, as the sum of two parts.
#[derive(Clone, Copy, Default)]
pub struct Length {
    /// Time on the clock: a shift ends at the same time of the day also after a change of the clocks.
    nominal: SignedDuration,
    exact: SignedDuration,
}

impl Length {
    /// Parses a duration such as `P1DT12H`.
    fn parse(text: &str) -> Result<Self> {
        let invalid = |_| Error::invalid(format!("{text:?} is no duration such as P1DT12H"));
        let span: Span = text.parse().map_err(invalid)?;
        let nominal = DAY * (7 * span.get_weeks() + span.get_days());
        let exact = SignedDuration::try_from(span.weeks(0).days(0)).map_err(invalid)?;
        Ok(Self { nominal, exact })
    }

    fn between(start: &Moment, end: &Moment) -> Self {
        let local = end.on_clock_of(start);
        // An end in UTC can lie in the second occurrence of a repeated hour, which a local time cannot
        // express.
        let exact = if end.is_floating {
            SignedDuration::ZERO
        } else {
            end.utc().duration_since(start.zone.utc(local))
        };
        Self { nominal: local.duration_since(start.local), exact }
    }

    pub fn total(self) -> SignedDuration {
        self.nominal + self.exact
    }

    /// Beginning and end in UTC of an occurrence that begins at `local`.
    pub fn period(self, local: DateTime, zone: &Zone) -> (DateTime, DateTime) {
        (zone.utc(local), zone.utc(local.saturating_add(self.nominal)).saturating_add(self.exact))
    }
}

/// A `VEVENT`: a single event, a series, or a change of a series.
pub struct Event<'a> {
    pub component: &'a Component<'a>,
    pub summary: Arc<str>,
    pub start: Moment,
    pub length: Length,
    pub is_cancelled: bool,
    /// The occurrence that it replaces in the series with the same UID.
    pub replaces: Option<Moment>,
    /// Whether it changes the later occurrences, too.
    pub changes_future: bool,
    pub exceptions: Vec<Moment>,
    /// `SEQUENCE` and `LAST-MODIFIED`. Of several versions of an event, the highest one counts.
    pub version: (i64, &'a str),
}

impl<'a> Event<'a> {
    pub fn parse(component: &'a Component<'a>, zones: &Zones) -> Result<Self> {
        let moments = |name: &'static str| -> Result<Vec<Moment>> {
            let all = component.all(name);
            all.flat_map(|one| one.items().map(move |text| Moment::parse(text, one, zones))).collect()
        };
        let is_cancelled = component.value("STATUS").eq_ignore_ascii_case("CANCELLED");
        let replaces = moments("RECURRENCE-ID")?.pop();
        let start = match moments("DTSTART")?.pop().or_else(|| replaces.clone()) {
            Some(start) => start,
            None if is_cancelled => {
                Moment { local: DateTime::ZERO, zone: zones.get(None)?, is_date: true, is_floating: true }
            }
            None => return Err(Error::invalid("it has no DTSTART")),
        };
        let length = match (moments("DTEND")?.pop(), component.value("DURATION")) {
            (Some(end), _) => Length::between(&start, &end),
            (None, "") if start.is_date => Length { nominal: DAY, ..Length::default() },
            (None, "") => Length::default(),
            (None, text) => Length::parse(text)?,
        };
        let range = component.all("RECURRENCE-ID").find_map(|property| property.parameter("RANGE"));
        Ok(Self {
            component,
            summary: component.text("SUMMARY").into(),
            start,
            length,
            is_cancelled,
            replaces,
            changes_future: range.is_some_and(|range| range.eq_ignore_ascii_case("THISANDFUTURE")),
            exceptions: moments("EXDATE")?,
            version: (component.value("SEQUENCE").parse().unwrap_or(0), component.value("LAST-MODIFIED")),
        })
    }

    /// Maps the local start times of the occurrences to their lengths. The result includes all starts within
    /// `window`. `EXDATE` and changed occurrences are not applied yet.
    pub fn starts(
        &self,
        window: &RangeInclusive<DateTime>,
        zones: &Zones,
        budget: &mut Budget,
    ) -> Result<BTreeMap<DateTime, Length>> {
        let Self { start, length, component, .. } = self;
        let parse = |text: &str| Recurrence::parse(text, start.local, &|utc| start.zone.local(utc));
        let mut times = |rule: Recurrence| -> Result<Vec<DateTime>> {
            let times = rule.times(window, budget)?;
            // Occurrences stay in memory, so each costs more of the budget than examining one day.
            budget.spend(16 * times.len())?;
            Ok(times)
        };
        let mut starts = BTreeMap::new();
        if component.value("RRULE").is_empty() {
            starts.insert(start.local, *length);
        }
        for property in component.all("RRULE") {
            let rule = parse(property.value)?;
            if !rule.ends_before_first() {
                starts.insert(start.local, *length);
            }
            starts.extend(times(rule)?.into_iter().map(|time| (time, *length)));
        }
        for property in component.all("RDATE") {
            for text in property.items() {
                let (text, end) = text.split_once('/').unwrap_or((text, ""));
                let added = Moment::parse(text, property, zones)?;
                let length = match end {
                    "" => *length,
                    end if end.contains('P') => Length::parse(end)?,
                    end => Length::between(&added, &Moment::parse(end, property, zones)?),
                };
                starts.insert(self.occurrence_at(&added), length);
            }
        }
        for rule in component.all("EXRULE") {
            for time in times(parse(rule.value)?)? {
                starts.remove(&time);
            }
        }
        Ok(starts)
    }

    /// The local start time of the occurrence that `moment` refers to. Calendar programs mix dates and times
    /// here, so in that case the date of `moment` is combined with the event's time of day.
    pub fn occurrence_at(&self, moment: &Moment) -> DateTime {
        let local = moment.on_clock_of(&self.start);
        if moment.is_date || (self.start.is_date && local != local.start_of_day()) {
            moment.local.date().to_datetime(self.start.local.time())
        } else {
            local
        }
    }
}
