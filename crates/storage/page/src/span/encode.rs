//! Encodes bodies of spans into sections.

use super::dictionary::DictionaryEncoder;
use super::parts::SpanParts;
use super::trace_ids::TraceIdEncoder;
use super::{
    DURATIONS_TAG, EXTRA_NUMBERS_TAG, EXTRAS_TAG, FORM_NUMBERS_TAG, FORMS_TAG, PARENT_IDS_TAG, PARENTS_TAG,
    SPAN_IDS_TAG, TRACE_NUMBERS_TAG, TRACES_TAG, parents,
};
use crate::codec::{self, Codec};
use crate::section::{SectionWriter, Tag};
use base::Result;
use model::span::{SpanId, TraceId};

/// Raw content of the sections of a span page.
#[derive(Debug)]
pub struct EncodedSpans {
    traces: [(Tag, Vec<u8>); 2],
    pub durations_ns: Vec<i64>,
    others: [(Tag, Vec<u8>); 7],
}

/// Encodes bodies with the given `lengths`, which are stored in `bodies` without separators.
pub fn encode(bodies: &[u8], lengths: &[u32]) -> EncodedSpans {
    let mut traces = TraceIdEncoder::default();
    let mut ids: Vec<(SpanId, SpanId)> = Vec::with_capacity(lengths.len());
    let mut durations_ns = Vec::with_capacity(lengths.len());
    let mut forms = DictionaryEncoder::default();
    let mut extras = DictionaryEncoder::default();
    let mut rest = bodies;
    for length in lengths {
        let (body, later) = rest.split_at_checked(*length as usize).unwrap_or_default();
        rest = later;
        let parts = SpanParts::split(body);
        traces.add(parts.trace_id);
        ids.push((parts.span_id, parts.parent_id));
        durations_ns.push(parts.duration_ns);
        forms.add(parts.form);
        extras.add(parts.extra);
    }
    let (parents, parent_ids) = parents::encode(&traces.numbers, traces.count(), &ids);
    let (traces, trace_numbers) = traces.finish();
    let span_ids = ids.iter().flat_map(|(span, _)| *span).collect();
    let (forms, form_numbers) = forms.finish();
    let (extras, extra_numbers) = extras.finish();
    EncodedSpans {
        traces: [(TRACES_TAG, traces), (TRACE_NUMBERS_TAG, trace_numbers)],
        durations_ns,
        others: [
            (SPAN_IDS_TAG, span_ids),
            (PARENTS_TAG, parents),
            (PARENT_IDS_TAG, parent_ids),
            (FORMS_TAG, forms),
            (FORM_NUMBERS_TAG, form_numbers),
            (EXTRAS_TAG, extras),
            (EXTRA_NUMBERS_TAG, extra_numbers),
        ],
    }
}

/// Sections that every search reads. [`DETAIL_TAGS`] lists the other sections, from the most to the least often needed.
const SEARCHED_TAGS: [Tag; 4] = [TRACES_TAG, TRACE_NUMBERS_TAG, FORMS_TAG, FORM_NUMBERS_TAG];
const DETAIL_TAGS: [Tag; 5] = [EXTRAS_TAG, EXTRA_NUMBERS_TAG, SPAN_IDS_TAG, PARENTS_TAG, PARENT_IDS_TAG];

impl EncodedSpans {
    /// Distinct trace ids.
    pub fn trace_ids(&self) -> &[TraceId] {
        self.traces[0].1.as_chunks().0
    }

    /// Writes the sections that are not empty. Those for looking up traces come first, so that they can be fetched with one
    /// request.
    ///
    /// # Errors
    /// See [`SectionWriter::add`].
    pub fn write(&self, out: &mut SectionWriter) -> Result<()> {
        let tags = |sections: &[(Tag, Vec<u8>)]| Vec::from_iter(sections.iter().map(|(tag, _)| *tag));
        self.write_around_durations(&tags(&self.traces), &tags(&self.others), out)
    }

    /// Like [`EncodedSpans::write`], but first writes the sections that every search reads.
    ///
    /// # Errors
    /// See [`SectionWriter::add`].
    pub fn write_for_searches(&self, out: &mut SectionWriter) -> Result<()> {
        self.write_around_durations(&SEARCHED_TAGS, &DETAIL_TAGS, out)
    }

    fn write_around_durations(&self, before: &[Tag], after: &[Tag], out: &mut SectionWriter) -> Result<()> {
        let write_sections = |tags: &[Tag], out: &mut SectionWriter| {
            let find = |wanted: &Tag| self.traces.iter().chain(&self.others).find(|(tag, _)| tag == wanted);
            let mut sections = tags.iter().filter_map(find).filter(|(_, raw)| !raw.is_empty());
            sections.try_for_each(|(tag, raw)| out.add_bytes(*tag, raw))
        };
        write_sections(before, out)?;
        out.add(DURATIONS_TAG, size_of_val(self.durations_ns.as_slice()), |out| {
            codec::compress_numbers(&self.durations_ns, out).map(|()| Codec::Pco)
        })?;
        write_sections(after, out)
    }
}
