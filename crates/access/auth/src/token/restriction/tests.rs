use super::*;
use crate::token::Permission;

#[test]
fn selectors_and_rule_names_share_one_size_limit() {
    let sized =
        |bytes: usize| Restriction { selectors: vec!["a".repeat(bytes - 4)], hide: vec!["mail".into()] };
    assert_eq!(sized(100).text_bytes(), 100);
    assert!(sized(TEXT_BYTES_MAX).check([Permission::Read].into()).is_ok());
    assert!(sized(TEXT_BYTES_MAX + 1).check([Permission::Read].into()).is_err());
    assert_eq!(sized(100).memory_bytes(), 100 + 2 * size_of::<String>());
}

#[test]
fn hidden_fields_alone_are_a_restriction() {
    let restriction = Restriction { selectors: Vec::new(), hide: vec!["mail".into()] };
    let error = restriction.check([Permission::Read, Permission::Deletes].into()).unwrap_err();
    assert!(error.message().contains("the permission deletes"), "{error}");
}
