//! Starts and stops the sources of jobs.

use crate::graph::Graph;
use crate::outbox::{Delivery, Importance};
use crate::source::file::{FileFollower, FileTimes, Targets};
use crate::source::job::{Job, JobContext};
use crate::source::labels::MessageLabels;
use crate::source::stop::Stop;
use crate::source::{command, events, journal, kafka, pod_logs, push, syslog};
use crate::stage::{Pipeline, StageContext};
use agent_config::{AgentConfig, LogSourceConfig};
use base::{Error, Result};
use model::BoxFuture;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;

/// Pause after a source could not be started again.
const RESTART_RETRY_PAUSE: Duration = Duration::from_secs(10);

/// Makes the future that runs a source until it is stopped.
type StartSource = Box<dyn Fn(MessageLabels, Arc<Job>, Stop) -> Result<BoxFuture<'static, ()>> + Send + Sync>;

/// Everything that the sources of a job are started with.
struct SourceStarter {
    settings: JobSettings,
    context: JobContext,
    stages: StageContext,
    stop: Stop,
}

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
        let starter = Arc::new(SourceStarter {
            settings: settings.clone(),
            context: context.clone(),
            stages: stages.clone(),
            stop,
        });
        let config = &settings.config;
        let mut tasks = Vec::new();
        if settings.has_files() {
            let config = config.clone();
            let start: StartSource =
                Box::new(move |_, job, stop| Ok(follow_files(config.clone(), times, job, stop)));
            tasks.push(starter.spawn_restarting("file_source", start)?);
        }
        if let Some(journal) = config.journal.clone() {
            let start: StartSource = Box::new(move |labels, job, stop| {
                Ok(Box::pin(journal::run(journal.clone(), labels, job, stop)))
            });
            tasks.push(starter.spawn_restarting("journal_source", start)?);
        }
        if let Some(syslog) = config.syslog.clone() {
            let start: StartSource = Box::new(move |labels, job, stop| {
                Ok(Box::pin(syslog::run(syslog.clone(), labels, job, stop)))
            });
            tasks.push(starter.spawn_restarting("syslog_source", start)?);
        }
        if let Some(events) = config.kubernetes_events.clone() {
            let start: StartSource = Box::new(move |labels, job, stop| {
                Ok(Box::pin(events::run(events.clone(), labels, job, stop)))
            });
            tasks.push(starter.spawn_restarting("events_source", start)?);
        }
        if config.kubernetes_logs.is_some() {
            let config = config.clone();
            let start: StartSource = Box::new(move |labels, job, stop| {
                Ok(Box::pin(pod_logs::run(config.clone(), labels, job, stop)))
            });
            tasks.push(starter.spawn_restarting("pod_logs_source", start)?);
        }
        if let Some(topics) = config.kafka.clone() {
            let start: StartSource = Box::new(move |labels, job, stop| {
                Ok(Box::pin(kafka::start(topics.clone(), labels, job, stop)?))
            });
            tasks.push(starter.spawn_restarting("kafka_source", start)?);
        }
        tasks.extend(starter.spawn_unrestartable()?);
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

impl SourceStarter {
    /// Each source has stages of its own.
    fn job(&self) -> Result<Arc<Job>> {
        let Self { settings, context, stages, .. } = self;
        let pipeline = settings.pipeline(stages, &context.graph)?;
        Ok(Arc::new(Job::new(&settings.name, pipeline, settings.importance, context)))
    }

    fn labels(&self) -> Result<MessageLabels> {
        MessageLabels::new(&self.settings.config.relabel_configs)
    }

    fn start(&self, start: &StartSource) -> Result<BoxFuture<'static, ()>> {
        start(self.labels()?, self.job()?, self.stop.clone())
    }

    /// Runs a source. After a panic it starts again as after a reload: with new stages, at its stored positions.
    fn spawn_restarting(self: &Arc<Self>, name: &'static str, start: StartSource) -> Result<JoinHandle<()>> {
        let mut first = Some(self.start(&start)?);
        let (starter, start) = (self.clone(), Arc::new(start));
        Ok(task::spawn_restarting(name, move || {
            first.take().unwrap_or_else(|| Box::pin(starter.clone().restart(start.clone())))
        }))
    }

    /// Runs the sources whose panic ends the process. Open connections of pushes would go on with the old stages, and commands and
    /// standard input have no position at which they could begin again.
    fn spawn_unrestartable(&self) -> Result<Vec<JoinHandle<()>>> {
        let (config, mut tasks) = (&self.settings.config, Vec::new());
        if let Some(push) = config.loki_push_api.clone() {
            let source = push::lines::run(push, self.labels()?, self.job()?, self.stop.clone());
            tasks.push(task::spawn("push_source", source));
        }
        if let Some(command) = config.command.clone() {
            tasks.push(task::spawn("command_source", command::run(command, self.job()?, self.stop.clone())));
        }
        if let Some(labels) = config.stdin.clone() {
            tasks.push(task::spawn(
                "stdin_source",
                command::read_stdin(labels, self.job()?, self.stop.clone()),
            ));
        }
        Ok(tasks)
    }

    async fn restart(self: Arc<Self>, start: Arc<StartSource>) {
        // Waits until the last positions of the source are in the outbox.
        self.context.intake.store(Delivery::default()).await;
        let mut stop = self.stop.clone();
        while !stop.is_set() {
            match self.start(&start) {
                Ok(source) => return source.await,
                // The settings were checked, so a file that they name must have changed.
                Err(error) => {
                    tracing::error!(job = %self.settings.name, %error, "cannot restart a source; trying again")
                }
            }
            stop.sleep(RESTART_RETRY_PAUSE).await;
        }
    }
}

/// Follows files on a thread of its own, because reading them blocks. The future ends with the thread, and takes over its panic.
fn follow_files(
    config: LogSourceConfig,
    times: FileTimes,
    job: Arc<Job>,
    stop: Stop,
) -> BoxFuture<'static, ()> {
    let runtime = Handle::current();
    let (end, ended) = oneshot::channel();
    let follow = move || {
        let name = job.name.clone();
        match FileFollower::new(&config, times, job) {
            Ok(follower) => runtime.block_on(follower.run(stop)),
            Err(error) => tracing::error!(job = %name, %error, "cannot follow files"),
        }
    };
    if let Err(error) =
        task::spawn_job_thread("files", move || drop(end.send(catch_unwind(AssertUnwindSafe(follow)))))
    {
        tracing::error!(%error, "cannot start a thread for files");
    }
    Box::pin(async move {
        if let Ok(Err(panic)) = ended.await {
            resume_unwind(panic);
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[tokio::test(flavor = "multi_thread")]
    async fn a_source_starts_again_after_a_panic() {
        let dir = tempfile::tempdir().unwrap();
        let context = JobContext::for_test(dir.path());
        let settings = JobSettings {
            name: "test".to_owned(),
            config: LogSourceConfig::default(),
            importance: Importance::Normal,
        };
        let (_stopping, stop) = Stop::new();
        let starter = Arc::new(SourceStarter { settings, context, stages: StageContext::default(), stop });
        let starts = Arc::new(AtomicUsize::new(0));
        let counted = starts.clone();
        let start: StartSource = Box::new(move |_, _, _| {
            let is_first = counted.fetch_add(1, Ordering::Relaxed) == 0;
            Ok(Box::pin(async move { assert!(!is_first, "on purpose") }))
        });
        starter.spawn_restarting("test_source", start).unwrap().await.unwrap();
        assert_eq!(starts.load(Ordering::Relaxed), 2);
        task::check().unwrap();
    }
}
