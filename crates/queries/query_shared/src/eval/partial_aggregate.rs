//! Partial aggregates: the constant-size state that an aggregate function keeps for any number of rows.
//!
//! They can be merged in any grouping, so rows of one pane are aggregated once and windows merge panes.

/// Aggregate functions with a partial aggregate of constant size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AggregateKind {
    Sum,
    Mean,
    Moments,
    Max,
    Min,
    First,
    Last,
}

/// State of an aggregate function over at least one row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum PartialAggregate {
    /// Sum of the values.
    Sum(f64),
    /// Mean as sum and count. A running mean would turn infinities into NaN.
    Mean {
        /// Sum of the values.
        sum: f64,
        /// Number of rows.
        count: f64,
    },
    /// Mean and variance by Welford's algorithm.
    Moments {
        /// Number of rows.
        count: f64,
        /// Mean of the values.
        mean: f64,
        /// Sum of the squared distances from the mean.
        squares: f64,
    },
    /// Largest value; NaN only if all values are NaN.
    Max(f64),
    /// Smallest value; NaN only if all values are NaN.
    Min(f64),
    /// Sort key and value of the first row.
    First(RowPlace, f64),
    /// Sort key and value of the last row.
    Last(RowPlace, f64),
}

/// Sort key of a row: its time in Unix nanoseconds, then the rank of its stream. Rows with equal keys must be
/// added in the order of their arrival.
pub type RowPlace = (i64, u64);

impl AggregateKind {
    /// Creates the partial aggregate of a single value whose sort key does not matter.
    #[inline]
    pub fn of_value(self, value: f64) -> PartialAggregate {
        self.of_row((0, 0), value)
    }

    /// Creates the partial aggregate of a single row.
    #[inline]
    pub fn of_row(self, place: RowPlace, value: f64) -> PartialAggregate {
        match self {
            Self::Sum => PartialAggregate::Sum(value),
            Self::Mean => PartialAggregate::Mean { sum: value, count: 1.0 },
            Self::Moments => PartialAggregate::moments_of_equal(value, 1.0),
            Self::Max => PartialAggregate::Max(value),
            Self::Min => PartialAggregate::Min(value),
            Self::First => PartialAggregate::First(place, value),
            Self::Last => PartialAggregate::Last(place, value),
        }
    }
}

/// Larger of two numbers. NaN is smaller than all others.
#[inline]
pub fn max_ignoring_nan(a: f64, b: f64) -> f64 {
    if b > a || a.is_nan() { b } else { a }
}

/// Smaller of two numbers. NaN is larger than all others.
#[inline]
pub fn min_ignoring_nan(a: f64, b: f64) -> f64 {
    if b < a || a.is_nan() { b } else { a }
}

impl PartialAggregate {
    /// Creates the moments of `count` rows that all have `value`.
    #[inline]
    pub fn moments_of_equal(value: f64, count: f64) -> Self {
        // `value * 0.0` is 0 for a finite value and NaN for an infinite one, whose variance must be NaN.
        Self::Moments { count, mean: value, squares: (value * 0.0).abs() }
    }

    /// Adds the rows of `other`, which must be of the same kind.
    #[inline(always)]
    pub fn merge(&mut self, other: &Self) {
        match (self, other) {
            (Self::Sum(a), Self::Sum(b)) => *a += b,
            (Self::Mean { sum, count }, Self::Mean { sum: s, count: c }) => {
                *sum += s;
                *count += c;
            }
            (Self::Moments { count, mean, squares }, Self::Moments { count: c, mean: m, squares: s }) => {
                let total = *count + c;
                let distance = m - *mean;
                *squares += s + distance * distance * *count * c / total;
                *mean += distance * c / total;
                *count = total;
            }
            (Self::Max(a), Self::Max(b)) => *a = max_ignoring_nan(*a, *b),
            (Self::Min(a), Self::Min(b)) => *a = min_ignoring_nan(*a, *b),
            (Self::First(t, v), Self::First(u, w)) => {
                if *u < *t {
                    (*t, *v) = (*u, *w);
                }
            }
            (Self::Last(t, v), Self::Last(u, w)) => {
                if *u >= *t {
                    (*t, *v) = (*u, *w);
                }
            }
            (a, b) => debug_assert!(false, "aggregates of two kinds: {a:?} and {b:?}"),
        }
    }

    /// Population variance of [`PartialAggregate::Moments`], NaN for other kinds.
    #[inline]
    pub fn variance(&self) -> f64 {
        match self {
            Self::Moments { count, squares, .. } => squares / count,
            _ => f64::NAN,
        }
    }

    /// Final value; the mean for [`PartialAggregate::Mean`] and [`PartialAggregate::Moments`].
    #[inline]
    pub fn value(&self) -> f64 {
        match *self {
            Self::Sum(v) | Self::Max(v) | Self::Min(v) | Self::First(_, v) | Self::Last(_, v) => v,
            Self::Mean { sum, count } => sum / count,
            Self::Moments { mean, .. } => mean,
        }
    }
}

#[cfg(test)]
mod tests;
