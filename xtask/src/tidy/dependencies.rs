//! Dependencies that no source file of their crate uses.

use super::layers;
use crate::source::Source;
use std::fs;
use std::path::Path;

pub fn check(root: &Path, sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for layers::Crate { name, folder, .. } in layers::crates(root) {
        let manifest = fs::read_to_string(root.join(&folder).join("Cargo.toml")).unwrap_or_default();
        let own: Vec<&Source> = sources.iter().filter(|source| source.crate_name() == name).collect();
        for dependency in layers::imports(&manifest) {
            let path = format!("{}::", dependency.replace('-', "_"));
            // The macro for settings expands to code that uses serde.
            let is_used =
                |text: &str| has_path(text, &path) || dependency == "serde" && text.contains("settings!");
            if !own.iter().any(|source| is_used(&source.text)) {
                findings.push(format!("{folder}: nothing uses the dependency {dependency}; remove it"));
            }
        }
    }
    findings
}

/// Whether `text` contains `path` and no longer name that ends with it.
fn has_path(text: &str, path: &str) -> bool {
    text.match_indices(path).any(|(at, _)| {
        let before = text[..at].chars().next_back();
        !before.is_some_and(|c| c.is_alphanumeric() || c == '_')
    })
}

#[cfg(test)]
mod tests;
