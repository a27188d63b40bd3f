//! Development tasks: `cargo x tidy`, `cargo x ci` and others. `cargo x` lists them.

mod bench;
mod canary;
mod chaos;
mod check;
mod ci;
mod command;
mod conformance;
mod crash;
mod demo;
mod fuzz;
mod git;
mod ignored;
mod inputs;
mod junit;
mod kafka;
mod monitoring;
mod needs;
mod packages;
mod records;
mod signals;
mod simulate;
mod source;
mod suites;
mod test_build;
mod test_run;
#[cfg(test)]
mod testing;
mod tidy;

use std::process::ExitCode;

const USAGE: &str = "\
cargo x demo [OPTIONS...]     build the program and start its demo
cargo x tidy                  check imports between crates and modules, names, file sizes and format pages
cargo x test [PARTS...]       run the Rust tests: all, or PACKAGE, PACKAGE/MODULE or PACKAGE/MODULE::TEST; --help lists the options
cargo x check [BASE]          run the steps and tests that the changes since main, or since BASE, can have broken; --plan: only list them
cargo x ci [NAMES...]         run the tests, the lints and the suites that the changes select; --all: every suite; --help lists the options
cargo x ignored [NEEDS...]    run the ignored tests whose needs come from packages, or those with NEEDS; --list: only count them
cargo x conformance [ARGS...] compare responses with recorded ones of Loki, if they are available; --cluster: of five processes
cargo x crash [ROUNDS]        kill the release binary under load and check that it loses no acknowledged rows
cargo x agent [ROUNDS] [LINES] let an agent and its server fail while a log is rotated, and check that each line arrives once
cargo x chaos [OPTIONS...]    let nodes of a cluster fail under load; --replace: they go for good; --outages: over MinIO, with alerts
cargo x simulate [COUNT]      run random histories of whole servers in simulated time; --help lists the options
cargo x canary [MINUTES]      write and read lines while the debug binary flushes, merges blocks and is killed
cargo x kafka [MINUTES]       send rows through Kafka while all programs are killed in turn; compare with the direct way
cargo x fuzz [SECONDS] [TARGETS...] run fuzz targets, two side by side, 120 seconds each, and report what they find
cargo x monitoring            write the dashboard of the Helm chart from the declared metrics
cargo x signals               count the lines of code that are specific to logs, metrics or traces
cargo x bench [OPTIONS...]    measure CPU time, memory and storage, compared to yardsticks; or one of --peers, --metrics, --traces, --memory, --growth, --bill, --scale
                              --trefoil PROGRAM measures another server; for one library: --fields, --line-pages, --push-rate, --sample-pages, --span-pages, --write-stages
cargo x rules [OPTIONS...]    evaluate ten thousand rules beside a Prometheus, which must be installed
";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let (command, rest) = match args.split_first() {
        Some((command, rest)) => (command.as_str(), rest),
        None => ("", &[][..]),
    };
    let result = match command {
        "demo" => demo::run(rest),
        "tidy" => tidy::run(),
        "ci" => ci::run(rest),
        ci::EXECUTE_COMMAND => ci::execute(rest),
        "check" => check::run(rest),
        "test" => test_run::run(rest),
        "ignored" => ignored::run(rest),
        "conformance" => conformance::run(rest),
        "chaos" => chaos::run(rest),
        "crash" => crash::run(rest),
        "agent" => crash::run_agent(rest),
        "canary" => canary::run(rest),
        "kafka" => kafka::run(rest),
        "fuzz" => fuzz::run(rest),
        "monitoring" => monitoring::run(),
        "signals" => signals::run(),
        "simulate" => simulate::run(rest),
        "bench" => bench::run(rest),
        "rules" => bench::run_program("rules", rest),
        "--help" => {
            print!("{USAGE}");
            Ok(())
        }
        _ => Err(USAGE.to_owned()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
