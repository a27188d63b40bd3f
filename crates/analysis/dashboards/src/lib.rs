//! Dashboards, their folders and versions, and saved views of the UI: how they are stored and provisioned, and how a dashboard is rendered
//! for a report.

pub mod chromium;
mod entry;
mod json;
mod memory;
mod provisioned;
mod store;

pub use entry::{Entry, FOLDER_ANNOTATION, Summary, name_of, number_of};
pub use json::Json;
pub use memory::leased;
pub use provisioned::{ProvisionedDashboards, in_folder};
pub use store::{
    Author, AutomaticDashboards, DashboardStore, FolderAccess, FolderRule, Kind, TenantDashboards, Version,
    WriteError, reads_at_once,
};
