//! Decides whether a line continues the entry before it.
//!
//! A line begins a new entry unless it looks like a continuation. The decision depends only on that line and
//! the preceding entry. Nothing is learned from other entries, because programs mix several loggers in one
//! output.
//!
//! `Part` is a state machine that tracks which part of an entry its last line belongs to. `Part::of_first`
//! gives the initial state, `relation` classifies the next line, and `after` updates the state once a line is
//! appended. For example, an error line (`Message`) may be followed by `java.io.IOException: closed`
//! (`Exception`) and then by indented `at …` frames (`Trace`).

use crate::continuation::{
    REPORT_END, REPORT_START, begins_banner, begins_crash, begins_report, begins_traceback, begins_with_tag,
    closes_bracket, ends_trace, exception_name, is_drawing, is_error_of_request, is_go_function,
    is_ruby_exception, is_script_location, is_trace_line, links_tracebacks, rails_tags, repeats_header,
    type_name,
};
use crate::header::{Header, has_header, is_header_of};
use crate::time::parse::parse;
use model::colours;

/// The header of an entry lies within this many bytes.
const HEADER_BYTES_MAX: usize = 512;
/// The message of an exception can have this many further lines before the first frame.
const MESSAGE_LINES_MAX: u8 = 20;
/// Prefixes that start an entry in MySQL's slow query log. The time line is only written before the first query of each second.
const QUERY_TIME: &[u8] = b"# Time: ";
const QUERY_USER: &[u8] = b"# User@Host: ";
/// Words with which a line without a level reports a problem.
const PROBLEM_WORDS: &[&[u8]] = &[b"error", b"exception", b"fail", b"warning", b"fatal"];

/// The relation of a line to the entry before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// The line has a header, or begins a stack trace that has nothing to do with the entry.
    Begins,
    /// The line looks like a continuation.
    Continues,
    /// The line repeats the entry's timestamp, but was written by the same log call.
    RepeatsHeader,
    /// The line has neither a header nor the form of a continuation.
    Unknown,
}

/// The part of an entry that its last line is in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The message, before any stack trace.
    Message,
    /// A single-line JSON object, which is a complete entry.
    Object,
    /// An entry in MySQL's slow query log, which can contain any text.
    Query,
    /// The source location of a Node.js crash. A line of source code follows it.
    Location,
    /// The message of an exception whose frames have not come yet.
    Exception {
        /// How many more lines the message may have.
        lines_left: u8,
    },
    /// The request and the message of a panic that Gin has recovered from. They can be any text, and the frames follow.
    Recovery,
    /// The frames of a Python traceback. The exception comes after them.
    Traceback,
    /// The sentence that announces the next traceback of a chain.
    Link,
    /// Any other part of a stack trace.
    Trace,
    /// The crash report of a process killed by a signal. It is free-form, but nothing else is logged while it is written.
    Report {
        /// Whether a closing line is still to come. Until then, lines with a header belong to the report too.
        is_enclosed: bool,
    },
    /// An ASCII-art startup banner.
    Banner,
}

impl Part {
    /// The part of an entry that begins with `line`.
    pub fn of_first(line: &[u8]) -> Self {
        let line = &*colours::remove(line);
        if line.starts_with(b"{") && line.trim_ascii_end().ends_with(b"}") {
            Self::Object
        } else if line.starts_with(QUERY_TIME) || line.starts_with(QUERY_USER) {
            Self::Query
        } else if is_script_location(line) {
            Self::Location
        } else if line.starts_with(b"Exception in thread \"") || rails_tags(line).is_some() {
            Self::Exception { lines_left: MESSAGE_LINES_MAX }
        } else if line.ends_with(b" panic recovered:") {
            Self::Recovery
        } else if begins_crash(line) {
            Self::Trace
        } else if begins_report(line) {
            Self::Report { is_enclosed: line.starts_with(REPORT_START) }
        } else if begins_banner(line) {
            Self::Banner
        } else {
            Self::Message.after(line)
        }
    }

    /// The part of an entry after `line` was appended to it.
    #[must_use]
    pub fn after(self, line: &[u8]) -> Self {
        let line = &*colours::remove(line);
        match self {
            Self::Object | Self::Query | Self::Banner => self,
            Self::Report { is_enclosed } => {
                Self::Report { is_enclosed: is_enclosed && !line.starts_with(REPORT_END) }
            }
            Self::Location => Self::Exception { lines_left: MESSAGE_LINES_MAX },
            _ if line.is_empty() => self,
            _ if begins_traceback(line) || line.starts_with(b"  File \"") => Self::Traceback,
            _ if links_tracebacks(line) => Self::Link,
            Self::Traceback if type_name(line).is_none() => self,
            _ if is_trace_line(line) => Self::Trace,
            Self::Recovery => self,
            Self::Exception { lines_left: lines_left @ 1.. } => {
                Self::Exception { lines_left: lines_left - 1 }
            }
            Self::Message => match exception_name(line) {
                // A Java exception is always followed by frames, whereas a Python error may be printed without any.
                Some(name)
                    if name.contains(&b'.') && (name.starts_with(b"java.") || !name.ends_with(b"Error")) =>
                {
                    Self::Exception { lines_left: MESSAGE_LINES_MAX }
                }
                Some(_) => Self::Trace,
                None => self,
            },
            _ => Self::Trace,
        }
    }

    /// Whether further lines are likely to follow `entry`, which ends in this part.
    pub fn expects_more(self, entry: &[u8]) -> bool {
        match self {
            Self::Object => false,
            Self::Message => Header::of(&colours::remove(first_line(entry))) == Header::Problem,
            _ => true,
        }
    }

    /// The relation of `line` to `entry`, which ends in this part.
    pub fn relation(self, entry: &[u8], line: &[u8]) -> Relation {
        let first = &*colours::remove(first_line(entry));
        let line = &*colours::remove(line);
        let has_one_line = || memchr::memrchr(b'\n', entry).is_none();
        if line.trim_ascii().is_empty() {
            return Relation::Continues;
        }
        match self {
            Self::Location => return joins_if(!has_header(line)),
            Self::Recovery => return joins_if(!matches!(line, [b'[' | b'{', ..]) && parse(line).is_none()),
            Self::Report { is_enclosed: true } => return Relation::Continues,
            // The JVM marks each line of its report.
            Self::Report { .. } if first == b"#" => return joins_if(line.starts_with(b"#")),
            Self::Report { .. } => return joins_if(!has_header(line) && !begins_banner(line)),
            Self::Banner => {
                return joins_if(is_drawing(line) && !(line.starts_with(b" ") && has_header(line)));
            }
            Self::Message if entry.ends_with(b"\n") && begins_banner(line) => return Relation::Begins,
            // Koa indents the whole report of an error, and sets it off by blank lines.
            Self::Message | Self::Trace if entry.ends_with(b"\n") && is_indented_exception(line) => {
                return Relation::Begins;
            }
            Self::Object => return Relation::Begins,
            _ if begins_crash(line) || begins_report(line) => return Relation::Begins,
            _ => {}
        }
        if let Some(tags @ [_, ..]) = rails_tags(first)
            && line.starts_with(b"[")
        {
            return joins_if(line.starts_with(tags));
        }
        if line.starts_with(QUERY_USER) {
            return joins_if(first.starts_with(QUERY_TIME) && has_one_line());
        }
        if begins_traceback(line) {
            return joins_if(self == Self::Link || (self == Self::Message && may_have_traceback(first)));
        }
        if let Some(name) = exception_name(line) {
            return joins_if(self.takes_exception(first, name));
        }
        if is_trace_line(line)
            || links_tracebacks(line)
            || closes_bracket(line)
            || is_error_of_request(first, line)
        {
            return Relation::Continues;
        }
        if repeats_header(first, line) {
            return Relation::RepeatsHeader;
        }
        if is_header_of(first, line) && has_one_line() {
            return Relation::Continues;
        }
        if has_header(line) {
            return Relation::Begins;
        }
        if self.takes_bare_line(entry, first, line) { Relation::Continues } else { Relation::Unknown }
    }

    /// Whether the exception `name` belongs to the entry that begins with `first`.
    fn takes_exception(self, first: &[u8], name: &[u8]) -> bool {
        match self {
            Self::Message => match Header::of(first) {
                Header::Problem | Header::Time => true,
                // The loggers of Java attach exceptions to messages of any level.
                Header::Ordinary => name.contains(&b'.'),
                Header::Request | Header::Missing => first.ends_with(b":"),
            },
            Self::Trace | Self::Object | Self::Report { .. } | Self::Banner => false,
            Self::Query
            | Self::Location
            | Self::Recovery
            | Self::Exception { .. }
            | Self::Traceback
            | Self::Link => true,
        }
    }

    /// Whether `line`, which has neither a header nor the form of a stack trace line, belongs to `entry`.
    /// `first` is the entry's first line.
    fn takes_bare_line(self, entry: &[u8], first: &[u8], line: &[u8]) -> bool {
        let is_indented = line.first().is_some_and(u8::is_ascii_whitespace);
        match self {
            Self::Query | Self::Exception { lines_left: 1.. } => true,
            Self::Traceback => is_indented || ends_trace(line) || type_name(line).is_some(),
            _ if entry.ends_with(b":") || entry.ends_with(b": \n") => true,
            Self::Trace if is_ruby_exception(line) => is_ruby_exception(first),
            // A message that quotes a document, such as the error page of a proxy.
            Self::Message if begins_with_tag(line) => {
                entry.trim_ascii_end().ends_with(b">") && !begins_with_tag(first)
            }
            Self::Message if is_indented => has_indented_body(entry, first),
            Self::Message => is_go_function(line) && Header::of(first) == Header::Problem,
            _ => is_indented || ends_trace(line) || is_go_function(line),
        }
    }
}

fn joins_if(continues: bool) -> Relation {
    if continues { Relation::Continues } else { Relation::Begins }
}

fn is_indented_exception(line: &[u8]) -> bool {
    line.strip_prefix(b"  ").and_then(exception_name).is_some()
}

fn first_line(entry: &[u8]) -> &[u8] {
    let head = &entry[..entry.len().min(HEADER_BYTES_MAX)];
    &head[..memchr::memchr(b'\n', head).unwrap_or(head.len())]
}

/// Whether a traceback after the line `first` belongs to the same log call. After an ordinary line, a traceback is a separate crash.
fn may_have_traceback(first: &[u8]) -> bool {
    match Header::of(first) {
        Header::Problem | Header::Time => true,
        Header::Ordinary | Header::Request => false,
        Header::Missing => names_problem(first),
    }
}

/// Whether indented lines belong to `entry`. Indentation alone is not enough, because programs without a
/// logger also indent separate messages.
fn has_indented_body(entry: &[u8], first: &[u8]) -> bool {
    let has_further_lines = entry.trim_ascii_end().contains(&b'\n');
    has_further_lines
        || entry.ends_with(b":\n")
        || matches!(
            colours::remove(&entry[entry.len().saturating_sub(8)..]).last(),
            Some(b'{' | b'[' | b'(' | b',')
        )
        || Header::of(first) != Header::Missing
        || names_problem(first)
}

fn names_problem(line: &[u8]) -> bool {
    let line = line.to_ascii_lowercase();
    PROBLEM_WORDS.iter().any(|word| memchr::memmem::find(&line, word).is_some())
}

#[cfg(test)]
mod tests;
