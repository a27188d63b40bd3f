//! `cargo x tidy`: checks rules of the project that the compiler does not know. Each check returns one line per
//! finding.

mod banned;
mod clocks;
mod cycles;
mod dependencies;
mod guide_links;
mod layers;
mod links;
mod manual;
mod names;
mod outside_paths;
mod pages;
mod platform;
mod signal_comparisons;
mod sizes;
mod tenant_state;
mod terms;
mod test_switches;
mod tuple_bindings;
mod wording;

use crate::{monitoring, source};

/// Runs all checks.
pub fn run() -> Result<(), String> {
    let findings = findings();
    if findings.is_empty() {
        println!("tidy: no findings");
        return Ok(());
    }
    Err(format!("{}\ntidy: {} finding(s)", findings.join("\n"), findings.len()))
}

fn findings() -> Vec<String> {
    let sources = source::all();
    let fuzz_targets = source::below(&["fuzz/fuzz_targets"], &["rs"]);
    let markdown = source::markdown();
    let ui = source::below(&["ui/src"], &["svelte", "ts"]);
    let mut findings = layers::check(&source::root());
    findings.extend(banned::check(&sources));
    findings.extend(outside_paths::check(&sources));
    findings.extend(outside_paths::check(&fuzz_targets));
    findings.extend(clocks::check(&sources));
    findings.extend(cycles::check(&sources));
    findings.extend(dependencies::check(&source::root(), &sources));
    findings.extend(tenant_state::check(&sources));
    findings.extend(test_switches::check(&source::root(), &sources));
    findings.extend(names::check(&sources));
    findings.extend(signal_comparisons::check(&sources));
    findings.extend(pages::check(&source::root(), &sources));
    findings.extend(platform::check(&sources));
    findings.extend(links::check(&source::root(), &markdown));
    findings.extend(manual::check(&markdown));
    findings.extend(terms::check(&markdown));
    findings.extend(terms::check(&ui));
    findings.extend(guide_links::check(&source::root(), sources.iter().chain(&ui)));
    findings.extend(wording::check(&sources));
    findings.extend(monitoring::check(&sources));
    findings.extend(sizes::check(&sources));
    findings.extend(tuple_bindings::check(&sources));
    findings.extend(tuple_bindings::check(&fuzz_targets));
    findings
}

#[cfg(test)]
mod tests;
