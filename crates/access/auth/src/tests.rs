//! The principals that role bindings and tokens give.

use super::*;
use crate::audit::AuditEntry;
use crate::token::Permission::{self, Admin, Dashboards, Metrics, Push, Read, Write};
use crate::token::{Restriction, Token, TokenRequest};
use config::Config;
use hidden_fields::HiddenFields;
use label_access::Policy;
use model::Tenant;

fn tenant(id: &str) -> Tenant {
    Tenant::new(id).unwrap()
}

fn team(name: &str) -> Policy {
    Policy::new(&[format!("{{team=\"{name}\"}}")], HiddenFields::default()).unwrap()
}

/// A person to whom all of `bindings` apply.
fn user(bindings: &[&str]) -> Principal {
    let bindings = Vec::from_iter(bindings.iter().map(|keys| format!("{{groups: ['*'], {keys}}}"))).join(",");
    let text =
        format!("trefoil: {{sign_in: {{ldap: {{url: 'ldap://127.0.0.1:9'}}}}, role_bindings: [{bindings}]}}");
    let roles = Roles::new(&Config::from_value(config::yaml::parse(&text).unwrap()).unwrap()).unwrap();
    roles.principal(&Person {
        issuer: "issuer".into(),
        subject: "id".into(),
        name: "Ann".into(),
        groups: Vec::new(),
        method: SignInMethod::Oidc,
    })
}

/// The service token `ci` of the tenant `a`.
fn service(permission: Permission) -> Principal {
    let request = TokenRequest {
        name: "ci".into(),
        tenants: vec![tenant("a")],
        permissions: [permission].into(),
        restriction: Restriction::default(),
        expires_ns: None,
    };
    Roles::default().principal_of_token(&Token::create(request, 0).unwrap().1).unwrap()
}

/// The personal token `laptop` with all permissions of `owner` in `tenants`.
fn personal(owner: &Principal, tenants: &[Tenant], policy: &Policy) -> Principal {
    owner.narrowed("laptop", tenants, Permission::ALL.into(), policy).unwrap()
}

const VIEWER_OF_A: &str = "role: viewer, tenants: [a]";
const EDITOR_OF_B: &str = "role: editor, tenants: [b]";
const SERVER_ADMIN: &str = "role: admin, tenants: ['*']";

#[test]
fn running_requests_end_when_the_caller_loses_access() {
    let earlier = user(&[VIEWER_OF_A, EDITOR_OF_B]);
    for (now, may_go_on) in [
        (&[VIEWER_OF_A, EDITOR_OF_B][..], true),
        (&[EDITOR_OF_B, "role: admin, tenants: [c]", VIEWER_OF_A], true),
        (&[VIEWER_OF_A], false),
        (&[VIEWER_OF_A, "role: viewer, tenants: [b]"], false),
        (&["role: viewer, tenants: [a], selectors: ['{team=\"shop\"}']", EDITOR_OF_B], false),
        (&[], false),
    ] {
        assert_eq!(user(now).includes(&earlier), may_go_on, "{now:?}");
    }
}

#[test]
fn messages_and_the_audit_log_name_the_person_and_the_token() {
    let ann = user(&[VIEWER_OF_A]);
    let laptop = personal(&ann, &[], &Policy::unrestricted());
    for (principal, subject, fields) in [
        (ann, r#"the user "Ann""#, ["Ann", "issuer", "id", ""]),
        (laptop, r#"the token "laptop" of "Ann""#, ["Ann", "issuer", "id", "laptop"]),
        (service(Read), r#"the token "ci""#, ["ci", "", "", ""]),
    ] {
        assert_eq!(principal.to_string(), subject);
        let entry = AuditEntry::new("rules", Some(&principal));
        assert_eq!(entry.kind, "rules");
        assert_eq!([entry.by, entry.issuer, entry.subject, entry.token], fields);
    }
    let anonymous = serde_json::json!(AuditEntry::new("rules", None));
    assert_eq!(anonymous, serde_json::json!({"kind": "rules"}));
}

#[test]
fn a_person_has_the_highest_role_of_each_tenant() {
    let ann = user(&["role: admin, tenants: [c]", "role: viewer, tenants: [b, a]", EDITOR_OF_B]);
    assert_eq!(ann.tenants(), ["a", "b", "c"].map(tenant));
    assert!(!ann.has_all_tenants() && user(&[VIEWER_OF_A, SERVER_ADMIN]).has_all_tenants());
    for (id, role, permissions) in [
        ("a", Some(Role::Viewer), "read"),
        ("b", Some(Role::Editor), "read, rules, silences, boards"),
        ("c", Some(Role::Admin), "read, write, push, deletes, rules, silences, boards"),
        ("d", None, ""),
    ] {
        let tenant = tenant(id);
        assert_eq!((ann.role(&tenant), ann.has_tenant(&tenant)), (role, role.is_some()), "{id}");
        assert_eq!(ann.permissions(&tenant).to_string(), permissions);
        assert_eq!(ann.lacks_admin_role(&tenant), id != "c");
    }
    assert!(!service(Read).lacks_admin_role(&tenant("a")));
}

#[test]
fn only_unrestricted_admins_of_all_tenants_administer_the_server() {
    let admin = user(&[VIEWER_OF_A, SERVER_ADMIN]);
    let all = Policy::unrestricted();
    for (principal, expected) in [
        (personal(&admin, &[], &all), (true, true)),
        (personal(&admin, &[tenant("a")], &all), (false, false)),
        (personal(&admin, &[], &team("shop")), (false, false)),
        (admin, (true, true)),
        (user(&["role: admin, tenants: [a]", "role: editor, tenants: ['*']"]), (false, false)),
        (service(Admin), (true, true)),
        (service(Metrics), (false, true)),
        (service(Write), (false, false)),
    ] {
        assert_eq!((principal.administers_server(), principal.monitors_server()), expected, "{principal:?}");
    }
}

#[test]
fn a_personal_token_gets_no_tenant_that_its_owner_lacks() {
    let ann = user(&[VIEWER_OF_A, EDITOR_OF_B]);
    let all = Policy::unrestricted();
    assert_eq!(personal(&ann, &[], &all).tenants(), ["a", "b"].map(tenant));
    let token = personal(&ann, &["b", "c"].map(tenant), &all);
    assert_eq!((token.tenants(), token.role(&tenant("b"))), (vec![tenant("b")], Some(Role::Editor)));
}

#[test]
fn a_folder_has_the_policies_of_the_bindings_that_reach_it() {
    let ann = user(&[
        "role: editor, tenants: [a], folders: [shop, both], selectors: ['{team=\"shop\"}']",
        "role: editor, tenants: [a], folders: [bank, both], selectors: ['{team=\"bank\"}']",
        VIEWER_OF_A,
    ]);
    let both = team("shop").union(&team("bank"));
    for (permission, path, expected) in [
        (Dashboards, "shop/checkout", Some(team("shop"))),
        (Dashboards, "bank", Some(team("bank"))),
        (Dashboards, "both", Some(both)),
        (Dashboards, "other", None),
        (Read, "shop", Some(Policy::unrestricted())),
        (Push, "shop", None),
    ] {
        assert_eq!(ann.policy_in_folder(&tenant("a"), permission, path), expected, "{permission:?} {path}");
    }
    assert_eq!(ann.scope(&tenant("a"), Dashboards).unwrap().folders.names(), ["bank", "both", "shop"]);
    assert_eq!(ann.scope(&tenant("a"), Read).unwrap().folders, Folders::All);
}

#[test]
fn reading_an_object_needs_a_binding_that_covers_its_policy() {
    let ann = user(&["role: viewer, tenants: [a], selectors: ['{team=\"shop\"}']"]);
    assert!(ann.may_read_object(&tenant("a"), &team("shop")));
    assert!(!ann.may_read_object(&tenant("b"), &team("shop")));
    assert!(!ann.may_read_object(&tenant("a"), &team("bank")));
    assert!(!ann.may_read_object(&tenant("a"), &Policy::unrestricted()));
    assert!(service(Read).may_read_object(&tenant("a"), &team("shop")));
    assert!(!service(Write).may_read_object(&tenant("a"), &team("shop")));
}
