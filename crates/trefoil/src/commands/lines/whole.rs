//! The layout of log lines in files and pipes, which keeps every label. Labels never push the message off the screen, although an
//! OpenTelemetry agent describes its process in about 900 characters.

use super::{LABELS_WIDTH_MAX, Line};
use crate::terminal::local_time_text;
use model::Labels;

/// Labels of more characters would fill a row of the screen.
const LEADING_CHARS_MAX: usize = 120;

pub struct WholeLayout {
    has_labels: bool,
    /// The labels that the rows leave out. This set only shrinks, so a tail rarely has to print it again.
    common: Option<Labels>,
    /// Width of the labels column in characters. It grows with the labels.
    labels_width: usize,
}

impl WholeLayout {
    pub fn new(has_labels: bool) -> Self {
        Self { has_labels, common: None, labels_width: 0 }
    }

    /// Leaves the labels that all lines share out of the next rows, if they are long. Returns them if `lines` change them.
    pub fn share_labels(&mut self, lines: &[Line]) -> Option<&Labels> {
        let first = lines.first().filter(|_| self.has_labels)?;
        let candidates = self.common.as_ref().unwrap_or(&first.labels).iter();
        let shared = Labels::from_pairs(
            candidates.filter(|(name, value)| lines.iter().all(|line| line.labels.get(name) == Some(value))),
        );
        let is_long = shared.to_string().chars().count() > LEADING_CHARS_MAX;
        let common = if is_long { shared } else { Labels::default() };
        let is_news = self.common.as_ref().map_or(is_long, |before| *before != common);
        self.common = Some(common);
        self.common.as_ref().filter(|_| is_news)
    }

    pub fn row(&mut self, line: &Line) -> String {
        let time = local_time_text(line.ts_ns);
        let text = line.shown_text();
        if !self.has_labels {
            return format!("{time:<30} {text}");
        }
        let is_common = |name: &str| self.common.as_ref().is_some_and(|common| common.get(name).is_some());
        let labels = Labels::from_pairs(line.labels.iter().filter(|(name, _)| !is_common(name))).to_string();
        let chars = labels.chars().count();
        if chars > LEADING_CHARS_MAX {
            return format!("{time:<30} {text} {labels}");
        }
        self.labels_width = self.labels_width.max(chars.min(LABELS_WIDTH_MAX));
        format!("{time:<30} {labels:<width$} {text}", width = self.labels_width)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_labels_are_printed_once_or_behind_the_message() {
        let line = |command: &str, order: &str| Line {
            ts_ns: 1,
            labels: Labels::from_pairs([("order", order), ("process_command", command)]),
            metadata: vec!["order".to_owned(), "process_command".to_owned()],
            parsed: Vec::new(),
            text: "placed".to_owned(),
        };
        let java = "java -Xmx1g ".repeat(20);
        let mut layout = WholeLayout::new(true);
        let lines = [line(&java, "3"), line(&java, "4")];
        assert_eq!(layout.share_labels(&lines), Some(&Labels::from_pairs([("process_command", &*java)])));
        assert!(layout.row(&lines[0]).ends_with(r#" {order="3"} placed"#));
        assert_eq!(layout.share_labels(&lines), None);

        let node = line("node", "5");
        assert_eq!(layout.share_labels(std::slice::from_ref(&node)), Some(&Labels::default()));
        assert!(layout.row(&node).ends_with(r#" {order="5", process_command="node"} placed"#));
        assert!(layout.row(&lines[0]).ends_with(&format!(" placed {}", lines[0].labels)));
        assert_eq!(WholeLayout::new(true).share_labels(&[node]), None);
    }
}
