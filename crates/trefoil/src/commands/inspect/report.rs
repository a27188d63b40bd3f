//! Inspected block as text.

use super::InspectedBlock;
use crate::args::InspectOptions;
use crate::terminal::{Colors, bytes_text, count_text, grouped, ratio_bar, time_text};
use base::unit::{Period, SECOND_NS};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use store::inspect::{ColumnStats, InspectedSection, Inspection};

/// Width of bars in characters.
const BAR_WIDTH: usize = 20;
/// Longer labels are truncated.
const LABELS_WIDTH_MAX: usize = 70;
/// Longer templates are truncated.
const TEMPLATE_WIDTH_MAX: usize = 100;

/// The report about a block and one of its pages.
pub fn report(block: &InspectedBlock, options: &InspectOptions) -> String {
    let mut report = Report { colors: Colors::stdout(), options, text: String::new() };
    report.add_summary(&block.inspection);
    report.add_sections(&block.inspection);
    report.add_streams(&block.inspection);
    report.add_pages(&block.inspection);
    report.add_page(block);
    report.text
}

/// Text of the report. Writing to it cannot fail.
struct Report<'a> {
    colors: Colors,
    options: &'a InspectOptions,
    text: String,
}

/// Name, stored bytes and uncompressed bytes of a part of the block.
type Part = (String, u64, u64);

impl Report<'_> {
    fn line(&mut self, line: &str) {
        let _ = writeln!(self.text, "{}", line.trim_end());
    }

    fn title(&mut self, title: &str) {
        let title = self.colors.bold(title);
        let _ = writeln!(self.text, "\n{title}");
    }

    fn add_summary(&mut self, inspection: &Inspection) {
        let meta = &inspection.meta;
        let length = Period(meta.max_ns.saturating_sub(meta.min_ns) / SECOND_NS * SECOND_NS);
        let streams = count_text(meta.streams.into(), "stream");
        let pages = count_text(inspection.pages.len() as u64, "page");
        let rows = [
            ("tenant", format!("{}, {}", meta.tenant, meta.signal.name())),
            ("time", format!("{} to {} ({length})", time_text(meta.min_ns), time_text(meta.max_ns))),
            (
                "received",
                format!("{} to {}", time_text(meta.received_min_ns), time_text(meta.received_max_ns)),
            ),
            ("rows", format!("{} in {streams} and {pages}", grouped(meta.rows))),
            (
                "size",
                format!(
                    "{} for {} of text and metadata: ratio {}, {:.2} bytes per row",
                    bytes_text(meta.size_bytes),
                    bytes_text(meta.raw_bytes),
                    self.colors.success(&ratio(meta.raw_bytes, meta.size_bytes)),
                    meta.size_bytes as f64 / meta.rows.max(1) as f64,
                ),
            ),
        ];
        self.line(&self.colors.bold(&meta.name));
        for (name, value) in rows {
            let name = self.colors.dim(&format!("{name:<9}"));
            self.line(&format!("  {name} {value}"));
        }
    }

    /// Adds a row for each part, with its size, share of `total` and compression ratio.
    fn add_parts(&mut self, parts: &[Part], total: u64) {
        let width = parts.iter().map(|(name, ..)| name.chars().count()).max().unwrap_or(0);
        for (name, stored, raw) in parts {
            let percent = 100.0 * *stored as f64 / total.max(1) as f64;
            let ratio = if *raw > 0 { ratio(*raw, *stored) } else { String::new() };
            let bar = self.colors.success(&ratio_bar(*stored, total, BAR_WIDTH));
            let stored = bytes_text(*stored);
            self.line(&format!("  {name:<width$} {stored:>9} {percent:>5.1} % {ratio:>7}  {bar}"));
        }
    }

    /// Adds the size of each kind of section over all pages, and of the tables in the block's tail.
    fn add_sections(&mut self, inspection: &Inspection) {
        self.title("space");
        let mut sections: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
        for section in inspection.pages.iter().flat_map(|page| &page.sections) {
            let (stored, raw) = sections.entry(group_name(section)).or_default();
            *stored += section.stored_bytes;
            *raw += section.raw_bytes;
        }
        let mut parts: Vec<Part> =
            sections.into_iter().map(|(name, (stored, raw))| (name.to_owned(), stored, raw)).collect();
        let [index, runs, directory, facts] = inspection.tail_parts;
        let tables = [("label index", index), ("run table", runs), ("page directory", directory + facts)];
        parts.extend(tables.map(|(name, stored)| (name.to_owned(), stored, 0)));
        parts.retain(|(_, stored, _)| *stored > 0);
        parts.sort_by_key(|(_, stored, _)| std::cmp::Reverse(*stored));
        self.add_parts(&parts, inspection.meta.size_bytes);
    }

    fn add_streams(&mut self, inspection: &Inspection) {
        self.title("streams");
        let largest = inspection.streams.first().map_or(0, |stream| stream.bytes);
        for stream in inspection.streams.iter().take(self.options.streams) {
            let bar = ratio_bar(stream.bytes, largest, BAR_WIDTH);
            let bar = self.colors.success(&format!("{bar:<BAR_WIDTH$}"));
            let rows = grouped(stream.rows);
            let bytes = bytes_text(stream.bytes);
            let labels = self.colors.stream(&truncated(&stream.labels.to_string(), LABELS_WIDTH_MAX));
            self.line(&format!("  {bytes:>9} {rows:>10} rows  {bar} {labels}"));
        }
        self.add_omitted(inspection.streams.len(), self.options.streams, "--streams");
    }

    fn add_pages(&mut self, inspection: &Inspection) {
        self.title("pages");
        let heading = "   no kind     runs    rows     stored      raw   ratio  time range";
        self.line(&self.colors.dim(heading));
        for (number, page) in inspection.pages.iter().enumerate().take(self.options.pages) {
            let length = Period(page.max_ns.saturating_sub(page.min_ns) / 1_000_000 * 1_000_000);
            self.line(&format!(
                "  {number:>3} {:<7} {:>5} {:>7}  {:>9} {:>8} {:>7}  {} + {length}",
                page.kind.as_str(),
                page.runs,
                page.rows,
                bytes_text(page.stored_bytes),
                bytes_text(page.raw_bytes),
                ratio(page.raw_bytes, page.stored_bytes),
                time_text(page.min_ns),
            ));
        }
        self.add_omitted(inspection.pages.len(), self.options.pages, "--pages");
    }

    fn add_page(&mut self, block: &InspectedBlock) {
        let InspectedBlock { inspection, page_number: number, page: body } = block;
        let Some(page) = inspection.pages.get(*number) else { return };
        let max = self.options.templates;
        self.title(&format!("page {number}: sections"));
        let mut sections: Vec<Part> = body
            .sections
            .iter()
            .filter(|section| section.stored_bytes > 0)
            .map(|section| {
                (format!("{} ({})", section.name, section.codec), section.stored_bytes, section.raw_bytes)
            })
            .collect();
        sections.sort_by_key(|(_, stored, _)| std::cmp::Reverse(*stored));
        let count = sections.len();
        sections.truncate(max);
        self.add_parts(&sections, page.stored_bytes);
        self.add_omitted(count, max, "--templates");
        if body.templates.is_empty() {
            return;
        }
        self.title(&format!("page {number}: templates"));
        for template in body.templates.iter().take(max) {
            let percent = 100.0 * f64::from(template.rows) / page.rows.max(1) as f64;
            let text = truncated(&template.text.escape_debug().to_string(), TEMPLATE_WIDTH_MAX);
            let text = self.colored_slots(&text);
            self.line(&format!("  {:>7} {percent:>5.1} %  {text}", template.rows));
        }
        self.add_omitted(body.templates.len(), max, "--templates");
        self.title(&format!("page {number}: columns"));
        self.add_columns(&body.columns, page.stored_bytes);
    }

    fn add_columns(&mut self, columns: &[ColumnStats], page_bytes: u64) {
        let heading =
            "  text before the value         encoding     values  distinct    stored      raw   ratio";
        self.line(&self.colors.dim(heading));
        for column in columns.iter().take(self.options.templates) {
            let indent = "  ".repeat(column.depth as usize);
            let name = match column.name.as_str() {
                "" => "(start)".to_owned(),
                name if name.trim().is_empty() => "(space)".to_owned(),
                name => name.escape_debug().to_string(),
            };
            let name = format!("{indent}{name}");
            let distinct = column.distinct.map_or_else(String::new, |distinct| distinct.to_string());
            self.line(&format!(
                "  {name:<29} {:<10} {:>8} {distinct:>9} {:>9} {:>8} {:>7}  {}",
                column.encoding,
                column.values,
                bytes_text(column.stored_bytes),
                bytes_text(column.raw_bytes),
                ratio(column.raw_bytes, column.stored_bytes),
                self.colors.success(&ratio_bar(column.stored_bytes, page_bytes, BAR_WIDTH)),
            ));
        }
        self.add_omitted(columns.len(), self.options.templates, "--templates");
    }

    /// Adds the number of entries that a list leaves out, and the option that shows them.
    fn add_omitted(&mut self, count: usize, shown: usize, option: &str) {
        if count > shown {
            let hint = format!("  {} more; use {option} {count} to see all", count - shown);
            self.line(&self.colors.dim(&hint));
        }
    }

    /// Colors the slots of a template.
    fn colored_slots(&self, template: &str) -> String {
        const SLOTS: [&str; 7] =
            ["<integer>", "<delta>", "<hex>", "<dictionary>", "<raw>", "<fixed>", "<table>"];
        SLOTS.iter().fold(template.to_owned(), |text, slot| text.replace(slot, &self.colors.warning(slot)))
    }
}

/// Name under which a section is summed up.
fn group_name(section: &InspectedSection) -> &str {
    if section.kind == model::SectionKind::Metadata {
        "metadata"
    } else if section.name.starts_with("numbers ") {
        "numbers"
    } else {
        &section.name
    }
}

/// Compression ratio, such as `12.3×`.
fn ratio(raw: u64, stored: u64) -> String {
    if stored == 0 { String::new() } else { format!("{:.1}×", raw as f64 / stored as f64) }
}

fn truncated(text: &str, width: usize) -> String {
    match text.char_indices().nth(width) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
