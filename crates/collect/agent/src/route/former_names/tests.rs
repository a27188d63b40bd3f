use super::*;
use crate::route::buffer_names;
use serde_json::json;

fn client(name: &str, component: &str, tenant: &str) -> ClientConfig {
    let client =
        json!({"url": "http://a", "name": name, "tenant_id": tenant, "components": {"logs": component}});
    serde_json::from_value(client).unwrap()
}

fn names(former: &FormerNames, client: &ClientConfig) -> Vec<String> {
    let mut client = client.clone();
    former.assign(&mut client);
    buffer_names(&client)
}

#[test]
fn older_records_keep_their_client_when_the_places_shift() {
    let directory = tempfile::tempdir().unwrap();
    let (hr, shop) = (client("", "hr", "hr"), client("second", "shop", "shop"));
    FormerNames::load(directory.path()).updated(&[], &[&hr, &shop]).save(directory.path()).unwrap();
    let (billing, hr, shop) =
        (client("", "billing", "billing"), client("second", "hr", "hr"), client("third", "shop", "shop"));
    let former = FormerNames::load(directory.path()).updated(&[], &[&billing, &hr, &shop]);
    assert_eq!(names(&former, &billing), ["billing"]);
    assert_eq!(names(&former, &hr), ["hr", "http://a"]);
    assert_eq!(names(&former, &shop), ["second", "shop"]);
}

#[test]
fn a_renamed_component_gets_only_the_records_of_its_own_destination() {
    let (old, renamed, other) = (client("", "old", "hr"), client("", "new", "hr"), client("", "new", "shop"));
    let former = FormerNames::default().updated(&[], &[&old]);
    assert_eq!(names(&former.updated(&[&old], &[&other]), &other), ["new"]);
    let former = former.updated(&[&old], &[&renamed]);
    assert_eq!(names(&former, &renamed), ["http://a", "new", "old"]);
    let reused = client("second", "old", "shop");
    let former = former.updated(&[&renamed], &[&renamed, &reused]);
    assert!(!names(&former, &renamed).contains(&"old".to_owned()));
}
