//! The replaced functions of the C library. Those that are variadic there have fixed arguments here, which Linux passes in the same
//! registers on x86-64 and arm64.

mod descriptors;
mod files;
mod host;
mod network;
mod threads;

use crate::Errno;
use std::time::Duration;

/// Sets `errno`, and returns -1.
fn fail<T: From<i8>>(error: Errno) -> T {
    unsafe { *libc::__errno_location() = error };
    T::from(-1)
}

fn to_duration(time: &libc::timespec) -> Duration {
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

fn to_timespec(time: Duration) -> libc::timespec {
    libc::timespec { tv_sec: time.as_secs() as i64, tv_nsec: time.subsec_nanos().into() }
}
