//! Child processes that do not outlive their owner.

use std::io;
use std::ops::{Deref, DerefMut};
use std::process::{Child, Command};

/// A child process that is killed when this is dropped.
pub struct ChildGuard(Child);

impl ChildGuard {
    /// Starts `command`. The error names it.
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.spawn();
        child
            .map(Self)
            .map_err(|error| io::Error::new(error.kind(), format!("{command:?} cannot be started: {error}")))
    }
}

impl Deref for ChildGuard {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for ChildGuard {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for ChildGuard {
    fn drop(&mut self) {
        // Waiting for a process that could not be killed would never end.
        if let Err(error) = self.0.kill().and_then(|()| self.0.wait()) {
            eprintln!("process {} cannot be killed: {error}", self.0.id());
        }
    }
}
