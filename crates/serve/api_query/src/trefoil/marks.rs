//! Endpoints for triage marks: a finding can be marked as expected, and an error as resolved, ignored or
//! merged.
//!
//! Marks are stored in one *set* per team. A set is identified by a hash of the team's label selectors
//! (`Policy::selectors_id`), or by `None` for readers of the whole tenant. Every request has its own set
//! (`store`). A caller may belong to several teams, so changes to errors are also written to `other_sets`,
//! and `visible_marks` merges several sets when marks are read.

use crate::QueryRequest;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::ownership::policy_of;
use api_common::tenant::Tenants;
use auth::audit::Change;
use auth::token::Permission;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use bytes::Bytes;
use error_groups::{MarkState, MarkStore, Marks, Subject};
use futures_util::future::try_join_all;
use http::StatusCode;
use label_access::Policy;
use model::Tenant;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::collections::BTreeSet;
use std::iter::once;
use std::time::Duration;

/// Longest id of a finding or an error, in bytes.
const ID_BYTES_MAX: usize = 256;

/// Time that a query waits for marks. A diagnosis is needed most while something is down, which may be the bucket.
const READ_TIMEOUT: Duration = Duration::from_secs(3);

const ONLY_OWN_TEAMS: &str =
    r#"299 - "This applies only to your own teams. The pages and alerts of other teams do not change.""#;

/// Body of a request that sets a mark.
#[derive(Default, Deserialize)]
#[serde(default)]
struct MarkBody {
    state: String,
    comment: String,
}

/// Body of a request that merges groups of errors.
#[derive(Default, Deserialize)]
#[serde(default)]
struct MergeBody {
    ids: Vec<String>,
}

/// `GET /trefoil/api/v1/findings/expected`
pub async fn list_expected(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let tenant = tenants.single()?;
    let marks = match &context.services().marks {
        Some(store) => visible_marks(store, tenant, &tenants, Subject::Finding).await?,
        None => Marks::new(),
    };
    let held_bytes =
        marks.iter().map(|(id, mark)| size_of_val(mark) + id.len() + mark.comment.len()).sum::<usize>();
    let expected = marks
        .into_iter()
        .map(|(id, mark)| json!({"id": id, "timeMs": mark.time_ms, "comment": mark.comment}));
    ListReply::new(&context, tenant, held_bytes as u64)?.json("{\"expected\":[", expected, "]}").await
}

/// `PUT /trefoil/api/v1/findings/expected/{id}`
pub async fn set_expected(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
    body: Bytes,
) -> HttpResult {
    check_id(&id)?;
    let comment = parse::<MarkBody>(&body)?.comment;
    store(&context, &tenants)?
        .set(tenants.single()?, Subject::Finding, &id, MarkState::Expected, &comment)
        .await?;
    changed(&tenants, format!("the finding {id} is expected"))
}

/// `DELETE /trefoil/api/v1/findings/expected/{id}`
pub async fn remove_expected(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
) -> HttpResult {
    check_id(&id)?;
    store(&context, &tenants)?.remove(tenants.single()?, Subject::Finding, &id).await?;
    changed(&tenants, format!("the finding {id} is no longer expected"))
}

/// `PUT /trefoil/api/v1/errors/{id}/state`
pub async fn set_error_state(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
    body: Bytes,
) -> HttpResult {
    check_id(&id)?;
    let MarkBody { state, comment } = parse(&body)?;
    let tenant = tenants.single()?;
    let mark = match state.as_str() {
        "resolved" => Some(MarkState::Resolved),
        "ignored" => Some(MarkState::Ignored),
        "unresolved" => None,
        other => {
            let other: String = other.chars().take(80).collect();
            return Err(HttpError::bad_request(format!(
                "state is {other:?}, must be resolved, ignored or unresolved"
            )));
        }
    };
    for store in error_stores(&context, &tenants)? {
        match mark {
            Some(mark) => drop(store.set(tenant, Subject::Error, &id, mark, &comment).await?),
            None => store.remove(tenant, Subject::Error, &id).await?,
        }
    }
    changed(&tenants, format!("the error {id} is {state}"))
}

/// `POST /trefoil/api/v1/errors/{id}/merge`
pub async fn merge_errors(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
    body: Bytes,
) -> HttpResult {
    let MergeBody { ids } = parse(&body)?;
    for store in error_stores(&context, &tenants)? {
        store.merge(tenants.single()?, &id, &ids).await?;
    }
    changed(&tenants, format!("the errors {} are merged into {id}", ids.join(", ")))
}

/// `DELETE /trefoil/api/v1/errors/{id}/merge`
pub async fn unmerge_errors(
    State(context): State<Context>,
    tenants: Tenants,
    Path(id): Path<String>,
) -> HttpResult {
    // The merge may be in only some of the sets.
    let mut outcome = None;
    for store in error_stores(&context, &tenants)? {
        match store.unmerge(tenants.single()?, &id).await {
            Err(error) if error.kind() == base::ErrorKind::Missing => outcome = outcome.or(Some(Err(error))),
            Err(error) => return Err(error.into()),
            Ok(()) => outcome = Some(Ok(())),
        }
    }
    outcome.transpose()?;
    changed(&tenants, format!("the errors that were merged with {id} are separate"))
}

/// Stores the error states that were `settled` while listing errors. Failures are ignored, because the response is correct anyway and the
/// next listing tries again.
pub(super) async fn settle(request: &QueryRequest, settled: &Marks) {
    let (Some(store), [tenant]) = (&request.context.services().marks, request.tenants.all()) else { return };
    // Skip a caller who reads more than their team, because the team's marks must not reach everybody with the caller's wider
    // policy.
    if !settled.is_empty() && other_visible_sets(tenant, &request.tenants, Subject::Error).is_empty() {
        let store = store.of_team(request.tenants.policy(tenant).selectors_id());
        let _ = tokio::time::timeout(READ_TIMEOUT, store.settle(tenant, settled)).await;
    }
}

/// The marks that apply to a query, or a note that says why none do.
pub(super) async fn of_query(request: &QueryRequest, subject: Subject) -> (Marks, Option<String>) {
    let Some(store) = &request.context.services().marks else { return (Marks::new(), None) };
    let consequence = match subject {
        Subject::Finding => "No finding is shown as expected",
        Subject::Error => "All errors are shown as unresolved",
    };
    let reason = match request.tenants.all() {
        [tenant] => {
            match tokio::time::timeout(READ_TIMEOUT, visible_marks(store, tenant, &request.tenants, subject))
                .await
            {
                Ok(Ok(marks)) => return (marks, None),
                Ok(Err(error)) => format!("the marks cannot be read: {error}"),
                Err(_) => format!("the bucket has not answered within {} s", READ_TIMEOUT.as_secs()),
            }
        }
        _ => "the query has several tenants".to_owned(),
    };
    (Marks::new(), Some(format!("{consequence}, because {reason}.")))
}

/// Rejects an id that is too long to be repeated in messages.
pub(super) fn check_id(id: &str) -> HttpResult<()> {
    if id.len() > ID_BYTES_MAX {
        let text = format!(
            "the id has {} bytes, but the limit is {ID_BYTES_MAX}; take it from the field id of a list",
            id.len()
        );
        return Err(HttpError::bad_request(text));
    }
    Ok(())
}

fn parse<T: Default + DeserializeOwned>(body: &[u8]) -> HttpResult<T> {
    if body.trim_ascii().is_empty() {
        return Ok(T::default());
    }
    serde_json::from_slice(body)
        .map_err(|error| HttpError::bad_request(format!("cannot read the body as JSON: {error}")))
}

/// Merges the marks for the caller's selectors with those of the [`other_visible_sets`], and masks hidden values. For each id, the newest
/// mark wins.
async fn visible_marks(
    store: &MarkStore,
    tenant: &Tenant,
    tenants: &Tenants,
    subject: Subject,
) -> base::Result<Marks> {
    let policy = tenants.policy(tenant);
    let sets = once(policy.selectors_id()).chain(other_visible_sets(tenant, tenants, subject));
    let stores = Vec::from_iter(sets.map(|id| store.of_team(id)));
    let lists = Vec::from_iter(stores.iter().map(|store| store.list(tenant, subject)));
    let mut lists = try_join_all(lists).await?.into_iter();
    let mut marks = lists.next().unwrap_or_default();
    let hidden = policy.hidden();
    for (id, mark) in lists.flatten() {
        if marks.get(&id).is_none_or(|known| known.time_ms <= mark.time_ms) {
            marks.insert(id, mark);
        }
    }
    if subject == Subject::Error {
        store.add_upgrade_time(&mut marks);
    }
    if !hidden.is_empty() {
        marks.retain(|id, _| subject == Subject::Error || hidden.mask_text(id) == id.as_str());
        marks.values_mut().for_each(|mark| mark.comment = hidden.mask_text(&mark.comment).into_owned());
    }
    Ok(marks)
}

/// Returns the ids of the mark sets that the caller uses besides the set for the request's own selectors.
/// People must see the marks that they set, even if they may read more than they may edit.
///
/// A rule runs with the policy of one folder, so marks on errors are also written to each of the caller's
/// teams. Such a mark reveals nothing to a team that cannot read the error. Marks on findings stay in one
/// set, because a team can list their ids and comments.
fn other_sets(tenant: &Tenant, tenants: &Tenants, subject: Subject) -> BTreeSet<Option<String>> {
    let Some(principal) = tenants.principal() else { return BTreeSet::new() };
    let Some(edited) = principal.scope(tenant, Permission::Silences) else { return BTreeSet::new() };
    let mut policies = vec![edited.policy];
    if subject == Subject::Error {
        policies.extend(principal.binding_policies(tenant, Permission::Silences));
        let folders = principal.folder_policies(tenant, Permission::Silences);
        policies.extend(folders.into_iter().map(|(_, policy)| policy));
    }
    // Hidden fields do not count, because marks are masked after they are read.
    let own = tenants.policy(tenant).without_hidden_fields();
    policies.retain(|policy| {
        policy.selectors() != own.selectors() && own.may_access(&policy.without_hidden_fields())
    });
    policies.iter().map(Policy::selectors_id).collect()
}

/// Returns the [`other_sets`] that the caller sees. A person who edits the marks of the whole tenant sees no team's marks, because the
/// tenant's rules do not follow them.
fn other_visible_sets(tenant: &Tenant, tenants: &Tenants, subject: Subject) -> BTreeSet<Option<String>> {
    let edited = tenants.principal().and_then(|principal| principal.scope(tenant, Permission::Silences));
    if edited.is_some_and(|scope| scope.policy.selectors().is_empty()) {
        return BTreeSet::new();
    }
    other_sets(tenant, tenants, subject)
}

/// Returns the mark store for the request's own label selectors.
fn store(context: &Context, tenants: &Tenants) -> HttpResult<MarkStore> {
    let missing = || HttpError::new(StatusCode::NOT_IMPLEMENTED, "this server stores no marks");
    Ok(context.services().marks.as_ref().ok_or_else(missing)?.of_team(policy_of(tenants)?.selectors_id()))
}

/// All sets of marks in which the caller changes errors.
fn error_stores(context: &Context, tenants: &Tenants) -> HttpResult<Vec<MarkStore>> {
    let own = store(context, tenants)?;
    let others = other_sets(tenants.single()?, tenants, Subject::Error);
    Ok(once(own.clone()).chain(others.into_iter().map(|id| own.of_team(id))).collect())
}

/// Builds the response to a change, with `text` for the audit log. An error's id does not identify its team.
/// So a caller who can read more than their own teams' data is warned that other teams are not affected.
fn changed(tenants: &Tenants, text: String) -> HttpResult {
    let tenant = tenants.single()?;
    let read = tenants.principal().and_then(|principal| principal.scope(tenant, Permission::Read));
    let edited = tenants.policy(tenant).without_hidden_fields();
    let reads_more = read.is_some_and(|read| !edited.may_access(&read.policy.without_hidden_fields()));
    let warning = reads_more.then_some([(http::header::WARNING, ONLY_OWN_TEAMS)]);
    Ok((StatusCode::NO_CONTENT, warning, Extension(Change(text)), ()).into_response())
}
