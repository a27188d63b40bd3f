//! Limits that differ for one tenant.

use crate::yaml::ToTree;
use base::{Error, Result};
use limits::Limits;

/// Copies `limits` and replaces the keys of `overrides`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown key or a value of the wrong type.
pub fn with_overrides(
    limits: &Limits,
    overrides: serde_json::Map<String, serde_json::Value>,
) -> Result<Limits> {
    let serde_json::Value::Object(mut limits) = limits.to_value()? else {
        return Err(Error::bug("limits serialize to something else than an object"));
    };
    for (key, value) in overrides.into_iter().filter(|(_, value)| !value.is_null()) {
        if !limits.contains_key(&key) {
            return Err(Error::invalid(format!("unknown limit {key:?}")));
        }
        limits.insert(key, value);
    }
    crate::yaml::read(serde_json::Value::Object(limits)).map_err(|e| Error::invalid(format!("limits: {e}")))
}
