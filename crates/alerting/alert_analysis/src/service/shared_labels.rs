//! Restricts the evidence for an alert to the data that agrees with the alert's labels. Any label may be the
//! one that separates teams, so data with a different value is left out, and data without the label is kept.
//! For an alert with `team="a"`, logs with `team="b"` are left out, and logs without `team` stay.
//!
//! `SharedLabels::new` collects the labels, and `SharedLabels::narrowing` turns them into matchers for each
//! signal.

use super::Service;
use crate::narrowed::narrowed;
use base::Result;
use diagnosis_reader::namesakes::any_of;
use label_access::{label_name, stored_names};
use model::attribute::Value;
use model::{Labels, MatchOp, Matcher, PerSignal, Signal, TimeRange};
use rules::engines::{Engines, Scope};
use rules::expression::{Ambiguous, Expression};
use rules::failure::name_labels;
use rules::sources::sources;
use std::collections::{BTreeMap, BTreeSet};

/// Labels that describe the event rather than its source. They never narrow the evidence.
const EVENT_LABELS: [&str; 7] =
    ["alertname", "severity", "level", "detected_level", "stream", "reason", "error_id"];

/// The last words of label names that split one service's request metrics, such as `code` in `status_code`. A
/// finding sums over all values of these labels.
const REQUEST_WORDS: [&str; 11] =
    ["code", "status", "outcome", "method", "route", "path", "handler", "uri", "kind", "le", "quantile"];

fn divides_requests(label: &str) -> bool {
    label == "span_name" || label.rsplit('_').next().is_some_and(|word| REQUEST_WORDS.contains(&word))
}

/// Whether the collectors of metrics and of logs often give `label` different values for the same process.
fn depends_on_collector(label: &str) -> bool {
    label == "instance" || name_labels().any(|name| name == label)
}

/// The labels of an alert, with their names spelt as in logs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SharedLabels(BTreeMap<String, String>);

/// The matchers that data must satisfy to agree with an alert. Each accepts the alert's value or a missing
/// label.
#[derive(Clone, Debug)]
pub(crate) struct Narrowing(PerSignal<Vec<Matcher>>);

impl SharedLabels {
    /// Collects the `labels` of an alert, plus the equality matchers that all selectors of its `expression`
    /// have in common. The alert's own labels take precedence.
    pub(crate) fn new(labels: &Labels, expression: Option<&Expression>) -> Self {
        let sources = expression.map(sources).unwrap_or_default();
        let is_demanded = |one: &&Matcher| {
            one.op == MatchOp::Equal && sources.iter().all(|source| source.matchers.contains(one))
        };
        let demanded = sources.iter().take(1).flat_map(|source| &source.matchers).filter(is_demanded);
        let pairs = demanded.map(|one| (one.name.as_str(), one.value.as_str())).chain(labels.iter());
        let mut values = BTreeMap::new();
        for (name, value) in pairs.filter(|(name, _)| !name.starts_with("__") && !EVENT_LABELS.contains(name))
        {
            // Alerts on spans have `resource.team` as `resource_team`.
            for name in name.strip_prefix("resource_").into_iter().chain([name]) {
                values.insert(label_name(name), value.to_owned());
            }
        }
        Self(values)
    }

    /// Builds the matchers for each signal. The streams that `streams` selects in `range` show how each label
    /// is spelt in storage, and which values it has. For a signal without such a selector, only the usual
    /// spellings are used.
    pub(crate) async fn narrowing(
        &self,
        engines: &Engines,
        scope: &Scope,
        streams: &PerSignal<Vec<Matcher>>,
        range: TimeRange,
    ) -> Result<Narrowing> {
        let mut conditions = PerSignal::new(|_| Vec::new());
        for signal in [Signal::Line, Signal::Sample, Signal::Span] {
            let known = match streams[signal].is_empty() || self.0.is_empty() {
                true => Vec::new(),
                false => engines.streams(scope, signal, range, &streams[signal]).await?,
            };
            let pairs = BTreeSet::from_iter(known.iter().flat_map(|stats| stats.stream.labels.iter()));
            for (name, value) in &self.0 {
                // Stored names of span attributes contain dots and a type, so they must be looked up in the
                // streams.
                let is_same =
                    |(stored, text): &&(&str, &str)| label_name(&Value::from_label(stored, text).0) == *name;
                let (spellings, values): (BTreeSet<&str>, BTreeSet<&str>) =
                    pairs.iter().filter(is_same).copied().unzip();
                // A label such as `instance` narrows the data only if the streams have several values for it,
                // including the alert's. Otherwise their collector may simply name the same process
                // differently.
                if depends_on_collector(name) && (values.len() < 2 || !values.contains(value.as_str())) {
                    continue;
                }
                let usual = stored_names(signal, name);
                for stored in BTreeSet::from_iter(usual.iter().map(String::as_str).chain(spellings)) {
                    conditions[signal].push(any_of(stored, [value, &String::new()])?);
                }
            }
        }
        Ok(Narrowing(conditions))
    }

    /// Returns the name of a label whose value in the alert differs from that in a series which the PromQL
    /// `queries` read in `range`. Labels that depend on the collector or that split requests are ignored.
    pub(crate) async fn contradicted_by_series(
        &self,
        engines: &Engines,
        scope: &Scope,
        queries: &[&str],
        range: TimeRange,
    ) -> Result<Option<String>> {
        let narrows = |name: &str| !depends_on_collector(name) && !divides_requests(name);
        if !self.0.keys().any(|name| narrows(name)) {
            return Ok(None);
        }
        let differs =
            |&(name, value): &(&str, &str)| self.0.get(name).is_some_and(|own| own != value && narrows(name));
        for query in queries {
            for source in sources(&Expression::parse(query, Ambiguous::PromQl)?) {
                let series = engines.streams(scope, source.signal, range, &source.matchers).await?;
                if let Some((name, _)) =
                    series.iter().flat_map(|stats| stats.stream.labels.iter()).find(differs)
                {
                    return Ok(Some(name.to_owned()));
                }
            }
        }
        Ok(None)
    }
}

impl Narrowing {
    /// Returns engines that read only the data that agrees with the alert. The matchers also apply to the
    /// structured metadata of logs.
    pub fn engines(&self, engines: &Engines) -> Engines {
        narrowed(engines, &self.0, &self.0.logs)
    }

    /// The matchers for logs as LogQL label filter stages, for use in links.
    pub fn stages(&self) -> String {
        self.0.logs.iter().map(|one| format!(" | {one}")).collect()
    }

    /// Returns the name of a label whose value in the alert differs from that in a log line or span of
    /// `service` in `range`.
    pub async fn contradicted_label(
        &self,
        engines: &Engines,
        scope: &Scope,
        service: &Service,
        range: TimeRange,
    ) -> Result<Option<String>> {
        let contradicted = |signal: Signal, labels: &Labels| {
            let condition = self.0[signal].iter().find(|one| !one.matches_labels(labels.as_ref()))?;
            Some(condition.name.clone())
        };
        // Search for a single log line that fails any of the matchers.
        if !self.0.logs.is_empty() {
            let opposites = Vec::from_iter(
                self.0
                    .logs
                    .iter()
                    .map(|one| format!("{}!~{}", one.name, model::labels::GoQuoted(&one.value))),
            );
            let query = format!("{} | {}", service.lines, opposites.join(" or "));
            let lines = engines.newest_lines(scope, &query, range, 1).await?;
            if let Some(label) = lines.first().and_then(|stream| contradicted(Signal::Line, &stream.labels)) {
                return Ok(Some(label));
            }
        }
        let spans = engines.streams(scope, Signal::Span, range, &service.streams()?.traces).await?;
        Ok(spans.iter().find_map(|stats| contradicted(Signal::Span, &stats.stream.labels)))
    }
}
