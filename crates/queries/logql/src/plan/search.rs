//! The conditions of `| search`, `| trace` and `| span`, which the store and the engine evaluate alike.

use base::Result;
use logql_syntax::ast::{Search, Term, terms};
use model::filter::FieldTerm;
use model::{MatchOp, Matcher, RecordFilter};
use query_shared::join::trace_id;
use std::sync::Arc;

/// A condition that a record or the labels of its stream can satisfy.
#[derive(Debug)]
pub struct SearchCondition {
    /// If one of these labels matches, every line of the stream is a hit.
    pub labels: Vec<SearchLabel>,
    /// Condition on the lines of the other streams. If it is negated, hits are dropped.
    pub filter: Arc<RecordFilter>,
}

/// A label that divides the streams in two.
#[derive(Debug)]
pub struct SearchLabel {
    /// Matches the streams whose lines are all hits.
    pub hits: Matcher,
    /// Matches the other streams.
    pub others: Matcher,
}

impl SearchCondition {
    /// The conditions that a line must all pass to match `search`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if a word is too long or an id is malformed.
    pub fn all_of(search: &Search) -> Result<Vec<Self>> {
        let of_ids = match search {
            Search::Words(text) => return terms(text).iter().map(Self::of_term).collect(),
            Search::Traces(ids) => trace_id::lines_of_traces(ids)?,
            Search::Spans(ids) => trace_id::lines_of_spans(ids)?,
        };
        let matcher = |name: &String| Matcher::any_of(name, of_ids.ids.iter().map(String::as_str));
        let labels = of_ids.id_names.iter().map(matcher).collect::<Result<_>>()?;
        Ok(vec![Self::new(labels, of_ids)?])
    }

    fn of_term(term: &Term<'_>) -> Result<Self> {
        let words = Vec::from_iter(term.any.iter().map(|word| word.text));
        let fields = Vec::from_iter(term.any.iter().filter_map(|word| word.field));
        let mut filter = RecordFilter::of_words(&words, term.is_excluded)?;
        fields.iter().try_for_each(|field| filter.add_field(field))?;
        Self::new(FieldTerm::label_matchers(&fields)?, filter)
    }

    fn new(matchers: Vec<Matcher>, filter: RecordFilter) -> Result<Self> {
        let mut labels = Vec::new();
        for hits in matchers {
            let op = if hits.op == MatchOp::Equal { MatchOp::NotEqual } else { MatchOp::NotRegex };
            let others = Matcher::new(&hits.name, op, &hits.value)?;
            labels.push(SearchLabel { hits, others });
        }
        Ok(Self { labels, filter: Arc::new(filter) })
    }

    /// Whether hits are dropped.
    pub fn is_negated(&self) -> bool {
        self.filter.text.negated
    }

    /// Number of selections into which the condition divides a selection.
    pub fn selection_count(&self) -> usize {
        if self.is_negated() { 1 } else { self.labels.len() + 1 }
    }
}
