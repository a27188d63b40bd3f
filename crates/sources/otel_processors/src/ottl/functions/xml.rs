//! Functions that parse and edit XML strings.

mod path;
mod tree;

use super::function;
use crate::data::UniquePairs;
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::Value;
use crate::text_budget;
use base::{Error, Result};
use path::{Match, Path};
use std::collections::HashMap;
use tree::{Content, ROOT, Tree};
use wire::otlp::value::AnyValue;

/// Maximum number of bytes that one call may insert.
const INSERTED_BYTES_MAX: usize = 16 << 20;

pub const FUNCTIONS: &[Function] = &[
    function("ParseXML", "target", |call, ctx| {
        let tree = Tree::parse(&call.text(0, ctx)?)?;
        Ok(Value::Any(described(&tree, tree.top()?)))
    }),
    function("ParseSimplifiedXML", "target", |call, ctx| {
        let tree = Tree::parse(&call.text(0, ctx)?)?;
        tree.top()?;
        Ok(Value::Any(AnyValue::Map(match simplified(&tree, ROOT) {
            Some(AnyValue::Map(pairs)) => pairs,
            _ => Vec::new(),
        })))
    }),
    function("GetXML", "target xpath", |call, ctx| {
        let (tree, found) = select(call, ctx, "/")?;
        let texts = found.into_iter().map(|found| tree.text_of(&found));
        Ok(Value::text(texts.take_while(|text| text_budget::spend(text.len())).collect::<String>()))
    }),
    function("RemoveXML", "target xpath", |call, ctx| {
        let (mut tree, found) = select(call, ctx, "/")?;
        found.into_iter().for_each(|found| tree.remove(found));
        Ok(Value::text(tree.to_string()))
    }),
    function("InsertXML", "target xpath value", |call, ctx| {
        let (mut tree, found) = select(call, ctx, "/")?;
        let value = call.text(2, ctx)?;
        let new = Tree::parse(&value)?;
        if found.len().saturating_mul(value.len()) > INSERTED_BYTES_MAX {
            return Err(Error::invalid(format!(
                "InsertXML: more than {INSERTED_BYTES_MAX} bytes would be inserted"
            )));
        }
        for found in found {
            match found {
                Match::Node(node) if tree.can_have_children(node) => tree.insert(node, &new),
                _ => return Err(Error::invalid("InsertXML: only elements can get others")),
            }
        }
        Ok(Value::text(tree.to_string()))
    }),
    function("ConvertAttributesToElementsXML", "target xpath?", |call, ctx| {
        let (mut tree, found) = select(call, ctx, "/")?;
        for element in elements_within(&tree, found) {
            for (name, value) in tree.take_attributes(element) {
                let new = tree.add(element, Content::Element(name, Vec::new()));
                tree.add(new, Content::Text(value));
            }
        }
        Ok(Value::text(tree.to_string()))
    }),
    function("ConvertTextToElementsXML", "target xpath? element_name?", |call, ctx| {
        let name = call.text_or(2, "value", ctx)?.into_owned();
        let (mut tree, found) = select(call, ctx, "/")?;
        for element in elements_within(&tree, found) {
            if tree.has_elements(element) {
                text_budget::reserve(tree.children(element).len(), name.len())?;
                tree.wrap_texts(element, &name);
            }
        }
        Ok(Value::text(tree.to_string()))
    }),
];

/// Parses the XML in the first argument, and returns the tree with the matches of the XPath in the second argument.
fn select<'a>(
    call: &'a Call,
    ctx: &mut EvalContext<'_, 'a>,
    default: &'static str,
) -> Result<(Tree, Vec<Match>)> {
    let text = call.text(0, ctx)?;
    let path = call.text_or(1, default, ctx)?;
    let wrong = |error: Error| Error::invalid(format!("{}: {error}", call.function.name));
    let tree = Tree::parse(&text).map_err(wrong)?;
    let found = Path::parse(&path).map_err(wrong)?.select(&tree);
    Ok((tree, found))
}

/// The elements that were found, with all elements in them.
fn elements_within(tree: &Tree, found: Vec<Match>) -> Vec<usize> {
    let nodes = found.into_iter().filter_map(|found| match found {
        Match::Node(node) => Some(node),
        Match::Attribute(..) => None,
    });
    let mut nodes: Vec<usize> = nodes.flat_map(|node| tree.descendants(node)).collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes.retain(|node| matches!(tree.content(*node), Content::Element(..)));
    nodes
}

fn text(text: &str) -> AnyValue<'static> {
    AnyValue::String(text.as_bytes().to_vec().into())
}

/// An element with its tag, attributes, text and children.
fn described(tree: &Tree, element: usize) -> AnyValue<'static> {
    let mut pairs = UniquePairs::default();
    let Content::Element(name, attributes) = tree.content(element) else { return AnyValue::Empty };
    pairs.set(b"tag".into(), text(tree::local(name)));
    if !attributes.is_empty() {
        let mut own = UniquePairs::default();
        for (name, value) in attributes {
            own.set(tree::local(name).as_bytes().to_vec().into(), text(value));
        }
        pairs.set(b"attributes".into(), AnyValue::Map(own.build()));
    }
    let content = tree.own_text(element);
    if !content.is_empty() {
        pairs.set(b"content".into(), text(&content));
    }
    let children: Vec<_> = tree.elements(element).map(|child| described(tree, child)).collect();
    if !children.is_empty() {
        pairs.set(b"children".into(), AnyValue::Array(children));
    }
    AnyValue::Map(pairs.build())
}

/// Returns the text of an element that has no child elements, or `None` if that text is empty. Otherwise
/// returns a map of the children by name, in which a repeated name becomes a list: `<a>1</a><a>2</a>` gives
/// `{"a": ["1", "2"]}`.
fn simplified(tree: &Tree, element: usize) -> Option<AnyValue<'static>> {
    if !tree.has_elements(element) {
        let content = tree.own_text(element);
        return (!content.is_empty()).then(|| text(&content));
    }
    let mut names: Vec<&str> = Vec::new();
    let mut values: HashMap<&str, (usize, Vec<AnyValue<'static>>)> = HashMap::new();
    for child in tree.elements(element) {
        let Content::Element(name, _) = tree.content(child) else { continue };
        let (count, found) = values.entry(tree::local(name)).or_insert_with(|| {
            names.push(tree::local(name));
            (0, Vec::new())
        });
        *count += 1;
        found.extend(simplified(tree, child));
    }
    let mut pairs = UniquePairs::default();
    for name in names {
        let Some((count, mut found)) = values.remove(name).filter(|(_, found)| !found.is_empty()) else {
            continue;
        };
        let value = if count == 1 { found.remove(0) } else { AnyValue::Array(found) };
        pairs.set(name.as_bytes().to_vec().into(), value);
    }
    Some(AnyValue::Map(pairs.build()))
}

#[cfg(test)]
mod tests;
