//! Series that get equal labels while both have samples. Queries would show a mixture of their values, not the sum.

use super::Preview;
use super::example::{LabelMap, label_map};
use super::trial::{Trial, times_of};
use base::Result;
use model::{Labels, MatchOp, Matcher, Signal, StreamStats};
use query::promql::parse::ast::METRIC_NAME;
use serde::Serialize;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

const EXAMPLES_MAX: usize = 10;
const SOURCES_MAX: usize = 3;

#[derive(Default, Serialize)]
pub struct Collisions {
    /// Number of series, as they are before the rules, that collide with another one.
    series: usize,
    examples: Vec<Collision>,
}

#[derive(Serialize)]
struct Collision {
    into: LabelMap,
    count: usize,
    from: Vec<LabelMap>,
}

/// Times of the first and last sample, and the labels before the rules.
type Source<'a> = ((i64, i64), &'a Labels);

/// Returns the number of streams after the rules, and the collisions.
pub async fn find(
    preview: &Preview,
    trial: &Arc<Trial>,
    warnings: &mut Vec<String>,
) -> Result<(usize, Collisions)> {
    let shared = trial.clone();
    if preview.signal != Signal::Sample {
        let count =
            move || shared.streams.values().flat_map(|fate| &fate.outputs).collect::<HashSet<_>>().len();
        return Ok((preview.pool.run(count).await?, Collisions::default()));
    }
    // New labels may be those of a series that the rules do not select.
    let listed = match preview.pool.run(move || new_names(&shared)).await? {
        None => Ok(None),
        Some(Ok(matcher)) => preview.streams(&[matcher]).await.map(Some),
        Some(Err(error)) => Err(error),
    };
    if let Err(error) = &listed {
        warnings
            .push(format!("Collisions with series that the rule does not select were not checked: {error}"));
    }
    let ((others, _lease), trial) = (listed.ok().flatten().unzip(), trial.clone());
    preview.pool.run(move || compare(&trial, &others.unwrap_or_default())).await
}

/// Matches the names that relabelled series have afterwards.
fn new_names(trial: &Trial) -> Option<Result<Matcher>> {
    let outputs = trial.changed_streams().flat_map(|(_, fate)| &fate.outputs);
    let names: BTreeSet<_> = outputs.filter_map(|labels| labels.get(METRIC_NAME)).collect();
    let names: Vec<_> = names.into_iter().map(regex_syntax::escape).collect();
    (!names.is_empty()).then(|| Matcher::new(METRIC_NAME, MatchOp::Regex, &names.join("|")))
}

fn compare(trial: &Trial, others: &[StreamStats]) -> (usize, Collisions) {
    let mut sources = HashMap::<&Labels, Vec<Source<'_>>>::new();
    for (labels, fate) in &trial.streams {
        fate.outputs
            .iter()
            .for_each(|output| sources.entry(output).or_default().push((fate.times_ns, labels)));
    }
    let mut count = sources.len();
    for stats in others.iter().filter(|stats| !trial.streams.contains_key(&stats.stream.labels)) {
        if let Some(sources) = sources.get_mut(&stats.stream.labels) {
            sources.push((times_of(stats), &stats.stream.labels));
            count = count.saturating_sub(1);
        }
    }
    let groups = sources.into_iter().map(|(into, sources)| (into, simultaneous(sources)));
    let mut groups: Vec<_> = groups.filter(|(_, from)| !from.is_empty()).collect();
    groups.sort_by_key(|&(into, ref from)| (std::cmp::Reverse(from.len()), into.bytes()));
    let examples = groups.iter().take(EXAMPLES_MAX).map(|(into, from)| Collision {
        into: label_map(Labels::as_ref(into)),
        count: from.len(),
        from: from.iter().take(SOURCES_MAX).map(|labels| label_map(Labels::as_ref(labels))).collect(),
    });
    (
        count,
        Collisions { series: groups.iter().map(|(_, from)| from.len()).sum(), examples: examples.collect() },
    )
}

/// The sources whose times overlap those of another one. Series that follow each other, as after a restart, do not collide.
fn simultaneous(mut sources: Vec<Source<'_>>) -> Vec<&Labels> {
    sources.sort_by_key(|&(times_ns, labels)| (times_ns, labels.bytes()));
    let (mut found, mut latest_ns) = (Vec::new(), None);
    for (at, &((first_ns, last_ns), labels)) in sources.iter().enumerate() {
        if Some(first_ns) <= latest_ns
            || sources.get(at + 1).is_some_and(|((next_ns, _), _)| *next_ns <= last_ns)
        {
            found.push(labels);
        }
        latest_ns = latest_ns.max(Some(last_ns));
    }
    found
}
