//! A human-readable description of a page for `trefoil inspect`: the names of its sections, its templates and its columns.

use crate::codec::Codec;
use crate::line::{self, ColumnStats, TemplateStats};
use crate::page::{Page, PageKind};
use crate::rows;
use crate::section::{PageBody, Section, Tag};
use base::{Error, Result};
use bytes::Bytes;
use model::SectionKind;

/// Content of a page.
#[derive(Clone, Debug, Default)]
pub struct PageDescription {
    /// Names of the metadata columns.
    pub metadata_names: Vec<String>,
    /// Templates of log lines, the most frequent first. Empty unless lines are stored in columns.
    pub templates: Vec<TemplateStats>,
    /// Columns of values in log lines, the largest first.
    pub columns: Vec<ColumnStats>,
}

/// Number, name and content of each section (`docs/internals/format/page.md`).
const SECTIONS: [(u16, &str, SectionKind); 26] = [
    (1, "times", SectionKind::Times),
    (2, "lengths", SectionKind::Times),
    (3, "metadata sets", SectionKind::Metadata),
    (4, "metadata names", SectionKind::Metadata),
    (5, "metadata rest", SectionKind::Metadata),
    (6, "texts", SectionKind::Texts),
    (7, "templates", SectionKind::Texts),
    (8, "words", SectionKind::Texts),
    (9, "hex digits", SectionKind::Texts),
    (10, "small numbers", SectionKind::Texts),
    (11, "kinds", SectionKind::Times),
    (12, "float heads", SectionKind::Texts),
    (13, "float planes", SectionKind::Texts),
    (14, "other bodies", SectionKind::Texts),
    (15, "trace ids", SectionKind::Texts),
    (16, "trace numbers", SectionKind::Texts),
    (17, "span ids", SectionKind::Texts),
    (18, "parents", SectionKind::Texts),
    (19, "parent ids", SectionKind::Texts),
    (20, "durations", SectionKind::Texts),
    (21, "forms", SectionKind::Texts),
    (22, "form numbers", SectionKind::Texts),
    (23, "extras", SectionKind::Texts),
    (24, "extra numbers", SectionKind::Texts),
    (26, "alphabets", SectionKind::Texts),
    (27, "dense mark", SectionKind::Texts),
];

/// Names of page kinds, by their stored bytes.
const KIND_NAMES: [&str; 6] = ["text", "columns", "samples", "spans", "summarized spans", "references"];
/// Names of codecs, by their stored bytes.
const CODEC_NAMES: [&str; 7] = ["as it is", "zstd", "pco", "columns", "samples", "spans", "rises"];

impl PageKind {
    /// Returns the human-readable name.
    pub fn as_str(self) -> &'static str {
        KIND_NAMES.get(self as usize).copied().unwrap_or("unknown")
    }
}

impl Codec {
    /// Returns the human-readable name.
    pub fn as_str(self) -> &'static str {
        CODEC_NAMES.get(self as usize).copied().unwrap_or("unknown")
    }
}

impl Section {
    /// Kind of the content.
    pub fn kind(&self) -> SectionKind {
        if self.tag.in_search() {
            return SectionKind::Search;
        }
        match SECTIONS.iter().find(|(number, ..)| *number == self.tag.number()) {
            Some((.., kind)) => *kind,
            None if rows::metadata_column(self.tag).is_some() => SectionKind::Metadata,
            None => SectionKind::Texts,
        }
    }

    /// Decoded length that counts for the size of the page. Sections from which bodies are restored count as
    /// 0, because the section BODIES already has the length of all bodies.
    pub fn content_bytes(&self) -> u64 {
        let is_counted = self.kind() != SectionKind::Texts || self.tag == rows::BODIES_TAG;
        if is_counted { u64::from(self.raw_len) } else { 0 }
    }
}

impl PageDescription {
    /// Name of `section`.
    pub fn section_name(&self, section: &Section) -> String {
        let tag = section.tag;
        match tag {
            Tag::FILTER => return "filter".to_owned(),
            Tag::WORD_FILTER => return "word filter".to_owned(),
            Tag::COUNTS | Tag::BLOCK_COUNTS => return "counts".to_owned(),
            Tag::TEMPLATE_INDEX => return "template index".to_owned(),
            _ => {}
        }
        if let Some((_, name, _)) = SECTIONS.iter().find(|(number, ..)| *number == tag.number()) {
            return (*name).to_owned();
        }
        match (rows::metadata_column(tag), line::long_stream_index(tag)) {
            (Some(at), _) => match self.metadata_names.get(at) {
                Some(name) => format!("metadata {name}"),
                None => format!("metadata {at}"),
            },
            (None, Some(at)) => format!("numbers {at}"),
            (None, None) => format!("section {}", tag.number()),
        }
    }
}

impl Page {
    /// Describes the page. `body` is the complete body.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn describe(&self, body: &Bytes) -> Result<PageDescription> {
        if body.len() as u64 != self.body_len() {
            let found = body.len();
            let expected = self.body_len();
            return Err(Error::corrupt(format!("page body of {found} bytes instead of {expected}")));
        }
        let parts = [body.clone()];
        let body = PageBody {
            sections: self.sections(),
            run_rows: self.run_rows(),
            starts: &[0],
            parts: &parts,
            has_checksums: true,
            cache: None,
        };
        // Compares the checksums of all sections, also of those that are not decoded here.
        for section in self.sections().iter().filter(|section| !section.tag.in_search()) {
            body.stored(section.tag)?;
        }
        let mut description =
            PageDescription { metadata_names: rows::metadata_names(&body)?, ..PageDescription::default() };
        if matches!(self.kind(), PageKind::LineColumns | PageKind::LineReferences) {
            (description.templates, description.columns) = line::Reader::open(&body)?.describe()?;
        }
        Ok(description)
    }
}

#[cfg(test)]
mod tests;
