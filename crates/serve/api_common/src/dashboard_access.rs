//! Gives a request access to the dashboards in the caller's folders, and determines the author of its changes.

use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::integrations::IntegrationDashboards;
use crate::missing_data::MissingData;
use crate::tenant::Tenants;
use auth::token::Permission;
use dashboards::{Author, FolderAccess, TenantDashboards};
use http::StatusCode;
use std::sync::Arc;

impl Context {
    /// The dashboards, folders and saved views that the caller behind `tenants` may access.
    ///
    /// # Errors
    /// 400 for several tenants, 501 if this process stores no documents.
    pub fn dashboards_of(&self, tenants: &Tenants) -> HttpResult<TenantDashboards> {
        self.dashboards_reporting_to(tenants, &MissingData::REJECTED)
    }

    /// Like [`Context::dashboards_of`], but records in `missing` why integration dashboards may be absent, instead of failing.
    pub fn dashboards_reporting_to(
        &self,
        tenants: &Tenants,
        missing: &MissingData,
    ) -> HttpResult<TenantDashboards> {
        let tenant = tenants.single()?;
        let integrations = IntegrationDashboards::new(self, tenants, missing)?;
        let no_store = || HttpError::new(StatusCode::NOT_IMPLEMENTED, "this server stores no documents");
        let store = self.services().dashboards.as_ref().ok_or_else(no_store)?;
        let documents = store
            .of(tenant, self.clock().now_ns(), self.request_resources(tenant).memory.clone())
            .with_automatic(Arc::new(integrations));
        let Some(principal) = tenants.principal().filter(|_| !tenants.permits_all_folders()) else {
            return Ok(documents);
        };
        let [readable, writable] = [Permission::Read, Permission::Dashboards]
            .map(|permission| Some(principal.scope(tenant, permission)?.folders));
        Ok(documents.restricted(Box::new(move |path| {
            if writable.iter().any(|folders| folders.permits(path)) {
                FolderAccess::Write
            } else if readable.iter().any(|folders| folders.permits(path)) {
                FolderAccess::Read
            } else if readable.iter().chain(&writable).any(|folders| folders.has_any_below(path)) {
                FolderAccess::Traverse
            } else {
                FolderAccess::None
            }
        })))
    }
}

/// The author that a dashboard's version history records for this caller.
pub fn author_of(tenants: &Tenants, message: &str) -> Author {
    let principal = tenants.principal();
    let person = principal.and_then(|principal| principal.person());
    let (issuer, subject) =
        person.map(|person| (person.issuer.clone(), person.subject.clone())).unwrap_or_default();
    let by = principal.map(|principal| principal.name().to_owned()).unwrap_or_default();
    Author { by, issuer, subject, message: message.to_owned() }
}
