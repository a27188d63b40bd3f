//! Restarts, OOM kills, saturation, queue lag and scrape targets that are down.

use crate::change::{Episode, Noise, SIGNIFICANCE_MIN, SIGNIFICANCE_STRONG, Test, logarithms, runs_of};
use crate::observations::{Measure, MeasureKind};
use crate::report::{Kind, Unit};
use crate::symptom::{Subject, Symptom, chart};
use crate::system::System;
use crate::timeline::{PRESENT_SECONDS, Timeline, quantile, total};
use crate::wording::{amount, counted, duration, window};
use std::collections::BTreeMap;
use std::ops::Range;

/// Share of a limit that is nearly all of it.
const FULL_SHARE: f64 = 0.9;
/// Restarts that are at most this far apart belong to one loop.
const LOOP_SECONDS_MAX: f64 = 1_800.0;
/// Time for which a queue must lag or a target be down before that is an incident.
const LASTING_SECONDS_MIN: f64 = 120.0;
/// Time for which a resource must have filled or been full before that is an incident. Batch jobs fill it for a while.
const FULL_SECONDS_MIN: f64 = 600.0;
/// Rise of a share that is more than noise, and the least rise of one that fills.
const RISE_SHARES: (f64, f64) = (0.005, 0.05);
/// Largest fall of a share that rises steadily.
const SETBACK_SHARE_MAX: f64 = 0.03;
/// A steady rise is an incident if it reaches the limit within this time.
const UNTIL_FULL_SECONDS_MAX: f64 = 86_400.0;
/// A sample of CPU usage tells of about this time before it.
const SAMPLE_DELAY_SECONDS: f64 = 60.0;
/// Share of the CPU usage that must be new for it to count as contention.
const CONTENTION_SEVERITY_MIN: f64 = 0.7;

/// The series of one metric for all instances of a workload.
struct Workload<'a> {
    system: &'a System<'a>,
    node: usize,
    measures: Vec<&'a Measure>,
}

pub fn detect(system: &System<'_>, measures: &[Measure], symptoms: &mut Vec<Symptom>) {
    let mut workloads: BTreeMap<(usize, u8, &str), Vec<&Measure>> = BTreeMap::new();
    for measure in measures {
        let name = if measure.service.is_empty() { &measure.instance } else { &measure.service };
        if let Some(node) = system.node_id(name) {
            workloads.entry((node, measure.kind as u8, &measure.title)).or_default().push(measure);
        }
    }
    for ((node, ..), measures) in workloads {
        let workload = Workload { system, node, measures };
        match workload.measures[0].kind {
            MeasureKind::Restarts => workload.restarts(Kind::Restarts, symptoms),
            MeasureKind::OomKills => workload.restarts(Kind::OomKills, symptoms),
            MeasureKind::Up => workload.outages(symptoms),
            _ => workload.gauges(symptoms),
        }
    }
}

/// Makes a rise of CPU usage harmful if requests or calls of its node were slower then. Neither would be enough alone.
pub fn confirm(system: &System<'_>, symptoms: &mut [Symptom]) {
    let mut slow: BTreeMap<usize, Vec<Range<usize>>> = BTreeMap::new();
    for one in
        symptoms.iter().filter(|one| matches!(one.sign, Kind::Latency | Kind::Network) && !one.is_minor)
    {
        // A server without CPU time accepts its calls late, which only its clients measure.
        let server =
            if let Subject::Calls(edge) = one.subject { Some(system.edges[edge].server) } else { None };
        for node in server.into_iter().chain([one.node]) {
            slow.entry(node).or_default().push(one.episode.steps.clone());
        }
    }
    let delay = system.timeline.steps_in(SAMPLE_DELAY_SECONDS);
    for symptom in symptoms
        .iter_mut()
        .filter(|one| one.chart.unit == Unit::Cores && one.severity >= CONTENTION_SEVERITY_MIN)
    {
        let own = &symptom.episode.steps;
        let is_felt = |steps: &Range<usize>| {
            2 * (steps.end + delay).min(own.end).saturating_sub(steps.start.max(own.start)) >= own.len()
        };
        symptom.is_harmful = !symptom.episode.is_recurring
            && slow.get(&symptom.node).is_some_and(|all| all.iter().any(is_felt));
    }
}

/// The unit of a gauge, the size below which its changes do not matter, and the least ratio that does.
fn scale_of(kind: MeasureKind) -> (Unit, f64, f64) {
    match kind {
        MeasureKind::CpuCores => (Unit::Cores, 0.1, 2.0),
        MeasureKind::MemoryBytes => (Unit::Bytes, 64e6, 1.6),
        MeasureKind::Saturation => (Unit::Share, 0.1, 1.25),
        MeasureKind::QueueLag => (Unit::Number, 20.0, 3.0),
        _ => (Unit::Number, 1.0, 3.0),
    }
}

fn median(values: &[f64], steps: &[Range<usize>]) -> f64 {
    let present = steps.iter().flat_map(|steps| &values[steps.clone()]).filter(|value| !value.is_nan());
    quantile(&mut present.copied().collect::<Vec<f64>>(), 0.5)
}

/// The time in which a share has risen steadily towards its limit. A test for a change takes the start of such a ramp for noise.
fn steady_rise(timeline: &Timeline, values: &[f64]) -> Option<Episode> {
    let first = values.iter().position(|value| !value.is_nan())?;
    let level = median(values, &[timeline.present()]);
    let (mut lowest, mut start) = (f64::INFINITY, timeline.steps);
    for (step, value) in values.iter().enumerate().skip(first + 1).rev() {
        // A share that has fallen before is freed now and then, as memory is by garbage collection.
        if *value > lowest + SETBACK_SHARE_MAX {
            return None;
        }
        if *value < lowest - RISE_SHARES.0 {
            (lowest, start) = (*value, step);
        }
    }
    let (steps, rise) = (start..timeline.steps, level - lowest);
    let seconds = timeline.seconds_of(&steps);
    let is_filling = rise >= RISE_SHARES.1.max(1.0 - level)
        && seconds >= FULL_SECONDS_MIN
        && (1.0 - level) / rise * seconds <= UNTIL_FULL_SECONDS_MAX;
    let baseline = std::iter::once(first..start).collect();
    is_filling.then_some(Episode {
        steps,
        baseline,
        significance: 2.0 * SIGNIFICANCE_STRONG,
        is_recurring: false,
    })
}

impl Workload<'_> {
    fn restarts(&self, kind: Kind, symptoms: &mut Vec<Symptom>) {
        let (timeline, name) = (&self.system.timeline, self.system.name(self.node));
        let mut counts = timeline.zeros();
        self.measures.iter().for_each(|measure| Timeline::add(&mut counts, &measure.values));
        let steps: Vec<usize> = (0..timeline.steps).filter(|step| counts[*step] > 0.0).collect();
        for run in steps.chunk_by(|a, b| b - a <= timeline.steps_in(LOOP_SECONDS_MAX)) {
            let mut steps = run[0]..run[run.len() - 1] + 1;
            let count = total(&counts, &steps);
            let is_loop = count >= if kind == Kind::OomKills { 2.0 } else { 3.0 };
            // A loop goes on until its next restart is overdue.
            let pause = run.windows(2).map(|two| two[1] - two[0]).max().unwrap_or(0);
            if is_loop && steps.end + pause >= timeline.steps {
                steps.end = timeline.steps;
            }
            let (verb, title) = if kind == Kind::OomKills {
                ("ran out of memory", "OOM kills")
            } else {
                ("restarted", "Restarts")
            };
            let text = format!("{name} {verb} {} {}", counted(count, "time"), window(timeline, &steps));
            let chart = chart(timeline, format!("{title} of {name}"), Unit::Number, counts.clone(), None);
            let measure =
                self.measures.iter().find(|measure| total(&timeline.counts(&measure.values), &steps) > 0.0);
            let episode =
                Episode { steps, significance: SIGNIFICANCE_MIN * (1.0 + count), ..Episode::default() };
            symptoms.push(Symptom {
                is_harmful: is_loop,
                severity: count / (count + 2.0),
                events: count,
                query: measure.and_then(|measure| measure.query.clone()),
                ..Symptom::new(self.node, kind, episode, text, chart)
            });
        }
    }

    fn outages(&self, symptoms: &mut Vec<Symptom>) {
        let (timeline, name) = (&self.system.timeline, self.system.name(self.node));
        for measure in &self.measures {
            let values = timeline.values(&measure.values);
            let mut is_down = false;
            let mut flag = |value: &f64| {
                is_down = if value.is_nan() { is_down } else { *value < 0.5 };
                is_down
            };
            for mut steps in runs_of(&values.iter().map(&mut flag).collect::<Vec<bool>>()) {
                steps.end =
                    steps.clone().rfind(|step| !values[*step].is_nan()).map_or(steps.end, |step| step + 1);
                let is_lasting = timeline.seconds_of(&steps) >= LASTING_SECONDS_MIN;
                if !is_lasting && steps.end < timeline.settled {
                    continue;
                }
                let is_harmful = is_lasting && values[..steps.start].iter().any(|value| *value >= 0.5);
                let span = duration(timeline.seconds_of(&steps));
                let text = format!("The scrape target {} of {name} was down for {span}", measure.instance);
                let chart = chart(
                    timeline,
                    format!("Scrapes of {}", measure.instance),
                    Unit::Number,
                    values.clone(),
                    Some(1.0),
                );
                let episode = Episode { steps, significance: SIGNIFICANCE_STRONG, ..Episode::default() };
                let symptom = Symptom::new(self.node, Kind::Unreachable, episode, text, chart);
                symptoms.push(Symptom { is_harmful, severity: 0.3, query: measure.query.clone(), ..symptom });
            }
        }
    }

    /// Each instance is compared with its own past. A new instance has none, and takes that of the highest of its workload.
    fn gauges(&self, symptoms: &mut Vec<Symptom>) {
        let timeline = &self.system.timeline;
        let mut highest = vec![f64::NAN; timeline.steps];
        for measure in &self.measures {
            highest
                .iter_mut()
                .zip(timeline.values(&measure.values))
                .for_each(|(high, value)| *high = high.max(value));
        }
        for measure in &self.measures {
            let mut values = timeline.values(&measure.values);
            let first = values.iter().position(|value| !value.is_nan()).unwrap_or(0);
            values[..first].copy_from_slice(&highest[..first]);
            let (_, floor, factor) = scale_of(measure.kind);
            let (sums, weights) = logarithms(&values, floor, &|_| 1.0);
            let mut episodes = Test::new(Noise::Gaussian, &sums, &weights, factor, timeline).episodes();
            // A short peak is a start or a garbage collection, unless it is the newest value and the first of its kind.
            let last = values.iter().rposition(|value| !value.is_nan()).unwrap_or(0);
            episodes.retain(|episode| {
                let is_lasting = timeline.seconds_of(&episode.steps) >= LASTING_SECONDS_MIN;
                episode.steps.end > first && (is_lasting || episode.steps.end > last && !episode.is_recurring)
            });
            let is_share = measure.kind == MeasureKind::Saturation;
            episodes.retain(|episode| {
                !is_share || values[episode.steps.clone()].iter().any(|value| *value >= 0.75)
            });
            let is_full = is_share && median(&values, &[timeline.present()]) >= FULL_SHARE;
            if is_full && !episodes.iter().any(|episode| timeline.is_ongoing(&episode.steps)) {
                let start =
                    values.iter().rposition(|value| *value < FULL_SHARE).map_or(first, |step| step + 1);
                let steps = start.min(timeline.present().start)..timeline.steps;
                episodes.push(Episode { steps, significance: SIGNIFICANCE_STRONG, ..Episode::default() });
            }
            let mut own: Vec<Symptom> =
                episodes.into_iter().map(|episode| self.describe(measure, &values, episode)).collect();
            let is_ongoing = |one: &Symptom| timeline.is_ongoing(&one.episode.steps);
            if is_full
                && !own.iter().any(|one| is_ongoing(one) && one.is_incident())
                && let Some(episode) = steady_rise(timeline, &values)
            {
                own.retain(|one| one.episode.steps.end <= episode.steps.start);
                own.push(self.describe(measure, &values, episode));
            }
            symptoms.extend(own);
        }
    }

    fn describe(&self, measure: &Measure, values: &[f64], episode: Episode) -> Symptom {
        let (timeline, name) = (&self.system.timeline, self.system.name(self.node));
        let (unit, floor, _) = scale_of(measure.kind);
        let peak = values[episode.steps.clone()].iter().copied().fold(0.0, f64::max);
        let usual = Some(median(values, &episode.baseline)).filter(|usual| !usual.is_nan());
        let place = if measure.instance.is_empty() || *measure.instance == *name {
            String::new()
        } else {
            format!(" on {}", measure.instance)
        };
        let comparison = usual.map_or(", which is nearly full".to_owned(), |usual| {
            format!(", up from {}", amount(usual, unit))
        });
        let when = window(timeline, &episode.steps);
        let text =
            format!("{name}: {}{place} reached {} {when}{comparison}", measure.title, amount(peak, unit));
        let chart =
            chart(timeline, format!("{} of {name}{place}", measure.title), unit, values.to_vec(), usual);
        let is_lag = measure.kind == MeasureKind::QueueLag;
        let is_lasting = timeline.seconds_of(&episode.steps) >= LASTING_SECONDS_MIN && !episode.is_recurring;
        let limit = match measure.kind {
            MeasureKind::Saturation => 1.0,
            MeasureKind::Other if measure.title.contains("percent") && peak <= 100.0 => 100.0,
            _ => f64::INFINITY,
        };
        let last =
            episode.steps.end.saturating_sub(timeline.steps_in(PRESENT_SECONDS)).max(episode.steps.start)
                ..episode.steps.end;
        let has_filled = usual.is_some()
            && median(values, &[last]) >= FULL_SHARE * limit
            && timeline.seconds_of(&episode.steps) >= FULL_SECONDS_MIN;
        Symptom {
            is_harmful: is_lasting && (is_lag || has_filled),
            severity: usual.map_or(0.0, |usual| 1.0 - (usual + floor) / (peak + floor)),
            query: measure.query.clone(),
            ..Symptom::new(
                self.node,
                if is_lag { Kind::QueueLag } else { Kind::Saturation },
                episode,
                text,
                chart,
            )
        }
    }
}
