//! Detects requests and calls that fail or are slow, and calls that multiply.
//!
//! `detect` runs `failures` and `slowness` on each service, operation and edge. For an edge to an
//! instrumented server, only the time between client and server is tested for slowness, because the server's
//! own time is tested at the server.

use crate::change::{
    Episode, Noise, SIGNIFICANCE_MIN, SIGNIFICANCE_STRONG, Test, contrast_of_shares, logarithms, runs_of,
};
use crate::describe::describe;
use crate::report::Kind;
use crate::symptom::{Subject, Symptom};
use crate::system::{Load, System};
use crate::thresholds::requests::{
    ADDED_CALLS_MIN, ADDED_SECONDS_MIN, BRIEF_NOTABLE_SECONDS_MIN, CHRONIC_FAILURES_MIN,
    CHRONIC_INCIDENT_SHARE_MIN, CHRONIC_SHARE_MIN, CLEAR_FACTOR, CLEAR_SECONDS_MIN, FAILURES_FACTOR,
    FELT_FACTOR, FELT_SECONDS_MIN, HARMFUL_FAILURES_MIN, HEALTHY_START_SECONDS_MIN, HICCUP_REQUESTS_MAX,
    HICCUP_SECONDS_MAX, LASTING_NOTABLE_SECONDS_MIN, LASTING_SECONDS_MIN, MULTIPLIED_FACTOR,
    MULTIPLIED_REQUESTS_MIN, MULTIPLIED_SECONDS_MIN, PHASE_PAUSE_SECONDS_MIN, PHASE_SHARE_MIN,
    PHASES_SHARE_MIN, RETRIES_FACTOR, ROUTINE_SECONDS_MAX, SHARE_RISE_MIN, SLOW_ODDS_FACTOR, SLOWER_FACTOR,
    STARK_FACTOR, STARK_SECONDS_MIN, STARK_SHARE_MIN, STEP_WEIGHT_MAX, WAIT_SECONDS_MIN,
};
use crate::timeline::{first_step, ratio, ratios, total};
use std::ops::Range;

pub fn detect(system: &System<'_>, symptoms: &mut Vec<Symptom>) {
    for (id, node) in system.services().filter(|(_, node)| node.is_instrumented()) {
        let operations = node.operations.iter().enumerate().map(|(index, (_, load))| (Some(index), load));
        for (operation, load) in [(None, &node.requests)].into_iter().chain(operations) {
            failures(system, Subject::Requests(id, operation), load, symptoms);
            slowness(system, Subject::Requests(id, operation), Kind::Latency, load, symptoms);
        }
    }
    for (id, edge) in
        system.edges.iter().enumerate().filter(|(_, edge)| !edge.calls.count.is_empty() && !edge.is_auxiliary)
    {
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
        let test = Test::new(Noise::Poisson, &edge.calls.count, requests, RETRIES_FACTOR, &system.timeline);
        let unit = edge.calls.unit(&system.traces);
        for episode in (Test { difference: ADDED_CALLS_MIN, episode_steps: 2, unit, ..test }).episodes() {
            let is_minor = system.timeline.seconds_of(&episode.steps) < LASTING_SECONDS_MIN;
            symptoms.push(Symptom { is_minor, ..describe(system, subject, Kind::Retries, episode) });
        }
    }
}

fn failures(system: &System<'_>, subject: Subject, load: &Load, symptoms: &mut Vec<Symptom>) {
    let test = Test::new(Noise::Binomial, &load.failed, &load.count, FAILURES_FACTOR, &system.timeline);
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
            share >= CHRONIC_INCIDENT_SHARE_MIN && matches!(subject, Subject::Requests(_, None))
        } else {
            symptom.events >= HARMFUL_FAILURES_MIN * unit
        };
        symptom.severity = (share - usual).max(0.0).sqrt();
        symptoms.push(symptom);
    }
}

/// Returns the episode of failures that are still ongoing and began too early to be tested against a baseline.
fn chronic_failures(system: &System<'_>, load: &Load, unit: f64) -> Option<Episode> {
    let steps = first_step(&load.count)..system.timeline.steps;
    let is_high = |steps| ratio(total(&load.failed, steps), total(&load.count, steps)) >= CHRONIC_SHARE_MIN;
    let present = system.timeline.present();
    let is_chronic =
        is_high(&steps) && is_high(&present) && total(&load.failed, &steps) >= CHRONIC_FAILURES_MIN * unit;
    if !is_chronic {
        return None;
    }
    let onset = first_step(&load.failed).max(steps.start);
    let healthy = steps.start..onset;
    let failing = onset..steps.end;
    let share = |steps| (total(&load.failed, steps), total(&load.count, steps));
    let has_healthy_start = system.timeline.seconds_of(&healthy) >= HEALTHY_START_SECONDS_MIN
        && contrast_of_shares(share(&healthy), share(&failing)) >= SIGNIFICANCE_STRONG * unit;
    let (steps, baseline) = if has_healthy_start { (failing, Some(healthy)) } else { (steps, None) };
    Some(Episode::new(steps, baseline, SIGNIFICANCE_STRONG))
}

/// Adds the symptoms for episodes in which `load` was slower. With spans, the share of slow requests is
/// tested. With aggregates only, the logarithm of the mean duration is tested. A steady `climb` replaces the
/// result if the test finds no strong ongoing episode.
fn slowness(system: &System<'_>, subject: Subject, sign: Kind, load: &Load, symptoms: &mut Vec<Symptom>) {
    let timeline = &system.timeline;
    let unit = load.unit(&system.traces);
    let episodes = if load.slow.is_empty() {
        let weight = |step: usize| (load.count[step] / unit).min(STEP_WEIGHT_MAX);
        let (sums, weights) = logarithms(&ratios(&load.seconds, &load.count), ADDED_SECONDS_MIN, &weight);
        Test { episode_steps: 2, ..Test::new(Noise::Gaussian, &sums, &weights, SLOWER_FACTOR, timeline) }
            .episodes()
    } else {
        let test = Test::new(Noise::Binomial, &load.slow, &load.count, SLOW_ODDS_FACTOR, timeline);
        Test { difference: SHARE_RISE_MIN, unit, ..test }.episodes()
    };
    let has_onset =
        |one: &Episode| timeline.is_ongoing(&one.steps) && one.significance >= SIGNIFICANCE_STRONG;
    let climb = climb(system, load).filter(|_| !episodes.iter().any(has_onset));
    let divided = || episodes.into_iter().flat_map(|episode| phases(system, load, episode)).collect();
    for mut episode in climb.map_or_else(divided, |climb| vec![climb]) {
        let (usual, mean) = episode.levels(&load.seconds, &load.count);
        let added = mean - usual;
        episode.significance *= independence(system, load, &episode);
        if added < ADDED_SECONDS_MIN
            || mean < usual * SLOWER_FACTOR
            || episode.significance < SIGNIFICANCE_MIN
        {
            continue;
        }
        let seconds = timeline.seconds_of(&episode.steps);
        let is_stark = seconds >= STARK_SECONDS_MIN
            && mean >= STARK_FACTOR * usual
            && episode.levels(&load.slow, &load.count).1 >= STARK_SHARE_MIN;
        let is_lasting = seconds >= LASTING_SECONDS_MIN || is_stark;
        let is_multiplied =
            mean >= MULTIPLIED_FACTOR * usual && episode.during(&load.count) >= MULTIPLIED_REQUESTS_MIN;
        let is_clear = added >= CLEAR_SECONDS_MIN && mean >= CLEAR_FACTOR * usual;
        // The minimum added time that counts as harmful. Brief or recurring slowness needs more.
        let least = match sign {
            Kind::QueueLag => WAIT_SECONDS_MIN,
            _ if episode.is_recurring || !is_lasting => ROUTINE_SECONDS_MAX,
            _ if is_multiplied => MULTIPLIED_SECONDS_MIN,
            _ => FELT_SECONDS_MIN,
        };
        let is_hiccup =
            seconds < HICCUP_SECONDS_MAX && episode.during(&load.count) < HICCUP_REQUESTS_MAX * unit;
        let mut symptom = describe(system, subject, sign, episode);
        symptom.is_harmful = !is_hiccup
            && added >= least
            && (mean >= FELT_FACTOR * usual || is_clear || added >= ROUTINE_SECONDS_MAX);
        symptom.is_minor = !(symptom.is_harmful || is_lasting && is_multiplied)
            && added < if is_lasting { LASTING_NOTABLE_SECONDS_MIN } else { BRIEF_NOTABLE_SECONDS_MIN };
        symptom.severity = added / (added + least.max(ROUTINE_SECONDS_MAX));
        symptoms.push(symptom);
    }
}

/// Splits an episode into its worst phases, if slight slowness, as on a busy host, surrounds or connects
/// them. Otherwise the episode's mean would describe none of the phases, and separate incidents would become
/// one.
fn phases(system: &System<'_>, load: &Load, episode: Episode) -> Vec<Episode> {
    let (usual, mean) = episode.levels(&load.seconds, &load.count);
    let is_bad = |step: usize| {
        episode.steps.contains(&step)
            && ratio(load.seconds[step], load.count[step]) - usual >= PHASE_SHARE_MIN * (mean - usual)
    };
    let is_pause = |steps: Range<usize>| {
        system.timeline.seconds_of(&steps) >= PHASE_PAUSE_SECONDS_MIN
            && total(&load.count, &steps) >= HICCUP_REQUESTS_MAX
    };
    let runs = runs_of(&Vec::from_iter((0..system.timeline.steps).map(is_bad)));
    let phases = Vec::from_iter(
        runs.chunk_by(|a, b| !is_pause(a.end..b.start)).map(|runs| runs[0].start..runs[runs.len() - 1].end),
    );
    let (Some(first), Some(last)) = (phases.first(), phases.last()) else { return vec![episode] };
    let has_pause = phases.len() > 1
        || is_pause(episode.steps.start..first.start)
        || is_pause(last.end..episode.steps.end);
    // Isolated slow steps come from rare slow requests and do not count as phases.
    let is_lasting = |steps: &Range<usize>| system.timeline.seconds_of(steps) >= PHASE_PAUSE_SECONDS_MIN;
    let lasting_seconds: f64 =
        phases.iter().filter(|steps| is_lasting(steps)).map(|steps| total(&load.seconds, steps)).sum();
    if !has_pause || lasting_seconds < PHASES_SHARE_MIN * episode.during(&load.seconds) {
        return vec![episode];
    }
    phases.into_iter().filter(is_lasting).map(|steps| Episode { steps, ..episode.clone() }).collect()
}

/// Detects durations that grow from each sixth of the data to the next, until they are a multiple of the initial value. The change test
/// mistakes such growth for noise.
fn climb(system: &System<'_>, load: &Load) -> Option<Episode> {
    let first = first_step(&load.count);
    let end = system.timeline.steps;
    let part = |sixth: usize| first + (end - first) * sixth / 6..first + (end - first) * (sixth + 1) / 6;
    let mean = |sixth| ratio(total(&load.seconds, &part(sixth)), total(&load.count, &part(sixth)));
    let is_climbing = (1..6).all(|sixth| mean(sixth) > mean(sixth - 1))
        && total(&load.count, &part(0)) >= HICCUP_REQUESTS_MAX
        && mean(5) >= MULTIPLIED_FACTOR * mean(0) + ROUTINE_SECONDS_MAX;
    is_climbing.then(|| Episode::new(part(1).start..end, Some(part(0)), 2.0 * SIGNIFICANCE_STRONG))
}

/// Returns the number of distinct traces in an episode divided by its number of spans, which scales down its
/// significance. The spans of one trace are slow together, so they count as one observation.
fn independence(system: &System<'_>, load: &Load, episode: &Episode) -> f64 {
    if load.slow.is_empty() {
        return 1.0;
    }
    let within = load.spans.iter().filter(|span| episode.steps.contains(&system.traces.steps[**span]));
    system.traces.independence(within.copied())
}
