//! Parses the stages that turn a log query into a table: `| stats count() as n, p99(took) as slow by (path) |
//! n > 9 | sort by (slow) | limit 5`.

use super::Parser;
use crate::ast::{LabelFilter, LogExpr, SortKey, Statistic, StatisticFunction, TableExpr};
use crate::token::{Token, Word};
use base::Result;
use model::STATISTIC_LABEL;
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::{Position, parse_error};

/// Maximum number of columns of a table.
const COLUMNS_MAX: usize = 64;

fn refuse<T>(message: &str) -> Result<T> {
    Err(parse_error(Position::NOWHERE, message))
}

fn is_name(token: &Token<'_>, name: &str) -> bool {
    matches!(token, Token::Identifier(found) if found.eq_ignore_ascii_case(name))
}

/// Returns the text of a token that can serve as a name. Function tokens count too, because the lexer turns a
/// function's name into such a token whenever `(` or `by (` follows.
fn name_of(token: &Token<'_>) -> Option<String> {
    match token {
        Token::Identifier(name) if name.starts_with(|c: char| c.is_alphabetic() || c == '_') => {
            Some((*name).to_owned())
        }
        Token::VectorOp(op) => Some(op.text().to_owned()),
        Token::RangeOp(op) => Some(op.text().to_owned()),
        Token::Conversion(conversion) => Some(conversion.name().to_owned()),
        Token::Function(_) => Some(token.name().to_lowercase()),
        _ => None,
    }
}

impl Parser<'_> {
    /// Whether `| stats count` comes next. A label may be called `stats`, so the token after it decides.
    pub fn next_is_stats(&mut self) -> Result<bool> {
        if !self.next_is(Word::Pipe)? {
            return Ok(false);
        }
        let mut ahead = self.lexer.clone();
        Ok(ahead.next_token().is_ok_and(|token| is_name(&token, "stats"))
            && ahead.next_token().is_ok_and(|token| name_of(&token).is_some()))
    }

    /// Parses `| stats` and all stages after it.
    pub fn table(&mut self, log: LogExpr) -> Result<TableExpr> {
        let mark = self.tree.mark();
        self.expect(Word::Pipe)?;
        self.next()?;
        let mut statistics = vec![self.named_statistic()?];
        while self.take(Word::Comma)? {
            statistics.push(self.named_statistic()?);
        }
        let by = self.node(Kind::Grouping, |parser| {
            if parser.take(Word::By)? { parser.label_list() } else { Ok(Vec::new()) }
        })?;
        self.tree.wrap(mark, Kind::Stage);
        let mut table = TableExpr { log, statistics, by, filters: Vec::new(), sort: Vec::new(), limit: None };
        check_columns(&table)?;
        while self.next_is(Word::Pipe)? {
            self.piped(|parser| parser.row_stage(&mut table))?;
        }
        Ok(table)
    }

    /// Parses one stage after `stats`. Filters must come first, then at most one `sort by`, then at most one
    /// `limit`.
    fn row_stage(&mut self, table: &mut TableExpr) -> Result<()> {
        let is_sort = self.next_is_sort_by()?;
        let is_limit = is_name(self.peek()?, "limit") && matches!(self.second_token(), Ok(Token::Number(_)));
        let is_filter = matches!(self.peek()?, Token::Identifier(_) | Token::Word(Word::OpenParen));
        if table.limit.is_some() || (!table.sort.is_empty() && !is_limit) || !(is_sort || is_filter) {
            return refuse("after stats may follow conditions on its numbers, then sort by, then limit");
        }
        if is_sort {
            table.sort = self.row_order(table)?;
        } else if is_limit {
            self.next()?;
            let number = self.expect_number()?;
            table.limit = number.parse().ok().filter(|limit| *limit > 0);
            if table.limit.is_none() {
                return refuse(&format!("limit {number} is not a whole number above 0"));
            }
        } else {
            let filter = self.label_filter()?;
            check_filter(table, &filter)?;
            table.filters.push(filter);
        }
        Ok(())
    }

    fn named_statistic(&mut self) -> Result<Statistic> {
        let mut statistic = self.statistic()?;
        if is_name(self.peek()?, "as") {
            self.next()?;
            statistic.alias = Some(self.any_name()?);
        }
        Ok(statistic)
    }

    fn statistic(&mut self) -> Result<Statistic> {
        let name = self.any_name()?.to_lowercase();
        let Some(function) = StatisticFunction::from_name(&name) else {
            let message = format!(
                "stats has no function {name}; it has count, unique, sum, avg, min, max, stddev, median, \
                 p00 to p99, p999 and p9999"
            );
            return Err(parse_error(self.lexer.position(), &message));
        };
        self.expect(Word::OpenParen)?;
        let has_label = function != StatisticFunction::Count || !self.next_is(Word::CloseParen)?;
        let label = has_label.then(|| self.any_name()).transpose()?;
        self.expect(Word::CloseParen)?;
        Ok(Statistic { function, label, alias: None })
    }

    fn any_name(&mut self) -> Result<String> {
        let Some(name) = name_of(self.peek()?) else { return Err(self.syntax_error(&["IDENTIFIER"])) };
        self.next()?;
        Ok(name)
    }

    /// Parses `sort by (slow desc, count(), path)`.
    fn row_order(&mut self, table: &TableExpr) -> Result<Vec<SortKey>> {
        self.next()?;
        self.expect(Word::By)?;
        let has_parentheses = self.take(Word::OpenParen)?;
        let mut keys = Vec::new();
        while keys.is_empty() || self.take(Word::Comma)? {
            let label = self.column(table)?;
            let descending = is_name(self.peek()?, "desc");
            if descending || is_name(self.peek()?, "asc") {
                self.next()?;
            }
            if keys.iter().any(|key: &SortKey| key.label == label) {
                return refuse(&format!("sort by names {label} twice"));
            }
            keys.push(SortKey { label, descending });
        }
        if has_parentheses {
            self.expect_among(Word::CloseParen, &[",", ")"])?;
        }
        Ok(keys)
    }

    /// Parses a reference to a column, and returns the column's name. The reference is either that name or a
    /// statistic as it is written after `stats`, such as `p99(took)`.
    fn column(&mut self, table: &TableExpr) -> Result<String> {
        self.peek()?;
        let name = if matches!(self.second_token(), Ok(Token::Word(Word::OpenParen))) {
            let asked = self.statistic()?;
            let is_same = |known: &&Statistic| known.function == asked.function && known.label == asked.label;
            table.statistics.iter().find(is_same).map_or_else(|| asked.to_string(), Statistic::name)
        } else {
            self.any_name()?
        };
        let names = column_names(table);
        if !names.contains(&name) {
            return refuse(&format!("the table has no column {name}; it has {}", names.join(", ")));
        }
        Ok(name)
    }
}

fn column_names(table: &TableExpr) -> Vec<String> {
    table.by.iter().cloned().chain(table.statistics.iter().map(Statistic::name)).collect()
}

fn check_columns(table: &TableExpr) -> Result<()> {
    if let Some(stage) = table.log.stages.iter().find(|stage| stage.is_result_stage()) {
        return refuse(&format!(
            "stage '{stage}' cannot stand before stats; unique() counts distinct values"
        ));
    }
    let names = column_names(table);
    if names.len() > COLUMNS_MAX {
        return refuse(&format!(
            "the table has {} columns, and at most {COLUMNS_MAX} are allowed",
            names.len()
        ));
    }
    if table.by.iter().any(|label| label == STATISTIC_LABEL) {
        return refuse(&format!("stats cannot group by {STATISTIC_LABEL}; rename it with label_format"));
    }
    match names.iter().enumerate().find(|(at, name)| names[..*at].contains(name)) {
        Some((_, name)) => {
            refuse(&format!("two columns are called {name}; remove one, or rename it with as"))
        }
        None => Ok(()),
    }
}

/// Checks that a filter after `stats` only compares statistics with numbers, durations or byte sizes.
fn check_filter(table: &TableExpr, filter: &LabelFilter) -> Result<()> {
    let names = || table.statistics.iter().map(Statistic::name);
    match filter {
        LabelFilter::And(left, right) | LabelFilter::Or(left, right) => {
            check_filter(table, left).and_then(|()| check_filter(table, right))
        }
        LabelFilter::Number { name, .. }
        | LabelFilter::Duration { name, .. }
        | LabelFilter::Bytes { name, .. }
            if names().any(|known| known == *name) =>
        {
            Ok(())
        }
        _ => refuse(&format!(
            "condition '{filter}' after stats must compare one of {} with a number; conditions on labels stand \
             before stats",
            names().collect::<Vec<_>>().join(", ")
        )),
    }
}
