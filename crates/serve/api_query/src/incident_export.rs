//! `/trefoil/api/v1/incident`: exports the logs, metrics, traces, alerts and dashboards of some services in a
//! time range as one file.
//!
//! `export` validates the request (`manifest`, `allowed_lines`), gathers dashboards (`documents`) and
//! alerting rules (`rules`), and has `incident_file::export` read the data. Optional parts that cannot be
//! read, such as findings and evidence, become warnings in the file's manifest and do not fail the export.

use crate::QueryRequest;
use crate::internal_client::InternalClient;
use crate::limits::clamp_range;
use crate::tempo::params::check_length;
use crate::trefoil::findings;
use api_common::error::{HttpError, HttpResult, status_of};
use axum::response::IntoResponse as _;
use base::unit::{HOUR_NS, MS_NS};
use base::{ErrorKind, Lease};
use dashboards::{Entry, Kind};
use http::{StatusCode, header};
use incident_file::{Document, Export, Manifest, Redactor, Rule};
use mcp::Api as _;
use model::labels::GoQuoted;
use model::{Matcher, OwnStream, PerSignal, TimeRange};
use query::shared::engine::{check_split_bytes, scanned_bytes};
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// Maximum number of services in a request. The same limit applies to each signal's selectors.
const CHOICES_MAX: usize = 100;

const TITLE_CHARS_MAX: usize = 200;

/// Extra copies that a dashboard needs in memory: one without secrets, and one in the file.
const DASHBOARD_COPIES: u64 = 2;

/// Memory per object, and per other value, in the JSON tree that is built to remove secrets. Only one such tree exists at a time.
const OBJECT_TREE_BYTES: u64 = 640;
const VALUE_TREE_BYTES: u64 = 64;

/// Answers with the file.
pub async fn export(caller: InternalClient, request: QueryRequest) -> HttpResult {
    let unable = || HttpError::new(StatusCode::NOT_IMPLEMENTED, "this server cannot create incident files");
    let encoder = request.context.services().incidents.encoder.ok_or_else(unable)?;
    let tenant = request.tenants.single()?.clone();
    check_renamed_parameters(&request)?;
    let mut manifest = manifest(&request)?;
    let mut dashboard_memory = request.resources.memory.lease(0)?;
    let more_lines = selectors(&request, "logs", |text| {
        Ok(OwnStream::exclude_unless_named(query::logql::parse_selector(text)?)?)
    })?;
    let (has_service_lines, has_history) = allowed_lines(&request, &mut manifest).await?;
    let limits = request.limits();
    let lookback_ns = limits.max_query_lookback.ns();
    let splits = query::logql::run::limits::split_count(&limits, manifest.range());
    let mut export = Export {
        tenant,
        oldest_ns: if lookback_ns > 0 { request.now_ns.saturating_sub(lookback_ns) } else { i64::MIN },
        has_service_lines,
        has_history,
        check_scan: Box::new(move |stats| check_split_bytes(scanned_bytes(stats) / splits, &limits)),
        more_lines,
        more_series: selectors(&request, "metrics", |text| {
            query::promql::parse_selector(text)
                .map_err(|error| HttpError::bad_request(format!("metrics: {error}")))
        })?,
        redactor: redactor(&request)?,
        documents: documents(&request, &mut dashboard_memory).await?,
        has_chosen_dashboards: !choices(&request, "dashboard")?.is_empty(),
        rules: rules(&caller, &mut manifest).await,
        manifest,
        stores: PerSignal::new(|signal| request.store_with_own_streams(signal)),
        encoder,
        pool: request.resources.pool.clone(),
        memory: request.resources.memory.clone(),
    };
    match findings::to_save(&request, &export.manifest, export.redactor.as_deref()).await {
        Ok(diagnosis) => export.manifest.diagnosis = diagnosis,
        Err(error) => export.manifest.warnings.push(format!("the file has no findings: {}", error.text())),
    }
    let redactor = export.redactor.clone();
    let (mut file, memory) = incident_file::export(export).await?;
    add_evidence(&request, &mut file.manifest, redactor.as_deref()).await;
    // The file is needed most during an outage, so missing data does not fail the export. The file lists the gaps as warnings.
    file.manifest.warnings.splice(..0, request.missing.tell());
    // The JSON trees for removing secrets have been freed, and only the dashboards in the file are still in
    // memory.
    dashboard_memory.resize(file.documents.iter().map(|one| one.content.len() as u64).sum())?;
    let name = format!("attachment; filename=\"{}\"", file.manifest.file_name());
    let bytes = request
        .resources
        .try_encode(memory.bytes() + dashboard_memory.bytes(), move || file.encode())
        .await?;
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_DISPOSITION, name),
        // The parts of the file are already compressed.
        (header::CONTENT_ENCODING, "identity".to_owned()),
    ];
    Ok((headers, bytes).into_response())
}

/// Replaces each reference to evidence in the manifest's alert history by its text.
async fn add_evidence(request: &QueryRequest, manifest: &mut Manifest, redactor: Option<&Redactor>) {
    const TIME_MAX: std::time::Duration = std::time::Duration::from_secs(20);
    let started = tokio::time::Instant::now();
    let mut missing = 0;
    let mut reason = String::new();
    for alert in &mut manifest.alerts {
        let Some(line) = alert.history_line.take() else { continue };
        let resolved = if started.elapsed() < TIME_MAX {
            crate::trefoil::evidence::past_annotations(request, &line).await
        } else {
            Err(base::Error::limit(format!(
                "reading it takes more than {TIME_MAX:?}; choose a shorter range"
            )))
        };
        match resolved {
            Ok(annotations) => alert.set_annotations(annotations, redactor),
            Err(error) => (missing, reason) = (missing + 1, error.to_string()),
        }
    }
    if missing > 0 {
        manifest.warnings.push(format!("{missing} alerts lack their evidence: {reason}"));
    }
    manifest.secrets_removed = redactor.map(Redactor::count);
}

/// Title, range and services that the request names.
fn manifest(request: &QueryRequest) -> HttpResult<Manifest> {
    let params = &request.params;
    let range = params.forward_range(request.now_ns)?;
    let range = TimeRange::new(range.start_ns.max(0), range.end_ns.min(request.now_ns + HOUR_NS));
    let range = clamp_range(range, &request.limits(), request.now_ns)?;
    check_length(range, request.limits().max_search_duration, "max_search_duration")?;
    let start_ms = range.start_ns / MS_NS;
    let end_ms = range.end_ns / MS_NS;
    if start_ms >= end_ms {
        return Err(HttpError::bad_request("the range is empty, or lies in the future"));
    }
    let mut services: Vec<String> = choices(request, "service")?.into_iter().map(str::to_owned).collect();
    services.sort();
    services.dedup();
    Ok(Manifest {
        title: params.get("title").chars().take(TITLE_CHARS_MAX).collect(),
        tenant: request.tenants.to_string(),
        start_ms,
        end_ms,
        created_ms: request.now_ns / MS_NS,
        services,
        ..Manifest::default()
    })
}

/// Checks each log selector as if it were a separate query. Returns whether the file may include the services' logs, and whether it may
/// include the alert history.
async fn allowed_lines(request: &QueryRequest, manifest: &mut Manifest) -> HttpResult<(bool, bool)> {
    let engine = request.stores().logs();
    let limits = request.limits();
    let range = manifest.range();
    let refusal = async |query: &str| match engine.check(query, range, request.tenants.all(), &limits).await {
        Ok(()) => Ok(None),
        Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Limit) => {
            Ok(Some(format!("the query {query} is rejected: {}", error.message())))
        }
        Err(error) => Err(error),
    };
    let chosen = choices(request, "logs")?;
    for &query in &chosen {
        if let Some(text) = refusal(query).await? {
            return Err(HttpError::bad_request(text));
        }
    }
    let of_service = |name: &String| format!("{{service_name={}}}", GoQuoted(name));
    let mut queries: Vec<String> = manifest.services.iter().map(of_service).collect();
    queries.extend(queries.is_empty().then(|| r#"{service_name=~".+"}"#.to_owned()));
    let mut has_service_lines = true;
    for query in queries {
        let Some(text) = refusal(&query).await? else { continue };
        if chosen.is_empty() {
            let fix = "name the services, and their lines with a selector that is allowed (--logs)";
            return Err(HttpError::bad_request(format!("{text}; {fix}")));
        }
        manifest
            .warnings
            .push(format!("the file has only the lines that were chosen by selectors, because {text}"));
        has_service_lines = false;
        break;
    }
    let history = if request.tenants.is_restricted() {
        Some(
            "it has the alerts of all teams, and the access policy has selectors or hidden fields".to_owned(),
        )
    } else {
        refusal(&format!("{{{}}}", OwnStream::AlertHistory.matcher()?)).await?
    };
    manifest.warnings.extend(history.iter().map(|text| format!("alerts lack their history, because {text}")));
    Ok((has_service_lines, history.is_none()))
}

/// Returns all values of a repeatable parameter. An empty value is rejected, because it would select
/// everything.
fn choices<'a>(request: &'a QueryRequest, name: &'a str) -> HttpResult<Vec<&'a str>> {
    let values: Vec<_> = request.params.all(name).collect();
    if values.len() > CHOICES_MAX || values.contains(&"") {
        return Err(HttpError::bad_request(format!(
            "{name} may be given {CHOICES_MAX} times, and never empty"
        )));
    }
    Ok(values)
}

fn selectors(
    request: &QueryRequest,
    name: &str,
    parse: impl Fn(&str) -> HttpResult<Vec<Matcher>>,
) -> HttpResult<Vec<Vec<Matcher>>> {
    let selectors = choices(request, name)?;
    if !selectors.is_empty() && request.params.get("service").is_empty() {
        let text = format!(
            "{name} adds to the data of the chosen services, but without a service the file has all data; name a service"
        );
        return Err(HttpError::bad_request(text));
    }
    model::go_regex::within_total(|| selectors.into_iter().map(parse).collect())
}

fn flag(request: &QueryRequest, name: &str) -> HttpResult<bool> {
    match request.params.get(name) {
        "" | "false" => Ok(false),
        "true" => Ok(true),
        other => Err(HttpError::bad_request(format!("{name} is {other:?}, must be true or false"))),
    }
}

fn redactor(request: &QueryRequest) -> HttpResult<Option<Arc<Redactor>>> {
    let expressions = choices(request, "redact")?;
    match flag(request, "keep_secrets")? {
        true if expressions.is_empty() => Ok(None),
        true => Err(HttpError::bad_request("redact and keep_secrets exclude each other")),
        false => Ok(Some(Arc::new(Redactor::new(&expressions)?))),
    }
}

/// Rejects `board` and `no_boards=true`. If they were ignored like other unknown parameters, the file would have dashboards that the
/// caller meant to leave out.
fn check_renamed_parameters(request: &QueryRequest) -> HttpResult<()> {
    if !choices(request, "board")?.is_empty() {
        return Err(HttpError::bad_request("the parameter board was renamed; write dashboard"));
    }
    if flag(request, "no_boards")? {
        return Err(HttpError::bad_request("the parameter no_boards was renamed; write no_dashboards"));
    }
    Ok(())
}

/// The chosen dashboards, or all dashboards, and all folders. Each comes with the name of its parent folder.
async fn documents(
    request: &QueryRequest,
    memory: &mut Lease,
) -> HttpResult<Vec<(Document, Option<String>)>> {
    if flag(request, "no_dashboards")? || request.context.services().dashboards.is_none() {
        return Ok(Vec::new());
    }
    let store = request.context.dashboards_of(&request.tenants)?;
    let chosen = choices(request, "dashboard")?;
    // Automatic dashboards are left out, because the viewer detects the integrations from the metrics in the
    // file.
    let store = if chosen.is_empty() { store.without_automatic() } else { store };
    let mut dashboards = store.list(Kind::Dashboard).await?;
    let folders = store.list(Kind::Folder).await?;
    let is_called = |entry: &Entry, name: &str| {
        [&entry.name, &entry.summary.uid, &entry.summary.title].iter().any(|own| *own == name)
    };
    if let Some(name) =
        chosen.iter().find(|name| !dashboards.iter().any(|dashboard| is_called(dashboard, name)))
    {
        return Err(HttpError::bad_request(format!("no dashboard has the name, uid or title {name:?}")));
    }
    dashboards.retain(|dashboard| chosen.is_empty() || chosen.iter().any(|name| is_called(dashboard, name)));
    // Index folders by name and by uid. Iterating in reverse lets the first folder win a conflict.
    let mut by_uid = HashMap::new();
    for folder in folders.iter().rev() {
        by_uid.extend([&folder.name, &folder.summary.uid].map(|uid| (uid.as_str(), folder)));
    }
    by_uid.remove("");
    let mut documents = Vec::new();
    let mut names = HashSet::new();
    let mut tree_bytes = 0;
    let advice = |error: base::Error| {
        let text =
            format!("{error}; choose some with the parameter dashboard, or omit all with no_dashboards=true");
        HttpError::new(status_of(error.kind()), text)
    };
    let entries = dashboards.iter().map(|dashboard| (Kind::Dashboard, dashboard));
    let entries: Vec<_> = entries.chain(folders.iter().map(|folder| (Kind::Folder, folder))).collect();
    // Reserve the memory before reading anything, so that a request for too many dashboards fails cheaply.
    memory.grow(entries.iter().map(|(_, entry)| DASHBOARD_COPIES * entry.bytes).sum()).map_err(advice)?;
    for (kind, entry) in entries {
        let Some(document) = store.read_listed(kind, entry).await.map_err(advice)? else { continue };
        let content = document.content.clone();
        tree_bytes = tree_bytes.max(base::task::run_blocking(move || tree_bytes_of(&content)).await);
        let mut name = document_name(kind, &entry.name);
        if !names.insert(name.clone()) {
            name = format!("{name}-{}", documents.len());
        }
        let folder = by_uid.get(entry.summary.folder.as_str());
        let folder = folder.map(|folder| document_name(Kind::Folder, &folder.name));
        documents.push((Document { name, content: document.content }, folder));
    }
    if !flag(request, "keep_secrets")? {
        memory.grow(tree_bytes).map_err(advice)?;
    }
    Ok(documents)
}

/// Estimates the memory of `json` as a tree of values.
fn tree_bytes_of(json: &[u8]) -> u64 {
    let bytes = json.iter().map(|byte| match byte {
        b'{' => OBJECT_TREE_BYTES,
        b',' => VALUE_TREE_BYTES,
        b'[' => 2 * VALUE_TREE_BYTES,
        _ => 1,
    });
    bytes.sum()
}

/// Converts `name` into a valid document name. Dashboards provisioned from files may have names that are not valid.
fn document_name(kind: Kind, name: &str) -> String {
    let valid = name.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' });
    format!("{}/{}", kind.name(), valid.take(100).collect::<String>())
}

/// The alerting rules of the tenant, from whichever nodes evaluate them.
async fn rules(caller: &InternalClient, manifest: &mut Manifest) -> Vec<Rule> {
    let answer = caller.get("/prometheus/api/v1/rules", &[("type", "alert".to_owned())]).await;
    let answer = answer.map(|answer| answer.json).unwrap_or_else(|error| {
        manifest.warnings.push(format!("alerts lack their queries and evidence: {}", error.text));
        Value::Null
    });
    fn items(value: &Value) -> impl Iterator<Item = &Value> {
        value.as_array().into_iter().flatten()
    }
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let texts = |value: &Value| serde_json::from_value(value.clone()).unwrap_or_default();
    let rules = items(&answer["data"]["groups"]).flat_map(|group| items(&group["rules"])).map(|rule| Rule {
        name: text(&rule["name"]),
        query: text(&rule["query"]),
        alerts: items(&rule["alerts"])
            .map(|one| (texts(&one["labels"]), texts(&one["annotations"])))
            .collect(),
    });
    rules.collect()
}
