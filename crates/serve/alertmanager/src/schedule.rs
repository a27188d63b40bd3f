//! On-call schedules: people take turns, and a receiver with a schedule passes its notifications on to the one whose shift it is.

pub mod calendar;

use crate::interval::zone;
use base::unit::{DAY_NS, MINUTE_NS, Period};
use base::{Error, Result};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};
use serde::{Deserialize, Serialize};

/// Most shifts in a list.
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
    /// Time from the first notification in which nobody has acknowledged.
    pub after: Period,
    /// Name of the receiver that is told then.
    pub receiver: String,
}

/// Schedule whose shifts can be calculated.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// Names of the receivers that take turns, at least one.
    pub people: Vec<String>,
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
    pub person: String,
    pub starts_ns: i64,
    pub ends_ns: i64,
    /// Identity of the override by which this person stands in; empty for the usual turn.
    #[serde(rename = "cover")]
    pub override_id: String,
}

/// A person who stands in for whoever has the turn, for a holiday or a swap. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Override {
    pub id: String,
    /// Name of the receiver with the schedule.
    pub schedule: String,
    pub person: String,
    pub starts_ns: i64,
    pub ends_ns: i64,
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
        let starts: DateTime = config.starts.trim().parse().map_err(|_| {
            let text = &config.starts;
            Error::invalid(format!("starts is {text:?}, but must be a time such as 2026-01-05 09:00"))
        })?;
        let shift_minutes = config.shift.map_or(7 * DAY_NS, Period::ns) / MINUTE_NS;
        if shift_minutes < 1 {
            return Err(Error::invalid("shift must be at least a minute"));
        }
        Ok(Self { people: config.people.clone(), starts, shift_minutes, zone: zone(&config.location)? })
    }

    /// Shifts that overlap the time from `start_ns` to `end_ns`, with those who stand in. Of several `overrides` for one time the last
    /// counts.
    pub fn shifts(&self, overrides: &[Override], start_ns: i64, end_ns: i64) -> Vec<Shift> {
        let first = self.turn_at(start_ns);
        let turns = (first..).map_while(|turn| self.turn(turn)).take_while(|shift| shift.starts_ns < end_ns);
        let mut shifts: Vec<Shift> = turns.take(SHIFTS_MAX).collect();
        for entry in overrides.iter().filter(|entry| entry.starts_ns < end_ns && entry.ends_ns > start_ns) {
            shifts = shifts.into_iter().flat_map(|shift| without(shift, entry)).collect();
            shifts.push(Shift {
                person: entry.person.clone(),
                starts_ns: entry.starts_ns,
                ends_ns: entry.ends_ns,
                override_id: entry.id.clone(),
            });
        }
        shifts.retain(|shift| shift.starts_ns < end_ns && shift.ends_ns > start_ns);
        shifts.sort_by_key(|shift| shift.starts_ns);
        shifts
    }

    /// Name of the receiver that gets notifications at `now_ns`.
    pub fn person_at(&self, overrides: &[Override], now_ns: i64) -> Option<String> {
        let shifts = self.shifts(overrides, now_ns, now_ns.saturating_add(1));
        shifts.into_iter().next().map(|shift| shift.person)
    }

    /// Number of the turn that contains `now_ns`, or of one shortly before.
    fn turn_at(&self, now_ns: i64) -> i64 {
        let now = Timestamp::from_nanosecond(now_ns.into()).unwrap_or_default().to_zoned(self.zone.clone());
        let minutes = now.datetime().duration_since(self.starts).as_mins();
        // An hour can come twice when clocks change.
        minutes.div_euclid(self.shift_minutes) - 60 / self.shift_minutes - 1
    }

    fn turn(&self, turn: i64) -> Option<Shift> {
        let time_ns = |turn: i64| {
            let time =
                self.starts.checked_add(Span::new().try_minutes(turn.checked_mul(self.shift_minutes)?).ok()?);
            let time = time.ok()?.to_zoned(self.zone.clone()).ok()?;
            i64::try_from(time.timestamp().as_nanosecond()).ok()
        };
        let person = turn.rem_euclid(i64::try_from(self.people.len()).ok()?);
        Some(Shift {
            person: self.people.get(usize::try_from(person).ok()?)?.clone(),
            starts_ns: time_ns(turn)?,
            ends_ns: time_ns(turn.checked_add(1)?)?,
            override_id: String::new(),
        })
    }
}

/// The parts of `shift` in which `override` does not stand in.
fn without(shift: Shift, entry: &Override) -> impl Iterator<Item = Shift> + use<> {
    let before = Shift { ends_ns: shift.ends_ns.min(entry.starts_ns), ..shift.clone() };
    let after = Shift { starts_ns: shift.starts_ns.max(entry.ends_ns), ..shift };
    [before, after].into_iter().filter(|part| part.starts_ns < part.ends_ns)
}

#[cfg(test)]
mod tests;
