use super::*;
use crate::line::layout::index_coding::IndexCoding;
use crate::line::layout::span::Span;
use crate::line::layout::streams::StreamId;
use crate::line::layout::table::Templates;
use proptest::prelude::*;

/// A table whose templates have slots of these columns. Every third column is constant.
fn table(slots_by_template: &[Vec<u32>], columns: u32) -> Table {
    let mut templates = Templates::default();
    for slots in slots_by_template {
        templates.push(vec![Span::new(0..0); slots.len() + 1], slots.iter().copied());
    }
    let column = |at: u32| {
        let encoding = match at % 3 {
            2 => ColumnEncoding::Constant(Vec::new()),
            _ => ColumnEncoding::Fixed { value_len: 1, words: StreamId(0) },
        };
        Column { value_count: 1000, encoding }
    };
    let template_coding = IndexCoding::Zero;
    let template_ids = StreamId(0);
    let columns = (0..columns).map(column).collect();
    Table { rows: 0, text_bytes: 0, template_coding, template_ids, templates, columns }
}

/// For each column the positions of the projected values of `rows`, counted slot by slot.
fn naive(
    table: &Table,
    template_ids: &[u32],
    rows: &[u32],
    is_projected: impl Fn(usize, usize) -> bool,
) -> Vec<Vec<u32>> {
    let mut next = vec![0; table.columns.len()];
    let mut positions = vec![Vec::new(); table.columns.len()];
    for (row, template) in (0u32..).zip(template_ids) {
        for (slot, column) in table.templates.slots(*template as usize).iter().enumerate() {
            let column = *column as usize;
            let is_constant = matches!(table.columns[column].encoding, ColumnEncoding::Constant(_));
            if !is_constant && rows.contains(&row) && is_projected(*template as usize, slot) {
                positions[column].push(next[column]);
            }
            next[column] += 1;
        }
    }
    positions
}

proptest! {
    #[test]
    fn positions_are_those_of_a_count_slot_by_slot(
        slots_by_template in prop::collection::vec(prop::collection::vec(0u32..12, 0..5), 1..5),
        template_ids in prop::collection::vec(0usize..5, 0..200),
        rows in prop::collection::btree_set(0u32..200, 0..150),
        has_few_rows in any::<bool>(),
        projected in any::<u32>(),
    ) {
        let template_ids: Vec<u32> =
            template_ids.iter().map(|template| (template % slots_by_template.len()) as u32).collect();
        let is_selected = |row: &u32| (*row as usize) < template_ids.len() && (!has_few_rows || row % 16 == 3);
        let rows: Vec<u32> = rows.into_iter().filter(is_selected).collect();
        let table = table(&slots_by_template, 12);
        let is_projected = |template: usize, slot: usize| projected >> (template * 5 + slot) & 1 == 1;
        let slots = SlotProjection::new(&table, is_projected);
        let expected = naive(&table, &template_ids, &rows, is_projected);
        let owned = |positions: Vec<ValuePositions<'_>>| -> Vec<Vec<u32>> {
            positions.into_iter().map(|positions| positions.unwrap().into_owned()).collect()
        };
        prop_assert_eq!(&slots.positions_of_few_rows(&template_ids, &rows), &expected);
        prop_assert_eq!(&owned(slots.positions_of_rows(&template_ids, Some(&rows))), &expected);
        let by_group = slots.positions_by_group(&template_ids, Some(&rows), usize::MAX).unwrap();
        prop_assert_eq!(&owned(by_group), &expected);
        prop_assert_eq!(&owned(slots.value_positions(&template_ids, Some(&rows))), &expected);
        let all_rows: Vec<u32> = (0..template_ids.len() as u32).collect();
        let expected = naive(&table, &template_ids, &all_rows, is_projected);
        for (positions, expected) in slots.value_positions(&template_ids, None).into_iter().zip(expected) {
            prop_assert!(positions.is_none_or(|positions| positions.as_ref() == expected));
        }
    }
}
