//! Rules whose input Trefoil itself has stopped. A rule is affected only if a stream that it read before the stop has fallen silent.

use super::GroupEvaluator;
use crate::expand::{METRIC_NAME, ResultSample};
use crate::group::ParsedRule;
use crate::sources::{Source, sources};
use base::unit::{HOUR_NS, SECOND_NS};
use base::{Error, Result};
use model::{Labels, TimeRange};
use stopped_sources::{CATCH_UP_NS, LabelValues, RECOVERY_NS_MAX, Stop};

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
    fn new(stop: &Stop, first: &Labels) -> Self {
        let cause = match stop.lasts() {
            true => format!("data of this rule is missing, because {stop}"),
            false => format!("data of this rule is not complete yet, because {stop}"),
        };
        // A result has the name of only one of the metrics on which it depends.
        let names = first.iter().map(|(name, _)| name).filter(|name| *name != METRIC_NAME);
        Self { cause, streams: LabelValues::of_names(names) }
    }

    /// The error that freezes the rule.
    pub fn error(&self) -> Error {
        Error::unavailable(self.cause.clone())
    }

    /// The `results` of `rule` that may begin alerts, because their labels show that no silent stream has a part in them.
    ///
    /// # Errors
    /// [`Silence::error`] if there are none.
    pub fn unaffected(&self, rule: &ParsedRule, mut results: Vec<ResultSample>) -> Result<Vec<ResultSample>> {
        let mut words = rule.expression.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let mixes_labels =
            words.any(|word| MIXING_WORDS.iter().any(|mixing| word.eq_ignore_ascii_case(mixing)));
        results.retain(|result| self.streams.excludes(&result.labels));
        match rule.definition.is_alert() && !mixes_labels && !results.is_empty() {
            true => Ok(results),
            false => Err(self.error()),
        }
    }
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
                    // The ends of a stop are known only to some seconds, so its middle shows whether the gap has been filled.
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
    pub(super) async fn find_silence(&self, rule: &ParsedRule, data_ns: i64) -> Result<Option<Silence>> {
        let (stops, engines) = (self.environment.stops.get(), &self.environment.engines);
        if stops.is_empty() {
            return Ok(None);
        }
        let mut silence = None;
        for mut source in sources(&rule.expression) {
            if source.signal == model::Signal::Span {
                source.range_ns = Some(self.scope.window_ns);
            }
            for tenant in &self.scope.tenants {
                // The sources of one node stop together, and share one search.
                let (mut searched, mut silent) = (None, Vec::new());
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
                        let found =
                            engines.silent_streams(&self.scope, tenant, &source, *before, expected).await;
                        silent = found.map_err(|error| {
                            Error::unavailable(format!(
                                "data of this rule may be missing, because {stop}; {error}"
                            ))
                        })?;
                        searched = Some(comparison);
                    }
                    for stream in silent.iter().filter(|stream| feed.labels.includes(&stream.labels)) {
                        silence
                            .get_or_insert_with(|| Silence::new(stop, &stream.labels))
                            .streams
                            .add(&stream.labels);
                    }
                }
            }
        }
        Ok(silence)
    }
}

#[cfg(test)]
mod tests;
