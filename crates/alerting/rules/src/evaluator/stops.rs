//! Rules whose input Trefoil itself has stopped. A rule is affected only if a stream that it read before the stop has fallen silent.

mod lower_bound;

use super::GroupEvaluator;
use crate::alert::AlertTracker;
use crate::expand::{ALERT_NAME, METRIC_NAME, ResultSample};
use crate::group::ParsedRule;
use crate::sources::{Source, sources};
use base::unit::{HOUR_NS, SECOND_NS};
use base::{Error, Result};
use lower_bound::holds_with_more_streams;
use model::{Labels, Stream, TimeRange};
use std::sync::Arc;
use stopped_sources::{CATCH_UP_NS, Feed, LabelValues, RECOVERY_NS_MAX, Stop};

/// Longest part of a selector's range before a stop whose streams are expected to go on.
const BEFORE_NS_MAX: i64 = HOUR_NS;

/// Time for which a source may still write after its stop, as a leaving node does.
const LAST_WRITES_NS: i64 = 15 * SECOND_NS;

/// Words of expressions whose results may depend on streams with other labels than their own.
const MIXING_WORDS: [&str; 10] = [
    "on",
    "ignoring",
    "scalar",
    "label_replace",
    "label_join",
    "label_format",
    "count_values",
    "logql",
    "promql",
    "traceql",
];

/// The streams of a rule that a stopped source may have silenced.
pub(super) struct Silence {
    /// The first of the stops, as text.
    cause: String,
    streams: LabelValues,
}

impl Silence {
    fn new(cause: String, streams: LabelValues, rule: &ParsedRule) -> Self {
        let mut words = rule.expression.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let mixes_labels =
            words.any(|word| MIXING_WORDS.iter().any(|mixing| word.eq_ignore_ascii_case(mixing)));
        let mut streams = if mixes_labels { LabelValues::default() } else { streams };
        // A result has the name of only one of the metrics on which it depends, and an alert has the labels of its rule.
        let names = rule.definition.labels.keys().map(String::as_str).chain([METRIC_NAME, ALERT_NAME]);
        names.for_each(|name| streams.remove(name));
        Self { cause, streams }
    }

    /// The error that freezes the rule.
    pub fn error(&self) -> Error {
        Error::unavailable(self.cause.clone())
    }

    /// Whether the `labels` of a result or an alert show that no silent stream has a part in it.
    pub fn spares(&self, labels: &Labels) -> bool {
        self.streams.excludes(labels)
    }

    /// The `results` of `rule` that may begin alerts, because the silent streams cannot have caused them.
    ///
    /// # Errors
    /// [`Silence::error`] if there are none, and none of `alerts` may end.
    pub fn unaffected(
        &self,
        rule: &ParsedRule,
        mut results: Vec<ResultSample>,
        alerts: Option<&AlertTracker>,
    ) -> Result<Vec<ResultSample>> {
        if !holds_with_more_streams(&rule.expression) {
            results.retain(|result| self.spares(&result.labels));
        }
        let may_end =
            alerts.into_iter().flat_map(AlertTracker::active).any(|alert| self.spares(&alert.texts.labels));
        if rule.definition.is_alert() && (may_end || !results.is_empty()) {
            Ok(results)
        } else {
            Err(self.error())
        }
    }
}

/// The text about `stop` for a rule that has lost a stream.
fn cause_of(stop: &Stop) -> String {
    if stop.lasts() {
        format!("data of this rule is missing, because {stop}")
    } else {
        format!("data of this rule is not complete yet, because {stop}")
    }
}

/// The labels of the `streams` that `feed` includes; `None` if there are none.
fn labels_within(feed: &Feed, streams: &[Arc<Stream>]) -> Option<LabelValues> {
    let mut included = streams.iter().filter(|stream| feed.labels.includes(&stream.labels)).peekable();
    let mut labels = LabelValues::of_names(included.peek()?.labels.iter().map(|(name, _)| name));
    included.for_each(|stream| labels.add(&stream.labels));
    Some(labels)
}

/// The times that show whether a stop affects a selector.
#[derive(Debug, PartialEq)]
struct Comparison {
    before: TimeRange,
    /// A stream from `before` is silent unless it has rows in each of these.
    expected: Vec<TimeRange>,
}

impl Comparison {
    /// The comparison for an evaluation that reads up to `now_ns`; `None` if `stop` does not matter then.
    fn new(stop: &Stop, source: &Source, lookback_ns: i64, interval_ns: i64, now_ns: i64) -> Option<Self> {
        let window_ns = source.range_ns.unwrap_or(lookback_ns);
        let until_now = |start_ns: i64| TimeRange::new(start_ns, now_ns.saturating_add(1));
        let mut expected = Vec::new();
        match stop.ended_ns.filter(|ended_ns| *ended_ns <= now_ns) {
            _ if now_ns < stop.since_ns => {}
            None => {
                let settled_ns =
                    stop.since_ns + (now_ns.saturating_sub(stop.since_ns) / 2).min(LAST_WRITES_NS);
                expected.push(until_now(settled_ns.max(now_ns - window_ns.min(CATCH_UP_NS) + 1)));
            }
            Some(ended_ns) => {
                let (length_ns, passed_ns) =
                    (ended_ns.saturating_sub(stop.since_ns).max(0), now_ns - ended_ns);
                // The pauses of senders grow with the outage, so they are about as long as it was.
                let catch_up_ns = length_ns.min(CATCH_UP_NS).saturating_add(interval_ns);
                if passed_ns <= catch_up_ns {
                    expected.push(until_now(ended_ns));
                }
                let recovery_ns =
                    |range_ns: i64| range_ns.saturating_add(catch_up_ns).min(length_ns).min(RECOVERY_NS_MAX);
                if source.range_ns.is_some_and(|range_ns| passed_ns < recovery_ns(range_ns)) {
                    // The start and end of a stop are accurate only to some seconds, so check its middle to see whether the gap
                    // has been filled.
                    let (middle_ns, half_ns) =
                        (ended_ns - length_ns / 2, (length_ns / 2).min(CATCH_UP_NS) / 2);
                    expected.push(TimeRange::new(middle_ns - half_ns, middle_ns + half_ns));
                }
            }
        }
        let before =
            TimeRange::new(stop.earliest_ns.saturating_sub(window_ns.min(BEFORE_NS_MAX)), stop.since_ns);
        (!expected.is_empty()).then_some(Self { before, expected })
    }
}

impl GroupEvaluator {
    /// Looks for streams of `rule` that stopped sources may have silenced at `data_ns`. It reads nothing unless the rule may read
    /// such a source.
    pub(super) async fn find_silence(&self, rule: &ParsedRule, data_ns: i64) -> Option<Silence> {
        let (stops, engines) = (self.environment.stops.get(), &self.environment.engines);
        if stops.is_empty() {
            return None;
        }
        let mut found: Option<(String, LabelValues)> = None;
        for mut source in sources(&rule.expression) {
            if source.signal == model::Signal::Span {
                source.range_ns = Some(self.scope.window_ns);
            }
            for tenant in &self.scope.tenants {
                // The sources of one node stop together, and share one search.
                let (mut searched, mut silent) = (None, Ok(Vec::new()));
                for stop in stops.iter() {
                    let feed = &stop.source.feed;
                    let comparison =
                        Comparison::new(stop, &source, engines.lookback_ns(), self.interval_ns, data_ns);
                    let Some(comparison) =
                        comparison.filter(|_| feed.may_match(tenant, source.signal, &source.matchers))
                    else {
                        continue;
                    };
                    if searched.as_ref() != Some(&comparison) {
                        let Comparison { before, expected } = &comparison;
                        silent =
                            engines.silent_streams(&self.scope, tenant, &source, *before, expected).await;
                        searched = Some(comparison);
                    }
                    let (cause, streams) = match &silent {
                        Ok(silent) => (cause_of(stop), labels_within(feed, silent)),
                        // The time before the stop may be in a bucket that is down. Then the whole feed counts as silent.
                        Err(error) => (
                            format!("data of this rule may be missing, because {stop}; {error}"),
                            Some(feed.labels.clone()),
                        ),
                    };
                    if let Some(streams) = streams {
                        found.get_or_insert_with(|| (cause, streams.clone())).1.merge(&streams);
                    }
                }
            }
        }
        found.map(|(cause, streams)| Silence::new(cause, streams, rule))
    }
}

#[cfg(test)]
mod tests;
