//! A tenant's label aggregation rules, which determine the summed series that a series belongs to.

use crate::{Day, MetricType, Skip};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use base::{Error, Result};
use limits::AggregationRule;
use model::{Labels, Matcher, RowSelector};

/// Labels that a rule must not remove, because series that differ in them cannot be summed.
const REQUIRED_LABELS: [&str; 4] = ["__name__", "le", "quantile", "vmrange"];

/// Valid rules of one tenant.
#[derive(Clone, Debug)]
pub struct Rules(Vec<Rule>);

#[derive(Clone, Debug)]
struct Rule {
    matchers: Vec<Matcher>,
    after_ns: i64,
    without: Vec<String>,
    interval_ns: i64,
    metric_type: Option<MetricType>,
}

/// Describes the series that results from a sum.
#[derive(Clone, Debug, PartialEq)]
pub struct Target {
    /// The labels that remain after aggregation.
    pub labels: Labels,
    /// Interval between the samples of the sum. It divides an hour evenly.
    pub interval_ns: i64,
    /// The metric type, if a rule sets it explicitly.
    pub metric_type: Option<MetricType>,
    /// Result of [`crate::evident_type`]. The samples can still contradict it.
    pub evident_type: Option<MetricType>,
}

impl Rule {
    fn new(
        number: usize,
        rule: &AggregationRule,
        parse: &dyn Fn(&str) -> Result<RowSelector>,
    ) -> Result<Self> {
        let invalid = |reason: &str| Error::invalid(format!("rule {number} {reason}"));
        let AggregationRule { selector, after, without, interval, metric_type } = rule;
        if selector.is_empty() {
            return Err(invalid("has no selector; write one such as '{job=\"shop\"}'"));
        }
        let parsed = parse(selector)
            .map_err(|error| invalid(&format!("has the invalid selector {selector:?}: {error}")))?;
        if after.ns() < DAY_NS {
            return Err(invalid(&format!("has `after: {after}`; it must be at least 24h")));
        }
        if interval.ns() <= 0 || interval.ns() % MINUTE_NS != 0 || HOUR_NS % interval.ns() != 0 {
            return Err(invalid(&format!(
                "has the interval {interval}; it must be whole minutes that divide 1h"
            )));
        }
        if without.is_empty() || without.iter().any(String::is_empty) {
            return Err(invalid("needs the names of the labels to remove, such as `without: [pod]`"));
        }
        if let Some(name) = without.iter().find(|name| REQUIRED_LABELS.contains(&name.as_str())) {
            return Err(invalid(&format!(
                "removes `{name}`, whose series cannot be added; take it out of `without`"
            )));
        }
        let stated = MetricType::parse(metric_type);
        if stated.is_none() && !metric_type.is_empty() {
            return Err(invalid(&format!(
                "has the metric_type {metric_type:?}; it must be counter or gauge"
            )));
        }
        Ok(Self {
            matchers: parsed.streams,
            after_ns: after.ns(),
            without: without.clone(),
            interval_ns: interval.ns(),
            metric_type: stated,
        })
    }

    /// Whether the rule selects a series with these labels and would remove at least one of them.
    fn changes(&self, labels: &Labels) -> bool {
        self.without.iter().any(|name| labels.get(name).is_some())
            && self.matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
    }
}

impl Rules {
    /// Checks `rules`, and parses their selectors with `parse`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`], which names the first wrong rule.
    pub fn new(rules: &[AggregationRule], parse: &dyn Fn(&str) -> Result<RowSelector>) -> Result<Self> {
        let checked = (1..).zip(rules).map(|(number, rule)| Rule::new(number, rule, parse));
        checked.collect::<Result<_>>().map(Self)
    }

    /// Returns the rules for which all of `day` is old enough at `now_ns`.
    #[must_use]
    pub fn due(&self, day: Day, now_ns: i64) -> Self {
        let age_ns = now_ns.saturating_sub(day.end_ns());
        Self(self.0.iter().filter(|rule| age_ns >= rule.after_ns).cloned().collect())
    }

    /// Matchers of each rule.
    pub fn selectors(&self) -> impl ExactSizeIterator<Item = &[Matcher]> {
        self.0.iter().map(|rule| rule.matchers.as_slice())
    }

    /// Labels that some rule removes.
    pub fn removed_labels(&self) -> Vec<String> {
        self.0.iter().flat_map(|rule| rule.without.clone()).collect()
    }

    /// Returns the sum that a series belongs to, or `None` if no rule changes it.
    ///
    /// # Errors
    /// The reason to leave the series as it is.
    pub fn target(&self, labels: &Labels) -> Result<Option<Target>, Skip> {
        let mut target =
            Target { labels: labels.clone(), interval_ns: 0, metric_type: None, evident_type: None };
        // Rules are applied until none changes the labels, so that no sum is the input of another sum.
        loop {
            let rules: Vec<&Rule> = self.0.iter().filter(|rule| rule.changes(&target.labels)).collect();
            if rules.is_empty() {
                return Ok((target.labels != *labels).then_some(target));
            }
            if labels.get("quantile").is_some() {
                return Err(Skip::Quantile);
            }
            for rule in rules {
                target.combine(rule.interval_ns, rule.metric_type)?;
                let is_kept = |name: &[u8], _: &[u8]| !rule.without.iter().any(|one| one.as_bytes() == name);
                target.labels = target.labels.as_ref().filtered(is_kept);
            }
        }
    }
}

impl Target {
    /// Merges in the settings of another matching rule. The longest interval wins.
    ///
    /// # Errors
    /// [`Skip::UnknownType`] if the rules state different types.
    pub fn combine(&mut self, interval_ns: i64, metric_type: Option<MetricType>) -> Result<(), Skip> {
        if self.metric_type.zip(metric_type).is_some_and(|(one, other)| one != other) {
            return Err(Skip::UnknownType);
        }
        self.interval_ns = self.interval_ns.max(interval_ns);
        self.metric_type = self.metric_type.or(metric_type);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
