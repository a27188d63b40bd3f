//! On-call schedules: people take turns, and a receiver with a schedule passes its notifications on to the
//! person on call.
//!
//! Turn number `n` begins `n` shift lengths after `starts` in local time, and belongs to `people[n mod
//! people.len()]`. `Schedule::shifts` goes through the overrides from last to first, and then through the
//! regular turns. Each gets only the time that is still free, which `Periods` tracks. For example, an
//! override from 12:00 to 14:00 splits a turn from 09:00 to 17:00 into two shifts.

pub mod calendar;
pub(crate) mod title;

use crate::interval::zone;
use base::unit::{DAY_NS, MINUTE_NS, Period};
use base::{Error, Result};
use jiff::civil::DateTime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of usual turns in a list of shifts.
const SHIFTS_MAX: usize = 1000;

/// Schedule as written in the configuration of a receiver.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ScheduleConfig {
    /// Names of the receivers that take turns, in this order.
    pub people: Vec<String>,
    /// Beginning of the first shift, such as `2026-01-05 09:00`.
    pub starts: String,
    /// Length of a shift; a week without it.
    pub shift: Option<Period>,
    /// Time zone, such as `Europe/Berlin`; empty for UTC.
    pub location: String,
}

/// Step of an escalation as written in the configuration of a receiver.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EscalationStep {
    /// Time after the first notification at which this step runs, unless somebody has acknowledged.
    pub after: Period,
    /// Name of the receiver that is notified then.
    pub receiver: String,
}

/// Schedule whose shifts can be calculated.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// Names of the receivers that take turns, at least one.
    pub people: Vec<String>,
    /// A reference-counted copy of `people`, so that shifts can share the names.
    shared_people: Vec<Arc<str>>,
    starts: DateTime,
    /// Length of a shift on the clock: it begins at the same time of the day also after a change of the clocks.
    shift_minutes: i64,
    pub(crate) zone: TimeZone,
}

/// Time in which somebody is on call. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Shift {
    /// Name of the receiver that gets the notifications.
    pub person: Arc<str>,
    pub starts_ns: i64,
    pub ends_ns: i64,
    /// Id of the override that puts this person on call; empty for a regular shift.
    #[serde(rename = "cover")]
    pub override_id: String,
}

/// An override: a person who takes the shift of the person on call, for a holiday or a swap. Times are Unix
/// nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Override {
    pub id: String,
    /// Name of the receiver with the schedule.
    pub schedule: String,
    pub person: String,
    pub starts_ns: i64,
    pub ends_ns: i64,
    /// Level of a shift from a calendar. People whose shifts have the same level are on call together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<u16>,
}

impl ScheduleConfig {
    /// The zone of the schedule, and the beginning on its clock. Without a location, the zone is the one that `starts` names.
    fn beginning(&self) -> Result<(TimeZone, DateTime)> {
        let text = self.starts.trim();
        let invalid = |_: jiff::Error| {
            Error::invalid(format!("starts is {text:?}, but must be a time such as 2026-01-05 09:00"))
        };
        let pieces = Pieces::parse(text).map_err(invalid)?;
        let written = pieces.date().to_datetime(pieces.time().unwrap_or_default());
        // An unknown name in brackets must not keep a stored configuration from loading.
        let own_zone =
            pieces.to_time_zone().ok().flatten().or(pieces.to_numeric_offset().map(TimeZone::fixed));
        let location = zone(&self.location)?;
        match own_zone {
            None => Ok((location, written)),
            Some(own) if self.location.is_empty() => Ok((own, written)),
            Some(own) => {
                let starts = location.to_datetime(own.to_timestamp(written).map_err(invalid)?);
                Ok((location, starts))
            }
        }
    }
}

impl Schedule {
    /// Parses a schedule.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the value that cannot be used.
    pub fn parse(config: &ScheduleConfig) -> Result<Self> {
        if config.people.is_empty() {
            return Err(Error::invalid("a schedule needs people, a list with names of receivers"));
        }
        let (zone, starts) = config.beginning()?;
        let shift_minutes = config.shift.map_or(7 * DAY_NS, Period::ns) / MINUTE_NS;
        if shift_minutes < 1 {
            return Err(Error::invalid("shift must be at least a minute"));
        }
        let shared_people = config.people.iter().map(|name| name.as_str().into()).collect();
        Ok(Self { people: config.people.clone(), shared_people, starts, shift_minutes, zone })
    }

    /// The shifts that overlap the time from `start_ns` to `end_ns`, with overrides applied. Where
    /// `overrides` overlap, the last one wins. Consecutive overrides with the same `level` do not displace
    /// each other: their people are on call together.
    pub fn shifts<'a>(
        &self,
        overrides: impl IntoIterator<Item = &'a Override>,
        start_ns: i64,
        end_ns: i64,
    ) -> Vec<Shift> {
        let mut shifts = Vec::new();
        let mut taken = Periods::default();
        // The last override wins, so each override gets only the time that later overrides do not cover.
        let overrides: Vec<_> = overrides
            .into_iter()
            .filter(|entry| entry.starts_ns < end_ns && entry.ends_ns > start_ns)
            .collect();
        for peers in overrides.chunk_by(|one, next| one.level.is_some() && one.level == next.level).rev() {
            for entry in peers {
                let Override { starts_ns, ends_ns, .. } = **entry;
                let person = entry.person.as_str().into();
                let override_id = entry.id.clone();
                taken.add_free_parts(&Shift { person, starts_ns, ends_ns, override_id }, &mut shifts);
            }
            peers.iter().for_each(|entry| taken.insert(entry.starts_ns, entry.ends_ns));
        }
        for turn in self.turns(start_ns, end_ns).take(SHIFTS_MAX) {
            taken.add_free_parts(&turn, &mut shifts);
        }
        shifts.retain(|shift| shift.starts_ns < end_ns && shift.ends_ns > start_ns);
        shifts.sort_by_key(|shift| shift.starts_ns);
        shifts
    }

    /// Whether the time has more turns than [`Schedule::shifts`] lists.
    pub fn has_too_many_turns(&self, start_ns: i64, end_ns: i64) -> bool {
        let first_left_out = self.turn(self.turn_at(start_ns).saturating_add(SHIFTS_MAX as i64));
        first_left_out.is_some_and(|shift| shift.starts_ns < end_ns)
    }

    /// Names of the receivers that are on call at `now_ns`.
    pub fn people_at<'a>(
        &self,
        overrides: impl IntoIterator<Item = &'a Override>,
        now_ns: i64,
    ) -> Vec<String> {
        let shifts = self.shifts(overrides, now_ns, now_ns.saturating_add(1));
        shifts.iter().map(|shift| shift.person.to_string()).collect()
    }

    /// The usual turns from shortly before `start_ns` until `end_ns`.
    fn turns(&self, start_ns: i64, end_ns: i64) -> impl Iterator<Item = Shift> {
        let turns = (self.turn_at(start_ns)..).map_while(|turn| self.turn(turn));
        turns.take_while(move |shift| shift.starts_ns < end_ns)
    }

    /// Number of the turn that contains `now_ns`, or of one shortly before.
    fn turn_at(&self, now_ns: i64) -> i64 {
        let now = Timestamp::from_nanosecond(now_ns.into())
            .unwrap_or_default()
            .to_zoned_datetime(self.zone.clone());
        let minutes = now.datetime().duration_since(self.starts).as_mins();
        // Go back by the turns in one hour and one more, because an hour can occur twice when the clocks
        // change.
        minutes.div_euclid(self.shift_minutes) - 60 / self.shift_minutes - 1
    }

    fn turn(&self, turn: i64) -> Option<Shift> {
        let time_ns = |turn: i64| {
            let time =
                self.starts.checked_add(Span::new().try_minutes(turn.checked_mul(self.shift_minutes)?).ok()?);
            let time = time.ok()?.to_zoned_datetime(self.zone.clone()).ok()?;
            i64::try_from(time.timestamp().as_nanosecond()).ok()
        };
        let person = turn.rem_euclid(i64::try_from(self.people.len()).ok()?);
        Some(Shift {
            person: self.shared_people.get(usize::try_from(person).ok()?)?.clone(),
            starts_ns: time_ns(turn)?,
            ends_ns: time_ns(turn.checked_add(1)?)?,
            override_id: String::new(),
        })
    }
}

/// A set of periods that do not overlap, as a map from the start of each period to its end.
#[derive(Default)]
struct Periods(BTreeMap<i64, i64>);

impl Periods {
    /// The periods that overlap the time from `starts_ns` to `ends_ns`, in order.
    fn overlapping(&self, starts_ns: i64, ends_ns: i64) -> impl Iterator<Item = (i64, i64)> {
        let before = self.0.range(..starts_ns).next_back().filter(|(_, end_ns)| **end_ns > starts_ns);
        let within = self.0.range(starts_ns..ends_ns.max(starts_ns));
        before.into_iter().chain(within).map(|(start_ns, end_ns)| (*start_ns, *end_ns))
    }

    /// Adds a period and merges it with the periods that it overlaps. Merging ensures that no period is visited more than a few
    /// times.
    fn insert(&mut self, mut starts_ns: i64, mut ends_ns: i64) {
        for (start_ns, end_ns) in self.overlapping(starts_ns, ends_ns).collect::<Vec<_>>() {
            self.0.remove(&start_ns);
            (starts_ns, ends_ns) = (starts_ns.min(start_ns), ends_ns.max(end_ns));
        }
        self.0.insert(starts_ns, ends_ns);
    }

    /// Adds the parts of `shift` outside of all periods to `parts`.
    fn add_free_parts(&self, shift: &Shift, parts: &mut Vec<Shift>) {
        let mut starts_ns = shift.starts_ns;
        // Each period ends a free part at its start (`ends_ns`), and the next free part begins at its end
        // (`next_ns`). The extra period at the end of the shift closes the last part.
        for (ends_ns, next_ns) in
            self.overlapping(starts_ns, shift.ends_ns).chain([(shift.ends_ns, i64::MAX)])
        {
            if starts_ns < ends_ns {
                parts.push(Shift { starts_ns, ends_ns, ..shift.clone() });
            }
            starts_ns = next_ns;
        }
    }
}

#[cfg(test)]
mod tests;
