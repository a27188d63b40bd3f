//! A thread runs until it waits, and then the seed chooses one of those that can run. If there is none, the turn ends.

use crate::kernel::{end_turn, kernel};
use crate::threads::{Gate, Wait};
use std::time::Duration;

/// Lets other threads run until `event` or the monotonic time `deadline`. Returns whether the event has happened.
pub fn wait(event: Wait, deadline: Option<Duration>) -> bool {
    let own_gate = kernel().threads.begin_wait(event, deadline);
    start_next_thread();
    wait_until_chosen(own_gate);
    kernel().threads.end_wait()
}

pub fn sleep(duration: Duration) {
    let deadline = kernel().now + duration;
    wait(Wait::Deadline, Some(deadline));
}

/// Removes the calling thread, which must not run code of the server afterwards.
pub fn exit() {
    kernel().threads.remove_current();
    start_next_thread();
}

/// Returns when the calling thread is the only one that runs.
pub fn wait_until_chosen(own_gate: Gate) {
    own_gate.pass();
    // Otherwise a race would decide whether the next thread reuses that stack, and hashers take their seeds from addresses.
    let exiting = kernel().threads.exiting.take();
    if let Some(thread) = exiting {
        let _: libc::c_int = unsafe { real!(pthread_join(thread, std::ptr::null_mut::<usize>())) };
    }
}

fn start_next_thread() {
    loop {
        let now = kernel().now;
        let chosen = kernel().threads.choose(now);
        match chosen {
            Some(gate) => return gate.open(),
            None => end_turn(),
        }
    }
}
