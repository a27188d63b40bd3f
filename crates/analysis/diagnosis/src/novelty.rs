//! Distinguishes new problems from old and routine ones, and problems that affect many requests from those in rarely used code.

use crate::day_before::{JITTER_SECONDS, failed_share, same_steps};
use crate::describe::load_of;
use crate::observations::{Measure, MeasureKind, Message, Observations};
use crate::report::Kind;
use crate::symptom::{Standing, Symptom};
use crate::system::{System, owner_of};
use crate::timeline::{quantile, ratio, total};
use std::ops::Range;

/// A problem is marginal below this number of requests a second, if it is also below this share of the busiest service's requests.
const MARGINAL: (f64, f64) = (0.1, 0.02);
/// Share of the busiest service's requests from which an old failure is an incident, however low the request rate is.
const MAJOR_SHARE: f64 = 0.25;
/// Failed share from which requests are taken for broken, so that a further rise is nothing new.
const BROKEN_SHARE: f64 = 0.1;
/// Share of the busiest service's traffic from which a path has its full weight, and the power by which the weight falls below it.
const FULL_REACH: (f64, f64) = (0.1, 0.3);
/// Weight of a problem that is older than the data.
const OLD_WEIGHT: f64 = 0.4;
/// Share of today's errors, and of today's rise of a gauge, that the day before must have had at the same time.
const ROUTINE_SHARES: (f64, f64) = (0.33, 0.7);

/// The system of the day before, and the observations from which it was built.
pub type Earlier<'a> = (&'a System<'a>, &'a Observations);

/// Marks symptoms as harmless if they are marginal, or if they also occurred the day before.
pub fn judge(
    system: &System<'_>,
    observations: &Observations,
    earlier: Option<Earlier<'_>>,
    symptoms: &mut [Symptom],
) {
    for symptom in symptoms {
        if let Some(load) = load_of(system, symptom.subject) {
            let usual = symptom.episode.levels(&load.failed, &load.count).0;
            let is_chronic = symptom.sign == Kind::Errors && (symptom.is_old || usual >= BROKEN_SHARE);
            if is_chronic || matches!(symptom.sign, Kind::Latency | Kind::Network | Kind::TrafficDrop) {
                symptom.is_harmful &= !is_marginal(system, symptom);
            }
        }
        let Some(earlier) = earlier else { continue };
        if let Some(index) = symptom.message {
            if is_routine_message(system, earlier, &observations.messages[index], symptom) {
                set_routine(symptom);
            }
        } else if symptom.is_old {
            compare_old(system, earlier, symptom);
        } else if matches!(symptom.sign, Kind::Saturation | Kind::QueueLag)
            && is_routine_peak(system, earlier, symptom)
        {
            set_routine(symptom);
        }
    }
}

/// The factor, up to 1, by which a symptom counts in the rank. It is lower on a path that few requests take.
pub fn weight(system: &System<'_>, symptom: &Symptom) -> f64 {
    let (episode, own) = (&symptom.episode, &system.nodes[symptom.node].requests);
    let traffic = |counts: &[f64]| {
        let (usual, rate) = episode.rates(counts);
        if episode.is_against_day_before() { rate } else { rate.max(usual) }
    };
    let load = load_of(system, symptom.subject)
        .or(symptom.message.map(|_| own).filter(|_| symptom.standing <= Standing::OwnError));
    let share = load.map_or(0.0, |load| ratio(traffic(&load.count), traffic(&system.busiest)));
    let weight = if share > 0.0 { (share / FULL_REACH.0).clamp(0.01, 1.0).powf(FULL_REACH.1) } else { 1.0 };
    weight * if symptom.is_old { OLD_WEIGHT } else { 1.0 }
}

/// The number of requests that are slow, have failed or are missing.
fn affected(system: &System<'_>, symptom: &Symptom) -> Option<f64> {
    let load = load_of(system, symptom.subject)?;
    let is_slowness = matches!(symptom.sign, Kind::Latency | Kind::Network);
    Some(if is_slowness { symptom.episode.during(&load.count) } else { symptom.events })
}

/// The affected requests as a share of those of the busiest service.
fn reach(system: &System<'_>, symptom: &Symptom) -> Option<f64> {
    let all = symptom.episode.during(&system.busiest);
    affected(system, symptom).filter(|_| all > 0.0).map(|count| count / all)
}

fn is_marginal(system: &System<'_>, symptom: &Symptom) -> bool {
    let seconds = system.timeline.seconds_of(&symptom.episode.steps);
    let is_rare = affected(system, symptom).is_some_and(|count| count < MARGINAL.0 * seconds);
    is_rare
        && reach(system, symptom)
            .is_some_and(|share| share < if symptom.is_old { MAJOR_SHARE } else { MARGINAL.1 })
}

fn set_routine(symptom: &mut Symptom) {
    (symptom.is_harmful, symptom.is_old) = (false, true);
    symptom.text = symptom.text.trim_end_matches(", which is new").to_owned()
        + "; the same happened at this time a day before";
}

/// Returns the measures of the day before that correspond to the measure of a symptom. Pods change their names, so any instance
/// counts.
fn same_measures<'a>(
    system: &'a System<'_>,
    earlier: &'a Observations,
    symptom: &'a Symptom,
) -> impl Iterator<Item = &'a Measure> {
    let name = system.name(symptom.node);
    earlier
        .measures
        .iter()
        .filter(move |one| Some(&one.title) == symptom.measure.as_ref() && **owner_of(one) == *name)
}

/// A failure that the day before had too is an incident only if it is major. An outage of a target that was available the day
/// before is an incident.
fn compare_old(system: &System<'_>, (earlier, observed): Earlier<'_>, symptom: &mut Symptom) {
    if let Some(load) = load_of(system, symptom.subject) {
        let share = symptom.episode.levels(&load.failed, &load.count).1;
        if failed_share(system, symptom.subject, earlier).is_some_and(|old| 2.0 * old >= share) {
            symptom.is_harmful &= reach(system, symptom).is_some_and(|share| share >= MAJOR_SHARE);
            symptom.text += "; it also failed a day before";
        }
        return;
    }
    let was_available =
        |one: &Measure| one.kind == MeasureKind::Availability && one.values.iter().any(|value| *value >= 0.5);
    let verdicts: Vec<bool> = same_measures(system, observed, symptom).map(was_available).collect();
    symptom.is_harmful |= !verdicts.is_empty() && !verdicts.contains(&false);
}

/// The steps of the day before in which a daily job may have caused the same symptom.
fn window(system: &System<'_>, earlier: &System<'_>, symptom: &Symptom) -> Option<Range<usize>> {
    let steps = same_steps(system, earlier, &symptom.episode.steps)?;
    let jitter = earlier.timeline.steps_in(JITTER_SECONDS);
    Some(steps.start.saturating_sub(jitter)..(steps.end + jitter + 1).min(earlier.timeline.steps))
}

fn is_routine_message(
    system: &System<'_>,
    (earlier, observed): Earlier<'_>,
    message: &Message,
    symptom: &Symptom,
) -> bool {
    let Some(steps) = window(system, earlier, symptom) else { return false };
    let is_same = |old: &&Message| {
        old.service == message.service
            && if old.fingerprint == 0 {
                old.text == message.text
            } else {
                old.fingerprint == message.fingerprint
            }
    };
    let counts = observed
        .messages
        .iter()
        .filter(is_same)
        .map(|old| total(&earlier.timeline.counts(&old.count), &steps));
    counts.sum::<f64>() >= ROUTINE_SHARES.0 * symptom.events.max(1.0)
}

/// Whether a gauge rose about as high at the same time a day before, and was not that high all the time.
fn is_routine_peak(system: &System<'_>, (earlier, observed): Earlier<'_>, symptom: &Symptom) -> bool {
    let Some((steps, usual)) = window(system, earlier, symptom).zip(symptom.chart.baseline) else {
        return false;
    };
    let peak = |values: &[f64]| values.iter().copied().fold(0.0, f64::max);
    let rise = symptom.chart.values.get(symptom.episode.steps.clone()).map_or(0.0, peak) - usual;
    same_measures(system, observed, symptom).any(|old| {
        let values = earlier.timeline.values(&old.values);
        let mut before: Vec<f64> =
            values[..steps.start].iter().copied().filter(|value| !value.is_nan()).collect();
        let was_high = ratio(quantile(&mut before, 0.5) - usual, rise) >= ROUTINE_SHARES.1;
        !was_high && ratio(peak(&values[steps.clone()]) - usual, rise) >= ROUTINE_SHARES.1
    })
}
