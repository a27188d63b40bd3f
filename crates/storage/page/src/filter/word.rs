//! Filter keys of words.
//!
//! A *gram* is a sequence of [`GRAM_LETTERS`] ASCII letters, converted to lower case: `Error` has the grams
//! `erro` and `rror`. Each gram of a page is a filter key. A page that lacks any gram of the needle cannot
//! contain the needle, in any letter case.
//!
//! Grams with only the letters a to f are left out, because hexadecimal ids contain nearly all of them.
//! Programs use few words, so a page has a few hundred grams. Pages of random letters have too many grams and
//! get no word filter.

use std::sync::LazyLock;

/// Number of letters in a gram.
pub const GRAM_LETTERS: usize = 4;

/// A page with more grams than this gets no word filter.
pub const GRAMS_MAX: usize = 8192;

/// Bits per letter, enough to distinguish the 26 letters from each other and from other bytes.
const LETTER_BITS: usize = 5;
/// Length of a gram in bits.
const GRAM_BITS: usize = LETTER_BITS * GRAM_LETTERS;
/// Offset of a gram in a `u32`. It fills the upper bits, so that shifting in a letter drops the oldest one.
const SHIFT: usize = 32 - GRAM_BITS;
/// Length, in 64-bit words, of a bitmap with one bit for each possible gram.
const BITMAP_WORDS: usize = 1 << (GRAM_BITS - 6);

/// Maps each letter to 1..=26 and any other byte to 0, shifted to the position of a gram's last letter.
static LETTERS: [u32; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        if (byte as u8).is_ascii_alphabetic() {
            table[byte] = ((byte as u8).to_ascii_lowercase() - b'a' + 1) as u32;
        }
        table[byte] <<= SHIFT;
        byte += 1;
    }
    table
};

/// Bitmap of the numbers that are not grams: they contain other bytes, or only the letters a to f.
static INVALID_GRAMS: LazyLock<Vec<u64>> = LazyLock::new(|| {
    let letters = |gram: usize| (0..GRAM_LETTERS).map(move |at| gram >> (at * LETTER_BITS) & 31);
    let is_invalid = |gram: usize| {
        letters(gram).any(|letter| !(1..=26).contains(&letter)) || letters(gram).all(|letter| letter <= 6)
    };
    let word = |at: usize| (0..64).fold(0, |word, bit| word | u64::from(is_invalid(at * 64 + bit)) << bit);
    (0..BITMAP_WORDS).map(word).collect()
});

/// Distinct grams of texts.
#[derive(Clone, Debug)]
pub struct WordGrams {
    /// One bit for each number that needs no new key: the grams already added, and the numbers that are not
    /// grams. So one test per byte covers both cases.
    skipped: Vec<u64>,
    /// Keys of the grams, in the order in which they were added.
    keys: Vec<u64>,
}

impl Default for WordGrams {
    fn default() -> Self {
        Self { skipped: INVALID_GRAMS.clone(), keys: Vec::new() }
    }
}

impl WordGrams {
    /// Adds the grams of `text`.
    pub fn add(&mut self, text: &[u8]) {
        let Ok(skipped) = <&mut [u64; BITMAP_WORDS]>::try_from(self.skipped.as_mut_slice()) else { return };
        if self.keys.len() > GRAMS_MAX {
            return;
        }
        let mut gram = 0u32;
        for byte in text {
            gram = gram << LETTER_BITS | LETTERS[usize::from(*byte)];
            let word = &mut skipped[(gram >> (SHIFT + 6)) as usize];
            let bit = gram >> SHIFT & 63;
            if *word >> bit & 1 == 0 {
                *word |= 1 << bit;
                self.keys.push(key(gram));
            }
        }
    }

    /// Key of each gram; `None` if there are more than [`GRAMS_MAX`].
    pub fn keys(&self) -> Option<&[u64]> {
        Some(self.keys.as_slice()).filter(|keys| keys.len() <= GRAMS_MAX)
    }
}

/// Key of a gram: its letters as a big-endian number.
fn key(gram: u32) -> u64 {
    let letter = |at: usize| u64::from(gram >> (SHIFT + at * LETTER_BITS) & 31) + u64::from(b'a') - 1;
    (0..GRAM_LETTERS).fold(0, |key, at| key | letter(at) << (8 * at))
}

/// Keys of all grams in `needle`. Each text that contains the needle has all of them.
pub fn needle_keys(needle: &[u8]) -> Vec<u64> {
    let is_gram = |letters: &&[u8]| {
        letters.iter().all(u8::is_ascii_alphabetic) && !letters.iter().all(u8::is_ascii_hexdigit)
    };
    let key = |letters: &[u8]| {
        letters.iter().fold(0, |key, letter| key << 8 | u64::from(letter.to_ascii_lowercase()))
    };
    needle.windows(GRAM_LETTERS).filter(is_gram).map(key).collect()
}
