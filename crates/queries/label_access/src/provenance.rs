//! Decides which parts of an alert a reader may see. The labels determine who may see the alert, but its texts can quote any data that its
//! rule may read.

use crate::{HiddenFields, Policy};
use model::{Labels, Signal};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// Annotations that a server adds from other data. The sender of an alert without a [`Provenance`] may be such a server.
const DERIVED_ANNOTATIONS: [&str; 5] = ["affected", "error_title", "error_url", "evidence", "evidence_url"];

/// Facts about the rule that has made an alert.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance {
    /// Policy under which the rule reads.
    #[serde(default = "Policy::unrestricted", skip_serializing_if = "Policy::is_unrestricted")]
    #[serde(deserialize_with = "crate::stored::deserialize")]
    pub policy: Policy,
    /// Names of the labels that the rule sets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rule_labels: Vec<String>,
    /// Names of the annotations that are plain text, not templates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub plain_annotations: Vec<String>,
    /// Names of the annotations that use only the labels and the value of the alert's own series.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub series_annotations: Vec<String>,
    /// Whether the rule reads logs or spans and has no `for`, so that even its shortest alerts must be notified.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reports_events: bool,
}

impl Provenance {
    /// The provenance of an alert whose texts can all quote any data of `policy`.
    pub fn opaque(policy: Policy) -> Self {
        Self {
            policy,
            rule_labels: Vec::new(),
            plain_annotations: Vec::new(),
            series_annotations: Vec::new(),
            reports_events: false,
        }
    }

    /// Approximate size, in memory and as JSON.
    pub fn size_bytes(&self) -> usize {
        let names = self.rule_labels.iter().chain(&self.plain_annotations).chain(&self.series_annotations);
        size_of::<Self>()
            + names.chain(self.policy.selectors()).map(|text| text.len() + size_of::<String>()).sum::<usize>()
    }
}

/// An alert as one reader sees it.
#[derive(Debug)]
pub struct AlertView<'a> {
    /// Labels without hidden values.
    pub labels: Labels,
    /// Whether the reader may read all that the rule reads, and so the rule and its expression.
    pub shows_rule: bool,
    /// Whether the reader may read the series for which the alert fires, and so its value.
    pub shows_series: bool,
    provenance: Option<&'a Provenance>,
    hidden: &'a HiddenFields,
}

impl Policy {
    /// The labels of an alert without hidden values; `None` if the alert is not permitted.
    pub fn alert_labels(&self, labels: &Labels) -> Option<Labels> {
        self.permits(Signal::Sample, labels.as_ref()).then(|| {
            if self.hidden().is_empty() { labels.clone() } else { self.hidden().mask_labels(labels.as_ref()) }
        })
    }

    /// The view of the alert with `labels`; `None` if it is not permitted. Alerts of other programs have no `provenance`.
    pub fn view_alert<'a>(
        &'a self,
        labels: &Labels,
        provenance: Option<&'a Provenance>,
    ) -> Option<AlertView<'a>> {
        let masked = self.alert_labels(labels)?;
        let shows_rule =
            self.is_unrestricted() || provenance.is_some_and(|rule| self.may_access(&rule.policy));
        // A rule can route an alert about any series to a team by setting labels, and can remove a hidden label that its texts still quote.
        let is_own_series = |rule: &Provenance| {
            let of_series = labels
                .as_ref()
                .filtered(|name, _| !rule.rule_labels.iter().any(|set| set.as_bytes() == name));
            self.permits(Signal::Sample, of_series.as_ref())
                // Masking an arbitrary value shows whether the label is hidden by name.
                && rule.rule_labels.iter().all(|name| self.hidden().mask_value(name, "x") == "x")
        };
        // A template can put a hidden label into a sentence, where no mask finds it.
        let shows_series = shows_rule || (masked == *labels && provenance.is_none_or(is_own_series));
        Some(AlertView { labels: masked, shows_rule, shows_series, provenance, hidden: self.hidden() })
    }
}

impl AlertView<'_> {
    /// The text of the annotation `name`; `None` if it may quote data that the reader must not see.
    pub fn annotation<'t>(&self, name: &str, text: &'t str) -> Option<Cow<'t, str>> {
        let is_in = |names: &[String]| names.iter().any(|one| one == name);
        let is_shown = match self.provenance {
            _ if self.shows_rule => true,
            Some(rule) => {
                is_in(&rule.plain_annotations) || (self.shows_series && is_in(&rule.series_annotations))
            }
            None => self.shows_series && !DERIVED_ANNOTATIONS.contains(&name),
        };
        is_shown.then(|| self.hidden.mask_value(name, text))
    }
}

#[cfg(test)]
mod tests;
