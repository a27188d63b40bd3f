//! Former names of the clients of translated files (`docs/format/outbox.md`).
//!
//! Older records call such a client by its URL and its place in the file. These names are assigned to components only once,
//! because the places shift when the file is edited.

use super::{buffer_name, server_name};
use agent_config::{ClientConfig, TextMap};
use base::{Error, Result};
use model::Signal;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const FILE: &str = "former-names.json";

/// Former names by the name of the component.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FormerNames(BTreeMap<String, Vec<String>>);

impl FormerNames {
    /// Reads the names in the outbox at `directory`. A missing or damaged file counts as empty.
    pub fn load(directory: &Path) -> Self {
        let Ok(text) = std::fs::read(directory.join(FILE)) else { return Self::default() };
        Self(serde_json::from_slice(&text).unwrap_or_else(|error| {
            tracing::warn!(%error, "{FILE} is damaged; the former names of clients are taken from the configuration");
            BTreeMap::new()
        }))
    }

    /// Writes the names into the outbox at `directory`.
    ///
    /// # Errors
    /// Errors of the disk.
    pub fn save(&self, directory: &Path) -> Result<()> {
        let text = serde_json::to_vec(&self.0)
            .map_err(|error| Error::bug("cannot write former names").with_source(error))?;
        base::replace_file(&directory.join(FILE), &text)
    }

    /// Returns the names after the clients `new` have replaced the clients `running`. A component that replaces another one
    /// with the same destination takes over its names.
    pub fn updated(&self, running: &[&ClientConfig], new: &[&ClientConfig]) -> Self {
        let (before, now) = (names_in_use(running), names_in_use(new));
        let mut names = self.0.clone();
        for client in new {
            for signal in
                Signal::ALL.into_iter().filter(|signal| client.components.0.contains_key(signal.name()))
            {
                let name = buffer_name(client, signal);
                if self.0.is_empty() {
                    let former = client.former_names.iter().map(|name| ::outbox::server_name(name));
                    names.insert(name, std::iter::once(server_name(client)).chain(former).collect());
                } else if !before.contains(&name)
                    && let Some(old) = running
                        .iter()
                        .filter(|old| has_same_destination(old, client))
                        .map(|old| buffer_name(old, signal))
                        .find(|old| !now.contains(old))
                {
                    let inherited = names.get(&old).cloned().unwrap_or_default();
                    let former = names.entry(name).or_default();
                    former.extend(inherited.into_iter().chain([old]));
                    former.sort();
                    former.dedup();
                }
            }
        }
        for former in names.values_mut() {
            former.retain(|name| !now.contains(name));
        }
        Self(names)
    }

    /// Replaces the `former_names` of a client of a translated file.
    pub fn assign(&self, client: &mut ClientConfig) {
        if !client.components.0.is_empty() {
            let former = names_in_use(&[&*client]).into_iter().filter_map(|name| self.0.get(&name));
            client.former_names = former.flatten().cloned().collect();
        }
    }
}

fn names_in_use(clients: &[&ClientConfig]) -> BTreeSet<String> {
    clients.iter().flat_map(|client| Signal::ALL.map(|signal| buffer_name(client, signal))).collect()
}

/// Whether two clients differ at most in their names.
pub fn has_same_destination(first: &ClientConfig, second: &ClientConfig) -> bool {
    let unnamed = |client: &ClientConfig| ClientConfig {
        name: String::new(),
        former_names: Vec::new(),
        components: TextMap::default(),
        ..client.clone()
    };
    unnamed(first) == unnamed(second)
}

#[cfg(test)]
mod tests;
