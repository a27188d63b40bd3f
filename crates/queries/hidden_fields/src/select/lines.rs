//! Fast paths for log lines. Most runs have nothing to hide, and a single search over all their lines can
//! prove that.

use super::plan::ReadPlan;
use crate::rule::{Rules, may_have_field};
use crate::text;
use base::Result;
use model::{NumberBodies, ReducedBodies, ReducedRows, RowColumns, RowRef, Run, RunRows};

/// Maximum number of row bytes that are searched inline. Handing them to another thread would take about as long.
const SHORT_SEARCH_BYTES: u64 = 512 << 10;

/// At most this many number templates are searched for a run. All runs in a page share the page's templates,
/// and there can be thousands.
const TEMPLATES_MAX: usize = 16;

/// Smallest number with as many digits as a card number.
const CARD_NUMBER_MIN: f64 = 1e12;

/// Parts of a run that certainly have nothing to hide.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct CleanParts {
    pub bodies: bool,
    /// Whether the metadata has nothing to hide, and does not record that a log line was taken from a hidden
    /// field.
    pub metadata: bool,
}

impl CleanParts {
    pub const ALL: Self = Self { bodies: true, metadata: true };
}

impl ReadPlan {
    /// Searches all lines of `rows` at once, and all their metadata. Rows of other signals have no clean parts.
    pub(super) fn clean_parts(&self, rows: &RunRows) -> CleanParts {
        if !self.wanted.signal.has_text_bodies() {
            return CleanParts::default();
        }
        let rules = &self.masker.rules;
        let (bodies, metadata) = match rows {
            RunRows::Plain(RowColumns { bodies: bytes, metadata, .. })
            | RunRows::Reduced(ReducedRows {
                bodies: ReducedBodies::Texts { bytes, .. }, metadata, ..
            }) => (text::is_clean(rules, bytes), metadata),
            RunRows::Reduced(ReducedRows { bodies: ReducedBodies::Numbers(numbers), metadata, .. }) => {
                (are_clean_numbers(rules, numbers), metadata)
            }
            RunRows::Reduced(_) | RunRows::Spans(_) | RunRows::Encoded(_) => return CleanParts::default(),
        };
        CleanParts { bodies, metadata: self.masker.are_clean_labels(metadata) }
    }

    /// Whether `runs`, which hold `bytes`, can be passed on at once: they are short, clean, and need no filter.
    pub(super) fn can_pass_on(&self, runs: &[Result<Run>], bytes: u64) -> bool {
        let is_clean = |run: &Run| {
            self.masker.are_clean_labels(run.stream.labels.bytes())
                && self.clean_parts(&run.rows) == CleanParts::ALL
        };
        bytes <= SHORT_SEARCH_BYTES
            && self.predicates.is_empty()
            && self.matchers.masked.is_empty()
            && runs.iter().flatten().all(is_clean)
    }

    /// Whether lines are read only to filter them: the reader needs neither their texts nor their lengths.
    pub(super) fn only_filters_lines(&self) -> bool {
        self.wanted.signal.has_text_bodies()
            && !self.wanted.projection.body
            && self.wanted.reduction.is_some()
    }

    /// Removes the lengths of bodies that were not read, because a stored length would reveal how long a hidden value is.
    pub(super) fn without_stored_lengths(&self, mut rows: RunRows) -> RunRows {
        if let RunRows::Plain(RowColumns { ends, .. })
        | RunRows::Reduced(ReducedRows { bodies: ReducedBodies::Texts { ends, .. }, .. }) = &mut rows
            && !self.stored.projection.body
        {
            ends.fill(0);
        }
        rows
    }
}

/// Returns the parts of `row` that must be copied. The body is omitted if lines are read only to filter them.
pub fn needed(row: RowRef<'_>, only_filters: bool) -> RowRef<'_> {
    if only_filters { RowRef { body: &[], ..row } } else { row }
}

/// Whether none of `bodies`, which are stored as a template and a number, needs a mask. Only patterns and
/// card numbers depend on the digits. If both are ruled out, it is enough to check each template with one
/// arbitrary number.
fn are_clean_numbers(rules: &Rules, bodies: &NumberBodies) -> bool {
    // The path of a hidden field may start at the field that became the log line, and only the metadata records that field.
    let is_clean = |line: &[u8]| !may_have_field(rules, line) && text::mask(rules, line).is_none();
    bodies.templates.len() <= TEMPLATES_MAX
        && rules.iter().all(|rule| rule.patterns.is_empty())
        && bodies.numbers.iter().all(|number| *number < CARD_NUMBER_MIN)
        && bodies.templates.iter().all(|template| is_clean(&template.with(1.0)))
}
