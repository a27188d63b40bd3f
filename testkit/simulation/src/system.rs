//! The settings of the real operating system that the servers inherit from the simulator.

use anyhow::Result;

/// Prepares the calling thread as the `index`th of those that run histories.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[expect(unsafe_code, reason = "rustix lacks these two calls, which only read their arguments")]
pub fn prepare_thread(index: usize) -> Result<()> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    // A disk keeps each of its files open.
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?;
    // Turns change hands much faster within one core, and if a woken thread does not preempt the one that is about to wait.
    let allowed = sched_getaffinity(None)?;
    let mut own = CpuSet::new();
    // Simulators that run side by side should not all begin at the first core.
    let index = index + std::process::id() as usize % CpuSet::MAX_CPU;
    own.set((0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).cycle().nth(index).unwrap_or(0));
    sched_setaffinity(None, &own)?;
    unsafe { libc::sched_setscheduler(0, libc::SCHED_BATCH, &libc::sched_param { sched_priority: 0 }) };
    // Hashers take their seeds from addresses.
    if unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong) } < 0 {
        eprintln!(
            "warning: this system forbids turning off address randomisation, so a seed may not repeat its trace"
        );
    }
    Ok(())
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub fn prepare_thread(_index: usize) -> Result<()> {
    anyhow::bail!("the simulation needs Linux with glibc")
}
