//! The source for log files. It follows them on a thread of its own, because reading them blocks.

use super::file::{FileFollower, FileTimes, Targets};
use super::job::Job;
use super::stop::Stop;
use super::{JobSource, Source};
use agent_config::{AgentConfig, LogSourceConfig};
use base::{Error, Result};
use model::BoxFuture;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

struct Files {
    config: LogSourceConfig,
    times: FileTimes,
}

pub(super) fn source(job: &LogSourceConfig, agent: &AgentConfig) -> Result<JobSource> {
    let targets = Targets::new(job)?;
    if targets.config().static_configs.is_empty()
        && job.file_sd_configs.is_empty()
        && job.kubernetes_sd_configs.is_empty()
        && job.docker_sd_configs.is_empty()
    {
        return Ok(None);
    }
    let times = FileTimes::new(&agent.global.file_watch_config, &agent.target_config);
    Ok(Some(Box::new(Files { config: job.clone(), times })))
}

impl Source for Files {
    fn run(&self, job: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let config = self.config.clone();
            let times = self.times;
            let runtime = Handle::current();
            let follow = move || {
                FileFollower::new(&config, times, job).map(|follower| runtime.block_on(follower.run(stop)))
            };
            let (end, ended) = oneshot::channel();
            base::task::spawn_job_thread("files", move || {
                drop(end.send(catch_unwind(AssertUnwindSafe(follow))))
            })
            .map_err(|error| Error::unavailable("cannot start a thread for files").with_source(error))?;
            let result =
                ended.await.map_err(|_| Error::bug("the thread for files ended without a result"))?;
            result.unwrap_or_else(|panic| resume_unwind(panic))
        })
    }

    fn rereads_held_lines(&self) -> bool {
        true
    }
}
