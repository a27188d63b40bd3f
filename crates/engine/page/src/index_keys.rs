//! Keys by which key indexes find blocks (`docs/format/key-index.md`): those that rows have, and those that a request needs.
//!
//! The keys of a page's filters are too short for this: with six hexadecimal digits, every block has most of them.

mod number;

use crate::ScanRequest;
use crate::condition::{Condition, TextPattern, lowercase_pieces, pieces_of_alternatives};
use crate::filter::word::{self, WordGrams};
use crate::filter::{self, gram};
use hashbrown::HashSet;
use model::{FieldValue, MatchOp, Matcher, RowColumns, Signal};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Most keys of a block. One with more, such as of encoded files, is searched without an index.
const KEYS_MAX: usize = 4 << 20;
/// Keys for short parts of long ids take five times the space of the others. A block gets one for this many of its bytes.
const BYTES_PER_PART_KEY: u64 = 64;
/// The same for keys of numbers, and of those after a dot.
const BYTES_PER_NUMBER_KEY: u64 = 16;
const BYTES_PER_FRACTION_KEY: u64 = 64;
/// Most keys of ids and of words that are looked up for one text.
const ID_PROBES_MAX: usize = 3;
const WORD_PROBES_MAX: usize = 16;

/// Class of a key. An index has all keys of a class for a block, or says that it has not.
#[derive(Clone, Copy, Debug)]
enum Class {
    /// Names and values of labels, and names of metadata.
    Labels = 0,
    Words = 1,
    /// Values of metadata, keys of bodies, and long parts of ids.
    Values = 2,
    /// Short parts of ids.
    ShortIds = 3,
    Escapes = 4,
    Numbers = 5,
    /// Numbers after a dot.
    Fractions = 6,
    /// No program has keys of this class yet.
    Unused = 7,
}

impl Class {
    fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// A key that a query looks up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    pub hash: u64,
    /// A bit for each class in which it may be.
    pub classes: u8,
}

/// Alternatives, of one of which a block must have all keys.
pub type KeyCondition = Vec<Vec<Key>>;

/// Tells apart equal hashes of different things.
#[derive(Clone, Copy)]
enum Kind {
    LabelName = 0,
    Label = 1,
    MetadataName = 2,
    Word = 3,
    Metadata = 4,
    Body = 5,
    LongId = 6,
    ShortId = 7,
    /// A line has a byte of an id as an escape, so that the value of a field differs from its text.
    Escape = 8,
    Number = 9,
}

impl Kind {
    fn class(self) -> Class {
        match self {
            Self::LabelName | Self::Label | Self::MetadataName => Class::Labels,
            Self::Word => Class::Words,
            Self::Metadata | Self::Body | Self::LongId => Class::Values,
            Self::ShortId => Class::ShortIds,
            Self::Escape => Class::Escapes,
            Self::Number => Class::Numbers,
        }
    }

    fn key(self, hash: u64) -> u64 {
        (self.class() as u64 % 4) << 62 | xxh3_64_with_seed(&hash.to_le_bytes(), self as u64) >> 2
    }

    fn wanted(self, hash: u64) -> Key {
        Key { hash: self.key(hash), classes: self.class().bit() }
    }
}

/// Makes a key of each `window_bytes` of an id: of its gram with the least hash. Neighbouring windows mostly share it.
struct Minimizer {
    kind: Kind,
    gram_bytes: usize,
    window_bytes: usize,
}

const SHORT: Minimizer = Minimizer { kind: Kind::ShortId, gram_bytes: 12, window_bytes: gram::ID_BYTES_MIN };
const LONG: Minimizer = Minimizer { kind: Kind::LongId, gram_bytes: 16, window_bytes: 32 };

impl Minimizer {
    /// Adds the keys of `id`, which is in lower case. `hashes` is a buffer.
    fn add(&self, id: &[u8], hashes: &mut Vec<u64>, keys: &mut impl Extend<u64>) {
        hashes.clear();
        hashes.extend(id.windows(self.gram_bytes).map(xxh3_64));
        let least =
            hashes.windows(self.window_bytes - self.gram_bytes + 1).filter_map(|all| all.iter().min());
        let mut last = None;
        keys.extend(least.filter(|hash| last.replace(*hash) != Some(*hash)).map(|hash| self.kind.key(*hash)));
    }
}

type Keys = HashSet<u64, foldhash::fast::RandomState>;

/// Keys of which a block gets only as many as its size allows, or none.
#[derive(Debug)]
struct LimitedKeys {
    class: Class,
    keys: Keys,
    count_max: usize,
}

impl LimitedKeys {
    fn new(class: Class, count_max: u64) -> Self {
        Self { class, keys: Keys::default(), count_max: (count_max as usize).min(KEYS_MAX) }
    }

    /// The keys so far, unless they are too many.
    fn complete(&mut self) -> Option<&mut Keys> {
        (self.keys.len() <= self.count_max).then_some(&mut self.keys)
    }
}

/// Collects the keys of a block.
#[derive(Debug)]
pub struct BlockKeys {
    signal: Signal,
    keys: Keys,
    /// Keys for short parts of long ids.
    part_keys: LimitedKeys,
    numbers: LimitedKeys,
    fractions: LimitedKeys,
    /// A bit for each class of which keys are missing.
    missing: u8,
}

impl BlockKeys {
    /// The bits of all classes.
    pub const ALL_CLASSES: u8 = u8::MAX;

    /// No keys yet of a block with `size_bytes`.
    pub fn new(signal: Signal, size_bytes: u64) -> Self {
        Self {
            signal,
            keys: Keys::default(),
            part_keys: LimitedKeys::new(Class::ShortIds, size_bytes / BYTES_PER_PART_KEY),
            numbers: LimitedKeys::new(Class::Numbers, size_bytes / BYTES_PER_NUMBER_KEY),
            fractions: LimitedKeys::new(Class::Fractions, size_bytes / BYTES_PER_FRACTION_KEY),
            missing: Class::Unused.bit(),
        }
    }

    /// Whether rows of `signal` have keys. Otherwise only labels have.
    pub fn needs_rows(signal: Signal) -> bool {
        signal != Signal::Sample
    }

    /// Adds the keys of a label that a stream has.
    pub fn add_label(&mut self, name: &str, value: &str) {
        self.keys.insert(Kind::LabelName.key(xxh3_64(name.as_bytes())));
        self.keys.insert(Kind::Label.key(filter::value_key(name.as_bytes(), value.as_bytes())));
    }

    /// Adds the keys of the runs of one page.
    pub fn add_page(&mut self, runs: &[RowColumns]) {
        let (mut words, mut id, mut hashes) = (WordGrams::default(), Vec::new(), Vec::new());
        for row in runs.iter().flat_map(RowColumns::rows) {
            if self.keys.len() > KEYS_MAX {
                return;
            }
            for (name, value) in row.metadata.pairs() {
                if self.keys.insert(Kind::Metadata.key(filter::value_key(name, value))) {
                    self.keys.insert(Kind::MetadataName.key(xxh3_64(name)));
                }
            }
            if self.signal == Signal::Span {
                let id = model::span::trace_id_of(row.body);
                self.keys.extend(id.map(|id| Kind::Body.key(xxh3_64(&id))));
                continue;
            }
            words.add(row.body);
            gram::for_each_id(row.body, |found| {
                id.clear();
                id.extend(found.iter().map(u8::to_ascii_lowercase));
                self.add_id(&id, &mut hashes);
            });
            self.add_numbers(row.body);
            self.keys.extend(has_escaped_id_byte(row.body).then(|| Kind::Escape.key(0)));
        }
        match words.keys() {
            Some(grams) => self.keys.extend(grams.iter().map(|gram| Kind::Word.key(*gram))),
            None => self.missing |= Class::Words.bit(),
        }
    }

    fn add_id(&mut self, id: &[u8], hashes: &mut Vec<u64>) {
        if id.len() < LONG.window_bytes {
            return SHORT.add(id, hashes, &mut self.keys);
        }
        LONG.add(id, hashes, &mut self.keys);
        if let Some(keys) = self.part_keys.complete() {
            SHORT.add(id, hashes, keys);
        }
    }

    fn add_numbers(&mut self, line: &[u8]) {
        for place in number::numbers(line) {
            let keys =
                if number::is_fraction(line, &place) { &mut self.fractions } else { &mut self.numbers };
            if let Some(keys) = keys.complete() {
                keys.insert(number_key(&line[place]).hash);
            }
        }
    }

    /// Returns the keys in any order, and a bit for each class of which there are none although the rows may have some.
    pub fn finish(mut self) -> (Vec<u64>, u8) {
        if self.keys.len() > KEYS_MAX {
            return (Vec::new(), Self::ALL_CLASSES);
        }
        let mut keys = Vec::new();
        for mut limited in [self.part_keys, self.numbers, self.fractions] {
            match limited.complete() {
                Some(complete) => keys.extend(complete.drain()),
                None => self.missing |= limited.class.bit(),
            }
        }
        // The two highest bits are the class of these keys, or that of labels, which is never missing.
        keys.extend(self.keys.into_iter().filter(|key| self.missing >> (key >> 62) & 1 == 0));
        (keys, self.missing)
    }
}

/// Key of a number, which is shorter than an id.
fn number_key(number: &[u8]) -> Key {
    let mut lowercase = [0; gram::ID_BYTES_MIN];
    lowercase.iter_mut().zip(number).for_each(|(to, from)| *to = from.to_ascii_lowercase());
    Kind::Number.wanted(xxh3_64(&lowercase))
}

/// Whether `line` has an escape of JSON and logfmt, such as `\u0041`, for a byte that ids may contain.
fn has_escaped_id_byte(line: &[u8]) -> bool {
    memchr::memchr_iter(b'\\', line).any(|at| {
        let digits = line[at..].strip_prefix(b"\\u00").and_then(|rest| str::from_utf8(rest.get(..2)?).ok());
        digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()).is_some_and(gram::is_id_byte)
    })
}

/// Conditions on the keys of a block with a matching row. It fulfils each of them.
pub fn required_keys(
    signal: Signal,
    matchers: &[Matcher],
    request: Option<&ScanRequest>,
) -> Vec<KeyCondition> {
    let of_labels = matchers.iter().map(|matcher| matcher_keys(matcher, Kind::LabelName, Kind::Label));
    let conditions =
        request.filter(|_| BlockKeys::needs_rows(signal)).map_or(&[][..], ScanRequest::conditions);
    let body_key = |key: &[u8]| vec![Kind::Body.wanted(xxh3_64(key))];
    let of_rows = conditions.iter().map(|condition| match (condition, signal) {
        (Condition::Metadata(matcher), _) => matcher_keys(matcher, Kind::MetadataName, Kind::Metadata),
        (Condition::Key(key), Signal::Span) => vec![body_key(key)],
        (Condition::Keys(keys), Signal::Span) => keys.iter().map(|key| body_key(key)).collect(),
        (Condition::Text(text), Signal::Line) if !text.negated => {
            text.patterns.iter().flat_map(pattern_keys).collect()
        }
        _ => Vec::new(),
    });
    let is_useful =
        |alternatives: &KeyCondition| !alternatives.is_empty() && !alternatives.contains(&Vec::new());
    of_labels.chain(of_rows).filter(is_useful).collect()
}

/// Condition on the keys of a block with a line that has `field`. `None` unless the value is an id or has a number.
pub fn field_keys(field: &FieldValue) -> Option<KeyCondition> {
    let value = field.value.as_bytes();
    let text = [b"\"", &*value.to_ascii_lowercase(), b"\""].concat();
    let keys = [id_keys(std::slice::from_ref(&text)), number_keys(&[text])].concat();
    let pair = filter::value_key(field.name.as_bytes(), value);
    let others = [Kind::Label.wanted(pair), Kind::Metadata.wanted(pair), Kind::Escape.wanted(0)];
    let is_useful = !keys.is_empty() && value.iter().copied().all(gram::is_id_byte);
    is_useful.then(|| others.into_iter().map(|key| vec![key]).chain([keys]).collect())
}

fn matcher_keys(matcher: &Matcher, name_kind: Kind, pair_kind: Kind) -> KeyCondition {
    let (name, value) = (matcher.name.as_bytes(), matcher.value.as_bytes());
    match matcher.op {
        _ if matcher.matches_empty() => Vec::new(),
        MatchOp::Equal => vec![vec![pair_kind.wanted(filter::value_key(name, value))]],
        _ => vec![vec![name_kind.wanted(xxh3_64(name))]],
    }
}

fn pattern_keys(pattern: &TextPattern) -> KeyCondition {
    match pattern {
        TextPattern::Text(text) => {
            let texts = [text.bytes().to_ascii_lowercase()];
            vec![text_keys(&texts, &texts)]
        }
        TextPattern::Regex(prepared) => {
            // A dot, because a word that begins there may be a fraction.
            let bounded = pieces_of_alternatives(&prepared.regex, Some(b'.'));
            let alternatives = lowercase_pieces(&prepared.regex).into_iter().zip(bounded);
            alternatives.map(|(texts, bounded)| text_keys(&texts, &bounded)).collect()
        }
    }
}

/// Some keys of each line that contains all `texts`, which are in lower case. `bounded` are the same with the known ends of words.
fn text_keys(texts: &[Vec<u8>], bounded: &[Vec<u8>]) -> Vec<Key> {
    let ids = id_keys(texts);
    if !ids.is_empty() {
        return ids;
    }
    let words = texts.iter().flat_map(|text| word::needle_keys(text)).map(|gram| Kind::Word.wanted(gram));
    [number_keys(bounded), some_of(words.collect(), WORD_PROBES_MAX)].concat()
}

fn id_keys(texts: &[Vec<u8>]) -> Vec<Key> {
    let (mut keys, mut hashes) = (Vec::new(), Vec::new());
    for text in texts {
        gram::for_each_id(text, |id| {
            let (minimizer, mut found) =
                (if id.len() < LONG.window_bytes { SHORT } else { LONG }, Vec::new());
            minimizer.add(id, &mut hashes, &mut found);
            keys.extend(found.into_iter().map(|hash| Key { hash, classes: minimizer.kind.class().bit() }));
        });
    }
    some_of(keys, ID_PROBES_MAX)
}

/// Keys of the numbers within `texts`. One at the end of a text may be a part of a longer word.
fn number_keys(texts: &[Vec<u8>]) -> Vec<Key> {
    let of_text = |text: &Vec<u8>| -> Vec<Key> {
        let whole = number::numbers(text).filter(|place| place.start > 0 && place.end < text.len());
        let key = |place| {
            let fraction = if number::is_fraction(text, &place) { Class::Fractions.bit() } else { 0 };
            Key { classes: Class::Numbers.bit() | fraction, ..number_key(&text[place]) }
        };
        whole.map(key).collect()
    };
    some_of(texts.iter().flat_map(of_text).collect(), ID_PROBES_MAX)
}

/// At most `count` of `keys`, from the end, where ids with a common beginning differ.
fn some_of(keys: Vec<Key>, count: usize) -> Vec<Key> {
    keys.iter().rev().step_by(keys.len().div_ceil(count).max(1)).copied().collect()
}

#[cfg(test)]
mod tests;
