//! The rules that are measured.

use serde_json::{Value, json};

/// Rules for one server.
pub struct Case {
    pub name: &'static str,
    pub rules: Vec<Value>,
}

fn case(name: &'static str, signal: &str, rules: impl IntoIterator<Item = (String, Value)>) -> Case {
    let rules = rules.into_iter().enumerate().map(|(at, (selector, mut rule))| {
        rule["name"] = json!(format!("rule-{at}"));
        rule["signal"] = json!(signal);
        rule["selector"] = json!(selector);
        rule
    });
    Case { name, rules: rules.collect() }
}

fn relabel() -> Value {
    json!({"action": "relabel", "relabel_configs": [{"target_label": "team", "replacement": "shop"}]})
}

/// Sets of ten rules that select by label. The first matches nothing, so that no dropped rows pay for the selectors.
pub fn by_label(signal: &str) -> Vec<Case> {
    let drop = json!({"action": "drop"});
    let (label, matching) = match signal {
        "logs" => ("app", vec![(r#"{pod="pod-15"}"#, drop.clone()), (r#"{node="node-3"}"#, relabel())]),
        "metrics" => (
            "__name__",
            vec![
                (r#"{mode="steal", cpu="7"}"#, drop.clone()),
                (r#"{__name__=~"http_requests_.*"}"#, relabel()),
            ],
        ),
        _ => ("resource.service.name", vec![(r#"{resource.service.name="shipping"}"#, drop.clone())]),
    };
    let idle = (0..10).map(|at| match at % 2 {
        0 => (format!(r#"{{{label}="unused_{at}"}}"#), drop.clone()),
        _ => (format!(r#"{{{label}=~"(old|test)_{at}_.+"}}"#), drop.clone()),
    });
    let mixed = idle.clone().skip(matching.len());
    let mixed = mixed.chain(matching.into_iter().map(|(selector, rule)| (selector.to_owned(), rule)));
    vec![
        case("ten label rules, none matches", signal, idle),
        case("ten label rules, some match", signal, mixed),
    ]
}

/// One rule of each kind that works on all rows. They drop nearly nothing.
pub fn on_all_rows(signal: &str) -> Vec<Case> {
    let drop = json!({"action": "drop"});
    let sample = json!({"action": "sample", "rate": 0.999});
    let mask = json!({"action": "mask", "values": ["email", "ip", "card"]});
    let parse =
        |stage: Value| json!({"action": "parse", "stages": [stage, {"structured_metadata": {"status": ""}}]});
    let transform = |statement: &str| json!({"action": "transform", "statements": [statement]});
    let hash = |field: &str| json!({"action": "hash", "fields": [field]});
    let rules = match signal {
        "logs" => vec![
            ("drop by text", r#"{} |= "QuotaExceeded""#, drop.clone()),
            ("drop by a JSON field", r#"{} | json | status="418""#, drop),
            ("sample", "{}", sample),
            ("parse JSON", "{}", parse(json!({"json": {"expressions": {"status": ""}}}))),
            ("parse by regex", "{}", parse(json!({"regex": {"expression": r"status=(?P<status>\d+)"}}))),
            ("transform", "{}", transform(r#"replace_pattern(log.body, "id=[0-9]+", "id=0")"#)),
            ("mask", "{}", mask),
            ("hash", "{}", hash("path")),
        ],
        "metrics" => vec![("relabel all series", "{}", relabel()), ("hash", "{}", hash("instance"))],
        _ => vec![
            ("drop by attribute", r#"{span.customer.ticket="T-1"}"#, drop),
            ("sample", "{}", sample),
            ("transform", "{}", transform(r#"delete_key(span.attributes, "net.peer.port")"#)),
            ("mask", "{}", mask),
            ("hash", "{}", hash("request.id")),
        ],
    };
    rules
        .into_iter()
        .map(|(name, selector, rule)| case(name, signal, [(selector.to_owned(), rule)]))
        .collect()
}
