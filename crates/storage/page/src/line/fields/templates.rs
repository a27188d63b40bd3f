//! Projects the templates of a page down to the parts that a query reads.
//!
//! Templates that differ only in other parts become equal. For the logfmt field `ms`, both `op=get ms=<0>`
//! and `op=put ms=<0>` become `ms=<0>`. `project` records this in `ProjectedTemplate::equivalent`, so that
//! equal projected lines can be deduplicated across templates.

use super::deduplicate::COMPARED_VALUES_MAX;
use super::flat_template::{self, FlatPart, FlatTemplate, Segment};
use super::tester::FieldTester;
use super::two_formats::TwoFormatProjector;
use super::{any_format, captures, json, logfmt};
use crate::line::layout::table::{ColumnEncoding, Table};
use crate::line::read::{Reader, SlotProjection};
use base::Result;
use hashbrown::HashMap;
use model::FieldProjection;
use model::fields::LineFormat;

/// A template with the parts that a query reads.
#[derive(Debug, Default)]
pub struct ProjectedTemplate<'f> {
    pub parts: Vec<FlatPart<'f>>,
    /// The first template with the same parts, or `None` if this template's lines are not deduplicated.
    pub equivalent: Option<u32>,
    /// The position in `parts` and the column of the field [`FieldProjection::number`], if its value can be read as a number.
    pub number: Option<(usize, u32)>,
    /// Slots that are the whole value of a field, with the name of the field.
    whole_values: Vec<(usize, &'f str)>,
}

impl<'f> ProjectedTemplate<'f> {
    /// Returns the parts before and after the number. If there is no number, all parts are in the first list.
    pub fn around_number(&self) -> (&[FlatPart<'f>], &[FlatPart<'f>]) {
        let (before, rest) = self.parts.split_at(self.number.map_or(self.parts.len(), |(at, _)| at));
        (before, rest.get(1..).unwrap_or_default())
    }

    /// Slot of the number.
    pub fn number_slot(&self) -> Option<usize> {
        self.parts.get(self.number?.0)?.slot()
    }

    /// Position in `parts`, slot and column of each value.
    fn values(&self) -> impl Iterator<Item = (usize, usize, u32)> {
        self.parts.iter().enumerate().filter_map(|(at, part)| match part {
            FlatPart::Value { slot, column } => Some((at, *slot, *column)),
            FlatPart::Text(_) => None,
        })
    }

    /// Finds the value for `ProjectedTemplate::number`. The template must have exactly one candidate, and its
    /// column must hold unpadded integers unless `fields` has a reader for other number formats.
    fn find_number(&self, table: &Table, fields: &FieldProjection) -> Option<(usize, u32)> {
        let name = fields.number.as_deref().filter(|_| self.equivalent.is_some())?;
        // Captures are not mapped to their slots. The code that reads the numbers checks whether the only value is the wanted field.
        let is_traced = fields.format.has_keys();
        let mut values =
            self.values().filter(|(_, slot, _)| !is_traced || self.whole_values.contains(&(*slot, name)));
        let ((at, _, column), None) = (values.next()?, values.next()) else { return None };
        let encoding = &table.columns.get(column as usize)?.encoding;
        let is_whole = matches!(encoding, ColumnEncoding::Integer { layout, .. } if layout.fixed_digits == 0);
        (is_whole || fields.number_reader.is_some()).then_some((at, column))
    }
}

/// Projects the templates of a page. `flat` has each template, or `None` if no selected row uses it. Returns `None` if no template can be
/// shortened.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn project<'f>(
    reader: &Reader<'_>,
    flat: &'f [Option<FlatTemplate>],
    fields: &'f FieldProjection,
) -> Result<Option<Vec<ProjectedTemplate<'f>>>> {
    let mut first_with_parts: HashMap<Vec<u8>, u32, foldhash::fast::RandomState> = HashMap::default();
    let mut budget = captures::PAGE_BUDGET;
    let mut is_shortened = false;
    let mut two_formats = TwoFormatProjector::new(reader);
    let mut templates = Vec::with_capacity(flat.len());
    for (id, flat) in (0u32..).zip(flat) {
        let Some(flat) = flat else {
            templates.push(ProjectedTemplate::default());
            continue;
        };
        let segments = match &fields.format {
            LineFormat::Json => json::project(flat, fields),
            LineFormat::Logfmt => logfmt::project(flat, fields),
            LineFormat::JsonAndLogfmt => two_formats.project(flat, fields)?,
            LineFormat::Any { computed } => any_format::project(flat, fields, computed),
            LineFormat::Pattern(pieces) => {
                captures::project_pattern(flat, pieces, fields, (reader, &mut budget))?
            }
            LineFormat::Regexp(pieces) => {
                captures::project_regexp(flat, pieces, fields, (reader, &mut budget))?
            }
        };
        is_shortened |= segments.is_some();
        let parts = match &segments {
            Some(segments) => segments.iter().flat_map(|segment| flat.parts(segment)).collect(),
            None => flat.all_parts(),
        };
        let whole_values = segments.iter().flatten().filter_map(|segment| match segment {
            Segment::WholeValue { slot, field } => Some((*slot, fields.names.get(*field)?.as_str())),
            Segment::Between(..) | Segment::Replacement(_) | Segment::OtherValue(..) | Segment::Unproven => {
                None
            }
        });
        let mut template =
            ProjectedTemplate { parts, equivalent: None, number: None, whole_values: whole_values.collect() };
        let is_proven = segments.as_ref().is_some_and(|segments| segments.last() != Some(&Segment::Unproven));
        if is_proven && template.values().count() <= COMPARED_VALUES_MAX {
            template.equivalent =
                Some(*first_with_parts.entry(flat_template::key(&template.parts)).or_insert(id));
        }
        template.number = template.find_number(&reader.lines().table, fields);
        templates.push(template);
    }
    // Lines are numbered faster if all templates are equivalent, so templates without rows are made equivalent to the first one.
    let common = first_with_parts.values().min().copied();
    for (template, _) in templates.iter_mut().zip(flat).filter(|(_, flat)| flat.is_none()) {
        template.equivalent = common;
    }
    Ok(is_shortened.then_some(templates))
}

/// Returns, for each column, the tester of the field whose values the column holds. The entry is `None` if
/// the column holds no tested field, or if a deduplicated template also uses the column for anything other
/// than the whole value of that field.
pub fn tested_columns<'f>(
    table: &Table,
    templates: &[ProjectedTemplate<'_>],
    testers: &'f [FieldTester],
) -> Vec<Option<&'f FieldTester>> {
    // `None`: no slot with this column has been seen. `Some(Some(index))`: all its slots so far belong to
    // that tester. `Some(None)`: the column has no single tester.
    let mut columns: Vec<Option<Option<usize>>> = vec![None; table.columns.len()];
    for template in templates.iter().filter(|template| template.equivalent.is_some()) {
        for (_, slot, column) in template.values() {
            let field =
                testers.iter().position(|tester| template.whole_values.contains(&(slot, &tester.field.name)));
            if let Some(known) = columns.get_mut(column as usize) {
                *known = Some(field.filter(|_| known.is_none_or(|known| known == field)));
            }
        }
    }
    columns.into_iter().map(|field| testers.get(field??)).collect()
}

/// Projection of the slots that `slots_of` gives for each template.
pub fn slot_projection<'t, 'f, S: Iterator<Item = usize>>(
    table: &Table,
    templates: &'t [ProjectedTemplate<'f>],
    slots_of: impl Fn(&'t ProjectedTemplate<'f>) -> S,
) -> SlotProjection {
    let slots: Vec<Vec<usize>> = templates.iter().map(|template| slots_of(template).collect()).collect();
    // Parts keep the order of their slots.
    SlotProjection::new(table, |template, slot| {
        slots.get(template).is_some_and(|slots| slots.binary_search(&slot).is_ok())
    })
}
