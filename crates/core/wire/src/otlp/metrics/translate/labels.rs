//! Labels of translated series.

use crate::otlp::metrics::name::label_name;
use crate::otlp::metrics::translate::TranslationOptions;
use crate::otlp::metrics::translate::resource::ResourceLabels;
use crate::otlp::metrics::{PointHeader, ScopeMetrics};
use crate::otlp::value::KeyValue;
use crate::push::MetadataPair;
use crate::series::{METRIC_NAME, Series, shorten_value};
use base::{Error, Result};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Labels by name.
pub(super) type LabelMap<'a> = BTreeMap<Cow<'a, [u8]>, Cow<'a, [u8]>>;

/// Converts attributes into labels. The values of attributes whose names become the same label name are joined by `;`.
///
/// # Errors
/// The reason for which the data point is rejected: an attribute has no usable name.
pub(super) fn to_labels<'a>(
    attributes: impl Iterator<Item = &'a KeyValue<'a>>,
    options: &TranslationOptions,
) -> Result<LabelMap<'a>> {
    let mut sorted: Vec<_> = attributes.collect();
    sorted.sort_by(|a, b| a.key.cmp(&b.key));
    let mut out = LabelMap::new();
    for attribute in sorted {
        let name = label_name(&attribute.key, options.keeps_name(&attribute.key)).ok_or_else(|| {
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

/// Shortens the values that exceed [`TranslationOptions::value_bytes_max`].
pub(super) fn shorten_values(labels: &mut LabelMap<'_>, options: &TranslationOptions) {
    let Some(bytes_max) = options.value_bytes_max else { return };
    for value in labels.values_mut() {
        // If the limit is too small for the suffix, the value stays as it is. Ingestion then rejects the series with an error that names
        // the limit.
        if let Some(short) = shorten_value(value, bytes_max) {
            *value = short.into_bytes().into();
        }
    }
}

/// Labels that all series of a scope have.
#[derive(Clone, Copy)]
pub(super) struct ScopeContext<'a> {
    pub options: &'a TranslationOptions,
    pub resource_labels: &'a ResourceLabels<'a>,
    pub scope_labels: &'a [MetadataPair<'a>],
}

/// Labels for [`TranslationOptions::has_scope_labels`].
pub(super) fn scope_labels<'a>(
    metrics: &'a ScopeMetrics<'_>,
    options: &TranslationOptions,
) -> Vec<MetadataPair<'a>> {
    let scope = &metrics.scope;
    if scope.name.is_empty() {
        return Vec::new();
    }
    let attributes = scope.attributes.iter().filter_map(|attribute| {
        let name = [b"otel_scope_", attribute.key.as_ref()].concat();
        let name = label_name(&name, options.keeps_name(&name))?.into_owned();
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
        let mut out = to_labels(header.attributes.iter(), self.options)?;
        for (name, value) in &self.resource_labels.promoted {
            out.entry(Cow::Borrowed(name)).or_insert(Cow::Borrowed(value));
        }
        for (name, value) in self.scope_labels {
            out.insert(Cow::Borrowed(name), Cow::Borrowed(value));
        }
        self.resource_labels.add_identity(&mut out, self.options);
        shorten_values(&mut out, self.options);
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
    let mut labels = Vec::with_capacity(attributes.len() + 2);
    labels.push((METRIC_NAME, name.as_bytes()));
    labels.extend(attributes.filter(|(name, _)| !is_replaced(name)));
    if let Some((name, value)) = extra {
        // Insert the label at its sorted position, which saves ingestion a copy and a sort for each bucket.
        let at = labels.partition_point(|(other, _)| *other < name.as_bytes());
        labels.insert(at, (name.as_bytes(), value.as_bytes()));
    }
    Series { labels, ..Series::default() }
}
