//! Names and values of tags (attributes and intrinsic fields of spans), for completion in query editors.

use crate::error::{HttpError, HttpResult};
use crate::query::QueryRequest;
use crate::query::tempo::reply_format::ReplyFormat;
use crate::query::tempo::{engine, params, path, search_metrics};
use axum::extract::Path;
use query::traceql::parse::ast::Intrinsic;
use query::traceql::run::{TagScope, TagsRequest, TraceQueryStats};
use std::collections::BTreeSet;
use wire::response::tempo::{self, TagValue};

/// Scope of the fields that every span has.
const INTRINSIC_SCOPE: &str = "intrinsic";

/// Largest value of `limit`, the most names or values in the response.
const LIMIT_MAX: usize = 1_000_000;

/// `/api/search/tags`: returns names of all scopes as one list.
pub async fn names(request: QueryRequest) -> HttpResult {
    let (scopes, stats) = names_by_scope(&request).await?;
    let names: BTreeSet<String> = scopes.into_iter().flat_map(|(_, names)| names).collect();
    let names: Vec<String> = names.into_iter().collect();
    let (format, metrics) = (ReplyFormat::of(&request), search_metrics(&request, &stats));
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::texts(&names, &metrics),
        ReplyFormat::Json => tempo::tags(&names, &metrics),
    }))
}

/// `/api/v2/search/tags`: returns names by scope.
pub async fn names_v2(request: QueryRequest) -> HttpResult {
    let (mut scopes, stats) = names_by_scope(&request).await?;
    if matches!(request.params.get("scope"), "" | "none" | INTRINSIC_SCOPE) {
        scopes.push((INTRINSIC_SCOPE, intrinsic_names()));
    }
    scopes.retain(|(_, names)| !names.is_empty());
    let (format, metrics) = (ReplyFormat::of(&request), search_metrics(&request, &stats));
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::scoped_tags(&scopes, &metrics),
        ReplyFormat::Json => tempo::scoped_tags(&scopes, &metrics),
    }))
}

/// Names of intrinsic fields, without ids and positions in the tree of spans, which nobody searches for.
fn intrinsic_names() -> Vec<String> {
    let is_searchable = |intrinsic: &&Intrinsic| {
        !matches!(
            intrinsic,
            Intrinsic::NestedSetLeft
                | Intrinsic::NestedSetRight
                | Intrinsic::NestedSetParent
                | Intrinsic::TraceId
                | Intrinsic::SpanId
                | Intrinsic::ParentId
                | Intrinsic::LinkTraceId
                | Intrinsic::LinkSpanId
        )
    };
    let searchable = Intrinsic::ALL.iter().filter(is_searchable);
    let mut names: Vec<_> = searchable.map(|intrinsic| intrinsic.text().to_owned()).collect();
    names.sort_unstable();
    names
}

/// Names of attributes in the scope that the request names, or in all scopes.
async fn names_by_scope(
    request: &QueryRequest,
) -> HttpResult<(Vec<(&'static str, Vec<String>)>, TraceQueryStats)> {
    let scopes: Vec<TagScope> = match request.params.get("scope") {
        "" | "none" => TagScope::ALL.to_vec(),
        // A trace has only intrinsic fields.
        INTRINSIC_SCOPE | "trace" => return Ok((Vec::new(), TraceQueryStats::default())),
        name => match TagScope::ALL.into_iter().find(|scope| scope.name() == name) {
            Some(scope) => vec![scope],
            None => {
                let names = TagScope::ALL.map(TagScope::name).join(", ");
                let text = format!("unknown scope {name:?}; there are {names} and {INTRINSIC_SCOPE}");
                return Err(HttpError::bad_request(text));
            }
        },
    };
    let (names, stats) = engine(request).tag_names(&tags_query(request)?, &scopes, &request.limits()).await?;
    Ok((names.into_iter().map(|(scope, names)| (scope.name(), names)).collect(), stats))
}

/// `/api/search/tag/{name}/values`: returns values as texts.
pub async fn values(Path(name): Path<String>, request: QueryRequest) -> HttpResult {
    let (values, stats) = tag_values(&request, &name).await?;
    let texts: BTreeSet<String> = values.into_iter().map(|value| value.text).collect();
    let texts: Vec<String> = texts.into_iter().collect();
    let (format, metrics) = (ReplyFormat::of(&request), search_metrics(&request, &stats));
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::texts(&texts, &metrics),
        ReplyFormat::Json => tempo::tag_values(&texts, &metrics),
    }))
}

/// `/api/v2/search/tag/{name}/values`: returns values with their types.
pub async fn values_v2(Path(name): Path<String>, request: QueryRequest) -> HttpResult {
    let (values, stats) = tag_values(&request, &name).await?;
    let (format, metrics) = (ReplyFormat::of(&request), search_metrics(&request, &stats));
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::typed_tag_values(&values, &metrics),
        ReplyFormat::Json => tempo::typed_tag_values(&values, &metrics),
    }))
}

async fn tag_values(request: &QueryRequest, name: &str) -> HttpResult<(Vec<TagValue>, TraceQueryStats)> {
    let field = path::field(name);
    let (values, stats) =
        engine(request).tag_values(&tags_query(request)?, &field, &request.limits()).await?;
    Ok((values.into_iter().map(|(kind, text)| TagValue { kind, text }).collect(), stats))
}

fn tags_query(request: &QueryRequest) -> HttpResult<TagsRequest> {
    Ok(TagsRequest {
        tenants: request.tenants.all().to_vec(),
        range: params::search_range(request)?,
        query: request.params.get("q").to_owned(),
        limit: params::number(request, "limit", 0, LIMIT_MAX)?,
    })
}
