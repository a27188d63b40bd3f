//! Needle search in one table: the lines, or the values of a column with templates of its own.
//!
//! `TableSearch::find` builds a condition for each template from the three ways in which a text can contain
//! the needle: within a literal (`templates_with_needle`), within a value (`add_value_conditions`), or across
//! literals and values (`Aligner`). `match_rows` then applies the conditions to the rows.

use super::alignment::{Aligner, ColumnCondition, Conjunction};
use super::row_matcher::RowCondition;
use super::values::MatchKind;
use super::{AnchorPlaces, MatchSet, SearchContext, SearchStop};
use crate::line::layout::table::Table;
use crate::line::read::{Assembler, AssemblyStep};
use hashbrown::HashMap;
use std::cell::OnceCell;
use std::ops::Range;
use std::sync::Arc;

/// Matching values by column, match kind, and start and end of the needle part.
pub type ColumnMatches = HashMap<(u32, MatchKind, u32, u32), MatchSet, foldhash::fast::RandomState>;

pub struct TableSearch<'t, 's, 'a> {
    /// State shared with the other tables.
    pub context: &'t SearchContext<'s, 'a>,
    pub table: &'s Table,
    /// Places in the table that may have the anchor of the needle.
    pub places: AnchorPlaces,
    /// Steps of the templates. Constant columns are part of their literals. Templates that cannot contain the
    /// anchor may have no steps.
    pub assembler: Arc<Assembler>,
    /// For each column that is a nested table, the search in that table, created on first use.
    pub nested: Vec<Option<Box<Self>>>,
    /// Results for columns so far. Templates share columns, so most conditions come up several times.
    pub column_matches: ColumnMatches,
    template_ids: OnceCell<Arc<Vec<u32>>>,
}

impl<'t, 's, 'a> TableSearch<'t, 's, 'a> {
    /// A search in `table`.
    pub fn new(
        context: &'t SearchContext<'s, 'a>,
        table: &'s Table,
        places: AnchorPlaces,
    ) -> Result<Self, SearchStop> {
        let lines = context.reader.lines();
        // A nested table is also searched for parts of the needle that lack the anchor.
        let assembler = if matches!(places, AnchorPlaces::Some(_)) && std::ptr::eq(table, &lines.table) {
            Assembler::of_templates(table, &lines.literals, |template| places.has_template(template)).into()
        } else {
            context.reader.assembler(table)
        };
        context.charge(assembler.literals().len() / 8 + assembler.step_count())?;
        Ok(Self {
            context,
            table,
            places,
            assembler,
            nested: table.columns.iter().map(|_| None).collect(),
            column_matches: HashMap::default(),
            template_ids: OnceCell::new(),
        })
    }

    /// Returns the texts that match the bytes `part` of the needle. `kind` says where in a text they must occur.
    pub fn find(&mut self, kind: MatchKind, part: Range<usize>) -> Result<MatchSet, SearchStop> {
        // Only the whole needle is searched as a substring. A part of it must be at the start or end of a value.
        let in_literals = match kind {
            MatchKind::Substring => self.templates_with_needle(),
            _ => vec![false; self.table.templates.len()],
        };
        let mut conditions = Vec::with_capacity(in_literals.len());
        let mut substring_matches: Vec<Option<MatchSet>> = vec![None; self.table.columns.len()];
        for (template, matches_all) in in_literals.into_iter().enumerate() {
            let mut condition = RowCondition { matches_all, any_of: Vec::new() };
            if !matches_all && (self.places.has_template(template) || !self.context.has_anchor(&part)) {
                if kind == MatchKind::Substring {
                    self.add_value_conditions(
                        template,
                        &part,
                        &mut substring_matches,
                        &mut condition.any_of,
                    )?;
                }
                Aligner::new(self, template, part.clone()).add_alignments(kind, &mut condition.any_of)?;
            }
            conditions.push(condition);
        }
        if conditions.iter().all(RowCondition::matches_none) {
            return Ok(MatchSet::None);
        }
        self.match_rows(&conditions)
    }

    /// Appends a condition for each value of `template` that can contain all of `part`. `substring_matches`
    /// has the results for columns so far.
    fn add_value_conditions(
        &mut self,
        template: usize,
        part: &Range<usize>,
        substring_matches: &mut [Option<MatchSet>],
        any_of: &mut Vec<Conjunction>,
    ) -> Result<(), SearchStop> {
        let assembler = self.assembler.clone();
        for (step, AssemblyStep { column, .. }) in assembler.steps(template as u32).iter().enumerate() {
            let Some(known) = substring_matches.get_mut(*column as usize) else { continue };
            let matches = match known {
                Some(matches) => matches,
                None => {
                    let matches = self.match_values(*column, MatchKind::Substring, part.start, part.end)?;
                    known.insert(matches)
                }
            };
            if !matches.is_empty() {
                any_of.push(vec![ColumnCondition { step, matches: matches.clone() }]);
            }
        }
        Ok(())
    }

    /// Column of a step; `None` for the last step of a template.
    pub fn column(&self, template: usize, step: usize) -> Option<u32> {
        let column = self.assembler.steps(template as u32).get(step)?.column;
        ((column as usize) < self.table.columns.len()).then_some(column)
    }

    /// Returns one flag per template, which says whether one of its literals contains the needle.
    fn templates_with_needle(&self) -> Vec<bool> {
        let mut has_needle = vec![false; self.table.templates.len()];
        let needle_len = self.context.needle().len();
        let literals = self.assembler.literals();
        let mut at = 0;
        while let Some(found) = literals.get(at..).and_then(|rest| self.context.finder.find(rest)) {
            let start = at + found;
            // A match that extends past the end of a literal is spurious, because the literals are concatenated.
            if let Some((template, literal_end)) = self.assembler.literal_at(start)
                && start + needle_len <= literal_end
                && let Some(has_needle) = has_needle.get_mut(template)
            {
                *has_needle = true;
            }
            at = start + 1;
        }
        has_needle
    }

    /// The template of each text.
    pub fn template_ids(&self) -> Result<&[u32], SearchStop> {
        if let Some(ids) = self.template_ids.get() {
            return Ok(ids);
        }
        self.context.charge(self.table.rows as usize * 4)?;
        let ids = self.context.reader.template_ids(self.table)?;
        Ok(self.template_ids.get_or_init(|| ids))
    }
}
