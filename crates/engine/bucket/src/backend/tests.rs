use super::*;
use config::Secret;
use config::storage::{AzureConfig, GcsConfig};

#[test]
fn opening_a_backend_sends_no_request() {
    let azure = AzureConfig {
        account_name: "account".to_owned(),
        account_key: Secret::new("a2V5"),
        container_name: "container".to_owned(),
        ..AzureConfig::default()
    };
    // A made-up key that the builder accepts.
    let service_account = Secret::new(
        r#"{"gcs_base_url":"https://localhost","disable_oauth":true,"client_email":"","private_key":"","private_key_id":""}"#,
    );
    let gcs = GcsConfig { bucket_name: "bucket".to_owned(), service_account };
    let mut config = Config::for_tests();
    config.common.storage.gcs = gcs;
    let backend = open(&config).unwrap();
    assert_eq!((backend.address.as_str(), backend.directory), ("gcs bucket bucket", None));
    // Azure comes before Google.
    config.common.storage.azure = azure;
    let backend = open(&config).unwrap();
    assert_eq!((backend.address.as_str(), backend.directory), ("azure container container of account", None));
}
