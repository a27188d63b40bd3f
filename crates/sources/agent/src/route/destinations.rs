//! The stored identities of clients (`docs/internals/format/outbox.md`).
//!
//! Records and positions refer to a client by an id that never changes. Its name or its index in the list
//! would not do, because an edit of the configuration can give them to another client.
//!
//! `Destinations::assign` carries the ids over to a new configuration. It rates every pair of a configured
//! and a stored destination (`Likeness`), and matches the strongest pairs first (`continued_by`). A matched
//! destination inherits the stored id, and any other gets an unused one. Stored destinations without a match
//! are remembered as removed.

use super::{buffer_name, server_name};
use agent_config::ClientConfig;
use base::{Error, Result};
use model::Signal;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use xxhash_rust::xxh3::xxh3_64;

const FILE: &str = "destinations.json";
/// File with the aliases of each component. They are used if the buffer has no `FILE` yet.
const ALIASES_FILE: &str = "former-names.json";
/// Maximum number of removed destinations that are remembered, in case they return.
const REMOVED_MAX: usize = 1000;

/// The stored identity of a client for one signal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Destination {
    id: String,
    /// Other names under which records refer to this destination.
    aliases: Vec<String>,
    signal: String,
    /// Name in the configuration, or else the address.
    name: String,
    address: String,
    tenant: String,
    /// Hash of the credentials. It distinguishes accounts, but is too short to confirm a guessed secret.
    account_hash: u16,
    is_removed: bool,
}

impl Destination {
    fn of(client: &ClientConfig, signal: Signal) -> Self {
        let own_url = match signal {
            Signal::Line => &client.otlp_logs_url,
            Signal::Sample => &client.metrics_url,
            Signal::Span => &client.traces_url,
        };
        Self {
            id: buffer_name(client, signal),
            aliases: Vec::new(),
            signal: signal.name().to_owned(),
            name: buffer_name(client, signal),
            address: ::outbox::server_name(if own_url.is_empty() { client.server_url() } else { own_url }),
            tenant: client.tenant_id.clone(),
            account_hash: account_hash(client),
            is_removed: false,
        }
    }

    /// Returns the strongest reason to treat this destination of `client` as the `stored` one; `None` if
    /// there is no reason.
    fn likeness(&self, client: &ClientConfig, stored: &Self) -> Option<Likeness> {
        let has_name = self.name == stored.name;
        let has_tenant = self.tenant == stored.tenant;
        let has_target = has_tenant && self.address == stored.address;
        let has_account = has_target && self.account_hash == stored.account_hash;
        // A client translated from another agent's file may be named after its index, so its name is weaker
        // evidence.
        let is_own = !is_translated(client);
        let is_declared = client
            .former_names
            .iter()
            .any(|name| [&stored.name, &stored.id].contains(&&::outbox::server_name(name)));
        let are_unnamed = is_own && client.name.is_empty() && stored.name.contains("://");
        [
            (is_own && is_declared && stored.is_removed, Likeness::Reclaimed),
            (has_name && has_account, Likeness::Unchanged),
            (is_own && is_declared, Likeness::Declared),
            (has_account, Likeness::Renamed),
            (has_target && !self.tenant.is_empty(), Likeness::SameTenant),
            (has_name && (!stored.is_removed || is_own && has_tenant), Likeness::Edited),
            (are_unnamed && has_tenant && !stored.is_removed, Likeness::Moved),
        ]
        .into_iter()
        .find_map(|(holds, likeness)| (holds && self.signal == stored.signal).then_some(likeness))
    }
}

/// Reasons to treat a client as the successor of a stored destination, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    /// `former_names` has the name of a destination that an earlier change has removed.
    Reclaimed,
    /// The name, address, tenant and credentials are all the same.
    Unchanged,
    /// `former_names` has the name of the stored destination.
    Declared,
    /// Only the name differs.
    Renamed,
    /// The address is the same, and so is the tenant, which is not empty.
    SameTenant,
    /// The name is the same.
    Edited,
    /// A client without a name has another URL.
    Moved,
}

/// The destinations of a disk buffer. Configured destinations come first, followed by removed destinations from newest to oldest.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Destinations {
    list: Vec<Destination>,
    earlier_aliases: BTreeMap<String, Vec<String>>,
}

impl Destinations {
    /// Reads the destinations of the disk buffer at `directory`.
    pub fn load(directory: &Path) -> Self {
        Self { list: read(directory, FILE), earlier_aliases: read(directory, ALIASES_FILE) }
    }

    /// Writes the destinations to the disk buffer at `directory`.
    ///
    /// # Errors
    /// Errors of the disk.
    pub fn save(&self, directory: &Path) -> Result<()> {
        let text = serde_json::to_vec(&self.list)
            .map_err(|error| Error::bug("cannot write destinations").with_source(error))?;
        base::replace_file(&directory.join(FILE), &text)
    }

    /// Whether `client` is known to be new, so that no buffered data is meant for it. Its ids must already be
    /// assigned.
    pub fn is_stranger(&self, client: &ClientConfig) -> bool {
        let is_known = |signal| self.list.iter().any(|stored| stored.id == buffer_name(client, signal));
        !self.list.is_empty() && !signals_of(client).any(is_known)
    }

    /// Warns about each destination whose address or tenant differs from `earlier`. The agent cannot
    /// distinguish a corrected address from a different server.
    pub fn warn_of_changed_targets(&self, earlier: &Self) {
        for new in &self.list {
            let old = earlier.list.iter().find(|old| old.id == new.id && old.signal == new.signal);
            if let Some(old) = old.filter(|old| (&old.address, &old.tenant) != (&new.address, &new.tenant)) {
                tracing::warn!(
                    client = new.name,
                    signal = new.signal,
                    old_address = old.address,
                    old_tenant = old.tenant,
                    "a client has a new address or tenant, which also gets any data that was buffered for the old one"
                );
            }
        }
    }

    /// Gives `clients` their ids, which [`buffer_name`] then returns. Returns the destinations after that change.
    pub fn assign(&self, clients: &mut [&mut ClientConfig]) -> Self {
        let pairs = clients
            .iter()
            .enumerate()
            .flat_map(|(at, client)| signals_of(client).map(move |signal| (at, signal)));
        // `list` has one destination per client and signal, and `owners` has the index of the client for
        // each.
        let (owners, mut list): (Vec<usize>, Vec<Destination>) =
            pairs.map(|(at, signal)| (at, Destination::of(clients[at], signal))).unzip();
        let continued = self.continued_by(list.iter().zip(owners.iter().map(|owner| &*clients[*owner])));
        let names: Vec<String> = list.iter().map(|new| new.name.clone()).collect();
        for (at, new) in list.iter_mut().enumerate() {
            if let Some(stored) = continued.get(&at).map(|stored| &self.list[*stored]) {
                (new.id, new.aliases) = (stored.id.clone(), stored.aliases.clone());
            } else if self.list.is_empty() {
                new.aliases = self.first_aliases(clients[owners[at]], &new.name);
                new.aliases.retain(|alias| !names.contains(alias));
            } else {
                new.id = self.unused_id(&new.name);
            }
        }
        for (at, client) in clients.iter_mut().enumerate() {
            let own = list.iter().zip(&owners).filter(|(_, owner)| **owner == at).map(|(new, _)| new);
            write_ids(client, &Vec::from_iter(own));
        }
        let removed =
            self.list.iter().enumerate().filter(|(at, _)| !continued.values().any(|stored| stored == at));
        list.extend(
            removed.take(REMOVED_MAX).map(|(_, stored)| Destination { is_removed: true, ..stored.clone() }),
        );
        Self { list, earlier_aliases: self.earlier_aliases.clone() }
    }

    /// Matches the `new` destinations with stored ones. Returns a map from the index in `new` to the index in
    /// the stored list. Each stored destination is matched at most once.
    fn continued_by<'a>(
        &self,
        new: impl Iterator<Item = (&'a Destination, &'a ClientConfig)>,
    ) -> BTreeMap<usize, usize> {
        let mut candidates = Vec::new();
        for (new_at, (new, client)) in new.enumerate() {
            for (stored_at, stored) in self.list.iter().enumerate() {
                candidates.extend(new.likeness(client, stored).map(|likeness| (likeness, stored_at, new_at)));
            }
        }
        candidates.sort();
        let mut continued = BTreeMap::new();
        for (_, stored_at, new_at) in candidates {
            if !continued.values().any(|taken| *taken == stored_at) {
                continued.entry(new_at).or_insert(stored_at);
            }
        }
        continued
    }

    /// Returns the aliases under which records of earlier releases refer to a component: its URL and its list
    /// index.
    fn first_aliases(&self, client: &ClientConfig, name: &str) -> Vec<String> {
        if !is_translated(client) || !self.earlier_aliases.is_empty() {
            return self.earlier_aliases.get(name).cloned().unwrap_or_default();
        }
        let former = client.former_names.iter().map(|name| ::outbox::server_name(name));
        std::iter::once(server_name(client)).chain(former).collect()
    }

    fn unused_id(&self, name: &str) -> String {
        let mut id = name.to_owned();
        let mut number = 1;
        while self.list.iter().any(|stored| stored.id == id || stored.aliases.contains(&id)) {
            number += 1;
            id = format!("{name} ({number})");
        }
        id
    }
}

/// Stores the ids and aliases of a client's destinations, `own`, in its configuration.
fn write_ids(client: &mut ClientConfig, own: &[&Destination]) {
    if is_translated(client) {
        client.former_names.clear();
    }
    client.former_names.extend(own.iter().flat_map(|one| one.aliases.clone()));
    if own.iter().any(|one| one.id != one.name) {
        client.components.0 = own.iter().map(|one| (one.signal.clone(), one.id.clone())).collect();
    }
}

/// Whether `client` was translated from another agent's configuration. This is only meaningful before
/// `write_ids`, which can also fill `components`.
fn is_translated(client: &ClientConfig) -> bool {
    !client.components.0.is_empty()
}

/// Returns the signals that `client` sends.
fn signals_of(client: &ClientConfig) -> impl Iterator<Item = Signal> {
    Signal::ALL.into_iter().filter(|signal| {
        if is_translated(client) {
            return client.components.0.contains_key(signal.name());
        }
        client.signals.is_empty() || client.signals.iter().any(|name| name == signal.name())
    })
}

/// Hashes the settings by which a server or a proxy can choose the tenant.
fn account_hash(client: &ClientConfig) -> u16 {
    let user = &client.basic_auth;
    let authorization = &client.authorization;
    let account = serde_json::json!([
        (&user.username, &user.username_file, user.password.reveal(), &user.password_file),
        (authorization.credentials.reveal(), &authorization.credentials_file),
        (client.bearer_token.reveal(), &client.bearer_token_file, &client.tls_config.cert_file),
        client.oauth2.as_ref().map(|oauth2| &oauth2.client_id),
        client.kafka_producer.as_ref().map(|kafka| [
            &kafka.logs.topic,
            &kafka.metrics.topic,
            &kafka.traces.topic
        ]),
        client.headers.0,
    ]);
    xxh3_64(account.to_string().as_bytes()) as u16
}

/// A missing or damaged file counts as empty.
fn read<T: DeserializeOwned + Default>(directory: &Path, file: &str) -> T {
    let Ok(text) = std::fs::read(directory.join(file)) else { return T::default() };
    serde_json::from_slice(&text).unwrap_or_else(|error| {
        tracing::warn!(%error, file, "a file of the disk buffer is damaged; waiting data follows the present names of the clients");
        T::default()
    })
}

#[cfg(test)]
mod tests;
