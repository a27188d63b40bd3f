//! Tokens that all nodes of a cluster know. They stand in one document in the bucket (`docs/format/document.md`).
//!
//! Administrators create and revoke them over the API. Each node of a cluster also shares the tokens of the file in its data
//! directory, where earlier releases and `trefoil token` without a server keep them.

use super::Token;
use base::{Error, Result};
use bucket::{Document, Documents};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Name of the document.
const NAME: &str = "tokens";

/// Version of the content. A program refuses a later one, as with the file.
const VERSION: u32 = 1;

/// Most tokens in the document. All of them are read after every change.
const TOKENS_MAX: usize = 10_000;

/// Attempts to change the document while others do.
const ATTEMPTS: usize = 10;

/// A token in the document.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SharedToken {
    pub token: Token,
    /// Nodes that have the token in their file, by the ids of their disks. Without any, only the API removes it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<Arc<str>>,
    /// Refused, although a file still has it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub revoked: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Content {
    version: u32,
    tokens: Vec<SharedToken>,
}

/// The document with the tokens of all nodes.
#[derive(Clone)]
pub struct SharedTokens {
    documents: Documents,
    /// Id of this node's disk, if its file is shared.
    disk: Option<Arc<str>>,
}

/// The document as it was read.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedVersion {
    pub version: u64,
    pub tokens: Vec<SharedToken>,
}

impl SharedTokens {
    /// The document in `documents`. With `disk`, the id of this node's disk, the file in its data directory is shared as well.
    pub fn new(documents: Documents, disk: Option<Arc<str>>) -> Self {
        Self { documents, disk }
    }

    /// Id of this node's disk, if its file is shared.
    pub(super) fn disk(&self) -> Option<&Arc<str>> {
        self.disk.as_ref()
    }

    /// Reads the document, if its version is not `known`.
    pub(super) async fn read_newer(&self, known: Option<u64>) -> Result<Option<SharedVersion>> {
        // The change mark may tell of a change minutes late, and a revoked token would be accepted that long.
        let versions = self.documents.versions(NAME).await?;
        if known == Some(versions.get(NAME).copied().unwrap_or(0)) {
            return Ok(None);
        }
        self.read().await.map(Some)
    }

    async fn read(&self) -> Result<SharedVersion> {
        let Some(Document { version, content }) = self.documents.read(NAME).await? else {
            return Ok(SharedVersion::default());
        };
        let Content { version: format, tokens } = serde_json::from_slice(&content)
            .map_err(|error| Error::corrupt(format!("the shared tokens are not valid: {error}")))?;
        if format != VERSION {
            let text = format!("the shared tokens have version {format}, this program knows {VERSION}");
            return Err(Error::corrupt(text));
        }
        Ok(SharedVersion { version, tokens })
    }

    /// Changes the tokens, and repeats the change after one of somebody else. Returns also the new document. When `change` fails or
    /// changes nothing, the document stays as it is.
    pub(super) async fn update<T>(
        &self,
        change: impl Fn(&mut Vec<SharedToken>) -> Result<T>,
    ) -> Result<(T, SharedVersion)> {
        for _ in 0..ATTEMPTS {
            let old = self.read().await?;
            let mut tokens = old.tokens.clone();
            let result = change(&mut tokens)?;
            if tokens == old.tokens {
                return Ok((result, old));
            }
            if tokens.len() > TOKENS_MAX && tokens.len() > old.tokens.len() {
                let text = format!("there are {TOKENS_MAX} tokens, which is the maximum; revoke some");
                return Err(Error::limit(text));
            }
            let content = Content { version: VERSION, tokens };
            let text = serde_json::to_vec(&content)
                .map_err(|error| Error::bug("cannot write tokens as JSON").with_source(error))?;
            if self.documents.replace(NAME, old.version, &text).await? {
                return Ok((result, SharedVersion { version: old.version + 1, tokens: content.tokens }));
            }
        }
        Err(Error::unavailable("others change the tokens all the time; try again"))
    }
}

impl std::fmt::Debug for SharedTokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SharedTokens").field("disk", &self.disk).finish_non_exhaustive()
    }
}

/// Lets `shared` have the tokens that stand in the `file` of the node with `disk`.
///
/// A token that has left the file of one node is removed. Where another node still has it, that node adds it again. So a token whose
/// permissions were changed in some files is there in both versions, and permits what both do, until all files are changed.
pub(super) fn share_file(shared: &mut Vec<SharedToken>, file: &[Token], disk: &Arc<str>) {
    shared.retain_mut(|entry| {
        let (is_in_file, was_in_file) =
            (file.iter().any(|token| entry.stands_for(token)), entry.files.contains(disk));
        if is_in_file && !was_in_file && !entry.files.is_empty() {
            entry.files.push(disk.clone());
        }
        if !is_in_file && was_in_file {
            entry.files.retain(|other| other != disk);
            // The others still have it, and must not accept it.
            return entry.revoked && !entry.files.is_empty();
        }
        true
    });
    for token in file {
        if !shared.iter().any(|entry| entry.stands_for(token)) {
            shared.push(SharedToken { token: token.clone(), files: vec![disk.clone()], revoked: false });
        }
    }
}

impl SharedToken {
    /// Whether `token` in a file is this one. Files change neither what the API has created nor what it has revoked.
    fn stands_for(&self, token: &Token) -> bool {
        let is_fixed = self.revoked || self.files.is_empty();
        self.token == *token || is_fixed && self.token.sha256 == token.sha256
    }
}
