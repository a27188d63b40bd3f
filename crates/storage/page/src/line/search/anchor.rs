//! Finds the few templates and columns that can take part in a match, with one search in the literals and one in the words.
//!
//! A word of letters is never split between a literal and a value. So the *anchor* of a needle, which is its longest word, lies entirely
//! within one literal or one value of every line that contains the needle.

use crate::line::layout::table::{Column, ColumnEncoding, Table};
use crate::line::read::Reader;
use base::Result;
use memchr::memmem::Finder;
use std::ops::Range;
use std::rc::Rc;

/// Shortest useful anchor.
const ANCHOR_BYTES_MIN: usize = 2;

/// Returns the position of the anchor in `needle`, or `None` if it has none.
///
/// The anchor is the longest run of letters that includes a letter other than a hexadecimal digit, so
/// hexadecimal columns and references cannot contain it. In `decade took 5 ms`, the anchor is `took`.
pub fn anchor_of(needle: &[u8]) -> Option<Range<usize>> {
    let mut end = 0;
    let runs = needle.chunk_by(|a, b| a.is_ascii_alphabetic() == b.is_ascii_alphabetic()).filter_map(|run| {
        end += run.len();
        run.iter()
            .any(|byte| byte.is_ascii_alphabetic() && !byte.is_ascii_hexdigit())
            .then(|| end - run.len()..end)
    });
    runs.max_by_key(Range::len).filter(|anchor| anchor.len() >= ANCHOR_BYTES_MIN)
}

/// The templates and columns of a table, or the values of a column, that may have an anchor.
#[derive(Clone, Debug)]
pub enum AnchorPlaces {
    Nowhere,
    Anywhere,
    Some(Rc<TablePlaces>),
}

#[derive(Debug)]
pub struct TablePlaces {
    /// One flag per template, which says whether any of its literals or columns may contain the anchor.
    templates: Vec<bool>,
    columns: Vec<AnchorPlaces>,
}

impl AnchorPlaces {
    pub fn has_template(&self, template: usize) -> bool {
        match self {
            Self::Some(places) => places.templates.get(template) == Some(&true),
            other => matches!(other, Self::Anywhere),
        }
    }

    pub fn of_column(&self, column: usize) -> &Self {
        match self {
            Self::Some(places) => places.columns.get(column).unwrap_or(&Self::Nowhere),
            other => other,
        }
    }

    pub fn is_nowhere(&self) -> bool {
        matches!(self, Self::Nowhere)
    }
}

impl Reader<'_> {
    /// The places in the lines that may have the anchor of `needle`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn anchor_places(&self, needle: &[u8]) -> Result<AnchorPlaces> {
        let Some(anchor) = anchor_of(needle) else { return Ok(AnchorPlaces::Anywhere) };
        let finder = Finder::new(&needle[anchor]);
        let [literals, words] = [(); 2].map(|()| Occurrences { finder: &finder, absent: 0..0 });
        PlaceSearch { reader: self, literals, words }.in_table(&self.lines().table)
    }
}

/// Searches ranges of one text for a needle. If the ranges are ascending, no byte is searched twice.
struct Occurrences<'f> {
    finder: &'f Finder<'f>,
    /// Positions at which no occurrence starts.
    absent: Range<usize>,
}

impl Occurrences<'_> {
    /// Whether an occurrence starts in `part` of `text`.
    fn starts_in(&mut self, text: &[u8], part: Range<usize>) -> bool {
        if !self.absent.contains(&part.start) {
            let found = text.get(part.start..).and_then(|rest| self.finder.find(rest));
            self.absent = part.start..found.map_or(usize::MAX, |offset| part.start + offset);
        }
        self.absent.end < part.end
    }
}

struct PlaceSearch<'r, 'a> {
    reader: &'r Reader<'a>,
    literals: Occurrences<'r>,
    words: Occurrences<'r>,
}

impl PlaceSearch<'_, '_> {
    fn in_table(&mut self, table: &Table) -> Result<AnchorPlaces> {
        let in_literals = |template: usize| {
            let literals = table.templates.literals(template);
            let ends = literals.first().zip(literals.last());
            let text = &self.reader.lines().literals;
            ends.is_some_and(|(first, last)| {
                self.literals.starts_in(text, first.range().start..last.range().end)
            })
        };
        let mut templates: Vec<bool> = (0..table.templates.len()).map(in_literals).collect();
        let columns =
            table.columns.iter().map(|column| self.in_column(column)).collect::<Result<Vec<_>>>()?;
        if !columns.iter().all(AnchorPlaces::is_nowhere) {
            let has_anchor =
                |column: &u32| columns.get(*column as usize).is_some_and(|places| !places.is_nowhere());
            for (template, is_place) in templates.iter_mut().enumerate() {
                *is_place |= table.templates.slots(template).iter().any(has_anchor);
            }
        }
        if !templates.contains(&true) {
            return Ok(AnchorPlaces::Nowhere);
        }
        Ok(AnchorPlaces::Some(Rc::new(TablePlaces { templates, columns })))
    }

    fn in_column(&mut self, column: &Column) -> Result<AnchorPlaces> {
        let has_anchor = match &column.encoding {
            ColumnEncoding::Table(table) => return self.in_table(table),
            ColumnEncoding::Constant(value) => self.words.finder.find(value).is_some(),
            ColumnEncoding::Dictionary { words, .. }
            | ColumnEncoding::Raw { words, .. }
            | ColumnEncoding::Fixed { words, .. } => {
                let words = self.reader.streams.get(*words)?;
                self.words.starts_in(words.section, words.start..words.start + words.bytes.len())
            }
            ColumnEncoding::Integer { .. } | ColumnEncoding::Hex { .. } | ColumnEncoding::Reference(_) => {
                false
            }
        };
        Ok(if has_anchor { AnchorPlaces::Anywhere } else { AnchorPlaces::Nowhere })
    }
}

#[cfg(test)]
mod tests {
    use super::anchor_of;

    #[test]
    fn an_anchor_is_the_longest_word_that_no_id_can_hold() {
        let anchor = |needle: &'static str| anchor_of(needle.as_bytes()).map(|range| &needle[range]);
        assert_eq!(anchor("failed to spawn"), Some("failed"));
        assert_eq!(anchor("added 5 ms"), Some("ms"));
        assert_eq!([anchor("added"), anchor("x1y"), anchor("")], [None; 3]);
    }
}
