//! Splits the volume of services among log patterns, by a sample of their stored lines.

use super::tally::Tally;
use super::{Row, STEPS};
use crate::reads::compile;
use crate::source::{Source, Volume};
use base::Result;
use futures_util::TryStreamExt as _;
use logql::patterns::{BUCKET_NS, Miner};
use model::{DETECTED_LEVEL, Direction, Labels, Matcher, Selection, TimeRange};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

const SERVICES_MAX: usize = 10;

/// Most selectors of a service that are sampled.
const SELECTORS_MAX: usize = 4;

/// Steps that share one sample.
const SLICE_STEPS: usize = 4;
const SLICES: usize = 2 * STEPS / SLICE_STEPS;
const SLICE_LINES: usize = 200;

/// Longest line that gets a pattern.
const LINE_BYTES_MAX: usize = 3000;

struct Line {
    ts_ns: i64,
    slice: usize,
    fingerprint: u64,
    level: String,
    /// Empty for a line that is too long.
    text: Vec<u8>,
    bytes: u64,
}

/// Replaces the first of `services` with their patterns.
pub async fn split(tally: &Arc<Tally>, services: Vec<Row>, warnings: &mut Vec<String>) -> Result<Vec<Row>> {
    let (source, request) = (&tally.source, &tally.request);
    warnings.push(format!(
        "Patterns are estimated from up to {} lines of each service, and show the last reads of that service.",
        SLICES / 2 * SLICE_LINES
    ));
    if services.len() > SERVICES_MAX {
        warnings.push(format!(
            "Only the {SERVICES_MAX} largest of {} services are split into patterns. Choose a service to see others.",
            services.len()
        ));
    }
    let mut rows = Vec::new();
    for service in services.into_iter().take(SERVICES_MAX) {
        let (shared, group) = (tally.clone(), service.group);
        let selectors = source.pool.run(move || shared.selectors(group)).await?;
        let (mut lines, mut lease) = (Vec::new(), source.memory.lease(0)?);
        for (slice, steps) in tally.groups[group].steps.chunks(SLICE_STEPS).enumerate() {
            if steps.iter().all(|step| step.bytes == 0) {
                continue;
            }
            let [start_ns, end_ns] =
                [slice, slice + 1].map(|slice| request.step_start_ns(slice * SLICE_STEPS));
            let mut newest = Vec::new();
            for selector in selectors.iter().take(SELECTORS_MAX) {
                sample(source, compile(selector)?, TimeRange::new(start_ns, end_ns), slice, &mut newest)
                    .await?;
            }
            lease.grow(newest.iter().map(|line| (size_of::<Line>() + line.text.len()) as u64).sum())?;
            lines.append(&mut newest);
        }
        let shared = tally.clone();
        rows.extend(source.pool.run(move || apportion(&service, &shared.groups[group].steps, &lines)).await?);
    }
    Ok(rows)
}

/// Keeps the newest lines of `range` in `newest`.
async fn sample(
    source: &Source,
    matchers: Vec<Matcher>,
    range: TimeRange,
    slice: usize,
    newest: &mut Vec<Line>,
) -> Result<()> {
    let mut runs = source.store.select(Selection {
        matchers,
        direction: Direction::Backward,
        limit_hint: Some(SLICE_LINES),
        row_limit: Some(SLICE_LINES),
        ..Selection::new(source.tenant.clone(), source.signal, range, source.memory.clone())
    });
    let oldest_ns = |lines: &[Line]| lines.get(SLICE_LINES - 1).map_or(i64::MIN, |line| line.ts_ns);
    while let Some(run) = runs.try_next().await? {
        let after_ns = oldest_ns(newest);
        newest.extend(run.rows.rows().rev().take(SLICE_LINES).take_while(|row| row.ts_ns > after_ns).map(
            |row| Line {
                ts_ns: row.ts_ns,
                slice,
                fingerprint: run.stream.fingerprint,
                level: row.metadata.get(DETECTED_LEVEL).unwrap_or_default().to_owned(),
                text: if row.body.len() <= LINE_BYTES_MAX { row.body.to_vec() } else { Vec::new() },
                bytes: row.body.len() as u64 + row.metadata.pair_bytes(),
            },
        ));
        newest.sort_unstable_by(|a, b| (Reverse(a.ts_ns), &a.text).cmp(&(Reverse(b.ts_ns), &b.text)));
        newest.truncate(SLICE_LINES);
        if run.bound_ns <= oldest_ns(newest) {
            break;
        }
    }
    Ok(())
}

/// Returns the lines of each pattern. Lines without one have the empty pattern.
fn cluster(lines: &[Line]) -> BTreeMap<String, Vec<&Line>> {
    // The miner counts by time. With a bucket of time for each line, its counts tell which lines a pattern has.
    let (mut miner, stream) = (Miner::default(), Labels::default());
    (0..).zip(lines).for_each(|(at, line)| miner.observe(&stream, &line.level, at * BUCKET_NS, &line.text));
    let mut rest: Vec<Option<&Line>> = lines.iter().map(Some).collect();
    let mut patterns = BTreeMap::<String, Vec<&Line>>::new();
    for pattern in miner.find(&[], TimeRange::ALL, BUCKET_NS) {
        let members =
            pattern.samples.iter().filter_map(|(ts_ns, _)| rest[(ts_ns / BUCKET_NS) as usize].take());
        patterns.entry(pattern.text).or_default().extend(members);
    }
    patterns.entry(String::new()).or_default().extend(rest.into_iter().flatten());
    patterns
}

/// Sums lines by slice. The last entry is the sum of all.
fn sums(lines: &[&Line]) -> [Volume; SLICES + 1] {
    let mut sums = [Volume::default(); SLICES + 1];
    for line in lines {
        for at in [line.slice, SLICES] {
            sums[at].add(Volume { bytes: line.bytes, rows: 1, series: 0 });
        }
    }
    sums
}

/// Gives each pattern the share of each step that it has in the sample.
fn apportion(service: &Row, steps: &[Volume], lines: &[Line]) -> Vec<Row> {
    let all = sums(&Vec::from_iter(lines));
    let row = |(name, members): (String, Vec<&Line>)| {
        let Row { group, last_read, .. } = *service;
        let mut row = Row { name, service: Some(service.name.clone()), group, last_read, ..Row::default() };
        let (own, mut remainders) = (sums(&members), [0.0; 2]);
        for (step, volume) in steps.iter().enumerate() {
            // Runs are spread evenly over their time, so a step can have volume without any line.
            let at = if all[step / SLICE_STEPS].rows > 0 { step / SLICE_STEPS } else { SLICES };
            let share = |of: fn(&Volume) -> u64, remainder: &mut f64| {
                let exact = *remainder + of(volume) as f64 * of(&own[at]) as f64 / of(&all[at]).max(1) as f64;
                let rounded = exact.round().max(0.0);
                *remainder = exact - rounded;
                rounded as u64
            };
            let bytes = share(|volume| volume.bytes, &mut remainders[0]);
            row.add(step, Volume { bytes, rows: share(|volume| volume.rows, &mut remainders[1]), series: 0 });
        }
        [row.previous.series, row.volume.series] = [0, 1].map(|period| {
            let lines = members.iter().filter(|line| line.slice * SLICE_STEPS / STEPS == period);
            lines.map(|line| line.fingerprint).collect::<HashSet<_>>().len() as u64
        });
        row
    };
    cluster(lines).into_iter().filter(|(_, members)| !members.is_empty()).map(row).collect()
}
