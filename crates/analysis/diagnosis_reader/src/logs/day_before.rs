//! Reads the logs of the day before: their volumes, their errors and warnings, and the requests that come from logs today.

use super::counts;
use super::directory::Directory;
use super::levels::Reads;
use super::streams::LineStreams;
use super::traffic;
use crate::context::Context;
use crate::inventory::{Scope, application_lines};
use base::{Error, ErrorKind, Result};
use diagnosis::Observations;
use diagnosis::observations::{Level, Name};
use model::Signal;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The day before is in the bucket, whose outage must not hold up the diagnosis of recent data.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Share of today's bounds on lines.
const SHARE: f64 = 0.25;

/// The parts of the day before that are worth reading, according to today's logs.
pub struct Demand {
    pub scope: Arc<Scope>,
    pub directory: Arc<Directory>,
    /// Services whose requests come from logs.
    pub requesting: BTreeSet<Name>,
    /// Services with errors or warnings, which may have been stored with a lower level.
    pub failing: BTreeSet<Name>,
}

/// Adds the logs to `earlier`, or else a note.
pub async fn add(today: &Context<'_>, wanted: Demand, earlier: &mut Observations) {
    let Some(context) = today.of_day_before(earlier.grid) else { return };
    let read = tokio::time::timeout(TIMEOUT, Box::pin(read(&context, &wanted))).await;
    let late = || Error::new(ErrorKind::Cancelled, format!("reading took more than {} s", TIMEOUT.as_secs()));
    let found = match read.unwrap_or_else(|_| Err(late())) {
        Ok((logs, found)) => {
            (earlier.logs, earlier.messages) = (logs.logs, logs.messages);
            today.take_over(context);
            found
        }
        Err(error) => {
            today.note(format!("Logs were not compared with the day before: {}.", error.message()));
            traffic::RequestsByService::new()
        }
    };
    traffic::replace(&mut earlier.aggregates, &wanted.requesting, found);
}

async fn read(context: &Context<'_>, wanted: &Demand) -> Result<(Observations, traffic::RequestsByService)> {
    let (mut all, scope) = (context.streams(Signal::Line, application_lines()?).await?, wanted.scope.clone());
    let admit = move || {
        all.retain(|stats| scope.service_of(stats.stream.labels.as_ref()).is_some());
        LineStreams { scope, all: Arc::new(all) }
    };
    let streams = context.reader.pool.run(admit).await?;
    let Some(counter) = Box::pin(counts::read(context, &streams)).await? else {
        return Ok(Default::default());
    };
    context.keep(counter.memory);
    let reads = Reads { context, streams: &streams, counts: &counter.counts, share: SHARE };
    let has_others = |name: &Name| wanted.requesting.contains(name) || wanted.failing.contains(name);
    let (groups, levels) = reads.messages(&has_others).await?;
    let found = traffic::read(&reads, levels, wanted.requesting.clone(), wanted.directory.clone()).await?;
    let messages = groups.into_iter().map(|group| group.message);
    let messages = messages.filter(|one| one.level != Level::Info || one.is_exception).collect();
    Ok((Observations { logs: counts::volumes(&counter.counts), messages, ..Observations::default() }, found))
}
