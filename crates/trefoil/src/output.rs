//! Printing macros that replace the `std` macros, which panic when the reader closes the pipe, as in `trefoil
//! query … | head`.
//!
//! Stored texts can contain control characters that clear a terminal, change its title or write to its
//! clipboard. If standard output is a terminal, they are shown as escapes such as `\x1b`. Files and pipes get
//! texts unchanged.

use std::fmt::Arguments;
use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::io::{ErrorKind, IsTerminal as _, Write};
use std::sync::OnceLock;

/// Like `std::print`, but ends the program without an error when nobody reads its output any more.
macro_rules! print {
    ($($argument:tt)*) => { $crate::output::print(format_args!($($argument)*)) };
}

/// Like `std::println`, but ends the program without an error when nobody reads its output any more.
macro_rules! println {
    () => { $crate::output::print(format_args!("\n")) };
    ($($argument:tt)*) => { $crate::output::print(format_args!("{}\n", format_args!($($argument)*))) };
}

/// Like `std::eprint`, but ignores write errors such as a closed pipe.
macro_rules! eprint {
    ($($argument:tt)*) => { $crate::output::note(format_args!($($argument)*)) };
}

/// Like `std::eprintln`, but ignores write errors such as a closed pipe.
macro_rules! eprintln {
    () => { $crate::output::note(format_args!("\n")) };
    ($($argument:tt)*) => { $crate::output::note(format_args!("{}\n", format_args!($($argument)*))) };
}

/// Returns the placeholder for the escape character in this program's own output, such as color codes. It is random, so that stored data
/// cannot contain it.
pub fn escape() -> &'static str {
    static ESCAPE: OnceLock<String> = OnceLock::new();
    ESCAPE.get_or_init(|| format!("\u{e000}{:016x}", RandomState::new().build_hasher().finish()))
}

/// `text` for a terminal: control characters are visible, and only this program's own colors work.
fn for_terminal(text: &str) -> String {
    text.split(escape()).map(visible).collect::<Vec<_>>().join("\x1b")
}

/// Escapes the control characters in `text`, except for line feeds and tabs.
pub fn visible(text: &str) -> String {
    let mut visible = String::with_capacity(text.len());
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\n' | '\t' => visible.push(c),
            // Drop the carriage return of a Windows line ending.
            '\r' if rest.peek() == Some(&'\n') => {}
            // Bidirectional control characters can disguise text as something else.
            '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
                visible.push_str(&format!("\\u{:04x}", c as u32));
            }
            c if c.is_control() => visible.push_str(&format!("\\x{:02x}", c as u32)),
            c => visible.push(c),
        }
    }
    visible
}

/// Prints `text` to standard output. Ends the program when that fails: nothing is left to do for it.
pub fn print(text: Arguments<'_>) {
    static IS_TERMINAL: OnceLock<bool> = OnceLock::new();
    let text = text.to_string();
    let is_terminal = *IS_TERMINAL.get_or_init(|| std::io::stdout().is_terminal());
    print_as_is(&if is_terminal { for_terminal(&text) } else { text });
}

/// Prints `text` to standard output with its control characters, also on a terminal.
pub fn print_as_is(text: &str) {
    // One write for each call, so that lines of several threads do not mix.
    match std::io::stdout().lock().write_all(text.as_bytes()) {
        Ok(()) => {}
        Err(error) if error.kind() == ErrorKind::BrokenPipe => std::process::exit(0),
        Err(error) => {
            note(format_args!("trefoil: cannot write the output: {error}\n"));
            std::process::exit(1);
        }
    }
}

/// Prints `text` to standard error, for people.
pub fn note(text: Arguments<'_>) {
    let text = text.to_string().replace(escape(), "\x1b");
    let _ = std::io::stderr().lock().write_all(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_visible_on_a_terminal() {
        for (text, expected) in [
            ("a\tb\r\nc\n", "a\tb\nc\n"),
            ("\x1b[2J\x1b]0;title\x07", "\\x1b[2J\\x1b]0;title\\x07"),
            ("100 %\rhidden\x08\x7f\u{9b}31m", "100 %\\x0dhidden\\x08\\x7f\\x9b31m"),
            ("a\u{202e}b äöü 👩‍🚀", "a\\u202eb äöü 👩‍🚀"),
        ] {
            assert_eq!(for_terminal(text), expected);
        }
        assert_eq!(for_terminal(&format!("{}[1mbold\x1b", escape())), "\x1b[1mbold\\x1b");
    }
}
