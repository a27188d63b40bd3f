//! Collects the keys under which the key index lists a block, page by page.
//!
//! `add_label` adds the keys of stream labels. `add_page` adds those of metadata and, for logs, of the ids,
//! numbers and word grams in the lines, or, for spans, of the trace ids and the periods of long spans.
//!
//! Some classes of keys have a budget that depends on the block's size. `finish` drops each class that
//! exceeds its budget, and reports it as missing.

use super::key_buckets::KeyBuckets;
use super::number::{self, DIGITS_MIN};
use super::runs::{ByteBitmaps, Lines, has_bit};
use super::{Class, Kind, LONG, LineKeys, PERIOD_BITS, SHORT, attribute_marks, number_key, period_key};
use crate::RunSlice;
use crate::filter::gram::{self, ID_BYTES_MIN};
use crate::filter::{self, word::WordGrams};
use model::Signal;
use model::filter::is_indexed;
use model::span::{LONG_SPAN_NS, duration_ns_of, trace_id_of};
use xxhash_rust::xxh3::xxh3_64;

/// Maximum number of keys in a block. A block with more, for example from encoded files in log lines, is searched without an index.
const KEYS_MAX: usize = 4 << 20;
/// Keys for short parts of long ids take five times as much space as the other keys. A block may have one such key per this many bytes of
/// its size.
const BYTES_PER_PART_KEY: u64 = 64;
/// A block may have one key for a number per this many bytes of its size. Numbers after a dot have a
/// separate, smaller budget.
const BYTES_PER_NUMBER_KEY: u64 = 16;
const BYTES_PER_FRACTION_KEY: u64 = 64;
/// Size of [`RecentTexts`].
const RECENT_TEXTS: usize = 1024;

/// The keys of a class whose count is limited by the block's size. If they exceed the limit, the whole class is dropped.
#[derive(Debug)]
struct LimitedKeys {
    class: Class,
    bytes_per_key: u64,
    keys: KeyBuckets,
}

impl LimitedKeys {
    fn new(class: Class, bytes_per_key: u64, size_bytes_max: u64) -> Self {
        let count_max = (size_bytes_max / bytes_per_key).min(KEYS_MAX as u64);
        Self { class, bytes_per_key, keys: KeyBuckets::new(count_max as usize) }
    }
}

/// A direct-mapped cache of the texts whose keys were added recently, such as a pod's name or the metadata
/// that most rows share.
struct RecentTexts<'t>([&'t [u8]; RECENT_TEXTS]);

impl<'t> RecentTexts<'t> {
    fn new() -> Self {
        Self([&[]; RECENT_TEXTS])
    }

    /// Records the non-empty `text`. Returns false only if it was recorded before, but may return true for a repeated text.
    #[inline]
    fn is_new(&mut self, text: &'t [u8]) -> bool {
        let end = text.last_chunk().map_or(0, |end| u64::from_le_bytes(*end)) ^ text.len() as u64;
        let slot = end.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - RECENT_TEXTS.ilog2());
        std::mem::replace(&mut self.0[slot as usize], text) != text
    }
}

/// Collects the keys of a block.
#[derive(Debug)]
pub struct BlockKeys {
    signal: Signal,
    keys: KeyBuckets,
    /// Keys for short parts of long ids.
    part_keys: LimitedKeys,
    numbers: LimitedKeys,
    fractions: LimitedKeys,
    /// A bit for each class of which keys are missing.
    missing: u8,
    /// Whether all searched values of metadata have their keys.
    covers_attributes: bool,
    rows: u64,
    /// Buffers for the lines of a slice, an id in lower case, and the hashes of its grams.
    bitmaps: ByteBitmaps,
    id: Vec<u8>,
    hashes: Vec<u64>,
}

impl BlockKeys {
    /// The bits of all classes.
    pub const ALL_CLASSES: u8 = u8::MAX;

    /// Creates an empty collector. A block that grows beyond `size_bytes_max` gets only as many keys as a block of that size.
    pub fn new(signal: Signal, size_bytes_max: u64) -> Self {
        Self {
            signal,
            keys: KeyBuckets::new(KEYS_MAX),
            part_keys: LimitedKeys::new(Class::ShortIds, BYTES_PER_PART_KEY, size_bytes_max),
            numbers: LimitedKeys::new(Class::Numbers, BYTES_PER_NUMBER_KEY, size_bytes_max),
            fractions: LimitedKeys::new(Class::Fractions, BYTES_PER_FRACTION_KEY, size_bytes_max),
            missing: if crate::is_read_by_key(signal) { 0 } else { Class::Periods.bit() },
            covers_attributes: signal.has_text_bodies(),
            rows: 0,
            bitmaps: ByteBitmaps::default(),
            id: Vec::new(),
            hashes: Vec::new(),
        }
    }

    /// Whether the index has keys for the rows of `signal`. Otherwise it has keys only for the stream labels.
    pub fn needs_rows(signal: Signal) -> bool {
        !signal.has_floats()
    }

    /// Whether the keys of all `rows` of a block were added.
    pub fn covers(&self, rows: u64) -> bool {
        self.rows == rows || !Self::needs_rows(self.signal)
    }

    /// Whether a few more pages may take the block beyond `KEYS_MAX` keys.
    pub fn is_nearly_full(&self) -> bool {
        !self.keys.is_complete() || self.keys.count_with_duplicates() >= KEYS_MAX / 4 * 3
    }

    /// Adds the keys of a label that a stream has.
    pub fn add_label(&mut self, name: &str, value: &str) {
        self.keys.insert(Kind::LabelName.key(xxh3_64(name.as_bytes())));
        self.keys.insert(Kind::Label.key(filter::value_key(name.as_bytes(), value.as_bytes())));
    }

    /// Adds the keys of the rows of one page. `found` saves work: it is [`crate::SealedPage::line_keys`], if the page was just sealed.
    pub fn add_page(&mut self, slices: &[RunSlice<'_>], found: Option<LineKeys>) {
        self.rows += slices.iter().map(|slice| slice.range.len() as u64).sum::<u64>();
        if !Self::needs_rows(self.signal) || !self.keys.is_complete() {
            return;
        }
        self.add_metadata(slices);
        match self.signal {
            Signal::Line => self.add_line_bodies(slices, found),
            Signal::Sample => {}
            Signal::Span => slices.iter().for_each(|slice| self.add_spans(slice)),
        }
    }

    fn add_line_bodies(&mut self, slices: &[RunSlice<'_>], found: Option<LineKeys>) {
        let bodies = slices
            .iter()
            .filter_map(|slice| Lines::new(&slice.rows.bodies, &slice.rows.ends, slice.range.clone()));
        let mut recent_ids = RecentTexts::new();
        let (words, parts) = found.map_or((None, None), |found| (Some(found.words), found.parts));
        match &parts {
            Some(parts) => {
                parts.as_lines().into_iter().for_each(|parts| self.add_lines(parts, &mut recent_ids))
            }
            None => bodies.clone().for_each(|lines| self.add_lines(lines, &mut recent_ids)),
        }
        bodies.clone().for_each(|lines| self.add_escapes(lines));
        let words = words.unwrap_or_else(|| {
            let mut words = WordGrams::default();
            bodies.flat_map(Lines::iter).for_each(|line| words.add(line));
            words
        });
        match words.keys() {
            Some(grams) => grams.iter().for_each(|gram| _ = self.keys.insert(Kind::Word.key(*gram))),
            None => self.missing |= Class::Words.bit(),
        }
    }

    fn add_spans(&mut self, RunSlice { rows, range, .. }: &RunSlice<'_>) {
        let bodies = Lines::new(&rows.bodies, &rows.ends, range.clone()).into_iter().flat_map(Lines::iter);
        for (body, start_ns) in bodies.zip(rows.ts_ns.iter().skip(range.start)) {
            let Some(id) = trace_id_of(body) else { continue };
            self.keys.insert(Kind::Body.key(xxh3_64(&id)));
            // A long span also gets the keys of the periods in which it starts and ends. The period is the
            // first length in `PERIOD_BITS` that exceeds its duration.
            if let Some(duration_ns) = duration_ns_of(body).filter(|ns| *ns > LONG_SPAN_NS)
                && let Some(bits) = PERIOD_BITS.into_iter().find(|bits| duration_ns >> bits == 0)
            {
                self.keys.insert(period_key(*start_ns, bits));
                self.keys.insert(period_key(start_ns.saturating_add(duration_ns), bits));
            }
        }
    }

    fn add_metadata(&mut self, slices: &[RunSlice<'_>]) {
        let mut recent = RecentTexts::new();
        let mut values = Vec::new();
        let mut ends = Vec::new();
        for slice in slices {
            for row in slice.range.clone() {
                let set = match slice.metadata {
                    Some(sets) => sets.row(row),
                    None => slice.rows.row(row).metadata,
                };
                if set.is_empty() || !recent.is_new(set.bytes()) {
                    continue;
                }
                for (name, value) in set.pairs() {
                    if self.keys.insert(Kind::Metadata.key(filter::value_key(name, value))) {
                        self.keys.insert(Kind::MetadataName.key(xxh3_64(name)));
                        if self.covers_attributes && is_indexed(name, value) {
                            values.extend_from_slice(value);
                            ends.push(values.len() as u32);
                        }
                    }
                }
            }
        }
        if let Some(values) = Lines::new(&values, &ends, 0..ends.len()) {
            self.add_attributes(values);
        }
    }

    /// Adds the keys that the metadata `values` would have as lines.
    fn add_attributes(&mut self, values: Lines<'_>) {
        let mut words = WordGrams::default();
        values.iter().for_each(|value| words.add(value));
        match words.keys() {
            Some(grams) => {
                grams.iter().for_each(|gram| _ = self.keys.insert(Kind::Word.key(*gram)));
                self.add_lines(values, &mut RecentTexts::new());
                self.add_escapes(values);
            }
            None => self.covers_attributes = false,
        }
    }

    /// Adds the keys of the ids and numbers in `lines`.
    fn add_lines<'t>(&mut self, lines: Lines<'t>, recent_ids: &mut RecentTexts<'t>) {
        let mut bitmaps = std::mem::take(&mut self.bitmaps);
        bitmaps.classify(lines.text);
        lines.for_each_run::<ID_BYTES_MIN>(&bitmaps.id_bytes, |line, place| {
            let run = &line[place];
            if has_bit(&bitmaps.digits, lines.offset_of(run), run.len()) && recent_ids.is_new(run) {
                self.add_id(run);
            }
        });
        lines.for_each_run::<DIGITS_MIN>(&bitmaps.digits, |line, digits| {
            let Some(place) = number::ending_with(line, digits) else { return };
            let LimitedKeys { keys, .. } =
                if number::is_fraction(line, &place) { &mut self.fractions } else { &mut self.numbers };
            if keys.is_complete() {
                keys.insert(number_key(&line[place]).hash);
            }
        });
        self.bitmaps = bitmaps;
    }

    fn add_escapes(&mut self, lines: Lines<'_>) {
        if has_escaped_id_byte(lines.text) {
            self.keys.insert(Kind::Escape.key(0));
        }
    }

    /// Adds the keys of an id. A long id gets keys from long windows, and its keys from short windows go to
    /// the limited `part_keys`. A shorter id has only the latter, which are then regular keys.
    fn add_id(&mut self, found: &[u8]) {
        let Self { keys, part_keys, id, hashes, .. } = self;
        id.clear();
        id.extend(found.iter().map(u8::to_ascii_lowercase));
        let short_keys = if id.len() < LONG.window_bytes {
            keys
        } else {
            LONG.for_each_key(id, hashes, |key| _ = keys.insert(key));
            &mut part_keys.keys
        };
        if short_keys.is_complete() {
            SHORT.for_each_key(id, hashes, |key| _ = short_keys.insert(key));
        }
    }

    /// Returns the keys for a block of `size_bytes`, and a bit for each class of keys that was left out
    /// although the rows may have such keys. The keys are in ascending order, and have only the 40 bits that
    /// an index stores.
    pub fn finish(self, size_bytes: u64) -> (Vec<u64>, u8) {
        let Self { mut keys, part_keys, numbers, fractions, mut missing, covers_attributes, .. } = self;
        if covers_attributes {
            attribute_marks().iter().for_each(|mark| _ = keys.insert(mark.hash));
        }
        keys.limit(KEYS_MAX);
        if !keys.is_complete() {
            return (Vec::new(), Self::ALL_CLASSES);
        }
        if missing & Class::Words.bit() != 0 {
            keys.remove_class(Class::Words as u8);
        }
        let [part_keys, numbers, fractions] = [part_keys, numbers, fractions].map(|mut limited| {
            limited.keys.limit((size_bytes / limited.bytes_per_key) as usize);
            missing |= if limited.keys.is_complete() { 0 } else { limited.class.bit() };
            limited.keys
        });
        (KeyBuckets::union([keys, part_keys, numbers, fractions]), missing)
    }
}

/// Whether `text` contains a JSON or logfmt escape, such as `\u0041`, for a byte that ids may contain.
fn has_escaped_id_byte(text: &[u8]) -> bool {
    memchr::memchr_iter(b'\\', text).any(|at| {
        let digits = text[at..].strip_prefix(b"\\u00").and_then(|rest| str::from_utf8(rest.get(..2)?).ok());
        digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()).is_some_and(gram::is_id_byte)
    })
}
