//! Explains an empty result of a query that uses the original name of an attribute, which is stored under an escaped one.

/// Maximum number of names that one response explains.
const WARNINGS_MAX: usize = 3;

/// One warning for each name in `query` with a character that no label has.
pub fn warnings(query: &str) -> Vec<String> {
    if query.is_ascii() {
        return Vec::new();
    }
    let code = without_texts(query);
    let names = code.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let warning = |name: &str| {
        let stored = wire::label_name::escape(name.as_bytes());
        format!(
            "the names of log labels are ASCII, so an attribute {name} is stored as {stored}; use that name"
        )
    };
    // Words that begin with a digit are numbers with a unit, such as `10µs`, and not names.
    let is_escaped =
        |name: &&str| !name.is_ascii() && !name.starts_with(|letter: char| letter.is_ascii_digit());
    names.filter(is_escaped).take(WARNINGS_MAX).map(warning).collect()
}

/// `query` with a space in place of each string and each comment.
fn without_texts(query: &str) -> String {
    let mut code = String::new();
    let mut letters = query.chars();
    while let Some(letter) = letters.next() {
        let end = match letter {
            '"' | '`' => letter,
            '#' => '\n',
            _ => {
                code.push(letter);
                continue;
            }
        };
        while let Some(inner) = letters.next().filter(|inner| *inner != end) {
            if inner == '\\' && end == '"' {
                letters.next();
            }
        }
        code.push(' ');
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_are_explained() {
        let found = warnings("{a=\"ü\\\"ä\"} |= `ö` | größe=\"1\" | took > 5µs # für später\n | 用户=\"b\"");
        assert!(
            matches!(&found[..], [first, second] if first.contains("größe is stored as gr_e;") && second.contains("u7528_u6237"))
        );
    }
}
