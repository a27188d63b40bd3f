//! Parses logfmt key-value pairs.

/// Splits `name=value` or `name="value"` from the start of `text`.
pub fn take_pair(text: &str) -> Option<(&str, String, &str)> {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"_.-@".contains(c))?;
    let name = &text[..end];
    let rest = text[end..].strip_prefix('=').filter(|_| end > 0)?;
    let (value, rest) = take_quoted(rest).unwrap_or_else(|| {
        let (value, rest) = rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len()));
        (value.to_owned(), rest)
    });
    Some((name, value, rest))
}

/// Splits a text in double quotes from the start of `text`. A line that was cut off may lack the closing quote.
pub fn take_quoted(text: &str) -> Option<(String, &str)> {
    let mut chars = text.strip_prefix('"')?.chars();
    let mut value = String::new();
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            '\\' => value.extend(chars.next().map(|escaped| match escaped {
                'n' => '\n',
                't' => '\t',
                'r' => '\r',
                other => other,
            })),
            other => value.push(other),
        }
    }
    Some((value, chars.as_str()))
}
