//! Queries, with the numbers of results that they must have. They go over all days unless their names say otherwise.

use crate::copies::{
    Day, ID_DIGITS, id_of_day, name_of_day, order_prefix, order_start, parse_id, trace_of_day,
};
use base::unit::{DAY_NS, SECOND_NS};
use model::{RowRef, Signal};
use std::ops::RangeInclusive;

/// Different ids or names that are queried.
const VARIANTS: usize = 24;
/// Any number of results but none.
const SOME: RangeInclusive<usize> = 1..=usize::MAX;

pub struct Request {
    pub path: String,
    pub parameters: Vec<(&'static str, String)>,
    /// JSON pointer to the results.
    pub list: &'static str,
    pub results: RangeInclusive<usize>,
}

pub struct Question {
    pub name: &'static str,
    pub variants: Vec<Request>,
}

/// Time range of a query in Unix seconds.
#[derive(Clone, Copy)]
pub struct Period {
    start: i64,
    end: i64,
}

impl Period {
    /// The time of `length_ns` that ends with the row at `last_ns`.
    pub fn until(last_ns: i64, length_ns: i64) -> Self {
        Self { start: (last_ns - length_ns) / SECOND_NS, end: last_ns / SECOND_NS + 1 }
    }

    fn request(self, path: &str, parameter: (&'static str, &str), list: &'static str) -> Request {
        let step = (self.end - self.start) / 96;
        let numbers = [("start", self.start), ("end", self.end), ("step", step)];
        let mut parameters = numbers.map(|(name, number)| (name, number.to_string())).to_vec();
        parameters.push((parameter.0, parameter.1.to_owned()));
        Request { path: path.to_owned(), parameters, list, results: SOME }
    }

    pub fn logql(self, query: &str) -> Request {
        self.request("loki/api/v1/query_range", ("query", query), "/data/result")
    }

    pub fn promql(self, query: &str) -> Request {
        self.request("api/v1/query_range", ("query", query), "/data/result")
    }

    pub fn search(self, query: &str) -> Request {
        self.request("tempo/api/search", ("q", query), "/traces")
    }

    pub fn span_metrics(self, query: &str) -> Request {
        self.request("tempo/api/metrics/query_range", ("q", query), "/series")
    }
}

impl Request {
    fn exactly(self, results: usize) -> Self {
        Self { results: results..=results, ..self }
    }
}

fn single(name: &'static str, request: Request) -> Question {
    Question { name, variants: vec![request] }
}

/// A query for each of some `values`, which are spread over the `days`.
fn each<T: Copy>(
    name: &'static str,
    values: &[T],
    days: usize,
    request: impl Fn(T, usize) -> Request,
) -> Question {
    // The steps are prime, so that neighbours are far apart.
    let variants = (1..=VARIANTS).map(|at| request(values[at * 104_729 % values.len()], at * 37 % days));
    Question { name, variants: variants.collect() }
}

fn ids<'d>(day: &'d Day, digits: impl Fn(RowRef<'d>) -> Option<&'d [u8]>) -> Vec<u64> {
    day.rows().filter_map(|row| parse_id(digits(row)?)).collect()
}

/// The queries for `days` copies of `day`.
pub fn all(signal: Signal, day: &Day, days: usize) -> Vec<Question> {
    let all = Period::until(day.end_ns, days as i64 * DAY_NS);
    let last = Period::until(day.end_ns, DAY_NS);
    match signal {
        Signal::Line => of_lines(day, days, all, last),
        Signal::Sample => of_samples(day, days, all),
        Signal::Span => of_spans(day, days, all, last),
    }
}

fn of_lines(day: &Day, days: usize, all: Period, last: Period) -> Vec<Question> {
    let field = memchr::memmem::Finder::new("request_id=");
    let in_text =
        ids(day, |row| row.body.get(field.find(row.body)? + field.needle().len()..)?.get(..ID_DIGITS));
    let in_metadata = ids(day, |row| Some(row.metadata.get("trace_id")?.as_bytes()));
    let order = |row: RowRef<'_>| -> Option<u64> {
        str::from_utf8(&row.body[order_start(row.body)?..]).ok()?.lines().next()?.parse().ok()
    };
    let orders: Vec<u64> = day.rows().filter_map(order).collect();
    let lines = |filter: String| all.logql(&format!("{{kind=~\".+\"}} {filter}"));
    vec![
        each("a request id in the text", &in_text, days, |id, day| {
            lines(format!("|= \"{:016x}\"", id_of_day(id, day))).exactly(1)
        }),
        each("a request id as a field", &in_text, days, |id, day| {
            lines(format!("| logfmt | request_id=\"{:016x}\"", id_of_day(id, day))).exactly(1)
        }),
        each("an order number as a word", &orders, days, |order, day| {
            lines(format!("|~ `\\b{}{order}\\b`", order_prefix(day)))
        }),
        each("a trace id in metadata", &in_metadata, days, |id, day| {
            lines(format!("| trace_id=\"{:016x}\"", id_of_day(id, day))).exactly(1)
        }),
        single("a rare word", lines(format!("|= \"{}\"", day.rare_word))),
        each("a pod that came and went", &Vec::from_iter(100..1000), days, |pod, day| {
            all.logql(&format!("{{pod=\"{}\"}}", name_of_day(&format!("pod-{pod}"), day)))
        }),
        single("newest 100 lines of an app", all.logql("{app=\"json-1\"}")),
        single(
            "errors in the last day",
            last.logql("sum(count_over_time({app=\"json-1\"} | json | status >= 500 [15m]))"),
        ),
        single(
            "values of a label",
            all.request("loki/api/v1/label/app/values", ("query", ""), "/data").exactly(40),
        ),
    ]
}

fn of_samples(day: &Day, days: usize, all: Period) -> Vec<Question> {
    let up = |target: usize, day| {
        format!("up{{instance=\"{}\"}}", name_of_day(&format!("10.0.0.{target}:9100"), day))
    };
    let targets = Vec::from_iter(0..5);
    let recent = Period::until(day.end_ns, 1800 * SECOND_NS);
    vec![
        each("a series that came and went", &targets, days, |target, day| {
            all.request("api/v1/series", ("match[]", &up(target, day)), "/data").exactly(1)
        }),
        each("its samples", &targets, days, |target, day| {
            all.promql(&format!("count_over_time({}[26h])", up(target, day))).exactly(1)
        }),
        single(
            "rate by job in the last half hour",
            recent.promql("sum by (job) (rate(http_requests_total[5m]))").exactly(4),
        ),
        single(
            "names of metrics",
            all.request("api/v1/label/__name__/values", ("limit", "0"), "/data").exactly(12),
        ),
    ]
}

/// Traces by their ids, without a time.
pub fn trace_by_id(day: &Day, days: usize) -> Question {
    let traces: Vec<_> = day.rows().filter_map(|row| model::span::trace_id_of(row.body)).collect();
    each("a trace by id", &traces, days, |id, day| Request {
        path: format!("tempo/api/traces/{}", base::hex::encode(&trace_of_day(id, day))),
        parameters: Vec::new(),
        list: "/batches",
        results: bench::shop::CALLS.len()..=bench::shop::CALLS.len(),
    })
}

fn of_spans(day: &Day, days: usize, all: Period, last: Period) -> Vec<Question> {
    let requests = ids(day, |row| Some(row.metadata.get("request.id")?.as_bytes()));
    let tickets = day.rows().filter(|row| row.metadata.get("customer.ticket").is_some()).count();
    vec![
        trace_by_id(day, days),
        each("a request id in an attribute", &requests, days, |id, day| {
            all.search(&format!("{{ span.request.id = \"{:016x}\" }}", id_of_day(id, day))).exactly(1)
        }),
        single("a rare attribute", all.search("{ span.customer.ticket = \"T-1\" }").exactly(tickets.min(20))),
        single(
            "errors of a service",
            all.search("{ resource.service.name = \"payment\" && status = error }"),
        ),
        single("a structural operator", all.search("{ name = \"PlaceOrder\" } >> { status = error }")),
        single("rate by service in the last day", last.span_metrics("{} | rate() by(resource.service.name)")),
    ]
}
