//! Finds the times at which services switched to another version.
//!
//! There are two sources. Spans, logs and metrics show a switch through their version labels, whose time
//! ranges are in the indexes (`observed`). Clients also report deployments through the API, which stores each
//! report as a log line (`reported`). `merged` joins an observed change with a report of the same version at
//! about the same time, and `without_retries` drops duplicate reports.

use crate::Notes;
use crate::Querier;
use crate::name_pattern::any_of;
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use diagnosis::own_changes::{OwnChange, OwnChangeKind};
use diagnosis_reader::Reader;
use diagnosis_reader::namesakes::{Services, Sightings, split_display_name};
use diagnosis_reader::version_labels::{EVENT, EVENT_LABEL, SOURCES, VERSION_LABEL};
use diagnosis_reader::versions::{PAUSE_NS, VersionChange, VersionHistory};
use logql::run::RangeQuery;
use model::service::{self, Place, ServiceId};
use model::{BoxFuture, Direction, Labels, MatchOp, Matcher, QueryResult, TimeRange};
use serde::Serialize;
use std::collections::{BTreeMap, HashMap};

/// Maximum number of deployments in a response. The newest are kept. This is enough for a month of 130 services that are released daily.
const DEPLOYMENTS_MAX: usize = 4000;

/// Streams are listed in slices of the range, because each pod has its own streams and a year of them does not fit into memory. Slices are
/// made longer if there would be more than [`SLICES_MAX`].
const SLICE_NS: i64 = 7 * DAY_NS;
const SLICES_MAX: i64 = 64;

/// How far before the range earlier versions are searched: the length of the range, clamped to these bounds.
const LOOKBACK_NS: (i64, i64) = (HOUR_NS, DAY_NS);

/// A service that began to run a version.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Deployment {
    service: String,
    /// The service name with its location, if other services have the same name.
    #[serde(skip_serializing_if = "Option::is_none")]
    display_name: Option<String>,
    version: String,
    /// Version that ran before; empty if it is unknown.
    previous: String,
    time_ms: i64,
    /// Text of the report; empty if the deployment was only observed.
    text: String,
}

/// A change in the server that keeps data from arriving. Charts annotate it like a deployment.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Change {
    kind: OwnChangeKind,
    text: String,
    time_ms: i64,
    /// The services whose data it may concern.
    services: Vec<String>,
}

/// The events that charts show as annotations.
#[derive(Serialize)]
pub struct DeploymentList {
    deployments: Vec<Deployment>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changes: Vec<Change>,
    #[serde(flatten)]
    notes: Notes,
}

/// Returns the deployments in `range`, oldest first. `service` is a name or a display name, or empty for all services. `reader` finds
/// the server's own changes.
///
/// # Errors
/// Errors of the stores and of limits.
pub fn list<'a>(
    querier: &'a dyn Querier,
    reader: &'a Reader,
    range: TimeRange,
    service: &'a str,
) -> BoxFuture<'a, Result<DeploymentList>> {
    Box::pin(read_list(querier, reader, range, service))
}

async fn read_list(
    querier: &dyn Querier,
    reader: &Reader,
    range: TimeRange,
    service: &str,
) -> Result<DeploymentList> {
    // The display name of a service also has its location. Streams are searched for both forms of the name.
    let plain_name = split_display_name(service).map(|(name, _)| name);
    let names = Vec::from_iter([service].into_iter().chain(plain_name).filter(|name| !name.is_empty()));
    // One more report than the limit is read, to detect whether there are more.
    let limit = match querier.limits().max_entries_limit_per_query {
        0 => DEPLOYMENTS_MAX,
        lines_max => DEPLOYMENTS_MAX.min(lines_max - 1),
    };
    let reports = reported(querier, range, &names, limit + 1).await?;
    let history = observed(querier, range, &names).await?;
    let mut sightings: BTreeMap<String, Sightings> = BTreeMap::new();
    for ServiceId { name, place } in history.services().chain(reports.iter().map(|(sender, _)| sender)) {
        sightings.entry(name.clone()).or_default().add_place(place.clone());
    }
    let known = Services::new(sightings);
    let named = |(sender, report)| Deployment { service: known.display_name(&sender).to_owned(), ..report };
    let mut deployments =
        merged(reports.into_iter().map(named).collect(), history.changes(&known, range.start_ns));
    deployments.sort_by(|a, b| (b.time_ms, &b.service).cmp(&(a.time_ms, &a.service)));
    let mut notes = Notes::default();
    notes.truncate(&mut deployments, limit, || {
        format!("Only the newest {limit} deployments are shown. Choose a service or a shorter range.")
    });
    if let Some(namesakes) = plain_name.and_then(|name| known.namesakes(name)) {
        let wanted = namesakes.find(service);
        deployments.retain(|one| wanted.iter().any(|place| namesakes.display_name(place) == one.service));
    }
    for deployment in &mut deployments {
        if let Some(shared) = known.shared().get(&deployment.service) {
            deployment.display_name = Some(std::mem::replace(&mut deployment.service, shared.name.clone()));
        }
    }
    let deployments = without_retries(deployments.into_iter().rev());
    let changes = own_changes(reader, range, &names, &mut notes).await?;
    Ok(DeploymentList { deployments, changes, notes })
}

/// Drops each report that repeats its service's previous report shortly afterwards. A report without a timestamp is stored again when its
/// client retries after a timeout.
fn without_retries(oldest_first: impl Iterator<Item = Deployment>) -> Vec<Deployment> {
    let mut kept = Vec::<Deployment>::new();
    let mut last_of_service = HashMap::<_, usize>::new();
    for one in oldest_first {
        let service = (one.service.clone(), one.display_name.clone());
        if let Some(last) = last_of_service.get(&service).and_then(|at| kept.get_mut(*at))
            && !one.text.is_empty()
            && (&last.version, &last.text) == (&one.version, &one.text)
            && one.time_ms - last.time_ms < PAUSE_NS / MS_NS
        {
            if last.previous.is_empty() {
                last.previous = one.previous;
            }
        } else {
            last_of_service.insert(service, kept.len());
            kept.push(one);
        }
    }
    kept
}

/// The server's own changes in `range` that concern the services `names`, or any service.
async fn own_changes(
    reader: &Reader,
    range: TimeRange,
    names: &[&str],
    notes: &mut Notes,
) -> Result<Vec<Change>> {
    let service_of = |_, labels: &Labels| {
        service::name(labels.as_ref())
            .filter(|name| names.is_empty() || names.contains(name))
            .map(str::to_owned)
    };
    let (changes, note) = reader.own_changes(range, &service_of).await?;
    note.into_iter().for_each(|note| notes.add_cut(note));
    let listed = |one: OwnChange| Change {
        kind: one.kind,
        text: one.sentence(),
        time_ms: one.at_ns / MS_NS,
        services: one.services.keys().map(ToString::to_string).collect(),
    };
    Ok(changes.into_iter().map(listed).collect())
}

/// Returns the versions that stream labels show in and before `range`, for the services in `names`, or for all services if it is empty.
async fn observed(querier: &dyn Querier, range: TimeRange, names: &[&str]) -> Result<VersionHistory> {
    let lookback_ns = range.length_ns().clamp(LOOKBACK_NS.0, LOOKBACK_NS.1);
    let slice_ns = SLICE_NS.max(range.length_ns() / SLICES_MAX);
    let mut history = VersionHistory::default();
    let mut lease = querier.memory().lease(0)?;
    for source in &SOURCES {
        let mut matchers = source.matchers()?;
        if !names.is_empty() {
            // The name may be prefixed with a namespace.
            matchers.push(Matcher::new(
                source.service,
                MatchOp::Regex,
                &format!("(.*/)?{}", any_of(names.iter().copied())),
            )?);
        }
        let mut start_ns = range.start_ns.saturating_sub(lookback_ns);
        while start_ns < range.end_ns {
            let slice = TimeRange::new(start_ns, start_ns.saturating_add(slice_ns).min(range.end_ns));
            let (streams, _streams_lease) = querier.streams(source.signal, slice, &matchers).await?;
            let runs: usize = streams.iter().map(|stats| stats.runs.len()).sum();
            lease.grow((runs * size_of::<(i64, i64)>()) as u64)?;
            streams.iter().for_each(|stats| source.add(stats, &mut history));
            start_ns = slice.end_ns;
        }
    }
    Ok(history)
}

/// Merges `reports` and `changes`. If a change was also reported, its previous version is added to the report.
fn merged(mut reports: Vec<Deployment>, changes: Vec<VersionChange>) -> Vec<Deployment> {
    let mut by_version: HashMap<(String, String), Vec<&mut Deployment>> = HashMap::new();
    for report in &mut reports {
        by_version.entry((report.service.clone(), report.version.clone())).or_default().push(report);
    }
    let mut unreported = Vec::new();
    for VersionChange { service, version, previous, at_ns } in changes {
        let key = (service, version);
        let time_ms = at_ns / MS_NS;
        let mut same = by_version.get_mut(&key).into_iter().flatten();
        if let Some(report) = same.find(|report| (report.time_ms - time_ms).abs() < PAUSE_NS / MS_NS) {
            report.previous = previous;
        } else {
            let (service, version) = key;
            unreported.push(Deployment {
                service,
                display_name: None,
                version,
                previous,
                time_ms,
                text: String::new(),
            });
        }
    }
    reports.append(&mut unreported);
    reports
}

/// The newest `limit` deployments that were reported in `range`, each with its service.
async fn reported(
    querier: &dyn Querier,
    range: TimeRange,
    names: &[&str],
    limit: usize,
) -> Result<Vec<(ServiceId, Deployment)>> {
    let of_service = match names {
        [] => String::new(),
        [name] => format!(", {}", Matcher::new("service_name", MatchOp::Equal, name)?),
        _ => format!(", {}", Matcher::new("service_name", MatchOp::Regex, &any_of(names.iter().copied()))?),
    };
    let query = RangeQuery {
        query: format!("{{{EVENT_LABEL}=\"{EVENT}\"{of_service}}}"),
        direction: Direction::Backward,
        cursor: None,
        ..querier.log_query(range, limit)?
    };
    let QueryResult::Streams(streams) = querier.run_log_query(query).await? else {
        return Ok(Vec::new());
    };
    let deployments = streams.iter().flat_map(|stream| {
        let label = |name: &str| stream.labels.get(name).unwrap_or_default().to_owned();
        let sender = ServiceId { name: label("service_name"), place: Place::of(stream.labels.as_ref()) };
        stream.lines.iter().map(move |line| {
            (
                sender.clone(),
                Deployment {
                    service: sender.name.clone(),
                    display_name: None,
                    version: label(VERSION_LABEL),
                    previous: String::new(),
                    time_ms: line.ts_ns / MS_NS,
                    text: String::from_utf8_lossy(&line.text).into_owned(),
                },
            )
        })
    });
    Ok(deployments.collect())
}
