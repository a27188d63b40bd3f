//! Aliases of Trefoil's own settings. They are replaced by the standard names before the walk, so no other code knows them.
//!
//! Legacy keys of other products are in the tables of those products instead, because there the newer key wins without an error.

use crate::effect::{Effects, KeyEffect};
use crate::tree;
use serde_json::Value;

/// A second name of a key, in the same section as the standard name.
pub struct Alias {
    /// Dotted path of the section, or of a list of sections. Empty for the top level.
    section: &'static str,
    name: &'static str,
    standard: &'static str,
}

/// Aliases in the configuration of a server. Inner keys come first, so that two lists are compared with standard names in both.
pub const SERVER: &[Alias] = &[
    Alias { section: "trefoil", name: "boards_directory", standard: "dashboards_directory" },
    Alias { section: "reports.boards", name: "board", standard: "dashboard" },
    Alias { section: "reports.dashboards", name: "board", standard: "dashboard" },
    Alias { section: "reports", name: "boards", standard: "dashboards" },
];

/// Aliases in the configuration of the agent.
pub const AGENT: &[Alias] = &[Alias { section: "", name: "outbox", standard: "disk_buffer" }];

/// Returns `file` with standard names only, and the effect of each alias in it. An alias is rejected if the standard name has a
/// different value.
pub fn resolve(aliases: &[Alias], file: &Value) -> (Value, Effects) {
    let (mut file, mut effects) = (file.clone(), Effects::new());
    for alias in aliases {
        let mut path = alias.section.split('.').filter(|key| !key.is_empty());
        let sections = match path.try_fold(&mut file, |section, key| section.get_mut(key)) {
            Some(Value::Array(items)) => items.as_mut_slice(),
            Some(section) => std::slice::from_mut(section),
            None => continue,
        };
        let [name, standard] = [alias.name, alias.standard].map(|key| tree::joined(alias.section, key));
        for keys in sections.iter_mut().filter_map(Value::as_object_mut) {
            let Some(value) = keys.remove(alias.name) else { continue };
            let conflicts = merge(keys.entry(alias.standard).or_insert(Value::Null), value, "");
            if conflicts.is_empty() {
                effects.push((name.clone(), KeyEffect::UsedAs(standard.clone().into())));
            }
            for below in conflicts {
                let reason = format!(
                    "this is an alias of `{}`, which has a different value; set only one of them",
                    tree::joined(&standard, &below)
                );
                effects.push((tree::joined(&name, &below), KeyEffect::Refused(reason.into())));
            }
        }
    }
    effects.dedup();
    (file, effects)
}

/// Adds the value of an alias to that of the standard name. Returns the paths, below `path`, at which the two values differ.
///
/// An empty value counts as not set, because `trefoil config` of earlier releases prints both names, one of them empty.
fn merge(standard: &mut Value, alias: Value, path: &str) -> Vec<String> {
    match (standard, alias) {
        (Value::Object(keys), Value::Object(others)) => {
            let mut conflicts = Vec::new();
            for (key, value) in others {
                let below = tree::joined(path, tree::without_value(&key));
                conflicts.extend(merge(keys.entry(key).or_insert(Value::Null), value, &below));
            }
            conflicts
        }
        (standard, alias) if tree::is_empty(standard) => {
            *standard = alias;
            Vec::new()
        }
        (standard, alias) if tree::is_empty(&alias) || *standard == alias => Vec::new(),
        _ => vec![path.to_owned()],
    }
}

#[cfg(test)]
mod tests;
