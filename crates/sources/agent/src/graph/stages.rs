//! Runs `stages` processors on the log lines that come out of other processors. One instance is shared by all
//! senders. A source of log lines has its own copy of these stages instead.

use super::{Graph, Output, Step};
use crate::entry::Entry;
use crate::held::{self, HeldLines};
use crate::outbox::{Delivery, Intake, Outbox};
use crate::stage::{Flush, Pipeline};
use parking_lot::Mutex;

/// The `kind` that marks a processor in the outbox keys of held lines.
pub const HELD_KIND: &str = "processor";

/// Lock guard for passing lines through shared stages; `None` if no lock is needed. See [`Graph::turn`].
pub type Turn<'g> = Option<tokio::sync::MutexGuard<'g, ()>>;

/// Stages that all sources share, with the lines that they hold.
#[derive(Debug, Default)]
pub struct SharedStages {
    state: Mutex<State>,
    can_hold: bool,
}

/// One lock covers both fields, because `held` must list exactly the lines that `pipeline` holds back.
#[derive(Debug, Default)]
struct State {
    pipeline: Pipeline,
    held: HeldLines,
}

impl SharedStages {
    pub fn new(name: &str, pipeline: Pipeline) -> Self {
        let held = HeldLines::new(held::prefix(HELD_KIND, name));
        Self { can_hold: pipeline.can_keep(), state: Mutex::new(State { pipeline, held }) }
    }

    pub fn process(&self, entries: &[Entry]) -> Delivery {
        let State { pipeline, held } = &mut *self.state.lock();
        held.process(pipeline, entries.iter().map(|entry| Entry { source: 0, ..entry.clone() }).collect())
    }

    fn release(&self, which: Flush) -> Delivery {
        let State { pipeline, held } = &mut *self.state.lock();
        let mut released = Delivery::default();
        held.flush(pipeline, which, &mut released);
        released
    }

    fn restore(&self, outbox: &Outbox) -> Delivery {
        let State { pipeline, held } = &mut *self.state.lock();
        let prefix = held.prefix().to_owned();
        held.restore(pipeline, outbox, &prefix)
    }

    fn holds_lines(&self) -> bool {
        !self.state.lock().held.is_empty()
    }
}

impl Graph {
    fn shared_stages(&self) -> impl Iterator<Item = &SharedStages> {
        self.nodes
            .iter()
            .filter_map(|node| if let Step::Stages(stages) = &node.step { Some(stages) } else { None })
    }

    /// Locks the shared stages if any of them can hold lines. Keep the guard from before lines enter the
    /// graph until their delivery is submitted. Otherwise the record that removes a held line could overtake
    /// the record that stores it, and a restart would send the line again.
    pub async fn turn(&self) -> Turn<'_> {
        let can_hold = self.shared_stages().any(|stages| stages.can_hold);
        if can_hold { Some(self.turn.lock().await) } else { None }
    }

    /// Sends on the lines that stages release.
    pub async fn flush(&self, which: Flush, intake: &Intake, now_ns: i64) {
        let _turn = self.turn().await;
        let mut out = Output::default();
        match which {
            Flush::All => self.release_all(now_ns, &mut out),
            Flush::Idle(_) | Flush::Source(_) => self.release_once(which, now_ns, &mut out),
        }
        submit(intake, out).await;
    }

    /// Flushes each processor once, and passes its lines to the steps behind it.
    fn release_once(&self, which: Flush, now_ns: i64, out: &mut Output) {
        for stages in self.shared_stages() {
            self.pass_on(stages.release(which), now_ns, out);
        }
    }

    /// Flushes until no line is held. A released line may be held again by a processor that was flushed earlier in the same round.
    /// Each round moves it past at least one processor, and the graph has no cycles, so one round per processor is enough.
    fn release_all(&self, now_ns: i64, out: &mut Output) {
        let rounds_max = self.shared_stages().count();
        for _ in 0..rounds_max {
            self.release_once(Flush::All, now_ns, out);
            if !self.shared_stages().any(SharedStages::holds_lines) {
                return;
            }
        }
    }

    /// Restores the lines that stages held when an earlier process was killed. Must run before the sources
    /// start.
    pub async fn restore(&self, outbox: &Outbox, intake: &Intake, now_ns: i64) {
        let mut out = Output::default();
        let mut entries = Vec::new();
        for stages in self.shared_stages() {
            let restored = stages.restore(outbox);
            out.positions.extend(restored.positions);
            entries.extend(restored.entries);
        }
        // Lines are forwarded only now, so that each processor has restored its own older lines before it
        // gets those of another.
        self.pass_on(Delivery { entries, ..Delivery::default() }, now_ns, &mut out);
        submit(intake, out).await;
    }
}

async fn submit(intake: &Intake, out: Output) {
    if !out.entries.is_empty() || !out.requests.is_empty() || !out.positions.is_empty() {
        intake.submit(out.into()).await;
    }
}
