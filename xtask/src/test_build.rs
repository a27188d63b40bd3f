//! The programs that `cargo test --workspace` builds.

use crate::{command, source};
use std::path::PathBuf;
use std::process::Command;

/// No test may ask the metadata service of the machine for credentials.
pub const NO_METADATA_SERVICE: (&str, &str) = ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9");

/// A program of the test build.
#[derive(Clone, Debug, PartialEq)]
pub struct Program {
    pub path: PathBuf,
    /// Folder of its package, in which cargo runs it.
    pub package: PathBuf,
    /// Whether it runs tests. The server does not.
    pub has_tests: bool,
}

impl Program {
    /// Name of its package, which is that of the folder.
    pub fn package_name(&self) -> String {
        self.package.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Names of its tests. `options` narrow them.
    pub fn list_tests(&self, options: &[&str]) -> Result<Vec<String>, String> {
        let list = command::output(Command::new(&self.path).arg("--list").args(options))?;
        Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
    }
}

/// Builds all programs and returns them.
pub fn programs() -> Result<Vec<Program>, String> {
    let build = ["test", "--workspace", "--no-run", "--message-format=json-render-diagnostics"];
    let messages = command::output(Command::new("cargo").args(build).current_dir(source::root()))?;
    let programs: Vec<Program> = messages.lines().filter_map(parse_program).collect();
    if !programs.iter().any(|program| program.has_tests) {
        return Err("the messages of cargo name no test program".to_owned());
    }
    Ok(programs)
}

/// Reads one of cargo's JSON messages. A path with an escaped character is misread, and then fails to open.
fn parse_program(message: &str) -> Option<Program> {
    let between = |start: &str, end: char| Some(message.split_once(start)?.1.split_once(end)?.0);
    Some(Program {
        path: between(r#""executable":""#, '"')?.into(),
        package: between(r#""manifest_path":""#, '"')?.strip_suffix("Cargo.toml")?.into(),
        has_tests: between(r#""profile":{"#, '}')?.contains(r#""test":true"#),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_profile_tells_tests_from_the_server() {
        let message = |test: bool, executable: &str| {
            format!(
                r#"{{"manifest_path":"/a/Cargo.toml","target":{{"test":true}},"profile":{{"test":{test}}},"executable":{executable}}}"#
            )
        };
        for has_tests in [true, false] {
            let expected = Program { path: "/t/b".into(), package: "/a".into(), has_tests };
            assert_eq!(parse_program(&message(has_tests, r#""/t/b""#)), Some(expected));
        }
        assert_eq!(parse_program(&message(false, "null")), None);
    }
}
