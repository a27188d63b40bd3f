//! Assigns each line a timestamp that no other line with the same content has.
//!
//! For example, three equal lines that all request the time `t` get `t`, `t + 1` and `t + 2` nanoseconds.
//! `Table::grant` remembers each result by the line's ID, so a line that is claimed again gets the same
//! timestamp. To bound memory, entries are kept in two generations, and `Table::expire` drops the older one.

use super::Claim;
use base::unit::{MINUTE_NS, SECOND_NS};
use foldhash::HashMap;

/// Entries in each of the two generations of a table that outlives a push. A process has four such
/// generations, which take about 10 MB when they are full.
pub const GENERATION_ENTRIES: usize = 50_000;

/// Time after which a generation is replaced. It is short, because pushing a guess at a masked line reveals whether the guess is
/// right for as long as the line is remembered.
pub const GENERATION_NS: i64 = 10 * MINUTE_NS;

/// A generation that fills faster may be forgotten between two pushes with lines of the same second.
const GENERATION_MIN_NS: i64 = 10 * SECOND_NS;

/// The hash of a stored row without its time, and that time.
pub type Place = (u64, i64);

#[derive(Default)]
struct Generation {
    /// For each occupied place, the later timestamp at which the search for a free place continues.
    next_ns: HashMap<Place, i64>,
    /// The time of each line, by its id.
    granted_ns: HashMap<u64, i64>,
    has_equal_lines: bool,
}

#[derive(Default)]
pub struct Table {
    /// The newer generation comes first.
    generations: [Generation; 2],
    since_ns: i64,
    has_warned: bool,
}

impl Table {
    /// Forgets the older generation if the newer one is old or full.
    pub fn expire(&mut self, now_ns: i64) {
        let age_ns = now_ns.saturating_sub(self.since_ns);
        if age_ns >= GENERATION_NS || self.generations[0].granted_ns.len() >= GENERATION_ENTRIES {
            let newer = std::mem::take(&mut self.generations[0]);
            if newer.has_equal_lines
                && age_ns < GENERATION_MIN_NS
                && !std::mem::replace(&mut self.has_warned, true)
            {
                tracing::warn!(
                    "log lines repeat or are changed by ingest rules too fast to remember them, so equal lines of different pushes can \
                     be stored as one; send finer timestamps, or keep a field that tells the lines apart"
                );
            }
            self.generations[1] = if age_ns < 2 * GENERATION_NS { newer } else { Generation::default() };
            self.since_ns = now_ns;
        }
    }

    /// Returns the timestamp previously granted to the line of `claim`, or else the first free timestamp at or after the requested one.
    pub fn grant(&mut self, Claim { place: (row, wanted_ns), line }: Claim) -> i64 {
        if let Some(ts_ns) = self.generations.iter().find_map(|generation| generation.granted_ns.get(&line)) {
            return *ts_ns;
        }
        let mut free_ns = wanted_ns;
        while let Some(next_ns) =
            self.next_ns((row, free_ns)).map(|next_ns| *next_ns).filter(|ns| *ns > free_ns)
        {
            free_ns = next_ns;
        }
        // Let later searches skip these places in one step. Otherwise a long run of identical lines would take quadratic time.
        let mut taken_ns = wanted_ns;
        while taken_ns < free_ns
            && let Some(next_ns) = self.next_ns((row, taken_ns))
        {
            taken_ns = std::mem::replace(next_ns, free_ns);
        }
        let newer = &mut self.generations[0];
        newer.has_equal_lines |= free_ns != wanted_ns;
        newer.next_ns.insert((row, free_ns), free_ns.saturating_add(1));
        newer.granted_ns.insert(line, free_ns);
        free_ns
    }

    fn next_ns(&mut self, place: Place) -> Option<&mut i64> {
        self.generations.iter_mut().find_map(|generation| generation.next_ns.get_mut(&place))
    }

    /// Size of the largest map.
    #[cfg(test)]
    pub fn entries_max(&self) -> usize {
        self.generations.iter().map(|one| one.next_ns.len().max(one.granted_ns.len())).max().unwrap_or(0)
    }
}
