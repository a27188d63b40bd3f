//! Checks that every stored format has a page in `docs/internals/format`.

use crate::source::Source;
use std::path::Path;

/// Reports missing pages.
pub fn check(root: &Path, sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| !source.is_test() && source.crate_name() != "xtask") {
        for page in format_pages(&source.text) {
            if !root.join(page).is_file() {
                findings.push(format!("{}: refers to {page}, which does not exist", source.path.display()));
            }
        }
        let has_magic_number =
            source.text.lines().any(|line| line.contains("const ") && line.contains("MAGIC"));
        if has_magic_number && format_pages(&source.text).is_empty() {
            findings.push(format!(
                "{}: declares a magic number, but refers to no page in docs/internals/format",
                source.path.display()
            ));
        }
    }
    findings
}

/// Paths of format pages in a text.
fn format_pages(text: &str) -> Vec<&str> {
    let begins = text.match_indices("docs/internals/format/").map(|(at, _)| &text[at..]);
    begins
        .filter_map(|rest| rest.find(".md").map(|end| &rest[..end + 3]))
        .filter(|page| !page.contains('\n'))
        .collect()
}

#[cfg(test)]
mod tests;
