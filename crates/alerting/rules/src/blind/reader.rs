//! Reads when a selector has matched, and examples of its rows, in the same form for all signals.

use super::selector::{SPAN_SERVICE, Selector, TEXT, WINDOW_NS};
use crate::engines::{Engines, Scope};
use crate::expression::{Ambiguous, Expression, plain_name};
use base::Result;
use base::unit::HOUR_NS;
use model::{Signal, TimeRange};
use query::join::Language;
use query::promql::run::sample::Value;
use query::shared::eval::window::Steps;
use std::collections::{BTreeMap, BTreeSet};

/// Longest range of one query, which bounds its memory and lets a search end early.
const PART_NS: i64 = HOUR_NS;

/// Maximum number of lines or spans that are read as examples.
const EXAMPLES_MAX: usize = 500;

/// Limits on what is kept from the example rows: fields, values per field, and bytes per value.
const FIELDS_MAX: usize = 500;
pub(super) const VALUES_MAX: usize = 5000;
const VALUE_BYTES_MAX: usize = 1000;

/// The values that each label or attribute has in some rows, such as `level` with `info` and `warn`.
pub(super) type Fields = BTreeMap<String, BTreeSet<String>>;

#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    pub engines: &'a Engines,
    pub scope: &'a Scope,
}

/// Splits `range` into parts of at most `PART_NS`, the newest first.
pub(super) fn parts(range: TimeRange) -> Vec<TimeRange> {
    let ends_ns = (0..).map(|at| range.end_ns - at * PART_NS).take_while(|end_ns| *end_ns > range.start_ns);
    ends_ns.map(|end_ns| TimeRange::new(range.start_ns.max(end_ns - PART_NS), end_ns)).collect()
}

fn add<'a>(fields: &mut Fields, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) {
    for (name, value) in pairs.into_iter().filter(|(_, value)| !value.is_empty()) {
        if fields.len() < FIELDS_MAX && !fields.contains_key(name) {
            fields.insert(name.to_owned(), BTreeSet::new());
        }
        let value = &value[..value.floor_char_boundary(VALUE_BYTES_MAX)];
        if let Some(values) =
            fields.get_mut(name).filter(|values| values.len() < VALUES_MAX && !values.contains(value))
        {
            values.insert(value.to_owned());
        }
    }
}

fn is_positive(value: &Value) -> bool {
    value.float().is_some_and(|value| value > 0.0)
}

impl Reader<'_> {
    /// The multiples of [`WINDOW_NS`] in `range` at which `query` is above zero, ascending. Both ends are rounded up.
    pub async fn active_times_ns(
        self,
        (language, query): &(Language, String),
        range: TimeRange,
    ) -> Result<Vec<i64>> {
        let expression = Expression::parse(query, Ambiguous::preferring(*language == Language::PromQl))?;
        let [start_ns, end_ns] = [range.start_ns, range.end_ns].map(|ns| ns + (-ns).rem_euclid(WINDOW_NS));
        let scope = Scope { window_ns: WINDOW_NS, ..self.scope.clone() };
        let series =
            self.engines.range(&scope, &expression, Steps { start_ns, end_ns, step_ns: WINDOW_NS }).await?;
        let points = series.iter().flat_map(|series| &series.points);
        Ok(points.filter(|(_, value)| is_positive(value)).map(|(ts_ns, _)| *ts_ns).collect())
    }

    /// Returns the time of the newest matching row in `range`. A span's time is rounded up.
    pub async fn last_match_ns(self, selector: &Selector, range: TimeRange) -> Result<Option<i64>> {
        for part in parts(range) {
            let found_ns = match selector.signal {
                Signal::Span => self.active_times_ns(&selector.presence(), part).await?.pop(),
                Signal::Line => {
                    let streams = self.engines.newest_lines(self.scope, &selector.matches(), part, 1).await?;
                    streams.iter().flat_map(|stream| &stream.lines).map(|line| line.ts_ns).max()
                }
                Signal::Sample => {
                    let streams =
                        self.engines.streams(self.scope, Signal::Sample, part, &selector.matchers()).await?;
                    streams
                        .iter()
                        .flat_map(|stream| &stream.runs)
                        .map(|run| run.max_ns.min(part.end_ns))
                        .max()
                }
            };
            if found_ns.is_some() {
                return Ok(found_ns);
            }
        }
        Ok(None)
    }

    /// Returns the labels that identify who sends the rows matching `selector`: the stream labels, or the service name for spans.
    pub async fn senders(self, selector: &Selector, range: TimeRange) -> Result<Fields> {
        let mut fields = Fields::new();
        match selector.signal {
            Signal::Span => self.add_span_values(selector, SPAN_SERVICE, range, &mut fields).await?,
            Signal::Line | Signal::Sample => {
                let streams =
                    self.engines.streams(self.scope, selector.signal, range, &selector.matchers()).await?;
                streams.iter().for_each(|stats| add(&mut fields, stats.stream.labels.iter()));
            }
        }
        Ok(fields)
    }

    /// Returns the fields found in the rows that match `selector`; empty if no row matches.
    pub async fn fields(self, selector: &Selector, field: &str, range: TimeRange) -> Result<Fields> {
        match selector.signal {
            Signal::Line => self.line_fields(selector, range).await,
            Signal::Sample => self.senders(selector, range).await,
            Signal::Span => self.span_fields(selector, field, range).await,
        }
    }

    async fn line_fields(self, selector: &Selector, range: TimeRange) -> Result<Fields> {
        let mut fields = Fields::new();
        for stream in
            self.engines.newest_lines(self.scope, &selector.to_string(), range, EXAMPLES_MAX).await?
        {
            add(&mut fields, stream.labels.iter());
            for line in &stream.lines {
                add(&mut fields, [(TEXT, &*String::from_utf8_lossy(&line.text))]);
            }
        }
        Ok(fields)
    }

    /// The values of `field` come from the matching spans. All other attributes come from any spans of the same service.
    async fn span_fields(self, selector: &Selector, field: &str, range: TimeRange) -> Result<Fields> {
        let mut fields = self.senders(selector, range).await?;
        if let Some(service) = fields.get(SPAN_SERVICE).and_then(BTreeSet::first).cloned() {
            let examples = self.engines.span_attributes(self.scope, &service, range, EXAMPLES_MAX).await?;
            examples.iter().for_each(|attributes| add(&mut fields, attributes.iter()));
            // Durations are skipped: they cannot be renamed, and each span has a different value.
            if !["", "duration", "traceDuration"].contains(&field) {
                fields.remove(field);
                self.add_span_values(selector, field, range, &mut fields).await?;
            }
        }
        Ok(fields)
    }

    async fn add_span_values(
        self,
        selector: &Selector,
        field: &str,
        range: TimeRange,
        fields: &mut Fields,
    ) -> Result<()> {
        let query = format!("{selector} | {{ {field} != nil }} | count_over_time() by ({field})");
        let scope = Scope { window_ns: range.length_ns(), ..self.scope.clone() };
        let samples =
            self.engines.instant(&scope, &Expression::parse(&query, Ambiguous::LogQl)?, range.end_ns).await?;
        for sample in samples.iter().filter(|sample| is_positive(&sample.value)) {
            add(fields, sample.labels.get(&plain_name(field)).map(|value| (field, value)));
        }
        Ok(())
    }
}
