//! Expands an SLO into Prometheus rules that record its error budget, and alert when the budget burns too
//! fast.
//!
//! `Slo::rules` generates six recording rules (the request and error rates, the target, the remaining budget,
//! and the error ratios for each alert) and three alerts (fast burn, slow burn and no data).
//!
//! The burn alerts test a long and a short window together. For example, spending 2 % of a 30-day budget in
//! one hour is a burn rate of 14.4. With a target of 99.9 %, that condition holds while more than 1.44 % of
//! the requests are bad over both the last hour and the last 5 minutes.

pub(crate) mod owner;

use super::raw::{Rule, map_bytes, texts};
use crate::sli::{REQUEST_RATE, counter_rates, span_rates};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, Period};
use base::{Error, Result};
use config::yaml::{Location, WithLocation};
use serde::Deserialize;
use std::collections::BTreeMap;
use template::go::quote;
use xxhash_rust::xxh3::xxh3_64;

/// Metric that exactly one rule of each SLO records. Stored groups contain only the rules, so this metric is
/// used to count their SLOs.
pub const SLO_TARGET: &str = "slo:target:ratio";

pub(crate) const ERROR_RATE: &str = "slo:errors:rate5m";
const BUDGET_LEFT: &str = "slo:budget_left:ratio";

/// Metrics with the error ratios in the windows of each alert. They are separate, so that the fast alert
/// needs no data from earlier days.
const FAST_RATIO: &str = "slo:fast:error_ratio";
const SLOW_RATIO: &str = "slo:slow:error_ratio";

/// The label that holds a hash of what the SLO measures, on its rates and ratios. It keeps the alerts of
/// equally named SLOs apart.
const SLI: &str = "sli";

/// Label of the rates of a latency SLO with its threshold in seconds.
const THRESHOLD: &str = "slo_latency";

/// Label with the name of an SLO.
pub(crate) const SLO: &str = "slo";

const RATE_RANGE: Period = Period(5 * MINUTE_NS);

pub const RULES_PER_SLO: usize = 9;

/// Upper bounds on how often a name, and a selector, is repeated in the generated rules.
const NAME_COPIES_MAX: usize = 80;
const SELECTOR_COPIES_MAX: usize = 64;

const WINDOW_DEFAULT: Period = Period(30 * DAY_NS);
const WINDOW_MIN: Period = Period(7 * DAY_NS);

/// Longest range for which span counters are read directly. Longer ranges use the recorded rates, which are
/// one series each.
const COUNTERS_NS_MAX: i64 = 6 * HOUR_NS;

const FAST_ALERT: &str = "ErrorBudgetBurnsFast";
const SLOW_ALERT: &str = "ErrorBudgetBurnsSlowly";
const NO_DATA_ALERT: &str = "SloHasNoData";

/// Conditions of the alerts, each a share of the error budget and a window. A condition holds if that share was spent within the
/// window, and the burn rate is still as high in the last twelfth of the window.
const FAST_BURNS: [(f64, i64); 2] = [(0.02, HOUR_NS), (0.05, 6 * HOUR_NS)];
const SLOW_BURNS: [(f64, i64); 2] = [(0.1, DAY_NS), (0.1, 3 * DAY_NS)];

/// Cap on the error ratio that an alert requires. With a low target or a long window, the burn rate threshold
/// could otherwise need more than 100% bad requests.
const BAD_SHARE_MAX: f64 = 0.9;

/// An SLO as written.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Slo {
    /// Name of the service, as in its spans.
    service: String,
    /// Percentage of good requests.
    target: f64,
    /// If set, a request is bad when it takes longer than this, rather than when it fails.
    latency: Option<Period>,
    /// Selectors for two counters, all requests and bad requests, which are used instead of span metrics.
    requests: String,
    errors: String,
    /// Time for which the target holds.
    window: Option<Period>,
    /// Name, unique among the SLOs with the same policy. If empty, the service's name is used, with
    /// `-latency` appended for a latency SLO.
    name: String,
    /// Labels and annotations of the alerts.
    #[serde(deserialize_with = "texts")]
    labels: BTreeMap<String, String>,
    #[serde(deserialize_with = "texts")]
    annotations: BTreeMap<String, String>,
}

impl Slo {
    pub fn name(&self) -> String {
        match (self.name.as_str(), self.latency) {
            ("", None) => self.service.clone(),
            ("", Some(_)) => format!("{}-latency", self.service),
            (name, _) => name.to_owned(),
        }
    }

    /// Returns an upper bound on the bytes that the texts of the SLO take in its generated rules.
    pub fn text_bytes(&self) -> usize {
        let names = NAME_COPIES_MAX * (self.service.len() + self.name.len());
        let selectors = SELECTOR_COPIES_MAX * (self.requests.len() + self.errors.len());
        names + selectors + 3 * (map_bytes(&self.labels) + map_bytes(&self.annotations))
    }

    /// Generates the rules for the SLO, which is defined at `location`.
    ///
    /// # Errors
    /// An error that names the invalid key.
    pub fn rules(&self, location: Location) -> Result<Vec<Rule>> {
        self.check()?;
        let window = self.window().prometheus_text();
        let budget = self.budget();
        let own =
            BTreeMap::from([(SLO.to_owned(), self.name()), ("service".to_owned(), self.service.clone())]);
        let rule = |expr: String| Rule {
            expr: Some(WithLocation { value: expr, location }),
            labels: own.clone(),
            ..Rule::default()
        };
        let record = |name: &str, expr| Rule { record: Some(name.to_owned()), ..rule(expr) };
        let measure = |name: &str, expr| {
            let mut rule = record(name, expr);
            rule.labels.insert(SLI.to_owned(), self.sli());
            rule
        };
        let rate = |name: &str, expr| {
            let mut rule = measure(name, expr);
            rule.labels.extend(self.threshold().map(|seconds| (THRESHOLD.to_owned(), seconds)));
            rule
        };
        let (requests, errors) = if self.requests.is_empty() {
            span_rates(&self.service, self.latency, RATE_RANGE)
        } else {
            counter_rates(&self.requests, &self.errors)
        };
        let spent = recorded_ratio(&self.budget_matchers(), self.window());
        let mut target = record(SLO_TARGET, format!("vector({})", rounded(self.target / 100.0)));
        target.labels.insert("window".to_owned(), window);
        let alert = |name: &str, severity: &str, hold_ns: i64, expr| {
            let summary = format!(
                "{} is using its error budget at {{{{ $value | printf \"%.1f\" }}}} times the rate that its target of {} % allows",
                as_template(&self.name()),
                self.target
            );
            let mut labels = self.labels.clone();
            let mut annotations = self.annotations.clone();
            labels.entry("severity".to_owned()).or_insert_with(|| severity.to_owned());
            labels.extend(own.iter().map(|(name, value)| (name.clone(), as_template(value))));
            annotations.entry("summary".to_owned()).or_insert(summary);
            Rule {
                alert: Some(name.to_owned()),
                hold: Some(Period(hold_ns)),
                labels,
                annotations,
                ..rule(expr)
            }
        };
        let is_fast = format!("ALERTS{{alertname=\"{FAST_ALERT}\", slo={}}}", quote(&self.name()));
        let is_slow = self.burns(SLOW_RATIO, SLOW_BURNS);
        let is_absent = format!("absent({REQUEST_RATE}{{slo={}}})", quote(&self.name()));
        let mut no_data = alert(NO_DATA_ALERT, "warning", 10 * MINUTE_NS, is_absent);
        // The SLO's own severity and texts are about a burning budget.
        no_data.labels.insert("severity".to_owned(), "warning".to_owned());
        no_data.annotations = BTreeMap::from([("summary".to_owned(), self.no_data_summary())]);
        Ok(vec![
            rate(REQUEST_RATE, requests),
            rate(ERROR_RATE, errors),
            target,
            record(BUDGET_LEFT, format!("1 - ({spent} >= 0) / {budget}")),
            measure(FAST_RATIO, self.error_ratios(FAST_BURNS)),
            measure(SLOW_RATIO, self.error_ratios(SLOW_BURNS)),
            alert(FAST_ALERT, "critical", 2 * MINUTE_NS, self.burns(FAST_RATIO, FAST_BURNS)),
            alert(SLOW_ALERT, "warning", HOUR_NS, format!("({is_slow}) unless on () {is_fast}")),
            no_data,
        ])
    }

    fn no_data_summary(&self) -> String {
        let reason = if self.requests.is_empty() {
            format!("no server or consumer spans of the service {} are counted", self.service)
        } else {
            format!("no series match {}", self.requests)
        };
        as_template(&format!("The SLO {} measures nothing: {reason}", self.name()))
    }

    fn check(&self) -> Result<()> {
        let problem = if self.service.is_empty() {
            "it needs service, the name of a service".to_owned()
        } else if !(50.0..100.0).contains(&self.target) {
            format!("target is {}, but must be a percentage from 50 to below 100, such as 99.9", self.target)
        } else if self.window().ns() < WINDOW_MIN.ns() {
            format!("window is {}, but must be at least 7d", self.window())
        } else if self.requests.is_empty() != self.errors.is_empty() {
            "requests and errors go together: both are selectors of counters".to_owned()
        } else if self.latency.is_some() && !self.requests.is_empty() {
            "latency is for span metrics; with requests, let errors count the slow ones".to_owned()
        } else if self.latency.is_some_and(|latency| latency.ns() <= 0) {
            "latency must be a time such as 500ms".to_owned()
        } else {
            return Ok(());
        };
        Err(Error::invalid(problem))
    }

    fn window(&self) -> Period {
        self.window.unwrap_or(WINDOW_DEFAULT)
    }

    /// Share of the requests that may be bad.
    fn budget(&self) -> f64 {
        rounded(1.0 - self.target / 100.0)
    }

    fn threshold(&self) -> Option<String> {
        self.latency.map(|latency| (latency.ns() as f64 / 1e9).to_string())
    }

    /// Returns matchers for the rates that count towards the error budget. The budget survives a renaming of
    /// the service or its counters, but excludes requests that were measured against another latency
    /// threshold. Rates that an earlier release recorded lack the threshold label.
    fn budget_matchers(&self) -> String {
        let threshold =
            self.threshold().map(|seconds| format!(", {THRESHOLD}=~\"|{}\"", seconds.replace('.', "[.]")));
        format!("slo={}{}", quote(&self.name()), threshold.unwrap_or_default())
    }

    fn sli(&self) -> String {
        let latency_ns = self.latency.map_or(0, |latency| latency.ns());
        let counted = format!("{}\n{latency_ns}\n{}\n{}", self.service, self.requests, self.errors);
        format!("{:06x}", xxh3_64(counted.as_bytes()) & 0xff_ffff)
    }

    /// Expression for the share of bad requests in the last `range`.
    fn error_ratio(&self, range: Period) -> String {
        let name = quote(&self.name());
        let sli = self.sli();
        if self.requests.is_empty() && range.ns() <= COUNTERS_NS_MAX {
            let (requests, errors) = span_rates(&self.service, self.latency, range);
            format!("{errors} / {requests}")
        } else if range == RATE_RANGE {
            let own = format!("slo={name}, {SLI}=\"{sli}\"");
            format!("sum({ERROR_RATE}{{{own}}}) / sum({REQUEST_RATE}{{{own}}})")
        } else {
            // Rates that an earlier release recorded lack the label.
            recorded_ratio(&format!("slo={name}, {SLI}=~\"|{sli}\""), range)
        }
    }

    /// Returns an expression with one series for each long and short window of `burns`. Its value is the
    /// error ratio, and its label `over` names the window.
    fn error_ratios(&self, burns: [(f64, i64); 2]) -> String {
        let ratios = burns.into_iter().flat_map(|(_, range_ns)| windows(range_ns)).map(|range| {
            let ratio = self.error_ratio(range);
            let over = range.prometheus_text();
            format!(r#"label_replace({ratio}, "over", "{over}", "", "")"#)
        });
        Vec::from_iter(ratios).join(" or ")
    }

    /// Returns an expression that yields the burn rate if one of `burns` holds for the ratios in `metric`. At
    /// a burn rate of 1, the budget lasts exactly the SLO window.
    fn burns(&self, metric: &str, burns: [(f64, i64); 2]) -> String {
        let own = format!("slo={}, {SLI}=\"{}\"", quote(&self.name()), self.sli());
        let budget = self.budget();
        let condition = |(share, range_ns): (f64, i64)| {
            let rate = share * self.window().ns() as f64 / range_ns as f64;
            let rate_min = rounded(rate.min(BAD_SHARE_MAX / budget)).max(1.0);
            let [long, short] = windows(range_ns).map(|range| {
                let over = range.prometheus_text();
                format!("max({metric}{{{own}, over=\"{over}\"}}) / {budget} > {rate_min}")
            });
            format!("({long} and {short})")
        };
        burns.map(condition).join(" or ")
    }
}

/// Whether `metric` has the shares of bad requests of SLOs.
pub(crate) fn is_error_ratio(metric: &str) -> bool {
    [FAST_RATIO, SLOW_RATIO].contains(&metric)
}

/// The long and the short window of a condition.
fn windows(range_ns: i64) -> [Period; 2] {
    [Period(range_ns), Period(range_ns / 12)]
}

/// Expression for the share of bad requests in the last `range`, from the recorded rates with `matchers`.
fn recorded_ratio(matchers: &str, range: Period) -> String {
    let sum = |metric| format!("sum(sum_over_time({metric}{{{matchers}}}[{}]))", range.prometheus_text());
    format!("{} / {}", sum(ERROR_RATE), sum(REQUEST_RATE))
}

/// A template whose output is `text`. The labels and annotations of alerts are templates, but the names in an SLO are not.
fn as_template(text: &str) -> String {
    text.replace("{{", r#"{{ "{{" }}"#)
}

/// Rounds away floating-point error, so that expressions show `0.001`.
fn rounded(value: f64) -> f64 {
    (value * 1e10).round() / 1e10
}

#[cfg(test)]
mod tests;
