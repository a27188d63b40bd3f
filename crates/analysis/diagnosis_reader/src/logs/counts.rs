//! Counts the log lines of each service by level, and those of each instance.
//!
//! `read` estimates the volume of each service from the indexes, and leaves out the services that are
//! blocked, and the largest ones if the total exceeds the budget, and the smallest ones if there are too many. It
//! then scans only the times and levels of the remaining lines, and `Counter` adds them to the steps of the grid.

use super::streams::{LEVELS, LineStreams, affordable, level_position, note_services, selector};
use crate::context::{Context, Sink};
use crate::grid;
use crate::instances;
use crate::inventory::Scope;
use crate::namesakes::{PlaceFilter, place_label_names};
use base::{Lease, Result};
use diagnosis::observations::{Grid, LogVolume, Name, Series};
use hashbrown::HashMap;
use limits::Limits;
use logql::plan::Plan;
use logql::run::limits::{check_blocked, check_matchers};
use model::service;
use model::{DETECTED_LEVEL, Projection, Reduction, Run, Selection, StreamStats, TimeGrid};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of lines that are counted. Only their times and levels are read.
const COUNTED_LINES_MAX: f64 = 100e6;
/// Maximum number of instances whose lines are counted.
const INSTANCES_MAX: f64 = 2_000.0;

/// Maximum number of services whose logs a diagnosis reads. It has no room for more in its graph.
const SERVICES_MAX: u64 = 3_000;
/// Number of series that a service takes besides its counts: for the samples of each level, its volume and its node in the graph.
pub const DERIVED_SERIES: usize = 17;
/// Memory of all series of a service in the grid of an hour.
const SERVICE_BYTES: u64 = 40_000;

/// Lines of each service, in the order of [`LEVELS`].
pub type Counts = BTreeMap<Name, [Series; 3]>;

/// Lines of each instance of each service.
pub type InstanceVolumes = BTreeMap<Name, HashMap<String, LogVolume>>;

pub struct Counter {
    grid: Grid,
    scope: Arc<Scope>,
    pub counts: Counts,
    pub instances: InstanceVolumes,
    pub memory: Lease,
}

impl Sink for Counter {
    fn add(&mut self, _tenant: usize, run: &Run) -> Result<()> {
        let labels = run.stream.labels.as_ref();
        let Some(service) = self.scope.service_of(labels) else { return Ok(()) };
        let Some(counts) = self.counts.get_mut(service) else { return Ok(()) };
        let mut instance =
            self.instances.get_mut(service).and_then(|all| all.get_mut(instances::process(labels)?));
        let rows = run.rows.as_ref();
        // Caches the level of each content that several rows share.
        let mut levels = vec![None; rows.shared_contents()];
        for (position, ts_ns) in rows.ts_ns.iter().enumerate() {
            let Some(step) = self.grid.step_of(*ts_ns) else { continue };
            let level_of_row = || level_position(rows.row(position).metadata);
            let level = match levels.get_mut(rows.content(position)) {
                Some(known) => *known.get_or_insert_with(level_of_row),
                None => level_of_row(),
            };
            let lines = f64::from(rows.count(position));
            counts[level][step] += lines;
            if let Some(volume) = &mut instance {
                volume.lines[step] += lines;
                volume.errors[step] += if level == 0 { lines } else { 0.0 };
            }
        }
        Ok(())
    }
}

/// The volumes of the services that have lines.
pub fn volumes(counts: &Counts) -> Vec<LogVolume> {
    let volume = |(service, [errors, warnings, others]): (&Name, &[Series; 3])| {
        let mut lines = others.clone();
        grid::add(&mut lines, errors);
        grid::add(&mut lines, warnings);
        (grid::total(&lines) > 0.0).then(|| LogVolume {
            service: service.clone(),
            lines,
            errors: errors.clone(),
            failed_requests: Series::new(),
        })
    };
    counts.iter().filter_map(volume).collect()
}

/// Estimates the number of lines of each readable service. Also returns the services that `blocked_queries`
/// forbids reading.
fn estimate(
    range: Grid,
    scope: &Scope,
    streams: &[StreamStats],
    limits: &Limits,
) -> (Vec<(Name, f64)>, BTreeSet<Name>) {
    let mut estimates = BTreeMap::<&str, f64>::new();
    let mut selectors = BTreeSet::new();
    for stats in streams {
        let labels = stats.stream.labels.as_ref();
        let service = scope.service_of(labels).unwrap_or_default();
        *estimates.entry(service).or_default() += grid::rows(range, [stats])[0];
        if !limits.blocked_queries.is_empty() {
            selectors.insert((service, selector(labels, &PlaceFilter::default())));
        }
    }
    let check = |query: &str| check_blocked(limits, query, &Plan::new(logql_syntax::parse(query)?)?);
    let blocked = selectors.into_iter().filter(|(_, query)| check(query).is_err());
    let blocked: BTreeSet<Name> = blocked.map(|(service, _)| service.into()).collect();
    estimates.retain(|service, _| !blocked.contains(*service));
    (estimates.into_iter().map(|(service, rows)| (service.into(), rows)).collect(), blocked)
}

/// The instances of each of `services`, and the labels of streams that name them.
fn instance_names(
    streams: &LineStreams,
    services: &BTreeSet<Name>,
) -> (BTreeMap<Name, BTreeSet<String>>, BTreeSet<String>) {
    let mut names = BTreeMap::<Name, BTreeSet<String>>::new();
    let mut labels = BTreeSet::new();
    for stream in streams.all.iter().map(|stats| stats.stream.labels.as_ref()) {
        let service = streams.scope.service_of(stream).and_then(|name| services.get(name));
        if let Some((service, (label, name))) = service.zip(instances::process_pair(stream)) {
            names.entry(service.clone()).or_default().insert(name.to_owned());
            labels.insert(label.to_owned());
        }
    }
    (names, labels)
}

/// Returns zeroed volumes for the instances of `services`, and the labels that identify these instances. No
/// other instance labels are requested, because storage pages can answer from their stored counts only if the
/// level is the only metadata needed.
async fn instance_volumes(
    context: &Context<'_>,
    streams: &LineStreams,
    services: &BTreeSet<Name>,
) -> Result<(InstanceVolumes, BTreeSet<String>)> {
    if context.is_earlier {
        return Ok(Default::default());
    }
    let streams = streams.clone();
    let services = services.clone();
    let (mut names, labels) = context.reader.pool.run(move || instance_names(&streams, &services)).await?;
    let costs = names.iter().map(|(service, own)| (service.clone(), own.len() as f64));
    let (_, omitted) = affordable(costs.collect(), INSTANCES_MAX);
    note_services(context, "The instances of", &omitted, "are too many to compare. Choose a namespace");
    names.retain(|service, _| !omitted.contains(service));
    let of_service = |(service, own): (Name, BTreeSet<String>)| {
        let lines = grid::zeros(context.grid);
        let errors = grid::zeros(context.grid);
        let volume = LogVolume { service: service.clone(), lines, errors, failed_requests: Series::new() };
        (service, own.into_iter().map(|name| (name, volume.clone())).collect())
    };
    Ok((names.into_iter().map(of_service).collect(), labels))
}

/// The number of services whose logs fit into a third of the memory of a diagnosis. It is the same for earlier days, whose grids differ.
pub fn services_max(context: &Context<'_>) -> usize {
    (context.reader.memory.limit_bytes() / 3 / SERVICE_BYTES).clamp(1, SERVICES_MAX) as usize
}

/// Keeps in `services` the `count` with the most lines by their `estimates`, and returns the others.
fn remove_smallest(
    services: &mut BTreeSet<Name>,
    mut estimates: Vec<(Name, f64)>,
    count: usize,
) -> BTreeSet<Name> {
    estimates.retain(|(service, _)| services.contains(service));
    estimates.sort_by(|a, b| b.1.total_cmp(&a.1));
    let smallest: BTreeSet<Name> = estimates.into_iter().skip(count).map(|(service, _)| service).collect();
    services.retain(|service| !smallest.contains(service));
    smallest
}

/// Counts the lines of at most `services_max` services. Returns `None` if no service has lines that may be read.
pub async fn read(
    context: &Context<'_>,
    streams: &LineStreams,
    services_max: usize,
) -> Result<Option<Counter>> {
    let grid = context.grid;
    let scope = streams.scope.clone();
    let own = streams.clone();
    let range = Grid { step_ns: context.range.length_ns(), steps: 1, ..grid };
    let limits = context.reader.limits.clone();
    let (estimates, blocked) =
        context.reader.pool.run(move || estimate(range, &own.scope, &own.all, &limits)).await?;
    note_services(context, "The logs of", &blocked, "were not read, because blocked_queries forbids it");
    let (mut services, omitted) = affordable(estimates.clone(), COUNTED_LINES_MAX);
    note_services(context, "The logs of", &omitted, "are too many to read. Choose a shorter range");
    let smallest = remove_smallest(&mut services, estimates, services_max);
    let reason = "were not read, because there are too many services. Choose a namespace";
    note_services(context, "The logs of", &smallest, reason);
    let is_incomplete = blocked.len() + omitted.len() + smallest.len() > 0;
    context.is_incomplete.fetch_or(is_incomplete, std::sync::atomic::Ordering::Relaxed);
    if services.is_empty() {
        return Ok(None);
    }
    let (instances, mut names) = instance_volumes(context, streams, &services).await?;
    names.extend(
        service::NAME_LABELS
            .into_iter()
            .chain(place_label_names())
            .chain([DETECTED_LEVEL])
            .map(str::to_owned),
    );
    if scope.is_filtered() {
        names.extend(instances::INSTANCE.map(str::to_owned));
    }
    // A cell excludes its start, whereas a step excludes its end, so the cells are shifted by 1 ns.
    let cells = TimeGrid { edge_ns: grid.start_ns - 1, width_ns: grid.step_ns };
    let reduction =
        Reduction { names: Some(Vec::from_iter(names)), grid: Some(cells), ..Reduction::default() };
    let selection = Selection {
        projection: Projection { body: false, metadata: true },
        reduction: Some(Arc::new(reduction)),
        ..streams.selection(context, &services, None).await?
    };
    check_matchers(&context.reader.limits, &selection.matchers)?;
    let series = services.len() * LEVELS.len() + 2 * instances.values().map(HashMap::len).sum::<usize>();
    let memory = context.reader.memory.lease((series * grid.steps * size_of::<f64>()) as u64)?;
    let counts = services.into_iter().map(|service| (service, LEVELS.map(|_| grid::zeros(grid)))).collect();
    context.scan(selection, Counter { grid, scope, counts, instances, memory }).await.map(Some)
}
