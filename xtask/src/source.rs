//! Source files of the project.

use std::fs;
use std::path::{Path, PathBuf};

/// One source file.
pub struct Source {
    /// Path relative to the root of the project.
    pub path: PathBuf,
    /// Content of the file.
    pub text: String,
}

impl Source {
    /// Whether the file contains tests or benchmarks instead of product code.
    pub fn is_test(&self) -> bool {
        let parts: Vec<&str> = self.path.iter().filter_map(|part| part.to_str()).collect();
        let is_test_module =
            self.path.file_name().is_some_and(|name| name == "tests.rs" || name == "testing.rs");
        is_test_module || parts.iter().any(|part| ["tests", "bench"].contains(part))
    }

    /// Name of the crate.
    pub fn crate_name(&self) -> &str {
        let parts = self.path.iter().filter_map(|part| part.to_str());
        parts.take_while(|part| !["src", "tests", "build.rs"].contains(part)).last().unwrap_or_default()
    }

    /// The text before the tests that stand at the end of the file.
    pub fn product_text(&self) -> &str {
        self.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default()
    }

    /// Top-level module of the crate that contains the file. `lib` or `main` for the root of the crate.
    pub fn top_module(&self) -> &str {
        let after_src = self.path.iter().skip_while(|part| *part != "src").nth(1);
        let name = after_src.and_then(|part| part.to_str()).unwrap_or_default();
        name.strip_suffix(".rs").unwrap_or(name)
    }
}

/// Root directory of the project.
pub fn root() -> PathBuf {
    let xtask = Path::new(env!("CARGO_MANIFEST_DIR"));
    xtask.parent().unwrap_or(xtask).to_owned()
}

/// Reads all Rust files of the crates, the benchmarks and xtask.
pub fn all() -> Vec<Source> {
    below(&["crates", "bench", "testkit", "xtask"], &["rs"])
}

/// Reads the Markdown files of the root, and those below `docs` and `tests`.
pub fn markdown() -> Vec<Source> {
    let mut pages: Vec<Source> = entries(&root()).filter_map(|path| read(&path, &["md"])).collect();
    pages.extend(below(&["docs", "tests"], &["md"]));
    pages
}

/// Reads the files below `directories` that have one of the `extensions`.
pub fn below(directories: &[&str], extensions: &[&str]) -> Vec<Source> {
    let mut paths: Vec<PathBuf> = directories.iter().map(|directory| root().join(directory)).collect();
    let mut sources = Vec::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(entries(&path));
        } else {
            sources.extend(read(&path, extensions));
        }
    }
    sources.sort_by(|a, b| a.path.cmp(&b.path));
    sources
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

fn read(path: &Path, extensions: &[&str]) -> Option<Source> {
    if !extensions.contains(&path.extension()?.to_str()?) {
        return None;
    }
    Some(Source { path: path.strip_prefix(root()).ok()?.to_owned(), text: fs::read_to_string(path).ok()? })
}
