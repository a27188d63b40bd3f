//! Queries over several tenants. Their series carry the tenant in the label `__tenant_id__`, by which a query can
//! select and group. With a single tenant, labels are as stored.

use model::{Labels, LabelsBuilder, Matcher, Tenant};

/// Label with the tenant of a series.
const TENANT_LABEL: &str = "__tenant_id__";
/// New name of a stored label that is also called [`TENANT_LABEL`].
const ORIGINAL_TENANT_LABEL: &str = "original___tenant_id__";

/// Returns the matchers that apply to the stored labels of `tenant`, or `None` if the others exclude this tenant.
pub(super) fn tenant_matchers(
    tenants: &[Tenant],
    tenant: &Tenant,
    matchers: &[Matcher],
) -> Option<Vec<Matcher>> {
    let has_tenant_label = tenants.len() > 1;
    let (on_tenant, on_stored): (Vec<Matcher>, Vec<Matcher>) =
        matchers.iter().cloned().partition(|matcher| has_tenant_label && matcher.name == TENANT_LABEL);
    on_tenant.iter().all(|matcher| matcher.matches(tenant.as_str())).then_some(on_stored)
}

/// Returns the labels of a series of `tenant` as the query sees them.
pub(super) fn labels_with_tenant(tenants: &[Tenant], tenant: &Tenant, labels: &Labels) -> Labels {
    if tenants.len() <= 1 {
        return labels.clone();
    }
    let mut builder = LabelsBuilder::from(labels.as_ref());
    if let Some(original) = labels.get(TENANT_LABEL) {
        builder.set(ORIGINAL_TENANT_LABEL, original);
    }
    builder.set(TENANT_LABEL, tenant.as_str());
    builder.build()
}
