//! Byte classes that occur in the values of a column.
//!
//! Field extraction parses a template such as `{"id":"<value>","ms":<value>}` without reading its values. That is correct only if no value
//! can end the quoted string early. The alphabet of the first column proves this by recording that no value has an unescaped quote.

/// Byte classes of all values of a column. A class that is not set occurs in no value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Alphabet(u8);

/// Some value would break an enclosing quoted string: it has an unescaped quote, or it ends in a backslash that escapes the next byte.
const UNESCAPED_QUOTE: u8 = 1;
/// A byte other than ASCII letters, digits and `_+-./:@%#$`.
const NON_WORD_BYTE: u8 = 2;
/// A quote, a space or a byte below the space.
const BLANK_OR_QUOTE: u8 = 4;
/// A value that does not start with a digit.
const NON_DIGIT_START: u8 = 8;
/// The classes that are stored.
const ALL_CLASSES: u8 = 15;
/// A quote or a backslash. Only used while values are classified, never stored.
const ESCAPE_BYTE: u8 = 128;

static BYTE_CLASSES: [u8; 256] = {
    let mut table = [0; 256];
    let mut at = 0;
    while at < 256 {
        let byte = at as u8;
        table[at] = match byte {
            b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => 0,
            b'_' | b'+' | b'-' | b'.' | b'/' | b':' | b'@' | b'%' | b'#' | b'$' => 0,
            b'"' => NON_WORD_BYTE | BLANK_OR_QUOTE | ESCAPE_BYTE,
            b'\\' => NON_WORD_BYTE | ESCAPE_BYTE,
            0..=b' ' => NON_WORD_BYTE | BLANK_OR_QUOTE,
            _ => NON_WORD_BYTE,
        };
        at += 1;
    }
    table
};

fn classes_of(bytes: &[u8]) -> u8 {
    bytes.iter().fold(0, |classes, byte| classes | BYTE_CLASSES[usize::from(*byte)])
}

/// Collects the byte classes of a nested table's values, for which the bytes are known but their order is not.
#[derive(Debug, Default)]
pub struct AlphabetBuilder(u8);

impl AlphabetBuilder {
    /// Adds bytes that occur in values.
    pub fn add(&mut self, bytes: &[u8]) {
        self.0 |= classes_of(bytes);
    }

    /// Returns the alphabet of non-empty values that start with `first_bytes`. Returns `None` if there are
    /// quotes or backslashes, because whether those end a string depends on their order.
    pub fn finish(&self, mut first_bytes: impl Iterator<Item = u8>) -> Option<Alphabet> {
        if self.0 & ESCAPE_BYTE != 0 {
            return None;
        }
        let start = if first_bytes.all(|byte| byte.is_ascii_digit()) { 0 } else { NON_DIGIT_START };
        Some(Alphabet(self.0 & ALL_CLASSES | start))
    }
}

impl Alphabet {
    /// Alphabet of decimal numbers.
    pub const NUMBERS: Self = Self(0);
    /// Alphabet of values that may have any bytes.
    pub const ANY: Self = Self(ALL_CLASSES);
    /// Alphabet of words that may start with a letter.
    pub const WORDS: Self = Self(NON_DIGIT_START);

    /// Alphabet of `values`.
    pub fn of_values<'v>(values: impl Iterator<Item = &'v [u8]>) -> Self {
        let mut classes = 0;
        for value in values {
            let value_classes = classes_of(value);
            classes |= value_classes;
            if value_classes & ESCAPE_BYTE != 0 && ends_quoted_string(value) {
                classes |= UNESCAPED_QUOTE;
            }
            if !value.first().is_some_and(u8::is_ascii_digit) {
                classes |= NON_DIGIT_START;
            }
            if classes & ALL_CLASSES == ALL_CLASSES {
                break;
            }
        }
        Self(classes & ALL_CLASSES)
    }

    /// Stored byte of the alphabet.
    pub fn byte(self) -> u8 {
        self.0
    }

    /// Alphabet of a stored byte. A byte with unknown classes gives [`Alphabet::ANY`].
    pub fn from_byte(byte: u8) -> Self {
        if byte & !ALL_CLASSES == 0 { Self(byte) } else { Self::ANY }
    }

    /// Whether no value can end an enclosing quoted string early. This holds only for values that do not directly follow a backslash.
    pub fn is_safe_in_quotes(self) -> bool {
        self.0 & UNESCAPED_QUOTE == 0
    }

    /// Whether all bytes of values are letters, digits or `_+-./:@%#$`.
    pub fn is_word(self) -> bool {
        self.0 & NON_WORD_BYTE == 0
    }

    /// Whether values have neither white space nor quotes, so that none ends a `key=value` pair.
    pub fn is_safe_in_pair(self) -> bool {
        self.0 & BLANK_OR_QUOTE == 0
    }

    /// Whether it is certain that no value contains `byte`.
    pub fn excludes(self, byte: u8) -> bool {
        let classes = BYTE_CLASSES[usize::from(byte)];
        classes & NON_WORD_BYTE != 0 && self.is_word()
            || classes & BLANK_OR_QUOTE != 0 && self.is_safe_in_pair()
    }

    /// Whether all values start with a digit. Then none is empty.
    pub fn starts_with_digit(self) -> bool {
        self.0 & NON_DIGIT_START == 0
    }
}

/// Whether `value` would break an enclosing quoted string: it has an unescaped quote, or ends with an
/// unescaped backslash.
fn ends_quoted_string(value: &[u8]) -> bool {
    let mut bytes = value.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => return true,
            b'\\' if bytes.next().is_none() => return true,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests;
