//! Decides whether the log lines of a page are stored as columns or as text. Both forms hold the same lines, so the choice changes
//! only the size of the page and the speed of queries.

use super::BODIES_TAG;
use crate::section::SectionWriter;
use base::Result;

/// Columns are chosen if the compressed text is at least this large, as a percentage of the size of the
/// columns.
#[derive(Clone, Copy)]
struct Thresholds {
    /// Threshold for the estimate from [`SMALL_SAMPLE`]. That estimate is too high, because short parts compress worse.
    small_sample_percent: usize,
    large_sample_percent: usize,
}

/// Restoring lines from columns takes up to three times as long as decompressing text, so columns must be clearly smaller.
const FOR_PLAIN_LINES: Thresholds = Thresholds { small_sample_percent: 160, large_sample_percent: 130 };
/// To test a field, a query must parse every line of a text page, but reads only that field from a column page. So columns are chosen even
/// if they are about 10 % larger.
const FOR_LINES_WITH_FIELDS: Thresholds = Thresholds { small_sample_percent: 130, large_sample_percent: 90 };

/// Parts of the text, evenly distributed, that are compressed to estimate the size of all text.
#[derive(Clone, Copy)]
struct TextSample {
    parts: usize,
    part_bytes: usize,
}

/// Sample that decides clear cases quickly.
const SMALL_SAMPLE: TextSample = TextSample { parts: 8, part_bytes: 2 << 10 };
/// Sample for all other cases.
const LARGE_SAMPLE: TextSample = TextSample { parts: 8, part_bytes: 64 << 10 };

/// Whether to store the lines as columns, which take `column_bytes`. `text` holds the lines and `lengths` their lengths.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if the codec fails.
pub fn prefers_columns(text: &[u8], lengths: &[u32], column_bytes: usize) -> Result<bool> {
    let thresholds = if mostly_have_fields(text, lengths) { FOR_LINES_WITH_FIELDS } else { FOR_PLAIN_LINES };
    Ok(estimate_text_bytes(text, SMALL_SAMPLE)? * 100 >= column_bytes * thresholds.small_sample_percent
        || estimate_text_bytes(text, LARGE_SAMPLE)? * 100 >= column_bytes * thresholds.large_sample_percent)
}

/// Whether more than half of a sample of the lines have fields.
fn mostly_have_fields(text: &[u8], lengths: &[u32]) -> bool {
    const SAMPLED_LINES: usize = 32;
    let mut start = 0;
    let mut sampled = 0;
    let mut with_fields = 0;
    for group in lengths.chunks(lengths.len().div_ceil(SAMPLED_LINES).max(1)) {
        sampled += 1;
        with_fields += usize::from(text.get(start..start + group[0] as usize).is_some_and(has_fields));
        start += group.iter().map(|length| *length as usize).sum::<usize>();
    }
    2 * with_fields > sampled
}

/// Whether `line` begins like a JSON object or like logfmt.
fn has_fields(line: &[u8]) -> bool {
    let is_key_byte = |byte: &u8| byte.is_ascii_alphanumeric() || b"_.-".contains(byte);
    match line.iter().position(|byte| !is_key_byte(byte)) {
        Some(0) => line[0] == b'{',
        Some(key_end) => line[key_end] == b'=',
        None => false,
    }
}

/// Estimated size of `text`, compressed in one frame.
fn estimate_text_bytes(text: &[u8], TextSample { parts, part_bytes }: TextSample) -> Result<usize> {
    let mut writer = SectionWriter::default();
    if text.len() <= parts * part_bytes {
        writer.add_bytes(BODIES_TAG, text)?;
        return Ok(writer.stored_bytes());
    }
    let starts = (0..parts).map(|at| at * (text.len() - part_bytes) / (parts - 1));
    let mut sample = Vec::with_capacity(parts * part_bytes);
    for part in starts.filter_map(|start| text.get(start..start + part_bytes)) {
        sample.extend_from_slice(part);
    }
    writer.add_bytes(BODIES_TAG, &sample)?;
    Ok(writer.stored_bytes() * text.len() / sample.len().max(1))
}
