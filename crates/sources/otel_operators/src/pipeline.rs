//! Passes records through the graph of operators.
//!
//! `run` follows a record from operator to operator until it is dropped, held or leaves the pipeline. Where
//! an operator has several outputs, copies are pushed on the `pending` stack, which `run_pending` works off.
//! The operators `recombine` and `container` hold records in order to join them. When they release a record,
//! it continues at their outputs in the same way.

mod build;

use crate::container::Container;
use crate::expr::{Expr, Template};
use crate::recombine::{Recombine, Tokens};
use crate::record::LogRecord;
use crate::transformer::Edit;
use crate::value::Key;
use base::{Error, Result};
use config::keys::Keys;
use otel_processors::data::set_attribute;

/// Minimum time between two warnings of one operator.
const WARNING_INTERVAL_NS: i64 = 60_000_000_000;

/// The operators of a receiver. Each record travels with a token `T` of the caller, such as its position in a file.
pub struct Pipeline<T> {
    operators: Vec<Operator<T>>,
    /// Indexes of the operators in topological order: each comes before its outputs.
    order: Vec<usize>,
    /// A stack of records, each with the index of the operator that it waits for.
    pending: Vec<(usize, LogRecord, Tokens<T>)>,
    /// Records that an operator has just stopped holding.
    released: Vec<(LogRecord, Tokens<T>)>,
    /// Gets the fate of each record, with the token of its first part.
    pub report: fn(&T, RecordFate),
}

/// The outcome of a record's pass through the operators.
#[derive(Clone, Copy, Debug)]
pub struct RecordFate {
    /// Number of the records that were appended to it.
    pub joined: usize,
    pub is_dropped: bool,
}

struct Operator<T> {
    condition: Option<Expr>,
    action: Action<T>,
    /// Indexes of the next operators. The index one past the last operator means the end of the pipeline.
    outputs: Vec<usize>,
    drops_on_error: bool,
    errors: ErrorLog,
}

enum Action<T> {
    Edit(Edit),
    Filter { expr: Expr, drop_ratio: f64 },
    Router(Vec<Route>),
    Recombine(Expr, Box<Recombine<T>>),
    Container(Box<Container>, Box<Recombine<T>>),
}

struct Route {
    expr: Expr,
    attributes: Vec<(Key, Template)>,
    outputs: Vec<usize>,
}

/// The next step of a record after an operator has looked at it.
enum Next {
    Pass,
    Drop,
    Route(usize),
    Hold { matches: bool },
}

#[derive(Default)]
struct ErrorLog {
    operator: String,
    is_quiet: bool,
    warned_ns: Option<i64>,
    count: u64,
    last: Option<Error>,
}

impl<T: Clone> Pipeline<T> {
    /// Reads a list of operators. Errors are noted in the keys, so use the result only if [`Keys::finish`] of their root succeeds.
    pub fn new(operators: &[Keys]) -> Self {
        let (operators, order) = build::graph(operators).unwrap_or_default();
        Self { operators, order, pending: Vec::new(), released: Vec::new(), report: |_, _| {} }
    }

    /// Processes a record, and appends those that leave the pipeline. A joined record has the token of its first part.
    pub fn process(&mut self, mut record: LogRecord, token: T, now_ns: i64, out: &mut Vec<(LogRecord, T)>) {
        if record.observed_ns == 0 {
            record.observed_ns = now_ns;
        }
        self.run(0, record, Tokens { first: token, later: Vec::new() }, now_ns, out);
        self.run_pending(now_ns, out);
    }

    /// Whether an operator can hold records back.
    pub fn can_hold(&self) -> bool {
        self.operators.iter().any(|operator| operator.action.holder().is_some())
    }

    /// Returns the tokens of the records that are held back.
    pub fn held(&self) -> impl Iterator<Item = &T> {
        self.operators.iter().filter_map(|operator| operator.action.holder()).flat_map(Recombine::held)
    }

    /// Passes on the records that have been held for their `force_flush_period`.
    pub fn flush_idle(&mut self, now_ns: i64, out: &mut Vec<(LogRecord, T)>) {
        self.release(&|_| false, Some(now_ns), now_ns, out);
    }

    /// Passes on the held records whose token `which` selects.
    pub fn flush(&mut self, which: impl Fn(&T) -> bool, now_ns: i64, out: &mut Vec<(LogRecord, T)>) {
        self.release(&which, None, now_ns, out);
    }

    /// Takes the latest failure of an operator that is not quiet.
    pub fn take_error(&mut self) -> Option<String> {
        self.operators.iter_mut().find_map(|Operator { errors, .. }| {
            errors.last.take().map(|error| format!("operator {}: {error}", errors.operator))
        })
    }

    fn release(
        &mut self,
        which: &dyn Fn(&T) -> bool,
        idle_at_ns: Option<i64>,
        now_ns: i64,
        out: &mut Vec<(LogRecord, T)>,
    ) {
        for position in 0..self.order.len() {
            let at = self.order[position];
            if let Some(holder) = self.operators[at].action.holder_mut() {
                holder.flush(which, idle_at_ns, &mut self.released);
                self.queue_released(at);
                self.run_pending(now_ns, out);
            }
        }
    }

    fn run_pending(&mut self, now_ns: i64, out: &mut Vec<(LogRecord, T)>) {
        while let Some((at, record, tokens)) = self.pending.pop() {
            self.run(at, record, tokens, now_ns, out);
        }
    }

    fn run(
        &mut self,
        mut at: usize,
        mut record: LogRecord,
        tokens: Tokens<T>,
        now_ns: i64,
        out: &mut Vec<(LogRecord, T)>,
    ) {
        let report = self.report;
        let joined = tokens.later.len();
        while let Some(operator) = self.operators.get_mut(at) {
            let next = operator.apply(&mut record, now_ns).unwrap_or_else(|error| {
                operator.errors.note(error, now_ns);
                if operator.drops_on_error { Next::Drop } else { Next::Pass }
            });
            let outputs = match (next, &mut operator.action) {
                (Next::Drop, _) => return report(&tokens.first, RecordFate { joined, is_dropped: true }),
                (Next::Hold { matches }, Action::Recombine(_, holder) | Action::Container(_, holder))
                    if !holder.passes(&record, matches) =>
                {
                    holder.add(record, tokens, matches, now_ns, &mut self.released);
                    return self.queue_released(at);
                }
                (Next::Route(route), Action::Router(routes)) => &routes[route].outputs,
                _ => &operator.outputs,
            };
            match outputs[..] {
                [only] => at = only,
                _ => return queue(&mut self.pending, outputs, record, tokens),
            }
        }
        report(&tokens.first, RecordFate { joined, is_dropped: false });
        out.push((record, tokens.first));
    }

    fn queue_released(&mut self, from: usize) {
        while let Some((record, tokens)) = self.released.pop() {
            queue(&mut self.pending, &self.operators[from].outputs, record, tokens);
        }
    }
}

fn queue<T: Clone>(
    pending: &mut Vec<(usize, LogRecord, Tokens<T>)>,
    outputs: &[usize],
    record: LogRecord,
    tokens: Tokens<T>,
) {
    let copies = std::iter::repeat_n((record, tokens), outputs.len());
    pending.extend(outputs.iter().rev().zip(copies).map(|(at, (record, tokens))| (*at, record, tokens)));
}

impl<T> Operator<T> {
    fn apply(&mut self, record: &mut LogRecord, now_ns: i64) -> Result<Next> {
        if let Some(condition) = &self.condition
            && !condition.is_true(&*record)?
        {
            return Ok(Next::Pass);
        }
        match &mut self.action {
            Action::Edit(edit) => edit(record).map(|()| Next::Pass),
            Action::Filter { expr, drop_ratio } => {
                Ok(if expr.is_true(&*record)? && rand::random::<f64>() < *drop_ratio {
                    Next::Drop
                } else {
                    Next::Pass
                })
            }
            Action::Recombine(expr, _) => Ok(Next::Hold { matches: expr.is_true(&*record)? }),
            Action::Container(container, _) => {
                Ok(container.parse(record)?.map_or(Next::Pass, |matches| Next::Hold { matches }))
            }
            Action::Router(routes) => {
                let matches = |route: &Route| {
                    route.expr.is_true(&*record).map_err(|error| self.errors.note(error, now_ns)) == Ok(true)
                };
                let Some(at) = routes.iter().position(matches) else { return Ok(Next::Pass) };
                for (key, template) in &routes[at].attributes {
                    let value = template.render(record)?;
                    set_attribute(&mut record.attributes, key.clone(), value);
                }
                Ok(Next::Route(at))
            }
        }
    }
}

impl<T> Action<T> {
    fn holder(&self) -> Option<&Recombine<T>> {
        match self {
            Self::Recombine(_, holder) | Self::Container(_, holder) => Some(holder),
            _ => None,
        }
    }

    fn holder_mut(&mut self) -> Option<&mut Recombine<T>> {
        match self {
            Self::Recombine(_, holder) | Self::Container(_, holder) => Some(holder),
            _ => None,
        }
    }
}

impl ErrorLog {
    fn note(&mut self, error: Error, now_ns: i64) {
        if self.is_quiet {
            return;
        }
        self.count += 1;
        if self.warned_ns.is_none_or(|warned_ns| now_ns.saturating_sub(warned_ns) >= WARNING_INTERVAL_NS) {
            tracing::warn!(operator = %self.operator, failures = self.count, %error, "an operator failed on a log record");
            self.warned_ns = Some(now_ns);
        }
        self.last = Some(error);
    }
}
