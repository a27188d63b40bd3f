//! Recognises the reports that runtimes print for an exception that nobody has caught.

use crate::{Exception, Language, stack};
use logline::{LevelReader, Line};
use model::DETECTED_LEVEL;
use model::log_level::LogLevel;

/// Every crash report contains one of these texts, so a scan can search for them before it parses a line.
pub const CRASH_TEXTS: [&str; 10] = [
    TRACEBACK,
    "panic: ",
    "\ngoroutine ",
    "panicked at ",
    "Exception in thread \"",
    "Node.js v",
    "Unhandled exception",
    EXHAUSTED_HEAP,
    "<main>'",
    PHP_UNCAUGHT,
];

const TRACEBACK: &str = "Traceback (most recent";
/// A server puts a time or another prefix before this text, and survives the exception.
const PHP_UNCAUGHT: &str = "PHP Fatal error:  Uncaught ";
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

/// Whether a logger has written the stack trace in `line` as a warning or an error. A higher level is that of a hook for uncaught
/// exceptions, and a lower one that of a line to which a collector has joined a crash.
pub(crate) fn is_logged(line: &Line<'_>, metadata: &[(&str, &str)]) -> bool {
    let stated = LevelReader::standard().read(line.text()).filter(|found| found.source.is_stated());
    let stored = || {
        let message = crate::message::of_line(line);
        // A bare report gets its level from a word in it, or from the stream that it was written to.
        let is_bare = message.starts_with(TRACEBACK) || stack::is_ruby_report(&message);
        let (_, level) = metadata.iter().find(|(name, _)| *name == DETECTED_LEVEL).filter(|_| !is_bare)?;
        LogLevel::of_value(level.as_bytes())
    };
    matches!(stated.map(|found| found.level).or_else(stored), Some(LogLevel::Warn | LogLevel::Error))
}

impl Exception {
    /// Whether the runtime has printed this exception because nobody caught it. Collectors join such a report to the log line
    /// before it, so it is an error at any level. A stack trace that a logger has written is no crash.
    pub fn is_crash(&self) -> bool {
        // Only these runtimes print a crash in the same way as loggers print a caught exception.
        let is_ambiguous = matches!(self.language, Some(Language::Python | Language::Ruby));
        self.has_form_of_crash() && !(is_ambiguous && self.is_logged)
    }

    pub(crate) fn has_form_of_crash(&self) -> bool {
        let has_line = |start: &str| self.stack_trace.lines().any(|line| line.starts_with(start));
        match self.language {
            None => false,
            Some(Language::Python) => {
                let is_stopped = matches!(self.kind.as_str(), "KeyboardInterrupt" | "SystemExit");
                !is_stopped
                    && self.frames.last().is_some_and(|frame| PYTHON_ENTRIES.contains(&&*frame.function))
            }
            Some(Language::Go) => ["panic: ", "fatal error: ", "PC=0x"].into_iter().any(has_line),
            Some(Language::Rust) => self.kind == "panic" && has_line("thread '"),
            Some(Language::Java) => has_line("Exception in thread \""),
            Some(Language::Node) => has_line("Node.js v") || self.message == EXHAUSTED_HEAP,
            Some(Language::Dotnet) => has_line("Unhandled exception"),
            Some(Language::Ruby) => {
                let is_stopped = matches!(self.kind.as_str(), "Interrupt" | "SignalException");
                let is_whole = self.frames.last().is_some_and(|frame| frame.function == "<main>");
                !is_stopped && is_whole && self.stack_trace.lines().any(stack::is_ruby_report)
            }
            Some(Language::Php) => has_line(PHP_UNCAUGHT),
        }
    }
}
