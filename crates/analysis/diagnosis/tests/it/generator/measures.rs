//! Metrics of pods, nodes, databases and queues.

use super::END;
use super::fault::{Fault, FaultKind::*, load_factor};
use super::random::Random;
use super::recording::Recording;
use super::system::{CRON_JOB, Drift, System, Target, node_name};
use diagnosis::observations::{Measure, MeasureKind, Name};
use std::ops::Range;

/// Writes the series of one pod or topic.
struct Scraper<'a> {
    recording: &'a mut Recording,
    service: &'a Name,
    instance: &'a Name,
    /// Times between which the instance exists.
    life: (f64, f64),
}

impl Scraper<'_> {
    fn add(&mut self, kind: MeasureKind, title: &str, mut value_at: impl FnMut(f64) -> f64) {
        let is_count = matches!(kind, MeasureKind::Restarts | MeasureKind::OomKills);
        let mut values = vec![if is_count { 0.0 } else { f64::NAN }; self.recording.steps];
        for (step, value) in values.iter_mut().enumerate() {
            let time = (step as f64 + 0.5) * self.recording.step_seconds;
            if self.recording.step_of(time).is_some() && (self.life.0..self.life.1).contains(&time) {
                *value = value_at(time);
            }
        }
        let service = self.service.clone();
        let instance = self.instance.clone();
        self.recording.measures.push(Measure {
            kind,
            title: title.into(),
            is_of_host: service.is_empty(),
            service,
            instance,
            values,
            ..Measure::default()
        });
    }
}

pub fn record(system: &System, faults: &[Fault], recording: &mut Recording, random: &mut Random) {
    if !system.has_measures {
        return;
    }
    for (index, service) in system.services.iter().enumerate() {
        for (replica, pods) in service.replicas.iter().enumerate() {
            for (number, pod) in pods.iter().enumerate() {
                let life = (pod.start, pods.get(number + 1).map_or(END, |next| next.start));
                let instance = &pod.source.instance;
                let mut scraper = Scraper { recording, service: &service.name, instance, life };
                record_process(&mut scraper, system, faults, (index, replica), random);
                record_limits(&mut scraper, faults, index, random);
            }
        }
        record_state(system, faults, index, recording);
        if let Some(topic) = &service.topic {
            let queued: Vec<_> = recording.queued.iter().filter(|it| it.0 == index).copied().collect();
            let mut scraper =
                Scraper { recording, service: &service.name, instance: topic, life: (0.0, END) };
            scraper.add(MeasureKind::QueueLag, "consumer lag", |time| {
                let waiting = queued.iter().filter(|(_, from, until)| *from <= time && time < *until).count();
                (waiting + random.below(3)) as f64
            });
        }
    }
    for (index, database) in system.databases.iter().enumerate() {
        // The primary is much larger than its standby and than all other pods.
        for (number, bytes) in [6e9, 4e8].into_iter().enumerate() {
            let instance = format!("{database}-{number}").into();
            let mut scraper = Scraper { recording, service: database, instance: &instance, life: (0.0, END) };
            scraper
                .add(MeasureKind::MemoryBytes, "memory", |time| bytes * (1.0 + time * 1e-6 * index as f64));
            scraper.add(MeasureKind::CpuCores, "CPU usage", |_| bytes / 4e9 * random.factor(0.2));
        }
        if system.database_habits[index].has_exporter {
            record_exporter(system, faults, index, recording, random);
        }
    }
    if let Some(fault) =
        faults.iter().find(|fault| fault.kind == FailingJob && system.telemetry.has_kubernetes_state)
    {
        let name = CRON_JOB.into();
        let mut scraper = Scraper { recording, service: &name, instance: &name, life: (0.0, END) };
        scraper.add(MeasureKind::Faults, "failed jobs", |time| {
            f64::from(fault.is_active(time) && fault.is_active(time - time % 240.0))
        });
    }
}

/// Records the replicas that Kubernetes counts as unavailable. A rollout has one for a while.
fn record_state(system: &System, faults: &[Fault], index: usize, recording: &mut Recording) {
    if !system.telemetry.has_kubernetes_state {
        return;
    }
    let service = &system.services[index];
    let mut scraper =
        Scraper { recording, service: &service.name, instance: &service.name, life: (0.0, END) };
    scraper.add(MeasureKind::Faults, "unavailable replicas", |time| {
        let is_stuck =
            |fault: &Fault| fault.kind == StuckRollout && fault.service == index && fault.is_active(time);
        let is_unavailable = |replica: &usize| {
            time - service.pod_at(*replica, time).start < 45.0
                || faults.iter().any(|fault| fault.stops(system, index, *replica, time))
        };
        (0..service.replicas.len()).filter(is_unavailable).count() as f64
            + f64::from(faults.iter().any(is_stuck))
    });
}

fn record_exporter(
    system: &System,
    faults: &[Fault],
    index: usize,
    recording: &mut Recording,
    random: &mut Random,
) {
    let name = &system.databases[index];
    let first = recording.measures.len();
    let usual = random.between(0.1, 0.6);
    let has = |kind, time| {
        faults.iter().any(|fault| {
            fault.kind == kind && fault.target == Some(Target::Database(index)) && fault.is_active(time)
        })
    };
    let mut scraper = Scraper { recording, service: name, instance: name, life: (0.0, END) };
    scraper.add(MeasureKind::Availability, "availability", |time| f64::from(!has(DatabaseDown, time)));
    scraper.add(MeasureKind::Saturation, "connections", |time| match has(DatabaseDown, time) {
        true => f64::NAN,
        false if has(TooManyClients, time) => 0.98,
        false => usual * random.factor(0.1),
    });
    recording.measures[first..].iter_mut().for_each(|measure| measure.product = "postgresql".into());
}

/// Records the CPU of the nodes, one of which may run a nightly `job`.
pub fn record_nodes(
    system: &System,
    faults: &[Fault],
    job: Option<&(usize, Range<f64>)>,
    recording: &mut Recording,
    random: &mut Random,
) {
    for node in (0..system.nodes).filter(|_| system.has_measures) {
        let has = |kind, time| {
            faults
                .iter()
                .any(|fault| fault.kind == kind && fault.pod(system).node == node && fault.is_active(time))
        };
        let instance = node_name(node).into();
        let usual = random.between(0.15, 0.55);
        let mut scraper =
            Scraper { recording, service: &Name::default(), instance: &instance, life: (0.0, END) };
        scraper.add(MeasureKind::Saturation, "CPU", |time| {
            let is_full =
                has(BusyNode, time) || job.is_some_and(|job| job.0 == node && job.1.contains(&time));
            match has(NodeDown, time) {
                true => f64::NAN,
                false if is_full => random.between(0.96, 1.0),
                false => (usual * random.factor(0.1)).min(1.0),
            }
        });
        let job = "node-exporter".into();
        scraper.service = &job;
        scraper.add(MeasureKind::Up, "up", |time| f64::from(!has(NodeDown, time)));
    }
}

/// Records CPU, memory and restarts.
fn record_process(
    scraper: &mut Scraper<'_>,
    system: &System,
    faults: &[Fault],
    (service, replica): (usize, usize),
    random: &mut Random,
) {
    let find = |kind| faults.iter().find(|fault| fault.kind == kind && fault.service == service);
    let is_down = |time| faults.iter().any(|fault| fault.stops(system, service, replica, time));
    let born = scraper.life.0;
    let step_seconds = scraper.recording.step_seconds;
    let utilisation = system.services[service].utilisation;
    scraper.add(MeasureKind::Up, "up", |time| f64::from(!is_down(time)));
    scraper.add(MeasureKind::CpuCores, "CPU usage", |time| {
        let load = load_factor(faults, service, time) * system.rate_at(time) / system.rate_at(END);
        let is_hogged = find(CpuContention).is_some_and(|fault| fault.is_active(time));
        let extra = if is_hogged { 1.0 } else { 0.5 * f64::from(time - born < 40.0 || random.chance(0.005)) };
        if is_down(time) { f64::NAN } else { (utilisation * load + extra).min(1.0) * random.factor(0.12) }
    });
    let bytes = 1.5e9 * utilisation * random.factor(0.1);
    let collection_seconds = random.magnitude(60.0, 1500.0);
    let leak = find(MemoryLeak);
    scraper.add(MeasureKind::MemoryBytes, "memory", |time| {
        let garbage = 0.2 * (time / collection_seconds).fract();
        let warmth = (0.6 + (time - born) / 1500.0).min(1.0);
        let leaked = leak.map_or(0.0, |fault| 2.5 * fault.leak_age(replica, time).0 / fault.leak_period());
        if is_down(time) { f64::NAN } else { bytes * (warmth + garbage + leaked) }
    });
    let kills_until = |time| leak.or(find(CrashLoop)).map_or(0.0, |fault| fault.leak_age(replica, time).1);
    let kills = |time| kills_until(time + step_seconds / 2.0) - kills_until(time - step_seconds / 2.0);
    scraper.add(MeasureKind::Restarts, "restarts", kills);
    if leak.is_some_and(|fault| fault.is_variant) {
        scraper.add(MeasureKind::OomKills, "OOM kills", kills);
    }
}

/// Records the use of a disk and of a pool. Some disks are always rather full.
fn record_limits(scraper: &mut Scraper<'_>, faults: &[Fault], service: usize, random: &mut Random) {
    let find = |kind| faults.iter().find(|fault| fault.kind == kind && fault.service == service);
    if find(FullDisk).is_some() || service.is_multiple_of(3) {
        let usual = random.between(0.2, 0.88);
        scraper.add(MeasureKind::Saturation, "disk /data", |time| match find(FullDisk) {
            Some(fault) if time < fault.end() => (1.0 - (fault.start() - time) / 3000.0).clamp(usual, 1.0),
            _ => usual + time * 1e-6,
        });
    }
    if find(ExhaustedPool).is_some() || service % 3 == 1 {
        let usual = random.between(0.1, 0.5);
        let drift = Drift::new(0.15, random);
        scraper.add(MeasureKind::Saturation, "connection pool", |time| match find(ExhaustedPool) {
            Some(fault) if fault.is_active(time) => 1.0,
            _ => (usual * drift.at(time) * random.factor(0.2)).min(1.0),
        });
    }
}
