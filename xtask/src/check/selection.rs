//! Chooses the steps and tests for a set of changed files. In doubt it chooses more.

use crate::ci::steps::STEPS;
use crate::inputs::{self, WORKSPACE_FILES, is_documentation};
use crate::packages::{self, PROGRAM, Package};
use crate::source::Source;
use crate::suites::{self, ALERTING, CLUSTER, COLLECTION, STORAGE};
use crate::test_run::PROCESS_TESTS;
use std::collections::{BTreeMap, BTreeSet};

/// The module of process tests that runs after every change of the program. It starts a server, and runs the commands against it.
const SMOKE_TESTS: &str = "command_line";
/// The modules of process tests that guard stored data, pages and counts, after the paths that they guard.
const GUARDS: &[(&[&str], &[&str])] = &[
    (STORAGE, &["chaos", "crash", "earlier_release", "life_cycle", "marker"]),
    (CLUSTER, &["chaos", "cluster", "crash", "life_cycle"]),
    (ALERTING, &["alert_histories", "alerts", "cluster_alerts"]),
    (COLLECTION, &["shop"]),
];
/// The settings of the formatter and the linter.
const LINT_SETTINGS: &[&str] = &["clippy.toml", "rustfmt.toml"];

/// The parts of the project that the choice depends on.
pub struct Project {
    pub packages: Vec<Package>,
    /// The Rust files.
    pub sources: Vec<Source>,
    /// Whether the working tree has a path. A changed file may have been deleted.
    pub exists: fn(&str) -> bool,
}

impl Project {
    fn package_of(&self, file: &str) -> Option<&Package> {
        packages::containing(&self.packages, file)
    }
}

/// How much of a step runs.
#[derive(Debug, PartialEq)]
pub enum Scope {
    All,
    /// The arguments that narrow its command.
    Parts(BTreeSet<String>),
}

impl Scope {
    fn of(parts: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self::Parts(parts.into_iter().map(Into::into).collect())
    }
}

/// The steps to run. None has an empty set of parts.
#[derive(Default)]
pub struct Selection {
    pub steps: BTreeMap<&'static str, Scope>,
    /// Files for which every step runs, because no rule knows them.
    pub unknown_files: Vec<String>,
}

impl Selection {
    pub fn of(files: &BTreeSet<String>, project: &Project) -> Self {
        let mut selection = Self::default();
        selection.add("tidy", Scope::All);
        for file in files {
            let is_for_steps = selection.add_steps(file, project);
            let is_rust =
                inputs::starts_with_any(file, &[WORKSPACE_FILES, LINT_SETTINGS, &["crates/"]].concat())
                    || project.package_of(file).is_some();
            if is_rust {
                selection.add("format", Scope::All);
                selection.add("lints", Scope::All);
            }
            let is_for_tests = selection.add_tests(file, project);
            if !is_rust && !is_for_steps && !is_for_tests && !is_documentation(file) {
                selection.unknown_files.push(file.clone());
            }
        }
        if !selection.unknown_files.is_empty() {
            let checks = STEPS.iter().filter(|step| !step.is_preparation());
            selection.steps = checks.map(|step| (step.name, Scope::All)).collect();
        }
        selection
    }

    fn add(&mut self, step: &'static str, scope: Scope) {
        match (self.steps.get_mut(step), scope) {
            (Some(Scope::All), _) => {}
            (Some(Scope::Parts(parts)), Scope::Parts(more)) => parts.extend(more),
            (None, Scope::Parts(parts)) if parts.is_empty() => {}
            (_, scope) => drop(self.steps.insert(step, scope)),
        }
    }

    /// Adds the steps whose paths include `file`, and returns whether there are any.
    fn add_steps(&mut self, file: &str, project: &Project) -> bool {
        let mut is_known = false;
        for step in STEPS {
            let is_for_suite = suites::find(step.name).is_some_and(|suite| suite.has_path(file));
            if !is_for_suite && !inputs::starts_with_any(file, step.paths) {
                continue;
            }
            is_known = true;
            let scope = match step.name {
                // These suites are too slow for each change of the server.
                "scenes" | "guides" | "deploy" | "pods" if file.starts_with("crates/") => continue,
                // The UI knows which scenes depend on a file.
                "scenes" => Scope::of([file]),
                "guides" => guides(file, project),
                _ => Scope::All,
            };
            self.add(step.name, scope);
        }
        is_known
    }

    /// Adds the Rust tests that depend on `file`, and returns whether there are any.
    fn add_tests(&mut self, file: &str, project: &Project) -> bool {
        if inputs::starts_with_any(file, WORKSPACE_FILES) {
            self.add("tests", Scope::All);
            return true;
        }
        // A change of a file is like a change of the sources that read it.
        let reads_it = |code| inputs::outside_paths(code).iter().any(|path| inputs::leads_to(path, file));
        let readers = project.sources.iter().filter(|source| reads_it(&source.text));
        let mut is_known = false;
        for path in readers.filter_map(|source| source.path.to_str()).chain([file]) {
            if let Some(package) = project.package_of(path) {
                is_known = true;
                self.add("tests", Scope::of(tests(path, package, project)));
            } else if path.starts_with("crates/") {
                // Its package has been removed or moved.
                is_known = true;
                self.add("tests", Scope::All);
            }
        }
        is_known
    }
}

/// The arguments of `cargo x test` for a change of `file` in `package`.
fn tests(file: &str, package: &Package, project: &Project) -> Vec<String> {
    if let Some(module) = process_test_module(file) {
        return changed_process_tests(module, project);
    }
    if package.name != PROGRAM && inputs::is_test_file(file) {
        return vec![package.name.clone()];
    }
    let mut names = packages::with_importers(&project.packages, &package.name);
    let mut modules = BTreeSet::new();
    if names.remove(PROGRAM) {
        // The module `rule_limits` is about `alerting/rules/src/store.rs` and `serve/api_alerts/src/rules/listing.rs`.
        let subjects = if file.ends_with(".rs") { file } else { &package.name };
        let subjects: Vec<&str> = subjects.split(['/', '_', '.']).map(singular).collect();
        let is_about = |module: &&str| module.split('_').any(|word| subjects.contains(&singular(word)));
        modules
            .extend(process_tests(project).map(|(module, _)| module).filter(is_about).chain([SMOKE_TESTS]));
        let guards = GUARDS.iter().filter(|(paths, _)| inputs::starts_with_any(file, paths));
        modules.extend(guards.flat_map(|(_, modules)| modules.iter().copied()));
    }
    names
        .into_iter()
        .map(str::to_owned)
        .chain(modules.iter().map(|module| format!("{PROGRAM}/{module}")))
        .collect()
}

fn singular(word: &str) -> &str {
    word.strip_suffix('s').unwrap_or(word)
}

/// The top-level module of a file of the process tests.
fn process_test_module(file: &str) -> Option<&str> {
    file.strip_prefix(PROCESS_TESTS)?.split(['/', '.']).next()
}

/// The module and the text of each file of the process tests, except for the list of modules.
fn process_tests(project: &Project) -> impl Iterator<Item = (&str, &str)> {
    let files = project.sources.iter();
    let modules =
        files.filter_map(|source| Some((process_test_module(source.path.to_str()?)?, &*source.text)));
    modules.filter(|(module, _)| *module != "main")
}

/// The module `changed`, and the modules that use it.
fn changed_process_tests(changed: &str, project: &Project) -> Vec<String> {
    if !process_tests(project).any(|(module, _)| module == changed) {
        return vec![PROGRAM.to_owned()];
    }
    let mut modules = BTreeSet::from([changed]);
    let mut unvisited = vec![changed];
    while let Some(used) = unvisited.pop() {
        for (module, code) in process_tests(project) {
            if uses_module(code, used) && modules.insert(module) {
                unvisited.push(module);
            }
        }
    }
    modules.iter().map(|module| format!("{PROGRAM}/{module}")).collect()
}

/// Whether `code` names `module` as `crate::module`, or within `crate::{…};`.
fn uses_module(code: &str, module: &str) -> bool {
    code.split("crate::").skip(1).any(|rest| {
        let mut words =
            rest.split(';').next().unwrap_or_default().split(|c: char| !c.is_alphanumeric() && c != '_');
        if rest.starts_with('{') { words.any(|word| word == module) } else { words.next() == Some(module) }
    })
}

/// A changed page, or the page of a changed plan.
fn guides(file: &str, project: &Project) -> Scope {
    let page = match file.strip_prefix("tests/guides/pages/").and_then(|name| name.strip_suffix(".toml")) {
        Some("README") => "README.md".to_owned(),
        Some(name) => format!("docs/guide/{name}.md"),
        None if file == "README.md" || file.starts_with("docs/guide/") && file.ends_with(".md") => {
            file.to_owned()
        }
        None if is_documentation(file) => return Scope::Parts(BTreeSet::new()),
        None => return Scope::All,
    };
    if (project.exists)(&page) { Scope::of([page]) } else { Scope::All }
}

#[cfg(test)]
mod tests;
