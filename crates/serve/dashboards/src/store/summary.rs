//! The parts of a dashboard or folder that lists show.

use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// Annotation with the folder of a dashboard or of another folder, in Grafana's objects.
pub const FOLDER_ANNOTATION: &str = "grafana.app/folder";

/// Parts of a document that lists show.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Summary {
    pub title: String,
    /// Name in Grafana's API; empty if the document has none.
    pub uid: String,
    pub tags: Vec<String>,
    /// Uid of the folder above; empty without one.
    pub folder: String,
}

/// A dashboard as Grafana exports it: alone, in an envelope, or as an object with metadata.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Fields {
    #[serde(deserialize_with = "lenient")]
    title: String,
    #[serde(deserialize_with = "lenient")]
    uid: String,
    #[serde(deserialize_with = "lenient")]
    tags: Vec<String>,
    #[serde(deserialize_with = "lenient")]
    folder: String,
    #[serde(deserialize_with = "lenient")]
    dashboard: Option<Box<Self>>,
    #[serde(deserialize_with = "lenient")]
    spec: Option<Box<Self>>,
    #[serde(deserialize_with = "lenient")]
    metadata: Metadata,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Metadata {
    #[serde(deserialize_with = "lenient")]
    name: String,
    #[serde(deserialize_with = "lenient")]
    annotations: std::collections::BTreeMap<String, String>,
}

/// Reads a value of any type; one that does not fit counts as absent, because documents of others may have anything.
fn lenient<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Default + serde::de::DeserializeOwned,
{
    let value = Value::deserialize(deserializer)?;
    Ok(serde_json::from_value(value).unwrap_or_default())
}

impl Summary {
    /// The summary of a document; empty for one that is no object.
    pub fn of(content: &[u8]) -> Self {
        let fields: Fields = serde_json::from_slice(content).unwrap_or_default();
        let Metadata { name, mut annotations } = fields.metadata;
        let inner = fields.dashboard.or(fields.spec).map(|inner| *inner);
        let outer = Self { title: fields.title, uid: fields.uid, tags: fields.tags, folder: fields.folder };
        let Some(inner) = inner else { return outer };
        let first = |a: String, b: String| if a.is_empty() { b } else { a };
        Self {
            title: first(inner.title, outer.title),
            uid: first(first(name, inner.uid), outer.uid),
            tags: if inner.tags.is_empty() { outer.tags } else { inner.tags },
            folder: first(
                annotations.remove(FOLDER_ANNOTATION).unwrap_or_default(),
                first(inner.folder, outer.folder),
            ),
        }
    }
}
