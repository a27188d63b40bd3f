//! Splunk's HTTP Event Collector (HEC): log events, metric events and raw text.

use crate::documents::{Content, DocumentsBuilder, Envelope, ITEM_BYTES, PAIR_BYTES};
use crate::fields::FIELDS_MAX;
use crate::json::{self, Value};
use crate::time;
use base::Error;
use base::unit::MS_NS;
use std::borrow::Cow;
use wire::WireError;
use wire::go_json::ValueKind;
use wire::label_name::normalize;
use wire::series::{METRIC_NAME, Series, SeriesVisitor};

/// The keys of an event that the URL can set for all events, and their names as fields.
const KEYS: [&str; 4] = ["host", "index", "source", "sourcetype"];
const FIELDS: [&str; 4] = ["_host", "_index", "_source", "_sourcetype"];

/// The values that the URL sets for all events.
#[derive(Debug, Default)]
pub struct Defaults {
    values: [String; 4],
    ts_ns: Option<i64>,
}

impl Defaults {
    /// Reads the URL, whose values `parameter` returns.
    pub fn new<'a>(parameter: &dyn Fn(&str) -> &'a str) -> Self {
        Self {
            values: KEYS.map(|key| parameter(key).to_owned()),
            ts_ns: time::parse_ns(parameter("time").as_bytes()),
        }
    }
}

/// The measurements of one metric event.
#[derive(Debug, Default)]
pub struct MetricEvent {
    ts_ns: Option<i64>,
    labels: Vec<(String, Vec<u8>)>,
    values: Vec<(String, f64)>,
}

impl MetricEvent {
    /// Passes a series for each measurement to `visitor`. An event without a time gets `now_ns`.
    ///
    /// # Errors
    /// The errors of `visitor`.
    pub fn visit(&self, now_ns: i64, visitor: &mut dyn SeriesVisitor) -> Result<(), WireError> {
        let mut series = Series::default();
        for (name, value) in &self.values {
            series.clear();
            series.labels.push((METRIC_NAME, name.as_bytes()));
            series.labels.extend(self.labels.iter().map(|(name, value)| (name.as_bytes(), value.as_slice())));
            series.floats.push((self.ts_ns.unwrap_or(now_ns).div_euclid(MS_NS), *value));
            visitor.visit_series(&series)?;
        }
        Ok(())
    }

    fn add_value(&mut self, name: &[u8], value: &[u8]) -> base::Result<()> {
        let name = label_name(name)?;
        let value = String::from_utf8_lossy(value);
        let number = value.parse().map_err(|_| {
            Error::invalid(format!("the value of the metric {name} is not a number: {value:.50}"))
        })?;
        self.values.push((name, number));
        Ok(())
    }

    /// Memory of the event, and of the labels that each of its series gets.
    fn memory_bytes(&self) -> usize {
        let labels: usize = self.labels.iter().map(|(name, value)| name.len() + value.len()).sum();
        let values: usize = self.values.iter().map(|(name, _)| PAIR_BYTES + name.len() + labels).sum();
        ITEM_BYTES + self.labels.len() * PAIR_BYTES + values
    }
}

fn label_name(name: &[u8]) -> base::Result<String> {
    normalize(name).map(Cow::into_owned)
}

struct Event<'a> {
    /// The values of [`KEYS`].
    values: [Cow<'a, [u8]>; 4],
    ts_ns: Option<i64>,
    content: Option<Value<'a>>,
    fields: Option<&'a [u8]>,
}

impl<'a> Event<'a> {
    fn new(defaults: &'a Defaults) -> Self {
        let values = defaults.values.each_ref().map(|value| value.as_bytes().into());
        Self { values, ts_ns: defaults.ts_ns, content: None, fields: None }
    }

    fn read(&mut self, object: &'a [u8]) -> base::Result<()> {
        let mut time = Cow::default();
        json::members(object, &mut |name, value| match &*name {
            _ if value.kind == ValueKind::Null => {}
            b"event" => self.content = Some(value),
            b"fields" => self.fields = Some(value.raw),
            b"time" => time = value.text(),
            name => {
                if let Some(at) = KEYS.iter().position(|key| key.as_bytes() == name) {
                    self.values[at] = value.text();
                }
            }
        })?;
        // Some senders write 0 for an unknown time.
        if time.iter().any(|byte| !b"0.".contains(byte)) {
            let invalid =
                || format!("the time {:.50} is invalid; send Unix seconds", String::from_utf8_lossy(&time));
            self.ts_ns = Some(time::parse_ns(&time).ok_or_else(|| Error::invalid(invalid()))?);
        }
        Ok(())
    }

    /// The measurements, if this is a metric event.
    fn metrics(&self) -> base::Result<Option<MetricEvent>> {
        let may_be_metric = self.content.is_none_or(|content| matches!(content.raw, b"\"metric\"" | b"\"\""));
        let Some(object) = self.fields.filter(|_| may_be_metric) else { return Ok(None) };
        let mut fields = Vec::new();
        json::members(object, &mut |name, value| {
            if fields.len() <= FIELDS_MAX {
                fields.push((name, value.text()));
            }
        })?;
        if fields.len() > FIELDS_MAX {
            return Err(Error::invalid(format!("the event has more than {FIELDS_MAX} fields; send fewer")));
        }
        let single_value =
            fields.iter().find(|(name, _)| **name == *b"_value").map_or(&[][..], |(_, value)| value);
        let mut event = MetricEvent { ts_ns: self.ts_ns, ..MetricEvent::default() };
        for (name, value) in &fields {
            // An event has either `"metric_name:cpu": 1` for each metric, or `"metric_name": "cpu"` with
            // `"_value": 1`. All other fields become labels.
            match (&**name, name.strip_prefix(b"metric_name:")) {
                (_, Some(metric)) => event.add_value(metric, value)?,
                (b"metric_name", _) => event.add_value(value, single_value)?,
                (b"_value", _) => {}
                (name, _) => event.labels.push((label_name(name)?, value.to_vec())),
            }
        }
        for (key, value) in KEYS.iter().zip(&self.values) {
            if !value.is_empty() && event.labels.iter().all(|(name, _)| name != key) {
                event.labels.push(((*key).to_owned(), value.to_vec()));
            }
        }
        Ok(Some(event).filter(|event| !event.values.is_empty()))
    }

    fn add_line(&self, content: Content<'_>, documents: &mut DocumentsBuilder<'_>) -> Result<(), WireError> {
        let fields: [_; 4] = std::array::from_fn(|at| (FIELDS[at], &*self.values[at]));
        documents.add(Envelope { fields: &fields, object: self.fields, ts_ns: self.ts_ns }, content)
    }
}

/// Adds each event in `body` as an item, and returns the metric events.
///
/// # Errors
/// The request takes too much memory.
pub fn decode_events(
    body: &[u8],
    defaults: &Defaults,
    documents: &mut DocumentsBuilder<'_>,
) -> Result<Vec<MetricEvent>, WireError> {
    let mut metrics = Vec::new();
    for object in json::objects(body) {
        let mut event = Event::new(defaults);
        match (event.read(object).and_then(|()| event.metrics()), event.content) {
            (Err(reason), _) => documents.end_item(Err(reason))?,
            (Ok(Some(metric)), _) => {
                documents.end_item(Ok(()))?;
                documents.charge(metric.memory_bytes())?;
                metrics.push(metric);
            }
            (_, None) => documents.end_item(Err(Error::invalid("the key \"event\" is missing")))?,
            (_, Some(Value { kind: ValueKind::Object, raw })) => {
                event.add_line(Content::Document(raw), documents)?;
            }
            (_, Some(content)) => event.add_line(Content::Text(&content.text()), documents)?,
        }
    }
    Ok(metrics)
}

/// Adds each line of `body` that is not empty as an item, unchanged.
///
/// # Errors
/// The request takes too much memory.
pub fn decode_raw(
    body: &[u8],
    defaults: &Defaults,
    documents: &mut DocumentsBuilder<'_>,
) -> Result<(), WireError> {
    let event = Event::new(defaults);
    json::lines(body)
        .filter(|line| !line.is_empty())
        .try_for_each(|line| event.add_line(Content::Text(line), documents))
}

/// Largest request for acknowledgements.
const ACK_BYTES_MAX: usize = 1 << 20;

/// The answer to a request for acknowledgements. All are given, because a sender gets an id only after its events are durable.
///
/// # Errors
/// The request is too large, or has no list of ids.
pub fn acknowledgements(body: &[u8]) -> Result<String, WireError> {
    if body.len() > ACK_BYTES_MAX {
        let text = format!("the request has {} bytes, more than {ACK_BYTES_MAX}; send fewer ids", body.len());
        return Err(WireError::too_large(text));
    }
    let mut ids = None;
    json::members(body, &mut |name, value| {
        if *name == *b"acks" {
            ids = serde_json::from_slice::<std::collections::BTreeSet<u64>>(value.raw).ok();
        }
    })
    .map_err(|error| WireError::invalid(error.message()))?;
    let ids = ids.ok_or_else(|| WireError::invalid(r#"expected a list of ids, as in {"acks": [1, 2]}"#))?;
    let members: String = ids.iter().map(|id| format!(r#""{id}":true,"#)).collect();
    Ok(format!(r#"{{"acks":{{{}}}}}"#, members.trim_end_matches(',')))
}
