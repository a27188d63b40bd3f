//! While Trefoil itself lacks data that a rule reads, only those alerts of the rule begin and end that rest on the remaining data.

mod effect;

use super::GroupEvaluator;
use crate::expand::ResultSample;
use crate::group::ParsedRule;
use crate::sources::{Source, sources};
use base::unit::{HOUR_NS, MS_NS, SECOND_NS};
use base::{Error, ErrorKind, Result};
use model::{Tenant, TimeRange};
use stopped_sources::{CATCH_UP_NS, Feed, RECOVERY_NS_MAX};

/// Longest part of a selector's range before an outage whose streams are expected to go on.
const BEFORE_NS_MAX: i64 = HOUR_NS;

/// Time for which a source may still write after its stop, as a leaving node does.
const LAST_WRITES_NS: i64 = 15 * SECOND_NS;

/// Age up to which a sample counts while rows are unavailable. An older one probably has a successor among them.
const FRESH_NS: i64 = 75 * SECOND_NS;

/// Time in which a source or this server delivered no data.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    /// It began between these two times.
    earliest_ns: i64,
    since_ns: i64,
    ended_ns: Option<i64>,
}

/// Consecutive evaluations that lack the data of the outage at `outage_ns`.
#[derive(Clone, Copy)]
pub(super) struct Run {
    outage_ns: i64,
    first_ns: i64,
}

/// Data that a rule lacks.
pub(super) struct Lack {
    pub cause: Error,
    /// Whether present data is missing. Otherwise, only the range of a selector still has a gap.
    pub freezes: bool,
    /// A sample from before this time may have had a successor that is missing.
    since_ns: i64,
    /// An alert that an evaluation from this time on has found does not depend on the missing data.
    pub independent_ns: i64,
}

impl Outage {
    /// The time from which a stream must have rows at `now_ns`, so as not to count as lost; `None` if the wait for streams is over.
    fn expected_since_ns(self, window_ns: i64, interval_ns: i64, now_ns: i64) -> Option<i64> {
        let Some(ended_ns) = self.ended_ns else {
            return Some(self.settled_ns(now_ns).max(now_ns - window_ns.min(CATCH_UP_NS) + 1));
        };
        // The pauses of senders grow with the outage, so they are about as long as it was.
        let catch_up_ns = (ended_ns - self.since_ns).min(CATCH_UP_NS).saturating_add(interval_ns);
        (now_ns - ended_ns <= catch_up_ns).then_some(ended_ns.min(now_ns))
    }

    fn settled_ns(self, now_ns: i64) -> i64 {
        self.since_ns + ((self.ended_ns.unwrap_or(now_ns) - self.since_ns) / 2).min(LAST_WRITES_NS)
    }

    /// Whether it has ended, but still weighs on a range of `range_ns`. Without a limit, a 30-day SLO would wait for a month.
    fn is_in_range(self, range_ns: i64, now_ns: i64) -> bool {
        self.ended_ns.is_some_and(|ended_ns| {
            now_ns - ended_ns < range_ns.min(ended_ns - self.since_ns).min(RECOVERY_NS_MAX)
        })
    }
}

impl GroupEvaluator {
    /// Notes that this server took no data from `since_ns` on, and perhaps from `earliest_ns` on. Senders may not have caught up with
    /// an outage shortly before.
    pub(super) fn begin_outage(&mut self, earliest_ns: i64, since_ns: i64) {
        let is_continued =
            |earlier: &Outage| earlier.ended_ns.is_none_or(|ended_ns| since_ns - ended_ns < CATCH_UP_NS);
        let new = Outage { earliest_ns, since_ns, ended_ns: None };
        self.outage = Some(Outage { ended_ns: None, ..self.outage.filter(is_continued).unwrap_or(new) });
    }

    /// Notes the time since the previous evaluation in which this process may not have run, which is usually empty.
    pub(super) fn note_gap(&mut self, gap_ns: std::ops::Range<i64>) {
        // A host that stalls in every interval must not keep its rules frozen for ever.
        let is_stall = self.follows_gap && gap_ns.end - gap_ns.start <= CATCH_UP_NS + self.interval_ns;
        self.follows_gap = !gap_ns.is_empty();
        if self.follows_gap && !is_stall {
            self.begin_outage(gap_ns.start, gap_ns.start);
            self.end_outage(gap_ns.end);
        }
    }

    pub(super) fn end_outage(&mut self, time_ns: i64) {
        self.outage.iter_mut().for_each(|outage| _ = outage.ended_ns.get_or_insert(time_ns));
    }

    /// Evaluates the expression of the rule at the position `at`. With a lack, the results are those that it cannot have caused.
    pub(super) async fn query_rule(
        &mut self,
        at: usize,
        rule: &ParsedRule,
        ts_ns: i64,
    ) -> Result<(Vec<ResultSample>, Option<Lack>)> {
        let (engines, data_ns) = (self.environment.engines.recording(), self.data_ns(ts_ns));
        // An evaluation with another outcome may see the missing series, so the run of evaluations without them begins anew.
        let run = self.rules.get_mut(at).and_then(|state| state.run.take());
        let mut lack = match engines.instant(&self.scope, &rule.expression, data_ns).await {
            Ok(results) => match self.find_lack(rule, data_ns).await {
                Some(lack) if lack.freezes => {
                    let new = Run { outage_ns: lack.since_ns, first_ns: ts_ns };
                    let run = run.filter(|run| run.outage_ns == lack.since_ns).unwrap_or(new);
                    Lack { independent_ns: self.independent_ns(at, rule, run, ts_ns), ..lack }
                }
                Some(lack) => lack,
                None => return Ok((results, None)),
            },
            Err(cause) if cause.kind() == ErrorKind::Unavailable => {
                let since_ns =
                    self.rules.get(at).and_then(|state| state.freeze).map_or(ts_ns, |freeze| freeze.since_ns);
                let since_ns = since_ns.max(ts_ns - FRESH_NS);
                // The next query may miss other nodes or blocks.
                Lack { cause, freezes: true, since_ns: self.data_ns(since_ns), independent_ns: i64::MAX }
            }
            Err(error) => return Err(error),
        };
        let mut proven = None;
        // A node that is cut off sees old samples in the bucket without their successors, and the majority evaluates the rule.
        if rule.definition.is_alert()
            && !self.is_cut_off
            && !effect::may_hold_for_lack_of_data(&rule.expression)
        {
            let lookback_ns = (data_ns - lack.since_ns).min(engines.lookback_ns()).max(MS_NS);
            let remaining = engines.tolerating_missing_data().with_lookback(lookback_ns);
            // The lack is the better explanation of a failure.
            proven = remaining.instant(&self.scope, &rule.expression, data_ns).await.ok();
        }
        if proven.is_none() {
            lack.independent_ns = i64::MAX;
        }
        let proven = proven.unwrap_or_default();
        let changes_nothing = proven.is_empty() && ts_ns <= lack.independent_ns;
        if changes_nothing && lack.freezes { Err(lack.cause) } else { Ok((proven, Some(lack))) }
    }

    /// Continues `run`, and returns its first evaluation whose ranges do not reach back before it.
    fn independent_ns(&mut self, at: usize, rule: &ParsedRule, run: Run, ts_ns: i64) -> i64 {
        let range_ns = self.sources_of(rule).filter_map(|source| source.range_ns).max().unwrap_or(0);
        // No source is independent of this server.
        let is_server_out =
            self.outage.is_some_and(|own| own.ended_ns.is_none() || own.settled_ns(ts_ns) == run.outage_ns);
        let Some(state) = self.rules.get_mut(at).filter(|_| !is_server_out) else { return i64::MAX };
        // The source may have written again after its stop, and those samples stay within the lookback.
        let is_late = run.first_ns - run.outage_ns > CATCH_UP_NS;
        let lookback_ns = if is_late { self.environment.engines.lookback_ns() } else { 0 };
        state.run.insert(run).first_ns.saturating_add(range_ns.max(lookback_ns))
    }

    fn sources_of(&self, rule: &ParsedRule) -> impl Iterator<Item = Source> {
        sources(&rule.expression).into_iter().map(|source| {
            let window_ns = (source.signal == model::Signal::Span).then_some(self.scope.window_ns);
            Source { range_ns: source.range_ns.or(window_ns), ..source }
        })
    }

    /// Looks for the newest outage that has cost `rule` some data at `data_ns`. It reads nothing unless the rule may be affected.
    async fn find_lack(&self, rule: &ParsedRule, data_ns: i64) -> Option<Lack> {
        let (stops, everything, mut in_range) = (self.environment.stops.get(), Feed::everything(), None);
        let of_sources = stops.iter().map(|stop| {
            let outage =
                Outage { earliest_ns: stop.earliest_ns, since_ns: stop.since_ns, ended_ns: stop.ended_ns };
            (outage, &stop.source.feed, stop.to_string())
        });
        let own = self
            .outage
            .map(|outage| (outage, &everything, "the server was down or could not store pushes".to_owned()));
        let mut outages: Vec<_> =
            of_sources.chain(own).filter(|(outage, ..)| outage.since_ns <= data_ns).collect();
        outages.sort_by_key(|(outage, ..)| std::cmp::Reverse(outage.since_ns));
        for (outage, feed, cause) in outages {
            let lack = |freezes| {
                let state = if outage.ended_ns.is_some() { "not complete yet" } else { "missing" };
                let cause = Error::unavailable(format!("data of this rule is {state}, because {cause}"));
                Some(Lack { cause, freezes, since_ns: outage.settled_ns(data_ns), independent_ns: i64::MAX })
            };
            for source in self.sources_of(rule) {
                for tenant in &self.scope.tenants {
                    if !feed.may_match(tenant, source.signal, &source.matchers) {
                        continue;
                    }
                    if self.has_lost_stream(tenant, &source, (outage, feed), data_ns).await {
                        return lack(true);
                    }
                    if rule.definition.is_alert()
                        && source.range_ns.is_some_and(|range_ns| outage.is_in_range(range_ns, data_ns))
                    {
                        in_range = lack(false);
                    }
                }
            }
        }
        in_range
    }

    /// Whether a stream of both `source` and `feed` had rows before `outage`, and has none now.
    async fn has_lost_stream(
        &self,
        tenant: &Tenant,
        source: &Source,
        (outage, feed): (Outage, &Feed),
        data_ns: i64,
    ) -> bool {
        let engines = &self.environment.engines;
        let window_ns = source.range_ns.unwrap_or(engines.lookback_ns());
        let Some(expected_ns) = outage.expected_since_ns(window_ns, self.interval_ns, data_ns) else {
            return false;
        };
        let before = TimeRange::new(
            outage.earliest_ns.saturating_sub(window_ns.min(BEFORE_NS_MAX)),
            outage.since_ns + 1,
        );
        let silent = engines
            .silent_streams(&self.scope, tenant, source, before, TimeRange::new(expected_ns, data_ns + 1))
            .await;
        // The time before the outage may be in a bucket that is down.
        silent.map_or(true, |streams| streams.iter().any(|stream| feed.labels.includes(&stream.labels)))
    }
}

#[cfg(test)]
mod tests;
