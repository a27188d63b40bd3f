//! The concrete syntax tree of a query: all tokens with their positions, in a form shared by LogQL, PromQL
//! and TraceQL. An editor uses it to change one part of a query while keeping the layout and comments of the
//! rest.
//!
//! Operands and their operators are siblings, so [`super::MAX_NESTING`] bounds the depth.

use std::ops::Range;

crate::words! {
    /// The role of a node.
    Kind {
        /// A name, a number, an operator or a bracket.
        Token = "token",
        String = "string",
        /// An attribute or an intrinsic of TraceQL.
        Field = "field",
        /// The text of a join, which is not split further.
        Join = "join",
        /// Braces with their content, and the name of a metric.
        Selector = "selector",
        /// One condition on a label.
        Matcher = "matcher",
        /// A stage of a pipeline with its `|`, or a line filter.
        Stage = "stage",
        /// A function or an aggregation of PromQL or LogQL.
        Call = "call",
        /// `by (…)` or `without (…)`.
        Grouping = "grouping",
        /// `[5m]` or `[1h:1m]`.
        Window = "window",
        Parentheses = "parentheses",
    }
}

/// A token, or a part of a query that consists of tokens.
#[derive(Debug)]
pub struct Node {
    pub kind: Kind,
    /// The position in the text.
    pub bytes: Range<usize>,
    /// The content of a string.
    pub value: Option<String>,
    pub children: Vec<Node>,
}

/// Builds the tree during parsing. The default recorder is disabled, so that running a query does not pay for building a tree.
#[derive(Debug, Default)]
pub struct Recorder(Option<Vec<Node>>);

impl Recorder {
    /// Creates a recorder that keeps nodes.
    pub fn enabled() -> Self {
        Self(Some(Vec::new()))
    }

    /// Adds a token that the parser has consumed.
    pub fn token(&mut self, kind: Kind, bytes: Range<usize>, value: impl FnOnce() -> Option<String>) {
        if let Some(nodes) = &mut self.0 {
            nodes.push(Node { kind, bytes, value: value(), children: Vec::new() });
        }
    }

    /// Adds the `len` bytes after the last token as a join.
    pub fn join(&mut self, len: usize) {
        let start = self.0.as_ref().and_then(|nodes| nodes.last()).map_or(0, |last| last.bytes.end);
        self.token(Kind::Join, start..start + len, || None);
    }

    /// Marks the start of a node for [`Self::wrap`].
    pub fn mark(&self) -> usize {
        self.0.as_ref().map_or(0, Vec::len)
    }

    /// Wraps the nodes added since `mark` in a new parent node. Does nothing if there are none.
    pub fn wrap(&mut self, mark: usize, kind: Kind) {
        let Some(nodes) = &mut self.0 else { return };
        let (Some(first), Some(last)) = (nodes.get(mark), nodes.last()) else { return };
        let bytes = first.bytes.start..last.bytes.end;
        let children = nodes.split_off(mark);
        nodes.push(Node { kind, bytes, value: None, children });
    }

    /// Returns the nodes at the top of the tree.
    pub fn finish(self) -> Vec<Node> {
        self.0.unwrap_or_default()
    }
}
