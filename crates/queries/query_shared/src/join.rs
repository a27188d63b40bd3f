//! Joins: a query within a query, such as `logql(…)`, which may have another language and read another signal.
//!
//! A language treats the joined query as text, and asks a [`Joiner`] for its answer before it reads its own rows. So the
//! languages do not know each other. `query::join` has the implementation.

mod keys;
mod syntax;
pub mod trace_id;

pub use keys::{Keys, KeysBuilder};
pub use syntax::{JOINED_QUERIES_MAX, JoinedQueries};

use super::eval::series::StepSeries;
use super::eval::window::Steps;
use crate::words;
use base::{ByteBudget, Error, Lease, Result};
use futures_util::future::BoxFuture;
use limits::Limits;
use model::filter::KeySet;
use model::span::{LONG_SPAN_NS, TraceId};
use model::{ScanStats, Tenant, TimeRange};
use std::fmt;
use std::sync::Arc;

words! {
    /// Language of a query. Its text is the name of the function that holds a joined query.
    Language {
        LogQl = "logql", PromQl = "promql", TraceQl = "traceql",
    }
}

/// Query within another one: `logql({app="shop"} |= "declined")`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinedQuery {
    pub language: Language,
    /// Text between the parentheses.
    pub text: String,
    /// Whether the join compares trace ids.
    pub is_by_trace: bool,
}

impl JoinedQuery {
    /// Time range that this query reads if the outer query reads `range`. A join by trace widens the range by
    /// `LONG_SPAN_NS`; spans that extend even further are looked up in the key indexes.
    pub fn range(&self, range: TimeRange) -> TimeRange {
        range.widened(if self.is_by_trace { LONG_SPAN_NS } else { 0 })
    }

    /// Prefixes `error` with the text of this joined query.
    pub fn explain(&self, error: &Error) -> Error {
        Error::new(error.kind(), format!("in the joined query {self}: {}", error.message()))
    }
}

impl fmt::Display for JoinedQuery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})", self.language.text(), self.text)
    }
}

/// Test whether a value is in the answer of a query: `not in user_id of logql(…)`.
#[derive(Clone, Debug, PartialEq)]
pub struct Join {
    /// Whether it is `not in`.
    pub is_negated: bool,
    /// Label or field of the answer, as it is written before `of`.
    pub field: Option<String>,
    /// Label name of the tested value. If `field` is `None`, the values are taken from this label of the joined query's result.
    pub label: String,
    pub query: JoinedQuery,
    /// Values of the answer; `None` until the engine has evaluated the query.
    pub keys: Option<Arc<Keys>>,
}

impl Join {
    /// Names the label whose values are taken from the joined query's result. `None` means the trace id,
    /// wherever it is stored.
    pub fn answer_label(&self) -> Option<&str> {
        self.field.as_deref().or((!self.query.is_by_trace).then_some(&self.label))
    }

    /// Whether the join is known to reject every value: it is not negated, and the joined query returned no
    /// values.
    pub fn passes_nothing(&self) -> bool {
        !self.is_negated && self.keys.as_ref().is_some_and(|keys| keys.is_empty())
    }
}

impl fmt::Display for Join {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_negated { "not in " } else { "in " })?;
        if let Some(field) = &self.field {
            write!(f, "{field} of ")?;
        }
        self.query.fmt(f)
    }
}

/// Tenants, limits and memory that a joined query shares with the query around it.
#[derive(Clone)]
pub struct JoinScope<'a> {
    pub tenants: &'a [Tenant],
    pub limits: &'a Limits,
    pub budget: ByteBudget,
    /// Work of the store, so that limits and statistics cover both queries.
    pub scan: Arc<ScanStats>,
}

/// The traces of the rows that reach a join by trace.
pub struct TestedTraces {
    pub ids: KeySet,
    /// Whether `ids` is only a sample because there are too many traces. A sample can show that a result is incomplete, but does not change
    /// the result.
    pub is_sample: bool,
}

impl TestedTraces {
    /// Maximum number of traces that a join follows. Each costs a lookup in every key index.
    pub const LEN_MAX: usize = 1000;
    const SAMPLE_LEN: usize = 64;

    /// `ids` must contain either all tested traces or more than [`Self::LEN_MAX`] of them, in which case only a sample is kept.
    pub fn new(mut ids: Vec<TraceId>) -> Self {
        let is_sample = ids.len() > Self::LEN_MAX;
        if is_sample {
            ids.truncate(Self::SAMPLE_LEN);
        }
        Self { ids: ids.into_iter().collect(), is_sample }
    }
}

/// Series of a joined query, with the lease on their memory.
pub type JoinedSeries = (Vec<StepSeries>, Lease);

/// Evaluates joined queries.
pub trait Joiner: Send + Sync {
    /// Values that `join` compares with, for a query that reads `range`. The `tested` traces are followed beyond that range.
    fn keys<'a>(
        &'a self,
        join: &'a Join,
        range: TimeRange,
        tested: Option<&'a TestedTraces>,
        scope: JoinScope<'a>,
    ) -> BoxFuture<'a, Result<Keys>>;

    /// Evaluates a metric query at `steps`, and returns its series with their labels in the form that metrics
    /// use.
    fn series<'a>(
        &'a self,
        query: &'a JoinedQuery,
        steps: Steps,
        scope: JoinScope<'a>,
    ) -> BoxFuture<'a, Result<JoinedSeries>>;
}

/// The state that an engine needs to take part in joins.
#[derive(Clone, Default)]
pub struct Joins {
    pub joiner: Option<Arc<dyn Joiner>>,
    /// Scan statistics of the outer query, if this engine evaluates a joined query.
    pub outer_scan: Option<Arc<ScanStats>>,
}

impl Joins {
    /// Returns the scan counters for a new query. A joined query shares the counters of its outer query.
    pub fn scan_stats(&self) -> Arc<ScanStats> {
        self.outer_scan.clone().unwrap_or_default()
    }

    /// The joiner, or [`unsupported`] if the engine has none.
    pub fn joiner(&self) -> Result<&dyn Joiner> {
        self.joiner.as_deref().ok_or_else(unsupported)
    }

    /// Evaluates the joined query with [`Joiner::keys`] and stores the resulting values in `join.keys`.
    pub async fn evaluate(
        &self,
        join: &mut Join,
        range: TimeRange,
        tested: Option<&TestedTraces>,
        scope: JoinScope<'_>,
    ) -> Result<()> {
        let keys = self.joiner()?.keys(join, range, tested, scope).await?;
        join.keys = Some(Arc::new(keys));
        Ok(())
    }
}

/// Error for a join where joins are not available: where rows are tested on arrival, or where there is only
/// one store.
pub fn unsupported() -> Error {
    Error::invalid(
        "a join needs the stored data of a time range: use it in queries and rules, not in a live tail, a \
         delete request or an agent",
    )
}

/// Name of the label for an attribute of spans: `resource.service.name` becomes `service_name`.
pub fn label_of_attribute(name: &str) -> String {
    let name = ["resource.", "span.", "."].iter().find_map(|scope| name.strip_prefix(scope)).unwrap_or(name);
    name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect()
}
