//! Parser of templates. Grammar and error texts match the Go package `text/template/parse`.

mod pipeline;

use super::functions::FunctionTable;
use super::lex::{Keyword, Kind, Token, tokens};
use super::tree::{Branch, Node};
use crate::go;
use base::{Error, Result};

/// Deepest nesting of blocks and of pipelines in parentheses.
const DEPTH_MAX: usize = 100;

/// Template with the templates that it defines, by name.
pub(super) struct ParsedTemplate {
    pub(super) root: Vec<Node>,
    pub(super) definitions: Vec<(String, Vec<Node>)>,
}

/// Parses a template that can call `functions`. `name` is its name in error texts.
///
/// # Errors
/// Texts of Go: `template: name:1: unclosed action`.
pub(super) fn parse(name: &str, text: &str, functions: FunctionTable) -> Result<ParsedTemplate> {
    let mut parser = Parser {
        name,
        functions,
        tokens: tokens(text),
        at: 0,
        variables: vec!["$".to_owned()],
        range_depth: 0,
        depth: 0,
        action_line: 0,
        definitions: Vec::new(),
    };
    let root = parser.root()?;
    Ok(ParsedTemplate { root, definitions: parser.definitions })
}

struct Parser<'a> {
    name: &'a str,
    functions: FunctionTable,
    tokens: Vec<Token>,
    at: usize,
    /// Names of the variables in scope.
    variables: Vec<String>,
    range_depth: usize,
    depth: usize,
    /// Line of the current action, for errors about an unclosed one; 0 outside of actions.
    action_line: usize,
    definitions: Vec<(String, Vec<Node>)>,
}

/// Keyword that ends a list of nodes.
enum ListEnd {
    Else,
    End,
}

impl ListEnd {
    fn text(&self) -> &'static str {
        match self {
            Self::Else => "{{else}}",
            Self::End => "{{end}}",
        }
    }
}

enum Item {
    Node(Node),
    ListEnd(ListEnd),
}

impl Parser<'_> {
    /// Returns the next token without consuming it. At the end of the input, it keeps returning the last token.
    fn peek(&self) -> &Token {
        &self.tokens[self.at.min(self.tokens.len() - 1)]
    }

    fn next(&mut self) -> Token {
        let token = self.peek().clone();
        self.at += 1;
        token
    }

    fn peek_past_space(&mut self) -> &Token {
        while self.peek().kind == Kind::Space {
            self.at += 1;
        }
        self.peek()
    }

    fn next_past_space(&mut self) -> Token {
        self.peek_past_space();
        self.next()
    }

    fn error<T>(&self, message: &str) -> Result<T> {
        // Like Go, reports the line of the last token that was read.
        let last = self.tokens.get(self.at.saturating_sub(1)).or(self.tokens.last());
        Err(Error::invalid(format!(
            "template: {}:{}: {message}",
            self.name,
            last.map_or(1, |token| token.line)
        )))
    }

    fn unexpected<T>(&self, token: &Token, context: &str) -> Result<T> {
        if token.kind != Kind::Error {
            return self.error(&format!("unexpected {token} in {context}"));
        }
        let mut extra = String::new();
        if self.action_line != 0 && self.action_line != token.line {
            let start = format!(" started at {}:{}", self.name, self.action_line);
            extra = if token.text.ends_with(" action") { start } else { format!(" in action{start}") };
        }
        self.error(&format!("{}{extra}", token.text))
    }

    fn expect(&mut self, kind: Kind, context: &str) -> Result<Token> {
        let token = self.next_past_space();
        if token.kind == kind { Ok(token) } else { self.unexpected(&token, context) }
    }

    fn nested<T>(&mut self, inner: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if self.depth == DEPTH_MAX {
            return self.error(&format!("nested deeper than {DEPTH_MAX}"));
        }
        self.depth += 1;
        let result = inner(self);
        self.depth -= 1;
        result
    }

    fn root(&mut self) -> Result<Vec<Node>> {
        let mut nodes = Vec::new();
        while self.peek().kind != Kind::End {
            if self.peek().kind == Kind::LeftDelim {
                let start = self.at;
                self.next();
                if self.next_past_space().kind == Kind::Keyword(Keyword::Define) {
                    self.definition()?;
                    continue;
                }
                self.at = start;
            }
            match self.text_or_action()? {
                Item::Node(node) => nodes.push(node),
                Item::ListEnd(list_end) => return self.error(&format!("unexpected {}", list_end.text())),
            }
        }
        Ok(nodes)
    }

    fn definition(&mut self) -> Result<()> {
        const CONTEXT: &str = "define clause";
        let token = self.next_past_space();
        let name = self.template_name(&token, CONTEXT)?;
        self.expect(Kind::RightDelim, CONTEXT)?;
        let list = self.template_body(CONTEXT)?;
        self.define(name, list)
    }

    /// Reads the body of a defined template, which cannot use the variables around it.
    fn template_body(&mut self, context: &str) -> Result<Vec<Node>> {
        let variables = std::mem::replace(&mut self.variables, vec!["$".to_owned()]);
        let range_depth = std::mem::take(&mut self.range_depth);
        let (list, list_end) = self.nested(Self::nodes)?;
        self.variables = variables;
        self.range_depth = range_depth;
        match list_end {
            ListEnd::End => Ok(list),
            ListEnd::Else => self.error(&format!("unexpected {} in {context}", list_end.text())),
        }
    }

    /// Adds a named template. An empty definition, which has only whitespace, gives way to any other. Two
    /// non-empty ones are an error.
    fn define(&mut self, name: String, list: Vec<Node>) -> Result<()> {
        let is_empty = |list: &[Node]| {
            list.iter().all(|node| matches!(node, Node::Text(text) if text.trim().is_empty()))
        };
        match self.definitions.iter_mut().find(|(known, _)| *known == name) {
            None => self.definitions.push((name, list)),
            Some((_, known)) if is_empty(known) => *known = list,
            Some(_) if is_empty(&list) => {}
            Some(_) => {
                return self
                    .error(&format!("template: multiple definition of template {}", go::quote(&name)));
            }
        }
        Ok(())
    }

    fn template_name(&mut self, token: &Token, context: &str) -> Result<String> {
        if !matches!(token.kind, Kind::String | Kind::RawString) {
            return self.unexpected(token, context);
        }
        match go::unquote(&token.text) {
            Some(name) => Ok(name),
            None => self.error("invalid syntax"),
        }
    }

    /// Reads nodes up to `{{end}}` or `{{else}}`.
    fn nodes(&mut self) -> Result<(Vec<Node>, ListEnd)> {
        let mut nodes = Vec::new();
        while self.peek_past_space().kind != Kind::End {
            match self.text_or_action()? {
                Item::Node(node) => nodes.push(node),
                Item::ListEnd(list_end) => return Ok((nodes, list_end)),
            }
        }
        self.next();
        self.error("unexpected EOF")
    }

    fn text_or_action(&mut self) -> Result<Item> {
        let token = self.next_past_space();
        match token.kind {
            Kind::Text => Ok(Item::Node(Node::Text(token.text))),
            Kind::LeftDelim => {
                self.action_line = token.line;
                let item = self.action();
                self.action_line = 0;
                item
            }
            _ => self.unexpected(&token, "input"),
        }
    }

    fn action(&mut self) -> Result<Item> {
        let token = self.next_past_space();
        let Kind::Keyword(keyword) = token.kind else {
            self.at -= 1;
            return Ok(Item::Node(Node::Action(self.pipeline("command", Kind::RightDelim)?)));
        };
        Ok(Item::Node(match keyword {
            Keyword::Block => self.block()?,
            Keyword::Break => self.loop_control("{{break}}", Node::Break)?,
            Keyword::Continue => self.loop_control("{{continue}}", Node::Continue)?,
            Keyword::Else => {
                // For `{{else if …}}` and `{{else with …}}`, leave the keyword to `branch_body`.
                let next = self.peek_past_space().kind;
                if !matches!(next, Kind::Keyword(Keyword::If | Keyword::With)) {
                    self.expect(Kind::RightDelim, "else")?;
                }
                return Ok(Item::ListEnd(ListEnd::Else));
            }
            Keyword::End => {
                self.expect(Kind::RightDelim, "end")?;
                return Ok(Item::ListEnd(ListEnd::End));
            }
            Keyword::If => Node::If(self.branch("if")?),
            Keyword::With => Node::With(self.branch("with")?),
            Keyword::Range => Node::Range(self.branch("range")?),
            Keyword::Template => self.template()?,
            Keyword::Dot | Keyword::Nil => {
                self.at -= 1;
                Node::Action(self.pipeline("command", Kind::RightDelim)?)
            }
            Keyword::Define => return self.unexpected(&token, "command"),
        }))
    }

    fn loop_control(&mut self, name: &str, node: Node) -> Result<Node> {
        self.expect(Kind::RightDelim, name)?;
        if self.range_depth == 0 {
            return self.error(&format!("{name} outside {{{{range}}}}"));
        }
        Ok(node)
    }

    fn block(&mut self) -> Result<Node> {
        const CONTEXT: &str = "block clause";
        let token = self.next_past_space();
        let name = self.template_name(&token, CONTEXT)?;
        let pipeline = self.pipeline(CONTEXT, Kind::RightDelim)?;
        let list = self.template_body(CONTEXT)?;
        self.define(name.clone(), list)?;
        Ok(Node::Template(token.pos, name, Some(pipeline)))
    }

    fn template(&mut self) -> Result<Node> {
        const CONTEXT: &str = "template clause";
        let token = self.next_past_space();
        let name = self.template_name(&token, CONTEXT)?;
        if self.next_past_space().kind == Kind::RightDelim {
            return Ok(Node::Template(token.pos, name, None));
        }
        self.at -= 1;
        Ok(Node::Template(token.pos, name, Some(self.pipeline(CONTEXT, Kind::RightDelim)?)))
    }

    /// Reads the rest of `{{if}}`, `{{with}}` or `{{range}}`.
    fn branch(&mut self, context: &str) -> Result<Branch> {
        let scope = self.variables.len();
        let branch = self.nested(|parser| parser.branch_body(context));
        self.variables.truncate(scope);
        branch
    }

    fn branch_body(&mut self, context: &str) -> Result<Branch> {
        let pipeline = self.pipeline(context, Kind::RightDelim)?;
        self.range_depth += usize::from(context == "range");
        let (list, list_end) = self.nodes()?;
        self.range_depth -= usize::from(context == "range");
        if let ListEnd::End = list_end {
            return Ok(Branch { pipeline, list, else_list: None });
        }
        // `{{else if b}}` means `{{else}}{{if b}}` with a common `{{end}}`.
        let else_list = match (context, self.peek().kind) {
            ("if", Kind::Keyword(Keyword::If)) => {
                self.next();
                vec![Node::If(self.branch("if")?)]
            }
            ("with", Kind::Keyword(Keyword::With)) => {
                self.next();
                vec![Node::With(self.branch("with")?)]
            }
            _ => {
                let (else_list, list_end) = self.nodes()?;
                if let ListEnd::Else = list_end {
                    return self.error(&format!("expected end; found {}", list_end.text()));
                }
                else_list
            }
        };
        Ok(Branch { pipeline, list, else_list: Some(else_list) })
    }
}
