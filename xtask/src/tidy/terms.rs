//! Rejects non-standard terms in the manual and in the text of the UI, because users search for the standard
//! ones. Settings, paths and identifiers may keep such a term.

use super::links::prose_lines;
use crate::source::Source;

/// Each standard term, with the spellings that it replaces.
const TERMS: &[(&str, &[&str])] = &[
    ("dashboard", &["board", "boards", "Board", "Boards"]),
    ("downsample", &["thin out", "Thin out", "thins out", "thinned out", "thinning out"]),
    ("Resume", &["Go on"]),
    ("override", &["Stand in"]),
    ("p95", &["95 % under"]),
];

pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources {
        let path = source.path.display().to_string();
        let texts = match path.rsplit('.').next() {
            Some("md") => markdown_texts(&source.text),
            Some("svelte") => [string_texts(&source.text), markup_texts(&source.text)].concat(),
            _ if path.ends_with(".test.ts") => continue,
            _ => string_texts(&source.text),
        };
        for (number, text) in texts {
            for (standard, spellings) in TERMS {
                if let Some(term) = spellings.iter().find(|term| has_term(&text, term)) {
                    findings.push(format!("{path}:{number}: write {standard:?} instead of {term:?}"));
                }
            }
        }
    }
    findings
}

/// Whether `term` occurs as whole words, and not as part of a path or an identifier.
fn has_term(text: &str, term: &str) -> bool {
    let joins = |c: char| c.is_alphanumeric() || "_-/#=".contains(c);
    text.match_indices(term).any(|(at, _)| {
        let before = &text[..at];
        let after = &text[at + term.len()..];
        let after = after.strip_prefix('.').unwrap_or(after);
        !before.ends_with(joins) && !before.ends_with('.') && !after.starts_with(joins)
    })
}

/// Text outside of code blocks and code spans, with line numbers.
fn markdown_texts(text: &str) -> Vec<(usize, String)> {
    prose_lines(text).map(|(number, line)| (number, line.split('`').step_by(2).collect())).collect()
}

/// String literals that a user may see. A single lower-case word counts as a key.
fn string_texts(text: &str) -> Vec<(usize, String)> {
    let mut texts = Vec::new();
    let is_comment = |line: &str| line.trim_start().starts_with(['/', '*']);
    for (number, mut rest) in (1..).zip(text.lines()).filter(|(_, line)| !is_comment(line)) {
        while let Some(at) = rest.find(['\'', '"', '`'])
            && let Some((literal, after)) = rest[at + 1..].split_once(&rest[at..=at])
        {
            let words = without_nested(&literal.replace("${", "{"), '{', '}');
            let is_text = words.trim().contains(' ') || literal.starts_with(char::is_uppercase);
            if is_text && !rest[..at].ends_with("class=") {
                texts.push((number, words));
            }
            rest = after;
        }
    }
    texts
}

/// Text between the tags of a Svelte component.
fn markup_texts(text: &str) -> Vec<(usize, String)> {
    let (script, rest) = text.rsplit_once("</script>").unwrap_or(("", text));
    let markup = rest.split("<style").next().unwrap_or(rest);
    let plain = without_nested(&without_nested(markup, '{', '}'), '<', '>');
    (1 + script.matches('\n').count()..).zip(plain.lines().map(str::to_owned)).collect()
}

/// Blanks everything from `open` to its `close`, but keeps line breaks so that lines keep their numbers.
fn without_nested(text: &str, open: char, close: char) -> String {
    let mut depth = 0_usize;
    let blank = |c| {
        depth += usize::from(c == open);
        let is_kept = depth == 0 || c == '\n';
        depth = depth.saturating_sub(usize::from(c == close));
        if is_kept { c } else { ' ' }
    };
    text.chars().map(blank).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(path: &str, text: &str) -> Vec<String> {
        check(&[Source { path: path.into(), text: text.to_owned() }])
    }

    #[test]
    fn terms_in_visible_text_are_rejected() {
        for (path, text) in [
            ("a.md", "Open a board."),
            ("a.md", "`x` is thinned out"),
            ("a.md", "[Boards](a.md)"),
            ("a.ts", "const title = 'Boards'"),
            ("a.ts", "fail(`The board ${name} is gone`)"),
            ("a.svelte", "<button onclick={() => a < b}>Go on</button>"),
            ("a.svelte", "<a title=\"New board\">+</a>"),
            ("a.svelte", "{paused ? 'Go on' : 'Pause'}"),
        ] {
            assert_eq!(findings(path, text).len(), 1, "{text}");
        }
    }

    #[test]
    fn code_paths_and_longer_words_pass() {
        for (path, text) in [
            ("a.md", "A dashboard, a keyboard, `boards`, [a](a.md#boards). Go online within outages."),
            ("a.md", "```yaml\nboards: []\n```"),
            ("a.ts", "/** The page's `board` is the user's. */\nnote(`board ${name}`)"),
            ("a.ts", "import Board from './Board.svelte'; read('board', board, `Open ${board}`)"),
            ("a.svelte", "<script>let board</script><Board class=\"wide board\" {board} />{board}"),
        ] {
            assert!(findings(path, text).is_empty(), "{text}");
        }
    }

    #[test]
    fn a_finding_names_the_line_and_the_standard_term() {
        let found = findings("a.svelte", "<script>\n</script>\n<p\n>Go on</p>");
        assert_eq!(found, ["a.svelte:4: write \"Resume\" instead of \"Go on\""]);
    }
}
