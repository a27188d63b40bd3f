//! The Collector's receivers `filelog`, `syslog` and `journald`, as the `receiver` of a job.
//!
//! They share the code that reads files, ports and the journal with the other jobs, and so have the same positions. Their entries carry a
//! log record, which the stage [`Operators`] completes and the graph passes on in OTLP.

mod filelog;
mod journald;
mod ordering;
mod splitter;
mod syslog;

pub use filelog::{Filelog, Header};
pub use journald::{JournalFormat, Journald};
pub use splitter::{SplitState, Splitter, Token};
pub use syslog::SyslogInput;

use crate::Operators;
use agent_config::LogSourceConfig;
use base::{Error, Result};
use config::keys::{Harmless, Keys};
use model::go_regex::GoRegex;

const HARMLESS: Harmless = &[
    ("id", "it only names the receiver in the Collector's log"),
    ("type", "the name of the receiver determines its type"),
    ("storage", "positions are always stored in the disk buffer"),
    ("retry_on_failure", "the disk buffer takes every record, and clients retry"),
];

/// The checked settings of a receiver.
pub struct LogReceiver {
    pub input: Input,
    pub operators: Operators,
}

/// Where the records of a receiver come from.
pub enum Input {
    Files(Box<Filelog>),
    Syslog(Box<SyslogInput>),
    Journal(Journald),
}

impl LogReceiver {
    /// Reads the receiver of `job`, if it has one.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with every key that is unknown or cannot be used.
    pub fn of(job: &LogSourceConfig) -> Result<Option<Self>> {
        let Some(receiver) = &job.receiver else { return Ok(None) };
        check_other_keys(job)?;
        let keys = Keys::new("", &receiver.settings);
        let mut parser = None;
        let mut journal = None;
        let input = match receiver.r#type.as_str() {
            "filelog" => Input::Files(Box::new(Filelog::new(&keys))),
            "syslog" => {
                parser = Some(syslog::parser(&keys));
                Input::Syslog(Box::new(SyslogInput::new(&keys)))
            }
            "journald" => {
                journal = Some(JournalFormat::new(&keys));
                Input::Journal(Journald::new(&keys))
            }
            other => {
                return Err(Error::invalid(format!(
                    "receiver.type must be filelog, syslog or journald, not {other:?}"
                )));
            }
        };
        let operators = Operators::new(&keys, parser.clone(), journal);
        keys.allow(HARMLESS);
        let errors = parser.iter().chain([&keys]).filter_map(|keys| keys.finish().err());
        let reasons: Vec<String> = errors.map(|error| error.to_string()).collect();
        if reasons.is_empty() {
            Ok(Some(Self { input, operators }))
        } else {
            Err(Error::invalid(reasons.join("\n")))
        }
    }
}

impl Input {
    /// Returns the input of the receiver of `job`, if it has one.
    ///
    /// # Errors
    /// The errors of [`LogReceiver::of`].
    pub fn of(job: &LogSourceConfig) -> Result<Option<Self>> {
        Ok(LogReceiver::of(job)?.map(|receiver| receiver.input))
    }
}

/// Rejects the keys of a job that do not apply to a receiver. Stages and relabelling rules work on lines and
/// labels, which a log record does not have.
fn check_other_keys(job: &LogSourceConfig) -> Result<()> {
    let LogSourceConfig { job_name, receiver, importance, send_to, .. } = job.clone();
    if *job == (LogSourceConfig { job_name, receiver, importance, send_to, ..LogSourceConfig::default() }) {
        return Ok(());
    }
    Err(Error::invalid(
        "a job with a receiver can only have job_name, importance and send_to besides; change its records with operators or processors",
    ))
}

fn is_on(keys: &Keys, key: &str) -> bool {
    keys.flag(key).unwrap_or(false)
}

/// Takes the text at `key`. An empty text counts as absent.
fn filled(keys: &Keys, key: &str) -> Option<String> {
    keys.text(key).filter(|text| !text.is_empty())
}

/// Takes the word at `key`, which must be one of `words`.
fn choice(keys: &Keys, key: &str, words: &[&'static str]) -> Option<&'static str> {
    let word = filled(keys, key)?;
    let known = words.iter().copied().find(|known| *known == word);
    if known.is_none() {
        keys.refuse(key, &format!("{word:?} is not supported; use {}", words.join(" or ")));
    }
    known
}

fn regex(keys: &Keys, key: &str, flags: &str) -> Option<GoRegex> {
    let pattern = filled(keys, key)?;
    GoRegex::new(&format!("{flags}{pattern}")).map_err(|error| keys.refuse(key, error.message())).ok()
}

fn starts_at_end(keys: &Keys) -> bool {
    choice(keys, "start_at", &["beginning", "end"]) != Some("beginning")
}

#[cfg(test)]
mod tests;
