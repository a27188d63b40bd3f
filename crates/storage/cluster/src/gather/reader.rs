//! Reads recent rows from other nodes in parts of growing size.
//!
//! Each node has its own position. `read_part` queries the nodes that are furthest behind, and then any nodes
//! whose copies are needed because another one is silent. The part is complete only up to the earliest
//! position among the nodes that have more rows, whose time it reports as `end_ns`.

use super::peer_query::{PeerQuery, Target};
use base::Result;
use futures_util::future::join_all;
use model::{BoxFuture, Completeness, Direction, PeerReader, PeerRows, RecentPosition, RecentQuery};

/// Factor by which the size of the parts grows. The first one is small, because often it is enough.
const GROWTH: u64 = 4;
/// Largest size of the parts of all nodes together, in bytes.
const PARTS_BYTES_MAX: u64 = 64 << 20;

/// Reads the rows of one query.
pub struct Reader {
    peer_query: PeerQuery,
    query: RecentQuery,
    completeness: Completeness,
    progress: Vec<Progress>,
    has_begun: bool,
    /// First position that was not returned; `None` at the start and at the end.
    next: Option<RecentPosition>,
}

/// How far a node has returned the rows that were requested from it.
struct Progress {
    target: Target,
    /// First row that was not returned; `None` before the first answer.
    next: Option<RecentPosition>,
    is_complete: bool,
}

impl Reader {
    /// Starts to read the rows of `query`.
    pub fn new(peer_query: PeerQuery, query: RecentQuery, completeness: Completeness) -> Self {
        Self { peer_query, query, completeness, progress: Vec::new(), has_begun: false, next: None }
    }

    /// Adds nodes that were not queried yet. They start at the current position, since the caller already has
    /// the rows before it.
    fn add(&mut self, targets: Vec<Target>) {
        let next = self.next;
        self.progress.extend(targets.into_iter().map(|target| Progress { target, next, is_complete: false }));
    }

    /// Key that sorts positions in the read direction, the start first.
    fn order(&self, position: Option<RecentPosition>) -> Option<(i64, u64)> {
        let key = |ts_ns: i64| match self.query.direction {
            Direction::Forward => ts_ns,
            // Reverses the order and, unlike negation, cannot overflow.
            Direction::Backward => !ts_ns,
        };
        position.map(|position| (key(position.ts_ns), position.fingerprint))
    }

    /// Returns the indexes of the nodes to query next. Among the nodes that have more rows, this is the half
    /// that has made less progress. So no node gets far ahead, which would leave its rows waiting in memory.
    fn behind(&self) -> Vec<usize> {
        let pending = self.progress.iter().enumerate().filter(|(_, progress)| !progress.is_complete);
        let mut pending: Vec<_> =
            pending.map(|(number, progress)| (self.order(progress.next), number)).collect();
        pending.sort_unstable();
        let middle = pending.get(pending.len().saturating_sub(1) / 2).map(|(order, _)| *order);
        pending.into_iter().filter(|(order, _)| Some(*order) <= middle).map(|(_, number)| number).collect()
    }

    async fn ask(&mut self, numbers: &[usize], part: &mut PeerRows) -> Result<()> {
        let asked = numbers.iter().filter_map(|number| self.progress.get(*number)).map(|progress| {
            let target = &progress.target;
            let from = progress.next;
            self.peer_query
                .fetch_rows(target, RecentQuery { from, source: target.source.clone(), ..self.query.clone() })
        });
        let answered = join_all(asked).await;
        for (number, answer) in numbers.iter().zip(answered) {
            let Some(progress) = self.progress.get_mut(*number) else { continue };
            let answer = self.peer_query.accept(&progress.target, answer, |rows| &rows.logs)?;
            progress.next = answer.as_ref().and_then(|rows| rows.next);
            progress.is_complete = progress.next.is_none();
            if let Some(answer) = answer {
                part.scanned += answer.scanned;
                part.batches.extend((!answer.rows.is_empty()).then_some(answer.rows));
            }
        }
        Ok(())
    }

    async fn read_part(&mut self) -> Result<PeerRows> {
        if !self.has_begun {
            let targets = self.peer_query.ingesters(&self.completeness).await;
            self.add(targets);
            self.has_begun = true;
        }
        let mut part = PeerRows::default();
        let mut due = self.behind();
        while !due.is_empty() {
            self.ask(&due, &mut part).await?;
            // The answers, or the silence of a node, may show that copies have to be read from further nodes.
            let known = self.progress.len();
            let targets = self.peer_query.next_targets();
            self.add(targets);
            due = (known..self.progress.len()).collect();
        }
        if let Some(warning) = self.peer_query.warning(&self.query.tenant, self.query.range) {
            self.completeness.report_missing(warning)?;
        }
        let pending = self.progress.iter().filter(|progress| !progress.is_complete);
        self.next = pending.filter_map(|progress| progress.next).min_by_key(|next| self.order(Some(*next)));
        let part_bytes_max = PARTS_BYTES_MAX / self.progress.len().max(1) as u64;
        self.query.bytes_enough = (self.query.bytes_enough * GROWTH).min(part_bytes_max);
        (part.catalogue_entry, part.newer_entries) = self.peer_query.catalogue_entry();
        part.end_ns = self.next.map(|next| next.ts_ns);
        Ok(part)
    }
}

impl PeerReader for Reader {
    fn read(&mut self) -> BoxFuture<'_, Result<PeerRows>> {
        Box::pin(self.read_part())
    }
}
