//! `/trefoil/api/v1/findings`: the automatic diagnosis of a time range.

mod saved;

pub(crate) use saved::to_save;

use super::marks;
use crate::QueryRequest;
use crate::limits::clamp_range;
use api_common::error::{HttpError, HttpResult};
use api_common::response::json_text;
use base::Error;
use base::unit::MS_NS;
use diagnosis::data_gap::DataGap;
use diagnosis::observations::Selectors;
use diagnosis::report::{Finding, ServiceSummary};
use diagnosis_reader::namesakes::{Services, labels_of};
use diagnosis_reader::own_changes::ChangeLookup;
use diagnosis_reader::{Diagnosis, Reader, Request};
use error_groups::{Question, Subject};
use model::{Labels, PerSignal, Tenant, TimeRange};
use serde::Serialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// Longest name of a service, environment or namespace, and longest search text, in bytes.
const FILTER_BYTES_MAX: usize = 2048;

/// The general limitations of the diagnosis. They are kept out of the notes, because a note reports something
/// that this particular diagnosis lacked.
const LIMITS: &str = "The diagnosis is experimental. Findings are estimates from a comparison with earlier data, and weak \
    signs can be misjudged. A new log line without a level or words of failure is found for about two hours. A rarely \
    used service may have to be ten times slower to count as an incident. Without measured requests, a growing cache \
    can count as one.";

/// Body of the response. Findings are untyped JSON, so that the findings saved in an incident file can replace them.
#[derive(Clone, Serialize)]
pub(super) struct Answer {
    pub findings: Vec<Value>,
    services: Vec<ServiceRow>,
    #[serde(rename = "recentSeconds")]
    recent_seconds: f64,
    pub notes: Vec<String>,
    unexamined: Vec<DataGap>,
    limits: &'static str,
    environments: Vec<String>,
    namespaces: Vec<String>,
}

/// A service's statistics, under the service name that appears in its data.
#[derive(Clone, Serialize)]
struct ServiceRow {
    #[serde(flatten)]
    summary: ServiceSummary,
    #[serde(flatten)]
    namesake: Option<Namesake>,
}

/// The fields that distinguish a service from others with the same name.
#[derive(Clone, Serialize)]
#[serde(rename_all = "camelCase")]
struct Namesake {
    display_name: String,
    place: Labels,
    selectors: Selectors,
}

impl ServiceRow {
    fn new(summary: ServiceSummary, known: &Services) -> Self {
        let namesake = known.shared().get(&summary.name).map(|service| Namesake {
            display_name: summary.name.clone(),
            place: labels_of(&service.place),
            selectors: known.selectors(&summary.name),
        });
        Self {
            summary: ServiceSummary { name: known.plain_name(&summary.name).to_owned(), ..summary },
            namesake,
        }
    }

    fn display_name(&self) -> &str {
        self.namesake.as_ref().map_or(&self.summary.name, |own| &own.display_name)
    }

    /// Whether `name` is its name or its display name.
    fn has_name(&self, name: &str) -> bool {
        self.summary.name == name || self.namesake.as_ref().is_some_and(|own| own.display_name == name)
    }
}

/// Converts a finding to JSON, using the service names that appear in the data. If several services share a name, `displayNames` holds the
/// unique names.
fn finding_json(mut finding: Finding, known: &Services) -> serde_json::Result<Value> {
    let display_names =
        json!({"service": finding.service, "affected": finding.affected, "candidates": finding.candidates});
    let mut has_namesake = false;
    for name in finding.affected.iter_mut().chain(&mut finding.candidates).chain([&mut finding.service]) {
        if let Some(service) = known.shared().get(name.as_str()) {
            name.clone_from(&service.name);
            has_namesake = true;
        }
    }
    let mut value = serde_json::to_value(finding)?;
    if has_namesake {
        value["displayNames"] = display_names;
    }
    Ok(value)
}

/// Returns the ranked findings and the statistics of each service.
pub async fn findings(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let service = filter(&request, "service")?;
    let mut answer = diagnose(&request, past_part(&request, range)?).await?;
    if !service.is_empty() {
        answer.findings.retain(|finding| concerns(finding, &service));
        answer.services.retain(|row| row.has_name(&service));
        let is_shown = |name: &str| answer.services.iter().any(|row| row.display_name() == name);
        answer.unexamined =
            answer.unexamined.into_iter().filter_map(|one| one.of_services(is_shown)).collect();
    }
    request.json_with_warnings(json_text(&answer)?)
}

/// Returns the parameter `name`, or an empty string if it is missing. Rejects a value longer than
/// `FILTER_BYTES_MAX`.
pub(super) fn filter(request: &QueryRequest, name: &str) -> HttpResult<String> {
    let value = request.params.get(name);
    if value.len() > FILTER_BYTES_MAX {
        let text =
            format!("{name} has {} bytes, but the limit is {FILTER_BYTES_MAX}; shorten it", value.len());
        return Err(HttpError::bad_request(text));
    }
    Ok(value.to_owned())
}

/// Clips `range` to the past and to the query limits. The future is excluded because its lack of data would
/// look like an outage.
pub(super) fn past_part(request: &QueryRequest, range: TimeRange) -> HttpResult<TimeRange> {
    let range = TimeRange::new(range.start_ns.max(0), range.end_ns.min(request.now_ns));
    if range.end_ns <= range.start_ns {
        let now = model::time::rfc3339(request.now_ns);
        let text = format!(
            "the range is empty, or lies in the future; choose a start before its end and before {now}"
        );
        return Err(HttpError::bad_request(text));
    }
    clamp_range(range, &request.limits(), request.now_ns)
}

/// Returns a lookup for the server's own changes, limited to what the caller may see.
fn change_lookup(request: &QueryRequest) -> Option<ChangeLookup> {
    let changes = request.context.services().own_changes.clone()?;
    let tenants = request.tenants.clone();
    Some(Arc::new(move |tenant: &Tenant, is_restricted| {
        changes.of_tenant(tenant, is_restricted || !tenants.policy(tenant).is_unrestricted())
    }))
}

/// Returns a reader with the permissions and limits of `request`.
pub(super) fn reader(request: &QueryRequest) -> HttpResult<Reader> {
    let tenants = request.tenants.all().to_vec();
    let lookup = change_lookup(request);
    Ok(Reader {
        stores: PerSignal::new(|signal| request.store(signal)),
        pool: request.resources.pool.clone(),
        clock: request.context.clock().clone(),
        limits: request.limits(),
        memory: request.resources.memory.clone(),
        integrations: request.context.services().integrations.clone(),
        changes: lookup
            .iter()
            .flat_map(|lookup| tenants.iter().flat_map(move |tenant| lookup(tenant, false)))
            .collect(),
        tenants,
    })
}

/// Diagnoses `range` for the environment and namespace that the request names.
pub(super) async fn diagnose(request: &QueryRequest, range: TimeRange) -> HttpResult<Answer> {
    let environment = filter(request, "environment")?;
    let namespace = filter(request, "namespace")?;
    let is_filtered = !environment.is_empty() || !namespace.is_empty();
    let (expected, note) = marks::of_query(request, Subject::Finding).await;
    let reader = reader(request)?;
    let subject = Request { range, environment, namespace, expected: expected.into_keys().collect() };
    let compute = Box::pin(answer_of(&reader, &subject));
    let mut answer = match super::errors::cache_access(request)? {
        Some(cache) => {
            let Request { environment, namespace, expected, .. } = &subject;
            let changes = Vec::from_iter(reader.changes.iter().map(|one| (&one.text, one.at_ns)));
            let parameters = format!("{:?}", (environment, namespace, expected, changes, &reader.limits));
            let tenants = reader.tenants.clone();
            let memory = reader.memory.clone();
            let question =
                Question { tenants, parameters, range, now_ns: request.now_ns, memory, is_of_rules: false };
            cache.share(question, compute).await?
        }
        None => compute.await?.0,
    };
    answer.notes.extend(note);
    if let Some(manifest) = &request.context.services().incidents.opened {
        saved::apply(manifest, range, is_filtered, &mut answer);
    }
    Ok(answer)
}

/// Computes a diagnosis without the cache. Returns it with an estimate of its memory in bytes.
async fn answer_of(reader: &Reader, subject: &Request) -> base::Result<(Answer, usize)> {
    let Diagnosis { report, environments, namespaces, services: known } = reader.diagnose(subject).await?;
    let chart_values: usize = report.findings.iter().map(|finding| finding.chart.values.len()).sum();
    let findings =
        report.findings.into_iter().map(|finding| finding_json(finding, &known)).collect::<Result<_, _>>();
    let findings = findings.map_err(|e| Error::bug("a finding cannot be written as JSON").with_source(e))?;
    let services = report.services.into_iter().map(|summary| ServiceRow::new(summary, &known)).collect();
    let answer = Answer {
        findings,
        services,
        recent_seconds: report.recent_seconds,
        notes: report.notes,
        unexamined: report.unexamined,
        limits: LIMITS,
        environments,
        namespaces,
    };
    let text_bytes = serde_json::to_vec(&answer).map_or(0, |text| text.len());
    Ok((answer, 3 * text_bytes + chart_values * size_of::<Value>()))
}

/// Whether `service`, a name or a display name, is the cause of `finding`, one of its candidate causes, or
/// affected by it. A finding about the whole system concerns every service.
pub(super) fn concerns(finding: &Value, service: &str) -> bool {
    let is_among = |names: &Value| {
        let lists = |field: &str| {
            names[field].as_array().is_some_and(|names| names.iter().any(|name| name == service))
        };
        names["service"] == service || lists("candidates") || lists("affected")
    };
    finding["service"] == "" || is_among(finding) || is_among(&finding["displayNames"])
}

/// Whether the latest occurrence of `finding` overlaps `range`.
pub(super) fn overlaps(finding: &Value, range: TimeRange) -> bool {
    finding["startMs"].as_i64().is_none_or(|start_ms| start_ms <= range.end_ns / MS_NS)
        && finding["endMs"].as_i64().is_none_or(|end_ms| end_ms >= range.start_ns / MS_NS)
}
