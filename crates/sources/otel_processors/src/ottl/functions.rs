//! Functions of statements and expressions, by the names of the OpenTelemetry Collector.

mod editors;
mod formats;
mod grok;
mod hashes;
mod lists;
mod metrics;
mod numbers;
mod parsers;
mod spans;
mod texts;
mod times;
mod user_agent;
mod xml;

pub use grok::{Grok, prepare};
pub use hashes::{md5, of_text, sha1, sha256};
pub use metrics::{add_histogram, points};
pub use texts::glob_as_regex;

use super::call::{Function, Run};
use super::path::Context;
use base::{Error, Result};

const fn function(name: &'static str, parameters: &'static str, run: Run) -> Function {
    Function { name, parameters, run }
}

/// Finds the editor `name` for `context`. An editor is a function that changes a record.
///
/// # Errors
/// A function that does not exist, or not for these records.
pub fn editor(name: &str, context: Context) -> Result<&'static Function> {
    let own: &[Function] = match context {
        Context::Metric => metrics::FUNCTIONS,
        Context::DataPoint => metrics::OF_POINTS,
        Context::Span | Context::SpanEvent => spans::EDITORS,
        _ => &[],
    };
    find(&[editors::FUNCTIONS, own], name).ok_or_else(|| {
        match find(&[metrics::FUNCTIONS, spans::EDITORS], name) {
            Some(_) => Error::invalid(format!(
                "{name} does not exist in the context {context:?}; put it into a group of its own"
            )),
            None => missing(name),
        }
    })
}

/// Finds the converter `name`. A converter is a function that returns a value.
pub fn converter(name: &str) -> Option<&'static Function> {
    let tables = [
        texts::FUNCTIONS,
        numbers::FUNCTIONS,
        times::FUNCTIONS,
        hashes::FUNCTIONS,
        lists::FUNCTIONS,
        parsers::FUNCTIONS,
        formats::FUNCTIONS,
        grok::FUNCTIONS,
        metrics::CONVERTERS,
        spans::CONVERTERS,
        user_agent::FUNCTIONS,
        xml::FUNCTIONS,
    ];
    find(&tables, name)
}

fn find(tables: &[&'static [Function]], name: &str) -> Option<&'static Function> {
    tables.iter().copied().flatten().find(|function| function.name == name)
}

/// The error for a function that does not exist, or not here.
pub fn missing(name: &str) -> Error {
    Error::invalid(format!("the agent does not have the function {name:?}"))
}
