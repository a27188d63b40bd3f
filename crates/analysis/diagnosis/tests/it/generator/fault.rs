//! The kinds of fault, and the choice of their place, time and strength.

use super::random::Random;
use super::requests::Signs;
use super::system::{Pod, System, Target};
use super::telemetry::Shape;
use super::{END, RANGE_START};

/// Seconds for which a pod is down after an OOM kill.
const RESTART_SECONDS: f64 = 45.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// The requests of one customer throw an exception.
    OneCustomer,
    /// A database is slow for the pods of one zone.
    SlowZone,
    /// Calls fail in the handshake, while the service goes on logging.
    ExpiredCertificate,
    /// A consumer takes no messages, while it goes on logging.
    StoppedConsumer,
    /// Memory grows until the pods are killed, again and again.
    MemoryLeak,
    /// A new version repeats a call many times, which overloads the callee.
    RepeatedCalls,
    TrafficDrop,
    /// No data arrives at all.
    Silence,
    /// One operation works longer.
    SlowCode,
    CpuContention,
    /// Packets from and to a service are delayed.
    NetworkDelay,
    /// One pod of several fails or is slow.
    BadPod,
    SlowDatabase,
    HostDown,
    /// An exception is caught and logged, and requests succeed.
    NewException,
    /// An operation leaves out one of its calls, and succeeds.
    VanishedCall,
    TrafficSurge,
    FullDisk,
    /// Requests wait for a connection, and some give up.
    ExhaustedPool,
    /// Requests fail for a minute or two, several times in the hour.
    RecurringBurst,
    /// All pods are gone.
    Crash,
    /// A new version fails in a part of its requests.
    BadDeployment,
    /// A part of the requests fails.
    Errors,
    /// A consumer handles fewer messages than arrive.
    SlowConsumer,
    /// The CPU of a node is full, and all its pods are slow.
    BusyNode,
    /// A node is gone, and calls still go to its pods.
    NodeDown,
    /// The pods of a zone are slow, or fail.
    BadZone,
    /// A part of all names is not resolved.
    DnsDown,
    DatabaseDown,
    /// A database rejects a part of the connections.
    TooManyClients,
    /// A database rejects the password of one service.
    WrongPassword,
    FullDatabase,
    /// An outside host answers a part of the calls with 429.
    RateLimit,
    /// The pods of a service panic again and again.
    CrashLoop,
    /// A cron job fails each time. No request feels it.
    FailingJob,
    /// The pods of a new version never start, while the old ones go on.
    StuckRollout,
}

use FaultKind::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    One(FaultKind),
    /// A callee failed a while ago, and a new version of its caller fails now.
    OldAndNew,
    /// Two faults go on in services that do not call each other.
    TwoAtOnce,
}

pub const SCENARIOS: [Scenario; 38] = [
    Scenario::One(OneCustomer),
    Scenario::One(SlowZone),
    Scenario::One(ExpiredCertificate),
    Scenario::One(StoppedConsumer),
    Scenario::One(MemoryLeak),
    Scenario::One(RepeatedCalls),
    Scenario::OldAndNew,
    Scenario::One(TrafficDrop),
    Scenario::One(Silence),
    Scenario::One(SlowCode),
    Scenario::One(CpuContention),
    Scenario::One(NetworkDelay),
    Scenario::One(BadPod),
    Scenario::One(SlowDatabase),
    Scenario::One(HostDown),
    Scenario::One(NewException),
    Scenario::One(VanishedCall),
    Scenario::One(TrafficSurge),
    Scenario::One(FullDisk),
    Scenario::One(ExhaustedPool),
    Scenario::One(RecurringBurst),
    Scenario::One(Crash),
    Scenario::One(BadDeployment),
    Scenario::One(Errors),
    Scenario::One(SlowConsumer),
    Scenario::TwoAtOnce,
    Scenario::One(BusyNode),
    Scenario::One(DnsDown),
    Scenario::One(DatabaseDown),
    Scenario::One(BadZone),
    Scenario::One(NodeDown),
    Scenario::One(TooManyClients),
    Scenario::One(WrongPassword),
    Scenario::One(FullDatabase),
    Scenario::One(RateLimit),
    Scenario::One(CrashLoop),
    Scenario::One(FailingJob),
    Scenario::One(StuckRollout),
];

/// A fault. Each kind uses only those parts of the place that it needs.
#[derive(Clone, Debug)]
pub struct Fault {
    pub kind: FaultKind,
    pub service: usize,
    pub operation: usize,
    pub replica: usize,
    /// The target of the affected call of the operation.
    pub target: Option<Target>,
    /// Start and end of each occurrence, in order. The last one may end after [`END`].
    pub windows: Vec<(f64, f64)>,
    /// Share of the requests that fail.
    pub share: f64,
    /// Median of the added time.
    pub delay_seconds: f64,
    /// Factor of traffic or of calls.
    pub factor: f64,
    /// Chooses between two forms of a kind, such as refused connections and timeouts.
    pub is_variant: bool,
}

impl Scenario {
    /// Chooses the faults. The result is `None` if the system has no place for them.
    pub fn place(self, system: &mut System, random: &mut Random) -> Option<Vec<Fault>> {
        let faults = match self {
            Self::One(kind) => {
                let can_end =
                    !matches!(kind, MemoryLeak | CrashLoop | Silence | SlowConsumer) && !kind.is_deployed();
                vec![Fault::new(kind, can_end && random.chance(0.2), system, random)?]
            }
            Self::OldAndNew => {
                let new = Fault::new(BadDeployment, false, system, random)?;
                let mut old = Fault::new(Errors, true, system, random)?;
                let mut calls = system.services[new.service].operations.iter().flat_map(|it| &it.calls);
                (old.service, old.operation) = calls.find_map(|call| call.target.operation())?;
                (old.end() + 120.0 < new.start()).then_some(vec![new, old])?
            }
            Self::TwoAtOnce => {
                let kinds = [SlowCode, Errors, BadDeployment, CpuContention, SlowDatabase, HostDown, Crash];
                let first = Fault::new(random.pick(&kinds), false, system, random)?;
                let second = Fault::new(random.pick(&kinds), false, system, random)?;
                let low = first.service.min(second.service);
                let high = first.service.max(second.service);
                let shares_target = first.target.is_some() && first.target == second.target;
                (!reaches(system, low, high) && !shares_target).then_some(vec![first, second])?
            }
        };
        for fault in &faults {
            if fault.kind.is_deployed() || (fault.kind == SlowCode && fault.is_variant && fault.is_ongoing())
            {
                system.services[fault.service].deploy(fault.start(), random);
            }
            system.has_measures |= system.telemetry.shape != Shape::Logs
                && matches!(fault.kind, MemoryLeak | CpuContention | FullDisk);
        }
        Some(faults)
    }
}

/// Whether requests of `caller` may lead to work of `callee`.
fn reaches(system: &System, caller: usize, callee: usize) -> bool {
    let calls = system.services[caller].operations.iter().flat_map(|operation| &operation.calls);
    let mut called = calls.filter_map(|call| call.target.operation());
    caller == callee || called.any(|(service, _)| reaches(system, service, callee))
}

impl FaultKind {
    fn is_deployed(self) -> bool {
        matches!(self, RepeatedCalls | BadDeployment)
    }

    /// Whether the fault needs a call, and can be in one to `target`.
    fn is_in_call(self, target: Target) -> bool {
        match self {
            SlowZone | SlowDatabase | DatabaseDown | TooManyClients | WrongPassword | FullDatabase => {
                matches!(target, Target::Database(_))
            }
            HostDown | RateLimit => matches!(target, Target::Host(_)),
            RepeatedCalls => matches!(target, Target::Service(..)),
            VanishedCall => matches!(target, Target::Service(..) | Target::Database(_) | Target::Function),
            _ => false,
        }
    }

    fn windows(self, has_ended: bool, random: &mut Random) -> Vec<(f64, f64)> {
        let last_end = if has_ended { END - random.between(480.0, 1500.0) } else { f64::MAX };
        if self == RecurringBurst {
            let period = random.between(360.0, 600.0);
            let length = random.between(60.0, 150.0);
            let last_start = if has_ended { END - 2.0 * period - length } else { END - length * 0.9 };
            let starts = (0..4 + random.below(2)).rev().map(|index| last_start - period * index as f64);
            return starts
                .filter(|start| *start > RANGE_START)
                .map(|start| (start, start + length))
                .collect();
        }
        match self {
            _ if has_ended => vec![(last_end - random.between(240.0, 1200.0), last_end)],
            MemoryLeak => vec![(END - random.between(1800.0, 3300.0), last_end)],
            _ => vec![(END - random.magnitude(300.0, 2700.0), last_end)],
        }
    }
}

impl Fault {
    fn new(kind: FaultKind, has_ended: bool, system: &System, random: &mut Random) -> Option<Self> {
        let mut places = Vec::new();
        for (index, service) in system.services.iter().enumerate() {
            let fits = match kind {
                StoppedConsumer | SlowConsumer => service.topic.is_some(),
                ExpiredCertificate | NetworkDelay | Crash | MemoryLeak | CrashLoop => {
                    index > 0 && service.topic.is_none()
                }
                BadPod | SlowZone => service.replicas.len() > 1,
                _ => true,
            };
            let needs_call = [Target::Database(0), Target::Host(0), Target::Service(0, 0)]
                .into_iter()
                .any(|target| kind.is_in_call(target));
            for (number, operation) in service.operations.iter().enumerate().filter(|_| fits) {
                let calls = operation.calls.iter().filter(|call| kind.is_in_call(call.target));
                places.extend(calls.map(|call| (index, number, Some(call.target))));
                places.extend((!needs_call).then_some((index, number, None)));
            }
        }
        places.retain(|(service, operation, _)| {
            system.services[*service].operations[*operation].share * system.rate_at(END) > 0.05
        });
        let (service, operation, target) = (!places.is_empty()).then(|| random.pick(&places))?;
        let usual_seconds = system.services[service].operations[operation].usual_seconds;
        Some(Self {
            kind,
            service,
            operation,
            replica: random.below(system.services[service].replicas.len()),
            target,
            windows: kind.windows(has_ended, random),
            share: random.magnitude(if kind == RecurringBurst { 0.4 } else { 0.15 }, 1.0),
            delay_seconds: usual_seconds.max(0.03) * random.magnitude(2.0, 20.0),
            factor: match kind {
                TrafficDrop => random.between(0.03, 0.3),
                TrafficSurge => random.between(3.0, 6.0),
                _ => random.between(4.0, 9.0).floor(),
            },
            is_variant: random.chance(0.5),
        })
    }

    pub fn start(&self) -> f64 {
        self.windows[0].0
    }

    pub fn end(&self) -> f64 {
        self.windows[self.windows.len() - 1].1
    }

    pub fn is_ongoing(&self) -> bool {
        self.end() >= END
    }

    pub fn is_active(&self, time: f64) -> bool {
        self.windows.iter().any(|(start, end)| (*start..*end).contains(&time))
    }

    /// Whether the requests that it touched at `times` suffice to see the fault, and to see that it goes on.
    pub fn is_visible(&self, times: &[f64]) -> bool {
        let count_after = |start: f64| times.iter().filter(|time| (start..END).contains(*time)).count();
        let recent_seconds = if matches!(self.kind, MemoryLeak | CrashLoop) { 300.0 } else { 150.0 };
        matches!(self.kind, Silence | TrafficDrop | TrafficSurge | FailingJob | StuckRollout)
            || (count_after(RANGE_START) >= 20
                && (!self.is_ongoing() || count_after(END - recent_seconds) >= 4))
    }

    /// Whether the fault has changed data that the installation collects. That data need not point to its cause.
    pub fn has_sign(&self, system: &System, signs: &Signs) -> bool {
        let has_state = system.has_measures && system.telemetry.has_kubernetes_state;
        let is_measured = matches!(
            self.kind,
            MemoryLeak | CpuContention | FullDisk | ExhaustedPool | Crash | BusyNode | NodeDown
        );
        match self.kind {
            StuckRollout => has_state,
            _ if system.telemetry.shape == Shape::Traces => true,
            VanishedCall => self.target.and_then(Target::operation).is_some_and(|(callee, _)| {
                system.services[callee].habits.counts_requests
                    || system.services[callee].lines_per_request > 0
            }),
            StoppedConsumer | SlowConsumer => {
                system.has_measures || system.services[self.service].lines_per_request > 0
            }
            Silence | FailingJob | CrashLoop | TrafficDrop | TrafficSurge => true,
            _ => is_measured && system.has_measures || signs.recorded >= (signs.times.len() / 10).max(10),
        }
    }

    /// The pod whose node or zone has the fault.
    pub fn pod<'a>(&self, system: &'a System) -> &'a Pod {
        &system.services[self.service].replicas[self.replica][0]
    }

    /// Seconds between two OOM kills of a leaking pod, or two panics.
    pub fn leak_period(&self) -> f64 {
        (END - self.start()) / 4.4
    }

    /// Seconds since a leaking pod was last killed or began to leak, and the number of its kills so far.
    pub fn leak_age(&self, replica: usize, time: f64) -> (f64, f64) {
        let elapsed = (time - self.start() - 20.0 * replica as f64).max(0.0);
        (elapsed % self.leak_period(), (elapsed / self.leak_period()).floor())
    }

    /// Whether the fault keeps a replica of `service` from running.
    pub fn stops(&self, system: &System, service: usize, replica: usize, time: f64) -> bool {
        if self.kind == NodeDown {
            let node = system.services[service].replicas[replica][0].node;
            return self.is_active(time) && node == self.pod(system).node;
        }
        let is_restarting = || {
            let (age, kills) = self.leak_age(replica, time);
            kills > 0.0 && age < RESTART_SECONDS
        };
        self.service == service
            && self.is_active(time)
            && (self.kind == Crash || (matches!(self.kind, MemoryLeak | CrashLoop) && is_restarting()))
    }
}

/// Factor by which faults change the traffic of users.
pub fn traffic_factor(faults: &[Fault], time: f64) -> f64 {
    let changes = faults.iter().filter(|fault| matches!(fault.kind, TrafficDrop | TrafficSurge));
    changes.filter(|fault| fault.is_active(time)).map(|fault| fault.factor).product()
}

/// Factor by which faults change the load of a service.
pub fn load_factor(faults: &[Fault], service: usize, time: f64) -> f64 {
    let is_flooding = |fault: &&Fault| {
        fault.kind == RepeatedCalls
            && fault.is_active(time)
            && matches!(fault.target, Some(Target::Service(callee, _)) if callee == service)
    };
    traffic_factor(faults, time)
        * faults.iter().filter(is_flooding).map(|fault| fault.factor).product::<f64>()
}
