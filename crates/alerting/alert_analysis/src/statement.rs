//! Classifies an alert by keywords in its expression: a service fails, a service does not respond, or
//! neither. Alerts of the last kind neither wait for a cause nor count as one.

use query::promql::parse::ast::METRIC_NAME;
use rules::expression::{Expression, Syntax};
use rules::sources::sources;

/// Metrics that say whether something answers.
const ABSENCE_METRICS: [&str; 2] = ["up", "probe_success"];

/// Parts of expressions that select failures.
const FAILURE_WORDS: [&str; 9] =
    ["error", "fail", "fatal", "critical", "exception", "panic", "5xx", "\"5", "500"];

/// Parts of expressions that count requests.
const REQUEST_WORDS: [&str; 7] = ["slo:", "request", "response", "call", "http", "rpc", "span"];

/// Statement of the alerts of an expression about their service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Statement {
    /// Its requests fail, or its lines report errors: others may be the cause.
    Fails,
    /// The service does not respond. No other service is the cause, but other services may fail as a result.
    IsAway,
    /// Anything else, such as a full disk. It is no cause, and has none.
    Other,
}

impl Statement {
    /// Classifies the alerts of `expression`. A wrong `Other` only means that more people are notified.
    pub fn of(expression: &Expression) -> Self {
        // The name of the metric for new errors contains "error", but its alerts do not mean that requests
        // fail.
        if expression.new_error_matchers().is_some() {
            return Self::Other;
        }
        // Remove a trailing threshold, so that 1500 is not mistaken for the status code 500.
        let text = expression
            .text
            .trim_end()
            .trim_end_matches(|c: char| c.is_ascii_digit() || c == '.')
            .to_lowercase();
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
    use rules::expression::Ambiguous;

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
            ("max(slo:fast:error_ratio{slo=\"shop\"}) / 0.001 > 14.4", Statement::Fails),
            ("max_over_time({app=\"shop\"} | logfmt | unwrap ms [5m]) > 1500", Statement::Other),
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
