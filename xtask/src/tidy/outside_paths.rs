//! Finds relative paths that leave the repository. A clone has nothing beside it.

use crate::source::Source;

/// The first parts of a source's path below its package.
const PACKAGE_ENTRIES: &[&str] = &["src", "tests", "examples", "fuzz_targets", "build.rs"];
/// Code before a path that starts at the folder of the source file. Other paths start at the folder of the package.
const FROM_FILE: &[&str] = &["include!(", "include_str!(", "include_bytes!(", "concat!(", "#[path ="];

/// Reports strings that begin with more `..` than their starting folder is deep.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.text.contains("../")) {
        let is_folder = |part: &&std::ffi::OsStr| !PACKAGE_ENTRIES.iter().any(|entry| part == entry);
        let package_depth = source.path.iter().take_while(is_folder).count();
        let file_depth = source.path.iter().count() - 1;
        let mut before = "";
        for (number, line) in (1..).zip(source.text.lines()) {
            // Raw strings quote code, whose paths start elsewhere.
            let code = line.split_once("r#\"").map_or(line, |(code, _)| code);
            for piece in code.split('"').map(str::trim).filter(|piece| !piece.is_empty()) {
                let is_from_file = FROM_FILE.iter().any(|start| before.ends_with(start));
                if steps_up(piece) > if is_from_file { file_depth } else { package_depth } {
                    findings.push(format!(
                        "{}:{number}: {piece} leaves the repository; name outside data with a `testkit::Corpus`",
                        source.path.display()
                    ));
                }
                before = piece;
            }
        }
    }
    findings
}

/// The number of `..` at the start of `path`, which may follow a slash or a placeholder for the starting folder.
fn steps_up(path: &str) -> usize {
    let is_start = |part: &&str| ["", "."].contains(part) || part.starts_with('{');
    path.split('/').skip_while(is_start).take_while(|part| *part == "..").count()
}

#[cfg(test)]
mod tests;
