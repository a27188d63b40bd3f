//! The threads that run the jobs.

use crate::output::{Output, Sender};
use crate::source::{Context, Jobs};
use base::{Error, Result};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::sync::Arc;

/// Runs `jobs` in their order on `count` threads. The first error stops all of them.
pub async fn run(context: &Context, jobs: Jobs, count: usize) -> Result<()> {
    let jobs = Arc::new(Mutex::new(jobs));
    let sender = Sender::new(
        &context.options,
        context.server.clone(),
        context.progress.clone(),
        context.state.clone(),
    );
    let start = |_| {
        let jobs = jobs.clone();
        let output = Output::new(sender.clone());
        base::task::spawn_blocking_job("import_worker", move || work(&jobs, output))
    };
    let mut workers: FuturesUnordered<_> = (0..count).map(start).collect();
    let mut result = Ok(());
    while let Some(ended) = workers.next().await {
        result =
            result.and(ended.unwrap_or_else(|error| Err(Error::bug("a worker failed").with_source(error))));
        if result.is_err() {
            context.progress.stop();
        }
    }
    result
}

fn work(jobs: &Mutex<Jobs>, mut output: Output) -> Result<()> {
    loop {
        let Some(job) = jobs.lock().next() else { return Ok(()) };
        output.progress().check_running()?;
        job?(&mut output)?;
        output.finish(&[])?;
    }
}
