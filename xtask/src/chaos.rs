//! `cargo x chaos`: lets nodes of a cluster fail in their own network namespaces while clients write, and checks that every acknowledged
//! row is read exactly once. With `--replace`, nodes and disks go for good. With `--outages`, volumes and a MinIO bucket lose content or
//! are down, roles stop, nodes have wrong clocks or the previous release, and alerts are checked, too.

use crate::command;
use std::path::PathBuf;
use std::process::Command;

const USAGE: &str = "\
cargo x chaos --replace [OPTIONS]: nodes and disks go for good, as soon as the cluster calls itself healthy
  --reckless       at random times, whatever the cluster says
cargo x chaos --outages [OPTIONS]: volumes lose content, objects expire, the bucket or a role is down, clocks step; checks alerts, too
  --faults NAMES   only these kinds, separated by commas; an unknown name lists them. Each runs at least once, also with --minutes 0
  --old-program FILE
                   the previous release, for the kinds `upgrade` and `rollback`; without it they are skipped
  needs `minio` on the PATH, or its absolute path in TREFOIL_TEST_MINIO
all:
  --nodes COUNT  --minutes COUNT  --program FILE
  --seed NUMBER    repeats the sequence of an earlier run";

/// Evaluation interval of the rules with `--outages`. Notifications may take two intervals, which leaves room for a busy host.
const EVALUATION_SECONDS: u64 = 8;

/// Options with the variables by which the tests read them.
#[derive(Debug, Default, PartialEq)]
struct Options {
    nodes: u64,
    minutes: u64,
    is_replacing: bool,
    is_reckless: bool,
    has_outages: bool,
    faults: Option<String>,
    seed: Option<u64>,
    program: Option<PathBuf>,
    old_program: Option<PathBuf>,
}

impl Options {
    fn parse(args: &[String]) -> Result<Self, String> {
        let mut options = Self { nodes: 3, minutes: 10, ..Self::default() };
        let mut args = args.iter();
        while let Some(name) = args.next() {
            match name.as_str() {
                "--replace" => options.is_replacing = true,
                "--reckless" => options.is_reckless = true,
                "--outages" => options.has_outages = true,
                _ => {
                    let value = args.next().ok_or(USAGE)?;
                    let number =
                        || value.parse::<u64>().map_err(|_| format!("{name} {value}: not a number\n{USAGE}"));
                    match name.as_str() {
                        "--nodes" => options.nodes = number()?,
                        "--minutes" => options.minutes = number()?,
                        "--seed" => options.seed = Some(number()?),
                        "--faults" => options.faults = Some(value.clone()),
                        "--program" => options.program = Some(value.into()),
                        "--old-program" => options.old_program = Some(value.into()),
                        _ => return Err(format!("unknown option {name}\n{USAGE}")),
                    }
                }
            }
        }
        if options.nodes < 3 {
            return Err("fewer than 3 nodes do not survive the loss of one".to_owned());
        }
        if options.is_reckless && !options.is_replacing {
            return Err(format!("--reckless is a form of --replace\n{USAGE}"));
        }
        if options.has_outages == options.is_replacing {
            return Err(format!("choose either --replace or --outages\n{USAGE}"));
        }
        if (options.faults.is_some() || options.old_program.is_some()) && !options.has_outages {
            return Err(format!("--faults and --old-program are options of --outages\n{USAGE}"));
        }
        Ok(options)
    }

    /// Name of the test, and the variable with its duration.
    fn test(&self) -> (&'static str, &'static str) {
        if self.has_outages {
            ("chaos::data_and_alerts_survive_outages", "TREFOIL_CHAOS_OUTAGE_SECONDS")
        } else {
            ("chaos::a_cluster_survives_nodes_that_go_for_good", "TREFOIL_CHAOS_REPLACE_SECONDS")
        }
    }
}

/// Runs the test with `args`.
pub fn run(args: &[String]) -> Result<(), String> {
    let options = Options::parse(args)?;
    let locate =
        |program: &PathBuf| program.canonicalize().map_err(|e| format!("{}: {e}", program.display()));
    let old_program = options.old_program.as_ref().map(locate).transpose()?;
    let program = match &options.program {
        Some(program) => locate(program)?,
        None => command::build_release()?,
    };
    let (name, duration) = options.test();
    let mut test = Command::new("cargo");
    test.args([
        "test",
        "-p",
        "trefoil",
        "--test",
        "process",
        "--",
        "--exact",
        name,
        "--ignored",
        "--nocapture",
    ])
    .env("TREFOIL_BINARY", program)
    .env("TREFOIL_CHAOS_NODES", options.nodes.to_string())
    .env(duration, (options.minutes * 60).to_string())
    .env("TREFOIL_CHAOS_FAULTS", options.faults.as_deref().unwrap_or("all"))
    .env("TREFOIL_CHAOS_EVALUATION_SECONDS", EVALUATION_SECONDS.to_string())
    .env("TREFOIL_CHAOS_RECKLESS", u8::from(options.is_reckless).to_string());
    let new_seed = || std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    test.env("TREFOIL_CHAOS_SEED", options.seed.unwrap_or_else(new_seed).to_string());
    if let Some(old_program) = old_program {
        test.env("TREFOIL_CHAOS_OLD_PROGRAM", old_program);
    }
    command::run(&mut test)
}
