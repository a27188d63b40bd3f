//! Finds the level of a line by the words in its text, ignoring case. The first level word that stands alone
//! counts, as in Loki: `WARN retry after error 5` gives `warn`. Parts of paths and names, as in
//! `/docs/error-codes`, do not count, and neither do keys and their values.
//!
//! Most bytes of a line belong to no such word. Blocks of bytes are therefore searched for [`BIGRAMS`] first, and words
//! are compared only where one is found.

use model::log_level::{Ambiguity, LogLevel};
use std::ops::Range;

/// The words that count in a sentence.
const WORDS: [&str; 9] = ["trace", "debug", "fatal", "critical", "error", "err", "warning", "warn", "info"];

/// Bytes that are searched at once.
const BLOCK: usize = 32;

/// Two adjacent letters of each word that are rare in other text: the second and third of `err`, `error`, `debug` and
/// `info`, the first and second of the other words.
const BIGRAMS: [[u8; 2]; 7] = [*b"tr", *b"cr", *b"rr", *b"fa", *b"wa", *b"eb", *b"nf"];

/// The error level of `java.util.logging` counts only in capitals, because its letters are common in other text.
const SEVERE: &[u8] = b"SEVERE";
const SEVERE_BIGRAM: [u8; 2] = *b"EV";

/// Compares all pairs of a byte in `first` and the next byte of the line, in `second`. The result has a byte for each pair,
/// not zero for a pair that is in [`BIGRAMS`] or is [`SEVERE_BIGRAM`]. Written so that the compiler vectorizes it.
#[inline(always)]
fn find_bigrams(first: &[u8; BLOCK], second: &[u8; BLOCK]) -> [u8; BLOCK] {
    let mut found = [0; BLOCK];
    for at in 0..BLOCK {
        let is_first = |letter: u8| u8::from(first[at] | 0x20 == letter);
        let is_second = |letter: u8| u8::from(second[at] | 0x20 == letter);
        found[at] = (is_first(b't') | is_first(b'c') | is_first(b'r')) & is_second(b'r')
            | (is_first(b'f') | is_first(b'w')) & is_second(b'a')
            | is_first(b'e') & is_second(b'b')
            | is_first(b'n') & is_second(b'f')
            | u8::from(first[at] == SEVERE_BIGRAM[0]) & u8::from(second[at] == SEVERE_BIGRAM[1]);
    }
    found
}

/// For the bigram that begins with `letter`, returns the range in [`WORDS`] of the words that contain it, and
/// the number of letters that precede it in these words. `SEVERE` shares the arm of `debug`: its bigram also
/// begins with an `e` that is the second letter.
fn words_with_bigram(letter: u8) -> (Range<usize>, usize) {
    match letter | 0x20 {
        b't' => (0..1, 0),
        b'e' => (1..2, 1),
        b'f' => (2..3, 0),
        b'c' => (3..4, 0),
        b'r' => (4..6, 1),
        b'w' => (6..8, 0),
        _ => (8..9, 1),
    }
}

/// The level that the words in `line` name.
pub fn find(line: &[u8]) -> Option<LogLevel> {
    let Some(last) = line.len().checked_sub(BLOCK + 1) else {
        let is_bigram = |pair: &[u8]| {
            pair == SEVERE_BIGRAM || BIGRAMS.iter().any(|bigram| pair.eq_ignore_ascii_case(bigram))
        };
        let mut candidates = line.windows(2).enumerate().filter(|(_, pair)| is_bigram(pair));
        return candidates.find_map(|(at, _)| level_at(line, at));
    };
    // The last block may overlap the one before it: checking a position twice changes nothing.
    (0..last).step_by(BLOCK).find_map(|start| search_block(line, start)).or_else(|| search_block(line, last))
}

/// Searches the block at `start`. At least one byte must follow the block.
#[inline(always)]
fn search_block(line: &[u8], start: usize) -> Option<LogLevel> {
    let chunk = |from: usize| line.get(from..).and_then(<[u8]>::first_chunk);
    let first = chunk(start)?;
    let second = chunk(start + 1)?;
    let found = find_bigrams(first, second);
    // Eight bytes at a time, of which each is 0 or 1.
    let groups: [u64; BLOCK / 8] =
        std::array::from_fn(|at| found.as_chunks().0.get(at).map_or(0, |bytes| u64::from_le_bytes(*bytes)));
    if groups.iter().all(|group| *group == 0) {
        return None;
    }
    for (group_start, mut group) in (start..).step_by(8).zip(groups) {
        while group != 0 {
            if let Some(level) = level_at(line, group_start + group.trailing_zeros() as usize / 8) {
                return Some(level);
            }
            group &= group - 1;
        }
    }
    None
}

/// The level of the word that has its bigram at `at`.
fn level_at(line: &[u8], at: usize) -> Option<LogLevel> {
    let (words, letters_before) = words_with_bigram(line[at]);
    let start = at.checked_sub(letters_before)?;
    let text = &line[start..];
    let is_next = |word: &&[u8]| text.get(..word.len()).is_some_and(|next| next.eq_ignore_ascii_case(word));
    let word = if text.starts_with(SEVERE) {
        SEVERE
    } else {
        WORDS[words].iter().map(|word| word.as_bytes()).find(is_next)?
    };
    stands_alone(line, start, start + word.len()).then(|| LogLevel::of_word(word, Ambiguity::Low))?
}

/// Characters that join words into paths, names and pairs. A colon joins a word only to the text before it: `error`
/// does not count in `db:error`, but does in `error: no file`.
const JOINTS: &[u8] = b"/\\-@%#&+~$=";

/// Whether `line[start..end]` is a word and no part of a longer word, path or name.
fn stands_alone(line: &[u8], start: usize, end: usize) -> bool {
    let (before, behind) = line.split_at(start);
    let (word, behind) = behind.split_at(end - start);
    let is_joined = |byte: u8| is_word_byte(byte) || JOINTS.contains(&byte);
    let is_free_before = match before.last() {
        None => true,
        // PHP's Monolog writes `channel.ERROR: text`, and Chromium `[0701/114930:ERROR:file.cc(7)]`.
        Some(b'.' | b':') => behind.first() == Some(&b':') && word.iter().all(u8::is_ascii_uppercase),
        Some(byte) => !is_joined(*byte),
    };
    is_free_before
        && match behind {
            [] => true,
            // A key of JSON, or of a printed dictionary.
            [b'"' | b'\'', b':', ..] => false,
            [b'.', next, ..] => !is_word_byte(*next),
            [0xc2..=0xe3, ..] if begins_with_space(behind) => true,
            [next, ..] => !is_joined(*next),
        }
}

/// Whether `text` begins with a Unicode space, such as the no-break space. `is_word_byte` would mistake its
/// first byte for a letter.
fn begins_with_space(text: &[u8]) -> bool {
    let first = text[..text.len().min(3)].utf8_chunks().next().and_then(|chunk| chunk.valid().chars().next());
    first.is_some_and(char::is_whitespace)
}

/// Whether `byte` is a letter, digit or underscore. Bytes are taken as characters of Latin-1, as by Loki.
fn is_word_byte(byte: u8) -> bool {
    byte == b'_' || char::from(byte).is_alphabetic() || byte.is_ascii_digit()
}

#[cfg(test)]
mod tests;
