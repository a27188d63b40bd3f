//! Stack traces of Java, Node and .NET, whose frames are lines that begin with `at`.

use super::{
    CHAIN_MAX, find_custom_header, find_header, new_cause, new_frame, push_frame, split_header,
    split_location,
};
use crate::message;
use crate::{Cause, Frame, Language};

/// Maximum number of lines before the first frame that are searched for the header.
const HEADER_LINES_MAX: usize = 64;

/// Returns the language and the chain of exceptions, the outermost first. Returns `None` if `text` has no
/// such frame.
pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    let lines: Vec<&str> = text.lines().collect();
    let first = lines.iter().position(|line| parse_frame(line).is_some())?;
    let language = parse_frame(lines[first])?.0;
    let head = &lines[first.saturating_sub(HEADER_LINES_MAX)..first];
    let mut chain = if language == Language::Dotnet { dotnet_headers(head) } else { vec![header(head)] };
    // `current` is the exception to which the next frames belong. .NET prints all headers first, and then the
    // frames from the root cause outwards.
    let ended = head.iter().filter(|line| ends_inner_exception(line)).count();
    let mut current = chain.len().saturating_sub(1 + ended);
    // Set while a nested block of suppressed or aggregated errors is skipped.
    let mut suppressed_indent = None;
    for line in &lines[first..] {
        let trimmed = line.trim_start();
        let indent = line.len() - trimmed.len();
        if suppressed_indent.is_some_and(|suppressed| indent >= suppressed) {
            continue;
        }
        let is_aside = trimmed.starts_with("Suppressed: ") || trimmed.starts_with("[errors]: ");
        suppressed_indent = is_aside.then_some(indent.max(1));
        let markers = ["Caused by: ", "[cause]: ", "caused by: "];
        if let Some(rest) = markers.iter().find_map(|marker| trimmed.strip_prefix(marker)) {
            // A full chain drops its last entry, so that the root cause is kept.
            if chain.len() == CHAIN_MAX {
                chain.pop();
            }
            let (kind, message) = split_header(rest).or_else(|| find_header(rest)).unwrap_or(("", rest));
            current = chain.len();
            chain.push(new_cause(kind, message));
        } else if ends_inner_exception(line) {
            current = current.saturating_sub(1);
        } else if trimmed.starts_with("---> (Inner Exception #") {
            break;
        } else if let Some((_, frame)) = parse_frame(line) {
            push_frame(chain.get_mut(current)?, frame);
        }
    }
    Some((language, chain))
}

/// The exception that the lines before the first frame name. Its message may have several lines.
fn header(head: &[&str]) -> Cause {
    let at_start = |line: &&str| {
        let found = find_header(line).filter(|(kind, _)| line.trim_start().starts_with(kind));
        found.is_some() || split_header(line).is_some_and(|(kind, _)| kind.contains('.'))
    };
    // The sentence of the log line may name an exception too, so a line that begins with a type takes precedence.
    let position =
        head.iter().position(at_start).or_else(|| head.iter().position(|line| find_header(line).is_some()));
    let Some(position) = position else {
        let last = &message::of_text(head.iter().rfind(|line| !line.trim().is_empty()).unwrap_or(&""));
        let at_start = split_header(last).filter(|(_, message)| !message.is_empty());
        let (kind, message) = find_custom_header(last).or(at_start).unwrap_or(("", last));
        return new_cause(kind, message);
    };
    let line = head[position];
    let (kind, message) =
        split_header(line).filter(|_| at_start(&line)).or_else(|| find_header(line)).unwrap_or(("", line));
    let lines: Vec<&str> = [message].into_iter().chain(head[position + 1..].iter().copied()).collect();
    new_cause(kind, &lines.join("\n"))
}

fn dotnet_headers(head: &[&str]) -> Vec<Cause> {
    let text = head.join("\n");
    let parts = text.splitn(CHAIN_MAX, " ---> ");
    let lines = |part| str::lines(part).filter(|line| !ends_inner_exception(line)).collect::<Vec<_>>();
    parts.map(|part| header(&lines(part))).collect()
}

fn ends_inner_exception(line: &str) -> bool {
    line.trim_start().starts_with("--- End of inner exception")
}

fn parse_frame(line: &str) -> Option<(Language, Frame)> {
    let call = line.trim().strip_prefix("at ")?.trim_end_matches([' ', '{', ',']);
    let (language, function, (file, line)) =
        java_frame(call).or_else(|| node_frame(call)).or_else(|| dotnet_frame(call))?;
    Some((language, new_frame(language, function, file, line)))
}

/// The language, the function, and the file with the line number.
type Parts<'a> = (Language, &'a str, (&'a str, Option<u32>));

/// Reads `module/package.Class.method(File.java:12) ~[library.jar:1.0]`.
fn java_frame(call: &str) -> Option<Parts<'_>> {
    let (function, rest) = call.split_once('(').filter(|(function, _)| !function.contains(' '))?;
    let location = rest.split_once(')')?.0;
    let (file, line) = split_location(location);
    let is_source = [".java", ".kt", ".scala", ".groovy", ".clj"].iter().any(|end| file.ends_with(end));
    if !is_source && line.is_none() && !matches!(file, "Native Method" | "Unknown Source" | "<generated>") {
        return None;
    }
    // A slash ends the name of a module or a class loader, except in the name of a lambda.
    let lambda = function.find("$$Lambda").unwrap_or(function.len());
    let start = function[..lambda].rfind('/').map_or(0, |slash| slash + 1);
    Some((Language::Java, &function[start..], (file, line)))
}

/// Reads `async Class.method (/app/file.js:12:3)` and `/app/file.js:12:3`.
fn node_frame(call: &str) -> Option<Parts<'_>> {
    let call = call.strip_prefix("async ").unwrap_or(call);
    let named = call.strip_suffix(')').and_then(|call| call.split_once(" ("));
    let (function, location) = named.unwrap_or(("", call));
    let (file, line) = split_location(location);
    let has_column = line.is_some() && location[file.len()..].matches(':').count() == 2;
    let is_script = has_column
        && file.contains(['/', '\\', '.', ':', '[', '<'])
        && (named.is_some() || !file.contains(' '));
    let is_builtin =
        named.is_some() && (matches!(file, "<anonymous>" | "native") || file.starts_with("index "));
    (is_script || is_builtin).then_some((Language::Node, function, (file, line)))
}

/// Reads `Namespace.Class.Method(Int32 count) in /src/File.cs:line 12`.
fn dotnet_frame(call: &str) -> Option<Parts<'_>> {
    let (function, rest) = call.split_once('(').filter(|(function, _)| !function.contains(' '))?;
    let rest = rest.split_once(')')?.1;
    let location = rest.split_once(" in ").and_then(|(_, location)| location.rsplit_once(":line "));
    let location = location.map_or(("", None), |(file, line)| (file, line.parse().ok()));
    (!function.is_empty()).then_some((Language::Dotnet, function, location))
}
