//! Parses alerts and silences that clients post. Senders rely on the leniency of Alertmanager's JSON decoder,
//! so this accepts keys in any case, `null` for a missing value, and times without a zone.

use ::alertmanager::silence::{Silence, SilenceMatcher};
use ::alertmanager::tenant::PostedAlert;
use base::{Error, Result};
use label_access::Policy;
use model::Labels;
use model::json::replace_lone;
use model::time::parse_rfc3339;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The date of Go's zero time, which means that a time is missing.
const NO_TIME: &str = "0001-01-01";

/// Parses one alert of a request.
pub(super) fn alert(json: &RawValue) -> Result<PostedAlert> {
    let json = replace_lone(json.get());
    let fields: Fields<'_> = parse(json.as_bytes())?;
    let labels = |texts: BTreeMap<String, String>| {
        Labels::from_pairs(texts.iter().map(|(name, value)| (name.as_str(), value.as_str())))
    };
    Ok(PostedAlert {
        labels: labels(without_nulls(fields.required("labels")?)),
        annotations: labels(without_nulls(fields.or_default("annotations")?)),
        starts_ns: time_ns(&fields.or_default::<String>("startsAt")?)?,
        ends_ns: time_ns(&fields.or_default::<String>("endsAt")?)?,
        generator_url: fields.or_default("generatorURL")?,
        ..PostedAlert::default()
    })
}

/// Parses a silence.
pub(super) fn silence(body: &[u8]) -> Result<Silence> {
    let fields: Fields<'_> = parse(body)?;
    let matchers: Vec<&RawValue> = fields.required("matchers")?;
    Ok(Silence {
        id: fields.or_default("id")?,
        matchers: matchers.into_iter().map(matcher).collect::<Result<_>>()?,
        starts_ns: time_ns(&fields.required::<String>("startsAt")?)?.unwrap_or(0),
        ends_ns: time_ns(&fields.required::<String>("endsAt")?)?.unwrap_or(0),
        updated_ns: 0,
        created_by: fields.or_default("createdBy")?,
        comment: fields.or_default("comment")?,
        annotations: without_nulls(fields.or_default("annotations")?),
        repeats: fields.optional("repeats")?,
        policy: Policy::unrestricted(),
    })
}

fn matcher(json: &RawValue) -> Result<SilenceMatcher> {
    let fields: Fields<'_> = parse(json.get().as_bytes())?;
    Ok(SilenceMatcher {
        name: fields.required("name")?,
        value: fields.required("value")?,
        is_regex: fields.or_default("isRegex")?,
        is_equal: fields.optional("isEqual")?.unwrap_or(true),
    })
}

fn parse<'a, T: Deserialize<'a>>(json: &'a [u8]) -> Result<T> {
    serde_json::from_slice(json).map_err(|error| Error::invalid(error.to_string()))
}

/// Fields of a JSON object, whose values are parsed when they are read.
#[derive(Deserialize)]
struct Fields<'a>(#[serde(borrow)] BTreeMap<String, &'a RawValue>);

impl<'a> Fields<'a> {
    /// Returns the field `name`, unless it is missing or `null`. The exact name takes precedence over one in another case.
    fn optional<T: Deserialize<'a>>(&self, name: &str) -> Result<Option<T>> {
        let in_any_case = || self.0.iter().find(|(key, _)| key.eq_ignore_ascii_case(name));
        let Some((_, &json)) = self.0.get_key_value(name).or_else(in_any_case) else { return Ok(None) };
        parse(json.get().as_bytes()).map_err(|error| Error::invalid(format!("field `{name}`: {error}")))
    }

    fn or_default<T: Deserialize<'a> + Default>(&self, name: &str) -> Result<T> {
        Ok(self.optional(name)?.unwrap_or_default())
    }

    fn required<T: Deserialize<'a>>(&self, name: &str) -> Result<T> {
        self.optional(name)?.ok_or_else(|| Error::invalid(format!("missing field `{name}`")))
    }
}

fn without_nulls(texts: BTreeMap<String, Option<String>>) -> BTreeMap<String, String> {
    texts.into_iter().map(|(name, text)| (name, text.unwrap_or_default())).collect()
}

/// Parses an RFC 3339 time that may lack its zone, its seconds or its whole time of day. The default zone is UTC.
fn time_ns(text: &str) -> Result<Option<i64>> {
    if text.is_empty() || text.starts_with(NO_TIME) {
        return Ok(None);
    }
    let (date, time) = text.split_once(['T', 't', ' ']).unwrap_or((text, "00:00"));
    let (clock, zone) = time.find(['Z', 'z', '+', '-']).map_or((time, "Z"), |at| time.split_at(at));
    let seconds = if clock.len() == "15:04".len() { ":00" } else { "" };
    parse_rfc3339(&format!("{date}T{clock}{seconds}{zone}"))
        .map(Some)
        .map_err(|_| Error::invalid(format!("cannot parse {text:?} as an RFC 3339 time")))
}

#[cfg(test)]
mod tests;
