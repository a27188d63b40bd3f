//! Reads the time before a range, to find out when the errors in the range began.
//!
//! `Reader::look_back` scans backwards in growing steps, until it has covered a week or run out of time or
//! bytes. For the groups with no earlier occurrence, it then checks that the service had data before the
//! error began. Only those count as new.

use crate::Reader;
use crate::collector::{Collector, LookBack};
use crate::group::GroupStats;
use crate::scan::Scope;
use crate::services::{Services, Source};
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, Period};
use model::service::ServiceId;
use model::{Signal, StreamQuery, TimeRange};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The end of each look-back step, in hours before the range. The first step has no deadline.
const STEP_HOURS: [i64; 9] = [1, 3, 6, 12, 24, 48, 72, 120, 168];
/// No further look-back step begins once this many bytes have been scanned.
const SCANNED_BYTES_MAX: u64 = 2 << 30;
/// An error counts as new only if its service had data for this long before it. Otherwise all errors of a new service would be new.
const QUIET_NS: i64 = 10 * MINUTE_NS;

/// The data that a look-back has covered.
#[derive(Default)]
pub struct History {
    /// Length of the time before the range that was read.
    pub covered_ns: i64,
    pub look_back: LookBack,
    /// For each service, the time of the oldest data found, at most a day before the range.
    data_since_ns: HashMap<(Signal, ServiceId), i64>,
}

impl History {
    /// Whether `group` began in the range, as far as that is certain.
    pub fn is_new(&self, group: &GroupStats, collector: &Collector) -> bool {
        let is_complete = self.covered_ns > 0
            && !collector.gaps.incomplete.contains(&group.service)
            && !collector.incomplete_before.contains(&group.service);
        is_complete && self.has_begun(group, collector.range())
    }

    /// Whether no occurrence before `range` was found, although the service had data. Failed requests never count, because one
    /// outage fails all routes, and because earlier releases have stored their lines without a level.
    pub fn has_begun(&self, group: &GroupStats, range: TimeRange) -> bool {
        let since_ns = self.data_since_ns.get(&(group.signal, group.service.clone()));
        !group.is_request
            && group.first.ts_ns >= range.start_ns
            && since_ns.is_some_and(|since_ns| since_ns.saturating_add(QUIET_NS) <= group.first.ts_ns)
    }

    pub fn note(&self) -> Option<String> {
        Some(match self.covered_ns {
            0 => "The time before the range was not read, so errors may be older than shown.".to_owned(),
            covered_ns => format!(
                "An error is new if it did not occur in the {} before the range. First seen goes back as far.",
                Period(covered_ns).prometheus_text()
            ),
        })
    }
}

impl Reader {
    /// Searches up to a week before the range for earlier occurrences of the collector's groups. Stops after about `patience_ns`.
    pub(crate) async fn look_back(
        &self,
        mut collector: Collector,
        patience_ns: i64,
    ) -> Result<(Collector, History)> {
        let mut history = History::default();
        // An error may have begun in the part of the range that was not read.
        let is_possible = !collector.groups.is_empty() && collector.covered_since_ns.is_none();
        let Some(services) = collector.services.clone().filter(|_| is_possible) else {
            return Ok((collector, history));
        };
        let has_spans = collector.groups.values().any(|group| {
            group.signal.forms_traces() || group.needs_spans_for_version || !group.merged_ids.is_empty()
        });
        let mut scope = Scope {
            services: collector.service_names(),
            has_logs: collector.has_logs,
            spans_since_ns: if has_spans { i64::MIN } else { i64::MAX },
            deadline_ns: i64::MAX,
            stats: Arc::default(),
        };
        let range = collector.range();
        let began_ns = self.clock.now_ns();
        let bytes_max =
            Some(self.limits.max_querier_bytes_read.0).filter(|bytes| *bytes > 0).unwrap_or(u64::MAX);
        collector.begin_look_back();
        for hours in STEP_HOURS {
            let end_ns = range.start_ns.saturating_sub(history.covered_ns);
            let start_ns =
                range.start_ns.saturating_sub(hours * HOUR_NS).max(self.oldest_allowed_ns()).min(end_ns);
            collector = self.scan(collector, TimeRange::new(start_ns, end_ns), &scope).await?;
            if collector.is_cut_short {
                break;
            }
            history.covered_ns = range.start_ns - start_ns;
            history.look_back = match history.covered_ns {
                0 => LookBack::None,
                _ if Some(&hours) == STEP_HOURS.last() => LookBack::Whole,
                _ => LookBack::Partial,
            };
            let bytes = scope.stats.head_bytes.load(Ordering::Relaxed)
                + scope.stats.block_bytes.load(Ordering::Relaxed);
            // The deadline is set here, so that it applies from the second step on.
            scope.deadline_ns = began_ns.saturating_add(patience_ns);
            if bytes > SCANNED_BYTES_MAX.min(bytes_max / 2) {
                break;
            }
        }
        // Most services have data in the hour before the range. Listing all streams of a long range would cost much more.
        let hour = TimeRange::new(range.start_ns.saturating_sub(HOUR_NS), range.start_ns);
        let all = TimeRange::new(range.start_ns.saturating_sub(DAY_NS), range.end_ns);
        for (signal, time) in
            [hour, all].into_iter().flat_map(|time| [(Signal::Line, time), (Signal::Span, time)])
        {
            let undecided = collector.groups.values().filter(|group| {
                let may_be_new = !group.is_request && group.first.ts_ns >= range.start_ns;
                group.signal == signal && may_be_new && !history.has_begun(group, range)
            });
            let names: BTreeSet<String> = undecided.map(|group| group.service.name.clone()).collect();
            if !names.is_empty() {
                let scope = Scope { services: names.into_iter().collect(), stats: Arc::default(), ..scope };
                if let Err(error) = self.find_oldest_data(&mut history, &services, signal, time, &scope).await
                {
                    return Ok((collector.fail(error)?, History::default()));
                }
            }
        }
        Ok((collector, history))
    }

    /// Records in `history` the time of each service's oldest data in `range`, from the stream statistics
    /// alone.
    async fn find_oldest_data(
        &self,
        history: &mut History,
        services: &Services,
        signal: Signal,
        range: TimeRange,
        scope: &Scope,
    ) -> Result<()> {
        for tenant in &self.tenants {
            let all = StreamQuery::new(tenant.clone(), signal, range, self.memory.clone());
            for stats in
                self.stores[signal].streams(StreamQuery { matchers: scope.matchers(signal)?, ..all }).await?
            {
                let Some(service) = services.find(&Source::of(signal, &stats.stream.labels).service) else {
                    continue;
                };
                let since_ns = history.data_since_ns.entry((signal, service.id.clone())).or_insert(i64::MAX);
                *since_ns = stats.runs.iter().fold(*since_ns, |oldest_ns, run| oldest_ns.min(run.min_ns));
            }
        }
        Ok(())
    }
}
