//! Follows the links along which Alloy components send data to each other: `forward_to` attributes and
//! `output` blocks.

use super::id;
use super::syntax::{Block, Expression};
use super::values::Values;
use super::{HELPERS, components};
use model::{PerSignal, Signal};
use std::collections::BTreeSet;

/// Returns the names of the components to which `block` sends each signal, and marks the keys that name them
/// as handled.
pub fn next(block: &Block, values: &Values<'_>) -> PerSignal<Vec<String>> {
    let keys = values.keys(block);
    let name = block.name.as_str();
    if name.starts_with("otelcol.") && !name.starts_with("otelcol.exporter.") {
        keys.section("output").renamed(&Signal::ALL.map(|signal| signal.name()));
    } else if !components::is_server(name) && !name.ends_with(".echo") && !name.ends_with(".debug") {
        keys.take("forward_to");
    }
    PerSignal::new(|signal| {
        let receivers = links(block, signal).flat_map(|receivers| values.receivers(receivers));
        receivers.map(|(id, _)| id).collect()
    })
}

/// Returns the attributes that name receivers for `signal`.
fn links(block: &Block, signal: Signal) -> impl Iterator<Item = &Expression> {
    let only = match block.name.as_str() {
        name if name.starts_with("loki.") || name == "otelcol.exporter.loki" => Some(Signal::Line),
        name if name.starts_with("prometheus.") || name == "otelcol.exporter.prometheus" => {
            Some(Signal::Sample)
        }
        _ => None,
    };
    let forward_to = block.attribute("forward_to").filter(|_| only.is_none_or(|only| only == signal));
    let outputs = block.inner("output").filter_map(move |output| output.attribute(signal.name()));
    forward_to.into_iter().chain(outputs)
}

/// Returns the attributes that name receivers for any signal.
fn all(block: &Block) -> impl Iterator<Item = &Expression> {
    Signal::ALL.into_iter().flat_map(move |signal| links(block, signal))
}

/// Returns the names of all sources and of the components that their data reaches. In a file without sources,
/// the components that write to a server count as reached, because they get the sources of the command line.
pub fn reached(blocks: &[Block], values: &Values<'_>) -> BTreeSet<String> {
    let mut named = BTreeSet::new();
    blocks.iter().flat_map(all).for_each(|receivers| add_names(receivers, values, &mut named));
    let is_helper = |block: &&Block| HELPERS.iter().any(|helper| block.name.starts_with(helper));
    let is_source = |block: &&Block| {
        components::is_source(&block.name)
            // Any other component that sends data but receives none may be a source that the agent does not support.
            || !components::is_step(&block.name) && all(block).next().is_some() && !named.contains(&id(block))
    };
    let mut open: Vec<&Block> = blocks.iter().filter(|block| !is_helper(block) && is_source(block)).collect();
    if open.is_empty() {
        open = blocks.iter().filter(|block| components::is_server(&block.name)).collect();
    }
    let mut reached: BTreeSet<String> = open.iter().map(|block| id(block)).collect();
    while let Some(block) = open.pop() {
        for (id, next) in all(block).flat_map(|receivers| values.receivers(receivers)) {
            if reached.insert(id) {
                open.push(next);
            }
        }
    }
    reached
}

/// Adds the components that an expression names.
fn add_names(expression: &Expression, values: &Values<'_>, named: &mut BTreeSet<String>) {
    match expression {
        Expression::Reference(path) => named.extend(values.find(path).map(|(id, _)| id)),
        Expression::List(parts) | Expression::Call(_, parts) => {
            parts.iter().for_each(|part| add_names(part, values, named));
        }
        Expression::Literal(_) | Expression::Object(_) => {}
    }
}
