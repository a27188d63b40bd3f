//! The tokens that a server knows from its file and from the bucket, and which of them it accepts.

use super::Token;
use super::shared::{Edit, SharedEntries};
use super::tenancy::{Tenancy, TokenCounts};
use hashbrown::HashMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The known tokens, grouped by where they are stored.
#[derive(Debug, Default)]
pub(super) struct KnownTokens {
    /// The tokens in this node's file, by the hash of their secret.
    file: BTreeMap<String, Token>,
    shared: SharedEntries,
    /// The tokens that are accepted after merging `file` and `shared`, by the hash of their secret.
    accepted: HashMap<String, Arc<Token>>,
    /// The tenants of the accepted tokens.
    counts: TokenCounts,
    /// Receives the new `counts` after each change, before any request can use a new token.
    tenancy: Tenancy,
}

/// A token in a list.
#[derive(Clone, Debug)]
pub struct ListedToken {
    /// The token.
    pub token: Token,
    /// Whether the token is in the token file of a node.
    pub is_in_file: bool,
}

impl KnownTokens {
    pub fn file(&self) -> &BTreeMap<String, Token> {
        &self.file
    }

    pub fn shared(&self) -> &SharedEntries {
        &self.shared
    }

    pub fn accepted(&self, sha256: &str) -> Option<&Arc<Token>> {
        self.accepted.get(sha256)
    }

    pub fn tenancy(&self) -> &Tenancy {
        &self.tenancy
    }

    pub fn set_tenancy(&mut self, tenancy: Tenancy) {
        tenancy.set_tokens(&self.counts);
        self.tenancy = tenancy;
    }

    pub fn set_file(&mut self, file: BTreeMap<String, Token>) {
        let old = std::mem::replace(&mut self.file, file);
        let hashes: Vec<String> = old.into_keys().chain(self.file.keys().cloned()).collect();
        hashes.iter().for_each(|sha256| self.decide(sha256));
        self.tenancy.set_tokens(&self.counts);
    }

    pub fn set_shared(&mut self, shared: SharedEntries) {
        let old = std::mem::replace(&mut self.shared, shared);
        let hashes: Vec<String> =
            old.iter().chain(self.shared.iter()).map(|entry| entry.token.sha256.clone()).collect();
        hashes.iter().for_each(|sha256| self.decide(sha256));
        self.tenancy.set_tokens(&self.counts);
    }

    pub fn edit_shared(&mut self, edits: Vec<Edit>) {
        for edit in edits {
            let sha256 = edit.sha256().to_owned();
            self.shared.apply(edit);
            self.decide(&sha256);
        }
        self.tenancy.set_tokens(&self.counts);
    }

    /// Recomputes whether the token with this hash is accepted, and with which permissions.
    fn decide(&mut self, sha256: &str) {
        let versions = self.shared.with_hash(sha256).map(|entry| entry.token.clone());
        // This node's own file takes precedence over the shared versions of the token.
        let token = self.file.get(sha256).cloned().or_else(|| versions.reduce(|a, b| a.narrowed_by(&b)));
        if let Some(former) = self.accepted.remove(sha256) {
            self.counts.remove(&former);
        }
        if let Some(token) = token.filter(|_| !self.shared.with_hash(sha256).any(|entry| entry.revoked)) {
            self.counts.add(&token);
            self.accepted.insert(sha256.to_owned(), Arc::new(token));
        }
    }

    /// Whether a token that is not revoked has this name.
    pub fn has_name(&self, name: &str) -> bool {
        self.shared.named(name).any(|entry| !entry.revoked)
            || self.only_in_file().any(|token| token.name == name)
    }

    /// All tokens but revoked ones, ordered by name.
    pub fn list(&self) -> Vec<ListedToken> {
        let shared = self.shared.iter().filter(|entry| !entry.revoked);
        let shared = shared
            .map(|entry| ListedToken { token: entry.token.clone(), is_in_file: !entry.files.is_empty() });
        let of_file = self.only_in_file().map(|token| ListedToken { token: token.clone(), is_in_file: true });
        let mut tokens: Vec<_> = shared.chain(of_file).collect();
        tokens.sort_by(|a, b| a.token.name.cmp(&b.token.name));
        tokens
    }

    fn only_in_file(&self) -> impl Iterator<Item = &Token> {
        self.file.values().filter(|token| self.shared.with_hash(&token.sha256).next().is_none())
    }
}

#[cfg(test)]
mod tests;
