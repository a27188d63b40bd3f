//! Exceptions of PHP, as the runtime and Monolog print them.
//!
//! The runtime prints the root cause first, and Monolog last. A line of a trace has the place of a call and the function that is called
//! there, so a frame takes its place from one line and its function from the next.

use super::{CHAIN_MAX, new_cause, new_frame, push_frame, split_location};
use crate::type_names::is_exception_type;
use crate::{Cause, Language};

pub const TRACE_HEADING: &str = "Stack trace:";
const MONOLOG_START: &str = "[object] (";
const UNCAUGHT: &str = "Uncaught ";
/// Monolog and Apache escape these texts, to keep an exception on one line.
const ESCAPES: [(&str, &str); 7] = [
    (r"\n#", "\n#"),
    (r"\n[", "\n["),
    (r"\nStack trace:", "\nStack trace:"),
    (r"\n  thrown in ", "\n  thrown in "),
    (r"\n\nNext ", "\nNext "),
    (r#"\""#, "\""),
    (r"\\", "\\"),
];

pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    let has_mark = [TRACE_HEADING, MONOLOG_START, UNCAUGHT, "\n#1 "].iter().any(|mark| text.contains(mark));
    if !has_mark || !text.contains(".php") {
        return None;
    }
    let text = ESCAPES.iter().fold(text.to_owned(), |text, (escape, plain)| text.replace(escape, plain));
    let mut chain = if text.contains(MONOLOG_START) {
        Vec::from_iter(text.split(MONOLOG_START).skip(1).filter_map(of_monolog))
    } else {
        Vec::from_iter(text.rsplit("\nNext ").filter_map(of_runtime))
    };
    if chain.len() > CHAIN_MAX {
        // Drop the middle of a long chain, so that the root cause and the outermost exception remain.
        chain.drain(CHAIN_MAX - 1..chain.len() - 1);
    }
    (!chain.is_empty()).then_some((Language::Php, chain))
}

/// Reads `CardError(code: 0): no card at /srv/shop.php:3)` and the trace behind it.
fn of_monolog(text: &str) -> Option<Cause> {
    let (kind, rest) = text.split_once("(code: ")?;
    let (_, rest) = rest.split_once("): ")?;
    let (head, trace) = rest.split_once("\n#").unwrap_or((rest, ""));
    let (message, place) = split_place(head, " at ")?;
    Some(with_frames(new_cause(kind, message), Some(place), trace))
}

/// Reads `Uncaught CardError: no card in /srv/shop.php:3` and the trace behind it, or a trace alone.
fn of_runtime(text: &str) -> Option<Cause> {
    let (head, trace) = text.split_at(text.find("#0 ").unwrap_or(text.len()));
    let cause = match split_place(head, " in ") {
        Some((header, place)) => {
            let (kind, message) = split_header(header)?;
            with_frames(new_cause(kind, message), Some(place), trace)
        }
        None => {
            let message = crate::message::of_text(head);
            let (kind, message) = split_header(&message).unwrap_or(("", &message));
            with_frames(new_cause(kind, message), None, trace)
        }
    };
    (!cause.frames.is_empty()).then_some(cause)
}

/// Finds the type and the message behind any prefix.
fn split_header(header: &str) -> Option<(&str, &str)> {
    if let Some((_, rest)) = header.split_once(UNCAUGHT) {
        return Some(rest.split_once(": ").unwrap_or((rest, "")));
    }
    let is_type = |word: &&str| is_exception_type(word) || word.contains('\\');
    let kind = header.split_whitespace().map(|word| word.trim_end_matches(':')).find(is_type)?;
    Some((kind, header.split_once(kind)?.1.trim_start_matches(':')))
}

/// Splits `text` at the last `separator` before a place such as `/srv/shop.php:3`, and drops the text behind the place.
fn split_place<'t>(text: &'t str, separator: &str) -> Option<(&'t str, &'t str)> {
    text.rmatch_indices(separator).find_map(|(at, _)| {
        let place = text[at + separator.len()..].split([' ', ')', '\n', '\r']).next()?;
        let (file, line) = split_location(place);
        (file.contains(".php") && line.is_some()).then_some((&text[..at], place))
    })
}

/// Adds the frames of `trace` to `cause`, which was thrown at `place`.
fn with_frames(mut cause: Cause, place: Option<&str>, trace: &str) -> Cause {
    let mut place = place.map(split_location);
    for line in trace.lines() {
        let numbered = line.trim_start_matches('#').split_once(' ');
        let Some((_, call)) = numbered.filter(|(number, _)| number.parse::<u32>().is_ok()) else { continue };
        let (caller, function) = call.split_once(": ").unwrap_or(("", call));
        if let Some((file, line)) = place {
            push_frame(&mut cause, new_frame(Language::Php, &function_name(function), file, line));
        }
        let file_and_line = caller.strip_suffix(')').and_then(|caller| caller.rsplit_once('('));
        place = file_and_line.map(|(file, line)| (file, line.parse().ok()));
    }
    if let Some((file, line)) = place {
        push_frame(&mut cause, new_frame(Language::Php, "", file, line));
    }
    cause
}

/// The function of `call` without its arguments, and without the place that PHP 8.4 puts into the name of a closure.
fn function_name(call: &str) -> String {
    let name = call.split('(').next().unwrap_or(call);
    name.split_once("{closure").map_or_else(|| name.to_owned(), |(scope, _)| format!("{scope}{{closure}}"))
}
