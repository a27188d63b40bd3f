//! Computes the fingerprint that decides which exceptions form one group.
//!
//! `without_host` hashes the root cause: its type, its innermost application frames, the failing statement,
//! the stable part of its message, and its status code and reason. `with_host` then mixes in the internal
//! host that the message names, and the pattern of a database message. A custom fingerprint replaces all of
//! these.
//!
//! The states of errors are stored under their fingerprints, so a change of these rules needs a [`former`]
//! fingerprint to find them.

mod database;
pub(crate) mod former;
pub(crate) mod textual;

use crate::pattern::GENERATED_CLASSES;
use crate::{Exception, Frame, Language, pattern_of, short_kind, status};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Number of application frames that are always part of the fingerprint. More frames would split one bug into a group per caller.
const FRAMES_COUNTED: usize = 3;
/// Maximum number of frames in the fingerprint when it is extended to reach the caller of a helper.
const HELPER_FRAMES_MAX: usize = 8;
/// Number of words at the start of a message that name the failure. Variable values tend to follow them.
const LEADING_WORDS: usize = 3;
/// Substrings that identify exception types which report a wrong value, such as `NullPointerException` or
/// `KeyError`. The bug is in the code that met the value, whoever called it, and the message is about the
/// value.
const VALUE_TYPES: &str = "Null Key Index Bounds Range Type Attribute Cast Arithmetic Division Reference NameError Value Argument \
    Format Parse Decode Json JSON Valid Syntax Assertion NoMethod";
/// Substrings that identify the generic exception types of database drivers, such as `SQLException` or
/// `OperationalError`. Drivers use these types for any failure.
const DATABASE_TYPES: &str = "SQL Sql Database Operational Programming Integrity";
const PRIVATE_DOMAINS: [&str; 5] = ["svc", "local", "internal", "consul", "lan"];

/// Returns the group number for errors with `fingerprint` in `service`. The group id is this number in hexadecimal.
pub fn group_number(service: &str, fingerprint: u64) -> u64 {
    xxh3_64_with_seed(service.as_bytes(), fingerprint)
}

/// The root cause of an exception. It decides the group, because frameworks wrap it in some places and not in others.
struct Root<'a> {
    kind: &'a str,
    message: &'a str,
    language: Option<Language>,
    /// The frame that has raised it.
    origin: Option<&'a Frame>,
    /// The application frames of the nearest stack that has any, the innermost first.
    own_frames: Vec<&'a Frame>,
}

pub(crate) fn of(exception: &Exception) -> u64 {
    with_host(exception, host_of(exception).filter(|host| host.is_internal))
}

pub(crate) fn with_host(exception: &Exception, host: Option<Host>) -> u64 {
    let common = without_database_message(exception, host);
    database_message(exception).map_or(common, |pattern| xxh3_64_with_seed(pattern.as_bytes(), common))
}

/// Computes the fingerprint used by the releases that took only the first words of a database message.
pub(crate) fn without_database_message(exception: &Exception, host: Option<Host>) -> u64 {
    let common = without_host(exception);
    host.map_or(common, |host| xxh3_64_with_seed(host.pattern.as_bytes(), common))
}

/// Returns the pattern of a database message, unless the other parts of the fingerprint already cover the whole message.
pub(crate) fn database_message(exception: &Exception) -> Option<String> {
    let root = Root::of(exception);
    let is_from_driver = root.origin.is_some_and(database::is_in_driver) && !root.is_about_value();
    let is_covered = root.needs_whole_message() && database::text_after_code(root.message).is_none();
    let counts = (root.has_type(DATABASE_TYPES) || is_from_driver) && !is_covered;
    (counts && exception.custom_fingerprint.is_empty()).then(|| database::pattern(root.message))
}

pub(crate) struct Host {
    /// The host name, with its variable parts replaced by placeholders.
    pattern: String,
    /// Whether the host is one of the installation's own services. Public hosts are often variable values, such as webhook targets.
    pub is_internal: bool,
}

/// Returns the host that the message names, in cases where the frames alone would put the calls to all hosts into one group.
pub(crate) fn host_of(exception: &Exception) -> Option<Host> {
    let root = Root::of(exception);
    if root.needs_whole_message() || root.is_about_value() || !exception.custom_fingerprint.is_empty() {
        return None;
    }
    let line = root.message.lines().next()?;
    let (_, rest) = ["host='", "://"].into_iter().find_map(|mark| line.split_once(mark))?;
    let address = rest.split(['/', ' ', '?']).next()?.rsplit('@').next()?;
    let host = address.split(|c: char| !c.is_alphanumeric() && !"-_.".contains(c)).next()?;
    let port = address[host.len()..].strip_prefix(':').and_then(|port| port.parse::<u16>().ok());
    // A host counts as internal if it has no dot, a private top-level domain, or a port other than 80
    // and 443.
    let has_port = port.is_some_and(|port| !matches!(port, 80 | 443));
    let host = host.trim_end_matches('.');
    let is_private = host.rsplit_once('.').is_none_or(|(_, domain)| PRIVATE_DOMAINS.contains(&domain));
    Some(Host { pattern: pattern_of(host), is_internal: is_private || has_port })
}

pub(crate) fn without_host(exception: &Exception) -> u64 {
    // The first part keeps these fingerprints apart from each other, and from all former ones.
    let parts = if !exception.custom_fingerprint.is_empty() {
        ["\0custom", &exception.custom_fingerprint].join("\0")
    } else if let Some(request) = &exception.request {
        ["\0request", &request.method, &request.route_pattern, &request.status.to_string()].join("\0")
    } else {
        let root = Root::of(exception);
        let status = status::find(root.message).unwrap_or("");
        let frames = root.frame_names().join("\n");
        let reason = pattern_of(&exception.reason);
        ["\0computed", root.kind, &frames, &root.source_words(), &root.message_part(), status, &reason]
            .join("\0")
    };
    xxh3_64(parts.as_bytes())
}

impl<'a> Root<'a> {
    fn of(exception: &'a Exception) -> Self {
        let (kind, message, frames) = match exception.true_causes().last() {
            Some(root) => (&root.kind, &root.message, &root.frames),
            None => (&exception.kind, &exception.message, &exception.frames),
        };
        let own = |frames: &'a [Frame]| Vec::from_iter(frames.iter().filter(|frame| is_own(frame)));
        Self {
            kind: short_kind(kind),
            message,
            language: exception.language,
            origin: frames.first(),
            own_frames: exception.stacks().map(own).find(|frames| !frames.is_empty()).unwrap_or_default(),
        }
    }

    /// Whether the exception type contains one of the space-separated `parts`.
    fn has_type(&self, parts: &str) -> bool {
        parts.split_ascii_whitespace().any(|part| self.kind.contains(part))
    }

    fn is_about_value(&self) -> bool {
        self.has_type(VALUE_TYPES) && !self.has_type(DATABASE_TYPES)
    }

    /// Whether the whole message is part of the fingerprint. It is if there is no type or no application frame, and for Go and
    /// Rust, whose errors have few types and often carry the stack of the place that logs them. By default, Monolog names only the
    /// file of an exception, which is too little as well.
    fn needs_whole_message(&self) -> bool {
        let has_only_file = matches!(self.own_frames[..], [frame] if frame.function.is_empty());
        self.own_frames.is_empty()
            || (self.language == Some(Language::Php) && has_only_file)
            || self.kind.is_empty()
            || matches!(self.language, Some(Language::Go | Language::Rust))
    }

    /// Returns the names of the innermost application frames. If they are all in one file, they may be a shared helper, so its caller is
    /// included too.
    fn frame_names(&self) -> Vec<String> {
        let mut is_in_helper = !self.is_about_value() && !self.needs_whole_message();
        let mut names: Vec<String> = Vec::new();
        for frame in &self.own_frames {
            let name = stable_name(frame, self.language);
            // The depth of a recursion varies.
            if !names.contains(&name) {
                names.push(name);
            }
            is_in_helper &= module_of(frame) == module_of(self.own_frames[0]);
            if names.len() >= if is_in_helper { HELPER_FRAMES_MAX } else { FRAMES_COUNTED } {
                break;
            }
        }
        names
    }

    /// The words of the failing statement, which only Python prints. Numbers, spaces and quotes are left out.
    fn source_words(&self) -> String {
        let source = self.own_frames.first().map_or("", |frame| &frame.source);
        let words = source.split(|c: char| !c.is_alphanumeric());
        let words = words.filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()));
        Vec::from_iter(words).join(" ")
    }

    /// Returns the part of the message that tells failures with the same frames apart. The rest may contain
    /// names and other values.
    fn message_part(&self) -> String {
        if self.needs_whole_message() {
            return pattern_of(self.message);
        }
        if let Some(code) = self.quoted_code() {
            return code.replace(|c: char| c.is_ascii_digit(), "");
        }
        // The frames do not identify the failure if it was raised in a lambda, whose number changes between
        // releases, or outside the application's code. The first words of the message are then used.
        let is_in_lambda = self.origin.is_some_and(|frame| is_own(frame) && is_anonymous(frame));
        let is_foreign = self.has_type(DATABASE_TYPES) || self.origin.is_some_and(|frame| !has_raised(frame));
        if is_in_lambda || (is_foreign && !self.is_about_value()) {
            return leading_words(self.message);
        }
        String::new()
    }

    /// Returns the source code that the message quotes: the call on a Java `null`, a key that the Python statement names, the missing
    /// property in an anonymous Node function, or the missing method in Ruby.
    fn quoted_code(&self) -> Option<&'a str> {
        let frame = self.own_frames.first()?;
        let quotes: &[char] = if self.language == Some(Language::Ruby) { &['`', '\''] } else { &['"', '\''] };
        let quoted = self.message.split(quotes).nth(1)?;
        let is_code = match (self.language?, self.kind) {
            (Language::Java, "NullPointerException") => self.message.starts_with("Cannot "),
            (Language::Python, "KeyError") => frame.source.split(['"', '\'']).any(|part| part == quoted),
            (Language::Node, "TypeError") => is_anonymous(frame) && self.message.starts_with("Cannot "),
            (Language::Ruby, "NoMethodError" | "NameError") => true,
            _ => false,
        };
        is_code.then_some(quoted)
    }
}

/// Whether `frame` is application code, as opposed to library or generated code.
fn is_own(frame: &Frame) -> bool {
    !frame.is_library && !GENERATED_CLASSES.iter().any(|mark| frame.function.contains(mark))
}

/// Whether the innermost `frame` is application code that has raised the exception itself. Python has no frames for native code.
fn has_raised(frame: &Frame) -> bool {
    is_own(frame) && (frame.source.is_empty() || frame.source.contains("raise "))
}

fn is_anonymous(frame: &Frame) -> bool {
    let marks = ["lambda$", "$lambda", "$anonfun$", ">b__", "<anonymous>", "{closure}", " in <"];
    frame.function.is_empty() || marks.iter().any(|mark| frame.function.contains(mark))
}

/// The file of `frame`, or its class in a build without debug information.
fn module_of(frame: &Frame) -> &str {
    match frame.line {
        Some(_) => &frame.file,
        None => frame.function.rsplit_once('.').map_or("", |(class, _)| class),
    }
}

/// Returns the first plain words of `message`, up to a value or a punctuation mark. For example, `no such
/// column: note` gives `no such column`.
fn leading_words(message: &str) -> String {
    let tokens = message.lines().next().unwrap_or("").split_whitespace();
    let is_prefix = |token: &&str| {
        matches!(*token, "ERROR:" | "FATAL:" | "[Errno") || token.contains(|c: char| c.is_ascii_digit())
    };
    let mut words = Vec::new();
    for token in tokens.skip_while(is_prefix).take(LEADING_WORDS) {
        // MySQL's drivers put their text into quotes, after a number.
        let token = if words.is_empty() { token.trim_start_matches(['[', '"']) } else { token };
        let word = token.trim_end_matches([':', ',', '.', ';', ']']);
        if !word.chars().all(|c| c.is_ascii_alphabetic() || c == '_') {
            break;
        }
        words.push(word);
        if word.len() < token.len() {
            break;
        }
    }
    words.join(" ")
}

/// The name of `frame` without the parts that change with a release. The [`former`] fingerprint depends on it too.
fn stable_name(frame: &Frame, language: Option<Language>) -> String {
    let function = without_generated_numbers(&frame.function);
    let needs_file =
        matches!(language, Some(Language::Python | Language::Node | Language::Ruby | Language::Php));
    if !function.is_empty() && !needs_file {
        return function;
    }
    // Directory names can contain the release, and bundlers put hashes into file names.
    let file = frame.file.rsplit(['/', '\\']).next().unwrap_or("");
    let is_hash = |part: &&str| part.len() >= 6 && part.contains(|c: char| c.is_ascii_digit());
    let parts: Vec<&str> = file.split(['.', '-']).filter(|part| !is_hash(part)).collect();
    format!("{} {function}", parts.join("."))
}

/// Removes compiler-generated numbers, as in `lambda$order$0`, `$Proxy12`, `$$EnhancerByCGLIB$$1a2b`, `<Pay>d__4` and `main.func1.2`.
fn without_generated_numbers(function: &str) -> String {
    let mut stable = String::with_capacity(function.len());
    for part in function.split_inclusive(['.', '$', '/', '+', '|', '<', '>']) {
        let word = part.trim_end_matches(['.', '$', '/', '+', '|', '<', '>']);
        let stem = word.trim_end_matches(|c: char| c.is_ascii_digit() || c == '_');
        let is_hash =
            word.starts_with("0x") || (stable.ends_with("$$") && word.bytes().all(|b| b.is_ascii_hexdigit()));
        let is_numbered = word.contains("__")
            || matches!(stem, "" | "func" | "gowrap" | "Proxy" | "proxy" | "lambda_method");
        if !is_hash {
            stable.push_str(if is_numbered { stem } else { word });
        }
        stable.push_str(&part[word.len()..]);
    }
    stable
}

#[cfg(test)]
mod tests;
