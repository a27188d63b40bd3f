//! Rows of the printed report.

/// A measured value with its unit.
pub struct Row {
    name: String,
    unit: &'static str,
    value: f64,
    note: String,
}

impl Row {
    pub fn new(name: impl Into<String>, unit: &'static str, value: f64) -> Self {
        Self { name: name.into(), unit, value, note: String::new() }
    }

    pub fn with_note(mut self, note: String) -> Self {
        self.note = note;
        self
    }

    pub fn print(&self) {
        println!("  {:<42} {:>10.3} {:<12} {}", self.name, self.value, self.unit, self.note);
    }
}
