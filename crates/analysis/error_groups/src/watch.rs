//! Finds errors that are new or have returned, for an alert.
//!
//! Each call of `Reader::news` reads the last minutes, and then the older ranges in which rows have arrived
//! late. For each range, `find_news` looks further back, but only for groups that are unknown or have
//! regressed. A [`Watch`] that is lost in a restart therefore finds the same errors again.

use crate::group::GroupStats;
use crate::marks::{self, MarkState, Marks};
use crate::merges::Merges;
use crate::{Aliases, Query, Reader, Request};
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, MS_NS, SECOND_NS};
use model::service::ServiceId;
use model::{BoxFuture, Signal, StreamQuery, TimeRange};
use std::collections::{BTreeMap, HashMap};

/// Time for which a new or regressed error is reported.
const NEWS_NS: i64 = 15 * MINUTE_NS;
/// Late rows older than this are treated as historical data, such as an import.
const LATE_NS_MAX: i64 = DAY_NS;
/// Late rows that lie closer together are read as one range, because each range costs a look-back.
const LATE_GAP_NS: i64 = HOUR_NS;
/// Each call reads this much of the previous range again, so that normal ingestion delays need no extra read.
const OVERLAP_NS: i64 = 2 * MINUTE_NS;
/// Data newer than this is not read yet, because an exception in a log line must be matched with its span, which arrives later.
const DELAY_NS: i64 = 15 * SECOND_NS;
const LOOK_BACK_PATIENCE_NS: i64 = 10 * SECOND_NS;
/// Time for which an error stays known after it was last seen.
const KNOWN_NS: i64 = 7 * DAY_NS;
const KNOWN_MAX: usize = 20_000;
/// At most this many errors are reported for one service at a time, so that messages which defeat the
/// grouping cause no alert storm.
const SERVICE_NEWS_MAX: usize = 10;
const NEWS_MAX: usize = 100;

/// Reason for which an error is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    New,
    /// The error has occurred after it was resolved.
    Regressed,
}

impl Reason {
    pub fn name(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Regressed => "regressed",
        }
    }
}

/// An error that has begun or returned within the last 15 minutes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct News {
    pub id: String,
    pub aliases: Aliases,
    pub service: ServiceId,
    /// See [`crate::Group::display_name`].
    pub display_name: String,
    pub title: String,
    pub reason: Reason,
    /// Time of the first occurrence, or of the first after the error was resolved.
    pub since_ms: i64,
    /// Length of the period before its first occurrence in which a new error was not seen; 0 for a regression.
    pub look_back_ms: i64,
    pub version: String,
    pub trace_id: String,
    pub query: Query,
}

#[derive(Clone, Copy, Debug)]
struct KnownError {
    seen_ns: i64,
    /// Time of the resolution whose regression was noticed.
    regressed_mark_ms: Option<i64>,
}

/// One of the reads that a call makes.
#[derive(Clone, Copy)]
struct Pass {
    range: TimeRange,
    /// Time before the range in which the watch has seen every error.
    watched_ns: i64,
    is_late: bool,
    now_ns: i64,
}

/// The errors of one tenant that earlier calls of [`Reader::news`] have seen.
#[derive(Debug, Default)]
pub struct Watch {
    /// The time that was read without a gap.
    read: Option<TimeRange>,
    /// The time of the latest check for late rows.
    asked_ns: Option<i64>,
    /// The time at which each error was found in late rows, by error id. The reporting period of such an error starts at that time.
    arrived_ms: HashMap<String, i64>,
    /// Errors that were seen, by the id that their group had at that time.
    known: HashMap<String, KnownError>,
    news: BTreeMap<String, News>,
    notes: Vec<String>,
    merges: Merges,
    settled: Marks,
}

impl Watch {
    /// Notes for the user about data and errors that the last call has left out.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// The marks for [`crate::MarkStore::settle`] that the last call has found.
    pub fn settled(&self) -> &Marks {
        &self.settled
    }

    /// The newest entry for any id of `group`.
    fn known(&self, group: &GroupStats) -> Option<&KnownError> {
        group.aliases.current().filter_map(|id| self.known.get(id)).max_by_key(|known| known.seen_ns)
    }

    fn add(&mut self, group: &GroupStats, reason: Reason, since_ns: i64, look_back_ns: i64) {
        let of_service = self.news.values().filter(|news| news.service == group.service).count();
        if !self.news.contains_key(&group.id)
            && (of_service >= SERVICE_NEWS_MAX || self.news.len() >= NEWS_MAX)
        {
            let note = format!(
                "Some errors cause no alert: the limits are {SERVICE_NEWS_MAX} for a service and {NEWS_MAX} in all."
            );
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
            return;
        }
        let since_ms = since_ns.div_euclid(MS_NS);
        let news = News {
            id: group.id.clone(),
            aliases: group.aliases.clone(),
            service: group.service.clone(),
            display_name: group.display_name.clone(),
            title: group.title.clone(),
            reason,
            since_ms,
            look_back_ms: look_back_ns / MS_NS,
            version: group.last.version.clone(),
            trace_id: group.trace_id(),
            query: group.query.clone(),
        };
        self.news.insert(group.id.clone(), news);
    }

    /// Drops the news that have expired or that a mark has closed, and the known errors that are too old or
    /// too many.
    fn forget(&mut self, marks: &Marks, now_ns: i64) {
        let oldest_ms = now_ns.saturating_sub(NEWS_NS) / MS_NS;
        self.arrived_ms.retain(|_, arrived_ms| *arrived_ms > oldest_ms);
        self.news.retain(|id, news| {
            let is_open = match marks::of_error(marks, &news.aliases) {
                Some(mark) => mark.state == MarkState::Resolved && mark.time_ms < news.since_ms,
                None => news.reason == Reason::New,
            };
            is_open && (news.since_ms > oldest_ms || self.arrived_ms.contains_key(id))
        });
        let mut oldest_ns = now_ns.saturating_sub(KNOWN_NS);
        if self.known.len() > KNOWN_MAX {
            let mut times_ns: Vec<i64> = self.known.values().map(|known| known.seen_ns).collect();
            times_ns.sort_unstable();
            oldest_ns = oldest_ns.max(times_ns[times_ns.len() - KNOWN_MAX]);
        }
        self.known.retain(|_, known| known.seen_ns > oldest_ns);
    }
}

/// Returns when a user resolved `group`, if the error has occurred again since then; otherwise `None`.
fn regressed_mark_ms(group: &GroupStats) -> Option<i64> {
    group.returned_ns.and(group.mark).map(|(_, time_ms)| time_ms)
}

impl Reader {
    /// The errors that have begun, returned or arrived within 15 minutes before `now_ns`, without ignored ones. Call it each minute.
    ///
    /// # Errors
    /// The errors of [`Reader::list`]. The next call then reads the same time again.
    pub fn news<'a>(
        &'a self,
        watch: &'a mut Watch,
        marks: &'a Marks,
        now_ns: i64,
    ) -> BoxFuture<'a, Result<Vec<News>>> {
        Box::pin(async move {
            let merges = Merges::of(marks);
            if merges != watch.merges {
                // The merges have changed which groups are new, so the watch starts again, as after a restart.
                *watch = Watch { merges, ..Watch::default() };
            }
            let oldest_ns = now_ns.saturating_sub(NEWS_NS);
            let end_ns = now_ns.saturating_sub(DELAY_NS);
            // Continues from the previous call if that ended within the last 15 minutes, and otherwise starts
            // afresh.
            let read = watch.read.filter(|read| (oldest_ns..=end_ns).contains(&read.end_ns));
            let start_ns = read.map_or(oldest_ns, |read| read.end_ns.saturating_sub(OVERLAP_NS));
            let read_since_ns = read.map_or(start_ns, |read| read.start_ns);
            let watched_ns = start_ns.saturating_sub(read_since_ns).min(KNOWN_NS);
            (watch.notes, watch.settled) = Default::default();
            let recent = Pass { range: TimeRange::new(start_ns, end_ns), watched_ns, is_late: false, now_ns };
            let mut seen = Box::pin(self.find_news(watch, marks, recent)).await?;
            // Late rows can make a recent error look old. They are therefore read after the recent range, but
            // before the errors of that range are recorded as known.
            let asked_ns = self.clock.now_ns();
            let within_ns =
                watch.asked_ns.map_or(NEWS_NS, |earlier_ns| (asked_ns - earlier_ns).max(0) + DELAY_NS);
            for range in self
                .late_ranges(TimeRange::new(now_ns.saturating_sub(LATE_NS_MAX), start_ns), within_ns)
                .await?
            {
                let late = Pass { range, watched_ns: 0, is_late: true, now_ns };
                let earlier = Box::pin(self.find_news(watch, marks, late)).await?;
                // An occurrence from before a resolution must not erase the record that the error regressed.
                seen.splice(
                    ..0,
                    earlier.into_iter().filter(|(id, ms)| ms.is_some() || !watch.known.contains_key(id)),
                );
            }
            for (id, regressed_mark_ms) in seen {
                watch.known.insert(id, KnownError { seen_ns: now_ns, regressed_mark_ms });
            }
            (watch.read, watch.asked_ns) = (Some(TimeRange::new(read_since_ns, end_ns)), Some(asked_ns));
            watch.forget(marks, now_ns);
            Ok(watch.news.values().cloned().collect())
        })
    }

    /// Adds the new and regressed errors of one range to `watch`. Returns the id of each error in the range, with the time of the
    /// resolution after which it regressed.
    async fn find_news(
        &self,
        watch: &mut Watch,
        marks: &Marks,
        pass: Pass,
    ) -> Result<Vec<(String, Option<i64>)>> {
        let Pass { range, watched_ns, is_late, now_ns } = pass;
        let mut collector = self.collect(&Request::new(range), marks, None).await?;
        let seen =
            collector.groups.values().map(|group| (group.id.clone(), regressed_mark_ms(group))).collect();
        // Keeps the groups that need a look-back: those with a regression that was not yet noticed, and
        // unknown ones that have no mark of their own.
        collector.groups.retain(|_, group| {
            let known = watch.known(group);
            let has_returned = regressed_mark_ms(group)
                .is_some_and(|ms| known.is_none_or(|known| known.regressed_mark_ms != Some(ms)));
            let may_be_open = group.mark.is_none() || marks::inherited(marks, &group.aliases).is_some();
            group.count > 0 && (has_returned || (known.is_none() && may_be_open && !group.is_request))
        });
        let (mut collector, history) = self.look_back(collector, LOOK_BACK_PATIENCE_NS).await?;
        // Continuing without a look-back would record the groups as known, and their alerts would be lost.
        if let Some(error) = collector.look_back_failure.take_if(|_| history.covered_ns == 0) {
            return Err(error);
        }
        watch.settled.extend(collector.settle_former_marks(history.look_back));
        let notes = Vec::from_iter(collector.notes().into_iter().filter(|note| !watch.notes.contains(note)));
        watch.notes.extend(notes);
        watch.forget(marks, now_ns);
        for group in
            collector.groups.values().filter(|group| group.mark.is_none() || group.returned_ns.is_some())
        {
            if let Some(returned_ns) = group.returned_ns {
                watch.add(group, Reason::Regressed, returned_ns, 0);
            } else if history.is_new(group, &collector) {
                watch.add(group, Reason::New, group.first.ts_ns, history.covered_ns.max(watched_ns));
            } else if watched_ns >= HOUR_NS && history.has_begun(group, range) {
                // The service has too many errors to look back, but this watch has seen each of them when it occurred.
                watch.add(group, Reason::New, group.first.ts_ns, watched_ns);
            }
            if is_late {
                watch.arrived_ms.insert(group.id.clone(), now_ns / MS_NS);
            }
        }
        Ok(seen)
    }

    /// The parts of `range` with log lines or spans that have arrived within the last `within_ns`.
    async fn late_ranges(&self, range: TimeRange, within_ns: i64) -> Result<Vec<TimeRange>> {
        let mut ranges = Vec::new();
        for tenant in &self.tenants {
            for signal in [Signal::Line, Signal::Span] {
                let all = StreamQuery::new(tenant.clone(), signal, range, self.memory.clone());
                let late = self.stores[signal]
                    .streams(StreamQuery { arrived_within_ns: Some(within_ns), ..all })
                    .await?;
                let runs = late.iter().flat_map(|stats| &stats.runs);
                ranges.extend(runs.map(|run| {
                    (run.min_ns.max(range.start_ns), run.max_ns.saturating_add(1).min(range.end_ns))
                }));
            }
        }
        ranges.retain(|(start_ns, end_ns)| start_ns < end_ns);
        ranges.sort_unstable();
        // Merges ranges that overlap or lie within `LATE_GAP_NS` of each other.
        ranges.dedup_by(|next, kept| {
            let is_near = next.0 <= kept.1 + LATE_GAP_NS;
            if is_near {
                kept.1 = kept.1.max(next.1);
            }
            is_near
        });
        Ok(ranges.into_iter().map(|(start_ns, end_ns)| TimeRange::new(start_ns, end_ns)).collect())
    }
}
