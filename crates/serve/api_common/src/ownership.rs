//! Determines the owner and access policy of the rules, silences and acknowledgements that a request creates.

use crate::error::HttpResult;
use crate::tenant::{Tenants, granted_in_namespace};
use label_access::Policy;
use model::Tenant;
use rules::group::Group;

/// An object stores its author's name up to this many characters.
const NAME_CHARS_MAX: usize = 100;

/// The policy of a request for one tenant.
///
/// # Errors
/// 400 for a request that names several.
pub fn policy_of(tenants: &Tenants) -> HttpResult<&Policy> {
    Ok(tenants.policy(tenants.single()?))
}

/// Returns the caller's policy for changing the rule namespace `namespace`. Role bindings for other folders are ignored. Otherwise a member
/// of two teams would save groups that read both teams' data and that neither team can see.
///
/// # Errors
/// 403 for a namespace outside the caller's folders.
pub fn policy_in_namespace(tenants: &Tenants, namespace: &str) -> HttpResult<Policy> {
    let of_request = policy_of(tenants)?;
    let Some(principal) = tenants.principal() else { return Ok(of_request.clone()) };
    Ok(granted_in_namespace(principal, tenants.single()?, namespace)?.intersect(of_request)?)
}

/// Extends `policy`, under which the caller writes rules, with the fields that are hidden from the caller's queries. Otherwise a rule could
/// copy hidden values into a label that the caller can see.
///
/// # Errors
/// The errors of [`Policy::intersect`].
pub fn with_hidden_fields(tenants: &Tenants, tenant: &Tenant, policy: Policy) -> HttpResult<Policy> {
    match tenants.principal().map(|principal| principal.hidden_fields(tenant)) {
        Some(hidden) if !policy.hidden().includes(&hidden) => {
            Ok(policy.intersect(&Policy::new(&[], hidden)?)?)
        }
        _ => Ok(policy),
    }
}

/// The name of the signed-in person. For a service token it is the `claimed` name, because a program may act for people whom the server
/// does not know.
pub fn author(tenants: &Tenants, claimed: String) -> String {
    let person = tenants.principal().and_then(|principal| principal.person());
    person.map_or(claimed, |person| person.name.chars().take(NAME_CHARS_MAX).collect())
}

/// Whether the caller may see `group` with its rules.
pub fn may_see_group(group: &Group, tenants: &Tenants) -> bool {
    tenants.permits_folder(&group.key.namespace)
        && tenants.may_see(&group.key.tenant, &group.definition.policy())
}
