//! The threads of the process, and the events that they wait for.

use std::time::Duration;

/// The number of a thread. Unlike a `pthread_t`, it is never used again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ThreadId(pub u64);

/// The event that a thread waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    Futex {
        address: usize,
    },
    /// A descriptor becomes ready.
    Events,
    Exit(ThreadId),
    /// The next turn begins.
    Turn,
    /// Only the deadline ends the wait.
    Deadline,
}

struct Thread {
    id: ThreadId,
    gate: Gate,
    wait: Option<Wait>,
    deadline: Option<Duration>,
}

pub struct Threads {
    alive: Vec<Thread>,
    current: ThreadId,
    newest: ThreadId,
    /// A thread that has passed its turn on for the last time, and that the C library may still be cleaning up.
    pub exiting: Option<libc::pthread_t>,
    random: fastrand::Rng,
}

impl Threads {
    /// Makes the calling thread the first one.
    pub fn new(random: fastrand::Rng) -> Self {
        let mut threads =
            Self { alive: Vec::new(), current: ThreadId(0), newest: ThreadId(0), exiting: None, random };
        threads.current = threads.add().0;
        threads
    }

    /// Adds a thread, which must wait at its gate before it does anything else.
    pub fn add(&mut self) -> (ThreadId, Gate) {
        self.newest.0 += 1;
        let id = self.newest;
        let gate = Gate::new();
        self.alive.push(Thread { id, gate, wait: None, deadline: None });
        (id, gate)
    }

    pub fn is_alive(&self, id: ThreadId) -> bool {
        self.alive.iter().any(|thread| thread.id == id)
    }

    /// Wakes up to `count_max` threads that wait for `event`, and returns their number.
    pub fn wake(&mut self, event: Wait, count_max: usize) -> usize {
        let mut count = 0;
        for thread in self.alive.iter_mut().filter(|thread| thread.wait == Some(event)).take(count_max) {
            thread.wait = None;
            count += 1;
        }
        count
    }

    pub fn first_deadline(&self) -> Option<Duration> {
        self.alive.iter().filter_map(|thread| thread.deadline).min()
    }

    /// Returns the gate of the current thread.
    pub fn begin_wait(&mut self, event: Wait, deadline: Option<Duration>) -> Gate {
        let thread = self.current();
        (thread.wait, thread.deadline) = (Some(event), deadline);
        thread.gate
    }

    /// Returns whether the event of the current thread has happened.
    pub fn end_wait(&mut self) -> bool {
        self.current().wait.take().is_none()
    }

    pub fn remove_current(&mut self) {
        self.alive.retain(|thread| thread.id != self.current);
        self.wake(Wait::Exit(self.current), usize::MAX);
        self.exiting = Some(unsafe { libc::pthread_self() });
    }

    fn current(&mut self) -> &mut Thread {
        self.alive.iter_mut().find(|thread| thread.id == self.current).expect("the running thread is alive")
    }

    pub fn choose(&mut self, now: Duration) -> Option<Gate> {
        let can_run = |thread: &&Thread| thread.wait.is_none() || thread.deadline.is_some_and(|at| at <= now);
        let candidates: Vec<&Thread> = self.alive.iter().filter(can_run).collect();
        let chosen = self.random.choice(candidates)?;
        self.current = chosen.id;
        Some(chosen.gate)
    }
}

/// The semaphore at which a thread waits until it is chosen. It is never freed.
#[derive(Clone, Copy)]
pub struct Gate(*mut libc::sem_t);

// Semaphores are made for use by several threads.
unsafe impl Send for Gate {}

impl Gate {
    fn new() -> Self {
        let semaphore = Box::into_raw(Box::new(unsafe { std::mem::zeroed() }));
        unsafe { libc::sem_init(semaphore, 0, 0) };
        Self(semaphore)
    }

    pub fn open(self) {
        unsafe { libc::sem_post(self.0) };
    }

    pub fn pass(self) {
        while unsafe { libc::sem_wait(self.0) } != 0 {}
    }
}
