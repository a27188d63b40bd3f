//! Nodes that are alive but cannot do their work, and roles that stop. These histories have no rows, and run the real gossip instead.

use super::Random;
use super::gossiping::{Gossiping, TICK, address};
use base::Clock;
use base::unit::{DAY_NS, MINUTE_NS};
use bucket::{Bucket, Connection};
use cluster::member::{Member, Role};
use cluster::memory_network::MemoryNetwork;
use std::time::Duration;

/// Time after a change of the faults within which all work has the right owners.
const SETTLING: Duration = Duration::from_secs(40);
/// Faults in a history.
const ROUNDS: usize = 2;
/// Steps of a clock. Under each of them, a ruler finds no current sample and resolves its alerts.
const STEPS_NS: [i64; 4] = [6 * MINUTE_NS, -6 * MINUTE_NS, 365 * DAY_NS, -365 * DAY_NS];
/// Roles whose work has owners, and the names of some work.
const OWNING_ROLES: [Role; 3] = [Role::Distributor, Role::Ruler, Role::Compactor];
const WORK: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

struct Machine {
    roles: Vec<Role>,
    clock: Clock,
    /// Sum of the steps of its clock.
    ahead_ns: i64,
    connection: Connection,
    process: Option<Gossiping>,
}

/// A role, the name of its work, and the numbers of the nodes that think they own it.
type Ownership = Vec<(Role, &'static str, Vec<usize>)>;

struct Deployment {
    random: Random,
    network: MemoryNetwork,
    bucket: Bucket,
    machines: Vec<Machine>,
    starts: u64,
    /// The faults so far, for the message of a violation.
    told: Vec<String>,
}

/// Runs a history.
///
/// # Errors
/// Work that an unfit node keeps, that nobody does, or that moves without need.
pub async fn run(random: Random) -> Result<(), String> {
    let mut deployment = Deployment::start(random).await;
    let result = deployment.history().await;
    result.map_err(|violation| format!("after {:?} {violation}", deployment.told))
}

impl Deployment {
    async fn start(mut random: Random) -> Self {
        let has_separate_roles = random.below(2) == 0;
        let machine = |number: u64| Machine {
            roles: match (has_separate_roles, number % 2) {
                (false, _) => Role::ALL.to_vec(),
                (true, 0) => vec![Role::Ingester, Role::Ruler, Role::Compactor],
                (true, _) => vec![Role::Distributor],
            },
            clock: Clock::paused(),
            ahead_ns: 0,
            connection: Connection::Works,
            process: None,
        };
        let machines = (0..3 + random.below(3)).map(machine).collect();
        let network = MemoryNetwork::default();
        let bucket = Bucket::memory();
        let mut deployment = Self { random, network, bucket, machines, starts: 0, told: Vec::new() };
        for number in 0..deployment.machines.len() {
            deployment.start_node(number).await;
        }
        deployment
    }

    async fn start_node(&mut self, number: usize) {
        self.starts += 1;
        let count = self.machines.len();
        let machine = &mut self.machines[number];
        let own = Member::new(&format!("node-{number}"), &address(number), machine.roles.clone());
        let own = Member { incarnation: self.starts, ..own };
        let bucket = self.bucket.reconnect();
        bucket.set_connection(machine.connection);
        let mut node = Gossiping::join(own, count, &self.network, bucket, &machine.clock).await.unwrap();
        node.activate().await;
        node.spawn(poll(node.bucket.clone()));
        machine.process = Some(node);
    }

    fn kill(&mut self, number: usize) {
        self.machines[number].process = None;
    }

    fn set_clock(&mut self, number: usize, ahead_ns: i64) {
        let machine = &mut self.machines[number];
        machine.clock.step(ahead_ns - machine.ahead_ns);
        machine.ahead_ns = ahead_ns;
    }

    fn set_connection(&mut self, number: usize, connection: Connection) {
        let machine = &mut self.machines[number];
        machine.connection = connection;
        machine.process.iter().for_each(|process| process.bucket.set_connection(connection));
    }

    async fn history(&mut self) -> Result<(), String> {
        self.pass(Duration::from_secs(5), |_| Ok(())).await?;
        for _ in 0..ROUNDS {
            self.fault().await?;
            self.told.push("all is repaired".to_owned());
            for number in 0..self.machines.len() {
                self.set_clock(number, 0);
                self.set_connection(number, Connection::Works);
            }
            for number in 0..self.machines.len() {
                if self.machines[number].process.is_none() {
                    self.start_node(number).await;
                }
            }
            self.settle().await?;
        }
        Ok(())
    }

    async fn fault(&mut self) -> Result<(), String> {
        let all = 0..self.machines.len();
        let before = self.ownership();
        let one = self.random.below(all.end as u64) as usize;
        let ahead_ns = STEPS_NS[self.random.below(STEPS_NS.len() as u64) as usize];
        let connection = [Connection::Refuses, Connection::Hangs][self.random.below(2) as usize];
        match self.random.below(7) {
            0 => {
                self.told.push(format!("the clock of node {one} steps by {ahead_ns} ns"));
                self.set_clock(one, ahead_ns);
            }
            1 => {
                self.told.push(format!("node {one} starts with a clock that is {ahead_ns} ns ahead"));
                self.kill(one);
                self.set_clock(one, ahead_ns);
                self.start_node(one).await;
            }
            2 => {
                self.told.push(format!("all clocks step by {ahead_ns} ns"));
                all.for_each(|number| self.set_clock(number, ahead_ns));
                self.settle().await?;
                return self.check_unchanged(&before);
            }
            3 => {
                self.told.push(format!("the bucket {connection:?} for node {one}"));
                self.set_connection(one, connection);
            }
            4 => {
                self.told.push(format!("the bucket {connection:?} for all, again and again"));
                for connection in [connection, Connection::Works].repeat(3) {
                    all.clone().for_each(|number| self.set_connection(number, connection));
                    let duration = Duration::from_secs(3 + self.random.below(15));
                    self.pass(duration, |deployment| deployment.check_unchanged(&before)).await?;
                }
            }
            5 => {
                self.told.push(format!("node {one} starts while the bucket {connection:?} for it"));
                self.kill(one);
                self.set_connection(one, connection);
                self.start_node(one).await;
                self.check_gives_way(one)?;
            }
            _ => {
                self.told.push("all nodes that are only distributors stop, or else one node".to_owned());
                let distributors = all.filter(|number| self.machines[*number].roles == [Role::Distributor]);
                let distributors = Vec::from_iter(distributors);
                let stopped = if distributors.is_empty() { vec![one] } else { distributors };
                stopped.into_iter().for_each(|number| self.kill(number));
            }
        }
        self.settle().await
    }

    /// Lets `duration` pass, and runs `check` before each tick.
    async fn pass(
        &self,
        duration: Duration,
        check: impl Fn(&Self) -> Result<(), String>,
    ) -> Result<(), String> {
        for _ in 0..duration.as_millis() / TICK.as_millis() {
            check(self)?;
            tokio::time::sleep(TICK).await;
            self.machines.iter().for_each(|machine| machine.clock.advance(TICK.as_nanos() as i64));
        }
        Ok(())
    }

    /// Waits for the owners to change. No rule may run under a wrong clock meanwhile, not even at first.
    async fn settle(&self) -> Result<(), String> {
        self.pass(SETTLING, Self::check_rulers).await?;
        for (role, work, owners) in self.ownership() {
            let all = self.running_with(role, |_| true);
            let fit = self.running_with(role, |number| self.is_fit(number));
            let allowed = if fit.is_empty() { all } else { fit };
            let is_right = match owners[..] {
                [] => allowed.is_empty(),
                [owner] => allowed.contains(&owner),
                _ => false,
            };
            if !is_right {
                return Err(format!(
                    "the work {work} of {role:?} is with {owners:?} instead of one of {allowed:?}"
                ));
            }
        }
        Ok(())
    }

    fn check_rulers(&self) -> Result<(), String> {
        if self.running_with(Role::Ruler, |number| self.is_fit(number)).is_empty() {
            return Ok(());
        }
        for number in self.running_with(Role::Ruler, |number| !self.has_right_clock(number)) {
            if let Some(work) = WORK.iter().find(|work| self.owns(number, Role::Ruler, work)) {
                return Err(format!("node {number} sends the true alert {work} as resolved"));
            }
        }
        Ok(())
    }

    /// Checks that the unfit node `number` owns no work that a fit node could do.
    fn check_gives_way(&self, number: usize) -> Result<(), String> {
        let has_fit_node = |role| !self.running_with(role, |other| self.is_fit(other)).is_empty();
        match self
            .ownership()
            .iter()
            .find(|(role, _, owners)| owners.contains(&number) && has_fit_node(*role))
        {
            Some((role, work, _)) => Err(format!("node {number} takes the work {work} of {role:?}")),
            None => Ok(()),
        }
    }

    fn check_unchanged(&self, before: &Ownership) -> Result<(), String> {
        match self.ownership().iter().zip(before).find(|(now, before)| now != before) {
            Some((now, before)) => {
                Err(format!("{before:?} became {now:?}, although all nodes are equally affected"))
            }
            None => Ok(()),
        }
    }

    fn ownership(&self) -> Ownership {
        let all_work = OWNING_ROLES.into_iter().flat_map(|role| WORK.map(|work| (role, work)));
        let owners = |role, work| self.running_with(role, |number| self.owns(number, role, work));
        all_work.map(|(role, work)| (role, work, owners(role, work))).collect()
    }

    fn owns(&self, number: usize, role: Role, work: &str) -> bool {
        self.machines[number].process.as_ref().is_some_and(|process| process.members.owns(role, work))
    }

    /// Numbers of the running nodes that are configured with `role` and pass `filter`.
    fn running_with(&self, role: Role, filter: impl Fn(usize) -> bool) -> Vec<usize> {
        let has_role = |machine: &Machine| machine.process.is_some() && machine.roles.contains(&role);
        (0..self.machines.len())
            .filter(|number| has_role(&self.machines[*number]) && filter(*number))
            .collect()
    }

    /// Whether the node's clock is that of most machines.
    fn has_right_clock(&self, number: usize) -> bool {
        let agreeing = self.machines.iter().filter(|other| other.ahead_ns == self.machines[number].ahead_ns);
        2 * agreeing.count() > self.machines.len()
    }

    fn is_fit(&self, number: usize) -> bool {
        self.has_right_clock(number) && self.machines[number].connection == Connection::Works
    }
}

/// Reads from the bucket now and then, as every server does for changes of documents.
async fn poll(bucket: Bucket) {
    loop {
        tokio::time::sleep(Duration::from_secs(5)).await;
        let _ = bucket.unless_away(bucket.get("changes")).await;
    }
}
