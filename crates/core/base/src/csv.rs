//! Cells of CSV (RFC 4180) that no spreadsheet runs as a formula.

/// Characters that begin a formula, also in their full-width forms.
const FORMULA_STARTS: &str = "=+-@＝＋－＠";

/// Characters after which a spreadsheet may begin a cell. In many locales it splits at semicolons, and then ignores the quotes.
const SEPARATORS: &str = ";\t\r\n";

/// Which cells stand in quotes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quotes {
    /// Every cell.
    Always,
    /// Cells with a comma, a quote or a line break.
    IfNeeded,
}

/// Formats a cell, with an apostrophe wherever a spreadsheet could see the start of a formula. Negative numbers stay numbers.
pub fn cell(text: &str, quotes: Quotes) -> String {
    let is_negative_number = text.starts_with('-') && text.parse::<f64>().is_ok_and(f64::is_finite);
    let mut safe = String::with_capacity(text.len());
    let mut is_start = !is_negative_number;
    for c in text.chars() {
        if is_start && FORMULA_STARTS.contains(c) {
            safe.push('\'');
        }
        safe.push(c);
        is_start = SEPARATORS.contains(c) || (is_start && (c.is_whitespace() || c == '"'));
    }
    let is_quoted = quotes == Quotes::Always || safe.contains(['"', ',', '\n', '\r']);
    if is_quoted { format!("\"{}\"", safe.replace('"', "\"\"")) } else { safe }
}

#[cfg(test)]
mod tests;
