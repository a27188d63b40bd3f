//! A document of XML as a tree that can be changed.

use super::path::Match;
use crate::text_budget;
use base::{Error, Result};
use quick_xml::XmlVersion;
use quick_xml::escape::escape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::reader::Reader;
use std::fmt;

/// Deepest nesting of elements.
const DEPTH_MAX: usize = 200;

/// The index of the document node, which is the parent of the top-level elements.
pub const ROOT: usize = 0;

/// Content of a node.
#[derive(Clone, Debug)]
pub enum Content {
    Document,
    /// Name and attributes.
    Element(String, Vec<(String, String)>),
    Text(String),
    Comment(String),
    /// Declarations and instructions, as they are written.
    Other(String),
    Removed,
}

/// Nodes in the order of the document. New ones are at the end.
#[derive(Debug)]
pub struct Tree {
    nodes: Vec<Node>,
}

#[derive(Debug)]
struct Node {
    content: Content,
    children: Vec<usize>,
}

/// A name without the prefix of its namespace.
pub fn local(name: &str) -> &str {
    name.rsplit(':').next().unwrap_or(name)
}

impl Tree {
    /// Reads a document, or several elements beside each other.
    ///
    /// # Errors
    /// A text that is no XML, or nested too deep.
    pub fn parse(text: &str) -> Result<Self> {
        let wrong = |error: &dyn fmt::Display| Error::invalid(format!("the text is no XML: {error}"));
        let mut tree = Self { nodes: vec![Node { content: Content::Document, children: Vec::new() }] };
        let mut reader = Reader::from_str(text);
        let mut open = vec![ROOT];
        let mut has_element = false;
        loop {
            let parent = open.last().copied().unwrap_or(ROOT);
            match reader.read_event().map_err(|error| wrong(&error))? {
                Event::Start(start) => {
                    if open.len() > DEPTH_MAX {
                        return Err(Error::invalid(format!(
                            "the elements are nested deeper than {DEPTH_MAX}"
                        )));
                    }
                    open.push(tree.add(parent, element(&start).map_err(|error| wrong(&error))?));
                    has_element = true;
                }
                Event::Empty(start) => {
                    tree.add(parent, element(&start).map_err(|error| wrong(&error))?);
                    has_element = true;
                }
                Event::End(_) => drop(open.pop()),
                Event::Text(text) => tree.add_text(parent, &text.xml10_content()),
                Event::CData(text) => tree.add_text(parent, &text.xml10_content()),
                Event::GeneralRef(reference) => {
                    let letter = reference.resolve_char_ref().map_err(|error| wrong(&error))?;
                    let text = match (letter, &*reference) {
                        (Some(letter), _) => letter.to_string(),
                        (_, "lt") => "<".to_owned(),
                        (_, "gt") => ">".to_owned(),
                        (_, "amp") => "&".to_owned(),
                        (_, "apos") => "'".to_owned(),
                        (_, "quot") => "\"".to_owned(),
                        (_, other) => return Err(wrong(&format!("there is no entity {other:?}"))),
                    };
                    tree.add_text(parent, &text);
                }
                Event::Comment(text) => {
                    tree.add(parent, Content::Comment(text.into_inner().into_owned()));
                }
                Event::Decl(text) => {
                    tree.add(parent, Content::Other(format!("<?{}?>", &*text)));
                }
                Event::PI(text) => {
                    tree.add(parent, Content::Other(format!("<?{}?>", &*text)));
                }
                Event::DocType(text) => {
                    tree.add(parent, Content::Other(format!("<!DOCTYPE {}>", &*text)));
                }
                Event::Eof if open.len() > 1 => return Err(wrong(&"an element has no end")),
                Event::Eof if !has_element => return Err(wrong(&"it has no element")),
                Event::Eof => return Ok(tree),
            }
        }
    }

    /// The first element.
    pub fn top(&self) -> Result<usize> {
        self.elements(ROOT).next().ok_or_else(|| Error::invalid("the text is no XML: it has no element"))
    }

    pub fn content(&self, node: usize) -> &Content {
        &self.nodes[node].content
    }

    pub fn children(&self, node: usize) -> &[usize] {
        &self.nodes[node].children
    }

    pub fn elements(&self, node: usize) -> impl Iterator<Item = usize> {
        let is_element = |child: &usize| matches!(self.nodes[*child].content, Content::Element(..));
        self.nodes[node].children.iter().copied().filter(is_element)
    }

    pub fn has_elements(&self, node: usize) -> bool {
        self.elements(node).next().is_some()
    }

    pub fn can_have_children(&self, node: usize) -> bool {
        matches!(self.nodes[node].content, Content::Document | Content::Element(..))
    }

    /// A node with all nodes in it.
    pub fn descendants(&self, node: usize) -> Vec<usize> {
        let mut found = Vec::new();
        let mut open = vec![node];
        while let Some(node) = open.pop().filter(|_| text_budget::spend(size_of::<usize>())) {
            found.push(node);
            open.extend(self.nodes[node].children.iter().rev());
        }
        found
    }

    /// The texts directly in an element, without spaces around them.
    pub fn own_text(&self, element: usize) -> String {
        let texts =
            self.nodes[element].children.iter().filter_map(|child| match &self.nodes[*child].content {
                Content::Text(text) => Some(text.trim()),
                _ => None,
            });
        texts.collect()
    }

    /// All texts in a node.
    pub fn whole_text(&self, node: usize) -> String {
        let texts = self.descendants(node).into_iter().filter_map(|node| match &self.nodes[node].content {
            Content::Text(text) => Some(text.as_str()),
            _ => None,
        });
        texts.collect()
    }

    pub fn add(&mut self, parent: usize, content: Content) -> usize {
        let new = self.nodes.len();
        self.nodes.push(Node { content, children: Vec::new() });
        self.nodes[parent].children.push(new);
        new
    }

    /// Adds text, appending it to the previous child if that is also text.
    fn add_text(&mut self, parent: usize, text: &str) {
        let last = self.nodes[parent].children.last().copied();
        if let Some(Content::Text(before)) = last.map(|last| &mut self.nodes[last].content) {
            before.push_str(text);
        } else if parent != ROOT || !text.trim().is_empty() || self.nodes.len() > 1 {
            self.add(parent, Content::Text(text.to_owned()));
        }
    }

    /// Adds the content of another document to a node.
    pub fn insert(&mut self, node: usize, other: &Self) {
        // The root of `other` is not copied, so its node `i` gets the index `first + i`.
        let first = self.nodes.len() - 1;
        let places = |children: &[usize]| children.iter().map(|child| first + child).collect::<Vec<_>>();
        let copy = |inner: &Node| Node { content: inner.content.clone(), children: places(&inner.children) };
        self.nodes.extend(other.nodes[1..].iter().map(copy));
        let new = places(&other.nodes[ROOT].children);
        self.nodes[node].children.extend(new);
    }

    pub fn remove(&mut self, found: Match) {
        match found {
            Match::Node(node) => self.nodes[node].content = Content::Removed,
            Match::Attribute(node, name) => {
                if let Content::Element(_, attributes) = &mut self.nodes[node].content {
                    attributes.retain(|(other, _)| *other != name);
                }
            }
        }
    }

    pub fn take_attributes(&mut self, element: usize) -> Vec<(String, String)> {
        match &mut self.nodes[element].content {
            Content::Element(_, attributes) => std::mem::take(attributes),
            _ => Vec::new(),
        }
    }

    /// Wraps each non-blank text child of `element` in a new element called `name`.
    pub fn wrap_texts(&mut self, element: usize, name: &str) {
        for at in 0..self.nodes[element].children.len() {
            let child = self.nodes[element].children[at];
            let is_text =
                matches!(&self.nodes[child].content, Content::Text(text) if !text.trim().is_empty());
            if is_text {
                let new = self.nodes.len();
                let content = Content::Element(name.to_owned(), Vec::new());
                self.nodes.push(Node { content, children: vec![child] });
                self.nodes[element].children[at] = new;
            }
        }
    }

    /// Returns the value of a matched attribute or text node, or the XML of any other matched node.
    pub fn text_of(&self, found: &Match) -> String {
        match found {
            Match::Attribute(node, name) => match &self.nodes[*node].content {
                Content::Element(_, attributes) => {
                    let found = attributes.iter().find(|(other, _)| other == name);
                    found.map(|(_, value)| value.clone()).unwrap_or_default()
                }
                _ => String::new(),
            },
            Match::Node(node) => match &self.nodes[*node].content {
                Content::Text(text) => text.clone(),
                _ => {
                    let mut out = String::new();
                    self.write(*node, &mut out);
                    out
                }
            },
        }
    }

    fn write(&self, node: usize, out: &mut String) {
        let children =
            |out: &mut String| self.nodes[node].children.iter().for_each(|child| self.write(*child, out));
        match &self.nodes[node].content {
            Content::Document => children(out),
            Content::Element(name, attributes) => {
                *out += &format!("<{name}");
                attributes.iter().for_each(|(name, value)| *out += &format!(" {name}=\"{}\"", escape(value)));
                out.push('>');
                children(out);
                *out += &format!("</{name}>");
            }
            Content::Text(text) => *out += &quick_xml::escape::partial_escape(text),
            Content::Comment(text) => *out += &format!("<!--{text}-->"),
            Content::Other(text) => *out += text,
            Content::Removed => {}
        }
    }
}

impl fmt::Display for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = String::new();
        self.write(ROOT, &mut out);
        f.write_str(&out)
    }
}

fn element(start: &BytesStart<'_>) -> Result<Content, quick_xml::Error> {
    let mut attributes = Vec::new();
    for attribute in start.attributes() {
        let attribute = attribute?;
        let value = attribute.normalized_value(XmlVersion::Implicit1_0)?.into_owned();
        attributes.push((attribute.key.as_ref().to_owned(), value));
    }
    Ok(Content::Element(start.name().as_ref().to_owned(), attributes))
}
