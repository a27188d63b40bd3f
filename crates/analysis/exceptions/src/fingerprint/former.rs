//! The fingerprint of earlier releases. States and links that are stored under it still apply, so it must never change.

use super::stable_name;
use crate::pattern::words_pattern;
use crate::{Exception, Language, short_kind};
use xxhash_rust::xxh3::xxh3_64;

const FRAMES_COUNTED: usize = 3;

/// Hashes the first three distinct application frames and the type of the root cause. The words of the
/// message are added where the frames and the type do not suffice.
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
        names.push(words_pattern(message));
    }
    names.push(short_kind(kind).to_owned());
    xxh3_64(names.join("\n").as_bytes())
}
