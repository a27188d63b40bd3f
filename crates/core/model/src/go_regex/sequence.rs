//! Recognizes expressions that are a plain sequence of literals, classes and greedy repetitions.
//!
//! Such an expression, for example `(?P<ip>\S+) - (?P<user>\S+)`, can be matched in one pass without backtracking.

use crate::fields::{ByteSet, RegexpPiece};
use regex_syntax::hir::{Class, Hir, HirKind, Look};

/// Converts `hir` to a sequence of pieces, or returns `None` if it is not such a sequence. `group_names`
/// holds the names of its capture groups, indexed by group number.
pub fn pieces(hir: &Hir, group_names: &[Option<String>]) -> Option<Vec<RegexpPiece>> {
    let mut builder = SequenceBuilder { group_names, open_groups: Vec::new(), pieces: Vec::new() };
    builder.add(hir)?;
    let SequenceBuilder { pieces, .. } = builder;
    let is_unambiguous = |pair: &[RegexpPiece]| match pair {
        [RegexpPiece::End, _] => false,
        // If the second repetition may be empty, the first one may have to backtrack for a later piece.
        [RegexpPiece::Run { .. }, RegexpPiece::Run { at_least_one, .. }] => *at_least_one,
        _ => true,
    };
    (!pieces.is_empty() && pieces.windows(2).all(is_unambiguous)).then_some(pieces)
}

struct SequenceBuilder<'n> {
    group_names: &'n [Option<String>],
    /// Names of the groups around the current piece.
    open_groups: Vec<String>,
    pieces: Vec<RegexpPiece>,
}

impl SequenceBuilder<'_> {
    /// Appends the pieces of `hir`. Returns `None` if some part of `hir` cannot be expressed as a piece.
    fn add(&mut self, hir: &Hir) -> Option<()> {
        match hir.kind() {
            HirKind::Empty => {}
            HirKind::Look(Look::Start) if self.pieces.is_empty() => {}
            HirKind::Look(Look::End) => self.pieces.push(RegexpPiece::End),
            HirKind::Literal(text) if text.0.is_ascii() => {
                self.pieces.push(RegexpPiece::Text(text.0.clone()));
            }
            HirKind::Class(class) => {
                let bytes = byte_set(class)?;
                // Non-ASCII characters take several bytes, but this piece matches only one byte. A set has
                // either all non-ASCII bytes or none, so testing one of them is enough.
                let piece = (!bytes.contains(u8::MAX)).then_some(RegexpPiece::One(bytes));
                self.pieces.push(piece?);
            }
            HirKind::Repetition(repetition) if repetition.max.is_none() && repetition.greedy => {
                let bytes = match repetition.sub.kind() {
                    HirKind::Class(class) => byte_set(class)?,
                    HirKind::Literal(one) if one.0.is_ascii() && one.0.len() == 1 => {
                        one.0.iter().copied().collect()
                    }
                    _ => return None,
                };
                let at_least_one = match repetition.min {
                    0 => false,
                    1 => true,
                    _ => return None,
                };
                let names = self.open_groups.clone().into();
                self.pieces.push(RegexpPiece::Run { bytes, at_least_one, names });
            }
            HirKind::Capture(capture) => {
                let name = self.group_names.get(capture.index as usize)?;
                self.open_groups.extend(name.clone());
                self.add(&capture.sub)?;
                self.open_groups.truncate(self.open_groups.len() - usize::from(name.is_some()));
            }
            HirKind::Concat(subs) => subs.iter().try_for_each(|sub| self.add(sub))?,
            _ => return None,
        }
        Some(())
    }
}

/// Converts the class to a set of bytes. Returns `None` if it contains some but not all non-ASCII characters,
/// because single bytes cannot distinguish those.
fn byte_set(class: &Class) -> Option<ByteSet> {
    // `covers_all` says, for each range that extends beyond ASCII, whether it has all non-ASCII characters.
    let (contains, covers_all): (Box<dyn Fn(u8) -> bool>, Vec<bool>) = match class {
        Class::Unicode(class) => {
            let contains =
                |c: u32| class.iter().any(|range| range.start() as u32 <= c && c <= range.end() as u32);
            let ranges = class.iter().filter(|range| range.end() as u32 >= 0x80);
            let covers_all = ranges.map(|range| range.start() as u32 <= 0x80 && range.end() == char::MAX);
            (Box::new(move |byte| contains(u32::from(byte))), covers_all.collect())
        }
        Class::Bytes(class) => {
            let contains = |byte| class.iter().any(|range| range.start() <= byte && byte <= range.end());
            let ranges = class.iter().filter(|range| range.end() >= 0x80);
            let covers_all = ranges.map(|range| range.start() <= 0x80 && range.end() == u8::MAX);
            (Box::new(contains), covers_all.collect())
        }
    };
    let contains_non_ascii = match covers_all.as_slice() {
        [] => false,
        [true] => true,
        _ => return None,
    };
    Some(ByteSet::from_fn(|byte| if byte.is_ascii() { contains(byte) } else { contains_non_ascii }))
}
