//! Dashboards and folders by their uids.

use crate::error::{HttpError, HttpResult};
use bytes::Bytes;
use dashboards::{Author, Entry, Kind, TenantDashboards};
use http::StatusCode;
use serde_json::{Map, Value};

/// Longest uid, as in Grafana.
const UID_CHARS_MAX: usize = 40;

/// A dashboard or folder with its content.
pub struct Item {
    /// Name of the document.
    pub name: String,
    pub uid: String,
    pub version: u64,
    pub content: Value,
}

/// Uid of an entry: its own, or the name of its document.
pub fn uid_of(entry: &Entry) -> &str {
    if entry.summary.uid.is_empty() { &entry.name } else { &entry.summary.uid }
}

/// Checks a uid that a client has chosen.
///
/// # Errors
/// 400 for one that Grafana refuses, too.
pub fn valid_uid(uid: &str) -> HttpResult<&str> {
    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if uid.is_empty() || uid.len() > UID_CHARS_MAX || !uid.chars().all(is_valid) {
        let text = format!(
            "the uid {uid:?} must have 1 to {UID_CHARS_MAX} letters, digits, hyphens and underscores"
        );
        return Err(HttpError::bad_request(text));
    }
    Ok(uid)
}

/// Name of the document for a uid. Names have no capital letters and no underscores, so a number tells such uids apart.
pub fn name_of(uid: &str) -> String {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if uid.chars().all(is_plain) {
        return uid.to_owned();
    }
    let plain: String = uid.to_ascii_lowercase().chars().map(|c| if is_plain(c) { c } else { '-' }).collect();
    format!("{plain}-{:08x}", number_of(uid))
}

/// A number for a uid, because clients of the older API expect one: FNV-1a without the highest bit.
pub fn number_of(uid: &str) -> u32 {
    let hash =
        uid.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    hash & 0x7fff_ffff
}

/// Finds a dashboard or folder by its uid.
pub async fn find(documents: &TenantDashboards, kind: Kind, uid: &str) -> HttpResult<Option<Item>> {
    // Most documents are where their uid says; those of the web application have names of their own.
    let direct = name_of(uid);
    if let Some(item) = read(documents, kind, &direct).await?
        && item.uid == uid
    {
        return Ok(Some(item));
    }
    let entries = documents.list(kind).await?;
    match entries.iter().find(|entry| uid_of(entry) == uid) {
        Some(entry) => read(documents, kind, &entry.name).await,
        None => Ok(None),
    }
}

/// Like [`find`].
///
/// # Errors
/// 404 if there is none.
pub async fn get(documents: &TenantDashboards, kind: Kind, uid: &str) -> HttpResult<Item> {
    let found = find(documents, kind, uid).await?;
    found.ok_or_else(|| {
        let what = if kind == Kind::Folder { "folder" } else { "dashboard" };
        HttpError::new(StatusCode::NOT_FOUND, format!("there is no {what} with the uid {uid:?}"))
    })
}

async fn read(documents: &TenantDashboards, kind: Kind, name: &str) -> HttpResult<Option<Item>> {
    // Uids may be longer than names, and then no document has them.
    let document = match documents.read(kind, name).await {
        Ok(document) => document,
        Err(error) if error.kind() == base::ErrorKind::Invalid => None,
        Err(error) => return Err(error.into()),
    };
    Ok(document.map(|document| {
        let summary = dashboards::Summary::of(&document.content);
        let uid = if summary.uid.is_empty() { name.to_owned() } else { summary.uid };
        let content = serde_json::from_slice(&document.content).unwrap_or_default();
        Item { name: name.to_owned(), uid, version: document.version, content }
    }))
}

/// Writes `content` as the version after `version` of the document `name`.
pub async fn write(
    documents: &TenantDashboards,
    kind: Kind,
    name: &str,
    version: Option<u64>,
    content: &Value,
    author: Author,
) -> HttpResult<u64> {
    let bytes = Bytes::from(content.to_string());
    Ok(documents.write(kind, name, version, &bytes, author).await?)
}

/// A uid for a document whose client has chosen none: the title, with a number if it is taken.
pub async fn free_uid(documents: &TenantDashboards, kind: Kind, title: &str) -> HttpResult<String> {
    let slug = slug(title);
    let entries = documents.list(kind).await?;
    let is_taken = |uid: &str| entries.iter().any(|entry| uid_of(entry) == uid || entry.name == uid);
    let base = if slug.is_empty() { kind.name() } else { &slug };
    let base: String = base.chars().take(UID_CHARS_MAX - 6).collect();
    if !is_taken(&base) {
        return Ok(base);
    }
    let mut number = 2;
    while is_taken(&format!("{base}-{number}")) {
        number += 1;
    }
    Ok(format!("{base}-{number}"))
}

/// A title as it stands in addresses.
pub fn slug(title: &str) -> String {
    let words = title.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_ascii_lowercase).collect::<Vec<_>>().join("-")
}

/// The members of an object; none for any other value.
pub fn members(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(members) => members,
        _ => Map::new(),
    }
}

/// The dashboard itself, without an envelope. Objects have it in `spec`.
pub fn dashboard_of(content: Value) -> Map<String, Value> {
    let mut members = members(content);
    for name in ["dashboard", "spec"] {
        if members.get(name).is_some_and(Value::is_object) {
            return self::members(members.remove(name).unwrap_or_default());
        }
    }
    members
}

/// Whether content is an object with metadata, as the newer API has it.
pub fn is_object(content: &Value) -> bool {
    content["apiVersion"].is_string() && content["spec"].is_object()
}

/// The text `name` of `value`; `""` without one.
pub fn text<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_default()
}
