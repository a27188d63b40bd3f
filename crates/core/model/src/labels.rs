//! Label sets in canonical encoding (`docs/internals/format/batch.md`, "label set").
//!
//! Pairs are sorted by name; each is the length-prefixed name and the length-prefixed value. Equal sets therefore
//! have equal bytes: they are hashed and compared without decoding, and a set takes one allocation.

use crate::varint;
use base::{Error, Result};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// An owned label set. Cheap to clone.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Labels(Arc<[u8]>);

/// A borrowed label set.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct LabelsRef<'a>(&'a [u8]);

impl Default for Labels {
    fn default() -> Self {
        Self(Arc::from([].as_slice()))
    }
}

impl Labels {
    /// Makes a set from pairs in any order. A repeated name keeps its last value. Pairs with an empty value are kept.
    pub fn from_pairs<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let pairs = pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
        LabelsBuilder::from_iter(pairs).build()
    }

    /// The set, borrowed.
    pub fn as_ref(&self) -> LabelsRef<'_> {
        LabelsRef(&self.0)
    }

    /// Value of the label `name`.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.as_ref().get(name)
    }

    /// Pairs of name and value, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.as_ref().iter()
    }

    /// The canonical encoding.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Whether the set has no labels.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Serializes the labels as a map of names to values.
impl Serialize for Labels {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

impl<'de> Deserialize<'de> for Labels {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        let pairs = BTreeMap::<String, String>::deserialize(deserializer)?;
        Ok(Self::from_pairs(pairs.iter().map(|(name, value)| (name.as_str(), value.as_str()))))
    }
}

impl<'a> LabelsRef<'a> {
    /// The empty set.
    pub const EMPTY: LabelsRef<'static> = LabelsRef(&[]);

    /// Checks that `bytes` are a canonical encoding: complete pairs of UTF-8 with strictly ascending names.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn check(bytes: &'a [u8]) -> Result<Self> {
        let corrupt = |message: &str| Error::corrupt(format!("label set: {message}"));
        let mut rest = bytes;
        let mut last: Option<&[u8]> = None;
        while !rest.is_empty() {
            let name = varint::take_bytes(&mut rest).ok_or_else(|| corrupt("cut name"))?;
            let value = varint::take_bytes(&mut rest).ok_or_else(|| corrupt("cut value"))?;
            if std::str::from_utf8(name).is_err() || std::str::from_utf8(value).is_err() {
                return Err(corrupt("not UTF-8"));
            }
            if last.is_some_and(|last| last >= name) {
                return Err(corrupt("names not ascending"));
            }
            last = Some(name);
        }
        Ok(Self(bytes))
    }

    /// Wraps bytes that are known to be canonical, because [`LabelsRef::check`] accepted them or [`LabelsBuilder`]
    /// made them. With other bytes, methods return wrong or fewer pairs, but do not panic.
    pub fn from_canonical(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    /// Pairs of name and value, sorted by name.
    pub fn iter(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let text = |bytes| std::str::from_utf8(bytes).ok();
        self.pairs().map_while(move |(name, value)| Some((text(name)?, text(value)?)))
    }

    /// Like [`LabelsRef::iter`], but skips the check for UTF-8.
    pub fn pairs(self) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        let mut rest = self.0;
        std::iter::from_fn(move || Some((varint::take_bytes(&mut rest)?, varint::take_bytes(&mut rest)?)))
    }

    /// Value of the label `name`.
    pub fn get(self, name: &str) -> Option<&'a str> {
        let mut rest = self.0;
        while let (Some(n), Some(v)) = (varint::take_bytes(&mut rest), varint::take_bytes(&mut rest)) {
            if n == name.as_bytes() {
                return std::str::from_utf8(v).ok();
            }
        }
        None
    }

    /// Returns the labels for whose name and value `keep` returns true.
    pub fn filtered(self, keep: impl FnMut(&[u8], &[u8]) -> bool) -> Labels {
        let mut out = Vec::with_capacity(self.0.len());
        self.write_filtered(keep, &mut out);
        Labels(out.into())
    }

    /// Appends the canonical encoding of [`LabelsRef::filtered`] to `out`.
    pub fn write_filtered(self, mut keep: impl FnMut(&[u8], &[u8]) -> bool, out: &mut Vec<u8>) {
        let mut rest = self.0;
        loop {
            let pair = rest;
            let (Some(name), Some(value)) = (varint::take_bytes(&mut rest), varint::take_bytes(&mut rest))
            else {
                return;
            };
            if keep(name, value) {
                out.extend_from_slice(&pair[..pair.len() - rest.len()]);
            }
        }
    }

    /// Total length of names and values. Limits and statistics count metadata by this number.
    pub fn pair_bytes(self) -> u64 {
        let mut rest = self.0;
        let mut sum = 0;
        while let Some(text) = varint::take_bytes(&mut rest) {
            sum += text.len() as u64;
        }
        sum
    }

    /// The canonical encoding.
    pub fn bytes(self) -> &'a [u8] {
        self.0
    }

    /// Hash of the length and the last eight bytes, to tell most sets apart without comparing them. The last bytes
    /// belong to a value, which differs more often than names do.
    #[inline]
    pub fn tail_hash(self) -> u64 {
        let last = match self.0.last_chunk() {
            Some(last) => u64::from_le_bytes(*last),
            None => self.0.iter().fold(0, |last, byte| last << 8 | u64::from(*byte)),
        };
        (last ^ self.0.len() as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }

    /// Whether the set has no labels.
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Copies the set.
    pub fn to_owned(self) -> Labels {
        Labels(self.0.into())
    }
}

/// Prometheus' notation: `{a="b", c="d"}`.
impl fmt::Display for LabelsRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (at, (name, value)) in self.iter().enumerate() {
            let comma = if at == 0 { "" } else { ", " };
            write!(f, "{comma}{name}={}", GoQuoted(value))?;
        }
        f.write_str("}")
    }
}

/// Displays a string as Go's `%q` does: in quotes and with escapes.
pub struct GoQuoted<'a>(pub &'a str);

impl fmt::Display for GoQuoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("\"")?;
        let is_plain = |byte: &u8| matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\\');
        let (plain, rest) = self.0.split_at(self.0.bytes().take_while(is_plain).count());
        f.write_str(plain)?;
        for c in rest.chars() {
            match c {
                '"' => f.write_str("\\\"")?,
                '\\' => f.write_str("\\\\")?,
                '\x07' => f.write_str("\\a")?,
                '\x08' => f.write_str("\\b")?,
                '\x0c' => f.write_str("\\f")?,
                '\n' => f.write_str("\\n")?,
                '\r' => f.write_str("\\r")?,
                '\t' => f.write_str("\\t")?,
                '\x0b' => f.write_str("\\v")?,
                c if (c as u32) < 0x20 || c as u32 == 0x7f => write!(f, "\\x{:02x}", c as u32)?,
                c if c.is_control() || (c.is_whitespace() && c != ' ') || c == '\u{feff}' => {
                    if (c as u32) < 0x1_0000 {
                        write!(f, "\\u{:04x}", c as u32)?;
                    } else {
                        write!(f, "\\U{:08x}", c as u32)?;
                    }
                }
                c => write!(f, "{c}")?,
            }
        }
        f.write_str("\"")
    }
}

impl fmt::Display for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_ref().fmt(f)
    }
}

impl fmt::Debug for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_ref().fmt(f)
    }
}

impl fmt::Debug for LabelsRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Compares pair by pair in the order of names, as Prometheus does.
impl Ord for LabelsRef<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        // Byte order equals string order, so no UTF-8 check is needed. Neighbours in a sort share most
        // labels, so the common prefix is skipped and only the first differing name or value is compared.
        let equal_bytes = common_prefix_len(self.0, other.0);
        let mut rest = self.0;
        loop {
            let start = self.0.len() - rest.len();
            let own = varint::take_bytes(&mut rest);
            if own.is_none() || self.0.len() - rest.len() > equal_bytes {
                return own.cmp(&varint::take_bytes(&mut other.0.get(start..).unwrap_or_default()));
            }
        }
    }
}

/// Length of the common prefix of both texts, in bytes.
fn common_prefix_len(one: &[u8], other: &[u8]) -> usize {
    let words = one.as_chunks::<8>().0.iter().zip(other.as_chunks::<8>().0);
    let start = 8 * words.take_while(|(a, b)| a == b).count();
    start + one[start..].iter().zip(&other[start..]).take_while(|(a, b)| a == b).count()
}

impl PartialOrd for LabelsRef<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Labels {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_ref().cmp(&other.as_ref())
    }
}

impl PartialOrd for Labels {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Builder of label sets.
#[derive(Clone, Debug, Default)]
pub struct LabelsBuilder {
    pairs: Vec<(String, String)>,
}

/// The last value of a name counts. Use this for any number of pairs, because each [`LabelsBuilder::set`] searches all labels.
impl FromIterator<(String, String)> for LabelsBuilder {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(pairs: I) -> Self {
        let mut pairs = Vec::from_iter(pairs);
        pairs.reverse();
        pairs.sort_by(|one, other| one.0.cmp(&other.0));
        pairs.dedup_by(|one, other| one.0 == other.0);
        Self { pairs }
    }
}

impl LabelsBuilder {
    /// Starts with a copy of `labels`.
    pub fn from(labels: LabelsRef<'_>) -> Self {
        Self { pairs: labels.iter().map(|(n, v)| (n.to_owned(), v.to_owned())).collect() }
    }

    /// Sets the label `name`, replacing an earlier value.
    pub fn set(&mut self, name: &str, value: &str) -> &mut Self {
        match self.pairs.iter_mut().find(|(n, _)| n == name) {
            Some((_, old)) => value.clone_into(old),
            None => self.pairs.push((name.to_owned(), value.to_owned())),
        }
        self
    }

    /// Removes the label `name`.
    pub fn remove(&mut self, name: &str) -> &mut Self {
        self.pairs.retain(|(n, _)| n != name);
        self
    }

    /// Removes all labels for whose name `keep` is false.
    pub fn retain(&mut self, mut keep: impl FnMut(&str) -> bool) -> &mut Self {
        self.pairs.retain(|(n, _)| keep(n));
        self
    }

    /// Value of the label `name`.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(n, _)| n == name).map(|(_, v)| v.as_str())
    }

    /// Removes all labels.
    pub fn clear(&mut self) {
        self.pairs.clear();
    }

    /// Number of labels.
    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    /// Whether the set has no labels.
    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Encodes the set. The builder keeps its labels.
    pub fn build(&mut self) -> Labels {
        let mut out = Vec::with_capacity(self.pairs.iter().map(|(n, v)| n.len() + v.len() + 2).sum());
        self.write(&mut out);
        Labels(out.into())
    }

    /// Appends the canonical encoding of the set to `out`.
    pub fn write(&mut self, out: &mut Vec<u8>) {
        self.pairs.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        for (name, value) in &self.pairs {
            varint::put_bytes(out, name.as_bytes());
            varint::put_bytes(out, value.as_bytes());
        }
    }
}

#[cfg(test)]
mod tests;
