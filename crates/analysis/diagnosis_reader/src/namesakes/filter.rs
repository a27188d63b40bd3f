//! Builds label conditions that select some of the streams of a service name, for every query language.

use base::Result;
use model::labels::GoQuoted;
use model::{Labels, MatchOp, Matcher};
use std::collections::BTreeSet;

/// Label names, each with its allowed values. An empty value matches a missing label.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlaceFilter(Vec<(String, BTreeSet<String>)>);

/// A matcher for one of `values`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if they are too many for a regular expression.
pub fn any_of<'a>(label: &str, values: impl IntoIterator<Item = &'a String>) -> Result<Matcher> {
    let (op, text) = comparison(values);
    Matcher::new(label, op, &text)
}

fn comparison<'a>(values: impl IntoIterator<Item = &'a String>) -> (MatchOp, String) {
    match Vec::from_iter(values).as_slice() {
        [value] => (MatchOp::Equal, (*value).clone()),
        values => (MatchOp::Regex, Vec::from_iter(values.iter().map(|value| regex::escape(value))).join("|")),
    }
}

impl PlaceFilter {
    /// Returns one filter that selects as many of the `wanted` label sets as it can, and none of `others`.
    /// One selector cannot express every choice, so the entries of `wanted` are added in order, and an entry
    /// is skipped if it would let one of `others` through.
    pub fn of_most(wanted: &[&Labels], others: &[&Labels]) -> Self {
        let (of_all, is_exact) = Self::separate(wanted, others);
        if is_exact {
            return of_all;
        }
        let mut kept = Vec::new();
        for labels in wanted {
            kept.push(*labels);
            if !Self::separate(&kept, others).1 {
                kept.pop();
            }
        }
        Self::separate(&kept, others).0
    }

    /// Filters that together select all streams with the labels `wanted`, and none with `others`.
    pub fn of_all(wanted: &[&Labels], others: &[&Labels]) -> Vec<Self> {
        match Self::separate(wanted, others) {
            _ if wanted.is_empty() => Vec::new(),
            (filter, true) => vec![filter],
            _ => wanted.iter().map(|labels| Self::separate(&[*labels], others).0).collect(),
        }
    }

    /// Returns a small set of conditions that all of `wanted` meet, and whether these conditions exclude all
    /// of `others`.
    ///
    /// The choice is greedy. Each label offers one condition: its value must be among those in `wanted`. Each
    /// round adds the condition that lets the fewest of the remaining `others` pass, and on a tie prefers a
    /// label that all of `wanted` have.
    fn separate(wanted: &[&Labels], others: &[&Labels]) -> (Self, bool) {
        let names: BTreeSet<&str> =
            wanted.iter().chain(others).flat_map(|labels| labels.iter().map(|(name, _)| name)).collect();
        let values_of = |name: &str| -> BTreeSet<String> {
            wanted.iter().map(|labels| labels.get(name).unwrap_or_default().to_owned()).collect()
        };
        let mut filter = Self::default();
        let mut remaining = others.to_vec();
        while !remaining.is_empty() {
            let conditions = names.iter().map(|&name| {
                let values = values_of(name);
                let passing =
                    remaining.iter().filter(|labels| values.contains(labels.get(name).unwrap_or_default()));
                (passing.copied().collect::<Vec<_>>(), name, values)
            });
            let best = conditions.min_by_key(|(passing, _, values)| (passing.len(), values.contains("")));
            let Some((passing, name, values)) = best.filter(|(passing, ..)| passing.len() < remaining.len())
            else {
                return (filter, false);
            };
            filter.0.push((name.to_owned(), values));
            remaining = passing;
        }
        (filter, true)
    }

    /// Returns the conditions as matchers for a store query.
    ///
    /// # Errors
    /// The errors of [`any_of`].
    pub fn matchers(&self) -> Result<Vec<Matcher>> {
        self.0.iter().map(|(label, values)| any_of(label, values)).collect()
    }

    /// Returns a LogQL or PromQL selector that combines the matcher `label op value` with this filter.
    pub fn selector(&self, label: &str, op: MatchOp, value: &str) -> String {
        let matcher = |label: &str, op: MatchOp, value: &str| {
            if label.contains('.') {
                format!("{}{}{}", GoQuoted(label), op.text(), GoQuoted(value))
            } else {
                format!("{label}{}{}", op.text(), GoQuoted(value))
            }
        };
        let conditions = self.0.iter().map(|(label, values)| {
            let (op, text) = comparison(values);
            matcher(label, op, &text)
        });
        format!(
            "{{{}}}",
            Vec::from_iter([matcher(label, op, value)].into_iter().chain(conditions)).join(", ")
        )
    }

    /// Returns a TraceQL condition, without braces, for the spans of the service `name` that match this
    /// filter.
    pub fn span_condition(&self, name: &str) -> String {
        let conditions = self.0.iter().map(|(label, values)| {
            let equals = |value: &String| {
                if value.is_empty() {
                    format!("{label} = nil")
                } else {
                    format!("{label} = {}", GoQuoted(value))
                }
            };
            match Vec::from_iter(values.iter().map(equals)).as_slice() {
                [only] => only.clone(),
                several => format!("({})", several.join(" || ")),
            }
        });
        let of_name = format!("resource.service.name = {}", GoQuoted(name));
        Vec::from_iter([of_name].into_iter().chain(conditions)).join(" && ")
    }
}
