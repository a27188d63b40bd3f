//! `| drop a, b="x"` and `| keep a, b="x"`.

use crate::reserved_labels::{ERROR_DETAILS_LABEL, ERROR_LABEL, PRESERVE_ERROR_LABEL};
use crate::run::pipeline::labels::{Name, OwnedName};
use crate::run::pipeline::row::Row;
use logql_syntax::ast::NameOrMatcher;
use model::Matcher;
use smallvec::SmallVec;

/// Labels that a stage names, some only with a matching value.
#[derive(Debug)]
pub struct LabelSelection(Vec<(OwnedName, Option<Matcher>)>);

impl LabelSelection {
    pub fn compile(items: &[NameOrMatcher]) -> Self {
        let items = items.iter().map(|item| match item {
            NameOrMatcher::Name(name) => (OwnedName::new(name), None),
            NameOrMatcher::Matcher(matcher) => (OwnedName::new(&matcher.name), Some(matcher.clone())),
        });
        Self(items.collect())
    }

    /// Names of the labels whose values decide whether they are selected.
    pub fn matched_labels(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, matcher)| matcher.is_some()).map(|(name, _)| name.get().text())
    }

    /// Whether the label `name` is selected, at least with some values.
    pub fn has_name(&self, name: &str) -> bool {
        self.0.iter().any(|(selected, _)| selected.get().text() == name)
    }

    /// Removes the selected labels. Selecting `__error__` or `__error_details__` clears that part of the
    /// row's error.
    pub fn drop_from(&self, row: &mut Row<'_>) {
        for (name, matcher) in &self.0 {
            let name = name.get();
            if !matcher.as_ref().is_none_or(|matcher| matcher.matches(row.text(name))) {
                continue;
            }
            match name.text() {
                ERROR_LABEL => row.labels.clear_error(),
                ERROR_DETAILS_LABEL => row.labels.clear_error_details(),
                _ => row.labels.delete(name),
            }
        }
    }

    /// Removes all labels that are not selected, except the error labels.
    pub fn keep_in(&self, row: &mut Row<'_>) {
        let mut removed: SmallVec<OwnedName, 16> = SmallVec::new();
        row.labels.for_each(row.stream, |name, value, _| {
            let is_error = [ERROR_LABEL, ERROR_DETAILS_LABEL, PRESERVE_ERROR_LABEL].contains(&name.text());
            if !is_error && !self.contains(name, value) {
                removed.push(OwnedName::from(name));
            }
        });
        for name in &removed {
            row.labels.delete(name.get());
        }
    }

    fn contains(&self, name: Name<'_>, value: &str) -> bool {
        self.0.iter().any(|(selected, matcher)| {
            selected.get() == name && matcher.as_ref().is_none_or(|matcher| matcher.matches(value))
        })
    }
}
