use super::*;

#[test]
fn an_invalid_label_of_documents_fails_the_start() {
    let mut config = Config::for_tests();
    config.limits_config.document_label_fields = vec!["team=labels.team".to_owned()];
    check(&config).unwrap();
    config.limits_config.document_label_fields.push("=labels.env".to_owned());
    let error = format!("{:#}", check(&config).unwrap_err());
    assert!(error.contains("=labels.env") && error.contains("document_label_fields"), "{error}");
}
