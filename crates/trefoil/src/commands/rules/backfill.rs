//! `trefoil rules backfill`: stores what recording rules would have written, had they existed earlier.
//!
//! Only intervals without a sample of the rule are filled. So a repeated or interrupted backfill continues, and samples that
//! the running rule has written stay as they are.

use super::{evaluation_times, language, read_groups, rule_series};
use crate::args::{Language, RulesBackfillOptions};
use crate::commands::client::Client;
use crate::commands::metric_result::ResultSeries;
use crate::commands::query::range_series;
use crate::commands::upload::push_body;
use crate::terminal::{Colors, ProgressBar, count_text, grouped};
use anyhow::{Result, bail};
use model::Labels;
use model::labels::GoQuoted;
use model::sample::STALE_BITS;
use query::promql::run::MetricSeries;
use rules::group::ParsedRule;
use std::collections::{BTreeMap, BTreeSet};
use wire::series::Series;

/// Maximum number of evaluations in one query.
const STEPS_MAX: usize = 1000;

/// Maximum number of samples in a push.
const PUSH_SAMPLES_MAX: usize = 20_000;

const SAMPLES_PATH: &str = "/api/v1/push";

/// Time in Unix nanoseconds and value of the samples of each series.
type Samples = BTreeMap<Labels, Vec<(i64, f64)>>;

/// Runs `trefoil rules backfill`.
pub async fn run(options: &RulesBackfillOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let range_ns = options.time_range.resolve(base::Clock::System.now_ns())?;
    let is_wanted = |rule: &&ParsedRule| {
        !rule.definition.is_alert()
            && options.rule.as_ref().is_none_or(|name| *name == rule.definition.record)
    };
    let mut rules = 0;
    for group in read_groups(&options.file, options.prefer_promql)? {
        let times = evaluation_times(&group, range_ns)?;
        // Later rules may read what earlier ones have written, so each rule is backfilled for the whole range
        // before the next one starts.
        for rule in group.rules.iter().filter(is_wanted) {
            rules += 1;
            let samples = Backfill { client: &client, rule, step_ns: group.interval_ns }.run(&times).await?;
            let name = Colors::stdout().bold(&rule.definition.record);
            println!("{name}: {} written", count_text(samples as u64, "sample"));
        }
    }
    match (&options.rule, rules) {
        (Some(name), 0) => bail!("{} has no recording rule {name:?}", options.file.display()),
        (None, 0) => bail!("{} has no recording rules", options.file.display()),
        _ => Ok(()),
    }
}

/// Backfill of one rule.
struct Backfill<'a> {
    client: &'a Client,
    rule: &'a ParsedRule,
    /// Time between two evaluations.
    step_ns: i64,
}

impl Backfill<'_> {
    /// Evaluates the rule at the `times` for which it has no samples, and returns the number of samples
    /// written.
    async fn run(&self, times: &[i64]) -> Result<usize> {
        // Find the existing samples before the first push, so that newly written samples do not cause other times to be skipped.
        let mut existing = BTreeSet::new();
        for part in times.chunks(STEPS_MAX) {
            let series = self.evaluate(Language::Promql, &self.existing_samples(), part).await?;
            existing.extend(series.iter().flat_map(|series| series.points.iter().map(|(ts_ns, _)| *ts_ns)));
        }
        let mut progress = ProgressBar::new(&self.rule.definition.record, times.len() as u64, false);
        let mut written = 0;
        let mut done = 0;
        let mut last = LastStep::default();
        for part in times.chunks(STEPS_MAX) {
            let missing: Vec<i64> = part.iter().copied().filter(|time| !existing.contains(time)).collect();
            if !missing.is_empty() {
                let expression = &self.rule.expression;
                let series = self.evaluate(language(expression), &expression.text, part).await?;
                if series.iter().any(|series| series.points.iter().any(|(_, value)| value.is_object())) {
                    bail!(
                        "{} has native histograms; only numbers can be written",
                        self.rule.definition.record
                    );
                }
                let samples = recorded(self.rule, &rule_series(&series), &missing, self.step_ns, &mut last)?;
                written += self.push(&samples).await?;
            }
            done += part.len() as u64;
            progress.set(done, &format!("{} samples", grouped(written as u64)));
        }
        Ok(written)
    }

    /// Query for the intervals in which the rule has samples.
    fn existing_samples(&self) -> String {
        let definition = &self.rule.definition;
        let name = [("__name__", &definition.record)].into_iter();
        let labels = name.chain(definition.labels.iter().map(|(name, value)| (name.as_str(), value)));
        let matchers: Vec<_> =
            labels.map(|(name, value)| format!("{}={}", GoQuoted(name), GoQuoted(value))).collect();
        format!("count(count_over_time({{{}}}[{}ms]))", matchers.join(","), self.step_ns / 1_000_000)
    }

    async fn evaluate(&self, language: Language, query: &str, times: &[i64]) -> Result<Vec<ResultSeries>> {
        let (Some(first_ns), Some(last_ns)) = (times.first(), times.last()) else { return Ok(Vec::new()) };
        let series =
            range_series(self.client, language, query, (*first_ns, *last_ns), self.step_ns, |_| {}).await?;
        self.client.require_complete("nothing is recorded from it; run the command again later")?;
        Ok(series)
    }

    /// Sends samples and returns their number.
    async fn push(&self, samples: &Samples) -> Result<usize> {
        let mut request = Vec::new();
        let mut request_samples = 0;
        let mut written = 0;
        for (labels, points) in samples {
            request.push(Series {
                labels: labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect(),
                floats: points.iter().map(|(ts_ns, value)| (ts_ns / 1_000_000, *value)).collect(),
                ..Series::default()
            });
            request_samples += points.len();
            if request_samples >= PUSH_SAMPLES_MAX {
                self.send(&std::mem::take(&mut request)).await?;
                written += std::mem::take(&mut request_samples);
            }
        }
        if !request.is_empty() {
            self.send(&request).await?;
        }
        Ok(written + request_samples)
    }

    async fn send(&self, series: &[Series<'_>]) -> Result<()> {
        let body = wire::prometheus::encode::write_request(series, &[]);
        let body = snap::raw::Encoder::new().compress_vec(&body)?;
        match push_body(self.client, SAMPLES_PATH, &body, false, true).await? {
            None => Ok(()),
            Some(refusal) => {
                bail!("the server rejects samples of {}: {refusal}", self.rule.definition.record)
            }
        }
    }
}

/// The last evaluation before the current batch of times, with the series that had a value then.
#[derive(Debug, Default)]
struct LastStep {
    time_ns: i64,
    series: BTreeSet<Labels>,
}

/// Returns the samples that `rule` would have written at `times`, given the `series` that its expression returned. A series that ends gets
/// a staleness marker, as it would from the running rule.
///
/// # Errors
/// Two result series have the same labels.
fn recorded(
    rule: &ParsedRule,
    series: &[MetricSeries],
    times: &[i64],
    step_ns: i64,
    last: &mut LastStep,
) -> Result<Samples> {
    let mut values: BTreeMap<Labels, BTreeMap<i64, f64>> = BTreeMap::new();
    for series in series {
        let points = series.points.iter().filter_map(|(ts_ns, value)| Some((*ts_ns, value.float()?)));
        if values.insert(rule.recorded_labels(&series.labels)?, points.collect()).is_some() {
            bail!("{}: several series of the result get the same labels", rule.definition.record);
        }
    }
    for labels in &last.series {
        values.entry(labels.clone()).or_default();
    }
    let (Some(first_ns), Some(last_ns)) = (times.first(), times.last()) else { return Ok(Samples::new()) };
    let mut samples = Samples::new();
    for (labels, values) in &values {
        let had_value = *first_ns == last.time_ns + step_ns && last.series.contains(labels);
        // `open_until_ns` is the step after the series' latest value. If that step has no value, it gets the
        // staleness marker.
        let mut open_until_ns = if had_value { *first_ns } else { i64::MIN };
        let mut points = Vec::new();
        for time_ns in times {
            match values.get(time_ns) {
                Some(value) => {
                    points.push((*time_ns, *value));
                    open_until_ns = time_ns + step_ns;
                }
                None if open_until_ns == *time_ns => points.push((*time_ns, f64::from_bits(STALE_BITS))),
                None => {}
            }
        }
        if !points.is_empty() {
            samples.insert(labels.clone(), points);
        }
    }
    let has_value = |(_, values): &(&Labels, &BTreeMap<i64, f64>)| values.contains_key(last_ns);
    let series = values.iter().filter(has_value).map(|(labels, _)| labels.clone()).collect();
    *last = LastStep { time_ns: *last_ns, series };
    Ok(samples)
}

#[cfg(test)]
mod tests;
