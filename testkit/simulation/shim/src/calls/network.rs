//! The functions that open connections. A host has only TCP over IPv4.

use super::fail;
use crate::kernel::kernel;
use crate::sockets::EPHEMERAL_PORT;
use libc::{c_char, c_int, sockaddr_in, socklen_t};
use simulation_protocol::Packet;
use std::net::SocketAddrV4;
use std::os::fd::RawFd;

/// Reserves a number. The real socket behind it is never connected, and answers calls such as `fcntl`.
fn new_descriptor() -> RawFd {
    unsafe { real!(socket(libc::AF_UNIX, libc::SOCK_STREAM | libc::SOCK_NONBLOCK, 0)) }
}

unsafe fn store_address(address: SocketAddrV4, output: *mut sockaddr_in, length: *mut socklen_t) -> c_int {
    let address = sockaddr_in {
        sin_family: libc::AF_INET as libc::sa_family_t,
        sin_port: address.port().to_be(),
        sin_addr: libc::in_addr { s_addr: address.ip().to_bits().to_be() },
        sin_zero: [0; 8],
    };
    unsafe { output.write(address) };
    unsafe { length.write(size_of::<sockaddr_in>() as socklen_t) };
    0
}

/// Every name is one of 127.0.0.1, where the simulator has the services around the servers.
#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(
    _name: *const c_char,
    service: *const c_char,
    hints: *const libc::addrinfo,
    result: *mut *mut libc::addrinfo,
) -> c_int {
    unsafe { real!(getaddrinfo(c"127.0.0.1".as_ptr(), service, hints, result)) }
}

#[unsafe(no_mangle)]
extern "C" fn socket(domain: c_int, kind: c_int, _protocol: c_int) -> RawFd {
    if domain != libc::AF_INET || kind & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) != libc::SOCK_STREAM {
        return fail(libc::EAFNOSUPPORT);
    }
    let descriptor = new_descriptor();
    kernel().sockets.socket(descriptor);
    descriptor
}

#[unsafe(no_mangle)]
extern "C" fn bind(descriptor: RawFd, address: &sockaddr_in, _length: socklen_t) -> c_int {
    kernel().sockets.socket(descriptor).port = Some(u16::from_be(address.sin_port));
    0
}

#[unsafe(no_mangle)]
extern "C" fn listen(descriptor: RawFd, _backlog: c_int) -> c_int {
    kernel().sockets.socket(descriptor).backlog.get_or_insert_default();
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn accept4(
    listener: RawFd,
    peer: *mut sockaddr_in,
    length: *mut socklen_t,
    _flags: c_int,
) -> RawFd {
    kernel().sockets.accept(listener, new_descriptor).map_or_else(fail, |(descriptor, address)| {
        unsafe { store_address(address, peer, length) };
        descriptor
    })
}

#[unsafe(no_mangle)]
extern "C" fn connect(descriptor: RawFd, to: &sockaddr_in, _length: socklen_t) -> c_int {
    let to = SocketAddrV4::new(u32::from_be(to.sin_addr.s_addr).into(), u16::from_be(to.sin_port));
    kernel().sockets.connect(descriptor, to);
    fail(libc::EINPROGRESS)
}

#[unsafe(no_mangle)]
extern "C" fn shutdown(descriptor: RawFd, _direction: c_int) -> c_int {
    kernel().sockets.send(descriptor, Packet::Finish).map_or_else(fail, |()| 0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getsockname(
    descriptor: RawFd,
    address: *mut sockaddr_in,
    length: *mut socklen_t,
) -> c_int {
    let mut kernel = kernel();
    let port = kernel.sockets.socket(descriptor).port.unwrap_or(EPHEMERAL_PORT);
    unsafe { store_address(SocketAddrV4::new(kernel.machine.address, port), address, length) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpeername(
    descriptor: RawFd,
    address: *mut sockaddr_in,
    length: *mut socklen_t,
) -> c_int {
    let peer = kernel().sockets.connection(descriptor).map(|connection| connection.peer);
    peer.map_or_else(fail, |peer| unsafe { store_address(peer, address, length) })
}

/// Options have no effect.
#[unsafe(no_mangle)]
extern "C" fn setsockopt(
    _: RawFd,
    _level: c_int,
    _name: c_int,
    _value: *const u8,
    _length: socklen_t,
) -> c_int {
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getsockopt(
    descriptor: RawFd,
    level: c_int,
    name: c_int,
    value: *mut c_int,
    length: *mut socklen_t,
) -> c_int {
    if (level, name) != (libc::SOL_SOCKET, libc::SO_ERROR) {
        return unsafe { real!(getsockopt(descriptor, level, name, value, length)) };
    }
    let error = kernel().sockets.connection(descriptor).ok().and_then(|connection| connection.error);
    unsafe { value.write(error.unwrap_or(0)) };
    0
}
