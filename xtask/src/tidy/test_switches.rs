//! Finds tests that never run, because the manifest of their crate has `test = false` or `doctest = false`. These
//! switches save a test program or a run of rustdoc, and Cargo does not warn about what they hide.

use super::layers;
use crate::source::Source;
use std::fs;
use std::path::Path;

/// Words after a code fence with which rustdoc still treats the block as a test. So does `edition…`.
const DOC_TEST_WORDS: [&str; 6] = ["", "rust", "no_run", "should_panic", "compile_fail", "ignore"];

pub fn check(root: &Path, sources: &[Source]) -> Vec<String> {
    let folders =
        layers::crates(root).into_iter().map(|one| one.folder).chain(["bench".into(), "xtask".into()]);
    let mut findings = Vec::new();
    for folder in folders {
        let manifest = fs::read_to_string(root.join(&folder).join("Cargo.toml")).unwrap_or_default();
        let own = sources.iter().filter(|source| source.path.starts_with(Path::new(&folder).join("src")));
        findings.extend(own.flat_map(|source| hidden_tests(&manifest, source)));
    }
    findings
}

fn hidden_tests(manifest: &str, source: &Source) -> Vec<String> {
    let kinds = [("test", has_unit_test(&source.text)), ("doctest", has_doc_test(&source.text))];
    let is_off = |switch: &str| manifest.lines().any(|line| line.trim() == format!("{switch} = false"));
    let path = source.path.display();
    let hidden = kinds.into_iter().filter(|(switch, has_test)| *has_test && is_off(switch));
    hidden
        .map(|(switch, _)| format!("{path}: a test never runs; remove `{switch} = false` from Cargo.toml"))
        .collect()
}

fn has_unit_test(text: &str) -> bool {
    text.lines()
        .map(str::trim_start)
        .any(|line| line.starts_with("#[test]") || line.starts_with("#[tokio::test"))
}

fn has_doc_test(text: &str) -> bool {
    let doc_lines = text
        .lines()
        .map(str::trim_start)
        .filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
    let fences = doc_lines.filter_map(|line| line.trim().strip_prefix("```"));
    // Every second fence closes a block.
    fences.step_by(2).any(|info| {
        let first_word = info.split(',').next().unwrap_or_default().trim();
        DOC_TEST_WORDS.contains(&first_word) || first_word.starts_with("edition")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_is_reported_only_if_its_own_switch_is_off() {
        let unit_test = "#[test]\nfn a() {}";
        let doc_test = "/// ```\n/// a();\n/// ```";
        for (manifest, text, count) in [
            ("[lib]\ntest = false", unit_test, 1),
            ("[lib]\ntest = false", "    #[tokio::test(start_paused = true)]", 1),
            ("[lib]\ntest = false", doc_test, 0),
            ("[lib]\ndoctest = false", unit_test, 0),
            ("[lib]\ndoctest = false", doc_test, 1),
            ("[lib]\ndoctest = false", "//! ```text\n//! a\n//! ```", 0),
            ("[lib]\ndoctest = false", "//! ```text\n//! ```\n//! ```no_run\n//! ```", 1),
            ("[lib]", doc_test, 0),
        ] {
            let source = Source { path: "crates/core/a/src/lib.rs".into(), text: text.to_owned() };
            assert_eq!(hidden_tests(manifest, &source).len(), count, "{manifest}: {text}");
        }
    }
}
