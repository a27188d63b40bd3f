use super::*;

#[test]
fn a_header_names_the_tenant() {
    let headers = ["X-Scope-OrgID: team-a".to_owned(), "X-Other: b".to_owned()];
    assert_eq!(tenant_of_headers(&headers).as_deref(), Some("team-a"));
    assert_eq!(tenant_of_headers(&headers[1..]), None);
}
