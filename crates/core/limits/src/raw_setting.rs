//! Settings whose keys belong to a crate of a higher layer.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Any value of YAML. The crate that uses it checks it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum RawSetting {
    Null,
    Bool(bool),
    Integer(i64),
    Float(f64),
    Text(String),
    List(Vec<RawSetting>),
    Map(BTreeMap<String, RawSetting>),
}
