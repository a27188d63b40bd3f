//! Parses Python tracebacks. They have the root cause first, the innermost call last, and the type after the
//! frames.
//!
//! `parse` collects `File ...` lines as frames until a less indented `Type: message` line completes one
//! exception. It reverses the order of the frames and of the chain. Of an exception group, only the first
//! member is read.

use super::{CHAIN_MAX, FRAMES_MAX, new_cause, new_frame, split_header};
use crate::{Cause, Frame, Language, NAME_BYTES_MAX, cut};
use std::collections::VecDeque;

const START: &str = "Traceback (most recent call last):";
const CONTEXT: &str = "During handling of the above exception";

pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    let text = &text[text.find(START)?..];
    let mut chain = Vec::<Cause>::new();
    let mut frames = VecDeque::<Frame>::new();
    let mut frame_indent = 0;
    // The exception groups whose first member is being read. A group comes after that member in the chain, because it wraps the member.
    let mut groups = Vec::new();
    let mut is_in_later_member = false;
    for line in text.lines() {
        // Python prints exception groups with a margin, and with a separator line before each member.
        let margin = line.trim_start();
        if margin.starts_with("+-+-") && !is_in_later_member && groups.len() < CHAIN_MAX {
            groups.extend(chain.pop());
        } else if margin.starts_with("+--") {
            is_in_later_member = true;
        } else if !margin.starts_with(['|', '+']) {
            is_in_later_member = false;
            chain.extend(groups.drain(..).rev());
        }
        if is_in_later_member {
            continue;
        }
        let line = margin.strip_prefix("| ").unwrap_or(line);
        let indent = line.len() - line.trim_start().len();
        if let Some(frame) = parse_frame(line.trim()) {
            frames.truncate(FRAMES_MAX - 1);
            frames.push_front(frame);
            frame_indent = indent;
        } else if line.trim_start().starts_with(CONTEXT) {
            chain.last_mut().into_iter().for_each(|handled| handled.is_context = true);
        } else if !frames.is_empty()
            && indent < frame_indent.max(1)
            && let Some((kind, message)) = split_header(line)
        {
            chain.push(Cause { frames: std::mem::take(&mut frames).into(), ..new_cause(kind, message) });
        } else if indent > frame_indent
            && let Some(frame) = frames.front_mut().filter(|frame| frame.source.is_empty())
        {
            cut(line.trim(), NAME_BYTES_MAX).clone_into(&mut frame.source);
        }
    }
    if !frames.is_empty() {
        chain.push(Cause { frames: frames.into(), ..Cause::default() });
    }
    chain.extend(groups.into_iter().rev());
    if chain.len() > CHAIN_MAX {
        // Drop the middle of a long chain, so that the root cause and the outermost exception remain.
        chain.drain(CHAIN_MAX - 1..chain.len() - 1);
    }
    chain.reverse();
    (!chain.is_empty()).then_some((Language::Python, chain))
}

/// Reads `File "/app/shop.py", line 12, in order`.
fn parse_frame(line: &str) -> Option<Frame> {
    let (file, rest) = line.strip_prefix("File \"")?.split_once("\", line ")?;
    let (number, function) = rest.split_once(", in ").unwrap_or((rest, ""));
    Some(new_frame(Language::Python, function, file, number.parse().ok()))
}
