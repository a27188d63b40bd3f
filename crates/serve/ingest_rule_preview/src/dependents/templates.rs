//! The queries in the templates of alerts, such as `{{ query "up" }}`.

#[derive(PartialEq)]
enum Token<'a> {
    Word(&'a str),
    Text(String),
    Pipe,
}

/// Returns the queries in `template`, with a variable for each value that `printf` inserts. A query that is computed in another
/// way is returned as the whole action, which does not parse and is therefore reported as not checked.
pub fn queries(mut template: &str) -> Vec<String> {
    let mut found = Vec::new();
    while let Some(start) = template.find("{{") {
        let (tokens, rest) = tokens(&template[start + 2..]);
        let calls = tokens.iter().enumerate().filter(|(_, token)| **token == Token::Word("query"));
        let mut arguments = Vec::from_iter(calls.map(|(at, _)| argument(&tokens, at)));
        if arguments.contains(&None) {
            arguments.push(Some(template[start..template.len() - rest.len()].to_owned()));
        }
        found.extend(arguments.into_iter().flatten());
        template = rest;
    }
    found
}

/// Returns the string that the call at index `at` receives, either as an argument or through a pipe.
fn argument(tokens: &[Token<'_>], at: usize) -> Option<String> {
    let command = match &tokens[..at] {
        [before @ .., Token::Pipe] => {
            let start = before.iter().rposition(|token| matches!(token, Token::Pipe | Token::Word("printf")));
            &before[start.unwrap_or(before.len().saturating_sub(1))..]
        }
        _ => &tokens[at + 1..],
    };
    match command {
        [Token::Text(text), ..] => Some(text.clone()),
        [Token::Word("printf"), Token::Text(format), ..] => {
            let quoted = format.replace("%q", "\"$value\"");
            Some(["%s", "%v", "%d"].iter().fold(quoted, |text, verb| text.replace(verb, "${value}")))
        }
        _ => None,
    }
}

/// Reads an action up to its closing braces, and returns the text after them too.
fn tokens(mut rest: &str) -> (Vec<Token<'_>>, &str) {
    let mut tokens = Vec::new();
    let is_in_word = |c: char| c.is_alphanumeric() || "_$.".contains(c);
    while let Some(next) = rest.chars().next() {
        let after = &rest[next.len_utf8()..];
        rest = if let Some(after) = rest.strip_prefix("}}") {
            return (tokens, after);
        } else if is_in_word(next) {
            let (word, after) = rest.split_at(rest.find(|c| !is_in_word(c)).unwrap_or(rest.len()));
            tokens.push(Token::Word(word));
            after
        } else if matches!(next, '"' | '`') {
            let (text, after) = literal(after, next);
            tokens.push(Token::Text(text));
            after
        } else {
            tokens.extend((next == '|').then_some(Token::Pipe));
            after
        };
    }
    (tokens, rest)
}

/// Reads a string up to its closing `quote`, and returns the text after it too.
fn literal(rest: &str, quote: char) -> (String, &str) {
    let mut text = String::new();
    let mut chars = rest.chars();
    while let Some(next) = chars.next().filter(|next| *next != quote) {
        if next == '\\' && quote == '"' {
            text.extend(chars.next().map(|escaped| if "nt".contains(escaped) { ' ' } else { escaped }));
        } else {
            text.push(next);
        }
    }
    (text, chars.as_str())
}
