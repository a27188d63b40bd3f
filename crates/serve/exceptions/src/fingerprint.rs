//! Fingerprints. States of errors are stored under them, so a change of these rules makes resolved and ignored errors new.

use crate::{Exception, Frame, Language, pattern_of, short_kind};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Application frames that count. More would split one bug by the callers that reach it.
const FRAMES_COUNTED: usize = 3;

/// The number whose hexadecimal digits are the id of the errors with `fingerprint` in `service`.
pub fn group_number(service: &str, fingerprint: u64) -> u64 {
    xxh3_64_with_seed(service.as_bytes(), fingerprint)
}

/// Uses the root cause, because frameworks wrap it in some places and not in others.
pub(crate) fn of(exception: &Exception) -> u64 {
    let root = exception.true_causes().last();
    let (kind, message) =
        root.map_or((&exception.kind, &exception.message), |root| (&root.kind, &root.message));
    let own = exception.stacks().find(|frames| frames.iter().any(|frame| !frame.is_library));
    let mut names: Vec<String> = Vec::new();
    for frame in own.unwrap_or(&[]).iter().filter(|frame| !frame.is_library) {
        let name = stable_name(frame, exception.language);
        // The depth of a recursion varies.
        if !names.contains(&name) {
            names.push(name);
        }
        if names.len() == FRAMES_COUNTED {
            break;
        }
    }
    // Errors of Go and Rust have few types, and their stack is often that of the place that logs them.
    if names.is_empty()
        || kind.is_empty()
        || matches!(exception.language, Some(Language::Go | Language::Rust))
    {
        names.push(pattern_of(message));
    }
    names.push(short_kind(kind).to_owned());
    xxh3_64(names.join("\n").as_bytes())
}

fn stable_name(frame: &Frame, language: Option<Language>) -> String {
    let function = without_generated_numbers(&frame.function);
    if !function.is_empty() && !matches!(language, Some(Language::Python | Language::Node)) {
        return function;
    }
    // Folders hold releases, and bundlers put hashes into the names of files.
    let file = frame.file.rsplit(['/', '\\']).next().unwrap_or("");
    let is_hash = |part: &&str| part.len() >= 6 && part.contains(|c: char| c.is_ascii_digit());
    let parts: Vec<&str> = file.split(['.', '-']).filter(|part| !is_hash(part)).collect();
    format!("{} {function}", parts.join("."))
}

/// Removes what compilers number: `lambda$order$0`, `$Proxy12`, `$$EnhancerByCGLIB$$1a2b`, `<Pay>d__4`, `main.func1.2`.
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
