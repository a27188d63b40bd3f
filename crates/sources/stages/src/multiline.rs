//! `multiline`: joins lines into one entry until a line matches `firstline`. Until a stream has had such a
//! line, its lines pass through unjoined.

use super::{Flush, Stage, StageContext};
use crate::entry::{Entry, SourceId};
use agent_config::MultilineStageConfig;
use base::{Clock, Error, Result};
use model::Labels;
use model::go_regex::GoRegex;
use model::stream::fingerprint;
use std::collections::{BTreeMap, HashSet};

/// Longest joined entry. Servers reject longer lines.
const ENTRY_BYTES_MAX: usize = 256 << 10;
/// Maximum number of streams that are remembered as having seen a first line. Beyond this, all are forgotten until their next first line.
const STARTED_MAX: usize = 100_000;

/// The stage `multiline`.
pub struct Multiline {
    first_line: GoRegex,
    wait_ns: i64,
    lines_max: usize,
    clock: Clock,
    /// Entries to which more lines may be appended, by source and stream.
    open: BTreeMap<(SourceId, Labels), OpenEntry>,
    /// Fingerprints of the streams that have had a first line.
    started: HashSet<u64>,
}

struct OpenEntry {
    entry: Entry,
    lines: usize,
    /// Time of the last line, Unix nanoseconds.
    changed_ns: i64,
}

impl OpenEntry {
    /// The entry without empty lines at its end.
    fn finish(mut self) -> Entry {
        let length = self.entry.line.trim_end_matches('\n').len();
        self.entry.line.truncate(length);
        self.entry
    }
}

impl Multiline {
    pub fn new(config: &MultilineStageConfig, context: &StageContext) -> Result<Self> {
        if config.firstline.is_empty() {
            return Err(Error::invalid(
                "firstline: name the regular expression for the first line of an entry",
            ));
        }
        Ok(Self {
            first_line: GoRegex::new(&config.firstline)?,
            wait_ns: config.max_wait_time.ns(),
            lines_max: config.max_lines.max(1),
            clock: context.clock.clone(),
            open: BTreeMap::new(),
            started: HashSet::new(),
        })
    }
}

impl Stage for Multiline {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let changed_ns = self.clock.now_ns();
        let key = (entry.source, entry.labels.build());
        let is_first = self.first_line.is_match(entry.line.as_bytes());
        if let Some(open) = self.open.get_mut(&key) {
            let has_room =
                open.lines < self.lines_max && open.entry.line.len() + entry.line.len() < ENTRY_BYTES_MAX;
            if !is_first && has_room && open.entry.tenant == entry.tenant {
                open.entry.line.push('\n');
                open.entry.line.push_str(&entry.line);
                open.lines += 1;
                entry.note(|decisions| decisions.joined.add(1));
                open.changed_ns = changed_ns;
                return None;
            }
        } else if is_first {
            if self.started.len() >= STARTED_MAX {
                self.started.clear();
            }
            self.started.insert(fingerprint(key.1.bytes()));
        } else if !self.started.contains(&fingerprint(key.1.bytes())) {
            return Some(entry);
        }
        let new = OpenEntry { entry, lines: 1, changed_ns };
        self.open.insert(key, new).map(OpenEntry::finish)
    }

    fn can_keep(&self) -> bool {
        true
    }

    fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        let wait_ns = self.wait_ns;
        let due = self.open.extract_if(.., |(source, _), open| match which {
            Flush::Idle(now_ns) => now_ns.saturating_sub(open.changed_ns) >= wait_ns,
            Flush::Source(ended) => *source == ended,
            Flush::All => true,
        });
        out.extend(due.map(|(_, open)| open.finish()));
    }

    fn kept_from(&self, source: SourceId) -> Option<u64> {
        let own =
            self.open.range((source, Labels::default())..).take_while(|((other, _), _)| *other == source);
        own.map(|(_, open)| open.entry.offset).min()
    }
}
