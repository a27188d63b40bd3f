//! Executes the templates of a rule, within size and time limits for each alert.

use super::{
    ALERT_NAME, AlertTemplates, Annotations, External, METRIC_NAME, QueryResults, ResultSample, Text,
    functions,
};
use base::{Clock, Error, Result};
use model::{Labels, LabelsBuilder};
use query::promql::run::sample::Value as SampleValue;
use quota::Limit;
use std::collections::HashMap;
use std::time::{Duration, Instant};
use template::{Budget, Context, Host, Outcome, Regexes, Template, Value};

/// End of an annotation that is not complete.
pub const TRUNCATED: &str = "… (truncated)";

/// Time limit for expanding the labels of one alert; its annotations get the same time again.
const ALERT_TIME_MAX: Duration = Duration::from_secs(2);

/// Executes templates for the samples of one evaluation. As in Prometheus, a failing template expands to its
/// error message.
pub struct Expander<'a> {
    templates: &'a AlertTemplates,
    external: &'a External,
    clock: Clock,
    regexes: Regexes,
    host: QueryHost<'a>,
}

/// Implements the template function `query`. Each result is converted to a template value only once.
struct QueryHost<'a> {
    queries: &'a mut QueryResults,
    values: HashMap<String, Value<'static>>,
}

impl Host for QueryHost<'_> {
    fn query(&mut self, text: &str) -> Result<Value<'static>> {
        if let Some(value) = self.values.get(text) {
            return Ok(value.clone());
        }
        match self.queries.results.get(text) {
            Some(Ok(samples)) => {
                let value = functions::query_result(samples);
                self.values.insert(text.to_owned(), value.clone());
                Ok(value)
            }
            Some(Err(error)) => Err(Error::new(error.kind(), error.to_string())),
            None => {
                // Query texts can be long, so their total size is limited. The remaining queries are found when the templates are
                // executed again.
                if self.queries.missing.iter().map(String::len).sum::<usize>() < template::TEXT_BYTES_MAX {
                    self.queries.missing.insert(text.to_owned());
                }
                Err(Error::invalid("the result of the query is missing"))
            }
        }
    }
}

impl<'a> Expander<'a> {
    pub fn new(
        templates: &'a AlertTemplates,
        external: &'a External,
        ts_ns: i64,
        queries: &'a mut QueryResults,
    ) -> Self {
        let host = QueryHost { queries, values: HashMap::new() };
        Self { templates, external, clock: Clock::manual(ts_ns), regexes: Regexes::default(), host }
    }

    /// Whether a template has used a query whose result is missing.
    pub fn misses_query(&self) -> bool {
        !self.host.queries.missing.is_empty()
    }

    /// Labels of the alert for `sample`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if they exceed `size` or take too long. Labels identify the alert, so they are never truncated.
    pub fn labels(&mut self, sample: &ResultSample, size: Limit) -> Result<Labels> {
        let deadline = Instant::now() + ALERT_TIME_MAX;
        let bytes_max = if size.value == 0 { template::TEXT_BYTES_MAX } else { size.value as usize };
        let too_long = || {
            Error::limit(format!(
                "the labels of an alert have more than {bytes_max} bytes; move long texts to annotations, or raise {}",
                size.setting
            ))
        };
        let mut labels = LabelsBuilder::from(sample.labels.as_ref());
        labels.remove(METRIC_NAME);
        let templates = self.templates;
        let mut output_bytes = bytes_max;
        for (name, text) in &templates.labels {
            match self.text(text, sample, Budget { output_bytes, deadline }) {
                // A label with an empty value counts as absent.
                (value, Outcome::Complete) if value.is_empty() => labels.remove(name),
                (value, Outcome::Complete) => {
                    output_bytes = output_bytes.saturating_sub(value.len());
                    labels.set(name, &value)
                }
                (_, Outcome::TooLong) => return Err(too_long()),
                (_, Outcome::TooSlow) => {
                    return Err(Error::limit(format!(
                        "the label templates of an alert take longer than {ALERT_TIME_MAX:?}; simplify the label {name}"
                    )));
                }
            };
        }
        let labels = templates.policy.confine(labels.set(ALERT_NAME, &templates.name).build())?;
        if labels.bytes().len() > bytes_max { Err(too_long()) } else { Ok(labels) }
    }

    /// Expands the annotations for `sample`, so that their names and texts total about `bytes_max` at most.
    /// Also returns whether any was truncated. The longest texts are truncated first, so that a long list
    /// does not displace a summary.
    pub fn annotations(&mut self, sample: &ResultSample, bytes_max: usize) -> (Annotations, Outcome) {
        let templates = &self.templates.annotations;
        let deadline = Instant::now() + ALERT_TIME_MAX;
        let bytes_max = bytes_max.saturating_sub(templates.iter().map(|(name, _)| name.len()).sum());
        let mut texts = Vec::with_capacity(templates.len());
        let mut all_bytes = 0;
        for (_, text) in templates {
            // A rule can have thousands of annotations. Once the texts total four times the limit, each
            // further one gets only an equal share.
            let output_bytes =
                if all_bytes / 4 > bytes_max { bytes_max / templates.len() } else { bytes_max };
            let (text, outcome) = self.text(text, sample, Budget { output_bytes, deadline });
            all_bytes += text.len();
            texts.push((text, outcome));
        }
        let length_max = fair_length(texts.iter().map(|(text, _)| text.len()).collect(), bytes_max);
        let mut worst = Outcome::Complete;
        let annotations = templates.iter().zip(texts).map(|((name, _), (mut text, outcome))| {
            if outcome != Outcome::Complete || text.len() > length_max {
                text.truncate(text.floor_char_boundary(length_max.saturating_sub(TRUNCATED.len())));
                text.push_str(TRUNCATED);
                worst = if outcome == Outcome::TooSlow { outcome } else { Outcome::TooLong };
            }
            text.shrink_to_fit();
            (name.clone(), text)
        });
        (annotations.collect(), worst)
    }

    /// The output of `text`, which is not longer than the budget.
    fn text(&mut self, text: &Text, sample: &ResultSample, budget: Budget) -> (String, Outcome) {
        let within = |text: &str, outcome| match text.get(..text.floor_char_boundary(budget.output_bytes)) {
            Some(start) if start.len() < text.len() => (start.to_owned(), Outcome::TooLong),
            _ => (text.to_owned(), outcome),
        };
        match text {
            Text::Plain(text) => within(text, Outcome::Complete),
            Text::Template(_) if budget.output_bytes == 0 => (String::new(), Outcome::TooLong),
            Text::Template(_) if Instant::now() >= budget.deadline => (String::new(), Outcome::TooSlow),
            Text::Template(template) => {
                let mut out = String::new();
                match self.execute(template, sample, budget, &mut out) {
                    Ok(outcome) => within(&out, outcome),
                    Err(error) => {
                        let text = format!("<error expanding template: error executing template {error}>");
                        within(&text, Outcome::Complete)
                    }
                }
            }
        }
    }

    fn execute(
        &mut self,
        template: &Template,
        sample: &ResultSample,
        budget: Budget,
        out: &mut String,
    ) -> Result<Outcome> {
        let labels: Vec<_> = sample.labels.iter().collect();
        let external_labels = self.external.labels.get();
        let external_labels: Vec<_> = external_labels.iter().collect();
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
                ("ExternalURL", Value::text(self.external.url.as_str())),
                ("Value", value),
            ],
        );
        let context = Context {
            // The field `line` carries the external URL for the functions `externalURL` and `pathPrefix`.
            line: &self.external.url,
            ts_ns: self.clock.now_ns(),
            clock: &self.clock,
            regexes: &mut self.regexes,
            host: Some(&mut self.host),
        };
        template.execute_within(data, context, out, budget)
    }
}

/// Returns the length to which texts of these `lengths` must be truncated so that together they fit into
/// `bytes`.
///
/// Short texts stay whole, and the others share the rest equally: lengths of 10, 50 and 200 in 100 bytes
/// give 45.
fn fair_length(mut lengths: Vec<usize>, mut bytes: usize) -> usize {
    lengths.sort_unstable();
    let mut share = bytes;
    for (at, length) in lengths.iter().enumerate() {
        share = bytes / (lengths.len() - at);
        if *length > share {
            break;
        }
        bytes -= length;
    }
    share
}
