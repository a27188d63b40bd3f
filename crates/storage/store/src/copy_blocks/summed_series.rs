//! Handles data that is both in a backup and in the storage, when one of the two has aggregated the series.
//!
//! Label aggregation replaces series (the *members*) by their *sum*. Each day of a sum ends with a *record*
//! that lists its members. Restoring one form beside the other would count the samples twice, so the form in
//! the storage wins:
//!
//! - Rows of the backup are left out if their series is a member of a sum in the storage
//!   (`DayOverlap::conflict`).
//! - A sum of the backup is left out if the storage has one of its members (`NewSums::leave_out`).
//!
//! `SumOverlap::read` prepares both decisions for each day. A `Conflict` also says whether data is missing as
//! a result.

use super::content::BlockContent;
use super::overlap::{Conflict, Overlap, StoredForm};
use crate::block::BlockMeta;
use aggregation::{Coverage, Day, RECORD_NAME, Record, Stretch, may_be_member};
use base::Result;
use base::unit::{DAY_NS, MINUTE_NS};
use bucket::Bucket;
use model::day_border::{END_NS, MARKER_NS, START_NS, is_on_grid};
use model::{Deletion, Labels, LabelsRef, RowColumns, RunStats, TimeRange};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

/// Minimum margin by which a member's samples may lie outside the times in the record. It is the lookback of
/// a gauge.
const MARGIN_MIN_NS: i64 = 5 * MINUTE_NS;

/// A stretch that includes the whole day, and the marker just after its end.
const WHOLE_DAY: Stretch = (0, 2 * DAY_NS);

/// Some blocks of one tenant in a bucket.
pub type Side<'a> = (&'a Bucket, &'a [Arc<BlockMeta>]);

/// The sums that one side has of one day, by fingerprint.
#[derive(Default)]
struct DaySums {
    recorded: HashMap<u64, (Labels, Record)>,
    /// Series that look like sums. A delete request whose time includes midnight removes the record and leaves the rest.
    unrecorded: HashMap<u64, Labels>,
}

/// The conflicts of one day.
#[derive(Default)]
struct DayOverlap {
    /// The members of the sums in the storage. `deleted` has the members of those sums that a delete request
    /// affects.
    summed: Coverage,
    deleted: Coverage,
    /// Margin by which a member's samples may lie outside the times in a record.
    margin_ns: i64,
    unrecorded: Vec<Labels>,
    /// The sums of the backup that are left out, by fingerprint. The value says whether data is missing
    /// without the sum.
    left_out: HashMap<u64, bool>,
    /// The members of the sums that are left out. These series continue in the storage, so the backup's rows
    /// that cut them at midnight are left out too.
    uncut: HashSet<u64>,
}

/// The conflicts between some days of a backup and a storage.
pub struct SumOverlap(BTreeMap<Day, DayOverlap>);

fn day_of(ts_ns: i64) -> Option<Day> {
    Day::between(ts_ns, ts_ns).next()
}

fn days_of(run: &RunStats, range: TimeRange) -> impl Iterator<Item = Day> + use<> {
    Day::between(run.min_ns.max(range.start_ns), run.max_ns.min(range.end_ns.saturating_sub(1)))
}

fn is_deleted(deletions: &[Arc<dyn Deletion>], labels: &Labels, day: Day) -> bool {
    deletions.iter().any(|deletion| {
        deletion.range().overlaps(day.range().start_ns, day.end_ns()) && deletion.matches(labels.as_ref())
    })
}

/// Finds the sums of the days in `range`.
async fn read_sums((bucket, blocks): Side<'_>, range: TimeRange) -> Result<BTreeMap<Day, DaySums>> {
    let mut sums = BTreeMap::<Day, DaySums>::new();
    for meta in blocks {
        let has_midnight = day_of(meta.min_ns) != day_of(meta.max_ns.saturating_add(1));
        if (has_midnight || meta.downsampled.is_some())
            && let Some(content) = BlockContent::read(bucket, meta).await?
        {
            add_sums(&content, range, &mut sums)?;
        }
    }
    for DaySums { recorded, unrecorded } in sums.values_mut() {
        unrecorded.retain(|fingerprint, _| !recorded.contains_key(fingerprint));
    }
    Ok(sums)
}

/// Adds the sums in one block to `sums`. Every series that looks like a sum is added to `unrecorded`. Records
/// are searched for only in series that have a run across midnight or up to it.
fn add_sums(content: &BlockContent, range: TimeRange, sums: &mut BTreeMap<Day, DaySums>) -> Result<()> {
    let block = &content.block;
    let mut with_midnight = Vec::new();
    for ordinal in content.ordinals() {
        let runs = block.run_stats(ordinal, range);
        if runs.iter().any(|run| day_of(run.min_ns) != day_of(run.max_ns.saturating_add(1))) {
            with_midnight.push(ordinal);
        }
        let is_like_sum = |run: &&RunStats| {
            block.meta().downsampled.is_some() && is_on_grid(run.min_ns) && is_on_grid(run.max_ns)
        };
        for day in runs.iter().filter(is_like_sum).flat_map(|run| days_of(run, range)) {
            let stream = block.stream(ordinal)?;
            sums.entry(day).or_default().unrecorded.insert(stream.fingerprint, stream.labels.clone());
        }
    }
    content.visit(&with_midnight, |stream, rows| {
        let is_marker = |ts_ns: i64| ts_ns.rem_euclid(DAY_NS) == MARKER_NS && range.contains(ts_ns);
        for row in rows.rows().filter(|row| is_marker(row.ts_ns)) {
            let record = row.metadata.get(RECORD_NAME).and_then(Record::decode);
            if let Some((day, record)) = day_of(row.ts_ns).zip(record) {
                let recorded = &mut sums.entry(day).or_default().recorded;
                recorded.insert(stream.fingerprint, (stream.labels.clone(), record));
            }
        }
    })
}

/// Sums of one day that only the backup has, and the data that the storage has for their members.
#[derive(Default)]
struct NewSums {
    sums: DaySums,
    members: HashSet<u64>,
    /// The times for which the storage has the members, as series or in sums.
    stored: Coverage,
    /// Members that a delete request concerns.
    deleted: HashSet<u64>,
    /// The unrecorded sums that may have members in the storage.
    suspects: HashSet<u64>,
}

impl NewSums {
    /// Returns `None` if the storage has all `sums` already, or larger sums that contain them.
    fn new(mut sums: DaySums, stored: Option<&DaySums>, overlap: &DayOverlap) -> Option<Self> {
        let stored_record = |fingerprint: &u64| Some(&stored?.recorded.get(fingerprint)?.1);
        let is_summed = |fingerprint: &u64| overlap.summed.overlaps(*fingerprint, WHOLE_DAY);
        sums.recorded.retain(|sum, (_, record)| stored_record(sum) != Some(&*record) && !is_summed(sum));
        sums.unrecorded.retain(|sum, _| stored_record(sum).is_none() && !is_summed(sum));
        let coverages = sums.recorded.values().map(|(_, record)| &record.coverage);
        let members = coverages.flat_map(Coverage::members).map(|(member, _)| member).collect();
        let has_sums = !sums.recorded.is_empty() || !sums.unrecorded.is_empty();
        has_sums.then(|| Self { sums, members, stored: overlap.summed.clone(), ..Self::default() })
    }

    /// Notes the series in a block of the storage.
    fn compare(&mut self, day: Day, content: &BlockContent, deletions: &[Arc<dyn Deletion>]) -> Result<()> {
        let offset = |ts_ns: i64| ts_ns.clamp(day.start_ns(), day.end_ns()) - day.start_ns();
        for ordinal in content.block.matching_streams(&[], day.range())? {
            let stream = content.block.stream(ordinal)?;
            let sums =
                self.sums.unrecorded.iter().filter(|(_, sum)| may_be_member(stream.labels.as_ref(), sum));
            self.suspects.extend(sums.map(|(fingerprint, _)| *fingerprint));
            if self.members.contains(&stream.fingerprint) {
                let runs = content.block.run_stats(ordinal, day.range());
                let stretches = runs.iter().map(|run| (offset(run.min_ns), offset(run.max_ns) + 1));
                self.stored.add(stream.fingerprint, stretches);
                if is_deleted(deletions, &stream.labels, day) {
                    self.deleted.insert(stream.fingerprint);
                }
            }
        }
        Ok(())
    }

    /// Leaves out the sums that have a member in the storage.
    fn leave_out(self, overlap: &mut DayOverlap) {
        overlap.left_out.extend(self.suspects.iter().map(|sum| (*sum, true)));
        for (sum, (_, record)) in &self.sums.recorded {
            let members = || record.coverage.members();
            if !members().any(|(member, _)| self.stored.overlaps(member, WHOLE_DAY)) {
                continue;
            }
            let margin_ns = record.interval_ns + MARGIN_MIN_NS;
            // No data is missing if the storage has each member near both ends of each of its stretches in
            // the record.
            let is_stored = |(member, stretches): (u64, &[Stretch])| {
                let has = |at_ns: i64| self.stored.overlaps(member, (at_ns - margin_ns, at_ns + margin_ns));
                !self.deleted.contains(&member) && stretches.iter().all(|(from, to)| has(*from) && has(*to))
            };
            overlap.left_out.insert(*sum, !members().all(is_stored));
            overlap.uncut.extend(members().map(|(member, _)| member));
        }
    }
}

impl DayOverlap {
    fn new(day: Day, stored: &DaySums, deletions: &[Arc<dyn Deletion>]) -> Self {
        let mut overlap =
            Self { unrecorded: stored.unrecorded.values().cloned().collect(), ..Self::default() };
        for (labels, record) in stored.recorded.values() {
            overlap.margin_ns = overlap.margin_ns.max(record.interval_ns + MARGIN_MIN_NS);
            overlap.summed.extend(record.coverage.clone());
            if is_deleted(deletions, labels, day) {
                overlap.deleted.extend(record.coverage.clone());
            }
        }
        overlap
    }

    /// The conflict of the rows that a series has in `day` at `times_ns`. A member is left out for the whole day, because queries
    /// would join its samples across the time of the sum.
    fn conflict(&self, day: Day, labels: LabelsRef<'_>, series: u64, times_ns: &[i64]) -> Option<Conflict> {
        if let Some(is_missing) = self.left_out.get(&series) {
            return Some(Conflict { stored: StoredForm::Series, is_missing: *is_missing });
        }
        if self.summed.overlaps(series, WHOLE_DAY) {
            // A staleness marker at midnight ends even a sum whose members have ended hours before.
            let is_summed = |ts_ns: &i64| {
                let at_ns = ts_ns - day.start_ns();
                at_ns > DAY_NS
                    || self.summed.overlaps(series, (at_ns - self.margin_ns, at_ns + self.margin_ns))
            };
            let is_missing = self.deleted.overlaps(series, WHOLE_DAY) || !times_ns.iter().all(is_summed);
            return Some(Conflict { stored: StoredForm::Sums, is_missing });
        }
        let is_member = self.unrecorded.iter().any(|sum| may_be_member(labels, sum));
        is_member.then_some(Conflict { stored: StoredForm::Sums, is_missing: true })
    }
}

impl SumOverlap {
    /// Compares the blocks of both sides in `range`, which consists of whole days. `deletions` are the delete requests of the storage.
    /// `None` if no row has a conflict.
    pub async fn read(
        backup: Side<'_>,
        storage: Side<'_>,
        range: TimeRange,
        deletions: &[Arc<dyn Deletion>],
    ) -> Result<Option<Self>> {
        let stored = read_sums(storage, range).await?;
        let mut days: BTreeMap<Day, DayOverlap> =
            stored.iter().map(|(day, sums)| (*day, DayOverlap::new(*day, sums, deletions))).collect();
        let mut new = BTreeMap::new();
        let mut all_sums = HashSet::new();
        for (day, sums) in read_sums(backup, range).await? {
            all_sums.extend(sums.recorded.keys().copied());
            let sums = NewSums::new(sums, stored.get(&day), days.entry(day).or_default());
            new.extend(sums.map(|sums| (day, sums)));
        }
        for meta in storage.1 {
            if new.keys().any(|day| meta.overlaps(day.range()))
                && let Some(content) = BlockContent::read(storage.0, meta).await?
            {
                for (day, sums) in new.iter_mut().filter(|(day, _)| meta.overlaps(day.range())) {
                    sums.compare(*day, &content, deletions)?;
                }
            }
        }
        for (day, sums) in new {
            let overlap = days.entry(day).or_default();
            sums.leave_out(overlap);
            // The rows of a sum at midnight belong to its neighbouring days.
            overlap.uncut.retain(|member| !all_sums.contains(member));
        }
        days.retain(|_, day| day.summed.stretches() + day.unrecorded.len() + day.left_out.len() > 0);
        Ok((!days.is_empty()).then_some(Self(days)))
    }

    /// Whether the row of `series` at `ts_ns` is one of the rows that cut the series at midnight, next to a
    /// day whose sum is left out.
    fn is_needless_cut(&self, series: u64, ts_ns: i64) -> bool {
        let number = ts_ns.div_euclid(DAY_NS);
        let day = match ts_ns.rem_euclid(DAY_NS) {
            MARKER_NS => number,
            START_NS => number - 1,
            offset_ns if offset_ns == DAY_NS + END_NS => number + 1,
            _ => return false,
        };
        self.0.get(&Day(day)).is_some_and(|overlap| overlap.uncut.contains(&series))
    }
}

impl Overlap for SumOverlap {
    fn conflicts(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Vec<Option<Conflict>> {
        let series = model::stream::fingerprint(labels.bytes());
        let cut = Conflict { stored: StoredForm::Series, is_missing: false };
        let mut conflicts = Vec::with_capacity(rows.len());
        for times_ns in rows.ts_ns.chunk_by(|one, next| day_of(*one) == day_of(*next)) {
            let of_day =
                day_of(times_ns[0]).and_then(|day| self.0.get(&day)?.conflict(day, labels, series, times_ns));
            let of_row = |ts_ns: &i64| of_day.or_else(|| self.is_needless_cut(series, *ts_ns).then_some(cut));
            conflicts.extend(times_ns.iter().map(of_row));
        }
        conflicts
    }
}
