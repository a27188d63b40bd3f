//! Rewrites a LogQL table (`| stats`) as a metric query, so that all that rules do with ranges of lines applies to it.

use base::unit::Period;
use base::{Error, Result};
use query::logql::parse::ast::{CompareOp, LabelFilter, Statistic, StatisticFunction, TableExpr};

/// Label for the number of a line. The statistic's own label cannot hold it, because it may be among the `by` labels.
const NUMBER_LABEL: &str = "__number__";

/// Returns the metric query that has a sample for each row that `table` has over the last `window_ns`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for several statistics, and for a limit on rows that are sorted by a label.
pub fn metric_query(table: &TableExpr, window_ns: i64) -> Result<String> {
    let [statistic] = table.statistics.as_slice() else {
        return Err(Error::invalid(format!(
            "stats has {} statistics, but a rule has one value; write a rule for each statistic",
            table.statistics.len()
        )));
    };
    let column = Column { table, statistic, window: Period(window_ns) };
    let rows = match table.filters.as_slice() {
        [] => column.values(),
        [filter] => column.filtered(filter)?,
        filters => {
            let each = filters.iter().map(|filter| Ok(format!("({})", column.filtered(filter)?)));
            each.collect::<Result<Vec<_>>>()?.join(" and ")
        }
    };
    let Some(limit) = table.limit else { return Ok(rows) };
    match table.sort.first() {
        Some(key) if key.label != statistic.name() => Err(Error::invalid(format!(
            "a rule cannot limit rows that are sorted by the label {}; sort by {} or remove the limit",
            key.label,
            statistic.name()
        ))),
        Some(key) if !key.descending => Ok(format!("bottomk({limit}, {rows})")),
        _ => Ok(format!("topk({limit}, {rows})")),
    }
}

/// The only statistic of a table.
struct Column<'a> {
    table: &'a TableExpr,
    statistic: &'a Statistic,
    window: Period,
}

impl Column<'_> {
    /// The table's lines in the window, after the further `stages`. A table counts lines with errors, which would fail a metric query.
    fn range(&self, stages: &str) -> String {
        format!("{} | drop __error__, __error_details__{stages} [{}]", self.table.log, self.window)
    }

    fn grouping(&self) -> String {
        format!("by ({})", self.table.by.join(", "))
    }

    fn line_count(&self, stages: &str) -> String {
        format!("sum {} (count_over_time({}))", self.grouping(), self.range(stages))
    }

    fn values(&self) -> String {
        let Some(label) = &self.statistic.label else { return self.line_count("") };
        let by = self.grouping();
        let has_label = format!(" | {label} != \"\"");
        let numbers = self.range(&format!("{has_label}{}", unwrap_quantity(label)));
        match &self.statistic.function {
            StatisticFunction::Count => self.line_count(&has_label),
            StatisticFunction::Unique => {
                format!("count_distinct_over_time({label}, {}) {by}", self.range(&has_label))
            }
            StatisticFunction::Sum => format!("sum {by} (sum_over_time({numbers}))"),
            function => match function.quantile() {
                Some(quantile) => format!("quantile_over_time({quantile}, {numbers}) {by}"),
                None => format!("{function}_over_time({numbers}) {by}"),
            },
        }
    }

    /// The values with the counts of 0, which a table has and a metric query lacks.
    fn values_with_zeros(&self) -> String {
        let values = self.values();
        let is_count =
            matches!(self.statistic.function, StatisticFunction::Count | StatisticFunction::Unique);
        if is_count && self.table.by.is_empty() {
            format!("({values} or vector(0))")
        } else if is_count && self.statistic.label.is_some() {
            format!("({values} or {} * 0)", self.line_count(""))
        } else {
            values
        }
    }

    fn filtered(&self, filter: &LabelFilter) -> Result<String> {
        match filter {
            LabelFilter::And(left, right) => {
                Ok(format!("({}) and ({})", self.filtered(left)?, self.filtered(right)?))
            }
            LabelFilter::Or(left, right) => {
                Ok(format!("({}) or ({})", self.filtered(left)?, self.filtered(right)?))
            }
            LabelFilter::Number { op, value, .. } => Ok(self.compared(*op, *value)),
            LabelFilter::Duration { op, ns, .. } => Ok(self.compared(*op, query::shared::go::seconds(*ns))),
            LabelFilter::Bytes { op, bytes, .. } => Ok(self.compared(*op, *bytes as f64)),
            _ => Err(Error::bug("a condition after stats that compares no number")),
        }
    }

    fn compared(&self, op: CompareOp, bound: f64) -> String {
        let is_lower_bound = matches!(op, CompareOp::Greater | CompareOp::GreaterEqual);
        let values = if is_lower_bound { self.values() } else { self.values_with_zeros() };
        format!("{values} {} {bound}", op.text())
    }
}

/// Stages that read `label` as a table does: as a number, a duration or a size, and not at all if it is none of them.
/// `unwrap` alone reads only one of these forms.
fn unwrap_quantity(label: &str) -> String {
    let template = concat!(
        r#"{{ if count "[0-9.]$" .LABEL }}{{ .LABEL }}"#,
        r#"{{ else if count "[smh]$" .LABEL }}{{ duration .LABEL }}"#,
        "{{ else }}{{ bytes .LABEL }}{{ end }}",
    );
    let template = template.replace("LABEL", label);
    format!(" | label_format {NUMBER_LABEL}=`{template}` | unwrap {NUMBER_LABEL} | __error__=\"\"")
}
