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
    let mut watch = FileWatch::default();
    assert_eq!([(); 2].map(|()| watch.check(&files, Trigger::Reload).is_some()), [true, false]);
    fs::write(path("tenants/acme/rules"), GROUP.replace('1', "2")).unwrap();
    assert!(watch.check(&files, Trigger::Reload).is_some());
    let files = RuleFiles { patterns: Vec::new(), tenant_directory: Some(path("none")) };
    assert!(files.read().unwrap().is_empty(), "Loki's examples name a directory that need not exist");
}

#[test]
fn slos_of_different_requests_cannot_share_a_name() {
    let dir = tempfile::tempdir().unwrap();
    let files =
        RuleFiles { patterns: vec![dir.path().join("*.yml").display().to_string()], tenant_directory: None };
    let write = |name: &str, service: &str| {
        fs::write(dir.path().join(name), format!("slos: [{{name: shop, service: {service}, target: 99}}]"))
            .unwrap();
    };
    write("a.yml", "cart");
    write("b.yml", "cart");
    assert_eq!(files.read().unwrap().len(), 2);
    write("b.yml", "payment");
    let loaded = FileWatch::default().check(&files, Trigger::Reload).unwrap();
    assert_eq!(loaded.groups.len(), 2, "the alerts of both still run");
    assert!(loaded.errors.concat().contains("share one error budget"), "{loaded:?}");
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

const ONE_GROUP: Option<&str> = Some("groups:\n- {name: a, rules: []}\n");
const TWO_GROUPS: Option<&str> = Some("groups:\n- {name: a, rules: []}\n- {name: b, rules: []}\n");

/// Starts with two groups, and returns the number of groups after a check of each of `contents`. `None` removes the file.
fn group_counts(trigger: Trigger, contents: &[Option<&str>]) -> Vec<usize> {
    let dir = tempfile::tempdir().unwrap();
    let files =
        RuleFiles { patterns: vec![format!("{}/*.yml", dir.path().display())], tenant_directory: None };
    let mut watch = FileWatch::default();
    let mut count = 0;
    let mut check = |content: Option<&str>, trigger| {
        let path = dir.path().join("a.yml");
        fs::write(&path, content.unwrap_or_default()).unwrap();
        if content.is_none() {
            fs::remove_file(path).unwrap();
        }
        count = watch.check(&files, trigger).map_or(count, |loaded| loaded.groups.len());
        count
    };
    assert_eq!(check(TWO_GROUPS, Trigger::Reload), 2);
    contents.iter().map(|content| check(*content, trigger)).collect()
}

#[test]
fn a_file_that_is_being_overwritten_keeps_its_rules() {
    let contents = [None, Some(""), Some(""), ONE_GROUP, TWO_GROUPS].repeat(5);
    assert_eq!(group_counts(Trigger::Timer, &contents), [2; 25]);
    assert_eq!(group_counts(Trigger::Reload, &[Some(""); 20]), [2; 20]);
}

#[test]
fn every_lasting_change_is_loaded() {
    let contents = [ONE_GROUP, ONE_GROUP, None, None, TWO_GROUPS, TWO_GROUPS];
    assert_eq!(group_counts(Trigger::Timer, &contents), [2, 1, 1, 0, 2, 2]);
    assert_eq!(group_counts(Trigger::Reload, &contents), [1, 1, 0, 0, 2, 2]);
    assert_eq!(group_counts(Trigger::Timer, &[Some(""); 13])[11..], [2, 0]);
    assert_eq!(group_counts(Trigger::Timer, &[ONE_GROUP, Some(GROUP)].repeat(7))[11..], [2, 1, 1]);
}

#[test]
fn a_file_that_cannot_be_loaded_changes_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    let [good, bad] = ["good.yml", "bad.yml"].map(|name| dir.path().join(name).display().to_string());
    let files = RuleFiles { patterns: vec![bad.clone(), good.clone()], tenant_directory: None };
    let key = |namespace: &str| GroupKey::new(&Tenant::single(), Origin::File, namespace, "g");
    for damage in [Some(&b"namespace: shop\ngroups: ["[..]), Some(b"\xff\x00\xff shop"), None] {
        [&good, &bad].iter().for_each(|path| fs::write(path, GROUP).unwrap());
        let mut running = FileWatch::default();
        running.check(&files, Trigger::Reload);
        damage.map_or_else(|| fs::remove_file(&bad), |bytes| fs::write(&bad, bytes)).unwrap();
        fs::write(&good, TWO_GROUPS.unwrap()).unwrap();

        let reloaded = running.check(&files, Trigger::Reload).unwrap();
        assert_eq!((reloaded.groups.len(), reloaded.errors.len()), (3, 1), "{reloaded:?}");
        let started = FileWatch::default().check(&files, Trigger::Reload).unwrap();
        assert_eq!((started.groups.len(), started.errors.len()), (2, 1), "{started:?}");
        assert!(started.errors[0].contains("bad.yml"), "{started:?}");
        assert_eq!(
            [&bad, "shop", &good].map(|name| started.unknown.may_have(&key(name))),
            [true, true, false]
        );
    }
}
