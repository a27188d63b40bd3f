//! The keys with which a key index finds blocks (`docs/internals/format/key-index.md`). This module derives them both from rows and from
//! requests.
//!
//! The keys of the page filters are too short for this purpose: they cover six hexadecimal digits, so every block would have most of them.

mod collect;
mod key_buckets;
mod line_keys;
mod number;
mod runs;

pub use collect::BlockKeys;
pub use line_keys::LineKeys;
pub(crate) use line_keys::LineParts;

use crate::ScanRequest;
use crate::condition::{Condition, TextPattern, lowercase_pieces, pieces_of_alternatives};
use crate::filter::{self, gram, word};
use model::filter::AttributeTest;
use model::{FieldValue, MatchOp, Matcher, Signal};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Maximum numbers of id keys and word keys that are looked up for one text.
const ID_PROBES_MAX: usize = 3;
const WORD_PROBES_MAX: usize = 16;

/// Period lengths as powers of two in nanoseconds: 73 minutes, 20 hours, 13 days, and all time. A long span is indexed under the shortest
/// period length that exceeds its duration, so it has at most two period keys.
const PERIOD_BITS: [u32; 4] = [42, 46, 50, 63];

/// Class of a key. For each block, an index either has all keys of a class or marks the class as missing.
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
    /// Only blocks of spans have this class.
    Periods = 7,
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
    /// One bit for each class that may contain this key.
    pub classes: u8,
    /// Whether the condition is inverted, so that it selects the blocks that lack the key.
    pub is_absent: bool,
}

/// Alternative sets of keys. A matching block has all keys of at least one set.
pub type KeyCondition = Vec<Vec<Key>>;

/// The kind of thing that a key represents. It is hashed into the key, so that equal hashes of different kinds give different keys.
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
    /// Marks that a line has an id byte in escaped form, so that a field's parsed value differs from its text.
    Escape = 8,
    Number = 9,
    /// A period in which a long span runs.
    Period = 10,
    /// See [`attribute_marks`].
    Mark = 11,
}

impl Kind {
    fn class(self) -> Class {
        match self {
            Self::LabelName | Self::Label | Self::MetadataName | Self::Mark => Class::Labels,
            Self::Word => Class::Words,
            Self::Metadata | Self::Body | Self::LongId => Class::Values,
            Self::ShortId => Class::ShortIds,
            Self::Escape => Class::Escapes,
            Self::Number => Class::Numbers,
            Self::Period => Class::Periods,
        }
    }

    /// Derives the key of this kind from `hash`. The top two bits are the class modulo 4, and the other 62
    /// are a hash that is seeded with the kind.
    #[inline]
    fn key(self, hash: u64) -> u64 {
        (self.class() as u64 % 4) << 62 | xxh3_64_with_seed(&hash.to_le_bytes(), self as u64) >> 2
    }

    fn wanted(self, hash: u64) -> Key {
        Key { hash: self.key(hash), classes: self.class().bit(), is_absent: false }
    }
}

/// Derives one key from each window of `window_bytes` in an id, using the gram with the smallest hash. Neighbouring windows usually share
/// that gram.
struct Minimizer {
    kind: Kind,
    gram_bytes: usize,
    window_bytes: usize,
}

const SHORT: Minimizer = Minimizer { kind: Kind::ShortId, gram_bytes: 12, window_bytes: gram::ID_BYTES_MIN };
const LONG: Minimizer = Minimizer { kind: Kind::LongId, gram_bytes: 16, window_bytes: 32 };

impl Minimizer {
    /// Calls `visit` with the keys of `id`, which is in lower case. `hashes` is a buffer.
    // Inlined, because hashes and minima of a constant length are several times as fast.
    #[inline(always)]
    fn for_each_key(&self, id: &[u8], hashes: &mut Vec<u64>, mut visit: impl FnMut(u64)) {
        hashes.clear();
        for gram in id.windows(self.gram_bytes) {
            hashes.push(xxh3_64(gram));
        }
        let mut last = None;
        for window in hashes.windows(self.window_bytes - self.gram_bytes + 1) {
            let least = window.iter().copied().fold(u64::MAX, u64::min);
            if last.replace(least) != Some(least) {
                visit(self.kind.key(least));
            }
        }
    }
}

/// Key of a number, which is shorter than an id.
fn number_key(number: &[u8]) -> Key {
    let mut lowercase = [0; gram::ID_BYTES_MIN];
    lowercase.iter_mut().zip(number).for_each(|(to, from)| *to = from.to_ascii_lowercase());
    Kind::Number.wanted(xxh3_64(&lowercase))
}

/// Marker keys which show that a log block indexes its searchable metadata values like lines. Earlier releases did not index those values.
/// There are two markers, because a block that had a single marker through a hash collision would be skipped wrongly.
fn attribute_marks() -> [Key; 2] {
    [0, 1].map(|number| Kind::Mark.wanted(number))
}

/// Returns the key conditions that a block must all satisfy to contain a matching row.
pub fn required_keys(
    signal: Signal,
    matchers: &[Matcher],
    request: Option<&ScanRequest>,
) -> Vec<KeyCondition> {
    let of_labels = matchers.iter().map(|matcher| matcher_keys(matcher, Kind::LabelName, Kind::Label));
    let conditions =
        request.filter(|_| BlockKeys::needs_rows(signal)).map_or(&[][..], ScanRequest::conditions);
    let body_key = |key: &[u8]| vec![Kind::Body.wanted(xxh3_64(key))];
    let of_rows = conditions.iter().map(|condition| match condition {
        Condition::Metadata(matcher) => matcher_keys(matcher, Kind::MetadataName, Kind::Metadata),
        Condition::Key(key) if signal.forms_traces() => vec![body_key(key)],
        Condition::Keys(keys) if signal.forms_traces() => keys.iter().map(|key| body_key(key)).collect(),
        Condition::Text(text) if signal.has_text_bodies() && !text.negated => {
            let of_ids = text.id_keys().map(|pair| vec![Kind::Metadata.wanted(pair)]);
            let marks = attribute_marks().into_iter().filter(|_| text.record.is_some());
            let unmarked = marks.map(|mark| vec![Key { is_absent: true, ..mark }]);
            let of_attributes =
                text.record.iter().flat_map(|record| &record.attributes).flat_map(attribute_keys);
            text.patterns
                .iter()
                .flat_map(pattern_keys)
                .chain(of_ids)
                .chain(of_attributes)
                .chain(unmarked)
                .collect()
        }
        _ => Vec::new(),
    });
    let is_useful =
        |alternatives: &KeyCondition| !alternatives.is_empty() && !alternatives.contains(&Vec::new());
    of_labels.chain(of_rows).filter(is_useful).collect()
}

/// Returns the condition on the keys of a block in which a line has `field`, or `None` unless the value is an
/// id or has a number.
///
/// A block may match if it has the keys of the value's text, or the same pair as a label or as metadata. It
/// may also match if a line has escapes, because the parsed value may then differ from the text.
pub fn field_keys(field: &FieldValue) -> Option<KeyCondition> {
    let value = field.value.as_bytes();
    let text = [b"\"", &*value.to_ascii_lowercase(), b"\""].concat();
    let keys = [id_keys(std::slice::from_ref(&text)), number_keys(&[text])].concat();
    let pair = filter::value_key(field.name.as_bytes(), value);
    let others = [Kind::Label.wanted(pair), Kind::Metadata.wanted(pair), Kind::Escape.wanted(0)];
    let is_useful = !keys.is_empty() && value.iter().copied().all(gram::is_id_byte);
    is_useful.then(|| others.into_iter().map(|key| vec![key]).chain([keys]).collect())
}

/// Condition on the keys of a block with a long span that runs at `ts_ns`. Blocks that an earlier release has indexed count as blocks
/// without long spans, because each search would otherwise read all of them.
pub fn running_keys(ts_ns: i64) -> KeyCondition {
    PERIOD_BITS
        .map(|bits| {
            vec![Key { hash: period_key(ts_ns, bits), classes: Class::Values.bit(), is_absent: false }]
        })
        .into()
}

/// Returns the key of the period of 2^`bits` ns that contains `ts_ns`. The period's number and `bits` are
/// hashed together.
fn period_key(ts_ns: i64, bits: u32) -> u64 {
    Kind::Period.key((ts_ns.cast_unsigned() >> bits << 8) | u64::from(bits))
}

fn matcher_keys(matcher: &Matcher, name_kind: Kind, pair_kind: Kind) -> KeyCondition {
    let name = matcher.name.as_bytes();
    let value = matcher.value.as_bytes();
    match matcher.op {
        _ if matcher.matches_empty() => Vec::new(),
        MatchOp::Equal => vec![vec![pair_kind.wanted(filter::value_key(name, value))]],
        _ => vec![vec![name_kind.wanted(xxh3_64(name))]],
    }
}

/// The condition on the keys of a block with both marks in which metadata passes `test`.
fn attribute_keys(test: &AttributeTest) -> KeyCondition {
    let name = Kind::MetadataName.wanted(xxh3_64(test.name.as_bytes()));
    let of_value =
        if test.is_indexed() { pattern_keys(&TextPattern::new(&test.value)) } else { vec![Vec::new()] };
    of_value.into_iter().map(|keys| [keys, vec![name]].concat()).collect()
}

fn pattern_keys(pattern: &TextPattern) -> KeyCondition {
    match pattern {
        TextPattern::Text(text) => {
            let texts = [text.bytes().to_ascii_lowercase()];
            vec![text_keys(&texts, &texts)]
        }
        TextPattern::Regex(prepared) => {
            // A dot marks word boundaries, because a word that begins at a boundary may be the fraction of a number.
            let bounded = pieces_of_alternatives(&prepared.regex, Some(b'.'));
            let alternatives = lowercase_pieces(&prepared.regex).into_iter().zip(bounded);
            alternatives.map(|(texts, bounded)| text_keys(&texts, &bounded)).collect()
        }
    }
}

/// Returns some of the keys that a line must have if it contains all the lower-case `texts`. `bounded` holds the same texts with their
/// known word boundaries marked.
fn text_keys(texts: &[Vec<u8>], bounded: &[Vec<u8>]) -> Vec<Key> {
    let ids = id_keys(texts);
    if !ids.is_empty() {
        return ids;
    }
    let words = texts.iter().flat_map(|text| word::needle_keys(text)).map(|gram| Kind::Word.wanted(gram));
    [number_keys(bounded), some_of(words.collect(), WORD_PROBES_MAX)].concat()
}

fn id_keys(texts: &[Vec<u8>]) -> Vec<Key> {
    let mut keys = Vec::new();
    let mut hashes = Vec::new();
    for text in texts {
        gram::for_each_id(text, |id| {
            let minimizer = if id.len() < LONG.window_bytes { SHORT } else { LONG };
            let classes = minimizer.kind.class().bit();
            minimizer
                .for_each_key(id, &mut hashes, |hash| keys.push(Key { hash, classes, is_absent: false }));
        });
    }
    some_of(keys, ID_PROBES_MAX)
}

/// Returns the keys of the numbers in `texts`. A number at either end of a text is skipped, because it may be part of a longer word.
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

/// Picks at most `count` evenly spaced keys, starting from the end, because that is where ids with a common prefix differ.
fn some_of(keys: Vec<Key>, count: usize) -> Vec<Key> {
    keys.iter().rev().step_by(keys.len().div_ceil(count).max(1)).copied().collect()
}

#[cfg(test)]
mod tests;
