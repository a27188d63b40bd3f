//! The groups of one time slice, in a form that can be cached and merged with other slices.

use super::{Collector, GROUP_BYTES, Gaps, Share, remember};
use crate::group::GroupStats;
use crate::services::{Source, text_bytes};
use base::Result;
use model::service::ServiceId;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Limits on the number of groups across all slices of a range. Groups that match a search get a second share of the same size.
const MERGED_GROUPS: Share = Share { guaranteed: 20, service_max: 2000, total: 20_000 };
/// Maximum number of user hashes that a group keeps in a summary.
const USERS_KEPT: usize = 256;

/// The result of a [`Collector`] without marks, before its groups are joined.
pub struct Summary {
    groups: BTreeMap<u64, GroupStats>,
    sources: Vec<Source>,
    gaps: Gaps,
    /// The start times of the minutes after the slice whose log lines were paired with its events.
    /// `late_revision` is the revision of the data in those minutes.
    pub late_minutes: BTreeSet<i64>,
    pub late_revision: Option<u64>,
}

impl Summary {
    /// Whether this summary has all the groups that a collector reading only `service` would find.
    pub fn has_all_of(&self, service: &str) -> bool {
        self.gaps.notes.is_empty()
            && !self.gaps.may_count_twice
            && self.gaps.incomplete.iter().all(|id| id.name != service)
    }

    /// Returns the part of this summary that belongs to `service`.
    pub fn of_service(&self, service: &str) -> Self {
        let groups = self.groups.iter().filter(|(_, group)| group.service.name == service);
        let mut gaps = self.gaps.clone();
        gaps.incomplete.retain(|id| id.name == service);
        for services in [&mut gaps.fragmented, &mut gaps.truncated] {
            services.retain(|name| name == service);
        }
        let sources = self.sources.iter().filter(|source| source.service.name == service).cloned().collect();
        Self {
            groups: groups.map(|(number, group)| (*number, group.clone())).collect(),
            sources,
            gaps,
            late_minutes: self.late_minutes.clone(),
            late_revision: self.late_revision,
        }
    }

    pub fn held_bytes(&self) -> usize {
        let Gaps { incomplete, fragmented, truncated, notes, .. } = &self.gaps;
        let texts = [fragmented, truncated, notes].into_iter().flatten();
        // The nodes of a B-tree are about half full.
        let of_group = |group: &GroupStats| 2 * size_of::<GroupStats>() + group.heap_bytes();
        (self.groups.values().map(of_group))
            .chain(self.sources.iter().map(Source::held_bytes))
            .chain(incomplete.iter().map(|id| 2 * size_of::<ServiceId>() + text_bytes(id)))
            .chain(texts.map(|text| 2 * size_of::<String>() + text.len()))
            .chain([2 * size_of::<i64>() * self.late_minutes.len()])
            .sum()
    }
}

impl Collector {
    pub fn into_summary(mut self) -> Summary {
        for group in self.groups.values_mut() {
            group.users.keep(USERS_KEPT);
            group.users.shrink_to_fit();
        }
        Summary {
            groups: self.groups,
            sources: Vec::from_iter(self.sources),
            gaps: self.gaps,
            late_minutes: self.late_minutes,
            late_revision: None,
        }
    }

    /// Adds the summary of a slice. Slices come newest first, so a group has the texts of its newest occurrence.
    ///
    /// # Errors
    /// The rejection of the memory budget.
    pub fn add_summary(&mut self, summary: &Summary) -> Result<()> {
        let Summary { groups, sources, gaps, late_minutes, .. } = summary;
        self.late_minutes.extend(late_minutes);
        let mut counts: HashMap<ServiceId, usize> = HashMap::new();
        self.groups.values().for_each(|group| *counts.entry(group.service.clone()).or_default() += 1);
        for (number, other) in groups {
            if !self.groups.contains_key(number) {
                let own = counts.entry(other.service.clone()).or_default();
                let shares = if !self.words.is_empty() && other.matches_search { 2 } else { 1 };
                if !MERGED_GROUPS.allows(*own / shares, self.groups.len() / shares) {
                    remember(&mut self.gaps.incomplete, &other.service);
                    continue;
                }
                *own += 1;
            }
            let group =
                self.groups.entry(*number).or_insert_with(|| other.without_occurrences(self.steps.clone()));
            group.merge(other);
        }
        sources.iter().for_each(|source| self.add_source(source.clone()));
        gaps.incomplete.iter().for_each(|service| remember(&mut self.gaps.incomplete, service));
        for (own, others) in
            [(&mut self.gaps.fragmented, &gaps.fragmented), (&mut self.gaps.truncated, &gaps.truncated)]
        {
            others.iter().for_each(|service| remember(own, service));
        }
        self.gaps.notes.extend(gaps.notes.iter().cloned());
        self.gaps.may_count_twice |= gaps.may_count_twice;
        self.gaps.lacks_users |= gaps.lacks_users;
        self.gaps.has_masked_users |= gaps.has_masked_users;
        self.gaps.has_exceeded_limit |= gaps.has_exceeded_limit;
        let bytes: usize = self.groups.values().map(|group| GROUP_BYTES + group.users.held_bytes()).sum();
        self.memory.resize((bytes + self.source_bytes) as u64)
    }
}
