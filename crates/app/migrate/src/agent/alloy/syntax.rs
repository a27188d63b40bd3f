//! Parses Alloy's configuration syntax: blocks with attributes, whose values are expressions.
//!
//! `tokens` splits the text, and `Parser` reads the tokens by recursive descent. Operators and accesses
//! become calls, so `a + b[0]` is a call of `+` with `a` and a call of `[]`.

use anyhow::{Result, bail};
use serde_json::{Number, Value};

/// Deepest nesting of blocks and expressions.
const DEPTH_MAX: usize = 64;

/// Name of the pseudo-function that represents access to a field or an item.
pub const ACCESS: &str = "[]";

/// Maximum number of operators that may follow a value. Each operator adds one level of nesting.
const OPERATORS_MAX: usize = 1000;

/// Maximum number of names in a path. Each may become a level of nested values.
const PATH_PARTS_MAX: usize = 64;

/// Splits `path` at each point where a component name or value name can end. For `a.b`, it yields
/// `("a", ".b")` and `("a.b", "")`. Modules can make a path longer than any in a file, but they cannot make a
/// name longer.
pub fn prefixes(path: &str) -> impl Iterator<Item = (&str, &str)> {
    let ends = path.match_indices('.').map(|(end, _)| end).chain([path.len()]);
    ends.take(PATH_PARTS_MAX).map(|end| path.split_at(end))
}

/// A block such as `loki.write "default" { … }`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Block {
    /// The dotted name, such as `loki.write`.
    pub name: String,
    /// Label; empty if it has none.
    pub label: String,
    /// Attributes in their order.
    pub attributes: Vec<(String, Expression)>,
    /// The nested blocks.
    pub blocks: Vec<Block>,
}

/// A value before its references are resolved.
#[derive(Clone, Debug, PartialEq)]
pub enum Expression {
    /// A number, text, boolean or null.
    Literal(Value),
    /// A path such as `loki.write.default.receiver`.
    Reference(String),
    /// A call of a function; operators are functions, too.
    Call(String, Vec<Expression>),
    /// A list.
    List(Vec<Expression>),
    /// An object.
    Object(Vec<(String, Expression)>),
}

impl Block {
    /// The attribute `name`.
    pub fn attribute(&self, name: &str) -> Option<&Expression> {
        self.attributes.iter().find(|(other, _)| other == name).map(|(_, value)| value)
    }

    /// The blocks called `name` inside of this one.
    pub fn inner<'b>(&'b self, name: &'b str) -> impl Iterator<Item = &'b Self> {
        self.blocks.iter().filter(move |block| block.name == name)
    }
}

impl Expression {
    /// Returns the string if this expression is a string literal.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Literal(value) => value.as_str(),
            _ => None,
        }
    }

    /// Returns the number of nodes in this expression, including itself.
    pub fn parts(&self) -> usize {
        1 + match self {
            Self::Literal(_) | Self::Reference(_) => 0,
            Self::Call(_, parts) | Self::List(parts) => parts.iter().map(Self::parts).sum(),
            Self::Object(fields) => fields.iter().map(|(_, value)| value.parts()).sum(),
        }
    }
}

/// Reads a file.
///
/// # Errors
/// The line and what is expected there.
pub fn parse(text: &str) -> Result<Vec<Block>> {
    let mut parser = Parser { tokens: tokens(base::text_file::without_mark(text))?, at: 0 };
    let body = parser.body(0)?;
    match parser.peek() {
        Token::End if body.attributes.is_empty() => Ok(body.blocks),
        Token::End => bail!("attributes are only allowed in blocks"),
        _ => bail!("{}: a block is expected", parser.place()),
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Token {
    /// Identifiers with dots between them.
    Path(String),
    Text(String),
    Number(Number),
    /// `{`, `==` and so on.
    Mark(&'static str),
    End,
}

/// Punctuation and operator tokens, longest first.
const MARKS: &[&str] = &[
    "==", "!=", "<=", ">=", "&&", "||", "{", "}", "[", "]", "(", ")", "=", ",", ".", "+", "-", "*", "/", "%",
    "^", "!", "<", ">", ":", ";",
];

/// Binary operators with their precedence. A higher number binds more tightly.
const OPERATORS: &[(&str, usize)] = &[
    ("||", 1),
    ("&&", 2),
    ("==", 3),
    ("!=", 3),
    ("<=", 3),
    (">=", 3),
    ("<", 3),
    (">", 3),
    ("+", 4),
    ("-", 4),
    ("*", 5),
    ("/", 5),
    ("%", 5),
    ("^", 6),
];

/// Splits a text into tokens, each with its line.
fn tokens(text: &str) -> Result<Vec<(Token, usize)>> {
    let mut found = Vec::new();
    let mut rest = text;
    let mut line = 1;
    while let Some(first) = rest.chars().next() {
        let length = if first.is_whitespace() {
            first.len_utf8()
        } else if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("/*") {
            rest.find("*/").map_or(rest.len(), |end| end + 2)
        } else {
            let (token, length) = match first {
                '"' => quoted(rest).ok_or_else(|| anyhow::anyhow!("line {line}: a text has no end"))?,
                '`' => {
                    let end = rest[1..].find('`');
                    let Some(end) = end else { bail!("line {line}: a text has no end") };
                    (Token::Text(rest[1..=end].to_owned()), end + 2)
                }
                _ => word(rest).ok_or_else(|| anyhow::anyhow!("line {line}: unexpected {first:?}"))?,
            };
            if matches!(&token, Token::Path(path) if path.split('.').count() > PATH_PARTS_MAX) {
                bail!("line {line}: a path has more than {PATH_PARTS_MAX} names with dots between them");
            }
            found.push((token, line));
            length
        };
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    found.push((Token::End, line));
    Ok(found)
}

/// Reads a string in double quotes, with Go-style escapes, from the start of `text`. Returns the token and
/// its length in bytes.
fn quoted(text: &str) -> Option<(Token, usize)> {
    let mut value = String::new();
    let mut chars = text.char_indices().skip(1);
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return Some((Token::Text(value), at + 1)),
            '\\' => match chars.next()?.1 {
                'n' => value.push('\n'),
                't' => value.push('\t'),
                'r' => value.push('\r'),
                kind @ ('x' | 'u' | 'U') => {
                    let digits = match kind {
                        'x' => 2,
                        'u' => 4,
                        _ => 8,
                    };
                    let code: String = chars.by_ref().take(digits).map(|(_, digit)| digit).collect();
                    value.push(char::from_u32(u32::from_str_radix(&code, 16).ok()?)?);
                }
                other => value.push(other),
            },
            _ => value.push(c),
        }
    }
    None
}

/// Reads a path, a number or a punctuation token from the start of `text`.
fn word(text: &str) -> Option<(Token, usize)> {
    let first = text.chars().next()?;
    if first.is_ascii_digit() {
        let is_digit = |c: char| c.is_ascii_alphanumeric() || c == '.';
        let length = text.find(|c| !is_digit(c)).unwrap_or(text.len());
        return Some((Token::Number(text[..length].parse().ok()?), length));
    }
    if first.is_alphabetic() || first == '_' {
        let is_part = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
        let length = text.find(|c| !is_part(c)).unwrap_or(text.len());
        return Some((Token::Path(text[..length].to_owned()), length));
    }
    MARKS.iter().find(|mark| text.starts_with(**mark)).map(|mark| (Token::Mark(mark), mark.len()))
}

struct Parser {
    tokens: Vec<(Token, usize)>,
    at: usize,
}

impl Parser {
    fn peek(&self) -> &Token {
        self.tokens.get(self.at).map_or(&Token::End, |(token, _)| token)
    }

    fn next(&mut self) -> Token {
        let token = self.peek().clone();
        self.at += 1;
        token
    }

    fn place(&self) -> String {
        let line = self.tokens.get(self.at).or(self.tokens.last()).map_or(1, |(_, line)| *line);
        format!("line {line}")
    }

    /// Takes `mark` if it is next.
    fn take(&mut self, mark: &str) -> bool {
        let is_next = matches!(self.peek(), Token::Mark(next) if *next == mark);
        self.at += usize::from(is_next);
        is_next
    }

    fn expect(&mut self, mark: &str) -> Result<()> {
        if self.take(mark) { Ok(()) } else { bail!("{}: {mark:?} is expected", self.place()) }
    }

    /// Attributes and blocks up to the end of their block.
    fn body(&mut self, depth: usize) -> Result<Block> {
        if depth > DEPTH_MAX {
            bail!("{}: more than {DEPTH_MAX} blocks are nested", self.place());
        }
        let mut body = Block::default();
        while let Token::Path(name) = self.peek().clone() {
            self.at += 1;
            if self.take("=") {
                body.attributes.push((name, self.expression(0)?));
                continue;
            }
            let mut label = String::new();
            if let Token::Text(text) = self.peek() {
                label.clone_from(text);
                self.at += 1;
            }
            self.expect("{")?;
            let block = self.body(depth + 1)?;
            self.expect("}")?;
            body.blocks.push(Block { name, label, ..block });
        }
        Ok(body)
    }

    /// Parses a value and all operators that follow it.
    fn expression(&mut self, depth: usize) -> Result<Expression> {
        self.operation(depth, 0)
    }

    /// Parses a value and the following operators whose precedence is at least `rank` (precedence climbing).
    /// The right operand takes only operators that bind more tightly, so equal ones associate to the left.
    fn operation(&mut self, depth: usize, rank: usize) -> Result<Expression> {
        if depth > DEPTH_MAX {
            bail!("{}: more than {DEPTH_MAX} values are nested", self.place());
        }
        let mut value = self.operand(depth)?;
        for _ in 0..OPERATORS_MAX {
            let next = OPERATORS.iter().find(|(operator, own)| *own >= rank && self.take(operator));
            let Some((operator, own)) = next else { return Ok(value) };
            value =
                Expression::Call((*operator).to_owned(), vec![value, self.operation(depth + 1, own + 1)?]);
        }
        bail!("{}: more than {OPERATORS_MAX} values are joined", self.place())
    }

    /// Parses a value and the field and index accesses that follow it.
    fn operand(&mut self, depth: usize) -> Result<Expression> {
        let mut value = self.value(depth)?;
        let mut keys = Vec::new();
        while keys.len() < OPERATORS_MAX {
            if self.take("[") {
                keys.push(self.expression(depth + 1)?);
                self.expect("]")?;
            } else if self.take(".") {
                // The lexer reads `a.b` as one token, although it has two accesses.
                let Token::Path(path) = self.next() else { bail!("{}: a name is expected", self.place()) };
                keys.extend(path.split('.').map(|name| Expression::Literal(name.into())));
            } else {
                for key in keys {
                    value = Expression::Call(ACCESS.to_owned(), vec![value, key]);
                }
                return Ok(value);
            }
        }
        bail!("{}: more than {OPERATORS_MAX} values are joined", self.place())
    }

    fn value(&mut self, depth: usize) -> Result<Expression> {
        let place = self.place();
        Ok(match self.next() {
            Token::Text(text) => Expression::Literal(text.into()),
            Token::Number(number) => Expression::Literal(Value::Number(number)),
            Token::Path(path) => match path.as_str() {
                "true" => Expression::Literal(true.into()),
                "false" => Expression::Literal(false.into()),
                "null" => Expression::Literal(Value::Null),
                _ if self.take("(") => Expression::Call(path, self.list(")", depth)?),
                _ => Expression::Reference(path),
            },
            Token::Mark("[") => Expression::List(self.list("]", depth)?),
            Token::Mark("{") => self.object(depth)?,
            Token::Mark("(") => {
                let value = self.expression(depth + 1)?;
                self.expect(")")?;
                value
            }
            Token::Mark(operator @ ("-" | "!")) => {
                Expression::Call(operator.to_owned(), vec![self.nested_operand(depth + 1)?])
            }
            _ => bail!("{place}: a value is expected"),
        })
    }

    fn nested_operand(&mut self, depth: usize) -> Result<Expression> {
        if depth > DEPTH_MAX {
            bail!("{}: more than {DEPTH_MAX} values are nested", self.place())
        } else {
            self.operand(depth)
        }
    }

    /// Values with commas between them, up to `end`.
    fn list(&mut self, end: &str, depth: usize) -> Result<Vec<Expression>> {
        let mut values = Vec::new();
        while !self.take(end) {
            values.push(self.expression(depth + 1)?);
            if !self.take(",") {
                self.expect(end)?;
                break;
            }
        }
        Ok(values)
    }

    fn object(&mut self, depth: usize) -> Result<Expression> {
        let mut entries = Vec::new();
        while !self.take("}") {
            let (Token::Path(name) | Token::Text(name)) = self.next() else {
                bail!("{}: the name of a field is expected", self.place())
            };
            self.expect("=")?;
            entries.push((name, self.expression(depth + 1)?));
            if !self.take(",") {
                self.expect("}")?;
                break;
            }
        }
        Ok(Expression::Object(entries))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_field_after_a_call_is_an_access_of_its_own() {
        let value = |text: &str| parse(&format!("x {{ y = {text} }}")).unwrap()[0].attribute("y").cloned();
        assert_eq!(value("f().a.b"), value(r#"f()["a"]["b"]"#));
    }

    #[test]
    fn blocks_and_expressions_are_read() {
        let text = "
// A comment
logging { level = \"info\" }
loki.write \"a\" { /* and
 another one */
    endpoint {
        url  = string.format(\"http://%s/x\", sys.env(\"HOST\")) + `/\\d`
        list = [1, -2.5, {\"a b\" = true, c = null,},]
    }
    forward_to = [other.x.receiver]
}";
        let blocks = parse(text).unwrap();
        assert_eq!((blocks.len(), blocks[1].name.as_str(), blocks[1].label.as_str()), (2, "loki.write", "a"));
        let endpoint = blocks[1].inner("endpoint").next().unwrap();
        let Some(Expression::Call(plus, parts)) = endpoint.attribute("url") else { panic!("{endpoint:?}") };
        assert_eq!((plus.as_str(), &parts[1]), ("+", &Expression::Literal("/\\d".into())));
        let Some(Expression::List(list)) = endpoint.attribute("list") else { panic!("{endpoint:?}") };
        assert_eq!((list.len(), &list[0]), (3, &Expression::Literal(1.into())));
        assert_eq!(
            blocks[1].attribute("forward_to"),
            Some(&Expression::List(vec![Expression::Reference("other.x.receiver".to_owned())]))
        );
    }

    #[test]
    fn operators_have_ranks() {
        let text = |expression: &str| {
            let blocks = parse(&format!("a {{ b = {expression} }}")).unwrap();
            fn show(expression: &Expression) -> String {
                match expression {
                    Expression::Call(name, parts) => {
                        format!("({name} {})", parts.iter().map(show).collect::<Vec<_>>().join(" "))
                    }
                    Expression::Literal(value) => value.to_string(),
                    other => format!("{other:?}"),
                }
            }
            show(&blocks[0].attributes[0].1)
        };
        assert_eq!(text("1 + 2 * 3 - 4"), "(- (+ 1 (* 2 3)) 4)");
        assert_eq!(text("-1 + 2 == 1 && !false"), "(&& (== (+ (- 1) 2) 1) (! false))");
        assert_eq!(text("{a = [5]}.a[0]"), text("({a = [5]}.a)[0]"));
    }

    #[test]
    fn errors_name_the_line() {
        for (text, message) in [
            ("a {\n b = \"x\n", "line 2: a text has no end"),
            ("a {\n b = \n}", "line 3: a value is expected"),
            ("a {\n b = 1\n", "line 3: \"}\" is expected"),
            ("a = 1", "attributes are only allowed in blocks"),
            ("a { b = § }", "line 1: unexpected '§'"),
        ] {
            assert_eq!(parse(text).unwrap_err().to_string(), message, "{text:?}");
        }
        assert!(parse(&"a {".repeat(1000)).unwrap_err().to_string().contains("nested"));
        assert!(parse(&format!("a {{ b = {} }}", "[".repeat(1000))).is_err());
        let dots = parse(&format!("a {{ b = c{} }}", ".".repeat(200_000))).unwrap_err();
        assert!(dots.to_string().contains("more than 64 names"), "{dots}");
        let joined = parse(&format!("a {{ b = 1{} }}", " + 1".repeat(100_000))).unwrap_err();
        assert!(joined.to_string().contains("joined"), "{joined}");
    }
}
