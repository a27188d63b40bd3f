//! Prints what was loaded and how to find it.

use super::source::ReadSummary;
use crate::args::LoadOptions;
use crate::commands::shell;
use crate::commands::time::REQUEST_RANGE_NS;
use crate::commands::upload::UploadSummary;
use crate::terminal::{Colors, bytes_text, count_text, grouped, time_text};
use base::unit::SECOND_NS;
use std::time::Duration;

/// Maximum number of names printed per list.
const NAMES_MAX: usize = 3;

/// Prints the summary. With `--quiet`, only problems are printed.
pub fn print(options: &LoadOptions, read: &ReadSummary, sent: &UploadSummary, time: Duration) {
    let colors = Colors::stderr();
    if !options.quiet {
        let seconds = time.as_secs_f64();
        let speed = bytes_text((sent.bytes as f64 / seconds.max(0.001)) as u64);
        let lines = count_text(sent.lines, "line");
        let files = count_text(read.texts as u64, "file");
        eprintln!("{}", colors.success(&format!("{lines} from {files} in {seconds:.1}s ({speed}/s)")));
        print_range(options, read);
        print_notes(read);
    }
    for error in read.errors.iter().chain(&sent.refusals) {
        eprintln!("{}", colors.error(error));
    }
    if !sent.refusals.is_empty() {
        eprintln!(
            "If lines are rejected as too old, pass Trefoil a token with the permission --admin, or set \
             reject_old_samples: false in Loki."
        );
    }
}

/// Prints the time range and a query and a link for it.
fn print_range(options: &LoadOptions, read: &ReadSummary) {
    let Some((first_ns, last_ns)) = read.range_ns else { return };
    let first = time_text(first_ns);
    let last = time_text(last_ns);
    // The end of a range is exclusive.
    let end = time_text(last_ns.saturating_add(SECOND_NS));
    eprintln!("from {first} to {last}");
    let query = shell::query(&options.connection, &read.labels.to_string(), Some((first, end)));
    eprintln!("find them with: {}", Colors::stderr().bold(&query));
    // The UI sends one request for its whole range.
    let end_ns = last_ns.saturating_add(SECOND_NS);
    let start_ns = first_ns.max(end_ns.saturating_sub(REQUEST_RANGE_NS));
    if let Some(link) = shell::logs_link(&options.connection, &read.labels.to_string(), (start_ns, end_ns)) {
        let part = if start_ns > first_ns { "their last 30 days" } else { "them" };
        eprintln!("or open {part} at: {link}");
    }
}

fn print_notes(read: &ReadSummary) {
    let note = |text: String| eprintln!("{}", Colors::stderr().warning(&text));
    if !read.untimed.is_empty() {
        note(format!("no times in {}: the lines get the modification time of the file", list(&read.untimed)));
    }
    for (assumption, names) in &read.assumptions {
        note(format!("{}: {assumption}", list(names)));
    }
    for (name, encoding) in read.legacy.iter().take(NAMES_MAX) {
        note(format!("{name} was read as {encoding}; --encoding sets another one"));
    }
    if !read.skipped.is_empty() {
        let names: Vec<String> =
            read.skipped.iter().map(|skipped| format!("{} ({})", skipped.name, skipped.reason)).collect();
        note(format!("left out {}", list(&names)));
    }
}

/// Joins the first `NAMES_MAX` of `names`, and adds the number of the others.
fn list(names: &[String]) -> String {
    let more = names.len().saturating_sub(NAMES_MAX);
    let first = names[..names.len() - more].join(", ");
    if more > 0 { format!("{first} and {} more", grouped(more as u64)) } else { first }
}
