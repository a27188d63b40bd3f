//! Formats log records as the `loki` exporter of Alloy and the Collector does: attributes that are named in
//! hints become labels, and all others become part of the line.

mod logfmt;

use crate::entry::Entry;
use base::Result;
use config::keys::Keys;
use model::{LabelsBuilder, Tenant};
use otel_processors::Telemetry;
use otel_processors::data::{Attributes, Record, attribute};
use otel_processors::ottl::body;
use std::borrow::Cow;
use wire::otlp::value::{AnyValue, KeyValue};

/// Hints: attributes that control the conversion. They list the attributes that become labels, choose the
/// line format, and name the attribute that holds the tenant.
pub const ATTRIBUTE_LABELS: &str = "loki.attribute.labels";
const RESOURCE_LABELS: &str = "loki.resource.labels";
const FORMAT: &str = "loki.format";
const TENANT: &str = "loki.tenant";
const HINTS: [&str; 4] = [ATTRIBUTE_LABELS, RESOURCE_LABELS, FORMAT, TENANT];
/// Level names for OTLP severity numbers. Each name covers four numbers.
const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

/// The step `loki`.
#[derive(Debug)]
pub struct LokiExporter {
    /// The labels that lines get without a hint.
    default_labels: Vec<&'static str>,
}

/// The parts of a line.
struct Parts<'p> {
    body: AnyValue<'p>,
    trace_id: String,
    span_id: String,
    severity: Cow<'p, [u8]>,
    flags: u64,
    attributes: Attributes<'p>,
    resource: Attributes<'p>,
    scope: Scope<'p>,
}

#[derive(Clone)]
struct Scope<'p> {
    name: Cow<'p, [u8]>,
    version: Cow<'p, [u8]>,
    attributes: Attributes<'p>,
}

impl LokiExporter {
    /// Reads `default_labels_enabled`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for any other key.
    pub fn new(settings: &serde_json::Value) -> Result<Self> {
        let keys = Keys::new("", settings);
        let enabled = keys.section("default_labels_enabled");
        let mut default_labels = vec!["exporter", "job", "instance", "level"];
        default_labels.retain(|name| enabled.flag(name) != Some(false));
        keys.finish().map(|()| Self { default_labels })
    }

    /// Returns a line for each record. Records without a hint go to `tenant`.
    pub fn lines(&self, data: Telemetry<'_>, tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
        let mut entries = Vec::with_capacity(data.len());
        for mut group in data.resources {
            let resource = group.resource.attributes();
            for mut records in group.scopes {
                let own = &mut records.scope;
                let scope =
                    Scope { name: own.text(1), version: own.text(2), attributes: own.attributes().clone() };
                for record in &mut records.items {
                    let mut entry = self.line(resource, &scope, record, now_ns);
                    entry.tenant = entry.tenant.or_else(|| tenant.cloned());
                    entries.push(entry);
                }
            }
        }
        entries
    }

    /// Converts one record. Its fields are read by their numbers in OTLP's `LogRecord`: 1 is the time, 2 the
    /// severity number, 3 the severity text, 8 the flags, 9 the trace id, 10 the span id and 11 the observed
    /// time.
    fn line<'p>(
        &self,
        resource: &Attributes<'p>,
        scope: &Scope<'p>,
        record: &mut Record<'p>,
        now_ns: i64,
    ) -> Entry {
        let attributes = std::mem::take(record.attributes_mut());
        let find = |name: &str| text_at(resource, name).or_else(|| text_at(&attributes, name));
        let chosen = self.labels(resource, &attributes, record.number(2));
        let is_rest = |pair: &&KeyValue<'p>| {
            let mut used = HINTS.into_iter().chain(chosen.iter().map(|(name, _)| &**name));
            !used.any(|name| name.as_bytes() == &*pair.key)
        };
        let parts = Parts {
            body: body(record),
            trace_id: base::hex::encode(&record.text(9)),
            span_id: base::hex::encode(&record.text(10)),
            severity: record.text(3),
            flags: record.number(8),
            attributes: attributes.iter().filter(is_rest).cloned().collect(),
            resource: resource.iter().filter(is_rest).cloned().collect(),
            scope: scope.clone(),
        };
        let line = match find(FORMAT).as_deref() {
            Some("raw") => string(&parts.body),
            Some("logfmt") => logfmt::line(&parts),
            _ => json_line(parts),
        };
        let mut labels = LabelsBuilder::default();
        for (name, value) in &chosen {
            if let Ok(name) = wire::label_name::normalize(name.as_bytes()) {
                labels.set(&name, value);
            }
        }
        let ts_ns = [record.number(1), record.number(11)].into_iter().find(|time| *time != 0);
        // The hint does not hold the tenant itself, but the name of the attribute that does.
        let tenant = find(TENANT).and_then(|name| Tenant::new(&find(&name)?).ok());
        Entry { tenant, ..Entry::new(ts_ns.map_or(now_ns, |time| time as i64), line, &labels.build()) }
    }

    /// Returns a record's labels, with attribute names that are not yet normalized. A later entry overrides
    /// an earlier one with the same name.
    fn labels<'p>(
        &self,
        resource: &Attributes<'p>,
        attributes: &Attributes<'p>,
        severity: u64,
    ) -> Vec<(Cow<'static, str>, String)> {
        let job =
            text_at(resource, "service.name").map(|service| match text_at(resource, "service.namespace") {
                Some(namespace) => format!("{namespace}/{service}"),
                None => service,
            });
        let default = |(name, value): (&'static str, Option<String>)| {
            Some((name.into(), value.filter(|_| self.default_labels.contains(&name))?))
        };
        let defaults = [
            ("exporter", Some("OTLP".to_owned())),
            ("job", job),
            ("instance", text_at(resource, "service.instance.id")),
        ];
        let mut labels: Vec<(Cow<'static, str>, String)> = defaults.into_iter().filter_map(default).collect();
        // Each tuple has the attributes that may hold a hint, the hint, and the attributes in which the names
        // that it lists are looked up.
        for (holder, hint, list) in [
            (resource, RESOURCE_LABELS, resource),
            (attributes, RESOURCE_LABELS, resource),
            (attributes, ATTRIBUTE_LABELS, attributes),
        ] {
            for name in attribute(holder, hint.as_bytes()).map(names).unwrap_or_default() {
                labels.extend(nested(list, name.as_bytes()).map(|value| (name.into(), string(value))));
            }
        }
        labels.extend(default((
            "level",
            level(severity).map(|level| text_at(attributes, "level").unwrap_or(level)),
        )));
        labels
    }
}

/// Returns the name of an OTLP severity number: 9 is `INFO`, 10 is `INFO2` and 13 is `WARN`.
fn level(severity: u64) -> Option<String> {
    let at = usize::try_from(severity.checked_sub(1)?).ok()?;
    Some([*LEVELS.get(at / 4)?, ["", "2", "3", "4"][at % 4]].concat())
}

fn string(value: &AnyValue<'_>) -> String {
    String::from_utf8_lossy(&value.text()).into_owned()
}

fn text_at(list: &Attributes<'_>, name: &str) -> Option<String> {
    attribute(list, name.as_bytes()).map(string)
}

fn names(hint: &AnyValue<'_>) -> Vec<String> {
    match hint {
        AnyValue::Array(items) => items.iter().map(|item| string(item).trim().to_owned()).collect(),
        text => string(text).split(',').map(|name| name.trim().to_owned()).collect(),
    }
}

/// Finds an attribute, or a value inside of one by its dotted path. The decoder has bounded the depth.
fn nested<'l, 'p>(list: &'l [KeyValue<'p>], path: &[u8]) -> Option<&'l AnyValue<'p>> {
    let inside = |pair: &'l KeyValue<'p>| match &pair.value {
        AnyValue::Map(inner) => nested(inner, path.strip_prefix(&*pair.key)?.strip_prefix(b".")?),
        _ => None,
    };
    attribute(list, path).or_else(|| list.iter().find_map(inside))
}

fn json_line(parts: Parts<'_>) -> String {
    let text = |text: &[u8]| (!text.is_empty()).then(|| quoted(text));
    let map = |pairs: Attributes<'_>| (!pairs.is_empty()).then(|| json(&AnyValue::Map(pairs)));
    let Scope { name, version, attributes } = parts.scope;
    let scope = text(&name).map(|name| {
        object([("name", Some(name)), ("version", text(&version)), ("attributes", map(attributes))])
    });
    let mut line = object([
        ("body", (parts.body != AnyValue::Empty).then(|| json(&parts.body))),
        ("traceid", text(parts.trace_id.as_bytes())),
        ("spanid", text(parts.span_id.as_bytes())),
        ("severity", text(&parts.severity)),
        ("flags", (parts.flags != 0).then(|| parts.flags.to_string())),
        ("attributes", map(parts.attributes)),
        ("resources", map(parts.resource)),
        ("instrumentation_scope", scope),
    ]);
    // Go escapes these characters, and the line filters of existing queries rely on it.
    for special in ['<', '>', '&', '\u{2028}', '\u{2029}'] {
        if line.contains(special) {
            line = line.replace(special, &format!("\\u{:04x}", u32::from(special)));
        }
    }
    line
}

fn object<const N: usize>(fields: [(&str, Option<String>); N]) -> String {
    let mut out = String::from("{");
    for (name, value) in fields {
        if let Some(value) = value {
            out.extend([if out.len() > 1 { ",\"" } else { "\"" }, name, "\":", &value]);
        }
    }
    out + "}"
}

fn quoted(text: &[u8]) -> String {
    serde_json::to_string(&String::from_utf8_lossy(text)).unwrap_or_default()
}

fn json(value: &AnyValue<'_>) -> String {
    match value {
        AnyValue::String(_) | AnyValue::Bytes(_) => quoted(&value.text()),
        AnyValue::Double(number) if !number.is_finite() => format!("\"{number}\""),
        // A list or map that contains a non-finite number has no JSON text, and becomes `null`.
        _ => Some(string(value)).filter(|text| !text.is_empty()).unwrap_or_else(|| "null".to_owned()),
    }
}
