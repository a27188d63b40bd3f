//! Limits that differ for one tenant.

use crate::yaml::ToTree;
use base::setting::Setting;
use base::{Error, Result};
use limits::Limits;
use serde_json::{Map, Value};

/// Copies `limits` and replaces the keys of `overrides`. A section or a map keeps the keys that the overrides do not name.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown key or a value of the wrong type.
pub fn with_overrides(limits: &Limits, overrides: Map<String, Value>) -> Result<Limits> {
    let Value::Object(mut limits) = limits.to_value()? else {
        return Err(Error::bug("limits serialize to something else than an object"));
    };
    merge_section(&mut limits, overrides, Limits::SETTINGS)?;
    crate::yaml::read(Value::Object(limits))
        .map_err(|error| Error::invalid(error.path().to_owned()).with_source(error))
}

fn merge_section(
    values: &mut Map<String, Value>,
    overrides: Map<String, Value>,
    settings: &[Setting],
) -> Result<()> {
    for (key, new) in overrides.into_iter().filter(|(_, value)| !value.is_null()) {
        let old = values.get_mut(&key).ok_or_else(|| Error::invalid(format!("unknown limit {key:?}")))?;
        let section = settings.iter().find(|setting| setting.name == key).and_then(|setting| setting.section);
        match (old, new, section) {
            (Value::Object(old), Value::Object(new), Some(section)) => {
                merge_section(old, new, section.settings)?;
            }
            // An entry of a map, such as the limits of one policy, is replaced as a whole, as in Loki.
            (Value::Object(old), Value::Object(new), None) => old.extend(new),
            (old, new, _) => *old = new,
        }
    }
    Ok(())
}
