//! Decides which groups keep the state, such as resolved or ignored, of a group that an earlier release
//! formed with other fingerprints.
//!
//! A group loses the inherited state if it clearly began after both the upgrade and the mark, because it is
//! then another failure. A group that already occurred by that time gets its own copy of the mark.

use super::Collector;
use crate::marks::{self, Mark, MarkState, Marks};
use crate::regrouping::upgrade_ms;
use base::unit::MS_NS;

/// The part of the week before a range that was read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LookBack {
    #[default]
    None,
    Partial,
    Whole,
}

impl Collector {
    /// After the look-back, decides which groups inherit the state of a former group. Returns the decisions as marks to store, because the
    /// occurrences that justify them will eventually be too old to read.
    pub fn settle_former_marks(&mut self, look_back: LookBack) -> Marks {
        let mut settled = Marks::new();
        let upgrade_ms = upgrade_ms(&self.marks).unwrap_or(i64::MAX);
        for group in self.groups.values_mut() {
            // The look-back may have found further former groups.
            if let Some(service) = self.services.as_ref().and_then(|all| all.find(&group.service)) {
                group.aliases.former = service.former_aliases(&group.formers);
            }
            let Some(mark) = marks::inherited(&self.marks, &group.aliases) else { continue };
            let cutoff_ns = upgrade_ms.max(mark.time_ms).saturating_mul(MS_NS);
            let is_complete = look_back != LookBack::None
                && !self.gaps.incomplete.contains(&group.service)
                && !self.incomplete_before.contains(&group.service);
            if mark.state != MarkState::Expected
                && is_complete
                && self.former_groups.has_begun_later(group, cutoff_ns)
            {
                group.aliases.former.clear();
                // A shorter look-back may have missed an occurrence from before the upgrade.
                if look_back == LookBack::Whole {
                    settled.insert(group.id.clone(), Mark::neutral(mark.time_ms));
                }
            } else if group.first.ts_ns <= cutoff_ns && group.merged_ids.is_empty() {
                // Merged groups get no copy of the mark. After they are separated, the copy would give one part the state of
                // another.
                settled.insert(group.id.clone(), Mark { state: mark.state, ..Mark::neutral(mark.time_ms) });
            }
            group.set_mark(marks::of_error(&self.marks, &group.aliases));
        }
        settled
    }
}
