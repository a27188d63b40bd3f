//! `/trefoil/api/v1/syntax`: the concrete syntax tree of a query. The UI's query builder and its click-to-edit actions use it, so that they
//! always parse a query as the engines do.

use api_common::error::{HttpError, HttpResult};
use api_common::outline::syntax_tree;
use api_common::params::Params;
use api_common::response::json_of;
use query::join::Language;
use query::shared::syntax::concrete::Node;
use serde::Serialize;

/// A node whose positions count UTF-16 code units, as the strings of a browser do.
#[derive(Serialize)]
struct JsonNode {
    kind: &'static str,
    from: usize,
    to: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    children: Vec<JsonNode>,
}

/// Returns the nodes at the top of the tree of `query`.
pub async fn tree(params: Params) -> HttpResult {
    base::task::run_blocking(move || answer(&params)).await
}

fn answer(params: &Params) -> HttpResult {
    let text = params.get("query");
    let name = params.get("language");
    let language = Language::from_text(name).ok_or_else(|| {
        HttpError::bad_request(format!("language is {name:?}; use one of promql, logql, traceql"))
    })?;
    let nodes = syntax_tree(text, language)?;
    let mut positions = vec![0];
    let mut units = 0;
    for c in text.chars() {
        units += c.len_utf16();
        positions.extend(std::iter::repeat_n(units, c.len_utf8()));
    }
    json_of(&json_nodes(nodes, &positions))
}

/// Converts `nodes` from byte offsets to UTF-16 offsets. `positions[i]` is the UTF-16 offset of the character
/// boundary at byte `i`.
fn json_nodes(nodes: Vec<Node>, positions: &[usize]) -> Vec<JsonNode> {
    let converted = nodes.into_iter().map(|Node { kind, bytes, value, children }| {
        let [from, to] = [bytes.start, bytes.end].map(|at| positions.get(at).copied().unwrap_or_default());
        JsonNode { kind: kind.text(), from, to, value, children: json_nodes(children, positions) }
    });
    converted.collect()
}
