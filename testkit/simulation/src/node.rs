//! The host of a server: its clocks, its disk, and a supervisor that keeps the process running apart from the faults.

mod process;

use crate::disk::{Disk, Image, Luck, PendingSync};
use crate::history::{FaultKind, Host, NodeFault, NodeId, PlantedBug, Second, Stop, Stranger};
use crate::world::{Check, START_SINCE_UNIX_EPOCH, Storage, World, milliseconds, seconds};
use crate::{configuration, network};
use anyhow::{Context as _, Result};
use process::{LOG_FILE, PROGRAM_LINK, Process, SHIM_LINK};
use serde_json::Value;
use simulation_protocol::{Clocks, DISK_BYTES, Input, Machine, SYSTEM_FOLDER, SyncId, SyncStep};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::symlink;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, UNIX_EPOCH};
use tempfile::TempDir;
use tokio::time::{Instant, sleep, timeout_at};

/// The monotonic time at which a host starts its server.
const BOOT_TIME: Duration = Duration::from_secs(20);
const RESTART_PAUSE: Duration = Duration::from_secs(10);
/// Time between SIGTERM and SIGKILL.
pub const TERMINATION_GRACE_S: Second = 60;
/// Longest wait for the sync during which a process is to be killed.
const SYNC_WAIT_S: Second = 10;
/// Time for which a second installation may run after it has reached the bucket.
const REFUSAL_S: Second = 90;
/// A part of the message with which a server gives way to a running installation.
const REFUSAL_TEXT: &str = " is running on ";
const LOGS_WAL_FOLDER: &str = "data/wal/logs";

pub struct Programs {
    pub server: PathBuf,
    pub shim: PathBuf,
}

/// The snapshots that some node restores later, by their node and time.
pub type Snapshots = Rc<RefCell<BTreeMap<(NodeId, Second), Image>>>;

pub struct Node {
    world: Rc<World>,
    id: NodeId,
    host_name: String,
    booted_at: Instant,
    process: Option<Process>,
    disk: Disk,
    snapshots: Snapshots,
    /// The times of the snapshots that were not taken yet.
    snapshot_times: Vec<Second>,
    /// The free space that the process was last told of.
    free_bytes: u64,
    /// Whether the runtime file has the short retention.
    keeps_less: bool,
    /// The second of the last turn.
    last_turn: Second,
    /// A sync that a planted bug skips has no content.
    pending_syncs: BTreeMap<SyncId, Option<PendingSync>>,
    syncs_until_kill: Option<u8>,
    random: fastrand::Rng,
    log: File,
    directory: TempDir,
}

impl Node {
    pub fn new(world: &Rc<World>, id: NodeId, programs: &Programs, snapshots: Snapshots) -> Result<Self> {
        let directory = tempfile::tempdir()?;
        symlink(&programs.server, directory.path().join(PROGRAM_LINK))?;
        symlink(&programs.shim, directory.path().join(SHIM_LINK))?;
        File::create(directory.path().join(LOG_FILE))?;
        let all_faults = world.history.node_ids().flat_map(|node| world.history.faults_of(node));
        let snapshot_times = all_faults.filter_map(|(_, fault)| match fault {
            NodeFault::Down(Stop::RestoreSnapshot { of, taken_at }) if of == id => Some(taken_at),
            _ => None,
        });
        let mut node = Self {
            world: world.clone(),
            id,
            host_name: format!("{id}-{}", world.history.seed),
            booted_at: Instant::now(),
            process: None,
            disk: Disk::create(&directory.path().join(configuration::DISK), &Image::EMPTY)?,
            snapshots,
            snapshot_times: snapshot_times.collect(),
            free_bytes: DISK_BYTES,
            keeps_less: false,
            last_turn: 0,
            pending_syncs: BTreeMap::new(),
            syncs_until_kill: None,
            random: world.random(id),
            log: File::open(directory.path().join(LOG_FILE))?,
            directory,
        };
        for (name, content) in configuration::files(&world.history, id) {
            node.write_file(name, &content.to_string())?;
        }
        node.boot()?;
        Ok(node)
    }

    /// Returns only after an error of the simulator.
    pub async fn run(mut self) -> Result<()> {
        sleep(milliseconds(self.random.u32(..3000))).await;
        for (time, fault) in self.world.clone().history.faults_of(self.id) {
            if let NodeFault::Down(stop) = fault {
                self.supervise_until(time.start).await?;
                self.stay_down(stop, time).await?;
            }
        }
        self.supervise_until(Second::MAX).await
    }

    /// Plays the second installation during `time`. Returns only after an error of the simulator.
    pub async fn intrude(mut self, time: Range<Second>, kind: Stranger, blind_s: Second) -> Result<()> {
        let world = self.world.clone();
        world.sleep_until(time.start).await;
        let deadline = || world.now().max(time.start + blind_s) + REFUSAL_S;
        let mut start_count = 0;
        while deadline() <= time.end {
            self.start(&configuration::stranger(&world.history, kind, world.storage()))?;
            start_count += 1;
            self.take_turns_until(deadline()).await?;
            let log = fs::read_to_string(self.directory.path().join(LOG_FILE))?;
            if self.process.is_some() {
                world.fail(Check::Intrusion, "the second installation keeps running".to_owned());
                self.take_turns_until(time.end).await?;
            } else if log.matches(REFUSAL_TEXT).count() < start_count {
                let last = log.lines().last().unwrap_or_default();
                world.fail(
                    Check::Intrusion,
                    format!("the second installation does not name the first: {last}"),
                );
            }
            sleep(RESTART_PAUSE).await;
        }
        drop(self);
        std::future::pending().await
    }

    /// Plays a stand-in, which runs once and has ended by the end of `time`. Returns only after an error of the simulator.
    pub async fn stand_in(mut self, time: Range<Second>) -> Result<()> {
        let world = self.world.clone();
        world.sleep_until(time.start).await;
        self.start(&configuration::stand_in(&world.history, world.storage()))?;
        let stop = time.end - TERMINATION_GRACE_S;
        self.take_turns_until(stop).await?;
        self.stay_down(Stop::Terminate, &(stop..time.end)).await?;
        drop(self);
        std::future::pending().await
    }

    async fn supervise_until(&mut self, end: Second) -> Result<()> {
        while self.world.now() < end {
            if self.process.is_none() {
                let storage = self.world.storage();
                self.world.moving_nodes.borrow_mut().extend((storage != Storage::Old).then_some(self.id));
                self.start(&configuration::server(&self.world.history, self.id, storage))?;
            }
            self.take_turns_until(end).await?;
            if self.process.is_none() {
                sleep(RESTART_PAUSE).await;
            }
        }
        Ok(())
    }

    async fn stay_down(&mut self, stop: Stop, time: &Range<Second>) -> Result<()> {
        match stop {
            Stop::Terminate => {
                self.process.iter().for_each(|process| process.inbox.push(Input::Signal(libc::SIGTERM)));
                self.take_turns_until(time.start + TERMINATION_GRACE_S).await?;
            }
            Stop::Kill { after_syncs } | Stop::PowerCut { after_syncs } => {
                self.syncs_until_kill = Some(after_syncs);
                self.take_turns_until(time.start + SYNC_WAIT_S).await?;
                self.syncs_until_kill = None;
            }
            Stop::Pause | Stop::Replace { .. } | Stop::RestoreSnapshot { .. } => {}
        }
        self.process.take_if(|_| stop != Stop::Pause);
        self.world.log(format_args!("{} is down", self.id));
        if self.world.history.planted_bug == Some(PlantedBug::ForgottenNotificationLog) {
            self.forget_notification_log()?;
        }
        self.take_snapshots(time.end)?;
        let image = match stop {
            Stop::Pause | Stop::Terminate | Stop::Kill { .. } => None,
            Stop::PowerCut { .. } => Some(self.disk.image(Luck::new(self.random.fork()))?),
            Stop::Replace { .. } => Some(Image::EMPTY),
            Stop::RestoreSnapshot { of, taken_at } => {
                Some(self.snapshots.borrow().get(&(of, taken_at)).cloned().unwrap_or(Image::EMPTY))
            }
        };
        if stop == (Stop::Replace { has_new_name: true }) {
            self.host_name = format!("{}-from-{}", self.id, time.end);
        }
        self.world.powered_off.borrow_mut().extend(image.is_some().then_some(self.id));
        self.world.sleep_until(time.end).await;
        if let Some(image) = image {
            self.disk = Disk::create(&self.directory.path().join(configuration::DISK), &image)?;
            self.boot()?;
        }
        Ok(())
    }

    fn boot(&mut self) -> Result<()> {
        self.world.powered_off.borrow_mut().remove(&self.id);
        self.booted_at = Instant::now();
        let boot_id = format!("{:08x}-0000-4000-8000-000000000000", self.random.u32(..));
        let files = [("sys/kernel/random/boot_id", boot_id.as_str()), ("meminfo", "MemTotal: 2097152 kB")];
        files
            .into_iter()
            .try_for_each(|(name, text)| self.write_file(&format!("{SYSTEM_FOLDER}/proc/{name}"), text))
    }

    fn write_file(&self, name: &str, text: &str) -> Result<()> {
        let path = self.directory.path().join(name);
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(&path, text)?;
        Ok(File::open(path)?.set_modified(UNIX_EPOCH + START_SINCE_UNIX_EPOCH)?)
    }

    fn start(&mut self, config: &Value) -> Result<()> {
        self.write_file(configuration::SERVER_FILE, &config.to_string())?;
        self.world.log(format_args!("{} starts", self.id));
        let machine = Machine {
            seed: self.random.u64(..),
            host_name: self.host_name.clone(),
            address: network::address_of(Host::Node(self.id)),
            cores: self.world.history.node(self.id).cores,
            timer_slack_ms: self.world.history.node(self.id).timer_slack_ms,
        };
        self.process = Some(Process::start(&self.world, self.id, self.directory.path(), &machine)?);
        (self.free_bytes, self.last_turn) = (DISK_BYTES, self.world.now());
        Ok(())
    }

    /// Returns earlier if the process ends.
    async fn take_turns_until(&mut self, end: Second) -> Result<()> {
        let end = self.world.instant(end);
        while let Some(process) = self.process.as_ref().filter(|_| Instant::now() < end) {
            if process.inbox.is_empty() {
                let wake_at =
                    process.wake_at.map_or(end, |time| self.booted_at + time.saturating_sub(BOOT_TIME));
                let _ = timeout_at(wake_at.min(end), process.inbox.arrival.notified()).await;
            }
            self.take_snapshots(self.world.now())?;
            self.take_turn()?;
        }
        Ok(())
    }

    fn take_turn(&mut self) -> Result<()> {
        let Some(mut process) = self.process.take() else { return Ok(()) };
        self.update_runtime_file()?;
        let (clocks, sync_latency) = self.apply_faults(&process);
        let syncs = process.take_turn(clocks, sync_latency);
        if self.world.is_verbose {
            self.read_log();
        }
        let Ok(syncs) = syncs else {
            let status = process.kill()?;
            self.world.log(format_args!("{} has ended with {status}", self.id));
            let has_crashed =
                status.signal().is_some_and(|signal| ![libc::SIGTERM, libc::SIGHUP].contains(&signal));
            // During a fault, a server may refuse to start.
            if has_crashed || self.world.history.is_calm(self.world.now()) {
                self.world.fail(Check::Crash, format!("{} has ended or hangs: {status}", self.id));
            }
            return Ok(());
        };
        for step in syncs {
            match step {
                SyncStep::Begin { sync, descriptor } => {
                    let pending = self.begin_sync(&process.path_of(descriptor))?;
                    self.pending_syncs.insert(sync, pending);
                }
                SyncStep::End(_) if self.syncs_until_kill == Some(0) => return Ok(()),
                SyncStep::End(sync) => {
                    self.syncs_until_kill = self.syncs_until_kill.map(|count| count - 1);
                    if let Some(pending) =
                        self.pending_syncs.remove(&sync).context("a sync ends that has not begun")?
                    {
                        self.disk.end_sync(pending);
                    }
                }
            }
        }
        self.process = Some(process);
        Ok(())
    }

    fn begin_sync(&mut self, descriptor: &Path) -> Result<Option<PendingSync>> {
        if self.world.history.planted_bug == Some(PlantedBug::SkippedWalSync)
            && is_wal_segment(&descriptor.read_link()?)
        {
            return Ok(None);
        }
        Ok(Some(self.disk.begin_sync(descriptor)?))
    }

    /// The notification log is stored as log lines, which are only in the WAL until their first flush.
    fn forget_notification_log(&self) -> Result<()> {
        let folder = self.directory.path().join(configuration::DISK).join(LOGS_WAL_FOLDER);
        fs::remove_dir_all(&folder).with_context(|| format!("cannot remove {}", folder.display()))
    }

    fn update_runtime_file(&mut self) -> Result<()> {
        let history = &self.world.history;
        let fault = FaultKind::Node(self.id, NodeFault::ShortRetention);
        let keeps_less = history.faults_at(self.world.now()).any(|kind| *kind == fault);
        if std::mem::replace(&mut self.keeps_less, keeps_less) == keeps_less {
            return Ok(());
        }
        self.write_file(
            configuration::RUNTIME_FILE,
            &configuration::runtime_file(&history.settings, keeps_less).to_string(),
        )
    }

    /// Gives `process` the inputs of the current faults. Returns its clocks, and the latency of its syncs.
    fn apply_faults(&mut self, process: &Process) -> (Clocks, Duration) {
        let history = &self.world.history;
        let now = self.world.now();
        let mut ahead_ms = history.node(self.id).clock_ahead_ms;
        let mut free_bytes = DISK_BYTES;
        let mut sync_latency = milliseconds(self.random.u32(1..10));
        for (time, fault) in history.faults_of(self.id) {
            match fault {
                NodeFault::Reload if self.last_turn < time.start && time.start <= now => {
                    process.inbox.push(Input::Signal(libc::SIGHUP));
                }
                _ if !time.contains(&now) => {}
                NodeFault::WrongClock { ahead_s } => ahead_ms += ahead_s * 1000,
                NodeFault::FullDisk { free_bytes: bytes } => free_bytes = bytes.into(),
                NodeFault::SlowDisk { sync_ms } => sync_latency = milliseconds(self.random.u32(..sync_ms)),
                NodeFault::Reload | NodeFault::ShortRetention | NodeFault::Down(_) | NodeFault::Link(..) => {}
            }
        }
        if free_bytes != self.free_bytes {
            process.inbox.push(Input::FreeBytes(free_bytes));
        }
        (self.free_bytes, self.last_turn) = (free_bytes, now);
        let monotonic = BOOT_TIME + self.booted_at.elapsed();
        let slept = seconds(history.slept_s(now));
        let true_time = START_SINCE_UNIX_EPOCH + self.world.elapsed() + slept;
        let error = milliseconds(ahead_ms.unsigned_abs());
        let since_unix_epoch = if ahead_ms < 0 { true_time - error } else { true_time + error };
        (Clocks { monotonic, since_boot: monotonic + slept, since_unix_epoch }, sync_latency)
    }

    fn take_snapshots(&mut self, until: Second) -> Result<()> {
        for time in self.snapshot_times.extract_if(.., |time| *time <= until) {
            self.snapshots
                .borrow_mut()
                .insert((self.id, time), self.disk.image(Luck::new(self.random.fork()))?);
        }
        Ok(())
    }

    fn read_log(&mut self) {
        for line in std::io::read_to_string(&self.log).unwrap_or_default().lines() {
            self.world.print(format_args!("{} | {line}", self.id));
            if line.contains("panicked") {
                self.world.fail(Check::Crash, format!("{}: {line}", self.id));
            }
        }
    }
}

fn is_wal_segment(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "wal")
}

impl Drop for Node {
    fn drop(&mut self) {
        self.read_log();
    }
}
