//! The packages of the workspace, and which imports which, as their manifests say.

use crate::source;
use std::collections::BTreeSet;
use std::fs;

/// A member of the workspace.
#[derive(Debug, Default)]
pub struct Package {
    /// The name of the package and of its folder.
    pub name: String,
    /// Relative to the root of the project, with a slash at its end.
    pub folder: String,
    pub imports: Vec<String>,
    /// Packages that only its tests import.
    pub test_imports: Vec<String>,
    pub has_doc_tests: bool,
}

/// The package of the program.
pub const PROGRAM: &str = "trefoil";
/// Packages whose tests start the program. A manifest cannot say that, because the program is no library.
pub const STARTING_THE_PROGRAM: &[&str] = &["simulation"];

impl Package {
    /// Reads the imports from the text of a manifest.
    pub fn parse(folder: &str, manifest: &str) -> Self {
        let name = folder.rsplit('/').next().unwrap_or_default().to_owned();
        let mut package = Self { name, folder: format!("{folder}/"), ..Self::default() };
        let mut section = "";
        for line in manifest.lines().map(str::trim) {
            let key = line.split(['.', ' ', '=']).next().unwrap_or_default().to_owned();
            if line.starts_with('[') {
                section = line;
            } else if section.ends_with("dev-dependencies]") {
                package.test_imports.push(key);
            } else if section.ends_with("dependencies]") {
                package.imports.push(key);
            }
        }
        if STARTING_THE_PROGRAM.contains(&package.name.as_str()) {
            package.test_imports.push(PROGRAM.to_owned());
        }
        package
    }
}

/// All members of the workspace.
pub fn all() -> Vec<Package> {
    let root = source::root();
    let mut packages = Vec::new();
    let workspace = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    let members = workspace.split_once("\nmembers = [").and_then(|(_, rest)| rest.split(']').next());
    let patterns = members.unwrap_or_default().split('"').skip(1).step_by(2);
    let mut folders: Vec<String> =
        patterns.map(|pattern| pattern.trim_end_matches("/*").to_owned()).collect();
    while let Some(folder) = folders.pop() {
        let path = root.join(&folder);
        if let Ok(manifest) = fs::read_to_string(path.join("Cargo.toml")) {
            let has_doc_tests = path.join("src/lib.rs").exists() && !manifest.contains("doctest = false");
            packages.push(Package { has_doc_tests, ..Package::parse(&folder, &manifest) });
        } else {
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            folders.extend(entries.map(|entry| format!("{folder}/{}", entry.file_name().display())));
        }
    }
    packages
}

/// The package that contains `file`. Packages can be nested.
pub fn containing<'a>(packages: &'a [Package], file: &str) -> Option<&'a Package> {
    let around = packages.iter().filter(|package| file.starts_with(&package.folder));
    around.max_by_key(|package| package.folder.len())
}

/// `package`, and the packages whose code its tests contain.
pub fn with_imports<'a>(packages: &'a [Package], package: &'a Package) -> BTreeSet<&'a str> {
    let mut names = BTreeSet::from([package.name.as_str()]);
    let mut unvisited: Vec<&String> = package.imports.iter().chain(&package.test_imports).collect();
    while let Some(name) = unvisited.pop() {
        if let Some(imported) = packages.iter().find(|package| package.name == *name)
            && names.insert(name)
        {
            unvisited.extend(&imported.imports);
        }
    }
    names
}

/// The package `name`, and the packages whose code or tests contain its code.
pub fn with_importers<'a>(packages: &'a [Package], name: &'a str) -> BTreeSet<&'a str> {
    let mut names = BTreeSet::from([name]);
    let mut unvisited = vec![name];
    while let Some(imported) = unvisited.pop() {
        for package in packages.iter().filter(|package| package.imports.iter().any(|name| name == imported)) {
            if names.insert(&package.name) {
                unvisited.push(&package.name);
            }
        }
    }
    // The tests of a package are no part of its importers.
    let tests_import =
        |package: &&Package| package.test_imports.iter().any(|name| names.contains(name.as_str()));
    let testers: Vec<&str> =
        packages.iter().filter(tests_import).map(|package| package.name.as_str()).collect();
    names.extend(testers);
    names
}
