//! Records each stored scrape together with the time at which the next one is due. While its record is overdue, a target is missing data,
//! whatever the cause. The nodes of a cluster store their records as samples and read each other's records.

use crate::feed::target_id;
use crate::tracker::{ORPHAN_EXPIRY_NS, REPLACED_EXPIRY_NS};
use crate::{Feed, LabelValues, RECOVERY_NS_MAX, Source, SourceKind, Stop};
use base::unit::{MINUTE_NS, SECOND_NS};
use model::sample::{METRIC_NAME, STALE_BITS, is_stale};
use model::{Batch, Labels, Tenant};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

/// The metric in which records are stored. Its value is the time at which the next scrape is due, in Unix
/// seconds. It has neither `job` nor `instance`, so that users' selectors do not match it.
pub const SCRAPE_DUE: &str = "trefoil_scrape_due_timestamp_seconds";
const LABELS: [&str; 4] = [METRIC_NAME, "scrape_job", "scrape_node", "scrape_target"];

/// Time that it takes to store a record.
const GRACE_NS: i64 = 3 * SECOND_NS;

/// Maximum number of records. Further targets have none.
const RECORDS_MAX: usize = 200_000;

/// The `job` of each [`target_id`] in one scrape. There are several if series have their own labels, as with `honor_labels`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Targets(BTreeMap<u64, Arc<str>>);

impl Targets {
    pub fn of(batch: &Batch) -> Self {
        let mut targets = BTreeMap::new();
        let mut previous = None;
        for stream in batch.streams() {
            let pair = (stream.labels.get("job"), stream.labels.get("instance"));
            if previous.replace(pair) != Some(pair) {
                targets.insert(target_id(stream.labels), pair.0.unwrap_or_default().into());
            }
        }
        Self(targets)
    }
}

/// The newest stored scrape of a target.
#[derive(Debug)]
struct Record {
    job: Arc<str>,
    node: Arc<str>,
    stored_ns: i64,
    due_ns: i64,
    has_ended: bool,
}

/// The records that one node knows.
#[derive(Debug, Default)]
pub struct Scrapes {
    records: BTreeMap<u64, Record>,
    /// The targets whose scrapes this process has tried to store. Each weak reference stays alive while the process still scrapes the
    /// target.
    own: BTreeMap<u64, Weak<Targets>>,
    /// The samples that have yet to be stored, to tell the other nodes about changed records. It is `None` on
    /// a single server.
    pub unsaved: Option<BTreeMap<Labels, f64>>,
}

impl Record {
    fn save(&self, id: u64, unsaved: &mut Option<BTreeMap<Labels, f64>>) {
        let Some(unsaved) = unsaved else { return };
        let id = format!("{id:016x}");
        let pairs = LABELS.into_iter().zip([SCRAPE_DUE, &self.job, &self.node, &id]);
        let value = if self.has_ended { f64::from_bits(STALE_BITS) } else { self.due_ns as f64 / 1e9 };
        unsaved.insert(Labels::from_pairs(pairs.filter(|(_, value)| !value.is_empty())), value);
    }

    /// Parses a stored sample into a target id and its record. Returns `None` for a series with additional
    /// labels, which federation has brought from another installation.
    fn parse(labels: &Labels, stored_ns: i64, value: f64) -> Option<(u64, Self)> {
        let [_, job, node, id] = LABELS.map(|name| labels.get(name).unwrap_or_default());
        let id = u64::from_str_radix(id, 16).ok()?;
        let due_ns = ((value * 1e9) as i64).clamp(stored_ns, stored_ns.saturating_add(ORPHAN_EXPIRY_NS));
        let record =
            Self { job: job.into(), node: node.into(), stored_ns, due_ns, has_ended: is_stale(value) };
        labels.iter().all(|(name, _)| LABELS.contains(&name)).then_some((id, record))
    }
}

impl Scrapes {
    /// Records a scrape of `targets` by the local `node`. `time_ns` runs from this scrape to the time when
    /// the next one is due. `is_stored` is false if the samples have yet to be stored.
    pub fn note(
        &mut self,
        node: &Arc<str>,
        targets: &Arc<Targets>,
        time_ns: std::ops::Range<i64>,
        is_stored: bool,
    ) {
        for (id, job) in &targets.0 {
            self.own.insert(*id, Arc::downgrade(targets));
            let known = self.records.get(id);
            let has_room = known.is_some() || self.records.len() < RECORDS_MAX;
            // A target whose first scrape cannot be stored is missing, too.
            if has_room && (is_stored || known.is_none_or(|known| known.has_ended)) {
                let job = job.clone();
                let node = node.clone();
                let record =
                    Record { job, node, stored_ns: time_ns.start, due_ns: time_ns.end, has_ended: false };
                if is_stored {
                    record.save(*id, &mut self.unsaved);
                }
                self.records.insert(*id, record);
            }
        }
    }

    /// Merges a [`SCRAPE_DUE`] sample from a query that ends at `end_ns`. Staleness markers must be merged after all other samples.
    pub fn merge(&mut self, labels: &Labels, (ts_ns, value): (i64, f64), end_ns: i64) {
        let Some((id, record)) = Record::parse(labels, ts_ns, value) else { return };
        let has_room = self.records.len() < RECORDS_MAX;
        match self.records.get_mut(&id) {
            // A stale marker ends only a record from the same node that is not newer than the marker, because
            // another node may have taken the target over.
            Some(known) if record.has_ended => {
                known.has_ended |= known.node == record.node && known.stored_ns <= ts_ns
            }
            // The sample replaces an older record. It also replaces one that lies in the future, as happens
            // after a clock jump.
            Some(known) if !(ts_ns..end_ns).contains(&known.stored_ns) => *known = record,
            None if has_room && !record.has_ended => drop(self.records.insert(id, record)),
            _ => {}
        }
    }

    /// Ends the records of `node`, because it is gone for good.
    pub fn dismiss(&mut self, node: &str) {
        self.end(|_, record| *record.node == *node);
    }

    /// Ends the records of the local `node` for targets that it no longer scrapes. The node has been running since `awake_ns`.
    pub fn end_removed(&mut self, node: &str, awake_ns: i64, now_ns: i64) {
        let own = std::mem::take(&mut self.own);
        self.end(|id, record| {
            // A target that this process has not scraped yet counts as removed only after its whole interval
            // plus a minute, because discovery needs a moment before the first scrape.
            let has_missed_turn = now_ns - awake_ns > record.due_ns - record.stored_ns + MINUTE_NS;
            *record.node == *node && own.get(&id).map_or(has_missed_turn, |own| own.strong_count() == 0)
        });
        self.own = own;
        self.own.retain(|_, own| own.strong_count() > 0);
        self.records.retain(|_, record| {
            now_ns - record.due_ns < if record.has_ended { RECOVERY_NS_MAX } else { ORPHAN_EXPIRY_NS }
        });
    }

    fn end(&mut self, is_over: impl Fn(u64, &Record) -> bool) {
        for (id, record) in
            self.records.iter_mut().filter(|(id, record)| !record.has_ended && is_over(**id, record))
        {
            record.has_ended = true;
            record.save(*id, &mut self.unsaved);
        }
    }

    /// The first time at which a target is overdue; `None` without targets.
    pub fn first_overdue_ns(&self) -> Option<i64> {
        self.records.values().filter(|record| !record.has_ended).map(|record| record.due_ns + GRACE_NS).min()
    }

    /// One stop for each node and job that has targets overdue at `time_ns`. `members` maps each cluster member to its clock lag.
    pub fn stops(&self, time_ns: i64, members: &BTreeMap<Arc<str>, i64>) -> Vec<Stop> {
        let late_ns = |record: &Record| time_ns - members.get(&record.node).unwrap_or(&0) - record.due_ns;
        let live = self.records.iter().filter(|(_, record)| !record.has_ended);
        let (overdue, current): (Vec<_>, Vec<_>) = live.partition(|(_, record)| late_ns(record) > GRACE_NS);
        let jobs = BTreeSet::from_iter(current.iter().map(|(_, record)| &record.job));
        let mut stops = BTreeMap::new();
        for (id, record @ Record { job, node, stored_ns, due_ns, .. }) in overdue {
            // If a target disappeared together with its node, no node is left to end its record.
            if !members.contains_key(node) && jobs.contains(job) && late_ns(record) > REPLACED_EXPIRY_NS {
                continue;
            }
            let stop = stops.entry((node, job)).or_insert_with(|| {
                let mut labels = LabelValues::of_names(["job"]);
                labels.add(&Labels::from_pairs((!job.is_empty()).then_some(("job", &**job))));
                let feed = Feed::series(Some([Tenant::single()].into()), labels);
                let source = Source { kind: SourceKind::Scraper, name: job.to_string(), feed };
                Stop::new(node, source, Some("no node stores the scrapes of its targets"), *due_ns)
            });
            stop.since_ns = stop.since_ns.max(*due_ns);
            // The samples of a scrape are dated before its record, so the stop reaches back by one more
            // interval.
            stop.earliest_ns = stop.earliest_ns.min(stored_ns - (due_ns - stored_ns));
            stop.source.feed.targets.get_or_insert_default().insert(*id);
        }
        stops.into_values().collect()
    }
}

#[cfg(test)]
mod tests;
