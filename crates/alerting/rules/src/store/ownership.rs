//! Decides on the owner of a saved group, and rejects a group that could act beyond its owner's policy.

use super::document::StoredGroup;
use crate::evaluator::{ALERTS, ALERTS_FOR_STATE, GROUP_EVALUATION, RULE_FROZEN};
use crate::group::Group;
use crate::owner::{Caller, Owner};
use base::{Error, ErrorKind, Result};
use model::{MatchOp, Matcher};

/// The metrics that hold the state of the rules of all teams. A restricted group may not record them.
const STATE_METRICS: [&str; 4] = [ALERTS, ALERTS_FOR_STATE, GROUP_EVALUATION, RULE_FROZEN];

/// Returns the owner of the group that `caller` saves in place of `old`. An edit keeps the owner; otherwise
/// an admin who corrects a threshold would make the team's templates run over all data.
pub fn owner_after_save(old: Option<&StoredGroup>, caller: &Caller<'_>) -> Result<Option<Owner>> {
    match old.map(StoredGroup::group) {
        None => Ok(caller.owner()),
        Some(old) if caller.policy.includes(&old.definition.policy()) => Ok(old.definition.owner.clone()),
        // The group's policy may read the audit log and the caller's may not, so the edited group loses that permission.
        Some(old) if old.is_within(&caller.policy) => Ok(Some(Owner {
            name: caller.name.to_owned(),
            policy: old.definition.policy().without_audit_log(),
        })),
        Some(old) => {
            let hidden = Vec::from_iter(caller.policy.hidden().names()).join(", ");
            let hides = if hidden.is_empty() { hidden } else { format!(", which hides {hidden}") };
            let text = format!(
                "the name {:?} is taken by a group beyond your access policy{hides}; choose another name or namespace",
                old.key.name
            );
            Err(Error::new(ErrorKind::Conflict, text))
        }
    }
}

/// Checks a group against its owner's policy, as far as that is possible before evaluation. The labels of
/// each result are checked when the group is evaluated.
pub fn check(group: &Group, caller: &Caller<'_>) -> Result<()> {
    let owner = group.definition.owner.as_ref().filter(|owner| !owner.policy.is_unrestricted());
    let mut others = group.source_tenants.iter().filter(|tenant| **tenant != group.key.tenant);
    if let Some(other) = others.find(|tenant| owner.is_some() || !(caller.may_federate)(tenant)) {
        return Err(Error::invalid(format!(
            "source_tenants names {other}, which needs unrestricted access to both tenants and a group without an owner; remove it"
        )));
    }
    let Some(Owner { policy, .. }) = owner else { return Ok(()) };
    for rule in group.rules.iter().map(|rule| &rule.definition) {
        if STATE_METRICS.contains(&rule.record.as_str()) {
            return Err(Error::invalid(format!(
                "the metric {} holds the state of all rules; record another name",
                rule.record
            )));
        }
        for (name, value) in
            rule.labels.iter().filter(|(_, value)| !(rule.is_alert() && value.contains("{{")))
        {
            if !policy.overlaps(&[Matcher::new(name, MatchOp::Equal, value)?]) {
                return Err(Error::invalid(format!(
                    "the label {name}={value:?} of the rule {:?} is outside the owner's access policy {}; remove or change it",
                    rule.name(),
                    policy.selectors().join(" or ")
                )));
            }
        }
    }
    Ok(())
}
