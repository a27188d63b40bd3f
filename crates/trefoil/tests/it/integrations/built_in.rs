//! Each built-in integration passes its own tests, and works with what its exporter really sent (`tests/fixtures/recorded_metrics/integrations`).

use super::items;
use crate::harness::{Server, http_client, now_ns};
use base::unit::{MS_NS, SECOND_NS};
use integrations::{Catalog, Integration};
use serde_json::{Value, json};

const FOLDER: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/recorded_metrics/integrations");

#[tokio::test]
async fn each_alert_fires_in_a_test_of_its_file() {
    let catalog = Catalog::built_in().unwrap();
    let pool = base::Pool::inline();
    let mut failures = Vec::new();
    for integration in catalog.iter() {
        let mut found = alert_analysis::integration_alerts::run_tests(integration, &pool).await.unwrap();
        for alert in &integration.alerts {
            let mut checks =
                integration.tests.iter().flat_map(|test| test["alert_rule_test"].as_array()).flatten();
            if !checks.any(|check| check["alertname"] == *alert.name && check["exp_alerts"][0].is_object()) {
                found.push(format!("no test expects the alert {}", alert.name));
            }
        }
        failures.extend(found.iter().map(|failure| format!("{}.yaml: {failure}", integration.name)));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// A tenant that has the recording of one integration, which ends now.
struct Replay<'a> {
    server: &'a Server,
    tenant: String,
    /// The times of the first and the last scrape, in Unix seconds.
    range: [i64; 2],
}

impl<'a> Replay<'a> {
    /// Pushes every `stride`th scrape.
    async fn push(server: &'a Server, name: &str, stride: usize) -> Self {
        let path = format!("{FOLDER}/{name}.json.zst");
        let file = std::fs::File::open(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
        let recording: Value = serde_json::from_slice(&zstd::decode_all(file).unwrap()).unwrap();
        let times_ns: Vec<_> = items(&recording["times_ms"]).map(|ms| ms.as_i64().unwrap() * MS_NS).collect();
        let end_ns = now_ns() / SECOND_NS * SECOND_NS;
        let shift_ns = end_ns - times_ns[times_ns.len() - 1];
        let metric = |series: &Value| {
            let labels = series["labels"].as_object().unwrap().iter();
            let attributes: Value =
                labels.map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect();
            let samples = times_ns.iter().zip(items(&series["values"])).step_by(stride);
            let points = samples.filter(|(_, value)| !value.is_null()).map(|(time_ns, value)| {
                json!({"timeUnixNano": (time_ns + shift_ns).to_string(), "asDouble": value, "attributes": attributes})
            });
            // The name of a gauge without a unit is stored as it is.
            json!({"name": series["name"], "gauge": {"dataPoints": points.collect::<Value>()}})
        };
        let metrics: Value = items(&recording["series"]).map(metric).collect();
        let tenant = format!("{name}-{stride}");
        let request =
            http_client().post(format!("{}/otlp/v1/metrics", server.url())).header("x-scope-orgid", &tenant);
        let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}).to_string();
        let answer = request.header("content-type", "application/json").body(body).send().await.unwrap();
        assert_eq!(answer.status(), 200, "{tenant}: {}", answer.text().await.unwrap());
        Self { server, tenant, range: [times_ns[0] + shift_ns, end_ns].map(|ns| ns / SECOND_NS) }
    }

    async fn get(&self, path: &str) -> Result<Value, String> {
        self.server.get_as(&self.tenant, path).await
    }

    /// The series that `query` gives over the recording, or only at its end.
    async fn series(&self, query: &str, is_instant: bool) -> Result<Vec<Value>, String> {
        let [start, end] = self.range;
        let path = if is_instant {
            format!("query?time={end}")
        } else {
            format!("query_range?start={start}&end={end}&step=30")
        };
        let mut url = reqwest::Url::parse(&format!("http://host/prometheus/api/v1/{path}")).unwrap();
        url.query_pairs_mut().append_pair("query", query);
        let answer = self.get(&format!("{}?{}", url.path(), url.query().unwrap())).await?;
        Ok(items(&answer["data"]["result"]).cloned().collect())
    }

    /// Names the variables and queries of the dashboard that have no data.
    async fn empty_parts(&self, integration: &Integration) -> Result<Vec<String>, String> {
        let dashboard = self
            .get(&format!("/trefoil/api/v1/documents/dashboard/integration-{}", integration.name))
            .await?;
        let with_all = |query: &str| {
            let variables =
                items(&dashboard["templating"]["list"]).map(|variable| variable["name"].as_str().unwrap());
            variables.fold(query.to_owned(), |query, name| query.replace(&format!("\"${name}\""), "\".*\""))
        };
        let mut empty = Vec::new();
        for variable in items(&dashboard["templating"]["list"]) {
            let arguments = variable["query"].as_str().unwrap().strip_prefix("label_values(").unwrap();
            if self.series(&with_all(arguments.rsplit_once(", ").unwrap().0), true).await?.is_empty() {
                empty.push(format!("the variable {} selects nothing", variable["name"]));
            }
        }
        for panel in items(&dashboard["panels"]) {
            for target in items(&panel["targets"]) {
                let query = with_all(target["expr"].as_str().unwrap())
                    .replace("$__range_s", "600")
                    .replace("$__range", "10m");
                let series = self.series(&query, target["instant"] == true).await?;
                if !series.iter().any(has_number) {
                    empty.push(format!("the query {} of {} has no data", target["refId"], panel["title"]));
                }
            }
        }
        Ok(empty)
    }

    /// Names the alerts whose expressions have a result.
    async fn active_alerts(&self, integration: &Integration) -> Result<Vec<String>, String> {
        let list = self.get("/trefoil/api/v1/integrations").await?;
        let listed = items(&list["integrations"]).find(|listed| listed["name"] == *integration.name).unwrap();
        let mut active =
            Vec::from_iter((listed["isRecognised"] != true).then(|| "it is not recognised".to_owned()));
        for alert in items(&listed["alerts"]) {
            if !self.series(alert["rule"]["expr"].as_str().unwrap(), false).await?.is_empty() {
                active.push(format!("the alert {} has a result while all is well", alert["name"]));
            }
        }
        Ok(active)
    }
}

fn has_number(series: &Value) -> bool {
    let mut points = series["values"].as_array().into_iter().flatten().chain([&series["value"]]);
    points.any(|point| point[1].as_str().and_then(|text| text.parse().ok()).is_some_and(f64::is_finite))
}

#[tokio::test]
async fn recordings_fill_each_panel_and_raise_no_alert() {
    let mut server = Server::with_defaults();
    server.add_config("auth_enabled: true\n");
    server.start().await;
    let catalog = Catalog::default();
    let mut failures = Vec::new();
    for integration in catalog.iter().filter(|integration| integration.dashboard.is_some()) {
        for (stride, interval) in [(1, "15s"), (4, "60s")] {
            let replay = Replay::push(&server, &integration.name, stride).await;
            let results = [replay.empty_parts(integration).await, replay.active_alerts(integration).await];
            let found = results.into_iter().flat_map(|result| result.unwrap_or_else(|error| vec![error]));
            failures.extend(found.map(|failure| format!("{} at {interval}: {failure}", integration.name)));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
