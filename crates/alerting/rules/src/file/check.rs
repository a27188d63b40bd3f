//! Validates rule files. A check that Prometheus also has uses the same error message.

use super::raw;
use super::slo::Slo;
use super::{Rule, RuleError, RuleGroup};
use crate::expand::{AlertTemplates, METRIC_NAME};
use crate::expression::{Ambiguous, Expression};
use crate::owner::Owner;
use base::Error;
use config::yaml::{Location, WithLocation};
use model::Tenant;
use std::collections::{BTreeMap, BTreeSet};
use template::go::quote;

/// Each error about a group quotes at most this many characters from the group's name.
const NAME_CHARS_MAX: usize = 200;

/// Checks groups and adds what is wrong to `errors`.
pub fn groups(groups: Vec<WithLocation<raw::Group>>, errors: &mut Vec<RuleError>) -> Vec<RuleGroup> {
    let mut names = BTreeSet::new();
    let mut checked = Vec::with_capacity(groups.len());
    for WithLocation { value: group, location } in groups {
        if group.name.is_empty() {
            errors.push(RuleError::at(location, "Groupname must not be empty".to_owned()));
        } else if !names.insert(group.name.clone()) {
            let name = quote(&group.name);
            errors.push(RuleError::at(location, format!("groupname: {name} is repeated in the same file")));
        }
        checked.push(check_group(group, location, errors));
    }
    checked
}

/// Like [`groups`], for groups from the bucket, which may have an owner.
pub fn stored_groups(
    mut stored: Vec<WithLocation<raw::Group>>,
    errors: &mut Vec<RuleError>,
) -> Vec<RuleGroup> {
    let owners: Vec<_> =
        stored.iter_mut().map(|group| (group.location, group.value.trefoil_owner.take())).collect();
    let mut checked = groups(stored, errors);
    for (group, (location, json)) in checked.iter_mut().zip(owners) {
        match json.as_deref().map(Owner::decode).transpose() {
            Ok(owner) => group.owner = owner,
            Err(error) => {
                errors.push(RuleError::at(location, format!("group {}: {error}", quote(&group.name))));
            }
        }
    }
    checked
}

fn check_group(group: raw::Group, location: Location, errors: &mut Vec<RuleError>) -> RuleGroup {
    let name = quote(&group.name.chars().take(NAME_CHARS_MAX).collect::<String>());
    let labels = group.labels;
    let source_tenants = group.source_tenants.unwrap_or_default();
    let invalid_tenants = source_tenants.iter().filter_map(|tenant| Tenant::new(tenant).err());
    let invalid_labels = labels.keys().filter(|name| !is_label_name(name)).map(|name| invalid_label(name));
    let owner = group.trefoil_owner.map(|_| "the server sets trefoil_owner; remove the key".to_owned());
    let problems = invalid_tenants.map(|error| error.to_string()).chain(invalid_labels).chain(owner);
    errors.extend(problems.map(|text| RuleError::at(location, format!("group {name}: {text}"))));
    let mut rules = group.rules.unwrap_or_default();
    rules.extend(slo_rules(group.slos.unwrap_or_default(), errors));
    let rules = (1..).zip(rules).map(|(number, rule)| {
        let location = rule.value.expr.as_ref().map_or(rule.location, |expr| expr.location);
        let (rule, problems) = check_rule(&rule.value);
        let place = format!("group {name}, rule {number}, {}", quote(rule.name()));
        errors.extend(problems.into_iter().map(|text| RuleError::at(location, format!("{place}: {text}"))));
        rule
    });
    let rules = rules.collect();
    RuleGroup {
        interval: group.interval.filter(|interval| !interval.is_zero()),
        query_offset: group.query_offset,
        limit: group.limit.unwrap_or(0),
        labels,
        source_tenants,
        align_evaluation_time_on_interval: group.align_evaluation_time_on_interval.unwrap_or(false),
        rules,
        name: group.name,
        owner: None,
    }
}

/// Makes the rules of `SLOs`, and adds what is wrong to `errors`.
fn slo_rules(slos: Vec<WithLocation<Slo>>, errors: &mut Vec<RuleError>) -> Vec<WithLocation<raw::Rule>> {
    let mut names = BTreeSet::new();
    let mut all = Vec::new();
    for WithLocation { value: slo, location } in slos {
        let rules = if names.insert(slo.name()) {
            slo.rules(location)
        } else {
            Err(Error::invalid("another one has this name; set name"))
        };
        match rules {
            Ok(rules) => all.extend(rules.into_iter().map(|rule| WithLocation { value: rule, location })),
            Err(error) => {
                errors.push(RuleError::at(location, format!("SLO {}: {error}", quote(&slo.name()))));
            }
        }
    }
    all
}

/// Returns the rule and a list of its problems.
fn check_rule(raw: &raw::Rule) -> (Rule, Vec<String>) {
    let is_alert = raw.alert.is_some();
    let rule = raw.to_rule();
    let mut problems = Vec::new();
    let mut refuse = |condition: bool, text: &str| {
        if condition {
            problems.push(text.to_owned());
        }
    };
    refuse(!rule.record.is_empty() && !rule.alert.is_empty(), "only one of 'record' and 'alert' must be set");
    refuse(rule.record.is_empty() && rule.alert.is_empty(), "one of 'record' or 'alert' must be set");
    if !is_alert {
        refuse(!rule.annotations.is_empty(), "invalid field 'annotations' in recording rule");
        refuse(!rule.hold.is_zero(), "invalid field 'for' in recording rule");
        refuse(!rule.keep_firing_for.is_zero(), "invalid field 'keep_firing_for' in recording rule");
        refuse(
            rule.record.contains(['{', '}']),
            &format!("invalid recording rule name: {}; labels belong to 'labels'", rule.record),
        );
    }
    refuse(rule.expr.trim().is_empty(), "field 'expr' must be set in rule");
    if !rule.expr.trim().is_empty()
        // An ambiguous expression is valid in either language.
        && let Err(error) = Expression::parse(&rule.expr, Ambiguous::default())
    {
        problems.push(format!("could not parse expression: {error}"));
    }
    problems.extend(check_texts(&rule));
    (rule, problems)
}

fn check_texts(rule: &Rule) -> Vec<String> {
    let invalid = |names: &BTreeMap<String, String>, text: fn(&str) -> String| -> Vec<String> {
        names.keys().filter(|name| !is_label_name(name)).map(|name| text(name)).collect()
    };
    let mut problems = invalid(&rule.labels, invalid_label);
    problems.extend(invalid(&rule.annotations, |name| format!("invalid annotation name: {name}")));
    if rule.is_alert()
        && let Err(error) = AlertTemplates::parse(&rule.alert, &rule.labels, &rule.annotations)
    {
        problems.push(error.to_string());
    }
    problems
}

fn invalid_label(name: &str) -> String {
    format!("invalid label name: {name}")
}

fn is_label_name(name: &str) -> bool {
    !name.is_empty() && name != METRIC_NAME
}
