use super::*;

fn request(id: &str, created_ns: i64) -> DeleteRequest {
    let tenant = "shop".to_owned();
    let id = id.to_owned();
    let query = r#"{app="cart"}"#.to_owned();
    DeleteRequest { tenant, id, query, start_ns: 0, end_ns: 1, created_ns, processed: false }
}

#[test]
fn only_a_new_request_in_the_other_database_is_a_conflict() {
    let current = [request("kept", 5)];
    assert!(has_newer_request(&[request("kept", 5), request("new", 6)], &current));
    assert!(has_newer_request(&[request("new", 6)], &[]));
    assert!(!has_newer_request(&[request("cancelled", 4), request("kept", 5)], &current));
    assert!(!has_newer_request(&[request("kept", 6)], &current));
}
