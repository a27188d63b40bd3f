//! Collects rows, and prints them at the end as Markdown tables with the rows that need attention. Progress goes to standard error.

use crate::figures::{Figures, Reference};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// Largest accepted cost, as a multiple of the baseline's.
const CHANGE_MAX: f64 = 1.1;
/// Largest accepted cost of a query that Grafana writes, as a multiple of its plain equivalent.
const FORM_RATIO_MAX: f64 = 2.0;
const COLUMNS: [&str; 8] =
    ["row", "unit", "Trefoil", "compared with", "ratio", "baseline", "ratio to baseline", "note"];
/// Positions of the columns that exist only with a baseline.
const BASELINE_COLUMNS: std::ops::Range<usize> = 5..7;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Table {
    Logs,
    Metrics,
    Traces,
    AllSignals,
    RealLogs,
    RealTraces,
}

impl Table {
    fn title(self) -> &'static str {
        match self {
            Self::Logs => "Logs",
            Self::Metrics => "Metrics",
            Self::Traces => "Traces",
            Self::AllSignals => "All signals",
            Self::RealLogs => "Real logs",
            Self::RealTraces => "Real traces",
        }
    }
}

struct Row {
    name: String,
    unit: &'static str,
    figures: Figures,
    note: String,
}

impl Row {
    fn cells(&self) -> [String; COLUMNS.len()] {
        let Figures { own, reference, ratio, baseline, change, .. } = self.figures;
        let [own, reference, baseline] = [Some(own), reference, baseline].map(cost_cell);
        let [name, note] = [&self.name, &self.note].map(|text| text.replace('|', "\\|"));
        [name, self.unit.to_owned(), own, reference, ratio_cell(ratio), baseline, ratio_cell(change), note]
    }
}

/// The content of a table.
#[derive(Default)]
struct Section {
    /// Sentences about the data and the peer.
    descriptions: Vec<String>,
    rows: Vec<Row>,
}

pub struct Report {
    selection: regex::Regex,
    has_baseline: bool,
    sections: RefCell<BTreeMap<Table, Section>>,
    missing: RefCell<BTreeSet<String>>,
}

impl Report {
    pub fn new(selection: regex::Regex, has_baseline: bool) -> Self {
        Self { selection, has_baseline, sections: RefCell::default(), missing: RefCell::default() }
    }

    pub fn wants(&self, name: &str) -> bool {
        self.selection.is_match(name)
    }

    /// Adds a sentence above `table`.
    pub fn describe(&self, table: Table, sentence: &str) {
        eprintln!("{}: {sentence}", table.title());
        self.sections.borrow_mut().entry(table).or_default().descriptions.push(format!("{sentence}."));
    }

    /// Adds a row if `--rows` selects it.
    pub fn row(&self, table: Table, name: &str, unit: &'static str, figures: Figures, note: &str) {
        if self.wants(name) {
            self.summary(table, name, unit, figures, note);
        }
    }

    /// Adds a row that sums up selected rows.
    pub fn summary(&self, table: Table, name: &str, unit: &'static str, figures: Figures, note: &str) {
        let row = Row { name: name.to_owned(), unit, figures, note: note.to_owned() };
        eprintln!("  {}", self.markdown(row.cells()));
        self.sections.borrow_mut().entry(table).or_default().rows.push(row);
    }

    pub fn missing(&self, what: String) {
        eprintln!("  MISSING: {what}");
        self.missing.borrow_mut().insert(what);
    }

    /// Prints the report, and returns the number of its rows.
    pub fn finish(&self) -> usize {
        let sections = self.sections.borrow();
        for (table, section) in sections.iter().filter(|(_, section)| !section.rows.is_empty()) {
            println!("\n### {}\n", table.title());
            if !section.descriptions.is_empty() {
                println!("{}\n", section.descriptions.join(" "));
            }
            println!("{}", self.markdown(COLUMNS.map(str::to_owned)));
            println!("{}", self.markdown(COLUMNS.map(|_| "---".to_owned())).replace(' ', ""));
            section.rows.iter().for_each(|row| println!("{}", self.markdown(row.cells())));
        }
        self.print_findings();
        self.missing.borrow().iter().for_each(|what| println!("\nMISSING: {what}"));
        sections.values().map(|section| section.rows.len()).sum()
    }

    /// Number of rows that cost over a tenth more than in the baseline.
    pub fn regressions(&self) -> usize {
        let is_worse = |row: &&Row| row.figures.change.is_some_and(|change| change > CHANGE_MAX);
        self.sections.borrow().values().flat_map(|section| &section.rows).filter(is_worse).count()
    }

    fn markdown(&self, cells: [String; COLUMNS.len()]) -> String {
        let mut cells = Vec::from(cells);
        if !self.has_baseline {
            cells.drain(BASELINE_COLUMNS);
        }
        format!("| {} |", cells.join(" | "))
    }

    fn print_findings(&self) {
        let has_forms =
            |section: &Section| section.rows.iter().any(|row| row.figures.kind == Reference::PlainForm);
        if self.sections.borrow().values().any(has_forms) {
            self.print_list("Forms that cost more than twice their plain equivalent", |figures| {
                let ratio = figures.ratio.filter(|_| figures.kind == Reference::PlainForm)?;
                (ratio > FORM_RATIO_MAX).then(|| format!("{ratio:.2} times"))
            });
        }
        if self.has_baseline {
            self.print_list("Rows that cost over a tenth more than in the baseline", |figures| {
                figures
                    .change
                    .filter(|change| *change > CHANGE_MAX)
                    .map(|change| format!("{change:.2} times"))
            });
            self.print_list("Rows that were ahead of the peer and fell behind", |figures| {
                let (before, now) = figures.baseline_ratio.zip(figures.ratio)?;
                let fell_behind = figures.kind == Reference::Peer && before < 1.0 && now > 1.0;
                fell_behind.then(|| format!("from {before:.2} to {now:.2} times the peer's cost"))
            });
        }
    }

    /// Lists the rows for which there is a `finding`.
    fn print_list(&self, title: &str, finding: impl Fn(&Figures) -> Option<String>) {
        let mut items = Vec::new();
        for (table, section) in self.sections.borrow().iter() {
            let item =
                |row: &Row| Some(format!("- {}, {}: {}", table.title(), row.name, finding(&row.figures)?));
            items.extend(section.rows.iter().filter_map(item));
        }
        if items.is_empty() {
            println!("\n{title}: none.");
        } else {
            println!("\n{title}:\n\n{}", items.join("\n"));
        }
    }
}

/// Formats a cost with about three digits.
fn cost_cell(cost: Option<f64>) -> String {
    cost.map_or("-".to_owned(), |cost| {
        let decimals = [10.0, 100.0].iter().filter(|limit| cost < **limit).count();
        format!("{cost:.decimals$}")
    })
}

pub fn ratio_cell(ratio: Option<f64>) -> String {
    ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}"))
}
