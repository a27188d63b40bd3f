//! Alerts that say that a service fails. The Alertmanager uses them to notify once about one cause.

pub use alert_state::ServiceFailure;
use model::service::NAME_LABELS;

/// Annotation of an alerting rule whose alerts notify only if they outlive the alert of their cause.
/// Tools that know only Prometheus' keys
/// keep it; alerts do not have it.
pub const WAIT_FOR_CAUSE: &str = "trefoil_wait_for_cause";

/// Labels of alerts that name a service, the surest first. An alert may come from TraceQL, or be about a container.
pub fn name_labels() -> impl Iterator<Item = &'static str> {
    let sure = NAME_LABELS.into_iter().filter(|label| *label != "job");
    sure.chain(["resource_service_name", "container", "job"])
}
