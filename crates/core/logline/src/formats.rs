//! Finds the row of the table that a text matches.
//!
//! Few rows are tried for a line. The time that leads it is measured once, and the byte behind it, or else the first byte of the line,
//! selects the rows that can match. Of these, the rows that need a mark which the line lacks are skipped.

mod extras;
pub mod matcher;
pub mod pattern;
pub mod prefix;
pub mod sink;
pub mod table;

use crate::time;
use matcher::{Match, Matcher};
use pattern::{Kind, Piece, compile, may_begin_with};
use sink::{Captures, Sink};
use std::sync::LazyLock;
use table::{GENERAL, ROWS, Row};

/// A line has at most this many formats within each other.
pub const LAYERS_MAX: usize = 4;
/// The bytes behind a time that say little about the format.
const GAP: &[u8] = b"] ";

/// Bytes that many rows need, and that many lines lack.
const MARKS: [u8; 5] = *b"[\":/\n";

/// A set of rows, with a bit for each.
type Rows = u128;
const _: () = assert!(ROWS.len() <= Rows::BITS as usize);

/// The start of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lead {
    Other,
    Time,
    /// A time that begins with a month. Rows that begin with any time match too.
    MonthTime,
    /// A time behind an opening bracket.
    BracketTime,
}

const LEADS: [Lead; 4] = [Lead::Other, Lead::Time, Lead::MonthTime, Lead::BracketTime];

struct Pattern {
    row: &'static Row,
    /// The pieces behind the lead.
    pieces: Vec<Piece>,
    tail: Vec<Piece>,
}

struct Table {
    patterns: Vec<Pattern>,
    /// The rows that can match, by the lead and the byte behind it.
    candidates: [[Rows; 256]; LEADS.len()],
    /// The rows with a status.
    requests: Rows,
    /// For each of [`MARKS`], the rows that match only texts with it.
    with_mark: [Rows; MARKS.len()],
}

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table { patterns: Vec::new(), candidates: [[0; _]; _], requests: 0, with_mark: [0; _] };
    for row in ROWS {
        // A test proves that all rows compile.
        if let Some((pieces, tail)) = compile(row.pattern).zip(compile(row.tail)) {
            table.add(Pattern { row, pieces, tail });
        }
    }
    table
});

impl Table {
    fn add(&mut self, mut pattern: Pattern) {
        let bit: Rows = 1 << self.patterns.len();
        let is_time = |piece: &Piece, kind| matches!(piece, Piece::Value(slot) if slot.kind == kind);
        let (leads, lead_pieces): (&[Lead], _) = match &pattern.pieces[..] {
            _ if pattern.row.name == GENERAL => (&LEADS, 0),
            [Piece::Literal(b"["), second, ..] if is_time(second, Kind::Time) => (&[Lead::BracketTime], 2),
            [first, ..] if is_time(first, Kind::Time) => (&[Lead::Time, Lead::MonthTime], 1),
            [first, ..] if is_time(first, Kind::MonthTime) => (&[Lead::MonthTime], 1),
            _ => (&[Lead::Other], 0),
        };
        pattern.pieces.drain(..lead_pieces);
        let skipped = if lead_pieces > 0 { GAP } else { b"" };
        for byte in (0..=u8::MAX).filter(|byte| may_begin_with(&pattern.pieces, skipped, *byte)) {
            leads.iter().for_each(|lead| self.candidates[*lead as usize][usize::from(byte)] |= bit);
        }
        if pattern.row.pattern.contains("<status>") {
            self.requests |= bit;
        }
        for (mark, rows) in MARKS.into_iter().zip(&mut self.with_mark) {
            if pattern.pieces.iter().any(|piece| piece.needs(mark)) {
                *rows |= bit;
            }
        }
        self.patterns.push(pattern);
    }

    /// The first of `rows` that matches `text`, which has `lead`.
    fn first_match<S: Sink>(&self, text: &[u8], lead: TextLead, rows: Rows, sink: &mut S) -> Option<Layer> {
        let behind = text[lead.end..].iter().find(|byte| lead.end == 0 || !GAP.contains(byte));
        let mut rows = rows & self.candidates[lead.kind as usize][usize::from(*behind.unwrap_or(&b' '))];
        for (mark, with_mark) in MARKS.into_iter().zip(self.with_mark) {
            if rows & with_mark != 0 && memchr::memchr(mark, &text[lead.end..]).is_none() {
                rows &= !with_mark;
            }
        }
        let mut matcher = Matcher { text, at: lead.end, time_end: lead.end, found: Match::default(), sink };
        while rows != 0 {
            let pattern = self.patterns.get(rows.trailing_zeros() as usize)?;
            if matcher.attempt(&pattern.pieces) {
                if S::KEEPS {
                    matcher.attempt(&pattern.tail);
                }
                let level = pattern.row.level.or(matcher.found.level);
                return Some(Layer { row: pattern.row, found: Match { level, ..matcher.found } });
            }
            rows &= rows - 1;
        }
        None
    }
}

/// The lead of a text, with its end.
#[derive(Clone, Copy)]
struct TextLead {
    kind: Lead,
    end: usize,
}

impl TextLead {
    const NONE: Self = Self { kind: Lead::Other, end: 0 };

    fn of(text: &[u8]) -> Self {
        let (kind, start) = match text.first() {
            Some(b'[') => (Lead::BracketTime, 1),
            Some(b'A'..=b'Z') => (Lead::MonthTime, 0),
            _ => (Lead::Time, 0),
        };
        time::length(&text[start..]).map_or(Self::NONE, |length| Self { kind, end: start + length })
    }
}

/// A row that has matched.
pub struct Layer {
    pub row: &'static Row,
    pub found: Match,
}

/// Matches `text` as far as its level needs it.
pub fn skim(text: &[u8]) -> Option<Match> {
    let lead = TextLead::of(text);
    // Most loggers write the level right behind the time or the thread, and all rows agree about such a line.
    if lead.end > 0
        && let level @ Some(_) = prefix::leading_level(&text[lead.end..])
    {
        return Some(Match { level, ..Match::default() });
    }
    Some(TABLE.first_match(text, lead, Rows::MAX, &mut ())?.found)
}

/// Matches `text`, and adds its fields to `captures`.
pub fn read(text: &[u8], captures: &mut Captures) -> Option<Layer> {
    TABLE.first_match(text, TextLead::of(text), Rows::MAX, captures)
}

/// Like [`read`], but only with the rows of access logs.
pub fn read_request(text: &[u8], captures: &mut Captures) -> Option<Layer> {
    TABLE.first_match(text, TextLead::NONE, TABLE.requests, captures)
}

#[cfg(test)]
mod tests;
