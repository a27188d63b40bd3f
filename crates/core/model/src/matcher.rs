//! Label matchers: `name="value"`, `!=`, `=~` and `!~`.

use crate::go_regex::GoRegex;
use crate::labels::{GoQuoted, LabelsRef};
use base::Result;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

/// Operator of a label matcher.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MatchOp {
    /// `=`: the value is equal.
    Equal,
    /// `!=`: the value differs.
    NotEqual,
    /// `=~`: the expression matches the whole value.
    Regex,
    /// `!~`: the expression does not match the whole value.
    NotRegex,
}

impl MatchOp {
    /// The operator as written in queries.
    pub fn text(self) -> &'static str {
        match self {
            Self::Equal => "=",
            Self::NotEqual => "!=",
            Self::Regex => "=~",
            Self::NotRegex => "!~",
        }
    }
}

/// Condition on the value of a label. A missing label counts as an empty value.
#[derive(Clone, Debug, PartialEq)]
pub struct Matcher {
    /// Name of the label.
    pub name: String,
    /// Operator.
    pub op: MatchOp,
    /// Value or regular expression to compare with.
    pub value: String,
    regex: Option<Arc<GoRegex>>,
    test: Option<ValueTest>,
}

/// A test of values that is a function and has no text form. It is equal only to itself.
#[derive(Clone)]
struct ValueTest(Arc<TestEach>);

/// Function with the parameters of [`Matcher::matches_each`].
type TestEach = dyn Fn(&[&str], &mut [bool]) + Send + Sync;

impl PartialEq for ValueTest {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for ValueTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ValueTest")
    }
}

impl Matcher {
    /// Makes a matcher. Compiles `value` when `op` takes a regular expression.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid regular expression.
    pub fn new(name: &str, op: MatchOp, value: &str) -> Result<Self> {
        let regex = match op {
            MatchOp::Equal | MatchOp::NotEqual => None,
            MatchOp::Regex | MatchOp::NotRegex => Some(Arc::new(GoRegex::anchored(value)?)),
        };
        Ok(Self { name: name.to_owned(), op, value: value.to_owned(), regex, test: None })
    }

    /// Makes a matcher for exactly these `values`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if they are too many for a regular expression.
    pub fn any_of<'a>(name: &str, values: impl IntoIterator<Item = &'a str>) -> Result<Self> {
        match Vec::from_iter(values)[..] {
            [value] => Self::new(name, MatchOp::Equal, value),
            ref values => {
                let texts: Vec<_> = values.iter().map(|value| crate::go_regex::quote_meta(value)).collect();
                Self::new(name, MatchOp::Regex, &texts.join("|"))
            }
        }
    }

    /// Builds matchers that select all of `streams` and few other streams. Each label that is present in all
    /// of `streams` is restricted to the values that occur there.
    ///
    /// # Errors
    /// Errors of [`Matcher::any_of`].
    pub fn covering<'a>(streams: impl Iterator<Item = LabelsRef<'a>>) -> Result<Vec<Self>> {
        /// Maximum total size of the values in one matcher. A label that exceeds it gets no matcher.
        const BYTES_MAX: usize = 64 << 10;
        let mut labels = BTreeMap::<&str, (usize, BTreeSet<&str>)>::new();
        let mut stream_count = 0;
        for stream in streams {
            stream_count += 1;
            for (name, value) in stream.iter() {
                let (count, values) = labels.entry(name).or_default();
                *count += 1;
                values.insert(value);
            }
        }
        labels.retain(|_, (count, values)| {
            *count == stream_count && values.iter().map(|value| value.len()).sum::<usize>() <= BYTES_MAX
        });
        labels.into_iter().map(|(name, (_, values))| Self::any_of(name, values)).collect()
    }

    /// Makes a matcher for the values that pass `test`, as a hint for [`crate::Predicate::Metadata`]. Its operator and value
    /// match everything. The test is not sent to other nodes, so the store applies it to their rows when they arrive. `test` has
    /// the parameters of [`Matcher::matches_each`].
    pub fn hint(name: &str, test: impl Fn(&[&str], &mut [bool]) + Send + Sync + 'static) -> Self {
        let test = Some(ValueTest(Arc::new(test)));
        Self { name: name.to_owned(), op: MatchOp::Regex, value: "(?s).*".to_owned(), regex: None, test }
    }

    /// Whether this matcher was created by [`Matcher::hint`].
    pub fn is_hint(&self) -> bool {
        self.test.is_some()
    }

    /// Whether a label with this `value` matches.
    pub fn matches(&self, value: &str) -> bool {
        if let Some(ValueTest(test)) = &self.test {
            let mut result = [false];
            test(&[value], &mut result);
            return result[0];
        }
        match (&self.regex, self.op) {
            (None, MatchOp::NotEqual) => value != self.value,
            (None, _) => value == self.value,
            (Some(regex), MatchOp::NotRegex) => !regex.is_match(value.as_bytes()),
            (Some(regex), _) => regex.is_match(value.as_bytes()),
        }
    }

    /// Sets each of `results` to whether the value at its position matches. A hint is faster with many values at once.
    pub fn matches_each(&self, values: &[&str], results: &mut [bool]) {
        match &self.test {
            Some(ValueTest(test)) => test(values, results),
            None => results.iter_mut().zip(values).for_each(|(result, value)| *result = self.matches(value)),
        }
    }

    /// Whether a set of `labels` matches.
    pub fn matches_labels(&self, labels: LabelsRef<'_>) -> bool {
        self.matches(labels.get(&self.name).unwrap_or(""))
    }

    /// Whether a label set that lacks the label matches.
    pub fn matches_empty(&self) -> bool {
        self.matches("")
    }
}

impl fmt::Display for Matcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.name, self.op.text(), GoQuoted(&self.value))
    }
}

/// Selects rows by the labels of their stream and by their structured metadata.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RowSelector {
    /// Conditions on the labels of streams; all must match.
    pub streams: Vec<Matcher>,
    /// Conditions on single rows; all must match. Without any, all rows of the streams are chosen.
    pub rows: Vec<Matcher>,
}

impl RowSelector {
    /// Whether the labels of a stream match.
    pub fn matches_stream(&self, labels: LabelsRef<'_>) -> bool {
        self.streams.iter().all(|matcher| matcher.matches_labels(labels))
    }

    /// Whether a row with this metadata matches. A name that is missing from `metadata` is looked up in the
    /// stream's `labels`.
    pub fn matches_row(&self, labels: LabelsRef<'_>, metadata: LabelsRef<'_>) -> bool {
        let value = |name: &str| metadata.get(name).or_else(|| labels.get(name)).unwrap_or("");
        self.rows.iter().all(|matcher| matcher.matches(value(&matcher.name)))
    }
}
