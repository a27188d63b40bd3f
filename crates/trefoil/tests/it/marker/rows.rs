//! The lines, samples and spans of a customer of the service `shop`, whose calls to the service `bank` fail.

use super::caller::Call;
use crate::harness::now_ns;
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use serde_json::{Value, json};

/// Failed requests of each customer.
const FAILURES: i64 = 12;

/// A person whose data is in all signals.
pub struct Customer {
    /// Tells the times and the ids of traces of customers apart.
    pub number: i64,
    /// The marker that requests name.
    pub id: String,
    /// A marker that is only in rows that also have the id. No request names it, so whatever has it has copied a row.
    pub mailbox: String,
}

impl Customer {
    /// `name` consists of letters.
    pub fn new(number: i64, name: &str) -> Self {
        Self { number, id: format!("{name}qzid"), mailbox: format!("{name}qzbox") }
    }

    fn email(&self) -> String {
        format!("{}@example.org", self.mailbox)
    }

    pub fn trace_id(&self, failure: i64) -> String {
        format!("{:016x}{:016x}", self.number, failure + 1)
    }

    /// The pushes of all signals.
    pub fn pushes(&self) -> [Call; 3] {
        let times = || (0..FAILURES).map(|failure| now_ns() - (FAILURES - failure) * SECOND_NS + self.number);
        let spans: Vec<_> = (0..).zip(times()).flat_map(|(failure, ns)| self.trace(failure, ns)).collect();
        [
            Call::post("/loki/api/v1/push", &json!({"streams": self.streams(&times().collect::<Vec<_>>())})),
            Call::post(
                "/v1/metrics",
                &json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": self.metrics()}]}]}),
            ),
            Call::post("/v1/traces", &json!({"resourceSpans": spans})),
        ]
    }

    /// Each stream has the id in another part of its lines.
    fn streams(&self, times_ns: &[i64]) -> Vec<Value> {
        let id = &self.id;
        let email = self.email();
        let exception = format!(
            "ERROR java.lang.IllegalStateException: payment failed for user={id} mail={email}\n\
             \tat shop.Checkout.pay(Checkout.java:7)"
        );
        let fields = json!({"level": "error", "msg": "payment failed", "user": id, "mail": email});
        let lines = [
            (
                json!({"part": "text"}),
                format!("level=error msg=\"payment failed\" user={id} mail={email}"),
                json!({}),
            ),
            (json!({"part": "field"}), fields.to_string(), json!({})),
            (
                json!({"part": "label", "user": id, "mail": email}),
                "level=error payment failed".to_owned(),
                json!({}),
            ),
            (
                json!({"part": "metadata"}),
                format!("level=error payment failed for {email}"),
                json!({"user": id}),
            ),
            (json!({"part": "exception"}), exception, json!({"trace_id": self.trace_id(0)})),
        ];
        let stream = |(mut labels, line, metadata): (Value, String, Value)| {
            labels["app"] = "shop".into();
            let values = times_ns.iter().map(|ns| json!([ns.to_string(), line, metadata]));
            json!({"stream": labels, "values": values.collect::<Value>()})
        };
        lines.map(stream).into()
    }

    /// A gauge, and a counter whose deltas the server adds up.
    fn metrics(&self) -> Value {
        let time = (now_ns() - SECOND_NS).to_string();
        let email = self.email();
        let exemplar = json!({
            "timeUnixNano": time, "asDouble": 1, "traceId": self.trace_id(0),
            "filteredAttributes": attributes(&[("user", &self.id), ("mail", &email)]),
        });
        let labels = attributes(&[("app", "shop"), ("user", &self.id)]);
        let point =
            json!({"timeUnixNano": time, "asDouble": 1, "attributes": labels, "exemplars": [exemplar]});
        let deltas = json!({"dataPoints": [point], "aggregationTemporality": 1, "isMonotonic": true});
        json!([{"name": "logins", "gauge": {"dataPoints": [point]}}, {"name": "purchases", "sum": deltas}])
    }

    /// A request to the shop, its call of the bank, and the bank's part of that call.
    fn trace(&self, failure: i64, start_ns: i64) -> Vec<Value> {
        let server = 2;
        let client = 3;
        let email = self.email();
        let message = format!("payment failed for user={} mail={email}", self.id);
        let exception = attributes(&[("exception.type", "PaymentError"), ("exception.message", &message)]);
        let span = |(parent, (service, kind)): (usize, (&str, i32))| {
            let span = json!({
                "traceId": self.trace_id(failure), "spanId": format!("{:016x}", parent + 1), "kind": kind, "name": "pay",
                "parentSpanId": if parent == 0 { String::new() } else { format!("{parent:016x}") },
                "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": (start_ns + 20 * MS_NS).to_string(),
                "attributes": attributes(&[("user.id", &self.id), ("mail", &email)]),
                "status": {"code": 2, "message": message},
                "events": [{"timeUnixNano": start_ns.to_string(), "name": "exception", "attributes": exception}],
            });
            json!({"resource": {"attributes": attributes(&[("service.name", service)])}, "scopeSpans": [{"spans": [span]}]})
        };
        [("shop", server), ("shop", client), ("bank", server)].into_iter().enumerate().map(span).collect()
    }

    /// The selections with which `docs/guide/manage/delete.md` deletes a user, each with its signal.
    pub fn selections(&self) -> [(&'static str, String); 5] {
        let id = &self.id;
        [
            ("logs", format!(r#"{{service_name=~".+"}} |~ `\buser"?\s*[=:]\s*"?{id}\b`"#)),
            ("logs", format!(r#"{{service_name=~".+"}} | user="{id}""#)),
            ("metrics", format!(r#"{{user="{id}"}}"#)),
            // The label that span metrics make of the attribute.
            ("metrics", format!(r#"{{user_id="{id}"}}"#)),
            ("traces", format!(r#"{{ span.user.id = "{id}" }}"#)),
        ]
    }
}

/// Half an hour without failures, against which the diagnosis and the list of errors find something new.
pub fn calm_past() -> Call {
    let line = |age: i64| json!([(now_ns() - age * MINUTE_NS / 4).to_string(), "level=info order paid"]);
    let values: Value = (4..120).rev().map(line).collect();
    Call::post(
        "/loki/api/v1/push",
        &json!({"streams": [{"stream": {"app": "shop", "part": "text"}, "values": values}]}),
    )
}

pub fn attributes(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect()
}
