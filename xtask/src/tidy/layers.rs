//! Checks imports between crates. A new import changes the architecture, so [`CRATES_PAGE`] has the one list of them.

use std::fs;
use std::path::Path;

const CRATES_PAGE: &str = "docs/internals/crates.md";

/// Folders of `crates`, from bottom to top. The last one is the crate of the program itself.
const LAYERS: [&str; 12] = [
    "core",
    "storage",
    "queries",
    "sources",
    "access",
    "ingestion",
    "analysis",
    "alerting",
    "archive",
    "serve",
    "app",
    "trefoil",
];

/// A crate of the program.
pub struct Crate {
    /// Name of its package.
    pub name: String,
    /// Its folder, relative to the root of the project.
    pub folder: String,
    /// Position of its layer in [`LAYERS`].
    layer: usize,
}

/// All crates in the folders of the layers.
pub fn crates(root: &Path) -> Vec<Crate> {
    let mut crates = Vec::new();
    for (layer, layer_name) in LAYERS.into_iter().enumerate() {
        let folder = format!("crates/{layer_name}");
        if root.join(&folder).join("Cargo.toml").exists() {
            crates.push(Crate { name: layer_name.to_owned(), folder, layer });
            continue;
        }
        let names = entries(&root.join(&folder)).into_iter();
        crates.extend(names.map(|name| Crate { folder: format!("{folder}/{name}"), name, layer }));
    }
    crates
}

fn entries(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

/// Reports imports from a higher layer or that [`CRATES_PAGE`] does not allow, and folders that are no layer.
pub fn check(root: &Path) -> Vec<String> {
    let strangers = entries(&root.join("crates")).into_iter().filter(|name| !LAYERS.contains(&name.as_str()));
    let mut findings: Vec<String> =
        strangers.map(|name| format!("crates/{name}: move it into the folder of a layer")).collect();
    let crates = crates(root);
    let page = fs::read_to_string(root.join(CRATES_PAGE)).unwrap_or_default();
    for Crate { name, folder, layer } in &crates {
        let Some(allowed) = allowed_imports(&page, name) else {
            findings.push(format!("{CRATES_PAGE}: add a row for the crate `{name}`"));
            continue;
        };
        let imports = imports(&fs::read_to_string(root.join(folder).join("Cargo.toml")).unwrap_or_default());
        for other in crates.iter().filter(|other| imports.contains(&other.name)) {
            if other.layer > *layer {
                findings
                    .push(format!("{folder}: must not import {}, which is in a higher layer", other.name));
            } else if allowed != ["all"] && !allowed.contains(&other.name.as_str()) {
                findings.push(format!("{folder}: must not import {}; see {CRATES_PAGE}", other.name));
            }
        }
    }
    findings
}

/// The last cell in the first row of a table that begins with the crate `name`.
fn allowed_imports<'a>(page: &'a str, name: &str) -> Option<Vec<&'a str>> {
    let start = format!("| `{name}` |");
    let row = page.lines().find(|line| line.starts_with(&start))?;
    Some(row.trim_end_matches('|').rsplit('|').next()?.split(',').map(str::trim).collect())
}

/// Names under `[dependencies]`. Tests may import more.
pub fn imports(manifest: &str) -> Vec<String> {
    let mut inside = false;
    let mut found = Vec::new();
    for line in manifest.lines() {
        if line.starts_with('[') {
            inside = line.trim() == "[dependencies]";
        } else if inside && let Some(end) = line.find(['.', ' ', '=']) {
            found.push(line[..end].to_owned());
        }
    }
    found
}

#[cfg(test)]
mod tests;
