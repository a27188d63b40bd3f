//! Finds series that end up with identical labels while both have samples. Queries would show a mixture of
//! their values, not the sum.
//!
//! For example, a rule that drops `pod` turns `up{pod="a"}` and `up{pod="b"}` into one series. `compare`
//! groups the source series by their labels after the rules, including stored series that the rules do not
//! select. `simultaneous` keeps the sources whose time ranges overlap. `find_after_active_rules` repeats the
//! check with the active rules applied first, and the result with more colliding series is reported.

use super::example::{LabelMap, label_map};
use super::trial::{STREAM_BYTES, Trial, times_of};
use super::{PREVIEW_KEY, Preview};
use base::{Error, Result};
use ingest_rules::{HashKey, IngestRule, RuleSet};
use model::{Labels, MatchOp, Matcher, StreamStats};
use query::promql::parse::ast::METRIC_NAME;
use serde::Serialize;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use tokio::time::timeout_at;

const EXAMPLES_MAX: usize = 10;
const SOURCES_MAX: usize = 3;

#[derive(Default, Serialize)]
pub struct Collisions {
    /// Number of original series that collide with another one after the rules.
    pub series: usize,
    examples: Vec<Collision>,
}

#[derive(Serialize)]
struct Collision {
    into: LabelMap,
    count: usize,
    from: Vec<LabelMap>,
}

/// An original series: the times of its first and last sample, and its labels before the rules.
type Source<'a> = ((i64, i64), &'a Labels);

/// Returns the number of streams after the rules, and the collisions.
pub async fn find(
    preview: &Preview,
    trial: &Arc<Trial>,
    warnings: &mut Vec<String>,
) -> Result<(usize, Collisions)> {
    let shared = trial.clone();
    if !preview.signal.has_series() {
        let count =
            move || shared.streams.values().flat_map(|fate| &fate.outputs).collect::<HashSet<_>>().len();
        return Ok((preview.pool.run(count).await?, Collisions::default()));
    }
    // A relabelled series may collide with a series that the rules do not select.
    let listed = match preview.pool.run(move || new_names(&shared)).await? {
        None => Ok(None),
        Some(Ok(matcher)) => preview.streams(&[matcher]).await.map(Some),
        Some(Err(error)) => Err(error),
    };
    if let Err(error) = &listed {
        warnings
            .push(format!("Collisions with series that the rule does not select were not checked: {error}"));
    }
    let (others, _lease) = listed.ok().flatten().unzip();
    let others = Arc::<[StreamStats]>::from(others.unwrap_or_default());
    let shared = trial.clone();
    let listed = others.clone();
    let (count, mut collisions) = preview.pool.run(move || compare(&shared, &listed)).await?;
    match find_after_active_rules(preview, trial.clone(), others).await {
        Ok(more) if more.series > collisions.series => collisions = more,
        Ok(_) => {}
        Err(error) => warnings
            .push(format!("Collisions that arise together with the active rules were not checked: {error}")),
    }
    Ok((count, collisions))
}

/// Finds collisions after first applying the active rules. Series that were stored before an active rule took
/// effect still have the labels that it removes, which can hide a collision.
async fn find_after_active_rules(
    preview: &Preview,
    trial: Arc<Trial>,
    others: Arc<[StreamStats]>,
) -> Result<Collisions> {
    let stays = |rule: &&IngestRule| {
        rule.signal == preview.signal.name() && preview.rules.iter().all(|new| new.name != rule.name)
    };
    let active = Vec::from_iter(preview.active_rules.iter().filter(stays).cloned());
    if active.is_empty() || trial.changed_streams().all(|(_, fate)| fate.outputs.is_empty()) {
        return Ok(Collisions::default());
    }
    let mut lease = preview.memory.lease(0)?;
    let job = move || -> Result<Collisions> {
        let active = RuleSet::compile(&active, &HashKey::new(PREVIEW_KEY))?;
        let changed = trial.changed_streams().map(|(labels, fate)| (labels, fate.times_ns));
        let mut arriving = HashMap::<Labels, (i64, i64)>::new();
        for (labels, times_ns) in
            changed.chain(others.iter().map(|stats| (&stats.stream.labels, times_of(stats))))
        {
            base::pool::check_cancelled()?;
            // Two label sets are held for each series: after the active rules, and after all rules.
            lease.grow(2 * (STREAM_BYTES + labels.bytes().len() as u64))?;
            for output in trial.try_stream(&active, labels)?.0 {
                let known = arriving.entry(output).or_insert(times_ns);
                *known = (known.0.min(times_ns.0), known.1.max(times_ns.1));
            }
        }
        let mut sources = HashMap::<Labels, Vec<Source<'_>>>::new();
        for (labels, times_ns) in &arriving {
            base::pool::check_cancelled()?;
            for output in trial.try_stream(&trial.rules, labels)?.0 {
                sources.entry(output).or_default().push((*times_ns, labels));
            }
        }
        Ok(among(sources.iter_mut().map(|(into, from)| (into, std::mem::take(from)))))
    };
    let too_slow = |_| Error::unavailable("the time of the preview has run out");
    timeout_at(preview.step_deadline(), preview.pool.run(job)).await.map_err(too_slow)??
}

/// Builds a matcher for the metric names that the relabelled series have after the rules.
fn new_names(trial: &Trial) -> Option<Result<Matcher>> {
    let outputs = trial.changed_streams().flat_map(|(_, fate)| &fate.outputs);
    let names: BTreeSet<_> = outputs.filter_map(|labels| labels.get(METRIC_NAME)).collect();
    let names: Vec<_> = names.into_iter().map(regex_syntax::escape).collect();
    (!names.is_empty()).then(|| Matcher::new(METRIC_NAME, MatchOp::Regex, &names.join("|")))
}

/// Returns the number of resulting series and their collisions. A resulting series is not counted if it
/// already exists among `others`, outside the trial.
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
    (count, among(sources.into_iter()))
}

/// Returns the collisions among the sources of each resulting series.
fn among<'a>(sources: impl Iterator<Item = (&'a Labels, Vec<Source<'a>>)>) -> Collisions {
    let groups = sources.map(|(into, sources)| (into, simultaneous(sources)));
    let mut groups: Vec<_> = groups.filter(|(_, from)| !from.is_empty()).collect();
    groups.sort_by_key(|&(into, ref from)| (std::cmp::Reverse(from.len()), into.bytes()));
    let examples = groups.iter().take(EXAMPLES_MAX).map(|(into, from)| Collision {
        into: label_map(Labels::as_ref(into)),
        count: from.len(),
        from: from.iter().take(SOURCES_MAX).map(|labels| label_map(Labels::as_ref(labels))).collect(),
    });
    Collisions { series: groups.iter().map(|(_, from)| from.len()).sum(), examples: examples.collect() }
}

/// Returns the sources whose time ranges overlap that of another source. Series that follow each other, as
/// after a restart, do not collide.
fn simultaneous(mut sources: Vec<Source<'_>>) -> Vec<&Labels> {
    sources.sort_by_key(|&(times_ns, labels)| (times_ns, labels.bytes()));
    let mut found = Vec::new();
    let mut latest_ns = None;
    for (at, &((first_ns, last_ns), labels)) in sources.iter().enumerate() {
        // In order of start time, a source overlaps an earlier one if it starts by the latest end so far, and
        // a later one if the next starts by its end.
        if Some(first_ns) <= latest_ns
            || sources.get(at + 1).is_some_and(|((next_ns, _), _)| *next_ns <= last_ns)
        {
            found.push(labels);
        }
        latest_ns = latest_ns.max(Some(last_ns));
    }
    found
}
