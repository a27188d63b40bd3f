//! The ways in which the agent differs from the Collector's log receivers and their operators, which Alloy
//! has too.
//!
//! Each row has a title, the original programs, the kinds of component that it concerns, and the text for the
//! user. `when` narrows it to the components whose settings are affected.

use super::{ALLOY_AND_COLLECTOR, Difference, Part};
use base::unit::ByteSize;

/// Size of the largest record of a log receiver.
const RECORD_BYTES_MAX: u64 = 16 << 20;

pub const ROWS: &[Difference] = &[
    Difference::new(
        "Labels of log receivers",
        ALLOY_AND_COLLECTOR,
        "job",
        "Records that go to an endpoint that ends in `/otlp`, with no processor but `batch` and `memory_limiter`, also get the resource \
         attributes `job`, and `filename`, `host` or `unit`, unless they have them. Their schema URL is `trefoil:labels`, so Trefoil \
         stores all resource attributes as labels.",
    )
    .when(|job, all| job.has("receiver") && all.iter().any(|client| client.is("client") && is_labelled(job, client))),
    Difference::new(
        "Positions without storage",
        ALLOY_AND_COLLECTOR,
        "filelog journald",
        "Positions are stored also without `storage`, so a restart neither repeats nor skips records. They are in the disk buffer, so \
         give `--data` a permanent directory.",
    )
    .when(|receiver, _| !receiver.has("storage"))
    .minor(),
    Difference::new(
        "Unusual files",
        ALLOY_AND_COLLECTOR,
        "filelog",
        "Two files with the same first bytes are both read. A truncated file is read from its start, also with `on_truncate: ignore`. \
         Binary files are not read. Byte order marks and leading zero bytes are removed, and a byte order mark overrides `encoding`.",
    )
    .minor(),
    Difference::new(
        "Files that are no longer selected",
        ALLOY_AND_COLLECTOR,
        "filelog",
        "A file that is already open stays open when it no longer meets `ordering_criteria` or `exclude_older_than`.",
    )
    .when(|receiver, _| receiver.has("ordering_criteria") || receiver.has("exclude_older_than")),
    Difference::new(
        "Compressed files",
        ALLOY_AND_COLLECTOR,
        "filelog",
        "Data that is appended to a compressed file is read only after a restart. With `compression: gzip`, plain files are read too.",
    )
    .when(|receiver, _| receiver.has("compression")),
    Difference::new(
        "Numbers of records",
        ALLOY_AND_COLLECTOR,
        "filelog",
        "`log.file.record_number` counts from the start of the file, also with `start_at: end`.",
    )
    .when(|receiver, _| receiver.has("include_file_record_number") && receiver.text("start_at") != "beginning"),
    Difference::new(
        "Size of records",
        ALLOY_AND_COLLECTOR,
        "filelog syslog",
        "A record has at most 16 MiB, whatever `max_log_size` says.",
    )
    .when(|receiver, _| {
        let size = |key| config::yaml::read::<ByteSize>(receiver.at(key).clone()).ok();
        ["max_log_size", "tcp.max_log_size"].into_iter().filter_map(size).any(|size| size.0 > RECORD_BYTES_MAX)
    }),
    Difference::new(
        "White space at the end of log records",
        ALLOY_AND_COLLECTOR,
        "filelog syslog",
        "The agent trims UTF-16 records after decoding them, where the original leaves their line break. It does not trim a syslog \
         message with an octet count. The original does, and then cannot parse it.",
    )
    .when(|receiver, _| receiver.text("encoding").starts_with("utf-16") || receiver.has("enable_octet_counting")),
    Difference::new(
        "Names of syslog peers",
        ALLOY_AND_COLLECTOR,
        "syslog",
        "`net.peer.name` and `net.host.name` come from `/etc/hosts`, or are the IP address. The agent makes no reverse DNS queries.",
    )
    .when(|receiver, _| receiver.has("tcp.add_attributes") || receiver.has("udp.add_attributes")),
    Difference::new(
        "Syslog connections",
        ALLOY_AND_COLLECTOR,
        "syslog",
        "A syslog port has at most 4,096 connections, and by default closes those that are idle for a day. A message that is too long \
         is split, and its connection stays open.",
    )
    .when(|receiver, _| receiver.has("tcp"))
    .minor(),
];

pub const OPERATORS: &[Difference] = &[
    Difference::new(
        "Times in expressions",
        ALLOY_AND_COLLECTOR,
        "filelog syslog journald",
        "In expressions, times are in UTC, durations are nanoseconds, and `now()` is the time at which the record was read.",
    )
    .when(|receiver, _| ["now()", "date(", "duration(", "timestamp.Format("].iter().any(|call| receiver.mentions(call))),
    Difference::new(
        "Syslog headers",
        ALLOY_AND_COLLECTOR,
        "syslog operator.syslog_parser",
        "The parser of syslog does not check the length and characters of header fields, and also sets the severity of a message \
         without a time.",
    )
    .minor(),
    Difference::new(
        "Formats of container runtimes",
        ALLOY_AND_COLLECTOR,
        "operator.container",
        "`container` reads both CRI formats with either `format: crio` or `format: containerd`.",
    )
    .when(|operator, _| matches!(operator.text("format"), "crio" | "containerd"))
    .minor(),
    Difference::new(
        "JSON arrays",
        ALLOY_AND_COLLECTOR,
        "operator.json_array_parser",
        "`json_array_parser` keeps fractions and nested arrays, and sorts the keys of nested objects.",
    ),
    Difference::new(
        "Missing CSV headers",
        ALLOY_AND_COLLECTOR,
        "operator.csv_parser",
        "`csv_parser` follows `on_error` if the attribute with the header is missing. The original drops the record.",
    )
    .when(|operator, _| operator.has("header_attribute")),
    Difference::new(
        "Invalid UTF-8",
        ALLOY_AND_COLLECTOR,
        "operator.regex_parser operator.regex_replace",
        "`regex_parser` and `regex_replace` turn invalid UTF-8 into U+FFFD.",
    )
    .minor(),
];

/// Whether the records of `job` go straight to `client`, and the client's OTLP URL ends in `/otlp`, as those
/// of Loki and Trefoil do.
fn is_labelled(job: &Part, client: &Part) -> bool {
    let url = client.text("otlp_url");
    let name = if client.has("name") { client.text("name") } else { url };
    let is_reached = match job.at("send_to") {
        serde_json::Value::Null => client.items("signals").iter().any(|signal| signal == "logs"),
        names => names.to_string().contains(&format!("\"{name}\"")),
    };
    url.ends_with("/otlp") && is_reached
}
