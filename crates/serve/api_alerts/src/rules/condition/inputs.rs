//! Finds the series that a rule reads before any threshold applies, such as `errors` in `errors > 5`. The whole expression is also empty
//! while all is well, so only these inputs show whether data is missing.

use api_common::outline::syntax_tree;
use query::join::Language;
use query::shared::syntax::concrete::{Kind, Node};

/// Returns the first input of each `or` alternative, joined by `or`. Later operands are ignored, because they only scale or filter the
/// first.
pub fn of(text: &str, language: Language) -> Option<String> {
    let mut inputs: indexmap::IndexSet<_> =
        first_inputs(&syntax_tree(text, language).ok()?, text).into_iter().collect();
    // Every scrape target has an `up` series, so `up` would hide that the other inputs are missing.
    if inputs.len() > 1 {
        inputs.shift_remove("up");
    }
    (!inputs.is_empty()).then(|| Vec::from_iter(inputs).join(" or "))
}

fn first_inputs<'t>(nodes: &[Node], text: &'t str) -> Vec<&'t str> {
    let text_of = |node: &Node| text.get(node.bytes.clone()).unwrap_or_default();
    let inputs_of = |node: &Node| {
        let has = |kind| node.children.iter().any(|child| child.kind == kind);
        // Keep a selector's range window, because its samples may be further apart than the lookback.
        let is_input = has(Kind::Join) || (has(Kind::Selector) && has(Kind::Window));
        match node.kind {
            Kind::Selector => vec![text_of(node)],
            Kind::Call if is_input || text_of(node).starts_with("absent") => vec![text_of(node)],
            _ => first_inputs(&node.children, text),
        }
    };
    let alternatives = nodes.split(|node| text_of(node).eq_ignore_ascii_case("or"));
    alternatives
        .filter_map(|operands| operands.iter().map(inputs_of).find(|found| !found.is_empty()))
        .flatten()
        .collect()
}
