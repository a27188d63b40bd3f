//! Writes the distinct literals of templates, each with the templates that have it.

use super::TERMINATOR;
use crate::template_mask::literals_of;
use hashbrown::HashMap;
use model::varint;
use std::ops::Range;

/// Appends the distinct literals of `templates` in the order of their first use, each with the ranges of
/// template numbers that use it. The output has three parts:
///
/// - Heads: for each literal, its first template as a difference from that of the previous literal, and the
///   size of its list in bytes.
/// - Lists: for each literal, the length of its first range, and then the gap and the length of each further
///   range.
/// - The literals, each followed by `TERMINATOR`.
pub fn put_literals<'t>(templates: impl Iterator<Item = &'t [u8]>, out: &mut Vec<u8>) {
    let mut positions: HashMap<&[u8], usize, foldhash::fast::RandomState> = HashMap::default();
    // Neighbouring templates are similar, so the templates of a literal form few ranges.
    let mut literals: Vec<(&[u8], Vec<Range<u32>>)> = Vec::new();
    for (number, template) in (0u32..).zip(templates) {
        for literal in literals_of(template) {
            let at = *positions.entry(literal).or_insert_with(|| {
                literals.push((literal, Vec::new()));
                literals.len() - 1
            });
            let ranges = &mut literals[at].1;
            match ranges.last_mut() {
                Some(last) if last.end >= number => last.end = number + 1,
                _ => ranges.push(number..number + 1),
            }
        }
    }
    let mut heads = Vec::new();
    let mut lists = Vec::new();
    let mut last_first = 0;
    for (_, ranges) in &literals {
        let start = lists.len();
        varint::put(
            &mut heads,
            u64::from(ranges[0].start - std::mem::replace(&mut last_first, ranges[0].start)),
        );
        varint::put(&mut lists, ranges[0].len() as u64);
        for pair in ranges.windows(2) {
            varint::put(&mut lists, u64::from(pair[1].start - pair[0].end));
            varint::put(&mut lists, pair[1].len() as u64);
        }
        varint::put(&mut heads, (lists.len() - start) as u64);
    }
    varint::put_bytes(out, &heads);
    varint::put_bytes(out, &lists);
    for (literal, _) in literals {
        out.extend_from_slice(literal);
        out.push(TERMINATOR);
    }
}
