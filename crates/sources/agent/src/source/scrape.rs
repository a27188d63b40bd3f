//! Scrapes the metrics of other programs, as Prometheus does, and passes them to the outbox.

use super::Source;
use super::job::Job;
use super::plan::{Emits, SourcePlan};
use super::samples::encode;
use super::series_writer::SampleOutput;
use super::stop::Stop;
use crate::graph::{GraphInput, rows_of_batch};
use crate::hostname::hostname;
use crate::outbox::Intake;
use agent_config::{AgentConfig, SendTo};
use base::{Clock, Error, Pool, Result};
use config::scrape::{GlobalConfig, ScrapeConfig};
use forward::{DescriptionTable, series_of};
use model::select::BoxFuture;
use model::{Batch, Labels, Tenant};
use scrape::{MetricDescription, Receiver, Scraper};
use std::any::Any;
use std::sync::Arc;
use tokio::sync::watch;

/// The jobs of `prometheus.scrape_configs` that share a route and the same value of `is_divided`.
struct ScrapeJobs {
    is_divided: bool,
    /// A reload changes the jobs without a restart, so that unchanged targets have no gap.
    jobs: watch::Sender<(GlobalConfig, Vec<ScrapeConfig>)>,
    scraper: Option<Scraper>,
}

pub(super) fn plans(config: &AgentConfig) -> Result<Vec<SourcePlan>> {
    let config = &config.prometheus;
    Scraper::check(&config.global, &config.scrape_configs)?;
    let is_unknown = |name: &&String| config.scrape_configs.iter().all(|job| job.job_name != **name);
    if let Some(name) = config.divided_jobs.iter().find(is_unknown) {
        return Err(Error::invalid(format!("prometheus.divided_jobs: there is no job {name:?}")));
    }
    if let Some(name) = config.send_to.keys().find(is_unknown) {
        return Err(Error::invalid(format!("prometheus.send_to: there is no job {name:?}")));
    }
    let mut groups: Vec<(Option<&SendTo>, bool, Vec<ScrapeConfig>)> = Vec::new();
    for job in &config.scrape_configs {
        let to = config.send_to.get(&job.job_name);
        let is_divided = config.divided_jobs.contains(&job.job_name);
        match groups.iter_mut().find(|group| (group.0, group.1) == (to, is_divided)) {
            Some((_, _, jobs)) => jobs.push(job.clone()),
            None => groups.push((to, is_divided, vec![job.clone()])),
        }
    }
    let plans = groups.into_iter().map(|(to, is_divided, jobs)| {
        let source =
            ScrapeJobs { is_divided, jobs: watch::Sender::new((config.global.clone(), jobs)), scraper: None };
        SourcePlan::new("prometheus.scrape_configs", Emits::Series, to.cloned(), Box::new(source))
            .depending_on(is_divided)
    });
    Ok(plans.collect())
}

impl Source for ScrapeJobs {
    fn run(&self, _: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let scraper = self.scraper.as_ref().ok_or_else(|| Error::bug("the source was not prepared"))?;
            let mut changes = self.jobs.subscribe();
            let mut applied = Ok(());
            while applied.is_ok() && !stop.is_set() {
                let (global, jobs) = changes.borrow_and_update().clone();
                // This fails only if a file that the jobs name has changed since the check.
                applied = scraper.apply(&global, &jobs);
                if applied.is_ok() {
                    tokio::select! {
                        _ = changes.changed() => {}
                        () = stop.wait() => {}
                    }
                }
            }
            scraper.shutdown().await;
            applied
        })
    }

    fn prepare(&mut self, job: &Job) -> Result<()> {
        self.scraper = Some(scraper(job, self.is_divided)?);
        Ok(())
    }

    fn update(&self, new: &dyn Any) {
        if let Some(new) = new.downcast_ref::<Self>() {
            self.jobs.send_replace(new.jobs.borrow().clone());
        }
    }
}

/// A scraper without targets, whose samples take the route of `job`. With `is_divided`, the agents of the group divide its targets.
///
/// # Errors
/// The system has no further thread.
pub fn scraper(job: &Job, is_divided: bool) -> Result<Scraper> {
    let SampleOutput { intake, graph_input, clock, .. } = job.sample_output();
    let receiver = Arc::new(ScrapedSamples::new(intake, graph_input, clock.clone()));
    let descriptions = receiver.descriptions.clone();
    let environment = scrape::Environment {
        receiver,
        tenant: Tenant::single(),
        pool: Pool::new(1)?,
        clock,
        registry: job.registry().clone(),
        seed: if is_divided { 0 } else { model::stream::fingerprint(hostname().as_bytes()) },
    };
    let scraper = if is_divided {
        Scraper::in_group(environment, job.group().clone())
    } else {
        Scraper::new(environment)
    };
    job.sources.scrapers.add(&scraper, descriptions, job.input().metric_servers());
    Ok(scraper)
}

/// Receives scraped samples, and submits them to the outbox.
#[derive(Debug)]
pub struct ScrapedSamples {
    intake: Intake,
    graph_input: GraphInput,
    clock: Clock,
    descriptions: Arc<DescriptionTable>,
}

impl ScrapedSamples {
    /// Creates a receiver that passes samples through `graph_input` to `intake`.
    pub fn new(intake: Intake, graph_input: GraphInput, clock: Clock) -> Self {
        Self { intake, graph_input, clock, descriptions: Arc::default() }
    }
}

impl Receiver for ScrapedSamples {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.append_of_target(batch, &Labels::default(), &Vec::new).await })
    }

    fn append_of_target<'a>(
        &'a self,
        batch: Batch,
        discovered: &'a Labels,
        descriptions: &'a (dyn Fn() -> Vec<MetricDescription> + Sync),
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let requests = || {
                let mut series =
                    Vec::from_iter(batch.streams().map(|stream| series_of(stream.labels, stream.rows())));
                self.graph_input.add_external_labels(&mut series);
                encode(&series)
            };
            let rows = || {
                self.graph_input.with_external_labels(rows_of_batch(
                    &batch,
                    discovered.clone(),
                    descriptions(),
                ))
            };
            let delivery = self.graph_input.series(requests, rows, self.clock.now_ns())?;
            if self.intake.submit(delivery).await {
                Ok(())
            } else {
                Err(Error::unavailable("the agent is shutting down"))
            }
        })
    }

    fn describe(&self, metrics: Vec<MetricDescription>) {
        self.descriptions.add(metrics);
    }
}
