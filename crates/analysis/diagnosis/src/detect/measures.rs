//! Detects restarts, OOM kills, saturation and queue lag in metrics.
//!
//! `detect` groups the series by node and metric into a `Workload`, and dispatches on their kind. Restarts
//! are grouped into crash loops (`restarts`). Gauges get a change test for each instance (`gauges`), plus
//! checks for a resource that is already full or fills steadily, which that test misses. `describe` then
//! decides whether an episode is harmful.

use crate::change::{Episode, Noise, SIGNIFICANCE_MIN, SIGNIFICANCE_STRONG, Test, logarithms};
use crate::observations::{Measure, MeasureKind};
use crate::report::{Chart, Kind, Unit};
use crate::symptom::{Standing, Subject, Symptom, chart};
use crate::system::{Role, System, WHOLE, owner_of};
use crate::thresholds::measures::{
    CONTENTION_SEVERITY_MIN, CPU_FACTOR, CPU_FLOOR_CORES, EXHAUSTED_SHARE, FILLING_SHARE_MIN,
    FULL_SECONDS_MIN, FULL_SHARE, GAUGE_FACTOR, GROWING_LAG_FLOOR_MESSAGES, HIGH_SHARE, LAG_FLOOR_MESSAGES,
    LASTING_SECONDS_MIN, LOOP_OOM_KILLS_MIN, LOOP_RESTARTS_MIN, LOOP_SECONDS_MAX, MEMORY_FACTOR,
    MEMORY_FLOOR_BYTES, NOISE_SHARE_MAX, SAMPLE_DELAY_SECONDS, SATURATION_FACTOR, SATURATION_FLOOR_SHARE,
    SETBACK_SHARE_MAX, UNTIL_FULL_SECONDS_MAX,
};
use crate::timeline::{PRESENT_SECONDS, Timeline, quantile, total};
use crate::wording::{self, amount, counted, window};
use std::collections::BTreeMap;
use std::ops::Range;

/// The series of one metric for all instances of a workload.
pub struct Workload<'a> {
    pub system: &'a System<'a>,
    pub node: usize,
    pub measures: Vec<&'a Measure>,
    /// For each host, the number of its measures that have a value in each step.
    pub host_samples: &'a BTreeMap<usize, Vec<f64>>,
}

pub fn detect(system: &System<'_>, measures: &[Measure], symptoms: &mut Vec<Symptom>) {
    let mut workloads: BTreeMap<(usize, u8, &str), Vec<&Measure>> = BTreeMap::new();
    let mut host_samples = BTreeMap::new();
    for measure in measures {
        if let Some(node) = system.node_id(owner_of(measure)) {
            workloads.entry((node, measure.kind as u8, &measure.title)).or_default().push(measure);
            let is_gauge = matches!(
                measure.kind,
                MeasureKind::Saturation | MeasureKind::CpuCores | MeasureKind::MemoryBytes
            );
            if is_gauge && system.nodes[node].role == Role::Host {
                let samples: Vec<f64> =
                    measure.values.iter().map(|value| f64::from(!value.is_nan())).collect();
                Timeline::add(host_samples.entry(node).or_insert_with(|| system.timeline.zeros()), &samples);
            }
        }
    }
    for ((node, ..), measures) in workloads {
        let workload = Workload { system, node, measures, host_samples: &host_samples };
        match workload.measures[0].kind {
            MeasureKind::Restarts => workload.restarts(Kind::Restarts, symptoms),
            MeasureKind::OomKills => workload.restarts(Kind::OomKills, symptoms),
            MeasureKind::Up | MeasureKind::Availability => workload.outages(symptoms),
            MeasureKind::Faults => workload.faults(symptoms),
            MeasureKind::Errors => workload.events(symptoms),
            _ => workload.gauges(symptoms),
        }
    }
}

/// Marks a rise of CPU usage as harmful if requests or calls of its node were slower at the same time. Neither sign is enough
/// alone.
pub fn confirm(system: &System<'_>, symptoms: &mut [Symptom]) {
    let mut slow: BTreeMap<usize, Vec<Range<usize>>> = BTreeMap::new();
    for one in
        symptoms.iter().filter(|one| matches!(one.sign, Kind::Latency | Kind::Network) && !one.is_minor)
    {
        // A server that is starved of CPU accepts its calls late, and only its clients measure that delay.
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
        // Slowness confirms the rise if it covers at least half of it, allowing for the delay of CPU samples.
        let is_felt = |steps: &Range<usize>| {
            2 * (steps.end + delay).min(own.end).saturating_sub(steps.start.max(own.start)) >= own.len()
        };
        symptom.is_harmful |= !symptom.episode.is_recurring
            && slow.get(&symptom.node).is_some_and(|all| all.iter().any(is_felt));
        if symptom.is_harmful {
            symptom.standing = Standing::Exhausted;
        }
    }
}

/// Returns the unit of a gauge, the size below which its changes do not matter, and the smallest ratio that does matter.
fn scale_of(kind: MeasureKind) -> (Unit, f64, f64) {
    match kind {
        MeasureKind::CpuCores => (Unit::Cores, CPU_FLOOR_CORES, CPU_FACTOR),
        MeasureKind::MemoryBytes => (Unit::Bytes, MEMORY_FLOOR_BYTES, MEMORY_FACTOR),
        MeasureKind::Saturation => (Unit::Share, SATURATION_FLOOR_SHARE, SATURATION_FACTOR),
        MeasureKind::QueueLag => (Unit::Number, GROWING_LAG_FLOOR_MESSAGES, GAUGE_FACTOR),
        _ => (Unit::Number, 1.0, GAUGE_FACTOR),
    }
}

fn median(values: &[f64], steps: &[Range<usize>]) -> f64 {
    let present = steps.iter().flat_map(|steps| &values[steps.clone()]).filter(|value| !value.is_nan());
    quantile(&mut present.copied().collect::<Vec<f64>>(), 0.5)
}

/// Whether a lag is large, or grows in each third of its episode, as under a consumer that has stopped or cannot keep up.
fn is_backlog(values: &[f64], steps: &Range<usize>, usual: f64) -> bool {
    let bound = |third: usize| steps.start + steps.len() * third / 3;
    let [first, second, last] =
        [0, 1, 2].map(|third| median(values, std::slice::from_ref(&(bound(third)..bound(third + 1)))));
    second + LAG_FLOOR_MESSAGES >= GAUGE_FACTOR * (usual + LAG_FLOOR_MESSAGES)
        || first < second && second < last
}

/// Returns the episode in which a used share rose steadily towards its limit. The change test mistakes the start of such a ramp for noise.
fn steady_rise(timeline: &Timeline, values: &[f64]) -> Option<Episode> {
    let first = values.iter().position(|value| !value.is_nan())?;
    let level = median(values, &[timeline.present()]);
    let mut lowest = f64::INFINITY;
    let mut start = timeline.steps;
    // Go back from the newest value to find where the rise began.
    for (step, value) in values.iter().enumerate().skip(first + 1).rev() {
        // If the share has fallen before, the resource is freed from time to time, as memory is by garbage collection.
        if *value > lowest + SETBACK_SHARE_MAX {
            return None;
        }
        if *value < lowest - NOISE_SHARE_MAX {
            (lowest, start) = (*value, step);
        }
    }
    let steps = start..timeline.steps;
    let rise = level - lowest;
    let seconds = timeline.seconds_of(&steps);
    // The rise must be at least as large as the remaining headroom, and reach the limit soon at its current
    // rate.
    let is_filling = rise >= FILLING_SHARE_MIN.max(1.0 - level)
        && seconds >= FULL_SECONDS_MIN
        && (1.0 - level) / rise * seconds <= UNTIL_FULL_SECONDS_MAX;
    is_filling.then(|| Episode::new(steps, Some(first..start), 2.0 * SIGNIFICANCE_STRONG))
}

/// Groups the steps in which processes ended into restart loops. A long gap starts a new loop.
pub fn loops(timeline: &Timeline, counts: &[f64]) -> Vec<Vec<usize>> {
    let steps = Vec::from_iter((0..timeline.steps).filter(|step| counts[*step] > 0.0));
    steps.chunk_by(|a, b| b - a <= timeline.steps_in(LOOP_SECONDS_MAX)).map(<[usize]>::to_vec).collect()
}

pub fn longest_pause(run: &[usize]) -> usize {
    run.windows(2).map(|two| two[1] - two[0]).max().unwrap_or(0)
}

/// Builds the symptom for one of the [`loops`], whose steps are `strikes`. If the loop `repeats`, it counts
/// as ongoing until its next restart is overdue.
pub fn of_loop(
    system: &System<'_>,
    node: usize,
    (kind, verb): (Kind, &str),
    counts: &[f64],
    strikes: Vec<usize>,
    repeats: bool,
) -> Symptom {
    let timeline = &system.timeline;
    let end = strikes[strikes.len() - 1] + 1;
    let goes_on = repeats && end + longest_pause(&strikes) >= timeline.steps;
    let steps = strikes[0]..if goes_on { timeline.steps } else { end };
    let events = total(counts, &steps);
    let text =
        format!("{} {verb} {} {}", system.name(node), counted(events, "time"), window(timeline, &steps));
    let chart = chart(timeline, String::new(), Unit::Number, counts.to_vec(), None);
    let episode = Episode { steps, significance: SIGNIFICANCE_MIN * (1.0 + events), ..Episode::default() };
    let severity = events / (events + 2.0);
    Symptom { severity, events, strikes, ..Symptom::new(node, kind, episode, text, chart) }
}

impl Workload<'_> {
    pub fn sums(&self) -> Vec<f64> {
        self.system.timeline.sum(self.measures.iter().map(|measure| &measure.values))
    }

    fn restarts(&self, kind: Kind, symptoms: &mut Vec<Symptom>) {
        let timeline = &self.system.timeline;
        let name = self.system.name(self.node);
        let counts = self.sums();
        for run in loops(timeline, &counts) {
            let count_of =
                |one: &Measure| total(&timeline.counts(&one.values), &(run[0]..run[run.len() - 1] + 1));
            let restarted = Vec::from_iter(self.measures.iter().filter(|one| count_of(one) > 0.0));
            let mut of_each = restarted.iter().map(|one| count_of(one));
            let (verb, title, is_loop) = match kind {
                Kind::OomKills => {
                    ("ran out of memory", "OOM kills", of_each.sum::<f64>() >= LOOP_OOM_KILLS_MIN)
                }
                // A release restarts each instance once.
                _ => ("restarted", "Restarts", of_each.any(|count| count >= LOOP_RESTARTS_MIN)),
            };
            let mut symptom = of_loop(self.system, self.node, (kind, verb), &counts, run, is_loop);
            symptom.chart.title = format!("{title} of {name}");
            symptoms.push(Symptom {
                is_harmful: is_loop,
                standing: if is_loop || kind == Kind::OomKills { Standing::Down } else { Standing::Suspect },
                instances: restarted.iter().map(|measure| measure.instance.clone()).collect(),
                query: restarted.first().and_then(|measure| measure.query.clone()),
                ..symptom
            });
        }
    }

    /// Returns the words that name the instance of a measure, if the instance says more than the name of the node.
    pub fn place(&self, measure: &Measure) -> String {
        let is_same = measure.instance.is_empty() || *measure.instance == *self.system.name(self.node);
        if is_same { String::new() } else { format!(" on {}", measure.instance) }
    }

    pub fn symptom(
        &self,
        measure: &Measure,
        kind: Kind,
        episode: Episode,
        text: String,
        chart: Chart,
    ) -> Symptom {
        Symptom {
            query: measure.query.clone(),
            measure: Some(measure.title.clone()),
            instances: vec![measure.instance.clone()],
            ..Symptom::new(self.node, kind, episode, text, chart)
        }
    }

    /// Returns how strongly a gauge at `share` of its limit suggests that its node is the origin. A full pool and a busy host
    /// rank lower, because a pool also fills while its database is slow, and any process can use up the CPU of a host.
    fn standing(&self, measure: &Measure, share: f64, severity: f64) -> Standing {
        match measure.kind {
            MeasureKind::CpuCores if severity >= CONTENTION_SEVERITY_MIN => Standing::Suspect,
            _ if share < FULL_SHARE || share.is_nan() => Standing::Unclear,
            _ if self.is_cpu_of_host(measure) => Standing::Suspect,
            _ if measure.title.contains("pool") => Standing::OwnError,
            _ => Standing::Exhausted,
        }
    }

    fn is_cpu_of_host(&self, measure: &Measure) -> bool {
        self.system.nodes[self.node].role == Role::Host && measure.title.to_ascii_lowercase().contains("cpu")
    }

    /// Each instance is compared with its own past. A new instance has no past, so the highest values of its workload are used
    /// for the time before it began.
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
            // Ignore a short peak, which is a process start or a garbage collection, unless it includes the
            // newest value and does not recur.
            let last = values.iter().rposition(|value| !value.is_nan()).unwrap_or(0);
            episodes.retain(|episode| {
                let is_lasting = timeline.seconds_of(&episode.steps) >= LASTING_SECONDS_MIN;
                episode.steps.end > first && (is_lasting || episode.steps.end > last && !episode.is_recurring)
            });
            let is_share = measure.kind == MeasureKind::Saturation;
            episodes.retain(|episode| {
                !is_share || values[episode.steps.clone()].iter().any(|value| *value >= HIGH_SHARE)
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

    /// Builds the symptom for an episode of a gauge. A lasting episode is harmful if it is a queue backlog,
    /// if a resource has become full, or if it is a large rise of CPU or memory in a node that has no request
    /// or call data to show harm (`is_only_sign`).
    fn describe(&self, measure: &Measure, values: &[f64], episode: Episode) -> Symptom {
        let timeline = &self.system.timeline;
        let name = self.system.name(self.node);
        let (unit, floor, _) = scale_of(measure.kind);
        let peak = values[episode.steps.clone()].iter().copied().fold(0.0, f64::max);
        let usual = Some(median(values, &episode.baseline)).filter(|usual| !usual.is_nan());
        let place = self.place(measure);
        let comparison = usual.map_or(", which is nearly full".to_owned(), |usual| {
            format!(", up from {}", amount(usual, unit))
        });
        let when = window(timeline, &episode.steps);
        let reached = wording::highest(peak, unit, timeline.step_seconds);
        let text = format!("{name}: {}{place} reached {reached} {when}{comparison}", measure.title);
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
        let before =
            median(values, std::slice::from_ref(&(last.start.saturating_sub(last.len())..last.start)));
        let level = median(values, &[last]);
        let has_filled = usual.is_some()
            && level >= FULL_SHARE * limit
            && timeline.seconds_of(&episode.steps) >= FULL_SECONDS_MIN;
        // A busy CPU is not a failure by itself, and neither is memory that has stopped growing. If requests are measured, they show any
        // harm.
        let is_memory = measure.title.contains("memory");
        let is_only_busy = (self.is_cpu_of_host(measure) || is_memory && level < before + NOISE_SHARE_MAX)
            && self.system.nodes[WHOLE].requests.count.iter().any(|count| *count > 0.0);
        let is_backlog = is_lag && is_backlog(values, &episode.steps, usual.unwrap_or(0.0));
        let severity = usual.map_or(0.0, |usual| 1.0 - (usual + floor) / (peak + floor));
        let node = &self.system.nodes[self.node];
        // Caches and databases are meant to fill their memory, and report errors if it is not enough.
        let is_cache = is_memory && node.role == Role::Database;
        let is_only_sign = matches!(unit, Unit::Cores | Unit::Bytes)
            && !node.is_instrumented()
            && !node.is_place()
            && node.incoming.is_empty()
            && usual.is_some_and(|usual| 1.0 - (usual + floor) / (level + floor) >= CONTENTION_SEVERITY_MIN)
            && timeline.seconds_of(&episode.steps) >= FULL_SECONDS_MIN;
        let reaches = |share: f64| episode.steps.clone().find(|step| values[*step] >= share * limit);
        let kind = if is_lag { Kind::QueueLag } else { Kind::Saturation };
        Symptom {
            is_harmful: is_lasting
                && !is_cache
                && (is_backlog || is_only_sign || has_filled && !is_only_busy),
            is_minor: is_lag && !is_backlog && peak < GAUGE_FACTOR * LAG_FLOOR_MESSAGES,
            is_old: usual.is_none()
                && episode.steps.start <= self.system.first_data + timeline.steps_in(LASTING_SECONDS_MIN),
            standing: if episode.is_recurring {
                Standing::Unclear
            } else {
                self.standing(measure, level / limit, severity)
            },
            strikes: [FULL_SHARE, EXHAUSTED_SHARE].into_iter().filter_map(reaches).collect(),
            severity,
            ..self.symptom(measure, kind, episode, text, chart)
        }
    }
}
