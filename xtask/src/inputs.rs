//! The files on which the result of a test or a suite depends. In doubt, a file counts.

use crate::packages::{self, Package};
use crate::source::{self, Source};
use crate::{command, git};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// Files that can change the result of every Rust test.
pub const WORKSPACE_FILES: &[&str] = &["Cargo.toml", "Cargo.lock", ".cargo/"];
/// The tests of this package check the whole repository.
const READER_OF_ALL: &str = "xtask";
/// Scripts in these folders use each other, so a test that names one file depends on the whole folder.
const SCRIPT_FOLDERS: &[&str] = &["tests/", "deploy/", "ui/", ".ci/"];

/// The files of the working tree.
pub struct Inputs {
    pub packages: Vec<Package>,
    files: Vec<InputFile>,
}

struct InputFile {
    path: String,
    hash: String,
    /// The name of the package that contains it.
    package: Option<String>,
    /// The [`outside_paths`] in its code.
    reads: Vec<String>,
}

impl Inputs {
    pub fn read() -> Result<Self, String> {
        let root = source::root();
        let (links, files): (Vec<String>, Vec<String>) =
            git::files(&root)?.into_iter().partition(|path| root.join(path).is_symlink());
        let mut hash_all = git::command(&root, &["hash-object", "--stdin-paths"]);
        let hashes = command::filter(&mut hash_all, &files.join("\n"))?;
        // The target of a link stands for its hash.
        let target = |link: &String| root.join(link).read_link().unwrap_or_default().display().to_string();
        let targets: Vec<String> = links.iter().map(target).collect();
        let paths = files.iter().chain(&links).map(String::as_str);
        let hashes = hashes.lines().chain(targets.iter().map(String::as_str));
        Ok(Self::new(packages::all(), paths.zip(hashes), &source::all()))
    }

    fn new<'a>(
        packages: Vec<Package>,
        hashes: impl Iterator<Item = (&'a str, &'a str)>,
        sources: &[Source],
    ) -> Self {
        let codes: BTreeMap<_, _> =
            sources.iter().map(|source| (source.path.to_string_lossy(), &source.text)).collect();
        let file = |(path, hash): (&str, &str)| InputFile {
            path: path.to_owned(),
            hash: hash.to_owned(),
            package: packages::containing(&packages, path).map(|package| package.name.clone()),
            reads: codes.get(path).map(|code| outside_paths(code)).unwrap_or_default(),
        };
        let files = hashes.map(file).collect();
        Self { packages, files }
    }

    /// The hash and the path of each file that `is_input` accepts.
    pub fn list(&self, is_input: impl Fn(&str) -> bool) -> String {
        self.list_files(|file| is_input(&file.path))
    }

    fn list_files(&self, is_input: impl Fn(&InputFile) -> bool) -> String {
        self.files.iter().filter(|file| is_input(file)).fold(String::new(), |mut list, file| {
            let _ = writeln!(list, "{} {}", file.hash, file.path);
            list
        })
    }

    /// The list of the files that the tests of `package` are compiled from, and of those that this code names.
    pub fn of_tests(&self, package: &Package) -> String {
        if package.name == READER_OF_ALL {
            return self.list(|_| true);
        }
        let imports = packages::with_imports(&self.packages, package);
        let is_compiled = |file: &InputFile| {
            let is_imported = |name: &str| imports.contains(name) && !is_test_file(&file.path);
            file.package.as_deref().is_some_and(|name| name == package.name || is_imported(name))
        };
        let compiled = self.files.iter().filter(|file| is_compiled(file));
        let named: BTreeSet<&str> =
            compiled.flat_map(|file| &file.reads).map(|path| with_its_scripts(path)).collect();
        self.list_files(|file| {
            is_compiled(file)
                || starts_with_any(&file.path, WORKSPACE_FILES)
                || named.iter().any(|path| leads_to(path, &file.path))
        })
    }
}

pub fn starts_with_any(file: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| file.starts_with(start))
}

/// Whether `file`, which is in a package, is compiled only into the tests of that package.
pub fn is_test_file(file: &str) -> bool {
    file.contains("/tests/") || file.ends_with("/tests.rs")
}

/// Whether `file` is a page for people. A check that reads one names it.
pub fn is_documentation(file: &str) -> bool {
    file.starts_with("docs/") || file.ends_with(".md") && !file.starts_with("crates/") || file == "LICENSE"
}

/// The paths in the strings of `code` that begin with `../`, without these steps, and up to their first placeholder.
pub fn outside_paths(code: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for text in code.lines().filter(|line| line.contains("../")).flat_map(|line| line.split('"').skip(1)) {
        let Some((steps, path)) = text.rsplit_once("../") else { continue };
        match path.split('{').next().unwrap_or_default() {
            // The code walks through other packages.
            ".." => paths.push("crates/".to_owned()),
            "" if steps.ends_with("../") => paths.push("crates/".to_owned()),
            "" => {}
            start => paths.push(start.to_owned()),
        }
    }
    paths
}

/// Whether one of the [`outside_paths`] can mean `file`. It may begin in any folder, and a placeholder may complete it.
pub fn leads_to(path: &str, file: &str) -> bool {
    file.starts_with(path) || file.match_indices(path).any(|(at, _)| file[..at].ends_with('/'))
}

fn with_its_scripts(path: &str) -> &str {
    SCRIPT_FOLDERS.iter().find(|folder| format!("{path}/").starts_with(*folder)).copied().unwrap_or(path)
}

#[cfg(test)]
mod tests;
