//! The list `log_level_fields`: names of labels, metadata and fields that hold a level. Almost no name in a line is in the
//! list, so lookups first test bits that all names of the list set.

/// Names in order of precedence.
#[derive(Debug)]
pub struct LevelFields {
    names: Vec<Vec<u8>>,
    /// Bit `n` is set when a name has `n` bytes; bit 63 stands for all longer names.
    lengths: u64,
    /// One bit for the last letter of each name; see [`last_letter_bit`].
    last_letters: u64,
}

/// Whether `byte` separates keys and values in logfmt.
pub fn is_separator(byte: u8) -> bool {
    matches!(byte, b'=' | b'"' | 0..=b' ')
}

/// The bit for names that end with `byte`, the same for upper and lower case.
fn last_letter_bit(byte: u8) -> u64 {
    1 << (byte & 0x1f)
}

/// The bit for names of `len` bytes.
fn length_bit(len: usize) -> u64 {
    1 << len.min(63)
}

impl LevelFields {
    /// A list of `names`.
    pub fn new(names: &[String]) -> Self {
        let last_letters = names.iter().filter_map(|name| name.bytes().last()).map(last_letter_bit);
        Self {
            names: names.iter().map(|name| name.clone().into_bytes()).collect(),
            lengths: names.iter().fold(0, |bits, name| bits | length_bit(name.len())),
            last_letters: last_letters.fold(0, |bits, bit| bits | bit),
        }
    }

    /// Position of `name` in the list.
    pub fn position(&self, name: &[u8]) -> Option<usize> {
        if self.lengths & length_bit(name.len()) == 0 {
            return None;
        }
        self.names.iter().position(|field| field == name)
    }

    /// Position of `name` in the list, whatever its case.
    pub fn position_ignore_case(&self, name: &[u8]) -> Option<usize> {
        if self.lengths & length_bit(name.len()) == 0 {
            return None;
        }
        self.names.iter().position(|field| field.eq_ignore_ascii_case(name))
    }

    /// Whether `text` ends with a logfmt key that is in the list, whatever its case.
    pub fn is_at_end_of(&self, text: &[u8]) -> bool {
        let Some(last) = text.last() else { return false };
        if self.last_letters & last_letter_bit(*last) == 0 || is_separator(*last) {
            return false;
        }
        let start = text.iter().rposition(|byte| is_separator(*byte)).map_or(0, |separator| separator + 1);
        self.position_ignore_case(&text[start..]).is_some()
    }
}
