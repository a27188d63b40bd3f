//! The compact terminal layout for log lines. Common labels are printed once, and each line shows its time, level, remaining stream labels
//! and message.

use super::{LABELS_WIDTH_MAX, Line};
use crate::terminal::Colors;
use jiff::tz::TimeZone;
use model::Labels;
use model::log_fields::LEVEL_LABELS;
use model::log_level::LogLevel;

pub struct CompactLayout {
    has_labels: bool,
    colors: Colors,
    zone: TimeZone,
    /// The stream labels shared by all lines so far. This set only shrinks, so a tail rarely has to print it again.
    common: Option<Labels>,
    labels_width: usize,
}

impl CompactLayout {
    pub fn new(has_labels: bool, colors: Colors, zone: TimeZone) -> Self {
        Self { has_labels, colors, zone, common: None, labels_width: 0 }
    }

    /// The rows for the next lines, after a heading if these lines change the common labels.
    pub fn rows(&mut self, lines: &[Line]) -> Vec<String> {
        let streams: Vec<_> = lines.iter().map(|line| self.stream_labels(line)).collect();
        let Some(first) = self.common.as_ref().or(streams.first()) else { return Vec::new() };
        let common = Labels::from_pairs(
            first.iter().filter(|(name, value)| streams.iter().all(|stream| stream.get(name) == Some(value))),
        );
        let is_news = self.common.as_ref().map_or(!common.is_empty(), |before| *before != common);
        let heading = is_news.then(|| self.colors.dim(&format!("common labels: {common}")));
        let own: Vec<_> = streams.iter().map(|stream| differing_text(stream, &common)).collect();
        let widths = own.iter().map(|text| text.chars().count().min(LABELS_WIDTH_MAX));
        self.labels_width = widths.fold(self.labels_width, usize::max);
        self.common = Some(common);
        heading.into_iter().chain(lines.iter().zip(&own).map(|(line, own)| self.row(line, own))).collect()
    }

    fn stream_labels(&self, line: &Line) -> Labels {
        let is_shown = |(name, value): &(&str, &str)| {
            let is_level = LEVEL_LABELS.contains(name) && value.eq_ignore_ascii_case(level_of(line));
            self.has_labels
                && !is_level
                && !line.metadata.iter().chain(&line.parsed).any(|other| other == name)
        };
        Labels::from_pairs(line.labels.iter().filter(is_shown))
    }

    fn row(&self, line: &Line, labels: &str) -> String {
        let time = jiff::Timestamp::from_nanosecond(line.ts_ns.into()).unwrap_or_default();
        let time = time.to_zoned_datetime(self.zone.clone()).strftime("%F %T%.3f").to_string();
        let level = format!("{:<5}", level_of(line).to_uppercase());
        let level = match LogLevel::of_value(level_of(line).as_bytes()) {
            Some(LogLevel::Error | LogLevel::Critical | LogLevel::Fatal) => self.colors.error(&level),
            Some(LogLevel::Warn) => self.colors.warning(&level),
            _ => self.colors.dim(&level),
        };
        let labels = match self.labels_width {
            0 => String::new(),
            width => self.colors.of(labels, &format!("{labels:<width$} ")),
        };
        // A line that a stage could not parse may pass later filters, so the user must see its error.
        let error = line.labels.get("__error__").map(|error| self.colors.warning(&format!("[{error}] ")));
        let exception = exception_of(line).map(|text| self.colors.error(&format!(" {text}")));
        let [error, exception] = [error, exception].map(Option::unwrap_or_default);
        format!("{} {level} {labels}{error}{}{exception}", self.colors.dim(&time), line.shown_text())
    }
}

/// Type and first line of the message of an exception in the attributes, which this layout does not show otherwise.
fn exception_of(line: &Line) -> Option<String> {
    let parts = ["exception_type", "exception_message"].into_iter();
    let parts = parts.filter_map(|name| line.labels.get(name)?.lines().next());
    let parts = Vec::from_iter(parts.filter(|part| !line.text.contains(part)));
    (!parts.is_empty()).then(|| parts.join(": "))
}

fn level_of(line: &Line) -> &str {
    LEVEL_LABELS
        .iter()
        .filter_map(|name| line.labels.get(name))
        .find(|level| *level != "unknown")
        .unwrap_or("-")
}

fn differing_text(stream: &Labels, common: &Labels) -> String {
    let own = stream.iter().filter(|(name, _)| common.get(name).is_none());
    own.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_labels_are_shown_once_and_again_when_a_new_stream_lacks_one() {
        let line = |app, pod| Line {
            ts_ns: 1_500_000_000,
            labels: Labels::from_pairs([
                ("app", app),
                ("pod", pod),
                ("detected_level", "warn"),
                ("trace_id", "1"),
            ]),
            metadata: vec!["detected_level".to_owned(), "trace_id".to_owned()],
            parsed: Vec::new(),
            text: "slow".to_owned(),
        };
        let mut layout = CompactLayout::new(true, Colors::none(), TimeZone::UTC);
        let batches =
            [vec![], vec![line("a", "x"), line("a", "yy")], vec![line("a", "z")], vec![line("b", "x")]];
        assert_eq!(
            batches.map(|lines| layout.rows(&lines)).concat(),
            [
                r#"common labels: {app="a"}"#,
                "1970-01-01 00:00:01.500 WARN  pod=x  slow",
                "1970-01-01 00:00:01.500 WARN  pod=yy slow",
                "1970-01-01 00:00:01.500 WARN  pod=z  slow",
                "common labels: {}",
                "1970-01-01 00:00:01.500 WARN  app=b pod=x slow",
            ]
        );
        let mut bare = CompactLayout::new(false, Colors::none(), TimeZone::UTC);
        assert_eq!(bare.rows(&[line("a", "x"), line("b", "x")]), ["1970-01-01 00:00:01.500 WARN  slow"; 2]);
        let pairs = [("event_name", "pay"), ("exception_type", "Timeout"), ("exception_message", "a\nb")];
        let event = Line { labels: Labels::from_pairs(pairs), text: String::new(), ..line("a", "x") };
        assert_eq!(bare.rows(&[event]), ["1970-01-01 00:00:01.500 -     pay Timeout: a"]);
    }
}
