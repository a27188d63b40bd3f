//! Structured metadata in canonical form. Runs for every line, so buffers are reused and nothing is allocated per
//! line.

use hidden_fields::renaming;
pub use model::DETECTED_LEVEL;
use model::{LabelsRef, varint};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use wire::label_name;
use wire::push::MetadataPair;

/// Maximum size in bytes of a [`renaming::RECORD`] value that is exempt from limits. The cap is needed because any client can send a pair
/// with that name.
const FREE_RECORD_BYTES_MAX: usize = 1024;

/// Whether a pair is a renaming record that is exempt from limits. Masking needs the record even if structured metadata is not allowed.
pub fn is_free_record(name: &[u8], value: &[u8]) -> bool {
    name == renaming::RECORD.as_bytes() && value.len() <= FREE_RECORD_BYTES_MAX
}

/// Returns the pairs that the client sent, without the renaming record that decoders append.
pub fn sent_pairs<'p, 'a>(pairs: &'p [MetadataPair<'a>]) -> &'p [MetadataPair<'a>] {
    match pairs {
        [sent @ .., (name, value)] if is_free_record(name, value) => sent,
        _ => pairs,
    }
}

/// Bytes of names and values as pushed, which count against limits. A level that the client detected itself is free,
/// because Loki would have added it too.
pub fn counted_bytes(pairs: &[MetadataPair<'_>]) -> u64 {
    counted_pairs(pairs).map(|(name, value)| (name.len() + value.len()) as u64).sum()
}

/// The pairs whose values count against `max_structured_metadata_size`.
pub fn counted_pairs<'p, 'a>(pairs: &'p [MetadataPair<'a>]) -> impl Iterator<Item = &'p MetadataPair<'a>> {
    sent_pairs(pairs).iter().filter(|(name, _)| name.as_ref() != DETECTED_LEVEL.as_bytes())
}

/// Returns `pairs` with each value shortened to at most `bytes_max`. The renaming record stays whole, because
/// masking needs it.
pub fn shortened_pairs<'p>(pairs: &'p [MetadataPair<'_>], bytes_max: usize) -> Vec<MetadataPair<'p>> {
    let shorten = |(name, value): &'p MetadataPair<'_>| -> MetadataPair<'p> {
        let bytes_max = if is_free_record(name, value) { usize::MAX } else { bytes_max };
        (Cow::Borrowed(&**name), crate::truncation::shortened(value, bytes_max))
    };
    pairs.iter().map(shorten).collect()
}

/// The metadata of one line, or the metadata that several lines share. Its names are valid label names,
/// sorted and unique. If a name was given several times, the last value counts. The buffers are reused from
/// line to line.
#[derive(Debug, Default)]
pub struct MetadataSet {
    bytes: Vec<u8>,
    slots: Vec<Slot>,
    /// A name that had conflicting values, one of which was dropped.
    ambiguous: Option<Range<usize>>,
}

#[derive(Clone, Debug)]
struct Slot {
    name: Range<usize>,
    value: Range<usize>,
}

impl MetadataSet {
    /// Replaces the contents with `pairs`.
    pub fn fill(&mut self, pairs: &[MetadataPair<'_>]) {
        self.bytes.clear();
        self.slots.clear();
        self.ambiguous = None;
        if pairs.is_empty() {
            return;
        }
        for (name, value) in pairs {
            let start = self.bytes.len();
            label_name::put_escaped(&mut self.bytes, name);
            let middle = self.bytes.len();
            put_clean(&mut self.bytes, value);
            self.slots.push(Slot { name: start..middle, value: middle..self.bytes.len() });
        }
        let Self { bytes, slots, ambiguous } = self;
        let name = |slot: &Slot| &bytes[slot.name.clone()];
        if !slots.is_sorted_by(|a, b| name(a) < name(b)) {
            // A stable sort keeps values of one name in their order, so that the last of them can be kept.
            slots.sort_by(|a, b| name(a).cmp(name(b)));
            slots.reverse();
            slots.dedup_by(|earlier, last| {
                let is_same = name(earlier) == name(last);
                if is_same && is_lost(&bytes[earlier.value.clone()], &bytes[last.value.clone()]) {
                    *ambiguous = Some(last.name.clone());
                }
                is_same
            });
            slots.reverse();
        }
    }

    /// Whether there are no pairs.
    pub fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    fn pair(&self, slot: &Slot) -> (&[u8], &[u8]) {
        (&self.bytes[slot.name.clone()], &self.bytes[slot.value.clone()])
    }

    /// Names and values, ascending by name.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.slots.iter().map(|slot| self.pair(slot))
    }

    /// The value of `name`.
    pub fn get(&self, name: &str) -> Option<&[u8]> {
        let name = name.as_bytes();
        let at = self.slots.binary_search_by(|slot| self.pair(slot).0.cmp(name)).ok()?;
        Some(self.pair(self.slots.get(at)?).1)
    }
}

/// Whether something is lost if `kept` replaces `value`.
fn is_lost(value: &[u8], kept: &[u8]) -> bool {
    !value.is_empty() && value != kept
}

/// Appends `value` with a space in place of each U+FFFD and each byte that is not UTF-8.
fn put_clean(out: &mut Vec<u8>, value: &[u8]) {
    let is_clean =
        value.is_ascii() || std::str::from_utf8(value).is_ok_and(|text| !text.contains('\u{fffd}'));
    if is_clean {
        out.extend_from_slice(value);
        return;
    }
    for chunk in value.utf8_chunks() {
        for part in chunk.valid().split_inclusive('\u{fffd}') {
            match part.strip_suffix('\u{fffd}') {
                Some(before) => {
                    out.extend_from_slice(before.as_bytes());
                    out.push(b' ');
                }
                None => out.extend_from_slice(part.as_bytes()),
            }
        }
        out.extend(chunk.invalid().iter().map(|_| b' '));
    }
}

/// Merges `own` and `shared`, sorted by name. If both have a name, the value in `shared` wins. A name that loses a value this way is
/// recorded in `ambiguous`.
fn union<'s>(
    own: &'s MetadataSet,
    shared: &'s MetadataSet,
    ambiguous: &mut Option<&'s [u8]>,
) -> impl Iterator<Item = (&'s [u8], &'s [u8])> {
    let mut own = own.iter().peekable();
    let mut shared = shared.iter().peekable();
    std::iter::from_fn(move || {
        let (Some(a), Some(b)) = (own.peek(), shared.peek()) else {
            return own.next().or_else(|| shared.next());
        };
        match a.0.cmp(b.0) {
            Ordering::Less => own.next(),
            Ordering::Equal => {
                if is_lost(a.1, b.1) {
                    *ambiguous = Some(a.0);
                }
                own.next();
                shared.next()
            }
            Ordering::Greater => shared.next(),
        }
    })
}

/// Appends the union of `own` and `shared` in the encoding of [`model::Labels`], with `level` as the detected level.
/// For equal names the one in `shared` counts. Pairs with an empty value are left out. Returns a name that had different values.
pub fn write_canonical<'s>(
    out: &mut Vec<u8>,
    own: &'s MetadataSet,
    shared: &'s MetadataSet,
    level: Option<&[u8]>,
) -> Option<&'s [u8]> {
    let level_name = DETECTED_LEVEL.as_bytes();
    if own.is_empty() && shared.is_empty() {
        // Most lines have no metadata but their level.
        level.into_iter().for_each(|level| put_pair(out, level_name, level));
        return None;
    }
    let mut ambiguous = [own, shared].into_iter().find_map(|set| set.bytes.get(set.ambiguous.clone()?));
    // `pending` is the level until it has been written at its sorted position. It replaces any pushed pair of
    // that name.
    let mut pending = level;
    for (name, value) in union(own, shared, &mut ambiguous) {
        if level_name <= name
            && let Some(level) = pending.take()
        {
            put_pair(out, level_name, level);
        }
        if level.is_none() || name != level_name {
            put_pair(out, name, value);
        }
    }
    if let Some(level) = pending {
        put_pair(out, level_name, level);
    }
    ambiguous
}

/// Adds the values that [`write_canonical`] has left out of `canonical`, because another value has their name. They get the first free
/// names with the suffixes `_2`, `_3` and so on. Hidden fields and masks compare the words of names, so they cover these too.
#[cold]
pub fn add_replaced_values(canonical: &mut Vec<u8>, own: &[MetadataPair<'_>], shared: &[MetadataPair<'_>]) {
    let written = LabelsRef::from_canonical(canonical.as_slice()).pairs();
    let mut all = BTreeMap::from_iter(written.map(|(name, value)| (name.to_vec(), value.to_vec())));
    let mut replaced = BTreeMap::<Vec<u8>, BTreeSet<Vec<u8>>>::new();
    for (sent_name, sent_value) in counted_pairs(own).chain(counted_pairs(shared)) {
        let mut name = Vec::new();
        label_name::put_escaped(&mut name, sent_name);
        let mut value = Vec::new();
        put_clean(&mut value, sent_value);
        if is_lost(&value, all.get(&name).map(Vec::as_slice).unwrap_or_default()) {
            replaced.entry(name).or_default().insert(value);
        }
    }
    for (name, values) in replaced {
        let mut numbered =
            (2..u32::MAX).map(|number| [name.as_slice(), format!("_{number}").as_bytes()].concat());
        for value in values {
            if let Some(free) = numbered.find(|candidate| !all.contains_key(candidate)) {
                all.insert(free, value);
            }
        }
    }
    canonical.clear();
    for (name, value) in &all {
        put_pair(canonical, name, value);
    }
}

/// Constant encoding of metadata with nothing but `level`; `None` for levels that are not in this list.
pub fn only_level(level: &[u8]) -> Option<&'static [u8]> {
    // The first letter identifies each level.
    let bytes: &[u8] = match level.first()? {
        b'i' => b"\x0edetected_level\x04info",
        b'e' => b"\x0edetected_level\x05error",
        b'w' => b"\x0edetected_level\x04warn",
        b'd' => b"\x0edetected_level\x05debug",
        b'u' => b"\x0edetected_level\x07unknown",
        b't' => b"\x0edetected_level\x05trace",
        b'f' => b"\x0edetected_level\x05fatal",
        b'c' => b"\x0edetected_level\x08critical",
        _ => return None,
    };
    bytes.get(DETECTED_LEVEL.len() + 2..).is_some_and(|expected| expected == level).then_some(bytes)
}

fn put_pair(out: &mut Vec<u8>, name: &[u8], value: &[u8]) {
    if !value.is_empty() {
        varint::put_bytes(out, name);
        varint::put_bytes(out, value);
    }
}
