//! Recognises lines that continue an entry, above all those of stack traces.

/// Starts of lines in the traces of Java, Python, .NET, Go, Rust, PHP, Ruby, Node.js, Elixir, Lua, Haskell, Dart and PL/SQL.
const TRACE_STARTS: &[&[u8]] = &[
    b"at ",
    b"Caused by: ",
    b"Suppressed: ",
    b"... ",
    b"Wrapped by: ",
    b"Traceback (most recent call last)",
    b"During handling of the above exception",
    b"The above exception was the direct cause",
    b"--- End of ",
    b"goroutine ",
    b"created by ",
    b"[signal ",
    b"exit status ",
    b"stack backtrace:",
    b"Stack trace:",
    b"Stacktrace:",
    b"PHP Stack trace:",
    b"stack traceback:",
    b"CallStack (from ",
    b"<asynchronous suspension>",
    b"** (",
    b"ORA-06512: ",
    b"Node.js v",
    b"thrown in ",
    b"note: run with `RUST_BACKTRACE",
];
/// Ends of the names of exceptions.
const EXCEPTION_ENDS: &[&[u8]] =
    &[b"Exception", b"Error", b"Warning", b"Throwable", b"Interrupt", b"Exit", b"Iteration", b"Failure"];

/// Whether `line` is the continuation of the entry before it, wherever it stands.
pub fn looks_like_continuation(line: &[u8]) -> bool {
    match line.first() {
        None | Some(b' ' | b'\t' | b'}' | b')' | b']') => true,
        // Frames of PHP and gdb: `#0 …`.
        Some(b'#') => line.get(1).is_some_and(u8::is_ascii_digit),
        _ => TRACE_STARTS.iter().any(|start| line.starts_with(start)) || begins_with_exception(line),
    }
}

/// Whether `line` continues the entry before it in a log without times, where only the lines of stack traces are known to belong
/// together. `is_in_trace` says whether the entry has the start of one.
pub fn continues_trace(line: &[u8], is_in_trace: bool) -> bool {
    let text = line.trim_ascii_start();
    let is_indented = text.len() < line.len();
    let is_frame = text.starts_with(b"at ") || text.starts_with(b"... ") || text.starts_with(b"File \"");
    if is_indented && is_frame
        || [&b"Caused by: "[..], b"Suppressed: "].iter().any(|start| line.starts_with(start))
    {
        return true;
    }
    // Go has functions without a mark: `main.main()`.
    let is_call = line.ends_with(b")") && !line.contains(&b' ');
    is_in_trace && (looks_like_continuation(line) || is_call)
}

/// Whether `line` is the first line of a crash of Go, Rust, Java, .NET or Node.js, which begins an entry although it has no
/// timestamp. An uncaught exception of Python is not recognised, because it looks like a traceback that a logger writes.
pub fn begins_crash(line: &[u8]) -> bool {
    let starts = [
        &b"panic: "[..],
        b"fatal error: ",
        b"FATAL ERROR: ",
        b"Fatal Python error: ",
        b"Exception in thread \"",
        b"Unhandled exception. ",
    ];
    starts.iter().any(|start| line.starts_with(start))
        || (line.starts_with(b"thread '") && memchr::memmem::find(line, b" panicked at ").is_some())
        || is_script_location(line)
}

/// `/srv/shop.js:12` or `node:events:495`
fn is_script_location(line: &[u8]) -> bool {
    let is_builtin = line.starts_with(b"node:");
    if !is_builtin && !line.starts_with(b"/") && !line.starts_with(b"file://") {
        return false;
    }
    let digits = line.iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let file =
        line[..line.len() - digits].strip_suffix(b":").filter(|file| digits > 0 && !file.contains(&b' '));
    file.is_some_and(|file| is_builtin || file.ends_with(b"js") || file.ends_with(b".ts"))
}

/// Whether `line` begins a traceback of Python directly after the last line of the one in `entry`. Those of one chain have a sentence
/// between them.
pub fn begins_second_traceback(entry: &[u8], line: &[u8]) -> bool {
    const START: &[u8] = b"Traceback (most recent call last)";
    line.starts_with(START)
        && entry.rsplit(|byte| *byte == b'\n').next().is_some_and(begins_with_exception)
        && memchr::memmem::find(entry, START).is_some()
}

/// Whether `line` begins a part of a trace whose further lines have no mark of their own.
pub fn begins_trace(line: &[u8]) -> bool {
    [&b"Traceback ("[..], b"goroutine ", b"stack backtrace:"].iter().any(|start| line.starts_with(start))
        || begins_crash(line)
}

/// `java.lang.IllegalStateException: …` or `ValueError: …`
fn begins_with_exception(line: &[u8]) -> bool {
    let is_name = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'$' | b'\\');
    let length = line.iter().take_while(is_name).count();
    let name = &line[..length];
    let ends_here = matches!(line.get(length), None | Some(b':'));
    ends_here && length > 5 && EXCEPTION_ENDS.iter().any(|end| name.ends_with(end))
}

#[cfg(test)]
mod tests;
