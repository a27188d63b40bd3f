//! Alerts that say that a service fails. The Alertmanager uses them to notify once about one cause.

use crate::expression::{Expression, Syntax};
use crate::sources::sources;
use model::Labels;
use model::service::ServiceId;
use query::promql::parse::ast::METRIC_NAME;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Annotation of an alerting rule whose alerts notify only if they outlive the alert of their cause.
/// Tools that know only Prometheus' keys
/// keep it; alerts do not have it.
pub const WAIT_FOR_CAUSE: &str = "trefoil_wait_for_cause";

/// Metrics that say whether something answers.
const ABSENCE_METRICS: [&str; 2] = ["up", "probe_success"];

/// Parts of expressions that select failures.
const FAILURE_WORDS: [&str; 9] =
    ["error", "fail", "fatal", "critical", "exception", "panic", "5xx", "\"5", "500"];

/// Parts of expressions that count requests.
const REQUEST_WORDS: [&str; 6] = ["request", "response", "call", "http", "rpc", "span"];

/// A service that fails, as an alert says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceFailure {
    /// Display name of the service. Nodes of earlier releases compare only such names, so they too keep namesakes apart.
    pub service: String,
    /// Services that it calls, directly or through others, and that make it fail. The nearest comes first.
    pub because_of: Vec<String>,
    /// Whether the alert notifies only if it outlives the alert of its cause.
    pub waits_for_cause: bool,
    /// Name and place of each of these services as labels, by its display name. Rulers of earlier releases send none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub identities: BTreeMap<String, Labels>,
}

impl ServiceFailure {
    /// Records the service behind `display_name`.
    pub(crate) fn identify(&mut self, display_name: &str, service: &ServiceId) {
        let place = service.place.parts().map(|(part, value)| (part.name(), value));
        let labels = Labels::from_pairs(place.chain([("service_name", service.name.as_str())]));
        self.identities.insert(display_name.to_owned(), labels);
    }

    /// The service that fails, and those that make it fail.
    pub fn services(&self) -> impl Iterator<Item = ServiceId> {
        self.because_of.iter().chain([&self.service]).map(|name| {
            let known = self.identities.get(name).and_then(|labels| ServiceId::of(labels.as_ref()));
            known.unwrap_or_else(|| ServiceId { name: name.clone(), ..ServiceId::default() })
        })
    }

    /// Approximate memory.
    pub(crate) fn bytes(&self) -> usize {
        let identities = self.identities.iter().map(|(name, labels)| name.len() + labels.bytes().len() + 64);
        self.because_of.iter().map(|name| name.len() + 32).chain(identities).sum()
    }
}

/// Statement of the alerts of an expression about their service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Statement {
    /// Its requests fail, or its lines report errors: others may be the cause.
    Fails,
    /// It does not answer. Nobody else is the cause, but others may fail because of it.
    IsAway,
    /// Anything else, such as a full disk. It is no cause, and has none.
    Other,
}

impl Statement {
    /// Finds it for the alerts of `expression`. A wrong `Other` only means that more people are notified.
    pub fn of(expression: &Expression) -> Self {
        // Its name has the word "error", but it does not say that requests fail.
        if expression.new_error_matchers().is_some() {
            return Self::Other;
        }
        let text = expression.text.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
        let is_promql = matches!(expression.syntax, Syntax::PromQl(_));
        if has(&FAILURE_WORDS) && (!is_promql || has(&REQUEST_WORDS)) {
            return Self::Fails;
        }
        let matchers: Vec<_> = sources(expression).into_iter().flat_map(|source| source.matchers).collect();
        let reads = |name: &&str| matchers.iter().any(|one| one.name == METRIC_NAME && one.matches(name));
        if is_promql && ABSENCE_METRICS.iter().any(reads) { Self::IsAway } else { Self::Other }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expression::Ambiguous;

    #[test]
    fn only_failures_have_a_cause() {
        for (text, statement) in [
            (
                "sum by (service) (rate(traces_spanmetrics_calls_total{status_code=\"STATUS_CODE_ERROR\"}[5m])) > 1",
                Statement::Fails,
            ),
            ("rate(http_requests_total{status=~\"5..\"}[5m]) > 1", Statement::Fails),
            ("sum by (app) (rate({app=~\".+\"} |= \"error\" [5m])) > 1", Statement::Fails),
            ("{ status = error } | rate() by (resource.service.name) > 1", Statement::Fails),
            ("trefoil_new_errors{service=\"http-gateway\"}", Statement::Other),
            ("up == 0", Statement::IsAway),
            ("rate(http_requests_total[5m]) < 1", Statement::Other),
            ("node_disk_errors_total > 1", Statement::Other),
            ("node_filesystem_avail_bytes < 1", Statement::Other),
            ("sum(rate({app=\"shop\"}[5m])) < 1", Statement::Other),
        ] {
            let expression = Expression::parse(text, Ambiguous::LogQl).unwrap();
            assert_eq!(Statement::of(&expression), statement, "{text}");
        }
    }
}
