//! Finds import cycles between the top-level modules of a crate, which the compiler allows.

use crate::source::Source;
use std::collections::{BTreeMap, BTreeSet};

/// Imported modules of each module.
type Imports<'a> = BTreeMap<&'a str, BTreeSet<String>>;

/// Reports one cycle per crate.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut crates: BTreeMap<&str, Imports<'_>> = BTreeMap::new();
    for source in sources.iter().filter(|s| !s.is_test() && !["lib", "main"].contains(&s.top_module())) {
        let modules = crates.entry(source.crate_name()).or_default();
        modules.entry(source.top_module()).or_default().extend(imported_modules(source));
    }
    let mut findings = Vec::new();
    for (name, modules) in &crates {
        for module in modules.keys() {
            if let Some(path) = find_cycle(modules, module) {
                findings.push(format!("crate {name}: modules import each other: {}", path.join(" -> ")));
                break;
            }
        }
    }
    findings
}

/// Top-level modules that a file names as `crate::module`, outside of comments.
fn imported_modules(source: &Source) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for line in source.text.lines().filter(|line| !line.trim_start().starts_with("//")) {
        for (at, _) in line.match_indices("crate::") {
            let part_of_word = line[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == '$');
            let rest = &line[at + "crate::".len()..];
            let names: Vec<&str> = match rest.strip_prefix('{') {
                Some(list) => {
                    list.split(',').map(|item| item.trim().split("::").next().unwrap_or("")).collect()
                }
                None => vec![rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or("")],
            };
            let modules = names.into_iter().filter(|name| name.starts_with(|c: char| c.is_ascii_lowercase()));
            found.extend(modules.filter(|_| !part_of_word).map(str::to_owned));
        }
    }
    found.remove(source.top_module());
    found
}

/// An import path from `start` back to itself.
fn find_cycle(imports: &Imports<'_>, start: &str) -> Option<Vec<String>> {
    let mut paths = vec![vec![start.to_owned()]];
    let mut seen = BTreeSet::new();
    while let Some(path) = paths.pop() {
        let last = path.last()?.clone();
        for next in imports.get(last.as_str()).into_iter().flatten() {
            let mut longer = path.clone();
            longer.push(next.clone());
            if next == start {
                return Some(longer);
            }
            if seen.insert(next.clone()) {
                paths.push(longer);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests;
