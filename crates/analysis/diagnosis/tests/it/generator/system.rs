//! A random system: services, their pods and operations, and the calls between them.

use super::random::Random;
use super::telemetry::{DatabaseHabits, Habits, Shape, Telemetry};
use super::{END, RANGE_START};
use diagnosis::observations::{Name, Source};
use std::f64::consts::TAU;
use std::sync::Arc;

const NAMES: &str = "accounts auth basket billing catalog checkout coupons delivery documents fraud gateway geo images \
    invoicer ledger loyalty mailer orders pricing profiles ratings returns search stock storefront taxes";
pub const ZONES: [&str; 3] = ["eu-west-1a", "eu-west-1b", "eu-west-1c"];

pub const DNS_SERVER: &str = "coredns";
pub const CRON_JOB: &str = "billing-run";

pub fn node_name(node: usize) -> String {
    format!("node-{}", node + 1)
}

/// The address of a database.
pub fn ip_of(database: usize) -> String {
    format!("10.0.3.{}", database + 1)
}

/// Service 0 takes the requests of users. A service calls only those with greater indexes.
pub struct System {
    pub services: Vec<Service>,
    pub databases: Vec<Name>,
    pub database_habits: Vec<DatabaseHabits>,
    pub hosts: Vec<Name>,
    /// The number of nodes, which lie in the zones in turn.
    pub nodes: usize,
    pub telemetry: Telemetry,
    /// Time of the first data.
    pub start: f64,
    /// Whether there are metrics of pods.
    pub has_measures: bool,
    /// Whether client spans name the service that they call.
    pub names_peers: bool,
    /// Requests of users a second, on average over a day.
    rate: f64,
    daily_amplitude: f64,
    daily_phase: f64,
    traffic_drift: Drift,
}

pub struct Service {
    pub name: Name,
    pub operations: Vec<Operation>,
    pub habits: Habits,
    /// The replicas, each with the pods that follow each other in it.
    pub replicas: Vec<Vec<Pod>>,
    /// The topic that it consumes instead of serving requests.
    pub topic: Option<Name>,
    /// Used share of its capacity at the usual traffic.
    pub utilisation: f64,
    pub lines_per_request: usize,
    pub latency_drift: Drift,
    /// Time before which the service was slower and failed more often.
    pub improved_at: f64,
    pub deployed_at: Option<f64>,
}

pub struct Pod {
    pub source: Arc<Source>,
    pub start: f64,
    /// Its index among all pods that its service ever had.
    pub number: usize,
    pub node: usize,
    pub zone: usize,
    /// Error of its clock in seconds.
    pub skew: f64,
    /// Factor of its durations, because hosts differ.
    pub slowness: f64,
}

pub struct Operation {
    pub name: Name,
    /// Median of the time that it works itself.
    pub own_seconds: f64,
    pub sigma: f64,
    pub failed_share: f64,
    pub calls: Vec<Call>,
    /// Expected requests for each request of a user.
    pub share: f64,
    /// Rough duration with its calls.
    pub usual_seconds: f64,
}

pub struct Call {
    pub name: Name,
    pub target: Target,
    pub probability: f64,
    /// Whether it starts together with the call before it.
    pub is_parallel: bool,
    pub timeout_seconds: f64,
    pub retries: usize,
    /// Whether the caller succeeds although the call fails.
    pub is_optional: bool,
    /// Median duration of the target.
    pub usual_seconds: f64,
}

/// Indexes of what is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Service(usize, usize),
    Consumer(usize),
    Database(usize),
    Host(usize),
    /// A function with a span of its own.
    Function,
}

/// A factor near 1 that wanders from minute to minute.
pub struct Drift(Vec<f64>);

impl Drift {
    pub fn new(sigma: f64, random: &mut Random) -> Self {
        let mut factor = 1.0_f64;
        let mut next = |_| {
            factor = factor.powf(0.8) * random.factor(sigma * 0.6);
            factor
        };
        Self((0..=END as usize / 60).map(&mut next).collect())
    }

    pub fn at(&self, time: f64) -> f64 {
        self.0[((time / 60.0) as usize).min(self.0.len() - 1)]
    }
}

impl System {
    pub fn new(shape: Shape, random: &mut Random) -> Self {
        let telemetry = Telemetry::new(shape, random);
        let nodes = random.pick(&[3, 6, 6, 9]);
        let mut names: Vec<_> = NAMES.split_whitespace().collect();
        random.shuffle(&mut names);
        names.truncate(4 + random.below(22));
        let max_skew = random.pick(&[0.0, 0.002, 0.002, 0.05]);
        let services = names
            .iter()
            .enumerate()
            .map(|(index, name)| Service::new(name, index, (&telemetry, nodes), max_skew, random));
        let mut system = Self {
            services: services.collect(),
            databases: Vec::new(),
            database_habits: Vec::new(),
            hosts: Vec::new(),
            nodes,
            telemetry,
            start: RANGE_START - random.pick(&[900.0, 1800.0, 3600.0, 3600.0]),
            has_measures: shape == Shape::Metrics || shape == Shape::Traces && random.chance(0.8),
            names_peers: random.chance(0.85),
            rate: 0.0,
            daily_amplitude: random.between(0.1, 0.7),
            daily_phase: random.between(0.0, TAU),
            traffic_drift: Drift::new(random.between(0.02, 0.12), random),
        };
        system.connect(random);
        system.add_dependencies(random);
        system.estimate_durations(random);
        let spans_per_trace = system.estimate_shares();
        let rate = random.between(7.0, 14.0) / spans_per_trace;
        system.rate = rate.min(2.0) / system.daily_factor(RANGE_START);
        system
    }

    /// Gives each operation a caller, and some a second one.
    fn connect(&mut self, random: &mut Random) {
        for callee in 1..self.services.len() {
            let main_caller = random.below(callee);
            for operation in 0..self.services[callee].operations.len() {
                for _ in 0..random.pick(&[1, 1, 1, 1, 2]) {
                    let caller = if random.chance(0.65) { main_caller } else { random.below(callee) };
                    let service = &self.services[callee];
                    let (name, target) = match &service.topic {
                        Some(topic) => (format!("publish {topic}"), Target::Consumer(callee)),
                        None if random.chance(0.5) => ("POST".into(), Target::Service(callee, operation)),
                        None => (
                            service.operations[operation].name.to_string(),
                            Target::Service(callee, operation),
                        ),
                    };
                    let operations = &mut self.services[caller].operations;
                    let index = random.below(operations.len());
                    operations[index].calls.push(Call::new(&name, target, 0.001, random));
                }
            }
        }
    }

    /// Adds databases, outside hosts and functions.
    fn add_dependencies(&mut self, random: &mut Random) {
        for service in &mut self.services {
            let has_database = random.chance(0.45);
            if has_database && (self.databases.is_empty() || random.chance(0.75)) {
                self.databases.push(format!("postgres-{}", self.databases.len() + 1).into());
                self.database_habits.push(DatabaseHabits::new(random));
            }
            for (index, operation) in service.operations.iter_mut().enumerate() {
                let mut add = |name: &str, target, seconds, random: &mut Random| {
                    operation.calls.push(Call::new(name, target, seconds, random));
                };
                if has_database && (index == 0 || random.chance(0.7)) {
                    let name = format!("{} {}", random.pick(&["SELECT", "UPDATE"]), service.name);
                    add(
                        &name,
                        Target::Database(self.databases.len() - 1),
                        random.magnitude(0.001, 0.02),
                        random,
                    );
                }
                if random.chance(0.08) {
                    add("GET", Target::Host(self.hosts.len()), random.magnitude(0.03, 0.25), random);
                    self.hosts.push(format!("api.partner{}.example", self.hosts.len() + 1).into());
                }
                if random.chance(0.2) {
                    let name = random.pick(&["validate", "render", "compute"]);
                    add(name, Target::Function, random.magnitude(0.0005, 0.01), random);
                }
                random.shuffle(&mut operation.calls);
            }
        }
    }

    /// Sets durations from the leaves upwards, and timeouts well above them.
    fn estimate_durations(&mut self, random: &mut Random) {
        for index in (0..self.services.len()).rev() {
            let (callers, callees) = self.services.split_at_mut(index + 1);
            for operation in &mut callers[index].operations {
                operation.usual_seconds = operation.own_seconds;
                for call in &mut operation.calls {
                    if let Target::Service(service, called) = call.target {
                        call.usual_seconds = callees[service - index - 1].operations[called].usual_seconds;
                    }
                    call.timeout_seconds =
                        random.pick(&[1.0_f64, 2.0, 5.0, 10.0]).max(call.usual_seconds * 15.0);
                    operation.usual_seconds += call.usual_seconds;
                }
            }
        }
    }

    /// Sets the shares of all operations, and returns the expected number of spans in a trace.
    fn estimate_shares(&mut self) -> f64 {
        let entries = &mut self.services[0].operations;
        let share = 1.0 / entries.len() as f64;
        entries.iter_mut().for_each(|operation| operation.share = share);
        let mut spans = 0.0;
        for index in 0..self.services.len() {
            let (callers, callees) = self.services.split_at_mut(index + 1);
            for operation in &callers[index].operations {
                spans += operation.share;
                for call in &operation.calls {
                    let share = operation.share * call.probability;
                    spans += share;
                    if let Some((service, called)) = call.target.operation() {
                        callees[service - index - 1].operations[called].share += share;
                    }
                }
            }
        }
        spans
    }

    fn daily_factor(&self, time: f64) -> f64 {
        1.0 + self.daily_amplitude * (self.daily_phase + TAU * time / 86_400.0).sin()
    }

    /// Requests of users a second, without faults.
    pub fn rate_at(&self, time: f64) -> f64 {
        self.rate * self.daily_factor(time) * self.traffic_drift.at(time)
    }

    /// Indexes of the services with a call to `target`.
    pub fn callers_of(&self, target: Target) -> Vec<usize> {
        let has_call = |service: &Service| {
            service.operations.iter().flat_map(|operation| &operation.calls).any(|call| call.target == target)
        };
        (0..self.services.len()).filter(|index| has_call(&self.services[*index])).collect()
    }
}

impl Target {
    /// The service and the operation that do the work.
    pub fn operation(self) -> Option<(usize, usize)> {
        match self {
            Self::Service(service, operation) => Some((service, operation)),
            Self::Consumer(service) => Some((service, 0)),
            _ => None,
        }
    }
}

impl Service {
    fn new(
        name: &str,
        index: usize,
        (telemetry, nodes): (&Telemetry, usize),
        max_skew: f64,
        random: &mut Random,
    ) -> Self {
        let topic = (index > 1 && random.chance(0.12)).then(|| Name::from(format!("{name}-events")));
        let count = if index == 0 { 2 + random.below(3) } else { 1 + random.below(3) };
        let routes = [("GET", "/{id}"), ("POST", ""), ("GET", ""), ("PUT", "/{id}")];
        let operations = match &topic {
            Some(topic) => vec![format!("process {topic}")],
            None => routes[..count].iter().map(|(method, rest)| format!("{method} /{name}{rest}")).collect(),
        };
        let first_node = random.below(nodes);
        let mut habits = telemetry.habits(index == 0, random);
        habits.counts_requests &= topic.is_none();
        let replicas = (0..random.pick(&[1, 2, 2, 3, 3, 4])).map(|replica| {
            let skew = random.between(-max_skew, max_skew);
            vec![Pod::new(
                (name, &habits),
                "1.4.0",
                f64::MIN,
                [replica, (first_node + replica) % nodes],
                skew,
                random,
            )]
        });
        Self {
            name: name.into(),
            replicas: replicas.collect(),
            operations: operations.iter().map(|name| Operation::new(name, random)).collect(),
            habits,
            topic,
            utilisation: random.between(0.05, 0.3),
            lines_per_request: random.below(4),
            latency_drift: Drift::new(random.between(0.02, 0.12), random),
            improved_at: f64::MIN,
            deployed_at: None,
        }
    }

    /// Replaces the pods one after the other, from `time` on.
    pub fn deploy(&mut self, time: f64, random: &mut Random) {
        self.deployed_at = Some(time);
        let pause = random.between(5.0, 25.0);
        let count = self.replicas.len();
        for (index, pods) in self.replicas.iter_mut().enumerate() {
            let start = time + pause * index as f64;
            pods.push(Pod::new(
                (&self.name, &self.habits),
                "1.5.0",
                start,
                [count * pods.len() + index, pods[0].node],
                pods[0].skew,
                random,
            ));
        }
    }

    pub fn pod_at(&self, replica: usize, time: f64) -> &Pod {
        self.replicas[replica].iter().rfind(|pod| pod.start <= time).unwrap()
    }

    /// Expected requests for each request of a user.
    pub fn share(&self) -> f64 {
        self.operations.iter().map(|operation| operation.share).sum()
    }
}

impl Pod {
    fn new(
        (service, habits): (&str, &Habits),
        version: &str,
        start: f64,
        [number, node]: [usize; 2],
        skew: f64,
        random: &mut Random,
    ) -> Self {
        let zone = node % ZONES.len();
        let places = [
            ("cloud.availability_zone".into(), ZONES[zone].into()),
            ("k8s.node.name".into(), node_name(node).into()),
        ];
        let source = Source {
            service: service.into(),
            instance: format!("{service}-{:05x}", random.below(1 << 20)).into(),
            version: version.into(),
            attributes: if habits.has_places { places.into() } else { Vec::new() },
        };
        Self { source: Arc::new(source), start, number, node, zone, skew, slowness: random.factor(0.06) }
    }
}

impl Operation {
    fn new(name: &str, random: &mut Random) -> Self {
        Self {
            name: name.into(),
            own_seconds: random.magnitude(0.002, 0.06),
            sigma: random.between(0.2, 0.7),
            failed_share: if random.chance(0.35) { random.magnitude(0.0005, 0.015) } else { 0.0 },
            calls: Vec::new(),
            share: 0.0,
            usual_seconds: 0.0,
        }
    }
}

impl Call {
    fn new(name: &str, target: Target, usual_seconds: f64, random: &mut Random) -> Self {
        let is_remote = matches!(target, Target::Service(..) | Target::Host(_));
        Self {
            name: name.into(),
            target,
            probability: if random.chance(0.75) { 1.0 } else { random.between(0.3, 0.9) },
            is_parallel: is_remote && random.chance(0.25),
            timeout_seconds: 0.0,
            retries: if is_remote { random.pick(&[0, 0, 0, 0, 1, 2]) } else { 0 },
            is_optional: is_remote && random.chance(0.15),
            usual_seconds,
        }
    }
}
