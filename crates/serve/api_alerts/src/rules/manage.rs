//! The YAML API for managing rule groups, under `/loki/api/v1/rules`, `/api/prom/rules` and `/prometheus/config/v1/rules`. Grafana's rule
//! editor, `lokitool`, `mimirtool` and `cortextool` use it, and match on some of its message texts.

use super::data_source::RuleScope;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::ownership::{may_see_group, policy_in_namespace, with_hidden_fields};
use api_common::tenant::Tenants;
use auth::audit::Change;
use auth::token::Permission;
use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Response};
use axum::{Extension, Json};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use label_access::Policy;
use model::Tenant;
use quota::ObjectKind;
use rules::file::to_yaml;
use rules::group::{Group, Origin};
use rules::owner::Caller;
use rules::store::{NO_GROUPS, RuleStore, StoredGroup};
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Response to a change.
const SUCCESS: &str = r#"{"status":"success","data":null,"errorType":"","error":""}"#;

const YAML: &str = "application/yaml";

/// Memory needed to serialize YAML, as a multiple of the output size.
const YAML_FACTOR: u64 = 5;

/// Request header with a comma-separated list of the protected namespaces that the request may change.
const OVERRIDE_HEADER: &str = "X-Mimir-Ruler-Override-Namespace-Protection";

/// Response header that names a protected namespace contained in the response.
const PROTECTED_HEADER: HeaderName = HeaderName::from_static("x-mimir-ruler-protected-namespaces");

/// Returns the groups of all namespaces.
pub async fn all(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    scope: RuleScope,
    tenants: Tenants,
) -> HttpResult {
    let groups = match store(&context, "ListRules") {
        Ok(store) => {
            let tenant = tenants.single()?;
            catch_up(&context, store, tenant, origin).await;
            with_files(store.groups(tenant, origin, None)?, scope.file_groups(&context, tenant, None)).await?
        }
        Err(_) => Vec::new(),
    };
    list(&context, &tenants, origin, groups).await
}

/// `groups` and the groups of `files`, sorted by namespace.
async fn with_files(
    mut groups: Vec<Arc<StoredGroup>>,
    files: Vec<Arc<Group>>,
) -> base::Result<Vec<Arc<StoredGroup>>> {
    if files.is_empty() {
        return Ok(groups);
    }
    base::task::run_blocking(move || {
        for group in files {
            groups.push(Arc::new(StoredGroup::of_file(group)?));
        }
        groups.sort_by(|a, b| a.group().key.namespace.cmp(&b.group().key.namespace));
        Ok(groups)
    })
    .await
}

/// Responds with those of `groups` that the caller may see. `groups` must be sorted by namespace.
async fn list(
    context: &Context,
    tenants: &Tenants,
    origin: Origin,
    mut groups: Vec<Arc<StoredGroup>>,
) -> HttpResult {
    groups.retain(|stored| may_see_group(stored.group(), tenants));
    if groups.is_empty() {
        let nothing = ([(header::CONTENT_TYPE, YAML)], NO_GROUPS).into_response();
        // Clients of Loki expect an error where there are no groups.
        return if origin == Origin::PrometheusApi { Ok(nothing) } else { Err(no_groups()) };
    }
    let tenant = tenants.single()?;
    let namespaces = groups.iter().map(|stored| stored.group().key.namespace.as_str());
    let protected = protection_headers(context, tenant, namespaces);
    // The groups are already charged elsewhere, but each piece of the reply holds at least one whole group.
    let largest = groups.iter().map(|stored| stored.item().len()).max().unwrap_or(0);
    let reply = ListReply::new(context, tenant, (size_of_val(groups.as_slice()) + 2 * largest) as u64)?;
    let mut groups = groups.into_iter();
    let mut heading = Vec::new();
    let write = move |buffer: &mut Vec<u8>| {
        let Some(stored) = groups.next() else { return Ok(false) };
        if stored.heading() != heading {
            heading = stored.heading().to_vec();
            buffer.extend_from_slice(&heading);
        }
        buffer.extend_from_slice(stored.item());
        Ok(true)
    };
    Ok((protected, reply.parts(YAML, Box::new(write)).await?).into_response())
}

/// The namespaces that `ruler_protected_namespaces` names.
fn protected_namespaces(context: &Context, tenant: &Tenant) -> BTreeSet<String> {
    let limits = context.quotas().limits(tenant);
    let names = limits.ruler_protected_namespaces.split(',').map(str::trim);
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// One header for each of `namespaces` that is protected, as Mimir sends them.
fn protection_headers<'a>(
    context: &Context,
    tenant: &Tenant,
    namespaces: impl Iterator<Item = &'a str>,
) -> HeaderMap {
    let protected = protected_namespaces(context, tenant);
    let named: BTreeSet<_> = namespaces.filter(|namespace| protected.contains(*namespace)).collect();
    let values = named.into_iter().filter_map(|namespace| HeaderValue::from_bytes(namespace.as_bytes()).ok());
    values.map(|value| (PROTECTED_HEADER, value)).collect()
}

/// The tenant and the policy of a request that changes `namespace`.
///
/// # Errors
/// 403 for a namespace outside the folders of the caller, and for a protected one unless the request names it in [`OVERRIDE_HEADER`].
pub(super) fn writer<'a>(
    context: &Context,
    tenants: &'a Tenants,
    namespace: &str,
    headers: &HeaderMap,
) -> HttpResult<(&'a Tenant, Policy)> {
    let tenant = tenants.single()?;
    let policy = policy_in_namespace(tenants, namespace)?;
    let mut named = headers
        .get_all(OVERRIDE_HEADER)
        .iter()
        .flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
    if named.any(|name| name.trim_ascii() == namespace.as_bytes())
        || !protected_namespaces(context, tenant).contains(namespace)
    {
        return Ok((tenant, policy));
    }
    context.quotas().count_refusal(tenant, ObjectKind::RuleGroup, "ruler_protected_namespaces");
    let text = format!(
        "namespace is protected, no modification allowed: {namespace:?} is in ruler_protected_namespaces; \
         name it in the header {OVERRIDE_HEADER} to change it anyway"
    );
    Err(HttpError::new(StatusCode::FORBIDDEN, text))
}

fn no_groups() -> HttpError {
    HttpError::new(StatusCode::NOT_FOUND, "no rule groups found")
}

/// Returns the groups of one namespace.
pub async fn groups(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    scope: RuleScope,
    tenants: Tenants,
    Path(namespace): Path<String>,
) -> HttpResult {
    let store = store(&context, "ListRules").map_err(|_| no_groups())?;
    let tenant = tenants.single()?;
    catch_up(&context, store, tenant, origin).await;
    let files = scope.file_groups(&context, tenant, Some(&namespace));
    let groups = with_files(store.groups(tenant, origin, Some(&namespace))?, files).await?;
    list(&context, &tenants, origin, groups).await
}

/// Returns one group.
pub async fn group(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    scope: RuleScope,
    tenants: Tenants,
    Path((namespace, name)): Path<(String, String)>,
) -> HttpResult {
    let store = store(&context, "GetRuleGroup")?;
    let tenant = tenants.single()?;
    catch_up(&context, store, tenant, origin).await;
    let mut files = scope.file_groups(&context, tenant, Some(&namespace));
    files.retain(|group| group.key.name == name);
    let found = with_files(Vec::from_iter(store.group(tenant, origin, &namespace, &name)?), files).await?;
    let stored = found.into_iter().find(|stored| may_see_group(stored.group(), &tenants));
    let stored = stored.ok_or_else(|| HttpError::new(StatusCode::NOT_FOUND, "group does not exist"))?;
    let protected = protection_headers(&context, tenant, [namespace.as_str()].into_iter());
    let reply = ListReply::new(&context, tenant, YAML_FACTOR * stored.item().len() as u64)?;
    let write = move |buffer: &mut Vec<u8>| {
        buffer.extend_from_slice(to_yaml(&stored.group().definition)?.as_bytes());
        Ok(false)
    };
    Ok((protected, reply.parts(YAML, Box::new(write)).await?).into_response())
}

/// Adds or replaces the group in the body.
pub async fn set_group(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    scope: RuleScope,
    tenants: Tenants,
    Path(namespace): Path<String>,
    headers: HeaderMap,
    body: String,
) -> HttpResult {
    let store = store(&context, "SetRuleGroup")?;
    let (tenant, policy) = writer(&context, &tenants, &namespace, &headers)?;
    let policy = with_hidden_fields(&tenants, tenant, policy)?;
    store.wait_for_first_read().await;
    scope.check_changeable(&context, tenant, &namespace, || {
        let group = config::yaml::parse_inferring_types(&body).unwrap_or_default();
        Ok(store.group(tenant, origin, &namespace, group["name"].as_str().unwrap_or_default())?.is_some())
    })?;
    let caller = Caller {
        name: tenants.principal().map_or("", |principal| principal.name()),
        policy: policy.clone(),
        may_federate: &|source| may_federate(&tenants, source),
    };
    let stored = store.set_group(tenant, origin, &namespace, body, &caller).await?;
    let group = &stored.group().definition;
    let change = Change(format!("set the group {:?} with {} rules", group.name, group.rules.len()));
    let kept = group.policy();
    let response = if kept.may_access(&policy) { accepted() } else { accepted_with_narrower_policy(&kept) };
    Ok((Extension(change), response).into_response())
}

/// Builds the response for a saved group whose access policy is narrower than the caller's. It carries a warning, because the rules would
/// otherwise silently miss data.
fn accepted_with_narrower_policy(policy: &Policy) -> Response {
    let hidden = policy.hidden().names().map(|name| format!("hide: {name}"));
    let selectors = Some(policy.selectors().join(" or ")).filter(|text| !text.is_empty());
    let warning = format!(
        "the group keeps its access policy ({}), which is narrower than yours; save rules that need more data in a new group",
        Vec::from_iter(selectors.into_iter().chain(hidden)).join(", ")
    );
    let body =
        json!({"status": "success", "data": null, "errorType": "", "error": "", "warnings": [warning]});
    (StatusCode::ACCEPTED, Json(body)).into_response()
}

/// Whether rules of the caller may read `source`. For service tokens `ruler.tenant_federation.enabled` alone decides, as in Mimir.
fn may_federate(tenants: &Tenants, source: &Tenant) -> bool {
    let person = tenants.principal().filter(|principal| principal.person().is_some());
    person.is_none_or(|person| {
        person.scope(source, Permission::Read).is_some_and(|scope| scope.policy == Policy::unrestricted())
    })
}

/// Deletes one group.
pub async fn delete_group(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    scope: RuleScope,
    tenants: Tenants,
    Path((namespace, name)): Path<(String, String)>,
    headers: HeaderMap,
) -> HttpResult {
    let store = store(&context, "DeleteRuleGroup")?;
    let (tenant, policy) = writer(&context, &tenants, &namespace, &headers)?;
    catch_up(&context, store, tenant, origin).await;
    let is_stored = || Ok(store.group(tenant, origin, &namespace, &name)?.is_some());
    scope.check_changeable(&context, tenant, &namespace, is_stored)?;
    store.delete(tenant, origin, &namespace, Some(&name), &policy).await?;
    Ok(accepted())
}

/// Deletes all groups of a namespace.
pub async fn delete_namespace(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    scope: RuleScope,
    tenants: Tenants,
    Path(namespace): Path<String>,
    headers: HeaderMap,
) -> HttpResult {
    let store = store(&context, "DeleteNamespace")?;
    let (tenant, policy) = writer(&context, &tenants, &namespace, &headers)?;
    catch_up(&context, store, tenant, origin).await;
    let is_stored = || Ok(!store.groups(tenant, origin, Some(&namespace))?.is_empty());
    scope.check_changeable(&context, tenant, &namespace, is_stored)?;
    store.delete(tenant, origin, &namespace, None, &policy).await?;
    Ok(accepted())
}

/// Waits until the groups have been loaded after startup. In a cluster it also fetches the latest groups, because a load balancer may have
/// sent the client's previous request to another node.
async fn catch_up(context: &Context, store: &RuleStore, tenant: &Tenant, origin: Origin) {
    store.wait_for_first_read().await;
    if !context.cluster().is_alone() {
        store.catch_up(tenant, origin).await;
    }
}

/// Returns the rule store.
///
/// # Errors
/// 400 if there is none. The message is the one Loki returns when it reads rules from files, and Grafana matches on it.
fn store<'a>(context: &'a Context, operation: &str) -> HttpResult<&'a RuleStore> {
    let store = context.services().rules.as_ref().and_then(|rules| rules.store.as_deref());
    store.ok_or_else(|| HttpError::bad_request(format!("{operation} unsupported in rule local store")))
}

fn accepted() -> Response {
    (StatusCode::ACCEPTED, [(header::CONTENT_TYPE, "application/json")], SUCCESS).into_response()
}
