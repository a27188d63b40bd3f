//! Finds meaningless module names, missing module docs, and signals in crates that must treat all signals
//! alike.

use crate::source::Source;

/// Module names that say nothing about the content.
const MEANINGLESS_NAMES: &[&str] = &["common", "util", "utils", "helper", "helpers", "manager", "misc"];
/// Crates that treat all signals alike: they store rows and move them between nodes.
const GENERIC_CRATES: &[&str] = &["wal", "outbox", "bucket", "index", "store", "cluster"];
/// Words for signals in type names.
const SIGNAL_WORDS: &[&str] = &["Line", "Sample", "Span"];
/// Paths that refer to a single signal.
const SIGNAL_PATHS: &[&str] =
    &["Signal::Line", "Signal::Sample", "Signal::Span", "model::sample", "model::span", "model::attribute"];

/// Reports names and missing module docs.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources {
        let path = source.path.display();
        let stem = source.path.file_stem().and_then(|stem| stem.to_str()).unwrap_or_default();
        let folder =
            source.path.parent().and_then(|p| p.file_name()).and_then(|n| n.to_str()).unwrap_or_default();
        if MEANINGLESS_NAMES.contains(&stem) || MEANINGLESS_NAMES.contains(&folder) {
            findings.push(format!("{path}: name the module after its content"));
        }
        if source.is_test() {
            continue;
        }
        if !source.text.trim_start().starts_with("//!") {
            findings.push(format!("{path}: add module docs (//!)"));
        }
        if GENERIC_CRATES.contains(&source.crate_name()) {
            let named = SIGNAL_PATHS.iter().filter(|path| source.text.contains(**path));
            findings.extend(named.map(|name| {
                format!("{path}: uses {name}, but {} must treat all signals alike", source.crate_name())
            }));
            findings.extend(declared_types(&source.text).filter(|name| names_signal(name)).map(|name| {
                format!(
                    "{path}: type {name} is named after a signal, but {} must treat all signals alike",
                    source.crate_name()
                )
            }));
        }
    }
    findings
}

/// Names of the types declared in a file.
fn declared_types(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| {
        let line = line.trim_start().trim_start_matches("pub(crate) ").trim_start_matches("pub ");
        let rest = ["struct ", "enum ", "trait ", "type "].iter().find_map(|word| line.strip_prefix(word))?;
        rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()
    })
}

/// Whether a name in camel case contains the word for a signal.
fn names_signal(name: &str) -> bool {
    SIGNAL_WORDS.iter().any(|word| {
        name.match_indices(word).any(|(at, _)| {
            let rest = &name[at + word.len()..];
            let rest = rest.strip_prefix('s').unwrap_or(rest);
            rest.is_empty() || rest.starts_with(|c: char| c.is_ascii_uppercase())
        })
    })
}

#[cfg(test)]
mod tests;
