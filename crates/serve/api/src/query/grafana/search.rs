//! `/api/search`: dashboards and folders by title, tag and folder.

use super::catalogue::{number_of, slug, uid_of};
use super::json;
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::params::Params;
use crate::tenant::Tenants;
use axum::extract::{RawQuery, State};
use dashboards::{Entry, Kind};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

/// Entries of a page unless a client asks for another number.
const PAGE_LENGTH: usize = 1000;

/// Most entries of a page.
const PAGE_LENGTH_MAX: usize = 5000;

/// The entries that `page` and `limit` name.
///
/// # Errors
/// 400 for numbers that are none.
pub fn page(params: &Params) -> HttpResult<Range<usize>> {
    let number = |name: &str, default: usize| match params.get(name) {
        "" => Ok(default),
        text => text
            .parse()
            .map_err(|_| HttpError::bad_request(format!("{name} is {text:?}, must be a whole number"))),
    };
    let length = number("limit", PAGE_LENGTH)?.clamp(1, PAGE_LENGTH_MAX);
    let start = (number("page", 1)?.max(1) - 1).saturating_mul(length);
    Ok(start..start.saturating_add(length))
}

fn described(kind: Kind, entry: &Entry, folders: &BTreeMap<&str, &str>) -> Value {
    let (uid, summary) = (uid_of(entry), &entry.summary);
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
        found["folderUid"] = summary.folder.as_str().into();
        found["folderTitle"] = (*folders.get(summary.folder.as_str()).unwrap_or(&"")).into();
    }
    found
}

/// Finds dashboards and folders.
pub async fn search(
    State(context): State<Context>,
    tenants: Tenants,
    RawQuery(query): RawQuery,
) -> HttpResult {
    let params = Params::parse(&query.unwrap_or_default())?;
    let page = page(&params)?;
    let documents = context.dashboards_of(tenants.single()?)?;
    let folders = documents.list(Kind::Folder).await?;
    let dashboards = match params.get("type") {
        "dash-folder" => Vec::new(),
        _ => documents.list(Kind::Dashboard).await?,
    };
    let titles = folders.iter().map(|entry| (uid_of(entry), entry.summary.title.as_str())).collect();
    let wanted = params.get("query").to_lowercase();
    let all = |name: &str| -> Vec<String> {
        params.all(name).flat_map(|value| value.split(',')).map(str::to_owned).collect()
    };
    let (tags, uids, inside) = (all("tag"), all("dashboardUIDs"), all("folderUIDs"));
    let fits = |entry: &Entry| {
        let folder = if entry.summary.folder.is_empty() { "general" } else { &entry.summary.folder };
        entry.summary.title.to_lowercase().contains(&wanted)
            && tags.iter().all(|tag| entry.summary.tags.contains(tag))
            && (uids.is_empty() || uids.iter().any(|uid| uid == uid_of(entry)))
            && (inside.is_empty() || inside.iter().any(|uid| uid == folder))
    };
    let shown_folders = if params.get("type") == "dash-db" { &[] } else { folders.as_slice() };
    let found = shown_folders.iter().map(|entry| (Kind::Folder, entry));
    let found =
        found.chain(dashboards.iter().map(|entry| (Kind::Dashboard, entry))).filter(|(_, entry)| fits(entry));
    let found = found.skip(page.start).take(page.len());
    json(&found.map(|(kind, entry)| described(kind, entry, &titles)).collect())
}

/// Counts the dashboards with each tag.
pub async fn tags(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let dashboards = context.dashboards_of(tenants.single()?)?.list(Kind::Dashboard).await?;
    let mut counts = BTreeMap::<&str, u64>::new();
    for tag in dashboards.iter().flat_map(|entry| &entry.summary.tags) {
        *counts.entry(tag).or_default() += 1;
    }
    json(&counts.into_iter().map(|(term, count)| json!({"term": term, "count": count})).collect())
}
