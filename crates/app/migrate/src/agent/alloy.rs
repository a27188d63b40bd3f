//! Translates Alloy's configuration files into the keys of the agent.
//!
//! `translate` expands the modules and finds the components that data can reach. It adds each of them to a
//! `Network`, a graph that is then written as the agent's settings. Helper components, such as `discovery.*`,
//! are read through the components that refer to them, so they are judged in a second pass. Every block gets
//! an effect for the report, such as used, not needed or refused.

mod client;
mod components;
mod exporters;
mod functions;
mod harmless;
mod modules;
mod operator;
mod otel_exporters;
mod placeholder;
mod processors;
mod routes;
mod scrape;
mod servers;
mod sources;
mod stages;
mod syntax;
mod targets;
mod values;

use super::differences::Part;
use super::network::{Network, UNUSED};
use super::translation::Translation;
use crate::effect::{KeyEffect, not_needed, refused, used_as};
use anyhow::Result;
use modules::Modules;
pub(super) use scrape::point_at_own_port;
use std::collections::HashMap;
use std::path::Path;
pub use syntax::{Block, parse};
use values::Values;

/// Blocks that configure Alloy itself.
const OWN_BLOCKS: &[&str] = &["logging", "http", "livedebugging", "tracing"];
/// Helper components that other components refer to. They are translated together with those components.
const HELPERS: &[&str] = &[
    "discovery.",
    "local.file",
    "otelcol.auth.",
    "otelcol.storage.",
    "prometheus.exporter.",
    "remote.kubernetes.",
];

/// The rejection message for a key for which the agent supports only one value.
const NO_SETTING: &str = "the agent does not support this value; remove the key";

/// Information from outside the Alloy files that the files can refer to.
#[derive(Clone, Copy, Debug)]
pub struct AlloyEnvironment<'s> {
    /// Name of this host.
    pub hostname: &'s str,
    /// Folder with copies of the modules that come from other hosts.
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
    let mut translated = Vec::new();
    for block in &blocks {
        let effect = if !std::ptr::eq(components[&id(block)], block) {
            refused("two components have this name; rename one")
        } else if block.name == "http" && !block.blocks.is_empty() {
            refused(
                "the agent's status port has no TLS or password; remove the block, and set server.http_listen_address",
            )
        } else if OWN_BLOCKS.contains(&block.name.as_str()) {
            not_needed("it is about Alloy itself")
        } else if block.name == "remotecfg" {
            refused(
                "the agent gets no components from a server; write them into the file and remove the block",
            )
        } else if !is_helper(block) && reached.contains(&id(block)) {
            components::component(block, &values, &mut network)
        } else {
            others.push(block);
            continue;
        };
        if matches!(effect, KeyEffect::Refused(_)) {
            // If a whole component is rejected, reporting its keys as well would only hide the reason.
            values.keys(block).take_all();
        }
        translation.note(id(block), effect);
        translated.push(block);
    }
    for block in others.into_iter().filter(|block| !values.is_refused(&id(block))) {
        let effect = match values.is_used(&id(block)) {
            true => {
                take_evaluated(block, &values);
                translated.push(block);
                used_as("part of the components that name it")
            }
            false if is_helper(block) => not_needed("nothing names it"),
            false => components::unreached(block).unwrap_or(UNUSED),
        };
        translation.note(id(block), effect);
    }
    network.write(&mut translation);
    values.write(&mut translation.settings);
    let part = |block: &&Block| Part::new(&block.name, id(block), values.keys(block).peek().clone());
    translation.written.extend(translated.iter().map(part));
    translation.effects.extend(translated.into_iter().flat_map(|block| values.findings(block)));
    translation.effects.extend(values.problems());
    Ok(translation)
}

/// Marks the keys of a helper component as taken if the evaluation of expressions reads them.
fn take_evaluated(block: &Block, values: &Values<'_>) {
    values.keys(block).renamed(match block.name.as_str() {
        "local.file" => &["filename"],
        "remote.kubernetes.secret" | "remote.kubernetes.configmap" => &["name", "namespace"],
        _ => &[],
    });
}

/// Whether a file has the syntax of Alloy.
pub fn is_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "alloy" || extension == "river")
}

/// Returns the name by which references refer to a component.
fn id(block: &Block) -> String {
    if block.label.is_empty() { block.name.clone() } else { format!("{}.{}", block.name, block.label) }
}

#[cfg(test)]
mod tests;
