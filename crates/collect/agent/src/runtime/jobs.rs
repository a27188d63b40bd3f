//! Starts and stops the sources of jobs.

use crate::graph::Graph;
use crate::outbox::Importance;
use crate::source::file::{FileFollower, FileTimes, Targets};
use crate::source::job::{Job, JobContext};
use crate::source::labels::MessageLabels;
use crate::source::stop::Stop;
use crate::source::{command, events, journal, kafka, pod_logs, push, syslog};
use crate::stage::{Pipeline, StageContext};
use agent_config::{AgentConfig, LogSourceConfig};
use base::{Error, Result};
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;

/// Checked settings of a job.
#[derive(Clone, Debug, PartialEq)]
pub struct JobSettings {
    pub name: String,
    config: LogSourceConfig,
    importance: Importance,
}

/// A job whose sources are read.
#[derive(Debug)]
pub struct RunningJob {
    settings: JobSettings,
    times: FileTimes,
    stop: watch::Sender<bool>,
    tasks: Vec<JoinHandle<()>>,
}

impl JobSettings {
    /// All jobs of a configuration.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the name of the job whose settings cannot be used.
    pub fn all(config: &AgentConfig, graph: &Graph) -> Result<Vec<Self>> {
        let jobs = config.scrape_configs.iter().enumerate().map(|(at, config)| {
            let name = match config.job_name.as_str() {
                "" => format!("job-{}", at + 1),
                name => name.to_owned(),
            };
            Self::new(&name, config, graph).map_err(|error| Error::invalid(format!("job {name:?}: {error}")))
        });
        jobs.collect()
    }

    fn new(name: &str, config: &LogSourceConfig, graph: &Graph) -> Result<Self> {
        let settings = Self {
            name: name.to_owned(),
            config: config.clone(),
            importance: Importance::parse(&config.importance)?,
        };
        settings.pipeline(&StageContext::default(), graph)?;
        Targets::new(config)?;
        MessageLabels::new(&config.relabel_configs)?;
        if !config.encoding.is_empty() {
            config.encoding.parse::<logfile::Encoding>()?;
        }
        if config.command.as_ref().is_some_and(|command| command.run.is_empty()) {
            return Err(Error::invalid("command.run: name the program"));
        }
        if let Some(syslog) = &config.syslog {
            syslog::check(syslog)?;
        }
        if let Some(events) = &config.kubernetes_events {
            events::check(events)?;
        }
        config.kafka.as_ref().map(kafka::check).transpose()?;
        let has_source = settings.has_files()
            || config.journal.is_some()
            || config.syslog.is_some()
            || config.loki_push_api.is_some()
            || config.kubernetes_events.is_some()
            || config.kubernetes_logs.is_some()
            || config.kafka.is_some()
            || config.command.is_some()
            || config.stdin.is_some();
        if !has_source {
            tracing::warn!(job = %name, "a job has no source that the agent can read");
        }
        Ok(settings)
    }

    fn pipeline(&self, context: &StageContext, graph: &Graph) -> Result<Pipeline> {
        graph.pipeline_of(&self.config, context)
    }

    fn has_files(&self) -> bool {
        let config = &self.config;
        !config.static_configs.is_empty()
            || !config.file_sd_configs.is_empty()
            || !config.kubernetes_sd_configs.is_empty()
            || !config.docker_sd_configs.is_empty()
    }
}

impl RunningJob {
    /// Starts the sources of a job.
    ///
    /// # Errors
    /// The errors of [`JobSettings::all`], which has checked the settings.
    pub fn start(
        settings: JobSettings,
        times: FileTimes,
        context: &JobContext,
        stages: &StageContext,
    ) -> Result<Self> {
        let (stopping, stop) = Stop::new();
        let job = || -> Result<Arc<Job>> {
            let pipeline = settings.pipeline(stages, &context.graph)?;
            Ok(Arc::new(Job::new(&settings.name, pipeline, settings.importance, context)))
        };
        let config = &settings.config;
        let labels = || MessageLabels::new(&config.relabel_configs);
        let mut tasks = Vec::new();
        if settings.has_files() {
            tasks.push(follow_files(config.clone(), times, job()?, stop.clone()));
        }
        if let Some(journal) = config.journal.clone() {
            tasks.push(tokio::spawn(journal::run(journal, labels()?, job()?, stop.clone())));
        }
        if let Some(syslog) = config.syslog.clone() {
            tasks.push(tokio::spawn(syslog::run(syslog, labels()?, job()?, stop.clone())));
        }
        if let Some(push) = config.loki_push_api.clone() {
            tasks.push(tokio::spawn(push::lines::run(push, labels()?, job()?, stop.clone())));
        }
        if let Some(events) = config.kubernetes_events.clone() {
            tasks.push(tokio::spawn(events::run(events, labels()?, job()?, stop.clone())));
        }
        if config.kubernetes_logs.is_some() {
            tasks.push(tokio::spawn(pod_logs::run(config.clone(), labels()?, job()?, stop.clone())));
        }
        if let Some(topics) = config.kafka.clone() {
            tasks.push(tokio::spawn(kafka::start(topics, labels()?, job()?, stop.clone())?));
        }
        if let Some(command) = config.command.clone() {
            tasks.push(tokio::spawn(command::run(command, job()?, stop.clone())));
        }
        if let Some(labels) = config.stdin.clone() {
            tasks.push(tokio::spawn(command::read_stdin(labels, job()?, stop.clone())));
        }
        Ok(Self { settings, times, stop: stopping, tasks })
    }

    pub fn name(&self) -> &str {
        &self.settings.name
    }

    /// Whether the job has these settings.
    pub fn is_same(&self, settings: &JobSettings, times: FileTimes) -> bool {
        self.settings == *settings && self.times == times
    }

    /// Whether there is anything that the agent can read.
    pub fn has_sources(&self) -> bool {
        !self.tasks.is_empty()
    }

    /// Whether all sources have ended by themselves.
    pub fn has_ended(&self) -> bool {
        self.tasks.iter().all(JoinHandle::is_finished)
    }

    /// Ends all sources and waits for them.
    pub async fn stop(self) {
        self.stop.send_replace(true);
        for task in self.tasks {
            if let Err(error) = task.await {
                tracing::error!(job = %self.settings.name, %error, "a source panicked");
            }
        }
    }
}

/// Follows files on a thread of its own, because reading them blocks.
fn follow_files(config: LogSourceConfig, times: FileTimes, job: Arc<Job>, stop: Stop) -> JoinHandle<()> {
    let runtime = Handle::current();
    let (end, ended) = oneshot::channel::<()>();
    let follow = move || {
        let name = job.name.clone();
        match FileFollower::new(&config, times, job) {
            Ok(follower) => runtime.block_on(follower.run(stop)),
            Err(error) => tracing::error!(job = %name, %error, "cannot follow files"),
        }
        drop(end);
    };
    if let Err(error) = std::thread::Builder::new().name("files".to_owned()).spawn(follow) {
        tracing::error!(%error, "cannot start a thread for files");
    }
    tokio::spawn(async move {
        // Fails when the thread has ended, which is what this waits for.
        let _ = ended.await;
    })
}
