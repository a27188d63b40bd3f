//! Data from the same time of day, one day and one week earlier. It separates routine changes from new
//! problems, and reveals problems that began before the grid, the time range that is being diagnosed.
//!
//! Each earlier day is a `System` of its own, with its own node and edge indexes. `same_subject` and
//! `same_series` find the counterpart of today's series by name, and `has_same_change` tests whether it
//! changed in the same way.

pub mod requests;

use crate::describe::{figure, load_of};
use crate::observations::{Level, Message, Observations, PeerKind, Series};
use crate::report::{Kind, Unit};
use crate::symptom::{Subject, Symptom};
use crate::system::{Load, System, WHOLE, owner_of};
use crate::thresholds::routine::{JITTER_SECONDS, ROUTINE_SHARE_MIN, SILENT_SHARE_MAX};
use crate::timeline::{Timeline, ratios};
use crate::wording::words_of;
use std::ops::Range;

const DAY_MS: i64 = 86_400_000;

/// The earlier days for which there is data, the newest first.
pub struct Baseline<'a>(pub Vec<System<'a>>);

impl<'a> Baseline<'a> {
    pub fn new(today: &System<'a>) -> Self {
        let day = |one: &'a Observations| Some(System::new(one, Timeline::new(one)?, today.aliases.clone()));
        Self(today.observations.earlier.iter().filter_map(day).collect())
    }

    /// The requests or calls of a subject on each day that had it.
    pub fn loads(&self, system: &System<'_>, subject: Subject) -> impl Iterator<Item = (&System<'a>, &Load)> {
        self.0.iter().filter_map(move |day| Some((day, load_of(day, same_subject(system, subject, day)?)?)))
    }

    /// Returns the name of an earlier day, such as `a day before`, on which the series of `symptom` changed
    /// in the same way at the same time. Failed requests are never routine.
    pub fn routine_day(&self, system: &System<'_>, symptom: &Symptom) -> Option<&'static str> {
        let repeats = |day: &&System<'_>| {
            same_series(system, symptom, day).iter().any(|old| has_same_change(system, symptom, day, old))
        };
        let may_repeat = symptom.sign != Kind::Errors && !symptom.episode.is_against_day_before();
        let day =
            self.0.iter().filter(|_| may_repeat).find(repeats).or_else(|| self.day_of_job(system, symptom));
        day.map(|day| name_of(system, day))
    }

    /// Returns an earlier day if the symptom is only a batch job going silent, which is the case if the job started or stopped around this
    /// time on every earlier day. A job ends when its work is done, so the exact times differ.
    fn day_of_job(&self, system: &System<'_>, symptom: &Symptom) -> Option<&System<'a>> {
        let is_end = (symptom.subject, symptom.sign) == (Subject::Lines, Kind::Silence);
        // A job ran partly if it logged in some blocks of time, but not in the first two or the last two.
        // Blocks in which the whole system logged nothing are ignored.
        let ran_partly = |day: &&System<'_>| {
            let Some(id) = day.node_id(system.name(symptom.node)) else { return false };
            let [own, all] =
                [id, WHOLE].map(|id| day.nodes[id].lines.chunks(day.timeline.steps_in(JITTER_SECONDS)));
            let runs = Vec::from_iter(
                own.zip(all).filter(|(_, all)| mean(all) > 0.0).map(|(own, _)| mean(own) > 0.0),
            );
            runs.contains(&true) && (runs.starts_with(&[false; 2]) || runs.ends_with(&[false; 2]))
        };
        let mut days = self
            .0
            .iter()
            .filter(|day| day.observations.has_only_volumes && day.first_step() < day.timeline.steps);
        let is_job = is_end
            && !system.nodes[symptom.node].is_instrumented()
            && days.clone().all(|day| ran_partly(&day));
        days.next().filter(|_| is_job)
    }

    /// An upper bound on the rate per second that `message` had on each day on which its service sent logs.
    /// Lines that no known pattern accounts for are counted as if they were this message.
    pub fn rates_of(&self, message: &Message) -> impl Iterator<Item = (&System<'a>, f64)> {
        self.0.iter().filter(|day| !day.observations.has_only_volumes).filter_map(|day| {
            let node =
                Some(&day.nodes[day.node_id(&message.service)?]).filter(|node| !node.lines.is_empty())?;
            let all = if message.level == Level::Error { &node.error_messages } else { &node.lines };
            let errors = day
                .observations
                .messages
                .iter()
                .filter(|one| one.level == Level::Error || message.level != Level::Error);
            let read: f64 =
                errors.filter(|one| one.service == message.service).map(|one| mean(&one.count)).sum();
            let unread = (mean(all) - read).max(0.0);
            Some((day, (mean(&same_message(message, day)) + unread) / day.timeline.step_seconds))
        })
    }
}

fn age_days(system: &System<'_>, day: &System<'_>) -> i64 {
    let [now, then] = [system.timeline, day.timeline].map(|timeline| timeline.start_ms(timeline.steps));
    (now - then + DAY_MS / 2) / DAY_MS
}

pub fn name_of(system: &System<'_>, day: &System<'_>) -> &'static str {
    if age_days(system, day) > 1 { "a week before" } else { "a day before" }
}

/// The mean of the values that are known; NaN without any.
pub fn mean(values: &[f64]) -> f64 {
    let known = || values.iter().filter(|value| !value.is_nan());
    known().sum::<f64>() / known().count() as f64
}

/// Finds the counterpart of today's `subject` in the earlier `day`, by the names of its services and
/// operation.
fn same_subject(system: &System<'_>, subject: Subject, day: &System<'_>) -> Option<Subject> {
    match subject {
        Subject::Requests(node, operation) => {
            let id = day.node_id(system.name(node)).filter(|id| day.nodes[*id].is_instrumented())?;
            let Some(index) = operation else { return Some(Subject::Requests(id, None)) };
            let mut names = day.nodes[id].operations.iter().map(|(name, _)| name);
            Some(Subject::Requests(
                id,
                Some(names.position(|name| *name == system.nodes[node].operations[index].0)?),
            ))
        }
        Subject::Calls(id) => {
            let edge = &system.edges[id];
            let key = (system.name(edge.server), edge.kind == PeerKind::Queue);
            let mut edges = day.outgoing(day.node_id(system.name(edge.client))?);
            Some(Subject::Calls(
                edges.find(|(_, old)| (day.name(old.server), old.kind == PeerKind::Queue) == key)?.0,
            ))
        }
        _ => None,
    }
}

/// Returns the first three words of a pattern, and whether it reports a failure. The remaining words contain values that differ between
/// days.
pub fn gist(text: &str) -> (Vec<&str>, bool) {
    (words_of(text).into_iter().take(3).collect(), crate::signs::is_failure(text))
}

fn same_message(message: &Message, day: &System<'_>) -> Series {
    let all = day.observations.messages.iter();
    let same = all.filter(|old| (old.fingerprint, &old.service) == (message.fingerprint, &message.service));
    let same = same.filter(|old| old.fingerprint != 0 || gist(&old.text) == gist(&message.text));
    day.timeline.sum(same.map(|old| &old.count))
}

/// Returns the series that a symptom's chart had on an earlier day. Pod names change, so for a measure this returns the series of all
/// instances.
pub fn same_series(system: &System<'_>, symptom: &Symptom, day: &System<'_>) -> Vec<Series> {
    let name = system.name(symptom.node);
    let timeline = &day.timeline;
    let seconds = if symptom.chart.unit == Unit::PerSecond { 1.0 } else { system.timeline.step_seconds };
    let rates =
        |counts: &[f64]| vec![counts.iter().map(|count| count * seconds / timeline.step_seconds).collect()];
    if let Some(subject) = same_subject(system, symptom.subject, day) {
        let (_, sums, weights) = figure(day, subject, symptom.sign);
        vec![ratios(sums, &weights)]
    } else if let Some(index) = symptom.message {
        rates(&same_message(&system.observations.messages[index], day))
    } else if symptom.node == WHOLE {
        let whole = &day.nodes[WHOLE];
        rates(if symptom.subject == Subject::Lines { &whole.lines } else { &whole.requests.count })
    } else if let Some(id) = day.node_id(name).filter(|_| symptom.subject == Subject::Lines) {
        rates(&day.nodes[id].lines)
    } else {
        let titled =
            day.observations.measures.iter().filter(|one| Some(&one.title) == symptom.measure.as_ref());
        titled.filter(|one| **owner_of(one) == *name).map(|one| timeline.values(&one.values)).collect()
    }
}

/// Whether `old`, the symptom's series on the earlier `day`, shows at least `ROUTINE_SHARE_MIN` of today's
/// change at the same time of day, give or take `JITTER_SECONDS`.
fn has_same_change(system: &System<'_>, symptom: &Symptom, day: &System<'_>, old: &[f64]) -> bool {
    let steps = &symptom.episode.steps;
    let usual = symptom.chart.baseline.unwrap_or(0.0);
    let level = symptom.chart.values.get(steps.clone()).map_or(f64::NAN, mean);
    let offset_ms = age_days(system, day) * DAY_MS + day.timeline.start_ms(0);
    // Converts one of today's steps to a fractional step of the earlier day, whose steps may have another
    // length.
    let position =
        |step| (system.timeline.start_ms(step) - offset_ms) as f64 / 1e3 / day.timeline.step_seconds;
    let start = position(steps.start);
    let end = position(steps.end);
    let mean_of = |part: Range<f64>| {
        old.get(part.start as usize..(part.end.ceil() as usize).min(old.len())).map_or(f64::NAN, mean)
    };
    // The fraction of today's change that a value shows: 0 at the usual level, and 1 at today's level.
    let share = |value: f64| (value - usual) / (level - usual);
    let is_alike = |shift: f64| {
        let value = mean_of(start + shift..end + shift);
        let length = end.ceil() - start.floor();
        // A routine drop in traffic, such as at closing time, does not make a total loss routine. A burst is diluted by longer steps.
        share(value) * length / (end - start) >= ROUTINE_SHARE_MIN
            && (level > usual || value <= 2.0 * level + SILENT_SHARE_MAX * usual)
    };
    let jitter = day.timeline.steps_in(JITTER_SECONDS) as i32;
    // If the earlier day shows a high level but no onset, that may have been a long incident rather than routine.
    let before = share(mean_of(0.0..start - f64::from(jitter)));
    let has_onset = before < ROUTINE_SHARE_MIN || before.is_nan() && (level < usual || start >= 0.0);
    has_onset && mean(old) > 0.0 && (-jitter..=jitter).map(f64::from).any(is_alike)
}
