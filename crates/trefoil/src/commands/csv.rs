//! Prints CSV to standard output, with cells formatted as in the UI's downloads.

use super::lines::Line;
use base::csv::{Quotes, cell};
use model::Labels;
use model::time::rfc3339;
use std::collections::BTreeSet;

/// Prints one record.
pub fn print_row<T: AsRef<str>>(cells: impl IntoIterator<Item = T>) {
    println!("{}", row(cells));
}

fn row<T: AsRef<str>>(cells: impl IntoIterator<Item = T>) -> String {
    Vec::from_iter(cells.into_iter().map(|text| cell(text.as_ref(), Quotes::IfNeeded))).join(",")
}

/// Columns for labels, beside the columns that the output has anyway.
pub struct LabelColumns(BTreeSet<String>);

impl LabelColumns {
    /// A column for each name in `sets`.
    pub fn of<'l>(sets: impl Iterator<Item = &'l Labels>) -> Self {
        Self(sets.flat_map(Labels::iter).map(|(name, _)| name.to_owned()).collect())
    }

    /// Returns the column titles. A name that is `taken` gets the suffix `_extracted`, as a repeated label
    /// does in LogQL, as often as needed to make it unique.
    pub fn titles(&self, taken: &[&str]) -> Vec<String> {
        let title = |name: &String| {
            let mut title = name.clone();
            while taken.contains(&&*title) || title != *name && self.0.contains(&title) {
                title += "_extracted";
            }
            title
        };
        self.0.iter().map(title).collect()
    }

    pub fn cells<'l>(&'l self, labels: &'l Labels) -> impl Iterator<Item = &'l str> {
        self.0.iter().map(|name| labels.get(name).unwrap_or_default())
    }
}

/// Columns of log lines. Lines are printed as they arrive, so the first ones decide the columns, and labels that appear only later
/// share the last column.
pub struct LineColumns {
    has_labels: bool,
    /// `None` before the first line.
    labels: Option<LabelColumns>,
}

impl LineColumns {
    const OWN_TITLES: [&str; 3] = ["time", "line", "other_labels"];

    pub fn new(has_labels: bool) -> Self {
        Self { has_labels, labels: None }
    }

    /// The records of the next lines, after the heading if they are the first.
    pub fn rows(&mut self, lines: &[Line]) -> Vec<String> {
        if lines.is_empty() {
            return Vec::new();
        }
        let mut rows = Vec::new();
        let has_labels = self.has_labels;
        let columns = self.labels.get_or_insert_with(|| {
            let columns = LabelColumns::of(lines.iter().filter(|_| has_labels).map(|line| &line.labels));
            let [time, line, others] = Self::OWN_TITLES;
            let titles = columns.titles(&Self::OWN_TITLES);
            let titles = titles.iter().map(String::as_str).chain(has_labels.then_some(others));
            rows.push(row([time, line].into_iter().chain(titles)));
            columns
        });
        for line in lines {
            let others =
                Labels::from_pairs(line.labels.iter().filter(|(name, _)| !columns.0.contains(*name)));
            let others = if others.is_empty() { String::new() } else { others.to_string() };
            let time = rfc3339(line.ts_ns);
            let labels = columns.cells(&line.labels).chain(has_labels.then_some(others.as_str()));
            rows.push(row([time.as_str(), line.text.as_str()].into_iter().chain(labels)));
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_and_are_no_formulas() {
        let cells = ["a", "a,\"b\"\n", "=1+1", "-1.5", "-x", "-Inf", ""];
        assert_eq!(row(cells), "a,\"a,\"\"b\"\"\n\",'=1+1,-1.5,'-x,'-Inf,");
    }

    #[test]
    fn labels_of_later_pages_are_kept() {
        let line = |pairs: &[(&str, &str)]| Line {
            ts_ns: 0,
            labels: Labels::from_pairs(pairs.iter().copied()),
            metadata: Vec::new(),
            parsed: Vec::new(),
            text: "paid".to_owned(),
        };
        let pages =
            [vec![], vec![line(&[("app", "a")]), line(&[("time", "9")])], vec![line(&[("pod", "p")])]];
        let mut columns = LineColumns::new(true);
        assert_eq!(
            pages.map(|lines| columns.rows(&lines)).concat(),
            [
                "time,line,app,time_extracted,other_labels",
                "1970-01-01T00:00:00Z,paid,a,,",
                "1970-01-01T00:00:00Z,paid,,9,",
                r#"1970-01-01T00:00:00Z,paid,,,"{pod=""p""}""#,
            ]
        );
        let bare = LineColumns::new(false).rows(&[line(&[("app", "a")])]);
        assert_eq!(bare, ["time,line", "1970-01-01T00:00:00Z,paid"]);
    }
}
