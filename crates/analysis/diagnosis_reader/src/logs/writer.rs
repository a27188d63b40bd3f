//! Finds the instance that has written nearly all lines of a message, as one host with a broken disk does.

use super::messages::MessageGroup;
use diagnosis::observations::{Level, Name};
use std::collections::BTreeMap;

/// Minimum number of lines, and minimum lead of the instance as a share of them.
const LINES_MIN: usize = 10;
const LEAD_SHARE_MIN: f64 = 0.8;

/// Boyer and Moore's majority vote. The instance has written at least `lead` of the lines.
#[derive(Default)]
pub struct Writer {
    instance: String,
    lead: usize,
    lines: usize,
}

impl Writer {
    /// Counts a line.
    pub fn add(&mut self, instance: &str) {
        self.vote(instance, 1, 1);
    }

    pub fn merge(&mut self, other: &Self) {
        self.vote(&other.instance, other.lead, other.lines);
    }

    fn vote(&mut self, instance: &str, lead: usize, lines: usize) {
        self.lines += lines;
        if self.instance == instance {
            self.lead += lead;
            return;
        }
        if lead > self.lead {
            instance.clone_into(&mut self.instance);
        }
        self.lead = self.lead.abs_diff(lead);
    }
}

/// Sets the writer of each error, if other instances of the service write lines too.
pub fn name_writers(groups: &mut [MessageGroup]) {
    let mut services: BTreeMap<Name, Writer> = BTreeMap::new();
    for group in groups.iter().filter(|group| !group.writer.instance.is_empty()) {
        services.entry(group.message.service.clone()).or_default().merge(&group.writer);
    }
    for MessageGroup { message, writer: Writer { instance, lead, lines }, .. } in groups {
        let is_alone = *lines >= LINES_MIN && *lead as f64 >= LEAD_SHARE_MIN * *lines as f64;
        let has_others = services.get(&message.service).is_some_and(|all| all.lead < all.lines);
        if message.level == Level::Error && !instance.is_empty() && is_alone && has_others {
            message.writer = Some(instance.as_str().into());
        }
    }
}
