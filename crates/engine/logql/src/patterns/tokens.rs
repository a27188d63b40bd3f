//! Tokenizer of the pattern miner. Joining the tokens gives the line again.

/// Placeholder for tokens that differ between the lines of a pattern.
pub const ANY: &str = "<_>";
/// Most tokens of a line. The last one holds the rest of the line.
const TOKENS_MAX: usize = 100;

/// Splits a line into words and single punctuation marks, each with the white space before it.
pub fn split(text: &str) -> Vec<&str> {
    let mut tokens = Vec::with_capacity(16);
    let mut start = 0;
    let mut in_word = false;
    for (at, c) in text.char_indices() {
        let is_mark =
            matches!(c, '=' | ',' | ';' | '(' | ')' | '[' | ']' | '{' | '}' | '"' | '\'' | '|' | '<' | '>');
        if c.is_whitespace() || is_mark {
            if in_word {
                tokens.push(&text[start..at]);
                start = at;
                in_word = false;
            }
            if is_mark {
                tokens.push(&text[start..at + c.len_utf8()]);
                start = at + c.len_utf8();
            }
        } else {
            in_word = true;
        }
        if tokens.len() + 1 >= TOKENS_MAX {
            break;
        }
    }
    if start < text.len() {
        tokens.push(&text[start..]);
    }
    tokens
}

/// Whether a token contains a digit and so is a value rather than a word.
pub fn is_value(token: &str) -> bool {
    token.bytes().any(|byte| byte.is_ascii_digit())
}

/// Replaces the word of a token by [`ANY`] and keeps the white space before it.
pub fn any(token: &str) -> String {
    let word = token.trim_start();
    format!("{}{ANY}", &token[..token.len() - word.len()])
}

/// Joins tokens. Adjacent placeholders without white space between them become one.
pub fn join(tokens: &[String]) -> String {
    let mut text = String::new();
    for token in tokens {
        if !(token == ANY && text.ends_with(ANY)) {
            text.push_str(token);
        }
    }
    text
}
