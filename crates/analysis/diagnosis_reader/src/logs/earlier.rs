//! Reads the logs of an earlier day: their volumes, their messages, and the requests that come from logs today.

use super::counts;
use super::directory::Directory;
use super::levels::Reads;
use super::streams::LineStreams;
use super::traffic::{self, RequestsByService};
use crate::context::Context;
use crate::inventory::{Scope, application_lines};
use base::Result;
use diagnosis::Observations;
use diagnosis::observations::Name;
use model::Signal;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Fraction of today's line limits that applies to an earlier day.
const SHARE: f64 = 0.25;

/// The parts of an earlier day that are worth reading, according to today's logs.
pub struct Demand {
    pub scope: Arc<Scope>,
    pub directory: Arc<Directory>,
    /// Services whose requests come from logs.
    pub requesting: BTreeSet<Name>,
    /// Services whose requests are counted, from any signal.
    pub measured: BTreeSet<Name>,
    /// Services with errors, warnings or new patterns, whose lines of lower levels are needed too.
    pub unusual: BTreeSet<Name>,
}

impl Demand {
    pub async fn add_logs(&self, context: &Context<'_>, earlier: &mut Observations) -> Result<()> {
        let found = context.optional("Logs", self.read(context, earlier).await)?.unwrap_or_default();
        traffic::replace(&mut earlier.aggregates, &self.requesting, found);
        Ok(())
    }

    async fn read(&self, context: &Context<'_>, earlier: &mut Observations) -> Result<RequestsByService> {
        let mut all = context.streams(Signal::Line, application_lines()?).await?;
        let scope = self.scope.clone();
        let admit = move || {
            all.retain(|stats| scope.service_of(stats.stream.labels.as_ref()).is_some());
            LineStreams { scope, all: Arc::new(all) }
        };
        let streams = context.reader.pool.run(admit).await?;
        let counter = Box::pin(counts::read(context, &streams, counts::services_max(context))).await?;
        let Some(counter) = counter else { return Ok([].into()) };
        context.keep(counter.memory);
        earlier.logs = counts::volumes(&counter.counts);
        if earlier.has_only_volumes {
            return Ok([].into());
        }
        let reads = Reads { context, streams: &streams, counts: &counter.counts, share: SHARE };
        let has_others = |name: &Name| self.requesting.contains(name) || self.unusual.contains(name);
        let (groups, levels) = reads.messages(&has_others).await?;
        earlier.messages.extend(groups.into_iter().filter(|one| !one.is_access_log).map(|one| one.message));
        traffic::set_failed_requests(&mut earlier.logs, traffic::plain_errors(&levels), &self.measured);
        traffic::read(&reads, levels, self.requesting.clone(), self.directory.clone()).await
    }
}
