//! Sends the requests of users through the system, and applies the faults where they are.

use super::END;
use super::fault::{Fault, FaultKind, FaultKind::*, load_factor, traffic_factor};
use super::random::Random;
use super::recording::{Line, Recording, time_ns};
use super::system::{Call, DNS_SERVER, Pod, System, Target, ip_of};
use super::telemetry::Wording;
use diagnosis::observations::{Dependency, Level, Name, PeerKind, Span, SpanKind};
use std::sync::Arc;

const CUSTOMERS: usize = 12;
const TIMEOUT: &str = "TimeoutException: deadline exceeded";
const REFUSED: &str = "ConnectException: connection refused";
const BAD_ANSWER: &str = "UpstreamException: status 500";

const UNRESOLVED: &str = "UnknownHostException: the name was not resolved";
/// Duration from which a database logs a statement.
const SLOW_STATEMENT_SECONDS: f64 = 0.25;

/// The requests that a fault has touched.
#[derive(Clone, Default)]
pub struct Signs {
    pub times: Vec<f64>,
    /// The warnings, errors, and failed or slow requests of their traces that are recorded without spans.
    pub recorded: usize,
}

/// End of some work, and its error.
type Outcome = (f64, Option<&'static str>);

/// The place where a request is handled.
#[derive(Clone, Copy)]
struct Place<'a> {
    service: usize,
    operation: usize,
    replica: usize,
    pod: &'a Pod,
    span_id: u64,
}

struct Simulation<'a> {
    system: &'a System,
    faults: &'a [Fault],
    recording: &'a mut Recording,
    random: &'a mut Random,
    signs: Vec<Signs>,
    /// For each fault, whether it has touched the current trace.
    is_touched: Vec<bool>,
    /// The number of all touches so far.
    touches: usize,
    /// For each service, the time from which it can take the next message.
    free_at: Vec<f64>,
    customers: Vec<Arc<[(Name, Name)]>>,
    no_attributes: Arc<[(Name, Name)]>,
    trace_id: u128,
    customer: usize,
}

/// Records all requests. Returns the signs of each fault.
pub fn run(system: &System, faults: &[Fault], recording: &mut Recording, random: &mut Random) -> Vec<Signs> {
    let customer = |number| Arc::from([("customer.id".into(), format!("customer-{number}").into())]);
    let mut simulation = Simulation {
        system,
        faults,
        recording,
        random,
        signs: vec![Signs::default(); faults.len()],
        is_touched: vec![false; faults.len()],
        touches: 0,
        free_at: vec![0.0; system.services.len()],
        customers: (0..CUSTOMERS).map(customer).collect(),
        no_attributes: Arc::default(),
        trace_id: 0,
        customer: 0,
    };
    let mut time = system.start;
    while time < END {
        simulation.is_touched.fill(false);
        let random = &mut *simulation.random;
        simulation.trace_id = u128::from(random.bits()) << 64 | u128::from(random.bits());
        // Customers with low numbers are larger.
        simulation.customer = random.below(CUSTOMERS).min(random.below(CUSTOMERS));
        let operation = random.below(system.services[0].operations.len());
        let mut place = simulation.choose_pod(0, operation, time);
        // The load balancer of the entry has health checks.
        let is_gone = |replica| faults.iter().any(|fault| fault.stops(system, 0, replica, time));
        while is_gone(place.replica) && !(0..system.services[0].replicas.len()).all(is_gone) {
            place = simulation.choose_pod(0, operation, time);
        }
        if !is_gone(place.replica) {
            simulation.serve(place, 0, time, 0.0);
        }
        time += simulation.random.wait(system.rate_at(time) * traffic_factor(faults, time));
    }
    simulation.signs
}

impl<'a> Simulation<'a> {
    fn choose_pod(&mut self, service: usize, operation: usize, time: f64) -> Place<'a> {
        let replica = self.random.below(self.system.services[service].replicas.len());
        let pod = self.system.services[service].pod_at(replica, time);
        Place { service, operation, replica, pod, span_id: self.random.bits() | 1 }
    }

    /// Finds an active fault of `kind` that `applies`, and notes that it touches a request.
    fn strike(&mut self, kind: FaultKind, time: f64, applies: impl Fn(&Fault) -> bool) -> Option<&'a Fault> {
        let index = self
            .faults
            .iter()
            .position(|fault| fault.kind == kind && fault.is_active(time) && applies(fault))?;
        self.touch(index, time);
        Some(&self.faults[index])
    }

    fn touch(&mut self, fault: usize, time: f64) {
        self.signs[fault].times.push(time);
        self.is_touched[fault] = true;
        self.touches += 1;
    }

    fn note_sign(&mut self) {
        for (signs, is_touched) in self.signs.iter_mut().zip(&self.is_touched) {
            signs.recorded += usize::from(*is_touched);
        }
    }

    /// A log-normal duration with a rare long tail.
    fn duration(&mut self, median: f64, sigma: f64) -> f64 {
        let tail = if self.random.chance(0.01) { self.random.magnitude(2.0, 10.0) } else { 1.0 };
        median * self.random.factor(sigma) * tail
    }

    fn log(&mut self, place: Place<'_>, time: f64, level: Level, text: &str) {
        self.write(place, time, Line { level, text, ..Line::default() });
    }

    fn write(&mut self, place: Place<'_>, time: f64, line: Line<'_>) {
        if line.level != Level::Info {
            self.note_sign();
        }
        self.recording.log([place.service, place.pod.number], time, Line { trace_id: self.trace_id, ..line });
    }

    /// Logs that a request has failed because of a call, in the words of its service.
    fn log_failed_call(&mut self, place: Place<'_>, time: f64, text: &str, target: Target) {
        let system = self.system;
        let wording = system.services[place.service].habits.wording;
        let (kind, host, port, product) = match target {
            Target::Database(index) if system.database_habits[index].is_reached_by_ip => {
                (PeerKind::Database, ip_of(index).into(), 5432, "postgresql")
            }
            Target::Database(index) => {
                (PeerKind::Database, system.databases[index].clone(), 5432, "postgresql")
            }
            Target::Service(index, _) | Target::Consumer(index) => {
                (PeerKind::Service, system.services[index].name.clone(), 8080, "")
            }
            Target::Host(index) => (PeerKind::Service, system.hosts[index].clone(), 443, ""),
            Target::Function => return self.log(place, time, Level::Error, text),
        };
        // A database names only itself in the errors of statements.
        let has_host = wording == Wording::WithHost && !text.starts_with("SQLException");
        let (host, port) = if has_host { (host, Some(port)) } else { (Name::default(), None) };
        let dependency = match wording {
            Wording::Nothing => return,
            Wording::Vague => return self.log(place, time, Level::Error, "request failed"),
            _ if text == UNRESOLVED => Some(Dependency::Dns(host)),
            _ => (has_host || !product.is_empty()).then(|| Dependency::Peer {
                kind,
                host,
                port,
                product: product.into(),
            }),
        };
        self.write(place, time, Line { text, dependency: dependency.as_ref(), ..Line::default() });
    }

    /// Counts a request in the access log or the metrics of its service.
    fn count(&mut self, place: Place<'_>, start: f64, (end, error): Outcome, is_touched: bool) {
        let service = &self.system.services[place.service];
        if service.habits.counts_requests {
            let is_slow = service.habits.has_durations
                && end - start > 2.0 * service.operations[place.operation].usual_seconds;
            if is_touched && (is_slow || error.is_some()) {
                self.note_sign();
            }
            self.recording.count(
                [place.service, place.pod.number, place.operation],
                end,
                error.is_some(),
                end - start,
            );
        }
    }

    fn span(&self, place: Place<'_>, name: &Name, start: f64, (end, error): Outcome) -> Span {
        Span {
            lacks_error_status: false,
            statement: None,
            is_rejected: false,
            trace_id: self.trace_id,
            span_id: place.span_id,
            parent_id: 0,
            source: place.pod.source.clone(),
            name: name.clone(),
            kind: SpanKind::Internal,
            start_ns: time_ns(start + place.pod.skew),
            duration_ns: ((end - start) * 1e9) as i64,
            is_failed: error.is_some(),
            weight: diagnosis::observations::Weight::default(),
            error: error.map(Name::from),
            peer: None,
            attributes: self.no_attributes.clone(),
        }
    }

    /// Handles a request or a message.
    fn serve(&mut self, place: Place<'a>, parent_id: u64, start: f64, extra_seconds: f64) -> Outcome {
        let service = &self.system.services[place.service];
        let touches = self.touches;
        let (own_seconds, own_error) = self.own_work(place, start);
        let mut outcome = (start + extra_seconds + own_seconds * 0.7, own_error);
        let mut culprit = None;
        // Half of the failures happen before the calls, and half after them.
        if own_error.is_none() || place.operation % 2 == 1 {
            let (end, failure) = self.make_calls(place, outcome.0);
            (outcome, culprit) =
                ((end, failure.map(|failure| failure.0).or(own_error)), failure.map(|failure| failure.1));
        }
        outcome.0 += own_seconds * 0.3;
        for text in &["request handled", "cache lookup", "access granted"][..service.lines_per_request] {
            self.log(place, start, Level::Info, text);
        }
        match (outcome.1, culprit) {
            (Some(error), Some(target)) => self.log_failed_call(place, outcome.0, error, target),
            (Some(error), None) => self.log(place, outcome.0, Level::Error, error),
            (None, _) => {}
        }
        self.count(place, start, outcome, self.touches > touches);
        if !self.recording.keeps_spans {
            return outcome;
        }
        let span = Span {
            parent_id,
            kind: if service.topic.is_some() { SpanKind::Consumer } else { SpanKind::Server },
            peer: service.topic.clone().map(|topic| (PeerKind::Queue, topic)),
            attributes: self.customers[self.customer].clone(),
            ..self.span(place, &service.operations[place.operation].name, start, outcome)
        };
        self.recording.add_span(outcome.0, span);
        outcome
    }

    /// The time that a request needs without its calls, and its own error.
    fn own_work(&mut self, place: Place<'a>, time: f64) -> Outcome {
        let service = &self.system.services[place.service];
        let operation = &service.operations[place.operation];
        let load = service.utilisation * load_factor(self.faults, place.service, time);
        let queueing = (1.0 - service.utilisation) / (1.0 - load.min(0.9));
        let warm_up = if time - place.pod.start < 20.0 { 1.5 } else { 1.0 };
        let old_flaw = if time < service.improved_at { 3.0 } else { 1.0 };
        let slowness = place.pod.slowness * service.latency_drift.at(time) * queueing * warm_up * old_flaw;
        let mut seconds = self.duration(operation.own_seconds * slowness, operation.sigma);
        let mut error = None;
        if self.random.chance(operation.failed_share * old_flaw) {
            error = Some("ConflictException: row was changed by another transaction");
        }
        if load > 1.0 && self.random.chance(1.0 - 1.0 / load) {
            error = Some("RejectedExecutionException: too many requests in the queue");
        }
        for (index, fault) in self.faults.iter().enumerate() {
            let is_here = match fault.kind {
                BusyNode => fault.pod(self.system).node == place.pod.node,
                BadZone => fault.pod(self.system).zone == place.pod.zone,
                _ => fault.service == place.service,
            };
            if is_here
                && fault.is_active(time)
                && let Some((delay, failure)) = self.effect(fault, place, time)
            {
                self.touch(index, time);
                seconds += delay;
                error = failure.or(error);
            }
        }
        (seconds, error)
    }

    /// The delay and the error that a fault of the service adds to a request; `None` if it spares the request.
    fn effect(&mut self, fault: &Fault, place: Place<'a>, time: f64) -> Option<Outcome> {
        let is_hit = self.random.chance(fault.share);
        let is_in_operation = fault.operation == place.operation;
        let delay = fault.delay_seconds * self.random.factor(0.4);
        let fail = |text| Some((0.0, Some(text)));
        match fault.kind {
            OneCustomer if self.customer == fault.replica => fail("NullPointerException: address is null"),
            SlowCode if is_in_operation => Some((delay, None)),
            CpuContention => Some((delay * self.random.wait(1.0), None)),
            BusyNode => Some((
                self.system.services[place.service].operations[place.operation].own_seconds
                    * fault.factor
                    * 4.0
                    * self.random.wait(1.0),
                None,
            )),
            BadZone if fault.is_variant => Some((delay, None)),
            BadZone if is_hit => fail("IOException: the volume does not answer"),
            BadPod if fault.replica == place.replica && fault.is_variant => Some((delay, None)),
            BadPod if fault.replica == place.replica && (is_hit || self.random.chance(0.5)) => {
                fail("IOException: stale file handle")
            }
            FullDisk if is_in_operation => fail("IOException: no space left on device"),
            ExhaustedPool if is_hit && fault.is_variant => {
                Some((fault.delay_seconds * 2.0, Some("PoolException: no connection is available")))
            }
            ExhaustedPool => Some((delay, None)),
            BadDeployment if is_hit && place.pod.start >= fault.start() => {
                fail("ClassCastException: text is not a number")
            }
            Errors | RecurringBurst if is_hit => fail("IllegalStateException: lease is lost"),
            NewException if is_hit => {
                self.log(place, time, Level::Error, "ParseException: unknown currency, using the default");
                Some((0.0, None))
            }
            _ => None,
        }
    }

    /// Returns the end of the calls, and the first error with its target.
    fn make_calls(&mut self, place: Place<'a>, mut start: f64) -> (f64, Option<(&'static str, Target)>) {
        let mut end = start;
        let mut failure = None;
        for call in &self.system.services[place.service].operations[place.operation].calls {
            if !call.is_parallel {
                start = end;
                if failure.is_some() {
                    break;
                }
            }
            let is_here = |fault: &Fault| {
                (fault.service, fault.operation, fault.target)
                    == (place.service, place.operation, Some(call.target))
            };
            if !self.random.chance(call.probability) || self.strike(VanishedCall, start, is_here).is_some() {
                continue;
            }
            let repeating =
                self.strike(RepeatedCalls, start, |it| is_here(it) && place.pod.start >= it.start());
            let mut outcome = self.call_with_retries(place, call, start);
            for _ in 1..repeating.map_or(1, |fault| fault.factor as usize) {
                outcome = self.call_with_retries(place, call, outcome.0);
            }
            end = end.max(outcome.0);
            if outcome.1.is_some() && call.is_optional {
                self.log(place, end, Level::Warning, "call failed, using the fallback");
            } else {
                failure = failure.or(outcome.1.map(|error| (error, call.target)));
            }
        }
        (end, failure)
    }

    fn call_with_retries(&mut self, place: Place<'a>, call: &Call, start: f64) -> Outcome {
        let mut outcome = self.call(place, call, start);
        for attempt in 1..=call.retries {
            if outcome.1.is_some() {
                self.log(place, outcome.0, Level::Warning, "call failed, trying again");
                outcome = self.call(place, call, outcome.0 + 0.02 * attempt as f64);
            }
        }
        outcome
    }

    fn call(&mut self, place: Place<'a>, call: &Call, start: f64) -> Outcome {
        let system = self.system;
        let span_id = self.random.bits() | 1;
        let usual_end = start + self.duration(call.usual_seconds, 0.4);
        let is_unresolved = self.is_unresolved(call, start);
        let (kind, peer, mut outcome) = match call.target {
            Target::Function => (SpanKind::Internal, None, (usual_end, None)),
            Target::Service(service, operation) => {
                let callee = self.choose_pod(service, operation, start);
                let peer = system.names_peers.then_some((PeerKind::Service, &system.services[service].name));
                (
                    SpanKind::Client,
                    peer,
                    if is_unresolved { (start, None) } else { self.send(place, callee, span_id, start) },
                )
            }
            Target::Consumer(service) => {
                self.publish(service, span_id, usual_end);
                let peer = system.services[service].topic.as_ref().map(|topic| (PeerKind::Queue, topic));
                (SpanKind::Producer, peer, (usual_end, None))
            }
            Target::Database(index) => {
                if let Some(error) = self.rejected_login(place, index, start) {
                    // No statement is sent, so there is no span.
                    return (start + 0.005, Some(error));
                }
                let outcome = self.statement(place, call, index, (start, usual_end));
                (SpanKind::Client, Some((PeerKind::Database, &system.databases[index])), outcome)
            }
            Target::Host(index) => {
                let outcome = self.ask_host(call, start, usual_end);
                (SpanKind::Client, Some((PeerKind::Service, &system.hosts[index])), outcome)
            }
        };
        if is_unresolved {
            outcome = (start + 0.05, Some(UNRESOLVED));
        }
        if outcome.0 > start + call.timeout_seconds {
            outcome = (start + call.timeout_seconds, Some(TIMEOUT));
        }
        let is_proxy =
            place.service == 0 && system.telemetry.has_upstreams && system.services[0].habits.counts_requests;
        if let Target::Service(server, _) = call.target
            && (system.telemetry.has_mesh || is_proxy)
        {
            self.recording.count_call(
                [place.service, server],
                outcome.0,
                outcome.1.is_some(),
                outcome.0 - start,
            );
        }
        if !self.recording.keeps_spans {
            return outcome;
        }
        let peer = peer.map(|(kind, name)| (kind, name.clone()));
        let span = self.span(place, &call.name, start, outcome);
        self.recording.add_span(outcome.0, Span { span_id, parent_id: place.span_id, kind, peer, ..span });
        outcome
    }

    /// Finds an active fault of `kind` that `applies`, and that hits this request by its share.
    fn strike_some(
        &mut self,
        kind: FaultKind,
        time: f64,
        applies: impl Fn(&Fault) -> bool,
    ) -> Option<&'a Fault> {
        let share = self.faults.iter().find(|fault| fault.kind == kind)?.share;
        if self.random.chance(share) { self.strike(kind, time, applies) } else { None }
    }

    /// Whether DNS fails for a call. Databases have open connections.
    fn is_unresolved(&mut self, call: &Call, time: f64) -> bool {
        let is_failed = matches!(call.target, Target::Service(..) | Target::Host(_))
            && self.strike_some(DnsDown, time, |_| true).is_some();
        if is_failed && self.system.telemetry.has_dns_log {
            let sender = self.recording.sender(DNS_SERVER);
            self.recording.say(sender, time, Level::Error, "plugin/errors: read udp: i/o timeout");
        }
        is_failed
    }

    fn ask_host(&mut self, call: &Call, start: f64, usual_end: f64) -> Outcome {
        let is_asked = |fault: &Fault| fault.target == Some(call.target);
        if self.strike_some(RateLimit, start, is_asked).is_some() {
            return (start + 0.02, Some("ClientException: 429 Too Many Requests"));
        }
        match self.strike(HostDown, start, is_asked) {
            Some(fault) if fault.is_variant => (f64::MAX, None),
            Some(_) => (start + 0.003, Some(REFUSED)),
            None => (usual_end, self.random.chance(0.003).then_some(BAD_ANSWER)),
        }
    }

    fn log_in_database(&mut self, index: usize, time: f64, level: Level, text: &str) {
        if self.system.database_habits[index].has_log {
            let sender = self.recording.sender(&self.system.databases[index]);
            self.recording.say(sender, time, level, text);
            self.note_sign();
        }
    }

    fn rejected_login(&mut self, place: Place<'a>, index: usize, time: f64) -> Option<&'static str> {
        let is_asked = |fault: &Fault| fault.target == Some(Target::Database(index));
        let (own, error) = if self.strike_some(TooManyClients, time, is_asked).is_some() {
            ("FATAL: sorry, too many clients already", "ConnectException: sorry, too many clients already")
        } else {
            self.strike(WrongPassword, time, |fault| is_asked(fault) && fault.service == place.service)?;
            ("FATAL: password authentication failed", "ConnectException: password authentication failed")
        };
        self.log_in_database(index, time, Level::Error, own);
        Some(error)
    }

    fn statement(
        &mut self,
        place: Place<'a>,
        call: &Call,
        index: usize,
        (start, usual_end): (f64, f64),
    ) -> Outcome {
        let is_asked = |fault: &Fault| fault.target == Some(call.target);
        if self.strike(DatabaseDown, start, is_asked).is_some() {
            return (start + 0.002, Some(REFUSED));
        }
        if self.strike_some(FullDatabase, start, is_asked).is_some() {
            self.log_in_database(
                index,
                start,
                Level::Error,
                "ERROR: could not extend file: No space left on device",
            );
            return (usual_end, Some("SQLException: could not extend file: No space left on device"));
        }
        let (delay, is_in_database) = self.database_delay(place, call, start);
        let seconds = usual_end - start + if is_in_database { delay } else { 0.0 };
        if seconds > SLOW_STATEMENT_SECONDS && self.system.database_habits[index].logs_slow_statements {
            self.log_in_database(
                index,
                start + seconds,
                Level::Warning,
                "duration: 812 ms statement: SELECT * FROM items",
            );
        }
        (usual_end + delay, None)
    }

    /// The added time, and whether the database itself takes it.
    fn database_delay(&mut self, place: Place<'a>, call: &Call, time: f64) -> (f64, bool) {
        let services = &self.system.services;
        let is_asked = |fault: &Fault| fault.target == Some(call.target);
        let is_in_zone =
            |fault: &Fault| services[fault.service].replicas[fault.replica][0].zone == place.pod.zone;
        let fault = self.strike(SlowDatabase, time, is_asked);
        let fault =
            fault.or_else(|| self.strike(SlowZone, time, |fault| is_asked(fault) && is_in_zone(fault)));
        fault.map_or((0.0, false), |fault| {
            (fault.delay_seconds * self.random.factor(0.4), fault.kind == SlowDatabase)
        })
    }

    /// Carries a request over the network. The callee goes on working when its caller has given up.
    fn send(&mut self, caller: Place<'a>, callee: Place<'a>, span_id: u64, start: f64) -> Outcome {
        let mut one_way = self.duration(if caller.pod.zone == callee.pod.zone { 0.0003 } else { 0.001 }, 0.3);
        let system = self.system;
        let is_stopped = |fault: &Fault| fault.stops(system, callee.service, callee.replica, start);
        let stop = [Crash, MemoryLeak, CrashLoop, NodeDown]
            .into_iter()
            .find_map(|kind| self.strike(kind, start, is_stopped));
        match stop {
            Some(fault) if fault.kind == NodeDown || fault.kind == Crash && fault.is_variant => {
                return (f64::MAX, None);
            }
            Some(_) => return (start + 2.0 * one_way, Some(REFUSED)),
            None => {}
        }
        if let Some(fault) = self.strike(ExpiredCertificate, start, |fault| fault.service == callee.service) {
            if fault.is_variant {
                self.recording.say(
                    callee.service,
                    start,
                    Level::Warning,
                    "TLS handshake error: bad certificate",
                );
            }
            return (start + 4.0 * one_way, Some("SSLHandshakeException: certificate has expired"));
        }
        let is_on_path = |fault: &Fault| {
            fault.service == callee.service || (fault.is_variant && fault.service == caller.service)
        };
        if let Some(fault) = self.strike(NetworkDelay, start, is_on_path) {
            one_way += fault.delay_seconds * self.random.factor(0.2) / 2.0;
        }
        let (end, error) = self.serve(callee, span_id, start + one_way, 0.0);
        (end + one_way, error.map(|_| BAD_ANSWER))
    }

    /// Queues a message, and lets the consumer handle it when it can.
    fn publish(&mut self, service: usize, span_id: u64, time: f64) {
        let mut start = time + self.duration(0.02, 0.8);
        let mut extra_seconds = 0.0;
        if let Some(fault) = self.strike(StoppedConsumer, time, |fault| fault.service == service) {
            start = fault.end().min(2.0 * END) + self.random.between(0.0, 20.0);
        }
        if self.strike(SlowConsumer, time, |fault| fault.service == service).is_some() {
            let arrivals_per_second = self.system.services[service].share() * self.system.rate_at(time);
            extra_seconds = self.duration(2.0 / arrivals_per_second, 0.2);
            start = start.max(self.free_at[service]);
            self.free_at[service] = start + extra_seconds;
        }
        self.recording.queued.push((service, time, start));
        if start + extra_seconds < END {
            let place = self.choose_pod(service, 0, start);
            if !self.faults.iter().any(|fault| fault.stops(self.system, service, place.replica, start)) {
                self.serve(place, span_id, start, extra_seconds);
            }
        }
    }
}
