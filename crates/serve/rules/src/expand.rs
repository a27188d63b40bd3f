//! Templates in labels and annotations of alerts.
//!
//! Templates can contain queries (`{{ query "up" }}`), which are asynchronous, while templates are executed on the
//! compute pool. So a template whose query has no result yet ends early, and is executed again with the result.

mod functions;

use crate::expression::{Ambiguous, Expression, Syntax};
use base::Clock;
use base::{Error, Result};
use model::{Labels, LabelsBuilder};
use query::promql::run::sample::Value as SampleValue;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use template::{Context, Host, Regexes, Template, Value, strings};

/// Label with the name of the alert.
pub const ALERT_NAME: &str = "alertname";

/// Label with the name of a metric.
pub const METRIC_NAME: &str = "__name__";

/// Variables that every template can use.
const VARIABLES: &str = "{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}\
    {{$externalURL := .ExternalURL}}{{$value := .Value}}";

/// Value of a series at the time of an evaluation.
#[derive(Clone, Debug, PartialEq)]
pub struct ResultSample {
    /// Labels of the series.
    pub labels: Labels,
    pub value: SampleValue,
}

/// Labels and address of this server, which templates can use.
#[derive(Clone, Debug, Default)]
pub struct External {
    /// Labels that are added to all alerts when they are sent.
    pub labels: Labels,
    /// URL under which users reach the server, without a slash at the end.
    pub url: String,
}

/// Parsed templates of an alerting rule.
#[derive(Clone, Debug)]
pub struct AlertTemplates {
    name: String,
    labels: Vec<(String, Text)>,
    annotations: Vec<(String, Text)>,
}

/// Text of a label or annotation.
#[derive(Clone, Debug)]
enum Text {
    /// Text without actions, as most are.
    Plain(String),
    Template(Box<Template>),
}

/// Labels and annotations of an alert.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AlertTexts {
    /// Labels of the alert, with its name.
    pub labels: Labels,
    /// Annotations in the order of their names.
    pub annotations: Vec<(String, String)>,
}

/// Results of the queries in templates, by their text.
#[derive(Debug, Default)]
pub struct QueryResults {
    results: BTreeMap<String, Result<Vec<ResultSample>>>,
    missing: BTreeSet<String>,
}

impl QueryResults {
    /// Adds the result of a query.
    pub fn insert(&mut self, query: String, result: Result<Vec<ResultSample>>) {
        self.results.insert(query, result);
    }

    /// Takes the queries that templates used and whose results are missing. Templates must be executed again if there
    /// are any.
    pub fn take_missing(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.missing)
    }
}

impl Host for QueryResults {
    fn query(&mut self, text: &str) -> Result<Value<'static>> {
        match self.results.get(text) {
            Some(Ok(samples)) => Ok(functions::query_result(samples)),
            Some(Err(error)) => Err(Error::new(error.kind(), error.to_string())),
            None => {
                self.missing.insert(text.to_owned());
                Err(Error::invalid("the result of the query is missing"))
            }
        }
    }
}

impl AlertTemplates {
    /// Parses the labels and annotations of the alerting rule `alert`.
    ///
    /// # Errors
    /// The text of Prometheus for the first invalid template.
    pub fn parse(
        alert: &str,
        labels: &BTreeMap<String, String>,
        annotations: &BTreeMap<String, String>,
    ) -> Result<Self> {
        let name = format!("__alert_{alert}");
        let parse = |kind: &str, texts: &BTreeMap<String, String>| {
            let texts = texts.iter().map(|(key, text)| {
                if !text.contains("{{") {
                    return Ok((key.clone(), Text::Plain(text.clone())));
                }
                let template = Template::parse(&name, &format!("{VARIABLES}{text}"), functions::ALL);
                let template = template.map_err(|error| {
                    Error::invalid(format!("{kind} {}: {error}", template::go::quote(key)))
                })?;
                Ok((key.clone(), Text::Template(Box::new(template))))
            });
            texts.collect::<Result<Vec<_>>>()
        };
        Ok(Self {
            labels: parse("label", labels)?,
            annotations: parse("annotation", annotations)?,
            name: alert.to_owned(),
        })
    }

    /// Whether an alert of the rule may have `labels`. Values that are templates are not compared.
    pub fn may_have(&self, labels: &Labels) -> bool {
        self.labels.iter().all(|(name, text)| match text {
            Text::Plain(value) => labels.get(name).unwrap_or("") == value,
            Text::Template(_) => true,
        })
    }

    /// Labels and annotations of the alert for each of `samples`, evaluated at `ts_ns`. As in Prometheus, the text of a
    /// template that fails is its error.
    pub fn expand(
        &self,
        samples: &[ResultSample],
        external: &External,
        ts_ns: i64,
        queries: &mut QueryResults,
    ) -> Vec<AlertTexts> {
        let mut regexes = Regexes::default();
        let clock = Clock::manual(ts_ns);
        let mut expand_one = |sample: &ResultSample| {
            let mut labels = LabelsBuilder::from(sample.labels.as_ref());
            labels.remove(METRIC_NAME);
            let mut text_of = |text: &Text| match text {
                Text::Plain(text) => text.clone(),
                Text::Template(template) => {
                    execute(template, sample, external, &clock, &mut regexes, queries)
                }
            };
            for (name, text) in &self.labels {
                let value = text_of(text);
                // An empty label is none.
                if value.is_empty() {
                    labels.remove(name)
                } else {
                    labels.set(name, &value)
                };
            }
            labels.set(ALERT_NAME, &self.name);
            let annotations =
                self.annotations.iter().map(|(name, text)| (name.clone(), text_of(text))).collect();
            AlertTexts { labels: labels.build(), annotations }
        };
        samples.iter().map(&mut expand_one).collect()
    }
}

/// Executes a template on one sample.
fn execute(
    template: &Template,
    sample: &ResultSample,
    external: &External,
    clock: &Clock,
    regexes: &mut Regexes,
    queries: &mut QueryResults,
) -> String {
    let labels: Vec<_> = sample.labels.iter().collect();
    let external_labels: Vec<_> = external.labels.iter().collect();
    let value = match &sample.value {
        SampleValue::Float(value) => Value::Float(*value),
        SampleValue::Histogram(histogram) => Value::text(histogram.to_string()),
    };
    let data = Value::structure(
        "struct",
        &[],
        [
            ("Labels", Value::Fields(&labels)),
            ("ExternalLabels", Value::Fields(&external_labels)),
            ("ExternalURL", Value::text(external.url.as_str())),
            ("Value", value),
        ],
    );
    let mut out = String::new();
    // `line` holds the external URL for the functions `externalURL` and `pathPrefix`.
    let context = Context { line: &external.url, ts_ns: clock.now_ns(), clock, regexes, host: Some(queries) };
    match template.execute(data, context, &mut out) {
        Ok(()) => out,
        Err(error) => format!("<error expanding template: error executing template {error}>"),
    }
}

/// Path and query under which the web page of `external_url` shows the result of `expression`.
pub fn result_url(external_url: &str, expression: &str) -> String {
    format!("{external_url}/graph?g0.expr={}&g0.tab=1", strings::url_encode(expression))
}

/// Relative URL of the page in the web application that shows the result of `expression`.
pub fn application_page(expression: &str, ambiguous: Ambiguous) -> String {
    let page = match Expression::parse(expression, ambiguous).map(|parsed| parsed.syntax) {
        Ok(Syntax::LogQl) => "logs",
        Ok(Syntax::TraceQl(_)) => "traces",
        Ok(Syntax::PromQl(_)) | Err(_) => "metrics",
    };
    format!("ui/{page}?q={}", strings::url_encode(expression))
}

#[cfg(test)]
mod tests;
