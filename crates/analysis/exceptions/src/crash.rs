//! Recognises the reports that runtimes print for an exception that nobody has caught.

use crate::{Exception, Language};

/// Every crash report contains one of these texts, so a scan can search for them before it parses a line.
pub const CRASH_TEXTS: [&str; 8] = [
    "Traceback (most recent",
    "panic: ",
    "\ngoroutine ",
    "panicked at ",
    "Exception in thread \"",
    "Node.js v",
    "Unhandled exception",
    EXHAUSTED_HEAP,
];

const EXHAUSTED_HEAP: &str = "JavaScript heap out of memory";

/// Functions at the bottom of a Python stack. The traceback of a caught exception begins at its handler instead.
const PYTHON_ENTRIES: [&str; 4] = ["<module>", "_run_module_as_main", "_bootstrap_inner", "_bootstrap"];

/// Whether `line` is worth parsing for [`Exception::is_crash`]. This rules out most stack traces that loggers write.
pub fn may_be_crash(line: &str) -> bool {
    let [python, others @ ..] = CRASH_TEXTS;
    others.iter().any(|text| line.contains(text))
        || (line.contains(python) && PYTHON_ENTRIES.iter().any(|function| line.contains(function)))
}

/// Parses the report that Node prints when it runs out of heap. The report has only native frames, so the stack trace parsers miss it.
pub(crate) fn of_exhausted_heap(text: &str) -> Option<Exception> {
    let text = crate::cut(text, crate::TEXT_BYTES_MAX);
    text.lines().find(|line| line.starts_with("FATAL ERROR: ") && line.ends_with(EXHAUSTED_HEAP))?;
    let message = EXHAUSTED_HEAP.to_owned();
    let stack_trace = text.trim_end().to_owned();
    Some(Exception { message, stack_trace, language: Some(Language::Node), ..Exception::default() })
}

impl Exception {
    /// Whether the runtime has printed this exception because nobody caught it. Collectors join such a report to the log line
    /// before it, so it is an error at any level. A stack trace that a logger has written is no crash.
    pub fn is_crash(&self) -> bool {
        let has_line = |start: &str| self.stack_trace.lines().any(|line| line.starts_with(start));
        match self.language {
            None => false,
            Some(Language::Python) => {
                let is_stopped = matches!(self.kind.as_str(), "KeyboardInterrupt" | "SystemExit");
                !is_stopped
                    && self.frames.last().is_some_and(|frame| PYTHON_ENTRIES.contains(&&*frame.function))
            }
            Some(Language::Go) => has_line("panic: ") || has_line("fatal error: "),
            Some(Language::Rust) => self.kind == "panic" && has_line("thread '"),
            Some(Language::Java) => has_line("Exception in thread \""),
            Some(Language::Node) => has_line("Node.js v") || self.message == EXHAUSTED_HEAP,
            Some(Language::Dotnet) => has_line("Unhandled exception"),
        }
    }
}
