//! Events that healthy systems have too: deployments, improvements, batch jobs and noise in the logs.

use super::fault::{Fault, FaultKind};
use super::random::Random;
use super::recording::{Line, Recording, time_ns};
use super::system::{CRON_JOB, Drift, System, Target};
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
        let service = &mut system.services[index];
        let time = random.between(RANGE_START - 600.0, END - 30.0);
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
        let mut log = |replica: usize, time: f64, level, text| {
            if !faults.iter().any(|fault| fault.stops(system, index, replica, time)) {
                recording.log(
                    [index, service.pod_at(replica, time).number],
                    time,
                    Line { level, text, ..Line::default() },
                );
            }
        };
        if service.topic.is_some() || random.chance(0.5) {
            for replica in 0..service.replicas.len() {
                (0..END as usize)
                    .step_by(30)
                    .for_each(|time| log(replica, time as f64, Level::Info, "heartbeat"));
            }
        }
        for (level, text) in NOISE {
            let per_second = random.magnitude(0.0003, 0.05);
            let drift = Drift::new(0.4, random);
            let mut time = if random.chance(0.25) { random.wait(per_second) } else { END };
            while time < END {
                log(random.below(service.replicas.len()), time, level, text);
                time += random.wait(per_second * drift.at(time));
            }
        }
        for pod in service.replicas.iter().flat_map(|pods| &pods[1..]) {
            log(0, pod.start, Level::Warning, "received SIGTERM, shutting down");
            log(0, pod.start, Level::Info, "listening on port 8080");
        }
    }
    if random.chance(0.7) {
        let service = random.below(system.services.len());
        let time = random.between(RANGE_START, END);
        recording.say(service, time, Level::Error, "TLS handshake error: unexpected end of file");
    }
    record_databases(system, faults, recording, random);
    faults.iter().for_each(|fault| record_ends(system, fault, recording));
    for name in ["nightly-export", "report-builder"] {
        if random.chance(0.5) {
            record_job(&name.into(), system, recording, random);
        }
    }
}

/// Records checkpoints, the errors of single statements, and the last words of a database that is stopped.
fn record_databases(system: &System, faults: &[Fault], recording: &mut Recording, random: &mut Random) {
    for (index, name) in
        system.databases.iter().enumerate().filter(|(index, _)| system.database_habits[*index].has_log)
    {
        let sender = recording.sender(name);
        let per_second = random.magnitude(0.0001, 0.01);
        let stop = faults.iter().find(|fault| {
            fault.kind == FaultKind::DatabaseDown && fault.target == Some(Target::Database(index))
        });
        for time in (0..END as usize).step_by(10).map(|time| time as f64) {
            if stop.is_some_and(|fault| fault.is_active(time)) {
                continue;
            }
            if time % 300.0 == 0.0 {
                recording.say(sender, time, Level::Info, "checkpoint complete");
            }
            if random.chance(10.0 * per_second) {
                recording.say(
                    sender,
                    time,
                    Level::Error,
                    "ERROR: duplicate key value violates unique constraint",
                );
            }
        }
        for fault in std::iter::repeat_n(stop.filter(|fault| fault.is_variant), 8).flatten() {
            recording.say(
                sender,
                fault.start(),
                Level::Error,
                "FATAL: terminating connection due to administrator command",
            );
        }
    }
}

/// Records the last words of processes that panic, and of a job that fails. A process that is killed has none.
fn record_ends(system: &System, fault: &Fault, recording: &mut Recording) {
    if fault.kind == FaultKind::CrashLoop {
        let line = Line { text: "panic: assignment to entry in nil map", is_crash: true, ..Line::default() };
        for replica in 0..system.services[fault.service].replicas.len() {
            for count in 1..5 {
                let time = fault.start() + 20.0 * replica as f64 + f64::from(count) * fault.leak_period();
                recording.log([fault.service, replica], time, line);
            }
        }
    }
    if fault.kind == FaultKind::FailingJob {
        let sender = recording.sender(CRON_JOB);
        for time in (0..END as usize).step_by(240).map(|time| time as f64) {
            recording.say(sender, time, Level::Info, "run started");
            let line = Line { text: "KeyError: 'tax_rate'", is_crash: fault.is_variant, ..Line::default() };
            if fault.is_active(time) {
                recording.log([sender, 0], time + 5.0, line);
            }
        }
    }
}

/// Records a job that runs once or each half hour. It may still run at the end.
fn record_job(name: &Name, system: &System, recording: &mut Recording, random: &mut Random) {
    let first = random.between(0.0, END);
    let seconds = random.magnitude(60.0, 900.0);
    let period = random.pick(&[1800.0, END]);
    let sender = recording.sender(name);
    let starts = (0..4).map(|run| first % period + period * f64::from(run)).filter(|start| *start < END);
    for (run, start) in starts.enumerate() {
        let instance = Name::from(format!("{name}-{run}"));
        let source = Source { service: name.clone(), instance: instance.clone(), ..Source::default() };
        let mut cpu = vec![f64::NAN; recording.steps];
        for time in (0..seconds as usize).map(|second| start + second as f64) {
            recording.say(sender, time, Level::Info, "wrote a batch of rows");
            if random.chance(0.02) {
                recording.say(sender, time, Level::Warning, "skipped a row without a date");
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
            let kind = MeasureKind::CpuCores;
            let title = "CPU usage".into();
            let service = name.clone();
            recording.measures.push(Measure {
                kind,
                title,
                service,
                instance,
                values: cpu,
                ..Measure::default()
            });
        }
    }
}
