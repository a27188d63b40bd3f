//! Kinds of records, with the numbers of their fields in `opentelemetry-proto`.

/// A kind of records.
#[derive(Debug)]
pub struct Kind {
    /// Name in messages.
    pub name: &'static str,
    /// Number of the field with attributes.
    pub attributes: u32,
    /// Number of the field with a value of any type; 0 if there is none.
    pub value: u32,
    /// The fields that hold nested records, each with the kind of those records.
    pub inner: &'static [(u32, &'static Kind)],
    /// Whether the nested records are wrapped in a message with further fields, as the points of a metric
    /// are.
    pub is_inner_wrapped: bool,
    /// Index into [`POINTS`], whose kinds use different field numbers; 0 for all other kinds.
    pub form: usize,
}

const fn plain(name: &'static str, attributes: u32, form: usize) -> Kind {
    Kind { name, attributes, value: 0, inner: &[], is_inner_wrapped: false, form }
}

/// A resource.
pub static RESOURCE: Kind = plain("resource", 1, 0);
/// An instrumentation scope.
pub static SCOPE: Kind = plain("scope", 3, 0);
/// A log record.
pub static LOG: Kind = Kind { value: 5, ..plain("log record", 6, 0) };
/// A span.
pub static SPAN: Kind = Kind { inner: &[(11, &EVENT)], ..plain("span", 9, 0) };
/// An event of a span.
pub static EVENT: Kind = plain("event", 3, 0);
/// A metric. Its attributes are metadata, which have no other meaning.
pub static METRIC: Kind = Kind {
    inner: &[(5, &POINTS[0]), (7, &POINTS[0]), (9, &POINTS[1]), (10, &POINTS[2]), (11, &POINTS[3])],
    is_inner_wrapped: true,
    ..plain("metric", 12, 0)
};
/// Points of gauges and sums, of histograms, of exponential histograms, and of summaries.
pub static POINTS: [Kind; 4] = [
    plain("number point", 7, 0),
    plain("histogram point", 9, 1),
    plain("exponential point", 1, 2),
    plain("summary point", 7, 3),
];
