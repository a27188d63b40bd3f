//! `/api/search` and the search below `/apis`: dashboards and folders by title, tag and folder.

use super::catalogue::slug;
use super::resource::Resource;
use crate::trefoil::documents::list_reply;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::missing_data::MissingData;
use api_common::params::Params;
use api_common::tenant::Tenants;
use axum::extract::{Path, RawQuery, State};
use dashboards::{Entry, Kind, number_of};
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

/// Default page size, in entries.
const PAGE_LENGTH: usize = 1000;

/// Maximum page size, in entries.
const PAGE_LENGTH_MAX: usize = 5000;

/// Returns the index range of the entries that `page`, `offset` and `limit` select.
///
/// # Errors
/// 400 if any of them is not a whole number.
pub(crate) fn page(params: &Params) -> HttpResult<Range<usize>> {
    let number = |name: &str, default: usize| match params.get(name) {
        "" => Ok(default),
        text => text
            .parse()
            .map_err(|_| HttpError::bad_request(format!("{name} is {text:?}, must be a whole number"))),
    };
    let length = number("limit", PAGE_LENGTH)?.clamp(1, PAGE_LENGTH_MAX);
    let start = (number("page", 1)?.max(1) - 1).saturating_mul(length).saturating_add(number("offset", 0)?);
    Ok(start..start.saturating_add(length))
}

/// Formats an entry as a hit of Grafana's `/api/search`.
fn described(kind: Kind, entry: &Entry, folder: Option<&Entry>) -> Value {
    let uid = entry.uid();
    let summary = &entry.summary;
    let slug = slug(&summary.title);
    let (kind, url) = match kind {
        Kind::Folder => ("dash-folder", format!("/dashboards/f/{uid}/{slug}")),
        _ => ("dash-db", format!("/d/{uid}/{slug}")),
    };
    let mut found = json!({
        "id": number_of(uid),
        "uid": uid,
        "orgId": 1,
        "title": summary.title,
        "uri": format!("db/{slug}"),
        "url": url,
        "slug": "",
        "type": kind,
        "tags": summary.tags,
        "isStarred": false,
        "sortMeta": 0,
    });
    if !summary.folder.is_empty() {
        found["folderId"] = number_of(&summary.folder).into();
        found["folderUid"] = summary.folder.as_str().into();
        found["folderTitle"] = folder.map_or("", |folder| &folder.summary.title).into();
    }
    found
}

/// Finds dashboards and folders.
pub async fn search(
    State(context): State<Context>,
    tenants: Tenants,
    missing: MissingData,
    RawQuery(query): RawQuery,
) -> HttpResult {
    let params = Params::parse(&query.unwrap_or_default())?;
    let page = page(&params)?;
    let documents = context.dashboards_reporting_to(&tenants, &missing)?;
    let folders = documents.list(Kind::Folder).await?;
    let dashboards = match params.get("type") {
        "dash-folder" => Vec::new(),
        _ => documents.list(Kind::Dashboard).await?,
    };
    missing.tell_in_header();
    let reply = list_reply(&context, &tenants, folders.len() + dashboards.len())?;
    let found = base::task::run_blocking(move || matching(&params, page, &folders, &dashboards)).await?.1;
    let found = found.into_iter().map(|(kind, entry, folder)| described(kind, &entry, folder.as_deref()));
    reply.json("[", found, "]").await
}

/// Finds dashboards and folders for clients of `/apis`.
pub async fn search_objects(
    State(context): State<Context>,
    tenants: Tenants,
    missing: MissingData,
    Path((group, version, _namespace)): Path<(String, String, String)>,
    RawQuery(query): RawQuery,
) -> HttpResult {
    Resource::of_path(&group, &version, "dashboards")?;
    let params = Params::parse(&query.unwrap_or_default())?;
    let page = page(&params)?;
    let documents = context.dashboards_reporting_to(&tenants, &missing)?;
    let folders = documents.list(Kind::Folder).await?;
    let dashboards = documents.list(Kind::Dashboard).await?;
    missing.tell_in_header();
    let reply = list_reply(&context, &tenants, folders.len() + dashboards.len())?;
    let (total, found) =
        base::task::run_blocking(move || matching(&params, page, &folders, &dashboards)).await?;
    let hits = found.into_iter().map(|(kind, entry, _)| {
        json!({
            "resource": if kind == Kind::Folder { "folders" } else { "dashboards" },
            "name": entry.uid(),
            "title": entry.summary.title,
            "folder": entry.summary.folder,
            "tags": entry.summary.tags,
        })
    });
    reply.json(format!(r#"{{"totalHits":{total},"hits":["#), hits, "]}").await
}

/// An entry that a search has found, with its folder.
type SearchHit = (Kind, Arc<Entry>, Option<Arc<Entry>>);

/// Counts the entries that match, and returns one page of them. The two APIs have different names for the same parameters.
fn matching(
    params: &Params,
    page: Range<usize>,
    folders: &[Arc<Entry>],
    dashboards: &[Arc<Entry>],
) -> HttpResult<(usize, Vec<SearchHit>)> {
    if params.get("deleted") == "true" {
        return Err(HttpError::bad_request("deleted dashboards cannot be searched; remove deleted=true"));
    }
    let wanted = params.get("query").trim_matches('*').to_lowercase();
    let values = |names: &[&'static str]| {
        let all = names.iter().flat_map(|name| params.all(name)).flat_map(|value| value.split(','));
        all.filter(|value| !value.is_empty()).collect::<HashSet<_>>()
    };
    let tags = values(&["tag"]);
    let uids = values(&["dashboardUIDs", "name"]);
    let ids = values(&["dashboardIds"]);
    let inside = values(&["folderUIDs", "folder"]);
    let inside_ids = values(&["folderIds"]);
    let id_of = |uid: &str| if uid.is_empty() { "0".to_owned() } else { number_of(uid).to_string() };
    // Starring is not supported, so no dashboard is starred.
    let wants_starred = params.get("starred") == "true";
    let fits = |entry: &Entry| {
        // Grafana identifies the top level by the uid `general` and the id 0.
        let folder = if entry.summary.folder.is_empty() { "general" } else { &entry.summary.folder };
        !wants_starred
            && entry.summary.title.to_lowercase().contains(&wanted)
            && tags.iter().all(|tag| entry.summary.tags.iter().any(|own| own == tag))
            && (uids.is_empty() || uids.contains(entry.uid()))
            && (ids.is_empty() || ids.contains(id_of(entry.uid()).as_str()))
            && (inside.is_empty() || inside.contains(folder))
            && (inside_ids.is_empty() || inside_ids.contains(id_of(&entry.summary.folder).as_str()))
    };
    let by_uid: HashMap<_, _> = folders.iter().map(|folder| (folder.uid(), folder)).collect();
    let folders = if matches!(params.get("type"), "dash-db" | "dashboard") { &[] } else { folders };
    let dashboards = if matches!(params.get("type"), "dash-folder" | "folder") { &[] } else { dashboards };
    let all = folders.iter().map(|entry| (Kind::Folder, entry));
    let all = all.chain(dashboards.iter().map(|entry| (Kind::Dashboard, entry)));
    let mut found: Vec<_> = all.filter(|(_, entry)| fits(entry)).collect();
    let order = |a: &Entry, b: &Entry| {
        let a = a.summary.title.chars();
        let b = b.summary.title.chars();
        a.flat_map(char::to_lowercase).cmp(b.flat_map(char::to_lowercase))
    };
    match params.get("sort") {
        "alpha-asc" | "title" | "name_sort" => found.sort_by(|a, b| order(a.1, b.1)),
        "alpha-desc" | "-title" | "-name_sort" => found.sort_by(|a, b| order(b.1, a.1)),
        _ => {}
    }
    let folder_of = |entry: &Entry| by_uid.get(entry.summary.folder.as_str()).copied().cloned();
    let total = found.len();
    let hits = found.into_iter().skip(page.start).take(page.len());
    Ok((total, hits.map(|(kind, entry)| (kind, entry.clone(), folder_of(entry))).collect()))
}

/// Counts the dashboards with each tag.
pub async fn tags(State(context): State<Context>, tenants: Tenants, missing: MissingData) -> HttpResult {
    let dashboards = context.dashboards_reporting_to(&tenants, &missing)?.list(Kind::Dashboard).await?;
    missing.tell_in_header();
    let count: usize = dashboards.iter().map(|entry| entry.summary.tags.len()).sum();
    let reply = list_reply(&context, &tenants, dashboards.len() + count)?;
    let counts = base::task::run_blocking(move || {
        // Refer to tags by index, because copying their texts would double the memory of the summaries.
        let mut tags = Vec::with_capacity(count);
        for (at, entry) in dashboards.iter().enumerate() {
            tags.extend((0..entry.summary.tags.len()).map(|tag| (at, tag)));
        }
        tags.sort_unstable_by_key(|position| tag_at(&dashboards, *position));
        let mut tags = tags.into_iter().peekable();
        std::iter::from_fn(move || {
            let term = tag_at(&dashboards, tags.next()?);
            let mut count = 1;
            while tags.next_if(|next| tag_at(&dashboards, *next) == term).is_some() {
                count += 1;
            }
            Some(json!({"term": term, "count": count}))
        })
    });
    reply.json("[", counts.await, "]").await
}

fn tag_at(dashboards: &[Arc<Entry>], (dashboard, tag): (usize, usize)) -> &str {
    &dashboards[dashboard].summary.tags[tag]
}
