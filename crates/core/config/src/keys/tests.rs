use super::*;
use serde_json::json;

fn paths(keys: &Keys, is_wanted: fn(&Verdict) -> bool) -> Vec<String> {
    let wanted = keys.findings().into_iter().filter(|finding| is_wanted(&finding.verdict));
    let mut paths: Vec<String> = wanted.map(|finding| finding.path).collect();
    paths.sort();
    paths
}

#[test]
fn keys_that_nobody_took_are_named_at_every_level() {
    let file = json!({"a": 1, "b": null, "tls": {"ca": "x", "key:secret": null}, "list": [{"c": 1, "d": false}], "e": {"f": 1}});
    let keys = Keys::new("root", &file);
    assert_eq!(keys.read::<u8>("a"), Some(1));
    assert_eq!(keys.section("tls").renamed(&["ca=pem"])["pem"], "x");
    assert_eq!(keys.items("list")[0].take("c"), Some(json!(1)));
    assert!(keys.has("e"));
    let unknown = paths(&keys, |verdict| *verdict == Verdict::Unknown);
    assert_eq!(unknown, ["root.b", "root.e", "root.list[0].d", "root.tls.key"]);
}

#[test]
fn all_refusals_are_reported_together() {
    let keys = Keys::new("", &json!({"port": "high", "tls": "on", "mode": "b", "fast": "False"}));
    assert_eq!(keys.read::<u16>("port"), None);
    keys.section("tls");
    keys.only("mode", &json!("a"), "only a is supported");
    keys.only("fast", &json!(false), "it is slow");
    keys.section("absent").refuse("needed", "it is missing");
    assert_eq!(paths(&keys, |_| true), ["absent.needed", "mode", "port", "tls"]);
    assert_eq!(keys.finish().unwrap_err().to_string().lines().count(), 4);
}

#[test]
fn a_harmless_key_does_not_cover_its_neighbours() {
    let keys = Keys::new("", &json!({"queue": {"size": 1, "drop": true}}));
    keys.allow(&[("queue.size", "the outbox has its own"), ("absent", "unused")]);
    assert_eq!(paths(&keys, |verdict| matches!(verdict, Verdict::Harmless(_))), ["queue.size"]);
    assert!(keys.finish().is_err());
    assert_eq!(Value::from(keys.section("queue").take_rest()), json!({"drop": true}));
    keys.finish().unwrap();
}
