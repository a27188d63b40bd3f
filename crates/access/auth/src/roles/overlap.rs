//! Finds role bindings whose restriction has no effect, because a person can read the union of what all their bindings allow.

use super::binding::WILDCARD;
use config::access::RoleBindingConfig;

/// Returns a warning for each restricted binding whose users are certain to match an unrestricted binding too.
///
/// There is no warning if one named group has two different roles, because that is how a team reads everything but changes only its own
/// part.
pub fn cancelled_restrictions(bindings: &[RoleBindingConfig]) -> Vec<String> {
    let is_open = |binding: &RoleBindingConfig| binding.selectors.is_empty() && binding.hide.is_empty();
    let restricted = bindings.iter().enumerate().filter(|(_, binding)| !is_open(binding));
    let warning = |(at, binding): (usize, &RoleBindingConfig)| {
        let open = bindings.iter().position(|other| is_open(other) && covers(other, binding))?;
        Some(format!(
            "trefoil.role_bindings[{at}] does not restrict what its people read, because role_bindings[{open}] has neither \
             `selectors` nor `hide` and applies to them too; if that is not intended, restrict that binding or name its groups"
        ))
    };
    restricted.filter_map(warning).collect()
}

/// Whether the unrestricted binding `open` cancels `restricted`. The two must share a tenant, and `open` must
/// either apply to everybody, or give the same role to a group or user that `restricted` also names.
fn covers(open: &RoleBindingConfig, restricted: &RoleBindingConfig) -> bool {
    let has_wildcard = |names: &[String]| names.iter().any(|name| name == WILDCARD);
    let share = |left: &[String], right: &[String]| left.iter().any(|name| right.contains(name));
    let shares_tenant = has_wildcard(&open.tenants)
        || has_wildcard(&restricted.tenants)
        || share(&open.tenants, &restricted.tenants);
    let shares_people = share(&open.groups, &restricted.groups) || share(&open.users, &restricted.users);
    shares_tenant && (has_wildcard(&open.groups) || shares_people && open.role == restricted.role)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_binding_that_certainly_cancels_a_restriction_is_named() {
        for (other, is_named) in [
            ("{groups: ['*'], role: viewer}", true),
            ("{groups: ['*'], role: viewer, tenants: ['*']}", true),
            ("{groups: [shop], role: editor}", true),
            ("{groups: ['*'], role: viewer, tenants: [other]}", false),
            ("{groups: ['*'], role: viewer, hide: [mail]}", false),
            ("{groups: [shop], role: viewer}", false),
            ("{groups: [platform], role: editor}", false),
        ] {
            let text = format!("[{other}, {{groups: [shop], role: editor, selectors: ['{{a=\"b\"}}']}}]");
            let warnings = cancelled_restrictions(&config::yaml::from_str::<Vec<_>>(&text).unwrap());
            assert_eq!(warnings.len(), usize::from(is_named), "{other}");
            assert!(warnings.iter().all(|text| text.contains("[1] does not") && text.contains("[0] has")));
        }
    }
}
