//! Keeps the simulation, which takes all cores, from delaying clusters that run in real time.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

static CLUSTERS: AtomicUsize = AtomicUsize::new(0);

/// Pauses the simulation until it is dropped.
pub struct RealTime(());

impl RealTime {
    pub fn begin() -> Self {
        CLUSTERS.fetch_add(1, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for RealTime {
    fn drop(&mut self) {
        CLUSTERS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Waits until no cluster runs in real time.
pub fn wait_until_idle() {
    while CLUSTERS.load(Ordering::Relaxed) > 0 {
        std::thread::sleep(Duration::from_millis(50));
    }
}
