//! `user in logql(…)`, `trace.duration > 2s`

use super::Parser;
use crate::ast::{LineJoin, Stage};
use crate::token::{Token, Word};
use base::{Error, Result};
use query_shared::join::{Join, JoinedQuery, Language, trace_id};
use query_shared::syntax::parse_error;
use regex::Regex;
use std::sync::LazyLock;

/// Field, operator and value after `trace`.
static TRACE_CONDITION: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let value = r#""(?:[^"\\\n]|\\.)*"|`[^`]*`|-?[A-Za-z0-9_.µ]+"#;
    Regex::new(&format!(r"^\.([A-Za-z_][A-Za-z0-9_.:/-]*)\s*(=~|!~|[!<>=]=|[<>=])\s*({value})")).ok()
});

impl Parser<'_> {
    /// Parses a join after its `|`, if there is one.
    pub fn join(&mut self) -> Result<Option<Stage>> {
        let Token::Identifier(label) = *self.peek()? else { return Ok(None) };
        let rest = self.lexer.rest();
        let position = self.lexer.position();
        let read = if label == trace_id::ANY_LABEL && rest.starts_with('.') {
            self.trace_condition(rest).map(Some)
        } else {
            self.joined.read_join(rest, label, trace_id::LABELS.contains(&label)).map(|read| {
                read.map(|(join, len)| (LineJoin { join, shorthand: None, searches_text: false }, len))
            })
        };
        let Some((join, len)) = read.map_err(|error| parse_error(position, error.message()))? else {
            return Ok(None);
        };
        self.next()?;
        self.lexer.skip(len);
        self.tree.join(len);
        let mut ahead = self.lexer.clone();
        // `and` and `or` are operators between metric queries, but only after a range, so they cannot be operators here.
        if matches!(ahead.next_token(), Ok(Token::Word(Word::And | Word::Or))) {
            let message =
                "a join is a stage of its own: write | for and; for or, use || in trace in traceql({ … })";
            return Err(parse_error(position, message));
        }
        Ok(Some(Stage::Join(Box::new(join))))
    }

    /// Parses `.duration > 2s` as a join with the traces that have a span that satisfies the condition.
    fn trace_condition(&mut self, rest: &str) -> Result<(LineJoin, usize)> {
        let parts = TRACE_CONDITION.as_ref().and_then(|condition| condition.captures(rest));
        let parts = parts.ok_or_else(|| {
            Error::invalid("trace. needs a field, an operator and a value, as in trace.duration > 2s")
        })?;
        let name = &parts[1];
        let op = if &parts[2] == "==" { "=" } else { &parts[2] };
        let value = &parts[3];
        let is_scoped = ["span.", "resource.", "event.", "link.", "instrumentation."];
        let field = match name {
            "duration" | "rootName" | "rootService" | "id" => format!("trace:{name}"),
            "service" => "resource.service.name".to_owned(),
            "name" | "status" | "statusMessage" | "kind" => name.to_owned(),
            _ if name.contains(':') || is_scoped.iter().any(|scope| name.starts_with(scope)) => {
                name.to_owned()
            }
            _ => format!(".{name}"),
        };
        let text = format!("{{ {field} {op} {value} }}");
        let query = JoinedQuery { language: Language::TraceQl, text, is_by_trace: true };
        self.joined.add(&query)?;
        let label = trace_id::ANY_LABEL.to_owned();
        let join = Join { is_negated: false, field: None, label, query, keys: None };
        let shorthand = Some(format!("trace.{name} {op} {value}"));
        Ok((LineJoin { join, shorthand, searches_text: false }, parts[0].len()))
    }
}
