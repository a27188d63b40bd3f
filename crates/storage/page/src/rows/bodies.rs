//! Reads and filters the bodies of a page during a scan.
//!
//! Restoring bodies from columns is expensive, so there are several ways to avoid it. `search_columns` tests
//! a text condition on the columns, `failing_by_tails` restores only the ends of lines, and `project_fields`
//! restores only some fields. `BodyReader::load` restores whole bodies: only the requested rows if they are
//! few, and otherwise all rows.

use super::BODIES_TAG;
use super::body_ends::BodyEnds;
use super::text_search::{self, TextBlock};
use crate::bitmap::Bitmap;
use crate::codec::{self, Codec};
use crate::condition::{PreparedRegex, RequiredTexts, TextCondition, TextPattern};
use crate::line::{self, AnchorPlaces};
use crate::sample;
use crate::section::PageBody;
use crate::span;
use base::{Error, Result};
use bytes::Bytes;
use model::FieldProjection;
use model::filter::BodyKey;
use std::cell::Cell;
use std::ops::Range;

/// If fewer than one row in this many is needed, only those bodies are restored from columns.
const SPARSE_ONE_IN: usize = 4;

/// Reads bodies of a page.
pub struct BodyReader<'b> {
    body: &'b PageBody<'b>,
    body_ends: &'b BodyEnds<'b>,
    /// End of each body; empty until [`BodyReader::read_ends`].
    ends: &'b [u32],
    /// Decoder of bodies that are not stored as text.
    columns: Option<Columns<'b>>,
    loaded: LoadedBodies,
}

/// Decoder that restores bodies from other sections.
enum Columns<'b> {
    Lines(line::Reader<'b>),
    Samples(sample::Reader<'b>),
    Spans(Box<span::Reader<'b>>),
}

/// Bodies that were read.
enum LoadedBodies {
    None,
    /// All bodies, in memory that returned rows may share.
    Shared(Bytes),
    /// All bodies, in this thread's scratch buffer.
    Scratch(Vec<u8>),
    /// Bodies of some rows without separators, and the end of each.
    Rows {
        rows: Vec<u32>,
        bytes: Vec<u8>,
        ends: Vec<u32>,
        /// The position in `rows` after the last returned body. It avoids a search, because callers mostly read in order.
        next: Cell<usize>,
    },
}

/// The rows that may match a condition, judging by the columns alone.
pub struct ColumnMatches {
    /// Rows that match or may match a pattern of the condition.
    pub candidates: Bitmap,
    /// Candidates whose texts must be tested. The others match for certain.
    pub undecided: Bitmap,
}

impl ColumnMatches {
    /// Removes from `matching` the rows that certainly do not pass the condition.
    pub fn filter(&self, negated: bool, matching: &mut Bitmap) {
        if negated {
            let mut certain = self.candidates.clone();
            certain.subtract(&self.undecided);
            matching.subtract(&certain);
        } else {
            matching.intersect_with(&self.candidates);
        }
    }
}

/// Opens the columns of log lines; `None` if the page does not store lines in columns.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn open_lines<'b>(body: &PageBody<'b>) -> Result<Option<line::Reader<'b>>> {
    let section = body.sections.iter().find(|section| section.tag == BODIES_TAG);
    let has_columns = section.is_some_and(|section| section.codec == Codec::Columns);
    has_columns.then(|| line::Reader::open(body)).transpose()
}

/// Searches the patterns of `condition` in columns of a page with `row_count` rows, without restoring lines. `None` if a pattern
/// can only be searched in texts.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn search_columns(
    columns: &line::Reader<'_>,
    row_count: usize,
    condition: &TextCondition,
) -> Result<Option<ColumnMatches>> {
    let mut candidates = Bitmap::new(row_count);
    let mut certain = Bitmap::new(row_count);
    for pattern in &condition.patterns {
        match pattern {
            TextPattern::Text(needle) if needle.bytes().is_empty() => certain.insert_range(0..row_count),
            TextPattern::Text(needle) => match columns.find(needle.finder())? {
                Some(rows) => certain.union_with(&rows),
                None => return Ok(None),
            },
            TextPattern::Regex(expression) => {
                let Some((rows, matches)) = search_expression(columns, row_count, expression)? else {
                    return Ok(None);
                };
                candidates.union_with(&rows);
                certain.union_with(&matches);
            }
        }
    }
    let mut undecided = candidates.clone();
    undecided.subtract(&certain);
    candidates.union_with(&certain);
    Ok(Some(ColumnMatches { candidates, undecided }))
}

/// Returns two sets of rows: those that contain one of the texts that `expression` requires, and those that
/// certainly match. Returns `None` if the columns cannot be searched for the expression.
fn search_expression(
    columns: &line::Reader<'_>,
    row_count: usize,
    expression: &PreparedRegex,
) -> Result<Option<(Bitmap, Bitmap)>> {
    let Some(RequiredTexts { any_of, is_lowercase }) = expression.required_texts() else { return Ok(None) };
    let lowercase = is_lowercase.then(|| columns.to_lowercase()).transpose()?;
    let searched = lowercase.as_ref().unwrap_or(columns);
    let mut candidates = Bitmap::new(row_count);
    let mut places = Vec::new();
    for text in any_of {
        let Some(rows) = searched.find(&memchr::memmem::Finder::new(text))? else { return Ok(None) };
        if expression.is_unanchored && !rows.is_empty() {
            places.push(searched.anchor_places(text)?);
        }
        candidates.union_with(&rows);
    }
    if places.iter().any(|places| matches!(places, AnchorPlaces::Anywhere)) {
        places = vec![AnchorPlaces::Anywhere];
    }
    let mut certain = Bitmap::new(row_count);
    let is_match = |part: &[u8]| expression.regex.matches_valid_part(part);
    for places in places {
        certain.union_with(&columns.find_certain_matches(&is_match, places)?);
    }
    Ok(Some((candidates, certain)))
}

impl<'b> BodyReader<'b> {
    /// Opens the bodies of a page. `lines` is the result of [`open_lines`]. If `is_needed` is false, only the
    /// lengths of the bodies can be read.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(
        body: &'b PageBody<'b>,
        run_rows: &[u32],
        body_ends: &'b BodyEnds<'b>,
        lines: Option<line::Reader<'b>>,
        is_needed: bool,
    ) -> Result<Self> {
        let section = body.sections.iter().find(|section| section.tag == BODIES_TAG);
        let columns = match section.filter(|_| is_needed).map(|section| section.codec) {
            Some(Codec::Columns) => lines.map(Columns::Lines),
            Some(Codec::Samples) => {
                Some(Columns::Samples(sample::Reader::open(body, run_rows, body_ends.get()?)?))
            }
            Some(Codec::Spans) => Some(Columns::Spans(Box::new(span::Reader::open(body, body_ends.get()?)?))),
            _ => None,
        };
        Ok(Self { body, body_ends, ends: &[], columns, loaded: LoadedBodies::None })
    }

    /// Reads the end of each body.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_ends(&mut self) -> Result<()> {
        self.ends = self.body_ends.get()?;
        Ok(())
    }

    /// Reads the bodies of at least `rows`, unless bodies were read before. With `is_shared`, returned rows can share the memory
    /// of all bodies, which is worth it if they need most of it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn load(&mut self, rows: &Bitmap, is_shared: bool) -> Result<()> {
        let row_count = self.body_ends.rows();
        match (&self.columns, &self.loaded) {
            (Some(columns), LoadedBodies::None) if rows.count() * SPARSE_ONE_IN < row_count => {
                let rows: Vec<u32> = rows.iter(0..row_count).map(|row| row as u32).collect();
                let (bytes, ends) = match columns {
                    Columns::Lines(reader) => reader.rebuild_rows(&rows)?,
                    Columns::Samples(reader) => reader.rebuild_rows(&rows)?,
                    Columns::Spans(reader) => reader.rebuild_rows(&rows)?,
                };
                self.loaded = LoadedBodies::Rows { rows, bytes, ends, next: Cell::new(0) };
                self.check_lengths()
            }
            (_, LoadedBodies::None) if is_shared => {
                self.read_ends()?;
                let mut bytes = Vec::new();
                self.read_all(&mut bytes)?;
                self.loaded = LoadedBodies::Shared(bytes.into());
                Ok(())
            }
            (_, LoadedBodies::None) => {
                self.read_ends()?;
                let mut scratch = codec::take_scratch();
                self.read_all(&mut scratch)?;
                self.loaded = LoadedBodies::Scratch(scratch);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// The reader of the columns, if this is a column page of lines.
    pub fn lines(&self) -> Option<&line::Reader<'_>> {
        match &self.columns {
            Some(Columns::Lines(reader)) => Some(reader),
            _ => None,
        }
    }

    /// Returns the lines at `rows` (ascending, or `None` for all), reduced to the given fields. Returns `None` if the columns cannot
    /// provide this, or if the bodies were already read.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn project_fields(
        &self,
        fields: &FieldProjection,
        testers: &[line::FieldTester],
        rows: Option<&[u32]>,
    ) -> Result<Option<line::ProjectedLines>> {
        let (Some(Columns::Lines(reader)), LoadedBodies::None) = (&self.columns, &self.loaded) else {
            return Ok(None);
        };
        let lines = reader.project_fields(fields, testers, rows)?;
        let row_count = rows.map_or(self.body_ends.rows(), <[u32]>::len);
        if lines.as_ref().is_some_and(|lines| lines.ids.len() != row_count) {
            return Err(Error::corrupt("column page: wrong number of texts"));
        }
        Ok(lines)
    }

    fn read_all(&self, out: &mut Vec<u8>) -> Result<()> {
        match &self.columns {
            Some(Columns::Lines(reader)) => {
                reader.rebuild(self.ends.last().map_or(0, |end| *end as usize), out)
            }
            Some(Columns::Samples(reader)) => reader.rebuild(out),
            Some(Columns::Spans(reader)) => reader.rebuild(out),
            None => self.body.decode(BODIES_TAG, out),
        }
    }

    /// Compares the lengths of restored bodies with those in the page, if these were decoded.
    fn check_lengths(&self) -> Result<()> {
        let (LoadedBodies::Rows { rows, bytes, ends, .. }, Some(all)) =
            (&self.loaded, self.body_ends.get_decoded())
        else {
            return Ok(());
        };
        let restored = TextBlock { bytes, ends };
        let all = TextBlock { bytes: &[], ends: all };
        let mut rows = rows.iter().enumerate();
        if rows.all(|(at, row)| restored.length(at) == all.length(*row as usize)) {
            return Ok(());
        }
        Err(Error::corrupt("column page: lengths of texts differ"))
    }

    /// Returns all bodies. The bytes are empty unless all bodies have been read.
    pub fn all(&self) -> TextBlock<'_> {
        let bytes = match &self.loaded {
            LoadedBodies::Shared(bytes) => bytes,
            LoadedBodies::Scratch(bytes) => bytes.as_slice(),
            LoadedBodies::None | LoadedBodies::Rows { .. } => &[],
        };
        TextBlock { bytes, ends: self.ends }
    }

    /// Body of `row`, which must have been read.
    pub fn row(&self, row: usize) -> &[u8] {
        let LoadedBodies::Rows { rows, bytes, ends, next } = &self.loaded else { return self.all().row(row) };
        let is_next = rows.get(next.get()).is_some_and(|other| *other as usize == row);
        let at =
            if is_next { Ok(next.get()) } else { rows.binary_search_by_key(&row, |other| *other as usize) };
        let Ok(at) = at else { return &[] };
        next.set(at + 1);
        TextBlock { bytes, ends }.row(at)
    }

    /// Length of the body of `row` in bytes. The body or the ends must have been read.
    pub fn length(&self, row: usize) -> u32 {
        match &self.loaded {
            LoadedBodies::Rows { .. } if self.ends.is_empty() => self.row(row).len() as u32,
            _ => self.all().length(row),
        }
    }

    /// Bodies of the neighbouring `rows` without separators, shared if possible. `None` unless all bodies were read.
    pub fn bytes_of(&self, rows: &Range<usize>) -> Option<Bytes> {
        match &self.loaded {
            LoadedBodies::Shared(bytes) => Some(bytes.slice(self.all().byte_range(rows))),
            LoadedBodies::Scratch(bytes) => {
                bytes.get(self.all().byte_range(rows)).map(Bytes::copy_from_slice)
            }
            LoadedBodies::None | LoadedBodies::Rows { .. } => None,
        }
    }

    /// Rows whose body begins with `key`; `None` if bodies must be read to find them.
    pub fn find_key(&self, key: &BodyKey) -> Option<Bitmap> {
        match &self.columns {
            Some(Columns::Spans(reader)) => Some(reader.find(key)),
            _ => None,
        }
    }

    /// Searches `condition` in columns; `None` if texts must be searched.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn search_columns(&self, condition: &TextCondition) -> Result<Option<ColumnMatches>> {
        match &self.columns {
            Some(Columns::Lines(columns)) => search_columns(columns, self.body_ends.rows(), condition),
            _ => Ok(None),
        }
    }

    /// Returns the `rows` that fail `condition`, or `None` if that cannot be decided by restoring only the tails of their lines.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn failing_by_tails(&self, condition: &TextCondition, rows: &Bitmap) -> Result<Option<Bitmap>> {
        let [TextPattern::Regex(PreparedRegex { regex, first_word: Some(word), .. })] =
            &condition.patterns[..]
        else {
            return Ok(None);
        };
        let Some(lines) = self.lines() else { return Ok(None) };
        let positions: Vec<u32> = rows.iter(0..self.body_ends.rows()).map(|row| row as u32).collect();
        let Some((bytes, ends)) = lines.rebuild_tails(&positions, word)? else { return Ok(None) };
        let tails = TextBlock { bytes: &bytes, ends: &ends };
        let mut failing = rows.to_empty();
        for (at, row) in positions.into_iter().enumerate() {
            if regex.is_match(tails.row(at)) == condition.negated {
                failing.insert(row as usize);
            }
        }
        Ok(Some(failing))
    }

    /// Removes from `matching` the rows for which `condition` does not hold. All rows of `matching` must be in `ranges`, and
    /// their bodies must have been read.
    pub fn filter_by_text(&self, condition: &TextCondition, ranges: &[Range<usize>], matching: &mut Bitmap) {
        if !matches!(self.loaded, LoadedBodies::Rows { .. }) {
            return text_search::filter_by_text(condition, self.all(), ranges, matching);
        }
        let mut hits = matching.to_empty();
        for row in matching.iter(0..self.body_ends.rows()) {
            if condition.patterns.iter().any(|pattern| pattern.is_match(self.row(row))) {
                hits.insert(row);
            }
        }
        if condition.negated { matching.subtract(&hits) } else { matching.intersect_with(&hits) }
    }

    /// Returns the scratch buffer to the thread.
    pub fn close(self) {
        if let LoadedBodies::Scratch(buffer) = self.loaded {
            codec::return_scratch(buffer);
        }
    }
}
