//! Splits a rule's expression into its parts. PromQL and LogQL compare only values that exist, so the
//! expression itself must define what happens when there is no data.
//!
//! The *plain* expression is the rule without such handling, for example `sum(queue_length) > 5`.
//! `find_comparison` splits it into the values `sum(queue_length)` and the comparison `> 5`.
//! `firing_without_data` rewrites it to `(vector(0) unless on () sum(queue_length)) or sum(queue_length) >
//! 5`.
//!
//! `SplitRule::parse` reverses that rewrite. It guesses plain expressions (`possible_plain_texts`), rewrites
//! each, and accepts the first one that gives the original text.

use super::tree::{COMPARISONS, Node};
use super::{inputs, page_query};
use base::Result;
use query::join::Language;
use rules::expression::{Ambiguous, Expression};
use serde_json::{Value, json};
use std::ops::Range;

/// Subquery range that determines how long a vanished series is remembered. It is short, because every evaluation reads the whole range.
const MEMORY: &str = "[1h:1m]";

#[derive(Clone, Copy)]
pub struct Comparison {
    pub operator: &'static str,
    pub threshold: f64,
}

impl Comparison {
    fn holds_for_zero(self) -> bool {
        match self.operator {
            ">" => 0.0 > self.threshold,
            ">=" => 0.0 >= self.threshold,
            "<" => 0.0 < self.threshold,
            "<=" => 0.0 <= self.threshold,
            "==" => self.threshold == 0.0,
            _ => self.threshold != 0.0,
        }
    }
}

/// The comparison that gives alerts their value.
struct MainComparison<'a> {
    values: &'a Node,
    comparison: Comparison,
    /// Byte range from the start of the first operand to the end of the second.
    place: Range<usize>,
}

/// Finds the comparison that holds the rule's threshold. The right side of `and` and `unless` is skipped, because it only filters the
/// alerts of the left side. A rule with `or` has no single threshold.
fn find_comparison(mut node: &Node) -> Option<MainComparison<'_>> {
    while let Some(guarded) = node.operation(&["and", "unless"]) {
        node = &guarded.left;
    }
    let found = node.operation(&COMPARISONS)?;
    let (values, operator, threshold) = match (found.left.quantity.constant, found.right.quantity.constant) {
        (None, Some(threshold)) => (&found.left, found.operator, threshold),
        (Some(threshold), None) => (&found.right, mirrored(found.operator), threshold),
        _ => return None,
    };
    let place = found.left.place.start..found.right.place.end;
    threshold.is_finite().then_some(MainComparison {
        values,
        comparison: Comparison { operator, threshold },
        place,
    })
}

/// Returns the operator that gives the same result for swapped operands.
fn mirrored(operator: &'static str) -> &'static str {
    match operator {
        ">" => "<",
        ">=" => "<=",
        "<" => ">",
        "<=" => ">=",
        same => same,
    }
}

pub struct SplitRule {
    written: String,
    /// The expression without the part that makes it fire without data. `root` is its tree.
    plain: String,
    root: Node,
    language: Language,
    fires_without_data: bool,
}

impl SplitRule {
    pub fn parse(text: &str, ambiguous: Ambiguous) -> Result<Self> {
        let whole = Self::parse_plain(text.to_owned(), ambiguous)?;
        let words = |text: &str| text.split_whitespace().collect::<String>();
        // Split off the no-data part only if regenerating it gives the same text, so that no edit loses a condition.
        let inner = whole.possible_plain_texts().into_iter().find_map(|plain| {
            let inner = Self::parse_plain(plain, whole.ambiguous()).ok()?;
            (words(&inner.firing_without_data()?) == words(text)).then_some(inner)
        });
        Ok(inner.map_or(whole, |inner| Self { written: text.to_owned(), fires_without_data: true, ..inner }))
    }

    fn parse_plain(plain: String, ambiguous: Ambiguous) -> Result<Self> {
        let text = mcp::variables::with_placeholders(&plain);
        let expression = Expression::parse(&text, ambiguous)?;
        let root = Node::of(&expression);
        let language = expression.language();
        let written = plain.clone();
        // The places in `root` refer to the metric query that a table has become.
        let is_table = expression.text != text;
        let plain = if is_table { expression.text } else { plain };
        Ok(Self { written, plain, root, language, fires_without_data: false })
    }

    fn ambiguous(&self) -> Ambiguous {
        Ambiguous::preferring(self.language == Language::PromQl)
    }

    fn text_of(&self, node: &Node) -> &str {
        self.plain.get(node.place.clone()).unwrap_or_default()
    }

    fn replaced(&self, place: &Range<usize>, text: &str) -> String {
        let before = self.plain.get(..place.start);
        let after = self.plain.get(place.end..);
        [before.unwrap_or_default(), text, after.unwrap_or_default()].concat()
    }

    /// Returns the candidate expressions from which [`Self::firing_without_data`] could have generated this one.
    fn possible_plain_texts(&self) -> Vec<String> {
        if let Some(either) = self.root.operation(&["or"]) {
            return [&either.right, &either.left]
                .map(|side| self.replaced(&self.root.place, self.text_of(side)))
                .into();
        }
        let Some(MainComparison { values, .. }) = find_comparison(&self.root) else { return Vec::new() };
        // The rewrite turns the values `v` into `(v or …)` with one or two `or` operators, so go one and two
        // levels down the left operands.
        let firsts = std::iter::successors(Some(values), |node| Some(&node.operation(&["or"])?.left));
        firsts.skip(1).take(2).map(|first| self.replaced(&values.place, self.text_of(first))).collect()
    }

    /// Whether the rule's condition is true when there is no data, as in "fewer than 1 line".
    fn fires_by_itself(&self) -> bool {
        find_comparison(&self.root)
            .is_some_and(|one| one.values.quantity.is_count && one.comparison.holds_for_zero())
    }

    /// The compared values, if their absence means that data is missing or that a count is zero.
    fn watched_values(&self) -> Option<&Node> {
        let values = find_comparison(&self.root)?.values;
        (!values.quantity.is_filtered || self.fires_by_itself()).then_some(values)
    }

    /// Returns the expression whose absence indicates missing data, for rules without [`Self::watched_values`]. Absence tests and joins
    /// with a condition have no such expression.
    fn watched_inputs(&self) -> Option<String> {
        if self.language == Language::TraceQl || self.watched_values().is_some() {
            return None;
        }
        let inputs = Self::parse_plain(inputs::of(&self.plain, self.language)?, self.ambiguous()).ok()?;
        (!inputs.root.quantity.is_filtered).then_some(inputs.plain)
    }

    /// Rewrites the expression so that it also fires when there is no data. TraceQL has no operator for that, so it gets `None`.
    fn firing_without_data(&self) -> Option<String> {
        if self.language == Language::TraceQl {
            return None;
        }
        let Some(node) = self.watched_values() else {
            let rule = self.text_of(&self.root);
            let inputs = self.watched_inputs()?;
            return Some(
                self.replaced(&self.root.place, &format!("{rule} or (vector(0) unless on () ({inputs}))")),
            );
        };
        let values = self.text_of(node);
        let rule = self.text_of(&self.root);
        // `zeros` has a 0 for each series seen within `MEMORY`, or a single 0 if there was none. If the
        // condition holds for 0, the zeros are added to the compared values. Otherwise they form a separate
        // `or` branch that fires for missing series.
        let zeros = format!("last_over_time(({values}){MEMORY}) * 0 or on () vector(0)");
        Some(match (self.fires_by_itself(), node.quantity.is_grouped) {
            (true, true) => self.replaced(&node.place, &format!("({values} or {zeros})")),
            (true, false) => self.replaced(&node.place, &format!("({values} or on () vector(0))")),
            (false, true) => {
                self.replaced(&self.root.place, &format!("(({zeros}) unless {values}) or {rule}"))
            }
            (false, false) => {
                self.replaced(&self.root.place, &format!("(vector(0) unless on () {values}) or {rule}"))
            }
        })
    }

    /// The rule's own comparison, or "above 0" for a number of log lines or spans.
    pub fn proposed_comparison(&self) -> Option<Comparison> {
        let quantity = self.root.quantity;
        let counts_rows = quantity.is_count && matches!(quantity.unit_id(), "lines" | "spans");
        let any = counts_rows.then_some(Comparison { operator: ">", threshold: 0.0 });
        find_comparison(&self.root).map(|one| one.comparison).or(any)
    }

    /// Returns the rule with a different comparison. If `fires_without_data` is `None`, the rule fires without data exactly if its
    /// condition is true in that case.
    pub fn with_comparison(&self, comparison: Comparison, fires_without_data: Option<bool>) -> Result<Self> {
        let Comparison { operator, threshold } = comparison;
        let operator = if self.language == Language::TraceQl && operator == "==" { "=" } else { operator };
        let (place, values) = match find_comparison(&self.root) {
            Some(found) => (found.place, self.text_of(found.values).to_owned()),
            None if self.root.operation.is_some() => {
                (self.root.place.clone(), format!("({})", self.text_of(&self.root)))
            }
            None => (self.root.place.clone(), self.text_of(&self.root).to_owned()),
        };
        let text = self.replaced(&place, &format!("{values} {operator} {threshold}"));
        Self::parse_plain(text, self.ambiguous())?.with_choice(fires_without_data)
    }

    /// Returns the rule with a different setting for whether it fires without data.
    pub fn with_choice(&self, fires_without_data: Option<bool>) -> Result<Self> {
        let plain = Self::parse_plain(self.plain.clone(), self.ambiguous())?;
        match plain.firing_without_data().filter(|_| fires_without_data.unwrap_or(plain.fires_by_itself())) {
            Some(text) => Self::parse(&text, self.ambiguous()),
            None => Ok(plain),
        }
    }

    /// The query for a chart: the rule without its threshold. It is PromQL or LogQL.
    fn values(&self) -> String {
        let whole = &self.root.place;
        let text = match find_comparison(&self.root) {
            Some(found) if self.root.operation(&COMPARISONS).is_some() => {
                self.text_of(found.values).to_owned()
            }
            Some(MainComparison { values, place, .. }) => {
                let [before, after] =
                    [whole.start..place.start, place.end..whole.end].map(|part| self.plain.get(part));
                [before.unwrap_or_default(), self.text_of(values), after.unwrap_or_default()].concat()
            }
            None => self.text_of(&self.root).to_owned(),
        };
        if self.language == Language::TraceQl { format!("traceql({text})") } else { text }
    }

    /// The parts that charts and the values of alerts need.
    pub fn summary(&self) -> Value {
        let found = find_comparison(&self.root);
        let quantity = found.as_ref().map_or(&self.root, |one| one.values).quantity;
        json!({
            "values": self.values(),
            "language": if self.language == Language::LogQl { "logql" } else { "promql" },
            "comparison": found.map(|one| json!({"operator": one.comparison.operator, "threshold": one.comparison.threshold})),
            "unit": quantity.unit_id(),
            "readsRows": quantity.reads_rows,
            "firesWithoutData": self.firing_without_data().map(|_| self.fires_without_data),
        })
    }

    /// The parts that the form of a rule needs.
    pub fn form(&self) -> Value {
        let mut form = self.summary();
        let values = self.values();
        let quantity = find_comparison(&self.root).map_or(&self.root, |one| one.values).quantity;
        form["source"] = match page_query::span_query_in(&values) {
            Some(text) => json!({"text": text, "language": "traceql"}),
            None => json!({"text": values, "language": form["language"]}),
        };
        form["expr"] = self.written.as_str().into();
        form["firesByItself"] = self.fires_by_itself().into();
        form["inputs"] = self.watched_inputs().into();
        form["testsAbsence"] = self.root.quantity.tests_absence.into();
        form["isGrouped"] = quantity.is_grouped.into();
        form["isFiltered"] = self.root.quantity.is_filtered.into();
        // A single event must not leave the window before the pending period ends.
        form["pendingPeriod"] = match (quantity.reads_rows, quantity.has_window) {
            (true, _) => "",
            (false, true) => "1m",
            (false, false) => "5m",
        }
        .into();
        form
    }
}
