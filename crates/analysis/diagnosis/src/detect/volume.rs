//! Detects traffic that falls or surges, and data that stops.
//!
//! All cases use `changes`, a Poisson change test that keeps only abrupt changes, so that the daily traffic
//! curve is ignored. `detect` applies it to the whole system and to each service. `detect_absent` finds
//! services that stopped too long ago for that test, by comparing with earlier days.

use crate::baseline::{Baseline, mean, name_of};
use crate::change::{Episode, Noise, Test};
use crate::describe::describe;
use crate::observations::Instance;
use crate::queries;
use crate::report::{Kind, Unit};
use crate::symptom::{Standing, Subject, Symptom, chart};
use crate::system::{Node, System, WHOLE};
use crate::thresholds::volume::{
    BASELINE_FACTOR_MAX, FALL_FACTOR, HARMFUL_FALL_SECONDS_MIN, NOTABLE_FACTOR, NOTABLE_REQUESTS_MIN,
    NOTABLE_SECONDS_MIN, ONSET_SECONDS, PAUSE_SECONDS_MIN, SILENT_FACTOR, STEADY_SECONDS_MIN, SURGE_FACTOR,
    WORKING_REQUESTS_MIN,
};
use crate::timeline::{Timeline, first_step, overlap, quantile, ratio, total};
use crate::wording::{duration, number, window};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

pub fn detect(system: &System<'_>, symptoms: &mut Vec<Symptom>) {
    let timeline = &system.timeline;
    let whole = &system.nodes[WHOLE];
    let all = timeline.sum([&whole.requests.count, &whole.lines]);
    let unit = system.traces.unit(system.traces.order.iter().copied()).unwrap_or(1.0);
    let blackouts = silences(timeline, (&all, unit), system.first_step());
    for (counts, unit, noun) in [(&whole.requests.count, unit, "requests"), (&whole.lines, 1.0, "log lines")]
    {
        for episode in silences(timeline, (counts, unit), first_step(counts)) {
            let mut symptom = silence(system, WHOLE, noun, counts, episode);
            let steps = &symptom.episode.steps;
            if blackouts.iter().any(|one| overlap(&one.steps, steps, 0)) {
                let span = duration(timeline.seconds_of(steps));
                symptom.text = format!("No spans or logs arrived from any service for {span}");
            }
            symptoms.push(Symptom { is_harmful: !symptom.episode.is_recurring, severity: 1.0, ..symptom });
        }
    }
    for (id, node) in system.services() {
        if node.is_instrumented() {
            traffic(system, id, symptoms);
        } else {
            fewer_lines(system, id, symptoms);
        }
        for episode in silences(timeline, (&node.lines, 1.0), first_step(&whole.lines)) {
            let lived = timeline.seconds_of(&(first_step(&node.lines)..episode.steps.start));
            let is_working = episode.during(&node.requests.count) >= WORKING_REQUESTS_MIN;
            let is_steady = lived >= STEADY_SECONDS_MIN
                && first_step(&node.lines) <= system.first_step() + timeline.steps_in(PAUSE_SECONDS_MIN);
            let is_harmful = !episode.is_recurring && (is_working || is_steady);
            let standing = if is_harmful && !is_working { Standing::Suspect } else { Standing::Unclear };
            symptoms.push(Symptom {
                is_harmful,
                is_indirect: true,
                standing,
                ..silence(system, id, "log lines", &node.lines, episode)
            });
        }
    }
}

/// Detects services that stopped too long ago for the grid to show their usual rate. This is an incident if they were steadily active at
/// this time on all earlier days.
pub fn detect_absent(system: &mut System<'_>, baseline: &Baseline<'_>, symptoms: &mut Vec<Symptom>) {
    let timeline = system.timeline;
    let is_complete = !system.observations.is_incomplete;
    let has_data =
        |day: &&System<'_>| !day.observations.has_only_volumes && day.first_step() < day.timeline.steps;
    let days = Vec::from_iter(baseline.0.iter().filter(has_data).filter(|_| is_complete));
    let activity = |timeline: &Timeline, node: &Node| timeline.sum([&node.lines, &node.requests.count]);
    // For each node, the days on which it was active throughout, with its rate per second on each.
    let mut steady = BTreeMap::<_, Vec<_>>::new();
    for (day, node) in days.iter().flat_map(|day| day.nodes.iter().map(move |node| (day, node))) {
        let counts = activity(&day.timeline, node);
        if counts.chunks(day.timeline.steps_in(2.0 * PAUSE_SECONDS_MIN)).all(|part| mean(part) > 0.0) {
            steady.entry(&node.name).or_default().push((day, mean(&counts) / day.timeline.step_seconds));
        }
    }
    for (name, own) in steady {
        let Some(id) = (if name.is_empty() { Some(WHOLE) } else { system.add_node(name) }) else { continue };
        let counts = activity(&timeline, &system.nodes[id]);
        let steps = counts.iter().rposition(|count| *count > 0.0).map_or(0, |last| last + 1)..timeline.steps;
        let is_same = |one: &Symptom| {
            one.node == id
                && matches!(one.sign, Kind::Silence | Kind::TrafficDrop)
                && timeline.is_ongoing(&one.episode.steps)
        };
        if timeline.seconds_of(&steps) < ONSET_SECONDS
            || symptoms.iter().any(|one| is_same(one) && one.is_incident())
        {
            continue;
        }
        symptoms.retain(|one| !is_same(one));
        let span = duration(timeline.seconds_of(&steps));
        let day = name_of(system, own[0].0);
        let name = if id == WHOLE { "any service" } else { name };
        let text = format!("No data arrived from {name} for at least {span}, unlike at the same time {day}");
        let episode = Episode::against_earlier_day(steps, f64::MAX);
        let mut symptom = silence(system, id, "log lines and requests", &counts, episode);
        symptom.chart.baseline = Some(own[0].1);
        symptoms.push(Symptom { text, is_harmful: own.len() == days.len(), ..symptom });
    }
}

/// Detects hosts and zones whose processes all stop logging. An autoscaler removes hosts too, so such a
/// symptom is minor and serves only as evidence.
pub fn detect_places(system: &System<'_>, instances: &[Instance], symptoms: &mut Vec<Symptom>) {
    let mut places: BTreeMap<usize, (Vec<f64>, BTreeSet<usize>)> = BTreeMap::new();
    for (id, node) in system.services() {
        for process in node.processes.values() {
            let Some(logs) = process.instance.and_then(|index| instances[index].logs.as_ref()) else {
                continue;
            };
            for place in process.places.into_iter().flatten() {
                let (lines, services) =
                    places.entry(place).or_insert_with(|| (system.timeline.zeros(), BTreeSet::new()));
                Timeline::add(lines, &logs.lines);
                services.insert(id);
            }
        }
    }
    for (place, (lines, services)) in places.iter().filter(|(_, (_, services))| services.len() > 1) {
        for episode in silences(&system.timeline, (lines, 1.0), first_step(lines)) {
            let severity = services.len() as f64 / system.nodes.len() as f64;
            let symptom = silence(system, *place, "log lines", lines, episode);
            symptoms.push(Symptom {
                is_minor: true,
                standing: Standing::Down,
                severity,
                query: None,
                ..symptom
            });
        }
    }
}

fn traffic(system: &System<'_>, node: usize, symptoms: &mut Vec<Symptom>) {
    let timeline = &system.timeline;
    let counts = &system.nodes[node].requests.count;
    let subject = Subject::Requests(node, None);
    let unit = system.nodes[node].requests.unit(&system.traces);
    let is_minor = |episode: &Episode| {
        let (usual, rate) = episode.rates(counts);
        timeline.seconds_of(&episode.steps) < NOTABLE_SECONDS_MIN
            && (rate - usual).abs() * (episode.steps.len() as f64) < NOTABLE_REQUESTS_MIN * unit
            && usual.max(rate) < NOTABLE_FACTOR * usual.min(rate)
    };
    for episode in
        changes(timeline, (counts, unit), first_step(&system.nodes[WHOLE].requests.count), FALL_FACTOR)
    {
        let (usual, rate) = episode.rates(counts);
        let is_minor = is_minor(&episode);
        let baseline_steps: usize = episode.baseline.iter().map(Range::len).sum();
        let is_end_of_burst = baseline_steps < timeline.steps_in(ONSET_SECONDS)
            && episode.steps.len() > BASELINE_FACTOR_MAX * baseline_steps
            && usual < NOTABLE_FACTOR * rate;
        let is_harmful = !is_minor
            && !is_end_of_burst
            && !episode.is_recurring
            && timeline.seconds_of(&episode.steps) >= HARMFUL_FALL_SECONDS_MIN;
        let severity = (1.0 - ratio(rate, usual)) / 2.0;
        symptoms.push(Symptom {
            is_harmful,
            is_minor,
            severity,
            standing: if is_harmful && rate <= SILENT_FACTOR * usual {
                Standing::Suspect
            } else {
                Standing::Unclear
            },
            ..describe(system, subject, Kind::TrafficDrop, episode)
        });
    }
    for episode in changes(timeline, (counts, unit), first_step(counts), SURGE_FACTOR) {
        symptoms.push(Symptom {
            is_minor: is_minor(&episode),
            ..describe(system, subject, Kind::TrafficSurge, episode)
        });
    }
}

/// Detects a drop in the log lines of a service whose requests are not counted, for which this is the only
/// sign of less work. A changed setting can also reduce the lines, so this is not an incident.
fn fewer_lines(system: &System<'_>, node: usize, symptoms: &mut Vec<Symptom>) {
    let timeline = &system.timeline;
    let lines = &system.nodes[node].lines;
    if lines.is_empty() {
        return;
    }
    for episode in changes(timeline, (lines, 1.0), first_step(&system.nodes[WHOLE].lines), FALL_FACTOR) {
        let (usual, rate) = episode.rates(lines);
        if rate > SILENT_FACTOR * usual
            && timeline.seconds_of(&episode.steps) >= NOTABLE_SECONDS_MIN
            && !episode.is_recurring
        {
            let [before, now] = [usual, rate].map(|count| number(count / timeline.step_seconds));
            let text = format!(
                "{} logged {now} lines a second {}, down from {before}",
                system.name(node),
                window(timeline, &episode.steps)
            );
            let kind = Kind::TrafficDrop;
            let severity = (1.0 - rate / usual) / 2.0;
            symptoms.push(Symptom {
                kind,
                sign: kind,
                text,
                severity,
                ..silence(system, node, "log lines", lines, episode)
            });
        }
    }
}

/// Returns the abrupt changes in a steady rate. `unit` is the [unit](Test::unit) of the counts. The step `first` is skipped, because the
/// data begins partway through it.
fn changes(timeline: &Timeline, (counts, unit): (&[f64], f64), first: usize, factor: f64) -> Vec<Episode> {
    let weights = timeline.ones(first + 1..timeline.settled);
    let test = Test::new(Noise::Poisson, counts, &weights, factor, timeline);
    let mut episodes = Test { episode_steps: timeline.steps_in(PAUSE_SECONDS_MIN), unit, ..test }.episodes();
    // Keep an episode only if the change shows between the windows right before and after its start, and the
    // rate before it was steady.
    episodes.retain(|episode| {
        let start = episode.steps.start;
        let length = timeline.steps_in(ONSET_SECONDS).max(2);
        let rate = |steps: Range<usize>| ratio(total(counts, &steps), steps.len() as f64);
        let before = rate(start.saturating_sub(length).max(first + 1)..start);
        let after = rate(start..(start + length).min(episode.steps.end));
        let blocks = counts[first + 1..start].chunks(timeline.steps_in(PAUSE_SECONDS_MIN));
        let mut rates: Vec<f64> =
            blocks.map(|block| block.iter().sum::<f64>() / block.len() as f64).collect();
        if factor < 1.0 {
            // The lower quartile is 0 for a job that runs only now and then.
            after <= before * factor && episode.rates(counts).1 < quantile(&mut rates, 0.25) * factor.sqrt()
        } else {
            after >= before * factor.sqrt() && quantile(&mut rates, 0.5) > 0.0
        }
    });
    episodes
}

fn silences(timeline: &Timeline, (counts, unit): (&[f64], f64), first: usize) -> Vec<Episode> {
    let mut episodes = changes(timeline, (counts, unit), first, SILENT_FACTOR);
    for episode in &mut episodes {
        // The last data arrived somewhere within the first step.
        let steps = &mut episode.steps;
        steps.start += usize::from(counts[steps.start] > 0.0 && steps.len() > 1);
    }
    episodes
}

fn silence(system: &System<'_>, node: usize, noun: &str, counts: &[f64], episode: Episode) -> Symptom {
    let timeline = &system.timeline;
    let usual = episode.rates(counts).0 / timeline.step_seconds;
    let name = if node == WHOLE { "any service" } else { system.name(node) };
    let span = duration(timeline.seconds_of(&episode.steps));
    let almost = if episode.during(counts) > 0.0 { "Almost no" } else { "No" };
    let text = format!("{almost} {noun} arrived from {name} for {span}, down from {}/s", number(usual));
    let values = counts.iter().map(|count| count / timeline.step_seconds).collect();
    let chart = chart(timeline, format!("Rate of {noun} from {name}"), Unit::PerSecond, values, Some(usual));
    let query = (node != WHOLE).then(|| queries::lines(system, name));
    let subject = if noun == "requests" { Subject::Other } else { Subject::Lines };
    Symptom { subject, query, ..Symptom::new(node, Kind::Silence, episode, text, chart) }
}
