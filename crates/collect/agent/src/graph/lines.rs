//! Log records of OTLP as lines: as Loki stores them, or as Alloy's exporter writes them.

use crate::entry::Entry;
use model::limits::OtlpConfig;
use model::{Labels, LabelsBuilder, Tenant};
use processor::Telemetry;
use processor::data::{Attributes, Record, attribute};
use processor::ottl::body;
use std::sync::OnceLock;
use wire::decode_budget::DecodeBudget;
use wire::otlp::proto;
use wire::otlp::rules::AttributeRules;
use wire::otlp::translate::to_push;
use wire::otlp::value::{AnyValue, KeyValue};
use wire::push::{MISSING_TS_NS, MetadataPair};

/// Attributes that say which others become labels, which format lines have, and who gets them.
pub const ATTRIBUTE_LABELS: &str = "loki.attribute.labels";
const RESOURCE_LABELS: &str = "loki.resource.labels";
const FORMAT: &str = "loki.format";
const TENANT: &str = "loki.tenant";
const HINTS: [&str; 4] = [ATTRIBUTE_LABELS, RESOURCE_LABELS, FORMAT, TENANT];
/// Levels by severity numbers, four of each.
const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

/// The lines of a push.
pub fn of_push(push: &wire::Push<'_>, tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut entries = Vec::with_capacity(push.entry_count());
    for stream in push.streams() {
        let labels =
            Labels::from_pairs(stream.labels.iter().map(|(name, value)| (name.as_ref(), value.as_ref())));
        for (at, entry) in (0..).zip(push.entries(stream)) {
            let ts_ns = if entry.ts_ns == MISSING_TS_NS { now_ns + at } else { entry.ts_ns };
            let pair = |(name, value): &MetadataPair<'_>| (text(name), text(value));
            let metadata = entry.metadata.iter().chain(entry.shared_metadata).map(pair).collect();
            let new = Entry::new(ts_ns, text(entry.line), &labels);
            entries.push(Entry { metadata, tenant: tenant.cloned(), ..new });
        }
    }
    entries
}

/// The lines of an encoded request, with the labels and metadata that Loki would give them.
pub fn as_loki_stores(body: &[u8], tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
    static RULES: OnceLock<Option<AttributeRules>> = OnceLock::new();
    let Some(rules) = RULES.get_or_init(|| AttributeRules::new(&OtlpConfig::default()).ok()) else {
        return Vec::new();
    };
    let budget = DecodeBudget::new(body.len());
    let push = proto::logs(body).and_then(|logs| to_push(logs, rules, &[], now_ns, &budget));
    match push {
        Ok(push) => of_push(&push, tenant, now_ns),
        Err(error) => {
            tracing::error!(%error, "log records cannot be made lines, and are lost");
            Vec::new()
        }
    }
}

/// The lines that Alloy's `otelcol.exporter.loki` makes: only attributes that hints name become labels, and the others stand in the line.
/// `tenant` is that of records without a hint.
pub fn as_exporter_writes(data: Telemetry<'_>, tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
    let mut entries = Vec::new();
    for mut group in data.resources {
        let resource = group.resource.attributes().clone();
        for mut scope in group.scopes {
            let (name, version) = (scope.scope.text(1).into_owned(), scope.scope.text(2).into_owned());
            for record in &mut scope.items {
                let mut entry = line(&resource, (&name, &version), record, now_ns);
                entry.tenant = entry.tenant.or_else(|| tenant.cloned());
                entries.push(entry);
            }
        }
    }
    entries
}

fn names(value: Option<&AnyValue<'_>>) -> Vec<String> {
    let text = |value: &AnyValue<'_>| String::from_utf8_lossy(&value.text()).into_owned();
    match value {
        None => Vec::new(),
        Some(AnyValue::Array(items)) => items.iter().map(text).collect(),
        Some(value) => {
            let text = text(value);
            text.split(',').map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect()
        }
    }
}

fn line(resource: &Attributes<'_>, scope: (&[u8], &[u8]), record: &mut Record<'_>, now_ns: i64) -> Entry {
    let body = body(record);
    let attributes = record.attributes().clone();
    let hint =
        |name: &str| attribute(&attributes, name.as_bytes()).or_else(|| attribute(resource, name.as_bytes()));
    let (of_record, of_resource) = (names(hint(ATTRIBUTE_LABELS)), names(hint(RESOURCE_LABELS)));
    let mut labels = LabelsBuilder::default();
    labels.set("exporter", "OTLP");
    let text = |list: &Attributes<'_>, name: &str| {
        attribute(list, name.as_bytes()).map(|value| String::from_utf8_lossy(&value.text()).into_owned())
    };
    if let Some(service) = text(resource, "service.name") {
        let namespace = text(resource, "service.namespace").filter(|namespace| !namespace.is_empty());
        labels.set("job", &namespace.map_or(service.clone(), |namespace| format!("{namespace}/{service}")));
    }
    if let Some(instance) = text(resource, "service.instance.id") {
        labels.set("instance", &instance);
    }
    let severity = record.number(2) as usize;
    if let Some(level) = severity.checked_sub(1).and_then(|at| LEVELS.get(at / 4)) {
        let step = (severity - 1) % 4;
        let level = if step == 0 { (*level).to_owned() } else { format!("{level}{}", step + 1) };
        labels.set("level", &level);
    }
    for (list, wanted) in [(resource, &of_resource), (&attributes, &of_record)] {
        for name in wanted {
            if let (Some(value), Ok(label)) = (text(list, name), wire::label_name::normalize(name.as_bytes()))
            {
                labels.set(&label, &value);
            }
        }
    }
    let rest = |list: &Attributes<'_>, used: &[String]| -> Vec<KeyValue<'static>> {
        let is_rest = |pair: &&KeyValue<'_>| {
            let is = |name: &str| name.as_bytes() == &*pair.key;
            !HINTS.into_iter().any(is) && !used.iter().any(|name| is(name))
        };
        let copy = |pair: &KeyValue<'_>| KeyValue {
            key: pair.key.to_vec().into(),
            value: AnyValue::String(pair.value.text().into_owned().into()),
        };
        list.iter().filter(is_rest).map(copy).collect()
    };
    let format = hint(FORMAT).map(|value| value.text().into_owned()).unwrap_or_default();
    let severity_text = record.text(3).into_owned();
    let ids = [record.text(9), record.text(10)].map(|id| base::hex::encode(&id));
    let parts = Parts {
        body: &body,
        ids: &ids,
        severity: &severity_text,
        flags: record.number(8),
        attributes: rest(&attributes, &of_record),
        resources: rest(resource, &of_resource),
        scope,
    };
    let written = match &*format {
        b"raw" => String::from_utf8_lossy(&body.text()).into_owned(),
        b"logfmt" => parts.logfmt(),
        _ => parts.json(),
    };
    let ts_ns = [record.number(1), record.number(11)].into_iter().find(|time| *time != 0);
    let mut entry = Entry::new(ts_ns.map_or(now_ns, |time| time as i64), written, &labels.build());
    let tenant = names(hint(TENANT))
        .into_iter()
        .find_map(|name| text(&attributes, &name).or_else(|| text(resource, &name)));
    entry.tenant = tenant.and_then(|tenant| Tenant::new(&tenant).ok());
    entry
}

/// Parts of a line.
struct Parts<'p> {
    body: &'p AnyValue<'p>,
    ids: &'p [String; 2],
    severity: &'p [u8],
    flags: u64,
    attributes: Vec<KeyValue<'static>>,
    resources: Vec<KeyValue<'static>>,
    scope: (&'p [u8], &'p [u8]),
}

impl Parts<'_> {
    fn json(&self) -> String {
        let quoted = |bytes: &[u8]| serde_json::Value::from(String::from_utf8_lossy(bytes)).to_string();
        let json = |value: &AnyValue<'_>| match value {
            AnyValue::String(text) | AnyValue::Bytes(text) => quoted(text),
            other => String::from_utf8_lossy(&other.text()).into_owned(),
        };
        let mut fields = Vec::new();
        let mut add = |name: &str, value: String| fields.push(format!("\"{name}\":{value}"));
        if *self.body != AnyValue::Empty {
            add("body", json(self.body));
        }
        for (name, value) in [
            ("traceid", self.ids[0].as_bytes()),
            ("spanid", self.ids[1].as_bytes()),
            ("severity", self.severity),
        ] {
            if !value.is_empty() {
                add(name, quoted(value));
            }
        }
        if self.flags != 0 {
            add("flags", self.flags.to_string());
        }
        for (name, pairs) in [("attributes", &self.attributes), ("resources", &self.resources)] {
            if !pairs.is_empty() {
                add(name, json(&AnyValue::Map(pairs.clone())));
            }
        }
        let (name, version) = self.scope;
        if !name.is_empty() {
            let version =
                if version.is_empty() { String::new() } else { format!(",\"version\":{}", quoted(version)) };
            add("instrumentation_scope", format!("{{\"name\":{}{version}}}", quoted(name)));
        }
        format!("{{{}}}", fields.join(","))
    }

    fn logfmt(&self) -> String {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let mut pairs = vec![
            ("msg".to_owned(), text(&self.body.text())),
            ("traceID".to_owned(), self.ids[0].clone()),
            ("spanID".to_owned(), self.ids[1].clone()),
            ("severity".to_owned(), text(self.severity)),
        ];
        for (prefix, list) in [("attribute", &self.attributes), ("resource", &self.resources)] {
            pairs.extend(
                list.iter().map(|pair| (format!("{prefix}_{}", text(&pair.key)), text(&pair.value.text()))),
            );
        }
        let pair = |(name, value): (String, String)| {
            let name = name.replace([' ', '=', '"'], "_");
            let is_plain = !value.contains([' ', '=', '"', '\n']);
            format!("{name}={}", if is_plain { value } else { format!("{value:?}") })
        };
        let pairs = pairs.into_iter().filter(|(_, value)| !value.is_empty()).map(pair);
        pairs.collect::<Vec<_>>().join(" ")
    }
}
