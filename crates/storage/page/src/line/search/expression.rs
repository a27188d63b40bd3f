//! Evaluates an expression on single literals and values.
//!
//! If `error|timeout` matches the dictionary entry `timeout`, it matches every line with that value, because an expression without anchors
//! and word boundaries does not depend on the surrounding text. So one evaluation decides many lines. A line without such a match remains
//! undecided, because the expression may match across a literal and a value.

use super::alignment::ColumnCondition;
use super::row_matcher::RowCondition;
use super::table_search::TableSearch;
use super::{AnchorPlaces, BUDGET_PER_TEXT_BYTE, MatchSet, SearchContext, SearchStop};
use crate::bitmap::Bitmap;
use crate::line::layout::table::{Column, ColumnEncoding};
use crate::line::read::{Reader, StreamBytes, value_spans};
use base::Result;
use memchr::memmem::Finder;

/// Raw columns with more values are not evaluated: restoring the lines takes as long.
const RAW_VALUES_MAX: usize = 2048;

/// Evaluates the expression on a literal or value.
pub type Matcher<'m> = &'m dyn Fn(&[u8]) -> bool;

impl Reader<'_> {
    /// Rows whose lines have a literal or value in `places` that `is_match` accepts. Numbers, ids and columns with many
    /// distinct values are not evaluated, so other rows may match too.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn find_certain_matches(&self, is_match: Matcher<'_>, places: AnchorPlaces) -> Result<Bitmap> {
        let table = &self.lines().table;
        let rows = table.rows as usize;
        let no_needle = Finder::new(b"");
        let budget = u64::from(table.text_bytes) * BUDGET_PER_TEXT_BYTE;
        let context = SearchContext::new(self, &no_needle, budget);
        match TableSearch::new(&context, table, places).and_then(|search| search.evaluate(is_match)) {
            Ok(matches) => Ok(matches.into_bits(rows)),
            Err(SearchStop::OverBudget) => Ok(Bitmap::new(rows)),
            Err(SearchStop::Failed(error)) => Err(error),
        }
    }
}

impl TableSearch<'_, '_, '_> {
    /// Texts with a literal or value that `is_match` accepts.
    fn evaluate(&self, is_match: Matcher<'_>) -> Result<MatchSet, SearchStop> {
        let columns = self.table.columns.iter().enumerate();
        let columns =
            columns.map(|(at, column)| self.evaluate_column(column, self.places.of_column(at), is_match));
        let columns = columns.collect::<Result<Vec<MatchSet>, SearchStop>>()?;
        let condition = |template: usize| {
            let steps =
                if self.places.has_template(template) { self.assembler.steps(template as u32) } else { &[] };
            let steps = steps.iter();
            let literals = self.assembler.literals();
            let matches_all = steps.clone().any(|step| is_match(step.literal.bytes_in(literals)));
            let any_of = steps.enumerate().filter_map(|(at, step)| {
                let matches = columns.get(step.column as usize).filter(|matches| !matches.is_empty())?;
                Some(vec![ColumnCondition { step: at, matches: matches.clone() }])
            });
            RowCondition { matches_all, any_of: any_of.collect() }
        };
        let conditions: Vec<RowCondition> = (0..self.table.templates.len()).map(condition).collect();
        if conditions.iter().all(RowCondition::matches_none) {
            return Ok(MatchSet::None);
        }
        self.match_rows(&conditions)
    }

    fn evaluate_column(
        &self,
        column: &Column,
        places: &AnchorPlaces,
        is_match: Matcher<'_>,
    ) -> Result<MatchSet, SearchStop> {
        let context = self.context;
        let count = column.value_count as usize;
        let streams = &context.reader.streams;
        match &column.encoding {
            _ if places.is_nowhere() => Ok(MatchSet::None),
            ColumnEncoding::Dictionary { entry_count, coding, indexes, lengths, words } => {
                let words = streams.get(*words)?;
                let lengths = streams.get(*lengths)?.bytes;
                let entry_count = *entry_count as usize;
                let entries = context.evaluate_words(&words, lengths, entry_count, is_match)?;
                let MatchSet::Some(entries) = entries else { return Ok(MatchSet::None) };
                context.match_indexes(count, (*coding, *indexes), entry_count, &entries)
            }
            ColumnEncoding::Raw { lengths, words } if count <= RAW_VALUES_MAX => {
                let words = streams.get(*words)?;
                let lengths = streams.get(*lengths)?.bytes;
                context.evaluate_words(&words, lengths, count, is_match)
            }
            ColumnEncoding::Table(table) => {
                TableSearch::new(context, table, places.clone())?.evaluate(is_match)
            }
            // Constants are evaluated as part of the literals.
            _ => Ok(MatchSet::None),
        }
    }
}

impl SearchContext<'_, '_> {
    /// Evaluates `count` values of the given lengths.
    fn evaluate_words(
        &self,
        words: &StreamBytes<'_>,
        lengths: &[u8],
        count: usize,
        is_match: Matcher<'_>,
    ) -> Result<MatchSet, SearchStop> {
        self.charge(words.bytes.len() + lengths.len())?;
        let spans = value_spans(lengths, words, count)?;
        Ok(MatchSet::from_fn(count, |at| {
            spans.get(at).is_some_and(|span| is_match(span.bytes_in(words.section)))
        }))
    }
}
