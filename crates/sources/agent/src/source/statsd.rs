//! Receives StatsD and DogStatsD.
//!
//! Every reload restarts this source, but its sockets and series belong to a [`Receiver`] that the next source with the same addresses
//! takes over. Senders never repeat a line, so even a short gap would lose data.

mod sockets;

use super::Source;
use super::job::Job;
use super::plan::{Emits, SourcePlan, numbered_name, repeated};
use super::samples::store_series;
use super::series_writer::{SampleOutput, final_labels};
use super::stop::Stop;
use crate::entry::Entry;
use crate::hostname::hostname;
use agent_config::{AgentConfig, SendTo, StatsdConfig};
use base::metrics::Metric;
use base::unit::MS_NS;
use base::{Error, Result};
use model::{BoxFuture, Labels, LabelsBuilder};
use parking_lot::Mutex;
use relabel::Relabeling;
use sockets::{Addresses, Sockets};
use statsd::{Aggregator, DropReason, Mapper, Row, Settings, Snapshot};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use wire::series::Series;

/// Interval at which events are passed on and drops are reported.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Drops that keep occurring are logged again after this time.
const LOG_INTERVAL: Duration = Duration::from_secs(300);
/// Series that are encoded at once.
const PART_SERIES: usize = 2000;
/// Name of the received lines in the status.
const LINES: &str = "lines";
/// Label that distinguishes a section from an earlier one with the same labels.
const LISTENER_LABEL: &str = "statsd_listener";

static DROPPED: Metric = Metric::counter(
    "trefoil_agent_statsd_dropped_total",
    "Values, tags, lines or datagrams of StatsD that were dropped.",
    &["source", "reason"],
);
static SERIES: Metric =
    Metric::gauge("trefoil_agent_statsd_series", "Series that count against max_series.", &["source"]);

/// The receivers of all running and prepared sources.
#[derive(Clone, Debug, Default)]
pub struct StatsdReceivers(Arc<Mutex<BTreeMap<Addresses, Weak<Receiver>>>>);

struct Receiver {
    aggregator: Arc<Mutex<Aggregator>>,
    sockets: tokio::sync::Mutex<Option<Sockets>>,
    flushed: Mutex<Instant>,
}

struct Statsd {
    addresses: Addresses,
    settings: Settings,
    interval: Duration,
    /// Set by [`Source::prepare`].
    receiver: Option<Arc<Receiver>>,
    /// When each reason for drops was last logged.
    logged: Mutex<BTreeMap<DropReason, Instant>>,
}

/// Plans one source for each `statsd` section. Two sections must not listen on the same address with the same
/// transport.
pub(super) fn plans(config: &AgentConfig) -> Result<Vec<SourcePlan>> {
    for transport in 0..3 {
        let all = config
            .statsd_sections()
            .map(|own| [&own.listen_udp, &own.listen_tcp, &own.listen_unixgram][transport].as_str());
        if let Some(address) = repeated(all.filter(|address| !address.is_empty())) {
            return Err(Error::invalid(format!(
                "statsd: two sections listen on {address}; keep one, and name all its destinations in send_to"
            )));
        }
    }
    let mut earlier: Vec<(Labels, &Option<SendTo>)> = Vec::new();
    let plans = config.statsd_sections().enumerate().map(|(at, own)| {
        let name = numbered_name("statsd", at);
        let mut source = Statsd::new(own).map_err(|error| Error::invalid(format!("{name}: {error}")))?;
        let labels = &mut source.settings.labels;
        // Each section aggregates separately, so a series that two sections shared would alternate between
        // their totals. A label keeps them apart.
        if earlier
            .iter()
            .any(|(used, send_to)| used == labels && may_share_destination(send_to, &own.send_to))
        {
            let listener = source.addresses.first_name();
            *labels = LabelsBuilder::from((*labels).as_ref()).set(LISTENER_LABEL, &listener).build();
        }
        earlier.push((labels.clone(), &own.send_to));
        Ok(SourcePlan::new(&name, Emits::Series, own.send_to.clone(), Box::new(source)))
    });
    plans.collect()
}

/// Whether the metrics of two sections may go to the same client or processor. Without `send_to`, they go to all clients.
fn may_share_destination(one: &Option<SendTo>, other: &Option<SendTo>) -> bool {
    let (Some(one), Some(other)) = (one, other) else { return true };
    one.metrics.iter().any(|name| other.metrics.contains(name))
}

fn mapper(config: &StatsdConfig) -> Result<Mapper> {
    let path = &config.mapping_config_path;
    if path.is_empty() {
        return Mapper::new("mapping_config", &config.mapping_config, config.ttl);
    }
    if !config.mapping_config.is_null() {
        return Err(Error::invalid("set only one of mapping_config and mapping_config_path"));
    }
    let text = base::text_file::read(path)
        .map_err(|error| Error::invalid(format!("cannot read {path}: {error}")))?;
    let file = config::yaml::parse(&text).map_err(|error| Error::invalid(format!("{path}: {error}")))?;
    Mapper::new("", &file, config.ttl).map_err(|error| Error::invalid(format!("{path}: {error}")))
}

impl Statsd {
    fn new(config: &StatsdConfig) -> Result<Self> {
        if config.max_series == 0 || config.max_memory.0 == 0 {
            return Err(Error::invalid("max_series and max_memory must be greater than 0"));
        }
        let mut labels = LabelsBuilder::default();
        labels.set("job", "statsd").set("instance", &hostname());
        for (name, value) in config.labels.iter() {
            labels.set(name, value);
        }
        let labels =
            final_labels(&Relabeling::parse_all(&config.relabel_configs)?, labels).ok_or_else(|| {
                Error::invalid("relabel_configs drop all of its metrics; change them, or remove the section")
            })?;
        Ok(Self {
            addresses: Addresses::new(config)?,
            settings: Settings {
                mapper: mapper(config)?,
                labels: Labels::from_pairs(
                    labels.iter().map(|(name, value)| (name.as_str(), value.as_str())),
                ),
                honors_labels: config.honor_labels,
                series_max: config.max_series,
                bytes_max: usize::try_from(config.max_memory.0).unwrap_or(usize::MAX),
            },
            interval: config.interval.duration().max(REPORT_INTERVAL),
            receiver: None,
            logged: Mutex::default(),
        })
    }

    async fn flush(&self, job: &Job, receiver: &Receiver) -> Result<()> {
        *receiver.flushed.lock() = Instant::now();
        let aggregator = receiver.aggregator.clone();
        let now_ns = job.clock.now_ns();
        let snapshots = base::task::run_blocking(move || aggregator.lock().flush(now_ns)).await;
        let labels = LabelsBuilder::from(self.settings.labels.as_ref()).set("__name__", "up").build();
        store(job.sample_output(), vec![Row { labels, samples: vec![(now_ns / MS_NS, 1.0)] }], snapshots)
            .await
    }

    async fn report(&self, job: &Job, receiver: &Receiver) {
        let report = receiver.aggregator.lock().take_report();
        let name = job.name.as_str();
        job.registry().gauge(&SERIES, &[name]).set(receiver.aggregator.lock().series_count() as f64);
        if report.lines > 0 {
            job.note_lines(LINES, report.lines, report.bytes, job.clock.now_ns(), None);
        }
        for (reason, (count, metric)) in report.drops {
            let (label, advice) = reason.describe();
            let mut logged = self.logged.lock();
            job.registry().counter(&DROPPED, &[name, label]).add(count as f64);
            if reason != DropReason::Mapping
                && logged.get(&reason).is_none_or(|at| at.elapsed() > LOG_INTERVAL)
            {
                tracing::warn!(job = name, count, ?metric, "StatsD input was dropped: {advice}");
                logged.insert(reason, Instant::now());
            }
        }
        let mut entries = Vec::new();
        for event in report.events {
            let mut entry = Entry::new(event.ts_ns, event.text, &self.settings.labels);
            if let Some(service) =
                event.metadata.get("service").filter(|_| entry.labels.get("service_name").is_none())
            {
                entry.labels.set("service_name", service);
            }
            entry.metadata.extend(event.metadata);
            entries.push(entry);
        }
        job.send("events", entries, None).await;
    }
}

/// Passes `rows` and those of `snapshots` to the outbox.
async fn store(output: SampleOutput, mut rows: Vec<Row>, mut snapshots: Vec<Snapshot>) -> Result<()> {
    while !rows.is_empty() || !snapshots.is_empty() {
        while rows.len() < PART_SERIES
            && let Some(snapshot) = snapshots.pop()
        {
            rows.extend(snapshot.rows());
        }
        let series: Vec<Series<'_>> = rows.iter().map(series).collect();
        store_series(&output.intake, &output.graph_input, series, output.clock.now_ns() / MS_NS).await?;
        rows.clear();
        tokio::task::yield_now().await;
    }
    Ok(())
}

fn series(row: &Row) -> Series<'_> {
    Series { labels: row.labels.as_ref().pairs().collect(), floats: row.samples.clone(), ..Series::default() }
}

impl Source for Statsd {
    fn prepare(&mut self, job: &Job) -> Result<()> {
        let mut all = job.context.statsd_receivers.0.lock();
        all.retain(|_, receiver| receiver.strong_count() > 0);
        let receiver = all.get(&self.addresses).and_then(Weak::upgrade).unwrap_or_else(|| {
            let aggregator = Arc::new(Mutex::new(Aggregator::new(self.settings.clone())));
            Arc::new(Receiver {
                aggregator,
                sockets: Default::default(),
                flushed: Mutex::new(Instant::now()),
            })
        });
        all.insert(self.addresses.clone(), Arc::downgrade(&receiver));
        self.receiver = Some(receiver);
        Ok(())
    }

    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let receiver =
                self.receiver.as_ref().ok_or_else(|| Error::invalid("the source was not prepared"))?;
            let ended = receiver.aggregator.lock().reconfigure(self.settings.clone(), job.clock.now_ns());
            store(job.sample_output(), Vec::new(), ended).await?;
            let mut slot = receiver.sockets.lock().await;
            let sockets = match slot.take() {
                Some(sockets) => sockets,
                None => Sockets::open(&self.addresses, &job, receiver.aggregator.clone()).await?,
            };
            let sockets = slot.insert(sockets);
            sockets.note_open(&job);
            while !stop.is_set() {
                let remaining = self.interval.saturating_sub(receiver.flushed.lock().elapsed());
                if remaining.is_zero() {
                    sockets.count_kernel_drops();
                    self.flush(&job, receiver).await?;
                }
                self.report(&job, receiver).await;
                stop.sleep(remaining.min(REPORT_INTERVAL)).await;
            }
            // After a reload, the next source already holds a reference to the receiver, and keeps its
            // sockets open.
            let has_successor = Arc::strong_count(receiver) > 1;
            if !has_successor && let Some(sockets) = slot.take() {
                sockets.close().await;
                self.report(&job, receiver).await;
                job.registry().remove(&SERIES, &[job.name.as_str()]);
                self.flush(&job, receiver).await?;
            }
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests;
