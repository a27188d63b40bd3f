//! Turns the protobuf messages of the bucket into the bodies of API requests.

use base::unit::{Period, SECOND_NS};
use base::{Error, Result};
use model::time::rfc3339;
use serde_json::{Map, Value, json};
use wire::protobuf::{FieldReader, FieldValue};

/// The fields of a message.
struct Message<'a>(Vec<(u32, FieldValue<'a>)>);

impl<'a> Message<'a> {
    fn read(bytes: &'a [u8]) -> Result<Self> {
        let mut reader = FieldReader::new(bytes, "object");
        let mut fields = Vec::new();
        while let Some(field) = reader.next_field()? {
            fields.push(field);
        }
        Ok(Self(fields))
    }

    fn all(&self, number: u32) -> impl Iterator<Item = &'a [u8]> {
        self.0.iter().filter_map(move |field| match *field {
            (own, FieldValue::Bytes(bytes)) if own == number => Some(bytes),
            _ => None,
        })
    }

    fn bytes(&self, number: u32) -> &'a [u8] {
        self.all(number).last().unwrap_or_default()
    }

    fn text(&self, number: u32) -> String {
        String::from_utf8_lossy(self.bytes(number)).into_owned()
    }

    fn number(&self, number: u32) -> u64 {
        let numbers = self.0.iter().rev().find_map(|field| match *field {
            (own, FieldValue::Varint(value)) if own == number => Some(value),
            _ => None,
        });
        numbers.unwrap_or(0)
    }

    /// A duration or a time, which both have seconds and nanoseconds.
    fn ns(&self, number: u32) -> Result<i64> {
        let time = Self::read(self.bytes(number))?;
        Ok((time.number(1) as i64).saturating_mul(SECOND_NS).saturating_add(time.number(2) as i64))
    }

    /// Repeated messages with a name and a value.
    fn pairs(&self, number: u32) -> Result<Value> {
        let pair = |bytes| Self::read(bytes).map(|pair| (pair.text(1), Value::from(pair.text(2))));
        self.all(number).map(pair).collect::<Result<Map<_, _>>>().map(Value::Object)
    }

    /// Rejects a message that sets any field after `last`. A rule that lost one of its settings could notify the wrong people.
    fn check_known(&self, last: u32) -> Result<()> {
        let is_set = |value: &FieldValue<'_>| !matches!(value, FieldValue::Varint(0) | FieldValue::Bytes([]));
        match self.0.iter().find(|(number, value)| *number > last && is_set(value)) {
            Some((number, _)) => Err(Error::invalid(format!(
                "it has a setting of a newer release (field {number}); copy this group with mimirtool or lokitool"
            ))),
            None => Ok(()),
        }
    }

    /// The text of a duration; empty for 0.
    fn duration(&self, number: u32) -> Result<String> {
        Ok(Some(self.ns(number)?)
            .filter(|ns| *ns != 0)
            .map(|ns| Period(ns).prometheus_text())
            .unwrap_or_default())
    }
}

/// `object` without the keys that have their default values.
fn without_defaults(mut object: Value) -> Value {
    let defaults = [json!(""), json!(0), json!(false), json!({})];
    object.as_object_mut().into_iter().for_each(|keys| keys.retain(|_, value| !defaults.contains(value)));
    object
}

/// Returns the namespace and the group.
pub fn rule_group(bytes: &[u8]) -> Result<(String, Value)> {
    let group = Message::read(bytes)?;
    group.check_known(13)?;
    let rule = |bytes| -> Result<Value> {
        let rule = Message::read(bytes)?;
        rule.check_known(13)?;
        Ok(without_defaults(json!({
            "expr": rule.text(1),
            "record": rule.text(2),
            "alert": rule.text(3),
            "for": rule.duration(4)?,
            "labels": rule.pairs(5)?,
            "annotations": rule.pairs(6)?,
            "keep_firing_for": rule.duration(13)?,
        })))
    };
    let mut body = without_defaults(json!({
        "name": group.text(1),
        "interval": group.duration(3)?,
        "rules": group.all(4).map(rule).collect::<Result<Vec<_>>>()?,
        // Loki has a number in this field, and Mimir the names of tenants.
        "limit": group.number(10),
        // The field 11 is the offset's older name, `evaluation_delay`.
        "query_offset": group.duration(if group.ns(13)? == 0 { 11 } else { 13 })?,
        "align_evaluation_time_on_interval": group.number(12) != 0,
    }));
    if group.all(10).next().is_some() {
        body["source_tenants"] = group.all(10).map(String::from_utf8_lossy).collect();
    }
    Ok((group.text(2), body))
}

/// Decodes an Alertmanager configuration. Returns `None` for the empty configuration with which Mimir records that a tenant uses the
/// fallback.
pub fn configuration(bytes: &[u8]) -> Result<Option<Value>> {
    let message = Message::read(bytes)?;
    let body = json!({"alertmanager_config": message.text(2), "template_files": message.pairs(3)?});
    Ok((!message.bytes(2).is_empty()).then_some(body))
}

/// Decodes the `fullstate` object of an Alertmanager, and returns the silences that have not ended at
/// `now_ns`.
///
/// The state is a list of parts, each with a key and data. The data of a part whose key starts with `sil:` is
/// a sequence of length-prefixed silences.
pub fn silences(bytes: &[u8], now_ns: i64) -> Result<Vec<Value>> {
    let mut found = Vec::new();
    for part in Message::read(Message::read(bytes)?.bytes(1))?.all(1) {
        let part = Message::read(part)?;
        let mut rest = if part.bytes(1).starts_with(b"sil:") { part.bytes(2) } else { &[] };
        while !rest.is_empty() {
            let entry = model::varint::take_bytes(&mut rest)
                .ok_or_else(|| Error::corrupt("a silence is truncated"))?;
            let silence = Message::read(Message::read(entry)?.bytes(1))?;
            if silence.ns(4)? > now_ns {
                found.push(json!({
                    "matchers": silence.all(2).map(matcher).collect::<Result<Vec<_>>>()?,
                    "startsAt": rfc3339(silence.ns(3)?),
                    "endsAt": rfc3339(silence.ns(4)?),
                    "createdBy": silence.text(8),
                    "comment": silence.text(9),
                }));
            }
        }
    }
    Ok(found)
}

fn matcher(bytes: &[u8]) -> Result<Value> {
    let matcher = Message::read(bytes)?;
    // The types 0 to 3 are `=`, `=~`, `!=` and `!~`.
    let kind = matcher.number(1);
    Ok(
        json!({"name": matcher.text(2), "value": matcher.text(3), "isRegex": kind % 2 == 1, "isEqual": kind < 2}),
    )
}

/// Decodes `bytes` as each kind of object, for the fuzz target.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = (rule_group(bytes), configuration(bytes), silences(bytes, 0));
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::protobuf::{put_bytes, put_message, put_varint};

    /// Alertmanager 0.25 has written this snapshot, with one silence until 2099 and one that has ended.
    const SNAPSHOT: &[u8] = include_bytes!("silences.bin");

    fn full_state(snapshot: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        put_message(&mut bytes, 1, |state| {
            for (key, data) in [("nfl:a", &b"\xff"[..]), ("sil:a", snapshot)] {
                put_message(state, 1, |part| {
                    put_bytes(part, 1, key.as_bytes());
                    put_bytes(part, 2, data);
                });
            }
        });
        bytes
    }

    #[test]
    fn the_silences_of_a_real_alertmanager_are_read_and_damage_causes_no_panic() {
        let now_ns = 4_000_000_000 * SECOND_NS;
        let [silence] = &silences(&full_state(SNAPSHOT), now_ns).unwrap()[..] else { panic!() };
        let matchers = silence["matchers"].as_array().unwrap().iter();
        let mut matchers = Vec::from_iter(
            matchers.map(|one| format!("{} {} {}", one["name"], one["isEqual"], one["isRegex"])),
        );
        matchers.sort();
        assert_eq!(
            matchers,
            [
                r#""alertname" true false"#,
                r#""env" false false"#,
                r#""host" true true"#,
                r#""team" false true"#
            ]
        );
        assert_eq!(
            (&silence["createdBy"], &silence["endsAt"]),
            (&json!("anna"), &json!("2099-01-01T00:00:00Z"))
        );
        assert!(silences(&full_state(&SNAPSHOT[..SNAPSHOT.len() - 1]), now_ns).is_err());
        for at in 0..SNAPSHOT.len() {
            let mut damaged = SNAPSHOT.to_vec();
            damaged[at] ^= 0xff;
            drop((
                silences(&full_state(&damaged), 0),
                rule_group(&damaged[at..]),
                configuration(&damaged[at..]),
            ));
        }
    }

    #[test]
    fn a_group_keeps_its_settings_or_is_rejected() {
        let mut bytes = Vec::new();
        put_bytes(&mut bytes, 1, b"g");
        put_bytes(&mut bytes, 10, b"other");
        put_message(&mut bytes, 11, |delay| put_varint(delay, 1, 60));
        put_varint(&mut bytes, 12, 1);
        let expected = json!({
            "name": "g", "rules": [], "source_tenants": ["other"], "query_offset": "1m", "align_evaluation_time_on_interval": true,
        });
        assert_eq!(rule_group(&bytes).unwrap().1, expected);
        put_varint(&mut bytes, 15, 3);
        assert!(rule_group(&bytes).unwrap_err().to_string().contains("field 15"));
    }
}
