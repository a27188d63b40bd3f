//! Collects what a simulated system sends, as the stores would hold it.

use super::fault::{Fault, FaultKind};
use super::random::Random;
use super::system::{Pod, System, ZONES};
use super::telemetry::Shape;
use super::{END, RANGE_START};
use diagnosis::Observations;
use diagnosis::observations::*;
use diagnosis::report::{Language, Query};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

const GRID_START_NS: i64 = 1_800_000_000_000_000_000;

pub fn time_ns(time: f64) -> i64 {
    GRID_START_NS + (time * 1e9) as i64
}

/// A log line.
#[derive(Clone, Copy, Default)]
pub struct Line<'a> {
    pub level: Level,
    pub text: &'a str,
    /// 0 outside of requests.
    pub trace_id: u128,
    pub dependency: Option<&'a Dependency>,
    pub is_client_error: bool,
    pub is_crash: bool,
}

/// The numbers of requests, of failures and of seconds in each step.
#[derive(Clone, Default)]
pub struct Counts(Vec<[f64; 3]>);

/// The data of one service.
#[derive(Default)]
struct Sender {
    name: Name,
    messages: Vec<Message>,
    /// By operation.
    requests: Vec<Counts>,
    /// By pod, as [`Pod::number`] counts them. Lines have their errors in the place of failures.
    pod_requests: Vec<Counts>,
    pod_lines: Vec<Counts>,
    /// By callee.
    calls: Vec<Counts>,
}

pub struct Recording {
    pub step_seconds: f64,
    pub steps: usize,
    pub keeps_spans: bool,
    pub measures: Vec<Measure>,
    /// Messages in the queues: the consumer, and the times of publication and consumption.
    pub queued: Vec<(usize, f64, f64)>,
    /// Data from `start` until `end` arrives.
    start: f64,
    end: f64,
    unsettled_seconds: f64,
    spans: Vec<Span>,
    /// The services of the system, and then the others.
    senders: Vec<Sender>,
}

impl Counts {
    /// Adds to the entry `index` of a list, which grows as needed.
    fn add(all: &mut Vec<Self>, index: usize, (step, steps): (usize, usize), is_failed: bool, seconds: f64) {
        if all.len() <= index {
            all.resize(index + 1, Self(vec![[0.0; 3]; steps]));
        }
        let sums = &mut all[index].0[step];
        *sums = [sums[0] + 1.0, sums[1] + f64::from(is_failed), sums[2] + seconds];
    }

    /// The sums of one figure over several entries.
    fn series(all: &[Self], figure: usize) -> Series {
        let steps = all.first().map_or(0, |first| first.0.len());
        (0..steps).map(|step| all.iter().map(|one| one.0[step][figure]).sum()).collect()
    }

    fn requests(all: &[Self], service: &Name, has_durations: bool) -> Requests {
        let query = Query { language: Language::Logql, text: format!("{{service_name=\"{service}\"}}") };
        Requests {
            service: service.clone(),
            count: Self::series(all, 0),
            failed: Self::series(all, 1),
            seconds: if has_durations { Self::series(all, 2) } else { Vec::new() },
            queries: Queries { failures: Some(query), ..Queries::default() },
            ..Requests::default()
        }
    }

    fn volume(all: &[Self], service: &Name) -> LogVolume {
        LogVolume {
            service: service.clone(),
            lines: Self::series(all, 0),
            errors: Self::series(all, 1),
            ..LogVolume::default()
        }
    }
}

impl Recording {
    pub fn new(system: &System, faults: &[Fault], random: &mut Random) -> Self {
        let step_seconds = random.pick(&[10.0, 15.0, 30.0, 30.0, 60.0]);
        let unsettled_seconds = random.pick(&[0.0, 30.0]);
        let silence = faults.iter().find(|fault| fault.kind == FaultKind::Silence);
        let end = silence.map_or(END - unsettled_seconds * random.unit(), Fault::start);
        Self { unsettled_seconds, ..Self::of_time(system, (system.start, end), step_seconds) }
    }

    /// Takes the data from `start` until `end`.
    pub fn of_time(system: &System, (start, end): (f64, f64), step_seconds: f64) -> Self {
        let sender = |name: &Name| Sender { name: name.clone(), ..Sender::default() };
        Self {
            step_seconds,
            steps: (END / step_seconds) as usize,
            keeps_spans: system.telemetry.shape == Shape::Traces,
            measures: Vec::new(),
            queued: Vec::new(),
            start,
            end,
            unsettled_seconds: 0.0,
            spans: Vec::new(),
            senders: system.services.iter().map(|service| sender(&service.name)).collect(),
        }
    }

    /// The index of a service, which is added if the system lacks it.
    pub fn sender(&mut self, name: &str) -> usize {
        self.senders.iter().position(|sender| *sender.name == *name).unwrap_or_else(|| {
            self.senders.push(Sender { name: name.into(), ..Sender::default() });
            self.senders.len() - 1
        })
    }

    /// The step of data that is sent at `time`; `None` if it does not arrive.
    pub fn step_of(&self, time: f64) -> Option<usize> {
        (self.start <= time && time < self.end).then(|| (time / self.step_seconds) as usize)
    }

    /// Takes a span that is sent at `time`.
    pub fn add_span(&mut self, time: f64, span: Span) {
        if self.keeps_spans && self.step_of(time).is_some() {
            self.spans.push(span);
        }
    }

    /// Counts a request that a pod of a service has answered at `time`.
    pub fn count(&mut self, [service, pod, operation]: [usize; 3], time: f64, is_failed: bool, seconds: f64) {
        let Some(step) = self.step_of(time).filter(|_| !self.keeps_spans) else { return };
        let sender = &mut self.senders[service];
        Counts::add(&mut sender.requests, operation, (step, self.steps), is_failed, seconds);
        Counts::add(&mut sender.pod_requests, pod, (step, self.steps), is_failed, seconds);
    }

    pub fn count_call(&mut self, [client, server]: [usize; 2], time: f64, is_failed: bool, seconds: f64) {
        let Some(step) = self.step_of(time).filter(|_| !self.keeps_spans) else { return };
        Counts::add(&mut self.senders[client].calls, server, (step, self.steps), is_failed, seconds);
    }

    /// Takes a line without further properties from the first pod of a service.
    pub fn say(&mut self, service: usize, time: f64, level: Level, text: &str) {
        self.log([service, 0], time, Line { level, text, ..Line::default() });
    }

    pub fn log(&mut self, [service, pod]: [usize; 2], time: f64, line: Line<'_>) {
        let Some(step) = self.step_of(time) else { return };
        let Sender { name, messages, pod_lines, .. } = &mut self.senders[service];
        Counts::add(pod_lines, pod, (step, self.steps), line.level == Level::Error, 0.0);
        let is_same = |one: &Message| one.text == line.text && one.dependency.as_ref() == line.dependency;
        let index = messages.iter().position(is_same).unwrap_or_else(|| {
            let mut hasher = DefaultHasher::new();
            line.text.hash(&mut hasher);
            messages.push(Message {
                service: name.clone(),
                level: line.level,
                is_exception: line.text.split(':').next().is_some_and(|head| head.ends_with("Exception")),
                text: line.text.to_owned(),
                count: vec![0.0; self.steps],
                fingerprint: hasher.finish(),
                dependency: line.dependency.cloned(),
                is_client_error: line.is_client_error,
                is_crash: line.is_crash,
                ..Message::default()
            });
            messages.len() - 1
        });
        let message = &mut messages[index];
        message.count[step] += 1.0;
        if self.keeps_spans && line.trace_id != 0 && message.trace_ids.len() < 10 {
            message.trace_ids.push(line.trace_id);
        }
    }

    fn requests(&self, system: &System) -> Vec<Requests> {
        let mut all = Vec::new();
        for (index, sender) in self.senders.iter().enumerate().filter(|(_, one)| !one.requests.is_empty()) {
            let service = system.services.get(index);
            let has_durations = service.is_none_or(|service| service.habits.has_durations);
            match service.filter(|service| service.habits.has_routes) {
                Some(service) => {
                    all.extend(sender.requests.chunks(1).zip(&service.operations).map(
                        |(counts, operation)| Requests {
                            operation: operation.name.clone(),
                            ..Counts::requests(counts, &sender.name, true)
                        },
                    ));
                }
                None => all.push(Counts::requests(&sender.requests, &sender.name, has_durations)),
            }
        }
        all
    }

    /// The calls that a mesh has measured, or the entry as a proxy.
    fn calls(&self, system: &System) -> Vec<Calls> {
        let mut all = Vec::new();
        let is_mesh = system.telemetry.has_mesh;
        for (sender, service) in self.senders.iter().zip(&system.services) {
            for (counts, server) in sender.calls.chunks(1).zip(&system.services) {
                let Requests { count, failed, seconds, .. } =
                    Counts::requests(counts, &sender.name, service.habits.has_durations);
                let server =
                    if is_mesh { server.name.clone() } else { format!("{}:8080", server.name).into() };
                let client = sender.name.clone();
                let is_used = count.iter().any(|count| *count > 0.0);
                let calls = Calls {
                    client,
                    server,
                    is_unanswered: !is_mesh,
                    count,
                    failed,
                    client_seconds: seconds,
                    ..Calls::default()
                };
                all.extend(is_used.then_some(calls));
            }
        }
        all
    }

    fn instances(&self, system: &System) -> Vec<Instance> {
        let mut all = Vec::new();
        for (sender, service) in self.senders.iter().zip(&system.services) {
            let known = |name: &str| if service.habits.has_places { name.into() } else { Name::default() };
            let instance = |pod: &Pod| {
                let own = pod.number..=pod.number;
                let requests = sender.pod_requests.get(own.clone());
                Instance {
                    service: service.name.clone(),
                    name: pod.source.instance.clone(),
                    node: known(&super::system::node_name(pod.node)),
                    zone: known(ZONES[pod.zone]),
                    requests: requests
                        .map(|own| Counts::requests(own, &service.name, service.habits.has_durations)),
                    logs: sender.pod_lines.get(own).map(|own| Counts::volume(own, &service.name)),
                }
            };
            all.extend(service.replicas.iter().flatten().map(instance));
        }
        all
    }

    pub fn finish(self, system: &System) -> Observations {
        let deployments = system.services.iter().filter_map(|service| {
            let time = service
                .deployed_at
                .filter(|time| self.step_of(*time).is_some() && system.telemetry.has_versions)?;
            let pods = &service.replicas[0];
            Some(Deployment {
                service: service.name.to_string(),
                version: pods[1].source.version.to_string(),
                previous: pods[0].source.version.to_string(),
                at_ns: time_ns(time),
            })
        });
        let requests = self.requests(system);
        let calls = self.calls(system);
        let logging = self.senders.iter().filter(|sender| !sender.pod_lines.is_empty());
        let logs: BTreeMap<_, _> =
            logging.map(|one| (&one.name, Counts::volume(&one.pod_lines, &one.name))).collect();
        Observations {
            grid: Grid {
                start_ns: GRID_START_NS,
                step_ns: (self.step_seconds * 1e9) as i64,
                steps: self.steps,
            },
            range_start_ns: time_ns(RANGE_START),
            unsettled_ns: (self.unsettled_seconds * 1e9) as i64,
            deployments: deployments.collect(),
            aggregates: (!requests.is_empty()).then_some(Aggregates { requests, calls }),
            instances: self.instances(system),
            logs: logs.into_values().collect(),
            spans: self.spans,
            messages: self.senders.into_iter().flat_map(|sender| sender.messages).collect(),
            measures: self.measures,
            ..Observations::default()
        }
    }
}
