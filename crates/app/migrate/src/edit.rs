//! Edits keys in the text of a configuration file. Only the changed sections are rewritten, so all others keep their comments, variables
//! and order.

use crate::{tree, variables};
use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use std::ops::Range;

/// The dotted path of a key, with its new value; `None` removes the key.
pub type KeyChange = (&'static str, Option<Value>);

/// Returns `text` with `changes`.
///
/// # Errors
/// A file in which the changes cannot be made without changing something else. The error lists them for the operator.
pub fn change_keys(text: &str, changes: &[KeyChange]) -> Result<String> {
    try_change(text, changes).with_context(|| {
        let lines = changes.iter().map(|(path, value)| match value {
            Some(value) => format!("{path}: {value}"),
            None => format!("no {path}"),
        });
        format!("the file needs these changes: {}", lines.collect::<Vec<_>>().join(", "))
    })
}

/// Rewrites the top-level section of each change. The same changes are also applied to the parsed file, and
/// the new text is accepted only if it parses to that result.
fn try_change(text: &str, changes: &[KeyChange]) -> Result<String> {
    let mut changed = format!("{}\n", text.trim_end()).trim_start_matches('\n').to_owned();
    let mut expected = parse(&variables::expand(text))?;
    for change @ (path, _) in changes {
        let name = path.split('.').next().unwrap_or(path);
        let range = section_range(&changed, name).unwrap_or(changed.len()..changed.len());
        let old = &changed[range.clone()];
        if old.contains("${") {
            bail!("its section `{name}` has variables; move them out of it for this command");
        }
        let mut section = parse(old)?;
        apply(&mut section, change);
        apply(&mut expected, change);
        if section != parse(old)? {
            changed.replace_range(range, &config::yaml::to_string(&section)?);
        }
    }
    let is_right = parse(&variables::expand(&changed)).is_ok_and(|found| found == expected);
    ensure!(is_right, "its sections do not each begin on a line of their own, or they share anchors");
    Ok(changed)
}

fn parse(text: &str) -> Result<Value> {
    let value =
        config::yaml::parse(text).map_err(|error| anyhow::anyhow!(crate::public::syntax_error(&error)))?;
    Ok(if value.is_null() { tree::empty() } else { value })
}

fn apply(keys: &mut Value, (path, value): &KeyChange) {
    match value {
        Some(value) => tree::set(keys, path, value.clone()),
        None => drop(tree::take(keys, path)),
    }
}

/// The lines of the top-level section `name`, without the comments and empty lines that follow it.
fn section_range(text: &str, name: &str) -> Option<Range<usize>> {
    let mut range = None::<Range<usize>>;
    let mut end = 0;
    for line in text.split_inclusive('\n') {
        let start = end;
        end += line.len();
        let is_content = !line.trim().is_empty() && !line.trim_start().starts_with('#');
        match &mut range {
            None if line.strip_prefix(name).is_some_and(|rest| rest.starts_with(':')) => {
                range = Some(start..end)
            }
            Some(range) if is_content && line.starts_with([' ', '}']) => range.end = end,
            Some(_) if is_content => break,
            _ => {}
        }
    }
    range
}

#[cfg(test)]
mod tests;
