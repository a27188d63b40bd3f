//! Masks the attributes of spans in columns. The result is built from scratch, so it cannot contain an
//! unchecked value.
//!
//! `attribute_columns` normally builds one column for each attribute and type. If all attributes are
//! requested, and there are too many or one has several types, `attribute_sets` instead masks each distinct
//! set of attributes as a whole.

use super::spans::label_of;
use super::{LabelChange, LabelScope, Masker};
use crate::rule::{hides_copy, hides_field};
use crate::text;
use base::pool::check_cancelled;
use base::{Lease, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use model::attribute::TextType;
use model::span_columns::{AttributeColumns, AttributeText, OptionalTexts};
use model::{LabelsBuilder, SpanColumns};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// Maximum number of attributes that get a column each. Such a column takes time and memory for all spans, also for those without
/// the attribute.
const COLUMNS_MAX: usize = 64;

/// Number of remembered values of an attribute.
const REMEMBERED_VALUES: usize = 64;

/// Start and end of a missing text.
const MISSING: (u32, u32) = (1, 0);

/// Type of a masked value, with its start and end among the masked texts.
type MaskedValue = (TextType, (u32, u32));

fn each_row(rows: &[Range<usize>]) -> impl Iterator<Item = usize> + Clone {
    rows.iter().flat_map(Clone::clone)
}

/// Masks the values of one attribute.
struct AttributeMasker<'a> {
    masker: &'a Masker,
    name: &'a str,
    /// Whether a rule names the attribute.
    is_hidden: bool,
    texts: Vec<u8>,
    /// Recent values by their address. Spans with the same value of a dictionary share its bytes.
    remembered: [Option<(AttributeText<'a>, Option<MaskedValue>)>; REMEMBERED_VALUES],
}

impl<'a> AttributeMasker<'a> {
    /// Returns the masked value, or `None` if the attribute is removed.
    fn mask(&mut self, stored: AttributeText<'a>) -> Option<MaskedValue> {
        let slot = stored.text.as_ptr().addr() % REMEMBERED_VALUES;
        if let Some((known, masked)) = self.remembered[slot]
            && std::ptr::eq(known.text, stored.text)
            && known.text_type == stored.text_type
        {
            return masked;
        }
        let masked = self.visible(stored).map(|(text_type, text)| {
            let start = self.texts.len() as u32;
            self.texts.extend_from_slice(text.as_bytes());
            (text_type, (start, self.texts.len() as u32))
        });
        self.remembered[slot] = Some((stored, masked));
        masked
    }

    fn visible(
        &self,
        AttributeText { text_type, text }: AttributeText<'a>,
    ) -> Option<(TextType, Cow<'a, str>)> {
        let rules = &self.masker.rules;
        let may_change = self.is_hidden
            || text_type == TextType::Encoded
            || hides_copy(rules, self.name, text)
            || text::mask_below(rules, self.name, text.as_bytes()).is_some();
        let change = || self.masker.value_change(self.name, text_type, text, &String::new);
        match may_change.then(change).flatten() {
            None => Some((text_type, text.into())),
            Some(LabelChange::Value(value)) => Some((text_type, value.into())),
            Some(LabelChange::Type { value, .. }) => Some((TextType::String, value.into())),
            Some(LabelChange::Removal) => None,
        }
    }
}

impl Masker {
    /// The visible names of the attributes of `rows`, without values.
    pub(super) fn attribute_names(
        &self,
        stored: &AttributeColumns,
        rows: &[Range<usize>],
    ) -> AttributeColumns {
        let visible =
            stored.names(&each_row(rows)).into_iter().filter(|name| !self.removes(LabelScope::Row, name));
        let labels: Vec<String> = visible.map(|name| label_of(&name, TextType::String)).collect();
        AttributeColumns::of_names(labels.iter().map(String::as_str))
    }

    /// The masked attributes of `rows` that have one of `names`, or all of them.
    pub(super) fn attribute_columns(
        &self,
        columns: &SpanColumns,
        rows: &[Range<usize>],
        names: Option<&[String]>,
        lease: &mut Lease,
    ) -> Result<AttributeColumns> {
        let mut sets = vec![0; columns.len()];
        lease.grow(size_of_val(sets.as_slice()) as u64)?;
        let names: Vec<Cow<'_, str>> = match names {
            Some(names) => names.iter().map(Cow::from).collect(),
            None => {
                let mut all = columns.attributes.names(&each_row(rows));
                all.sort_unstable();
                // A name comes once for each of its types, and a span may have several of them.
                if all.len() > COLUMNS_MAX || all.array_windows().any(|[one, next]| one == next) {
                    return self.attribute_sets(&columns.attributes, rows, sets, lease);
                }
                all
            }
        };
        // Give each selected row its position in the new columns, counted from 1. The other rows keep 0.
        for (row, number) in each_row(rows).zip(1..) {
            if let Some(set) = sets.get_mut(row) {
                *set = number;
            }
        }
        let mut masked = Vec::new();
        for name in names.iter().filter(|name| !self.removes(LabelScope::Row, name)) {
            check_cancelled()?;
            for (text_type, texts) in self.columns_of_attribute(&columns.attributes, rows, name) {
                lease.grow(texts.held_bytes() as u64)?;
                masked.push((label_of(name, text_type), Arc::new(texts)));
            }
        }
        let masked = masked.iter().map(|(label, texts)| (label.as_str(), texts.clone()));
        Ok(AttributeColumns::new(Arc::new(sets), masked, Arc::default()))
    }

    /// A column for each type of the masked values of the attribute `name`, with a text or none for each of `rows`.
    fn columns_of_attribute(
        &self,
        stored: &AttributeColumns,
        rows: &[Range<usize>],
        name: &str,
    ) -> Vec<(TextType, OptionalTexts)> {
        let is_hidden = hides_field(&self.rules, name.as_bytes());
        let remembered = [None; REMEMBERED_VALUES];
        let mut values = AttributeMasker { masker: self, name, is_hidden, texts: Vec::new(), remembered };
        let count = rows.iter().map(Range::len).sum();
        let mut columns = Vec::<(TextType, Vec<_>)>::new();
        for (at, row) in each_row(rows).enumerate() {
            let Some((text_type, place)) = stored.get(row, name).and_then(|value| values.mask(value)) else {
                continue;
            };
            let column = columns.iter().position(|(known, _)| *known == text_type).unwrap_or_else(|| {
                columns.push((text_type, vec![MISSING; count]));
                columns.len() - 1
            });
            columns[column].1[at] = place;
        }
        let texts = Bytes::from(values.texts);
        columns
            .into_iter()
            .map(|(text_type, places)| (text_type, OptionalTexts::new(texts.clone(), places)))
            .collect()
    }

    /// Masks all attributes of each of `rows` together, as those of a complete row. `sets` has a zero for each row of the columns.
    fn attribute_sets(
        &self,
        stored: &AttributeColumns,
        rows: &[Range<usize>],
        mut sets: Vec<u32>,
        lease: &mut Lease,
    ) -> Result<AttributeColumns> {
        let mut bytes = Vec::new();
        let mut places = Vec::new();
        let mut known = HashMap::new();
        for row in each_row(rows) {
            let (Some(set), attributes) = (sets.get_mut(row), stored.all(row)) else { continue };
            if let Some(number) = known.get(&attributes) {
                *set = *number;
                continue;
            }
            let mut labels = LabelsBuilder::default();
            for (name, value) in &attributes {
                labels.set(&label_of(name, value.text_type), value.text);
            }
            let labels = labels.build();
            let masked = self.metadata(labels.as_ref()).unwrap_or(labels);
            lease.grow((masked.bytes().len() + size_of_val(attributes.as_slice())) as u64)?;
            places.push((bytes.len() as u32, (bytes.len() + masked.bytes().len()) as u32));
            bytes.extend_from_slice(masked.bytes());
            *set = places.len() as u32;
            known.insert(attributes, *set);
        }
        let texts = Arc::new(OptionalTexts::new(bytes.into(), places));
        Ok(AttributeColumns::new(Arc::new(sets), std::iter::empty(), texts))
    }
}
