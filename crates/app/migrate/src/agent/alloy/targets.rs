//! Resolves Alloy's lists of targets.
//!
//! In Alloy, targets flow through components, for example from `discovery.kubernetes` through
//! `discovery.relabel` to `prometheus.scrape`. The agent has discovery settings and relabel rules inside each
//! job instead. `Search` therefore follows the references backwards from the consumer, and returns the
//! origins of the targets, grouped by the rules that they pass through.

use super::super::network::missing;
use super::client;
use super::syntax::{Block, Expression};
use super::values::Values;
use crate::effect::refused;
use config::alerting::RelabelConfig;
use config::keys::Keys;
use serde_json::Value;
use std::cell::Cell;

/// Maximum number of components through which a list of targets may pass.
const DEPTH_MAX: usize = 32;
/// Maximum number of expressions visited for one list of targets. Components that refer to each other repeatedly could otherwise need far
/// more.
const PARTS_MAX: usize = 10_000;

/// A group of targets to which the same relabel rules apply.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Targets {
    /// Labels of the static targets in the file.
    pub fixed: Vec<Value>,
    /// The service discovery that finds targets: the name of a list such as `kubernetes_sd_configs`, and the
    /// settings of one entry.
    pub found: Vec<(String, Value)>,
    /// Components `prometheus.exporter.…`, by their names.
    pub exporters: Vec<String>,
    /// Entries of `relabel_configs`.
    pub rules: Vec<Value>,
    /// Set if the targets pass through `local.file_match`.
    pub file_match: Option<FileMatch>,
}

/// The step that expands each path pattern into the matching files.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FileMatch {
    /// Files that were not changed for this long are left out.
    pub ignore_older_than: Option<Value>,
    /// Rules after the step, which see the path of each file.
    pub rules: Vec<Value>,
}

/// Takes the attribute `targets` of a component that reads files.
pub fn of_files(block: &Block, values: &Values<'_>) -> Vec<Targets> {
    Search { values, parts: Cell::new(0) }.attribute(block, "targets", 0)
}

/// Takes the attribute `targets` of any other component.
pub fn of(block: &Block, values: &Values<'_>) -> Vec<Targets> {
    let groups = of_files(block, values);
    if groups.iter().any(|group| group.file_match.is_some()) {
        values
            .keys(block)
            .refuse("targets", "only loki.source.file can read the targets of local.file_match");
    }
    groups
}

/// Takes the blocks called `name` and converts them to `relabel_configs` entries.
pub fn rules(keys: &Keys, name: &str) -> Vec<Value> {
    keys.items(name).iter().map(|rule| client::declared(rule, RelabelConfig::SETTINGS).into()).collect()
}

/// Takes the attribute `relabel_rules`, which names the rules of another component, as in `loki.relabel.syslog.rules`.
pub fn referenced_rules(block: &Block, values: &Values<'_>) -> Vec<Value> {
    let mut found = Vec::new();
    let named = values.link(block, "relabel_rules").filter(|rules| **rules != Expression::Object(Vec::new()));
    for (_, other) in named.into_iter().flat_map(|rules| values.receivers(rules)) {
        if !other.name.ends_with(".relabel") {
            values.keys(block).refuse("relabel_rules", "name the rules of loki.relabel or discovery.relabel");
        }
        found.extend(rules(&values.keys(other), "rule"));
    }
    found
}

/// Follows one list of targets back to where they come from.
struct Search<'v, 'f> {
    values: &'v Values<'f>,
    /// Number of expressions visited so far.
    parts: Cell<usize>,
}

impl Search<'_, '_> {
    fn attribute(&self, block: &Block, name: &str, depth: usize) -> Vec<Targets> {
        self.values.link(block, name).map(|list| self.groups(list, depth + 1)).unwrap_or_default()
    }

    fn groups(&self, expression: &Expression, depth: usize) -> Vec<Targets> {
        self.parts.set(self.parts.get() + 1);
        if depth > DEPTH_MAX || self.parts.get() > PARTS_MAX {
            let reason = "the limits are 10,000 parts and 32 levels; use fewer components";
            self.values.refuse("a list of targets with too many parts", refused(reason));
            return Vec::new();
        }
        match expression {
            Expression::List(items) => self.joined(items, depth),
            Expression::Call(name, lists) if name.ends_with("concat") => self.joined(lists, depth),
            Expression::Call(name, lists) if name == "coalesce" => {
                let mut found = lists.iter().map(|list| self.groups(list, depth + 1));
                found.find(|groups| !groups.is_empty()).unwrap_or_default()
            }
            Expression::Reference(_) => {
                let named = self.values.receivers(expression).pop();
                named.map(|(id, block)| self.of_component(id, block, depth)).unwrap_or_default()
            }
            _ => match self.values.value(expression) {
                Value::Array(fixed) => vec![Targets { fixed, ..Targets::default() }],
                Value::Null => Vec::new(),
                target => vec![Targets { fixed: vec![target], ..Targets::default() }],
            },
        }
    }

    /// Concatenates `lists`, and merges the groups that have the same rules and the same `file_match`.
    fn joined(&self, lists: &[Expression], depth: usize) -> Vec<Targets> {
        let mut groups: Vec<Targets> = Vec::new();
        for new in lists.iter().flat_map(|list| self.groups(list, depth + 1)) {
            match groups
                .iter_mut()
                .find(|group| group.rules == new.rules && group.file_match == new.file_match)
            {
                Some(group) => {
                    group.fixed.extend(new.fixed);
                    group.found.extend(new.found);
                    group.exporters.extend(new.exporters);
                }
                None => groups.push(new),
            }
        }
        groups
    }

    fn of_component(&self, id: String, block: &Block, depth: usize) -> Vec<Targets> {
        let keys = self.values.keys(block);
        if block.name == "local.file_match" {
            let mut groups = self.attribute(block, "path_targets", depth);
            match_files(&mut groups, &keys);
            return groups;
        }
        match block.name.strip_prefix("discovery.") {
            Some("relabel") => {
                let mut groups = self.attribute(block, "targets", depth);
                let rules = rules(&keys, "rule");
                for group in &mut groups {
                    let last = group.file_match.as_mut().map_or(&mut group.rules, |files| &mut files.rules);
                    last.extend(rules.iter().cloned());
                }
                groups
            }
            Some(kind) => {
                let list = format!("{kind}_sd_configs");
                let Some(settings) = client::discovery(&list, &keys) else {
                    self.values.refuse(&id, missing("discovery"));
                    return Vec::new();
                };
                vec![Targets { found: vec![(list, settings)], ..Targets::default() }]
            }
            None => vec![Targets { exporters: vec![id], ..Targets::default() }],
        }
    }
}

/// Passes targets through `local.file_match` or a block `file_match` with these keys.
pub fn match_files(groups: &mut [Targets], keys: &Keys) {
    let age = keys.take("ignore_older_than");
    for files in groups.iter_mut().map(|group| group.file_match.get_or_insert_default()) {
        if files.ignore_older_than.is_none() {
            files.ignore_older_than.clone_from(&age);
        } else if age.is_some() && age != files.ignore_older_than {
            keys.refuse(
                "ignore_older_than",
                "an earlier local.file_match sets another age; set it only once",
            );
        }
    }
}
