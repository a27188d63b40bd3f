//! Progress bar on standard error. It is only drawn on a terminal.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

/// Minimum time between two redraws.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);
/// Width in characters.
const WIDTH: usize = 28;
/// Clears the current line of a terminal.
pub const CLEAR_LINE: &str = "\r\x1b[2K";

/// Clears the terminal line so that a message does not collide with a progress bar. The bar reappears on its next redraw.
pub fn clear_progress() {
    if std::io::stderr().is_terminal() {
        eprint!("{CLEAR_LINE}");
    }
}

/// Shows `title` with the elapsed time until `work` ends, for a request whose progress only the server knows.
pub async fn while_waiting<T>(title: &str, work: impl Future<Output = T>) -> T {
    let mut bar = ProgressBar::new(title, 0, false);
    let mut work = std::pin::pin!(work);
    loop {
        match tokio::time::timeout(Duration::from_secs(1), &mut work).await {
            Ok(result) => return result,
            Err(_) => bar.set(0, &format!("{} s", bar.started.elapsed().as_secs())),
        }
    }
}

/// Progress towards a known total, in any unit.
#[derive(Debug)]
pub struct ProgressBar {
    title: String,
    total: u64,
    done: u64,
    started: Instant,
    /// Time of the last redraw. `None` while the bar is not visible.
    drawn: Option<Instant>,
    is_enabled: bool,
}

impl ProgressBar {
    /// A progress bar that is complete at `total`. With `quiet` it is never drawn.
    pub fn new(title: &str, total: u64, quiet: bool) -> Self {
        let is_enabled = !quiet && std::io::stderr().is_terminal();
        Self { title: title.to_owned(), total, done: 0, started: Instant::now(), drawn: None, is_enabled }
    }

    /// Sets the progress, and the `note` that is shown after the bar.
    pub fn set(&mut self, done: u64, note: &str) {
        self.done = done;
        if self.is_enabled && self.drawn.is_none_or(|at| at.elapsed() >= REDRAW_INTERVAL) {
            self.drawn = Some(Instant::now());
            eprint!("{CLEAR_LINE}{}", self.line(note));
            let _ = std::io::stderr().flush();
        }
    }

    /// Removes the bar from the terminal. The next call of [`ProgressBar::set`] draws it again.
    pub fn clear(&mut self) {
        if self.is_enabled && self.drawn.take().is_some() {
            eprint!("{CLEAR_LINE}");
        }
    }

    fn line(&self, note: &str) -> String {
        if self.total == 0 {
            return format!("{} {note}", self.title);
        }
        let share = (self.done as f64 / self.total as f64).min(1.0);
        let filled = (share * WIDTH as f64) as usize;
        // Too little progress gives no useful estimate.
        let remaining = if share > 0.02 {
            let elapsed = self.started.elapsed().as_secs_f64();
            format!(
                "{} left",
                super::duration_text(((elapsed / share - elapsed).ceil().max(1.0) * 1e9) as i64)
            )
        } else {
            String::new()
        };
        let empty = "░".repeat(WIDTH - filled);
        let filled = "█".repeat(filled);
        format!("{} {filled}{empty} {:>3.0}% {note} {remaining}", self.title, share * 100.0)
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        self.clear();
    }
}
