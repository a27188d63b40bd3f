//! Checks that the index of the manual lists every page, and that guides stay short.

use super::links;
use crate::source::Source;
use std::path::Path;

const INDEX: &str = "docs/README.md";
const MAX_GUIDE_WORDS: usize = 1500;

pub fn check(pages: &[Source]) -> Vec<String> {
    let index = pages.iter().find(|page| page.path == Path::new(INDEX));
    let listed = index.map(|index| links::links(&index.text)).unwrap_or_default();
    let mut findings = Vec::new();
    for page in pages.iter().filter(|page| page.path != Path::new(INDEX)) {
        let Ok(name) = page.path.strip_prefix("docs") else { continue };
        let path = page.path.display();
        if !listed.iter().any(|link| Path::new(link) == name) {
            findings.push(format!("{path}: the index lacks this page; link it from {INDEX}"));
        }
        let words = count_words(&page.text);
        if name.starts_with("guide") && words > MAX_GUIDE_WORDS {
            findings.push(format!(
                "{path}: {words} words, but a guide has at most {MAX_GUIDE_WORDS}; \
                 split it, or move details to docs/reference"
            ));
        }
    }
    findings
}

/// Counts the words of prose and examples, without markup such as the bars of tables.
fn count_words(text: &str) -> usize {
    text.split_whitespace().filter(|word| word.contains(char::is_alphanumeric)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(path: &str, text: &str) -> Vec<String> {
        let index = Source { path: INDEX.into(), text: "[a](guide/a.md), [b](reference/b.md)".to_owned() };
        check(&[index, Source { path: path.into(), text: text.to_owned() }])
    }

    #[test]
    fn pages_below_docs_must_be_in_the_index() {
        assert!(findings("docs/guide/a.md", "").is_empty());
        assert!(findings("CONTRIBUTING.md", "").is_empty());
        assert!(findings("docs/internals/design/a.md", "")[0].contains("the index lacks"));
    }

    #[test]
    fn only_guides_have_a_maximum_length() {
        let words = |count| "| word ".repeat(count);
        assert!(findings("docs/guide/a.md", &words(1500)).is_empty());
        assert!(findings("docs/guide/a.md", &words(1501))[0].contains("1501 words"));
        assert!(findings("docs/reference/b.md", &words(1501)).is_empty());
    }
}
