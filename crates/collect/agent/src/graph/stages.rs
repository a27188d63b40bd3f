//! Processors of the type `stages` for lines that come out of other processors. Sources of lines have their own copies of these stages.

use super::{Graph, Output, Step};
use crate::entry::Entry;
use crate::held::{self, HeldLines};
use crate::outbox::{Delivery, Intake, Outbox};
use crate::stage::{Flush, Pipeline};
use parking_lot::Mutex;

/// Kind of processors in the keys of held lines.
pub const HELD_KIND: &str = "processor";

/// The right to pass lines through shared stages. See [`Graph::turn`].
pub type Turn<'g> = Option<tokio::sync::MutexGuard<'g, ()>>;

/// Stages that all sources share, with the lines that they hold.
#[derive(Debug, Default)]
pub struct SharedStages {
    state: Mutex<(Pipeline, HeldLines)>,
    can_hold: bool,
}

impl SharedStages {
    pub fn new(name: &str, pipeline: Pipeline) -> Self {
        let held = HeldLines::new(held::prefix(HELD_KIND, name));
        Self { can_hold: pipeline.can_keep(), state: Mutex::new((pipeline, held)) }
    }

    pub fn process(&self, entries: &[Entry]) -> Delivery {
        let (pipeline, held) = &mut *self.state.lock();
        held.process(pipeline, entries.iter().map(|entry| Entry { source: 0, ..entry.clone() }).collect())
    }
}

impl Graph {
    fn shared_stages(&self) -> impl Iterator<Item = &SharedStages> {
        self.nodes
            .iter()
            .filter_map(|node| if let Step::Stages(stages) = &node.step { Some(stages) } else { None })
    }

    /// Must be held from before lines enter the graph until their delivery is submitted. Otherwise the record that removes a held line
    /// could overtake the record that stores it, and a restart would send the line again.
    pub async fn turn(&self) -> Turn<'_> {
        let can_hold = self.shared_stages().any(|stages| stages.can_hold);
        if can_hold { Some(self.turn.lock().await) } else { None }
    }

    /// Sends on the lines that stages release.
    pub async fn flush(&self, which: Flush, intake: &Intake, now_ns: i64) {
        let _turn = self.turn().await;
        submit(intake, self.released(which, now_ns)).await;
    }

    fn released(&self, which: Flush, now_ns: i64) -> Output {
        let mut out = Output::default();
        // Released lines may be held again by a processor that comes earlier in the list.
        for _ in self.shared_stages() {
            for stages in self.shared_stages() {
                let mut released = Delivery::default();
                let (pipeline, held) = &mut *stages.state.lock();
                held.flush(pipeline, which, &mut released);
                self.pass_on(released, now_ns, &mut out);
            }
            if which != Flush::All || self.shared_stages().all(|stages| stages.state.lock().1.is_empty()) {
                break;
            }
        }
        out
    }

    /// Continues with the lines that stages held when an earlier process was killed. Must come before the start of sources.
    pub async fn restore(&self, outbox: &Outbox, intake: &Intake, now_ns: i64) {
        let (mut out, mut entries) = (Output::default(), Vec::new());
        for stages in self.shared_stages() {
            let (pipeline, held) = &mut *stages.state.lock();
            let prefix = held.prefix().to_owned();
            let restored = held.restore(pipeline, outbox, &prefix);
            out.positions.extend(restored.positions);
            entries.extend(restored.entries);
        }
        self.pass_on(Delivery { entries, ..Delivery::default() }, now_ns, &mut out);
        submit(intake, out).await;
    }
}

async fn submit(intake: &Intake, out: Output) {
    if !out.entries.is_empty() || !out.requests.is_empty() || !out.positions.is_empty() {
        intake.submit(out.into()).await;
    }
}
