//! The diagnosis must not panic or hang, whatever the observations are.

use crate::generator::incident;
use crate::generator::random::Random;
use crate::generator::telemetry::Shape;
use diagnosis::observations::{Aggregates, Calls, Grid, Requests, Series};
use diagnosis::{Observations, diagnose};

const ODD_NUMBERS: [f64; 8] = [f64::NAN, f64::INFINITY, f64::NEG_INFINITY, f64::MAX, -1.0, 0.0, 1e-300, 1e18];
const ODD_TIMES: [i64; 5] = [i64::MIN, -1, 0, 1, i64::MAX];

type Spoiler = fn(&mut Observations, &mut Random);

/// Small observations with findings, with spans, with a sample of them, and without any.
fn samples() -> [Observations; 3] {
    let mut cases = (0..).map(|seed| incident(seed, Shape::Traces).observations);
    let mut sampled = cases.find(|it| it.aggregates.is_some() && !it.measures.is_empty()).unwrap();
    sampled.spans.drain(..sampled.spans.len().saturating_sub(1500));
    sampled.measures.truncate(20);
    let mut untraced = incident(26, Shape::Metrics).observations;
    untraced.measures.drain(..untraced.measures.len().saturating_sub(20));
    [Observations { aggregates: None, ..sampled.clone() }, sampled, untraced]
}

fn all_series(observations: &mut Observations) -> Vec<&mut Series> {
    let mut series = Vec::new();
    series.extend(observations.logs.iter_mut().flat_map(|it| [&mut it.lines, &mut it.errors]));
    series.extend(observations.messages.iter_mut().map(|it| &mut it.count));
    series.extend(observations.measures.iter_mut().map(|it| &mut it.values));
    for it in &mut observations.instances {
        series.extend(it.logs.iter_mut().flat_map(|it| [&mut it.lines, &mut it.errors]));
        series.extend(it.requests.iter_mut().flat_map(|it| [&mut it.count, &mut it.failed, &mut it.seconds]));
    }
    if let Some(aggregates) = &mut observations.aggregates {
        for it in &mut aggregates.requests {
            series.extend([&mut it.count, &mut it.failed, &mut it.seconds, &mut it.p95_seconds]);
        }
        for it in &mut aggregates.calls {
            series.extend([&mut it.count, &mut it.failed, &mut it.client_seconds, &mut it.server_seconds]);
        }
    }
    series
}

fn spoil_numbers(observations: &mut Observations, random: &mut Random) {
    for series in all_series(observations) {
        let odd = random.pick(&ODD_NUMBERS);
        let share = random.pick(&[0.0, 0.02, 0.5, 1.0]);
        series.iter_mut().filter(|_| random.chance(share)).for_each(|value| *value = odd);
    }
}

fn spoil_lengths(observations: &mut Observations, random: &mut Random) {
    for series in all_series(observations) {
        series.resize(random.pick(&[0, 1, series.len() / 2, series.len(), series.len() + 7]), 1.0);
    }
}

/// Makes cycles of parents, spans that are their own parent, and equal ids, in a few large traces.
fn spoil_parents(observations: &mut Observations, random: &mut Random) {
    for span in &mut observations.spans {
        span.trace_id %= 7;
        (span.span_id, span.parent_id) = (random.bits() % 40, random.bits() % 40);
    }
}

fn spoil_span_times(observations: &mut Observations, random: &mut Random) {
    for span in &mut observations.spans {
        match random.below(6) {
            0 => span.start_ns = random.pick(&ODD_TIMES),
            1 => span.duration_ns = random.pick(&ODD_TIMES),
            _ => {}
        }
    }
    observations.deployments.iter_mut().for_each(|it| it.at_ns = random.pick(&ODD_TIMES));
}

fn spoil_grid(observations: &mut Observations, random: &mut Random) {
    let Observations { grid: Grid { start_ns, step_ns, steps }, range_start_ns, unsettled_ns, .. } =
        observations;
    for time_ns in [start_ns, step_ns, range_start_ns, unsettled_ns] {
        if random.chance(0.35) {
            *time_ns = random.pick(&ODD_TIMES);
        }
    }
    *steps = random.pick(&[0, 1, 2, *steps, *steps]);
}

#[test]
fn nothing_gives_no_findings() {
    assert!(diagnose(&Observations::default()).findings.is_empty());
}

#[test]
fn odd_observations_cause_no_panic() {
    let spoilers: [(Spoiler, u64); 5] =
        [(spoil_numbers, 3), (spoil_lengths, 2), (spoil_parents, 1), (spoil_span_times, 2), (spoil_grid, 12)];
    for sample in samples() {
        for (spoil, rounds) in spoilers {
            for seed in 0..rounds {
                let mut observations = sample.clone();
                spoil(&mut observations, &mut Random::new(seed));
                let mut earlier = Observations { spans: observations.spans.clone(), ..sample.clone() };
                spoil(&mut earlier, &mut Random::new(!seed));
                observations.earlier = vec![earlier];
                diagnose(&observations);
            }
        }
    }
}

/// Three services that call each other and themselves, and whose figures all jump by unrelated factors.
fn tangle(random: &mut Random) -> Observations {
    const STEPS: usize = 40;
    let jump = |[before, after]: [f64; 2]| -> Series {
        (0..STEPS).map(|step| if step < STEPS - 12 { before } else { after }).collect()
    };
    let figures = |random: &mut Random| {
        let count = [100.0, 100.0 * random.pick(&[0.1, 1.0, 1.0, 2.5, 4.0])];
        let failed = [0.0, count[1] * random.pick(&[0.0, 0.0, 0.3, 0.9])];
        let seconds = [count[0] * 0.1, count[1] * 0.1 * random.pick(&[1.0, 2.2, 10.0])];
        [count, failed, seconds].map(jump)
    };
    let names = ["a", "b", "c"];
    let mut aggregates = Aggregates::default();
    for client in names {
        let [count, failed, seconds] = figures(random);
        let service = client.into();
        aggregates.requests.push(Requests { service, count, failed, seconds, ..Requests::default() });
        for server in names {
            let [count, failed, client_seconds] = figures(random);
            let client = client.into();
            let server = server.into();
            let server_seconds = client_seconds.clone();
            let calls =
                Calls { client, server, count, failed, client_seconds, server_seconds, ..Calls::default() };
            aggregates.calls.extend(random.chance(0.5).then_some(calls));
        }
    }
    let grid = Grid { start_ns: 0, step_ns: 30_000_000_000, steps: STEPS };
    Observations { grid, aggregates: Some(aggregates), ..Observations::default() }
}

#[test]
fn blame_ends_in_any_tangle_of_calls() {
    let with_findings =
        (0..100).filter(|seed| !diagnose(&tangle(&mut Random::new(*seed))).findings.is_empty());
    assert!(with_findings.count() >= 90);
}
