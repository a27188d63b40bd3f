//! Labels of translated series.

use crate::otlp::metrics::name::label_name;
use crate::otlp::metrics::translate::TranslationOptions;
use crate::otlp::metrics::{PointHeader, ResourceMetrics, ScopeMetrics};
use crate::otlp::value::KeyValue;
use crate::push::MetadataPair;
use crate::series::{METRIC_NAME, Series};
use base::{Error, Result};
use std::borrow::Cow;
use std::collections::BTreeMap;

pub(super) const SERVICE_NAME: &[u8] = b"service.name";
pub(super) const SERVICE_NAMESPACE: &[u8] = b"service.namespace";
pub(super) const SERVICE_INSTANCE: &[u8] = b"service.instance.id";

/// Labels by name.
pub(super) type LabelMap<'a> = BTreeMap<Cow<'a, [u8]>, Cow<'a, [u8]>>;

/// Labels that all series of a resource have.
pub(super) struct ResourceLabels<'a> {
    /// `service.name`, after `service.namespace` and a slash if there is a namespace.
    pub job: Option<Cow<'a, [u8]>>,
    /// `service.instance.id`.
    pub instance: Option<Cow<'a, [u8]>>,
    /// [`TranslationOptions::promoted_attributes`].
    promoted: Vec<MetadataPair<'a>>,
    /// [`TranslationOptions::keeps_utf8`].
    pub keeps_utf8: bool,
}

impl<'a> ResourceLabels<'a> {
    pub(super) fn new(resource: &'a ResourceMetrics<'_>, options: &TranslationOptions) -> Self {
        let find = |name: &[u8]| {
            resource.attributes.iter().find(|pair| pair.key == name).map(|pair| pair.value.text())
        };
        let job = find(SERVICE_NAME).map(|name| match find(SERVICE_NAMESPACE) {
            Some(namespace) => Cow::Owned([&namespace, &b"/"[..], &name].concat()),
            None => name,
        });
        let is_promoted = |pair: &&KeyValue<'_>| {
            options.promoted_attributes.iter().any(|name| *name.as_bytes() == *pair.key)
        };
        let promoted = resource.attributes.iter().filter(is_promoted);
        let promoted =
            promoted.filter_map(|pair| Some((label_name(&pair.key, options.keeps_utf8)?, pair.value.text())));
        Self {
            job,
            instance: find(SERVICE_INSTANCE),
            promoted: promoted.collect(),
            keeps_utf8: options.keeps_utf8,
        }
    }
}

/// Converts attributes into labels. The values of attributes whose names become the same label name are joined by `;`.
///
/// # Errors
/// The reason for which the data point is rejected: an attribute has no usable name.
pub(super) fn to_labels<'a>(
    attributes: impl Iterator<Item = &'a KeyValue<'a>>,
    keeps_utf8: bool,
) -> Result<LabelMap<'a>> {
    let mut sorted: Vec<_> = attributes.collect();
    sorted.sort_by(|a, b| a.key.cmp(&b.key));
    let mut out = LabelMap::new();
    for attribute in sorted {
        let name = label_name(&attribute.key, keeps_utf8).ok_or_else(|| {
            Error::invalid(format!(
                "attribute {:?} has no usable name",
                String::from_utf8_lossy(&attribute.key)
            ))
        })?;
        let value = attribute.value.text();
        match out.get_mut(&name) {
            Some(joined) => {
                let joined = joined.to_mut();
                joined.push(b';');
                joined.extend_from_slice(&value);
            }
            None => drop(out.insert(name, value)),
        }
    }
    Ok(out)
}

/// Labels that all series of a scope have.
#[derive(Clone, Copy)]
pub(super) struct ScopeContext<'a> {
    pub resource_labels: &'a ResourceLabels<'a>,
    pub scope_labels: &'a [MetadataPair<'a>],
}

/// Labels for [`TranslationOptions::has_scope_labels`].
pub(super) fn scope_labels<'a>(metrics: &'a ScopeMetrics<'_>, keeps_utf8: bool) -> Vec<MetadataPair<'a>> {
    let scope = &metrics.scope;
    if scope.name.is_empty() {
        return Vec::new();
    }
    let attributes = scope.attributes.iter().filter_map(|attribute| {
        let name = label_name(&[b"otel_scope_", attribute.key.as_ref()].concat(), keeps_utf8)?.into_owned();
        Some((name.into(), attribute.value.text()))
    });
    let fields: [(&[u8], &[u8]); 3] = [
        (b"otel_scope_name", &scope.name),
        (b"otel_scope_version", &scope.version),
        (b"otel_scope_schema_url", &metrics.schema_url),
    ];
    attributes.chain(fields.map(|(name, value)| (name.into(), value.into()))).collect()
}

impl<'a> ScopeContext<'a> {
    /// Labels for the series of a data point, without the name of the metric.
    ///
    /// # Errors
    /// The errors of [`to_labels`].
    pub(super) fn labels(self, header: &'a PointHeader<'_>) -> Result<LabelMap<'a>> {
        let mut out = to_labels(header.attributes.iter(), self.resource_labels.keeps_utf8)?;
        for (name, value) in &self.resource_labels.promoted {
            out.entry(Cow::Borrowed(name)).or_insert(Cow::Borrowed(value));
        }
        for (name, value) in self.scope_labels {
            out.insert(Cow::Borrowed(name), Cow::Borrowed(value));
        }
        let Self { resource_labels, .. } = self;
        for (name, value) in [(&b"job"[..], &resource_labels.job), (b"instance", &resource_labels.instance)] {
            out.extend(value.as_deref().map(|value| (Cow::Borrowed(name), Cow::Borrowed(value))));
        }
        Ok(out)
    }
}

/// Makes a series without samples. `name` and the label `extra` (`le` or `quantile`) replace attributes of the same name.
pub(super) fn new_series<'s>(
    name: &'s str,
    labels: &'s LabelMap<'_>,
    extra: Option<(&'s str, &'s str)>,
) -> Series<'s> {
    let is_replaced =
        |name: &[u8]| name == METRIC_NAME || extra.is_some_and(|(extra, _)| extra.as_bytes() == name);
    let attributes = labels.iter().map(|(name, value)| (name.as_ref(), value.as_ref()));
    let mut labels = vec![(METRIC_NAME, name.as_bytes())];
    labels.extend(attributes.filter(|(name, _)| !is_replaced(name)));
    labels.extend(extra.map(|(name, value)| (name.as_bytes(), value.as_bytes())));
    Series { labels, ..Series::default() }
}
