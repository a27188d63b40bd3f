//! Trie of literals: assigns a template to each text and finds its values on the way.
//!
//! A node represents a literal and the kind of value that follows it. The lines `took 5 ms` and `took 7 s` share the node `took ` and then
//! diverge: ` ms` and ` s` are two children of that node, both at the end of a text. The path from the root to such a leaf is a template.
//!
//! Most lines repeat the templates of the lines before them, so the trie guesses before it searches. At each
//! node it first tries the child that was taken last. If the text differs from that child's literal, it tries
//! the child that was taken the last time when a text differed at the same position by the same byte. Only if
//! that fails too, it tokenizes the text and looks the literal up in a hash table. Guesses are verified, so
//! they never change the result.

use super::compare::{common_prefix_len, is_equal};
use super::tokenizer::{self, TokenizerMode, VALUES_MAX, Value, ValueKind};
use crate::line::layout::span::Span;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use std::hash::{BuildHasher, Hasher};
use std::ops::Range;

/// A randomly keyed hasher, so that the author of log lines cannot craft hash collisions.
pub type RandomState = foldhash::fast::RandomState;

/// Root node.
const ROOT: u32 = 0;
/// No node.
const NONE: u32 = u32::MAX;
/// Maximum number of children that are tried before the text is tokenized.
const GUESSES_MAX: usize = 6;
/// Entries of the mismatch cache.
const MISMATCH_CACHE_LEN: usize = 1 << 10;

/// A trie node: a literal, and the value (or end of text) that follows it.
#[derive(Clone, Debug)]
pub struct Node {
    /// First occurrence of the literal.
    pub literal: Span,
    /// First bytes of the literal.
    pub prefix: LiteralPrefix,
    /// Child that was taken last.
    last_child: u32,
    /// The column of the value that follows the literal, or the template number if the text ends here.
    pub target: u32,
    /// Kind of the value after the literal.
    kind: ValueKind,
    /// The kind of value that a guess expects after the literal. It is [`ValueKind::Unpredictable`] if the
    /// value can be found only by tokenizing.
    pub predicted_kind: ValueKind,
    parent: u32,
    /// Hash by which the column was chosen.
    pub column_key: u64,
}

/// Literals of all texts of a table.
#[derive(Debug)]
pub struct Trie {
    nodes: Vec<Node>,
    /// Nodes by parent, kind and literal.
    nodes_by_literal: HashTable<u32>,
    /// Maps each [`Mismatch::cache_index`] to the child that was last taken there. Empty before the first mismatch. Different mismatches
    /// may share an entry.
    mismatch_cache: Vec<u32>,
}

/// The first eight bytes of a literal, or fewer if it is shorter. Most literals fit entirely.
#[derive(Clone, Copy, Debug, Default)]
pub struct LiteralPrefix {
    bytes: u64,
    /// 0xff for each byte that the literal has.
    mask: u64,
}

impl LiteralPrefix {
    const LEN_MAX: usize = 8;

    fn new(literal: &[u8]) -> Self {
        let mut prefix = Self::default();
        for (at, byte) in literal.iter().take(Self::LEN_MAX).enumerate() {
            prefix.bytes |= u64::from(*byte) << (8 * at);
            prefix.mask |= 0xff << (8 * at);
        }
        prefix
    }

    /// Whether `literal`, whose prefix is `self`, occurs at offset `at` of `all`.
    #[inline]
    pub fn matches(self, all: &[u8], at: usize, literal: Span) -> bool {
        let len = literal.len as usize;
        let Some(rest) = all.get(at..) else { return false };
        match rest.first_chunk::<{ Self::LEN_MAX }>() {
            Some(first) if u64::from_le_bytes(*first) & self.mask != self.bytes => false,
            Some(_) if len <= Self::LEN_MAX => true,
            _ => rest.get(..len).is_some_and(|rest| is_equal(rest, literal.bytes_in(all))),
        }
    }
}

/// Position at which a text differs from a node that it was compared with.
#[derive(Clone, Copy, Debug)]
struct Mismatch {
    node: u32,
    /// Length of the common prefix of the text and the literal. It is the literal's full length if only the following value differs.
    common_len: u32,
    /// Next byte of the text; 256 at its end.
    next_byte: u32,
}

impl Mismatch {
    fn cache_index(self) -> usize {
        let key = u64::from(self.node) << 32 | u64::from(self.common_len) << 9 | u64::from(self.next_byte);
        (key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - MISMATCH_CACHE_LEN.ilog2())) as usize
    }
}

/// The state of one text while it is matched against the trie.
#[derive(Debug)]
pub struct Cursor<'t> {
    /// The buffer from the start of this text to the end of all texts.
    text: &'t [u8],
    /// Offset of this text in the buffer of all texts.
    start: u32,
    len: usize,
    mode: TokenizerMode,
    /// Node reached so far.
    node: u32,
    /// Start of the next literal.
    literal_start: usize,
    /// Position from which the next value is searched.
    search_from: usize,
    may_have_quotes: bool,
    /// Number of values found so far.
    value_count: usize,
    /// Remaining values in [`TokenizerMode::Digits`]: that mode tokenizes the whole text once the first guess
    /// fails.
    digit_values: Option<std::vec::IntoIter<Span>>,
}

impl<'t> Cursor<'t> {
    /// Cursor at the root for the text at `span` of `all`.
    pub fn new(all: &'t [u8], span: Span, mode: TokenizerMode) -> Self {
        Self {
            text: all.get(span.start as usize..).unwrap_or(&[]),
            start: span.start,
            len: span.bytes_in(all).len(),
            mode,
            node: ROOT,
            literal_start: 0,
            search_from: 0,
            may_have_quotes: true,
            value_count: 0,
            digit_values: None,
        }
    }

    /// Returns only this text, without the texts that follow it in the buffer.
    fn own_text(&self) -> &'t [u8] {
        self.text.get(..self.len).unwrap_or(&[])
    }

    fn span(&self, range: &Range<usize>) -> Span {
        Span { start: self.start + range.start as u32, len: range.len() as u32 }
    }

    /// Whether the next value is the last that a text may have, and takes the rest of it.
    fn is_at_last_value(&self) -> bool {
        self.value_count + 1 == VALUES_MAX
    }

    /// Tokenizes up to the next value. Also returns whether the preceding literal is free of unclosed quotes. After an unclosed quote, the
    /// next value depends on the rest of the text.
    #[inline(never)]
    fn tokenize_next(&mut self) -> (Value, bool) {
        let text = self.own_text();
        let len = self.len;
        let may_have_quotes = self.may_have_quotes;
        let value = match self.mode {
            TokenizerMode::Words => {
                tokenizer::next_word_value(text, self.search_from, &mut self.may_have_quotes)
            }
            TokenizerMode::NameParts => tokenizer::next_name_part(text, self.search_from),
            TokenizerMode::Digits => {
                let done = self.value_count;
                let values = self.digit_values.get_or_insert_with(|| {
                    let mut values = tokenizer::tokenize_digits(text).into_iter();
                    values.by_ref().take(done).for_each(drop);
                    values
                });
                values.next().map(|value| Value {
                    kind: ValueKind::Unpredictable,
                    next: value.range().end,
                    range: value.range(),
                })
            }
        };
        let value = match value.filter(|_| self.value_count < VALUES_MAX) {
            Some(Value { range, .. }) if self.is_at_last_value() => {
                Value { kind: ValueKind::Unpredictable, range: range.start..len, next: len }
            }
            Some(value) => value,
            None => Value { kind: ValueKind::EndOfText, range: len..len, next: len },
        };
        (value, may_have_quotes == self.may_have_quotes)
    }

    /// Returns the kind of value that guesses should expect at the position of `value` in later texts.
    /// `is_closed` says that the preceding literal has no unclosed quote.
    fn predicted_kind(&self, value: &Value, is_closed: bool) -> ValueKind {
        match value.kind {
            ValueKind::Unpredictable if self.mode == TokenizerMode::Digits => {
                tokenizer::kind_of_digits(self.own_text(), &value.range)
            }
            kind if is_closed => kind,
            _ => ValueKind::Unpredictable,
        }
    }
}

/// The node that a step has reached.
#[derive(Clone, Copy, Debug)]
pub struct NodeRef {
    /// Number of the node.
    pub node: u32,
    /// Column or template of the node.
    pub target: u32,
    /// Whether the node was created by this step. The caller must then set its target.
    pub is_new: bool,
}

/// A step of a text from one node to the next.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub reached: NodeRef,
    /// The value after its literal; `None` at the end of the text.
    pub value: Option<Span>,
}

impl Default for Trie {
    fn default() -> Self {
        let root = Node {
            literal: Span::default(),
            prefix: LiteralPrefix::default(),
            last_child: NONE,
            target: 0,
            kind: ValueKind::Unpredictable,
            predicted_kind: ValueKind::Unpredictable,
            parent: NONE,
            column_key: 0,
        };
        Self { nodes: vec![root], nodes_by_literal: HashTable::new(), mismatch_cache: Vec::new() }
    }
}

impl Trie {
    /// Node by its number.
    #[inline]
    pub fn node(&self, node: u32) -> Option<&Node> {
        self.nodes.get(node as usize)
    }

    /// Sets column or template of a node, and the hash by which its column was chosen.
    pub fn set_target(&mut self, node: u32, target: u32, column_key: u64) {
        if let Some(node) = self.nodes.get_mut(node as usize) {
            (node.target, node.column_key) = (target, column_key);
        }
    }

    /// Nodes from `node` up to the root, the root excluded.
    pub fn path_up(&self, node: u32) -> impl Iterator<Item = &Node> {
        let mut next = node;
        std::iter::from_fn(move || {
            let node = self.node(next).filter(|_| next != ROOT)?;
            next = node.parent;
            Some(node)
        })
    }

    /// Moves `cursor` to the next node. `all` is the buffer of all texts, into which the literals point.
    #[inline]
    pub fn step(&mut self, all: &[u8], cursor: &mut Cursor<'_>, hasher: &RandomState) -> Step {
        let (reached, value) = match self.guess_child(all, cursor) {
            Ok(found) => {
                // A guess bypasses the tokenizer, so skip this value in the list that `TokenizerMode::Digits`
                // has already produced.
                if let Some(values) = &mut cursor.digit_values {
                    values.next();
                }
                found
            }
            Err(mismatch) => {
                let (node, is_new, value) = self.find_or_add_child(all, cursor, hasher);
                self.remember(mismatch, node);
                let target = self.nodes.get(node as usize).map_or(0, |node| node.target);
                (NodeRef { node, target, is_new }, value)
            }
        };
        let span = (value.kind != ValueKind::EndOfText).then(|| cursor.span(&value.range));
        (cursor.node, cursor.literal_start, cursor.search_from) = (reached.node, value.range.end, value.next);
        cursor.value_count += 1;
        Step { reached, value: span }
    }

    /// Tries the likely children and returns the one that matches the text. If none matches, returns the last mismatch.
    #[inline]
    fn guess_child(&mut self, all: &[u8], cursor: &Cursor<'_>) -> Result<(NodeRef, Value), Option<Mismatch>> {
        let last_child = self.nodes.get(cursor.node as usize).map_or(NONE, |node| node.last_child);
        if cursor.is_at_last_value() {
            return Err(None);
        }
        let mismatch = match self.match_child(all, cursor, last_child) {
            Ok((target, value)) => return Ok((NodeRef { node: last_child, target, is_new: false }, value)),
            Err(mismatch) => mismatch,
        };
        self.guess_by_mismatch(all, cursor, mismatch)
    }

    /// Compares the text with `child`. Returns the child's target and the value after its literal.
    #[inline]
    fn match_child(
        &self,
        all: &[u8],
        cursor: &Cursor<'_>,
        child: u32,
    ) -> Result<(u32, Value), Option<Mismatch>> {
        let node = self.nodes.get(child as usize).ok_or(None)?;
        let rest_len = cursor.len - cursor.literal_start.min(cursor.len);
        let len = node.literal.len as usize;
        let has_literal = len <= rest_len
            && node.prefix.matches(all, cursor.start as usize + cursor.literal_start, node.literal);
        if has_literal
            && let Some(value) = tokenizer::value_at(
                cursor.text,
                0..cursor.len,
                cursor.literal_start + len,
                node.predicted_kind,
            )
        {
            return Ok((node.target, value));
        }
        let rest = cursor.own_text().get(cursor.literal_start..).unwrap_or(&[]);
        let common_len = if has_literal { len } else { common_prefix_len(node.literal.bytes_in(all), rest) };
        let next_byte = rest.get(common_len).map_or(u32::from(u8::MAX) + 1, |byte| u32::from(*byte));
        Err(Some(Mismatch { node: child, common_len: common_len as u32, next_byte }))
    }

    /// Second part of [`Trie::guess_child`], after the text differed from the last child. Each further guess
    /// must agree with more of the text than the one before.
    #[inline(never)]
    fn guess_by_mismatch(
        &mut self,
        all: &[u8],
        cursor: &Cursor<'_>,
        mut mismatch: Option<Mismatch>,
    ) -> Result<(NodeRef, Value), Option<Mismatch>> {
        for _ in 1..GUESSES_MAX {
            let Some(previous) = mismatch else { break };
            let guess = self.mismatch_cache.get(previous.cache_index()).copied().unwrap_or(NONE);
            if self.nodes.get(guess as usize).is_none_or(|node| node.parent != cursor.node) {
                break;
            }
            match self.match_child(all, cursor, guess) {
                Ok((target, value)) => {
                    if let Some(parent) = self.nodes.get_mut(cursor.node as usize) {
                        parent.last_child = guess;
                    }
                    return Ok((NodeRef { node: guess, target, is_new: false }, value));
                }
                Err(Some(next)) if next.common_len > previous.common_len => mismatch = Some(next),
                Err(_) => break,
            }
        }
        Err(mismatch)
    }

    /// Remembers `child` as the guess after `mismatch`.
    fn remember(&mut self, mismatch: Option<Mismatch>, child: u32) {
        let Some(mismatch) = mismatch else { return };
        if self.mismatch_cache.is_empty() {
            self.mismatch_cache = vec![NONE; MISMATCH_CACHE_LEN];
        }
        if let Some(entry) = self.mismatch_cache.get_mut(mismatch.cache_index()) {
            *entry = child;
        }
    }

    /// Tokenizes up to the next value and finds or adds the child for it. Returns the child, whether it is
    /// new, and the value.
    #[inline(never)]
    fn find_or_add_child(
        &mut self,
        all: &[u8],
        cursor: &mut Cursor<'_>,
        hasher: &RandomState,
    ) -> (u32, bool, Value) {
        let (value, is_closed) = cursor.tokenize_next();
        let parent = cursor.node;
        let kind = value.kind;
        let literal = cursor.span(&(cursor.literal_start..value.range.start));
        let hash = |parent: u32, literal: Span, kind: ValueKind| {
            let mut hasher = hasher.build_hasher();
            hasher.write_u64(u64::from(parent) << 8 | kind as u64);
            hasher.write(literal.bytes_in(all));
            hasher.finish()
        };
        let nodes = &self.nodes;
        let is_child = |node: &Node| {
            node.parent == parent
                && node.kind == kind
                && is_equal(node.literal.bytes_in(all), literal.bytes_in(all))
        };
        let last_child = nodes.get(parent as usize).map_or(NONE, |node| node.last_child);
        if nodes.get(last_child as usize).is_some_and(is_child) {
            return (last_child, false, value);
        }
        let is_entry = |node: &u32| nodes.get(*node as usize).is_some_and(is_child);
        let entry_hash = |node: &u32| {
            nodes.get(*node as usize).map_or(0, |node| hash(node.parent, node.literal, node.kind))
        };
        let (child, is_new) =
            match self.nodes_by_literal.entry(hash(parent, literal, kind), is_entry, entry_hash) {
                Entry::Occupied(entry) => (*entry.get(), false),
                Entry::Vacant(entry) => (*entry.insert(nodes.len() as u32).get(), true),
            };
        if is_new {
            self.nodes.push(Node {
                literal,
                prefix: LiteralPrefix::new(literal.bytes_in(all)),
                last_child: NONE,
                target: 0,
                kind,
                predicted_kind: cursor.predicted_kind(&value, is_closed),
                parent,
                column_key: 0,
            });
        }
        if let Some(parent) = self.nodes.get_mut(parent as usize) {
            parent.last_child = child;
        }
        (child, is_new, value)
    }
}

#[cfg(test)]
mod tests;
