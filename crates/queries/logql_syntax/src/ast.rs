//! Syntax tree of a LogQL query. It follows the text: operators between two numbers are computed, nothing
//! else is reordered or resolved.

mod join;
mod search;
mod stage;
mod subquery;
mod table;

pub use join::LineJoin;
pub use query_shared::operators::{BinaryOp, GroupSide, Grouping, Matching, RangeOp, VectorOp};
pub use search::{Search, SearchWord, Term, terms};
pub use stage::{
    CompareOp, Extraction, LabelFilter, LabelFormat, LineFilter, LineOp, LineOperand, NameOrMatcher, SortKey,
    Stage,
};
pub use subquery::{Subquery, SubqueryWindow};
pub use table::{Statistic, StatisticFunction, TableExpr};

use model::Matcher;

/// A whole query.
#[derive(Clone, Debug, PartialEq)]
pub enum Expr {
    /// Log query, which returns lines.
    Log(LogExpr),
    /// Metric query, which returns numbers.
    Metric(MetricExpr),
    /// Query with `| stats`, which returns rows of numbers.
    Table(Box<TableExpr>),
}

/// A stream selector with a pipeline.
#[derive(Clone, Debug, PartialEq)]
pub struct LogExpr {
    /// Matchers of the selector `{a="b"}`; all must match.
    pub matchers: Vec<Matcher>,
    /// Stages of the pipeline, without `unwrap` (see [`RangeAggregation::unwrap`]).
    pub stages: Vec<Stage>,
}

/// An expression that returns numbers.
#[derive(Clone, Debug, PartialEq)]
pub enum MetricExpr {
    /// `rate({a="b"}[5m])`
    Range(RangeAggregation),
    /// `sum by (a) (…)`
    Vector(VectorAggregation),
    /// `a + b`
    Binary(Box<Binary>),
    /// `label_replace(v, "dst", "$1", "src", "(.*)")`
    LabelReplace(Box<LabelReplace>),
    /// `max_over_time(v[1h:1m])`
    Subquery(Box<Subquery>),
    /// `vector(1)`
    VectorFn(f64),
    /// `1`, `-1`
    Literal(f64),
}

/// A function over the lines in a time window.
#[derive(Clone, Debug, PartialEq)]
pub struct RangeAggregation {
    /// The function.
    pub op: RangeOp,
    /// Quantile of `quantile_over_time`.
    pub parameter: Option<f64>,
    /// Lines that are aggregated.
    pub log: LogExpr,
    /// Source of the number of each line; also the label of `count_distinct_over_time`.
    pub unwrap: Option<Unwrap>,
    /// Length of the window `[5m]` in nanoseconds.
    pub range_ns: i64,
    /// `offset 5m` in nanoseconds; may be negative.
    pub offset_ns: Option<i64>,
    /// `by (…)` or `without (…)`.
    pub grouping: Option<Grouping>,
}

impl RangeAggregation {
    /// Label of `count_distinct_over_time`, which is written as its first argument.
    pub fn distinct_label(&self) -> Option<&str> {
        let unwrap = self.unwrap.as_ref().filter(|unwrap| unwrap.conversion == Conversion::Identity)?;
        Some(&unwrap.label)
    }

    /// The `unwrap` that is written as a stage.
    pub fn unwrap_stage(&self) -> Option<&Unwrap> {
        self.unwrap.as_ref().filter(|unwrap| unwrap.conversion != Conversion::Identity)
    }
}

/// `| unwrap duration(x)` with the label filters after it.
#[derive(Clone, Debug, PartialEq)]
pub struct Unwrap {
    /// Label with the value.
    pub label: String,
    /// Conversion of its text to a number.
    pub conversion: Conversion,
    /// Label filters after `unwrap`, in order.
    pub filters: Vec<LabelFilter>,
}

impl Unwrap {
    /// Creates the unwrap for `count_distinct_over_time`, which maps each distinct value of `label` to its own number.
    pub fn identity(label: &str) -> Self {
        Self { label: label.to_owned(), conversion: Conversion::Identity, filters: Vec::new() }
    }
}

/// Conversion of a label's text to a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conversion {
    /// A number as Go writes it.
    Number,
    /// `duration(x)`: a Go duration, in seconds.
    Duration,
    /// `duration_seconds(x)`: equal to [`Conversion::Duration`].
    DurationSeconds,
    /// `bytes(x)`: a byte size, in bytes.
    Bytes,
    /// Conversion of `count_distinct_over_time`: equal texts have equal numbers, and different texts
    /// different ones.
    Identity,
}

impl Conversion {
    /// Name of the conversion in queries; empty if it is not written.
    pub fn name(self) -> &'static str {
        match self {
            Self::Number | Self::Identity => "",
            Self::Duration => "duration",
            Self::DurationSeconds => "duration_seconds",
            Self::Bytes => "bytes",
        }
    }
}

/// A function over a vector.
#[derive(Clone, Debug, PartialEq)]
pub struct VectorAggregation {
    /// The function.
    pub op: VectorOp,
    /// Number of series for `topk`, `bottomk` and `approx_topk`.
    pub parameter: Option<u64>,
    /// Argument.
    pub inner: Box<MetricExpr>,
    /// `by (…)` or `without (…)`.
    pub grouping: Option<Grouping>,
}

/// An operator between two expressions.
#[derive(Clone, Debug, PartialEq)]
pub struct Binary {
    /// The operator.
    pub op: BinaryOp,
    /// Left side.
    pub left: MetricExpr,
    /// Right side.
    pub right: MetricExpr,
    /// `bool`: a comparison returns 0 or 1 instead of filtering.
    pub return_bool: bool,
    /// Matching of series between the sides.
    pub matching: Option<Matching>,
}

/// `label_replace(inner, "dst", "replacement", "src", "regex")`
#[derive(Clone, Debug, PartialEq)]
pub struct LabelReplace {
    /// Argument.
    pub inner: MetricExpr,
    /// Label that is set.
    pub dst: String,
    /// New value, with `$1` for groups of the expression.
    pub replacement: String,
    /// Label that is read.
    pub src: String,
    /// Regular expression that must match the whole value.
    pub regex: String,
}
