//! Selects the log lines and spans that match a server's request for detail.

use super::Portion;
use super::summary::tenant_of;
use crate::outbox::{CLIENT_TENANT, Content, Part, Record, SignalRequest};
use crate::route::buffer_names;
use crate::spans::{filter_resources, resource_texts};
use agent_config::ClientConfig;
use base::Result;
use base::unit::MS_NS;
use limits::Limits;
use model::{Batch, BatchBuilder, Labels, LabelsBuilder, Matcher, TimeRange};
use wire::agents::DetailRequest;
use wire::otlp::translate::{SERVICE_NAME, UNKNOWN_SERVICE};

/// Maps common stream labels to the resource attributes that hold the same value on spans.
const LABELS_OF_ATTRIBUTES: [(&str, &str); 7] = [
    ("service", "service_name"),
    ("app", "service_name"),
    ("job", "service_name"),
    ("namespace", "k8s_namespace_name"),
    ("pod", "k8s_pod_name"),
    ("container", "k8s_container_name"),
    ("host", "host_name"),
];

/// Selects the debug logs and unsampled spans on the agent's disk that a server has requested for a tenant.
#[derive(Clone, Debug)]
pub struct DetailSelection {
    /// Names of the server in records.
    pub server_names: Vec<String>,
    /// Times of lines, and of the starts of spans.
    pub range: TimeRange,
    /// Tenant on whose behalf the server made the request.
    tenant: String,
    /// Tenant of rows for which no stage or sender has named one.
    client_tenant: String,
    matchers: Vec<Matcher>,
    external_labels: Labels,
    /// Labels from which a server takes `service_name` by default.
    service_labels: Vec<String>,
}

impl DetailSelection {
    /// The selection of `request`, which the server of `client` has made in its answer to a report for `tenant`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a selector that cannot be read.
    pub fn new(request: &DetailRequest, client: &ClientConfig, tenant: &str) -> Result<Self> {
        let matchers = match request.selector.as_str() {
            "{}" => Vec::new(),
            selector => logql_syntax::parse_selector(selector)?,
        };
        Ok(Self {
            server_names: buffer_names(client),
            range: TimeRange::new(
                request.start_ms.saturating_mul(MS_NS),
                request.end_ms.saturating_mul(MS_NS),
            ),
            tenant: tenant.to_owned(),
            client_tenant: client.tenant_id.clone(),
            matchers,
            external_labels: Labels::from_pairs(client.external_labels.iter()),
            service_labels: Limits::default().discover_service_name,
        })
    }

    /// Whether rows that are stored with `tenant` belong to the requesting tenant.
    pub(super) fn is_of_tenant(&self, tenant: &str) -> bool {
        self.tenant == if tenant == CLIENT_TENANT { &self.client_tenant } else { tenant }
    }

    /// Adds the selected rows of `record` to `portion`, and returns their bytes.
    pub(super) fn add(&self, record: &Record, portion: &mut Portion) -> u64 {
        let is_asked = |part: &&Part| {
            self.server_names.iter().any(|name| part.is_for(name)) && self.is_of_tenant(tenant_of(part))
        };
        let mut selected = Record::default();
        for part in record.parts.iter().filter(is_asked) {
            let content = match &part.content {
                Content::Lines(batch) => self.lines(batch, &mut portion.lines),
                Content::Request(request) => self.spans(request, &mut portion.spans),
            };
            selected.parts.extend(content.map(|content| Part { content, ..part.clone() }));
        }
        let bytes = selected.content_bytes();
        portion.record.parts.append(&mut selected.parts);
        bytes
    }

    fn is_in_range(&self, ts_ns: i64) -> bool {
        (self.range.start_ns..self.range.end_ns).contains(&ts_ns)
    }

    fn lines(&self, batch: &Batch, count: &mut u64) -> Option<Content> {
        let mut selected = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
        for stream in batch.streams() {
            // The matchers are applied to the labels that the stream will have on the server.
            let own = |name: &str| stream.labels.get(name).or_else(|| self.external_labels.get(name));
            let service = || self.service_labels.iter().find_map(|name| own(name)).unwrap_or(UNKNOWN_SERVICE);
            let value =
                |name: &str| own(name).unwrap_or_else(|| if name == SERVICE_NAME { service() } else { "" });
            if self.matchers.iter().all(|matcher| matcher.matches(value(&matcher.name))) {
                selected.add_rows(stream.labels, stream.rows().filter(|row| self.is_in_range(row.ts_ns)));
            }
        }
        let selected = selected.build();
        *count += selected.row_count();
        (!selected.is_empty()).then_some(Content::Lines(selected))
    }

    fn spans(&self, request: &SignalRequest, count: &mut u64) -> Option<Content> {
        let matches = &mut |resource_spans: &[u8]| {
            let mut labels = LabelsBuilder::default();
            labels.set(SERVICE_NAME, UNKNOWN_SERVICE);
            resource_texts(resource_spans, &mut |name, value| {
                labels.set(&name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"), value);
            })?;
            let of_attribute = |name: &str| LABELS_OF_ATTRIBUTES.iter().find(|(label, _)| *label == name);
            let value =
                |name: &str| labels.get(name).or_else(|| labels.get(of_attribute(name)?.1)).unwrap_or("");
            Ok(self.matchers.iter().all(|matcher| matcher.matches(value(&matcher.name))))
        };
        let body = filter_resources(&request.body, matches, &mut |span| {
            let is_selected = self.is_in_range(span.start_ns.cast_signed());
            *count += u64::from(is_selected);
            is_selected
        });
        let body = body.ok().filter(|body| !body.is_empty())?;
        Some(Content::Request(SignalRequest { body: body.into(), ..request.clone() }))
    }
}
