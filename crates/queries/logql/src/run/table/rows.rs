//! Turns the groups of a table into its result by applying filters, sort order and limit.

use super::groups::Groups;
use crate::run::result_stages::SortValue;
use base::pool::check_cancelled;
use base::{Lease, Result};
use logql_syntax::ast::{CompareOp, LabelFilter, SortKey, TableExpr};
use model::{LabelsBuilder, LabelsRef, Point, STATISTIC_LABEL};
use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// A result row. Rows compare in result order, so the smallest comes first.
struct Row<'a> {
    sort_values: Vec<SortValue>,
    labels: LabelsRef<'a>,
    values: Vec<f64>,
}

impl Ord for Row<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        let mut orders = self.sort_values.iter().zip(&other.sort_values).map(|(a, b)| a.cmp(b));
        // Values such as `1` and `1.0` compare as equal, so the bytes of the labels break the tie.
        orders.find(|order| order.is_ne()).unwrap_or_else(|| self.labels.bytes().cmp(other.labels.bytes()))
    }
}

impl PartialOrd for Row<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Row<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Row<'_> {}

impl Row<'_> {
    fn held_bytes(&self) -> u64 {
        let sort_bytes: usize = self.sort_values.iter().map(SortValue::held_bytes).sum();
        (size_of::<Self>() + sort_bytes + size_of_val(&*self.values)) as u64
    }
}

/// Returns the cells of the first `limit` rows in row-major order, and any warnings. A `limit` of 0 returns all rows. `lease` accounts for
/// the rows' memory.
///
/// # Errors
/// The rows do not fit into the memory of the query, or the query was cancelled.
pub fn finish(
    table: &TableExpr,
    groups: Groups,
    limit: usize,
    ts_ns: i64,
    mut lease: Lease,
) -> Result<(Vec<Point>, Vec<String>)> {
    let names = super::columns(table).statistics;
    let order = order(table, &names);
    let mut first = BinaryHeap::new();
    let mut row_count = 0;
    for (labels, values) in groups.rows() {
        check_cancelled()?;
        let value = |name: &str| names.iter().position(|known| known == name).map(|at| values[at]);
        if !table.filters.iter().all(|filter| holds(filter, &value)) {
            continue;
        }
        row_count += 1;
        let sort_value = |key: &SortKey| match value(&key.label) {
            Some(number) => SortValue::of_number(number, key.descending),
            None => SortValue::of_text(labels.get(&key.label).unwrap_or(""), key.descending),
        };
        let row = Row { sort_values: order.iter().map(sort_value).collect(), labels, values };
        lease.grow(row.held_bytes())?;
        first.push(row);
        if limit > 0 && first.len() > limit {
            lease.shrink(first.pop().map_or(0, |last| last.held_bytes()));
        }
    }
    let mut warnings = groups.warnings();
    if table.limit.is_none() && row_count > first.len() {
        // The UI detects a truncated table by the first words of this warning.
        warnings.push(format!("these are the first {limit} of {row_count} rows; | limit sets their number, up to max_entries_limit_per_query"));
    }
    let mut cells = Vec::new();
    for row in first.into_sorted_vec() {
        for (name, value) in names.iter().zip(row.values) {
            let mut labels = LabelsBuilder::from(row.labels);
            labels.set(STATISTIC_LABEL, name);
            let labels = labels.build();
            lease.grow((size_of::<Point>() + labels.bytes().len()) as u64)?;
            cells.push(Point { labels, ts_ns, value });
        }
    }
    Ok((cells, warnings))
}

/// Returns the sort keys: those of `sort by`, or else the first statistic in descending order. The `by` labels follow as tie-breakers.
fn order(table: &TableExpr, names: &[String]) -> Vec<SortKey> {
    let key = |label: &String, descending| SortKey { label: label.clone(), descending };
    let first = names.first().filter(|_| table.sort.is_empty()).map(|name| key(name, true));
    table.sort.iter().cloned().chain(first).chain(table.by.iter().map(|label| key(label, false))).collect()
}

/// Whether a row meets `filter`. An empty cell meets no condition.
fn holds(filter: &LabelFilter, value: &impl Fn(&str) -> Option<f64>) -> bool {
    let (name, op, bound) = match filter {
        LabelFilter::And(left, right) => return holds(left, value) && holds(right, value),
        LabelFilter::Or(left, right) => return holds(left, value) || holds(right, value),
        LabelFilter::Number { name, op, value } => (name, op, *value),
        LabelFilter::Duration { name, op, ns } => (name, op, query_shared::go::seconds(*ns)),
        LabelFilter::Bytes { name, op, bytes } => (name, op, *bytes as f64),
        _ => return false,
    };
    value(name).and_then(|value| value.partial_cmp(&bound)).is_some_and(|order| match op {
        CompareOp::Equal => order.is_eq(),
        CompareOp::NotEqual => order.is_ne(),
        CompareOp::Greater => order.is_gt(),
        CompareOp::GreaterEqual => order.is_ge(),
        CompareOp::Less => order.is_lt(),
        CompareOp::LessEqual => order.is_le(),
    })
}
