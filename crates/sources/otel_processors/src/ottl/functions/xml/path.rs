//! The subset of XPath that the XML functions need.
//!
//! A step is a name, `.`, `*`, `text()`, `comment()` or an attribute. It can have conditions on position,
//! existence, equality or a substring, as in `//item[2]/@id` or `/a/b[contains(@name, 'x')]`. `Path::parse`
//! builds the steps, and `Path::select` applies each step to the results of the one before.

use super::tree::{Content, ROOT, Tree, local};
use crate::text_budget;
use base::{Error, Result};

/// Maximum number of steps in a path, including those in its predicates.
const STEPS_MAX: usize = 100;

/// A node or attribute that a path selects.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Match {
    Node(usize),
    /// An element with the name of its attribute.
    Attribute(usize, String),
}

/// A path.
#[derive(Debug)]
pub struct Path {
    is_absolute: bool,
    steps: Vec<Step>,
}

#[derive(Debug)]
struct Step {
    /// Whether the step follows `//`, so that it also applies to all descendants of the current node.
    is_deep: bool,
    test: NodeTest,
    conditions: Vec<Condition>,
}

#[derive(Debug)]
enum NodeTest {
    This,
    Element(String),
    AnyElement,
    Text,
    Comment,
    Attribute(String),
    AnyAttribute,
}

#[derive(Debug)]
enum Condition {
    /// Position among the nodes of the step with the same parent, from 1.
    Position(usize),
    Exists(Path),
    Equals(Path, String),
    Contains(Path, String),
}

impl Path {
    /// Reads a path.
    ///
    /// # Errors
    /// Invalid syntax, or an XPath feature that is not supported.
    pub fn parse(text: &str) -> Result<Self> {
        let mut parser = Parser { rest: text.trim(), steps: 0 };
        let path = parser.path()?;
        match parser.rest {
            "" => Ok(path),
            rest => {
                Err(Error::invalid(format!("the agent does not understand {rest:?} in the path {text:?}")))
            }
        }
    }

    /// Returns the nodes or attributes that the path selects, in document order.
    pub fn select(&self, tree: &Tree) -> Vec<Match> {
        self.from(tree, ROOT)
    }

    fn from(&self, tree: &Tree, node: usize) -> Vec<Match> {
        let mut found = vec![Match::Node(if self.is_absolute { ROOT } else { node })];
        for step in &self.steps {
            let mut nodes: Vec<usize> = found
                .into_iter()
                .filter_map(|found| match found {
                    Match::Node(node) => Some(node),
                    Match::Attribute(..) => None,
                })
                .collect();
            if step.is_deep {
                nodes = nodes.into_iter().flat_map(|node| tree.descendants(node)).collect();
                nodes.sort_unstable();
                nodes.dedup();
            }
            found = nodes.into_iter().flat_map(|node| step.from(tree, node)).collect();
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    /// Whether the text of any node or attribute that the path selects from `node` satisfies `test`.
    fn any_text(&self, tree: &Tree, node: usize, test: impl Fn(&str) -> bool) -> bool {
        self.from(tree, node).iter().any(|found| match found {
            Match::Node(node) => test(&tree.whole_text(*node)),
            Match::Attribute(..) => test(&tree.text_of(found)),
        })
    }
}

impl Step {
    fn from(&self, tree: &Tree, node: usize) -> Vec<Match> {
        // Nested conditions can visit a node exponentially often, so each visit is charged to the budget.
        if !text_budget::spend(size_of::<Match>() + tree.children(node).len()) {
            return Vec::new();
        }
        let attributes = |is_wanted: &dyn Fn(&str) -> bool| -> Vec<Match> {
            let Content::Element(_, attributes) = tree.content(node) else { return Vec::new() };
            let names = attributes.iter().map(|(name, _)| name).filter(|name| is_wanted(name));
            names.map(|name| Match::Attribute(node, name.clone())).collect()
        };
        let children = |is_wanted: &dyn Fn(&Content) -> bool| -> Vec<Match> {
            let children = tree.children(node).iter().filter(|child| is_wanted(tree.content(**child)));
            children.map(|child| Match::Node(*child)).collect()
        };
        let mut found = match &self.test {
            NodeTest::This => vec![Match::Node(node)],
            NodeTest::Attribute(wanted) => attributes(&|name| name == wanted || local(name) == wanted),
            NodeTest::AnyAttribute => attributes(&|_| true),
            NodeTest::Text => children(&|content| matches!(content, Content::Text(_))),
            NodeTest::Comment => children(&|content| matches!(content, Content::Comment(_))),
            NodeTest::AnyElement => children(&|content| matches!(content, Content::Element(..))),
            NodeTest::Element(wanted) => children(
                &|content| matches!(content, Content::Element(name, _) if name == wanted || local(name) == wanted),
            ),
        };
        for condition in &self.conditions {
            let mut position = 0;
            found.retain(|found| {
                position += 1;
                let Match::Node(node) = found else { return matches!(condition, Condition::Position(1)) };
                match condition {
                    Condition::Position(wanted) => position == *wanted,
                    Condition::Exists(path) => !path.from(tree, *node).is_empty(),
                    Condition::Equals(path, value) => path.any_text(tree, *node, |text| text == value),
                    Condition::Contains(path, part) => path.any_text(tree, *node, |text| text.contains(part)),
                }
            });
        }
        found
    }
}

struct Parser<'t> {
    rest: &'t str,
    steps: usize,
}

impl<'t> Parser<'t> {
    fn take(&mut self, mark: &str) -> bool {
        self.rest = self.rest.trim_start();
        let rest = self.rest.strip_prefix(mark);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn expect(&mut self, mark: &str) -> Result<()> {
        if self.take(mark) {
            Ok(())
        } else {
            Err(Error::invalid(format!("{mark:?} is expected before {:?}", self.rest)))
        }
    }

    fn name(&mut self) -> &'t str {
        let is_part = |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | '-' | '.' | ':');
        let end = self.rest.find(|letter| !is_part(letter)).unwrap_or(self.rest.len());
        let (name, rest) = self.rest.split_at(end);
        self.rest = rest;
        name
    }

    fn path(&mut self) -> Result<Path> {
        let mut is_deep = self.take("//");
        let is_absolute = is_deep || self.take("/");
        let mut steps = Vec::new();
        while let Some(step) = self.step(is_deep)? {
            steps.push(step);
            is_deep = self.take("//");
            if !is_deep && !self.take("/") {
                break;
            }
        }
        if steps.is_empty() && !is_absolute {
            return Err(Error::invalid(format!("a path is expected before {:?}", self.rest)));
        }
        Ok(Path { is_absolute, steps })
    }

    fn step(&mut self, is_deep: bool) -> Result<Option<Step>> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            return Err(Error::invalid(format!("the path has more than {STEPS_MAX} steps")));
        }
        let test = if self.take("text()") {
            NodeTest::Text
        } else if self.take("comment()") {
            NodeTest::Comment
        } else if self.take("*") {
            NodeTest::AnyElement
        } else if self.take("@") {
            if self.take("*") { NodeTest::AnyAttribute } else { NodeTest::Attribute(self.name().to_owned()) }
        } else {
            match self.name() {
                "" => return Ok(None),
                "." => NodeTest::This,
                other if other.starts_with("..") || other.contains("::") => {
                    return Err(Error::invalid(format!(
                        "the agent does not have the step {other:?} of paths"
                    )));
                }
                name => NodeTest::Element(name.to_owned()),
            }
        };
        let mut conditions = Vec::new();
        while self.take("[") {
            conditions.push(self.condition()?);
            self.expect("]")?;
        }
        Ok(Some(Step { is_deep, test, conditions }))
    }

    fn condition(&mut self) -> Result<Condition> {
        self.rest = self.rest.trim_start();
        let digits = self.rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(self.rest.len());
        if digits > 0 {
            let (number, rest) = self.rest.split_at(digits);
            self.rest = rest;
            return number
                .parse()
                .map(Condition::Position)
                .map_err(|_| Error::invalid(format!("{number} is no position")));
        }
        if self.rest.starts_with('/') {
            return Err(Error::invalid("a condition must begin at its element, as in [./name]"));
        }
        if self.take("contains(") {
            let path = self.path()?;
            self.expect(",")?;
            let part = self.literal()?;
            self.expect(")")?;
            return Ok(Condition::Contains(path, part));
        }
        let path = self.path()?;
        Ok(if self.take("=") { Condition::Equals(path, self.literal()?) } else { Condition::Exists(path) })
    }

    fn literal(&mut self) -> Result<String> {
        self.rest = self.rest.trim_start();
        let quote = self.rest.chars().next().filter(|quote| matches!(quote, '\'' | '"'));
        let parts = quote.and_then(|quote| self.rest[1..].split_once(quote));
        let (text, rest) = parts
            .ok_or_else(|| Error::invalid(format!("a text in quotes is expected before {:?}", self.rest)))?;
        self.rest = rest;
        Ok(text.to_owned())
    }
}
