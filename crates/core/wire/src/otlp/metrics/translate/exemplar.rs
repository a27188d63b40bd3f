//! Translation of exemplars.

use crate::otlp::id_text;
use crate::otlp::metrics::PointExemplar;
use crate::otlp::metrics::translate::TranslationOptions;
use crate::otlp::metrics::translate::labels::to_labels;
use crate::push::MetadataPair;
use crate::series::Exemplar;
use std::borrow::Cow;

/// Maximum number of characters in the labels of an exemplar, as in OpenMetrics.
const LABEL_CHARS_MAX: usize = 128;

/// An exemplar that owns its labels, from which [`Exemplar`] borrows.
pub(super) struct TranslatedExemplar<'a> {
    labels: Vec<MetadataPair<'a>>,
    ts_ms: i64,
    value: f64,
}

/// Translates exemplars. Ids of trace and span become labels, and so do the attributes if all labels stay within the limit.
pub(super) fn translate_exemplars<'a>(exemplars: &'a [PointExemplar<'_>]) -> Vec<TranslatedExemplar<'a>> {
    let translated = exemplars.iter().map(|exemplar| {
        let ids = [(&b"trace_id"[..], id_text(&exemplar.trace_id)), (b"span_id", id_text(&exemplar.span_id))];
        let ids = ids.into_iter().filter(|(_, id)| !id.is_empty());
        let mut labels: Vec<MetadataPair<'_>> = ids.map(|(name, id)| (Cow::Borrowed(name), id)).collect();
        let char_count = |labels: &[MetadataPair<'_>]| {
            let texts = labels.iter().flat_map(|(name, value)| [name, value]);
            texts.map(|text| String::from_utf8_lossy(text).chars().count()).sum::<usize>()
        };
        let attributes =
            to_labels(exemplar.attributes.iter(), &TranslationOptions::default()).unwrap_or_default();
        let attributes: Vec<_> = attributes
            .into_iter()
            .filter(|(name, _)| ![&b"trace_id"[..], b"span_id"].contains(&name.as_ref()))
            .collect();
        if char_count(&labels) + char_count(&attributes) <= LABEL_CHARS_MAX {
            labels.extend(attributes);
        }
        TranslatedExemplar { labels, ts_ms: (exemplar.time_ns / 1_000_000) as i64, value: exemplar.value }
    });
    translated.collect()
}

impl TranslatedExemplar<'_> {
    pub(super) fn as_exemplar(&self) -> Exemplar<'_> {
        let labels = self.labels.iter().map(|(name, value)| (name.as_ref(), value.as_ref())).collect();
        Exemplar { ts_ms: self.ts_ms, value: self.value, labels }
    }
}
