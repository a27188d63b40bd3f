//! Builds the test programs of all packages, or of some.

use crate::packages::{PROGRAM, Package, STARTING_THE_PROGRAM};
use crate::{command, source};
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// No test may ask the metadata service of the machine for credentials.
pub const NO_METADATA_SERVICE: (&str, &str) = ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9");

/// A program of the test build.
#[derive(Clone, Debug, PartialEq)]
pub struct Program {
    pub path: PathBuf,
    /// Folder of its package, in which cargo runs it.
    pub package: PathBuf,
    /// Whether it runs tests. The server does not.
    pub has_tests: bool,
}

impl Program {
    /// Name of its package, which is that of the folder.
    pub fn package_name(&self) -> String {
        self.package.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Names of its tests. `options` narrow them.
    pub fn list_tests(&self, options: &[&str]) -> Result<Vec<String>, String> {
        let list = command::output(Command::new(&self.path).arg("--list").args(options))?;
        Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
    }
}

/// Builds the test programs of all packages but the `excluded` ones, and returns them.
pub fn all_programs(excluded: &[&str]) -> Result<Vec<Program>, String> {
    let mut options = vec!["--workspace".to_owned()];
    options.extend(excluded.iter().map(|package| format!("--exclude={package}")));
    build(&options)
}

/// Builds the test programs of `packages`, which compiles only them and their imports, and returns them.
pub fn programs_of(packages: &[&Package]) -> Result<Vec<Program>, String> {
    if packages.iter().any(|package| STARTING_THE_PROGRAM.contains(&package.name.as_str())) {
        command::build_debug()?;
    }
    build(&selection(packages)?)
}

/// The options of cargo that select the test programs of `packages`.
///
/// Cargo gives libraries the features that the named packages ask for, and compiles them again for other features. The program asks
/// for all that the workspace uses, so it is always named. It is not compiled unless one of its targets is named, too.
fn selection(packages: &[&Package]) -> Result<Vec<String>, String> {
    let mut options = BTreeSet::new();
    for package in packages {
        for target in test_targets(package) {
            options.extend([target, format!("--package={}", package.name)]);
        }
    }
    if options.is_empty() {
        let names: Vec<&str> = packages.iter().map(|package| package.name.as_str()).collect();
        return Err(format!("there are no tests in {}", names.join(", ")));
    }
    options.insert(format!("--package={PROGRAM}"));
    Ok(options.into_iter().collect())
}

/// The option of cargo for each target of `package` that has tests.
fn test_targets(package: &Package) -> Vec<String> {
    let folder = source::root().join(&package.folder);
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
    let section = |header: &str| manifest.split("\n[").find(|section| section.starts_with(header));
    let is_tested = |file: &str, header: &str| {
        folder.join(file).exists() && !section(header).is_some_and(|text| text.contains("\ntest = false"))
    };
    let mut targets = Vec::new();
    targets.extend(is_tested("src/lib.rs", "lib]").then(|| "--lib".to_owned()));
    targets.extend(is_tested("src/main.rs", "[bin]]").then(|| format!("--bin={}", package.name)));
    if let Some(declared) = section("[test]]") {
        targets.extend(declared.split('"').nth(1).map(|name| format!("--test={name}")));
        return targets;
    }
    for path in fs::read_dir(folder.join("tests")).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if path.extension().is_some_and(|extension| extension == "rs") || path.join("main.rs").exists() {
            targets.extend(path.file_stem().map(|name| format!("--test={}", name.display())));
        }
    }
    targets
}

fn build(selection: &[String]) -> Result<Vec<Program>, String> {
    let mut cargo = Command::new("cargo");
    cargo.args(["test", "--no-run", "--message-format=json-render-diagnostics"]).args(selection);
    let done = cargo.current_dir(source::root()).stderr(Stdio::inherit()).output();
    let done = done.map_err(|error| format!("cargo cannot be started: {error}"))?;
    if !done.status.success() {
        return Err("the tests do not compile".to_owned());
    }
    let programs: Vec<Program> =
        String::from_utf8_lossy(&done.stdout).lines().filter_map(parse_program).collect();
    if !programs.iter().any(|program| program.has_tests) {
        return Err("the messages of cargo name no test program".to_owned());
    }
    Ok(programs)
}

/// Reads one of cargo's JSON messages. A path with an escaped character is misread, and then fails to open.
fn parse_program(message: &str) -> Option<Program> {
    let between = |start: &str, end: char| Some(message.split_once(start)?.1.split_once(end)?.0);
    Some(Program {
        path: between(r#""executable":""#, '"')?.into(),
        package: between(r#""manifest_path":""#, '"')?.strip_suffix("Cargo.toml")?.into(),
        has_tests: between(r#""profile":{"#, '}')?.contains(r#""test":true"#),
    })
}

#[cfg(test)]
mod tests;
