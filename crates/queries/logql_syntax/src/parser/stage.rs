//! Stages of a pipeline.

use super::Parser;
use crate::ast::{
    Extraction, LabelFormat, LineFilter, LineOp, LineOperand, NameOrMatcher, Search, SortKey, Stage, VectorOp,
};
use crate::capture;
use crate::token::{Flag, Function, Token, Word};
use base::Result;
use model::go_regex::count_in_total;
use query_shared::join::trace_id;
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::{Position, parse_error};

impl<'t> Parser<'t> {
    /// Parses all stages of a pipeline.
    pub fn stages(&mut self) -> Result<Vec<Stage>> {
        let mut stages = Vec::new();
        while let Some(stage) = self.line_filter()? {
            stages.push(stage);
        }
        while !self.next_is_stats()? && self.next_is(Word::Pipe)? {
            stages.push(self.piped(Self::stage)?);
            while let Some(stage) = self.line_filter()? {
                stages.push(stage);
            }
        }
        Ok(stages)
    }

    /// Parses a line filter such as `|= "a" or "b"`, if there is one.
    pub fn line_filter(&mut self) -> Result<Option<Stage>> {
        let op = match self.peek()? {
            Token::Word(Word::PipeEqual) => LineOp::Contains,
            Token::Word(Word::NotEqual) => LineOp::NotContains,
            Token::Word(Word::PipeMatches) => LineOp::Regex,
            Token::Word(Word::NotMatches) => LineOp::NotRegex,
            Token::Word(Word::PipePattern) => LineOp::Pattern,
            Token::Word(Word::NotPattern) => LineOp::NotPattern,
            _ => return Ok(None),
        };
        let mark = self.tree.mark();
        self.next()?;
        let mut any = vec![self.line_operand(op)?];
        while self.take(Word::Or)? {
            any.push(self.line_operand(op)?);
        }
        self.tree.wrap(mark, Kind::Stage);
        Ok(Some(Stage::LineFilter(LineFilter { op, any })))
    }

    fn line_operand(&mut self, op: LineOp) -> Result<LineOperand> {
        match self.peek()? {
            Token::Text(_) => {
                let text = self.expect_text()?;
                if matches!(op, LineOp::Regex | LineOp::NotRegex) {
                    count_in_total(&text)?;
                }
                Ok(LineOperand::Text(text))
            }
            Token::Function(Function::Ip) => {
                self.next()?;
                Ok(LineOperand::Ip(self.ip_pattern()?))
            }
            _ => Err(self.syntax_error(&["STRING", "ip"])),
        }
    }

    /// Parses the stage after a `|`.
    pub fn stage(&mut self) -> Result<Stage> {
        if let Some(search) = self.search()? {
            return Ok(Stage::Search(search));
        }
        if let Some(join) = self.join()? {
            return Ok(join);
        }
        if self.next_is_parse()? {
            self.next()?;
            return Ok(Stage::Parse);
        }
        if self.next_is_distinct()? {
            self.next()?;
            return Ok(Stage::Distinct(self.list(Self::label)?));
        }
        if self.next_is_sort_by()? {
            return self.sort_by();
        }
        let word = match self.peek()? {
            Token::Word(Word::OpenParen) | Token::Identifier(_) => {
                return Ok(Stage::LabelFilter(self.label_filter()?));
            }
            Token::Word(word) => *word,
            _ => return Err(self.syntax_error(&[])),
        };
        let stage: fn(&mut Self) -> Result<Stage> = match word {
            Word::Json => |parser| Ok(Stage::Json(parser.extractions()?)),
            Word::Logfmt => Self::logfmt,
            Word::Pattern => Self::pattern,
            Word::Regexp => Self::regexp,
            Word::Unpack => |_| Ok(Stage::Unpack),
            Word::Decolorize => |_| Ok(Stage::Decolorize),
            Word::LineFormat => |parser| Ok(Stage::LineFormat(parser.expect_text()?)),
            Word::LabelFormat => |parser| Ok(Stage::LabelFormat(parser.list(Self::label_format)?)),
            Word::Drop => |parser| Ok(Stage::Drop(parser.list(Self::name_or_matcher)?)),
            Word::Keep => |parser| Ok(Stage::Keep(parser.list(Self::name_or_matcher)?)),
            _ => return Err(self.syntax_error(&[])),
        };
        self.next()?;
        stage(self)
    }

    /// Parses `search "a"`, `trace "ID"` or `span "ID"`, if one comes next. A label may have these names, so the following token decides.
    fn search(&mut self) -> Result<Option<Search>> {
        let Token::Identifier(name) = *self.peek()? else { return Ok(None) };
        let keyword = ["search", "trace", "span"].into_iter().find(|one| one.eq_ignore_ascii_case(name));
        if keyword.is_none() || !matches!(self.second_token(), Ok(Token::Text(_))) {
            return Ok(None);
        }
        let position = self.lexer.position();
        self.next()?;
        let first = self.expect_text()?;
        if keyword == Some("search") {
            return Ok(Some(Search::Words(first)));
        }
        let mut ids = vec![first];
        while self.take(Word::Or)? {
            ids.push(self.expect_text()?);
        }
        let search = if keyword == Some("trace") {
            trace_id::lines_of_traces(&ids).map(|_| Search::Traces(ids))
        } else {
            trace_id::lines_of_spans(&ids).map(|_| Search::Spans(ids))
        };
        search.map(Some).map_err(|error| parse_error(position, error.message()))
    }

    /// Whether the stage `parse` comes next. A label may be called `parse`, so the following tokens decide.
    fn next_is_parse(&mut self) -> Result<bool> {
        if !matches!(*self.peek()?, Token::Identifier(name) if name.eq_ignore_ascii_case("parse")) {
            return Ok(false);
        }
        let mut ahead = self.lexer.clone();
        let Ok(Token::Word(word)) = ahead.next_token() else { return Ok(true) };
        Ok(match word {
            // These operators also begin a line filter. As in the canonical text, a space stands only before that.
            Word::NotEqual | Word::NotMatches => {
                self.lexer.rest().starts_with(char::is_whitespace)
                    && matches!(ahead.next_token(), Ok(Token::Text(_) | Token::Function(Function::Ip)))
            }
            Word::Equal
            | Word::EqualEqual
            | Word::Matches
            | Word::Less
            | Word::LessEqual
            | Word::Greater
            | Word::GreaterEqual => false,
            _ => true,
        })
    }

    /// Whether `distinct a` comes next. A label may be called `distinct`, so the following token decides.
    fn next_is_distinct(&mut self) -> Result<bool> {
        let is_name =
            matches!(*self.peek()?, Token::Identifier(name) if name.eq_ignore_ascii_case("distinct"));
        Ok(is_name && matches!(self.second_token(), Ok(Token::Identifier(_))))
    }

    /// Whether `sort by` comes next. A label may be called `sort`, so the following token decides.
    pub fn next_is_sort_by(&mut self) -> Result<bool> {
        let is_name = match *self.peek()? {
            Token::Identifier(name) => name.eq_ignore_ascii_case("sort"),
            Token::VectorOp(op) => op == VectorOp::Sort,
            _ => false,
        };
        Ok(is_name && matches!(self.second_token(), Ok(Token::Word(Word::By))))
    }

    /// Returns the token after the next one. The next token must already have been peeked. Any error is reported when the token is actually
    /// read.
    pub fn second_token(&self) -> Result<Token<'t>> {
        self.lexer.clone().next_token()
    }

    /// Parses `sort by a desc, b` or `sort by (a desc, b)`.
    fn sort_by(&mut self) -> Result<Stage> {
        self.next()?;
        self.expect(Word::By)?;
        let has_parentheses = self.take(Word::OpenParen)?;
        let keys = self.list(Self::sort_key)?;
        if has_parentheses {
            self.expect_among(Word::CloseParen, &[",", ")"])?;
        }
        Ok(Stage::Sort(keys))
    }

    fn label(&mut self) -> Result<String> {
        Ok(self.expect_name(&["IDENTIFIER"])?.to_owned())
    }

    fn sort_key(&mut self) -> Result<SortKey> {
        let label = self.label()?;
        let descending = match *self.peek()? {
            Token::Identifier(word) if word.eq_ignore_ascii_case("desc") => true,
            Token::Identifier(word) if word.eq_ignore_ascii_case("asc") => false,
            _ => return Ok(SortKey { label, descending: false }),
        };
        self.next()?;
        Ok(SortKey { label, descending })
    }

    fn logfmt(&mut self) -> Result<Stage> {
        let mut strict = false;
        let mut keep_empty = false;
        while let Token::Flag(flag) = *self.peek()? {
            self.next()?;
            match flag {
                Flag::Strict => strict = true,
                Flag::KeepEmpty => keep_empty = true,
            }
        }
        Ok(Stage::Logfmt { strict, keep_empty, extractions: self.extractions()? })
    }

    fn pattern(&mut self) -> Result<Stage> {
        let pattern = self.expect_text()?;
        capture::check_pattern(&pattern)
            .map_err(|reason| parse_error(Position::NOWHERE, &format!("invalid pattern parser: {reason}")))?;
        Ok(Stage::Pattern(pattern))
    }

    fn regexp(&mut self) -> Result<Stage> {
        let regex = self.expect_text()?;
        capture::check_regexp(&regex)
            .map_err(|reason| parse_error(Position::NOWHERE, &format!("invalid regexp parser: {reason}")))?;
        Ok(Stage::Regexp(regex))
    }

    /// Parses one or more items separated by commas.
    fn list<T>(&mut self, item: fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.take(Word::Comma)? {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Parses extractions such as `a="x.y", b`, if there are any.
    fn extractions(&mut self) -> Result<Vec<Extraction>> {
        match self.peek()? {
            Token::Identifier(_) => self.list(Self::extraction),
            _ => Ok(Vec::new()),
        }
    }

    fn extraction(&mut self) -> Result<Extraction> {
        let label = self.expect_name(&["IDENTIFIER"])?.to_owned();
        let expression = if self.take(Word::Equal)? { self.expect_text()? } else { label.clone() };
        Ok(Extraction { label, expression })
    }

    fn label_format(&mut self) -> Result<LabelFormat> {
        let to = self.expect_name(&["IDENTIFIER"])?.to_owned();
        self.expect(Word::Equal)?;
        match self.peek()? {
            Token::Text(_) => Ok(LabelFormat::Template { to, template: self.expect_text()? }),
            _ => {
                let from = self.expect_name(&["IDENTIFIER", "STRING"])?.to_owned();
                Ok(LabelFormat::Rename { to, from })
            }
        }
    }

    fn name_or_matcher(&mut self) -> Result<NameOrMatcher> {
        let name = self.expect_name(&["IDENTIFIER"])?;
        Ok(match self.match_op()? {
            Some(op) => NameOrMatcher::Matcher(self.matcher_value(name, op)?),
            None => NameOrMatcher::Name(name.to_owned()),
        })
    }
}
