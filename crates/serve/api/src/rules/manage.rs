//! Management of rule groups as YAML, below `/loki/api/v1/rules`, `/api/prom/rules` and `/prometheus/config/v1/rules`.
//! Grafana's rule editor, `lokitool`, `mimirtool` and `cortextool` use it and search for some of the texts.

use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Response};
use http::{StatusCode, header};
use rules::file::{Namespaces, parse_group, to_yaml};
use rules::group::Origin;
use rules::store::RuleStore;
use serde::Serialize;
use std::sync::Arc;

/// Response to a change.
const SUCCESS: &str = r#"{"status":"success","data":null,"errorType":"","error":""}"#;

/// Returns the groups of all namespaces.
pub async fn all(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    tenants: Tenants,
) -> HttpResult {
    let namespaces = match store(&context, "ListRules") {
        Ok(store) => store.namespaces(tenants.single()?, origin)?,
        Err(_) => Arc::default(),
    };
    if namespaces.is_empty() && !accepts_nothing(origin) {
        return Err(no_groups());
    }
    yaml(&*namespaces)
}

/// Whether clients of the API expect an empty list where there are no groups. Those of Loki expect an error.
fn accepts_nothing(origin: Origin) -> bool {
    origin == Origin::PrometheusApi
}

fn no_groups() -> HttpError {
    HttpError::new(StatusCode::NOT_FOUND, "no rule groups found")
}

/// Returns the groups of one namespace.
pub async fn groups(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    tenants: Tenants,
    Path(namespace): Path<String>,
) -> HttpResult {
    let store = store(&context, "ListRules").map_err(|_| no_groups())?;
    let namespaces = store.namespaces(tenants.single()?, origin)?;
    match namespaces.get(&namespace) {
        Some(groups) => yaml(&Namespaces::from([(namespace, groups.clone())])),
        None if accepts_nothing(origin) => yaml(&Namespaces::new()),
        None => Err(no_groups()),
    }
}

/// Returns one group.
pub async fn group(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    tenants: Tenants,
    Path((namespace, name)): Path<(String, String)>,
) -> HttpResult {
    let namespaces = store(&context, "GetRuleGroup")?.namespaces(tenants.single()?, origin)?;
    let group = namespaces.get(&namespace).into_iter().flatten().find(|group| group.name == name);
    yaml(group.ok_or_else(|| HttpError::new(StatusCode::NOT_FOUND, "group does not exist"))?)
}

/// Adds or replaces the group in the body.
pub async fn set_group(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    tenants: Tenants,
    Path(namespace): Path<String>,
    body: String,
) -> HttpResult {
    let store = store(&context, "SetRuleGroup")?;
    let group = parse_group(&body)?;
    let change = Change(format!("set the group {:?} with {} rules", group.name, group.rules.len()));
    store.set_group(tenants.single()?, origin, &namespace, group).await?;
    Ok((Extension(change), accepted()).into_response())
}

/// Deletes one group.
pub async fn delete_group(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    tenants: Tenants,
    Path((namespace, name)): Path<(String, String)>,
) -> HttpResult {
    let store = store(&context, "DeleteRuleGroup")?;
    store.delete_group(tenants.single()?, origin, &namespace, &name).await?;
    Ok(accepted())
}

/// Deletes all groups of a namespace.
pub async fn delete_namespace(
    State(context): State<Context>,
    Extension(origin): Extension<Origin>,
    tenants: Tenants,
    Path(namespace): Path<String>,
) -> HttpResult {
    let store = store(&context, "DeleteNamespace")?;
    store.delete_namespace(tenants.single()?, origin, &namespace).await?;
    Ok(accepted())
}

/// The store of rules.
///
/// # Errors
/// 400 without one. Grafana searches for this text of a Loki that reads its rules from files.
fn store<'a>(context: &'a Context, operation: &str) -> HttpResult<&'a RuleStore> {
    let store = context.services().rules.as_ref().and_then(|rules| rules.store.as_deref());
    store.ok_or_else(|| HttpError::bad_request(format!("{operation} unsupported in rule local store")))
}

fn yaml(groups: &impl Serialize) -> HttpResult {
    Ok(([(header::CONTENT_TYPE, "application/yaml")], to_yaml(groups)?).into_response())
}

fn accepted() -> Response {
    (StatusCode::ACCEPTED, [(header::CONTENT_TYPE, "application/json")], SUCCESS).into_response()
}
