//! Hints for parsers: which labels the rest of the query needs.
//!
//! Hints save time, but they also decide which lines have errors. A parser that has found all needed labels
//! stops, and misses any syntax error in the rest of the line. It also stops at the first label that fails a
//! filter. Hints therefore follow Loki's rules, except where a filter would then test a value that it must
//! not see.

use super::labels::{Name, OwnedName};
use super::row::Row;
use super::stage::Condition;
use crate::reserved_labels::{ERROR_DETAILS_LABEL, ERROR_LABEL, EXTRACTED_SUFFIX, PRESERVE_ERROR_LABEL};
use logql_syntax::ast::Grouping;

/// Labels that parsers look for, and conditions that they test early.
#[derive(Debug, Default)]
pub(super) struct ParserHints {
    /// Whether the query needs no label, so that parsers do not run.
    needs_nothing: bool,
    /// Names of the needed labels; empty if the query may need any label.
    needed: Vec<OwnedName>,
    /// Whether the query groups by errors, so that they do not fail it.
    preserves_errors: bool,
    /// Whether the pipeline ends with `| __error__=""`, so that no sample has an error.
    ends_without_errors: bool,
    /// Conditions on a single label, which parsers test as soon as they find the label.
    conditions: Vec<(OwnedName, Condition)>,
}

/// Labels that a metric query needs from parsers.
pub(super) struct LabelNeeds<'a> {
    /// Labels that the stages read.
    pub(super) stage_labels: Vec<&'a str>,
    /// Grouping of the series; without one, all labels are needed.
    pub(super) grouping: Option<&'a Grouping>,
    /// Label that `unwrap` reads.
    pub(super) unwrapped_label: Option<&'a str>,
    /// Conditions of the label filters.
    pub(super) conditions: Vec<Condition>,
    /// Condition of the last filter after `unwrap`.
    pub(super) last_condition: Option<&'a Condition>,
}

impl ParserHints {
    /// Hints for a query that needs all labels.
    pub(super) fn all(conditions: Vec<Condition>) -> Self {
        let with_name = |condition: Condition| {
            let name = OwnedName::new(condition.single_label()?);
            Some((name, condition))
        };
        Self { conditions: conditions.into_iter().filter_map(with_name).collect(), ..Self::default() }
    }

    /// Hints for a metric query.
    pub(super) fn for_samples(needs: LabelNeeds<'_>) -> Self {
        let group_labels = needs.grouping.map_or(&[][..], |grouping| &grouping.labels);
        let names = needs.stage_labels.iter().copied().chain(group_labels.iter().map(String::as_str));
        let needed = with_unsuffixed(names.chain(needs.unwrapped_label));
        let mut hints = Self::all(needs.conditions);
        match needs.grouping {
            Some(grouping) if !grouping.without => hints.needs_nothing = needed.is_empty(),
            _ => return hints,
        }
        hints.preserves_errors = needed.iter().any(|name| name == ERROR_LABEL);
        hints.ends_without_errors = needs
            .last_condition
            .is_some_and(|last| last.single_label() == Some(ERROR_LABEL) && last.requires_empty());
        hints.needed = needed.iter().map(|name| OwnedName::new(name)).collect();
        hints
    }

    /// Whether the query needs no label, so that parsers do not run.
    pub(super) fn needs_nothing(&self) -> bool {
        self.needs_nothing
    }

    /// Names of the labels that parsers look for; `None` if they look for all.
    pub(super) fn needed_labels(&self) -> Option<Vec<String>> {
        (!self.needs_all()).then(|| self.needed_names().map(str::to_owned).collect())
    }

    /// Whether a parser that runs must extract every field.
    pub(super) fn needs_all(&self) -> bool {
        self.needed.is_empty()
    }

    /// Names of the labels that parsers look for, unless they look for all.
    pub(super) fn needed_names(&self) -> impl Iterator<Item = &str> {
        self.needed.iter().map(|name| name.get().text())
    }

    /// Names of the labels on which the samples depend, whether parsed or not. `None` stands for all: a
    /// sample with a preserved error has all labels of its line.
    pub(super) fn used_labels(&self) -> Option<Vec<String>> {
        if self.may_show_all_labels() {
            return None;
        }
        let names = if self.needs_nothing { Some(Vec::new()) } else { self.needed_labels() };
        names.map(with_error_labels)
    }

    /// Whether a sample of the answer may have an error, and with it all labels of its line. Only errors of parsers are
    /// preserved, and `| __error__=""` drops their lines at once.
    pub(super) fn may_show_all_labels(&self) -> bool {
        let drops_errors = self.ends_without_errors
            || self.condition(Name::new(ERROR_LABEL)).is_some_and(Condition::requires_empty);
        let reads_mark = self.needed.iter().any(|name| name.get().text() == PRESERVE_ERROR_LABEL);
        self.preserves_errors && !drops_errors || reads_mark
    }

    /// Whether errors stay on samples as a label instead of failing the query.
    pub(super) fn preserves_errors(&self) -> bool {
        self.preserves_errors
    }

    /// Whether a parser has nothing left to find.
    pub(super) fn is_complete(&self, row: &Row<'_>) -> bool {
        self.needs_nothing || self.has_all_needed(row)
    }

    /// Whether all needed labels were found; never if the query may need any label.
    pub(super) fn has_all_needed(&self, row: &Row<'_>) -> bool {
        !self.needed.is_empty() && self.needed.iter().all(|name| row.was_extracted(name.get()))
    }

    /// Whether a parser should extract the label `name`. If several parsers find the same name, the first one
    /// wins.
    pub(super) fn needs(&self, row: &Row<'_>, name: Name<'_>) -> bool {
        !row.was_extracted(name)
            && (self.needed.is_empty() || self.needed.iter().any(|needed| needed.get() == name))
    }

    /// Whether a label whose name begins with `prefix` may be needed.
    pub(super) fn needs_prefix(&self, prefix: &str) -> bool {
        self.needed.is_empty() || self.needed.iter().any(|name| name.get().text().starts_with(prefix))
    }

    /// The first condition on `name`.
    pub(super) fn condition(&self, name: Name<'_>) -> Option<&Condition> {
        self.conditions.iter().find(|(label, _)| label.get() == name).map(|(_, condition)| condition)
    }
}

/// Appends the error labels, such as `__error__`, to `names`.
pub(super) fn with_error_labels(mut names: Vec<String>) -> Vec<String> {
    names.extend([ERROR_LABEL, ERROR_DETAILS_LABEL, PRESERVE_ERROR_LABEL].map(str::to_owned));
    names
}

/// Returns the names of the fields that can become the labels `names`, without duplicates. `x_extracted`
/// yields both itself and `x`, because a field `x` is renamed to `x_extracted` if the stream has a label `x`.
pub(super) fn with_unsuffixed<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let mut fields: Vec<String> = Vec::new();
    for name in names {
        for field in [Some(name), name.strip_suffix(EXTRACTED_SUFFIX)].into_iter().flatten() {
            if !fields.iter().any(|known| known == field) {
                fields.push(field.to_owned());
            }
        }
    }
    fields
}
