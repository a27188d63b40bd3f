//! Finds statements that bind several separate values at once. They hide which value belongs to which name, and which one can fail.

use crate::source::Source;

const ADVICE: &str = "bind each value with a `let` of its own";

/// Reports each `let` that builds a tuple only to take it apart. A `let … else` is one condition, and is allowed.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources {
        let mut rest = source.text.as_str();
        for (index, line) in source.text.split_inclusive('\n').enumerate() {
            if starts_with_tuple_binding(rest.trim_start_matches(' ')) {
                findings.push(format!("{}:{}: {ADVICE}", source.path.display(), index + 1));
            }
            rest = &rest[line.len()..];
        }
    }
    findings
}

fn starts_with_tuple_binding(code: &str) -> bool {
    let Some(pattern) = code.strip_prefix("let ") else { return false };
    let Some(mut rest) = after_tuple(pattern) else { return false };
    if let Some(annotation) = rest.strip_prefix(':') {
        rest = after_tuple(annotation).unwrap_or_default();
    }
    let Some(value) = rest.strip_prefix(" =") else { return false };
    after_tuple(value).is_some_and(|after| after.starts_with(';'))
}

/// Returns the text behind the tuple with which `code` begins. Brackets in literals count too, so an unpaired one can hide a tuple.
fn after_tuple(code: &str) -> Option<&str> {
    let inner = code.trim_start().strip_prefix('(')?;
    let mut depth = 0;
    let mut has_comma = false;
    for (at, character) in inner.char_indices() {
        match character {
            ')' | ']' | '}' if depth == 0 => return has_comma.then(|| &inner[at + 1..]),
            ')' | ']' | '}' => depth -= 1,
            '(' | '[' | '{' => depth += 1,
            ',' if depth == 0 => has_comma = true,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::source;

    fn findings(text: &str) -> Vec<String> {
        check(&[source("crates/core/a/src/lib.rs", text)])
    }

    #[test]
    fn a_tuple_of_separate_values_is_reported_with_its_line() {
        for statement in [
            "let (a, b) = (x, y);",
            "let (mut a, (b, c)) = (f(x, y)?, g());",
            "let (a, b): (u8, Vec<_>) = (1, Vec::new());",
            "let (a, b) =\n        (x, y);",
        ] {
            let text = format!("fn f() {{\n    {statement}\n}}\n");
            assert_eq!(findings(&text), [format!("crates/core/a/src/lib.rs:2: {ADVICE}")], "{statement}");
        }
    }

    #[test]
    fn one_value_and_one_condition_are_allowed() {
        for statement in [
            "let (a, b) = f(x, y);",
            "let (a, b) = (self.f)(x, y);",
            "let (a, b) = (*pair(x, y));",
            "let (a, b) = (x, y).min(z);",
            "let pair = (x, y);",
            "let (Some(a), Some(b)) = (x, y) else { return };",
            "// let (a, b) = (x, y);",
        ] {
            assert_eq!(findings(statement), [""; 0], "{statement}");
        }
    }
}
