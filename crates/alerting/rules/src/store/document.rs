//! The YAML document with the rule groups of a tenant, stored as a collection with one record for each group.
//!
//! A record's heading is the YAML key of its namespace, such as `shop:`, and its content is the group's list
//! item, which begins with `- name:`. Headings and records therefore concatenate to valid YAML. `items`
//! splits such a document by its indentation, so that each group can be parsed alone. A document with another
//! layout is parsed as a whole.

use crate::file::{GroupSize, RuleGroup, parse_namespaces, to_yaml};
use crate::group::{Group, GroupKey, Origin};
use crate::ruler::Ruler;
use base::{Error, Result};
use bytes::Bytes;
use model::Tenant;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};
use tenant_state::collection::{Frame, Record};

/// The document is its headings and records, without anything around them.
pub const FRAME: Frame = Frame::new("", "", "", NO_GROUPS);

/// The YAML without any namespace.
pub const NO_GROUPS: &str = "{}\n";

/// Longest key that YAML reads without a `?` before it, with a margin.
const SIMPLE_KEY_BYTES_MAX: usize = 1000;

/// A group with its text in the document.
#[derive(Debug)]
pub struct StoredGroup {
    pub(super) group: Arc<Group>,
    pub(super) record: Record,
    /// Length of the content of the record without the owner, which is its last key.
    pub(super) item_bytes: usize,
    pub(super) size: GroupSize,
    /// The version of the group that this one replaced. It stays alive until its evaluation has ended.
    pub(super) replaced: Weak<Group>,
}

impl StoredGroup {
    /// Wraps a group from a file as a stored group, so that both kinds can be listed together. It counts
    /// towards no limit.
    ///
    /// # Errors
    /// The group cannot be written as YAML.
    pub fn of_file(group: Arc<Group>) -> Result<Self> {
        Self::new(group, GroupSize::default())
    }

    pub(super) fn new(group: Arc<Group>, size: GroupSize) -> Result<Self> {
        let (record, item_bytes) = to_record(&group.key.namespace, &group.definition)?;
        Ok(Self { group, record, item_bytes, size, replaced: Weak::new() })
    }

    /// The group as it is evaluated.
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// The key of its namespace in YAML, as a line.
    pub fn heading(&self) -> &[u8] {
        &self.record.heading
    }

    /// The group in YAML, as an item of the list below [`StoredGroup::heading`].
    pub fn item(&self) -> &[u8] {
        &self.record.content[..self.item_bytes]
    }

    pub(super) fn deletion(&self) -> Record {
        Record { content: Bytes::new(), ..self.record.clone() }
    }
}

/// The record of a group, and the length of its content without the owner.
fn to_record(namespace: &str, definition: &RuleGroup) -> Result<(Record, usize)> {
    let yaml = to_yaml(&BTreeMap::from([("namespace", [definition])]))?;
    let item = yaml.split_once('\n').map_or("", |(_, item)| item);
    let mut content = item.to_owned();
    if let Some(owner) = &definition.owner {
        let indent = " ".repeat(item.find("name:").unwrap_or(0));
        let key = to_yaml(&BTreeMap::from([("trefoil_owner", owner.encode())]))?;
        content.extend(key.lines().map(|line| format!("{indent}{line}\n")));
    }
    Ok((Record::new(&definition.name, content).under(&heading(namespace)?), item.len()))
}

/// The groups of a whole document as records, each with its namespace. Equal groups have equal records, whichever release wrote them.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a text that is no such document.
pub fn group_records(text: &str) -> Result<Vec<(String, Record)>> {
    let parse_item = |(heading, item): (&str, &str)| parse_namespaces(&format!("{heading}{item}")).ok();
    let parts: Vec<_> = match items(text).and_then(|items| items.into_iter().map(parse_item).collect()) {
        Some(parts) => parts,
        None => vec![parse_namespaces(text)?],
    };
    let mut records = Vec::new();
    for (namespace, definitions) in parts.into_iter().flatten() {
        for definition in definitions {
            records.push((namespace.clone(), to_record(&namespace, &definition)?.0));
        }
    }
    Ok(records)
}

/// The lines before the groups of `namespace`.
fn heading(namespace: &str) -> Result<String> {
    let yaml = to_yaml(&BTreeMap::from([(namespace, [0])]))?;
    match yaml.split_once(":\n") {
        Some((key, _)) if key.len() <= SIMPLE_KEY_BYTES_MAX && !key.contains('\n') => Ok(format!("{key}:\n")),
        _ => Ok(format!("? {}\n:\n", serde_json::Value::from(namespace))),
    }
}

pub(super) enum Change {
    Set(Arc<StoredGroup>),
    Delete { namespace: String, name: String },
}

/// Parses stored groups. That takes long, so it runs on a thread for blocking work.
pub(super) struct Loader {
    pub ruler: Arc<Ruler>,
    pub tenant: Tenant,
    pub origin: Origin,
}

impl Loader {
    /// Parses the groups in a whole document. A group in `known` whose text is unchanged is not parsed again.
    pub fn document(&self, content: &[u8], known: &[Arc<StoredGroup>]) -> Result<Vec<Arc<StoredGroup>>> {
        let known: HashMap<_, _> =
            known.iter().map(|group| ((group.heading(), &group.record.content[..]), group)).collect();
        let text = String::from_utf8_lossy(content);
        // Parse one group at a time, because the parser limits the size of its input and needs twenty times
        // that size in memory.
        let Some(items) = items(&text) else { return self.groups(&text) };
        let mut groups = Vec::with_capacity(items.len());
        for (heading, item) in items {
            match known.get(&(heading.as_bytes(), item.as_bytes())) {
                Some(group) => groups.push(Arc::clone(group)),
                None => match self.groups(&format!("{heading}{item}")) {
                    Ok(parsed) => groups.extend(parsed),
                    Err(error) => return self.groups(&text).map_err(|_| error),
                },
            }
        }
        Ok(groups)
    }

    /// The change that `record` stands for.
    pub fn change(&self, record: &Record) -> Result<Change> {
        let heading = String::from_utf8_lossy(&record.heading);
        let change = if record.is_deletion() {
            parse_namespaces(&format!("{heading}  []\n"))?.into_keys().next().map(|namespace| {
                Change::Delete { namespace, name: String::from_utf8_lossy(&record.key).into_owned() }
            })
        } else {
            let item = String::from_utf8_lossy(&record.content);
            self.groups(&format!("{heading}{item}"))?.pop().map(Change::Set)
        };
        change
            .ok_or_else(|| Error::corrupt(format!("a change of the rules under {heading:?} names no group")))
    }

    fn groups(&self, text: &str) -> Result<Vec<Arc<StoredGroup>>> {
        let mut groups = Vec::new();
        for (namespace, definitions) in parse_namespaces(text)? {
            for definition in definitions {
                groups.push(Arc::new(self.group(&namespace, definition)?));
            }
        }
        Ok(groups)
    }

    fn group(&self, namespace: &str, definition: RuleGroup) -> Result<StoredGroup> {
        let key = GroupKey::new(&self.tenant, self.origin, namespace, &definition.name);
        let mut size = GroupSize::of(namespace, &definition);
        size.bytes += definition.owner.as_ref().map_or(0, |owner| owner.encode().len() as u64);
        let group = self.ruler.load(key.clone(), definition.clone(), size).or_else(|error| {
            tracing::error!(%error, tenant = %key.tenant, group = %key, "invalid rule group");
            self.ruler.load_unevaluated(key, definition, size)
        })?;
        StoredGroup::new(Arc::new(group), size)
    }
}

/// Cuts a document into its groups, each with the heading above it; `None` if it is not laid out as [`to_yaml`] does it.
pub(super) fn items(text: &str) -> Option<Vec<(&str, &str)>> {
    let first = text.lines().find(|line| line.trim_start().starts_with("- name:"))?;
    // `marker` is the indentation and the dash with which every group begins.
    let marker = first.get(..first.find('-')? + 2)?;
    let mut items = Vec::new();
    let mut heading = 0..0;
    let mut item_start = None;
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let begins_item = line.starts_with(marker);
        let is_heading = !line.starts_with([' ', '\n']);
        if (begins_item || is_heading)
            && let Some(start) = item_start.take()
        {
            items.push((text.get(heading.clone())?, text.get(start..at)?));
        }
        if begins_item {
            item_start = Some(at);
        } else if is_heading {
            // Consecutive unindented lines form one heading, as for a long key that is written with `?`.
            heading = (if heading.end == at { heading.start } else { at })..at + line.len();
        } else if item_start.is_none() {
            return None;
        }
        at += line.len();
    }
    items.push((text.get(heading)?, text.get(item_start?..)?));
    Some(items)
}
