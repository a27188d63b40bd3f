//! The state that all parts of a run share: its history, its time, and the trace of its events.

use crate::history::{FaultKind, History, Host, NodeId, PlantedBug, Replica, Second};
use simulation_protocol::Packet;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Every history begins at 2030-01-01 23:50 UTC, so that it crosses midnight.
pub const START_SINCE_UNIX_EPOCH: Duration = Duration::from_secs(1_893_541_800);

/// Takes the packets of one direction of a connection.
pub type Sink = Box<dyn Fn(Packet)>;

/// Takes a connection from a host to a port, with the sink for its replies.
pub type Listener = Rc<dyn Fn(Host, u16, Sink) -> Sink>;

pub struct World {
    pub history: History,
    /// Whether events and the logs of the servers are printed.
    pub is_verbose: bool,
    pub listeners: RefCell<BTreeMap<Host, Listener>>,
    /// The nodes whose hosts neither send nor receive packets.
    pub powered_off: RefCell<BTreeSet<NodeId>>,
    /// Whether a disk was lost that may have had the only copy of some rows.
    pub may_have_lost_rows: Cell<bool>,
    /// The nodes that have started with the new bucket of a move.
    pub moving_nodes: RefCell<BTreeSet<NodeId>>,
    /// Whether the move has ended, and the old bucket is destroyed.
    pub has_moved: Cell<bool>,
    /// For each acknowledged span, the time from its first push to the answer.
    pub span_deliveries: RefCell<Vec<Range<Second>>>,
    /// The events that may be paged, by the name of the alert and their own.
    pub events: RefCell<BTreeMap<(String, String), Event>>,
    pub violations: RefCell<Vec<Violation>>,
    /// Results that interruptions must not change.
    pub results: RefCell<BTreeMap<Check, String>>,
    pub digest: Cell<u64>,
    start: Instant,
}

/// A line or span that matches a rule.
#[derive(Default)]
pub struct Event {
    pub sent: Second,
    pub acknowledged: Option<Second>,
    /// The times at which the first receiver was told that it fires, and that it is resolved.
    pub paged: Option<Second>,
    pub resolved: Option<Second>,
}

/// The buckets that a configuration names.
#[derive(Clone, Copy, PartialEq)]
pub enum Storage {
    Old,
    /// The new bucket, with the old one as the previous.
    Both,
    New,
}

/// The ways in which a history fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    /// A server panics, crashes, never waits, or ends without a fault.
    Crash,
    /// An answer without a warning lacks an acknowledged row, or any answer has a row twice or one that was never sent.
    WrongRows,
    /// A push or a query fails although the installation must work.
    Unavailable,
    /// The status does not name a node that is dead, or whose retention differs.
    WrongStatus,
    /// A second installation on the bucket keeps running, ends for another reason than the first one, or changes an object.
    Intrusion,
    /// A move to another bucket outlasts the faults.
    UnfinishedMove,
    MissedPage,
    /// A stored line or span that matches a rule is paged late or never.
    MissedEvent,
    FalsePage,
    FalseResolution,
    MissedResolution,
    SilencedPage,
    /// A receiver gets a message again, more often than the recent faults explain.
    RepeatedPage,
    /// A receiver that was told of the end of an incident is paged for it once more.
    ReopenedIncident,
    /// A target's samples are stored more often than its interval allows.
    ExtraScrapes,
    /// A scheduled scrape has no sample of `up`.
    MissingScrapes,
    /// An acknowledged creation or deletion of a silence, rule, dashboard or token is undone.
    LostChange,
    /// A warning or a freeze outlasts the faults.
    NoRecovery,
    /// Span metrics are wrong by more than the spans that arrived just before a node went down.
    WrongSpanCount,
    DifferentDeltaSum,
    DifferentSpanCount,
    DifferentScrapes,
    DifferentPushedValue,
    DifferentAdmissions,
    DifferentPages,
}

impl Check {
    /// The check that must find `bug`.
    pub fn meant_for(bug: PlantedBug) -> Self {
        match bug {
            PlantedBug::SkippedWalSync => Self::WrongRows,
            PlantedBug::ForgottenNotificationLog => Self::RepeatedPage,
            PlantedBug::IgnoredDeliveryFailure => Self::MissedPage,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Violation {
    pub check: Check,
    pub time: Second,
    pub text: String,
    /// The replica whose page is wrong or missing.
    pub replica: Option<Replica>,
    /// The sender of a wrong page.
    pub sender: Option<Host>,
}

impl Violation {
    pub fn new(check: Check, time: Second, text: String) -> Self {
        Self { check, time, text, replica: None, sender: None }
    }
}

impl World {
    pub fn new(history: History, is_verbose: bool) -> Rc<Self> {
        Rc::new(Self {
            history,
            is_verbose,
            listeners: RefCell::default(),
            powered_off: RefCell::default(),
            may_have_lost_rows: Cell::new(false),
            moving_nodes: RefCell::default(),
            has_moved: Cell::new(false),
            span_deliveries: RefCell::default(),
            events: RefCell::default(),
            violations: RefCell::default(),
            results: RefCell::default(),
            digest: Cell::new(0),
            start: Instant::now(),
        })
    }

    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    pub fn now(&self) -> Second {
        self.elapsed().as_secs() as Second
    }

    pub fn instant(&self, time: Second) -> Instant {
        self.start + seconds(time)
    }

    pub async fn sleep_until(&self, time: Second) {
        tokio::time::sleep_until(self.instant(time)).await;
    }

    /// The reading of a correct wall clock at `time`.
    pub fn unix_time(&self, time: Second) -> Duration {
        START_SINCE_UNIX_EPOCH + seconds(time + self.history.slept_s(time))
    }

    /// The buckets of a server that starts now.
    pub fn storage(&self) -> Storage {
        let storage = self.history.faults_during(0..self.now()).find_map(|fault| match fault.kind {
            FaultKind::Move { keeps_previous: false } if self.has_moved.get() => Some(Storage::New),
            FaultKind::Move { .. } => Some(Storage::Both),
            _ => None,
        });
        storage.unwrap_or(Storage::Old)
    }

    /// Each user has random numbers of its own, so that the removal of one event from a history changes few others.
    pub fn random(&self, user: impl Display) -> fastrand::Rng {
        let name = format!("{user} {:?}", self.elapsed());
        fastrand::Rng::with_seed(xxh3_64_with_seed(name.as_bytes(), self.history.seed))
    }

    /// Adds an event and its time to the digest.
    pub fn trace(&self, event: &[u8]) {
        self.digest.set(xxh3_64_with_seed(event, self.digest.get() ^ self.elapsed().as_millis() as u64));
    }

    /// Traces an event, and prints it in a replay.
    pub fn log(&self, event: impl Display) {
        let event = event.to_string();
        self.trace(event.as_bytes());
        self.print(event);
    }

    pub fn print(&self, line: impl Display) {
        if self.is_verbose {
            println!("{:8.3} {line}", self.elapsed().as_secs_f64());
        }
    }

    pub fn fail(&self, check: Check, text: String) {
        self.report(Violation::new(check, self.now(), text));
    }

    pub fn report(&self, violation: Violation) {
        let Violation { check, time, text, .. } = &violation;
        self.print(format_args!("VIOLATION {check:?} at {time} s: {text}"));
        self.violations.borrow_mut().push(violation);
    }
}

pub fn seconds(count: Second) -> Duration {
    Duration::from_secs(count.into())
}

pub fn milliseconds(count: u32) -> Duration {
    Duration::from_millis(count.into())
}
