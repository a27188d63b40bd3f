//! Cuts a document into its records, and joins them again. Records keep their stored text, so that no field is lost or changed.

use anyhow::{Context as _, Result};
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The arrangement of the records in a document (`docs/internals/format/document.md`).
#[derive(Clone, Copy)]
pub enum Layout {
    /// The document is one record, and empty after its deletion.
    Whole,
    /// A JSON object with a record under each key.
    Map,
    /// A JSON list.
    List(Identity),
    /// A JSON list in this field of an object.
    ListIn(&'static str, Identity),
    /// Rule groups in YAML, below their namespaces.
    RuleGroups,
}

/// JSON pointers that identify a record within a list.
#[derive(Clone, Copy)]
pub struct Identity {
    /// Pointers to the values that together form the record's unique key.
    pub key: &'static [&'static str],
    /// Pointer to the record's human-readable name.
    pub name: &'static str,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    pub key: String,
    pub name: String,
    /// YAML heading lines, which are written once before all the records that share them.
    pub heading: String,
    pub text: String,
}

impl Record {
    /// Parses the record's text as JSON, or returns it as a string if that fails. The result is not cached, because it takes many times
    /// more memory than the text.
    pub fn value(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| self.text.as_str().into())
    }
}

/// The other fields of the object that contains the list of a [`Layout::ListIn`].
pub type Fields = BTreeMap<String, Value>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    pub fields: Fields,
    pub records: Vec<Record>,
}

impl Identity {
    fn records(self, list: &str) -> Result<Vec<Record>> {
        let record = |raw: &RawValue| {
            let value: Value = serde_json::from_str(raw.get())?;
            let find =
                |pointer: &str| value.pointer(pointer).with_context(|| format!("a record lacks {pointer}"));
            let key = self.key.iter().map(|pointer| find(pointer).map(Value::to_string));
            let key = key.collect::<Result<Vec<_>>>()?.join(",");
            let name = find(self.name)?;
            let name = name.as_str().map_or_else(|| name.to_string(), str::to_owned);
            Ok(Record { key, name, text: raw.get().to_owned(), ..Record::default() })
        };
        serde_json::from_str::<Vec<&RawValue>>(list)?.into_iter().map(record).collect()
    }
}

impl Layout {
    pub fn parse(self, content: &[u8]) -> Result<Content> {
        let text = std::str::from_utf8(content)?;
        let mut fields = Fields::new();
        let members = || serde_json::from_str::<BTreeMap<String, &RawValue>>(text);
        let records = match self {
            Self::Whole if text.is_empty() => Vec::new(),
            Self::Whole => vec![Record { text: text.to_owned(), ..Record::default() }],
            Self::Map => {
                let record = |(key, raw): (String, &RawValue)| Record {
                    name: key.clone(),
                    key,
                    text: raw.get().to_owned(),
                    ..Record::default()
                };
                members()?.into_iter().map(record).collect()
            }
            Self::List(identity) => identity.records(text)?,
            Self::ListIn(field, identity) => {
                let mut members = members()?;
                let list = members.remove(field).with_context(|| format!("the field {field} is missing"))?;
                for (name, raw) in members {
                    fields.insert(name, serde_json::from_str(raw.get())?);
                }
                identity.records(list.get())?
            }
            Self::RuleGroups => rules::store::group_records(text)?.into_iter().map(rule_group).collect(),
        };
        Ok(Content { fields, records })
    }

    pub fn render(self, content: &Content) -> String {
        let member = |name: &str, json: &str| format!("{}:{json}", Value::from(name));
        let texts = || Vec::from_iter(content.records.iter().map(|record| record.text.as_str()));
        let list = || format!("[{}]", texts().join(","));
        let members: Vec<String> = match self {
            Self::Whole => return texts().concat(),
            Self::List(_) => return list(),
            Self::RuleGroups => return render_rule_groups(&content.records),
            Self::Map => content.records.iter().map(|record| member(&record.key, &record.text)).collect(),
            Self::ListIn(field, _) => {
                let others = content.fields.iter().map(|(name, value)| member(name, &value.to_string()));
                others.chain([member(field, &list())]).collect()
            }
        };
        format!("{{{}}}", members.join(","))
    }
}

fn rule_group((namespace, record): (String, tenant_state::collection::Record)) -> Record {
    let [heading, group, text] = [record.heading, record.key, record.content]
        .map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    Record { key: format!("{heading}{group}"), name: format!("{namespace}/{group}"), heading, text }
}

fn render_rule_groups(records: &[Record]) -> String {
    let mut namespaces = BTreeMap::<&str, String>::new();
    for record in records {
        namespaces.entry(&record.heading).or_insert_with(|| record.heading.clone()).push_str(&record.text);
    }
    if records.is_empty() { rules::store::NO_GROUPS.to_owned() } else { namespaces.into_values().collect() }
}
