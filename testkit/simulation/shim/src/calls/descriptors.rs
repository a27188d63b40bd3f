//! The functions that work on sockets, on files, and on descriptors that are not simulated.

use super::{fail, files};
use crate::kernel::kernel;
use crate::scheduler;
use crate::threads::Wait;
use libc::{c_int, c_void, epoll_event};
use simulation_protocol::Packet;
use std::io::IoSlice;
use std::os::fd::RawFd;
use std::slice;
use std::time::Duration;

#[unsafe(no_mangle)]
unsafe extern "C" fn read(descriptor: RawFd, buffer: *mut c_void, length: usize) -> isize {
    unsafe { recv(descriptor, buffer.cast(), length, 0) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn recv(descriptor: RawFd, buffer: *mut u8, length: usize, flags: c_int) -> isize {
    let sockets = &mut kernel().sockets;
    if !sockets.contains(descriptor) {
        return unsafe { real!(read(descriptor, buffer, length)) };
    }
    let buffer = unsafe { slice::from_raw_parts_mut(buffer, length) };
    let is_peek = flags & libc::MSG_PEEK != 0;
    let count = sockets.connection(descriptor).and_then(|connection| connection.read(buffer, is_peek));
    count.map_or_else(fail, |count| count as isize)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn write(descriptor: RawFd, bytes: *const c_void, length: usize) -> isize {
    let bytes = bytes.cast::<u8>();
    let write_first = |length: usize| -> isize { unsafe { real!(write(descriptor, bytes, length)) } };
    // The message of a panic must get out while the kernel is locked.
    if descriptor <= libc::STDERR_FILENO {
        return write_first(length);
    }
    let mut kernel = kernel();
    if kernel.sockets.contains(descriptor) {
        let packet = Packet::Data(unsafe { slice::from_raw_parts(bytes, length) }.to_vec());
        kernel.sockets.send(descriptor, packet).map_or_else(fail, |()| length as isize)
    } else if kernel.files.contains(&descriptor) {
        files::append(&mut kernel, descriptor, length, write_first)
    } else {
        kernel.has_real_events = true;
        kernel.wake_poller();
        write_first(length)
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn send(descriptor: RawFd, bytes: *const u8, length: usize, _flags: c_int) -> isize {
    unsafe { write(descriptor, bytes.cast(), length) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn writev(descriptor: RawFd, parts: *const IoSlice, count: c_int) -> isize {
    let parts = unsafe { slice::from_raw_parts(parts, count as usize) };
    let bytes = parts.iter().map(|part| &**part).collect::<Vec<_>>().concat();
    unsafe { write(descriptor, bytes.as_ptr().cast(), bytes.len()) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sendmsg(descriptor: RawFd, message: &libc::msghdr, _flags: c_int) -> isize {
    unsafe { writev(descriptor, message.msg_iov.cast(), message.msg_iovlen as c_int) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn close(descriptor: RawFd) -> c_int {
    let mut kernel = kernel();
    kernel.sockets.close(descriptor);
    kernel.files.remove(&descriptor);
    unsafe { real!(close(descriptor)) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn epoll_ctl(
    epoll: RawFd,
    operation: c_int,
    descriptor: RawFd,
    event: *mut epoll_event,
) -> c_int {
    let mut kernel = kernel();
    if !kernel.sockets.contains(descriptor) {
        return unsafe { real!(epoll_ctl(epoll, operation, descriptor, event)) };
    }
    kernel.sockets.watch(descriptor, (operation != libc::EPOLL_CTL_DEL).then(|| unsafe { (*event).u64 }));
    kernel.wake_poller();
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn epoll_wait(
    epoll: RawFd,
    events: *mut epoll_event,
    capacity: c_int,
    timeout_ms: c_int,
) -> c_int {
    let deadline = u64::try_from(timeout_ms).ok().map(|ms| {
        let kernel = kernel();
        let slack_ms = if ms == 0 { 1 } else { kernel.machine.timer_slack_ms };
        Duration::from_millis((kernel.now.as_millis() as u64 + ms).next_multiple_of(slack_ms))
    });
    loop {
        let mut kernel = kernel();
        let mut count: c_int = 0;
        if std::mem::take(&mut kernel.has_real_events) {
            count = unsafe { real!(epoll_wait(epoll, events, capacity, 0)) };
            assert!(count >= 0, "epoll_wait has failed");
        }
        while count < capacity
            && let Some(event) = kernel.sockets.next_event()
        {
            unsafe { events.add(count as usize).write(event) };
            count += 1;
        }
        drop(kernel);
        if count > 0 || !scheduler::wait(Wait::Events, deadline) {
            return count;
        }
    }
}
