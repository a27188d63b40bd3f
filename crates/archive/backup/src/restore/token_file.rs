//! Restores the server's token file on a new host.
//!
//! Removing a token from the file leaves no trace. Tokens are therefore added only where nobody can have revoked them: on a host that was
//! never part of the backup's installation, and only by the first restore.

use super::{Change, Options, Outcome};
use crate::restored_copy::{read_storage_mark, replaces};
use crate::states::State;
use anyhow::Result;
use auth::token::{Token, TokenFile};
use bucket::Bucket;
use cluster::identity::stored_id;
use cluster::installation::DiskNote;
use config::Config;
use serde_json::Value;
use std::path::Path;
use tenant_state::{Documents, StateKind};

/// Adds the tokens from the backup's token file to the token file of `config`, or only reports the missing ones if they must not be added.
/// `is_copy` is the result of [`crate::restored_copy::makes_copy`].
pub async fn restore(
    state: &State,
    storage: &Bucket,
    config: &Config,
    options: &Options,
    is_copy: bool,
) -> Result<Vec<Change>> {
    let Some(text) = state.host_files().tokens.as_ref().filter(|_| options.tenant.is_none()) else {
        return Ok(Vec::new());
    };
    let file = TokenFile::new(config.token_file());
    let mut known = revoked_hashes(state.newest_documents()).await?;
    known.extend(file.read()?.into_iter().map(|token| token.sha256));
    let mut missing: Vec<Token> = TokenFile::new("of the backup".into()).parse(text)?;
    missing.retain(|token| !known.contains(&token.sha256));

    let origin = state.installation();
    // `origin` is the ID of the installation that was backed up. `is_own_storage` says that the storage
    // belongs to that installation, and `is_repeated` that an earlier restore has marked the storage.
    let is_own_storage = origin.is_some() && stored_id(storage).await?.as_deref() == origin;
    let is_repeated = read_storage_mark(storage).await?.is_some() || replaces(storage, origin).await?;
    let is_named = !config.trefoil.token_file.is_empty();
    // The nodes of a cluster share the tokens of their files through the storage.
    if missing.is_empty() || config.is_cluster_node() && !is_named && (is_own_storage || is_repeated) {
        return Ok(Vec::new());
    }
    let disk = DiskNote::read(Path::new(&config.common.path_prefix));
    let is_new_host = !disk.zip(origin).is_some_and(|(disk, origin)| disk.has(origin));
    // The operator maintains a file that the configuration names.
    let is_maintained = is_named && file.path().exists();
    let may_add =
        is_new_host && !is_maintained && !is_repeated && (is_copy || is_own_storage || options.replaces);
    let outcome = if may_add { Outcome::Added } else { Outcome::Withheld };
    let change = |token: &Token| Change { outcome, tenant: None, noun: "token", name: token.name.clone() };
    let changes = missing.iter().map(change).collect();
    if may_add && !options.dry_run {
        base::task::run_blocking(move || file.add_missing(missing)).await?;
    }
    Ok(changes)
}

/// The hashes of the tokens that were revoked over the API, but may still be in a file.
async fn revoked_hashes(documents: &Bucket) -> Result<Vec<String>> {
    let Some(document) = Documents::open(documents, StateKind::Tokens).read("tokens").await? else {
        return Ok(Vec::new());
    };
    let content: Value = serde_json::from_slice(&document.content)?;
    let revoked = content["tokens"].as_array().into_iter().flatten().filter(|entry| entry["revoked"] == true);
    Ok(revoked.filter_map(|entry| Some(entry["token"]["sha256"].as_str()?.to_owned())).collect())
}
