//! The functions with which threads start, wait and end. Rust's locks and channels wait through the system call `futex`.

use super::host::getrandom;
use super::{fail, to_duration};
use crate::kernel::kernel;
use crate::scheduler;
use crate::threads::{Gate, ThreadId, Wait};
use libc::{c_int, c_long, c_void, timespec};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// The C library runs the destructors of a thread's keys in up to this many rounds.
const DESTRUCTOR_ROUNDS: usize = 4;

/// Its value is the round in which its destructor runs next.
static EXIT_KEY: LazyLock<libc::pthread_key_t> = LazyLock::new(|| {
    let mut key = 0;
    unsafe { libc::pthread_key_create(&mut key, Some(exit_in_last_round)) };
    key
});

type ThreadMain = unsafe extern "C" fn(*mut c_void) -> *mut c_void;

struct Start {
    gate: Gate,
    main: ThreadMain,
    argument: *mut c_void,
}

/// The handle is a [`ThreadId`], which only the two functions below understand.
#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    handle: *mut libc::pthread_t,
    attributes: *const libc::pthread_attr_t,
    main: ThreadMain,
    argument: *mut c_void,
) -> c_int {
    let (id, gate) = kernel().threads.add();
    let start = Box::into_raw(Box::new(Start { gate, main, argument }));
    let error: c_int = unsafe { real!(pthread_create(handle, attributes, run_thread as ThreadMain, start)) };
    assert_eq!(error, 0, "cannot start a thread");
    unsafe { handle.write(id.0) };
    0
}

#[unsafe(no_mangle)]
extern "C" fn pthread_join(handle: libc::pthread_t, _result: *mut c_void) -> c_int {
    if kernel().threads.is_alive(ThreadId(handle)) {
        scheduler::wait(Wait::Exit(ThreadId(handle)), None);
    }
    0
}

/// The scheduler joins every thread.
#[unsafe(no_mangle)]
extern "C" fn pthread_detach(_handle: libc::pthread_t) -> c_int {
    0
}

unsafe extern "C" fn run_thread(start: *mut c_void) -> *mut c_void {
    let start = unsafe { Box::from_raw(start.cast::<Start>()) };
    scheduler::wait_until_chosen(start.gate);
    unsafe { libc::pthread_setspecific(*EXIT_KEY, std::ptr::without_provenance(1)) };
    unsafe { (start.main)(start.argument) }
}

/// Keeps the thread's turn until the destructors of the server and of its allocator have run.
unsafe extern "C" fn exit_in_last_round(round: *mut c_void) {
    if round.addr() < DESTRUCTOR_ROUNDS {
        unsafe { libc::pthread_setspecific(*EXIT_KEY, round.wrapping_byte_add(1)) };
    } else {
        scheduler::exit();
    }
}

#[unsafe(no_mangle)]
extern "C" fn sched_yield() -> c_int {
    scheduler::sleep(Duration::ZERO);
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nanosleep(duration: *const timespec, _rest: *mut timespec) -> c_int {
    scheduler::sleep(to_duration(unsafe { &*duration }));
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_nanosleep(
    clock: libc::clockid_t,
    flags: c_int,
    time: *const timespec,
    _rest: *mut timespec,
) -> c_int {
    let start = if flags == libc::TIMER_ABSTIME { kernel().read_clock(clock) } else { Duration::ZERO };
    scheduler::sleep(to_duration(unsafe { &*time }).saturating_sub(start));
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> c_long {
    match number {
        libc::SYS_futex => unsafe { futex(a, b as c_int, c as u32, d as *const timespec) },
        libc::SYS_getrandom => unsafe { getrandom(a as *mut u8, b, 0) as c_long },
        _ => unsafe { real!(syscall(number, a, b, c, d, e, f)) },
    }
}

unsafe fn futex(address: usize, operation: c_int, value: u32, timeout: *const timespec) -> c_long {
    let event = Wait::Futex { address };
    let timeout_start = match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE => return kernel().threads.wake(event, value as usize) as c_long,
        libc::FUTEX_WAIT => kernel().now,
        libc::FUTEX_WAIT_BITSET => Duration::ZERO,
        other => panic!("the futex operation {other} is not simulated"),
    };
    if unsafe { AtomicU32::from_ptr(address as *mut u32) }.load(Ordering::SeqCst) != value {
        return fail(libc::EAGAIN);
    }
    let deadline = unsafe { timeout.as_ref() }.map(|timeout| timeout_start + to_duration(timeout));
    if scheduler::wait(event, deadline) { 0 } else { fail(libc::ETIMEDOUT) }
}
