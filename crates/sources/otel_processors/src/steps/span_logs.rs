//! `spanlogs`: a log record in logfmt for each span, root span, process or span event, with the keys of Alloy's connector.

use super::Processor;
use super::settings::Settings;
use crate::connectors::span::{END, NAME, PARENT_ID, START, TRACE_ID};
use crate::connectors::status_code;
use crate::data::{
    FieldContent, LOG, RESOURCE, Record, ResourceGroup, SCOPE, ScopeGroup, Telemetry, attribute, put_value,
    set_attribute,
};
use base::{Error, Result};
use model::Signal;
use wire::otlp::value::{AnyValue, KeyValue};

/// Field number of the body of a log record.
const BODY: u32 = 5;
/// Maximum size of the logs generated from one request. Each record repeats its resource's attributes, so the
/// logs can be far larger than the spans.
const OUTPUT_BYTES_MAX: usize = 64 << 20;

type Pairs<'a> = Vec<KeyValue<'a>>;

/// Makes logs of spans.
#[derive(Debug)]
pub struct SpanLogs {
    spans: bool,
    roots: bool,
    processes: bool,
    events: bool,
    span_attributes: Vec<String>,
    process_attributes: Vec<String>,
    event_attributes: Vec<String>,
    /// Keys that also become attributes of the record.
    labels: Vec<String>,
    kind_key: String,
    service_key: String,
    name_key: String,
    status_key: String,
    duration_key: String,
    trace_id_key: String,
}

/// The records of one request.
#[derive(Default)]
struct Output<'a> {
    records: Vec<Record<'a>>,
    bytes: usize,
}

impl SpanLogs {
    pub fn new(settings: &Settings) -> Self {
        let overrides = settings.section("overrides");
        let key = |name, default: &str| overrides.optional(name).unwrap_or_else(|| default.to_owned());
        Self {
            spans: settings.take("spans"),
            roots: settings.take("roots"),
            processes: settings.take("processes"),
            events: settings.take("events"),
            span_attributes: settings.take("span_attributes"),
            process_attributes: settings.take("process_attributes"),
            event_attributes: settings.take("event_attributes"),
            labels: settings.take("labels"),
            kind_key: key("logs_instance_tag", "traces"),
            service_key: key("service_key", "svc"),
            name_key: key("span_name_key", "span"),
            status_key: key("status_key", "status"),
            duration_key: key("duration_key", "dur"),
            trace_id_key: key("trace_id_key", "tid"),
        }
    }

    /// Adds the log records for a span and its events. `process` holds the service name, the chosen resource
    /// attributes and the trace ID.
    fn add_span<'a>(
        &'a self,
        span: &mut Record<'a>,
        process: &Pairs<'a>,
        out: &mut Output<'a>,
    ) -> Result<()> {
        let mut pairs = Pairs::new();
        set(&mut pairs, &self.name_key, AnyValue::String(span.text(NAME)));
        let duration_ns = span.number(END).wrapping_sub(span.number(START)) as i64;
        set(&mut pairs, &self.duration_key, text(format!("{duration_ns}ns")));
        match status_code(span) {
            1 => set(&mut pairs, &self.status_key, text("Ok")),
            2 => set(&mut pairs, &self.status_key, text("Error")),
            _ => {}
        }
        copy(&mut pairs, span, &self.span_attributes);
        process.iter().for_each(|pair| set_attribute(&mut pairs, pair.key.clone(), pair.value.clone()));
        if self.spans {
            self.add("span", &pairs, out)?;
        }
        if self.roots && span.text(PARENT_ID).iter().all(|byte| *byte == 0) {
            self.add("root", &pairs, out)?;
        }
        for mut event in if self.events { span.take_inner() } else { Vec::new() } {
            let mut pairs = pairs.clone();
            copy(&mut pairs, &mut event, &self.event_attributes);
            self.add("event", &pairs, out)?;
        }
        Ok(())
    }

    fn add<'a>(&'a self, kind: &str, pairs: &Pairs<'a>, out: &mut Output<'a>) -> Result<()> {
        let mut record = Record::new(&LOG);
        let mut body = Vec::new();
        put_value(&mut body, &text(logfmt(pairs)));
        out.bytes += size_of::<Record<'_>>() + body.len();
        if out.bytes > OUTPUT_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the logs of one request exceed {OUTPUT_BYTES_MAX} bytes; send smaller batches"
            )));
        }
        record.set_field(BODY, Some(FieldContent::Bytes(body.into())));
        set(record.attributes_mut(), &self.kind_key, text(kind));
        for pair in pairs.iter().filter(|pair| self.labels.iter().any(|label| label.as_bytes() == &*pair.key))
        {
            set_attribute(record.attributes_mut(), pair.key.clone(), pair.value.clone());
        }
        out.records.push(record);
        Ok(())
    }
}

impl Processor for SpanLogs {
    fn makes_logs(&self) -> bool {
        true
    }

    fn process<'a>(&'a self, data: Telemetry<'a>, _now_ns: i64) -> Result<Telemetry<'a>> {
        let mut out = Output::default();
        let has_spans = data.signal.forms_traces();
        for mut group in data.resources.into_iter().filter(|_| has_spans) {
            let mut process = Pairs::new();
            let service = attribute(group.resource.attributes(), b"service.name").cloned();
            set(&mut process, &self.service_key, service.unwrap_or_else(|| text("")));
            copy(&mut process, &mut group.resource, &self.process_attributes);
            for scope in group.scopes {
                let mut last_id = None;
                for mut span in scope.items {
                    let id = span.text(TRACE_ID);
                    if last_id.as_ref() != Some(&id) {
                        let hex =
                            <[u8; 16]>::try_from(&*id).map(|id| format!("{:032x}", u128::from_be_bytes(id)));
                        set(&mut process, &self.trace_id_key, text(hex.unwrap_or_default()));
                        last_id = Some(id);
                        if self.processes {
                            self.add("process", &process, &mut out)?;
                        }
                    }
                    self.add_span(&mut span, &process, &mut out)?;
                }
            }
        }
        let scope = ScopeGroup { scope: Record::new(&SCOPE), items: out.records, others: Vec::new() };
        let group =
            ResourceGroup { resource: Record::new(&RESOURCE), scopes: vec![scope], others: Vec::new() };
        let mut logs = Telemetry { signal: Signal::Line, peer: None, resources: vec![group] };
        logs.remove_empty();
        Ok(logs)
    }
}

fn text<'a>(text: impl Into<Vec<u8>>) -> AnyValue<'a> {
    AnyValue::String(text.into().into())
}

fn set<'a>(pairs: &mut Pairs<'a>, key: &'a str, value: AnyValue<'a>) {
    set_attribute(pairs, key.as_bytes().into(), value);
}

fn copy<'a>(pairs: &mut Pairs<'a>, record: &mut Record<'a>, names: &'a [String]) {
    for name in names {
        if let Some(value) = attribute(record.attributes(), name.as_bytes()) {
            set(pairs, name, value.clone());
        }
    }
}

fn logfmt(pairs: &Pairs<'_>) -> Vec<u8> {
    let is_special = |byte: &u8| *byte <= b' ' || b"=\"".contains(byte);
    let mut line = Vec::new();
    for pair in pairs {
        line.extend(pair.key.iter().filter(|byte| !is_special(byte)));
        line.push(b'=');
        let value = pair.value.text();
        if value.iter().any(is_special) || *value == *b"null" {
            line.extend(serde_json::Value::from(String::from_utf8_lossy(&value)).to_string().bytes());
        } else {
            line.extend_from_slice(&value);
        }
        line.push(b' ');
    }
    line.pop();
    line
}
