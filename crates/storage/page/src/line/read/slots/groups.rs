//! Computes value positions once for a group of columns that every template uses in the same way.
//!
//! Lines of one format have most of their columns in common, so a page has few such groups. A pass over the rows for one group
//! has no branch that depends on the templates, unlike a count of all slots row by row.

use super::SlotsByTemplate;
use crate::line::read::positions::Positions;

/// Template of a slot, and whether the slot is projected.
type SlotUse = (u32, bool);

/// Columns whose values have the same positions.
#[derive(Debug)]
pub struct ColumnGroup {
    pub columns: Vec<usize>,
    /// The slots that use a column of this group, ordered by template and then by slot. They are the same for
    /// every column of the group.
    slots: Vec<SlotUse>,
}

/// Summary of the slots that one template has in each column of a group.
#[derive(Clone, Copy, Debug, Default)]
struct TemplateSlots {
    /// Position of the first one in [`ColumnGroup::slots`].
    start: u32,
    count: u32,
    projected_count: u32,
    /// Number of slots in front of the last projected one.
    last_projected: u32,
}

impl ColumnGroup {
    /// Groups the columns that occur in `slots` by how the templates use them. `column_count` is the total number of columns.
    pub fn all(slots: &SlotsByTemplate, column_count: usize) -> Vec<Self> {
        let mut uses: Vec<(Vec<SlotUse>, usize)> =
            (0..column_count).map(|column| (Vec::new(), column)).collect();
        for template in 0..slots.ends.len() as u32 {
            for slot in slots.get(template) {
                if let Some((uses, _)) = uses.get_mut(slot.column as usize) {
                    uses.push((template, slot.is_projected));
                }
            }
        }
        uses.retain(|(slots, _)| !slots.is_empty());
        uses.sort_unstable();
        let group = |alike: &mut [(Vec<SlotUse>, usize)]| Self {
            columns: alike.iter().map(|(_, column)| *column).collect(),
            slots: std::mem::take(&mut alike[0].0),
        };
        uses.chunk_by_mut(|one, other| one.0 == other.0).map(group).collect()
    }

    /// Whether one of the templates for which `is_used` is true has a projected slot.
    pub fn is_projected_in(&self, is_used: &[bool]) -> bool {
        let is_used = |template: u32| is_used.get(template as usize) == Some(&true);
        self.slots.iter().any(|(template, is_projected)| *is_projected && is_used(*template))
    }

    /// Positions of the projected values in `rows`. `template_ids` covers all texts, which have
    /// `template_count` templates.
    pub fn positions(&self, template_ids: &[u32], template_count: usize, rows: Positions<'_>) -> Vec<u32> {
        let mut templates = vec![TemplateSlots::default(); template_count];
        for (at, (template, is_projected)) in (0u32..).zip(&self.slots) {
            let Some(slots) = templates.get_mut(*template as usize) else { continue };
            if *is_projected {
                (slots.projected_count, slots.last_projected) = (slots.projected_count + 1, slots.count);
            }
            (slots.start, slots.count) = (at - slots.count, slots.count + 1);
        }
        match rows {
            Some(rows) if templates.iter().all(|slots| slots.count == 1 && slots.projected_count == 1) => {
                rows.to_vec()
            }
            None => self.select(&templates, template_ids, 0..template_ids.len()),
            Some(rows) => {
                let end = rows.last().map_or(0, |last| template_ids.len().min(*last as usize + 1));
                self.select(&templates, &template_ids[..end], rows.iter().map(|row| *row as usize))
            }
        }
    }

    /// Returns the positions of the projected values of `rows`. A running sum of the templates' slot counts
    /// gives the position of each text's first value.
    fn select(
        &self,
        templates: &[TemplateSlots],
        template_ids: &[u32],
        rows: impl ExactSizeIterator<Item = usize>,
    ) -> Vec<u32> {
        let slots_of = |template: &u32| templates.get(*template as usize).copied().unwrap_or_default();
        let mut next = 0u32;
        let first_value = move |template: &u32| {
            let first = next;
            next = first.wrapping_add(slots_of(template).count);
            first
        };
        let firsts: Vec<u32> = template_ids.iter().map(first_value).collect();
        let row_count = rows.len();
        let rows = rows.filter_map(|row| Some((*firsts.get(row)?, slots_of(template_ids.get(row)?))));
        if templates.iter().any(|slots| slots.projected_count > 1) {
            let mut positions = Vec::new();
            for (first, TemplateSlots { start, count, .. }) in rows {
                let slots = (0u32..).zip(&self.slots[start as usize..][..count as usize]);
                let projected = slots.filter(|(_, (_, is_projected))| *is_projected);
                positions.extend(projected.map(|(at, _)| first.wrapping_add(at)));
            }
            return positions;
        }
        let mut positions = vec![0; row_count];
        let mut len = 0;
        for (first, slots) in rows {
            // If a row has no projected value, `len` does not advance, so the next row overwrites this position.
            positions[len] = first.wrapping_add(slots.last_projected);
            len += slots.projected_count as usize;
        }
        positions.truncate(len);
        positions
    }
}
