//! Prints the sources in `trefoil agent status`. A host can have hundreds, so each gets one short row. Their
//! problems are printed last, so that they do not scroll off the screen.

use super::age;
use crate::terminal::{Colors, bytes_text, count_text, print_table};
use agent::AgentStatus;
use agent::status::{SourceStatus, UnreadFile, UnreadFiles};
use std::collections::BTreeMap;

/// The name comes last, so that one long path does not widen all rows.
const HEADING: [&str; 8] =
    ["lines", "joined", "split", "left out", "last line", "to read", "time format", "source"];
/// Maximum number of names that are printed for one reason or error.
const NAMES_MAX: usize = 10;

/// Prints a table for each job, then the files that are not read, and then the failures.
pub fn print(status: &AgentStatus, now_ns: i64) {
    let colors = Colors::stdout();
    for (job, mut sources) in group(&status.sources, |source| &source.job) {
        sources.sort_by_key(|source| source.known_name());
        println!("{}", colors.bold(&format!("job {job}: {}", count_text(sources.len() as u64, "source"))));
        print_table(&HEADING, sources.iter().map(|source| row(source, now_ns)).collect());
        println!();
    }
    for (job, unread) in &status.unread_files {
        println!("{}\n", unread_lines(job, unread).join("\n"));
    }
    let problems = problem_lines(status);
    if !problems.is_empty() {
        println!("{}\n", colors.error(&problems.join("\n")));
    }
}

fn group<'a, T, K: Ord>(items: &'a [T], key: impl Fn(&'a T) -> K) -> BTreeMap<K, Vec<&'a T>> {
    let mut groups: BTreeMap<K, Vec<&T>> = BTreeMap::new();
    items.iter().for_each(|item| groups.entry(key(item)).or_default().push(item));
    groups
}

fn row(source: &SourceStatus, now_ns: i64) -> Vec<String> {
    // Show zero as a dash, so that the other numbers stand out.
    let count = |lines: u64| if lines == 0 { "-".to_owned() } else { lines.to_string() };
    let mark = if source.error.is_some() { " (fails)" } else { "" };
    vec![
        source.lines.to_string(),
        count(source.joined_lines),
        count(source.split_lines),
        count(source.left_out_lines),
        if source.last_ns == 0 { "none".to_owned() } else { format!("{} ago", age(now_ns - source.last_ns)) },
        source.lag_bytes.map_or_else(|| "-".to_owned(), bytes_text),
        source.time_format.as_deref().unwrap_or("-").to_owned(),
        format!("{}{mark}", source.known_name()),
    ]
}

/// The first [`NAMES_MAX`] of `names`, indented, and the number of the others.
fn listed(names: impl ExactSizeIterator<Item = String>) -> impl Iterator<Item = String> {
    let more = names.len().saturating_sub(NAMES_MAX);
    let more = (more > 0).then(|| format!("and {more} more, which --json lists"));
    names.take(NAMES_MAX).chain(more).map(|name| format!("  {name}"))
}

/// The files that `job` does not read, by reason, the largest first.
fn unread_lines(job: &str, unread: &UnreadFiles) -> Vec<String> {
    let title =
        |files, bytes| format!("{job} does not read {} ({})", count_text(files, "file"), bytes_text(bytes));
    let mut lines = Vec::new();
    for (reason, mut files) in group(&unread.files, |file| &file.reason) {
        files.sort_by_key(|file| std::cmp::Reverse(file.bytes));
        let bytes = files.iter().map(|file| file.bytes).fold(0, u64::saturating_add);
        lines.push(format!("{}: {reason}", title(files.len() as u64, bytes)));
        let name = |file: &UnreadFile| format!("{} ({})", file.path, bytes_text(file.bytes));
        lines.extend(listed(files.into_iter().map(name)));
    }
    if unread.more_files > 0 {
        lines.push(format!(
            "{} besides these, for which the list has no room",
            title(unread.more_files, unread.more_bytes)
        ));
    }
    lines
}

fn problem_lines(status: &AgentStatus) -> Vec<String> {
    let mut lines = Vec::new();
    for source in status.sources.iter().filter(|source| source.truncated_lines > 0) {
        let SourceStatus { job, truncated_lines, .. } = source;
        lines.push(format!("{job}: {} has truncated {truncated_lines} of its lines", source.known_name()));
    }
    for (job, patterns) in &status.unmatched_patterns {
        lines.extend(patterns.iter().map(|pattern| format!("{job}: no log file matches {pattern}")));
    }
    for ((job, error), sources) in group(&status.sources, |source| (&source.job, &source.error)) {
        match (error, &sources[..]) {
            (None, _) => {}
            (Some(error), [source]) => lines.push(format!("{job}: {}: {error}", source.known_name())),
            (Some(error), _) => {
                lines.push(format!("{job}: {} sources fail: {error}", sources.len()));
                lines.extend(listed(sources.iter().map(|source| source.known_name().to_owned())));
            }
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::SECOND_NS;

    #[test]
    fn a_row_has_the_decisions_and_the_name_that_the_user_knows() {
        let source = SourceStatus {
            name: "/var/lib/docker/containers/1/1-json.log".to_owned(),
            display_name: Some("shop".to_owned()),
            time_format: Some("time of the runtime".to_owned()),
            lines: 12,
            joined_lines: 5,
            left_out_lines: 1,
            lag_bytes: Some(2048),
            last_ns: 60 * SECOND_NS,
            ..SourceStatus::default()
        };
        let expected = ["12", "5", "-", "1", "30s ago", "2.0 kB", "time of the runtime", "shop"];
        assert_eq!(row(&source, 90 * SECOND_NS), expected);
    }

    #[test]
    fn many_files_with_one_reason_or_error_take_few_lines() {
        let file =
            |bytes: u64| UnreadFile { path: format!("/{bytes}.gz"), bytes, reason: "compressed".to_owned() };
        let lines = unread_lines(
            "logs",
            &UnreadFiles { files: (0..200).map(file).collect(), ..UnreadFiles::default() },
        );
        assert!(
            lines[0].starts_with("logs does not read 200 files (") && lines[0].ends_with("): compressed")
        );
        assert_eq!(lines[1], "  /199.gz (199 B)");
        assert_eq!(lines[NAMES_MAX + 1..], ["  and 190 more, which --json lists"]);
        let failed = SourceStatus {
            job: "logs".to_owned(),
            error: Some("denied".to_owned()),
            ..SourceStatus::default()
        };
        let lines = problem_lines(&AgentStatus { sources: vec![failed; 200], ..AgentStatus::default() });
        assert_eq!((lines[0].as_str(), lines.len()), ("logs: 200 sources fail: denied", NAMES_MAX + 2));
    }
}
