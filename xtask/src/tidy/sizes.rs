//! Limits the length of files and functions.

use crate::source::Source;

const FILE_LINES_MAX: usize = 800;
const FUNCTION_LINES_MAX: usize = 70;

/// Reports files and functions that are too long.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    let mut check_length = |name: String, lines: usize, max: usize| {
        if lines > max {
            findings.push(format!("{name}: {lines} lines, but the maximum is {max}"));
        }
    };
    for source in sources.iter().filter(|source| !source.is_test()) {
        let path = source.path.display();
        check_length(path.to_string(), source.text.lines().count(), FILE_LINES_MAX);
        for (name, lines) in functions(&source.text) {
            check_length(format!("{path}: fn {name}"), lines, FUNCTION_LINES_MAX);
        }
    }
    findings
}

/// Name and number of lines of each function. Relies on rustfmt: a function ends at the first closing brace
/// with the indentation of its first line.
fn functions(text: &str) -> Vec<(String, usize)> {
    let lines: Vec<&str> = text.lines().collect();
    let mut found = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let Some(name) = function_name(line) else { continue };
        let indent = line.len() - line.trim_start().len();
        let close = format!("{}}}", " ".repeat(indent));
        let end = lines[at..].iter().position(|line| line.trim_end() == close);
        let open = lines[at..].iter().position(|line| line.trim_end().ends_with(['{', ';', '}']));
        let is_body = open.is_some_and(|open| lines[at + open].trim_end().ends_with('{'));
        if let (Some(end), true) = (end, is_body) {
            found.push((name, end + 1));
        }
    }
    found
}

fn function_name(line: &str) -> Option<String> {
    let mut rest = line.trim_start();
    for word in ["pub(crate) ", "pub(super) ", "pub ", "const ", "async ", "unsafe "] {
        rest = rest.strip_prefix(word).unwrap_or(rest);
    }
    let name = rest.strip_prefix("fn ")?;
    Some(name.split(|c: char| !c.is_alphanumeric() && c != '_').next()?.to_owned())
}

#[cfg(test)]
mod tests;
