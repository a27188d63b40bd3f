//! Prints rows as they are measured, and at the end what was missing.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// Trefoil's cost, and that of the peer if there is one.
#[derive(Clone, Copy)]
pub struct Figures {
    pub own: f64,
    peer: Option<f64>,
    pub ratio: Option<f64>,
}

impl Figures {
    pub fn new(own: f64, peer: Option<f64>) -> Self {
        Self { own, peer, ratio: peer.map(|peer| own / peer) }
    }

    /// Figures of Trefoil's cost, which comes first, and the peer's.
    pub fn of<T>(costs: &[T], value: impl Fn(&T) -> f64) -> Self {
        Self::new(value(&costs[0]), costs.get(1).map(value))
    }

    /// The ratio is the median of those of the rounds, because other load affects both servers of a round alike.
    pub fn median(rounds: &[Self]) -> Self {
        let of = |value: fn(&Self) -> Option<f64>| median(rounds.iter().filter_map(value).collect());
        Self {
            own: of(|round| Some(round.own)).unwrap_or(f64::NAN),
            peer: of(|round| round.peer),
            ratio: of(|round| round.ratio),
        }
    }
}

pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_unstable_by(f64::total_cmp);
    Some(f64::midpoint(*values.get(values.len() / 2)?, values[(values.len() - 1) / 2]))
}

pub struct Report {
    selection: regex::Regex,
    rows: Cell<usize>,
    missing: RefCell<BTreeSet<String>>,
}

impl Report {
    pub fn new(selection: regex::Regex) -> Self {
        Self { selection, rows: Cell::default(), missing: RefCell::default() }
    }

    pub fn wants(&self, name: &str) -> bool {
        self.selection.is_match(name)
    }

    pub fn heading(&self, title: &str, peer: &str) {
        println!("\n{title}\n{:>68}{peer:>17}{:>8}", "Trefoil", "ratio");
    }

    pub fn row(&self, name: &str, unit: &str, figures: Figures, note: &str) {
        if self.wants(name) {
            let [peer, ratio] = [figures.peer, figures.ratio].map(cell);
            let row = format!("  {name:<47}{unit:<9}{:>10.2}{peer:>17}{ratio:>8}  {note}", figures.own);
            println!("{}", row.trim_end());
            self.rows.set(self.rows.get() + 1);
        }
    }

    /// Prints a row with CPU time and wall time.
    pub fn times(&self, name: &str, cpu_ms: Figures, wall_ms: Figures) {
        self.row(
            name,
            "ms CPU",
            cpu_ms,
            &format!("wall {:7.1} ms, ratio {}", wall_ms.own, cell(wall_ms.ratio)),
        );
    }

    pub fn missing(&self, what: String) {
        println!("  MISSING: {what}");
        self.missing.borrow_mut().insert(what);
    }

    /// Repeats what was missing, and returns the number of rows.
    pub fn finish(&self) -> usize {
        self.missing.borrow().iter().for_each(|what| println!("MISSING: {what}"));
        self.rows.get()
    }
}

fn cell(value: Option<f64>) -> String {
    value.map_or("-".to_owned(), |value| format!("{value:.2}"))
}
