//! Texts of explanations.

use super::ExplainedStage;
use crate::plan::pushdown::Placement;
use crate::plan::{Leaf, MetricPlan, Node};
use logql_syntax::ast::{LabelFilter, LineFilter, LineOp, LineOperand, Stage};
use logql_syntax::grouping_text;
use logql_syntax::properties::{Evaluation, LabelEffect, StageProperties, TextEffect};
use model::Projection;
use query_shared::join::{Join, trace_id};

/// Word for a place of evaluation.
pub fn placement(placement: Placement) -> &'static str {
    match placement {
        Placement::Store => "store",
        Placement::StoreAndEngine => "both",
        Placement::Engine => "engine",
    }
}

/// Parts of a row that are read.
pub fn projection(projection: Projection) -> String {
    match (projection.body, projection.metadata) {
        (true, true) => "texts and metadata",
        (true, false) => "texts, no metadata",
        (false, true) => "metadata; texts only where they are searched",
        (false, false) => "times; texts and metadata only where they are searched",
    }
    .to_owned()
}

/// Explains each of `stages`.
pub fn stages(stages: &[Stage], placements: &[Placement]) -> Vec<ExplainedStage> {
    // The most recent stage that changed the text, and the most recent stage that may have changed labels.
    let mut text_stage = None;
    let mut label_stage = None;
    let mut explained = Vec::with_capacity(stages.len());
    for (stage, placement) in stages.iter().zip(placements) {
        let properties = stage.properties();
        let why = match properties.evaluation {
            Evaluation::LineFilter(filter) => line_filter(filter, *placement, text_stage),
            Evaluation::LabelFilter(filter) => label_filter(filter, *placement, label_stage),
            Evaluation::Join(stage) => join(&stage.join),
            Evaluation::Search(_) => "searched in the stored text and the structured metadata; \
                key indexes skip blocks without its words and ids"
                .to_owned(),
            Evaluation::Engine { explanation } => explanation.to_owned(),
            Evaluation::WholeResult(_) => {
                "looks at the whole answer: no limit ends the reading early".to_owned()
            }
        };
        if properties.text == TextEffect::Changed {
            text_stage = Some(properties);
        }
        if !properties.is_filter() {
            label_stage = Some(properties);
        }
        explained.push(ExplainedStage { text: stage.to_string(), done_by: self::placement(*placement), why });
    }
    explained
}

fn line_filter(filter: &LineFilter, placement: Placement, text_stage: Option<StageProperties<'_>>) -> String {
    let is_negated = matches!(filter.op, LineOp::NotContains | LineOp::NotRegex | LineOp::NotPattern);
    match placement {
        Placement::Store if is_negated => {
            "searched in templates and columns; filters cannot skip pages by it".to_owned()
        }
        Placement::Store => {
            "searched in templates and columns; filters skip pages without its words and long ids".to_owned()
        }
        Placement::StoreAndEngine => {
            "pattern filter: only its longest text is searched by the store".to_owned()
        }
        Placement::Engine => match text_stage {
            Some(stage) => {
                format!("line filter after {}: the line is no longer the one that is stored", stage.name)
            }
            None if filter.any.iter().any(|operand| matches!(operand, LineOperand::Ip(_))) => {
                "ip filter: addresses are compared, not texts".to_owned()
            }
            None if is_negated => "negated pattern filter: no text alone rules a line out".to_owned(),
            None => "pattern filter: no single text is in every line that passes".to_owned(),
        },
    }
}

fn join(join: &Join) -> String {
    let value = match join.label.as_str() {
        trace_id::ANY_LABEL => "trace id of each line (a label, or else in its text)".to_owned(),
        label => format!("label {label} of each line"),
    };
    format!("join: the {value} is looked up among the values of {}, which is evaluated first", join.query)
}

fn label_filter(
    filter: &LabelFilter,
    placement: Placement,
    label_stage: Option<StageProperties<'_>>,
) -> String {
    match (placement, label_stage) {
        (Placement::Store | Placement::StoreAndEngine, _) => {
            "by the index where streams have the label, else by structured metadata".to_owned()
        }
        (Placement::Engine, Some(stage)) if stage.labels == LabelEffect::Extracted => {
            format!("label filter after {}: the label comes from the line", stage.name)
        }
        (Placement::Engine, Some(stage)) => {
            format!("label filter after {}: labels were changed before", stage.name)
        }
        (Placement::Engine, None) => match filter {
            LabelFilter::Number { .. } | LabelFilter::Duration { .. } | LabelFilter::Bytes { .. } => {
                "label filter: the store compares texts, not numbers"
            }
            LabelFilter::Ip { .. } => "label filter: the store compares texts, not addresses",
            LabelFilter::Or(..) => "label filter with or: the store takes conditions that must all hold",
            LabelFilter::And(..) => "label filter: one of its conditions is not on a text",
            LabelFilter::Text(matcher) if matcher.name.starts_with("__") => {
                "label filter: the label is made by the engine"
            }
            LabelFilter::Text(_) => "label filter: the store takes conditions on two labels at most",
        }
        .to_owned(),
    }
}

/// A leaf with its grouping.
pub fn leaf(leaf: &Leaf) -> String {
    match &leaf.outer_grouping {
        Some(grouping) if grouping.labels.is_empty() && !grouping.without => {
            format!("{}, all in one", leaf.range)
        }
        Some(grouping) => format!("{}, grouped{}", leaf.range, grouping_text(grouping)),
        None => leaf.range.to_string(),
    }
}

/// The root of `plan` as a tree with one node per line.
pub fn root_tree(plan: &MetricPlan) -> Vec<String> {
    let mut lines = Vec::new();
    draw(&plan.root, "", "", &mut lines);
    lines
}

/// Appends `node` and the nodes below it. `prefix` stands before the node, `inner_prefix` before the lines
/// below it.
fn draw(node: &Node, prefix: &str, inner_prefix: &str, lines: &mut Vec<String>) {
    let (text, inner): (String, Vec<&Node>) = match node {
        Node::Scalar(number) => (format!("{number}"), vec![]),
        Node::Vector(number) => (format!("vector({number})"), vec![]),
        Node::Leaf(at) => (format!("leaf {}", at + 1), vec![]),
        Node::Aggregate { op, k, grouping, inner } => {
            let k = if *k > 0 { format!("({k})") } else { String::new() };
            let grouping = grouping.as_ref().map_or_else(String::new, grouping_text);
            (format!("{}{k}{grouping}", op.text()), vec![&**inner])
        }
        Node::Binary { op, return_bool, left, right, .. } => {
            let return_bool = if *return_bool { " bool" } else { "" };
            (format!("{}{return_bool}", op.text()), vec![&**left, &**right])
        }
        Node::Subquery { op, window, inner, .. } => (format!("{} {window}", op.text()), vec![&**inner]),
        Node::LabelReplace { inner, .. } => ("label_replace".to_owned(), vec![&**inner]),
    };
    lines.push(format!("{prefix}{text}"));
    for (at, node) in inner.iter().enumerate() {
        let is_last = at + 1 == inner.len();
        let (branch, trunk) = if is_last { ("└─ ", "   ") } else { ("├─ ", "│  ") };
        draw(node, &format!("{inner_prefix}{branch}"), &format!("{inner_prefix}{trunk}"), lines);
    }
}
