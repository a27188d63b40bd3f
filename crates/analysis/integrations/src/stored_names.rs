//! Finds the names under which the metrics of an integration file are stored.
//!
//! A pipeline may rename a metric: it may use dots for underscores, and add or remove a unit or `_total`.
//! Such names are *variants* of each other, as `redis_memory_used_bytes` and `redis.memory.used` are.

use crate::{query, stem};
use base::Result;
use model::{MatchOp, Matcher};
use promql_syntax::ast::METRIC_NAME;
use std::collections::{BTreeMap, BTreeSet};

const UNITS: [&str; 3] = ["_bytes", "_seconds", "_ratio"];
/// Suffixes of the series of a histogram, which follow its unit.
const HISTOGRAM_PARTS: [&str; 3] = ["_bucket", "_sum", "_count"];

/// Maps each metric name in a file to its stored name, if the metric is stored only under a variant. The default leaves all names as they
/// are written.
#[derive(Clone, Debug, Default)]
pub struct StoredNames(BTreeMap<String, String>);

impl StoredNames {
    /// Chooses a name from `stored` for each of a file's `written` names.
    pub(crate) fn new(written: &BTreeSet<String>, stored: &[String]) -> Self {
        let missing = written.iter().filter(|name| !stored.contains(name));
        let renamed = missing.filter_map(|name| {
            // A file that reads both `x_bytes` and `x_bytes_total` means two metrics.
            let variant = stored.iter().find(|other| is_variant(name, other) && !written.contains(*other))?;
            Some((name.clone(), variant.clone()))
        });
        Self(renamed.collect())
    }

    pub(crate) fn get<'a>(&'a self, written: &'a str) -> &'a str {
        self.0.get(written).map_or(written, String::as_str)
    }

    /// The query `text` with the stored names.
    pub(crate) fn apply(&self, text: &str) -> String {
        if self.0.is_empty() {
            text.trim().to_owned()
        } else {
            query::rename_metrics(text.trim(), &|name| self.0.get(name).cloned())
        }
    }
}

/// Splits a name into its stem, its unit and its histogram suffix. The last two may be empty.
fn parts(name: &str) -> (String, &'static str, &'static str) {
    let name = name.replace('.', "_");
    let name = name.strip_suffix("_total").unwrap_or(&name);
    let suffix = |name: &str, all: [&'static str; 3]| all.into_iter().find(|end| name.ends_with(end));
    let part = suffix(name, HISTOGRAM_PARTS).unwrap_or_default();
    let family = &name[..name.len() - part.len()];
    (stem(family), suffix(family, UNITS).unwrap_or_default(), part)
}

/// The name that all variants of `name` share.
pub(crate) fn common_name(name: &str) -> String {
    let (stem, _, part) = parts(name);
    stem + part
}

/// Whether a pipeline could have turned one name into the other. A pipeline may add or remove a unit, but does not change it.
fn is_variant(written: &str, stored: &str) -> bool {
    let (stem, unit, part) = parts(written);
    let (other_stem, other_unit, other_part) = parts(stored);
    (stem, part) == (other_stem, other_part)
        && (unit == other_unit || unit.is_empty() || other_unit.is_empty())
}

/// A matcher for all variants of `names`.
pub(crate) fn variants_matcher(names: &BTreeSet<String>) -> Result<Matcher> {
    let stems: BTreeSet<_> = names.iter().map(|name| parts(name).0.replace('_', "[._]")).collect();
    let optional = |suffixes: [&str; 3]| format!("({})?", suffixes.join("|").replace('_', "[._]"));
    let stems = Vec::from_iter(stems).join("|");
    let unit = optional(UNITS);
    let part = optional(HISTOGRAM_PARTS);
    Matcher::new(METRIC_NAME, MatchOp::Regex, &format!("({stems}){unit}{part}([._]total)?"))
}
