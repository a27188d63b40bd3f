//! The state of the simulated process, and its turns.

use crate::sockets::Sockets;
use crate::threads::{Threads, Wait};
use simulation_protocol::{
    Clocks, DISK_BYTES, Input, Machine, Report, SyncId, SyncStep, Turn, receive, send,
};
use std::collections::BTreeSet;
use std::io::{self, BufReader, Read, Write};
use std::os::fd::RawFd;
use std::sync::{LazyLock, Mutex, MutexGuard};
use std::time::Duration;

/// Time that passes with each reading of a clock, so that two readings differ, as they do on real hosts.
const CLOCK_TICK: Duration = Duration::from_nanos(50);

static KERNEL: LazyLock<Mutex<Kernel>> = LazyLock::new(|| Mutex::new(Kernel::boot()));

pub struct Kernel {
    pub machine: Machine,
    pub random: fastrand::Rng,
    pub threads: Threads,
    pub sockets: Sockets,
    /// Descriptors of the files that are open for writing.
    pub files: BTreeSet<RawFd>,
    pub syncs: Vec<SyncStep>,
    sync_count: u64,
    pub free_bytes: u64,
    sync_latency: Duration,
    /// Whether a descriptor that is not simulated, such as an eventfd, may have become readable.
    pub has_real_events: bool,
    /// The clocks at the start of the turn.
    clocks: Clocks,
    /// The monotonic time, with the ticks of the turn.
    pub now: Duration,
    simulator: BufReader<Simulator>,
}

/// Locks the state. The guard must be dropped before another thread gets its turn.
pub fn kernel() -> MutexGuard<'static, Kernel> {
    KERNEL.try_lock().expect("only one thread runs, and it does not enter the shim twice")
}

/// Reports to the simulator, and returns at the start of the next turn.
pub fn end_turn() {
    let signals = {
        let mut kernel = kernel();
        let wake_at = kernel.threads.first_deadline();
        kernel.report(wake_at);
        kernel.begin_turn()
    };
    // Their handlers enter the shim.
    for signal in signals {
        unsafe { libc::raise(signal) };
    }
}

impl Kernel {
    fn boot() -> Self {
        let mut simulator = BufReader::new(Simulator);
        let machine: Machine = or_exit(receive(&mut simulator));
        let mut random = fastrand::Rng::with_seed(machine.seed);
        let mut kernel = Self {
            threads: Threads::new(random.fork()),
            sockets: Sockets::default(),
            files: BTreeSet::new(),
            syncs: Vec::new(),
            sync_count: 0,
            free_bytes: DISK_BYTES,
            sync_latency: Duration::ZERO,
            has_real_events: false,
            clocks: Clocks::default(),
            now: Duration::ZERO,
            machine,
            random,
            simulator,
        };
        kernel.begin_turn();
        unsafe { libc::atexit(report_last_outputs) };
        kernel
    }

    /// Waits for the next turn, and applies its inputs. Returns its signals.
    fn begin_turn(&mut self) -> Vec<libc::c_int> {
        let Turn { clocks, sync_latency, inputs } = or_exit(receive(&mut self.simulator));
        (self.clocks, self.sync_latency) = (clocks, sync_latency);
        self.now = self.now.max(clocks.monotonic);
        let mut signals = Vec::new();
        for input in inputs {
            match input {
                Input::Connect { socket, from, port } => self.sockets.receive_connection(socket, from, port),
                Input::Packet(socket, packet) => self.sockets.receive_packet(socket, packet),
                Input::Signal(signal) => signals.push(signal),
                Input::FreeBytes(bytes) => self.free_bytes = bytes,
            }
        }
        self.threads.wake(Wait::Turn, usize::MAX);
        self.wake_poller();
        signals
    }

    fn report(&mut self, wake_at: Option<Duration>) {
        let outputs = std::mem::take(&mut self.sockets.outputs);
        let syncs = std::mem::take(&mut self.syncs);
        let has_ended_sync = syncs.iter().any(|step| matches!(step, SyncStep::End(_)));
        let wake_at = if has_ended_sync { Some(self.now) } else { wake_at };
        or_exit(send(self.simulator.get_mut(), &Report { wake_at, outputs, syncs }));
    }

    /// Returns the sync and its latency.
    pub fn begin_sync(&mut self, descriptor: RawFd) -> (SyncId, Duration) {
        self.sync_count += 1;
        let sync = SyncId(self.sync_count);
        self.syncs.push(SyncStep::Begin { sync, descriptor });
        (sync, self.sync_latency)
    }

    /// Wakes the thread that waits in `epoll_wait`, if there may be an event for it.
    pub fn wake_poller(&mut self) {
        if self.has_real_events || self.sockets.has_events() {
            self.threads.wake(Wait::Events, usize::MAX);
        }
    }

    pub fn read_clock(&mut self, clock: libc::clockid_t) -> Duration {
        self.now += CLOCK_TICK;
        let at_start_of_turn = match clock {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => self.clocks.since_unix_epoch,
            libc::CLOCK_BOOTTIME => self.clocks.since_boot,
            _ => self.clocks.monotonic,
        };
        at_start_of_turn + (self.now - self.clocks.monotonic)
    }
}

/// Sends the packets of an exiting process. The simulator notices the exit when it offers the next turn.
extern "C" fn report_last_outputs() {
    let mut kernel = kernel();
    kernel.syncs.clear();
    kernel.report(Some(Duration::ZERO));
}

/// Ends the process if the simulator has gone.
fn or_exit<T>(result: io::Result<T>) -> T {
    result.unwrap_or_else(|_| unsafe { libc::_exit(1) })
}

/// The socket to the simulator.
struct Simulator;

impl Read for Simulator {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count: isize = unsafe { real!(read(libc::STDIN_FILENO, buffer.as_mut_ptr(), buffer.len())) };
        usize::try_from(count).map_err(|_| io::Error::last_os_error())
    }
}

impl Write for Simulator {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count: isize = unsafe { real!(write(libc::STDIN_FILENO, bytes.as_ptr(), bytes.len())) };
        usize::try_from(count).map_err(|_| io::Error::last_os_error())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
