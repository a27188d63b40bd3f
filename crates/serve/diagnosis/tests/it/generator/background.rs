//! Events that healthy systems have too: deployments, improvements, batch jobs and noise in the logs.

use super::fault::Fault;
use super::random::Random;
use super::recording::{Recording, time_ns};
use super::system::{Drift, System};
use super::{END, RANGE_START};
use diagnosis::observations::{Level, Measure, MeasureKind, Name, Source, Span};
use std::sync::Arc;

const NOISE: [(Level, &str); 5] = [
    (Level::Warning, "slow client, closing the connection"),
    (Level::Warning, "parameter 'sort' is deprecated"),
    (Level::Error, "token has expired"),
    (Level::Error, "ClientAbortException: broken pipe"),
    (Level::Info, "configuration reloaded"),
];

/// Adds deployments that change nothing, and an improvement.
pub fn add_harmless_changes(system: &mut System, random: &mut Random) {
    for _ in 0..random.below(4) {
        let index = random.below(system.services.len());
        let (service, time) = (&mut system.services[index], random.between(RANGE_START - 600.0, END - 30.0));
        if service.deployed_at.is_none() {
            service.deploy(time, random);
            if random.chance(0.25) {
                service.improved_at = time;
            }
        }
    }
}

/// Records the lines that belong to no request, and batch jobs.
pub fn record(system: &System, faults: &[Fault], recording: &mut Recording, random: &mut Random) {
    for (index, service) in system.services.iter().enumerate() {
        let mut log = |time: f64, level, text| {
            if !faults.iter().any(|fault| fault.stops(index, 0, time)) {
                recording.log(&service.name, time, level, text, 0);
            }
        };
        if service.topic.is_some() || random.chance(0.5) {
            (0..END as usize).step_by(30).for_each(|time| log(time as f64, Level::Info, "heartbeat"));
        }
        for (level, text) in NOISE {
            let (per_second, drift) = (random.magnitude(0.0003, 0.05), Drift::new(0.4, random));
            let mut time = if random.chance(0.25) { random.wait(per_second) } else { END };
            while time < END {
                log(time, level, text);
                time += random.wait(per_second * drift.at(time));
            }
        }
        for pod in service.replicas.iter().flat_map(|pods| &pods[1..]) {
            log(pod.start, Level::Warning, "received SIGTERM, shutting down");
            log(pod.start, Level::Info, "listening on port 8080");
        }
    }
    if random.chance(0.7) {
        let service = &system.services[random.below(system.services.len())].name;
        let time = random.between(RANGE_START, END);
        recording.log(service, time, Level::Error, "TLS handshake error: unexpected end of file", 0);
    }
    for name in ["nightly-export", "report-builder"] {
        if random.chance(0.5) {
            record_job(&name.into(), system, recording, random);
        }
    }
}

/// Records a job that runs once or each half hour. It may still run at the end.
fn record_job(name: &Name, system: &System, recording: &mut Recording, random: &mut Random) {
    let (first, seconds) = (random.between(0.0, END), random.magnitude(60.0, 900.0));
    let period = random.pick(&[1800.0, END]);
    let starts = (0..4).map(|run| first % period + period * f64::from(run)).filter(|start| *start < END);
    for (run, start) in starts.enumerate() {
        let instance = Name::from(format!("{name}-{run}"));
        let source = Source { service: name.clone(), instance: instance.clone(), ..Source::default() };
        let mut cpu = vec![f64::NAN; recording.steps];
        for time in (0..seconds as usize).map(|second| start + second as f64) {
            recording.log(name, time, Level::Info, "wrote a batch of rows", 0);
            if random.chance(0.02) {
                recording.log(name, time, Level::Warning, "skipped a row without a date", 0);
            }
            if let Some(step) = recording.step_of(time) {
                cpu[step] = 1.8 * random.factor(0.1);
            }
        }
        let span = Span {
            trace_id: random.bits().into(),
            span_id: 1,
            source: Arc::new(source),
            name: "run".into(),
            start_ns: time_ns(start),
            duration_ns: (seconds * 1e9) as i64,
            ..Span::default()
        };
        recording.add_span(start + seconds, span);
        if system.has_measures {
            let (kind, title, service) = (MeasureKind::CpuCores, "CPU usage".into(), name.clone());
            recording.measures.push(Measure { kind, title, service, instance, values: cpu, query: None });
        }
    }
}
