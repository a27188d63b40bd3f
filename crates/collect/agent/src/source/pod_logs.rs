//! Reads the logs of pods through the API server, for agents that may not see the files of their node.
//!
//! Each container has a [`Reader`]. One loop passes the lines of all through the stages, and stores them with their positions.

mod lines;
mod position;
mod reader;

use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use crate::entry::{Entry, SourceId};
use crate::outbox::Delivery;
use crate::stage::{Flush, Pipeline};
use agent_config::{LogSourceConfig, PodLogsConfig};
use config::discovery::{KubernetesDiscoveryConfig, KubernetesSelectorConfig};
use config::kubernetes::with_credentials;
use kubernetes::{LoggingContainer, PodLogs};
use model::Labels;
use position::{Line, Position};
use reader::{Reader, ReaderEvent, WAITING_BYTES_MAX};
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::AbortHandle;
use tokio::time::Instant;

/// Kind of the positions, and name in the status while there are no containers.
const KIND: &str = "kubernetes_logs";
/// Pause before the API server is asked again.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Time in which lines are collected for one record of the outbox.
const ROUND: Duration = Duration::from_millis(250);
/// Time in which the log of a container is still read after its pod is gone, or no longer chosen.
const GONE_GRACE: Duration = Duration::from_secs(30);

/// Reads the logs that `config.kubernetes_logs` names until `stop` is set.
pub async fn run(config: LogSourceConfig, labels: MessageLabels, job: Arc<Job>, mut stop: Stop) {
    let Some(own) = &config.kubernetes_logs else { return };
    let cluster = cluster_of(own);
    while !stop.is_set() {
        let started = tokio::select! {
            started = PodLogs::start(&cluster) => started,
            () = stop.wait() => return,
        };
        match started {
            Ok(pods) => {
                job.sources.remove(&job.name, KIND);
                return Follower::new(Arc::new(pods), &config, &labels, &job).run(&mut stop).await;
            }
            Err(error) => {
                job.note_error(KIND, &error.to_string());
                tracing::warn!(%error, "cannot list the pods of Kubernetes; trying again");
                stop.sleep(RETRY_PAUSE).await;
            }
        }
    }
}

/// The pods that `config` chooses, on the node in `NODE_NAME` if there is one.
fn cluster_of(config: &PodLogsConfig) -> KubernetesDiscoveryConfig {
    let node = std::env::var("NODE_NAME").ok().filter(|name| !name.is_empty());
    let selector = KubernetesSelectorConfig {
        role: "pod".to_owned(),
        field: node.map(|node| format!("spec.nodeName={node}")).unwrap_or_default(),
        label: config.label_selector.clone(),
    };
    let mut cluster = KubernetesDiscoveryConfig {
        api_server: config.api_server.clone(),
        kubeconfig_file: config.kubeconfig_file.clone(),
        selectors: vec![selector],
        ..with_credentials(config.client_options())
    };
    cluster.namespaces.names.clone_from(&config.namespaces);
    cluster
}

/// The log of a container that is read.
struct Log {
    /// `UID/CONTAINER`, the id of its position.
    id: String,
    /// `NAMESPACE/POD/CONTAINER`, its name in the status.
    name: String,
    labels: Labels,
    /// Tells the reader of changes; the time at which the container was gone, once it is.
    container: Result<watch::Sender<LoggingContainer>, Instant>,
    reader: AbortHandle,
    /// Lines so far. The number of a line is its offset.
    count: u64,
    /// Place behind the last line.
    position: Position,
    /// Places before the last lines, from the first one on that a stage still keeps.
    before: VecDeque<Position>,
    stored: Position,
    has_failed: bool,
    has_ended: bool,
}

impl Log {
    fn process(&mut self, source: SourceId, lines: Vec<Line>, pipeline: &mut Pipeline, out: &mut Vec<Entry>) {
        for Line { ts_ns, text } in lines {
            self.before.push_back(self.position);
            self.position.advance(ts_ns);
            pipeline
                .process(Entry { source, offset: self.count, ..Entry::new(ts_ns, text, &self.labels) }, out);
            self.count += 1;
        }
    }

    /// The place from which the log must be read again, while stages keep the lines from `kept_from` on.
    fn safe_position(&mut self, kept_from: Option<u64>) -> Position {
        let kept = kept_from.map_or(0, |first| self.count.saturating_sub(first)) as usize;
        self.before.drain(..self.before.len().saturating_sub(kept));
        self.before.front().copied().unwrap_or(self.position)
    }
}

/// Follows the logs of all containers.
struct Follower<'a> {
    pods: Arc<PodLogs>,
    config: &'a LogSourceConfig,
    labels: &'a MessageLabels,
    job: &'a Job,
    logs: HashMap<SourceId, Log>,
    last_source: SourceId,
    readers: task::Group,
    /// Lines are bounded by `room`, and a reader pauses after each failure.
    sender: mpsc::UnboundedSender<(SourceId, ReaderEvent)>,
    events: mpsc::UnboundedReceiver<(SourceId, ReaderEvent)>,
    room: Arc<Semaphore>,
}

impl<'a> Follower<'a> {
    fn new(pods: Arc<PodLogs>, config: &'a LogSourceConfig, labels: &'a MessageLabels, job: &'a Job) -> Self {
        let (sender, events) = mpsc::unbounded_channel();
        let room = Arc::new(Semaphore::new(WAITING_BYTES_MAX));
        let (logs, readers) = (HashMap::new(), task::Group::new());
        Self { pods, config, labels, job, logs, last_source: 0, readers, sender, events, room }
    }

    async fn run(mut self, stop: &mut Stop) {
        let (mut stored, mut changes) = (self.job.positions(KIND), self.pods.changes());
        let is_first_start = stored.is_empty();
        let start = match self.config.start_at_end && is_first_start {
            true => Position::at(self.job.clock.now_ns()),
            false => Position::default(),
        };
        self.update(&mut stored, start);
        // The containers of all other positions are gone.
        let positions: Vec<_> = stored.keys().map(|id| (self.job.key(KIND, id), String::new())).collect();
        if !positions.is_empty() {
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
        while !stop.is_set() {
            stop.sleep(ROUND).await;
            if changes.has_changed().unwrap_or(false) {
                changes.mark_unchanged();
                self.update(&mut BTreeMap::new(), Position::default());
            }
            self.store(stop.is_set()).await;
            while let Some(ended) = self.readers.try_join_next() {
                // The position of a reader is lost with it, so the whole source starts again from the stored positions.
                if let Some(panic) = ended.err().and_then(|error| error.try_into_panic().ok()) {
                    std::panic::resume_unwind(panic);
                }
            }
        }
    }

    /// Begins to read new containers, at their place in `stored` or else at `start`, and tells readers of changes.
    fn update(&mut self, stored: &mut BTreeMap<String, String>, start: Position) {
        let chosen = |(id, container): (String, LoggingContainer)| {
            let labels = self.labels_of(&container)?;
            Some((id, (container, labels)))
        };
        let mut found: BTreeMap<_, _> =
            discovery::logging_containers(&self.pods).into_iter().filter_map(chosen).collect();
        for log in self.logs.values_mut() {
            match (found.remove(&log.id), &log.container) {
                (Some((container, labels)), Ok(sender)) => {
                    log.labels = labels;
                    sender.send_if_modified(|known| {
                        let is_same = known.run == container.run && known.is_running == container.is_running;
                        *known = container;
                        !is_same
                    });
                }
                (None, Ok(_)) => log.container = Err(Instant::now()),
                (_, Err(_)) => {}
            }
        }
        for (id, (container, labels)) in found {
            let position = stored.remove(&id).and_then(|text| Position::parse(&text)).unwrap_or(start);
            self.begin(id, container, labels, position);
        }
    }

    /// Labels of the lines of a container; `None` if a rule drops it.
    fn labels_of(&self, container: &LoggingContainer) -> Option<Labels> {
        let own = &self.config.kubernetes_logs.as_ref()?.labels;
        let LoggingContainer { namespace, pod, name, .. } = container;
        match self.config.relabel_configs.is_empty() {
            true => {
                self.labels.apply_all(own, [("namespace", &**namespace), ("pod", pod), ("container", name)])
            }
            false => self.labels.apply(own, container.labels.iter()),
        }
    }

    fn begin(&mut self, id: String, container: LoggingContainer, labels: Labels, position: Position) {
        self.last_source += 1;
        let name = format!("{}/{}/{}", container.namespace, container.pod, container.name);
        self.job.note_start(&name);
        let (sender, container) = watch::channel(container);
        let (pods, events, room) = (self.pods.clone(), self.sender.clone(), self.room.clone());
        let reader = Reader { pods, source: self.last_source, container, position, events, room };
        let log = Log {
            id,
            name,
            labels,
            container: Ok(sender),
            reader: self.readers.spawn_job("pod_log_reader", reader.run()),
            count: 0,
            position,
            before: VecDeque::new(),
            stored: Position::default(),
            has_failed: false,
            has_ended: false,
        };
        self.logs.insert(self.last_source, log);
    }

    /// Passes what readers have handed over through the stages, and on to the outbox.
    async fn store(&mut self, is_last: bool) {
        let (job, now_ns) = (self.job, self.job.clock.now_ns());
        let (mut delivery, mut shares) = (Delivery::default(), Vec::new());
        let pause = {
            let mut pipeline = job.pipeline.lock();
            while let Ok((source, event)) = self.events.try_recv() {
                let Some(log) = self.logs.get_mut(&source) else { continue };
                match event {
                    ReaderEvent::Lines(lines, share) => {
                        let bytes = lines.iter().map(|line| line.text.len() as u64).sum();
                        job.note_lines(&log.name, lines.len() as u64, bytes, now_ns, None);
                        log.process(source, lines, &mut pipeline, &mut delivery.entries);
                        log.has_failed = false;
                        shares.push(share);
                    }
                    ReaderEvent::Failure(error) => {
                        job.note_error(&log.name, &error.to_string());
                        if !std::mem::replace(&mut log.has_failed, true) {
                            tracing::warn!(container = %log.name, %error, "cannot read a log; trying again");
                        }
                    }
                    ReaderEvent::End => log.has_ended = true,
                }
            }
            // Positions may not outlive the agent here, so nothing is left for the next start.
            pipeline.flush(if is_last { Flush::All } else { Flush::Idle(now_ns) }, &mut delivery.entries);
            self.add_positions(&mut pipeline, &mut delivery);
            pipeline.take_pause()
        };
        if !delivery.entries.is_empty() || !delivery.positions.is_empty() {
            job.deliver(delivery).await;
        }
        for (source, log) in self.logs.extract_if(|_, log| log.has_ended) {
            log.reader.abort();
            job.end_source(source);
            job.sources.remove(&job.name, &log.name);
        }
        tokio::time::sleep(pause).await;
    }

    fn add_positions(&mut self, pipeline: &mut Pipeline, delivery: &mut Delivery) {
        for (source, log) in &mut self.logs {
            log.has_ended |= log.container.as_ref().is_err_and(|gone| gone.elapsed() > GONE_GRACE);
            if log.has_ended {
                pipeline.flush(Flush::Source(*source), &mut delivery.entries);
                delivery.positions.push((self.job.key(KIND, &log.id), String::new()));
                continue;
            }
            let position = log.safe_position(pipeline.kept_from(*source));
            if std::mem::replace(&mut log.stored, position) != position {
                delivery.positions.push((self.job.key(KIND, &log.id), position.to_string()));
            }
        }
    }
}

#[cfg(test)]
mod tests;
