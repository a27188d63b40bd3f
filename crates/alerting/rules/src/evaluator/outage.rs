//! Finds the data that a query lacks because this server or one of its sources was down.
//!
//! `find_losses` checks each known outage against each selector that it may affect. `find_silence` looks for
//! streams that had rows before the outage and have none now. Separately, an outage that has ended leaves a
//! gap while it is still inside the selector's range. Each finding becomes a `Loss`.

use super::GroupEvaluator;
use super::missing_data::Query;
use crate::sources::Source;
use base::Result;
use base::unit::{HOUR_NS, SECOND_NS};
use model::{Matcher, Signal, Tenant, TimeRange};
use stopped_sources::{CATCH_UP_NS, Feed, RECOVERY_NS_MAX};

/// Streams are expected to continue after an outage if they had rows in the selector's range before it. At
/// most this much of the range counts.
const BEFORE_NS_MAX: i64 = HOUR_NS;

/// Time for which a source may still write after its stop, as a leaving node does.
const LAST_WRITES_NS: i64 = 15 * SECOND_NS;

/// Time in which a source or this server delivered no data.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    /// The outage began between `earliest_ns` and `since_ns`.
    earliest_ns: i64,
    since_ns: i64,
    /// The start of its newest part, if the outage had ended and was continued. Otherwise `since_ns`.
    last_part_since_ns: i64,
    ended_ns: Option<i64>,
}

/// Data that one selector is missing because of an outage.
pub(super) struct Loss {
    pub kind: LossKind,
    pub cause: String,
    pub matchers: Vec<Matcher>,
    /// Length of the selector's range; 0 if it has none.
    pub range_ns: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LossKind {
    /// Some streams have been silent since the outage. `last_row_ns` is the time of their newest row.
    SilentStreams { last_row_ns: i64 },
    /// The rows that would tell which streams are silent cannot be read.
    Unknown,
    /// No stream is known to be silent, but senders are still catching up, or the selector's range has a gap.
    Gap,
}

impl Outage {
    fn new(earliest_ns: i64, since_ns: i64, ended_ns: Option<i64>) -> Self {
        Self { earliest_ns, since_ns, last_part_since_ns: since_ns, ended_ns }
    }

    /// Returns the time since which a stream must have rows, or else count as silent at `now_ns`. Returns
    /// `None` once senders have had enough time to catch up.
    fn expected_since_ns(self, window_ns: i64, interval_ns: i64, now_ns: i64) -> Option<i64> {
        let Some(ended_ns) = self.ended_ns else {
            return Some(self.settled_ns(now_ns).max(now_ns - window_ns.min(CATCH_UP_NS) + 1));
        };
        // Senders back off for longer as an outage goes on, so their next retry may take about as long as the
        // outage.
        let catch_up_ns = (ended_ns - self.since_ns).min(CATCH_UP_NS).saturating_add(interval_ns);
        (now_ns - ended_ns <= catch_up_ns).then_some(ended_ns.min(now_ns))
    }

    /// Returns the time after which no more writes from before the outage are expected.
    fn settled_ns(self, now_ns: i64) -> i64 {
        self.since_ns + ((self.ended_ns.unwrap_or(now_ns) - self.since_ns) / 2).min(LAST_WRITES_NS)
    }

    /// Whether the outage has ended but still affects a range of `range_ns`. The time is capped, or else a
    /// 30-day SLO would wait for a month.
    fn is_in_range(self, range_ns: i64, now_ns: i64) -> bool {
        self.ended_ns.is_some_and(|ended_ns| {
            now_ns - ended_ns < range_ns.min(ended_ns - self.since_ns).min(RECOVERY_NS_MAX)
        })
    }
}

impl GroupEvaluator {
    /// Records that this server has ingested no data since `since_ns`, and perhaps since `earliest_ns`. A
    /// recent outage is continued instead, because senders may not have caught up with it.
    pub(super) fn begin_outage(&mut self, earliest_ns: i64, since_ns: i64) {
        self.outage = Some(match self.outage {
            Some(lasting @ Outage { ended_ns: None, .. }) => lasting,
            Some(recent @ Outage { ended_ns: Some(ended_ns), .. }) if since_ns - ended_ns < CATCH_UP_NS => {
                let last_part_since_ns = since_ns.max(recent.last_part_since_ns);
                Outage { last_part_since_ns, ended_ns: None, ..recent }
            }
            _ => Outage::new(earliest_ns, since_ns, None),
        });
    }

    /// Records as an outage the time since the previous evaluation in which this process may not have run.
    /// The range is usually empty.
    pub(super) fn note_gap(&mut self, gap_ns: std::ops::Range<i64>) {
        // A host that stalls in every interval must not keep its rules frozen for ever.
        let is_stall = self.follows_gap && gap_ns.end - gap_ns.start <= CATCH_UP_NS + self.interval_ns;
        // Senders turn to other nodes while one restarts. After a longer gap, those may have been suspended too.
        let is_bridged = gap_ns.end - gap_ns.start <= self.interval_ns
            && self.environment.stops.have_others_run_since(gap_ns.start);
        self.follows_gap = !gap_ns.is_empty() && !is_bridged;
        if self.follows_gap && !is_stall {
            self.begin_outage(gap_ns.start, gap_ns.start);
            self.end_outage(gap_ns.end);
        }
    }

    pub(super) fn end_outage(&mut self, time_ns: i64) {
        self.outage.iter_mut().for_each(|outage| _ = outage.ended_ns.get_or_insert(time_ns));
    }

    /// Returns the data that `query` is missing because of known outages, the newest outage first. It reads
    /// nothing unless the query may be affected.
    pub(super) async fn find_losses(&self, query: &Query) -> Vec<Loss> {
        let stops = self.environment.stops.get();
        let everything = Feed::everything();
        let of_sources = stops.iter().map(|stop| {
            let outage = Outage::new(stop.earliest_ns, stop.since_ns, stop.ended_ns);
            (outage, &stop.source.feed, stop.to_string())
        });
        let own = self
            .outage
            .map(|outage| (outage, &everything, "the server was down or could not store pushes".to_owned()));
        let mut outages: Vec<_> =
            of_sources.chain(own).filter(|(outage, ..)| outage.since_ns <= query.data_ns).collect();
        outages.sort_by_key(|(outage, ..)| std::cmp::Reverse(outage.since_ns));
        if outages.is_empty() {
            return Vec::new();
        }
        let mut sources = query.rule.sources();
        let mut losses = Vec::new();
        for source in &mut sources {
            match source.signal {
                Signal::Span => _ = source.range_ns.get_or_insert(query.scope.window_ns),
                Signal::Line | Signal::Sample => {}
            }
        }
        for (outage, feed, reason) in outages {
            let state = if outage.ended_ns.is_some() { "not complete yet" } else { "missing" };
            for source in &sources {
                for tenant in &query.scope.tenants {
                    if !feed.may_match(tenant, source.signal, &source.matchers) {
                        continue;
                    }
                    // The time before the outage may be in a bucket that is down.
                    let silence = find_silence(query, tenant, source, (outage, feed)).await;
                    let silence = silence.unwrap_or(Some(LossKind::Unknown));
                    let has_gap = (silence.is_some() && outage.ended_ns.is_some())
                        || source.range_ns.is_some_and(|ns| outage.is_in_range(ns, query.data_ns));
                    let kinds = silence.into_iter().chain(has_gap.then_some(LossKind::Gap));
                    losses.extend(kinds.map(|kind| Loss {
                        kind,
                        cause: format!("data of this rule is {state}, because {reason}"),
                        matchers: source.matchers.clone(),
                        range_ns: source.range_ns.unwrap_or(0),
                    }));
                    // Further reads would probably fail as well, and each may take until its timeout.
                    if silence == Some(LossKind::Unknown) {
                        return losses;
                    }
                }
            }
        }
        losses
    }
}

/// Looks for streams that belong to both `source` and `feed`, had rows before `outage`, and have none now.
/// Returns the kind of loss.
async fn find_silence(
    query: &Query,
    tenant: &Tenant,
    source: &Source,
    (outage, feed): (Outage, &Feed),
) -> Result<Option<LossKind>> {
    let Query { engines, scope, data_ns, .. } = query;
    let window_ns = source.range_ns.unwrap_or(engines.lookback_ns());
    // A stop of scrapes ends when they are stored again, so nothing catches up afterwards.
    let is_over = feed.targets.is_some() && outage.ended_ns.is_some();
    let expected_ns = outage.expected_since_ns(window_ns, scope.window_ns, *data_ns).filter(|_| !is_over);
    let Some(expected_ns) = expected_ns else { return Ok(None) };
    let start_ns = outage.earliest_ns.saturating_sub(window_ns.min(BEFORE_NS_MAX));
    // A stream may have begun between two parts of the outage.
    let before = TimeRange::new(start_ns, outage.last_part_since_ns + 1);
    let expected = TimeRange::new(expected_ns, data_ns + 1);
    let (silent, has_rows) = engines.silent_streams(scope, tenant, source, before, expected).await?;
    let of_feed = silent.iter().filter(|stats| feed.includes(&stats.stream.labels));
    // Cap the time of the last row, so that the rows with which senders catch up stay visible. A run may also
    // have rows that are dated after the evaluation.
    let limit_ns = if outage.ended_ns.is_some() { outage.settled_ns(*data_ns) } else { expected_ns - 1 };
    let last_row_ns = of_feed.flat_map(|stats| &stats.runs).map(|run| run.max_ns.min(limit_ns)).max();
    // While no data at all can arrive, an empty selector does not prove that the data is absent.
    let gap = (!has_rows && *feed == Feed::everything()).then_some(LossKind::Gap);
    Ok(last_row_ns.map(|last_row_ns| LossKind::SilentStreams { last_row_ns }).or(gap))
}
