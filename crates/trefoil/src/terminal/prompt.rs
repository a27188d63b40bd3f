//! Questions to the person at the terminal. They are printed to standard error, so that standard output can be redirected.

use anyhow::{Result, bail};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use std::io::{BufRead as _, IsTerminal as _, Read as _, stderr, stdin};

/// Longest answer.
const ANSWER_BYTES_MAX: u64 = 16 << 10;

/// Whether a person can see a question and answer it.
pub fn can_ask() -> bool {
    stdin().is_terminal() && stderr().is_terminal()
}

/// Asks for one line. An empty answer stands for `default`.
pub fn ask(question: &str, default: &str) -> Result<String> {
    let hint = if default.is_empty() { String::new() } else { format!(" [{default}]") };
    eprint!("{question}{hint}: ");
    Ok(Some(read_line()?).filter(|answer| !answer.is_empty()).unwrap_or_else(|| default.to_owned()))
}

/// Asks a question whose answer is no unless the person types yes.
pub fn confirm(question: &str) -> Result<bool> {
    Ok(["y", "yes"].contains(&ask(&format!("{question} (yes or no)"), "no")?.to_lowercase().as_str()))
}

/// Asks for a secret, which the terminal does not show. Without a terminal, reads one line of standard input.
pub fn ask_secret(question: &str) -> Result<String> {
    let Ok(shown) = tcgetattr(stdin()) else { return read_line() };
    let mut hidden = shown.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    hidden.local_modes.insert(LocalModes::ECHONL);
    tcsetattr(stdin(), OptionalActions::Now, &hidden)?;
    eprint!("{question}: ");
    let answer = read_line();
    tcsetattr(stdin(), OptionalActions::Now, &shown)?;
    answer
}

fn read_line() -> Result<String> {
    let mut line = String::new();
    if stdin().lock().take(ANSWER_BYTES_MAX).read_line(&mut line)? == 0 {
        bail!("standard input has ended without an answer");
    }
    Ok(line.trim().to_owned())
}
