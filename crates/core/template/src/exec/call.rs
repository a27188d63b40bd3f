//! Access to fields, and calls of functions and methods.

use super::{Args, Executor, Interrupt, Location, Result, STEP_BYTES};
use crate::Outcome;
use crate::dates::{DURATION_METHODS, NAME_METHODS, TIME_METHODS};
use crate::functions::Function;
use crate::tree::{Operand, OperandKind};
use crate::value::{Type, Value};
use std::time::Instant;

impl<'t: 'a, 'a> Executor<'t, '_, 'a> {
    /// Evaluates a chain of fields. The arguments belong to the last one, which can be a method.
    pub(super) fn fields(
        &mut self,
        receiver: Value<'a>,
        names: &'t [String],
        args: &'t [Operand],
        last_arg: Option<Value<'a>>,
        dot: &Value<'a>,
    ) -> Result<Value<'a>> {
        let location = self.location;
        let Some((final_name, names)) = names.split_last() else { return Ok(receiver) };
        let mut receiver = receiver;
        for name in names {
            receiver = self.field(receiver, name, &[], None, dot, location)?;
        }
        self.field(receiver, final_name, args, last_arg, dot, location)
    }

    fn field(
        &mut self,
        receiver: Value<'a>,
        name: &str,
        args: &'t [Operand],
        last_arg: Option<Value<'a>>,
        dot: &Value<'a>,
        location: Location<'t>,
    ) -> Result<Value<'a>> {
        let methods = match &receiver {
            Value::Time(_) => TIME_METHODS,
            Value::Duration(_) => DURATION_METHODS,
            Value::Month(_) | Value::Weekday(_) | Value::Location(_) => NAME_METHODS,
            Value::Object(object) => object.methods,
            Value::Nil => return Ok(Value::Nil),
            _ => &[],
        };
        if let Some(method) = methods.iter().find(|method| method.name == name) {
            return self.call(method, Some(receiver), args, last_arg, dot, location);
        }
        match receiver.entry(name) {
            Some(_) if !args.is_empty() || last_arg.is_some() => {
                self.fail(&format!("{name} is not a method but has arguments"))
            }
            Some(value) => Ok(value),
            None => self.fail(&format!("can't evaluate field {name} in type {}", receiver.type_name())),
        }
    }

    /// Calls a function, or a method of `receiver`.
    pub(super) fn call(
        &mut self,
        function: &'static Function,
        receiver: Option<Value<'a>>,
        args: &'t [Operand],
        last_arg: Option<Value<'a>>,
        dot: &Value<'a>,
        location: Location<'t>,
    ) -> Result<Value<'a>> {
        let name = function.name;
        let fixed = function.fixed.len();
        let arg_count = args.len() + usize::from(last_arg.is_some());
        if function.variadic.is_some() && arg_count < fixed {
            return self
                .fail(&format!("wrong number of args for {name}: want at least {fixed} got {}", args.len()));
        }
        if function.variadic.is_none() && arg_count != fixed {
            return self.fail(&format!("wrong number of args for {name}: want {fixed} got {arg_count}"));
        }
        // `and` and `or` short-circuit: they return the first argument with this truth value, without
        // evaluating the rest.
        let decisive = match name {
            "and" => Some(false),
            "or" => Some(true),
            _ => None,
        };
        let mut values: Args<'a> = receiver.into_iter().collect();
        for (index, arg) in args.iter().enumerate() {
            let value = self.operand(arg, argument_type(function, index), dot)?;
            if decisive == Some(value.is_true()) {
                return Ok(value);
            }
            values.push(value);
        }
        if let Some(last_arg) = last_arg {
            values.push(self.check_type(last_arg, argument_type(function, args.len()))?);
        }
        if self.budget.is_some_and(|budget| Instant::now() >= budget.deadline) {
            return Err(Interrupt::Stop(Outcome::TooSlow));
        }
        let result = (function.call)(&mut self.context, &values).and_then(|value| {
            let text_bytes = match value {
                Value::List(_) | Value::Map(_) => value.check_size()?,
                _ => 0,
            };
            Ok((value, text_bytes))
        });
        match result {
            Ok((value, text_bytes)) => {
                // Charge the size of a resulting list or map as steps, which bounds the memory that variables
                // can hold.
                let list_bytes = match (value.underlying(), self.budget) {
                    (Value::List(items), Some(_)) => size_of_val(&**items),
                    _ => 0,
                };
                self.step((text_bytes + list_bytes) / STEP_BYTES)?;
                Ok(value)
            }
            Err(error) => {
                self.location = location;
                self.fail(&format!("error calling {name}: {error}"))
            }
        }
    }

    /// Evaluates an argument, which must have the type `expected_type`.
    pub(super) fn operand(
        &mut self,
        operand: &'t Operand,
        expected_type: Type,
        dot: &Value<'a>,
    ) -> Result<Value<'a>> {
        self.location = Location::Operand(operand);
        let value = match &operand.kind {
            OperandKind::Nil if expected_type == Type::Any => return Ok(Value::Nil),
            OperandKind::Nil => return self.fail(&format!("cannot assign nil to {}", expected_type.name())),
            OperandKind::Field(names) => self.fields(dot.clone(), names, &[], None, dot)?,
            OperandKind::Variable(name, names) => {
                let receiver = self.variable(name)?;
                self.fields(receiver, names, &[], None, dot)?
            }
            OperandKind::Pipeline(pipeline) => self.pipeline(pipeline, dot)?,
            OperandKind::Function(function) => {
                self.call(function, None, &[], None, dot, Location::Operand(operand))?
            }
            OperandKind::Chain(inner, names) => {
                let receiver = self.operand(inner, Type::Any, dot)?;
                self.location = Location::Operand(operand);
                self.fields(receiver, names, &[], None, dot)?
            }
            OperandKind::Dot => dot.clone(),
            OperandKind::Bool(_) | OperandKind::Number(_) | OperandKind::String(..) => {
                return self.typed_constant(operand, expected_type);
            }
        };
        self.count_text(&value)?;
        self.check_type(value, expected_type)
    }

    /// Converts a constant to the type of the parameter.
    fn typed_constant(&mut self, operand: &'t Operand, expected_type: Type) -> Result<Value<'a>> {
        let number = match &operand.kind {
            OperandKind::Number(number) => Some(number),
            _ => None,
        };
        let int = number.and_then(|number| number.int);
        let (value, expected) = match (expected_type, &operand.kind) {
            (Type::Any, _) => (Some(self.constant(operand, &Value::Nil)?), ""),
            (Type::Text, OperandKind::String(_, text)) => (Some(Value::text(text.as_str())), ""),
            (Type::Text, _) => (None, "string"),
            (Type::Int, _) => (int.map(Value::Int), "integer"),
            (Type::Duration, _) => (int.map(Value::Duration), "integer"),
            (Type::Float, _) => (number.and_then(|number| number.float).map(Value::Float), "float"),
            (Type::Time | Type::Location, _) => {
                return self
                    .fail(&format!("can't handle {operand} for arg of type {}", expected_type.name()));
            }
        };
        match value {
            Some(value) => Ok(value),
            None => self.fail(&format!("expected {expected}; found {operand}")),
        }
    }

    fn check_type(&self, value: Value<'a>, expected_type: Type) -> Result<Value<'a>> {
        match value {
            value if value.is_a(expected_type) => Ok(value),
            // A text with a type of its own, such as trusted HTML, becomes an ordinary text.
            value if expected_type == Type::Text && value.underlying().is_a(Type::Text) => {
                Ok(value.underlying().clone())
            }
            Value::Nil => self.fail(&format!("invalid value; expected {}", expected_type.name())),
            value => {
                let expected = expected_type.name();
                let got = value.type_name();
                self.fail(&format!("wrong type for value; expected {expected}; got {got}"))
            }
        }
    }
}

/// Type of the parameter at `index`.
fn argument_type(function: &Function, index: usize) -> Type {
    function.fixed.get(index).copied().or(function.variadic).unwrap_or(Type::Any)
}
