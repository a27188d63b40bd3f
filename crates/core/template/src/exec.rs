//! Executes templates with the rules and error texts of the Go package `text/template`.
//!
//! The executor walks the syntax tree. The *dot* is the current value, `.`, and is passed down as a
//! parameter. Variables are a stack, which each block truncates to its earlier length when it ends. `break`,
//! `continue` and errors travel up as an `Interrupt`. `location` follows the node being evaluated, so that
//! `fail` can quote it as Go does.

mod call;

use super::functions::{Context, TEXT_BYTES_MAX, too_long};
use super::tree::{Branch, Command, Node, Number, Operand, OperandKind, Pipeline, Position};
use super::value::{Type, Value};
use super::{Budget, Escaper, Outcome, Template};
use crate::go;
use smallvec::SmallVec;

/// Deepest nesting of blocks and calls of templates.
const DEPTH_MAX: usize = 256;
/// Maximum number of nodes and iterations that an execution visits.
const STEPS_MAX: usize = 1_000_000;
/// Evaluating a string costs one step per this many bytes. Otherwise a short template could hold and copy gigabytes.
const STEP_BYTES: usize = 64;

/// Reason why the execution of a list of nodes stopped early.
pub(super) enum Interrupt {
    Break,
    Continue,
    /// The budget is used up.
    Stop(Outcome),
    /// Error with its text.
    Error(String),
}

type Result<T, E = Interrupt> = std::result::Result<T, E>;
type Args<'a> = SmallVec<Value<'a>, 4>;

/// Location of an error.
#[derive(Clone, Copy)]
enum Location<'t> {
    Command(&'t Command),
    Operand(&'t Operand),
    Pipeline(&'t Pipeline),
    /// Call of a template: `{{template "name" …}}`.
    Call(Position, &'t str, Option<&'t Pipeline>),
}

/// Execution of a template.
pub(super) struct Executor<'t: 'a, 'c, 'a> {
    template: &'t Template,
    /// Name of the template that is executed; differs from that of `template` inside of `{{define}}` and `{{block}}`.
    name: &'t str,
    context: Context<'c, 'a>,
    out: &'c mut String,
    variables: Vec<(&'t str, Value<'a>)>,
    location: Location<'t>,
    depth: usize,
    steps: usize,
    budget: Option<Budget>,
    escaper: Option<&'c mut dyn Escaper>,
}

impl<'t: 'a, 'c, 'a> Executor<'t, 'c, 'a> {
    pub(super) fn new(
        template: &'t Template,
        context: Context<'c, 'a>,
        out: &'c mut String,
        budget: Option<Budget>,
    ) -> Self {
        Self {
            template,
            name: &template.name,
            context,
            out,
            variables: Vec::new(),
            location: Location::Call(0, &template.name, None),
            depth: 0,
            steps: 0,
            budget,
            escaper: None,
        }
    }

    pub(super) fn with_escaper(self, escaper: &'c mut dyn Escaper) -> Self {
        Self { escaper: Some(escaper), ..self }
    }

    /// Executes the template with the dot `data`.
    pub(super) fn run(&mut self, data: Value<'a>) -> Result<()> {
        self.variables.push(("$", data.clone()));
        let template = self.template;
        self.nodes(&template.root, &data)
    }

    fn fail<T>(&self, message: &str) -> Result<T> {
        let (pos, node) = match self.location {
            Location::Command(command) => (command.pos, command.to_string()),
            Location::Operand(operand) => (operand.pos, operand.to_string()),
            Location::Pipeline(pipeline) => (pipeline.pos, pipeline.to_string()),
            Location::Call(pos, name, pipeline) => {
                let pipeline = pipeline.map(|pipeline| format!(" {pipeline}")).unwrap_or_default();
                (pos, format!("{{{{template {}{pipeline}}}}}", go::quote(name)))
            }
        };
        let before = self.template.text.get(..pos).unwrap_or("");
        let line = before.matches('\n').count() + 1;
        let column = pos - before.rfind('\n').map_or(0, |at| at + 1);
        let file = &self.template.name;
        let name = go::quote(self.name);
        Err(Interrupt::Error(format!(
            "template: {file}:{line}:{column}: executing {name} at <{node}>: {message}"
        )))
    }

    fn nodes(&mut self, nodes: &'t [Node], dot: &Value<'a>) -> Result<()> {
        if self.depth == DEPTH_MAX {
            return self.fail(&format!("exceeded maximum template depth ({DEPTH_MAX})"));
        }
        self.depth += 1;
        let result = nodes.iter().try_for_each(|node| self.node(node, dot));
        self.depth -= 1;
        result
    }

    fn step(&mut self, count: usize) -> Result<()> {
        self.steps += count;
        if self.steps > STEPS_MAX {
            return self.fail(&format!("more than {STEPS_MAX} steps"));
        }
        Ok(())
    }

    /// Stops the execution if its output is too long.
    pub(super) fn check_output(&self) -> Result<()> {
        match self.budget {
            Some(budget) if self.out.len() > budget.output_bytes.min(TEXT_BYTES_MAX) => {
                Err(Interrupt::Stop(Outcome::TooLong))
            }
            None if self.out.len() > TEXT_BYTES_MAX => self.fail(too_long().message()),
            _ => Ok(()),
        }
    }

    /// Counts the steps for an evaluated text.
    fn count_text(&mut self, value: &Value<'a>) -> Result<()> {
        match value.underlying() {
            Value::Text(text) => self.step(text.len() / STEP_BYTES),
            _ => Ok(()),
        }
    }

    fn node(&mut self, node: &'t Node, dot: &Value<'a>) -> Result<()> {
        self.step(1)?;
        self.check_output()?;
        match node {
            Node::Text(text) => self.out.push_str(text),
            Node::Action(pipeline) => {
                let value = self.pipeline(pipeline, dot)?;
                if pipeline.variables.is_empty() {
                    self.print(&value)?;
                }
            }
            Node::If(branch) => self.branch(branch, dot, false)?,
            Node::With(branch) => self.branch(branch, dot, true)?,
            Node::Range(branch) => self.range(branch, dot)?,
            Node::Template(pos, name, pipeline) => self.call_template(*pos, name, pipeline.as_ref(), dot)?,
            Node::Break => return Err(Interrupt::Break),
            Node::Continue => return Err(Interrupt::Continue),
        }
        Ok(())
    }

    fn print(&mut self, value: &Value<'a>) -> Result<()> {
        if let Some(escaper) = &mut self.escaper {
            escaper.print(value, self.out);
            return self.check_output();
        }
        match value {
            Value::Nil => self.out.push_str("<no value>"),
            Value::Text(text) => self.out.push_str(text),
            value => {
                value.write(self.out);
                // Check the limit, because a long value may have been truncated while it was written.
                self.check_output()?;
            }
        }
        Ok(())
    }

    fn branch(&mut self, branch: &'t Branch, dot: &Value<'a>, is_with: bool) -> Result<()> {
        let scope = self.variables.len();
        let value = self.pipeline(&branch.pipeline, dot)?;
        let result = match (value.is_true(), &branch.else_list) {
            (true, _) => self.nodes(&branch.list, if is_with { &value } else { dot }),
            (false, Some(else_list)) => self.nodes(else_list, dot),
            (false, None) => Ok(()),
        };
        self.variables.truncate(scope);
        result
    }

    fn range(&mut self, branch: &'t Branch, dot: &Value<'a>) -> Result<()> {
        let scope = self.variables.len();
        let result = self.range_over(branch, dot);
        self.variables.truncate(scope);
        match result {
            Err(Interrupt::Break) => Ok(()),
            other => other,
        }
    }

    fn range_over(&mut self, branch: &'t Branch, dot: &Value<'a>) -> Result<()> {
        let value = self.pipeline(&branch.pipeline, dot)?;
        let mut has_items = false;
        match value.underlying() {
            Value::List(items) => {
                for (at, item) in items.iter().enumerate() {
                    has_items = true;
                    self.iteration(branch, Value::Int(at as i64), item.clone())?;
                }
            }
            Value::Map(pairs) => {
                for (key, item) in pairs.iter() {
                    has_items = true;
                    self.iteration(branch, Value::text(key.clone()), item.clone())?;
                }
            }
            Value::Fields(fields) => {
                let mut sorted: Vec<_> = fields.iter().collect();
                sorted.sort_unstable();
                for (key, item) in sorted {
                    has_items = true;
                    self.iteration(branch, Value::text(*key), Value::text(*item))?;
                }
            }
            Value::Nil => {}
            _ => match value.as_int() {
                Some(_) if branch.pipeline.variables.len() > 1 => {
                    let value = value.to_text();
                    return self.fail(&format!("can't use {value} to iterate over more than one variable"));
                }
                Some(count) => {
                    for at in 0..count {
                        has_items = true;
                        self.iteration(branch, Value::Nil, Value::Int(at))?;
                    }
                }
                None => return self.fail(&format!("range can't iterate over {}", value.to_text())),
            },
        }
        match (&branch.else_list, has_items) {
            (Some(else_list), false) => self.nodes(else_list, dot),
            _ => Ok(()),
        }
    }

    /// Executes an iteration of `range`. The variables that its pipeline declared are set to the item, and with two
    /// variables also to the key.
    fn iteration(&mut self, branch: &'t Branch, key: Value<'a>, item: Value<'a>) -> Result<()> {
        self.step(1)?;
        let scope = self.variables.len();
        let names = &branch.pipeline.variables;
        let values: SmallVec<Value<'a>, 2> = match names.len() {
            0 => SmallVec::new(),
            1 => SmallVec::from([item.clone()]),
            _ => SmallVec::from([key, item.clone()]),
        };
        // Declared variables are on top of the stack, where `pipeline` has pushed them. Going backwards,
        // `offset` is the distance from the top.
        for (offset, (name, value)) in names.iter().zip(values).rev().enumerate() {
            if branch.pipeline.is_assignment {
                self.assign(name, value)?;
            } else if let Some(variable) =
                scope.checked_sub(offset + 1).and_then(|at| self.variables.get_mut(at))
            {
                variable.1 = value;
            }
        }
        let result = self.nodes(&branch.list, &item);
        self.variables.truncate(scope);
        match result {
            Err(Interrupt::Continue) => Ok(()),
            other => other,
        }
    }

    fn assign(&mut self, name: &str, value: Value<'a>) -> Result<()> {
        match self.variables.iter_mut().rev().find(|(known, _)| *known == name) {
            Some((_, variable)) => {
                *variable = value;
                Ok(())
            }
            None => self.fail(&format!("undefined variable: {name}")),
        }
    }

    fn call_template(
        &mut self,
        pos: Position,
        name: &'t str,
        pipeline: Option<&'t Pipeline>,
        dot: &Value<'a>,
    ) -> Result<()> {
        self.location = Location::Call(pos, name, pipeline);
        let template = self.template;
        let nodes = match template.definitions.iter().find(|(known, _)| known == name) {
            Some((_, nodes)) => nodes,
            None if *name == *template.name => &template.root,
            None => return self.fail(&format!("template {} not defined", go::quote(name))),
        };
        let dot = pipeline.map_or(Ok(Value::Nil), |pipeline| self.pipeline(pipeline, dot))?;
        let variables = std::mem::replace(&mut self.variables, vec![("$", dot.clone())]);
        let caller = std::mem::replace(&mut self.name, name);
        let result = self.nodes(nodes, &dot);
        if result.is_ok() {
            self.name = caller;
            self.variables = variables;
        }
        result
    }

    fn pipeline(&mut self, pipeline: &'t Pipeline, dot: &Value<'a>) -> Result<Value<'a>> {
        self.location = Location::Pipeline(pipeline);
        let mut value = None;
        for command in &pipeline.commands {
            let result = self.command(command, dot, value)?;
            self.count_text(&result)?;
            value = Some(result);
        }
        let value = value.unwrap_or(Value::Nil);
        for name in &pipeline.variables {
            if pipeline.is_assignment {
                self.assign(name, value.clone())?;
            } else {
                self.variables.push((name, value.clone()));
            }
        }
        Ok(value)
    }

    /// Executes a command. `last_arg` is the result of the previous command, which becomes the last argument.
    fn command(
        &mut self,
        command: &'t Command,
        dot: &Value<'a>,
        last_arg: Option<Value<'a>>,
    ) -> Result<Value<'a>> {
        let Some((first, args)) = command.operands.split_first() else { return Ok(Value::Nil) };
        match &first.kind {
            OperandKind::Field(names) => {
                self.location = Location::Operand(first);
                self.fields(dot.clone(), names, args, last_arg, dot)
            }
            OperandKind::Chain(inner, names) => {
                self.location = Location::Operand(first);
                let receiver = self.operand(inner, Type::Any, dot)?;
                self.location = Location::Operand(first);
                self.fields(receiver, names, args, last_arg, dot)
            }
            OperandKind::Variable(name, names) if !names.is_empty() => {
                self.location = Location::Operand(first);
                let receiver = self.variable(name)?;
                self.fields(receiver, names, args, last_arg, dot)
            }
            OperandKind::Function(function) => {
                self.location = Location::Operand(first);
                self.call(function, None, args, last_arg, dot, Location::Command(command))
            }
            kind => {
                if !matches!(kind, OperandKind::Pipeline(_)) {
                    self.location = Location::Operand(first);
                }
                if !args.is_empty() || last_arg.is_some() {
                    return self.fail(&format!("can't give argument to non-function {first}"));
                }
                match kind {
                    OperandKind::Pipeline(pipeline) => self.pipeline(pipeline, dot),
                    OperandKind::Nil => self.fail("nil is not a command"),
                    _ => self.constant(first, dot),
                }
            }
        }
    }

    /// Evaluates an operand without arguments: a constant, a variable or the dot.
    fn constant(&mut self, operand: &'t Operand, dot: &Value<'a>) -> Result<Value<'a>> {
        self.location = Location::Operand(operand);
        Ok(match &operand.kind {
            OperandKind::Bool(value) => Value::Bool(*value),
            OperandKind::String(_, text) => Value::text(text.as_str()),
            OperandKind::Number(number) => self.number(number)?,
            OperandKind::Variable(name, _) => self.variable(name)?,
            OperandKind::Dot => dot.clone(),
            _ => Value::Nil,
        })
    }

    /// Value of a number literal where any type is accepted. It is an integer unless it is written as a float.
    fn number(&self, number: &Number) -> Result<Value<'a>> {
        let text = &number.text;
        let is_hex = text.starts_with("0x") || text.starts_with("0X");
        let exponents: &[char] = if is_hex { &['p', 'P'] } else { &['.', 'e', 'E'] };
        let is_float_literal = text.contains(exponents) && !text.starts_with('\'');
        match (number.int, number.float) {
            (_, Some(float)) if is_float_literal => Ok(Value::Float(float)),
            (Some(int), _) => Ok(Value::Int(int)),
            _ if number.unsigned_only => self.fail(&format!("{text} overflows int")),
            (None, Some(float)) => Ok(Value::Float(float)),
            (None, None) => Ok(Value::Nil),
        }
    }

    fn variable(&self, name: &str) -> Result<Value<'a>> {
        match self.variables.iter().rev().find(|(known, _)| *known == name) {
            Some((_, value)) => Ok(value.clone()),
            None => self.fail(&format!("undefined variable: {name}")),
        }
    }
}
