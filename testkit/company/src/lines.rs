//! Log lines of all containers. One in a hundred is an error with a stack trace.

use crate::topology::{self, CONTAINERS, Pod, SERVICES, host_name, namespace, service_name};
use crate::{Company, Day, Push};
use base::unit::SECOND_NS;
use model::{Labels, RowRef};
use std::collections::BTreeMap;

const LINES_PER_REQUEST: usize = 10_000;

/// One of this many lines of a service's own container is an error. Sidecars write the other two thirds of all lines.
const LINES_PER_ERROR: u64 = 33;

/// Type and message of the exceptions of each service.
const EXCEPTIONS: [(&str, &str); 5] = [
    ("PoolTimeoutError", "no connection is free"),
    ("ValidationError", "the quantity is negative"),
    ("ConflictError", "the row was changed by another request"),
    ("UpstreamError", "the upstream closed the connection"),
    ("DecodeError", "the body ends too early"),
];

/// A log line, before its text is made.
#[derive(Clone, Copy, Debug)]
pub struct Line {
    pub time_ns: i64,
    /// Position among the pods of its day.
    pub pod: usize,
    day: Day,
    container: usize,
    random: u64,
}

impl Line {
    pub fn service(&self) -> usize {
        self.pod % SERVICES
    }

    /// Whether the service wrote it, and not a sidecar.
    pub fn is_of_service(&self) -> bool {
        self.container == 0
    }

    /// Type and message of its exception. Each type is one group of errors in each service.
    pub fn exception(&self) -> Option<(&'static str, &'static str)> {
        let is_error = self.is_of_service() && self.random.is_multiple_of(LINES_PER_ERROR);
        is_error.then(|| EXCEPTIONS[(self.random >> 32) as usize % EXCEPTIONS.len()])
    }
}

impl Company {
    /// Number of the streams that get lines at one time.
    pub fn active_streams(&self) -> usize {
        self.scale.pods * CONTAINERS.len()
    }

    /// The lines of `day`, oldest first. The streams take turns.
    pub fn lines(&self, day: Day) -> impl Iterator<Item = Line> {
        day.spread(self.scale.lines_per_day).map(move |(number, time_ns)| self.line(day, number, time_ns))
    }

    /// Size of the texts of a whole day.
    pub fn line_bytes_per_day(&self) -> usize {
        self.lines(self.day(1)).map(|line| self.text(&line).len()).sum()
    }

    pub(crate) fn line_of_every_stream(&self, day: Day, time_s: i64) -> impl Iterator<Item = Line> {
        (0..self.active_streams()).map(move |number| self.line(day, number, time_s * SECOND_NS))
    }

    fn line(&self, day: Day, number: usize, time_ns: i64) -> Line {
        let pod = number / CONTAINERS.len() % self.scale.pods;
        let container = number % CONTAINERS.len();
        Line { time_ns, pod, day, container, random: self.random(&[day.age as u64, number as u64]) }
    }

    /// Requests in Loki's protobuf. All `lines` are of one day.
    pub(crate) fn line_pushes(&self, mut lines: impl Iterator<Item = Line>) -> impl Iterator<Item = Push> {
        std::iter::from_fn(move || {
            let mut streams = BTreeMap::<_, (Labels, Vec<_>)>::new();
            let mut rows = 0;
            for line in lines.by_ref().take(LINES_PER_REQUEST) {
                let new_stream = || (labels(&self.pod(line.day, line.pod), line.container), Vec::new());
                let (_, texts) = streams.entry((line.pod, line.container)).or_insert_with(new_stream);
                texts.push((line.time_ns, self.text(&line)));
                rows += 1;
            }
            let no_metadata = model::LabelsRef::EMPTY;
            let streams = streams.values().map(|(labels, texts)| {
                let rows = texts.iter().map(|(ts_ns, text)| RowRef {
                    ts_ns: *ts_ns,
                    body: text.as_bytes(),
                    metadata: no_metadata,
                });
                (labels.as_ref(), rows.collect())
            });
            let body = wire::loki::encode::push_body(&streams.collect::<Vec<_>>());
            (rows > 0).then_some(Push { path: "/loki/api/v1/push", body, rows })
        })
    }

    fn text(&self, line: &Line) -> String {
        let service = service_name(line.service());
        let random = line.random;
        let (method, path) = topology::route((random >> 8) as usize % self.scale.routes);
        let duration_ms = (random >> 16) % 160;
        let user = (random >> 24) % 50_000;
        let bytes = (random >> 40) % 9000;
        match (line.container, line.exception()) {
            (0, Some((kind, message))) => format!(
                r#"{{"level":"error","logger":"{service}","msg":"request failed","path":"{path}","user_id":"u{user}","stack_trace":"{}"}}"#,
                stack_trace(line.service(), kind, message)
            ),
            (0, None) => format!(
                r#"{{"level":"info","logger":"{service}","msg":"request handled","method":"{method}","path":"{path}","status":200,"duration_ms":{duration_ms},"user_id":"u{user}","request_id":"{random:016x}"}}"#
            ),
            (1, _) => format!(
                r#"{{"level":"info","method":"{method}","path":"{path}","protocol":"HTTP/2","response_code":200,"bytes_sent":{bytes},"duration":{duration_ms},"x_request_id":"{random:016x}"}}"#
            ),
            _ => format!(
                r#"{{"level":"debug","caller":"reloader.go:412","msg":"configuration is unchanged","took_ms":{duration_ms}}}"#
            ),
        }
    }
}

fn labels(pod: &Pod, container: usize) -> Labels {
    Labels::from_pairs([
        ("cluster", "production"),
        ("container", CONTAINERS[container]),
        ("namespace", namespace(pod.service)),
        ("node", &host_name(pod.host)),
        ("pod", &pod.name),
        ("service_name", &service_name(pod.service)),
        ("service_version", &pod.version),
    ])
}

/// A stack trace of Python or of Node, escaped for a JSON string.
fn stack_trace(service: usize, kind: &str, message: &str) -> String {
    let team = namespace(service);
    let lines = if service.is_multiple_of(2) {
        vec![
            "Traceback (most recent call last):".to_owned(),
            r#"  File \"/usr/lib/python3.13/site-packages/flask/app.py\", line 917, in full_dispatch_request"#.to_owned(),
            "    rv = self.dispatch_request()".to_owned(),
            format!(r#"  File \"/app/{team}/routes.py\", line 41, in handle"#),
            "    return repository.save(request.json)".to_owned(),
            format!(r#"  File \"/app/{team}/repository.py\", line 88, in save"#),
            format!("    raise {kind}(reason)"),
            format!("{kind}: {message}"),
        ]
    } else {
        vec![
            format!("{kind}: {message}"),
            format!("    at save (/app/src/{team}/repository.js:27:31)"),
            format!("    at handle (/app/src/{team}/routes.js:54:22)"),
            "    at Layer.handleRequest (/app/node_modules/router/lib/layer.js:152:17)".to_owned(),
        ]
    };
    lines.join(r"\n")
}
