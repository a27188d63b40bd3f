//! Keeps a bounded, stratified sample of the lines that are read.
//!
//! A stratum has the lines of one level in one part of the sample, so a flood of debug lines leaves room for rare errors. Each stratum
//! keeps the lines with the least hashes, which makes the result independent of the order of reading.

use super::{Sample, SampledLine};
use crate::patterns::LINE_BYTES_MAX;
use base::{ByteBudget, Lease, Result};
use model::{DETECTED_LEVEL, Run};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Levels with strata of their own. Senders can name any level, so all others share one.
const LEVELS: [&str; 7] = ["trace", "debug", "info", "warn", "error", "critical", "fatal"];

/// Lines by stratum, with the lease on their memory.
pub struct Reservoir {
    /// Strata by part and by position in [`LEVELS`].
    strata: BTreeMap<(usize, Option<usize>), Stratum>,
    lines: usize,
    lines_max: usize,
    /// Maximum number of lines of a stratum: the largest number with which all strata together fit.
    stratum_lines_max: usize,
    held_bytes: u64,
    lease: Lease,
    memory: ByteBudget,
}

#[derive(Default)]
struct Stratum {
    /// Number of lines that were offered.
    seen: u64,
    /// Kept lines by hash.
    lines: BTreeMap<u64, SampledLine>,
}

impl Reservoir {
    /// Creates a reservoir for at most `lines_max` lines.
    pub fn new(lines_max: usize, memory: &ByteBudget) -> Result<Self> {
        Ok(Self {
            strata: BTreeMap::new(),
            lines: 0,
            lines_max,
            stratum_lines_max: lines_max,
            held_bytes: 0,
            lease: memory.lease(0)?,
            memory: memory.clone(),
        })
    }

    /// Offers the lines of `run`. `part_at` gives the part of the sample for the time of a line.
    pub fn add(&mut self, run: &Run, part_at: impl Fn(i64) -> usize) -> Result<()> {
        let stream_hash = xxh3_64(run.stream.labels.bytes());
        for row in run.rows.rows() {
            let level = row.metadata.get(DETECTED_LEVEL).unwrap_or_default();
            let key = (part_at(row.ts_ns), LEVELS.iter().position(|known| *known == level));
            let stratum = self.strata.entry(key).or_default();
            stratum.seen += 1;
            let seed = xxh3_64_with_seed(row.metadata.bytes(), stream_hash ^ row.ts_ns as u64);
            let hash = xxh3_64_with_seed(row.body, seed);
            let is_full = stratum.lines.len() >= self.stratum_lines_max;
            if is_full && stratum.lines.last_key_value().is_none_or(|(greatest, _)| hash >= *greatest) {
                continue;
            }
            let line = SampledLine {
                stream: run.stream.clone(),
                ts_ns: row.ts_ns,
                level: level.to_owned(),
                text: row.body[..row.body.len().min(LINE_BYTES_MAX + 1)].to_vec(),
                bytes: row.body.len() as u64 + row.metadata.pair_bytes(),
                weight: 1.0,
            };
            self.held_bytes += held_bytes(&line);
            match stratum.insert(hash, line, self.stratum_lines_max) {
                Some(removed) => self.held_bytes -= held_bytes(&removed),
                None => self.count_new_line(),
            }
        }
        self.lease.resize(self.held_bytes)
    }

    /// Takes a line from each of the largest strata if the reservoir is too full.
    fn count_new_line(&mut self) {
        self.lines += 1;
        if self.lines <= self.lines_max {
            return;
        }
        let largest = self.strata.values().map(|stratum| stratum.lines.len()).max().unwrap_or(0);
        self.stratum_lines_max = largest.saturating_sub(1);
        let largest = self.strata.values_mut().filter(|stratum| stratum.lines.len() == largest);
        for (_, removed) in largest.filter_map(|stratum| stratum.lines.pop_last()) {
            self.lines -= 1;
            self.held_bytes -= held_bytes(&removed);
        }
    }

    /// Takes the lines out, weighted by the lines that their stratum has seen. `adjust` gets each one with its part and its hash.
    pub fn take(&mut self, adjust: impl Fn(usize, u64, &mut SampledLine)) -> Result<Sample> {
        let (mut lines, mut is_complete) = (Vec::with_capacity(self.lines), true);
        for ((part, _), stratum) in std::mem::take(&mut self.strata) {
            is_complete &= stratum.seen == stratum.lines.len() as u64;
            let weight = stratum.seen as f64 / stratum.lines.len() as f64;
            for (hash, mut line) in stratum.lines {
                line.weight = weight;
                adjust(part, hash, &mut line);
                lines.push(line);
            }
        }
        lines.sort_by(|a, b| (a.ts_ns, &a.text).cmp(&(b.ts_ns, &b.text)));
        Ok(Sample { lines, is_complete, memory: std::mem::replace(&mut self.lease, self.memory.lease(0)?) })
    }
}

impl Stratum {
    /// Adds a line, and returns the one that it replaces.
    fn insert(&mut self, hash: u64, line: SampledLine, lines_max: usize) -> Option<SampledLine> {
        let equal = self.lines.insert(hash, line);
        if self.lines.len() > lines_max { self.lines.pop_last().map(|(_, line)| line) } else { equal }
    }
}

/// Bytes of a line in a map whose nodes are half full.
fn held_bytes(line: &SampledLine) -> u64 {
    (2 * size_of::<(u64, SampledLine)>() + line.level.len() + line.text.len()) as u64
}
