//! Splits the texts of one table into templates and columns of values.
//!
//! Each text takes the fastest of three paths that applies: the [digit mask](super::digit_mask) of a previous text, the [template
//! matcher](super::template_matcher) for eight texts at once, or the [trie](super::trie). All three find the same template and values.
//!
//! Slots share a column if the same bytes precede their values. So all values after `"status":` go into one column, whatever their
//! template. UUIDs in plain text share a column regardless of what precedes them, because a request id recurs after the names of many
//! modules.

use super::template_matcher::{BATCH_LEN, BatchMatch, TemplateMatcher};
use super::tokenizer::{TokenizerMode, is_uuid};
use super::trie::{Cursor, RandomState, Trie};
use crate::line::layout::span::Span;
use crate::line::layout::table::Templates;
use crate::line::layout::{COLUMNS_MAX, TEMPLATES_MAX};
use hashbrown::HashMap;
use std::cell::RefCell;

/// Number of lines after which the builder checks whether lines share templates.
const PROBE_LINES: usize = 2000;
/// Minimum number of lines per template. With fewer, the page is stored as text.
const LINES_PER_TEMPLATE: usize = 3;
/// Minimum number of lines per template among the first [`PROBE_LINES`]. It is lower because most templates first occur there.
const PROBE_LINES_PER_TEMPLATE: usize = 2;
/// Early checks for a nested table, as pairs of a value count and the maximum number of templates allowed at that count.
const VALUE_PROBES: [(usize, usize); 2] = [(96, 80), (512, 300)];
/// Number of bytes before a value that determine its column.
const COLUMN_KEY_BYTES: usize = 24;
/// A literal of up to this many bytes, such as `, `, is too short to identify a column, so the preceding literal is used as well.
const SHORT_LITERAL_BYTES: usize = 2;
/// If a text repeats the same literal, each repetition gets its own column up to this limit. Later repetitions share the last column.
const REPEATED_KEY_COLUMNS: usize = 8;
/// Column buffers that a thread keeps for the next page.
const KEPT_BUFFERS_MAX: usize = 128;
/// Largest capacity of a buffer that is kept, in values.
const KEPT_BUFFER_VALUES_MAX: usize = 65_536;

thread_local! {
    static COLUMN_BUFFERS: RefCell<Vec<Vec<Span>>> = const { RefCell::new(Vec::new()) };
}

/// Table that is being built.
#[derive(Debug)]
pub struct TableBuilder<'t> {
    text: &'t [u8],
    mode: TokenizerMode,
    hasher: RandomState,
    trie: Trie,
    templates: Templates,
    /// The template of each text so far.
    template_ids: Vec<u32>,
    /// Values of each column.
    columns: Vec<Vec<Span>>,
    /// Columns by a hash of the bytes in front of their values. If two hashes collide, their values share a
    /// column, which only makes it larger.
    columns_by_key: HashMap<u64, u32, RandomState>,
    /// The matcher for the most recent template, created once two consecutive texts have the same template.
    matcher: Option<TemplateMatcher>,
    /// The most recent template for which no matcher could be built.
    unmatchable_template: Option<u32>,
}

impl<'t> TableBuilder<'t> {
    /// An empty table for texts that lie in `text`.
    pub fn new(text: &'t [u8], mode: TokenizerMode, hasher: RandomState) -> Self {
        Self {
            text,
            mode,
            hasher,
            trie: Trie::default(),
            templates: Templates::default(),
            template_ids: Vec::new(),
            columns: Vec::new(),
            columns_by_key: HashMap::default(),
            matcher: None,
            unmatchable_template: None,
        }
    }

    /// Templates, the template of each text, and the values of each column.
    pub fn into_parts(self) -> (Templates, Vec<u32>, Vec<Vec<Span>>) {
        (self.templates, self.template_ids, self.columns)
    }

    /// Adds all texts. Stops and returns false as soon as they have too many templates or columns.
    pub fn add_rows(&mut self, rows: &[Span], depth: usize) -> bool {
        let templates_max = match depth {
            0 => rows.len() / LINES_PER_TEMPLATE + 16,
            _ => rows.len() / 3 + 8,
        };
        let templates_max = templates_max.min(TEMPLATES_MAX);
        self.template_ids.reserve(rows.len());
        let mut batch = BatchMatch::default();
        while let Some(row) = rows.get(self.template_ids.len()) {
            let done = self.template_ids.len();
            let rest = rows.get(done..).unwrap_or(&[]);
            if !self.add_by_digit_mask(rest) && !self.add_batch(rest, &mut batch) {
                self.add_by_trie(*row);
            }
            let templates = self.templates.len();
            // Each probe applies only once, in the iteration in which the table grows beyond `rows` texts.
            let fails_probe = |rows: usize, templates_max: usize| {
                (done..self.template_ids.len()).contains(&rows) && templates > templates_max
            };
            let has_many_templates = match depth {
                0 => fails_probe(PROBE_LINES, PROBE_LINES / PROBE_LINES_PER_TEMPLATE),
                _ => VALUE_PROBES.iter().any(|(values, templates_max)| fails_probe(*values, *templates_max)),
            };
            if has_many_templates || templates > templates_max || self.columns.len() > COLUMNS_MAX {
                return false;
            }
        }
        true
    }

    /// Adds the texts at the front of `rows` that differ from the previous ones only in digits. Returns false
    /// if there are none.
    fn add_by_digit_mask(&mut self, rows: &[Span]) -> bool {
        let Some(matcher) = &self.matcher else { return false };
        let (count, values) = matcher.match_digit_mask(self.text, rows);
        if count == 0 {
            return false;
        }
        for (column, value) in values {
            if let Some(column) = self.columns.get_mut(column as usize) {
                let value_of = |row: &Span| Span { start: row.start + value.start, ..value };
                column.extend(rows.iter().take(count).map(value_of));
            }
        }
        self.template_ids.extend(std::iter::repeat_n(matcher.template, count));
        true
    }

    /// Adds a batch of texts if there is a matcher for them. Returns false if none was added.
    fn add_batch(&mut self, rows: &[Span], batch: &mut BatchMatch) -> bool {
        let (Some(matcher), Some(rows)) = (&mut self.matcher, rows.first_chunk::<BATCH_LEN>()) else {
            return false;
        };
        matcher.match_batch(self.text, rows, batch);
        let count = batch.count();
        if count == BATCH_LEN && matcher.has_distinct_columns {
            for (column, values) in matcher.column_values(batch) {
                if let Some(column) = self.columns.get_mut(column as usize) {
                    column.extend_from_slice(values);
                }
            }
            self.template_ids.extend([matcher.template; BATCH_LEN]);
            matcher.update_digit_mask(self.text, rows, batch);
            return true;
        }
        // Add the texts one at a time. This matcher is kept only if it matched more than half of the batch.
        let Some(matcher) = self.matcher.take() else { return false };
        for (at, row) in rows.iter().enumerate() {
            if !batch.has_row(at) {
                self.add_by_trie(*row);
                continue;
            }
            for (column, value) in matcher.row_values(batch, at) {
                if let Some(column) = self.columns.get_mut(column as usize) {
                    column.push(value);
                }
            }
            self.template_ids.push(matcher.template);
        }
        if count * 2 > BATCH_LEN {
            self.matcher = Some(matcher);
        }
        true
    }

    /// Adds a text by walking the trie, one literal and value per step. A node's `target` is the column of
    /// the value that follows it or, at the end of the text, the template.
    #[inline]
    fn add_by_trie(&mut self, row: Span) {
        let text = self.text;
        let mut cursor = Cursor::new(text, row, self.mode);
        loop {
            let step = self.trie.step(text, &mut cursor, &self.hasher);
            let node = step.reached.node;
            let mut target = step.reached.target;
            if step.reached.is_new {
                match step.value {
                    Some(value) => self.assign_column(node, value),
                    None => self.assign_template(node),
                }
                target = self.trie.node(node).map_or(0, |node| node.target);
            }
            let Some(value) = step.value else {
                let is_repeated = self.template_ids.last() == Some(&target);
                if is_repeated && self.unmatchable_template != Some(target) {
                    self.matcher = TemplateMatcher::new(text, &self.trie, node);
                    self.unmatchable_template = self.matcher.is_none().then_some(target);
                }
                return self.template_ids.push(target);
            };
            if let Some(column) = self.columns.get_mut(target as usize) {
                column.push(value);
            }
        }
    }

    /// Adds the template that ends at the new node `last_node`.
    #[cold]
    fn assign_template(&mut self, last_node: u32) {
        let template = self.templates.len() as u32;
        let mut path: Vec<_> = self.trie.path_up(last_node).collect();
        path.reverse();
        let slots = path.iter().take(path.len() - 1).map(|node| node.target);
        self.templates.push(path.iter().map(|node| node.literal), slots);
        self.trie.set_target(last_node, template, 0);
    }

    /// Finds or adds the column for the values that follow the new node `node`. `value` is the first of these values.
    #[cold]
    fn assign_column(&mut self, node: u32, value: Span) {
        let mut path = self.trie.path_up(node);
        let literal = path.next().map_or(&[][..], |node| node.literal.bytes_in(self.text));
        let mut previous = path.peekable();
        let seed = if literal.len() <= SHORT_LITERAL_BYTES {
            previous.peek().map_or(0, |node| node.column_key)
        } else {
            0
        };
        let literal_end = literal.get(literal.len().saturating_sub(COLUMN_KEY_BYTES)..).unwrap_or(&[]);
        let is_field = matches!(literal.last(), Some(b'=' | b'"'));
        // The key of a column is a hash of the end of the literal. UUIDs outside fields use their length
        // instead.
        let key = if !is_field && is_uuid(value.bytes_in(self.text)) {
            u64::from(value.len)
        } else {
            xxhash_rust::xxh3::xxh3_64_with_seed(literal_end, seed)
        };
        let repetition = previous.filter(|node| node.column_key == key).count().min(REPEATED_KEY_COLUMNS);
        let next_column = self.columns.len() as u32;
        let repeated_key = key.wrapping_add((repetition as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let column = *self.columns_by_key.entry(repeated_key).or_insert(next_column);
        if column == next_column {
            self.columns.push(take_buffer());
        }
        self.trie.set_target(node, column, key);
    }

    /// Removes the columns with fewer than `values_min` values and returns their values, ordered by text. Their slots are reassigned to one
    /// new column after the last remaining one.
    pub fn merge_small_columns(&mut self, values_min: usize) -> Vec<Span> {
        let mut merged = Vec::new();
        let mut new_columns = vec![u32::MAX; self.columns.len()];
        let mut large_columns = Vec::with_capacity(self.columns.len());
        for (new_column, mut values) in new_columns.iter_mut().zip(self.columns.drain(..)) {
            if values.len() < values_min {
                merged.append(&mut values);
            } else {
                *new_column = large_columns.len() as u32;
                large_columns.push(values);
            }
        }
        let merged_column = large_columns.len() as u32;
        let small = new_columns.iter_mut().filter(|column| **column == u32::MAX);
        small.for_each(|column| *column = merged_column);
        merged.sort_unstable();
        self.templates.renumber_columns(&new_columns);
        self.columns = large_columns;
        merged
    }
}

fn take_buffer() -> Vec<Span> {
    COLUMN_BUFFERS.with_borrow_mut(|buffers| buffers.pop().unwrap_or_default())
}

/// Keeps the buffers of `columns` for the next table of this thread.
pub fn keep_buffers(columns: Vec<Vec<Span>>) {
    COLUMN_BUFFERS.with_borrow_mut(|buffers| {
        for mut column in columns {
            let is_kept = (1..=KEPT_BUFFER_VALUES_MAX).contains(&column.capacity());
            if buffers.len() < KEPT_BUFFERS_MAX && is_kept {
                column.clear();
                buffers.push(column);
            }
        }
    });
}
