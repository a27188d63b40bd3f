//! Common formats of plain log lines: their fields, and the level that the status of an access log implies.
//!
//! A format consists of regular expressions that `| regexp` reads, so a query finds exactly the fields that are shown. The UI gets
//! the same table. Formats are recognised when lines are read. The level of an access log is not stored, because Loki's answers
//! have `unknown` for such lines, and existing alerts, retention and ingest rules select by the stored level.

mod table;

use model::go_regex::GoRegex;
use model::{Labels, ResultLine};
use serde::Serialize;
use std::sync::LazyLock;

/// The longest line that is parsed. Longer lines are assumed to be data dumps.
const LINE_BYTES_MAX: usize = 16 << 10;

/// The field with the path of a request, and the field with the route that is derived from the path.
const PATH: &str = "path";
const ROUTE: &str = "route";

/// The field with the status of a request, and the levels that its first digit implies.
const STATUS: &str = "status";
const STATUS_LEVELS: &[(&str, &str)] = &[("5", "error"), ("4", "warn"), ("", "info")];

/// The replacements that turn a path into a route, in order. They remove the query string and replace ids.
const ROUTE_REPLACEMENTS: [(&str, &str); 2] = [(r"\?.*", ""), (r"/(?:[0-9a-f-]{16,}|\d+)\b", "/{id}")];

/// A format of lines.
#[derive(Serialize)]
pub struct Format {
    /// A line has this format if the first parser matches. The other parsers add fields if they match.
    parsers: Vec<Parser>,
    /// Present for access log formats.
    #[serde(skip_serializing_if = "Option::is_none")]
    route: Option<Route>,
    /// Present for access log formats, in which ingestion detects no level.
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<LevelRule>,
}

#[derive(Serialize)]
struct Parser {
    expression: String,
    /// The stage of LogQL, without its leading `|`.
    stage: String,
    #[serde(skip)]
    compiled: std::sync::OnceLock<Option<GoRegex>>,
}

#[derive(Serialize)]
struct Route {
    replacements: [(&'static str, &'static str); 2],
    /// The LogQL stages that produce the label `route`.
    stage: String,
}

/// Gives a level to the lines that were stored without one.
#[derive(Serialize)]
struct LevelRule {
    field: &'static str,
    /// Pairs of a prefix and a level. The first prefix that matches the field's value decides the level.
    prefixes: &'static [(&'static str, &'static str)],
    /// The stages that set `detected_level`.
    stage: String,
}

/// A field of a line.
#[derive(Debug, PartialEq, Eq)]
pub struct FormatField {
    pub name: &'static str,
    pub value: String,
    /// The LogQL stages that extract the field as a label, without the leading `|`.
    pub stage: &'static str,
}

impl Parser {
    fn new(expression: &str) -> Self {
        let stage = format!("regexp `{expression}`");
        Self { expression: expression.to_owned(), stage, compiled: std::sync::OnceLock::new() }
    }

    /// Returns the non-empty capture groups as fields, or `None` if the line does not match.
    fn fields(&'static self, line: &[u8]) -> Option<Vec<FormatField>> {
        let regex = self.compiled.get_or_init(|| GoRegex::new(&self.expression).ok()).as_ref()?;
        let groups = regex.compiled().captures(line)?;
        let fields = regex.group_names().iter().enumerate().filter_map(|(at, name)| {
            let value = groups.get(at).filter(|group| !group.is_empty())?;
            let value = String::from_utf8_lossy(value.as_bytes()).into_owned();
            Some(FormatField { name: name.as_deref()?, value, stage: &self.stage })
        });
        Some(fields.collect())
    }
}

impl Route {
    fn new(parser: &Parser) -> Self {
        let route = ROUTE_REPLACEMENTS.iter().fold(format!(".{PATH}"), |text, (expression, replacement)| {
            format!("(regexReplaceAll {expression:?} {text} {replacement:?})")
        });
        let stage = format!("{} | label_format {ROUTE}=`{{{{{route}}}}}`", parser.stage);
        Self { replacements: ROUTE_REPLACEMENTS, stage }
    }

    fn of_path(path: &str) -> String {
        static COMPILED: LazyLock<[Option<GoRegex>; 2]> =
            LazyLock::new(|| ROUTE_REPLACEMENTS.map(|(expression, _)| GoRegex::new(expression).ok()));
        let mut route = path.as_bytes().to_vec();
        for (regex, (_, replacement)) in COMPILED.iter().zip(ROUTE_REPLACEMENTS) {
            if let Some(regex) = regex {
                route = regex.replace_all(&route, replacement.as_bytes()).into_owned();
            }
        }
        String::from_utf8_lossy(&route).into_owned()
    }
}

impl LevelRule {
    fn new(parser: &Parser) -> Self {
        let field = STATUS;
        let prefixes = STATUS_LEVELS;
        let mut template =
            format!(r#"{{{{if or (ne .detected_level "unknown") (not .{field})}}}}{{{{.detected_level}}}}"#);
        for (prefix, level) in prefixes {
            template += &format!("{{{{else if hasPrefix {prefix:?} .{field}}}}}{level}");
        }
        let stage = format!(
            "{} | label_format detected_level=`{template}{{{{else}}}}unknown{{{{end}}}}`",
            parser.stage
        );
        Self { field, prefixes, stage }
    }
}

/// All formats. A line has the first one that matches.
pub fn all() -> &'static [Format] {
    static ALL: LazyLock<Vec<Format>> = LazyLock::new(table::formats);
    &ALL
}

fn recognise(line: &[u8]) -> Option<(&'static Format, Vec<FormatField>)> {
    if line.len() > LINE_BYTES_MAX || line.trim_ascii_start().starts_with(b"{") {
        return None;
    }
    let (format, mut fields) =
        all().iter().find_map(|format| Some((format, format.parsers.first()?.fields(line)?)))?;
    fields.extend(format.parsers.iter().skip(1).filter_map(|parser| parser.fields(line)).flatten());
    if let (Some(route), Some(path)) = (&format.route, fields.iter().find(|field| field.name == PATH)) {
        fields.push(FormatField { name: ROUTE, value: Route::of_path(&path.value), stage: &route.stage });
    }
    Some((format, fields))
}

/// The level that the format of `line` implies. It applies only if the stored level is `unknown`.
pub fn level(line: &[u8]) -> Option<&'static str> {
    let (format, fields) = recognise(line)?;
    let rule = format.level.as_ref()?;
    let value = &fields.iter().find(|field| field.name == rule.field)?.value;
    rule.prefixes.iter().find(|(prefix, _)| value.starts_with(prefix)).map(|(_, level)| *level)
}

/// Returns the fields that the format of `line` extracts, except those that the stream labels or the metadata
/// already have.
///
/// It also edits `line`, so that [`logql::detect`] does not report false `logfmt` fields afterwards. The same
/// fields are removed from the parsed labels, and the text of an access log is cleared, because its
/// `key=value` pairs are URL parameters.
pub fn take_fields(stream: &Labels, line: &mut ResultLine) -> Vec<FormatField> {
    let Some((format, mut fields)) = recognise(&line.text) else { return Vec::new() };
    let is_taken = |name: &str| stream.get(name).or(line.metadata.get(name)).is_some();
    fields.retain(|field| !(is_taken(field.name) || (field.name == ROUTE && is_taken(PATH))));
    let is_other = |(name, _): &(&str, &str)| fields.iter().all(|field| field.name != *name);
    line.parsed = Labels::from_pairs(line.parsed.iter().filter(is_other));
    if format.route.is_some() {
        line.text.clear();
    }
    fields
}

#[cfg(test)]
mod tests;
