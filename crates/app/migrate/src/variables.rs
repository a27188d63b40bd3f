//! Expands environment variables in a configuration file: `$VAR`, `${VAR}`, `${VAR:default}` and `${VAR:-default}`. `$$` is a dollar sign.
//! Regex capture groups such as `${1}` and password hashes such as `$2b$10$…` are left unchanged. Operators such as `${VAR^^}` are in the
//! module `operators`.

mod operators;

use std::collections::BTreeSet;

/// The prefix of a placeholder for a Kubernetes value, as in `${kubernetes:secret/NAMESPACE/NAME/KEY}`.
pub const KUBERNETES: &str = "kubernetes";

/// Replaces the variables in `text`. A variable without value becomes its default, or empty.
pub fn expand(text: &str) -> String {
    expand_with(text, |name, _| std::env::var(name).ok())
}

/// Variables in `text` that have neither a value nor a default.
pub fn unset(text: &str) -> BTreeSet<String> {
    let mut unset = BTreeSet::new();
    expand_with(text, |name, default| {
        let value = std::env::var(name).ok();
        if value.is_none() && default.is_empty() {
            unset.insert(name.to_owned());
        }
        value
    });
    unset
}

/// Returns a hint to append to an error if `text` has variables and their expansion is turned off. Otherwise the hint is empty.
pub fn hint(text: &str, expand_env: bool) -> &'static str {
    if text.contains("${") && !expand_env {
        "\nTo replace variables, add --expand-env (check) or -config.expand-env=true (server)"
    } else {
        ""
    }
}

/// Adds the names of the `unset` variables to an error, because they may have caused it.
pub fn explain(error: anyhow::Error, unset: &BTreeSet<String>) -> anyhow::Error {
    if unset.is_empty() {
        return error;
    }
    let names = unset.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
    error.context(format!("the file needs variables that are not set ({names})"))
}

/// Replaces the variables in `text` by the values that `lookup` returns for their names and defaults.
pub fn expand_with(text: &str, mut lookup: impl FnMut(&str, &str) -> Option<String>) -> String {
    let mut expanded = String::with_capacity(text.len());
    let mut rest = text;
    // No variable can end after the last closing brace. Searching there again for each `${` would take quadratic time.
    let unclosed_bytes = text.rsplit('}').next().map_or(0, str::len);
    while let Some(dollar) = rest.find('$') {
        expanded.push_str(&rest[..dollar]);
        rest = &rest[dollar + 1..];
        let braced = rest.strip_prefix('{').filter(|braced| braced.len() > unclosed_bytes);
        if let Some(length) = literal_length(rest) {
            expanded.push('$');
            expanded.push_str(&rest[..length]);
            rest = &rest[length..];
        } else if let Some(after) = rest.strip_prefix('$') {
            expanded.push('$');
            rest = after;
        } else if let Some((variable, after)) = braced.and_then(|braced| braced.split_once('}')) {
            expanded.push_str(&braced_value(variable, &mut lookup));
            rest = after;
        } else {
            let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len());
            if end == 0 {
                expanded.push('$');
            } else {
                expanded.push_str(&lookup(&rest[..end], "").unwrap_or_default());
                rest = &rest[end..];
            }
        }
    }
    expanded.push_str(rest);
    expanded
}

/// Returns the value of `${variable}`.
fn braced_value(variable: &str, lookup: &mut impl FnMut(&str, &str) -> Option<String>) -> String {
    let name_end = variable.find([':', '=', '^', ',', '#', '%', '/']).filter(|end| *end > 0);
    let (name, operation) = variable.split_at(name_end.unwrap_or(variable.len()));
    match [":-", ":=", ":", "="].into_iter().find_map(|sign| operation.strip_prefix(sign)) {
        Some(default) => {
            lookup(name, default).filter(|value| !value.is_empty()).unwrap_or_else(|| default.to_owned())
        }
        None => operators::apply(operation, &lookup(name, "").unwrap_or_default()),
    }
}

/// Returns the length of the capture group reference or password hash at the start of `text`, which follows a dollar sign.
/// Returns `None` if `text` may begin with a variable.
fn literal_length(text: &str) -> Option<usize> {
    let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
    if let Some(group) = text.strip_prefix('{') {
        let length = digits(group);
        return (length > 0 && group[length..].starts_with('}')).then_some(length + 2);
    }
    // A bcrypt hash continues with a prefix such as `2b$10$`, and 53 characters of salt and hash.
    let is_hash = text.get(..HASH_LENGTH).is_some_and(|hash| {
        let bytes = hash.as_bytes();
        let is_letter = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'/');
        bytes[0] == b'2' && bytes[2] == b'$' && bytes[5] == b'$' && bytes[6..].iter().all(is_letter)
    });
    match (is_hash, digits(text)) {
        (true, _) => Some(HASH_LENGTH),
        (false, 0) => None,
        (false, length) => Some(length),
    }
}

/// The length of a bcrypt hash after its first dollar sign.
const HASH_LENGTH: usize = 59;

#[cfg(test)]
mod tests;
