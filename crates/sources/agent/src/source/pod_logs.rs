//! Reads the logs of pods through the API server, for agents that may not see the files of their node.
//!
//! Each container has a [`Reader`]. One loop passes the lines of all readers through the stages, and stores
//! them with their positions.

mod lines;
pub(super) mod position;
mod reader;

use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::{Entry, SourceId};
use crate::outbox::Delivery;
use agent_config::{AgentConfig, LogSourceConfig, PodLogsConfig};
use config::discovery::{KubernetesDiscoveryConfig, KubernetesSelectorConfig};
use config::kubernetes::with_credentials;
use kubernetes::{LoggingContainer, PodLogs};
use model::stream::fingerprint;
use model::{BoxFuture, Labels};
use position::{Line, Position};
use reader::{Reader, ReaderEvent, WAITING_BYTES_MAX};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::AbortHandle;
use tokio::time::Instant;

/// Kind of the positions, and name in the status while there are no containers.
const KIND: &str = "kubernetes_logs";
/// Time in which lines are collected for one record of the outbox.
const ROUND: Duration = Duration::from_millis(250);
/// Time for which a container's log is still read after its pod is deleted or no longer selected.
const GONE_GRACE: Duration = Duration::from_secs(30);

struct PodLogSource {
    cluster: KubernetesDiscoveryConfig,
    config: LogSourceConfig,
    labels: MessageLabels,
}

pub(super) fn source(job: &LogSourceConfig, _: &AgentConfig) -> base::Result<JobSource> {
    let Some(config) = job.kubernetes_logs.clone() else { return Ok(None) };
    Ok(Some(Box::new(PodLogSource {
        cluster: cluster_of(&config),
        config: job.clone(),
        labels: MessageLabels::new(&job.relabel_configs)?,
    })))
}

impl Source for PodLogSource {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(async move {
            let pods = tokio::select! {
                started = PodLogs::start(&self.cluster) => started?,
                () = stop.wait() => return Ok(()),
            };
            Follower::new(Arc::new(pods), &self.config, &self.labels, &job).run(&mut stop).await;
            Ok(())
        })
    }

    fn status_name(&self) -> Option<&str> {
        Some(KIND)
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

/// Removes the positions of containers that are gone.
async fn forget(job: &Job, stored: BTreeMap<String, String>) {
    let positions: Vec<_> = stored.keys().map(|id| (job.key(KIND, id), String::new())).collect();
    if !positions.is_empty() {
        job.deliver(Delivery { positions, ..Delivery::default() }).await;
    }
}

/// The log of a container that is read.
struct Log {
    /// `UID/CONTAINER`, the id of its position.
    id: String,
    /// `NAMESPACE/POD/CONTAINER`, its name in the status.
    name: String,
    labels: Labels,
    /// `Ok` has the channel that notifies the reader of changes. `Err` has the time at which the container
    /// disappeared.
    container: Result<watch::Sender<LoggingContainer>, Instant>,
    reader: AbortHandle,
    /// Position after the last line that was read.
    position: Position,
    /// The position that was last sent to the outbox.
    stored: Position,
    has_failed: bool,
    has_ended: bool,
}

impl Log {
    async fn send(&mut self, source: SourceId, lines: Vec<Line>, job: &Job) {
        let mut entries = Vec::with_capacity(lines.len());
        for Line { ts_ns, text } in lines {
            self.position.advance(ts_ns);
            entries.push(Entry { source, ..Entry::new(ts_ns, text, &self.labels) });
        }
        self.stored = self.position;
        job.send(&self.name, entries, Some((job.key(KIND, &self.id), self.position.to_string()))).await;
    }
}

/// Follows the logs of all containers.
struct Follower<'a> {
    pods: Arc<PodLogs>,
    config: &'a LogSourceConfig,
    labels: &'a MessageLabels,
    job: &'a Job,
    logs: HashMap<SourceId, Log>,
    readers: base::task::Group,
    /// The channel is unbounded, because `room` limits the bytes of lines, and a reader pauses after each
    /// failure.
    sender: mpsc::UnboundedSender<(SourceId, ReaderEvent)>,
    events: mpsc::UnboundedReceiver<(SourceId, ReaderEvent)>,
    room: Arc<Semaphore>,
}

impl<'a> Follower<'a> {
    fn new(pods: Arc<PodLogs>, config: &'a LogSourceConfig, labels: &'a MessageLabels, job: &'a Job) -> Self {
        let (sender, events) = mpsc::unbounded_channel();
        let room = Arc::new(Semaphore::new(WAITING_BYTES_MAX));
        let logs = HashMap::new();
        let readers = base::task::Group::new();
        Self { pods, config, labels, job, logs, readers, sender, events, room }
    }

    async fn run(mut self, stop: &mut Stop) {
        let mut stored = self.job.positions(KIND);
        let mut changes = self.pods.changes();
        let is_first_start = stored.is_empty();
        let mut start = if self.config.start_at_end && is_first_start {
            Position::at(self.job.clock.now_ns())
        } else {
            Position::default()
        };
        changes.mark_changed();
        while !stop.is_set() {
            if changes.has_changed().unwrap_or(false) {
                changes.mark_unchanged();
                let error = self.pods.pods().error();
                self.update(&mut stored, start);
                match error {
                    // The remaining positions are kept, because they may belong to a namespace that cannot be
                    // listed.
                    Some(error) => self.job.note_error(KIND, &error),
                    None => {
                        self.job.sources.remove(&self.job.name, KIND);
                        // The list of pods has no error, so the positions that no container has claimed are
                        // obsolete. Containers that appear later are read from their start, even with
                        // `start_at_end`.
                        forget(self.job, std::mem::take(&mut stored)).await;
                        start = Position::default();
                    }
                }
            }
            stop.sleep(ROUND).await;
            self.store().await;
            while let Some(ended) = self.readers.try_join_next() {
                // The position of a reader is lost with it, so the whole source starts again from the stored positions.
                if let Some(panic) = ended.err().and_then(|error| error.try_into_panic().ok()) {
                    std::panic::resume_unwind(panic);
                }
            }
        }
    }

    /// Starts readers for new containers, at their position in `stored` or else at `start`, and notifies
    /// existing readers of changes.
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
        if self.config.relabel_configs.is_empty() {
            self.labels.apply_all(own, [("namespace", &**namespace), ("pod", pod), ("container", name)])
        } else {
            self.labels.apply(own, container.labels.iter())
        }
    }

    fn begin(&mut self, id: String, container: LoggingContainer, labels: Labels, position: Position) {
        // The source id is stable across restarts, so that held lines are joined with the lines that follow.
        let source = fingerprint(id.as_bytes());
        let name = format!("{}/{}/{}", container.namespace, container.pod, container.name);
        self.job.note_start(&name);
        self.job.note_time_format(&name, &crate::stage::decisions::RUNTIME_TIME);
        let (sender, container) = watch::channel(container);
        let pods = self.pods.clone();
        let events = self.sender.clone();
        let room = self.room.clone();
        let reader = Reader { pods, source, container, position, events, room, restarts: None };
        let log = Log {
            id,
            name,
            labels,
            container: Ok(sender),
            reader: self.readers.spawn_job("pod_log_reader", reader.run()),
            position,
            stored: Position::default(),
            has_failed: false,
            has_ended: false,
        };
        self.logs.insert(source, log);
    }

    /// Passes the lines from the readers through the stages to the outbox, and removes the logs that have
    /// ended.
    async fn store(&mut self) {
        let job = self.job;
        // Later events wait for the next round, so that busy containers cannot delay a stop.
        for _ in 0..self.events.len() {
            let Ok((source, event)) = self.events.try_recv() else { break };
            let Some(log) = self.logs.get_mut(&source) else { continue };
            match event {
                ReaderEvent::Lines(lines, _share) => {
                    log.send(source, lines, job).await;
                    log.has_failed = false;
                }
                ReaderEvent::Failure(error) => {
                    job.note_error(&log.name, &error.to_string());
                    if !std::mem::replace(&mut log.has_failed, true) {
                        tracing::warn!(container = %log.name, %error, "cannot read a log; trying again");
                    }
                }
                ReaderEvent::Split(lines) => job.note_split(&log.name, lines),
                ReaderEvent::Open => job.note_start(&log.name),
                ReaderEvent::End => log.has_ended = true,
            }
        }
        for (source, log) in &mut self.logs {
            log.has_ended |= log.container.as_ref().is_err_and(|gone| gone.elapsed() > GONE_GRACE);
            if log.has_ended {
                log.reader.abort();
                job.end_input(*source).await;
                job.send(&log.name, Vec::new(), Some((job.key(KIND, &log.id), String::new()))).await;
                job.sources.remove(&job.name, &log.name);
            } else if log.stored != log.position {
                // With `start_at_end`, a log has a position before it has lines.
                log.send(*source, Vec::new(), job).await;
            }
        }
        self.logs.retain(|_, log| !log.has_ended);
    }
}

#[cfg(test)]
mod tests;
