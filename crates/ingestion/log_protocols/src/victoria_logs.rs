//! The options of VictoriaLogs, each of which a sender can give as a parameter of the URL or as a header.

use wire::WireError;

/// Each parameter with its header.
const HEADERS: [(&str, &str); 6] = [
    ("_msg_field", "VL-Msg-Field"),
    ("_time_field", "VL-Time-Field"),
    ("_stream_fields", "VL-Stream-Fields"),
    ("ignore_fields", "VL-Ignore-Fields"),
    ("extra_fields", "VL-Extra-Fields"),
    ("debug", "VL-Debug"),
];

/// The header that stands for `parameter`. The parameter takes precedence.
pub fn header_of(parameter: &str) -> Option<&'static str> {
    HEADERS.iter().find(|(name, _)| *name == parameter).map(|(_, header)| *header)
}

/// Rejects the unsupported options that remove or add data. Ignoring one could store data that the sender
/// does not want stored. `option` returns the value of an option, given the name of its parameter.
///
/// # Errors
/// One of them is set.
pub fn reject_unsupported<'a>(option: &dyn Fn(&str) -> &'a str) -> Result<(), WireError> {
    let is_off =
        |value: &str| ["", "0", "f", "false", "no"].iter().any(|off| value.eq_ignore_ascii_case(off));
    let (name, fix) = if !option("ignore_fields").is_empty() {
        ("ignore_fields", "remove the fields with an ingest rule")
    } else if !option("extra_fields").is_empty() {
        ("extra_fields", "add the fields with an ingest rule")
    } else if !is_off(option("debug")) {
        ("debug", "remove it to store the lines")
    } else {
        return Ok(());
    };
    let header = header_of(name).unwrap_or_default();
    Err(WireError::invalid(format!("the parameter {name} and the header {header} are not supported; {fix}")))
}
