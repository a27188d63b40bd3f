//! Tracebacks that structlog's `dict_tracebacks` writes as JSON.

use crate::{TEXT_BYTES_MAX, cut};
use serde_json::Value;
use std::fmt::Write as _;

const FIELD: &str = "exception";
const CAUSE: &str = "\nThe above exception was the direct cause of the following exception:\n\n";
const CONTEXT: &str = "\nDuring handling of the above exception, another exception occurred:\n\n";

/// The traceback in a JSON line or in its `metadata`, as Python prints it.
pub(crate) fn traceback(line: &str, metadata: &[(&str, &str)]) -> Option<String> {
    let parse = |text: &str| {
        let text = Some(cut(text, TEXT_BYTES_MAX)).filter(|text| text.contains("\"exc_type\""))?;
        model::json::from_str::<Value>(text).ok()
    };
    let of_metadata = || parse(metadata.iter().find(|(name, _)| *name == FIELD)?.1);
    let chain =
        parse(line).and_then(|mut fields| fields.get_mut(FIELD).map(Value::take)).or_else(of_metadata)?;
    let mut text = String::new();
    // The outermost exception comes first.
    for (position, stack) in chain.as_array()?.iter().enumerate().rev() {
        push_stack(&mut text, stack)?;
        if position > 0 {
            text.push_str(if stack["is_cause"] == true { CAUSE } else { CONTEXT });
        }
    }
    Some(cut(&text, TEXT_BYTES_MAX).to_owned())
}

fn push_stack(text: &mut String, stack: &Value) -> Option<()> {
    text.push_str("Traceback (most recent call last):\n");
    for frame in stack["frames"].as_array()? {
        let [file, function, source] =
            ["filename", "name", "line"].map(|name| frame[name].as_str().unwrap_or(""));
        // A frame without a file is a placeholder for skipped frames.
        if !file.is_empty() {
            writeln!(text, "  File \"{file}\", line {}, in {function}", frame["lineno"]).ok()?;
        }
        if !source.is_empty() {
            writeln!(text, "    {source}").ok()?;
        }
    }
    writeln!(text, "{}: {}", stack["exc_type"].as_str()?, stack["exc_value"].as_str().unwrap_or("")).ok()
}
