//! Series names and labels for OTLP metrics, as the Collector's and Alloy's exporters build them.
//!
//! `Naming::metric_name` builds the name. Labels are built in two steps: `common_labels` computes those of
//! the resource and scope once, and `point_labels` combines them with the attributes of each point.
//! `target_labels` builds the labels of `target_info`.

use base::{Error, Result};
use otel_processors::data::attribute;
use std::borrow::Cow;
use std::collections::BTreeMap;
use wire::WireError;
use wire::otlp::metrics::translate::{TranslationOptions, to_series};
use wire::otlp::metrics::{
    CUMULATIVE, DataPoints, Metric, MetricData, MetricsData, ResourceMetrics, ScopeMetrics, Sum,
};
use wire::otlp::value::KeyValue;
use wire::series::{MetricMetadata, Series, SeriesVisitor};

/// Resource attributes that make up `job` and `instance`.
const IDENTIFYING: [&[u8]; 3] = [b"service.namespace", b"service.name", b"service.instance.id"];

/// Label values, keyed by label name.
pub type LabelMap<'a> = BTreeMap<Cow<'a, str>, Cow<'a, str>>;

/// Exporter whose rules apply. They differ in underscores, in the labels of scopes, and in which of two labels wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conventions {
    /// Alloy's `otelcol.exporter.prometheus`.
    Alloy,
    /// The Collector's `prometheusremotewrite`.
    RemoteWrite,
    /// The Collector's `prometheus`.
    Scrape,
}

/// Settings for names and labels.
#[derive(Clone, Debug)]
pub struct Naming {
    pub conventions: Conventions,
    pub namespace: String,
    pub has_suffixes: bool,
    pub has_scope_labels: bool,
    /// Whether resource attributes become labels of all series.
    pub promotes_resource: bool,
    /// Whether `promotes_resource` skips the attributes that make up `job` and `instance`.
    pub excludes_service: bool,
    /// Labels that are added to every series. The labels of the series take precedence.
    pub constant_labels: BTreeMap<String, String>,
}

/// Labels that all points of a scope have.
pub struct CommonLabels<'a> {
    /// Labels that a point's attributes can override.
    defaults: LabelMap<'a>,
    /// Labels that override a point's attributes.
    overrides: LabelMap<'a>,
}

/// Whether names get suffixes under a `translation_strategy`, which may be empty.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a strategy that the agent does not have.
pub fn has_suffixes(strategy: &str, default: bool) -> Result<bool> {
    match strategy {
        "" => Ok(default),
        "UnderscoreEscapingWithSuffixes" => Ok(true),
        "UnderscoreEscapingWithoutSuffixes" => Ok(false),
        other => Err(Error::invalid(format!(
            "translation_strategy must be UnderscoreEscapingWithSuffixes or UnderscoreEscapingWithoutSuffixes, not {other:?}; to keep \
             the names of OTLP, send OTLP"
        ))),
    }
}

/// Wraps `metric` in a request with an empty resource and scope.
pub fn alone(metric: Metric<'_>) -> MetricsData<'_> {
    let scopes = vec![ScopeMetrics { metrics: vec![metric], ..ScopeMetrics::default() }];
    MetricsData { resources: vec![ResourceMetrics { attributes: Vec::new(), scopes }] }
}

/// Whether a resource has attributes other than those that make up `job` and `instance`.
pub fn is_described(resource: &[KeyValue<'_>]) -> bool {
    resource.iter().any(|pair| !IDENTIFYING.contains(&&*pair.key))
}

/// Derives the labels `job` and `instance` from a resource. A label is omitted if its attribute is missing.
pub fn identity<'a>(resource: &'a [KeyValue<'_>]) -> LabelMap<'a> {
    let [namespace, name, instance] =
        IDENTIFYING.map(|key| attribute(resource, key).map(|value| text(value.text())));
    let job = match (namespace, name) {
        (Some(namespace), Some(name)) => Some(format!("{namespace}/{name}").into()),
        (_, name) => name,
    };
    [("job", job), ("instance", instance)]
        .into_iter()
        .filter_map(|(name, value)| Some((name.into(), value?)))
        .collect()
}

fn text(bytes: Cow<'_, [u8]>) -> Cow<'_, str> {
    match bytes {
        Cow::Borrowed(bytes) => String::from_utf8_lossy(bytes),
        Cow::Owned(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
    }
}

/// Receives the name that the shared translation gives to a metric.
struct NameVisitor(Option<String>);

impl SeriesVisitor for NameVisitor {
    fn visit_series(&mut self, _: &Series<'_>) -> std::result::Result<(), WireError> {
        Ok(())
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        self.0 = Some(String::from_utf8_lossy(metadata.name).into_owned());
    }
}

impl Naming {
    /// The name of a metric with namespace, unit and type; `None` if it has no letter or digit.
    pub fn metric_name(&self, metric: &Metric<'_>) -> Option<String> {
        // The shared translation is run on a copy of the metric without points. The copy keeps only what
        // affects the name: the name itself, the unit and the type.
        let data = match &metric.data {
            MetricData::Gauge(_) => MetricData::Gauge(Vec::new()),
            MetricData::Sum(Sum { is_monotonic: true, .. }) => {
                let points = DataPoints { points: Vec::new(), temporality: CUMULATIVE };
                MetricData::Sum(Sum { points, is_monotonic: true })
            }
            _ => MetricData::None,
        };
        let mut name = metric.name.clone();
        if self.conventions == Conventions::Alloy && self.has_suffixes && name.contains(&b':') {
            name.to_mut().iter_mut().filter(|byte| **byte == b':').for_each(|byte| *byte = b'_');
        }
        let empty = Metric { name, unit: metric.unit.clone(), data, ..Metric::default() };
        let options = TranslationOptions { has_suffixes: self.has_suffixes, ..TranslationOptions::default() };
        let mut visitor = NameVisitor(None);
        to_series(&alone(empty), &options, &mut visitor).ok()?;
        let name = visitor.0?;
        // The translation puts an underscore before a leading digit, which is not needed after a namespace.
        let is_padded = !self.namespace.is_empty() && metric.name.first().is_some_and(u8::is_ascii_digit);
        Some(self.in_namespace(if is_padded { name.trim_start_matches('_') } else { &name }))
    }

    /// Puts the namespace before `name`.
    pub fn in_namespace(&self, name: &str) -> String {
        match self.namespace.as_str() {
            "" => name.to_owned(),
            namespace => format!("{}_{name}", self.label_name(namespace.as_bytes())),
        }
    }

    /// Converts an attribute key into a valid label name.
    ///
    /// - Every character other than an ASCII letter or digit becomes `_`. `RemoteWrite` collapses repeated
    ///   underscores, except in keys of the form `__name__`.
    /// - An empty name or a leading digit gets the prefix `key_`: `2xx` becomes `key_2xx`.
    /// - A single leading underscore gets the prefix `key`, except with `Scrape`: `_id` becomes `key_id`.
    fn label_name<'a>(&self, key: &'a [u8]) -> Cow<'a, str> {
        let key = String::from_utf8_lossy(key);
        let is_plain = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if is_plain && key.starts_with(|first: char| first.is_ascii_alphabetic()) && !key.contains("__") {
            return key;
        }
        let is_reserved = key.starts_with("__") && key.ends_with("__");
        let collapses = self.conventions == Conventions::RemoteWrite && !is_reserved;
        let mut name = String::with_capacity(key.len());
        for letter in key.chars() {
            if letter.is_ascii_alphanumeric() {
                name.push(letter);
            } else if !collapses || !name.ends_with('_') {
                name.push('_');
            }
        }
        let prefix = match name.as_bytes() {
            [] | [b'0'..=b'9', ..] => "key_",
            [b'_', b'_', ..] => "",
            [b'_', ..] if self.conventions != Conventions::Scrape => "key",
            _ => "",
        };
        name.insert_str(0, prefix);
        name.into()
    }

    /// Converts attributes to labels. If several attributes map to one label name, the Collector joins their
    /// values with `;`, and Alloy keeps the last.
    pub fn labels<'a>(&self, attributes: impl Iterator<Item = &'a KeyValue<'a>>) -> LabelMap<'a> {
        let joins = self.conventions != Conventions::Alloy;
        let mut attributes: Vec<_> = attributes.collect();
        if joins {
            attributes.sort_by(|left, right| left.key.cmp(&right.key));
        }
        let mut labels = LabelMap::new();
        for pair in attributes {
            let known = labels.entry(self.label_name(&pair.key)).or_default();
            let value = text(pair.value.text());
            if !joins || known.is_empty() {
                *known = value;
            } else if *known != value && !value.is_empty() {
                *known = format!("{known};{value}").into();
            }
        }
        labels
    }

    fn constants(&self) -> LabelMap<'_> {
        self.constant_labels
            .iter()
            .map(|(name, value)| (self.label_name(name.as_bytes()), value.into()))
            .collect()
    }

    /// The labels of `target_info`.
    pub fn target_labels<'a>(
        &'a self,
        resource: &'a [KeyValue<'a>],
        keeps_identifying: bool,
    ) -> LabelMap<'a> {
        let own = resource.iter().filter(|pair| keeps_identifying || !IDENTIFYING.contains(&&*pair.key));
        // Both exporters of the Collector keep repeated underscores here.
        let scrape = || Self { conventions: Conventions::Scrape, ..self.clone() };
        // Later layers override earlier ones.
        let layers = match self.conventions {
            Conventions::Alloy => [self.constants(), identity(resource), self.labels(own)],
            Conventions::RemoteWrite => [self.constants(), scrape().labels(own), identity(resource)],
            Conventions::Scrape => [LabelMap::new(), self.labels(own), identity(resource)],
        };
        let mut labels = LabelMap::new();
        labels.extend(layers.into_iter().flatten());
        labels
    }

    /// The labels that all points of `scope` have.
    pub fn common_labels<'a>(
        &'a self,
        resource: &'a [KeyValue<'a>],
        scope: &'a ScopeMetrics<'a>,
    ) -> CommonLabels<'a> {
        let mut own = identity(resource);
        if self.has_scope_labels {
            for pair in scope.scope.attributes.iter().filter(|_| self.conventions != Conventions::Alloy) {
                let name = self.label_name(&[&b"otel_scope_"[..], &pair.key[..]].concat()).into_owned();
                own.insert(name.into(), text(pair.value.text()));
            }
            own.remove("otel_scope_schema_url");
            own.insert("otel_scope_name".into(), String::from_utf8_lossy(&scope.scope.name));
            own.insert("otel_scope_version".into(), String::from_utf8_lossy(&scope.scope.version));
            if self.conventions == Conventions::Scrape {
                own.insert("otel_scope_schema_url".into(), String::from_utf8_lossy(&scope.schema_url));
            }
        }
        own.retain(|_, value| self.conventions == Conventions::Scrape || !value.is_empty());
        let is_promoted = |pair: &&KeyValue<'_>| {
            self.promotes_resource && !(self.excludes_service && IDENTIFYING.contains(&&*pair.key))
        };
        let mut defaults = self.constants();
        let mut overrides = self.labels(resource.iter().filter(is_promoted));
        match self.conventions {
            Conventions::Alloy => defaults.extend(own),
            _ => overrides.extend(own),
        }
        CommonLabels { defaults, overrides }
    }

    /// Returns all labels of a data point except `__name__`.
    pub fn point_labels<'a>(
        &self,
        common: &'a CommonLabels<'a>,
        attributes: &'a [KeyValue<'a>],
    ) -> LabelMap<'a> {
        let mut labels = self.labels(attributes.iter());
        for (name, value) in &common.defaults {
            labels.entry(Cow::Borrowed(name)).or_insert(Cow::Borrowed(value));
        }
        for (name, value) in &common.overrides {
            labels.insert(Cow::Borrowed(name), Cow::Borrowed(value));
        }
        labels.remove("__name__");
        labels
    }
}
