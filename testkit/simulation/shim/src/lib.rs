//! The library that the simulator preloads into each server. It replaces the functions of the C library through which a process
//! meets time, randomness, threads, the network and the durability of its disk. `docs/internals/design/testing.md#the-simulation` has the design.
//!
//! | module | contains |
//! |---|---|
//! | `calls` | the replaced functions, which translate between C and the other modules |
//! | `kernel` | the state of the process, and its turns |
//! | `threads`, `scheduler` | the waiting threads, of which one runs at a time |
//! | `sockets` | TCP sockets in memory |
//!
//! The standard library of this crate also calls the replaced functions. So code that holds the kernel must do its I/O through
//! `real!`, and must not use clocks or hash maps.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
#![expect(
    unsafe_code,
    reason = "each replaced function relies on the contract of its namesake in the C library"
)]

/// Calls the function of the C library that this library hides. The call is unsafe.
macro_rules! real {
    ($name:ident($($argument:expr),*)) => {{
        static ADDRESS: std::sync::OnceLock<usize> = std::sync::OnceLock::new();
        let name = concat!(stringify!($name), "\0");
        let address = *ADDRESS.get_or_init(|| libc::dlsym(libc::RTLD_NEXT, name.as_ptr().cast()) as usize);
        std::mem::transmute::<usize, unsafe extern "C" fn($(real!(@infer $argument)),*) -> _>(address)($($argument),*)
    }};
    (@infer $argument:expr) => { _ };
}

mod calls;
mod kernel;
mod scheduler;
mod sockets;
mod threads;

/// An error number of the C library.
type Errno = libc::c_int;
