//! A restricted reader cannot tell two servers apart whose data differ only in what the policy withholds. Each reading row of the
//! table is asked on both, after an unrestricted reader has warmed the caches with the same request.

pub(super) mod requests;
pub(super) mod server;

use super::outage::NOW_NS;
use super::*;
use serde_json::{Value, json};
use server::{Caller, DataSet, TestServer, escaped, trace_id};

const BOTH_TEAMS: DataSet =
    DataSet { teams: &["shop", "bank"], partner: "bank", email: "buyer@first.test", card: "k1111" };

/// The spans in the shop's traces keep their times, which placeholders show, and differ in everything else.
const ONLY_SHOP: DataSet = DataSet { teams: &["shop"], partner: "post", ..BOTH_TEAMS };

const SHOP: &str = r#"{namespace="shop"}"#;

/// Parts of the paths whose answers do not depend on the data of this test. They are compared too, but any other row must also
/// prove that its requests reach the data of both teams.
const WITHOUT_DATA: &[(&str, &[&str])] = &[
    (
        "functions of their parameters",
        &["/format_query", "/parse_query", "/rule_condition", "/syntax", "/echo"],
    ),
    (
        "settings and state of the process",
        &[
            "/buildinfo",
            "/cluster/status",
            "/api/v2/status",
            "/runtimeinfo",
            "limits",
            "/ready",
            "/health",
            "/openapi.json",
            "/api/org",
            "/frontend/settings",
            "/bootdata",
            "/alertmanagers",
        ],
    ),
    (
        "dashboards, which folders restrict",
        &["/documents/", "/versions/", "/dashboards/", "/folders", "/apis"],
    ),
    (
        "rules, alerts and marks, which the tests of their owners cover",
        &[
            "/rules",
            "/alerts",
            "/alertmanager",
            "/silence",
            "/receivers",
            "/on-call",
            "/noise",
            "/notifications",
            "/expected",
        ],
    ),
    ("the targets that this process scrapes, of which there are none", &["/targets/metadata"]),
    ("pins, which have owners as rules do, and their own test with two teams", &["/pins"]),
    ("integrations, which have their own test with two teams", &["/integrations"]),
    ("the UI", &["/ui", "/join", "/d/{uid}"]),
];

/// Whole paths of the same kind: links to the UI, and the search for dashboards.
const PAGES: &[&str] =
    &["/", "/graph", "/query", "/status", "/tsdb-status", "/api/search", "/prometheus/", "/mimir/"];

/// Ends of the paths at which the restricted readers of this test see nothing.
const EMPTY: &[&str] = &["/agents", "/discards", "/slow-queries"];

/// Fields with timings, and with statistics of pages and blocks, which teams share.
const STATISTICS: &[&str] =
    &["stats", "actual", "sections", "inspectedBytes", "inspectedSpans", "totalBlockBytes"];

/// Removes statistics, the digits of pseudonyms, and the order of lists, which may follow these digits or the layout of pages.
fn normalized(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let fields = fields.into_iter().filter(|(name, _)| !STATISTICS.contains(&name.as_str()));
            fields.map(|(name, value)| (name, normalized(value))).collect()
        }
        Value::Array(items) => {
            let mut items: Vec<Value> = items.into_iter().map(normalized).collect();
            items.sort_by_cached_key(Value::to_string);
            items.into()
        }
        Value::String(text) => match serde_json::from_str::<Value>(&text) {
            Ok(inner) if inner.is_object() || inner.is_array() => normalized(inner),
            _ => {
                let parts = text.split("***#").enumerate();
                parts
                    .map(|(at, part)| if at == 0 { part } else { part.get(16..).unwrap_or("") })
                    .collect::<String>()
                    .into()
            }
        },
        // The last digits of a sum depend on the order in which runs arrive.
        Value::Number(number) if number.is_f64() => format!("{:.9e}", number.as_f64().unwrap()).into(),
        other => other,
    }
}

async fn answer(
    server: &TestServer,
    caller: &Caller,
    row: &Row,
    (path, body): &(String, Vec<u8>),
) -> (u16, String) {
    let (status, body) =
        server.send(caller, Request::builder().method(&row.method).uri(escaped(path)), body.clone()).await;
    let text = |bytes: &[u8]| Value::from(String::from_utf8_lossy(bytes));
    let value = match (status, row.path.rsplit('/').next().unwrap()) {
        (200, "incident") => {
            let file = incident_file::IncidentFile::decode(&body).unwrap();
            json!({"manifest": file.manifest, "blocks": Value::from_iter(file.blocks.iter().map(|block| text(block)))})
        }
        (200, "export") => export::rows_as_text(body.to_vec().into()).unwrap().into(),
        (200, "read") => {
            snap::raw::Decoder::new().decompress_vec(&body).unwrap().escape_ascii().to_string().into()
        }
        // The reader's own queries are listed if they happen to be slow. The prepared ones take longer than any of them.
        (200, "slow-queries") => {
            let list: Value = serde_json::from_slice(&body).unwrap();
            list["queries"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|query| query["seconds"] == 99.0)
                .cloned()
                .collect()
        }
        _ => text(&body),
    };
    (status, normalized(value).to_string())
}

fn difference(one: &str, other: &str) -> String {
    let at = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count().saturating_sub(150);
    [one, other].map(|text| format!("\n    {}", text.chars().skip(at).take(350).collect::<String>())).concat()
}

/// Two servers, and a reader who must not be able to tell them apart.
struct Comparison {
    servers: [TestServer; 2],
    reader: Caller,
    failures: Vec<String>,
}

impl Comparison {
    async fn new(data: [DataSet; 2], selectors: &[&str], hide: &[&str]) -> Self {
        let servers = [TestServer::start(data[0]).await, TestServer::start(data[1]).await];
        Self { reader: servers[0].reader(selectors, hide), servers, failures: Vec::new() }
    }

    /// Compares all reading rows. Returns the first path of each group of requests that shows data, by whether an unrestricted
    /// reader can tell the servers apart by it.
    async fn compare_rows(&mut self) -> Vec<(String, bool)> {
        let mut groups = Vec::new();
        // A row for POST with the handler of GET would only repeat that row.
        let is_reading =
            |row: &Row| row.effect == Reads && (row.method == Method::GET || !row.has_get_handler);
        let rows = rows(&self.servers[0].context).into_iter().filter(is_reading);
        let (tails, others): (Vec<_>, Vec<_>) = rows.partition(|row| row.path.ends_with("/tail"));
        for row in others {
            for group in requests::groups(&row) {
                groups.extend(self.compare(&row, &group).await.map(|differs| (group[0].0.clone(), differs)));
            }
        }
        for (row, time_ns) in tails.into_iter().zip((NOW_NS + 1000..).step_by(1000)) {
            let [one, other] = &self.servers;
            let ask = async |caller, time_ns| {
                [one.tail(caller, &row.path, time_ns).await, other.tail(caller, &row.path, time_ns).await]
                    .map(normalized)
            };
            let all = ask(&one.admin, time_ns).await;
            let own = ask(&self.reader, time_ns + 10).await;
            assert_eq!(own[0], own[1], "{}", row.path);
            groups.push((row.path, all[0] != all[1]));
        }
        groups
    }

    /// Returns whether the unrestricted answers differ; `None` for a row without data, and for one that rejects the reader.
    async fn compare(&mut self, row: &Row, group: &[(String, Vec<u8>)]) -> Option<bool> {
        let [one, other] = &self.servers;
        let stranger = one.reader(&[r#"{namespace="none"}"#], &[]);
        let mut differs = false;
        let mut is_rejected = true;
        let mut shows_own = EMPTY.iter().any(|end| row.path.ends_with(end));
        for request in group {
            let ask = async |caller| {
                (answer(one, caller, row, request).await, answer(other, caller, row, request).await)
            };
            let all = ask(&one.admin).await;
            let own = ask(&self.reader).await;
            if own.0 != own.1 {
                self.failures.push(format!("{} leaks:{}", request.0, difference(&own.0.1, &own.1.1)));
            }
            if !has_data(row) {
                continue;
            }
            if ![200, 403, 404].contains(&own.0.0) {
                self.failures.push(format!("{} needs valid parameters: {:?}", request.0, own.0));
            }
            differs |= all.0.0 == 200 && all.0 != all.1;
            is_rejected &= own.0.0 == 403;
            shows_own = shows_own || (own.0.0 == 200 && own.0 != answer(one, &stranger, row, request).await);
        }
        if !is_rejected && !shows_own {
            self.failures.push(format!(
                "{} shows the reader no data; give it parameters, or list it in WITHOUT_DATA",
                group[0].0
            ));
        }
        (!is_rejected).then_some(differs)
    }

    /// Checks that `secret` is in the unrestricted answers over gRPC, and in none of the reader's.
    async fn check_grpc(&self, secret: &str, attribute: &str) {
        let server = &self.servers[0];
        let search = format!("{{}} | select({attribute})");
        let metrics = format!("{{}} | rate() by ({attribute})");
        for (method, field, text) in [
            ("Search", 8, search.as_str()),
            ("SearchTagValuesV2", 1, attribute),
            ("MetricsQueryRange", 1, &metrics),
            ("MetricsQueryInstant", 1, &metrics),
        ] {
            for (caller, sees_secret) in [(&server.admin, true), (&self.reader, false)] {
                let request = Request::post(format!("/tempopb.StreamingQuerier/{method}"));
                let body = server
                    .send(caller, request, incomplete::grpc_body(field, text))
                    .await
                    .1
                    .escape_ascii()
                    .to_string();
                assert!(!body.is_empty() && body.contains(secret) == sees_secret, "{method}: {body}");
            }
        }
    }
}

fn has_data(row: &Row) -> bool {
    let mut parts = WITHOUT_DATA.iter().flat_map(|(_, parts)| *parts);
    !PAGES.contains(&row.path.as_str()) && !parts.any(|part| row.path.contains(part))
}

async fn compare_teams(selectors: &[&str]) {
    let mut comparison = Comparison::new([BOTH_TEAMS, ONLY_SHOP], selectors, &[]).await;
    let groups = comparison.compare_rows().await;
    let vacuous = groups.iter().filter(|(_, differs)| !differs);
    comparison
        .failures
        .extend(vacuous.map(|(path, _)| format!("{path} does not reach the other team's data")));
    assert!(comparison.failures.is_empty(), "{}", comparison.failures.join("\n"));
    assert!(groups.len() > 120, "{}", groups.len());
    comparison.check_grpc("bank", "resource.service.name").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn answers_are_equal_with_and_without_the_data_of_another_team() {
    compare_teams(&[SHOP]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn answers_are_equal_under_overlapping_and_negative_selectors() {
    compare_teams(&[
        r#"{namespace!~"bank|post"}"#,
        r#"{service_name="shop"}"#,
        r#"{namespace="shop",card="k1111"}"#,
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn answers_are_equal_whatever_the_hidden_values_are() {
    let other = DataSet { email: "owner@other.test", card: "k2222", ..ONLY_SHOP };
    let mut comparison = Comparison::new([ONLY_SHOP, other], &[], &["private"]).await;
    let groups = comparison.compare_rows().await;
    assert!(comparison.failures.is_empty(), "{}", comparison.failures.join("\n"));
    // The other rows list names and counts, which are the same in both data sets.
    let differing = groups.iter().filter(|(_, differs)| *differs).count();
    assert!(differing > 55, "{differing}");
    comparison.check_grpc(ONLY_SHOP.email, "span.user").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn spans_of_another_team_are_placeholders_in_every_format() {
    let server = TestServer::start(BOTH_TEAMS).await;
    for reader in [server.reader(&[SHOP], &[]), server.reader(&[SHOP], &["private"])] {
        for path in ["/api/traces", "/api/v2/traces", "/jaeger/api/traces", "/api/v3/traces", "/api/v2/trace"]
        {
            for step in [0, server::STEPS - 1] {
                let (_, shared) = server.get(&reader, &format!("{path}/{}", trace_id("shop", step))).await;
                let has_all = ["get shop", "(restricted)", "trefoil.placeholder"]
                    .iter()
                    .all(|text| shared.contains(text));
                assert!(has_all && !shared.contains("bank"), "{path}: {shared}");
                let foreign = server.get(&reader, &format!("{path}/{}", trace_id("bank", step))).await;
                let unknown = server.get(&reader, &format!("{path}/{}", "f".repeat(32))).await;
                assert_eq!(foreign.0, if path == "/api/v2/traces" { 200 } else { 404 }, "{path}");
                assert_eq!(foreign, unknown, "{path}");
            }
        }
    }
    let last_span = async |caller: &Caller| {
        let text = server.get(caller, &format!("/api/v2/trace/{}", trace_id("shop", 0))).await.1;
        let span = serde_json::from_str::<Vec<Value>>(&text)
            .unwrap()
            .into_iter()
            .find(|span| span["id"] == "0000000000000005")
            .unwrap();
        ["parentId", "timestamp", "duration"].map(|field| span.get(field).unwrap().clone())
    };
    assert_eq!(last_span(&server.reader(&[SHOP], &[])).await, last_span(&server.admin).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn each_tenant_of_a_query_has_its_own_policy() {
    let server = TestServer::start(BOTH_TEAMS).await;
    let stream = |team| json!({"stream": {"namespace": team, "app": format!("second-{team}")}, "values": [[(NOW_NS - 1).to_string(), "a"]]});
    let push = Request::post("/loki/api/v1/push").header("x-scope-orgid", "second");
    server
        .send(&server.admin, push, json!({"streams": [stream("shop"), stream("bank")]}).to_string().into())
        .await;
    for path in
        ["/loki/api/v1/label/app/values", r#"/loki/api/v1/query?query=sum by (app) (rate({app=~".+"}[1h]))"#]
    {
        let request = Request::get(escaped(path)).header("x-scope-orgid", "fake|second");
        let request =
            request.header("x-prom-label-policy", r#"fake:{namespace="shop"},second:{namespace="bank"}"#);
        let body = String::from_utf8(server.send(&server.admin, request, Vec::new()).await.1.into()).unwrap();
        let apps =
            ["shop", "bank", "second-shop", "second-bank"].map(|app| body.contains(&format!("\"{app}\"")));
        assert_eq!(apps, [true, false, false, true], "{body}");
    }
}
