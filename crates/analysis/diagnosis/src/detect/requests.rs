//! Requests and calls that fail or are slow, and calls that multiply.

use crate::change::{
    Episode, Noise, SIGNIFICANCE_MIN, SIGNIFICANCE_STRONG, Test, contrast_of_shares, logarithms,
};
use crate::describe::describe;
use crate::report::Kind;
use crate::symptom::{Subject, Symptom};
use crate::system::{Load, System};
use crate::timeline::{first_step, ratio, ratios, total};

/// Minimum rise of the share of failed or slow requests.
const SHARE_RISE_MIN: f64 = 0.01;
/// Failed share that is reported even if it is as old as the data, and the share from which that is an incident.
const CHRONIC_SHARES: (f64, f64) = (0.1, 0.25);
/// Time without failures at the start of the data from which later failures are not as old as the data.
const HEALTHY_START_SECONDS_MIN: f64 = 60.0;
/// Rise of the mean duration that is reported, and the rise from which users feel it.
const ADDED_SECONDS: (f64, f64) = (0.01, 0.04);
/// Minimum ratio of mean durations.
const SLOWER_FACTOR: f64 = 1.4;
/// Slowness of a shorter time may be a pause for garbage collection or a cold cache.
const LASTING_SECONDS_MIN: f64 = 150.0;
/// Shorter slowness also counts as lasting if it takes this many seconds, hits most requests, and multiplies their duration by
/// this factor.
const STARK: (f64, f64) = (60.0, 5.0);
/// Lasting slowness of a fast service is felt from this rise in seconds, if the duration grows by this factor and at least this
/// many requests are affected.
const MULTIPLIED: (f64, f64, f64) = (0.015, 3.0, 1_000.0);
/// Lasting slowness is felt if the duration doubles, or if it grows by this time and this factor.
const CLEARLY_SLOWER: (f64, f64) = (0.15, 1.75);
/// Slowness of less than this time and this number of requests is never an incident.
const HICCUP: (f64, f64) = (45.0, 30.0);
/// Minimum rise of the mean duration that is listed, in seconds: the first value if it lasts, the second if it does not.
const NOTABLE_SECONDS: (f64, f64) = (0.025, 0.25);
/// Slowness that is short or comes back again and again is taken for routine below this rise.
const ROUTINE_SECONDS_MAX: f64 = 0.5;
/// Rise of the time that messages wait from which it is an incident.
const WAIT_SECONDS_MIN: f64 = 5.0;
/// Beyond this number of requests, the mean of a step does not get steadier.
const STEP_WEIGHT_MAX: f64 = 100.0;

pub fn detect(system: &System<'_>, symptoms: &mut Vec<Symptom>) {
    for (id, node) in system.services().filter(|(_, node)| node.is_instrumented()) {
        let operations = node.operations.iter().enumerate().map(|(index, (_, load))| (Some(index), load));
        for (operation, load) in [(None, &node.requests)].into_iter().chain(operations) {
            failures(system, Subject::Requests(id, operation), load, symptoms);
            slowness(system, Subject::Requests(id, operation), Kind::Latency, load, symptoms);
        }
    }
    for (id, edge) in system.edges.iter().enumerate().filter(|(_, edge)| !edge.calls.count.is_empty()) {
        let subject = Subject::Calls(id);
        if system.is_asynchronous(edge) {
            slowness(system, subject, Kind::QueueLag, &edge.gaps, symptoms);
            continue;
        }
        failures(system, subject, &edge.calls, symptoms);
        if system.nodes[edge.server].is_instrumented() {
            slowness(system, subject, Kind::Network, &edge.gaps, symptoms);
        } else {
            slowness(system, subject, Kind::Latency, &edge.calls, symptoms);
        }
        let requests = system.requests_behind(edge);
        let test = Test::new(Noise::Poisson, &edge.calls.count, requests, 1.7, &system.timeline);
        let unit = edge.calls.unit(&system.traces);
        for episode in (Test { difference: 0.5, episode_steps: 2, unit, ..test }).episodes() {
            let is_minor = system.timeline.seconds_of(&episode.steps) < LASTING_SECONDS_MIN;
            symptoms.push(Symptom { is_minor, ..describe(system, subject, Kind::Retries, episode) });
        }
    }
}

fn failures(system: &System<'_>, subject: Subject, load: &Load, symptoms: &mut Vec<Symptom>) {
    let test = Test::new(Noise::Binomial, &load.failed, &load.count, 3.0, &system.timeline);
    let unit = load.unit_of_failures(&system.traces);
    let mut episodes = Test { difference: SHARE_RISE_MIN, unit, ..test }.episodes();
    let is_chronic = episodes.is_empty();
    if is_chronic {
        episodes.extend(chronic_failures(system, load, unit));
    }
    for episode in episodes {
        let mut symptom = describe(system, subject, Kind::Errors, episode);
        let (usual, share) = symptom.episode.levels(&load.failed, &load.count);
        let is_new =
            matches!(subject, Subject::Calls(edge) if system.is_new(&system.edges[edge], &symptom.episode));
        symptom.is_old = symptom.episode.baseline.is_empty() && !is_new;
        symptom.is_harmful = if is_chronic {
            share >= CHRONIC_SHARES.1 && matches!(subject, Subject::Requests(_, None))
        } else {
            symptom.events >= 5.0 * unit
        };
        symptom.severity = (share - usual).max(0.0).sqrt();
        symptoms.push(symptom);
    }
}

/// Failures that still go on, and began too early to be tested against a baseline.
fn chronic_failures(system: &System<'_>, load: &Load, unit: f64) -> Option<Episode> {
    let steps = first_step(&load.count)..system.timeline.steps;
    let is_high = |steps| ratio(total(&load.failed, steps), total(&load.count, steps)) >= CHRONIC_SHARES.0;
    let present = system.timeline.present();
    let is_chronic = is_high(&steps) && is_high(&present) && total(&load.failed, &steps) >= 10.0 * unit;
    if !is_chronic {
        return None;
    }
    let onset = first_step(&load.failed).max(steps.start);
    let (healthy, failing) = (steps.start..onset, onset..steps.end);
    let share = |steps| (total(&load.failed, steps), total(&load.count, steps));
    let has_healthy_start = system.timeline.seconds_of(&healthy) >= HEALTHY_START_SECONDS_MIN
        && contrast_of_shares(share(&healthy), share(&failing)) >= SIGNIFICANCE_STRONG * unit;
    let (steps, baseline) = if has_healthy_start { (failing, Some(healthy)) } else { (steps, None) };
    Some(Episode::new(steps, baseline, SIGNIFICANCE_STRONG))
}

fn slowness(system: &System<'_>, subject: Subject, sign: Kind, load: &Load, symptoms: &mut Vec<Symptom>) {
    let (timeline, unit) = (&system.timeline, load.unit(&system.traces));
    let episodes = if load.slow.is_empty() {
        let weight = |step: usize| (load.count[step] / unit).min(STEP_WEIGHT_MAX);
        let (sums, weights) = logarithms(&ratios(&load.seconds, &load.count), ADDED_SECONDS.0, &weight);
        Test { episode_steps: 2, ..Test::new(Noise::Gaussian, &sums, &weights, SLOWER_FACTOR, timeline) }
            .episodes()
    } else {
        let test = Test::new(Noise::Binomial, &load.slow, &load.count, 2.5, timeline);
        Test { difference: SHARE_RISE_MIN, unit, ..test }.episodes()
    };
    let has_onset =
        |one: &Episode| timeline.is_ongoing(&one.steps) && one.significance >= SIGNIFICANCE_STRONG;
    let climb = climb(system, load).filter(|_| !episodes.iter().any(has_onset));
    for mut episode in climb.map_or(episodes, |climb| vec![climb]) {
        let (usual, mean) = episode.levels(&load.seconds, &load.count);
        let added = mean - usual;
        episode.significance *= independence(system, load, &episode);
        if added < ADDED_SECONDS.0 || mean < usual * SLOWER_FACTOR || episode.significance < SIGNIFICANCE_MIN
        {
            continue;
        }
        let seconds = timeline.seconds_of(&episode.steps);
        let is_stark = seconds >= STARK.0
            && mean >= STARK.1 * usual
            && episode.levels(&load.slow, &load.count).1 >= 0.75;
        let is_lasting = seconds >= LASTING_SECONDS_MIN || is_stark;
        let is_multiplied = mean >= MULTIPLIED.1 * usual && episode.during(&load.count) >= MULTIPLIED.2;
        let is_clear = added >= CLEARLY_SLOWER.0 && mean >= CLEARLY_SLOWER.1 * usual;
        let least = match sign {
            Kind::QueueLag => WAIT_SECONDS_MIN,
            _ if episode.is_recurring || !is_lasting => ROUTINE_SECONDS_MAX,
            _ if is_multiplied => MULTIPLIED.0,
            _ => ADDED_SECONDS.1,
        };
        let is_hiccup = seconds < HICCUP.0 && episode.during(&load.count) < HICCUP.1 * unit;
        let mut symptom = describe(system, subject, sign, episode);
        symptom.is_harmful =
            !is_hiccup && added >= least && (mean >= 2.0 * usual || is_clear || added >= ROUTINE_SECONDS_MAX);
        symptom.is_minor = !(symptom.is_harmful || is_lasting && is_multiplied)
            && added < if is_lasting { NOTABLE_SECONDS.0 } else { NOTABLE_SECONDS.1 };
        symptom.severity = added / (added + least.max(ROUTINE_SECONDS_MAX));
        symptoms.push(symptom);
    }
}

/// Durations that grow from each sixth of the data to the next until they have multiplied. A test for a change takes that for noise.
fn climb(system: &System<'_>, load: &Load) -> Option<Episode> {
    let (first, end) = (first_step(&load.count), system.timeline.steps);
    let part = |sixth: usize| first + (end - first) * sixth / 6..first + (end - first) * (sixth + 1) / 6;
    let mean = |sixth| ratio(total(&load.seconds, &part(sixth)), total(&load.count, &part(sixth)));
    let is_climbing = (1..6).all(|sixth| mean(sixth) > mean(sixth - 1))
        && total(&load.count, &part(0)) >= HICCUP.1
        && mean(5) >= MULTIPLIED.1 * mean(0) + ROUTINE_SECONDS_MAX;
    is_climbing.then(|| Episode::new(part(1).start..end, Some(part(0)), 2.0 * SIGNIFICANCE_STRONG))
}

/// Traces for each span of an episode. The spans of one trace are slow together, so they count as one observation.
fn independence(system: &System<'_>, load: &Load, episode: &Episode) -> f64 {
    if load.slow.is_empty() {
        return 1.0;
    }
    let within = load.spans.iter().filter(|span| episode.steps.contains(&system.traces.steps[**span]));
    system.traces.independence(within.copied())
}
