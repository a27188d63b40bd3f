//! A job: the sources of one entry of `scrape_configs`, their stages, and delivery to the outbox.

mod decisions;
mod numbering;
mod send;
mod spacers;

pub(super) use spacers::RouteKey;

use super::file::OldPositions;
use super::limits::LineLimits;
use super::probes::OwnProber;
use super::push::memory::PushMemory;
use super::series_writer::SampleOutput;
use super::statsd::StatsdReceivers;
use crate::entry::SourceId;
use crate::graph::{Graph, GraphInput, Turn};
use crate::held::{self, HeldLines};
use crate::outbox::{Delivery, Importance, Intake, Outbox};
use crate::program::Programs;
use crate::stage::{Pipeline, StageContext};
use crate::status::SourceRegistry;
use agent_config::SendTo;
use base::Clock;
use kubernetes::Group;
use numbering::LineNumbers;
use parking_lot::Mutex;
use spacers::Spacers;
use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, oneshot};

/// Separates the parts of keys.
const SEPARATOR: char = '|';

/// Parts of the agent that all jobs share.
#[derive(Clone, Debug)]
pub struct JobContext {
    /// Current time.
    pub clock: Clock,
    /// Submits deliveries to the outbox.
    pub intake: Intake,
    /// Has the positions of sources.
    pub outbox: Arc<Outbox>,
    /// State of sources.
    pub sources: SourceRegistry,
    /// Limits on the lines of all jobs.
    pub limits: Arc<LineLimits>,
    /// Steps between stages and servers.
    pub graph: Arc<Graph>,
    /// Positions that other agents have left.
    pub imported: Arc<OldPositions>,
    /// Names of all jobs.
    pub job_names: Arc<Vec<String>>,
    /// Metrics of the process.
    pub registry: base::metrics::Registry,
    /// This agent's membership in the group of agents in its cluster.
    pub group: Group,
    /// Programs that sources may start.
    pub programs: Programs,
    /// Budget of all push ports.
    pub push_memory: PushMemory,
    /// Modules for Probe objects.
    pub own_prober: OwnProber,
    /// Sockets and series of StatsD, which outlive a reload.
    pub statsd_receivers: StatsdReceivers,
    /// Notified when a source ends.
    pub source_end: Arc<Notify>,
}

#[cfg(test)]
impl JobContext {
    /// A context for the job `test`, with an outbox in `directory` for the server `test`.
    pub fn for_test(directory: &std::path::Path) -> Self {
        let stages = crate::stage::StageContext::default();
        let (outbox, intake) = Outbox::open(crate::outbox::OutboxOptions {
            directory: directory.to_owned(),
            bytes_max: 1 << 30,
            when_full: crate::outbox::WhenFull::Drop,
            registry: base::metrics::Registry::default(),
            clock: stages.clock.clone(),
        })
        .unwrap();
        outbox.set_clients(&["test".to_owned()]);
        Self {
            clock: stages.clock.clone(),
            intake,
            outbox,
            sources: SourceRegistry::default(),
            limits: Arc::new(LineLimits::new(&Default::default(), &stages).unwrap()),
            graph: Arc::default(),
            imported: Arc::default(),
            group: Group::default(),
            programs: Programs::Any,
            push_memory: PushMemory::default(),
            own_prober: OwnProber::default(),
            statsd_receivers: StatsdReceivers::default(),
            source_end: Arc::default(),
            job_names: Arc::new(vec!["test".to_owned()]),
            registry: base::metrics::Registry::default(),
        }
    }
}

/// A job.
#[derive(Debug)]
pub struct Job {
    /// Name.
    pub name: String,
    /// Current time.
    pub clock: Clock,
    /// Stages.
    pub pipeline: Mutex<Pipeline>,
    /// State of sources.
    pub sources: SourceRegistry,
    importance: Importance,
    pub(super) context: JobContext,
    pub(super) child_settings: ChildSettings,
    spacers: Mutex<Spacers>,
    /// Set by [`Job::number_lines`].
    numbers: OnceLock<LineNumbers>,
    input: GraphInput,
    /// Lines that stages hold. The lock is kept until a delivery is submitted, so that deliveries stay in
    /// order.
    held: tokio::sync::Mutex<HeldLines>,
    is_closed: AtomicBool,
}

/// Settings that a job passes on to the sources that it creates.
#[derive(Debug, Default)]
pub(super) struct ChildSettings {
    pub(super) send_to: Option<SendTo>,
    pub(super) stages: StageContext,
}

/// Skips the timer for a zero `pause`, because Tokio would still wait for the next millisecond.
async fn sleep_unless_zero(pause: Duration) {
    if !pause.is_zero() {
        tokio::time::sleep(pause).await;
    }
}

impl Job {
    /// A job without sources.
    pub fn new(name: &str, pipeline: Pipeline, importance: Importance, context: &JobContext) -> Self {
        Self {
            name: name.to_owned(),
            clock: context.clock.clone(),
            pipeline: Mutex::new(pipeline),
            sources: context.sources.clone(),
            importance,
            context: context.clone(),
            child_settings: ChildSettings::default(),
            spacers: Mutex::default(),
            numbers: OnceLock::new(),
            input: GraphInput::default(),
            held: HeldLines::new(held::prefix("", name)).into(),
            is_closed: AtomicBool::new(false),
        }
    }

    /// The job for a source of this `kind`, whose metrics and OTLP data enter the graph at `input`.
    pub(super) fn of_source(self, kind: &str, input: GraphInput) -> Self {
        Self { held: HeldLines::new(held::prefix(kind, &self.name)).into(), input, ..self }
    }

    /// The routes of `send_to` for metrics and OTLP data.
    pub fn input(&self) -> &GraphInput {
        &self.input
    }

    /// The destination of measured series.
    pub fn sample_output(&self) -> SampleOutput {
        SampleOutput {
            name: self.name.clone(),
            intake: self.context.intake.clone(),
            graph_input: self.input.clone(),
            sources: self.sources.clone(),
            clock: self.clock.clone(),
        }
    }

    /// Modules for Probe objects.
    pub fn own_prober(&self) -> &OwnProber {
        &self.context.own_prober
    }

    /// Steps between stages and servers.
    pub fn graph(&self) -> &Arc<Graph> {
        &self.context.graph
    }

    /// Returns this agent's membership in the group of agents in its cluster.
    pub fn group(&self) -> &Group {
        &self.context.group
    }

    /// Metrics of the process.
    pub fn registry(&self) -> &base::metrics::Registry {
        &self.context.registry
    }

    /// Programs that sources may start.
    pub fn programs(&self) -> &Programs {
        &self.context.programs
    }

    /// Budget of all push ports.
    pub fn push_memory(&self) -> &PushMemory {
        &self.context.push_memory
    }

    /// The outbox.
    pub fn outbox(&self) -> &Outbox {
        &self.context.outbox
    }

    /// Key of the source `id` in the disk buffer. `kind` is the source's kind.
    pub fn key(&self, kind: &str, id: &str) -> String {
        let job = self.name.replace(SEPARATOR, "_");
        format!("{kind}{SEPARATOR}{job}{SEPARATOR}{id}")
    }

    /// Returns the positions of this job's sources by their ids. A job without positions takes over those of jobs that no longer
    /// exist, because it may have been renamed.
    pub fn positions(&self, kind: &str) -> BTreeMap<String, String> {
        let own = self.name.replace(SEPARATOR, "_");
        let all = self.context.outbox.positions(&format!("{kind}{SEPARATOR}"));
        let mut found = BTreeMap::new();
        let mut left = BTreeMap::new();
        for (key, position) in all {
            let mut parts = key.splitn(3, SEPARATOR).skip(1);
            let (Some(job), Some(id)) = (parts.next(), parts.next()) else { continue };
            if job == own {
                found.insert(id.to_owned(), position);
            } else if !self.context.job_names.iter().any(|name| name.replace(SEPARATOR, "_") == job) {
                left.insert(id.to_owned(), position);
            }
        }
        if found.is_empty() { left } else { found }
    }

    /// Positions that other agents have left.
    pub fn imported(&self) -> &OldPositions {
        &self.context.imported
    }

    /// Submits a delivery to the outbox, waiting under backpressure. Unlike [`Job::store`], it does not wait
    /// until the delivery is stored. Returns whether the outbox has accepted it.
    pub async fn deliver(&self, delivery: Delivery) -> bool {
        let _turn = self.turn_for(&delivery).await;
        let (delivery, pause) = self.prepare(delivery);
        sleep_unless_zero(pause).await;
        self.context.intake.submit(delivery).await
    }

    /// Passes a delivery on and waits until it is in the outbox. Returns `false` when that is not certain.
    pub async fn store(&self, delivery: Delivery) -> bool {
        let turn = self.turn_for(&delivery).await;
        self.store_in_turn(delivery, turn).await
    }

    async fn store_in_turn(&self, delivery: Delivery, turn: Turn<'_>) -> bool {
        let (notify, stored) = oneshot::channel();
        let (mut delivery, pause) = self.prepare(Delivery { stored: Some(notify), ..delivery });
        sleep_unless_zero(pause).await;
        let is_taken = self.graph().keep_undecided(&mut delivery, self.outbox(), self.clock.now_ns()).await
            && self.context.intake.submit(delivery).await;
        drop(turn);
        is_taken && stored.await.is_ok()
    }

    /// Takes the graph's lock (`Graph::turn`) only if some of the lines are routed through steps.
    async fn turn_for(&self, delivery: &Delivery) -> Turn<'_> {
        let has_steps =
            delivery.entries.iter().any(|entry| entry.route.as_ref().is_some_and(|route| route.has_steps()));
        if has_steps { self.graph().turn().await } else { None }
    }

    /// Applies the shared limits, gives equal log lines distinct timestamps so that servers do not drop them
    /// as duplicates, and passes the delivery through the graph. Also returns the pause that the limits
    /// require.
    fn prepare(&self, mut delivery: Delivery) -> (Delivery, Duration) {
        delivery.importance = self.importance;
        let pause = self.context.limits.apply(&mut delivery.entries);
        let mut spacers = self.spacers.lock();
        for entry in delivery.entries.iter_mut().filter(|entry| entry.record.is_none()) {
            let spacer = spacers.get_or_create(entry.source, RouteKey::of(entry));
            let ts_ns = self.numbers.get().map_or(entry.ts_ns, |numbers| numbers.next(entry.ts_ns));
            entry.ts_ns = spacer.next(ts_ns, entry.line.as_bytes());
        }
        drop(spacers);
        self.context.graph.pass(&mut delivery, self.clock.now_ns());
        (delivery, pause)
    }

    /// Numbers all lines of the job, so that equal lines from any of its inputs get distinct timestamps. A
    /// source that can read a line twice must not call this, because the server could then not drop the
    /// duplicate.
    pub(super) fn number_lines(&self) {
        self.numbers.get_or_init(|| LineNumbers::new(self.clock.now_ns()));
    }

    /// Discards the state that keeps the equal lines of `source` apart.
    pub fn end_source(&self, source: SourceId) {
        self.spacers.lock().remove_source(source);
    }

    /// Notes for the status that the source `name` is read.
    pub fn note_start(&self, name: &str) {
        self.sources.update(&self.name, name, |source| source.error = None);
    }

    /// Notes whether the port at `address` was opened. The agent is not ready while a port is closed.
    ///
    /// # Errors
    /// The error of `bound`.
    pub fn note_port<T>(&self, address: &str, bound: std::io::Result<T>) -> std::io::Result<T> {
        let error = bound.as_ref().err().map(ToString::to_string);
        self.sources.update(&self.name, address, |source| {
            (source.is_closed_port, source.error) = (error.is_some(), error);
        });
        bound
    }

    /// Notes lines of the source `name` for the status.
    pub fn note_lines(&self, name: &str, lines: u64, bytes: u64, now_ns: i64, lag_bytes: Option<u64>) {
        self.sources.update(&self.name, name, |source| {
            source.lines += lines;
            source.bytes += bytes;
            source.last_ns = now_ns;
            source.lag_bytes = lag_bytes;
            source.error = None;
        });
    }

    /// Notes a failure of the source `name` for the status.
    pub fn note_error(&self, name: &str, error: &str) {
        self.sources.update(&self.name, name, |source| source.error = Some(error.to_owned()));
    }
}
