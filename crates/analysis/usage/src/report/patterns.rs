//! Splits the volume of services among log patterns, using a sample of their stored lines.
//!
//! `split` samples each service, `lines_by_pattern` clusters the sample, and `apportion` divides the known
//! volume of each step by the patterns' shares in that slice of time. A pattern with 30% of the sampled bytes
//! in a slice gets 30% of the bytes of each step in it.

use super::tally::Tally;
use super::{Row, STEPS};
use crate::reads::compile;
use crate::source::Volume;
use base::Result;
use logql::patterns::{LINE_BYTES_MAX, SampleSize, SampledLine, cluster, sample};
use model::{Selection, TimeRange};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

const SERVICES_MAX: usize = 10;

/// At most this many selectors are sampled for one service.
const SELECTORS_MAX: usize = 4;

/// Number of steps in a slice. Patterns have the same shares in all steps of a slice.
const SLICE_STEPS: usize = 4;
const SLICES: usize = 2 * STEPS / SLICE_STEPS;

/// The size limits of a service's sample, for the range and the previous period together.
const SAMPLE_SIZE: SampleSize = SampleSize { lines: 4000, probes: 32 };

/// A line of the sample, with its slice.
type Line<'a> = (usize, &'a SampledLine);

/// Estimated bytes and number of some lines.
#[derive(Clone, Copy, Default)]
struct Weight {
    bytes: f64,
    rows: f64,
}

/// Returns one row for each pattern of the first `SERVICES_MAX` of `services`.
pub async fn split(tally: &Arc<Tally>, services: Vec<Row>, warnings: &mut Vec<String>) -> Result<Vec<Row>> {
    let source = &tally.source;
    let request = &tally.request;
    warnings.push(format!(
        "Patterns are estimated from up to {} lines of each service, and show the last reads of that service.",
        SAMPLE_SIZE.lines
    ));
    if services.len() > SERVICES_MAX {
        warnings.push(format!(
            "Only the {SERVICES_MAX} largest of {} services are split into patterns. Choose a service to see others.",
            services.len()
        ));
    }
    let range = TimeRange::new(request.step_start_ns(0), request.step_start_ns(2 * STEPS));
    let all = Selection::new(source.tenant.clone(), source.signal, range, source.memory.clone());
    let mut rows = Vec::new();
    for service in services.into_iter().take(SERVICES_MAX) {
        let shared = tally.clone();
        let group = service.group;
        let selectors = source.pool.run(move || shared.selectors(group)).await?;
        if selectors.len() > SELECTORS_MAX {
            warnings.push(format!(
                "The patterns of {} come from {SELECTORS_MAX} of its {} selectors.",
                service.name,
                selectors.len()
            ));
        }
        let mut selections = Vec::new();
        for selector in selectors.iter().take(SELECTORS_MAX) {
            selections.push(Selection { matchers: compile(selector)?, ..all.clone() });
        }
        let sample =
            sample((&*source.store, &source.pool, &source.memory), selections, range, SAMPLE_SIZE).await?;
        let shared = tally.clone();
        let split = move || {
            let has_begun =
                |slice: usize, ts_ns: i64| shared.request.step_start_ns(slice * SLICE_STEPS) <= ts_ns;
            let slice_at = |ts_ns: i64| (1..SLICES).take_while(|slice| has_begun(*slice, ts_ns)).count();
            let lines: Vec<Line<'_>> = sample.lines.iter().map(|line| (slice_at(line.ts_ns), line)).collect();
            apportion(&service, &shared.groups[group].steps, &lines)
        };
        rows.extend(source.pool.run(split).await?);
    }
    Ok(rows)
}

/// Returns the lines of each pattern. Empty and very long lines have the empty pattern, for which no filter is proposed.
fn lines_by_pattern<'a>(lines: &'a [Line<'a>]) -> BTreeMap<String, Vec<&'a Line<'a>>> {
    let mut patterns = BTreeMap::<String, Vec<&Line<'_>>>::new();
    let mut levels = BTreeMap::<&str, Vec<&Line<'_>>>::new();
    for line in lines {
        match line.1.text.len() {
            1..=LINE_BYTES_MAX => levels.entry(&line.1.level).or_default().push(line),
            _ => patterns.entry(String::new()).or_default().push(line),
        }
    }
    for cluster in levels.into_values().flat_map(|lines| cluster(lines, |line| &line.1.text)) {
        patterns.entry(cluster.pattern).or_default().extend(cluster.members);
    }
    patterns
}

/// Sums lines by slice. The last entry is the sum of all.
fn sums(lines: &[&Line<'_>]) -> [Weight; SLICES + 1] {
    let mut sums = [Weight::default(); SLICES + 1];
    for (slice, line) in lines.iter().copied() {
        for at in [*slice, SLICES] {
            sums[at].bytes += line.bytes as f64 * line.weight;
            sums[at].rows += line.weight;
        }
    }
    sums
}

/// Divides the volume of each step among the patterns, according to their shares in the sample.
fn apportion(service: &Row, steps: &[Volume], lines: &[Line<'_>]) -> Vec<Row> {
    let all = sums(&Vec::from_iter(lines));
    let row = |(name, members): (String, Vec<&Line<'_>>)| {
        let Row { group, last_read, is_unread, .. } = *service;
        let mut row =
            Row { name, service: Some(service.name.clone()), group, last_read, is_unread, ..Row::default() };
        let own = sums(&members);
        let mut remainders = [0.0; 2];
        for (step, volume) in steps.iter().enumerate() {
            // A run's volume is spread evenly over its time, so a slice can have volume but no sampled line.
            // It then uses the shares of the whole sample.
            let at = if all[step / SLICE_STEPS].rows > 0.0 { step / SLICE_STEPS } else { SLICES };
            // The rounding error is carried to the next step, so that small shares still add up.
            let share = |amount: u64, of: fn(&Weight) -> f64, remainder: &mut f64| {
                let exact = *remainder + amount as f64 * of(&own[at]) / of(&all[at]).max(f64::MIN_POSITIVE);
                let rounded = exact.round().max(0.0);
                *remainder = exact - rounded;
                rounded as u64
            };
            let bytes = share(volume.bytes, |weight| weight.bytes, &mut remainders[0]);
            let rows = share(volume.rows, |weight| weight.rows, &mut remainders[1]);
            row.add(step, Volume { bytes, rows, series: 0 });
        }
        [row.previous.series, row.volume.series] = [0, 1].map(|period| {
            let lines = members.iter().filter(|(slice, _)| slice * SLICE_STEPS / STEPS == period);
            lines.map(|(_, line)| line.stream.fingerprint).collect::<HashSet<_>>().len() as u64
        });
        row
    };
    lines_by_pattern(lines).into_iter().map(row).collect()
}
