//! Inhibition: firing alerts that silence others.

use super::State;
use crate::alert::Alert;
use crate::config::InhibitRule;
use model::Labels;
use std::collections::BTreeMap;

/// Firing alerts that can silence others. To collect them takes one look at all alerts, and many alerts may ask for them.
pub(super) struct Inhibitors<'a> {
    rules: Vec<(&'a InhibitRule, SourceAlerts<'a>)>,
}

/// Alerts by the values of the labels that must be equal.
type SourceAlerts<'a> = BTreeMap<Vec<&'a str>, Vec<&'a Alert>>;

impl State {
    /// Alerts that silence others at `now_ns`.
    pub(super) fn inhibitors(&self, now_ns: i64) -> Inhibitors<'_> {
        let sources = |rule: &InhibitRule| {
            let mut sources = SourceAlerts::new();
            let firing = self.alerts.iter().filter(|alert| !alert.is_resolved(now_ns));
            for alert in firing.filter(|alert| rule.source.matches(&alert.labels)) {
                sources.entry(equal_values(rule, &alert.labels)).or_default().push(alert);
            }
            sources
        };
        let rules = self.setup().config.inhibit_rules.iter().map(|rule| (rule, sources(rule)));
        Inhibitors { rules: rules.collect() }
    }
}

impl Inhibitors<'_> {
    /// Fingerprints of the alerts that inhibit one with `labels`, one for each rule.
    pub(super) fn of(&self, labels: &Labels) -> Vec<u64> {
        let rules = self.rules.iter().filter(|(rule, _)| rule.target.matches(labels));
        let found = rules.filter_map(|(rule, sources)| {
            // An alert on both sides is not inhibited by others of its kind.
            let is_source = rule.source.matches(labels);
            let mut candidates = sources.get(&equal_values(rule, labels))?.iter();
            let inhibitor = candidates.find(|alert| !(is_source && rule.target.matches(&alert.labels)))?;
            Some(inhibitor.fingerprint())
        });
        found.collect()
    }
}

/// Values of the labels that must be equal. A missing label counts as an empty one.
fn equal_values<'a>(rule: &InhibitRule, labels: &'a Labels) -> Vec<&'a str> {
    rule.equal.iter().map(|name| labels.get(name).unwrap_or_default()).collect()
}
