//! Nodes, their network and what happens to them.

use super::disk::{Disk, StoreVolume};
use super::rule::{Answer, Rule};
use super::store::{Bucket, Store, batch, text};
use super::{Broken, History};
use base::metrics::Registry;
use base::{Clock, Pool, Result};
use bucket::Connection;
use bytes::Bytes;
use cluster::Members;
use cluster::disk_list::DiskList;
use cluster::member::{Member, Role, State};
use cluster::membership::{Digest, ROUND_NS};
use cluster::memory_network::{Fault, MemoryNetwork};
use cluster::node::{Links, Node};
use cluster::own_disk::{DISKS, DisksService, OwnDisk, ask_witnesses};
use cluster::transport::{Request, Transport};
use futures_util::future::join_all;
use model::{
    BoxFuture, Direction, NewerEntries, PartialResponse, PerSignal, Recent as _, RecentQuery, RecentSource,
    Signal, Tenant, TimeRange, UNCONFIRMED_ENTRY,
};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;
use tokio::task::{AbortHandle, JoinHandle};
use tokio::time::{sleep, timeout};

/// Nodes at the start.
const NODES: usize = 4;
pub const COPIES: usize = 3;
const CLIENTS: usize = 2;
/// Steps of a history with short faults.
const STEPS: usize = 30;

/// Random numbers (xorshift64*).
#[derive(Clone)]
pub struct Random(u64);

impl Random {
    pub fn below(&mut self, limit: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 32) % limit.max(1)
    }

    fn fork(&mut self) -> Self {
        Self((self.below(u64::from(u32::MAX)) << 32) | self.below(u64::from(u32::MAX)) | 1)
    }
}

/// Sends nothing after its process was killed, and ends requests that are under way.
struct ProcessTransport {
    transport: Arc<dyn Transport>,
    is_alive: Arc<AtomicBool>,
}

impl Transport for ProcessTransport {
    fn send(&self, address: &str, request: Request) -> BoxFuture<'_, Result<Bytes>> {
        let (mut answer, is_alive) = (self.transport.send(address, request), self.is_alive.clone());
        Box::pin(poll_fn(move |cx| {
            if is_alive.load(Ordering::Relaxed) { answer.as_mut().poll(cx) } else { Poll::Pending }
        }))
    }
}

pub struct Process {
    is_alive: Arc<AtomicBool>,
    pub store: Arc<Store>,
    pub node: Node<Store>,
    pub members: Members,
    /// Connection to the list of disks.
    list: bucket::Bucket,
    /// Looks after rows, and exchanges records.
    tasks: Vec<AbortHandle>,
}

pub struct Machine {
    pub disk: Arc<Mutex<Disk>>,
    /// Local copy of the list of disks.
    local_copy: bucket::Bucket,
    pub process: Option<Arc<Process>>,
}

pub struct World {
    pub broken: Broken,
    pub random: Random,
    network: MemoryNetwork,
    pub clock: Clock,
    pub bucket: Arc<Mutex<Bucket>>,
    /// Has the list of disks.
    pub list: bucket::Bucket,
    rule: Rule,
    /// By number of the node. A node without a process is down, or gone permanently.
    pub machines: Arc<Mutex<Vec<Machine>>>,
    pub acknowledged: Arc<Mutex<BTreeSet<String>>>,
    /// The node that does not run, if there is one.
    down: Option<usize>,
    /// Connections that fail.
    faults: Vec<(usize, usize)>,
    starts: u64,
    /// Starting nodes hear of the others only after they have checked their disks.
    pub are_witnesses_late: bool,
}

fn name(number: usize) -> String {
    format!("node-{number}")
}

impl World {
    /// Runs the history of `seed`.
    ///
    /// # Errors
    /// Acknowledged rows that a query has missed.
    pub fn run(seed: u64, kind: History, broken: Broken) -> Result<(), String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.unwrap().block_on(async {
            let mut random = Random(seed.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
            let nodes = match kind {
                History::ShortFaults => NODES,
                History::Changes => 1 + random.below(NODES as u64 + 1) as usize,
                History::DiskFaults => 2 + random.below(3) as usize,
                History::Outages => 3 + random.below(2) as usize,
                History::UnfitNodes => return super::unfit::run(random).await,
                History::Upgrades => return super::upgrade::run(random).await,
            };
            let mut world = Self::new(random, broken, nodes).await;
            let clients = world.start_clients();
            let result = match kind {
                History::ShortFaults => world.short_faults().await,
                History::Changes => world.changes().await,
                History::DiskFaults => world.disk_faults().await,
                History::Outages => world.outages().await,
                History::UnfitNodes | History::Upgrades => unreachable!("they have no world"),
            };
            clients.iter().for_each(|client| client.abort());
            result
        })
    }

    async fn new(random: Random, broken: Broken, nodes: usize) -> Self {
        let mut world = Self {
            broken,
            random,
            network: MemoryNetwork::default(),
            clock: Clock::manual(0),
            bucket: Arc::default(),
            list: bucket::Bucket::memory(),
            rule: Rule::default(),
            machines: Arc::default(),
            acknowledged: Arc::default(),
            down: None,
            faults: Vec::new(),
            starts: 0,
            are_witnesses_late: false,
        };
        for _ in 0..nodes {
            world.add().await;
        }
        world
    }

    fn start_clients(&mut self) -> Vec<JoinHandle<()>> {
        let start = |number: usize| {
            let (machines, acknowledged) = (self.machines.clone(), self.acknowledged.clone());
            tokio::spawn(client(number, machines, acknowledged, self.random.fork()))
        };
        (0..CLIENTS).map(start).collect()
    }

    pub fn process(&self, number: usize) -> Option<Arc<Process>> {
        self.machines.lock().unwrap().get(number)?.process.clone()
    }

    /// Numbers of the nodes that run.
    pub fn running(&self) -> Vec<usize> {
        let machines = self.machines.lock().unwrap();
        (0..machines.len()).filter(|number| machines[*number].process.is_some()).collect()
    }

    /// Number of the long faults of a history. Most have one, because many short histories find more than few long ones.
    pub fn rounds(&mut self) -> usize {
        if self.random.below(4) == 0 { 2 } else { 1 }
    }

    pub fn any_running(&mut self) -> usize {
        let running = self.running();
        running[self.random.below(running.len() as u64) as usize]
    }

    /// Expects none of the rows any more that were acknowledged so far.
    pub fn give_up_rows(&mut self) {
        self.acknowledged.lock().unwrap().clear();
        self.rule = Rule::default();
    }

    pub fn disk(&self, number: usize) -> Arc<Mutex<Disk>> {
        self.machines.lock().unwrap()[number].disk.clone()
    }

    /// Breaks or repairs the connections of all nodes to the bucket.
    pub fn set_bucket_connection(&self, connection: Connection) {
        self.bucket.lock().unwrap().connection = connection;
        for process in self.running().into_iter().filter_map(|number| self.process(number)) {
            process.list.set_connection(connection);
        }
    }

    /// Starts a node that never was there. Returns its number.
    pub async fn add(&mut self) -> usize {
        self.starts += 1;
        self.add_with(Disk::new(self.starts)).await
    }

    /// Starts a new node on `disk`. Returns its number.
    pub async fn add_with(&mut self, disk: Disk) -> usize {
        let disk = Arc::new(Mutex::new(disk));
        let number = {
            let mut machines = self.machines.lock().unwrap();
            machines.push(Machine { disk, local_copy: bucket::Bucket::memory(), process: None });
            machines.len() - 1
        };
        self.start(number).await;
        number
    }

    /// Replaces the disk of a node that does not run by an empty one.
    pub fn replace_disk(&mut self, number: usize) {
        self.starts += 1;
        let machine = &mut self.machines.lock().unwrap()[number];
        machine.disk = Arc::new(Mutex::new(Disk::new(self.starts)));
        machine.local_copy = bucket::Bucket::memory();
    }

    pub async fn start(&mut self, number: usize) {
        self.starts += 1;
        let (own_name, is_alive) = (name(number), Arc::new(AtomicBool::new(true)));
        let disk = self.machines.lock().unwrap()[number].disk.clone();
        let own = Member {
            incarnation: self.starts,
            state: State::Active,
            disk: disk.lock().unwrap().id.clone(),
            is_ready: true,
            ..Member::new(&own_name, &own_name, vec![Role::Distributor, Role::Ingester, Role::Querier])
        };
        let members = Members::new(own, self.clock.clone());
        let random = self.random.fork();
        let store =
            Store::start(disk, self.bucket.clone(), is_alive.clone(), random, self.broken, self.starts);
        let store = Arc::new(store);
        let transport = self.network.transport(&own_name);
        let list = self.list.reconnect();
        list.set_local_copy(self.machines.lock().unwrap()[number].local_copy.clone());
        list.set_connection(self.bucket.lock().unwrap().connection);
        let transport = Arc::new(ProcessTransport { transport, is_alive: is_alive.clone() });
        let links = Links {
            own_disk: Arc::new(OwnDisk::new(members.clone(), transport.clone())),
            transport,
            members: members.clone(),
            disks: Arc::new(DiskList::new(list.clone(), self.clock.clone())),
            copies: COPIES,
            is_ingester: true,
            pool: Pool::inline(),
            registry: Registry::default(),
        };
        self.network.serve(&own_name, DISKS, Arc::new(DisksService(members.clone())));
        self.check_disk(&links, &store).await;
        let node = Node::new(PerSignal::new(|_| store.clone()), links);
        let _ = store.replicate.set(node.replicate());
        let _ = store.peers.set(node.peers());
        for (operation, service) in node.services() {
            self.network.serve(&own_name, operation, service);
        }
        // A node is ready when it knows the others, and they know it.
        for other in self.running().into_iter().filter_map(|other| self.process(other)) {
            exchange(&members, &other.members);
        }
        let (handoff, replayed) = (node.handoff(), store.clone());
        let looking = tokio::spawn(async move {
            let writing = async {
                while replayed.write_replayed().await.is_err() {
                    sleep(Duration::from_secs(1)).await;
                }
            };
            tokio::join!(writing, handoff.run());
        });
        let gossip = gossip(members.clone(), is_alive.clone(), self.machines.clone(), self.random.fork());
        let tasks = vec![looking.abort_handle(), tokio::spawn(gossip).abort_handle()];
        let process = Arc::new(Process { is_alive, store, node, members, list, tasks });
        self.machines.lock().unwrap()[number].process = Some(process);
    }

    /// Lets a starting node find out which disks there are, and whether its own holds what it has confirmed.
    async fn check_disk(&self, links: &Links, store: &Arc<Store>) {
        let members = &links.members;
        for other in self.running().into_iter().filter_map(|other| self.process(other)) {
            if !self.are_witnesses_late {
                let all =
                    other.members.read(|membership, now_ns| membership.reply(&Digest::default(), now_ns));
                let _ = members.merge(all.news);
            }
        }
        let original = ask_witnesses(&*links.transport, members).await;
        links.disks.recall(members).await;
        if let Ok(found) = links.disks.find_missing(members).await {
            found.removed.iter().for_each(|(node, disk)| members.release(node, disk));
        }
        if self.broken != Broken::DisksAreKnownByTheirIds {
            let volume = Arc::new(StoreVolume { store: store.clone(), start: self.starts });
            links.own_disk.open(volume, self.starts * 10_000_000, original).await;
        }
    }

    pub fn kill(&mut self, number: usize) {
        self.network.remove(&name(number));
        if let Some(process) = self.machines.lock().unwrap()[number].process.take() {
            process.is_alive.store(false, Ordering::Relaxed);
            process.tasks.iter().for_each(AbortHandle::abort);
        }
    }

    /// Ends nodes in order, all at the same time.
    pub async fn leave(&mut self, numbers: &[usize]) {
        let leaving: Vec<_> = numbers.iter().filter_map(|number| self.process(*number)).collect();
        let all: Vec<_> = self.running().into_iter().filter_map(|number| self.process(number)).collect();
        let tell =
            |process: &Process| all.iter().for_each(|other| exchange(&process.members, &other.members));
        for process in &leaving {
            process.members.update_own(|own| own.state = State::Leaving);
            tell(process);
        }
        if self.broken != Broken::LeavesWithoutWriting {
            let clock = self.clock.clone();
            let ticking = tokio::spawn(async move {
                loop {
                    sleep(Duration::from_secs(1)).await;
                    clock.advance(1_000_000_000);
                }
            });
            join_all(leaving.iter().map(|process| async {
                process.node.handoff().leave().await;
                tell(process);
            }))
            .await;
            ticking.abort();
        }
        numbers.iter().for_each(|number| self.kill(*number));
    }

    fn fail(&mut self, from: usize, to: usize, fault: Option<Fault>) {
        self.network.set_fault(&name(from), &name(to), fault);
        self.faults.retain(|known| *known != (from, to));
        self.faults.extend(fault.map(|_| (from, to)));
    }

    pub fn repair_network(&mut self) {
        for (from, to) in std::mem::take(&mut self.faults) {
            self.network.set_fault(&name(from), &name(to), None);
        }
    }

    /// One fault after the other, none of which is permanent: no query misses a row, or warns.
    async fn short_faults(&mut self) -> Result<(), String> {
        for _ in 0..STEPS {
            let pause = Duration::from_millis(self.random.below(1500));
            self.pass(pause).await;
            self.step().await?;
        }
        self.repair_network();
        if let Some(number) = self.down.take() {
            self.start(number).await;
        }
        // Nodes avoid each other for some seconds after a fault.
        self.pass(Duration::from_secs(15)).await;
        for number in 0..NODES {
            self.query(number).await?;
        }
        Ok(())
    }

    /// Lets time pass, also for the records of members.
    pub async fn pass(&self, duration: Duration) {
        let mut left = duration;
        while !left.is_zero() {
            let step = left.min(Duration::from_millis(500));
            sleep(step).await;
            self.clock.advance(step.as_nanos() as i64);
            left -= step;
        }
    }

    /// Lets a random time pass.
    pub async fn pass_up_to(&mut self, limit_ms: u64) {
        let pause = Duration::from_millis(self.random.below(limit_ms));
        self.pass(pause).await;
    }

    async fn step(&mut self) -> Result<(), String> {
        let number = self.random.below(NODES as u64) as usize;
        match self.random.below(16) {
            0..3 => {
                if let Some(process) = self.process(number) {
                    tokio::spawn(async move { process.store.flush_rows().await });
                }
            }
            3..5 => {
                if let Some(process) = self.process(number) {
                    process.store.refresh();
                }
            }
            5..8 => match self.down.take() {
                Some(number) => self.start(number).await,
                None => {
                    // With further faults, more would be missing than replication promises to survive.
                    self.repair_network();
                    self.kill(number);
                    self.down = Some(number);
                }
            },
            8..11 if self.down.is_none() => {
                let other = (number + 1 + self.random.below(NODES as u64 - 1) as usize) % NODES;
                let fault =
                    [Fault::Refuses, Fault::Hangs, Fault::LosesAnswers][self.random.below(3) as usize];
                self.repair_network();
                self.fail(number, other, Some(fault));
            }
            11 => self.repair_network(),
            _ => self.query(number).await?,
        }
        Ok(())
    }

    /// Reads all rows at a node.
    ///
    /// # Errors
    /// Rows that are missing, and warnings.
    pub async fn query(&mut self, number: usize) -> Result<(), String> {
        let (missing, warnings) = self.read(number).await?;
        if missing.is_empty() && warnings.is_empty() {
            Ok(())
        } else {
            Err(format!(
                "node {number} misses {missing:?} with {warnings:?}; down: {:?}, faults: {:?}",
                self.down, self.faults
            ))
        }
    }

    /// Reads all rows at a node, in the order of `store::select`. Returns the acknowledged ones that are missing, and the warnings.
    pub async fn read(&mut self, number: usize) -> Result<(Vec<String>, Vec<String>), String> {
        let expected = self.acknowledged.lock().unwrap().clone();
        let entries_before = self.bucket.lock().unwrap().entries();
        if self.broken == Broken::CatalogueIsReadFirst {
            // Time for a flush between the two reads.
            sleep(Duration::from_millis(self.random.below(400))).await;
        }
        let Some(process) = self.process(number) else { return Ok((Vec::new(), Vec::new())) };
        let (mut found, warnings) = (process.store.own_rows(), PartialResponse::default());
        let is_confirmed = process.store.logs().catalogue_entry != UNCONFIRMED_ENTRY;
        let mut told = (0, if is_confirmed { NewerEntries::Unneeded } else { NewerEntries::Required });
        let query = RecentQuery {
            tenant: Tenant::single(),
            signal: Signal::Line,
            range: TimeRange::ALL,
            matchers: Vec::new(),
            predicates: Vec::new(),
            direction: Direction::Forward,
            row_limit: None,
            hashes_bodies: false,
            bytes_enough: 1 << 20,
            from: None,
            source: RecentSource::Own,
        };
        let peers = process.node.peers();
        let mut reader =
            peers.read(process.store.clone(), query, warnings.completeness()).map_err(|e| e.to_string())?;
        while let Some(open) = &mut reader {
            let part = open.read().await.map_err(|e| e.to_string())?;
            let rows = part.batches.iter().flat_map(|batch| batch.streams());
            found.extend(rows.flat_map(|stream| {
                let texts = stream.rows().map(|row| String::from_utf8(row.body.to_vec()).unwrap());
                texts.collect::<Vec<_>>()
            }));
            told = (part.catalogue_entry, part.newer_entries);
            if part.end_ns.is_none() {
                reader = None;
            }
        }
        let entries = match self.broken {
            Broken::CatalogueIsReadFirst => entries_before,
            _ => self.read_catalogue(&process.store, told, &warnings).await,
        };
        found.extend(self.bucket.lock().unwrap().rows(entries));
        let answer = Answer { expected, found, warnings: warnings.reasons() };
        self.rule.evaluate(&answer, self.broken).map_err(|error| format!("at node {number} {error}"))?;
        Ok((answer.expected.difference(&answer.found).cloned().collect(), answer.warnings))
    }

    /// Number of the entries that `store` knows after reading the catalogue as the ingesters have reported.
    async fn read_catalogue(
        &self,
        store: &Store,
        (entry, newer): (u64, NewerEntries),
        partial: &PartialResponse,
    ) -> usize {
        let (newest, has_bucket) = {
            let bucket = self.bucket.lock().unwrap();
            (bucket.entries(), bucket.connection == Connection::Works)
        };
        if has_bucket && newer != NewerEntries::Unneeded {
            return newest;
        }
        if store.learn_entry(entry).await.is_err() || newer == NewerEntries::Required {
            partial.completeness().report_missing("the catalogue cannot be read".to_owned()).unwrap();
        }
        store.known_entries()
    }
}

/// Exchanges records as two nodes do.
fn exchange(one: &Members, other: &Members) {
    let digest = one.read(|membership, _| membership.digest());
    let reply = other.read(|membership, now_ns| membership.reply(&digest, now_ns));
    let _ = one.merge(reply.news);
    let _ = other.merge(one.read(|membership, now_ns| membership.news_of(&reply.wanted, now_ns)));
}

/// Exchanges records with random others once a second. Nobody hears of failing connections this way, which is the harder case.
async fn gossip(
    members: Members,
    is_alive: Arc<AtomicBool>,
    machines: Arc<Mutex<Vec<Machine>>>,
    mut random: Random,
) {
    let mut peers = StdRng::seed_from_u64(random.below(u64::MAX));
    while is_alive.load(Ordering::Relaxed) {
        sleep(Duration::from_nanos(ROUND_NS as u64)).await;
        let called = members.change(|members, now_ns| members.begin_round(now_ns, &mut peers));
        for peer in called {
            let others: Vec<_> =
                machines.lock().unwrap().iter().filter_map(|other| other.process.clone()).collect();
            match others.iter().find(|other| other.members.own().name == peer.name) {
                Some(other) => exchange(&members, &other.members),
                None => members.suspect(&peer.name),
            }
        }
    }
}

/// Pushes one row after the other, each until a node acknowledges it.
async fn client(
    number: usize,
    machines: Arc<Mutex<Vec<Machine>>>,
    acknowledged: Arc<Mutex<BTreeSet<String>>>,
    mut random: Random,
) {
    for row in 0u64.. {
        let row = batch(std::iter::once(format!("{number}-{row}").as_str()));
        loop {
            sleep(Duration::from_millis(random.below(400))).await;
            let process = {
                let machines = machines.lock().unwrap();
                machines[random.below(machines.len() as u64) as usize].process.clone()
            };
            let Some(process) = process else { continue };
            let append = process.node.append(Signal::Line);
            let sent = timeout(Duration::from_secs(10), append.append(row.clone())).await;
            // A killed process acknowledges nothing.
            if matches!(sent, Ok(Ok(_))) && process.is_alive.load(Ordering::Relaxed) {
                break;
            }
        }
        acknowledged.lock().unwrap().insert(text(&row));
    }
}
