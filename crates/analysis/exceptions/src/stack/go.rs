//! Stacks of Go: a line with the function, and an indented line with its file.

use super::{library, new_cause, new_frame, push_frame, split_location};
use crate::{Cause, Language};

pub const GIN_RECOVERY: &str = " panic recovered:\n";

pub fn parse(text: &str) -> Option<(Language, Vec<Cause>)> {
    if !text.contains(".go:") && !text.starts_with("panic: ") {
        return None;
    }
    let mut cause = header(text);
    let mut previous = "";
    for line in text.lines() {
        // Only the first goroutine has failed.
        if !cause.frames.is_empty() && (line.starts_with("goroutine ") || line.starts_with("created by ")) {
            break;
        }
        let (file, number) = split_location(line.trim().split(" +0x").next().unwrap_or(""));
        if line.starts_with(['\t', ' ']) && file.ends_with(".go") && number.is_some() {
            let function = without_arguments(previous.trim());
            // The frames above `panic` belong to the handler that recovered from it.
            if function == "panic" {
                cause.frames.clear();
            }
            push_frame(&mut cause, new_frame(Language::Go, function, file, number));
        }
        previous = line;
    }
    (!cause.frames.is_empty() || text.starts_with("panic: ")).then(|| (Language::Go, vec![cause]))
}

/// Reads the report of Gin's recovery: the request, the value of the panic, and frames such as `/srv/shop.go:21 (0xa04dd1)`. The function
/// follows on an indented line if the sources are at hand.
pub fn parse_gin(text: &str) -> Option<(Language, Vec<Cause>)> {
    let lines = Vec::from_iter(text.split_once(GIN_RECOVERY)?.1.lines());
    let mut cause = None;
    for (at, line) in lines.iter().enumerate().skip(1) {
        let Some((file, number @ Some(_))) = line.split_once(" (0x").map(|(place, _)| split_location(place))
        else {
            continue;
        };
        let source = lines.get(at + 1).and_then(|next| next.strip_prefix('\t')?.split_once(": "));
        let mut frame = new_frame(Language::Go, source.map_or("", |(function, _)| function), file, number);
        // Functions lack their package here, but a path of the standard library begins with it.
        frame.is_library |= library::contains(Language::Go, file, file);
        push_frame(cause.get_or_insert_with(|| new_cause("panic", lines[at - 1])), frame);
    }
    Some((Language::Go, vec![cause?]))
}

fn header(text: &str) -> Cause {
    for line in text.lines().take(16) {
        for (marker, kind) in
            [("panic: ", "panic"), ("fatal error: ", "fatal error"), ("panic serving ", "panic")]
        {
            let Some((_, message)) = line.split_once(marker) else { continue };
            // The server of `net/http` names the client before the message.
            let skip_client = message.split_once(": ").filter(|_| marker.ends_with("serving "));
            let message = skip_client.map_or(message, |(_, message)| message);
            return new_cause(kind, message.split(" [recovered").next().unwrap_or(message));
        }
    }
    let has_sentence =
        !text.starts_with("goroutine ") && !text.lines().nth(1).is_some_and(|line| line.starts_with('\t'));
    new_cause(
        "",
        &if has_sentence { crate::message_of(text.lines().next().unwrap_or("")) } else { String::new() },
    )
}

/// Turns `main.(*Cart).Item(0xc000012345, 0x5)` into `main.(*Cart).Item`.
fn without_arguments(call: &str) -> &str {
    call.rsplit_once('(').filter(|_| call.ends_with(')')).map_or(call, |(function, _)| function)
}
