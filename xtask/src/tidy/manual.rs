//! Checks that an index lists every page of the manual.

use super::links;
use crate::source::Source;
use std::path::{Path, PathBuf};

/// Folders with an index, innermost first. A page belongs to the first index that is above it and is not the page itself.
const INDEXED_FOLDERS: [&str; 2] = ["docs/internals", "docs"];

pub fn check(pages: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for page in pages {
        let Some((index, name)) = find_index(&page.path) else { continue };
        let path = page.path.display();
        let listed = pages.iter().find(|page| page.path == index).map(|index| links::links(&index.text));
        if !listed.unwrap_or_default().iter().any(|link| Path::new(link) == name) {
            findings.push(format!("{path}: the index lacks this page; link it from {}", index.display()));
        }
    }
    findings
}

/// Returns the index that must list `page`, and the link with which it does.
fn find_index(page: &Path) -> Option<(PathBuf, &Path)> {
    INDEXED_FOLDERS.into_iter().find_map(|folder| {
        let index = Path::new(folder).join("README.md");
        let name = page.strip_prefix(folder).ok()?;
        (index != page).then_some((index, name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(path: &str, text: &str) -> Source {
        Source { path: path.into(), text: text.to_owned() }
    }

    fn findings(path: &str, text: &str) -> Vec<String> {
        check(&[
            page("docs/README.md", "[a](guide/a.md), [b](reference/b.md), [c](internals/README.md)"),
            page("docs/internals/README.md", "[a](design/a.md)"),
            page(path, text),
        ])
    }

    #[test]
    fn pages_below_docs_must_be_in_the_index() {
        assert!(findings("docs/guide/a.md", "").is_empty());
        assert!(findings("CONTRIBUTING.md", "").is_empty());
        assert!(findings("docs/guide/b.md", "")[0].ends_with("from docs/README.md"));
    }

    #[test]
    fn internals_have_their_own_index_which_the_manual_lists() {
        assert!(findings("docs/internals/design/a.md", "").is_empty());
        assert!(findings("docs/internals/design/b.md", "")[0].ends_with("from docs/internals/README.md"));
        let unlisted = check(&[page("docs/README.md", ""), page("docs/internals/README.md", "")]);
        assert!(unlisted[0].ends_with("from docs/README.md"));
    }
}
