use super::*;

const TREE: &str = "
receiver: default
group_by: [alertname]
group_wait: 10s
labels: {team: all, url: 'http://runbooks'}
routes:
- matchers: [severity=~\"page|critical\"]
  receiver: pager
  group_by: ['...']
  continue: true
  routes: [{match: {team: db}, receiver: db-pager, repeat_interval: 1h, labels: {team: db}}]
- match_re: {team: 'db|cache'}
  receiver: storage
";

fn route() -> Route {
    Route::parse(&config::yaml::from_str(TREE).unwrap()).unwrap()
}

fn receivers(labels: &[(&str, &str)]) -> String {
    let route = route();
    let labels = Labels::from_pairs(labels.iter().copied());
    route.matching(&labels).iter().map(|route| route.receiver.as_str()).collect::<Vec<_>>().join(",")
}

#[test]
fn the_first_match_wins_unless_it_continues() {
    assert_eq!(receivers(&[("severity", "info")]), "default");
    assert_eq!(receivers(&[("severity", "page")]), "pager");
    assert_eq!(receivers(&[("severity", "page"), ("team", "db")]), "db-pager,storage");
    assert_eq!(receivers(&[("team", "cache")]), "storage");
}

#[test]
fn values_are_inherited() {
    let root = route();
    let pager = &root.routes[0];
    let database = &pager.routes[0];
    assert_eq!((pager.group_wait, pager.repeat_interval), (Period::seconds(10), Period(4 * HOUR_NS)));
    assert_eq!((database.group_by.clone(), database.repeat_interval), (None, Period(HOUR_NS)));
    assert_eq!(database.key, "{}/{severity=~\"page|critical\"}/{team=\"db\"}");
    assert_eq!(database.labels.values().collect::<Vec<_>>(), ["db", "http://runbooks"]);
    let labels = Labels::from_pairs([("alertname", "A"), ("host", "h")]);
    assert_eq!(root.group_labels(&labels).to_string(), "{alertname=\"A\"}");
    assert_eq!(pager.group_labels(&labels), labels);
}

#[test]
fn keys_are_written_as_in_alertmanager() {
    let tree = "{receiver: r, routes: [{match_re: {c: 'x|y'}, matchers: [a1=x, a!=y, a=x]}]}";
    let root = Route::parse(&config::yaml::from_str(tree).unwrap()).unwrap();
    let stored = r#"{}/{a!="y",a1="x",a="x",c=~"x|y"}:{}"#;
    assert_eq!(root.sent_group_key(stored).unwrap(), r#"{}/{a="x",a!="y",a1="x",c=~"^(?:x|y)$"}:{}"#);
}

#[test]
fn an_alias_stands_in_for_a_missing_label() {
    let tree = "{receiver: default, routes: [{matchers: [namespace=shop], receiver: shop}, \
        {matchers: [k8s_namespace_name=bank], receiver: bank}, {matchers: ['namespace!=dev'], receiver: pager}]}";
    let root = Route::parse(&config::yaml::from_str(tree).unwrap()).unwrap();
    for (labels, receiver, is_by_alias) in [
        (&[("namespace", "shop")][..], "shop", false),
        (&[("k8s_namespace_name", "shop")], "shop", true),
        (&[("namespace", "bank")], "bank", true),
        (&[("k8s_namespace_name", "dev")], "default", true),
        (&[("k8s_namespace_name", "shop"), ("namespace", "other")], "pager", false),
    ] {
        let labels = Labels::from_pairs(labels.iter().copied());
        assert_eq!(
            (&*root.matching(&labels)[0].receiver, root.depends_on_alias(&labels)),
            (receiver, is_by_alias)
        );
    }
}
