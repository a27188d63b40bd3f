use super::*;

const GROUP: &str = "groups: [{name: g, rules: [{record: r, expr: '1'}]}]\n";

#[test]
fn files_are_found_by_pattern_and_by_tenant() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name);
    for name in ["a.yml", "b.yml", "b.yaml", ".hidden.yml"] {
        fs::write(path(name), GROUP).unwrap();
    }
    fs::create_dir_all(path("tenants/acme")).unwrap();
    fs::write(path("tenants/acme/rules"), GROUP).unwrap();
    let read = |pattern: &str| {
        let files = RuleFiles { patterns: vec![path(pattern).display().to_string()], tenant_directory: None };
        files.read().map(|groups| groups.into_iter().map(|(key, _)| key.namespace).collect::<Vec<_>>())
    };
    let namespaces =
        |names: &[&str]| names.iter().map(|name| path(name).display().to_string()).collect::<Vec<_>>();
    assert_eq!(read("*.yml").unwrap(), namespaces(&["a.yml", "b.yml"]));
    assert_eq!(read("[ab].y?ml").unwrap(), namespaces(&["b.yaml"]));
    assert_eq!(read("tenants/*/rules").unwrap(), namespaces(&["tenants/acme/rules"]));
    assert_eq!(read("c*.yml").unwrap(), [""; 0]);
    assert!(read("c.yml").unwrap_err().to_string().contains("does not exist"));
    let files = RuleFiles { patterns: Vec::new(), tenant_directory: Some(path("tenants")) };
    assert_eq!(files.read().unwrap()[0].0.tenant.as_str(), "acme");
    let hash = files.texts().unwrap().hash();
    assert_eq!(files.texts().unwrap().hash(), hash);
    fs::write(path("tenants/acme/rules"), GROUP.replace('1', "2")).unwrap();
    assert_ne!(files.texts().unwrap().hash(), hash);
    let files = RuleFiles { patterns: Vec::new(), tenant_directory: Some(path("none")) };
    assert!(files.read().unwrap().is_empty(), "Loki's examples name a directory that need not exist");
}

#[test]
fn errors_name_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("a.yml");
    fs::write(&path, "groups: [{name: g, rules: [{record: r, expr: 'sum('}]}]\n").unwrap();
    let files = RuleFiles { patterns: vec![path.display().to_string()], tenant_directory: None };
    let error = files.read().unwrap_err().to_string();
    assert!(error.contains("a.yml:1:") && error.contains("could not parse expression"), "{error}");
}
