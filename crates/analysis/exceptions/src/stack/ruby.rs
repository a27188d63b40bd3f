//! Backtraces of Ruby. The frames are alike everywhere, but each library writes the type and the message in its own way.
//!
//! | writer | before the frames |
//! |---|---|
//! | the runtime | ``shop.rb:3:in `pay': no card (CardError)``, and the same for each cause |
//! | `Logger` | `no card (CardError)` |
//! | Rails | `CardError (no card):` |
//! | Sinatra | `CardError - no card:` |
//! | Rack, Puma | `CardError: no card`, `#<CardError: no card>` |

use super::{CHAIN_MAX, new_cause, new_frame, push_frame, split_location};
use crate::message::{self, without_request_id};
use crate::type_names::is_exception_type;
use crate::{Cause, Frame, Language};

/// Each frame has one of these texts. Ruby 3.4 has changed the quote.
pub const FRAME_TEXTS: [&str; 2] = [":in `", ":in '"];
const RAILS_CAUSE: &str = "Information for cause: ";

pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    if !FRAME_TEXTS.iter().any(|mark| text.contains(mark)) {
        return None;
    }
    let text = text.trim();
    let message = message::of_text(text);
    let mut lines = Vec::from_iter(text.lines().map(without_request_id));
    // The backtrace can begin directly behind the header of a logger.
    if parse_frame(&message).is_some() && lines.first()?.ends_with(&message) {
        lines[0] = &message;
    }
    let is_frame = |line: &&str| parse_frame(line).is_some_and(|(_, rest)| rest.is_empty());
    let first = lines.iter().position(|line| is_frame(line) || parse_report(line).is_some())?;
    let mut chain = Vec::from_iter(is_frame(&lines[first]).then(|| header(&lines[..first], &message)));
    for line in &lines[first..] {
        let of_rails = || split_rails_header(line.strip_prefix(RAILS_CAUSE)?);
        let next = parse_report(line).or_else(|| of_rails().map(|(kind, message)| new_cause(kind, message)));
        if let Some(cause) = next {
            // A full chain drops its last entry, so that the root cause is kept.
            chain.truncate(CHAIN_MAX - 1);
            chain.push(cause);
        } else if let Some((frame, "")) = parse_frame(line) {
            push_frame(chain.last_mut()?, frame);
        }
    }
    let is_lone_frame = lines.len() == 1 && chain.first()?.kind.is_empty();
    (!is_lone_frame).then_some((Language::Ruby, chain))
}

/// Whether `line` begins the report of the runtime.
pub fn is_report(line: &str) -> bool {
    parse_report(line).is_some()
}

/// Finds the type and the message of an exception that is logged without frames, as Rails does for an unknown route.
pub fn find_header(message: &str) -> Option<(&str, &str)> {
    let is_certain = |(kind, _): &(&str, &str)| message.ends_with("):") && is_type(kind);
    split_rails_header(message)
        .filter(is_certain)
        .or_else(|| find_leading_type(&message[message.find("#<")?..]))
}

/// Splits `CardError (no card):`. A message of several lines lacks the end.
fn split_rails_header(line: &str) -> Option<(&str, &str)> {
    let (kind, rest) = line.split_once(" (").filter(|(kind, _)| is_constant(kind))?;
    Some((kind, rest.strip_suffix("):").unwrap_or(rest)))
}

/// Reads ``shop.rb:3:in `pay': no card (CardError)``.
fn parse_report(line: &str) -> Option<Cause> {
    let (frame, rest) = parse_frame(line)?;
    let (message, kind) = split_trailing_type(rest.strip_prefix(": ")?)?;
    Some(Cause { frames: vec![frame], ..new_cause(kind, message) })
}

/// The exception that the lines before the first frame name. `message` is that of the log line.
fn header(head: &[&str], message: &str) -> Cause {
    let Some(last) = head.last() else { return Cause::default() };
    if let Some((_, kind)) = split_trailing_type(last) {
        return new_cause(kind, split_trailing_type(message).map_or(message, |(message, _)| message));
    }
    let lines = || head.iter().copied().chain([message]);
    let found = lines().find_map(split_rails_header).or_else(|| lines().find_map(find_leading_type));
    let (kind, message) = found.unwrap_or(("", message));
    new_cause(kind, message)
}

/// Splits `no card (CardError)`.
fn split_trailing_type(line: &str) -> Option<(&str, &str)> {
    line.strip_suffix(')')?.rsplit_once(" (").filter(|(_, kind)| is_constant(kind))
}

/// Finds `CardError: no card` or `CardError - no card:` anywhere in `line`.
fn find_leading_type(line: &str) -> Option<(&str, &str)> {
    let mut rest = line;
    loop {
        let (word, after) = rest.split_once(' ')?;
        let kind = word.trim_start_matches("#<").trim_end_matches(':');
        let message = if word.ends_with(':') { Some(after) } else { after.strip_prefix("- ") };
        if let Some(message) = message.filter(|_| is_type(kind)) {
            let end = if word.starts_with("#<") { '>' } else { ':' };
            return Some((kind, message.strip_suffix(end).unwrap_or(message)));
        }
        rest = after;
    }
}

/// Whether `word` is the type of an exception even in a sentence.
fn is_type(word: &str) -> bool {
    is_constant(word) && (word.contains("::") || is_exception_type(word))
}

/// Whether `word` is like `CardError` or `Shop::Declined`.
fn is_constant(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_uppercase())
        && word.contains(|c: char| c.is_ascii_lowercase() || c == ':')
        && word.split("::").all(|name| name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_'))
}

/// Reads ``from /srv/shop.rb:3:in `pay'``, and returns the text behind it too.
fn parse_frame(line: &str) -> Option<(Frame, &str)> {
    let (location, rest) = line.strip_prefix("from ").unwrap_or(line).split_once(":in ")?;
    let (function, rest) = rest.strip_prefix(['`', '\''])?.split_once('\'')?;
    let (file, number) = split_location(location);
    // Rails writes the files of gems as `rack (3.0.8) lib/rack.rb`.
    let is_of_gem = file.split(' ').count() == 3 && file.contains(") ");
    let is_file = number.is_some() && (is_of_gem || !file.contains(' '));
    is_file.then(|| (new_frame(Language::Ruby, function, file, number), rest))
}
