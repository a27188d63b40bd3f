//! Restores only the tails of lines. An expression such as `held [1-9]` cannot match before its first word, and the start of a line, with
//! its timestamp and ids, is the most expensive part to restore.

use super::anchor::anchor_of;
use crate::line::read::{AssembledTexts, Assembler, Reader, SlotProjection, select, used_templates};
use base::Result;
use memchr::memmem::Finder;
use std::borrow::Cow;

impl Reader<'_> {
    /// For each of `rows` (ascending), restores a suffix of its line that contains all occurrences of `word`, which consists of letters.
    /// Returns the concatenated suffixes and the end offset of each. Returns `None` if `word` is not a valid anchor, because it could then
    /// occur in any column.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild_tails(&self, rows: &[u32], word: &[u8]) -> Result<Option<(Vec<u8>, Vec<u32>)>> {
        if anchor_of(word) != Some(0..word.len()) {
            return Ok(None);
        }
        let table = &self.lines().table;
        let literals = &self.lines().literals;
        let places = self.anchor_places(word)?;
        let finder = Finder::new(word);
        // Finds the first part of a template that may contain `word`, or `usize::MAX` if none may. Literal
        // `n` is part `2n`, and slot `n` is part `2n + 1`.
        let first_part = |template: usize| {
            let mut spans = table.templates.literals(template).iter();
            let literal = spans.position(|span| finder.find(span.bytes_in(literals)).is_some());
            let mut columns = table.templates.slots(template).iter();
            let slot = columns.position(|column| !places.of_column(*column as usize).is_nowhere());
            let parts = literal.map(|at| 2 * at).into_iter().chain(slot.map(|at| 2 * at + 1));
            parts.min().unwrap_or(usize::MAX)
        };
        let template_ids = self.template_ids(table)?;
        let is_used = used_templates(&template_ids, table.templates.len(), Some(rows));
        let first_parts: Vec<Option<usize>> =
            (0..).zip(is_used).map(|(template, is_used)| is_used.then(|| first_part(template))).collect();
        let is_projected =
            |template: usize, slot| first_parts[template].is_some_and(|first| first / 2 <= slot);
        let slots = SlotProjection::new(table, is_projected);
        let columns = self.read_columns(table, &slots, &template_ids, Some(rows))?;
        let assembler = Assembler::of_tails(table, literals, |template| first_parts[template]);
        let template_ids = select(Cow::Borrowed(template_ids.as_slice()), Some(rows));
        let bytes_max = assembler.text_bytes_max(table.text_bytes as usize, &template_ids, &columns)?;
        let mut texts = AssembledTexts::default();
        assembler.assemble(&template_ids, &columns, bytes_max, &mut texts)?;
        Ok(Some(texts.into_bytes_and_ends()))
    }
}
