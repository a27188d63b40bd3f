//! Random histories of a small model of replication: no acknowledged row is lost or missed by a query. Each rule of
//! `docs/internals/design/cluster.md` has a variant without it, in which such a row is found.
//!
//! The model has one tenant. A row is a number, a write-ahead log is a name with positions, a block is a set of rows.

use std::collections::{BTreeMap, BTreeSet};

type Row = u32;
type Log = u32;
type Position = u32;

const NODES: usize = 5;
/// Logs that a row must be in before it is acknowledged, of the three that it is sent to.
const QUORUM: usize = 2;
const STEPS: usize = 400;

/// Rule that a variant leaves out, by its number in the design.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Broken {
    Nothing,
    /// 1: rows are acknowledged when they are in one log.
    OneLogIsEnough,
    /// 2: the WAL is truncated before the catalogue has an entry.
    LogIsTruncatedFirst,
    /// 3: a flush covers rows that arrived after it began.
    FlushCoversLaterRows,
    /// 4: a takeover covers everything up to its last copy.
    TakeoverCovers,
    /// 5: positions start again after a restart.
    PositionsAreReused,
    /// 6: a log with damage keeps its name.
    DamagedLogKeepsName,
    /// 7: a query reads the catalogue before the heads.
    CatalogueIsReadFirst,
    /// 7: a node drops rows before it tells the entry that has them.
    EntryIsToldLate,
}

#[derive(Clone, Default)]
struct Entry {
    rows: BTreeSet<Row>,
    /// Rows of this log up to this position are in blocks.
    covered: Option<(Log, Position)>,
    /// Rows of exactly these records are in blocks.
    taken: BTreeSet<(Log, Position)>,
}

#[derive(Default)]
struct Node {
    is_up: bool,
    /// Counts starts, so that a client gets no acknowledgement from an earlier process.
    start: u32,
    log: Log,
    next: Position,
    records: BTreeMap<Position, Row>,
    has_damage: bool,
    copies: BTreeMap<(Log, Position), Row>,
    /// Number of catalogue entries that the node has applied.
    applied: usize,
    head: BTreeMap<Position, Row>,
    flush: Option<BTreeMap<Position, Row>>,
    /// Whether the flush is in the catalogue.
    is_committed: bool,
    takeover: BTreeMap<(Log, Position), Row>,
}

/// Record on its way to a follower.
struct Message {
    to: usize,
    from: usize,
    start: u32,
    log: Log,
    position: Position,
    row: Row,
}

/// Query in progress.
struct Query {
    expected: BTreeSet<Row>,
    found: BTreeSet<Row>,
    entries: usize,
    entries_at_start: usize,
    led: BTreeSet<Log>,
    copied: BTreeSet<(Log, usize)>,
    silent: BTreeSet<usize>,
    to_ask: Vec<usize>,
    has_asked_copies: bool,
}

struct World {
    broken: Broken,
    random: u64,
    nodes: Vec<Node>,
    entries: Vec<Entry>,
    messages: Vec<Message>,
    /// Number of logs that each unacknowledged row is in.
    logs: BTreeMap<Row, usize>,
    acknowledged: BTreeSet<Row>,
    /// Number of disks that have lost each row.
    disks_lost: BTreeMap<Row, usize>,
    next_row: Row,
    next_log: Log,
    query: Option<Query>,
}

impl World {
    fn new(broken: Broken, seed: u64) -> Self {
        let node = |number: usize| Node { is_up: true, log: number as Log, ..Node::default() };
        Self {
            broken,
            random: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1,
            nodes: (0..NODES).map(node).collect(),
            entries: Vec::new(),
            messages: Vec::new(),
            logs: BTreeMap::new(),
            acknowledged: BTreeSet::new(),
            disks_lost: BTreeMap::new(),
            next_row: 0,
            next_log: NODES as Log,
            query: None,
        }
    }

    fn below(&mut self, limit: usize) -> usize {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        (self.random >> 16) as usize % limit.max(1)
    }

    /// Whether the first `entries` entries say that the row of a record is in a block.
    fn is_stored(&self, entries: usize, log: Log, position: Position) -> bool {
        let says = |entry: &Entry| {
            entry.covered.is_some_and(|(other, last)| other == log && position <= last)
                || entry.taken.contains(&(log, position))
        };
        self.entries[..entries].iter().any(says)
    }

    fn blocks(&self, entries: usize) -> BTreeSet<Row> {
        self.entries[..entries].iter().flat_map(|entry| entry.rows.iter().copied()).collect()
    }

    fn write(&mut self, leader: usize) {
        let row = self.next_row;
        let followers = 1 + self.below(NODES - 2);
        self.next_row += 1;
        let node = &mut self.nodes[leader];
        let log = node.log;
        let position = node.next;
        let start = node.start;
        node.next += 1;
        node.records.insert(position, row);
        node.head.insert(position, row);
        for to in [(leader + followers) % NODES, (leader + followers + 1) % NODES] {
            if to != leader {
                self.messages.push(Message { to, from: leader, start, log, position, row });
            }
        }
        self.count_log(row);
    }

    fn count_log(&mut self, row: Row) {
        let count = self.logs.entry(row).or_default();
        *count += 1;
        if *count >= if self.broken == Broken::OneLogIsEnough { 1 } else { QUORUM } {
            self.acknowledged.insert(row);
        }
    }

    fn deliver(&mut self) {
        if self.messages.is_empty() {
            return;
        }
        let at = self.below(self.messages.len());
        let Message { to, from, start, log, position, row } = self.messages.swap_remove(at);
        if self.below(4) == 0 || !self.nodes[to].is_up {
            return;
        }
        self.nodes[to].copies.insert((log, position), row);
        if self.nodes[from].is_up && self.nodes[from].start == start {
            self.count_log(row);
        }
    }

    /// One step of a flush: freeze, commit, or drop.
    fn flush(&mut self, number: usize) {
        let newest = self.entries.len() + 1;
        let broken = self.broken;
        let node = &mut self.nodes[number];
        let Some(frozen) = &node.flush else {
            node.flush = (!node.head.is_empty()).then(|| std::mem::take(&mut node.head));
            if broken == Broken::LogIsTruncatedFirst && node.flush.is_some() {
                node.records.clear();
            }
            return;
        };
        let Some((last, _)) = frozen.last_key_value().map(|(last, row)| (*last, row)) else { return };
        if !node.is_committed {
            let covered = if broken == Broken::FlushCoversLaterRows { node.next - 1 } else { last };
            let rows = frozen.values().copied().collect();
            node.is_committed = true;
            if broken != Broken::EntryIsToldLate {
                node.applied = newest;
            }
            self.entries.push(Entry { rows, covered: Some((node.log, covered)), ..Entry::default() });
            return;
        }
        node.records.retain(|position, _| *position > last);
        (node.flush, node.is_committed) = (None, false);
    }

    /// Reads the catalogue and drops copies of rows that are in blocks.
    fn refresh(&mut self, number: usize) {
        let entries = self.entries.len();
        let mut copies = std::mem::take(&mut self.nodes[number].copies);
        copies.retain(|(log, position), _| !self.is_stored(entries, *log, *position));
        let is_told = self.broken != Broken::EntryIsToldLate || self.below(3) == 0;
        let node = &mut self.nodes[number];
        node.copies = copies;
        if is_told {
            node.applied = entries;
        }
    }

    /// One step of a takeover: reads the copies of a log, or commits their rows. The writer of the WAL may be
    /// alive.
    fn take_over(&mut self, number: usize) {
        if self.nodes[number].takeover.is_empty() {
            let logs: Vec<Log> = self.nodes[number].copies.keys().map(|(log, _)| *log).collect();
            if logs.is_empty() {
                return;
            }
            let log = logs[self.below(logs.len())];
            let is_led = self.nodes.iter().any(|node| node.is_up && node.log == log);
            if !is_led || self.below(10) == 0 {
                let copies = self.nodes[number].copies.iter().filter(|((other, _), _)| *other == log);
                self.nodes[number].takeover = copies.map(|(key, row)| (*key, *row)).collect();
            }
            return;
        }
        let taken = std::mem::take(&mut self.nodes[number].takeover);
        let rows = taken.values().copied().collect();
        let entry = match (self.broken, taken.last_key_value()) {
            (Broken::TakeoverCovers, Some((last, _))) => {
                Entry { rows, covered: Some(*last), ..Entry::default() }
            }
            _ => Entry { rows, taken: taken.into_keys().collect(), covered: None },
        };
        self.entries.push(entry);
        self.refresh(number);
    }

    fn stop(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        node.is_up = false;
        node.head.clear();
        node.takeover.clear();
        (node.flush, node.is_committed) = (None, false);
    }

    fn start(&mut self, number: usize) {
        let entries = self.entries.len();
        if self.nodes[number].has_damage && self.broken != Broken::DamagedLogKeepsName {
            self.nodes[number].log = self.next_log;
            self.next_log += 1;
        }
        let log = self.nodes[number].log;
        let mut head = self.nodes[number].records.clone();
        head.retain(|position, _| !self.is_stored(entries, log, *position));
        let broken = self.broken;
        let node = &mut self.nodes[number];
        if broken == Broken::PositionsAreReused {
            node.next = node.records.len() as Position;
        }
        node.applied = entries;
        (node.head, node.is_up, node.has_damage, node.start) = (head, true, false, node.start + 1);
    }

    /// Whether all acknowledged rows stay in a block or on the disk of another node when `rows` of this one are lost. So only
    /// as many disks fail as replication promises to survive.
    fn may_lose(&self, number: usize, rows: impl Iterator<Item = Row>) -> bool {
        let mut safe = self.blocks(self.entries.len());
        for (_, node) in self.nodes.iter().enumerate().filter(|(other, _)| *other != number) {
            safe.extend(node.records.values().chain(node.copies.values()));
        }
        rows.into_iter().all(|row| safe.contains(&row) || !self.acknowledged.contains(&row))
    }

    /// Damages a record or the whole disk of a node that does not run.
    fn damage(&mut self, number: usize) {
        if self.below(3) > 0 {
            let records: Vec<(Position, Row)> =
                self.nodes[number].records.iter().map(|(position, row)| (*position, *row)).collect();
            if records.is_empty() {
                return;
            }
            let (position, row) = records[self.below(records.len())];
            if self.may_lose(number, std::iter::once(row)) {
                self.nodes[number].records.remove(&position);
                *self.disks_lost.entry(row).or_default() += 1;
                self.nodes[number].has_damage = true;
            }
            return;
        }
        let node = &self.nodes[number];
        let rows: BTreeSet<Row> = node.records.values().chain(node.copies.values()).copied().collect();
        if self.may_lose(number, rows.iter().copied()) {
            rows.into_iter().for_each(|row| *self.disks_lost.entry(row).or_default() += 1);
            self.nodes[number] =
                Node { log: self.next_log, start: self.nodes[number].start, ..Node::default() };
            self.next_log += 1;
        }
    }

    /// One step of a query. Returns acknowledged rows that it misses without an excuse.
    fn ask(&mut self) -> BTreeSet<Row> {
        let Some(mut query) = self.query.take() else {
            self.query = Some(Query {
                expected: self.acknowledged.clone(),
                found: BTreeSet::new(),
                entries: 0,
                entries_at_start: self.entries.len(),
                led: BTreeSet::new(),
                copied: BTreeSet::new(),
                silent: BTreeSet::new(),
                to_ask: (0..NODES).collect(),
                has_asked_copies: false,
            });
            return BTreeSet::new();
        };
        if let Some(number) = query.to_ask.pop() {
            let node = &self.nodes[number];
            if !node.is_up {
                query.silent.insert(number);
            } else if query.has_asked_copies {
                let is_wanted =
                    |log: &Log| query.copied.contains(&(*log, number)) && !query.led.contains(log);
                let wanted = node.copies.iter().filter(|((log, _), _)| is_wanted(log));
                query.found.extend(wanted.map(|(_, row)| *row));
            } else {
                query.found.extend(node.head.values().chain(node.flush.iter().flat_map(BTreeMap::values)));
                query.led.insert(node.log);
                query.copied.extend(node.copies.keys().map(|(log, _)| (*log, number)));
            }
            query.entries = query.entries.max(if node.is_up { node.applied } else { 0 });
            self.query = Some(query);
            return BTreeSet::new();
        }
        if !query.has_asked_copies {
            query.has_asked_copies = true;
            let holders: BTreeSet<usize> = query.copied.iter().map(|(_, number)| *number).collect();
            query.to_ask = holders.into_iter().collect();
            self.query = Some(query);
            return BTreeSet::new();
        }
        let entries =
            if self.broken == Broken::CatalogueIsReadFirst { query.entries_at_start } else { query.entries };
        query.found.extend(self.blocks(entries));
        // A quorum of nodes that are down or have lost the row is more than replication promises to survive.
        let failed = |row: &Row| query.silent.len() + self.disks_lost.get(row).copied().unwrap_or(0);
        query.expected.difference(&query.found).filter(|row| failed(row) < QUORUM).copied().collect()
    }

    fn step(&mut self) -> BTreeSet<Row> {
        let action = self.below(100);
        let number = self.below(NODES);
        let is_up = self.nodes[number].is_up;
        match action {
            0..20 if is_up => self.write(number),
            20..50 => self.deliver(),
            50..62 if is_up => self.flush(number),
            62..68 if is_up => self.refresh(number),
            68..72 if is_up => self.take_over(number),
            72..74 if is_up => self.stop(number),
            74..80 if !is_up => self.start(number),
            80..82 if !is_up => self.damage(number),
            82.. => return self.ask(),
            _ => {}
        }
        BTreeSet::new()
    }

    /// Runs a history to its end, where all nodes work again. Returns acknowledged rows that a query missed.
    fn run(mut self) -> BTreeSet<Row> {
        for _ in 0..STEPS {
            let missed = self.step();
            if !missed.is_empty() {
                return missed;
            }
        }
        for number in 0..NODES {
            self.stop(number);
            self.start(number);
        }
        self.query = None;
        for _ in 0..2 * NODES + 3 {
            let missed = self.ask();
            if !missed.is_empty() {
                return missed;
            }
        }
        BTreeSet::new()
    }
}

const SEEDS: u64 = 4000;

#[test]
fn no_acknowledged_row_is_lost_or_missed() {
    for seed in 0..SEEDS {
        let missed = World::new(Broken::Nothing, seed).run();
        assert!(missed.is_empty(), "seed {seed}: rows {missed:?} are missing");
    }
}

#[test]
fn every_rule_is_needed() {
    let rules = [
        Broken::OneLogIsEnough,
        Broken::LogIsTruncatedFirst,
        Broken::FlushCoversLaterRows,
        Broken::TakeoverCovers,
        Broken::PositionsAreReused,
        Broken::DamagedLogKeepsName,
        Broken::CatalogueIsReadFirst,
        Broken::EntryIsToldLate,
    ];
    for rule in rules {
        let failed = (0..SEEDS).any(|seed| !World::new(rule, seed).run().is_empty());
        assert!(failed, "{rule:?}: no history shows why the rule is needed");
    }
}
