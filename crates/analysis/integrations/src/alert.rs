//! Fills a threshold into an alert's expression and texts, and reads it back from an existing rule.

use crate::file::Alert;
use crate::stored_names::common_name;
use crate::{StoredNames, query};
use promql_syntax::ast::Expr;

impl Alert {
    pub fn default_threshold(&self) -> Option<f64> {
        self.threshold.as_ref().map(|threshold| threshold.default)
    }

    /// The expression with the stored names of its metrics. Without a `threshold` the default applies.
    pub fn expression(&self, threshold: Option<f64>, names: &StoredNames) -> String {
        self.text(&names.apply(&self.expr), threshold)
    }

    /// Replaces `$threshold` in `template`, such as the summary.
    pub fn text(&self, template: &str, threshold: Option<f64>) -> String {
        match threshold.or(self.default_threshold()) {
            Some(value) => query::with_threshold(template, value),
            None => template.to_owned(),
        }
    }

    /// Whether `expression` is this alert's expression, with any threshold and any variants of the names.
    pub fn has_expression(&self, expression: &str) -> bool {
        match self.threshold {
            Some(_) => self.threshold_in(expression).is_some(),
            None => shape(&self.expr) == shape(expression),
        }
    }

    /// The threshold with which [`Alert::expression`] gives `expression`; `None` if there is none.
    ///
    /// Each number in `expression` is tried as the threshold, until the normalised expressions are equal.
    pub fn threshold_in(&self, expression: &str) -> Option<f64> {
        self.threshold.as_ref()?;
        let expr = query::parse(&unquote_names(expression)).ok()?;
        let wanted = shape(expression);
        let mut numbers = Vec::new();
        // An edited rule may be huge, and each number costs a parse of the alert.
        if query::named_selectors(&expr).len() != query::metric_names(&self.expr).len() {
            return None;
        }
        query::walk(&expr, &mut |part| {
            if let Expr::Number(number) = part {
                numbers.push(number.value);
            }
        });
        // The alert's own expression has no more numbers than bytes, so this drops no valid candidate.
        numbers.truncate(self.expr.len());
        numbers.into_iter().find(|number| shape(&query::with_threshold(&self.expr, *number)) == wanted)
    }
}

/// Normalizes `expression`, so that differences of formatting and of metric name variants disappear. Returns
/// `None` if it does not parse.
fn shape(expression: &str) -> Option<String> {
    let renamed = query::rename_metrics(&unquote_names(expression), &|name| Some(common_name(name)));
    query::parse(&renamed).ok().map(|expr| promql_syntax::print(&expr))
}

/// Turns `{"a.b", c="d"}` back into `a_b{c="d"}`.
fn unquote_names(expression: &str) -> String {
    let mut result = String::new();
    let mut rest = expression;
    while let Some((before, after)) = rest.split_once("{\"") {
        let is_in_name = |c: char| c.is_ascii_alphanumeric() || "._:".contains(c);
        let (name, after_name) = after.split_at(after.find(|c| !is_in_name(c)).unwrap_or(after.len()));
        result.push_str(before);
        rest = match after_name
            .strip_prefix("\", ")
            .or(after_name.strip_prefix('"').filter(|end| end.starts_with('}')))
        {
            Some(matchers) => {
                result.extend([name.replace('.', "_").as_str(), "{"]);
                matchers
            }
            None => {
                result.push_str("{\"");
                after
            }
        };
    }
    result + rest
}
