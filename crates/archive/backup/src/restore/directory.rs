//! Restores the directory that a running server has left. Its documents come first, because the blocks can take hours, and the server
//! needs its tokens, rules and receivers meanwhile.

use super::deletes::RequestRestore;
use super::documents::DocumentRestore;
use super::forms::Step;
use super::{Options, Report, prepare_format};
use crate::document_copies::PEOPLE_DOCUMENT;
use crate::states::State;
use anyhow::Result;
use bucket::Bucket;
use serde_json::Value;
use tenant_state::{Documents, StateKind};

/// Merges the documents of `state` into `storage`.
pub async fn add_documents(state: &State, storage: &Bucket) -> Result<Report> {
    let options = Options::default();
    prepare_format(state, storage, false).await?;
    let mut documents =
        DocumentRestore::new(state.documents(), state.newest_documents(), storage, &options).await?;
    documents.set_adds_people(has_only_first_admin(storage).await?);
    let mut requests = RequestRestore::new(state, storage, &options).await?;
    // A request also hides rows in the write-ahead log, whose tenant may have no blocks yet.
    let with_requests = requests.tenants();
    requests.restore(&with_requests, &documents.tenants()).await?;
    for step in [Step::BeforeData].into_iter().chain(Step::AFTER_DATA) {
        documents.restore(step, &requests.erasures).await?;
    }
    Ok(documents.finish().await)
}

/// Adds the blocks of `state` to `storage`. Returns what is left out.
pub async fn add_blocks(state: &State, storage: &Bucket) -> Result<Vec<String>> {
    let planned = state.restore_blocks(storage, true, &mut |_, _, _| {}).await?;
    let mut requests = RequestRestore::new(state, storage, &Options::default()).await?;
    requests.restore(&planned.tenants, &[]).await?;
    let blocks = state.restore_blocks(storage, false, &mut |_, _, _| {}).await?;
    // A server may have finished a request during the copy.
    requests.restore(&blocks.tenants, &[]).await?;
    Ok(blocks.omissions)
}

/// Whether nothing has happened to the people of `storage` but the creation of one. A server stores the administrator of its
/// environment at its start, who must not displace the whole team.
async fn has_only_first_admin(storage: &Bucket) -> Result<bool> {
    let Some(people) = Documents::open(storage, StateKind::People).read(PEOPLE_DOCUMENT).await? else {
        return Ok(false);
    };
    let content: Value = serde_json::from_slice(&people.content).unwrap_or_default();
    Ok(people.version == 1 && content["entries"].as_array().is_some_and(|entries| entries.len() == 1))
}
