//! Metrics of this host, under the names of node exporter, so that its dashboards and alerts work.

mod clock;
mod disks;
mod files;
mod hardware;
mod network;
mod proc;
mod system;
mod textfile;

use super::Source;
use super::job::Job;
use super::kernel::{KernelPaths, NamePattern};
use super::plan::{Emits, SourcePlan, numbered_name};
use super::series_writer::{Pairs, SampleGroup, SampleOutput, Samples, SeriesWriter, final_labels};
use super::stop::Stop;
use crate::hostname::hostname;
use agent_config::{AgentConfig, HostMetricsConfig};
use base::{Error, Result};
use model::go_regex::GoRegex;
use model::{BoxFuture, LabelsBuilder};
use relabel::Relabeling;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Adds the metrics of one subject.
type Collect = fn(&mut Samples, &Host);

/// Collectors by the names of node exporter.
const COLLECTORS: &[(&str, Collect)] = &[
    ("arp", network::neighbours),
    ("bonding", network::bonds),
    ("conntrack", network::tracked_connections),
    ("cpu", proc::processors),
    ("cpufreq", hardware::frequencies),
    ("diskstats", disks::statistics),
    ("dmi", hardware::model),
    ("edac", hardware::memory_errors),
    ("entropy", proc::entropy),
    (EXPORTER, system::own_process),
    ("filefd", proc::open_files),
    ("filesystem", files::file_systems),
    ("hwmon", hardware::sensors),
    ("interrupts", proc::interrupts),
    ("kernel_hung", proc::hung_tasks),
    ("loadavg", proc::load),
    ("mdadm", disks::arrays),
    ("meminfo", proc::memory),
    ("netclass", network::links),
    ("netdev", network::traffic),
    ("netstat", network::protocols),
    ("os", system::release),
    ("powersupplyclass", hardware::power_supplies),
    ("pressure", proc::pressure),
    ("processes", proc::processes),
    ("schedstat", proc::scheduler),
    ("selinux", system::selinux),
    ("sockstat", network::sockets),
    ("softnet", network::backlogs),
    ("stat", proc::activity),
    ("tcpstat", network::tcp_states),
    ("textfile", textfile::add_all),
    ("thermal_zone", hardware::thermal_zones),
    ("time", clock::time),
    ("timex", clock::synchronization),
    ("udp_queues", network::udp_queues),
    ("uname", system::kernel),
    ("vmstat", proc::paging),
];

/// Collectors whose work or series grow with processes, connections or processors. They run only if they are named.
const OPTIONAL: [&str; 3] = ["interrupts", "processes", "tcpstat"];

/// Collectors that also work without the `/proc` and `/sys` of Linux.
const PORTABLE: [&str; 4] = [EXPORTER, "textfile", "time", "uname"];

/// The collector of metrics about the agent's process and about the other collectors.
const EXPORTER: &str = "exporter";

/// The paths of the host, and the settings that select which metrics are collected.
struct Host {
    paths: KernelPaths,
    collectors: Vec<(&'static str, Collect)>,
    textfile_directory: String,
    excluded_mount_points: NamePattern,
    excluded_fs_types: NamePattern,
    excluded_disks: NamePattern,
    excluded_network_devices: NamePattern,
}

impl Host {
    fn new(config: &HostMetricsConfig) -> Result<Self> {
        let is_known = |name: &&String| COLLECTORS.iter().any(|(known, _)| known == name);
        if let Some(unknown) =
            config.collectors.iter().chain(&config.enable_collectors).find(|name| !is_known(name))
        {
            let known: Vec<&str> = COLLECTORS.iter().map(|(name, _)| *name).collect();
            let known = known.join(", ");
            return Err(Error::invalid(format!(
                "host_metrics: there is no collector {unknown:?}; there are {known}"
            )));
        }
        let is_wanted = |name: &str| {
            let is_in = |names: &[String]| names.iter().any(|other| other == name);
            let is_default = config.collectors.is_empty() && !OPTIONAL.contains(&name);
            (is_default || is_in(&config.collectors) || is_in(&config.enable_collectors))
                && !is_in(&config.disable_collectors)
        };
        let pattern = |key: &str, text| NamePattern::new(&format!("host_metrics.{key}"), text, GoRegex::new);
        Ok(Self {
            paths: KernelPaths::new(&config.root_path, &config.proc_path, &config.sys_path),
            collectors: COLLECTORS.iter().copied().filter(|(name, _)| is_wanted(name)).collect(),
            textfile_directory: config.textfile_directory.clone(),
            excluded_mount_points: pattern("mount_points_exclude", &config.mount_points_exclude)?,
            excluded_fs_types: pattern("fs_types_exclude", &config.fs_types_exclude)?,
            excluded_disks: pattern("disk_devices_exclude", &config.disk_devices_exclude)?,
            excluded_network_devices: pattern("network_devices_exclude", &config.network_devices_exclude)?,
        })
    }

    /// Returns why the host's metrics cannot be read; `None` if there is no problem.
    fn problem(&self) -> Option<String> {
        let needs_proc = self.collectors.iter().any(|(name, _)| !PORTABLE.contains(name));
        if needs_proc && !base::platform::HAS_PROC && !self.paths.is_mounted() {
            let portable = PORTABLE.join(", ");
            return Some(format!(
                "only the collectors {portable} work without Linux; scrape node exporter for the others"
            ));
        }
        let proc = &self.paths.proc;
        (self.paths.is_mounted() && !proc.join("stat").exists()).then(|| {
            format!(
                "{} is not the /proc of a host; mount it, or change root_path or proc_path",
                proc.display()
            )
        })
    }

    /// The metrics of all wanted collectors.
    fn sample(&self) -> Samples {
        let mut samples = Samples::default();
        samples.add("up", &[], f64::from(self.problem().is_none()));
        let reports = self.collectors.iter().any(|(name, _)| *name == EXPORTER);
        for (name, collect) in &self.collectors {
            let start = Instant::now();
            let before = samples.0.len();
            collect(&mut samples, self);
            if reports {
                let labels = [("collector", *name)];
                let has_data = samples.0.len() > before;
                samples.add("node_scrape_collector_duration_seconds", &labels, start.elapsed().as_secs_f64());
                samples.add("node_scrape_collector_success", &labels, f64::from(has_data));
            }
        }
        samples
    }
}

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown collector, a wrong rule or a wrong regular expression.
pub fn check(config: &HostMetricsConfig) -> Result<()> {
    Host::new(config)?;
    common_labels(config).map(drop)
}

/// Labels of all series; `None` if the rules drop them.
fn common_labels(config: &HostMetricsConfig) -> Result<Option<Pairs>> {
    let mut labels = LabelsBuilder::default();
    labels.set("job", "node");
    labels.set("instance", &hostname());
    for (name, value) in config.labels.iter() {
        labels.set(name, value);
    }
    Ok(final_labels(&Relabeling::parse_all(&config.relabel_configs)?, labels))
}

struct HostMetrics(HostMetricsConfig);

pub(super) fn plans(config: &AgentConfig) -> Result<Vec<SourcePlan>> {
    let sections =
        std::iter::once(&config.host_metrics).chain(&config.host_metrics_jobs).filter(|own| own.enabled);
    let plans = sections.enumerate().map(|(at, own)| {
        check(own)?;
        let name = numbered_name("host metrics", at);
        let source = Box::new(HostMetrics(own.clone()));
        Ok(SourcePlan::new(&name, Emits::Series, own.send_to.clone(), source).depending_on(own.clone()))
    });
    plans.collect()
}

impl Source for HostMetrics {
    fn run(&self, job: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { sample_until_stopped(&self.0, job.sample_output(), stop).await })
    }
}

async fn sample_until_stopped(
    config: &HostMetricsConfig,
    output: SampleOutput,
    mut stop: Stop,
) -> Result<()> {
    let (host, Some(labels)) = (Host::new(config)?, common_labels(config)?) else {
        tracing::warn!("the rules for labels of {} drop all of its metrics", output.name);
        stop.wait().await;
        return Ok(());
    };
    let mut writer = SeriesWriter::new(output, &host.paths.proc.to_string_lossy());
    let interval = config.interval.duration().max(Duration::from_secs(1));
    let host = Arc::new(host);
    while !stop.is_set() {
        // Some files and file systems can block.
        let start = Instant::now();
        let sampled = host.clone();
        let samples = base::task::run_blocking(move || sampled.sample()).await;
        writer.write(vec![SampleGroup { labels: labels.clone(), samples }], host.problem()).await;
        stop.sleep(interval.saturating_sub(start.elapsed())).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
