//! Adds the requests found in logs to the observations, for services whose spans and metrics show no
//! requests.

use super::directory::Directory;
use super::levels::Reads;
use super::requests::{self, ServiceRequests};
use super::sample::{Lines, ServiceLines};
use super::streams::{LEVELS, note_services};
use crate::grid;
use base::Result;
use diagnosis::observations::{Aggregates, Level, LogVolume, Name, Observations, Requests, Series};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub type RequestsByService = BTreeMap<Name, ServiceRequests>;

/// Returns the services whose requests may be derived from logs. This includes services whose metrics have
/// only a count, without failures or durations, because an access log says more.
pub fn candidates(observations: &Observations) -> BTreeSet<Name> {
    let counted = observations.aggregates.as_ref().map(|all| all.requests.as_slice());
    // Spans that come with empty aggregates are only a sample. If requests were added to the aggregates, the diagnosis would take
    // these spans for complete.
    if counted.is_some_and(<[_]>::is_empty) && !observations.spans.is_empty() {
        return BTreeSet::new();
    }
    let known = measured(observations);
    observations.logs.iter().map(|one| one.service.clone()).filter(|name| !known.contains(name)).collect()
}

/// Returns the services that have spans, or requests with failures or durations.
pub fn measured(observations: &Observations) -> BTreeSet<Name> {
    let is_telling = |one: &&Requests| grid::total(&one.failed) > 0.0 || grid::total(&one.seconds) > 0.0;
    let counted = observations.aggregates.iter().flat_map(|all| &all.requests).filter(is_telling);
    let mut known =
        hashbrown::HashSet::<&Name>::from_iter(observations.spans.iter().map(|one| &one.source.service));
    known.extend(counted.map(|one| &one.service));
    known.into_iter().cloned().collect()
}

/// For each service that has some, the error lines in each step that only record a request.
pub fn plain_errors(levels: &[Lines]) -> BTreeMap<Name, Series> {
    let errors = levels.iter().filter(|lines| lines.level == Level::Error).flat_map(|lines| &lines.services);
    let errors = errors.filter(|(_, own)| !own.plain_requests.is_empty());
    let estimate = |own: &ServiceLines| -> Series {
        own.plain_requests
            .iter()
            .enumerate()
            .map(|(step, count)| (count * own.weight(step)).round())
            .collect()
    };
    errors.map(|(name, own)| (name.clone(), estimate(own))).collect()
}

/// Notes the `plain_errors` of the `measured` services in their volumes. Of any other service they are the only sign of its failures, so
/// they stay errors.
pub fn set_failed_requests(
    volumes: &mut [LogVolume],
    mut plain_errors: BTreeMap<Name, Series>,
    measured: &BTreeSet<Name>,
) {
    for volume in volumes.iter_mut().filter(|volume| measured.contains(&volume.service)) {
        volume.failed_requests = plain_errors.remove(&volume.service).unwrap_or_default();
    }
}

/// Derives the requests of `services` from `levels`, the lines already read for messages. Reads more lines
/// for the services whose info lines were not parsed for requests.
pub async fn read(
    reads: &Reads<'_>,
    mut levels: Vec<Lines>,
    services: BTreeSet<Name>,
    directory: Arc<Directory>,
) -> Result<RequestsByService> {
    let context = reads.context;
    let is_read =
        |name: &Name| levels.iter().any(|one| one.level == Level::Info && one.services.contains_key(name));
    let is_parsed = |name: &Name| is_read(name) && !reads.streams.scope.traced.contains(&**name);
    let further = Box::pin(reads.requests(|name| services.contains(name) && !is_parsed(name))).await;
    levels.extend(context.optional("Some requests in logs", further)?);
    let mut failures = Vec::new();
    for sample in levels.iter_mut().filter(|one| one.level == Level::Info) {
        let read = Box::pin(reads.failures(sample, &services, &mut failures)).await;
        context.optional("Some failed requests in logs", read)?;
    }
    levels.extend(failures);
    // Skips services for which a level was not read, because their error rate would be distorted.
    let (services, partial): (BTreeSet<Name>, BTreeSet<Name>) = services.into_iter().partition(|name| {
        let stored = reads.counts.get(name).into_iter().flatten().zip(LEVELS);
        let own = of_service(&levels, name);
        stored
            .filter(|(stored, _)| grid::total(stored) > 0.0)
            .all(|(_, level)| own.iter().any(|one| one.0 == level))
    });
    let has_requests = |name: &Name| {
        of_service(&levels, name)
            .iter()
            .any(|(level, own)| *level == Level::Info && !own.requests.all.is_empty())
    };
    let reason = "were not counted, because the errors or warnings among them were not read";
    note_services(
        context,
        "The requests in the logs of",
        &partial.into_iter().filter(has_requests).collect(),
        reason,
    );
    let job = move || -> RequestsByService {
        let services = services.into_iter().take_while(|_| !base::pool::is_cancelled());
        let find = |name: &Name| requests::of_service(name, &of_service(&levels, name), &directory);
        services.filter_map(|name| Some((name.clone(), find(&name)?))).collect()
    };
    let found = context.reader.pool.run(job).await?;
    let entries: usize =
        found.values().map(|one| one.operations.len() + one.instances.len() + one.calls.len()).sum();
    context.hold(crate::requests::series_bytes(context.grid.steps, entries))?;
    if !context.is_earlier {
        let with = |test: fn(&ServiceRequests) -> bool| {
            found.iter().filter(|(_, one)| test(one)).map(|(name, _)| name.clone()).collect()
        };
        let reason = "were estimated from a sample of the lines, apart from their failures";
        note_services(context, "The requests in the logs of", &with(|one| one.is_sampled), reason);
        let reason =
            "have no unit, so it was guessed from their values. A field name such as duration_ms states it";
        note_services(context, "The durations in the logs of", &with(|one| one.is_unit_guessed), reason);
    }
    Ok(found)
}

/// Returns the lines of the service `name` from each read that has some, with the level of that read.
fn of_service<'a>(levels: &'a [Lines], name: &Name) -> Vec<(Level, &'a ServiceLines)> {
    levels.iter().filter_map(|lines| Some((lines.level, lines.services.get(name)?))).collect()
}

/// Replaces the requests of `services` in `aggregates` by those that were `found`, and adds their calls.
pub fn replace(aggregates: &mut Option<Aggregates>, services: &BTreeSet<Name>, found: RequestsByService) {
    if let Some(all) = aggregates {
        all.requests.retain(|one| !services.contains(&one.service));
    }
    for own in found.into_values() {
        let all = aggregates.get_or_insert_default();
        all.requests.extend(own.operations);
        for call in own.calls {
            if !all.calls.iter().any(|known| known.client == call.client && known.server == call.server) {
                all.calls.push(call);
            }
        }
    }
    // If the replacement left no requests, the aggregates are removed altogether.
    aggregates.take_if(|all| !services.is_empty() && all.requests.is_empty());
}
