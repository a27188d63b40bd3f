//! The names that loggers and shippers give to the fields of a log record. The mapping of documents and points, level detection, error
//! tracking and the agent all read this table.
//!
//! Names are spelt as their senders write them, with dots between nested objects. Earlier names take precedence.

/// The set of readers that look for a field name. A name that often means something else is not used by all
/// readers.
#[derive(Clone, Copy, Debug)]
pub struct Readers(u8);

/// Selects the names for mapping documents from `_bulk`, JSON lines and Splunk HEC. These names are the
/// defaults of the `document_*` limits.
pub const DOCUMENTS: Readers = Readers(1);
/// Selects the names for mapping InfluxDB points, which are mostly measurements rather than log records.
pub const POINTS: Readers = Readers(2);
/// Selects the names for level detection and error tracking, which read the text and the structured metadata
/// of any log line without changing them.
pub const LINES: Readers = Readers(4);
/// Selects the names that the agent reads when it decides which log lines to hold back or drop.
pub const AGENT: Readers = Readers(8);
/// Selects the names of the labels and structured metadata in which joins and searches expect an id.
pub const ID_LABELS: Readers = Readers(64);
/// Selects the names for the time of a line that applications also use for their own data. They count only where the place of the
/// time is learned from many lines of a file.
pub const FILES: Readers = Readers(16);
/// Selects the names for the time of a line that also count in nested objects, as in exports and Windows events.
pub const NESTED: Readers = Readers(32);

const ALL: Readers = SERVER.and(AGENT);
const SERVER: Readers = DOCUMENTS.and(POINTS).and(LINES);

impl Readers {
    /// Returns the union of both sets.
    #[must_use]
    pub const fn and(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

/// The alternative names of one field, each with the readers that use it.
#[derive(Clone, Copy, Debug)]
pub struct Field(&'static [(&'static str, Readers)]);

impl Field {
    /// The names that `reader` looks for.
    pub fn names(self, reader: Readers) -> impl Iterator<Item = &'static str> + Clone {
        self.0.iter().filter(move |(_, readers)| readers.0 & reader.0 != 0).map(|(name, _)| *name)
    }

    /// [`Self::names`] for a constant.
    ///
    /// # Panics
    /// If `reader` has not exactly `N` names, which fails the compilation of the constant.
    pub const fn name_array<const N: usize>(self, reader: Readers) -> [&'static str; N] {
        let mut names = [""; N];
        let mut count = 0;
        let mut rest = self.0;
        while let [(name, readers), others @ ..] = rest {
            if readers.0 & reader.0 != 0 {
                names[count] = *name;
                count += 1;
            }
            rest = others;
        }
        assert!(count == N);
        names
    }
}

/// The message of a record.
pub const MESSAGE: Field = Field(&[
    ("message", ALL),
    ("msg", ALL),
    ("@m", ALL),
    ("@message", ALL),
    ("RenderedMessage", ALL),
    // Serilog's message templates do not contain the values, so these names are not used to map documents, which stay whole.
    ("@mt", LINES),
    ("MessageTemplate", LINES),
    ("short_message", ALL),
    // Loguru and structlog use these names. Other senders put the type of a record in `event`.
    ("record.message", LINES),
    ("event", LINES),
    ("log", ALL),
    ("_msg", DOCUMENTS),
    ("MESSAGE", DOCUMENTS.and(POINTS)),
    ("Message", DOCUMENTS),
    ("body", DOCUMENTS.and(LINES)),
    ("Body", DOCUMENTS),
    ("body.text", DOCUMENTS),
    // Docker's Splunk driver has the message in `line`. In an ordinary log line, that field is a source code line number.
    ("line", DOCUMENTS),
    ("message.msg", DOCUMENTS),
    ("text", LINES),
]);

/// The seconds of a record's time in Log4j's JSON layout, which has the nanoseconds in a separate field.
pub const LOG4J_SECONDS: &str = "instant.epochSecond";
/// The nanoseconds within the second of a record in Log4j's JSON layout.
pub const LOG4J_NANOSECONDS: &str = "instant.nanoOfSecond";

/// Names of [`TIME`] that also hold other dates, or local times. They count only if their value is plausible.
pub const UNCERTAIN_TIMES: [&str; 3] = ["Timestamp", "datetime", "asctime"];

/// The time of a record.
pub const TIME: Field = Field(&[
    ("@timestamp", ALL.and(NESTED)),
    ("_time", ALL.and(NESTED)),
    ("timestamp", ALL.and(NESTED)),
    ("time", ALL.and(NESTED)),
    ("ts", ALL.and(NESTED)),
    ("timereported", ALL),
    // Fluent Bit sends the time under this name. In a file it is more often data, so it ranks lower there.
    ("date", DOCUMENTS),
    ("@t", ALL.and(NESTED)),
    ("t", LINES),
    ("Timestamp", ALL),
    ("datetime", ALL),
    ("date", FILES),
    ("eventTime", FILES),
    ("event_time", FILES),
    ("timeMillis", ALL),
    (LOG4J_SECONDS, DOCUMENTS),
    ("record.time.timestamp", DOCUMENTS),
    ("ISODATE", ALL),
    // Python writes `asctime` without a time zone, so any other field of a document takes precedence.
    ("asctime", ALL),
    ("log_time", LINES),
    ("logTime", LINES),
    ("timestampMs", LINES),
    ("instant", LINES),
    ("TimeCreated", LINES.and(NESTED)),
    ("TimeGenerated", LINES),
    ("SystemTime", LINES.and(NESTED)),
    ("__REALTIME_TIMESTAMP", LINES),
    ("EdgeStartTimestamp", LINES),
    ("requestReceivedTimestamp", LINES),
    ("creationTime", FILES),
    ("published", FILES),
    ("created_at", FILES),
    ("createdAt", FILES),
    ("start_time", FILES),
    ("time_iso8601", LINES),
    ("time_local", LINES),
    ("msec", LINES),
]);

/// The default of `log_level_fields`, which is the same as in Loki. Grafana reads this list from the server.
pub const LEVEL: Field = Field(&[
    ("level", ALL),
    ("LEVEL", ALL),
    ("Level", ALL),
    ("log.level", ALL),
    ("severity", ALL),
    ("SEVERITY", ALL),
    ("Severity", ALL),
    ("SeverityText", ALL),
    ("lvl", ALL),
    ("LVL", ALL),
    ("Lvl", ALL),
    ("severity_text", ALL),
    ("Severity_Text", ALL),
    ("SEVERITY_TEXT", ALL),
]);

/// Fields that are tried after the ones in `log_level_fields`. They count only if their value is a known
/// level.
pub const OTHER_LEVEL: Field = Field(&[
    ("levelname", ALL),
    ("level_name", ALL),
    ("loglevel", ALL),
    ("log_level", SERVER),
    ("@l", ALL),
    ("@level", ALL),
    ("record.level.name", ALL),
    ("levelno", SERVER),
    ("priority", DOCUMENTS),
    ("PRIORITY", SERVER),
    ("log.syslog.severity.name", SERVER),
]);

/// Names of the labels and structured metadata that queries use to filter by level.
pub const LEVEL_LABELS: [&str; 4] = ["detected_level", "level", "severity", "severity_text"];

/// The field in which Docker's Splunk driver names the container. Other shippers put file names or process
/// ids in this field.
pub const DOCKER_TAG: &str = "tag";

/// The fields that name the service. Their values become a label, so the list must not include fields that often hold ids.
pub const SERVICE: Field = Field(&[
    ("service.name", ALL),
    ("service_name", ALL),
    ("resource.attributes.service.name", DOCUMENTS),
    ("service", ALL),
    ("app", ALL),
    ("application", DOCUMENTS),
    ("app_name", DOCUMENTS),
    ("appname", ALL),
    ("kubernetes.labels.app", DOCUMENTS),
    ("kubernetes.container_name", DOCUMENTS),
    ("kubernetes.container.name", DOCUMENTS),
    ("container_name", DOCUMENTS),
    ("programname", DOCUMENTS),
    ("program", DOCUMENTS),
    ("PROGRAM", DOCUMENTS),
    ("SYSLOG_IDENTIFIER", DOCUMENTS),
    ("_sourcetype", DOCUMENTS),
    ("_index", DOCUMENTS),
    (DOCKER_TAG, DOCUMENTS),
]);

/// The fields that become other labels, each as `field` or `label=field`.
pub const LABELS: Field = Field(&[
    ("index=_index", DOCUMENTS),
    ("sourcetype=_sourcetype", DOCUMENTS),
    ("host=_host", DOCUMENTS),
    ("host=host.name", DOCUMENTS),
    ("host=hostname", DOCUMENTS),
    ("host=fromhost", DOCUMENTS),
    ("host=HOST", DOCUMENTS),
    // In access logs `host` is a header that the client chooses, and each value would be a stream.
    ("host", POINTS),
    ("namespace=kubernetes.namespace_name", DOCUMENTS),
    ("namespace=kubernetes.namespace", DOCUMENTS),
    ("namespace", POINTS),
    ("cluster", POINTS),
    ("env", POINTS),
    ("environment", POINTS),
    ("job", POINTS),
]);

/// The id of the trace in which a record was written.
pub const TRACE_ID: Field = Field(&[
    ("trace_id", ALL.and(ID_LABELS)),
    ("trace.id", ALL),
    ("traceId", ALL.and(ID_LABELS)),
    ("traceID", ALL.and(ID_LABELS)),
    ("TraceId", ALL.and(ID_LABELS)),
    ("traceid", ALL.and(ID_LABELS)),
    ("otelTraceID", ALL),
    // In the text of a line, this field is often a stack trace.
    ("trace", ID_LABELS),
]);

/// The id of the span in which a record was written.
pub const SPAN_ID: Field = Field(&[
    ("span_id", ALL.and(ID_LABELS)),
    ("span.id", ALL),
    ("spanId", ALL.and(ID_LABELS)),
    ("spanID", ALL.and(ID_LABELS)),
    ("SpanId", ALL.and(ID_LABELS)),
    ("spanid", ALL.and(ID_LABELS)),
    ("otelSpanID", ALL),
]);

// The order of names in the next three fields affects error fingerprints, which are the keys of stored error
// states. Add names only at the end.

/// The text of an error, which may also be a whole stack trace.
pub const ERROR: Field = Field(&[
    ("exception.message", ALL),
    ("error.message", ALL),
    ("err.message", ALL),
    ("error", ALL),
    ("err", ALL),
    ("exception", ALL),
    ("fields.error", ALL),
    ("thrown.message", ALL),
    ("context.exception.message", ALL),
]);

/// The class of an exception in Monolog's records.
pub const MONOLOG_TYPE: &str = "context.exception.class";

/// The type or class of an exception.
pub const ERROR_TYPE: Field = Field(&[
    ("exception.type", ALL),
    ("exception.class", ALL),
    ("error.type", ALL),
    ("error.kind", ALL),
    ("err.type", ALL),
    ("error.name", ALL),
    ("err.name", ALL),
    ("thrown.name", ALL),
    (MONOLOG_TYPE, ALL),
]);

/// The field in which Log4j's JSON layout has an array of frames.
pub const LOG4J_FRAMES: &str = "thrown.extendedStackTrace";

/// The stack trace of an exception.
pub const STACK_TRACE: Field = Field(&[
    ("exception.stacktrace", ALL),
    ("stack_trace", ALL),
    ("stacktrace", ALL),
    ("error.stack_trace", ALL),
    ("error.stacktrace", ALL),
    ("error.stack", ALL),
    ("err.stack", ALL),
    ("exc_info", ALL),
    ("exc_text", ALL),
    ("traceback", ALL),
    ("stack", ALL),
    ("throwable", ALL),
    ("backtrace", ALL),
    ("errorVerbose", ALL),
    ("@x", ALL),
    (LOG4J_FRAMES, ALL),
    ("context.exception.trace", ALL),
]);

/// Whether `found` equals `name` from this table, ignoring case and flattening: `err_stack` matches
/// `err.stack`, and `_x` matches `@x`.
pub fn is_named(found: &str, name: &str) -> bool {
    let is_same = |(found, wanted): (u8, u8)| {
        found.eq_ignore_ascii_case(&wanted)
            || (matches!(found, b'_' | b'.' | b'-') && !wanted.is_ascii_alphanumeric())
    };
    found.len() == name.len() && found.bytes().zip(name.bytes()).all(is_same)
}
