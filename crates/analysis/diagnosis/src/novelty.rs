//! Distinguishes new problems from old and routine ones, and problems that affect many requests from those in rarely used code.

use crate::baseline::{Baseline, mean, name_of, same_series};
use crate::describe::load_of;
use crate::report::Kind;
use crate::successor;
use crate::symptom::{Standing, Subject, Symptom};
use crate::system::System;
use crate::thresholds::novelty::{
    BROKEN_SHARE, FULL_REACH_SHARE, MAJOR_SHARE, MARGINAL_REQUESTS_PER_SECOND_MAX, MARGINAL_SHARE_MAX,
    OLD_WEIGHT, REACH_EXPONENT, REACH_SHARE_MIN, STARK_FACTOR,
};
use crate::timeline::ratio;

/// Marks symptoms as harmless if they are marginal, if their service was probably renamed, or if an earlier
/// day had them too.
pub fn judge(system: &System<'_>, baseline: &Baseline<'_>, symptoms: &mut [Symptom]) {
    // A service that is turned off at night has no request series at that time, so its log lines are used instead.
    let silences = symptoms.iter().filter(|one| (one.subject, one.sign) == (Subject::Lines, Kind::Silence));
    let pauses =
        Vec::from_iter(silences.filter_map(|one| Some((one.clone(), baseline.routine_day(system, one)?))));
    for symptom in symptoms {
        if let Some(load) = load_of(system, symptom.subject) {
            let usual = symptom.episode.levels(&load.failed, &load.count).0;
            let is_chronic = symptom.sign == Kind::Errors && (symptom.is_old || usual >= BROKEN_SHARE);
            if is_chronic || matches!(symptom.sign, Kind::Latency | Kind::Network | Kind::TrafficDrop) {
                symptom.is_harmful &= !is_marginal(system, symptom);
            }
        }
        let pause = pauses.iter().find(|(pause, _)| pause.node == symptom.node && pause.overlaps(symptom));
        let pause = pause.filter(|_| symptom.sign == Kind::TrafficDrop).map(|(_, day)| *day);
        let is_absence = matches!(symptom.sign, Kind::Silence | Kind::TrafficDrop);
        if let Some(name) = is_absence.then(|| successor::of(system, baseline, symptom)).flatten() {
            (symptom.is_harmful, symptom.is_old) = (false, true);
            symptom.text += &format!("; {name} has taken over its work, so it was probably renamed");
        } else if symptom.is_old && symptom.message.is_none() {
            compare_old(system, baseline, symptom);
        } else if let Some(day) = pause.or_else(|| baseline.routine_day(system, symptom)) {
            (symptom.is_harmful, symptom.is_old) = (false, true);
            // The end of a batch job is not even listed as worth a look.
            symptom.is_minor |= symptom.sign == Kind::Silence || pause.is_some();
            let text = symptom.text.replace(", which is new", "");
            symptom.text = format!("{text}; the same happened at this time {day}");
        }
    }
}

/// Returns the weight of a symptom in the ranking, at most 1. It is lower on a path that few requests take.
pub fn weight(system: &System<'_>, symptom: &Symptom) -> f64 {
    let episode = &symptom.episode;
    let own = &system.nodes[symptom.node].requests;
    let traffic = |counts: &[f64]| {
        let (usual, rate) = episode.rates(counts);
        if episode.is_against_day_before() { rate } else { rate.max(usual) }
    };
    let load = load_of(system, symptom.subject)
        .or(symptom.message.map(|_| own).filter(|_| symptom.standing <= Standing::OwnError));
    let share = load.map_or(0.0, |load| ratio(traffic(&load.count), traffic(&system.busiest)));
    let weight = if share > 0.0 {
        (share / FULL_REACH_SHARE).clamp(REACH_SHARE_MIN, 1.0).powf(REACH_EXPONENT)
    } else {
        1.0
    };
    weight * if symptom.is_old { OLD_WEIGHT } else { 1.0 }
}

/// The number of requests that are slow, have failed or are missing.
fn affected(system: &System<'_>, symptom: &Symptom) -> Option<f64> {
    let load = load_of(system, symptom.subject)?;
    let is_slowness = matches!(symptom.sign, Kind::Latency | Kind::Network);
    Some(if is_slowness { symptom.episode.during(&load.count) } else { symptom.events })
}

/// Returns the affected requests as a fraction of the busiest service's requests.
fn reach(system: &System<'_>, symptom: &Symptom) -> Option<f64> {
    let all = symptom.episode.during(&system.busiest);
    affected(system, symptom).filter(|_| all > 0.0).map(|count| count / all)
}

/// Whether a symptom affects too few requests to matter, both per second and as a share of the busiest
/// service's requests. Extreme latency is never marginal.
fn is_marginal(system: &System<'_>, symptom: &Symptom) -> bool {
    let seconds = system.timeline.seconds_of(&symptom.episode.steps);
    let is_rare =
        affected(system, symptom).is_some_and(|count| count < MARGINAL_REQUESTS_PER_SECOND_MAX * seconds);
    let levels = symptom.chart.baseline.zip(symptom.chart.values.get(symptom.episode.steps.clone()));
    let is_stark = levels.is_some_and(|(usual, values)| mean(values) >= STARK_FACTOR * usual);
    is_rare
        && !(is_stark && symptom.sign == Kind::Latency)
        && reach(system, symptom)
            .is_some_and(|share| share < if symptom.is_old { MAJOR_SHARE } else { MARGINAL_SHARE_MAX })
}

/// Judges a symptom that is as old as the data by the earlier days. A failure that an earlier day had too
/// stays an incident only if it is major. An outage of a target that was available on an earlier day becomes
/// an incident.
fn compare_old(system: &System<'_>, baseline: &Baseline<'_>, symptom: &mut Symptom) {
    if let Some((day, old)) = baseline.loads(system, symptom.subject).next() {
        if 2.0 * ratio(mean(&old.failed), mean(&old.count)) >= mean(&symptom.chart.values) {
            symptom.is_harmful &= reach(system, symptom).is_some_and(|share| share >= MAJOR_SHARE);
            symptom.text += &format!("; it also failed {}", name_of(system, day));
        }
    } else if symptom.sign == Kind::Unreachable {
        let was_up = |all: Vec<Vec<f64>>| !all.is_empty() && all.iter().all(|values| mean(values) > 0.0);
        symptom.is_harmful |= baseline.0.iter().any(|day| was_up(same_series(system, symptom, day)));
    }
}
