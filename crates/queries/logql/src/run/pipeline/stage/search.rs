//! Searches of text and metadata: `| search "a -b"`, `| trace "ID"`, `| span "ID"`.

use crate::plan::search::SearchCondition;
use crate::run::pipeline::labels::{Name, StreamLabels};
use base::Result;
use logql_syntax::ast::Search;
use model::{Matcher, RowRef};

/// A compiled search.
#[derive(Debug)]
pub struct SearchFilter {
    conditions: Vec<SearchCondition>,
}

impl SearchFilter {
    /// Compiles `search`.
    ///
    /// # Errors
    /// Errors of [`SearchCondition::all_of`].
    pub fn compile(search: &Search) -> Result<Self> {
        Ok(Self { conditions: SearchCondition::all_of(search)? })
    }

    /// Whether the `stored` row of `stream` passes.
    pub fn holds(&self, stored: &RowRef<'_>, stream: &StreamLabels) -> bool {
        let matches = |matcher: &Matcher| {
            stream.get(Name::new(&matcher.name)).is_some_and(|value| matcher.matches(value))
        };
        self.conditions.iter().all(|condition| {
            let has_label = condition.labels.iter().any(|label| matches(&label.hits));
            if has_label { !condition.is_negated() } else { condition.filter.matches(stored) }
        })
    }
}
