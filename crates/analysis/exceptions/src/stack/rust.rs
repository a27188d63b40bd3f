//! Panics and backtraces of Rust.

use super::{new_cause, new_frame, push_frame, split_location};
use crate::{Cause, Language, message};

pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    let backtrace = text.split_once("tack backtrace:\n").map(|(_, backtrace)| backtrace);
    let panic = text.split_once("panicked at ").and_then(|(_, rest)| parse_panic(rest));
    let (mut cause, location) = match (panic, backtrace) {
        (Some((message, location)), _) => (new_cause("panic", message), location),
        (None, Some(_)) => (new_cause("", &message::of_text(text)), ""),
        (None, None) => return None,
    };
    let mut lines = backtrace.unwrap_or("").lines().map(str::trim).peekable();
    while let Some(line) = lines.next() {
        let Some((_, function)) = line.split_once(": ").filter(|(index, _)| index.parse::<u32>().is_ok())
        else {
            continue;
        };
        let location = lines.next_if(|line| line.starts_with("at ")).map_or("", |line| &line[3..]);
        let (file, number) = split_location(location);
        push_frame(&mut cause, new_frame(Language::Rust, without_address(function), file, number));
    }
    if !location.is_empty() && cause.frames.iter().all(|frame| frame.is_library) {
        let (file, number) = split_location(location);
        cause.frames.insert(0, new_frame(Language::Rust, "", file, number));
    }
    Some((Language::Rust, vec![cause]))
}

/// Message and location. Before Rust 1.73 the message came first, in quotes.
fn parse_panic(rest: &str) -> Option<(&str, &str)> {
    let mut lines = rest.lines();
    let first = lines.next()?;
    let quoted = first.strip_prefix('\'').and_then(|first| first.rsplit_once("', "));
    let (message, location) =
        quoted.unwrap_or_else(|| (lines.next().unwrap_or(""), first.trim_end_matches(':')));
    location.contains(".rs:").then_some((message, location))
}

/// Turns `0x55d1 - shop::price::h0123456789abcdef` of a full backtrace into `shop::price`.
fn without_address(function: &str) -> &str {
    let function = function.split_once(" - ").map_or(function, |(_, name)| name).trim();
    let hashed = function
        .rsplit_once("::h")
        .filter(|(_, hash)| hash.len() == 16 && hash.bytes().all(|b| b.is_ascii_hexdigit()));
    hashed.map_or(function, |(name, _)| name)
}
