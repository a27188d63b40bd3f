//! Assembles texts from the literals of their templates and the values of columns.
//!
//! The template `GET /cart took <0> ms` becomes the steps "copy `GET /cart took `, then a value of column 0"
//! and "copy ` ms`, then end". Constant columns are copied into the literals beforehand.
//!
//! Most pieces are shorter than 16 bytes. They are copied as 16 bytes, and the next piece overwrites the
//! surplus: a copy of constant size is a single instruction. Therefore all buffers end with
//! [`PADDING_BYTES`].

use super::columns::ColumnValues;
use super::corrupt;
use crate::line::layout::span::Span;
use crate::line::layout::streams::PADDING_BYTES;
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use base::Result;
use bytes::Bytes;
use std::borrow::Cow;

/// Texts without separators.
#[derive(Debug, Default)]
pub struct AssembledTexts {
    /// The texts, followed by [`PADDING_BYTES`] of padding.
    bytes: Vec<u8>,
    spans: Vec<Span>,
}

impl AssembledTexts {
    /// Uses the memory of `buffer`. Its content is overwritten.
    pub fn with_buffer(buffer: Vec<u8>) -> Self {
        Self { bytes: buffer, spans: Vec::new() }
    }

    pub fn into_bytes(mut self) -> Vec<u8> {
        self.bytes.truncate(self.text_bytes());
        self.bytes
    }

    /// The texts, and the end of each text.
    pub fn into_bytes_and_ends(self) -> (Vec<u8>, Vec<u32>) {
        let ends = self.spans.iter().map(|span| span.range().end as u32).collect();
        (self.into_bytes(), ends)
    }

    pub fn into_column_values(self) -> ColumnValues<'static> {
        ColumnValues { bytes: Cow::Owned(self.bytes), spans: self.spans }
    }

    pub fn text_bytes(&self) -> usize {
        self.spans.last().map_or(0, |span| span.range().end)
    }
}

/// One assembly step: a literal, and the value that follows it.
#[derive(Clone, Copy, Debug)]
pub struct AssemblyStep {
    /// Span in the literals of the assembler.
    pub literal: Span,
    /// Column of the value. [`NO_COLUMN`] at the end of a text.
    pub column: u32,
}

/// Column of the last step of a template.
const NO_COLUMN: u32 = u32::MAX;

#[derive(Clone, Copy, Debug)]
pub enum TemplatePart<'p> {
    /// Literal bytes that all texts of the template share.
    Literal(&'p [u8]),
    /// The next value of this column.
    Value(u32),
}

/// Assembly steps of all templates of a table.
#[derive(Debug, Default)]
pub struct Assembler {
    steps: Vec<AssemblyStep>,
    /// The offset in `steps` at which each template's steps end.
    step_ends: Vec<u32>,
    /// The total length of the literals of each template, in bytes.
    literal_bytes: Vec<u32>,
    /// The literals of all steps, followed by [`PADDING_BYTES`] of padding.
    literals: Bytes,
    /// Literals of all steps while templates are still being added.
    pushed_literals: Vec<u8>,
}

impl Assembler {
    /// Assembler for the texts of `table`, whose literals lie in `literals`.
    pub fn new(table: &Table, literals: &Bytes) -> Self {
        if !table.columns.iter().any(|column| matches!(column.encoding, ColumnEncoding::Constant(_))) {
            return Self::with_shared_literals(table, literals);
        }
        Self::of_templates(table, literals, |_| true)
    }

    /// Like [`Assembler::new`], but templates for which `is_used` is false have no steps.
    pub fn of_templates(table: &Table, literals: &Bytes, is_used: impl Fn(usize) -> bool) -> Self {
        Self::of_tails(table, literals, |template| is_used(template).then_some(0))
    }

    /// Creates an assembler that builds each text of `table` starting at the `first_part` of its template. Literal `n` is part `2n`, and
    /// slot `n` is part `2n + 1`. A template for which `first_part` returns `None` gets no steps.
    pub fn of_tails(table: &Table, literals: &Bytes, first_part: impl Fn(usize) -> Option<usize>) -> Self {
        let mut assembler = Self::default();
        for template in 0..table.templates.len() {
            let Some(first_part) = first_part(template) else {
                assembler.step_ends.push(assembler.steps.len() as u32);
                assembler.literal_bytes.push(0);
                continue;
            };
            let slots = table.templates.slots(template).iter();
            let values = slots.map(|column| match table.columns.get(*column as usize) {
                Some(Column { encoding: ColumnEncoding::Constant(value), .. }) => {
                    TemplatePart::Literal(value)
                }
                _ => TemplatePart::Value(*column),
            });
            let spans = table.templates.literals(template).iter();
            let literals = spans.map(|span| TemplatePart::Literal(span.bytes_in(literals)));
            assembler.push(alternate(literals, values).skip(first_part));
        }
        assembler.finish();
        assembler
    }

    /// Creates an assembler for a table without constant columns. A table's literals are contiguous, so they are shared instead of copied.
    fn with_shared_literals(table: &Table, literals: &Bytes) -> Self {
        let mut assembler = Self::default();
        let mut end = 0;
        for template in 0..table.templates.len() {
            let start = end;
            let columns = table.templates.slots(template).iter().copied().chain([NO_COLUMN]);
            for (literal, column) in table.templates.literals(template).iter().zip(columns) {
                assembler.steps.push(AssemblyStep { literal: Span { start: end, len: literal.len }, column });
                end += literal.len;
            }
            assembler.step_ends.push(assembler.steps.len() as u32);
            assembler.literal_bytes.push(end - start);
        }
        let first = table.templates.all_literals().next().map_or(0, |literal| literal.start as usize);
        let shared = literals.get(first..first + end as usize + PADDING_BYTES).unwrap_or(&[]);
        Self { literals: literals.slice_ref(shared), ..assembler }
    }

    /// Appends a template.
    pub fn push<'p>(&mut self, parts: impl Iterator<Item = TemplatePart<'p>>) {
        let template_start = self.pushed_literals.len();
        let mut literal_start = template_start;
        for part in parts.chain([TemplatePart::Value(NO_COLUMN)]) {
            match part {
                TemplatePart::Literal(bytes) => self.pushed_literals.extend_from_slice(bytes),
                TemplatePart::Value(column) => {
                    let literal = Span::new(literal_start..self.pushed_literals.len());
                    self.steps.push(AssemblyStep { literal, column });
                    literal_start = self.pushed_literals.len();
                }
            }
        }
        self.step_ends.push(self.steps.len() as u32);
        self.literal_bytes.push((self.pushed_literals.len() - template_start) as u32);
    }

    /// Adds the padding. Must be called after the last template.
    pub fn finish(&mut self) {
        self.pushed_literals.resize(self.pushed_literals.len() + PADDING_BYTES, 0);
        self.literals = std::mem::take(&mut self.pushed_literals).into();
    }

    /// Returns the concatenated literals of all steps, followed by padding.
    pub fn literals(&self) -> &[u8] {
        &self.literals
    }

    /// Number of steps of all templates.
    pub fn step_count(&self) -> usize {
        self.steps.len()
    }

    /// Finds the literal that contains offset `at` of the concatenated literals. Returns its template and its end offset.
    pub fn literal_at(&self, at: usize) -> Option<(usize, usize)> {
        let step = self.steps.partition_point(|step| step.literal.range().end <= at);
        let end = self.steps.get(step)?.literal.range().end;
        Some((self.step_ends.partition_point(|end| *end as usize <= step), end))
    }

    /// Steps of `template`.
    pub fn steps(&self, template: u32) -> &[AssemblyStep] {
        let end = |template: u32| self.step_ends.get(template as usize).map_or(0, |end| *end as usize);
        let start = template.checked_sub(1).map_or(0, end);
        self.steps.get(start..end(template)).unwrap_or(&[])
    }

    /// Assembles a text for each of `template_ids`. Each takes the next values of `columns`. All texts have
    /// at most `text_bytes_max` bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] if columns have too few values, or texts are longer.
    pub fn assemble(
        &self,
        template_ids: &[u32],
        columns: &[ColumnValues<'_>],
        text_bytes_max: usize,
        out: &mut AssembledTexts,
    ) -> Result<()> {
        let missing = || corrupt("columns");
        let mut cursors: Vec<_> =
            columns.iter().map(|values| (&*values.bytes, values.spans.iter())).collect();
        let target = &mut out.bytes;
        // The previous content is overwritten, so only the growth is zeroed.
        target.resize(text_bytes_max + PADDING_BYTES, 0);
        out.spans.reserve_exact(template_ids.len());
        let mut at = 0;
        for template in template_ids {
            let start = at;
            for step in self.steps(*template) {
                at = copy(&self.literals, step.literal, target, at).ok_or_else(missing)?;
                // `NO_COLUMN` is out of range, so the last step of a template copies no value.
                if let Some((bytes, spans)) = cursors.get_mut(step.column as usize) {
                    let span = spans.next().ok_or_else(missing)?;
                    at = copy(bytes, *span, target, at).ok_or_else(missing)?;
                }
            }
            out.spans.push(Span::new(start..at));
        }
        if at > text_bytes_max {
            return Err(missing());
        }
        target.truncate(at + PADDING_BYTES);
        Ok(())
    }

    /// Upper bound for the bytes of texts with these templates and values.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] if it exceeds `possible_bytes`, which follows from the bytes of all texts of their table.
    pub fn text_bytes_max(
        &self,
        possible_bytes: usize,
        template_ids: &[u32],
        columns: &[ColumnValues<'_>],
    ) -> Result<usize> {
        let literals =
            |template: &u32| self.literal_bytes.get(*template as usize).map_or(0, |len| *len as usize);
        let values =
            |values: &ColumnValues<'_>| values.spans.iter().map(|span| span.len as usize).sum::<usize>();
        let bytes =
            template_ids.iter().map(literals).sum::<usize>() + columns.iter().map(values).sum::<usize>();
        if bytes > possible_bytes {
            return Err(corrupt("columns"));
        }
        Ok(bytes)
    }
}

/// Takes items from `first` and `second` in turn, until one has no more.
fn alternate<T>(
    mut first: impl Iterator<Item = T>,
    mut second: impl Iterator<Item = T>,
) -> impl Iterator<Item = T> {
    let mut is_first = false;
    std::iter::from_fn(move || {
        is_first = !is_first;
        if is_first { first.next() } else { second.next() }
    })
}

/// Copies `span` of `from` to position `at` of `to`, perhaps with more bytes after it. Returns the end of the copied span.
#[inline(always)]
fn copy(from: &[u8], span: Span, to: &mut [u8], at: usize) -> Option<usize> {
    let start = span.start as usize;
    let len = span.len as usize;
    if len > SHORT_LEN || copy_fixed::<SHORT_LEN>(from, start, to, at).is_none() {
        copy_long(from.get(start..)?, len, to.get_mut(at..)?)?;
    }
    Some(at + len)
}

/// Most literals and values are at most this long.
const SHORT_LEN: usize = 16;

#[inline]
fn copy_long(from: &[u8], len: usize, to: &mut [u8]) -> Option<()> {
    let copied = match len {
        0..=32 => copy_fixed::<32>(from, 0, to, 0),
        33..=PADDING_BYTES => copy_fixed::<PADDING_BYTES>(from, 0, to, 0),
        _ => None,
    };
    if copied.is_none() {
        to.get_mut(..len)?.copy_from_slice(from.get(..len)?);
    }
    Some(())
}

#[inline(always)]
fn copy_fixed<const LEN: usize>(from: &[u8], start: usize, to: &mut [u8], at: usize) -> Option<()> {
    let from: &[u8; LEN] = from.get(start..start.checked_add(LEN)?)?.try_into().ok()?;
    let to: &mut [u8; LEN] = to.get_mut(at..at.checked_add(LEN)?)?.try_into().ok()?;
    *to = *from;
    Some(())
}
