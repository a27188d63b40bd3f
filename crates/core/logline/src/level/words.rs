//! Finds the level of a line by the words in its text, ignoring case. The first level word that stands alone
//! counts, as in Loki: `WARN retry after error 5` gives `warn`. Parts of paths and names, as in
//! `/docs/error-codes`, do not count.
//!
//! Most bytes of a line belong to no such word. Blocks of bytes are therefore searched for [`BIGRAMS`] first, and words
//! are compared only where one is found. The same pass finds each `=`, so that most lines need not be parsed as logfmt.

use crate::lines::level::UNKNOWN;
use crate::lines::level::fields::LevelFields;
use std::ops::Range;

/// Words with their level.
const WORDS: [(&str, &str); 9] = [
    ("trace", "trace"),
    ("debug", "debug"),
    ("fatal", "fatal"),
    ("critical", "critical"),
    ("error", "error"),
    ("err", "error"),
    ("warning", "warn"),
    ("warn", "warn"),
    ("info", "info"),
];

/// Bytes that are searched at once.
const BLOCK: usize = 32;

/// Two adjacent letters of each word that are rare in other text: the second and third of `err`, `error`, `debug` and
/// `info`, the first and second of the other words.
const BIGRAMS: [[u8; 2]; 7] = [*b"tr", *b"cr", *b"rr", *b"fa", *b"wa", *b"eb", *b"nf"];

/// The error level of `java.util.logging` counts only in capitals, because its letters are common in other text.
const SEVERE: &[u8] = b"SEVERE";
const SEVERE_BIGRAM: [u8; 2] = *b"EV";

/// Compares all pairs of a byte in `first` and the next byte of the line, in `second`. The result has a byte for each pair,
/// not zero for a pair that is in [`BIGRAMS`], is [`SEVERE_BIGRAM`] or ends with `=`. Written so that the compiler vectorizes it.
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
            | u8::from(first[at] == SEVERE_BIGRAM[0]) & u8::from(second[at] == SEVERE_BIGRAM[1])
            | is_second(b'=');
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
pub fn find(line: &[u8]) -> &'static str {
    let mut search = Search { line, fields: None, found: None };
    search.run();
    search.level()
}

/// Like [`find`], but returns `None` if a key before a `=` is one of `fields`, ignoring case.
pub fn find_without_field(line: &[u8], fields: &LevelFields) -> Option<&'static str> {
    let mut search = Search { line, fields: Some(fields), found: None };
    search.run().then(|| search.level())
}

struct Search<'l> {
    line: &'l [u8],
    /// The logfmt keys that end the search when one of them is found before a `=`.
    fields: Option<&'l LevelFields>,
    /// Level of the first word.
    found: Option<&'static str>,
}

impl Search<'_> {
    fn level(&self) -> &'static str {
        self.found.unwrap_or(UNKNOWN)
    }

    /// Searches the whole line. Returns false when a field ended the search.
    fn run(&mut self) -> bool {
        match self.line.len().checked_sub(BLOCK + 1) {
            Some(last) => {
                for start in (0..last).step_by(BLOCK) {
                    if !self.search_block(start) {
                        return false;
                    }
                    // Most levels stand near the start. Only a field can still change the result.
                    if self.found.is_some() {
                        let line = self.line;
                        let from = start + BLOCK;
                        return memchr::memchr_iter(b'=', &line[from + 1..]).all(|at| self.check(from + at));
                    }
                }
                // The last block may overlap the one before it: checking a position twice changes nothing.
                self.search_block(last)
            }
            None => {
                let is_candidate = |pair: &[u8]| {
                    pair[1] == b'='
                        || pair == SEVERE_BIGRAM
                        || BIGRAMS.iter().any(|bigram| pair.eq_ignore_ascii_case(bigram))
                };
                let mut candidates = self.line.windows(2).enumerate().filter(|(_, pair)| is_candidate(pair));
                candidates.all(|(at, _)| self.check(at))
            }
        }
    }

    /// Searches the block at `start`. At least one byte must follow the block.
    #[inline(always)]
    fn search_block(&mut self, start: usize) -> bool {
        let chunk = |from: usize| self.line.get(from..).and_then(<[u8]>::first_chunk);
        let (Some(first), Some(second)) = (chunk(start), chunk(start + 1)) else { return true };
        let found = find_bigrams(first, second);
        // Eight bytes at a time, of which each is 0 or 1.
        let groups: [u64; BLOCK / 8] = std::array::from_fn(|at| {
            found.as_chunks().0.get(at).map_or(0, |bytes| u64::from_le_bytes(*bytes))
        });
        if groups.iter().all(|group| *group == 0) {
            return true;
        }
        for (group_start, mut group) in (start..).step_by(8).zip(groups) {
            while group != 0 {
                if !self.check(group_start + group.trailing_zeros() as usize / 8) {
                    return false;
                }
                group &= group - 1;
            }
        }
        true
    }

    /// Checks the candidate at `at`: a key before `=`, or a bigram of a word. Must be called in the order of the text,
    /// because the first word counts. Returns false when the key is a field.
    fn check(&mut self, at: usize) -> bool {
        if self.line.get(at + 1) == Some(&b'=') {
            return self.fields.is_none_or(|fields| !fields.is_at_end_of(&self.line[..=at]));
        }
        let (words, letters_before) = words_with_bigram(self.line[at]);
        let Some(start) = at.checked_sub(letters_before).filter(|_| self.found.is_none()) else {
            return true;
        };
        if self.line[start..].starts_with(SEVERE) {
            self.found = stands_alone(self.line, start, start + SEVERE.len()).then_some("error");
            return true;
        }
        self.found = WORDS[words].iter().find_map(|(word, level)| {
            let end = start + word.len();
            let is_word = self.line.get(start..end)?.eq_ignore_ascii_case(word.as_bytes());
            (is_word && stands_alone(self.line, start, end)).then_some(*level)
        });
        true
    }
}

/// Characters that join words into paths and names. A colon joins a word only to the text before it: `error`
/// does not count in `db:error`, but does in `error: no file`.
const JOINTS: &[u8] = b"/\\-@%#&+~$";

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
