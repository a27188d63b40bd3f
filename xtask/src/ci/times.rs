//! The times of single tests and crates, as the programs of a step record them.

use crate::junit;
use std::path::PathBuf;

/// The times of a test, or of the compilation of a crate.
#[derive(Debug, PartialEq)]
pub struct Timing {
    pub name: String,
    /// Folder of its package, if it has one.
    pub package: PathBuf,
    pub wall_seconds: f64,
    pub cpu_seconds: Option<f64>,
}

/// Reads the lines of `.ci/measure`. Between them, the shell may have noted the death of a process.
pub fn parse(text: &str) -> Vec<Timing> {
    let parse_line = |line: &str| {
        let mut fields = line.split('\t');
        // The shell writes numbers by the locale.
        let mut seconds = || fields.next()?.replace(',', ".").parse::<f64>().ok();
        let wall_seconds = seconds()?;
        let user = seconds();
        let system = seconds();
        Some(Timing {
            name: fields.next().unwrap_or_default().to_owned(),
            package: fields.next().unwrap_or_default().into(),
            wall_seconds,
            cpu_seconds: user.zip(system).map(|(user, system)| user + system),
        })
    };
    text.lines().filter_map(parse_line).collect()
}

/// Reads a JUnit report, which has no CPU times.
pub fn parse_junit(report: &str) -> Vec<Timing> {
    let timing = |case: junit::TestCase| Timing {
        name: format!("{} {}", case.class, case.name),
        package: PathBuf::new(),
        wall_seconds: case.seconds,
        cpu_seconds: None,
    };
    junit::test_cases(report).into_iter().map(timing).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_may_lack_cpu_times_and_have_a_decimal_comma() {
        let timing = |name: &str, package: &str, wall_seconds, cpu_seconds| Timing {
            name: name.to_owned(),
            package: package.into(),
            wall_seconds,
            cpu_seconds,
        };
        assert_eq!(
            parse("2,500\t1.000\t0.250\ta::b\t/p\nTerminated\n7.0\t\t\tagent.md\n"),
            [timing("a::b", "/p", 2.5, Some(1.25)), timing("agent.md", "", 7.0, None)]
        );
    }
}
