//! Integrations are data files about the metrics of one program: how they are recognised, a dashboard, alerts, and what they mean.
//! `docs/internals/design/alerts.md#integrations` has the reasons.

mod alert;
mod catalog;
mod check;
pub mod coverage;
mod dashboard;
pub mod file;
pub mod meanings;
mod metric_names;
mod query;
mod recognition;
mod stored_names;

pub use catalog::Catalog;
pub use dashboard::{DASHBOARD_PREFIX, DASHBOARD_TAG};
pub use file::Integration;
pub use metric_names::stem;
pub use recognition::Recogniser;
pub use stored_names::StoredNames;

#[cfg(test)]
mod tests;
