//! The clocks, random numbers, name and cores of the host.

use super::to_timespec;
use crate::kernel::kernel;
use libc::{c_char, c_int, c_uint};

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    unsafe { time.write(to_timespec(kernel().read_clock(clock))) };
    0
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: c_uint) -> isize {
    let random = &mut kernel().random;
    (0..length).for_each(|offset| unsafe { buffer.add(offset).write(random.u8(..)) });
    length as isize
}

#[unsafe(no_mangle)]
unsafe extern "C" fn uname(names: *mut libc::utsname) -> c_int {
    let result = unsafe { real!(uname(names)) };
    for (slot, byte) in
        unsafe { &mut (*names).nodename }.iter_mut().zip(kernel().machine.host_name.bytes().chain([0]))
    {
        *slot = byte as c_char;
    }
    result
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sched_getaffinity(
    _process: libc::pid_t,
    _size: usize,
    cores: &mut libc::cpu_set_t,
) -> c_int {
    unsafe { libc::CPU_ZERO(cores) };
    (0..kernel().machine.cores).for_each(|core| unsafe { libc::CPU_SET(core, cores) });
    0
}
