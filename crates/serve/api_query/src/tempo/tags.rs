//! Names and values of tags (attributes and intrinsic fields of spans), for completion in query editors.

use crate::QueryRequest;
use crate::limits::check_expression_size;
use crate::tempo::reply_format::ReplyFormat;
use crate::tempo::{engine, params, path, search_metrics};
use api_common::error::{HttpError, HttpResult};
use axum::extract::Path;
use query::traceql::parse::ast::Field;
use query::traceql::run::{TagScope, TagsRequest, TraceQueryStats};
use std::collections::BTreeSet;
use wire::response::tempo::{self, TagValue};

/// Scope of the fields that every span has.
const INTRINSIC_SCOPE: &str = "intrinsic";

/// Names of intrinsic fields in all spellings, sorted. The `nestedSet…` fields are left out, because nobody
/// types them.
const INTRINSIC_NAMES: [&str; 26] = [
    "duration",
    "event:name",
    "event:timeSinceStart",
    "instrumentation:name",
    "instrumentation:version",
    "kind",
    "link:spanID",
    "link:traceID",
    "name",
    "rootName",
    "rootServiceName",
    "span:childCount",
    "span:duration",
    "span:id",
    "span:kind",
    "span:name",
    "span:parentID",
    "span:status",
    "span:statusMessage",
    "status",
    "statusMessage",
    "trace:duration",
    "trace:id",
    "trace:rootName",
    "trace:rootService",
    "traceDuration",
];

/// Largest allowed value of `limit`, the maximum number of names or values in the response.
const LIMIT_MAX: usize = 1_000_000;

/// `/api/search/tags`: returns names of all scopes as one list.
pub async fn names(request: QueryRequest) -> HttpResult {
    let (scopes, stats) = names_by_scope(&request).await?;
    let names: BTreeSet<String> = scopes.into_iter().flat_map(|(_, names)| names).collect();
    let names: Vec<String> = names.into_iter().collect();
    let format = ReplyFormat::of(&request);
    let metrics = search_metrics(&request, &stats);
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::texts(&names, &metrics),
        ReplyFormat::Json => tempo::tags(&names, &metrics),
    }))
}

/// `/api/v2/search/tags`: returns names by scope.
pub async fn names_v2(request: QueryRequest) -> HttpResult {
    let (mut scopes, stats) = names_by_scope(&request).await?;
    if matches!(request.params.get("scope"), "" | "none") {
        scopes.push(intrinsic_names());
    }
    scopes.retain(|(_, names)| !names.is_empty());
    let format = ReplyFormat::of(&request);
    let metrics = search_metrics(&request, &stats);
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::scoped_tags(&scopes, &metrics),
        ReplyFormat::Json => tempo::scoped_tags(&scopes, &metrics),
    }))
}

fn intrinsic_names() -> (&'static str, Vec<String>) {
    (INTRINSIC_SCOPE, INTRINSIC_NAMES.map(str::to_owned).into())
}

/// Names of attributes in the scope that the request names, or in all scopes.
async fn names_by_scope(
    request: &QueryRequest,
) -> HttpResult<(Vec<(&'static str, Vec<String>)>, TraceQueryStats)> {
    let scopes: Vec<TagScope> = match request.params.get("scope") {
        "" | "none" => TagScope::ALL.to_vec(),
        INTRINSIC_SCOPE => return Ok((vec![intrinsic_names()], TraceQueryStats::default())),
        // A trace has only intrinsic fields.
        "trace" => return Ok((Vec::new(), TraceQueryStats::default())),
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
pub async fn values(Path((name, values)): Path<(String, String)>, request: QueryRequest) -> HttpResult {
    let (values, stats) = tag_values(&request, &path::tag(&name, &values)?).await?;
    let texts: BTreeSet<String> = values.into_iter().map(|value| value.text).collect();
    let texts: Vec<String> = texts.into_iter().collect();
    let format = ReplyFormat::of(&request);
    let metrics = search_metrics(&request, &stats);
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::texts(&texts, &metrics),
        ReplyFormat::Json => tempo::tag_values(&texts, &metrics),
    }))
}

/// `/api/v2/search/tag/{name}/values`: returns values with their types.
pub async fn values_v2(Path((name, values)): Path<(String, String)>, request: QueryRequest) -> HttpResult {
    let (values, stats) = tag_values(&request, &path::tag(&name, &values)?).await?;
    let format = ReplyFormat::of(&request);
    let metrics = search_metrics(&request, &stats);
    Ok(format.response(match format {
        ReplyFormat::Protobuf => tempo::proto::typed_tag_values(&values, &metrics),
        ReplyFormat::Json => tempo::typed_tag_values(&values, &metrics),
    }))
}

async fn tag_values(request: &QueryRequest, field: &Field) -> HttpResult<(Vec<TagValue>, TraceQueryStats)> {
    let (values, stats) = engine(request).tag_values(&tags_query(request)?, field, &request.limits()).await?;
    Ok((values.into_iter().map(|(kind, text)| TagValue { kind, text }).collect(), stats))
}

fn tags_query(request: &QueryRequest) -> HttpResult<TagsRequest> {
    check_expression_size(request.params.get("q"), &request.limits())?;
    Ok(TagsRequest {
        tenants: request.tenants.all().to_vec(),
        range: params::search_range(request)?,
        query: request.params.get("q").to_owned(),
        limit: params::number(request, "limit", 0, LIMIT_MAX)?,
        completeness: request.missing.completeness(),
    })
}
