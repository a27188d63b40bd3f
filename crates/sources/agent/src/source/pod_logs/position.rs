//! Positions in the log of a container. The API has no offsets: it returns all lines from a given whole
//! second onwards.
//!
//! Several lines can share a timestamp, and lines of stdout and stderr can be out of order. A position is
//! therefore the newest timestamp seen, with the number of lines read since the first line that had this
//! timestamp.
//!
//! For example, after lines with the times 5, 7, 6 and 7 ns, the position is `7+3`. In the next response,
//! `Resumption` skips everything before the first line with the time 7, and three lines from there on.

use base::unit::SECOND_NS;
use std::fmt;

/// Maximum time by which a line can be older than a preceding line. A larger step back means that the clock
/// was reset.
const DISORDER_NS: i64 = SECOND_NS;
/// Maximum bytes of lines that are buffered until it is known whether they were read before.
const UNDECIDED_BYTES_MAX: usize = 256 << 10;

/// A line of a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Unix nanoseconds, from the container runtime.
    pub ts_ns: i64,
    /// Text.
    pub text: String,
}

/// A position just after a line. The default is the beginning of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    newest_ns: i64,
    /// Number of lines that were read since the first line with the time `newest_ns`, including that line.
    lines: u64,
}

impl Position {
    /// Returns the position just before the first line at or after `ts_ns`.
    pub fn at(ts_ns: i64) -> Self {
        Self { newest_ns: ts_ns, lines: 0 }
    }

    /// Reads what [`fmt::Display`] has written.
    pub fn parse(text: &str) -> Option<Self> {
        let (time, lines) = text.split_once('+')?;
        Some(Self { newest_ns: time.parse().ok()?, lines: lines.parse().ok()? })
    }

    /// Advances past the next line, which has the time `ts_ns`.
    pub fn advance(&mut self, ts_ns: i64) {
        if ts_ns > self.newest_ns || ts_ns < self.oldest_ns() {
            *self = Self::at(ts_ns);
        }
        self.lines = self.lines.saturating_add(1);
    }

    /// Time from which lines are requested, in RFC 3339; `None` for all.
    pub fn since(self) -> Option<String> {
        let time = jiff::Timestamp::from_second(self.oldest_ns().div_euclid(SECOND_NS)).ok()?;
        (self != Self::default()).then(|| time.to_string())
    }

    fn oldest_ns(self) -> i64 {
        self.newest_ns.saturating_sub(DISORDER_NS)
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{}", self.newest_ns, self.lines)
    }
}

/// Filters out the lines of a response that were already read.
#[derive(Debug)]
pub struct Resumption {
    /// The position at which to resume; `None` once the response has passed it.
    position: Option<Position>,
    /// How many of the lines that the position counts have been seen again.
    counted: u64,
    /// Older lines that arrived before the saved position was found. They count as new if the position never appears, which
    /// happens when the log was rotated right after it.
    undecided: Vec<Line>,
    undecided_bytes: usize,
}

impl Resumption {
    /// Creates the filter for a response that may repeat lines before `position`.
    pub fn new(position: Position) -> Self {
        Self { position: Some(position), counted: 0, undecided: Vec::new(), undecided_bytes: 0 }
    }

    /// Processes the next line of the response, and appends to `new` the lines that are now known to be new.
    pub fn take(&mut self, line: Line, new: &mut Vec<Line>) {
        let Some(position) = self.position else { return new.push(line) };
        let is_counted = self.counted > 0 || line.ts_ns == position.newest_ns;
        if line.ts_ns > position.newest_ns || (is_counted && self.counted == position.lines) {
            self.position = None;
            new.append(&mut self.undecided);
            new.push(line);
        } else if is_counted {
            self.counted += 1;
            self.undecided.clear();
        } else if position.lines > 0
            && line.ts_ns >= position.oldest_ns()
            && self.undecided_bytes < UNDECIDED_BYTES_MAX
        {
            self.undecided_bytes += size_of::<Line>() + line.text.len();
            self.undecided.push(line);
        }
    }
}
