//! Provides the dashboard of each integration whose data the caller can see.

use super::{in_time, recogniser};
use crate::context::Context;
use crate::error::HttpResult;
use crate::missing_data::MissingData;
use crate::tenant::Tenants;
use base::Result;
use bytes::Bytes;
use dashboards::{AutomaticDashboards, Entry, Summary};
use integrations::{Catalog, DASHBOARD_PREFIX, DASHBOARD_TAG, Integration, Recogniser};
use model::BoxFuture;

/// Approximate size of one panel as JSON, for callers that reserve memory before they read.
const PANEL_BYTES: u64 = 2500;

pub struct IntegrationDashboards {
    catalog: Catalog,
    recogniser: Recogniser,
}

impl IntegrationDashboards {
    /// Creates the integration dashboards for the caller behind `tenants`. Reasons why a list may be incomplete are recorded in `missing`.
    pub fn new(context: &Context, tenants: &Tenants, missing: &MissingData) -> HttpResult<Self> {
        let catalog = context.services().integrations.clone();
        Ok(Self { catalog, recogniser: recogniser(context, tenants, missing)? })
    }

    fn integration(&self, dashboard: &str) -> Option<&Integration> {
        let integration = self.catalog.get(dashboard.strip_prefix(DASHBOARD_PREFIX)?)?;
        integration.dashboard.is_some().then_some(integration)
    }
}

impl AutomaticDashboards for IntegrationDashboards {
    fn reserves(&self, name: &str) -> bool {
        self.integration(name).is_some()
    }

    fn entries(&self) -> BoxFuture<'_, Vec<Entry>> {
        Box::pin(async move {
            match in_time(self.recogniser.recognised(&self.catalog)).await {
                Ok(recognised) => recognised.into_iter().filter_map(entry).collect(),
                Err(error) => {
                    let reason = format!("the dashboards of integrations are missing: {error}");
                    if self.recogniser.completeness.report_missing(reason).is_err() {
                        let tenant = &self.recogniser.tenant;
                        tracing::warn!(%error, %tenant, "a request goes on without the dashboards of integrations");
                    }
                    Vec::new()
                }
            }
        })
    }

    fn read<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>> {
        Box::pin(async move {
            let Some(integration) = self.integration(name) else { return Ok(None) };
            let dashboard = in_time(self.recogniser.dashboard(integration)).await?;
            Ok(dashboard.map(|json| json.to_string().into()))
        })
    }
}

fn entry(integration: &Integration) -> Option<Entry> {
    let name = integration.dashboard_name()?;
    let panels = integration.dashboard.as_ref()?.panels.len();
    let summary = Summary {
        title: integration.title.clone(),
        uid: name.clone(),
        tags: vec![DASHBOARD_TAG.to_owned()],
        folder: String::new(),
    };
    Some(Entry { name, summary, read_only: true, version: 0, bytes: panels as u64 * PANEL_BYTES })
}
