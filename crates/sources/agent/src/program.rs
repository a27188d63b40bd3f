//! The only place where the agent starts other programs.
//!
//! Someone who can change or serve a remote configuration must not gain a shell on every host. Therefore only
//! the command line can allow a program. If any part of the configuration is remote, the restriction applies
//! to all of it, including programs that local files name.

use agent_config::AgentConfig;
use base::{Error, Result};
use std::path::Path;
use tokio::process::Command;

/// Flag that allows a program.
const FLAG: &str = "--allow-program";

/// Reads the journal.
const JOURNALCTL: &str = "journalctl";

/// Programs that a configuration may start. By default there are none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Programs {
    /// Any program, because the whole configuration is local.
    Any,
    /// Only the programs that the command line names, with exactly that spelling.
    Only(Vec<String>),
}

impl Default for Programs {
    fn default() -> Self {
        Self::Only(Vec::new())
    }
}

/// Settings, with the programs that they may start.
#[derive(Clone, Debug)]
pub struct Configuration {
    pub config: AgentConfig,
    pub programs: Programs,
}

impl From<AgentConfig> for Configuration {
    /// Settings of unknown origin start no program.
    fn from(config: AgentConfig) -> Self {
        Self { config, programs: Programs::default() }
    }
}

impl Programs {
    /// A command for `program`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if the program is not allowed.
    pub fn command(&self, program: &str) -> Result<Command> {
        match self {
            Self::Only(allowed) if !allowed.iter().any(|name| name == program) => {
                Err(Error::invalid(format!(
                    "a remote configuration may not run the program {program:?}; if it should, start the agent with {FLAG} {program:?}"
                )))
            }
            _ => Ok(Command::new(program)),
        }
    }

    /// A command for `journalctl`, to which the caller adds `matches`. Filters need no permission; options do, because some delete or write files.
    ///
    /// # Errors
    /// The errors of [`Programs::command`].
    pub fn journalctl(&self, matches: &str) -> Result<Command> {
        match matches.split_whitespace().find(|word| word.starts_with('-')) {
            Some(option) => self.command(JOURNALCTL).map_err(|error| {
                Error::invalid(format!("journal.matches has the option {option:?}, and {error}"))
            }),
            None => Ok(Command::new(JOURNALCTL)),
        }
    }

    /// Checks in advance that `config` starts no forbidden program and writes no forbidden file, so that the
    /// configuration is rejected as a whole.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the job and its program.
    pub fn check(&self, config: &AgentConfig) -> Result<()> {
        for job in &config.scrape_configs {
            let of_job = |error: Error| Error::invalid(format!("job {:?}: {error}", job.job_name));
            if let Some(program) = job.command.as_ref().and_then(|command| command.run.first()) {
                self.command(program).map_err(of_job)?;
            }
            if let Some(journal) = &job.journal {
                self.journalctl(&journal.matches).map_err(of_job)?;
            }
        }
        let mut files = config.clients.iter().chain(&config.client).flat_map(|client| &client.file_exporter);
        if let Some(file) = files.find(|_| *self != Self::Any) {
            return Err(Error::invalid(format!(
                "a remote configuration may not write the file {:?}; remove the file exporter, or keep the whole configuration on this host",
                file.path
            )));
        }
        // The positions file contains the names of log files. A shell would execute these names if the file
        // overwrote a profile, a crontab or an allowed script.
        let file = &config.positions.filename;
        let is_data =
            Path::new(file).extension().is_some_and(|end| end == "yaml" || end == "yml" || end == "json");
        if *self != Self::Any && !file.is_empty() && !is_data {
            return Err(Error::invalid(format!(
                "positions.filename {file:?}: in a remote configuration the name must end with .yaml, .yml or .json, so that the \
                 agent overwrites no script"
            )));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remote_configuration_runs_only_what_is_named() {
        let only = Programs::Only(vec!["uptime".to_owned()]);
        for (yaml, is_allowed) in [
            ("scrape_configs: [{command: {run: [uptime, -p]}}]", true),
            ("scrape_configs: [{command: {run: [/tmp/uptime]}}]", false),
            ("scrape_configs: [{command: {run: [sh, -c, uptime]}}]", false),
            ("scrape_configs: [{journal: {matches: _TRANSPORT=kernel}}]", true),
            ("scrape_configs: [{journal: {matches: 'A=b --rotate'}}]", false),
            ("positions: {filename: /tmp/positions.yaml}", true),
            ("positions: {filename: /tmp/start.sh}", false),
            ("clients: [{file_exporter: {path: /tmp/out.json}}]", false),
            ("client: {file_exporter: {path: /tmp/out.json}}", false),
        ] {
            let config = config::yaml::parse(yaml).and_then(AgentConfig::from_value).unwrap();
            assert_eq!(only.check(&config).is_ok(), is_allowed, "{yaml}");
            assert!(Programs::Any.check(&config).is_ok(), "{yaml}");
        }
    }

    #[test]
    fn no_other_file_of_the_agent_starts_a_program() {
        let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let folders = ["sources/*", "core/network", "app/agent_loader", "app/migrate"];
        let files = folders
            .iter()
            .flat_map(|folder| glob::glob(&format!("{}/{folder}/src/**/*.rs", crates.display())).unwrap());
        let starts_one = |file: &std::path::PathBuf| {
            let text = std::fs::read_to_string(file).unwrap();
            !file.ends_with("tests.rs")
                && text.split("#[cfg(test)]\nmod tests").next().unwrap().contains("Command::new(")
        };
        let found: Vec<_> = files.flatten().filter(starts_one).collect();
        assert!(found.len() == 1 && found[0].ends_with("agent/src/program.rs"), "{found:?}");
    }
}
