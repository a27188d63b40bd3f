//! Reads the logs of containers over the Docker API. Each container has a [`Reader`].
//!
//! `DockerSource::run` loops over three sets of containers: `wanted` has those that discovery reports,
//! `active` those with a reader, and `idle` the positions of those without one. Each round sends changed
//! labels to the active readers, or `None` if the container is no longer wanted, and starts readers for new
//! containers. A reader that ends moves its position to `idle`, where it stays until the container is
//! removed.

mod api;
pub mod frames;
mod reader;

use super::file::Targets;
use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use super::{JobSource, Source};
use agent_config::{
    AgentConfig, ContainerGroupConfig, DockerLogsConfig, DockerSourceConfig, LogSourceConfig, TextMap,
};
use api::Daemon;
use base::{Error, Result};
use config::discovery::DiscoveryOptions;
use discovery::Discovery;
use fnv::FnvHasher;
use futures_util::future::select_all;
use model::{BoxFuture, Labels, LabelsBuilder};
use reader::{Cursor, Reader, StreamLabels};
use relabel::Relabeling;
use std::collections::{BTreeMap, HashMap};
use std::hash::Hasher as _;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Kind of the positions in the outbox.
const KIND: &str = "docker";
const ID: &str = "__meta_docker_container_id";
const STREAM: &str = "__meta_docker_container_log_stream";
/// Maximum number of containers that a job reads at once. Each takes a connection.
const CONTAINERS_MAX: usize = 5_000;
/// Time between two searches for the positions of removed containers.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(600);
const SEARCH_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// The source of a job with `docker_source`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a host, client option or rule that cannot be used.
pub fn source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let Some(config) = &job.docker_source else { return Ok(None) };
    let mut rules = Vec::new();
    for group in &config.container_groups {
        Discovery::check(&discovery_options(group))?;
        rules.push(Relabeling::parse_all(&group.relabel_configs)?);
    }
    Ok(Some(Box::new(DockerSource {
        daemon: Arc::new(Daemon::new(config)?),
        config: config.clone(),
        rules,
        stream_rules: MessageLabels::new(&job.relabel_configs)?,
        folders: None,
    })))
}

/// The source for those containers of `docker_sd_configs` whose log driver writes no JSON file.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a filter or rule that cannot be used.
pub fn driver_source(job: &LogSourceConfig, agent: &AgentConfig) -> Result<JobSource> {
    // A `docker_source` in the same job reads these containers itself, and has their positions.
    let docker =
        job.docker_sd_configs.iter().find(|docker| names_daemon(docker) && job.docker_source.is_none());
    let Some(docker) = docker else { return Ok(None) };
    let config = DockerSourceConfig { host: docker.host.clone(), ..DockerSourceConfig::default() };
    let interval = docker.refresh_interval.duration().min(agent.target_config.sync_period.duration());
    Ok(Some(Box::new(DockerSource {
        daemon: Arc::new(Daemon::new(&config)?),
        config,
        rules: Vec::new(),
        stream_rules: MessageLabels::new(&[])?,
        folders: Some((Arc::new(Targets::new(job)?), interval.max(SEARCH_INTERVAL_MIN))),
    })))
}

/// Whether `config` has the address of a daemon.
pub(super) fn names_daemon(config: &DockerLogsConfig) -> bool {
    matches!(config.host.split_once("://"), Some(("unix" | "tcp" | "http" | "https", _)))
}

fn discovery_options(group: &ContainerGroupConfig) -> DiscoveryOptions {
    DiscoveryOptions {
        docker_sd_configs: group.docker_discovery.clone(),
        dockerswarm_sd_configs: group.swarm_discovery.clone(),
        ..DiscoveryOptions::default()
    }
}

struct DockerSource {
    config: DockerSourceConfig,
    daemon: Arc<Daemon>,
    /// The rules of each group of targets.
    rules: Vec<Vec<Relabeling>>,
    stream_rules: MessageLabels,
    /// If set, containers are found by scanning their folders at this interval, instead of by querying the
    /// daemon.
    folders: Option<(Arc<Targets>, Duration)>,
}

impl Source for DockerSource {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // While all containers have JSON files, `docker_sd_configs` works without a daemon.
            if self.folders.is_none() {
                tokio::select! {
                    reached = self.daemon.ping() => reached?,
                    () = stop.wait() => return Ok(()),
                }
                job.note_start(KIND);
            }
            let groups = self.config.container_groups.iter();
            let mut discoveries: Vec<_> =
                groups.map(|group| Discovery::start(&discovery_options(group))).collect::<Result<_>>()?;
            // Positions of the containers without a reader. A stopped container may start again, with its old log.
            let stored = job.positions(KIND).into_iter();
            let mut idle: HashMap<_, _> =
                stored.filter_map(|(id, text)| Some((id, Cursor::parse(&text)?))).collect();
            let mut active: HashMap<String, watch::Sender<Option<StreamLabels>>> = HashMap::new();
            let mut readers = base::task::Group::new();
            let mut cleanup = tokio::time::interval(CLEANUP_INTERVAL);
            while !stop.is_set() {
                let mut wanted = match self.folders.clone() {
                    Some((targets, _)) => base::task::run_blocking(move || targets.find_in_daemon()).await,
                    None => self.containers(&discoveries),
                };
                for (id, target) in &active {
                    // Only changes are sent, because each notification restarts the reader's timer for a
                    // silent connection.
                    let labels = wanted.remove(id);
                    if *target.borrow() != labels {
                        target.send_replace(labels);
                    }
                }
                for (id, labels) in wanted {
                    if active.len() >= CONTAINERS_MAX {
                        job.note_error(
                            KIND,
                            &format!("only {CONTAINERS_MAX} containers are read; drop some by a rule"),
                        );
                        break;
                    }
                    let (sender, target) = watch::channel(Some(labels.clone()));
                    active.insert(id.clone(), sender);
                    let cursor = idle.remove(&id).unwrap_or_else(|| Cursor::imported(&job, &id));
                    // The input id is stable across restarts, so that held lines are joined only with lines
                    // of the same container.
                    let input = model::stream::fingerprint(id.as_bytes());
                    let daemon = self.daemon.clone();
                    let job = job.clone();
                    let writes_json = self.folders.is_some();
                    let reader = Reader { daemon, job, id, input, labels, target, cursor, writes_json };
                    readers.spawn_job("docker_reader", reader.run(stop.clone()));
                }
                tokio::select! {
                    () = stop.wait() => {}
                    () = self.changed(&mut discoveries) => {}
                    _ = cleanup.tick() => self.forget_removed(&mut idle, &job, &mut stop).await,
                    Some(ended) = readers.join_next() => {
                        let (id, cursor) = ended.map_err(|_| Error::unavailable("the reader of a container has failed"))?;
                        active.remove(&id);
                        idle.insert(id, cursor);
                    }
                }
            }
            while readers.join_next().await.is_some() {}
            Ok(())
        })
    }

    fn status_name(&self) -> Option<&str> {
        Some(KIND)
    }
}

impl DockerSource {
    /// The containers to read, by their ids.
    fn containers(&self, discoveries: &[Discovery]) -> BTreeMap<String, StreamLabels> {
        let mut targets = Vec::new();
        for ((group, rules), discovery) in
            self.config.container_groups.iter().zip(&self.rules).zip(discoveries)
        {
            let fixed =
                group.static_targets.iter().map(|labels| with_labels(LabelsBuilder::default(), labels));
            let kept =
                fixed.chain(discovery.targets()).filter_map(|target| Relabeling::apply_all(rules, &target));
            targets.extend(
                kept.map(|target| with_labels(LabelsBuilder::from(target.as_ref()), &self.config.labels)),
            );
        }
        // A container has a target for each port and network. Alloy takes the one with the lowest fingerprint.
        targets.sort_by_cached_key(fingerprint);
        let mut containers = BTreeMap::new();
        for target in &targets {
            let Some(id) = target.get(ID) else { continue };
            let labels = |stream| {
                self.stream_rules.apply_all(&TextMap::default(), target.iter().chain([(STREAM, stream)]))
            };
            containers.entry(id.to_owned()).or_insert_with(|| frames::STREAMS.map(labels));
        }
        containers.retain(|_, streams| streams.iter().any(Option::is_some));
        containers
    }

    /// Deletes the positions of idle containers that Docker has removed.
    async fn forget_removed(&self, idle: &mut HashMap<String, Cursor>, job: &Job, stop: &mut Stop) {
        let ids: Vec<String> = idle.keys().cloned().collect();
        for id in ids {
            let state = tokio::select! {
                state = self.daemon.inspect(&id) => state,
                () = stop.wait() => return,
            };
            // A daemon that fails is queried again at the next cleanup.
            let Ok(state) = state else { return };
            if state.is_none() {
                idle.remove(&id);
                job.send(KIND, Vec::new(), Some((job.key(KIND, &id), String::new()))).await;
            }
        }
    }

    async fn changed(&self, discoveries: &mut [Discovery]) {
        if let Some((_, interval)) = &self.folders {
            return tokio::time::sleep(*interval).await;
        }
        if discoveries.is_empty() {
            return std::future::pending().await;
        }
        let changes: Vec<_> = discoveries.iter_mut().map(|discovery| Box::pin(discovery.changed())).collect();
        select_all(changes).await;
    }
}

fn with_labels(mut target: LabelsBuilder, labels: &TextMap) -> Labels {
    for (name, value) in labels.iter() {
        target.set(name, value);
    }
    target.build()
}

/// Prometheus' fingerprint of a label set: FNV-1a over the names and values, each followed by the byte 255.
fn fingerprint(labels: &Labels) -> u64 {
    let mut hasher = FnvHasher::default();
    for text in labels.iter().flat_map(|(name, value)| [name, value]) {
        hasher.write(text.as_bytes());
        hasher.write_u8(0xff);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests;
