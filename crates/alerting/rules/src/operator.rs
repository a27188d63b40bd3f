//! Groups in PrometheusRule objects of the Prometheus operator. Each object counts as a file that is named after it.

use crate::file::{RuleGroup, parse_file};
use crate::group::{GroupKey, Origin};
use crate::ruler::Ruler;
use base::{Error, Result};
use model::Tenant;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Prefix of the file names that represent these objects.
const PREFIX: &str = "PrometheusRule:";

/// The fields of a group that are read. `source_tenants` is excluded, because permission to write an object
/// must not give access to the data of other tenants.
const GROUP_FIELDS: [&str; 6] = ["name", "interval", "query_offset", "limit", "labels", "rules"];

impl GroupKey {
    pub fn is_of_object(&self) -> bool {
        self.origin == Origin::File && self.namespace.starts_with(PREFIX)
    }
}

/// The groups in the `spec` of an object.
///
/// # Errors
/// All errors in its rules.
pub fn parse(spec: &Value) -> Result<Vec<RuleGroup>> {
    let group = |group: &Value| {
        let mut group: Value =
            GROUP_FIELDS.iter().filter_map(|key| Some((*key, group.get(key)?.clone()))).collect();
        for rule in group.get_mut("rules").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(expression) = rule.get_mut("expr").filter(|expression| expression.is_number()) {
                *expression = expression.to_string().into();
            }
            remove_empty(rule);
        }
        remove_empty(&mut group);
        group
    };
    let groups: Vec<Value> = spec["groups"].as_array().into_iter().flatten().map(group).collect();
    parse_file(&json!({"groups": groups}).to_string()).map(|file| file.groups).map_err(|errors| {
        let texts: Vec<_> = errors.into_iter().map(|error| error.message).collect();
        Error::invalid(texts.join("; "))
    })
}

/// Removes fields with an empty string, which Helm charts write for a field that has its default.
fn remove_empty(fields: &mut Value) {
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|_, value| value != "");
    }
}

/// The last valid groups of each object.
#[derive(Debug, Default)]
pub struct ObjectRules(BTreeMap<String, Vec<RuleGroup>>);

impl ObjectRules {
    /// Makes `ruler` evaluate the groups of exactly these objects. An invalid object (`None`) keeps its
    /// previous groups, so that a typo does not resolve alerts.
    pub fn apply(&mut self, ruler: &Ruler, tenant: &Tenant, objects: Vec<(String, Option<&[RuleGroup]>)>) {
        let mut old = std::mem::take(&mut self.0);
        let mut wanted = Vec::new();
        for (object, groups) in objects {
            let groups = groups.map(<[_]>::to_vec).or_else(|| old.remove(&object)).unwrap_or_default();
            for group in &groups {
                let key = GroupKey::new(tenant, Origin::File, &format!("{PREFIX}{object}"), &group.name);
                wanted.push((key, group.clone()));
            }
            self.0.insert(object, groups);
        }
        ruler.set_groups(GroupKey::is_of_object, wanted);
    }
}
