//! Parsers of stack traces. Each returns the chain of exceptions, the outermost first.

mod at_lines;
mod go;
mod library;
mod php;
mod python;
mod ruby;
mod rust;

pub use go::GIN_RECOVERY;
pub use php::TRACE_HEADING as PHP_TRACE_HEADING;
pub use ruby::{
    FRAME_TEXTS as RUBY_FRAME_TEXTS, find_header as find_ruby_header, is_report as is_ruby_report,
};

use crate::type_names::{is_exception_type, is_type_name};
use crate::{Cause, Exception, Frame, Language, MESSAGE_BYTES_MAX, NAME_BYTES_MAX, cut};

/// Maximum number of frames kept for one exception. The innermost frames are kept.
const FRAMES_MAX: usize = 200;
/// Maximum number of exceptions kept from one chain.
const CHAIN_MAX: usize = 16;

type Parser = fn(&str) -> Option<(Language, Vec<Cause>)>;

/// Recognises the stack trace in `text`, which may begin with the prefix of a log line. Leaves `stack_trace` empty.
pub fn parse(text: &str) -> Option<Exception> {
    let parsers: [Parser; 7] =
        [python::parse, rust::parse, go::parse, at_lines::parse, go::parse_gin, ruby::parse, php::parse];
    let (language, chain) = parsers.iter().find_map(|parse| parse(text))?;
    let mut chain = chain.into_iter();
    let Cause { kind, message, frames, .. } = chain.next()?;
    let language = Some(language);
    let causes = chain.collect();
    Some(Exception { kind, message, language, frames, causes, ..Exception::default() })
}

/// Finds `Type: message`, or a type at the end, anywhere in `line`.
pub fn find_header(line: &str) -> Option<(&str, &str)> {
    let mut rest = line.trim();
    while !rest.is_empty() {
        let (word, after) = rest.split_once([' ', '\t']).unwrap_or((rest, ""));
        let kind = word.trim_end_matches(':');
        if is_exception_type(kind) {
            if kind.len() < word.len() || after.is_empty() {
                return Some((kind, after.trim()));
            }
            // Node and .NET add a code: `Error [ERR_X]: …`, `SqlException (0x80131904): …`.
            let (code, message) = after.split_once([' ', '\t']).unwrap_or((after, ""));
            if code.ends_with("]:") || code.ends_with("):") {
                return Some((kind, message.trim()));
            }
        }
        rest = after;
    }
    None
}

/// Splits a line that is known to begin an exception. Its type may have any name.
fn split_header(line: &str) -> Option<(&str, &str)> {
    let line = line.trim();
    let (kind, message) = line.split_once(": ").unwrap_or((line.trim_end_matches(':'), ""));
    is_type_name(kind).then_some((kind, message))
}

/// Finds `Type: message` after a prefix, for a type such as `com.shop.OutOfStock` or `CardDeclined`. Use this only for a line that comes
/// directly before stack frames.
fn find_custom_header(line: &str) -> Option<(&str, &str)> {
    let mut rest = line.trim();
    loop {
        let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
        let kind = word.trim_end_matches(':');
        let name = kind.rsplit('.').next().unwrap_or(kind);
        let is_qualified = name.len() < kind.len();
        let is_camel_case = name.contains(char::is_lowercase) && name.matches(char::is_uppercase).count() > 1;
        // With a colon, the word must be a qualified or CamelCase name. Without one, it must be qualified and
        // end the line.
        let is_header = if kind.len() < word.len() {
            is_qualified || is_camel_case
        } else {
            is_qualified && after.is_empty()
        };
        if is_header && is_type_name(kind) && name.starts_with(char::is_uppercase) {
            return Some((kind, after));
        }
        rest = Some(after).filter(|after| !after.is_empty())?;
    }
}

fn new_cause(kind: &str, message: &str) -> Cause {
    let kind = cut(kind, NAME_BYTES_MAX);
    let message = cut(message.trim(), MESSAGE_BYTES_MAX);
    Cause { kind: kind.to_owned(), message: message.to_owned(), ..Cause::default() }
}

fn new_frame(language: Language, function: &str, file: &str, line: Option<u32>) -> Frame {
    let function = cut(function, NAME_BYTES_MAX);
    let file = cut(file, NAME_BYTES_MAX);
    let is_library = library::contains(language, function, file);
    Frame { function: function.to_owned(), file: file.to_owned(), line, is_library, source: String::new() }
}

fn push_frame(cause: &mut Cause, frame: Frame) {
    if cause.frames.len() < FRAMES_MAX {
        cause.frames.push(frame);
    }
}

/// Splits `file:line` or `file:line:column`.
fn split_location(location: &str) -> (&str, Option<u32>) {
    let mut file = location;
    let mut line = None;
    for _ in 0..2 {
        let Some((before, Ok(number))) = file.rsplit_once(':').map(|(before, last)| (before, last.parse()))
        else {
            break;
        };
        (file, line) = (before, Some(number));
    }
    (file, line)
}
