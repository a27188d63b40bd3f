//! Stores objects as JSON text. A parsed pod takes ten times as much memory, and most objects are only inspected to filter them out.

use model::Labels;
use network::json_text;
use serde_json::Value;

/// An object as JSON text, with the fields that selectors need.
#[derive(Debug, PartialEq)]
pub struct PackedObject {
    json: Box<str>,
    /// Empty for a kind without namespaces.
    pub namespace: Box<str>,
    /// Name in its namespace.
    pub name: Box<str>,
    /// Labels under their names in Kubernetes.
    pub labels: Labels,
    /// Node of a pod; empty for other kinds.
    pub node: Box<str>,
    /// The `resourceVersion`, which rises with each change in the cluster; 0 if the packed object does not
    /// have it.
    pub version: u64,
}

impl PackedObject {
    /// Packs all of `object`.
    pub fn new(object: &Value) -> Self {
        let metadata = &object["metadata"];
        let labels = metadata["labels"].as_object().into_iter().flatten();
        Self {
            json: object.to_string().as_str().into(),
            namespace: json_text(&metadata["namespace"]).into(),
            name: json_text(&metadata["name"]).into(),
            labels: Labels::from_pairs(labels.filter_map(|(name, value)| Some((&**name, value.as_str()?)))),
            node: json_text(&object["spec"]["nodeName"]).into(),
            version: metadata["resourceVersion"].as_str().and_then(|text| text.parse().ok()).unwrap_or(0),
        }
    }

    /// The object.
    pub fn unpack(&self) -> Value {
        serde_json::from_str(&self.json).unwrap_or_default()
    }
}
