//! Dashboards, their folders and versions, and saved views of the UI: how they are stored and provisioned, and how a dashboard is rendered
//! for a report.

pub mod chromium;
mod provisioned;
mod store;

pub use provisioned::ProvisionedDashboards;
pub use store::{
    Author, DashboardStore, Entry, FOLDER_ANNOTATION, Kind, Summary, TenantDashboards, Version, WriteError,
};
