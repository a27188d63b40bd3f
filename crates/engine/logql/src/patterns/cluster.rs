//! Clusters of one stream and level.

use super::tokens;
use hashbrown::HashMap;
use std::collections::BTreeMap;

/// Most clusters. A new one replaces the one whose last line is oldest.
const CLUSTERS_MAX: usize = 300;
/// Number of first tokens that must be equal.
const PREFIX_TOKENS: usize = 1;
/// Least fraction of equal tokens with which a line joins a cluster.
const SIMILARITY_MIN: f64 = 0.3;

/// Lines of one pattern.
#[derive(Debug)]
struct Cluster {
    tokens: Vec<String>,
    /// Number of lines by bucket.
    counts: BTreeMap<i64, u64>,
    /// Number of the last line, as in [`Clusters::lines`].
    last_line: u64,
}

/// Leaf of the search tree: the number of tokens, and the first ones. All values count as the same token.
type Leaf = (usize, Vec<String>);

/// Clusters of one stream and level.
#[derive(Debug, Default)]
pub struct Clusters {
    /// Clusters by id.
    clusters: HashMap<u64, Cluster>,
    /// Ids of the clusters in each leaf.
    leaves: HashMap<Leaf, Vec<u64>>,
    next_id: u64,
    /// Number of lines so far.
    lines: u64,
}

impl Clusters {
    /// Adds a line to the most similar cluster of its leaf, or to a new one.
    pub fn observe(&mut self, bucket: i64, text: &str) {
        let line = tokens::split(text);
        self.lines += 1;
        let leaf = leaf(&line);
        let ids = self.leaves.entry(leaf.clone()).or_default();
        let score = |id: &u64| self.clusters.get(id).map(|cluster| (similarity(&cluster.tokens, &line), *id));
        let best = ids.iter().filter_map(score).max_by(|a, b| a.0.total_cmp(&b.0));
        if let Some((similarity, id)) = best
            && similarity >= SIMILARITY_MIN
            && let Some(cluster) = self.clusters.get_mut(&id)
        {
            cluster.add(bucket, &line, self.lines);
            return;
        }
        let id = self.next_id;
        self.next_id += 1;
        ids.push(id);
        let tokens = line.iter().map(|t| if tokens::is_value(t) { tokens::any(t) } else { (*t).to_owned() });
        let cluster = Cluster {
            tokens: tokens.collect(),
            counts: BTreeMap::from([(bucket, 1)]),
            last_line: self.lines,
        };
        self.clusters.insert(id, cluster);
        if self.clusters.len() > CLUSTERS_MAX {
            let oldest = self.clusters.iter().min_by_key(|(_, cluster)| cluster.last_line).map(|(id, _)| *id);
            self.remove(|id, _| Some(id) == oldest);
        }
    }

    /// Deletes counts before the bucket `oldest`. Returns whether any cluster is left.
    pub fn delete_before(&mut self, oldest: i64) -> bool {
        for cluster in self.clusters.values_mut() {
            cluster.counts = cluster.counts.split_off(&oldest);
        }
        self.remove(|_, cluster| cluster.counts.is_empty());
        !self.clusters.is_empty()
    }

    fn remove(&mut self, is_removed: impl Fn(u64, &Cluster) -> bool) {
        self.clusters.retain(|id, cluster| !is_removed(*id, cluster));
        let clusters = &self.clusters;
        self.leaves.retain(|_, ids| {
            ids.retain(|id| clusters.contains_key(id));
            !ids.is_empty()
        });
    }

    /// Patterns with their counts by bucket.
    pub fn patterns(&self) -> impl Iterator<Item = (String, &BTreeMap<i64, u64>)> {
        self.clusters.values().map(|cluster| (tokens::join(&cluster.tokens), &cluster.counts))
    }
}

impl Cluster {
    fn add(&mut self, bucket: i64, line: &[&str], line_number: u64) {
        for (token, new) in self.tokens.iter_mut().zip(line) {
            if token != new && !token.ends_with(tokens::ANY) {
                *token = tokens::any(token);
            }
        }
        *self.counts.entry(bucket).or_default() += 1;
        self.last_line = line_number;
    }
}

fn leaf(line: &[&str]) -> Leaf {
    let words = line.iter().take(PREFIX_TOKENS);
    let prefix = words.map(|t| if tokens::is_value(t) { tokens::ANY.to_owned() } else { (*t).to_owned() });
    (line.len(), prefix.collect())
}

/// Fraction of equal tokens. `<_>` is equal to no token, so that fixed words decide.
fn similarity(pattern: &[String], line: &[&str]) -> f64 {
    let equal = pattern.iter().zip(line).filter(|(token, new)| token == new).count();
    equal as f64 / line.len().max(1) as f64
}
