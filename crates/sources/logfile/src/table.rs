//! Recognises CSV, in which a quoted cell can go over several lines.

/// The position in a row of a table.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    separator: u8,
    state: State,
    cells: usize,
    has_quotes: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    CellStart,
    Plain,
    Quoted,
    /// The last byte was a quote that ends the cell, unless a second one follows.
    AfterQuote,
}

impl Row {
    /// If `lines` look like CSV with quoted cells, returns the parser state for a new row, with the detected
    /// separator (comma, semicolon or tab).
    ///
    /// A separator is accepted if it yields at least two rows with the same number of cells, more than one,
    /// and some cell is quoted. The last row may have fewer cells, because it may be cut off.
    pub fn detect<'a>(lines: impl Iterator<Item = &'a [u8]> + Clone) -> Option<Self> {
        let start = |separator| Self { separator, state: State::CellStart, cells: 1, has_quotes: false };
        b",;\t".map(start).into_iter().find(|start| {
            let mut row = *start;
            let mut rows = Vec::new();
            // `open_lines` counts the lines of the unfinished row. `has_long_row` says that a multi-line row
            // has ended.
            let mut open_lines = 0_usize;
            let mut has_long_row = false;
            for line in lines.clone().filter(|line| !line.is_empty()) {
                if row.ends_with(line) {
                    rows.push(std::mem::replace(&mut row, *start));
                    has_long_row |= open_lines > 0;
                    open_lines = 0;
                } else {
                    open_lines += 1;
                }
            }
            // An unclosed quote would merge all following lines into one row.
            if open_lines > 1 && !has_long_row {
                return false;
            }
            let [first, between @ .., last] = &rows[..] else { return false };
            let is_regular = between.iter().all(|row| row.cells == first.cells) && last.cells <= first.cells;
            first.cells > 1 && is_regular && rows.iter().any(|row| row.has_quotes)
        })
    }

    /// Reads a line, and returns whether it is the last of its row.
    pub fn ends_with(&mut self, line: &[u8]) -> bool {
        for byte in line {
            self.state = match (self.state, *byte) {
                (State::Quoted, b'"') => State::AfterQuote,
                (State::Quoted, _) | (State::CellStart | State::AfterQuote, b'"') => State::Quoted,
                (before, byte) if byte == self.separator => {
                    self.has_quotes |= before == State::AfterQuote;
                    self.cells += 1;
                    State::CellStart
                }
                _ => State::Plain,
            };
        }
        self.has_quotes |= self.state == State::AfterQuote;
        self.state != State::Quoted
    }
}
