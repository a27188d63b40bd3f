//! Lines of pushes that stages keep, to join them with lines that follow. Their sender does not send them again, so they stand in the
//! outbox until a stage has given them out: as the position of the port, in the record of the lines that it gave out meanwhile.

use crate::entry::{Entry, SourceId};
use crate::outbox::Delivery;
use crate::source::job::Job;
use crate::stage::{Flush, Pipeline};
use model::stream::fingerprint;
use model::{Labels, Tenant};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Kind of the positions with such lines.
const KIND: &str = "push";

/// A line as it was pushed.
#[derive(Serialize, Deserialize)]
struct KeptLine {
    ts_ns: i64,
    line: String,
    labels: Labels,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    metadata: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tenant: Option<Tenant>,
}

/// Which lines the outbox has for the stages of a port. Deliveries must reach the outbox in the order in which they were made.
#[derive(Debug, Default)]
pub struct KeptLines {
    /// Number of the next line.
    next: u64,
    /// Streams and numbers of the lines in each position, by the number of the first line of the push.
    positions: BTreeMap<u64, Vec<(SourceId, u64)>>,
}

impl KeptLines {
    /// Passes lines through the stages of `job`. The delivery has what these give out, and the lines that they keep.
    pub fn process(&mut self, job: &Job, mut entries: Vec<Entry>) -> Delivery {
        let (mut pipeline, mut given) = (job.pipeline.lock(), Vec::with_capacity(entries.len()));
        if !pipeline.can_keep() {
            entries.into_iter().for_each(|entry| pipeline.process(entry, &mut given));
            return Delivery { entries: given, ..Delivery::default() };
        }
        let first = self.next;
        for entry in &mut entries {
            (entry.source, entry.offset) = (stream_of(entry), self.next);
            self.next += 1;
        }
        let mut kept = entries.clone();
        entries.into_iter().for_each(|entry| pipeline.process(entry, &mut given));
        kept.retain(|entry| is_kept(&pipeline, entry.source, entry.offset));
        let mut positions = self.remove_given(job, &pipeline);
        if !kept.is_empty() {
            self.positions.insert(first, kept.iter().map(|entry| (entry.source, entry.offset)).collect());
            positions.push((key(job, first), encode(kept)));
        }
        delivery(given, positions)
    }

    /// Takes lines that the stages of `job` have kept.
    pub fn flush(&mut self, job: &Job, which: Flush) -> Delivery {
        let (mut pipeline, mut given) = (job.pipeline.lock(), Vec::new());
        pipeline.flush(which, &mut given);
        delivery(given, self.remove_given(job, &pipeline))
    }

    /// Passes the lines through the stages that were kept when an earlier process ended.
    pub fn restore(&mut self, job: &Job) -> Delivery {
        let old = job.outbox().positions(&job.key(KIND, ""));
        let entries = old.values().flat_map(|text| decode(text)).collect();
        // Before the new positions, which may have the same keys.
        let mut positions: Vec<_> = old.into_keys().map(|key| (key, String::new())).collect();
        let Delivery { entries, positions: new, .. } = self.process(job, entries);
        positions.extend(new);
        Delivery { entries, positions, ..Delivery::default() }
    }

    /// Removes the positions of which no line is kept any more.
    fn remove_given(&mut self, job: &Job, pipeline: &Pipeline) -> Vec<(String, String)> {
        let mut removed = Vec::new();
        self.positions.retain(|first, lines| {
            let is_needed = lines.iter().any(|(source, number)| is_kept(pipeline, *source, *number));
            if !is_needed {
                removed.push((key(job, *first), String::new()));
            }
            is_needed
        });
        removed
    }
}

fn delivery(mut entries: Vec<Entry>, positions: Vec<(String, String)>) -> Delivery {
    // Equal lines are moved apart among those of all streams.
    entries.iter_mut().for_each(|entry| entry.source = 0);
    Delivery { entries, positions, ..Delivery::default() }
}

fn key(job: &Job, first: u64) -> String {
    job.key(KIND, &format!("{first:016x}"))
}

/// Number of the stream of a line. Lines of different streams and tenants are never joined.
fn stream_of(entry: &mut Entry) -> SourceId {
    let tenant = entry.tenant.as_ref().map_or(0, |tenant| fingerprint(tenant.as_str().as_bytes()));
    fingerprint(entry.labels.build().bytes()) ^ tenant
}

fn is_kept(pipeline: &Pipeline, source: SourceId, number: u64) -> bool {
    pipeline.kept_from(source).is_some_and(|from| number >= from)
}

fn encode(entries: Vec<Entry>) -> String {
    let lines = entries.into_iter().map(|mut entry| KeptLine {
        ts_ns: entry.ts_ns,
        labels: entry.labels.build(),
        line: entry.line,
        metadata: entry.metadata,
        tenant: entry.tenant,
    });
    // Texts and numbers can always be written.
    serde_json::to_string(&lines.collect::<Vec<_>>()).unwrap_or_default()
}

fn decode(text: &str) -> Vec<Entry> {
    let lines: Vec<KeptLine> = serde_json::from_str(text).unwrap_or_else(|error| {
        tracing::warn!(%error, "lines of a push are damaged, which were waiting to be joined");
        Vec::new()
    });
    let entry = |line: KeptLine| {
        let new = Entry::new(line.ts_ns, line.line, &line.labels);
        Entry { metadata: line.metadata, tenant: line.tenant, ..new }
    };
    lines.into_iter().map(entry).collect()
}
