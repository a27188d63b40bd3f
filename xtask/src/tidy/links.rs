//! Links between the project's Markdown pages: files and headings that they name must exist, and so must paths of source files.

use std::fs;
use std::path::{Path, PathBuf};

pub fn check(root: &Path) -> Vec<String> {
    let mut findings = Vec::new();
    for page in pages(root) {
        let text = fs::read_to_string(&page).unwrap_or_default();
        for link in links(&text) {
            if let Err(reason) = resolve(&page, link) {
                let page = page.strip_prefix(root).unwrap_or(&page).display();
                findings.push(format!("{page}: the link {link:?} {reason}"));
            }
        }
        for path in source_paths(&text).filter(|path| !root.join(path).exists()) {
            let page = page.strip_prefix(root).unwrap_or(&page).display();
            findings.push(format!("{page}: there is no {path}"));
        }
    }
    findings
}

/// Paths below `crates` that stand in backticks, except those with a placeholder.
fn source_paths(text: &str) -> impl Iterator<Item = &str> {
    let paths = text.match_indices("`crates/").filter_map(|(at, _)| text[at + 1..].split('`').next());
    paths.filter(|path| !path.contains(['<', '*', '{', ' ']))
}

/// Markdown files of the root and below `docs`.
fn pages(root: &Path) -> Vec<PathBuf> {
    let mut directories = vec![root.join("docs")];
    let mut pages = markdown_files(root);
    while let Some(directory) = directories.pop() {
        pages.extend(markdown_files(&directory));
        let entries = fs::read_dir(&directory).into_iter().flatten().flatten();
        directories.extend(entries.map(|entry| entry.path()).filter(|path| path.is_dir()));
    }
    pages
}

fn markdown_files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .collect()
}

/// Targets of all links to files of the project, outside of code blocks.
fn links(text: &str) -> Vec<&str> {
    let mut is_code = false;
    let mut links = Vec::new();
    for line in text.lines() {
        if line.trim_start().starts_with("```") {
            is_code = !is_code;
        }
        if !is_code {
            let targets = line.split("](").skip(1).filter_map(|rest| rest.split(')').next());
            links.extend(targets.filter(|target| !target.contains("://") && !target.starts_with("mailto:")));
        }
    }
    links
}

fn resolve(page: &Path, link: &str) -> Result<(), String> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = match file {
        "" => page.to_owned(),
        file => page.parent().unwrap_or(page).join(file),
    };
    if !target.exists() {
        return Err("leads to no file".to_owned());
    }
    let text = fs::read_to_string(&target).unwrap_or_default();
    if anchor.is_empty() || text.lines().filter_map(heading).any(|heading| heading == anchor) {
        Ok(())
    } else {
        Err("leads to no heading".to_owned())
    }
}

/// Anchor of the heading in `line`, as GitHub makes it.
fn heading(line: &str) -> Option<String> {
    let text = line.strip_prefix('#')?.trim_start_matches('#').trim().to_lowercase();
    let kept = text.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    Some(kept.map(|c| if c == ' ' { '-' } else { c }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_outside_of_code_are_found() {
        let text = "see [a](b.md) and [c](d.md#e)\n```\n[x](y.md)\n```\n[web](https://example.com)";
        assert_eq!(links(text), ["b.md", "d.md#e"]);
    }

    #[test]
    fn headings_become_anchors() {
        assert_eq!(heading("## `limits_config`, per tenant").as_deref(), Some("limits_config-per-tenant"));
        assert_eq!(heading("no heading"), None);
    }
}
