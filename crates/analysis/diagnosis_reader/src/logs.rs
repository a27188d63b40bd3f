//! Derives log volumes, messages and requests from logs. `docs/internals/design/diagnosis.md` has the rules.
//!
//! `counts` counts all lines, `levels` decides which are read, and `sample` reads them. `meaning` and
//! `messages` group the lines into messages; `access`, `requests` and `traffic` derive requests.

mod access;
mod counts;
mod directory;
pub mod earlier;
mod estimate;
mod levels;
mod meaning;
mod messages;
pub mod outcomes;
mod records;
mod requests;
mod sample;
mod streams;
mod traffic;
mod variants;
mod writer;

use crate::context::Context;
use crate::inventory::Inventory;
use base::Result;
use counts::{Counts, InstanceVolumes};
use diagnosis::Observations;
use diagnosis::observations::{Level, Message, Name};
use diagnosis::signs::is_failure;
use directory::Directory;
use levels::Reads;
use logline::Unit;
use messages::MessageGroup;
use model::LabelsRef;
use sample::Lines;
use std::collections::BTreeSet;
use std::sync::Arc;
use streams::LineStreams;

pub use meaning::{of_exception as message_of_exception, without_values};

/// The result of the first pass over the logs, which runs concurrently with the reads of other signals.
#[derive(Default)]
pub struct Logs {
    counts: Counts,
    instances: InstanceVolumes,
    groups: Vec<MessageGroup>,
    levels: Vec<Lines>,
    share: f64,
}

fn streams_of(inventory: &Inventory) -> LineStreams {
    LineStreams { scope: inventory.scope.clone(), all: inventory.lines.clone() }
}

/// Counts the logs and reads their messages. `share` scales the limits on the number of lines read.
pub async fn read_within(context: &Context<'_>, inventory: &Inventory, share: f64) -> Result<Logs> {
    let streams = streams_of(inventory);
    let counted = Box::pin(counts::read(context, &streams, counts::services_max(context))).await;
    let Some(counter) = context.optional("Logs", counted)?.flatten() else { return Ok(Logs::default()) };
    let derived_bytes = counter.counts.len() * counts::DERIVED_SERIES * context.grid.steps * size_of::<f64>();
    let Some(()) = context.optional("Logs", context.hold(derived_bytes))? else { return Ok(Logs::default()) };
    context.keep(counter.memory);
    let reads = Reads { context, streams: &streams, counts: &counter.counts, share };
    let (mut groups, levels) = reads.messages(&|_| true).await?;
    writer::name_writers(&mut groups);
    Ok(Logs { counts: counter.counts, instances: counter.instances, groups, levels, share })
}

impl Logs {
    /// Adds the logs, the `exceptions` of spans and the instances to `observations`. It must already hold the
    /// spans and metrics, because they decide for which services requests are derived from logs.
    pub async fn add_to(
        self,
        observations: &mut Observations,
        exceptions: Vec<Message>,
        context: &Context<'_>,
        inventory: &Inventory,
    ) -> Result<earlier::Demand> {
        let Self { counts, instances, mut groups, levels, share } = self;
        observations.logs = counts::volumes(&counts);
        let directory = Arc::new(Directory::read(context, inventory, observations).await?);
        let reads = Reads { context, streams: &streams_of(inventory), counts: &counts, share };
        let plain_errors = traffic::plain_errors(&levels);
        let found = traffic::read(&reads, levels, traffic::candidates(observations), directory.clone()).await;
        let mut found = context.optional("The requests in logs", found)?.unwrap_or_default();
        let requesting: BTreeSet<Name> = found.keys().cloned().collect();

        observations.instances = directory.instances();
        for instance in &mut observations.instances {
            instance.logs =
                instances.get(&instance.service).and_then(|own| own.get(&*instance.name)).cloned();
        }
        let counted = found.values_mut().flat_map(|own| std::mem::take(&mut own.instances));
        crate::requests::join_instances(&mut observations.instances, counted.collect());
        traffic::replace(&mut observations.aggregates, &requesting, found);
        let mut measured = traffic::measured(observations);
        measured.extend(requesting.iter().cloned());
        traffic::set_failed_requests(&mut observations.logs, plain_errors, &measured);

        // The pattern of an access log changes with the status, which would look like a line that has vanished.
        groups.retain(|group| !group.is_access_log || !requesting.contains(&group.message.service));
        observations.messages = groups.into_iter().map(|group| group.message).collect();
        messages::add_exceptions(&mut observations.messages, exceptions);

        // When the kernel or systemd reports a dead process, the crash belongs to that process's service, not
        // to the reporter.
        for message in observations.messages.iter_mut().filter(|message| message.is_crash) {
            let Some((_, name)) = meaning::reported_death(&message.text) else { continue };
            match counts.keys().find(|service| service.trim_end_matches(".service") == name) {
                Some(service) => message.service = service.clone(),
                None => message.level = Level::Warning,
            }
        }
        // A message is late if it does not occur in the first quarter of the grid, so it may be new.
        let is_late = |counts: &[f64]| crate::grid::total(&counts[..counts.len() / 4]) <= 0.0;
        let unusual = observations
            .messages
            .iter()
            .filter(|one| one.level != Level::Info || is_failure(&one.text) || is_late(&one.count));
        let unusual = unusual.map(|one| one.service.clone()).collect();
        Ok(earlier::Demand { scope: inventory.scope.clone(), directory, requesting, measured, unusual })
    }
}

/// Reads a log line in every way that a diagnosis does, and returns the queries that it would offer. The fuzz target calls it.
pub fn queries_of_line(body: &[u8], metadata: LabelsRef<'_>) -> Vec<String> {
    const SELECTOR: &str = r#"{service_name="a"}"#;
    let request = access::AccessLine::parse(body, metadata);
    let text = String::from_utf8_lossy(body);
    let filters = meaning::Meaning::of_line(&text, metadata, Level::Error, request.as_ref()).filters;
    let mut queries = Vec::from_iter(filters.map(|filters| format!("{SELECTOR}{filters}")));
    if let Some(access::AccessLine { layout, route, duration, .. }) = request {
        queries.extend(layout.failures_query(SELECTOR, &access::route::shortened(&route, 2)));
        let unit = layout.unit.unwrap_or(Unit::Milliseconds);
        queries.extend(duration.map(|_| layout.durations_query(SELECTOR, &route, unit)));
    }
    queries
}
