//! Lets a lookup skip most of a large catalogue. A *coverage* is an object that names the catalogue parts
//! whose blocks are all in key indexes. A query reads such a part only if an index has found a matching block
//! in the part's time range.

use super::KeyIndex;
use super::merge::Workspace;
use crate::catalogue::{Day, NameHash, PartMeta, date_of};
use crate::engine::Engine;
use crate::loaded_indexes::{ListedCoverage, manifest_folder, times_in_name};
use base::{ErrorKind, Result};
use hashbrown::HashSet;
use index::keys::Coverage;
use model::{Tenant, TimeRange};
use std::sync::Arc;

/// The catalogue parts that a lookup's indexes cover completely: all blocks that the tenant has in these
/// parts are indexed.
pub struct CoveredParts {
    /// Ascending nonces of the parts.
    nonces: Vec<u64>,
    /// The oldest and newest row time for each index that the coverage relies on but the lookup lacks.
    gaps_ns: Vec<(i64, i64)>,
}

impl CoveredParts {
    pub fn contains(&self, part: &PartMeta) -> bool {
        let is_in_gap = |(min_ns, max_ns): &(i64, i64)| *min_ns <= part.max_ns && part.min_ns <= *max_ns;
        self.nonces.binary_search(&part.nonce).is_ok() && !self.gaps_ns.iter().any(is_in_gap)
    }
}

/// Whether every block of `day`, loaded or not, is in one of `indexes`.
fn is_indexed(day: &Day, indexes: &[Arc<KeyIndex>]) -> bool {
    let mut names = day.blocks().map(|block| NameHash::of(&block.meta.name)).chain(day.unloaded_names());
    let later: Vec<_> = indexes.iter().filter(|index| index.times_ns.1 >= day.min_ns()).collect();
    names.all(|name| later.iter().any(|index| index.has(name)))
}

impl Engine {
    /// Stores the coverage of the indexes of `work`, if it has changed or is damaged. The only server of a bucket holds all blocks, and needs none.
    pub(super) async fn write_coverage(&self, work: Workspace<'_>) -> Result<()> {
        let Workspace { tenant, indexes, mode } = work;
        let state = self.catalogue.state();
        let is_needed = !indexes.is_empty() && !self.bucket.is_alone();
        let Some(blocks) = state.blocks_of(tenant).filter(|_| is_needed).cloned() else { return Ok(()) };
        let mut parts = self.catalogue.parts_before(&state).await?;
        parts.retain(|part| part.overlaps(tenant, TimeRange::ALL));
        if parts.is_empty() {
            return Ok(());
        }
        let compute = move || {
            let unindexed = blocks.days(TimeRange::ALL).filter(|(_, day)| !is_indexed(day, &indexes));
            let dates: HashSet<&str> = unindexed.map(|(folder, _)| date_of(folder)).collect();
            let covered = parts.iter().filter(|part| !dates.contains(&*part.day));
            let manifests = indexes.iter().map(|index| index.name.clone()).collect();
            Coverage::new(state.sequence, manifests, covered.map(|part| part.nonce).collect())
        };
        let coverage = self.work(mode, compute).await?;
        let ending = format!("{:016x}.coverage", coverage.content_hash());
        let known = self.key_indexes.of(tenant).coverage.lock().clone();
        if let Some(equal) = known.as_ref().filter(|known| known.name.ends_with(&ending)) {
            match self.read_coverage(equal).await {
                Err(error) if matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => {}
                read => return read.map(drop),
            }
        }
        // Readers use the coverage with the highest time in its name. The last writer's clock may have been
        // ahead, so the new time must be higher than the known one.
        let next_ns =
            known.and_then(|known| known.name.rsplit(['/', '_']).nth(1)?.parse::<i64>().ok()?.checked_add(1));
        let time_ns = self.clock.now_ns().max(next_ns.unwrap_or(0));
        let name = format!("{}/{time_ns:020}_{ending}", manifest_folder(self.signal, tenant));
        self.bucket.create(&name, coverage.encode().into()).await.map(drop)
    }

    async fn read_coverage<'c>(&self, listed: &'c ListedCoverage) -> Result<&'c Coverage> {
        listed
            .content
            .get_or_try_init(|| async { Coverage::decode(&self.bucket.get(&listed.name).await?) })
            .await
    }

    /// The parts whose blocks of `tenant` with rows in `range` are all in `indexes`; `None` if no coverage
    /// record has this information.
    pub(super) async fn covered_parts(
        &self,
        (tenant, range): (&Tenant, TimeRange),
        indexes: &[Arc<KeyIndex>],
    ) -> Result<Option<CoveredParts>> {
        let Some(listed) = self.key_indexes.of(tenant).coverage.lock().clone() else { return Ok(None) };
        let coverage = self.read_coverage(&listed).await?;
        // A state that is older than the coverage may list blocks that were removed since, and that no index
        // has.
        let is_behind = || self.catalogue.state().sequence < coverage.sequence;
        if is_behind() {
            self.catalogue.refresh_for_query().await?;
        }
        let searched: HashSet<&str> = indexes.iter().map(|index| &*index.name).collect();
        let lacking = coverage.manifests.iter().filter(|name| !searched.contains(name.as_str()));
        let gaps_ns = lacking.map(|name| times_in_name(name).unwrap_or((i64::MIN, i64::MAX)));
        let gaps_ns = gaps_ns.filter(|(min_ns, max_ns)| range.overlaps(*min_ns, *max_ns)).collect();
        Ok((!is_behind()).then(|| CoveredParts { nonces: coverage.parts.clone(), gaps_ns }))
    }
}
