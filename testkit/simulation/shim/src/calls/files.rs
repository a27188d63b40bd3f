//! Files are real ones. Only their durability, their times, the free space and the order of directories are simulated.

use super::{fail, to_timespec};
use crate::kernel::{Kernel, kernel};
use crate::scheduler;
use crate::threads::Wait;
use libc::{DIR, c_char, c_int, dirent64};
use simulation_protocol::{DISK_BYTES, SYSTEM_FOLDER, SyncStep};
use std::collections::BTreeMap;
use std::ffi::CStr;
use std::os::fd::RawFd;
use std::sync::Mutex;

const BLOCK_BYTES: u64 = 512;

/// The open directories by their addresses.
static LISTINGS: Mutex<BTreeMap<usize, Listing>> = Mutex::new(BTreeMap::new());

struct Listing {
    /// Sorted by name.
    entries: Vec<dirent64>,
    read_count: usize,
}

#[unsafe(no_mangle)]
unsafe extern "C" fn open64(path: *const c_char, flags: c_int, mode: libc::mode_t) -> RawFd {
    let path = unsafe { CStr::from_ptr(path) }.to_bytes_with_nul();
    let is_system = path.starts_with(b"/proc/") || path.starts_with(b"/sys/");
    let path = [if is_system { SYSTEM_FOLDER.as_bytes() } else { b"" }, path].concat();
    let descriptor: RawFd = unsafe { real!(open64(path.as_ptr(), flags, mode)) };
    if descriptor >= 0 && flags & libc::O_ACCMODE != libc::O_RDONLY {
        let mut kernel = kernel();
        kernel.files.insert(descriptor);
        set_times(&mut kernel, descriptor);
    }
    descriptor
}

/// Hides the namespaces, because each simulated host has its own processes, and their real ids differ from run to run.
#[unsafe(no_mangle)]
unsafe extern "C" fn readlink(path: *const c_char, target: *mut c_char, length: usize) -> isize {
    if unsafe { CStr::from_ptr(path) }.to_bytes().starts_with(b"/proc/self/ns/") {
        return fail(libc::ENOENT);
    }
    unsafe { real!(readlink(path, target, length)) }
}

/// Lets `write_first` write as many of `length` bytes as the disk has space for.
pub fn append(
    kernel: &mut Kernel,
    descriptor: RawFd,
    length: usize,
    write_first: impl Fn(usize) -> isize,
) -> isize {
    if kernel.free_bytes == 0 {
        return fail(libc::ENOSPC);
    }
    let length = kernel.free_bytes.min(length as u64);
    kernel.free_bytes -= length;
    let written = write_first(length as usize);
    set_times(kernel, descriptor);
    written
}

fn set_times(kernel: &mut Kernel, descriptor: RawFd) {
    let times = [to_timespec(kernel.read_clock(libc::CLOCK_REALTIME)); 2];
    unsafe { libc::futimens(descriptor, times.as_ptr()) };
}

#[unsafe(no_mangle)]
extern "C" fn fsync(descriptor: RawFd) -> c_int {
    let (sync, latency) = kernel().begin_sync(descriptor);
    scheduler::sleep(latency);
    kernel().syncs.push(SyncStep::End(sync));
    scheduler::wait(Wait::Turn, None);
    0
}

#[unsafe(no_mangle)]
extern "C" fn fdatasync(descriptor: RawFd) -> c_int {
    fsync(descriptor)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn statvfs64(path: *const c_char, disk: *mut libc::statvfs64) -> c_int {
    let result = unsafe { real!(statvfs64(path, disk)) };
    if result == 0 {
        let disk = unsafe { &mut *disk };
        let free_blocks = kernel().free_bytes / BLOCK_BYTES;
        (disk.f_bsize, disk.f_frsize, disk.f_blocks) = (BLOCK_BYTES, BLOCK_BYTES, DISK_BYTES / BLOCK_BYTES);
        (disk.f_bfree, disk.f_bavail) = (free_blocks, free_blocks);
    }
    result
}

#[unsafe(no_mangle)]
unsafe extern "C" fn readdir64(directory: *mut DIR) -> *mut dirent64 {
    let mut listings = LISTINGS.lock().expect("a panic in the shim ends the process");
    let listing = listings.entry(directory.addr()).or_insert_with(|| unsafe { list(directory) });
    listing.read_count += 1;
    listing.entries.get_mut(listing.read_count - 1).map_or(std::ptr::null_mut(), std::ptr::from_mut)
}

unsafe fn list(directory: *mut DIR) -> Listing {
    let mut entries = Vec::new();
    loop {
        let entry: *const dirent64 = unsafe { real!(readdir64(directory)) };
        if entry.is_null() {
            entries.sort_by_key(|entry: &dirent64| entry.d_name);
            return Listing { entries, read_count: 0 };
        }
        // An entry is only as long as its name needs.
        let mut copy: dirent64 = unsafe { std::mem::zeroed() };
        unsafe { entry.cast::<u8>().copy_to((&raw mut copy).cast(), (*entry).d_reclen.into()) };
        entries.push(copy);
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn closedir(directory: *mut DIR) -> c_int {
    LISTINGS.lock().expect("a panic in the shim ends the process").remove(&directory.addr());
    unsafe { real!(closedir(directory)) }
}
