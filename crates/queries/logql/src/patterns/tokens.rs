//! Tokens of lines and of their templates.

/// Placeholder for the parts that differ between the lines of a pattern.
pub const PLACEHOLDER: &str = "<_>";
/// Maximum number of tokens of a line. The last one holds the rest of the line. A field of JSON has about eight.
const TOKENS_MAX: usize = 300;

/// Punctuation marks that are tokens of their own.
const MARKS: &[u8] = b"=,;()[]{}\"'|<>";

/// For each byte whether it is a visible ASCII character other than a mark.
const WORD_BYTES: [bool; 256] = {
    let mut bytes = [false; 256];
    let mut at = 0;
    while at < bytes.len() {
        bytes[at] = (at as u8).is_ascii_graphic();
        at += 1;
    }
    at = 0;
    while at < MARKS.len() {
        bytes[MARKS[at] as usize] = false;
        at += 1;
    }
    bytes
};

/// Whether `byte` is an ASCII character that continues a word. Other characters may do so too.
pub fn is_word_byte(byte: u8) -> bool {
    WORD_BYTES[usize::from(byte)]
}

/// A word or a single punctuation mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token<'t> {
    /// White space before the word.
    pub space: &'t str,
    /// `None` for a placeholder.
    pub word: Option<&'t str>,
}

impl<'t> Token<'t> {
    /// Creates a token from a word and its leading white space. A word that contains a digit is taken for a
    /// value, and becomes a placeholder.
    fn new(text: &'t str) -> Self {
        let (space, word) = text.split_at(text.len() - text.trim_start().len());
        Self { space, word: Some(word).filter(|word| !word.bytes().any(|byte| byte.is_ascii_digit())) }
    }

    /// Turns this token into a placeholder if it differs from `other`, keeping the white space prefix that both share.
    pub fn merge(&mut self, other: Self) {
        if *self != other {
            let differs = |(at, own): &(usize, char)| !other.space[*at..].starts_with(*own);
            let common_bytes = self.space.char_indices().find(differs).map_or(self.space.len(), |(at, _)| at);
            *self = Self { space: &self.space[..common_bytes], word: None };
        }
    }
}

/// Splits a line into tokens. For example, `took=15ms ok` gives `took`, `=`, a placeholder, and `ok` with its
/// leading space.
pub fn split(text: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::with_capacity((text.len() / 4).min(TOKENS_MAX));
    let mut start = 0;
    let mut in_word = false;
    for (at, c) in text.char_indices() {
        let is_mark = c.is_ascii_graphic() && !is_word_byte(c as u8);
        if c.is_whitespace() || is_mark {
            if in_word {
                tokens.push(Token::new(&text[start..at]));
                start = at;
                in_word = false;
            }
            if is_mark {
                tokens.push(Token::new(&text[start..at + c.len_utf8()]));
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
        tokens.push(Token::new(&text[start..]));
    }
    tokens
}

/// Joins tokens, with [`PLACEHOLDER`] for those without a word.
pub fn join(tokens: &[Token<'_>]) -> String {
    tokens.iter().flat_map(|token| [token.space, token.word.unwrap_or(PLACEHOLDER)]).collect()
}
