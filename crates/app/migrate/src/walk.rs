//! Walks the keys of a file and looks up the effect of each key in tables.
//!
//! A key is resolved in up to three steps:
//!
//! - `add_section` maps its path to a target path with `table`. For example, Mimir's `limits.ingestion_rate`
//!   becomes `limits_config.ingestion_rate`.
//! - `translate_value` copies the value if `schema` has the target.
//! - Otherwise `add_other` looks the target up in `others`, which may give a newer name or a reason to drop
//!   the key. A key that is not there either gets the effect `unknown`.

use crate::effect::{Effects, KeyEffect};
use crate::tree;
use serde_json::Value;

/// Maps dotted paths to effects. An entry also applies to all keys below it, and the longest matching path wins.
///
/// The last name in a path can list alternatives, as in `server.a|b`. A name that ends with `_` matches all names with that prefix. The
/// empty path matches every key.
pub type Table<'a> = [(&'a str, KeyEffect)];

/// A table for files that use the schema's own keys.
pub const OWN_KEYS: &Table<'_> = &[("", crate::effect::used_as(""))];

/// Effect of a key whose value is null.
pub const NO_VALUE: KeyEffect = crate::effect::not_needed("the key has no value");

/// A callback for each key that the schema lacks. It gets the key, its value and its effect according to the tables, and may return a
/// different key and effect to report.
pub type Reviewer<'a> = &'a dyn Fn(&str, &Value, &KeyEffect) -> Option<(String, KeyEffect)>;

/// Translates files of one kind.
pub struct Walk<'a> {
    /// Effects of the keys in the file.
    pub table: &'a Table<'a>,
    /// The tree of keys that the file is translated into. An empty section accepts arbitrary keys, and the section under a list describes
    /// its items.
    pub schema: &'a Value,
    /// The effects of keys that the schema lacks, by their translated paths.
    pub others: &'a Table<'a>,
    /// The effect of keys that are in neither table nor in the schema.
    pub unknown: KeyEffect,
}

/// The result of translating a file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Translation {
    /// The translated keys.
    pub file: Value,
    /// Effect of each key under its original name.
    pub effects: Effects,
}

impl Walk<'_> {
    /// Translates `file`. If several keys have the same meaning, the first one wins, and a legacy key is used only if the current
    /// key is absent.
    pub fn translate(&self, file: &Value) -> Translation {
        self.translate_with(file, &|_, _, _| None)
    }

    /// Like [`Self::translate`], but `reviewer` makes the final decision on keys that the schema lacks.
    pub fn translate_with(&self, file: &Value, reviewer: Reviewer<'_>) -> Translation {
        let mut output = Output { file: tree::empty(), legacy: tree::empty(), effects: Vec::new(), reviewer };
        self.add_section("", file, &mut output);
        for (path, effect) in &mut output.effects {
            if !matches!(effect, KeyEffect::Used | KeyEffect::UsedAs(_)) {
                path.truncate(tree::without_value(path).len());
            }
        }
        let mut file = output.legacy;
        tree::merge(&mut file, output.file);
        Translation { file, effects: output.effects }
    }

    fn add_section(&self, prefix: &str, section: &Value, output: &mut Output<'_>) {
        for (key, value) in section.as_object().into_iter().flatten() {
            let path = tree::joined(prefix, key);
            if tree::is_section(value) && has_entries_below(self.table, &path) {
                self.add_section(&path, value, output);
                continue;
            }
            match entry(self.table, &path) {
                Some((rest, KeyEffect::UsedAs(target))) => {
                    let target = append_path(target, rest);
                    if let Some(value) = self.translate_value(&path, &target, value, output) {
                        add(&mut output.file, &target, value);
                    }
                }
                // A key that the table lists as used can have a meaning even if it is null, so it bypasses
                // `note`.
                Some(("", KeyEffect::Used)) => output.effects.push((path, KeyEffect::Used)),
                other => {
                    let effect = other.map_or(&self.unknown, |(_, effect)| effect);
                    if !output.review(&path, value, effect) {
                        output.note(path.clone(), value, effect);
                    }
                }
            }
        }
    }

    /// Translates `value`, which is at `path` in the file, into the value of the schema key `target`.
    fn translate_value(
        &self,
        path: &str,
        target: &str,
        value: &Value,
        output: &mut Output<'_>,
    ) -> Option<Value> {
        let Some(schema) = tree::schema_at(self.schema, target) else {
            self.add_other(path, target, value, output);
            return None;
        };
        match value {
            Value::Object(section) if tree::is_section(schema) => {
                let kept = section.iter().filter_map(|(key, value)| {
                    let path = tree::joined(path, key);
                    // Legacy names are replaced here, because a section inside a list has no path at which they could be added
                    // later.
                    let key = self
                        .newer_name(target, key)
                        .filter(|newer| section.get(*newer).is_none())
                        .unwrap_or(key);
                    Some((
                        key.to_owned(),
                        self.translate_value(&path, &tree::joined(target, key), value, output)?,
                    ))
                });
                Some(Value::Object(kept.collect()))
            }
            Value::Array(items) if tree::is_section(schema) => {
                let items = items
                    .iter()
                    .map(|item| self.translate_value(path, target, item, output).unwrap_or_default());
                Some(items.collect())
            }
            _ => {
                let is_same = path == target;
                let effect =
                    if is_same { KeyEffect::Used } else { KeyEffect::UsedAs(target.to_owned().into()) };
                output.note(path.to_owned(), value, &effect);
                (!value.is_null()).then(|| value.clone())
            }
        }
    }

    /// Returns the newer name of `key` in the section `target`, if the key was only renamed within that section.
    fn newer_name(&self, target: &str, key: &str) -> Option<&str> {
        let former = tree::joined(target, key);
        let (_, effect) = self.others.iter().find(|(entry, _)| *entry == former)?;
        let KeyEffect::UsedAs(newer) = effect else { return None };
        newer.strip_prefix(target)?.strip_prefix('.').filter(|name| !name.contains('.'))
    }

    /// Notes the effect of a key that the schema does not have at `target`.
    fn add_other(&self, path: &str, target: &str, value: &Value, output: &mut Output<'_>) {
        if tree::is_section(value) && has_entries_below(self.others, target) {
            for (key, value) in value.as_object().into_iter().flatten() {
                self.translate_value(&tree::joined(path, key), &tree::joined(target, key), value, output);
            }
            return;
        }
        let effect = entry(self.others, target);
        if let (Some((rest, KeyEffect::UsedAs(newer))), false) = (effect, value.is_null()) {
            let newer = tree::joined(newer, rest);
            add(&mut output.legacy, &newer, value.clone());
            output.effects.push((path.to_owned(), KeyEffect::UsedAs(newer.into())));
            return;
        }
        if output.review(path, value, effect.map_or(&self.unknown, |(_, effect)| effect)) {
            return;
        }
        match (effect, &self.unknown) {
            // The key is rejected even if it is null or off, because it may be a misspelling of a key that has a default.
            (None, KeyEffect::Refused(_)) => output.effects.push((path.to_owned(), self.unknown.clone())),
            (None, unknown) => output.note(path.to_owned(), value, unknown),
            (Some((_, effect)), _) => output.note(path.to_owned(), value, effect),
        }
    }
}

struct Output<'a> {
    file: Value,
    /// Values of legacy keys under their current names. Values in `file` override them.
    legacy: Value,
    effects: Effects,
    reviewer: Reviewer<'a>,
}

impl Output<'_> {
    /// Records the reviewer's effect for a key. Returns whether the reviewer made a decision.
    fn review(&mut self, path: &str, value: &Value, effect: &KeyEffect) -> bool {
        (self.reviewer)(path, value, effect).map(|effect| self.effects.push(effect)).is_some()
    }

    fn note(&mut self, path: String, value: &Value, effect: &KeyEffect) {
        let effect = match effect {
            _ if value.is_null() => NO_VALUE,
            KeyEffect::Refused(_) if tree::is_off(value) => KeyEffect::NotNeeded("it is off".into()),
            effect => effect.clone(),
        };
        self.effects.push((path, effect));
    }
}

/// Adds `value` at `path` unless `file` already has a value there. Sections are merged key by key.
fn add(file: &mut Value, path: &str, value: Value) {
    let mut under = tree::empty();
    match path {
        "" => under = value,
        path => tree::set(&mut under, path, value),
    }
    tree::merge(&mut under, std::mem::take(file));
    *file = under;
}

/// Returns the part of `path` after the longest matching entry of `table`, and the effect of that entry.
fn entry<'t, 'p>(table: &'t Table<'_>, path: &'p str) -> Option<(&'p str, &'t KeyEffect)> {
    let entries = table.iter().filter_map(|(entry, effect)| Some((rest_after(entry, path)?, effect)));
    entries.min_by_key(|(rest, _)| rest.len()).map(|(rest, effect)| (rest.trim_start_matches('.'), effect))
}

/// Returns the part of `path` after a table's `entry`, or `None` if the entry does not match. For the entry
/// `server.a|b_`, the path `server.a.x` gives `.x`, and `server.b_y` gives `y`.
fn rest_after<'p>(entry: &str, path: &'p str) -> Option<&'p str> {
    if entry.is_empty() {
        return Some(path);
    }
    let (section, names) = entry.rsplit_once('.').unwrap_or(("", entry));
    let below = match section {
        "" => path,
        section => path.strip_prefix(section)?.strip_prefix('.')?,
    };
    names.split('|').find_map(|name| {
        let rest = below.strip_prefix(name)?;
        (rest.is_empty() || rest.starts_with('.') || name.ends_with('_')).then_some(rest)
    })
}

/// Appends `rest` to the table path `start`. A path that ends with `_` is a prefix of a name, so no dot is inserted.
fn append_path(start: &str, rest: &str) -> String {
    if start.ends_with('_') { format!("{start}{rest}") } else { tree::joined(start, rest) }
}

/// The paths that an entry of a table names in full.
pub fn paths_of(entry: &str) -> impl Iterator<Item = String> {
    let (section, names) = entry.rsplit_once('.').unwrap_or(("", entry));
    names.split('|').filter(|name| !name.ends_with('_')).map(move |name| tree::joined(section, name))
}

/// The paths in a file that `table` reads as the key `target`.
pub fn paths_for(table: &Table<'_>, target: &str) -> Vec<String> {
    let path = |(entry, effect): &(&str, KeyEffect)| {
        let KeyEffect::UsedAs(start) = effect else { return None };
        Some(append_path(entry, rest_after(start, target)?.trim_start_matches('.')))
    };
    table.iter().filter_map(path).filter(|path| !path.is_empty()).collect()
}

fn has_entries_below(table: &Table<'_>, path: &str) -> bool {
    table.iter().any(|(entry, _)| entry.strip_prefix(path).is_some_and(|rest| rest.starts_with('.')))
}

#[cfg(test)]
mod tests;
