//! Projection of slots: finds the positions in columns of the values that a query needs.
//!
//! A column has the values of all texts in order, so the position of a value depends on the templates of the
//! texts before it. With the templates `GET <0> <1>` and `POST <0>`, and the rows GET, POST, GET, row 2 has
//! value 2 of column 0 but value 1 of column 1.
//!
//! Counting slots row by row always works but is slow, so there are fast paths for simple cases. If all rows are needed, whole columns are
//! read. If every template uses a column once, positions are row numbers. If a column belongs to one slot, positions are ranks among the
//! rows of its template. If few rows are needed, the rows between them are only counted by template. Most other cases need one pass per
//! group of columns; see [`groups`].

mod groups;

use super::positions::Positions;
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use groups::ColumnGroup;
use std::borrow::Cow;
use std::sync::OnceLock;

/// Positions of values in a column. `None` selects all values.
type ValuePositions<'p> = Option<Cow<'p, [u32]>>;

/// The cost of ranking the rows of each template, expressed as a number of column group passes.
const PASSES_PER_RANKING: usize = 4;
/// The cost of counting one slot in every row, expressed as a number of column group passes.
const PASSES_PER_SLOT: usize = 2;

/// Minimum cost per template of computing the positions for one selected row, in units of the cost of
/// skipping one row.
const STEPS_PER_TEMPLATE: usize = 8;

/// A slot of a template.
#[derive(Clone, Copy, Debug)]
struct Slot {
    column: u32,
    is_projected: bool,
}

/// A table's slots, with a mark on the projected ones. Columns without a projected slot are left out.
#[derive(Debug)]
pub struct SlotProjection {
    slots: SlotsByTemplate,
    /// The slots whose columns belong to several slots.
    shared_slots: SlotsByTemplate,
    columns: Vec<ColumnUsage>,
    groups: OnceLock<Vec<ColumnGroup>>,
}

/// Slots of each template, one template after the other.
#[derive(Debug, Default)]
struct SlotsByTemplate {
    slots: Vec<Slot>,
    /// The offset in `slots` at which each template's slots end.
    ends: Vec<u32>,
}

impl SlotsByTemplate {
    fn push(&mut self, slots: impl Iterator<Item = Slot>) {
        self.slots.extend(slots);
        self.ends.push(self.slots.len() as u32);
    }

    fn get(&self, template: u32) -> &[Slot] {
        let end = |template: u32| self.ends.get(template as usize).map_or(0, |end| *end as usize);
        let start = template.checked_sub(1).map_or(0, end);
        self.slots.get(start..end(template)).unwrap_or(&[])
    }
}

/// Describes the slots that take their values from one column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct ColumnUsage {
    /// Whether some slot is projected.
    is_projected: bool,
    /// Whether some slot is not projected.
    has_other_slots: bool,
    /// Whether some template uses this column in more than one slot.
    is_repeated: bool,
    value_count: u32,
    slot_count: u32,
    /// Template of the last slot.
    template: u32,
}

impl SlotProjection {
    /// Projects the slots in `table` for which `is_projected(template, slot)` is true. Constant columns are
    /// never projected.
    pub fn new(table: &Table, is_projected: impl Fn(usize, usize) -> bool) -> Self {
        let slots_of = |template: usize| {
            let columns = table.templates.slots(template).iter().copied().enumerate();
            let is_projected = &is_projected;
            columns.map(move |(slot, column)| Slot { column, is_projected: is_projected(template, slot) })
        };
        let mut columns = vec![ColumnUsage::default(); table.columns.len()];
        for template in 0..table.templates.len() {
            for slot in slots_of(template) {
                if let Some(usage) = columns.get_mut(slot.column as usize) {
                    usage.is_projected |= slot.is_projected;
                    usage.has_other_slots |= !slot.is_projected;
                    usage.is_repeated |= usage.slot_count > 0 && usage.template == template as u32;
                    usage.slot_count += 1;
                    usage.template = template as u32;
                }
            }
        }
        for (usage, column) in columns.iter_mut().zip(&table.columns) {
            usage.value_count = column.value_count;
            usage.is_projected &= !matches!(column, Column { encoding: ColumnEncoding::Constant(_), .. });
        }
        let usage = |slot: &Slot| columns.get(slot.column as usize).copied().unwrap_or_default();
        let mut slots = SlotsByTemplate::default();
        let mut shared_slots = SlotsByTemplate::default();
        for template in 0..table.templates.len() {
            slots.push(slots_of(template).filter(|slot| usage(slot).is_projected));
            shared_slots
                .push(slots.get(template as u32).iter().copied().filter(|slot| usage(slot).slot_count > 1));
        }
        Self { slots, shared_slots, columns, groups: OnceLock::new() }
    }

    /// Columns of the projected slots of `template`, in the order of slots.
    pub fn projected_columns(&self, template: u32) -> impl Iterator<Item = u32> {
        self.slots.get(template).iter().filter(|slot| slot.is_projected).map(|slot| slot.column)
    }

    /// Returns, for each column, the positions of the projected values in `rows`. `template_ids` covers all
    /// texts, not only `rows`.
    pub fn value_positions<'p>(&self, template_ids: &[u32], rows: Positions<'p>) -> Vec<ValuePositions<'p>> {
        let has_whole_columns =
            self.columns.iter().all(|usage| !usage.is_projected || !usage.has_other_slots);
        // `positions_of_few_rows` visits all templates for each selected row, even those without a projected
        // slot.
        let steps_per_row = self.slots.slots.len().max(STEPS_PER_TEMPLATE * self.slots.ends.len());
        match rows {
            None if has_whole_columns => self.repeat_for_columns(None),
            Some(_) if self.has_values_at_row_positions() => self.repeat_for_columns(rows),
            Some(few) if few.len().saturating_mul(steps_per_row) < template_ids.len() => {
                let positions = self.positions_of_few_rows(template_ids, few);
                positions.into_iter().map(|positions| Some(positions.into())).collect()
            }
            _ => {
                let shared_per_row = self.shared_slots.slots.len() / self.slots.ends.len().max(1);
                self.positions_by_group(
                    template_ids,
                    rows,
                    PASSES_PER_RANKING + PASSES_PER_SLOT * shared_per_row,
                )
                .unwrap_or_else(|| self.positions_of_rows(template_ids, rows))
            }
        }
    }

    /// Variant of [`SlotProjection::positions_of_rows`] with a pass for each group of columns. `None` if that takes more than
    /// `passes_max`.
    fn positions_by_group<'p>(
        &self,
        template_ids: &[u32],
        rows: Positions<'_>,
        passes_max: usize,
    ) -> Option<Vec<ValuePositions<'p>>> {
        let is_used = used_templates(template_ids, self.slots.ends.len(), rows);
        let groups = self.groups.get_or_init(|| ColumnGroup::all(&self.slots, self.columns.len()));
        let groups: Vec<&ColumnGroup> =
            groups.iter().filter(|group| group.is_projected_in(&is_used)).collect();
        if groups.len() > passes_max {
            return None;
        }
        let mut positions = vec![Some(Cow::default()); self.columns.len()];
        for group in groups {
            let selected = group.positions(template_ids, is_used.len(), rows);
            for column in &group.columns {
                // Whole columns are decoded much faster than selected values.
                let is_whole = selected.len() == self.columns[*column].value_count as usize;
                positions[*column] = (!is_whole).then(|| Cow::Owned(selected.clone()));
            }
        }
        Some(positions)
    }

    /// Whether row `n` has value `n` of each projected column: each template has exactly one slot in it, which is projected.
    fn has_values_at_row_positions(&self) -> bool {
        let is_in_each_template = |usage: &ColumnUsage| {
            usage.slot_count as usize == self.slots.ends.len() && !usage.is_repeated && !usage.has_other_slots
        };
        self.columns.iter().filter(|usage| usage.is_projected).all(is_in_each_template)
    }

    /// Gives `positions` for each projected column, and an empty list for the others.
    fn repeat_for_columns<'p>(&self, positions: Positions<'p>) -> Vec<ValuePositions<'p>> {
        let positions_of = |usage: &ColumnUsage| {
            if usage.is_projected { positions.map(Cow::Borrowed) } else { Some(Cow::default()) }
        };
        self.columns.iter().map(positions_of).collect()
    }

    /// Variant of [`SlotProjection::positions_of_rows`] that takes more time for each selected row, but less
    /// for the texts between them.
    fn positions_of_few_rows(&self, template_ids: &[u32], rows: &[u32]) -> Vec<Vec<u32>> {
        let mut positions: Vec<Vec<u32>> = vec![Vec::new(); self.columns.len()];
        let mut texts_by_template = vec![0u32; self.slots.ends.len()];
        let mut next_values = vec![0u32; self.columns.len()];
        let mut counted = 0;
        for row in rows.iter().map(|row| *row as usize) {
            let Some((own, between)) = template_ids.get(counted..=row).and_then(<[u32]>::split_last) else {
                break;
            };
            counted = row + 1;
            // Count the skipped texts by template, advance each column past their values, and then record the
            // row's own.
            for template in between {
                if let Some(texts) = texts_by_template.get_mut(*template as usize) {
                    *texts += 1;
                }
            }
            for (template, texts) in (0u32..).zip(&mut texts_by_template).filter(|(_, texts)| **texts > 0) {
                for slot in self.slots.get(template) {
                    let next = &mut next_values[slot.column as usize];
                    *next = next.wrapping_add(*texts);
                }
                *texts = 0;
            }
            for slot in self.slots.get(*own) {
                let next = &mut next_values[slot.column as usize];
                positions[slot.column as usize].extend(slot.is_projected.then_some(*next));
                *next = next.wrapping_add(1);
            }
        }
        positions
    }

    /// Returns, for each column, the positions of the projected values of `rows`. This is the general method,
    /// which works for any table and any rows.
    fn positions_of_rows<'p>(&self, template_ids: &[u32], rows: Positions<'_>) -> Vec<ValuePositions<'p>> {
        let ranks = rows.map(|rows| self.ranks_by_template(template_ids, rows));
        let shared = self.positions_in_shared_columns(template_ids, rows);
        let positions_of = |(usage, shared): (&ColumnUsage, Vec<u32>)| match &ranks {
            _ if !usage.is_projected => Some(Cow::default()),
            None if !usage.has_other_slots => None,
            Some(ranks) if usage.slot_count == 1 => {
                Some(Cow::Owned(ranks.get(usage.template as usize).cloned().unwrap_or_default()))
            }
            _ => Some(Cow::Owned(shared)),
        };
        self.columns.iter().zip(shared).map(positions_of).collect()
    }

    /// Returns, for each template, the rank of each of its selected `rows` among all texts with that template.
    fn ranks_by_template(&self, template_ids: &[u32], rows: &[u32]) -> Vec<Vec<u32>> {
        // For each template, the number of its texts seen so far, and the ranks found.
        let mut templates = vec![(0u32, Vec::new()); self.slots.ends.len()];
        let mut passed = 0;
        for row in rows.iter().map(|row| *row as usize) {
            let Some(between) = template_ids.get(passed..row) else { continue };
            for template in between {
                if let Some((texts, _)) = templates.get_mut(*template as usize) {
                    *texts += 1;
                }
            }
            let template = template_ids.get(row).and_then(|template| templates.get_mut(*template as usize));
            if let Some((texts, ranks)) = template {
                ranks.push(*texts);
                *texts += 1;
            }
            passed = row + 1;
        }
        templates.into_iter().map(|(_, ranks)| ranks).collect()
    }

    /// For each column with several slots, returns the positions of the projected values in `rows` by counting text by text. The list is
    /// empty for other columns, and for columns whose values are all needed.
    fn positions_in_shared_columns(&self, template_ids: &[u32], rows: Positions<'_>) -> Vec<Vec<u32>> {
        let row_count = rows.map_or(template_ids.len(), <[u32]>::len);
        let is_counted = |usage: &ColumnUsage| {
            usage.is_projected && usage.slot_count > 1 && (usage.has_other_slots || rows.is_some())
        };
        let capacity = |usage: &ColumnUsage| {
            if is_counted(usage) { row_count.min(usage.value_count as usize) } else { 0 }
        };
        let mut positions: Vec<Vec<u32>> =
            self.columns.iter().map(|usage| Vec::with_capacity(capacity(usage))).collect();
        if !self.columns.iter().any(is_counted) {
            return positions;
        }
        let mut next_values = vec![0u32; self.columns.len()];
        let mut remaining = rows.map(|rows| rows.iter().copied().peekable());
        for (row, template) in (0u32..).zip(template_ids) {
            let is_selected = remaining.as_mut().is_none_or(|rows| rows.next_if_eq(&row).is_some());
            for Slot { column, is_projected } in self.shared_slots.get(*template) {
                let column = *column as usize;
                let (Some(next), Some(positions)) = (next_values.get_mut(column), positions.get_mut(column))
                else {
                    continue;
                };
                if is_selected && *is_projected {
                    positions.push(*next);
                }
                *next += 1;
            }
            if remaining.as_mut().is_some_and(|rows| rows.peek().is_none()) {
                break;
            }
        }
        positions
    }
}

/// Returns, for each of the `template_count` templates, whether any row in `rows` uses it. `template_ids`
/// covers all texts, not only `rows`.
pub fn used_templates(template_ids: &[u32], template_count: usize, rows: Positions<'_>) -> Vec<bool> {
    let mut is_used = vec![rows.is_none(); template_count];
    for template in rows.into_iter().flatten().filter_map(|row| template_ids.get(*row as usize)) {
        if let Some(is_used) = is_used.get_mut(*template as usize) {
            *is_used = true;
        }
    }
    is_used
}

#[cfg(test)]
mod tests;
