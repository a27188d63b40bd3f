//! An allocator that measures the peak of allocated bytes. Memory that C libraries allocate is not counted.

use std::alloc::{GlobalAlloc, Layout, System};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Set in the process that runs one test alone.
const ALONE_VARIABLE: &str = "TREFOIL_TEST_IS_ALONE";

static LIVE_BYTES: AtomicUsize = AtomicUsize::new(0);
static PEAK_BYTES: AtomicUsize = AtomicUsize::new(0);

/// The global allocator of a program that uses a [`PeakMeter`].
pub struct CountingAllocator;

fn add(bytes: usize) {
    PEAK_BYTES.fetch_max(LIVE_BYTES.fetch_add(bytes, Relaxed) + bytes, Relaxed);
}

#[expect(unsafe_code, reason = "each call goes to the allocator of the system with the same arguments")]
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        add(layout.size());
        unsafe { System.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        add(layout.size());
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_bytes: usize) -> *mut u8 {
        LIVE_BYTES.fetch_sub(layout.size(), Relaxed);
        add(new_bytes);
        unsafe { System.realloc(pointer, layout, new_bytes) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        LIVE_BYTES.fetch_sub(layout.size(), Relaxed);
        unsafe { System.dealloc(pointer, layout) }
    }
}

/// Measures all threads of the process, so tests that use it begin with [`is_alone`].
pub struct PeakMeter {
    start_bytes: usize,
}

impl PeakMeter {
    /// Starts a measurement, and ends any other.
    pub fn start() -> Self {
        let start_bytes = LIVE_BYTES.load(Relaxed);
        assert!(start_bytes > 0, "the program does not use CountingAllocator");
        PEAK_BYTES.store(start_bytes, Relaxed);
        Self { start_bytes }
    }

    /// The most bytes that were allocated at one time, beyond those at the start.
    pub fn peak_bytes(&self) -> u64 {
        PEAK_BYTES.load(Relaxed).saturating_sub(self.start_bytes) as u64
    }
}

/// Whether this process runs only the test named `test`. If not, it runs that test in a new process, and fails if the test does.
pub fn is_alone(test: &str) -> bool {
    if std::env::var_os(ALONE_VARIABLE).is_some() {
        return true;
    }
    let program = std::env::current_exe().expect("the test program has a path");
    let output = Command::new(program).args([test, "--nocapture"]).env(ALONE_VARIABLE, "1").output();
    let output = output.expect("the test program starts");
    let text = String::from_utf8_lossy(&output.stdout);
    println!("{text}");
    assert!(text.contains("ok. 1 passed"), "{}", String::from_utf8_lossy(&output.stderr));
    false
}
