//! The recording rules of a tenant, on whatever node they are evaluated.

use crate::expression::Expression;
use crate::file::slo::SLO;
use crate::file::{Rule, shares_budget};
use crate::group::{Group, GroupRule};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Recording rules of a tenant, by the name of their metric. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Records(Arc<Mutex<BTreeMap<String, Vec<GroupRule>>>>);

/// The recording rules of one group. Dropping this value removes them from the tenant's recording rules.
#[derive(Debug)]
pub(crate) struct GroupRecords {
    all: Records,
    group: Arc<Group>,
}

impl Records {
    pub fn add(&self, group: &Arc<Group>) -> GroupRecords {
        let mut rules = self.0.lock();
        for (at, rule) in group.rules.iter().enumerate().filter(|(_, rule)| !rule.definition.is_alert()) {
            rules.entry(rule.definition.record.clone()).or_default().push(GroupRule::new(group.clone(), at));
        }
        GroupRecords { all: self.clone(), group: group.clone() }
    }

    /// Returns a warning if another SLO counts different requests towards the error budget of `rule`. The API
    /// rejects such an SLO, but a rule file cannot be rejected because of a group that was created through
    /// the API.
    pub fn shared_budget_warning(&self, rule: &Rule) -> Option<String> {
        let name = rule.labels.get(SLO)?;
        let by_name = self.0.lock();
        by_name.get(&rule.record)?.iter().find(|other| shares_budget(rule, &other.parsed().definition))?;
        Some(format!(
            "another group has an SLO named {name:?}, and both share one error budget; set another name"
        ))
    }

    /// Whether `condition` holds for any rule whose metric `expression` names. It may see a rule several times.
    pub fn any_read_by(
        &self,
        expression: &Expression,
        mut condition: impl FnMut(&GroupRule) -> bool,
    ) -> bool {
        let by_name = self.0.lock();
        expression.any_named_selector(&mut |name, _| match name.op {
            model::MatchOp::Equal => by_name.get(&name.value).into_iter().flatten().any(&mut condition),
            _ => by_name
                .iter()
                .filter(|entry| name.matches(entry.0))
                .flat_map(|entry| entry.1)
                .any(&mut condition),
        })
    }
}

impl Drop for GroupRecords {
    fn drop(&mut self) {
        let mut by_name = self.all.0.lock();
        for own in &self.group.rules {
            let name = &own.definition.record;
            let Some(rules) = by_name.get_mut(name) else { continue };
            // Removes only one entry, because a restarted group is added again before its first evaluator is
            // dropped.
            if let Some(at) = rules.iter().position(|rule| std::ptr::eq(rule.parsed(), own)) {
                rules.swap_remove(at);
            }
            if rules.is_empty() {
                by_name.remove(name);
            }
        }
    }
}
