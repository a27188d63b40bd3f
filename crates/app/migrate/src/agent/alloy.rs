//! Configuration files of Alloy, translated into the keys of the agent.

mod components;
mod exporters;
mod functions;
mod modules;
mod operator;
mod placeholder;
mod processors;
mod routes;
mod sources;
mod stages;
mod syntax;
mod values;

use super::network::{Network, UNUSED};
use super::translation::Translation;
use crate::effect::{not_needed, refused, used_as};
use anyhow::Result;
use modules::Modules;
use std::collections::HashMap;
use std::path::Path;
pub use syntax::{Block, parse};
use values::Values;

/// Blocks that configure Alloy itself.
const OWN_BLOCKS: &[&str] = &["logging", "http", "livedebugging", "tracing"];
/// Components that others refer to. They are translated with these.
const HELPERS: &[&str] = &[
    "discovery.",
    "local.file",
    "otelcol.auth.",
    "otelcol.storage.",
    "prometheus.exporter.",
    "remote.kubernetes.",
];

/// Facts outside of the files that these can refer to.
#[derive(Clone, Copy, Debug)]
pub struct AlloyEnvironment<'s> {
    /// Name of this machine.
    pub hostname: &'s str,
    /// Folder with copies of the modules that come from other machines.
    pub modules: &'s Path,
}

impl Default for AlloyEnvironment<'_> {
    fn default() -> Self {
        Self { hostname: "", modules: Path::new("") }
    }
}

/// Translates the blocks of all files in `folder`. Variables of the environment become `${NAME}`.
///
/// # Errors
/// Modules that cannot be used.
pub fn translate(
    blocks: &[Block],
    folder: &Path,
    alloy_environment: AlloyEnvironment<'_>,
) -> Result<Translation> {
    let Modules { blocks, effects, remote, .. } = Modules::expand(blocks, folder, alloy_environment)?;
    let components: HashMap<String, &Block> = blocks.iter().map(|block| (id(block), block)).collect();
    let values = Values::new(&components, alloy_environment.hostname);
    let reached = routes::reached(&blocks, &values);
    let mut translation = Translation { effects, modules: remote, ..Translation::default() };
    let mut network = Network::default();
    let is_helper = |block: &Block| HELPERS.iter().any(|helper| block.name.starts_with(helper));
    let mut others = Vec::new();
    for block in &blocks {
        if OWN_BLOCKS.contains(&block.name.as_str()) {
            translation.note(id(block), not_needed("it is about Alloy itself"));
        } else if block.name == "remotecfg" {
            let reason =
                "the agent gets no components from a server; write them into the file and remove the block";
            translation.note(id(block), refused(reason));
        } else if !is_helper(block) && reached.contains(&id(block)) {
            let effect = components::component(block, &values, &mut network);
            translation.note(id(block), effect);
        } else {
            others.push(block);
        }
    }
    for block in others {
        let effect = match values.is_used(&id(block)) {
            true => used_as("part of the components that name it"),
            false if is_helper(block) => not_needed("nothing names it"),
            false => components::unreached(block).unwrap_or(UNUSED),
        };
        translation.note(id(block), effect);
    }
    translation.effects.extend(values.problems());
    network.write(&mut translation);
    Ok(translation)
}

/// Whether a file has the syntax of Alloy.
pub fn is_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "alloy" || extension == "river")
}

/// Name of a component in references.
fn id(block: &Block) -> String {
    if block.label.is_empty() { block.name.clone() } else { format!("{}.{}", block.name, block.label) }
}

#[cfg(test)]
mod tests;
