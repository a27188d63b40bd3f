//! Recognises the lines of stack traces and crashes by their form. [`crate::joining`] decides which entry they belong to.

use crate::scan::word;

/// Line prefixes in stack traces of Java, Python, .NET, Go, Rust, PHP, Ruby, Node.js, Elixir, Lua, Haskell, Dart and PL/SQL. Such a line is
/// never a log message of its own.
const TRACE_STARTS: &[&[u8]] = &[
    b"Caused by: ",
    b"Suppressed: ",
    b"Wrapped by: ",
    b"Stack (most recent call last)",
    b"--- End of ",
    b"[signal ",
    b"runtime stack:",
    b"stack backtrace:",
    b"Stack trace:",
    b"Stacktrace:",
    b"[stacktrace]",
    b"[previous exception] ",
    b"PHP Stack trace:",
    b"stack traceback:",
    b"CallStack (from ",
    b"<asynchronous suspension>",
    b"** (",
    b"ORA-06512: ",
    b"note: run with `RUST_BACKTRACE",
    b"note: Some details are omitted",
    // MySQL and MariaDB print this as the last line of their "ready for connections" message.
    b"Version: '",
];
/// The lines that enclose the crash report of Redis.
pub(crate) const REPORT_START: &[u8] = b"=== REDIS BUG REPORT START";
pub(crate) const REPORT_END: &[u8] = b"=== REDIS BUG REPORT END";
/// Prefixes of lines that belong to a stack trace if they follow one, but are ordinary messages elsewhere.
const TRACE_ENDS: &[&[u8]] = &[
    b"at ",
    b"... ",
    b"created by ",
    b"exit status ",
    b"Node.js v",
    b"thrown in ",
    b"Emitted '",
    b"> File \"",
    // The exceptions of PostgreSQL's drivers and of SQLAlchemy have these lines.
    b"DETAIL:  ",
    b"HINT:  ",
    b"CONTEXT:  ",
    b"LINE ",
    b"[SQL: ",
    b"[parameters: ",
    b"(Background on this error",
];
/// Suffixes of exception names.
const EXCEPTION_ENDS: &[&[u8]] =
    &[b"Exception", b"Error", b"Warning", b"Throwable", b"Interrupt", b"Exit", b"Iteration", b"Failure"];

/// Whether `line` looks like the continuation of an entry, regardless of the preceding lines.
pub fn looks_like_continuation(line: &[u8]) -> bool {
    matches!(line.first(), None | Some(b' ' | b'\t'))
        || closes_bracket(line)
        || is_trace_line(line)
        || ends_trace(line)
        || begins_traceback(line)
        || links_tracebacks(line)
        || exception_name(line).is_some_and(|name| name != b"Error")
}

/// Whether `line` begins with the end of an object or list.
pub(crate) fn closes_bracket(line: &[u8]) -> bool {
    matches!(line, [b'}' | b')' | b']', ..] | [b'"', b'}', ..])
}

/// Whether `line` is a frame or a heading of a stack trace.
pub(crate) fn is_trace_line(line: &[u8]) -> bool {
    let text = line.trim_ascii_start();
    match line {
        [b' ' | b'\t', ..] => {
            [&b"at "[..], b"... ", b"File \""].iter().any(|start| text.starts_with(start))
                || text.strip_prefix(b"from ").is_some_and(is_ruby_frame)
        }
        // PHP and gdb number their frames, but BuildKit numbers its steps the same way.
        [b'#', b'0'..=b'9', rest @ ..] => {
            let frame = &rest[rest.iter().take_while(|byte| byte.is_ascii_digit()).count()..];
            [&b" /"[..], b" {main}", b" [internal function]", b"  ", b" 0x"]
                .iter()
                .any(|start| frame.starts_with(start))
        }
        _ => {
            TRACE_STARTS.iter().any(|start| line.starts_with(start))
                || (line.starts_with(b"goroutine ") && line.ends_with(b"]:"))
                || is_ruby_frame(line)
                || is_gin_frame(line)
        }
    }
}

/// Whether `line` is part of a stack trace, provided that it follows one.
pub(crate) fn ends_trace(line: &[u8]) -> bool {
    // PHP prefixes each further exception of a chain with `Next`.
    TRACE_ENDS.iter().any(|start| line.starts_with(start))
        || matches!(line, [b'#', b'0'..=b'9', ..])
        || line.strip_prefix(b"Next ").is_some_and(|rest| exception_name(rest).is_some())
}

/// Whether `line` is a Ruby frame such as ``/srv/shop.rb:3:in `pay'``. The first line of a crash differs in that a message follows.
fn is_ruby_frame(line: &[u8]) -> bool {
    let mut words = line.splitn(2, |byte| *byte == b' ');
    line.ends_with(b"'")
        && words.next().is_some_and(|place| place.ends_with(b":in"))
        && words.next().is_some_and(|method| memchr::memmem::find(method, b"': ").is_none())
}

/// Whether `line` is a frame of a panic that Gin has recovered from, such as `/srv/shop/main.go:21 (0xa04dd1)`.
fn is_gin_frame(line: &[u8]) -> bool {
    let Some(frame) = line.strip_suffix(b")") else { return false };
    let (place, address) = frame.split_at(word(frame, b' ').len());
    let address = address.strip_prefix(b" (0x");
    address.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit)) && place.contains(&b':')
}

/// Whether `line` is one of the errors that Gin lists below `first`, a line of its access log.
pub(crate) fn is_error_of_request(first: &[u8], line: &[u8]) -> bool {
    first.starts_with(b"[GIN] ") && line.starts_with(b"Error #")
}

/// Whether `line` starts a Ruby crash or one of its causes, such as ``/srv/shop.rb:3:in `pay': no card
/// (KeyError)``.
pub(crate) fn is_ruby_exception(line: &[u8]) -> bool {
    line.split(|byte| *byte == b' ').next().is_some_and(|place| place.ends_with(b":in"))
        && memchr::memmem::find(line, b"': ").is_some()
}

/// If `line` announces an exception of Rails, returns its tags, such as the id of the request. They can be empty. Such a line has two
/// spaces for a message, and Rails repeats the tags before each line of the exception.
pub(crate) fn rails_tags(line: &[u8]) -> Option<&[u8]> {
    let head = line.strip_suffix(b"  ")?;
    let tags = match head {
        [b'E' | b'F', b',', b' ', b'[', ..] => {
            let end = memchr::memmem::find(head, b": ")?;
            head[end + 1..].trim_ascii()
        }
        [b'[', ..] => head.trim_ascii_end(),
        _ => return None,
    };
    matches!(tags, [] | [b'[', .., b']']).then_some(tags)
}

/// Whether `line` names a function in a trace of Go: `main.(*Cart).add({0x1, 0x2})`, or `main.main` as zap writes it.
pub(crate) fn is_go_function(line: &[u8]) -> bool {
    let arguments = line.ends_with(b")").then(|| memchr::memrchr(b'(', line)).flatten();
    let name = &line[..arguments.unwrap_or(line.len())];
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"./_-%(*)[]".contains(byte);
    name.first().is_some_and(u8::is_ascii_alphabetic)
        && name.iter().all(is_name)
        && (arguments.is_some() || (name.contains(&b'.') && !name.ends_with(b".")))
}

/// Whether `line` is the first line of a crash of Go, Rust, Java, .NET or Node.js, or of a thread of Python. The crash of Python's
/// main thread has no line of its own before its traceback.
pub(crate) fn begins_crash(line: &[u8]) -> bool {
    let starts = [
        &b"panic: "[..],
        // A panic that chi has recovered from.
        b" panic: ",
        b"fatal error: ",
        b"FATAL ERROR: ",
        b"Fatal Python error: ",
        b"Exception in thread ",
        b"Unhandled exception. ",
    ];
    starts.iter().any(|start| line.starts_with(start))
        || (line.starts_with(b"thread '") && memchr::memmem::find(line, b" panicked at ").is_some())
        || is_script_location(line)
}

/// Whether `line` begins the report of a fatal signal, as Go, the JVM, Redis, MySQL and MariaDB write it.
pub(crate) fn begins_report(line: &[u8]) -> bool {
    let go_signals = [&b"SIGSEGV: "[..], b"SIGABRT: ", b"SIGBUS: ", b"SIGILL: ", b"SIGFPE: ", b"SIGQUIT: "];
    let is_of_server = |text: &[u8]| {
        let text = &text[..text.iter().rposition(|byte| !byte.is_ascii_digit()).map_or(0, |at| at + 1)];
        text.ends_with(b" got signal ")
    };
    line == b"#"
        || line.starts_with(REPORT_START)
        || go_signals.iter().any(|start| line.starts_with(start))
        || line.strip_suffix(b" ;").is_some_and(is_of_server)
}

/// Whether `line` can be the first line of an ASCII-art banner. Separator lines between script steps are not indented, and stay separate
/// entries.
pub(crate) fn begins_banner(line: &[u8]) -> bool {
    matches!(line, [b' ', ..])
        && line.trim_ascii_start().first().is_some_and(u8::is_ascii_punctuation)
        && has_stroke(line)
}

/// Whether `line` can continue an ASCII-art banner, including any settings printed in it.
pub(crate) fn is_drawing(line: &[u8]) -> bool {
    match line {
        [b' ', ..] => true,
        [b'[', name @ .., b']'] => name.iter().all(u8::is_ascii_lowercase),
        [first, ..] => first.is_ascii_punctuation() && !matches!(first, b'[' | b'{') && has_stroke(line),
        [] => false,
    }
}

fn has_stroke(line: &[u8]) -> bool {
    line.windows(3).any(|three| matches!(three, b"___" | b"---" | b"===" | b"***"))
}

/// Whether `line` begins with a tag of HTML or XML.
pub(crate) fn begins_with_tag(line: &[u8]) -> bool {
    matches!(line, [b'<', b'/' | b'!' | b'a'..=b'z' | b'A'..=b'Z', ..])
}

/// Whether `line` is a Node.js source location, such as `/srv/shop.js:12` or `node:events:495`.
pub(crate) fn is_script_location(line: &[u8]) -> bool {
    let is_builtin = line.starts_with(b"node:");
    if !is_builtin && !line.starts_with(b"/") && !line.starts_with(b"file://") {
        return false;
    }
    let digits = line.iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let file =
        line[..line.len() - digits].strip_suffix(b":").filter(|file| digits > 0 && !file.contains(&b' '));
    file.is_some_and(|file| is_builtin || file.ends_with(b"js") || file.ends_with(b".ts"))
}

/// Whether `line` is the heading of a traceback of Python, or of a group of exceptions.
pub(crate) fn begins_traceback(line: &[u8]) -> bool {
    line.starts_with(b"Traceback (most recent call last)")
        || line.starts_with(b"  + Exception Group Traceback")
}

/// Whether `line` stands between two tracebacks of one chain. Quotes enclose the traceback of another process.
pub(crate) fn links_tracebacks(line: &[u8]) -> bool {
    line == b"\"\"\""
        || line.starts_with(b"During handling of the above exception")
        || line.starts_with(b"The above exception was the direct cause")
}

/// Returns the type name at the start of a line such as `shop.OutOfStock: 7` or `KeyboardInterrupt`.
pub(crate) fn type_name(line: &[u8]) -> Option<&[u8]> {
    let is_name = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'$' | b'\\');
    let (name, rest) = line.split_at(line.iter().take_while(is_name).count());
    // Node.js has the code of an error in brackets after its name.
    let ends_here = matches!(rest, [] | [b':'] | [b':', b' ', ..]) || rest.starts_with(b" [ERR_");
    (ends_here && name.iter().any(u8::is_ascii_lowercase)).then_some(name)
}

/// Like [`type_name`], but only for a name that is an exception's by convention.
pub(crate) fn exception_name(line: &[u8]) -> Option<&[u8]> {
    type_name(line).filter(|name| EXCEPTION_ENDS.iter().any(|end| name.ends_with(end) && *name != b"Warning"))
}

/// Whether `line` repeats the timestamp of `first` although one log call wrote both. PostgreSQL does this for message details, and PHP for
/// stack frames.
pub(crate) fn repeats_header(first: &[u8], line: &[u8]) -> bool {
    const PARTS: &[&[u8]] =
        &[b"DETAIL:  ", b"HINT:  ", b"QUERY:  ", b"CONTEXT:  ", b"STATEMENT:  ", b"LOCATION:  "];
    let (common, rest) =
        line.split_at(first.iter().zip(line).take_while(|(one, other)| one == other).count());
    // The common prefix can reach into the keyword, because `LOG` and `DEBUG` begin like `LOCATION` and
    // `DETAIL`. Go back to the start of that word.
    let word_start = common.iter().rposition(|byte| !byte.is_ascii_uppercase()).map_or(0, |at| at + 1);
    let is_php_frame = || {
        rest.starts_with(b"Stack trace:")
            || (rest.starts_with(b" ") && rest.trim_ascii_start().first().is_some_and(u8::is_ascii_digit))
    };
    (word_start > 0 && PARTS.iter().any(|part| line[word_start..].starts_with(part)))
        || (common.ends_with(b"] PHP ") && is_php_frame())
}

#[cfg(test)]
mod tests;
