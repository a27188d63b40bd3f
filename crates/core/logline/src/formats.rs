//! Finds the row of the table that a text matches.
//!
//! Few rows are tried for a line. The time that leads it is measured once, and the byte behind it, or else the first byte of the line,
//! selects the rows that can match. If the line lacks the [`Need`] of one of them, all rows with that need are skipped.

mod extras;
pub mod matcher;
pub mod pattern;
pub mod prefix;
pub mod sink;
pub mod table;

use crate::time;
use matcher::{Match, Matcher};
use pattern::{Kind, Step, compile, may_begin_with};
use sink::{Captures, Sink};
use std::sync::LazyLock;
use table::{GENERAL, ROWS, Row};

/// A line has at most this many formats within each other.
pub const LAYERS_MAX: usize = 4;
/// The bytes behind a time that say little about the format.
const GAP: [u8; 2] = *b"] ";
/// Bytes that many rows need and many lines lack, the rarest first.
const MARKS: [u8; 5] = *b"\n[\"/:";

/// A set of rows, with a bit for each.
type Rows = u64;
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
/// The starts of patterns that stand for leads.
const LEAD_PATTERNS: [(&str, &[Lead]); 3] = [
    ("<time>", &[Lead::Time, Lead::MonthTime]),
    ("<month_time>", &[Lead::MonthTime]),
    ("[<time>", &[Lead::BracketTime]),
];

/// Something that all texts of a row have, and that is found more cheaply than a match.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Need {
    Nothing,
    /// The first word behind the lead is a level.
    Level,
    Mark(u8),
}

impl Need {
    fn of(steps: &[Step]) -> Self {
        if steps.first().is_some_and(|first| first.kind == Kind::Level && first.before.is_empty()) {
            return Self::Level;
        }
        let is_needed = |mark: &u8| steps.iter().any(|step| step.needs(*mark));
        MARKS.into_iter().find(is_needed).map_or(Self::Nothing, Self::Mark)
    }

    fn is_in(self, text: &[u8]) -> bool {
        match self {
            Self::Nothing => true,
            Self::Level => prefix::begins_with_level(text),
            Self::Mark(mark) => memchr::memchr(mark, text).is_some(),
        }
    }
}

struct Pattern {
    row: &'static Row,
    /// The steps behind the lead.
    steps: Vec<Step>,
    tail: Vec<Step>,
    need: Need,
    /// The rows with the same need, including this one.
    alike: Rows,
}

struct Table {
    patterns: Vec<Pattern>,
    /// The rows that can match, by the lead and the byte behind it.
    candidates: [[Rows; 256]; LEADS.len()],
    /// The rows with a status.
    requests: Rows,
}

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table { patterns: Vec::new(), candidates: [[0; _]; _], requests: 0 };
    ROWS.iter().for_each(|row| table.add(row));
    table
});

impl Table {
    fn add(&mut self, row: &'static Row) {
        let bit: Rows = 1 << self.patterns.len();
        let lead = LEAD_PATTERNS.iter().find(|(start, _)| row.pattern.starts_with(start));
        let other: &[Lead] = if row.name == GENERAL { &LEADS } else { &[Lead::Other] };
        let (start, leads) = lead.copied().unwrap_or(("", other));
        // A test proves that all rows compile.
        let Some(steps) = compile(&row.pattern[start.len()..]) else { return };
        let Some(tail) = compile(row.tail) else { return };
        let skipped: &[u8] = if start.is_empty() { b"" } else { &GAP };
        for byte in (0..=u8::MAX).filter(|byte| may_begin_with(&steps, skipped, *byte)) {
            leads.iter().for_each(|lead| self.candidates[*lead as usize][usize::from(byte)] |= bit);
        }
        if steps.iter().any(|step| matches!(step.kind, Kind::Status | Kind::CommonLog)) {
            self.requests |= bit;
        }
        let need = Need::of(&steps);
        let mut alike = bit;
        for earlier in self.patterns.iter_mut().filter(|earlier| earlier.need == need) {
            earlier.alike |= bit;
            alike = earlier.alike;
        }
        self.patterns.push(Pattern { row, steps, tail, need, alike });
    }

    /// The first of `rows` that matches `text`, which has `lead`.
    #[inline(always)]
    fn first_match<S: Sink>(
        &'static self,
        text: &[u8],
        lead: TextLead,
        rows: Rows,
        sink: &mut S,
    ) -> Option<Layer> {
        let rest = &text[lead.end..];
        let first = rest.iter().find(|byte| lead.end == 0 || GAP.iter().all(|gap| gap != *byte));
        let mut rows = rows & self.candidates[lead.kind as usize][usize::from(*first.unwrap_or(&b' '))];
        let mut with_their_need: Rows = 0;
        let mut matcher = Matcher { text, time_end: lead.end, found: Match::default(), sink };
        while let Some(pattern) = self.patterns.get(rows.trailing_zeros() as usize) {
            if with_their_need & pattern.alike == 0 && !pattern.need.is_in(rest) {
                rows &= !pattern.alike;
                continue;
            }
            with_their_need |= pattern.alike;
            if let Some(behind) = matcher.attempt(&pattern.steps, rest) {
                let tail = Tail { steps: &pattern.tail, length: behind.len() };
                let level = pattern.row.level.or(matcher.found.level);
                return Some(Layer { row: pattern.row, found: Match { level, ..matcher.found }, tail });
            }
            matcher.found = Match::default();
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
    pub tail: Tail,
}

/// The optional parts of a row, before they are matched.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tail {
    steps: &'static [Step],
    /// The length of the text behind the pattern, up to the end of the line.
    length: usize,
}

impl Tail {
    pub fn is_empty(self) -> bool {
        self.steps.is_empty()
    }

    /// Adds its fields in `line` to `captures`.
    pub fn read(self, line: &[u8], captures: &mut Captures) {
        let text = &line[line.len() - self.length..];
        Matcher { text, time_end: 0, found: Match::default(), sink: captures }.attempt(self.steps, text);
    }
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
