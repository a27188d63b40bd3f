//! The silences of a tenant, indexed so that an alert is tested only against those that can match it.
//!
//! `Silences::insert` files each silence under a hash of one label and value that it requires, such as
//! `instance="db-1"`, or under several hashes if that matcher allows several values. A silence that requires
//! no value goes under `ANY_LABELS`. `Silences::candidates` looks up each label of the alerts, and
//! `Candidates::matching` then evaluates all matchers of the silences found.

use super::conditions::Condition;
use super::{Silence, SilenceState};
use base::{Error, Result};
use model::Labels;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Memory of a silence besides its texts and conditions: the entries here and in the stored collection.
const SILENCE_BYTES: u64 = 1300;

/// Memory of an entry in the index, and of a matcher, an annotation or a weekday besides its texts.
const KEY_BYTES: u64 = 64;
const PART_BYTES: u64 = 96;

/// Key of the silences that require no particular value.
const ANY_LABELS: u64 = 0;

/// When choosing the least shared key, stop counting a key's silences at this number.
const CROWD: usize = 8;

fn key(name: &str, value: &[u8]) -> u64 {
    xxh3_64_with_seed(value, xxh3_64(name.as_bytes())).max(ANY_LABELS + 1)
}

/// A silence with the conditions that can be evaluated. Clones share both.
#[derive(Clone, Debug)]
pub struct CompiledSilence {
    pub silence: Arc<Silence>,
    conditions: Arc<[Condition]>,
    memory_bytes: u64,
}

impl CompiledSilence {
    /// Compiles the matchers of `silence`, which is slow for large regular expressions. After each matcher,
    /// `check_memory` is called with the memory used so far.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid regular expression, and the errors of `check_memory`.
    pub fn new(silence: Silence, check_memory: &dyn Fn(u64) -> Result<()>) -> Result<Self> {
        let mut conditions = Vec::new();
        let mut bytes = 0;
        for matcher in &silence.matchers {
            let condition = Condition::new(matcher)?;
            bytes += condition.memory_bytes();
            check_memory(bytes)?;
            conditions.push(condition);
        }
        let keys =
            conditions.iter().filter_map(Condition::required_values).map(<[_]>::len).max().unwrap_or(1);
        let weekdays = silence.repeats.as_ref().map_or(0, super::Repetition::weekday_count);
        let parts = silence.matchers.len() + silence.annotations.len() + weekdays;
        bytes += silence.policy.stored_text().len() as u64;
        // The collection has the texts once more, as JSON.
        bytes +=
            SILENCE_BYTES + 2 * silence.size_bytes() + parts as u64 * PART_BYTES + keys as u64 * KEY_BYTES;
        Ok(Self { silence: Arc::new(silence), conditions: conditions.into(), memory_bytes: bytes })
    }

    /// Reuses the compiled matchers for `silence`, which must differ only in its id and its times.
    pub fn with(&self, silence: Silence) -> Self {
        Self { silence: Arc::new(silence), ..self.clone() }
    }

    pub fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }

    /// Rejects a silence whose matchers all match the empty string, since it would silence every alert that lacks its labels.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`].
    pub fn check_matchers(&self) -> Result<()> {
        if self.matching(&[&Labels::default()], vec![0]).is_empty() {
            Ok(())
        } else {
            Err(Error::invalid("at least one matcher must not match the empty string"))
        }
    }

    /// Returns those `positions` in `labels` whose alerts this silence mutes. The matchers see the labels as
    /// the silence's creator does, so they cannot probe hidden values.
    fn muting(&self, labels: &[&Labels], positions: &[usize]) -> Vec<usize> {
        let policy = &self.silence.policy;
        if policy.is_unrestricted() {
            return self.matching(labels, positions.to_vec());
        }
        let visible: Vec<_> =
            positions.iter().filter_map(|at| Some((*at, policy.alert_labels(labels.get(*at)?)?))).collect();
        let masked: Vec<_> = visible.iter().map(|(_, labels)| labels).collect();
        self.matching(&masked, (0..masked.len()).collect()).into_iter().map(|at| visible[at].0).collect()
    }

    /// The `positions` whose label set in `labels` matches.
    fn matching(&self, labels: &[&Labels], mut positions: Vec<usize>) -> Vec<usize> {
        self.conditions.iter().for_each(|condition| condition.retain_matching(labels, &mut positions));
        positions
    }
}

/// Silences of a tenant.
#[derive(Debug, Default)]
pub struct Silences {
    /// Each silence with its keys, by identity.
    silences: BTreeMap<Arc<str>, (CompiledSilence, Vec<u64>)>,
    by_key: BTreeMap<(u64, Arc<str>), CompiledSilence>,
    by_end: BTreeSet<(i64, Arc<str>)>,
    memory_bytes: u64,
}

impl Silences {
    pub fn count(&self) -> usize {
        self.silences.len()
    }

    pub fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }

    /// All silences by identity, also those that have ended recently.
    pub fn iter(&self) -> impl Iterator<Item = &CompiledSilence> {
        self.silences.values().map(|(silence, _)| silence)
    }

    pub fn get(&self, id: &str) -> Option<&CompiledSilence> {
        self.silences.get(id).map(|(silence, _)| silence)
    }

    /// Identities of the silences that ended before `time_ns`.
    pub fn ended_before(&self, time_ns: i64) -> impl Iterator<Item = &str> {
        self.by_end.iter().take_while(move |(ends_ns, _)| *ends_ns < time_ns).map(|(_, id)| &**id)
    }

    /// Adds a silence, or replaces the one with its identity.
    pub fn insert(&mut self, compiled: CompiledSilence) {
        let id: Arc<str> = compiled.silence.id.as_str().into();
        self.remove(&id);
        let choices = compiled.conditions.iter().filter_map(|condition| {
            Some(
                condition
                    .required_values()?
                    .iter()
                    .map(|value| key(&condition.name, value))
                    .collect::<Vec<_>>(),
            )
        });
        // The label that the fewest silences share rules out the most alerts, such as `instance` rather than `alertname`.
        let crowd = |keys: &Vec<u64>| keys.iter().map(|key| self.under(*key).take(CROWD).count()).max();
        // The index is searched with unmasked values, so a silence whose matchers may refer to masked values
        // is not indexed by label.
        let is_indexed = compiled.silence.policy.hidden().is_empty();
        let keys = choices.min_by_key(crowd).filter(|_| is_indexed).unwrap_or_else(|| vec![ANY_LABELS]);
        self.by_key.extend(keys.iter().map(|key| ((*key, id.clone()), compiled.clone())));
        self.by_end.insert((compiled.silence.ends_ns, id.clone()));
        self.memory_bytes += compiled.memory_bytes;
        self.silences.insert(id, (compiled, keys));
    }

    pub fn remove(&mut self, id: &str) {
        let Some((id, (compiled, keys))) = self.silences.remove_entry(id) else { return };
        for key in keys {
            self.by_key.remove(&(key, id.clone()));
        }
        self.by_end.remove(&(compiled.silence.ends_ns, id));
        self.memory_bytes -= compiled.memory_bytes;
    }

    fn under(&self, key: u64) -> impl Iterator<Item = &CompiledSilence> {
        let found = self.by_key.range((key, Arc::default())..);
        found.take_while(move |((own, _), _)| *own == key).map(|(_, silence)| silence)
    }

    /// The silences that can match any of `labels` and end after `time_ns`. This is quick; the matching needs no lock.
    pub fn candidates(&self, labels: &[&Labels], time_ns: i64) -> Candidates {
        if self.silences.is_empty() {
            return Candidates(Vec::new());
        }
        let mut positions = BTreeMap::from([(ANY_LABELS, (0..labels.len()).collect::<Vec<_>>())]);
        for (at, labels) in labels.iter().enumerate() {
            for (name, value) in labels.iter() {
                positions.entry(key(name, value.as_bytes())).or_default().push(at);
            }
        }
        let found = positions.into_iter().filter_map(|(key, positions)| {
            let current = self.under(key).filter(|compiled| compiled.silence.ends_ns > time_ns);
            let silences: Vec<_> = current.cloned().collect();
            (!silences.is_empty()).then_some((positions, silences))
        });
        Candidates(found.collect())
    }
}

/// Pairs of positions in a list of label sets, and the silences that may match the label sets at those
/// positions.
#[derive(Debug)]
pub struct Candidates(Vec<(Vec<usize>, Vec<CompiledSilence>)>);

impl Candidates {
    /// Returns, for each of `labels`, the matching silences that are active at `now_ns`, sorted by id.
    /// `labels` must be the list that was passed to [`Silences::candidates`].
    pub fn matching(&self, labels: &[&Labels], now_ns: i64) -> Vec<Vec<Arc<Silence>>> {
        let mut found = vec![Vec::new(); labels.len()];
        for (positions, silences) in &self.0 {
            for compiled in silences {
                let positions = compiled.muting(labels, positions);
                if !positions.is_empty() && compiled.silence.state(now_ns) == SilenceState::Active {
                    positions.into_iter().for_each(|at| found[at].push(compiled.silence.clone()));
                }
            }
        }
        found.iter_mut().for_each(|silences| silences.sort_unstable_by(|one, other| one.id.cmp(&other.id)));
        found
    }
}
