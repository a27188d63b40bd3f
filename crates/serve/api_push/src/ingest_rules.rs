//! `/trefoil/api/v1/ingest_rules`: lists and changes the ingest rules of a tenant.

mod collisions;

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::response::json_of;
use api_common::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use bytes::Bytes;
use http::request::Parts;
use http::{StatusCode, header};
use ingest_rules::stored::{Edit, IngestRuleStore, RuleList, text};
use ingest_rules::{IngestRule, configured_rules};
use model::Tenant;
use model::time::rfc3339;
use serde_json::json;
use std::sync::Arc;

/// `GET`: the stored rules, and those of the configuration.
pub async fn list(tenants: Tenants, State(context): State<Context>, request: Parts) -> HttpResult {
    let tenant = tenants.single()?;
    let list = match &context.services().ingest_rule_store {
        Some(store) => store.load(tenant).await?,
        None => Arc::default(),
    };
    reply(&context, tenant, list, &request).await
}

/// `PUT`: replaces all stored rules.
pub async fn replace_all(
    tenants: Tenants,
    State(context): State<Context>,
    request: Parts,
    body: Bytes,
) -> HttpResult {
    change(&tenants, &context, &request, Edit::ReplaceAll(text::parse_rules(&body, false)?)).await
}

/// `POST`: appends a rule.
pub async fn add(
    tenants: Tenants,
    State(context): State<Context>,
    request: Parts,
    body: Bytes,
) -> HttpResult {
    change(&tenants, &context, &request, Edit::Add(text::parse_rule(&body)?)).await
}

/// `PUT …/{name}`: replaces or appends a rule.
pub async fn set(
    tenants: Tenants,
    State(context): State<Context>,
    Path(name): Path<String>,
    request: Parts,
    body: Bytes,
) -> HttpResult {
    change(&tenants, &context, &request, Edit::Set(name, text::parse_rule(&body)?)).await
}

/// `DELETE …/{name}`: removes a rule.
pub async fn remove(
    tenants: Tenants,
    State(context): State<Context>,
    Path(name): Path<String>,
    request: Parts,
) -> HttpResult {
    change(&tenants, &context, &request, Edit::Remove(name)).await
}

async fn change(tenants: &Tenants, context: &Context, request: &Parts, edit: Edit) -> HttpResult {
    let tenant = tenants.single()?;
    let params = Params::parse(request.uri.query().unwrap_or(""))?;
    let expected = expected_version(request, &params)?;
    if params.get("allow_collisions") != "true" {
        let stored = store(context)?.known(tenant);
        collisions::check(context, tenants, &edit, &stored.rules).await?;
    }
    let author = tenants.principal().map_or("", |principal| principal.name());
    let Some(list) =
        store(context)?.edit(tenant, &edit, expected, author, &context.services().ingest_hash_key()).await?
    else {
        let version = expected.unwrap_or(0);
        let text = format!(
            "the ingest rules have changed since version {version}; read them again, and repeat the change"
        );
        return Err(HttpError::new(StatusCode::PRECONDITION_FAILED, text));
    };
    Ok((Extension(Change(edit.describe())), reply(context, tenant, list, request).await?).into_response())
}

fn store(context: &Context) -> HttpResult<&Arc<IngestRuleStore>> {
    let missing = || HttpError::new(StatusCode::NOT_IMPLEMENTED, "this server stores no ingest rules");
    context.services().ingest_rule_store.as_ref().ok_or_else(missing)
}

fn expected_version(request: &Parts, params: &Params) -> HttpResult<Option<u64>> {
    let tag = request.headers.get(header::IF_MATCH).map(|tag| String::from_utf8_lossy(tag.as_bytes()));
    let Some(text) = params.all("version").next().or(tag.as_deref()).filter(|text| *text != "*") else {
        return Ok(None);
    };
    let invalid = |_| {
        HttpError::bad_request(format!(
            "the version is {text:?}; it must be the number from the list of ingest rules"
        ))
    };
    text.trim_start_matches("W/").trim_matches('"').parse().map(Some).map_err(invalid)
}

async fn reply(context: &Context, tenant: &Tenant, list: Arc<RuleList>, request: &Parts) -> HttpResult {
    let accept = request.headers.get(header::ACCEPT).and_then(|types| types.to_str().ok());
    let wants_yaml = accept.is_some_and(|types| types.contains("yaml"));
    let tag = format!("\"{}\"", list.version);
    let limits = context.quotas().limits(tenant);
    let key = context.services().ingest_hash_key();
    let encode = move || -> HttpResult {
        if wants_yaml {
            list.check_intact()?;
            return Ok(([(header::CONTENT_TYPE, "application/yaml")], text::rules_yaml(&list.rules)?)
                .into_response());
        }
        let from_files = configured_rules(&limits)?;
        let yaml = |rules: &[IngestRule]| rules.iter().map(text::rule_yaml).collect::<base::Result<Vec<_>>>();
        let mut body = json!({
            "version": list.version,
            "rules": &*list.rules,
            "file_rules": from_files,
            "yaml": {"rules": yaml(&list.rules)?, "file_rules": yaml(&from_files)?},
            "updated_at": (list.updated_ns > 0).then(|| rfc3339(list.updated_ns)),
            "updated_by": list.updated_by,
        });
        if let Some(error) = list.error(&key) {
            body["error"] = error.into();
        }
        json_of(&body)
    };
    Ok(([(header::ETAG, tag)], context.pool().run(encode).await??).into_response())
}
