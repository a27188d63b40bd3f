//! macOS implementations of the platform calls, with fallbacks where macOS has no equivalent.

mod process;

pub use process::{anonymous_memory_bytes, malloc_bytes, process_usage, thread_ids, thread_state};

use super::{ClockSynchronization, FileSystemKind, MemoryLimit};
use libc::c_int;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::time::ClockId;
use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::ops::Range;
use std::os::fd::{AsRawFd as _, BorrowedFd};
use std::path::Path;
use std::time::Duration;

/// A monotonic clock that also runs while the host is suspended.
pub(crate) const MONOTONIC_CLOCK: ClockId = ClockId::Monotonic;

/// Whether the kernel describes the host in `/proc` and `/sys`.
pub const HAS_PROC: bool = false;

/// Whether an ICMP datagram socket for IPv4 receives the IP header before each message, as a raw socket does.
pub const ICMP_DATAGRAMS_HAVE_IP_HEADER: bool = true;

/// A text that changes with each boot.
pub fn boot_id() -> Option<String> {
    // A UUID has 36 characters and a NUL.
    let bytes: [u8; 37] = sysctl(c"kern.bootsessionuuid")?;
    Some(CStr::from_bytes_until_nul(&bytes).ok()?.to_str().ok()?.to_owned())
}

/// Identifies the scope in which process IDs are unique: this boot of the host. macOS has no PID namespaces.
pub fn process_id_space() -> Option<String> {
    boot_id()
}

/// Bytes of memory of the host. macOS has no control groups.
pub fn memory_limit() -> Option<MemoryLimit> {
    let bytes = sysctl(c"hw.memsize").map(u64::from_ne_bytes)?;
    Some(MemoryLimit { bytes, source: "hw.memsize".to_owned() })
}

/// Returns `None`, because the state of the clock is read only on Linux.
pub fn clock_synchronization() -> Option<ClockSynchronization> {
    None
}

/// Sets the soft limit of open files to the number that the kernel grants. The hard limit is usually infinite, but the kernel stops at
/// `kern.maxfilesperproc`: it refuses a higher limit or ignores it, depending on its version.
///
/// # Errors
/// The system refuses, and the limit stays.
pub fn raise_open_files_limit() -> io::Result<()> {
    /// The limit that setrlimit(2) recommends.
    const OPEN_MAX: u64 = 10_240;
    let maximum = getrlimit(Resource::Nofile).maximum;
    let set = |files: u64| {
        setrlimit(Resource::Nofile, Rlimit { current: Some(files.min(maximum.unwrap_or(u64::MAX))), maximum })
    };
    let granted = sysctl(c"kern.maxfilesperproc").map_or(OPEN_MAX, |bytes| u32::from_ne_bytes(bytes).into());
    Ok(set(granted).or_else(|_| set(OPEN_MAX))?)
}

/// Does nothing, because macOS has no transparent huge pages.
///
/// # Errors
/// None on macOS.
pub fn disable_huge_pages() -> io::Result<()> {
    Ok(())
}

/// The kind of the file system that contains `path`. A RAM disk looks like any other disk.
///
/// # Errors
/// Errors of the file system.
pub fn file_system_kind(path: &Path) -> io::Result<FileSystemKind> {
    let name = rustix::fs::statfs(path)?.f_fstypename;
    Ok(if text_of(&name) == "tmpfs" { FileSystemKind::Memory } else { FileSystemKind::Durable })
}

/// Asks the kernel to read `range` of `file` ahead into the page cache.
///
/// # Errors
/// The file system does not support this hint.
pub fn prefetch(file: &File, range: Range<u64>) -> io::Result<()> {
    Ok(rustix::fs::fcntl_rdadvise(file, range.start, range.end - range.start)?)
}

/// Fails, because macOS cannot evict a file from the page cache.
///
/// # Errors
/// Always [`io::ErrorKind::Unsupported`].
pub fn evict_from_cache(_file: &File) -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "dropping a file from the page cache needs Linux"))
}

/// Makes a TCP connection fail when it has retransmitted data for `timeout`, in whole seconds.
///
/// # Errors
/// Errors of the socket.
#[expect(unsafe_code, reason = "neither rustix nor socket2 offers this option")]
pub fn set_unacknowledged_timeout(socket: BorrowedFd<'_>, timeout: Duration) -> io::Result<()> {
    /// From `netinet/tcp.h`.
    const TCP_RXT_CONNDROPTIME: c_int = 0x80;
    // Zero would turn the timeout off.
    let seconds = c_int::try_from(timeout.as_secs().max(1)).map_err(io::Error::other)?;
    let value = (&raw const seconds).cast();
    let length = size_of::<c_int>() as libc::socklen_t;
    // SAFETY: the call only reads `length` bytes of `seconds`.
    match unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_TCP, TCP_RXT_CONNDROPTIME, value, length)
    } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Checks that no other program listens locally on the TCP port of `address`, if that is a loopback or wildcard address. With
/// `SO_REUSEADDR`, macOS lets one program bind `127.0.0.1` and another bind the wildcard address, and the first gets the local connections.
///
/// # Errors
/// [`io::ErrorKind::AddrInUse`].
pub fn check_port_is_free(address: SocketAddr) -> io::Result<()> {
    const TIMEOUT: Duration = Duration::from_millis(200);
    let ip = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { address.ip() };
    let local = SocketAddr::new(ip, address.port());
    if ip.is_loopback() && local.port() != 0 && TcpStream::connect_timeout(&local, TIMEOUT).is_ok() {
        return Err(io::Error::from_raw_os_error(libc::EADDRINUSE));
    }
    Ok(())
}

/// Returns `None`, because macOS has no such count for a single socket.
pub fn udp_drops(_inode: u64) -> Option<u64> {
    None
}

/// Reads a sysctl value, which must fit in `BYTES` bytes.
#[expect(unsafe_code, reason = "rustix does not offer the call")]
fn sysctl<const BYTES: usize>(name: &CStr) -> Option<[u8; BYTES]> {
    let mut value = [0; BYTES];
    let mut length = BYTES;
    // SAFETY: the call writes at most `length` bytes to `value`, and sets nothing, because there is no new value.
    let result = unsafe {
        libc::sysctlbyname(name.as_ptr(), value.as_mut_ptr().cast(), &raw mut length, std::ptr::null_mut(), 0)
    };
    (result == 0).then_some(value)
}

/// The text before the first NUL.
fn text_of(characters: &[libc::c_char]) -> String {
    let bytes: Vec<u8> = characters.iter().map(|c| c.cast_unsigned()).take_while(|byte| *byte != 0).collect();
    String::from_utf8_lossy(&bytes).into_owned()
}
