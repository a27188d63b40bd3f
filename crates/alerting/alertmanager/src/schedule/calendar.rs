//! Reads on-call shifts from an iCalendar file (RFC 5545), as exported by calendar programs, Grafana OnCall
//! and Opsgenie.
//!
//! `occurrences` parses the events and groups them by UID. Within one UID, `add_events` separates the
//! recurring series from the *changes*: events with a `RECURRENCE-ID`, which replace one occurrence or all
//! from that one on. `add_series` expands a series without its deleted (`EXDATE`) and replaced occurrences,
//! and the changes are then added in their place.

mod event;
mod recurrence;
mod syntax;
mod zones;

use base::{Error, Result};
use event::{DAY, Event};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use model::TimeRange;
use recurrence::Budget;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use zones::{EPOCH, Zones};

/// One occurrence of an event. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Occurrence {
    /// Title of the event, which all its occurrences share.
    pub summary: Arc<str>,
    pub starts_ns: i64,
    pub ends_ns: i64,
}

/// The occurrences of all events in `file` that overlap `range`, at most `limit`. Times without a zone are in `default_zone`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if the file is not a calendar, an event cannot be read, or there are more
/// than `limit` occurrences.
pub fn occurrences(
    file: &[u8],
    default_zone: &TimeZone,
    range: TimeRange,
    limit: usize,
) -> Result<Vec<Occurrence>> {
    let text = syntax::unfold(file);
    let mut budget = Budget::default();
    let components = syntax::components(&text)?;
    let [start, end] =
        [range.start_ns, range.end_ns].map(|ns| EPOCH.saturating_add(SignedDuration::from_nanos(ns)));
    let zones = Zones::new(&components, default_zone, end.saturating_add(DAY * 366), &mut budget);
    // Group the events by UID. Each group is keyed by the position of its first event, which preserves the
    // order of the file.
    let mut by_uid = BTreeMap::<usize, Vec<Event<'_>>>::new();
    let mut positions = HashMap::new();
    for (at, component) in components.iter().enumerate().filter(|(_, one)| one.is("VEVENT")) {
        let event =
            Event::parse(component, &zones).map_err(|error| in_event(&component.text("SUMMARY"), &error))?;
        let first = match component.value("UID") {
            "" => at,
            uid => *positions.entry(uid).or_insert(at),
        };
        by_uid.entry(first).or_default().push(event);
    }
    let mut expansion = Expansion { zones, budget, start, end, limit, found: Vec::new() };
    by_uid.values().try_for_each(|events| expansion.add_events(events))?;
    Ok(expansion.found)
}

fn in_event(summary: &str, error: &Error) -> Error {
    Error::invalid(format!("event {summary:?}: {error}"))
}

/// Collects the occurrences between two times in UTC.
struct Expansion {
    zones: Zones,
    budget: Budget,
    start: DateTime,
    end: DateTime,
    limit: usize,
    found: Vec<Occurrence>,
}

/// Events that override occurrences of a recurring event, keyed by the start that each replaces.
type Changes<'a> = BTreeMap<DateTime, &'a Event<'a>>;

impl Expansion {
    /// Adds the `events` of one UID.
    fn add_events(&mut self, events: &[Event<'_>]) -> Result<()> {
        let mut series: Vec<_> = events.iter().filter(|event| event.replaces.is_none()).collect();
        let newest = series.iter().map(|event| event.version).max();
        // Some scripts give the same UID to different shifts, so keep all events of the newest version.
        series.retain(|event| Some(event.version) == newest);
        let mut changes = Changes::new();
        for event in events {
            let Some(moment) = &event.replaces else { continue };
            let time = series.first().map_or_else(|| moment.utc(), |first| first.occurrence_at(moment));
            if let Some(first) = series.first()
                && self.is_obsolete(event, first, time)?
            {
                continue;
            }
            if changes.get(&time).is_none_or(|known| known.version <= event.version) {
                changes.insert(time, event);
            }
        }
        if !series.is_empty() && series.iter().all(|event| event.is_cancelled) {
            return Ok(());
        }
        let exceptions =
            series.iter().flat_map(|event| event.exceptions.iter().map(|one| event.occurrence_at(one)));
        let exceptions: BTreeSet<DateTime> = exceptions.collect();
        for event in &series {
            self.add_series(event, &changes, &exceptions)?;
        }
        for (_, event) in changes.iter().filter(|(time, _)| !exceptions.contains(*time)) {
            self.add(event, event.length.period(event.start.local, &event.start.zone))?;
        }
        Ok(())
    }

    /// Whether `change` is left over from an older version of `series`, which no longer has an occurrence at `time`.
    fn is_obsolete(&mut self, change: &Event<'_>, series: &Event<'_>, time: DateTime) -> Result<bool> {
        if change.component.value("RRULE").is_empty() || change.version.0 >= series.version.0 {
            return Ok(false);
        }
        self.budget.spend(series.component.size())?;
        let starts = series
            .starts(&(time..=time), &self.zones, &mut self.budget)
            .map_err(|error| in_event(&series.summary, &error))?;
        Ok(!starts.contains_key(&time))
    }

    /// Adds the occurrences of `series` that are neither deleted nor replaced.
    fn add_series(
        &mut self,
        series: &Event<'_>,
        changes: &Changes<'_>,
        exceptions: &BTreeSet<DateTime>,
    ) -> Result<()> {
        self.budget.spend(changes.len())?;
        // `moves` has the changes that also shift all later occurrences, each with its offset. `margin`
        // widens the window enough to include occurrences that reach into the range, or are shifted into it.
        let mut moves = BTreeMap::new();
        let mut margin = series.length.total().abs();
        for (time, event) in changes.iter().filter(|(_, event)| event.changes_future) {
            let distance = event.start.on_clock_of(&series.start).duration_since(*time);
            margin = margin.max(distance.abs() + event.length.total().abs());
            moves.insert(*time, (distance, *event));
        }
        // The window is compared with local times, and every UTC offset is less than two days.
        margin += DAY * 2;
        let window = self.start.saturating_sub(margin)..=self.end.saturating_add(margin);
        let starts = series.starts(&window, &self.zones, &mut self.budget);
        let zone = &series.start.zone;
        for (time, length) in starts.map_err(|error| in_event(&series.summary, &error))? {
            if exceptions.contains(&time) || changes.contains_key(&time) {
                continue;
            }
            match moves.range(..time).next_back() {
                Some((_, (distance, event))) => {
                    self.add(event, event.length.period(time.saturating_add(*distance), zone))?;
                }
                None => self.add(series, length.period(time, zone))?,
            }
        }
        Ok(())
    }

    fn add(&mut self, event: &Event<'_>, (start, end): (DateTime, DateTime)) -> Result<()> {
        if event.is_cancelled || start.min(end) >= self.end || start.max(end) <= self.start {
            return Ok(());
        }
        if event.length.total().is_negative() {
            return Err(in_event(&event.summary, &Error::invalid("it ends before it begins")));
        }
        let [starts_ns, ends_ns] = [start, end]
            .map(|time| time.duration_since(EPOCH).as_nanos().clamp(i64::MIN.into(), i64::MAX.into()) as i64);
        if starts_ns < ends_ns {
            self.found.push(Occurrence { summary: event.summary.clone(), starts_ns, ends_ns });
        }
        if self.found.len() > self.limit {
            return Err(Error::invalid(format!(
                "the calendar has more than {} shifts; let its events end earlier",
                self.limit
            )));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
