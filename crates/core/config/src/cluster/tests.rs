use super::*;

#[test]
fn targets_are_names_or_lists_of_them() {
    assert_eq!(Role::of_target("all").unwrap(), Role::ALL);
    assert_eq!(Role::of_target("write").unwrap(), [Role::Distributor, Role::Ingester]);
    let roles = Role::of_target("ruler, read,querier").unwrap();
    assert_eq!(roles, [Role::Querier, Role::QueryFrontend, Role::Ruler]);
    assert_eq!(Role::of_target("gateway").unwrap(), []);
    let error = Role::of_target("write,ingestor").unwrap_err().to_string();
    assert!(error.contains("\"ingestor\" is unknown") && error.contains("query-frontend"), "{error}");
}

#[test]
fn join_members_can_be_written_as_list_or_text() {
    for json in [r#"{"join_members": ["a:1", "bucket"]}"#, r#"{"join_members": "a:1, bucket"}"#] {
        let config: MemberlistConfig = serde_json::from_str(json).unwrap();
        assert_eq!(config.join_members, ["a:1", "bucket"]);
    }
}
