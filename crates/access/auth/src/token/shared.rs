//! Tokens that all nodes of a cluster know. They are stored in one document in the bucket (`docs/internals/format/document.md`).
//!
//! Administrators create and revoke them over the API. Each node of a cluster also shares the tokens of the file in its data
//! directory, where `trefoil token` without a server keeps them.

use super::{Token, hash};
use base::{Error, Result};
use model::Tenant;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tenant_state::collection::{Frame, Record};
use tenant_state::{Collection, Documents};

/// Name of the document.
pub(super) const NAME: &str = "tokens";

/// Format version of the document. Later versions are rejected, as they are for the token file.
const VERSION: u32 = 1;

/// The JSON that surrounds and separates the entries, so that together they form a [`Content`].
const FRAME: Frame = Frame::new(r#"{"version":1,"tokens":["#, ",", "]}", r#"{"version":1,"tokens":[]}"#);

/// A token in the document.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SharedToken {
    pub token: Token,
    /// Disk ids of the nodes that have the token in their file. If the list is empty, only the API can remove the token.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<Arc<str>>,
    /// Whether the token is revoked. The entry is kept as long as a file contains the token, so that the file
    /// does not add it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub revoked: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Content {
    version: u32,
    tokens: Vec<SharedToken>,
}

/// The document with the tokens of all nodes.
pub struct SharedTokens {
    /// Held during a whole read or change.
    pub(super) collection: tokio::sync::Mutex<Collection>,
    pub(super) documents: Documents,
    /// Id of this node's disk, if its file is shared.
    disk: Option<Arc<str>>,
}

impl SharedTokens {
    /// The document in `documents`. With `disk`, the id of this node's disk, the file in its data directory is shared as well.
    pub fn new(documents: Documents, disk: Option<Arc<str>>) -> Self {
        let collection = Collection::new(documents.clone(), NAME, FRAME).into();
        Self { collection, documents, disk }
    }

    /// Id of this node's disk, if its file is shared.
    pub(super) fn disk(&self) -> Option<&Arc<str>> {
        self.disk.as_ref()
    }
}

/// A change of one entry.
#[derive(Clone, Debug)]
pub(super) enum Edit {
    Set(SharedToken),
    /// Removes the entry with this key.
    Remove(String),
}

impl Edit {
    /// The hash of the token that it changes.
    pub(super) fn sha256(&self) -> &str {
        match self {
            Self::Set(entry) => &entry.token.sha256,
            Self::Remove(key) => key.split('/').next().unwrap_or_default(),
        }
    }

    pub(super) fn to_record(&self) -> Record {
        match self {
            Self::Set(entry) => entry.to_record(),
            Self::Remove(key) => Record::deletion(key),
        }
    }

    pub(super) fn from_record(record: &Record) -> Result<Self> {
        if record.is_deletion() {
            Ok(Self::Remove(String::from_utf8_lossy(&record.key).into_owned()))
        } else {
            serde_json::from_slice(&record.content).map(Self::Set).map_err(invalid)
        }
    }
}

/// The entries of the document, which are found by hash and by name.
#[derive(Debug, Default)]
pub(super) struct SharedEntries {
    by_key: BTreeMap<String, SharedToken>,
    /// Index by name: pairs of a token's name and the key of its entry.
    names: BTreeSet<(String, String)>,
    bytes: u64,
}

impl SharedEntries {
    /// Reads the content of the whole document.
    pub(super) fn decode(content: &[u8]) -> Result<Self> {
        let Content { version, tokens } = serde_json::from_slice(content).map_err(invalid)?;
        if version != VERSION {
            let text = format!("the shared tokens have version {version}, this program knows {VERSION}");
            return Err(Error::corrupt(text));
        }
        let mut entries = Self::default();
        tokens.into_iter().for_each(|entry| entries.apply(Edit::Set(entry)));
        Ok(entries)
    }

    pub(super) fn apply(&mut self, edit: Edit) {
        let key = match &edit {
            Edit::Set(entry) => entry.key(),
            Edit::Remove(key) => key.clone(),
        };
        if let Some(old) = self.by_key.remove(&key) {
            self.bytes -= old.memory_bytes();
            self.names.remove(&(old.token.name, key.clone()));
        }
        if let Edit::Set(entry) = edit {
            self.bytes += entry.memory_bytes();
            self.names.insert((entry.token.name.clone(), key.clone()));
            self.by_key.insert(key, entry);
        }
    }

    pub(super) fn count(&self) -> usize {
        self.by_key.len()
    }

    /// Memory of all entries.
    pub(super) fn memory_bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &SharedToken> {
        self.by_key.values()
    }

    /// The versions of the token with this hash. There can be several, because the token files of different nodes may give it different
    /// permissions.
    pub(super) fn with_hash(&self, sha256: &str) -> impl Iterator<Item = &SharedToken> {
        // `0` is the character after `/` in ASCII, so the range covers all keys with the prefix `{sha256}/`.
        self.by_key.range(format!("{sha256}/")..format!("{sha256}0")).map(|(_, entry)| entry)
    }

    pub(super) fn named(&self, name: &str) -> impl Iterator<Item = &SharedToken> {
        let names = self.names.range((name.to_owned(), String::new())..(format!("{name}\0"), String::new()));
        names.filter_map(|(_, key)| self.by_key.get(key))
    }

    /// Returns the edits that bring the document in line with `file`, the token file of the node with `disk`.
    ///
    /// A token that was removed from one node's file is removed from the document. If another node still has it, that node adds
    /// it again. A token whose permissions were changed in only some files is therefore stored in both versions, and has only the
    /// permissions that they share, until all files are changed.
    pub(super) fn share_file(&self, file: &BTreeMap<String, Token>, disk: &Arc<str>) -> Vec<Edit> {
        let mut edits = Vec::new();
        for (key, entry) in &self.by_key {
            let is_in_file = file.get(&entry.token.sha256).is_some_and(|token| entry.stands_for(token));
            let was_in_file = entry.files.contains(disk);
            // Record that this node's file has the token too. An entry without `files` was created or revoked
            // through the API, and stays independent of the files.
            if is_in_file && !was_in_file && !entry.files.is_empty() {
                let files = entry.files.iter().chain([disk]).cloned().collect();
                edits.push(Edit::Set(SharedToken { files, ..entry.clone() }));
            }
            if !is_in_file && was_in_file {
                let files: Vec<_> = entry.files.iter().filter(|other| *other != disk).cloned().collect();
                // A revoked entry stays while other nodes have the token in their files, so that they keep rejecting it.
                edits.push(if entry.revoked && !files.is_empty() {
                    Edit::Set(SharedToken { files, ..entry.clone() })
                } else {
                    Edit::Remove(key.clone())
                });
            }
        }
        for token in file.values() {
            if !self.with_hash(&token.sha256).any(|entry| entry.stands_for(token)) {
                edits.push(Edit::Set(SharedToken {
                    token: token.clone(),
                    files: vec![disk.clone()],
                    revoked: false,
                }));
            }
        }
        edits
    }

    /// The edits that revoke all tokens called `name`, also those of `file`.
    pub(super) fn revoke(&self, name: &str, file: &BTreeMap<String, Token>) -> Vec<Edit> {
        let of_files = self.unshared(file).filter(|token| token.name == name).map(refusal);
        self.named(name).filter_map(|entry| entry.revocation(file)).chain(of_files).collect()
    }

    /// Returns the edits that remove `tenant` from all tokens, and the names of the tokens that keep it. The permissions of a
    /// token in a file are defined by that file, so such a token can only be revoked as a whole.
    pub(super) fn revoke_tenant(
        &self,
        tenant: &Tenant,
        file: &BTreeMap<String, Token>,
    ) -> (Vec<Edit>, BTreeSet<String>) {
        let mut edits = Vec::new();
        let mut unchanged = BTreeSet::new();
        for entry in self.iter().filter(|entry| !entry.revoked && entry.token.tenants.contains(tenant)) {
            match entry.token.without_tenant(tenant) {
                None => edits.extend(entry.revocation(file)),
                Some(token) if entry.is_in_any_file(file) => unchanged.extend([token.name]),
                Some(token) => {
                    edits.extend([
                        Edit::Remove(entry.key()),
                        Edit::Set(SharedToken { token, ..entry.clone() }),
                    ]);
                }
            }
        }
        for token in self.unshared(file).filter(|token| token.tenants.contains(tenant)) {
            match token.without_tenant(tenant) {
                None => edits.push(refusal(token)),
                Some(token) => unchanged.extend([token.name]),
            }
        }
        (edits, unchanged)
    }

    /// The tokens of `file` that the document lacks.
    fn unshared<'a>(&'a self, file: &'a BTreeMap<String, Token>) -> impl Iterator<Item = &'a Token> {
        file.values().filter(|token| self.with_hash(&token.sha256).next().is_none())
    }
}

/// The edit that revokes a token which exists only in a token file, and not yet in the document.
fn refusal(token: &Token) -> Edit {
    Edit::Set(SharedToken { token: token.clone(), files: Vec::new(), revoked: true })
}

fn invalid(error: serde_json::Error) -> Error {
    Error::corrupt(format!("the shared tokens are not valid: {error}"))
}

impl std::fmt::Debug for SharedTokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SharedTokens").field("disk", &self.disk).finish_non_exhaustive()
    }
}

impl SharedToken {
    /// Key of the entry in the document: the hash of the secret, followed by a hash of this version of the token.
    fn key(&self) -> String {
        let version = hash(&serde_json::to_string(&self.token).unwrap_or_default());
        format!("{}/{}", self.token.sha256, &version[..16])
    }

    pub(super) fn to_record(&self) -> Record {
        Record::new(&self.key(), serde_json::to_vec(self).unwrap_or_default())
    }

    /// Estimated memory of all copies of the token: the entry, the accepted token and the stored record.
    pub(super) fn memory_bytes(&self) -> u64 {
        let tenants: usize = self.token.tenants.iter().map(|tenant| tenant.as_str().len() + 32).sum();
        (1500 + 4 * self.token.name.len() + 3 * (tenants + self.token.restriction.memory_bytes())) as u64
    }

    /// Whether the token is in this node's `file` or in the file of another node.
    fn is_in_any_file(&self, file: &BTreeMap<String, Token>) -> bool {
        !self.files.is_empty() || file.contains_key(&self.token.sha256)
    }

    /// The edit that revokes the token; `None` if it is already revoked.
    fn revocation(&self, file: &BTreeMap<String, Token>) -> Option<Edit> {
        // A token that is in a file must be marked as revoked. If its entry were removed, the file would add it again.
        if self.is_in_any_file(file) {
            (!self.revoked).then(|| Edit::Set(Self { revoked: true, ..self.clone() }))
        } else {
            Some(Edit::Remove(self.key()))
        }
    }

    /// Whether this entry represents `token`, which comes from a file. For a token that the API has created or revoked, only the
    /// hash is compared, so that a file cannot change it.
    fn stands_for(&self, token: &Token) -> bool {
        let is_fixed = self.revoked || self.files.is_empty();
        self.token == *token || is_fixed && self.token.sha256 == token.sha256
    }
}

#[cfg(test)]
mod tests;
