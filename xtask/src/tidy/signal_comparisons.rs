//! Finds product code that singles out a signal by its name. When a signal is added, the compiler does not report such code, and the
//! new signal silently takes the branch that was written for the others.

use crate::source::Source;

const VARIANTS: [&str; 3] = ["Line", "Sample", "Span"];

const ADVICE: &str = "do not compare a signal with a name; ask for a property such as `Signal::has_series`, or use a `match` \
                      that names every signal";

/// Reports each line that tests for one signal with `==`, `!=`, `matches!` or `let`, or in a `match` with a catch-all arm.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.path.starts_with("crates") && !source.is_test()) {
        let code = normalized(source.product_text());
        for (before, after) in variants(&code) {
            if is_compared(before, after)
                || is_in_matches_pattern(before)
                || is_in_let_pattern(before)
                || has_catch_all_arm(before, after)
            {
                let number = before.matches('\n').count() + 1;
                findings.push(format!("{}:{number}: {ADVICE}", source.path.display()));
            }
        }
    }
    findings.dedup();
    findings
}

/// Empties the comment lines, and writes `Signal::` for `Self::` in the `impl` blocks of `Signal`. Line numbers stay the same.
fn normalized(text: &str) -> String {
    let mut is_in_signal = false;
    let lines = text.lines().map(|line| {
        if line.starts_with("impl") || line == "}" {
            is_in_signal = line.ends_with(" Signal {");
        }
        if line.trim_start().starts_with("//") {
            String::new()
        } else if is_in_signal {
            line.replace("Self::", "Signal::")
        } else {
            line.to_owned()
        }
    });
    Vec::from_iter(lines).join("\n")
}

fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The code before and after each path such as `model::Signal::Line`.
fn variants(code: &str) -> impl Iterator<Item = (&str, &str)> {
    code.match_indices("Signal::").filter_map(|(at, prefix)| {
        let before = &code[..at];
        let rest = &code[at + prefix.len()..];
        let after = VARIANTS.iter().find_map(|variant| rest.strip_prefix(variant))?;
        let is_whole_name = !before.ends_with(is_name_char) && !after.starts_with(is_name_char);
        is_whole_name.then(|| (before.trim_end_matches(|c| is_name_char(c) || c == ':'), after))
    })
}

/// Whether the variant is an operand of `==` or `!=`, also as `Some(Signal::Line)` or `Signal::Line.name()`.
fn is_compared(before: &str, after: &str) -> bool {
    let before = before.trim_end_matches('&');
    let after = [".name()", ".tag()"].iter().find_map(|call| after.strip_prefix(call)).unwrap_or(after);
    let (before, after) =
        before.strip_suffix("Some(").zip(after.strip_prefix(')')).unwrap_or((before, after));
    let before = before.trim_end();
    let after = after.trim_start();
    !after.starts_with('.')
        && ["==", "!="].iter().any(|operator| before.ends_with(operator) || after.starts_with(operator))
}

/// Whether `before` ends inside a `matches!`, behind its first argument.
fn is_in_matches_pattern(before: &str) -> bool {
    let Some((_, arguments)) = before.rsplit_once("matches!(") else { return false };
    let mut depth = 1;
    let mut is_in_pattern = false;
    for c in arguments.chars() {
        depth += i32::from("([{".contains(c)) - i32::from(")]}".contains(c));
        if depth == 0 {
            return false;
        }
        is_in_pattern |= depth == 1 && c == ',';
    }
    is_in_pattern
}

fn last_line(text: &str) -> &str {
    text.rsplit('\n').next().unwrap_or_default()
}

/// Whether `before` ends between a `let` and its `=`.
fn is_in_let_pattern(before: &str) -> bool {
    last_line(before)
        .rsplit_once("let ")
        .is_some_and(|(start, pattern)| !start.ends_with(is_name_char) && !pattern.contains('='))
}

/// Whether the variant begins an arm of a `match` that later has an arm such as `_ =>` or `other =>`. Relies on rustfmt, which indents
/// all arms alike.
fn has_catch_all_arm(before: &str, after: &str) -> bool {
    let indent = last_line(before);
    let lines = after.lines().skip(1).filter(|line| !line.is_empty());
    let mut patterns =
        lines.map_while(|line| line.strip_prefix(indent)).filter_map(|arm| arm.split_once(" =>"));
    indent.trim().is_empty()
        && patterns.any(|(pattern, _)| pattern.chars().all(|c| c.is_ascii_lowercase() || c == '_'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::source;

    fn findings(text: &str) -> Vec<String> {
        check(&[source("crates/core/a/src/lib.rs", text)])
    }

    #[test]
    fn each_way_to_single_out_a_signal_is_reported_with_its_line() {
        for (text, number) in [
            ("if signal == Signal::Line {", 1),
            ("// A comment.\nsource.signal != model::Signal::Sample", 2),
            ("Signal::Span\n    == signal", 1),
            ("signal\n    == &Signal::Span", 2),
            ("Some(Signal::Span) != signal", 1),
            ("signal == Some(Signal::Span)", 1),
            ("rule.signal == Signal::Sample.name()", 1),
            ("matches!(signal, Signal::Line | Signal::Span)", 1),
            ("matches!(\n    (encoding, signal),\n    (Json, Signal::Span)\n)", 3),
            ("if let Signal::Line = signal {", 1),
            ("let (Some(a), Signal::Line) = (a, signal) else { return };", 1),
            ("impl Signal {\n    fn a(self) -> bool {\n        self == Self::Sample\n    }\n}", 3),
            (
                "match signal {\n    Signal::Line => {\n        a()\n    }\n    // Others.\n    _ => b(),\n}",
                2,
            ),
            ("match signal {\n    Signal::Line => a(),\n    other => b(other),\n}", 2),
        ] {
            assert_eq!(findings(text), [format!("crates/core/a/src/lib.rs:{number}: {ADVICE}")], "{text}");
        }
    }

    #[test]
    fn properties_variables_and_complete_matches_are_allowed() {
        for text in [
            "if signal.has_series() && request.signal == signal {",
            "let store = &stores[Signal::Line];",
            "count(Signal::Line) == 0",
            "period == Signal::Line.retention_period(limits)",
            "matches!(read(a, Signal::Line), Ok(_)) && has(Signal::Span)",
            "kind == OtherSignal::Line || kind == Signal::Lines",
            "impl Signal {\n}\nimpl Context {\n    fn a(self) -> bool {\n        self == Self::Span\n    }\n}",
            "match a {\n    A => match signal {\n        Signal::Line => 1,\n        Signal::Sample | Signal::Span => 2,\n    },\n    _ => 3,\n}",
            "match signal {\n    Signal::Line => match a {\n        _ => 1,\n    },\n    Signal::Sample | Signal::Span => 2,\n}",
        ] {
            assert_eq!(findings(text), [""; 0], "{text}");
        }
    }

    #[test]
    fn comments_and_tests_may_compare() {
        let comparison = "signal == Signal::Line";
        assert_eq!(findings(&format!("// {comparison}\n#[cfg(test)]\nmod tests {{\n{comparison}")), [""; 0]);
        assert_eq!(check(&[source("crates/core/a/src/tests.rs", comparison)]), [""; 0]);
    }
}
