//! Time zones of a calendar: those of IANA, and those that the file defines (RFC 5545, 3.6.5), as Outlook does.

use super::recurrence::{Budget, Recurrence};
use super::syntax::{Component, local_time};
use base::{Error, Result};
use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use jiff::tz::TimeZone;
use std::collections::HashMap;
use std::rc::Rc;

pub const EPOCH: DateTime = date(1970, 1, 1).at(0, 0, 0, 0);

/// A change of the clocks, with the offsets from UTC before and after it.
pub struct Transition {
    utc: DateTime,
    before: SignedDuration,
    after: SignedDuration,
}

/// Converts between UTC and the time on a clock.
#[derive(Clone)]
pub enum Zone {
    Iana(TimeZone),
    /// Transitions in order.
    Custom(Rc<[Transition]>),
}

impl Zone {
    /// Converts `local` to UTC. A time that is skipped or occurs twice has the offset from before the change
    /// (RFC 5545, 3.3.5).
    pub fn utc(&self, local: DateTime) -> DateTime {
        match self {
            Self::Iana(zone) => {
                zone.to_timestamp(local).map_or(local, |time| TimeZone::UTC.to_datetime(time))
            }
            Self::Custom(all) => local.saturating_sub(offset(all, |one| {
                one.utc.saturating_add(one.before.max(one.after)) <= local
            })),
        }
    }

    pub fn local(&self, utc: DateTime) -> DateTime {
        match self {
            Self::Iana(zone) => TimeZone::UTC.to_timestamp(utc).map_or(utc, |time| zone.to_datetime(time)),
            Self::Custom(all) => utc.saturating_add(offset(all, |one| one.utc <= utc)),
        }
    }
}

/// The UTC offset after the last transition that `is_past` accepts, or else the offset before the first
/// transition.
fn offset(transitions: &[Transition], is_past: impl FnMut(&Transition) -> bool) -> SignedDuration {
    let last = transitions[..transitions.partition_point(is_past)].last();
    last.map(|last| last.after).or(transitions.first().map(|first| first.before)).unwrap_or_default()
}

/// The zones that the times of a calendar can name.
pub struct Zones {
    default: Zone,
    /// A definition that cannot be read is an error only if it is used.
    custom: HashMap<String, Result<Zone>>,
}

impl Zones {
    /// Reads the definitions among `components`, with their transitions up to `until`.
    pub fn new(
        components: &[Component<'_>],
        default: &TimeZone,
        until: DateTime,
        budget: &mut Budget,
    ) -> Self {
        let named = components.iter().filter(|one| one.is("VTIMEZONE")).map(|one| (one.text("TZID"), one));
        // Files often have only a part of the rules of an IANA zone, or outdated ones.
        let custom = named.filter(|(name, _)| TimeZone::get(name).is_err());
        let custom = custom.map(|(name, one)| (name, definition(one, until, budget))).collect();
        Self { default: Zone::Iana(default.clone()), custom }
    }

    /// The zone for the value of a parameter `TZID`.
    pub fn get(&self, name: Option<&str>) -> Result<Zone> {
        let Some(name) = name else { return Ok(self.default.clone()) };
        match self.custom.get(&name.replace('\\', "")) {
            Some(Ok(zone)) => Ok(zone.clone()),
            Some(Err(error)) => Err(Error::invalid(format!("time zone {name}: {error}"))),
            None => crate::interval::zone(name.trim_start_matches('/')).map(Zone::Iana).map_err(|error| {
                Error::invalid(format!(
                    "{error}; define it in a VTIMEZONE, or use a name such as Europe/Berlin"
                ))
            }),
        }
    }
}

fn definition(zone: &Component<'_>, until: DateTime, budget: &mut Budget) -> Result<Zone> {
    let mut transitions = Vec::new();
    for part in zone.children.iter().filter(|part| part.is("STANDARD") || part.is("DAYLIGHT")) {
        let before = parse_offset(part.value("TZOFFSETFROM"))?;
        let after = parse_offset(part.value("TZOFFSETTO"))?;
        let first = local_time(part.value("DTSTART"))?;
        let mut times = vec![first];
        for text in part.all("RDATE").flat_map(|property| property.items()) {
            times.push(local_time(text)?);
        }
        for rule in part.all("RRULE") {
            let rule = Recurrence::parse(rule.value, first, &|utc| utc.saturating_add(before))?;
            times.extend(rule.times(&(EPOCH..=until), budget)?);
        }
        // Transitions stay in memory, so each costs more of the budget than examining one day.
        budget.spend(16 * times.len())?;
        transitions.extend(times.iter().map(|time| Transition {
            utc: time.saturating_sub(before),
            before,
            after,
        }));
    }
    if transitions.is_empty() {
        return Err(Error::invalid("it has neither STANDARD nor DAYLIGHT"));
    }
    transitions.sort_by_key(|transition| transition.utc);
    Ok(Zone::Custom(transitions.into()))
}

/// Parses `+0530` or `-034500`.
fn parse_offset(text: &str) -> Result<SignedDuration> {
    let number = match (text.starts_with(['+', '-']), text.len(), text.parse::<i64>()) {
        (true, 5, Ok(number)) => number * 100,
        (true, 7, Ok(number)) => number,
        _ => return Err(Error::invalid(format!("{text:?} is no offset such as +0100"))),
    };
    Ok(SignedDuration::from_secs(number / 10_000 * 3600 + number / 100 % 100 * 60 + number % 100))
}
