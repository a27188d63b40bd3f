//! Finds the ways in which the needle can line up with the literals and values of a template. A *step* is one
//! literal and the value after it, and the *part* is the range of the needle that is searched.
//!
//! The needle `took 5 m` aligns with `GET /cart took <0> ms` if the first literal ends with a prefix of the
//! needle (`took `), value 0 is what follows in the needle (`5`), and the next literal starts with the rest
//! (` m`). The length of the value is unknown at first: the aligner tries each position at which the needle
//! can continue with the next literal. Each alignment is a conjunction of conditions on columns, such as
//! "value 0 is exactly `5`".

use super::table_search::TableSearch;
use super::values::MatchKind;
use super::{MatchSet, SearchStop};
use std::ops::Range;

/// Condition that the value after the literal of a step is one of `matches`.
#[derive(Clone, Debug)]
pub struct ColumnCondition {
    /// Position of the step in its template.
    pub step: usize,
    /// Matching values of the column.
    pub matches: MatchSet,
}

/// Conditions that must all hold for a text.
pub type Conjunction = Vec<ColumnCondition>;

/// The search gives up if a template has more alignments than this.
const ALIGNMENTS_MAX: usize = 64;

/// Finds the alignments of a part of the needle with one template.
pub struct Aligner<'i, 't, 's, 'a> {
    search: &'i mut TableSearch<'t, 's, 'a>,
    template: usize,
    needle: &'s [u8],
    part: Range<usize>,
    /// Whether the part must end where the text ends.
    is_suffix: bool,
    /// Conditions of the alignment that is being tried.
    conditions: Conjunction,
}

impl<'i, 't, 's, 'a> Aligner<'i, 't, 's, 'a> {
    /// Aligner for the needle's bytes `part`.
    pub fn new(search: &'i mut TableSearch<'t, 's, 'a>, template: usize, part: Range<usize>) -> Self {
        let needle = search.context.needle();
        Self { search, template, needle, part, is_suffix: false, conditions: Vec::new() }
    }

    fn literal(&self, step: usize) -> &[u8] {
        let assembler = &self.search.assembler;
        let step = assembler.steps(self.template as u32).get(step);
        step.map_or(&[], |step| step.literal.bytes_in(assembler.literals()))
    }

    /// Whether `step` is the last one: a literal without a value after it.
    fn is_last(&self, step: usize) -> bool {
        self.search.column(self.template, step).is_none()
    }

    /// Bytes of the part from position `at` of the needle on.
    fn rest(&self, at: usize) -> &'s [u8] {
        self.needle.get(at..self.part.end).unwrap_or(&[])
    }

    /// Appends the conditions of each alignment. Leaves out substrings of a single literal or value, which
    /// the table search finds faster.
    pub fn add_alignments(
        mut self,
        kind: MatchKind,
        any_of: &mut Vec<Conjunction>,
    ) -> Result<(), SearchStop> {
        let start = self.part.start;
        let end = self.part.end;
        self.is_suffix = matches!(kind, MatchKind::Suffix | MatchKind::Exact);
        if matches!(kind, MatchKind::Prefix | MatchKind::Exact) {
            return self.align_literal(0, start, any_of);
        }
        for step in 0..self.search.assembler.steps(self.template as u32).len() {
            self.search.context.charge((end - start) / 8 + 1)?;
            if self.is_last(step) {
                if self.is_suffix && self.literal(step).ends_with(self.rest(start)) {
                    self.add_alignment(any_of)?;
                }
                continue;
            }
            // Alignments that start in the literal.
            for at in self.ends_of_literal(step, start) {
                self.align_value(step, at, any_of)?;
            }
            // Alignments that start in the value.
            for at in self.starts_of_literal(step + 1, start + 1) {
                if self.push_condition(step, MatchKind::Suffix, start, at)? {
                    self.align_literal(step + 1, at, any_of)?;
                    self.conditions.pop();
                }
            }
        }
        Ok(())
    }

    /// Returns the positions in the needle at which the literal of `step` can end, if the part starts inside
    /// that literal and continues after it. For the literal `GET took ` and the part `took 5`, that is the
    /// position of `5`.
    fn ends_of_literal(&self, step: usize, start: usize) -> Vec<usize> {
        let literal = self.literal(step);
        let Some(last) = literal.last() else { return Vec::new() };
        let front = self.needle.get(start..self.part.end.saturating_sub(1)).unwrap_or(&[]);
        let front = &front[..front.len().min(literal.len())];
        let ends = (0..front.len()).filter(|at| front[*at] == *last && literal.ends_with(&front[..=*at]));
        ends.map(|at| start + at + 1).collect()
    }

    /// Positions in the needle, at or after `from`, at which the literal of `step` can start.
    fn starts_of_literal(&self, step: usize, from: usize) -> Vec<usize> {
        let literal = self.literal(step);
        let end = self.part.end;
        match literal.first() {
            // The text ends here, so the part must too.
            None if self.is_last(step) => {
                if self.is_suffix && from <= end {
                    vec![end]
                } else {
                    Vec::new()
                }
            }
            // An empty literal separates two adjacent values, whose boundary can be anywhere.
            None => (from..end).collect(),
            Some(first) => {
                let rest = self.rest(from);
                let agrees = |at: &usize| {
                    let len = literal.len().min(rest.len() - at);
                    rest[*at..at + len] == literal[..len]
                };
                (0..rest.len()).filter(|at| rest[*at] == *first && agrees(at)).map(|at| from + at).collect()
            }
        }
    }

    /// Adds the condition that the value of `step` matches the needle's bytes from `from` to `to`. Returns
    /// false, without a condition, if no value does.
    fn push_condition(
        &mut self,
        step: usize,
        kind: MatchKind,
        from: usize,
        to: usize,
    ) -> Result<bool, SearchStop> {
        let Some(column) = self.search.column(self.template, step) else { return Ok(false) };
        let matches = self.search.match_values(column, kind, from, to)?;
        let has_matches = !matches.is_empty();
        if has_matches {
            self.conditions.push(ColumnCondition { step, matches });
        }
        Ok(has_matches)
    }

    /// Adds the alignment with the current conditions.
    fn add_alignment(&self, any_of: &mut Vec<Conjunction>) -> Result<(), SearchStop> {
        if any_of.len() >= ALIGNMENTS_MAX {
            return Err(SearchStop::OverBudget);
        }
        any_of.push(self.conditions.clone());
        Ok(())
    }

    /// Aligns the rest of the part, from position `at`, with the value of `step` and what follows it. Either
    /// the part ends inside the value, or the value is followed by the next literal.
    fn align_value(
        &mut self,
        step: usize,
        at: usize,
        any_of: &mut Vec<Conjunction>,
    ) -> Result<(), SearchStop> {
        if !self.is_suffix && self.push_condition(step, MatchKind::Prefix, at, self.part.end)? {
            self.add_alignment(any_of)?;
            self.conditions.pop();
        }
        for end in self.starts_of_literal(step + 1, at + 1) {
            if self.push_condition(step, MatchKind::Exact, at, end)? {
                self.align_literal(step + 1, end, any_of)?;
                self.conditions.pop();
            }
        }
        Ok(())
    }

    /// Aligns the part from position `at` on with the literal of `step` and what follows it.
    fn align_literal(
        &mut self,
        step: usize,
        at: usize,
        any_of: &mut Vec<Conjunction>,
    ) -> Result<(), SearchStop> {
        let rest = self.rest(at);
        let literal = self.literal(step);
        if self.is_suffix && self.is_last(step) {
            return if literal == rest { self.add_alignment(any_of) } else { Ok(()) };
        }
        if !self.is_suffix && rest.len() <= literal.len() {
            return if literal.starts_with(rest) { self.add_alignment(any_of) } else { Ok(()) };
        }
        if rest.len() > literal.len() && rest.starts_with(literal) && !self.is_last(step) {
            let value_start = at + literal.len();
            self.search.context.charge(1)?;
            return self.align_value(step, value_start, any_of);
        }
        Ok(())
    }
}
