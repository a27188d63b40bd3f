//! The queries of panels, annotations and variables. The whole document is searched, so that all of Grafana's schemas work.

use super::needs::Needs;
use super::{Kind, Place, Query};
use base::{Error, Result};
use dashboards::Entry;
use query::join::Language;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;

const QUERIES_MAX: usize = 5000;
const LEGEND_LABELS_MAX: usize = 50;
const TITLE_CHARS_MAX: usize = 200;

#[derive(Default)]
struct Contents<'a> {
    /// Title of the panel, text, language and legend.
    queries: Vec<(&'a str, String, Option<Language>, &'a str)>,
    variables: BTreeMap<String, String>,
}

/// The queries in the dashboard `content`.
pub(super) fn queries(entry: &Entry, content: &[u8]) -> Result<Vec<Query>> {
    let invalid = |problem: String| Error::invalid(format!("the dashboard {:?} {problem}", entry.name));
    let document: Value =
        serde_json::from_slice(content).map_err(|error| invalid(format!("cannot be read: {error}")))?;
    let mut contents = Contents::default();
    contents.visit(&document, "", None);
    if contents.queries.len() > QUERIES_MAX {
        return Err(invalid(format!("has more than {QUERIES_MAX} queries")));
    }
    let variables = Some(Arc::new(contents.variables));
    let queries = contents.queries.into_iter().map(|(title, text, language, legend)| {
        let name = entry.summary.title.clone();
        let location = entry.name.clone();
        let part = title.chars().take(TITLE_CHARS_MAX).collect();
        Query {
            place: Place { kind: Kind::Dashboard, name, location, part },
            text,
            language,
            variables: variables.clone(),
            result: Needs::named(legend_labels(legend)),
        }
    });
    Ok(queries.collect())
}

/// Returns the labels in a legend such as `{{job}}: {{ pod }}`.
fn legend_labels(legend: &str) -> Vec<String> {
    let names = legend.split("{{").skip(1).filter_map(|rest| rest.split_once("}}"));
    names.take(LEGEND_LABELS_MAX).map(|(name, _)| name.trim().to_owned()).collect()
}

impl<'a> Contents<'a> {
    /// Searches `value` recursively for queries and for the current values of variables. `title` and
    /// `language` are inherited from the enclosing objects. An object with its own data source does not
    /// inherit the language.
    fn visit(&mut self, value: &'a Value, title: &'a str, language: Option<Language>) {
        let Value::Object(members) = value else {
            return value.as_array().into_iter().flatten().for_each(|item| self.visit(item, title, language));
        };
        let text = |key: &str| value[key].as_str().map(str::trim).filter(|text| !text.is_empty());
        let title = text("title").or(text("name")).unwrap_or(title);
        let language = match value["datasource"]["type"].as_str().or(text("group")).or(text("kind")) {
            Some("prometheus") => Some(Language::PromQl),
            Some("loki") => Some(Language::LogQl),
            Some("tempo") => Some(Language::TraceQl),
            _ => language.filter(|_| value["datasource"].is_null()),
        };
        let current = &value["current"]["value"];
        if let (Some(name), Some(current)) = (text("name"), current.as_str().or(current[0].as_str())) {
            self.variables.insert(name.to_owned(), current.to_owned());
        }
        let query = text("query").or(text("__legacyStringValue")).unwrap_or_default();
        let argument =
            |function: &str| query.strip_prefix(function)?.trim_start().strip_prefix('(')?.strip_suffix(')');
        // The forms of a query, in order: an expression or `query_result(…)`, `label_values(…)`, a Loki
        // variable with a stream and a label, a search from Tempo's form (which has no text), and TraceQL
        // text.
        let found = if let Some(expr) = text("expr").or(argument("query_result")) {
            Some((expr.to_owned(), language))
        } else if argument("label_values").is_some() {
            Some((query.to_owned(), language))
        } else if let (Some(stream), Some(label)) = (text("stream"), text("label")) {
            Some((format!("label_values({stream}, {label})"), Some(Language::LogQl)))
        } else if text("queryType") == Some("traceqlSearch") {
            Some((String::new(), Some(Language::TraceQl)))
        } else if query.starts_with(['{', '('])
            && language.map_or(members.contains_key("refId"), |one| one == Language::TraceQl)
        {
            Some((query.to_owned(), Some(Language::TraceQl)))
        } else {
            None
        };
        let legend = text("legendFormat").unwrap_or_default();
        match found {
            Some((text, language)) => self.queries.push((title, text, language, legend)),
            None => members.values().for_each(|member| self.visit(member, title, language)),
        }
    }
}
