//! Keeps the series and alerts that a rule produces within the policy of the rule's owner.

use crate::conjunction::{and, literal_values, renamed};
use crate::{Policy, label_name};
use base::{Error, Result};
use model::{Labels, LabelsBuilder, MatchOp, Matcher, Signal};

impl Policy {
    /// Labels that have the same value in all permitted series.
    pub fn fixed_labels(&self) -> impl Iterator<Item = (String, &str)> {
        let is_fixed = |matcher: &&Matcher| {
            matcher.op == MatchOp::Equal
                && !matcher.value.is_empty()
                && !matcher.name.starts_with("__")
                && self.matchers().iter().all(|selector| selector.contains(matcher))
        };
        let fixed = self.matchers().iter().take(1).flatten().filter(is_fixed);
        fixed.map(|matcher| (label_name(&matcher.name), matcher.value.as_str()))
    }

    /// Adds the [`Policy::fixed_labels`] that a result lacks, for example because `sum(…)` dropped them. If
    /// the policy permits several values for a label, none is added, because a sum over two teams would then
    /// be shown to one of them. Hidden values are masked.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if the policy does not permit the result.
    pub fn confine(&self, mut labels: Labels) -> Result<Labels> {
        if !self.hidden().is_empty() {
            labels = self.hidden().mask_output_labels(labels.as_ref());
        }
        if self.selectors().is_empty() {
            return Ok(labels);
        }
        let mut confined = LabelsBuilder::from(labels.as_ref());
        for (name, value) in self.fixed_labels().filter(|(name, _)| labels.get(name).is_none()) {
            confined.set(&name, value);
        }
        let confined = confined.build();
        if self.permits(Signal::Sample, confined.as_ref()) {
            Ok(confined)
        } else {
            Err(Error::invalid(format!(
                "the result {confined} is outside the owner's access policy {}; keep the labels of the policy with by (…), \
                 or set permitted values in the labels of the rule or group",
                self.selectors().join(" or ")
            )))
        }
    }

    /// Whether a permitted series may match all of `matchers`. Returns true if that cannot be ruled out.
    pub fn overlaps(&self, matchers: &[Matcher]) -> bool {
        self.selectors().is_empty()
            || self.series_selectors().any(|selector| and(&selector, matchers).is_some())
    }

    /// Whether every series that matches all of `matchers` is surely permitted.
    pub fn covers(&self, matchers: &[Matcher]) -> bool {
        self.selectors().is_empty() || self.series_selectors().any(|selector| implies(matchers, &selector))
    }

    /// Whether every permitted series surely matches all of `matchers`.
    pub fn is_within(&self, matchers: &[Matcher]) -> bool {
        matchers.is_empty()
            || (!self.selectors().is_empty()
                && self.series_selectors().all(|selector| implies(&selector, matchers)))
    }

    fn series_selectors(&self) -> impl Iterator<Item = Vec<Matcher>> {
        let rename = |matcher: &Matcher| renamed(matcher, &label_name(&matcher.name));
        self.matchers().iter().map(move |selector| selector.iter().map(rename).collect())
    }
}

/// Whether every series that matches all of `facts` is certain to match all of `wanted`. Each wanted matcher
/// must equal a fact, or accept all the literal values that a fact allows: `team="a"` implies `team=~"a|b"`.
fn implies(facts: &[Matcher], wanted: &[Matcher]) -> bool {
    let follows = |fact: &Matcher, matcher: &Matcher| {
        let values = || literal_values(fact).filter(|_| matches!(fact.op, MatchOp::Equal | MatchOp::Regex));
        (fact.op, &fact.value) == (matcher.op, &matcher.value)
            || values().is_some_and(|values| values.iter().all(|value| matcher.matches(value)))
    };
    wanted.iter().all(|matcher| facts.iter().any(|fact| fact.name == matcher.name && follows(fact, matcher)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::HiddenFields;

    fn policy(selectors: &[&str]) -> Policy {
        Policy::new(&Vec::from_iter(selectors.iter().map(ToString::to_string)), HiddenFields::default())
            .unwrap()
    }

    #[test]
    fn results_get_only_labels_that_leave_no_choice() {
        let one = policy(&[r#"{team="a"}"#]);
        let two = policy(&[r#"{team="a"}"#, r#"{team="b"}"#]);
        let team = |name| Labels::from_pairs([("team", name)]);
        assert_eq!(one.confine(Labels::default()).unwrap(), team("a"));
        assert_eq!(two.confine(team("b")).unwrap(), team("b"));
        assert!(one.confine(team("b")).is_err() && two.confine(Labels::default()).is_err());
    }

    #[test]
    fn the_id_of_selectors_never_changes() {
        assert_eq!(policy(&[r#"{team="a"}"#]).selectors_id().unwrap(), "1bf55da699ba9713");
    }

    #[test]
    fn relations_to_matchers_agree_with_a_test_of_all_values() {
        let texts =
            [r#"{t="a"}"#, r#"{t="b"}"#, r#"{t!="a"}"#, r#"{t=~"a|b"}"#, r#"{t=~"a.*"}"#, r#"{t!~"a|b"}"#];
        let all = ["", "a", "ab", "b", "c"].map(|value| Labels::from_pairs([("t", value)]));
        for (own, other) in texts.iter().flat_map(|own| texts.map(|other| (policy(&[own]), policy(&[other]))))
        {
            let has = |wanted: [bool; 2]| {
                all.iter().any(|labels| {
                    [&own, &other].map(|one| one.permits(Signal::Sample, labels.as_ref())) == wanted
                })
            };
            let matchers = &other.matchers()[0];
            assert!(own.overlaps(matchers) || !has([true, true]), "{own:?} {other:?}");
            assert!(!own.covers(matchers) || !has([false, true]), "{own:?} {other:?}");
            assert!(!own.is_within(matchers) || !has([true, false]), "{own:?} {other:?}");
            assert!(own != other || (own.covers(matchers) && own.is_within(matchers)));
        }
    }
}
