//! Each acknowledged row is read once, or the answer says that it is incomplete.

use crate::client::{Answer, Client, RECOVERY_END, Request, items, text};
use crate::configuration::TEAM_TENANT;
use crate::history::{END, FaultKind, MINUTE, NodeId, Second, WARM_UP};
use crate::pushes;
use crate::world::{Check, World, seconds};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

const PUSH_INTERVAL_S: Second = 10;
/// Each push has a row for each stream, so it reaches several ingesters.
const STREAM_COUNT: u32 = 3;

#[derive(Clone, Copy, Debug)]
pub enum Signal {
    Lines,
    Samples,
    Spans,
}

/// The second of a row's push, plus the number of its stream.
type RowNumber = u32;

#[derive(Default)]
struct Ledger {
    sent: BTreeSet<RowNumber>,
    acknowledged: BTreeSet<RowNumber>,
}

pub async fn run(world: &Rc<World>, signal: Signal) {
    let ledger = RefCell::default();
    let mut reader = Reader {
        client: Client::new(world, format!("reader of {signal:?}"), TEAM_TENANT),
        signal,
        ledger: &ledger,
    };
    tokio::join!(write(world, signal, &ledger), reader.read_now_and_then());
    for node in world.history.node_ids() {
        reader.read_until_complete(node).await;
    }
}

async fn write(world: &Rc<World>, signal: Signal, ledger: &RefCell<Ledger>) {
    let mut client = Client::new(world, format!("sender of {signal:?}"), TEAM_TENANT);
    for time in (WARM_UP / 2..END - 4 * MINUTE).step_by(PUSH_INTERVAL_S as usize) {
        let delay_s = client.random.u32(..PUSH_INTERVAL_S);
        client.wait_for(time + delay_s).await;
        let rows = time..time + STREAM_COUNT;
        let at = world.unix_time(time);
        ledger.borrow_mut().sent.extend(rows.clone());
        let request = match signal {
            Signal::Lines => {
                pushes::lines(rows.clone().map(|row| pushes::stream(row - time, at, &format!("{row:0200}"))))
            }
            Signal::Samples => pushes::gauge(
                "rows",
                rows.clone().map(|row| pushes::point(&[("part", (row - time).to_string())], at, row)),
            ),
            Signal::Spans => pushes::spans(rows.clone().map(|row| pushes::span(1 + row / MINUTE, row, at))),
        };
        let start = world.now();
        let answer = client.deliver(&request).await;
        if answer.is_complete() {
            if matches!(signal, Signal::Spans) {
                world.span_deliveries.borrow_mut().extend(rows.clone().map(|_| start..world.now()));
            }
            ledger.borrow_mut().acknowledged.extend(rows);
        } else if world.history.must_serve(time..world.now()) {
            world.fail(Check::Unavailable, format!("{signal:?} are rejected; {answer}"));
        }
    }
}

struct Reader<'a> {
    client: Client,
    signal: Signal,
    ledger: &'a RefCell<Ledger>,
}

impl Reader<'_> {
    /// Reads at random times, and soon after each fault begins or ends.
    async fn read_now_and_then(&mut self) {
        let world = self.client.world.clone();
        let history = &world.history;
        let random = &mut self.client.random;
        let changes: BTreeSet<Second> =
            history.faults.iter().flat_map(|fault| [fault.time.start, fault.time.end]).collect();
        let mut times: BTreeSet<Second> = (0..10).map(|_| random.u32(WARM_UP..END)).collect();
        times.extend(changes.iter().map(|change| change + random.u32(..15)).chain([END]));
        for time in times {
            self.client.wait_for(time).await;
            let node = self.client.any_node();
            let answer = self.read(node).await;
            // The query needs old blocks, so it depends on the object store.
            let is_spared = history
                .faults_at(time)
                .all(|fault| matches!(fault, FaultKind::Node(other, _) if *other != node));
            if !answer.is_complete() && is_spared && history.must_serve(time..world.now()) {
                world.fail(Check::Unavailable, format!("a query of {:?} fails; {answer}", self.signal));
            }
        }
    }

    async fn read_until_complete(&self, node: NodeId) {
        let world = &self.client.world;
        loop {
            let answer = self.read(node).await;
            if answer.is_complete() || world.may_have_lost_rows.get() {
                return;
            }
            if world.now() >= RECOVERY_END {
                return world
                    .fail(Check::NoRecovery, format!("a query of {:?} still fails; {answer}", self.signal));
            }
            tokio::time::sleep(seconds(MINUTE)).await;
        }
    }

    async fn read(&self, node: NodeId) -> Answer {
        let expected = self.ledger.borrow().acknowledged.clone();
        let answer = self.client.send(node, &self.query()).await;
        let fail = |problem| {
            self.client.world.fail(Check::WrongRows, format!("{:?} from {node} {problem}", self.signal))
        };
        let mut found = BTreeSet::new();
        for row in self.rows_in(&answer) {
            match row.parse().ok().filter(|row| self.ledger.borrow().sent.contains(row)) {
                Some(row) if !found.insert(row) => fail(format!("have the row {row} twice")),
                Some(_) => {}
                None => fail(format!("have the row {row}, which was never sent")),
            }
        }
        let missing: Vec<&RowNumber> = expected.difference(&found).collect();
        if let Some((first, last)) = missing.first().zip(missing.last()).filter(|_| answer.is_complete()) {
            fail(format!(
                "lack {} acknowledged rows from {first} to {last} without a warning",
                missing.len()
            ));
        }
        answer
    }

    fn query(&self) -> Request {
        let world = &self.client.world;
        let request = match self.signal {
            Signal::Samples => return Request::samples(world, "rows"),
            Signal::Lines => Request::get("/loki/api/v1/query_range").with("query", r#"{app="rows"}"#),
            Signal::Spans => Request::get("/tempo/api/search").with("q", "{}").with("spss", 100),
        };
        let [start, end] = [0, world.now() + 1].map(|time| world.unix_time(time).as_secs());
        request.with("start", start).with("end", end).with("limit", 5000)
    }

    fn rows_in(&self, answer: &Answer) -> Vec<String> {
        match self.signal {
            Signal::Lines | Signal::Samples => answer.values().concat(),
            Signal::Spans => {
                let json = answer.json();
                let span_sets = items(&json["traces"]).flat_map(|trace| items(&trace["spanSets"]));
                span_sets.flat_map(|set| items(&set["spans"])).map(|span| text(&span["spanID"])).collect()
            }
        }
    }
}
