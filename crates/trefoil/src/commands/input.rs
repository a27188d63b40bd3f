//! A reader for standard input that reaches EOF when the user stops the command. Data already received from a pipe can then still be sent,
//! including a final line without a newline.

use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

/// Bytes that are read at once.
const PART_BYTES: usize = 64 << 10;
/// Parts that wait to be taken.
const PARTS_MAX: usize = 4;
/// Interval at which the stop flag is polled.
const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// How long to keep draining the pipe after the stop flag is set. It is limited because the writer may never stop.
const REST_TIME: Duration = Duration::from_millis(500);

/// A shared flag that tells a reader to stop.
#[derive(Clone, Debug, Default)]
pub struct StopFlag(Arc<AtomicBool>);

impl StopFlag {
    /// Ends reading.
    pub fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Whether reading must end.
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// A stoppable reader for an input that may block for a long time.
pub struct StoppableInput {
    parts: Receiver<io::Result<Vec<u8>>>,
    /// The rest of the last part.
    part: io::Cursor<Vec<u8>>,
    stop: StopFlag,
    /// Deadline for draining the pipe after a stop.
    deadline: Option<Instant>,
}

impl StoppableInput {
    /// Reads `input` on its own thread until it ends, or until `stop` is set and the pending data has been
    /// drained.
    pub fn new(mut input: impl Read + Send + 'static, stop: StopFlag) -> Self {
        let (sender, parts) = sync_channel(PARTS_MAX);
        // The thread may still be waiting for input when the command ends. The command does not wait for the thread.
        let failure = sender.clone();
        let started = base::task::spawn_thread("stdin", move || {
            loop {
                let mut part = vec![0; PART_BYTES];
                let read = input.read(&mut part).map(|length| {
                    part.truncate(length);
                    part
                });
                let is_last = match &read {
                    Ok(part) => part.is_empty(),
                    Err(error) => error.kind() != io::ErrorKind::Interrupted,
                };
                if sender.send(read).is_err() || is_last {
                    return;
                }
            }
        });
        if let Err(error) = started {
            let _ = failure.send(Err(error));
        }
        Self { parts, part: io::Cursor::default(), stop, deadline: None }
    }

    /// The next part; empty at the end.
    fn next_part(&mut self) -> io::Result<Vec<u8>> {
        loop {
            if self.stop.is_set() && self.deadline.is_none() {
                self.deadline = Some(Instant::now() + REST_TIME);
            }
            if self.deadline.is_some_and(|deadline| Instant::now() > deadline) {
                return Ok(Vec::new());
            }
            match self.parts.recv_timeout(LOOK_PAUSE) {
                Ok(part) => return part,
                Err(RecvTimeoutError::Timeout) if !self.stop.is_set() => {}
                Err(_) => return Ok(Vec::new()),
            }
        }
    }
}

impl Read for StoppableInput {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.part.position() == self.part.get_ref().len() as u64 {
            self.part = io::Cursor::new(self.next_part()?);
        }
        self.part.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_pipe_gave_is_read_when_the_user_stops() {
        let (reader, mut writer) = io::pipe().unwrap();
        io::Write::write_all(&mut writer, b"step 1\nunfin").unwrap();
        let stop = StopFlag::default();
        let mut input = StoppableInput::new(reader, stop.clone());
        let mut start = [0; 7];
        input.read_exact(&mut start).unwrap();
        assert_eq!(&start, b"step 1\n");
        io::Write::write_all(&mut writer, b"ished").unwrap();
        stop.set();
        let mut rest = String::new();
        input.read_to_string(&mut rest).unwrap();
        assert_eq!(rest, "unfinished");
    }

    #[test]
    fn an_endless_input_is_stopped() {
        let stop = StopFlag::default();
        let mut input = StoppableInput::new(io::repeat(b'x'), stop.clone());
        stop.set();
        let started = Instant::now();
        io::copy(&mut input, &mut io::sink()).unwrap();
        assert!(started.elapsed() < Duration::from_secs(20));
    }
}
