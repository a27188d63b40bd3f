//! Combines the conditions of templates to a bitmap of matching rows.
//!
//! The matching values of a column are identified by their position in the column. The matcher walks over all rows and counts how many
//! values each row takes from the columns with conditions, which gives it the position of each value.

use super::alignment::{ColumnCondition, Conjunction};
use super::table_search::TableSearch;
use super::{MatchSet, SearchStop};
use crate::bitmap::Bitmap;

/// Condition under which rows of a template match.
#[derive(Debug)]
pub struct RowCondition {
    /// Whether all rows match, since the needle lies in a literal.
    pub matches_all: bool,
    /// Unless all rows match, a row matches if any of these conjunctions holds.
    pub any_of: Vec<Conjunction>,
}

/// A step of a template, and the column of its value.
type StepColumn = (usize, usize);

impl RowCondition {
    /// Whether no row matches.
    pub fn matches_none(&self) -> bool {
        !self.matches_all && self.any_of.is_empty()
    }

    /// Returns the matching rows in a table whose `rows` rows all have this template. `counted` are the steps
    /// whose columns have conditions. `None` if two of these share a column: then the position of a value is
    /// not the row number.
    fn match_single_template(&self, counted: &[StepColumn], rows: usize) -> Option<MatchSet> {
        let columns = |from: usize| counted.iter().skip(from).map(|(_, column)| column);
        if columns(0).enumerate().any(|(at, column)| columns(at + 1).any(|other| other == column)) {
            return None;
        }
        let mut found = Bitmap::new(rows);
        for conjunction in &self.any_of {
            let mut matching = Bitmap::new(rows);
            matching.insert_range(0..rows);
            for ColumnCondition { matches, .. } in conjunction {
                match matches {
                    MatchSet::All => {}
                    MatchSet::None => matching = matching.to_empty(),
                    MatchSet::Some(bits) => matching.intersect_with(bits),
                }
            }
            found.union_with(&matching);
        }
        Some(if self.matches_all { MatchSet::All } else { MatchSet::from_bits(found) })
    }
}

impl TableSearch<'_, '_, '_> {
    /// Returns the matching texts. `conditions` has one entry per template.
    pub fn match_rows(&self, conditions: &[RowCondition]) -> Result<MatchSet, SearchStop> {
        let counted = self.steps_with_conditions(conditions);
        if let ([condition], [counted]) = (conditions, counted.as_slice())
            && let Some(matches) = condition.match_single_template(counted, self.table.rows as usize)
        {
            return Ok(matches);
        }
        let template_ids = self.template_ids()?;
        self.context.charge(template_ids.len() * 2)?;
        let matchers = conditions.iter().zip(counted);
        let matchers = matchers.map(|(condition, counted)| RowMatcher::new(condition, &counted));
        let matchers: Vec<RowMatcher<'_>> = matchers.collect();
        let is_skipped: Vec<bool> = matchers.iter().map(RowMatcher::can_skip).collect();
        let mut next_values = vec![0usize; self.table.columns.len()];
        let mut positions: Vec<usize> = Vec::new();
        let visited =
            Bitmap::of_values(template_ids, |template| is_skipped.get(template as usize) == Some(&false));
        let mut matching = visited.to_empty();
        visited.iter(0..template_ids.len()).for_each(|row| {
            if matchers[template_ids[row] as usize].match_next(&mut next_values, &mut positions) {
                matching.insert(row);
            }
        });
        Ok(MatchSet::from_bits(matching))
    }

    /// Returns, for each template, the steps whose column has a condition in any template.
    fn steps_with_conditions(&self, conditions: &[RowCondition]) -> Vec<Vec<StepColumn>> {
        let mut has_condition = vec![false; self.table.columns.len()];
        for (template, condition) in conditions.iter().enumerate() {
            let steps = condition.any_of.iter().flatten().map(|condition| condition.step);
            for column in steps.filter_map(|step| self.column(template, step)) {
                if let Some(has_condition) = has_condition.get_mut(column as usize) {
                    *has_condition = true;
                }
            }
        }
        let steps_of = |template: usize| {
            let is_counted = |(_, column): &StepColumn| has_condition.get(*column) == Some(&true);
            match self.assembler.steps(template as u32) {
                // The template was left out of the assembler. It has no condition, but its values must still
                // be counted, so the step number is irrelevant.
                [] => self
                    .table
                    .templates
                    .slots(template)
                    .iter()
                    .map(|column| (0, *column as usize))
                    .filter(is_counted)
                    .collect(),
                steps => {
                    steps.iter().map(|step| step.column as usize).enumerate().filter(is_counted).collect()
                }
            }
        };
        (0..conditions.len()).map(steps_of).collect()
    }
}

/// Matches the rows of one template in order. The first field of each variant lists the columns whose values are counted.
enum RowMatcher<'m> {
    /// No row matches.
    Never(Vec<usize>),
    /// Each row matches.
    Always(Vec<usize>),
    /// A row matches if its value of the only column is in one of these sets.
    OneColumn(usize, Vec<&'m MatchSet>),
    /// A row matches if, for any of these conjunctions, all values are in their sets. A value is identified by its index among the counted
    /// columns.
    AnyOf(Vec<usize>, Vec<Vec<(usize, &'m MatchSet)>>),
}

impl<'m> RowMatcher<'m> {
    fn new(condition: &'m RowCondition, counted: &[StepColumn]) -> Self {
        let place = |condition: &'m ColumnCondition| {
            let place = counted.iter().position(|(step, _)| *step == condition.step);
            // A condition on a step without value never holds.
            (place.unwrap_or(usize::MAX), &condition.matches)
        };
        let columns: Vec<usize> = counted.iter().map(|(_, column)| *column).collect();
        let any_of = condition.any_of.iter().map(|conjunction| conjunction.iter().map(place).collect());
        let any_of: Vec<Vec<(usize, &MatchSet)>> = any_of.collect();
        let only_condition = |conjunction: &Vec<(usize, &'m MatchSet)>| match conjunction.as_slice() {
            [(0, matches)] => Some(*matches),
            _ => None,
        };
        match (columns.as_slice(), any_of.iter().map(only_condition).collect::<Option<Vec<_>>>()) {
            _ if condition.matches_all => Self::Always(columns),
            _ if any_of.is_empty() => Self::Never(columns),
            ([column], Some(matches)) => Self::OneColumn(*column, matches),
            _ => Self::AnyOf(columns, any_of),
        }
    }

    /// Whether rows neither match nor have values to count.
    fn can_skip(&self) -> bool {
        matches!(self, Self::Never(columns) if columns.is_empty())
    }

    /// Whether the next row of the template matches. Advances the next value of each counted column in
    /// `next_values`. `positions` is a buffer that rows share.
    fn match_next(&self, next_values: &mut [usize], positions: &mut Vec<usize>) -> bool {
        let mut take_position = |column: &usize| {
            let next = next_values.get_mut(*column)?;
            *next += 1;
            Some(*next - 1)
        };
        match self {
            Self::OneColumn(column, any_of) => {
                take_position(column).is_some_and(|at| any_of.iter().any(|matches| matches.contains(at)))
            }
            Self::Never(columns) | Self::Always(columns) => {
                columns.iter().filter_map(take_position).for_each(drop);
                matches!(self, Self::Always(_))
            }
            Self::AnyOf(columns, any_of) => {
                positions.clear();
                positions.extend(columns.iter().filter_map(take_position));
                let holds = |conjunction: &Vec<(usize, &MatchSet)>| {
                    conjunction
                        .iter()
                        .all(|(place, matches)| positions.get(*place).is_some_and(|at| matches.contains(*at)))
                };
                any_of.iter().any(holds)
            }
        }
    }
}
