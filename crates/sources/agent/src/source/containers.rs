//! Metrics of the containers on this host, with the names and labels of cAdvisor, so that Kubernetes
//! dashboards and alerts work. The values come from cgroups, and the names of pods and containers from the
//! API server or Docker's files.

mod hierarchy;
mod network;
mod owners;
mod usage;

use super::Source;
use super::job::Job;
use super::kernel::{KernelPaths, NamePattern, field, numbered, text, word};
use super::plan::{Emits, SourcePlan, numbered_name};
use super::series_writer::{SampleGroup, SampleOutput, Samples, SeriesWriter, final_labels};
use super::stop::Stop;
use crate::hostname::hostname;
use agent_config::{AgentConfig, ContainerMetricsConfig};
use base::{Error, Result};
use hierarchy::{Cgroup, CgroupKind, Hierarchy};
use kubernetes::ObjectWatcher;
use model::go_regex::GoRegex;
use model::{BoxFuture, LabelsBuilder};
use network::NetworkReader;
use owners::{DockerFiles, Pod, PodIndex};
use relabel::Relabeling;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Time to wait for the first response of the API server, without which pods have no names.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Measures the containers of a host.
struct ContainerSampler {
    paths: KernelPaths,
    cgroup_root: String,
    other_cgroups: NamePattern,
    labels: LabelsBuilder,
    rules: Vec<Relabeling>,
    docker: DockerFiles,
    networks: NetworkReader,
}

/// The samples of one collection, and any problem to show in the status.
#[derive(Default)]
struct Round {
    groups: Vec<SampleGroup>,
    problem: Option<String>,
}

impl ContainerSampler {
    fn new(config: &ContainerMetricsConfig) -> Result<Self> {
        let root = &config.cgroup_root;
        if !root.starts_with('/') || root.split('/').any(|part| part == "..") {
            return Err(Error::invalid(format!(
                "container_metrics.cgroup_root is {root:?}; write the path of a cgroup, such as / or /kubepods"
            )));
        }
        let mut labels = LabelsBuilder::default();
        let node = hostname();
        labels
            .set("job", "kubelet")
            .set("metrics_path", "/metrics/cadvisor")
            .set("instance", &node)
            .set("node", &node);
        for (name, value) in config.labels.iter() {
            labels.set(name, value);
        }
        let pattern =
            |key: &str, text| NamePattern::new(&format!("container_metrics.{key}"), text, GoRegex::anchored);
        let paths = KernelPaths::new(&config.root_path, &config.proc_path, &config.sys_path);
        let docker_labels = pattern("docker_labels", &config.docker_labels)?;
        Ok(Self {
            cgroup_root: format!("/{}", root.trim_matches('/')),
            other_cgroups: pattern("other_cgroups", &config.other_cgroups)?,
            labels,
            rules: Relabeling::parse_all(&config.relabel_configs)?,
            docker: DockerFiles::new(paths.below_root(&config.docker_directory), docker_labels),
            networks: NetworkReader::default(),
            paths,
        })
    }

    /// Samples the host and all its cgroups. `known` are the pods that the API server reports; `None` outside of a cluster.
    fn sample(&mut self, known: Option<&[Arc<Pod>]>, now_seconds: f64) -> Round {
        let folder = self.paths.sys.join("fs/cgroup");
        let hierarchy = Hierarchy::find(&folder);
        let mut machine = machine_samples(&self.paths);
        machine.add("up", &[], f64::from(hierarchy.is_some()));
        let mut round = Round::default();
        let labels = final_labels(&self.rules, self.labels.clone());
        round.groups.extend(labels.map(|labels| SampleGroup { labels, samples: machine }));
        let Some(hierarchy) = hierarchy else {
            let text =
                format!("{} has no cgroups; mount them, or change root_path or sys_path", folder.display());
            return Round { problem: Some(text), ..round };
        };
        let cgroups = hierarchy.cgroups(&self.cgroup_root);
        let pods = known.map(PodIndex::new);
        let disks = usage::disk_names(&self.paths);
        self.networks.forget_ended();
        self.docker.forget_others(&cgroups);
        for cgroup in &cgroups {
            let Some(labels) = self.labels_of(cgroup, pods.as_ref()) else { continue };
            let Some(labels) = final_labels(&self.rules, labels) else { continue };
            // The cgroup may have been removed since it was listed.
            let Some(mut samples) = usage::sample(&hierarchy, &cgroup.path, &self.paths, &disks) else {
                continue;
            };
            samples.add("container_last_seen", &[], now_seconds.floor());
            self.networks.add(&mut samples, &self.paths, cgroup);
            round.groups.push(SampleGroup { labels, samples });
        }
        // A runtime moves a process into its cgroup before it moves it into its network namespace. A process found now is used
        // only from the next round on, when it has left the host's network. Otherwise the host's bytes would appear as a spike in
        // the pod's traffic.
        self.networks.find_processes(&self.paths, &cgroups);
        let has_pods = cgroups.iter().any(|cgroup| matches!(cgroup.kind, CgroupKind::Pod { .. }));
        if has_pods && known.is_some_and(<[_]>::is_empty) {
            round.problem = Some(
                "the API server names no pod of this node, so pods are left out; check NODE_NAME".to_owned(),
            );
        }
        round
    }

    /// Returns the labels of a cgroup; `None` if it is not measured. In a cluster, pods and their containers
    /// are skipped until their names are known, so that no series starts without them.
    fn labels_of(&mut self, cgroup: &Cgroup, pods: Option<&PodIndex<'_>>) -> Option<LabelsBuilder> {
        let mut labels = self.labels.clone();
        labels.set("id", &cgroup.path);
        match (&cgroup.kind, pods) {
            // The root cgroup and system services have this kind, and are measured only if `other_cgroups`
            // matches them.
            (CgroupKind::Other, _) => self.other_cgroups.matches(&cgroup.path).then_some(())?,
            (CgroupKind::Pod { uid, .. }, Some(pods)) => pods.add_pod(&mut labels, uid)?,
            (CgroupKind::Pod { .. }, None) => {}
            (CgroupKind::Container { id, is_in_pod: true }, Some(pods)) => {
                pods.add_container(&mut labels, id)?;
            }
            (CgroupKind::Container { id, .. }, _) => self.docker.add_container(&mut labels, id),
        }
        Some(labels)
    }
}

/// The metrics `machine_…`.
fn machine_samples(paths: &KernelPaths) -> Samples {
    let mut samples = Samples::default();
    let stat = paths.proc_text("stat");
    // The first `cpu` line is the total of all CPUs, so it is not counted.
    let cpus = stat.lines().filter(|line| line.starts_with("cpu")).count().checked_sub(1);
    samples.add_some("machine_cpu_cores", &[], cpus.map(|count| count as f64));
    let place = |(_, cpu): (String, std::path::PathBuf)| {
        let socket = word(cpu.join("topology/physical_package_id"));
        (!socket.is_empty()).then(|| (socket, word(cpu.join("topology/core_id"))))
    };
    let cores: HashSet<_> =
        numbered(paths.sys.join("devices/system/cpu"), "cpu").into_iter().filter_map(place).collect();
    if !cores.is_empty() {
        let sockets: HashSet<_> = cores.iter().map(|(socket, _)| socket).collect();
        samples.add("machine_cpu_physical_cores", &[], cores.len() as f64);
        samples.add("machine_cpu_sockets", &[], sockets.len() as f64);
    }
    let memory = text(paths.proc.join("meminfo"));
    for (name, key) in [("machine_memory_bytes", "MemTotal:"), ("machine_swap_bytes", "SwapTotal:")] {
        samples.add_some(name, &[], field(&memory, key).map(|kilobytes| kilobytes * 1024.0));
    }
    samples
}

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a wrong path, rule or regular expression.
pub fn check(config: &ContainerMetricsConfig) -> Result<()> {
    ContainerSampler::new(config).map(drop)
}

struct ContainerMetrics(ContainerMetricsConfig);

pub(super) fn plans(config: &AgentConfig) -> Result<Vec<SourcePlan>> {
    let sections = config.container_sections();
    let plans = sections.enumerate().map(|(at, own)| {
        check(own)?;
        let name = numbered_name("container metrics", at);
        let source = Box::new(ContainerMetrics(own.clone()));
        Ok(SourcePlan::new(&name, Emits::Series, own.send_to.clone(), source).depending_on(own.clone()))
    });
    plans.collect()
}

impl Source for ContainerMetrics {
    fn run(&self, job: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { sample_until_stopped(&self.0, &job.sample_output(), stop).await })
    }

    fn status_name(&self) -> Option<&str> {
        Some("cgroups")
    }
}

async fn sample_until_stopped(
    config: &ContainerMetricsConfig,
    output: &SampleOutput,
    mut stop: Stop,
) -> Result<()> {
    let mut sampler = ContainerSampler::new(config)?;
    let mut pods = owners::watch_pods(config)?;
    if let Some(pods) = &mut pods {
        tokio::select! {
            () = pods.ready() => {}
            () = stop.sleep(FIRST_ANSWER_TIMEOUT) => {}
        }
    }
    let mut writer = SeriesWriter::new(output.clone(), "cgroups");
    let interval = config.interval.duration().max(Duration::from_secs(1));
    while !stop.is_set() {
        let start = Instant::now();
        let now_seconds = output.clock.now_ns() as f64 / 1e9;
        let known = pods.as_ref().map(ObjectWatcher::all);
        let sampling =
            base::task::run_blocking(move || (sampler.sample(known.as_deref(), now_seconds), sampler));
        let round;
        (round, sampler) = sampling.await;
        writer.write(round.groups, pods.as_ref().and_then(ObjectWatcher::error).or(round.problem)).await;
        stop.sleep(interval.saturating_sub(start.elapsed())).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
