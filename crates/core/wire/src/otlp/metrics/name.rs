//! Names of translated metrics and labels, by the rules of Prometheus' OTLP translator
//! (`github.com/prometheus/otlptranslator`).
//!
//! Characters other than ASCII letters, digits and `_` (and `:` in names of metrics) become `_`. Unit and
//! type are appended to names of metrics. For example, the counter `http.server.sent` with the unit `By`
//! becomes `http_server_sent_bytes_total`.

use std::borrow::Cow;

/// Suffix that tells the type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TypeSuffix {
    /// `_total`, for counters.
    Total,
    /// `_ratio` if the unit is 1, for gauges.
    Ratio,
    /// No suffix, for other types.
    None,
}

impl TypeSuffix {
    fn text(self, unit: &str) -> Option<&'static str> {
        match self {
            Self::Total => Some("total"),
            Self::Ratio if unit == "1" => Some("ratio"),
            Self::Ratio | Self::None => None,
        }
    }
}

/// Units in the notation of UCUM and their names in metrics.
const UNITS: [(&str, &str); 26] = [
    ("d", "days"),
    ("h", "hours"),
    ("min", "minutes"),
    ("s", "seconds"),
    ("ms", "milliseconds"),
    ("us", "microseconds"),
    ("ns", "nanoseconds"),
    ("By", "bytes"),
    ("KiBy", "kibibytes"),
    ("MiBy", "mebibytes"),
    ("GiBy", "gibibytes"),
    ("TiBy", "tibibytes"),
    ("KBy", "kilobytes"),
    ("MBy", "megabytes"),
    ("GBy", "gigabytes"),
    ("TBy", "terabytes"),
    ("m", "meters"),
    ("V", "volts"),
    ("A", "amperes"),
    ("J", "joules"),
    ("W", "watts"),
    ("g", "grams"),
    ("Cel", "celsius"),
    ("Hz", "hertz"),
    ("1", ""),
    ("%", "percent"),
];

/// Units after a `/` and their names in metrics.
const UNITS_PER: [(&str, &str); 7] = [
    ("s", "second"),
    ("m", "minute"),
    ("h", "hour"),
    ("d", "day"),
    ("w", "week"),
    ("mo", "month"),
    ("y", "year"),
];

/// Name of the translated metric. Unit and type are appended if `has_suffixes`. `None` when no letter or digit remains.
pub(super) fn metric_name(
    name: &[u8],
    unit: &[u8],
    type_suffix: TypeSuffix,
    has_suffixes: bool,
) -> Option<String> {
    let name = String::from_utf8_lossy(name);
    let allowed = if has_suffixes { ":" } else { ":_" };
    let mut tokens: Vec<Cow<'_, str>> = split(&name, allowed).map(Cow::Borrowed).collect();
    if has_suffixes {
        let unit = String::from_utf8_lossy(unit);
        add_unit(&mut tokens, &unit);
        if let Some(suffix) = type_suffix.text(&unit) {
            // Move the suffix to the end if the name already contains it elsewhere.
            tokens.retain(|token| token != suffix);
            tokens.push(suffix.into());
        }
    }
    let mut out = tokens.join("_");
    if out.starts_with(|first: char| first.is_ascii_digit()) {
        out.insert(0, '_');
    }
    out.contains(|c| c != '_').then_some(out)
}

/// Like [`metric_name`], but keeps all characters of the name. Unit and type are appended if `has_suffixes`.
pub(super) fn utf8_metric_name(
    name: &[u8],
    unit: &[u8],
    type_suffix: TypeSuffix,
    has_suffixes: bool,
) -> Option<String> {
    let name = String::from_utf8_lossy(name);
    let unit = String::from_utf8_lossy(unit);
    let mut suffixes = Vec::new();
    if has_suffixes {
        add_unit(&mut suffixes, &unit);
        suffixes.extend(type_suffix.text(&unit).map(Cow::Borrowed));
    }
    // Strip the suffixes that the name already ends with, so that they are not appended twice.
    let stem = suffixes
        .iter()
        .rev()
        .fold(&*name, |name, suffix| name.strip_suffix(&format!("_{suffix}")).unwrap_or(name));
    (!name.is_empty())
        .then(|| suffixes.iter().fold(stem.to_owned(), |name, suffix| format!("{name}_{suffix}")))
}

/// Whether the translation would leave nothing of `name`, or of one of its words, so that different names could become the same.
pub(super) fn loses_word(name: &[u8]) -> bool {
    let is_lost = |word: &[u8]| !word.is_empty() && !word.iter().any(u8::is_ascii_alphanumeric);
    let is_separator = |byte: &u8| byte.is_ascii() && !byte.is_ascii_alphanumeric();
    is_lost(name) || (!name.is_ascii() && name.split(is_separator).any(is_lost))
}

/// Splits a name at all characters but letters, digits and `allowed`.
fn split<'n>(name: &'n str, allowed: &'static str) -> impl Iterator<Item = &'n str> {
    let parts = name.split(move |c: char| !c.is_ascii_alphanumeric() && !allowed.contains(c));
    parts.filter(|part| !part.is_empty())
}

/// Appends the unit, such as `seconds` or `bytes_per_second`, unless the name contains it.
fn add_unit(tokens: &mut Vec<Cow<'_, str>>, unit: &str) {
    let (main, per) = unit.split_once('/').unwrap_or((unit, ""));
    let main = unit_name(main, &UNITS);
    if !main.is_empty() && !tokens.iter().any(|token| *token == main) {
        tokens.push(main.into());
    }
    let per = unit_name(per, &UNITS_PER);
    if !per.is_empty() {
        tokens.push(format!("per_{per}").into());
    }
}

/// Name of a unit from the table `names`. An unknown unit is used as its own name. A unit in braces is only an annotation, and gives an
/// empty name.
fn unit_name(unit: &str, names: &[(&str, &'static str)]) -> String {
    let unit = unit.trim();
    if unit.contains(['{', '}']) {
        return String::new();
    }
    match names.iter().find(|(symbol, _)| *symbol == unit) {
        Some((_, name)) => (*name).to_owned(),
        None => split(unit, ":").collect::<Vec<_>>().join("_"),
    }
}

/// Name of the label for an attribute. A name that begins with a digit gets the prefix `key_`, one that begins with a single
/// `_` gets `key`. `None` when no letter or digit remains.
pub(super) fn label_name(name: &[u8], keeps_utf8: bool) -> Option<Cow<'_, [u8]>> {
    if keeps_utf8 && !name.is_empty() && str::from_utf8(name).is_ok() {
        return Some(Cow::Borrowed(name));
    }
    let is_valid = name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
    if is_valid && name.first().is_some_and(u8::is_ascii_alphabetic) {
        return Some(Cow::Borrowed(name));
    }
    let text = String::from_utf8_lossy(name);
    let mut out: Vec<u8> =
        text.chars().map(|c| if c.is_ascii_alphanumeric() { c as u8 } else { b'_' }).collect();
    let prefix: &[u8] = match out.as_slice() {
        [b'0'..=b'9', ..] => b"key_",
        [b'_', b'_', ..] => b"",
        [b'_', ..] => b"key",
        _ => b"",
    };
    out.splice(0..0, prefix.iter().copied());
    out.iter().any(|byte| *byte != b'_').then_some(Cow::Owned(out))
}
