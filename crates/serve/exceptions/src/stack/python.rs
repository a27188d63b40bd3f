//! Tracebacks of Python. They have the root cause first, the innermost call last, and the type after the frames.

use super::{CHAIN_MAX, FRAMES_MAX, new_cause, new_frame, split_header};
use crate::{Cause, Frame, Language};
use std::collections::VecDeque;

const START: &str = "Traceback (most recent call last):";

pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    let text = &text[text.find(START)?..];
    let (mut chain, mut frames) = (Vec::new(), VecDeque::new());
    let mut frame_indent = 0;
    for line in text.lines() {
        // Exception groups draw a margin.
        let line = line.trim_start().strip_prefix("| ").unwrap_or(line);
        let indent = line.len() - line.trim_start().len();
        if let Some(frame) = parse_frame(line.trim()) {
            frames.truncate(FRAMES_MAX - 1);
            frames.push_front(frame);
            frame_indent = indent;
        } else if !frames.is_empty()
            && indent < frame_indent.max(1)
            && let Some((kind, message)) = split_header(line)
        {
            if chain.len() == CHAIN_MAX {
                chain.pop();
            }
            chain.push(Cause { frames: std::mem::take(&mut frames).into(), ..new_cause(kind, message) });
        }
    }
    if !frames.is_empty() {
        chain.push(Cause { frames: frames.into(), ..Cause::default() });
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
