//! Attributes of spans in columns.
//!
//! A lookup takes two steps: `sets` maps a row to its attribute set, and each column maps a set to a value.
//! For example, with `sets` of `[1, 0, 1, 2]`, rows 0 and 2 read position 0 of each column, row 1 has no
//! attributes, and row 3 reads position 1. Attributes without a column of their own are found in the set's
//! entry in `rest`.

use super::gather;
use crate::attribute::TextType;
use crate::labels::LabelsRef;
use bytes::Bytes;
use hashbrown::HashSet;
use std::borrow::Cow;
use std::sync::Arc;

/// A column of texts in which a text can be absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OptionalTexts {
    bytes: Bytes,
    /// Start and end of each text in `bytes`. The end is before the start if there is no text.
    spans: Vec<(u32, u32)>,
}

impl OptionalTexts {
    /// Creates a column from the start and end offsets of texts in `bytes`. An end before its start marks a
    /// missing text.
    pub fn new(bytes: Bytes, spans: Vec<(u32, u32)>) -> Self {
        Self { bytes, spans }
    }

    /// Text at position `index`.
    pub fn get(&self, index: usize) -> Option<&[u8]> {
        let (start, end) = *self.spans.get(index)?;
        self.bytes.get(start as usize..end as usize)
    }

    /// Whether there are no texts.
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> usize {
        self.bytes.len() + size_of_val(self.spans.as_slice())
    }
}

/// Value of an attribute as it is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AttributeText<'a> {
    /// Type of the value.
    pub text_type: TextType,
    /// The value as text.
    pub text: &'a str,
}

/// Column with the values of one attribute.
#[derive(Clone, Debug, PartialEq)]
struct AttributeColumn {
    name: String,
    text_type: TextType,
    /// Empty if only the name is known.
    texts: Arc<OptionalTexts>,
}

/// Attributes of rows. Rows with equal attributes share a *set*, and each name has a column with a value for each set.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AttributeColumns {
    /// Number of each row's set, where 0 means no attributes. Empty if no row has attributes.
    sets: Arc<Vec<u32>>,
    columns: Vec<AttributeColumn>,
    /// Label sets with the attributes that have no column.
    rest: Arc<OptionalTexts>,
}

impl AttributeColumns {
    /// Creates the attributes for rows with the set numbers `sets`. Each of `columns` has a label name and
    /// one value per set, starting with set 1. `rest` has one label set per set, with all attributes that
    /// have no column.
    pub fn new<'c>(
        sets: Arc<Vec<u32>>,
        columns: impl Iterator<Item = (&'c str, Arc<OptionalTexts>)>,
        rest: Arc<OptionalTexts>,
    ) -> Self {
        let column = |(label, texts): (&str, _)| {
            let (name, text_type) = TextType::of_label(label);
            AttributeColumn { name: name.into_owned(), text_type, texts }
        };
        Self { sets, columns: columns.map(column).collect(), rest }
    }

    /// Names of attributes without their values.
    pub fn of_names<'c>(labels: impl Iterator<Item = &'c str>) -> Self {
        Self::new(Arc::default(), labels.map(|label| (label, Arc::default())), Arc::default())
    }

    /// Position of the set of `row` in the columns; `None` if the row has no attributes.
    fn set_index(&self, row: usize) -> Option<usize> {
        (*self.sets.get(row)? as usize).checked_sub(1)
    }

    fn rest_pairs(&self, index: usize) -> impl Iterator<Item = (&str, &str)> {
        LabelsRef::from_canonical(self.rest.get(index).unwrap_or(&[])).iter()
    }

    /// Value that `row` has for the attribute `name`.
    pub fn get(&self, row: usize, name: &str) -> Option<AttributeText<'_>> {
        let index = self.set_index(row)?;
        for column in self.columns.iter().filter(|column| column.name == name) {
            if let Some(text) = column.texts.get(index) {
                return Some(AttributeText {
                    text_type: column.text_type,
                    text: std::str::from_utf8(text).ok()?,
                });
            }
        }
        // The type is a suffix, so the first byte rules out most labels without decoding their names.
        let first = name.as_bytes().first();
        self.rest_pairs(index).filter(|(label, _)| label.as_bytes().first() == first).find_map(
            |(label, text)| {
                let (found, text_type) = TextType::of_label(label);
                (found == name).then_some(AttributeText { text_type, text })
            },
        )
    }

    /// Returns the text that `row` has for the stored `label`, whose name includes the attribute's type
    /// suffix.
    pub fn label(&self, row: usize, label: &str) -> Option<&str> {
        let index = self.set_index(row)?;
        let (name, text_type) = TextType::of_label(label);
        let column = self.columns.iter().find(|column| column.name == name && column.text_type == text_type);
        let text = column.and_then(|column| column.texts.get(index));
        let text = text.and_then(|text| std::str::from_utf8(text).ok());
        text.or_else(|| LabelsRef::from_canonical(self.rest.get(index).unwrap_or(&[])).get(label))
    }

    /// Names and values of all attributes of `row`.
    pub fn all(&self, row: usize) -> Vec<(Cow<'_, str>, AttributeText<'_>)> {
        let Some(index) = self.set_index(row) else { return Vec::new() };
        let mut all: Vec<(Cow<'_, str>, AttributeText<'_>)> = Vec::new();
        for AttributeColumn { name, text_type, texts } in &self.columns {
            let text = texts.get(index).and_then(|text| std::str::from_utf8(text).ok());
            all.extend(
                text.map(|text| (name.as_str().into(), AttributeText { text_type: *text_type, text })),
            );
        }
        all.extend(self.rest_pairs(index).map(|(label, text)| {
            let (name, text_type) = TextType::of_label(label);
            (name, AttributeText { text_type, text })
        }));
        all
    }

    /// Names of all attributes that any of `rows` has. A name may come several times.
    pub fn names(&self, rows: &(impl Iterator<Item = usize> + Clone)) -> Vec<Cow<'_, str>> {
        let sets = || rows.clone().filter_map(|row| self.set_index(row));
        let has_value = |column: &&AttributeColumn| {
            column.texts.is_empty() || sets().any(|index| column.texts.get(index).is_some())
        };
        let mut names: Vec<Cow<'_, str>> =
            self.columns.iter().filter(has_value).map(|column| column.name.as_str().into()).collect();
        let mut labels: HashSet<&str> = HashSet::new();
        if !self.rest.is_empty() {
            labels.extend(sets().flat_map(|index| self.rest_pairs(index).map(|(label, _)| label)));
        }
        names.extend(labels.into_iter().map(|label| TextType::of_label(label).0));
        names
    }

    pub(super) fn gather(&self, rows: &[u32]) -> Self {
        Self { sets: gather(&self.sets, rows), ..self.clone() }
    }

    pub(super) fn held_bytes(&self) -> usize {
        let columns = self.columns.iter().map(|column| column.texts.held_bytes()).sum::<usize>();
        4 * self.sets.len() + columns + self.rest.held_bytes()
    }
}
