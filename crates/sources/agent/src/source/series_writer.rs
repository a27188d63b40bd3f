//! Passes the samples that the agent measures periodically to the outbox, and writes stale markers for series that disappear.

use super::samples::{self, Sample};
use crate::graph::GraphInput;
use crate::outbox::Intake;
use crate::status::SourceRegistry;
use base::unit::MS_NS;
use base::{Clock, Result};
use model::LabelsBuilder;
use model::sample::STALE_BITS;
use relabel::Relabeling;
use std::collections::{HashMap, HashSet};

/// Approximate number of series that are encoded at once, which bounds the memory of a collection round.
const PART_SERIES: usize = 2000;

/// Pairs of name and value.
pub type Pairs = Vec<(String, String)>;

/// Collects samples.
#[derive(Debug, Default)]
pub struct Samples(pub Vec<Sample>);

impl Samples {
    /// Adds a sample. Labels without a value are left out, as a scrape does it.
    pub fn add(&mut self, name: &str, labels: &[(&str, &str)], value: f64) {
        let labels = labels.iter().filter(|(_, value)| !value.is_empty());
        let labels = labels.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        self.0.push(Sample { name: name.to_owned(), labels: labels.collect(), value });
    }

    /// Adds a sample if there is a value.
    pub fn add_some(&mut self, name: &str, labels: &[(&str, &str)], value: Option<f64>) {
        if let Some(value) = value {
            self.add(name, labels, value);
        }
    }

    /// The value of the first sample with this name and at least these labels.
    #[cfg(test)]
    pub fn value(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        let has = |sample: &Sample| {
            labels.iter().all(|(name, value)| sample.labels.iter().any(|(n, v)| n == name && v == value))
        };
        self.0.iter().find(|sample| sample.name == name && has(sample)).map(|sample| sample.value)
    }
}

/// Samples of one thing, such as a container.
#[derive(Debug, Default)]
pub struct SampleGroup {
    /// Labels that are added to every sample. A sample's own labels take precedence.
    pub labels: Pairs,
    pub samples: Samples,
}

/// Relabels `labels` with `rules`, and removes empty labels and those that start with `__`. Returns `None` if
/// the rules drop the target.
pub fn final_labels(rules: &[Relabeling], mut labels: LabelsBuilder) -> Option<Pairs> {
    let labels = Relabeling::apply_to(rules, &mut labels).then(|| labels.build())?;
    let pairs = labels.iter().filter(|(name, value)| !name.starts_with("__") && !value.is_empty());
    Some(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}

/// Where the samples of a source go.
#[derive(Clone)]
pub struct SampleOutput {
    /// Name of the source in the status.
    pub name: String,
    pub intake: Intake,
    pub graph_input: GraphInput,
    pub sources: SourceRegistry,
    pub clock: Clock,
}

/// Writes the samples of a source after each collection round.
pub struct SeriesWriter {
    output: SampleOutput,
    /// Name under which the status shows these measurements, such as a path or a probe target.
    place: String,
    last: Vec<SampleGroup>,
}

impl SeriesWriter {
    /// A writer for the measurements of `place`.
    pub fn new(output: SampleOutput, place: &str) -> Self {
        Self { output, place: place.to_owned(), last: Vec::new() }
    }

    /// Writes the samples of one round, with stale markers for the series that only the previous round had. `problem` is shown in
    /// the status.
    pub async fn write(&mut self, groups: Vec<SampleGroup>, problem: Option<String>) {
        let now_ns = self.output.clock.now_ns();
        let ended = ended(std::mem::take(&mut self.last), &groups);
        let stored = self.store(groups.iter().chain(&ended).collect(), now_ns / MS_NS).await;
        self.output.sources.update(&self.output.name, &self.place, |source| {
            source.lines += groups.iter().map(|group| group.samples.0.len() as u64).sum::<u64>();
            source.last_ns = now_ns;
            source.error = stored.err().map(|error| error.to_string()).or(problem);
        });
        self.last = groups;
    }

    async fn store(&self, groups: Vec<&SampleGroup>, ts_ms: i64) -> Result<()> {
        let SampleOutput { intake, graph_input, .. } = &self.output;
        let mut part = Vec::new();
        for (at, group) in groups.iter().enumerate() {
            part.extend(group.samples.0.iter().map(|sample| samples::series(sample, &group.labels, ts_ms)));
            if part.len() >= PART_SERIES || at + 1 == groups.len() {
                samples::store_series(intake, graph_input, std::mem::take(&mut part), ts_ms).await?;
            }
        }
        Ok(())
    }
}

/// Returns stale markers for the series of `last` that `groups` lack. Without them, a restarted container would be counted twice
/// for five minutes.
fn ended(mut last: Vec<SampleGroup>, groups: &[SampleGroup]) -> Vec<SampleGroup> {
    let mut by_labels: HashMap<&Pairs, Vec<&Samples>> = HashMap::new();
    for group in groups {
        by_labels.entry(&group.labels).or_default().push(&group.samples);
    }
    for group in &mut last {
        let current = by_labels.get(&group.labels).into_iter().flatten().flat_map(|samples| &samples.0);
        let current: HashSet<_> = current.map(|sample| (&sample.name, &sample.labels)).collect();
        group.samples.0.retain(|sample| !current.contains(&(&sample.name, &sample.labels)));
        group.samples.0.iter_mut().for_each(|sample| sample.value = f64::from_bits(STALE_BITS));
    }
    last.retain(|group| !group.samples.0.is_empty());
    last
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(id: &str, devices: &[&str]) -> SampleGroup {
        let mut samples = Samples::default();
        devices.iter().for_each(|device| samples.add("reads", &[("device", device)], 1.0));
        SampleGroup { labels: vec![("id".to_owned(), id.to_owned())], samples }
    }

    #[test]
    fn only_series_that_are_gone_end() {
        let last = vec![group("a", &["x", "y"]), group("b", &["x"]), group("c", &["x"])];
        let mut found = Vec::new();
        for group in ended(last, &[group("c", &["x", "z"]), group("a", &["x"])]) {
            for sample in group.samples.0 {
                assert_eq!(sample.value.to_bits(), STALE_BITS);
                found.push(format!("{} {}", group.labels[0].1, sample.labels[0].1));
            }
        }
        assert_eq!(found, ["a y", "b x"]);
    }
}
