use super::*;
use crate::effect::{ignored, not_needed, refused, used_as};
use serde_json::json;

const TABLE: &Table<'_> = &[
    ("", used_as("")),
    ("old", used_as("new")),
    ("old.gone|lost", ignored("gone")),
    ("list_", not_needed("any")),
    ("closed", refused("protects")),
];
const OTHERS: &Table<'_> = &[("new.former", used_as("new.key")), ("new.former_", ignored("former"))];

fn walk(file: Value) -> Translation {
    let schema = json!({"new": {"key": 1, "any": {}, "items": {"name": ""}}, "own": []});
    let unknown = ignored("unknown");
    Walk { table: TABLE, schema: &schema, others: OTHERS, unknown }.translate(&file)
}

#[test]
fn each_key_gets_the_effect_of_the_longest_path() {
    let translation = walk(json!({
        "old": {"key": 2, "any": {"a": {"b": 1}}, "gone": 1, "lost": {"a": 1}, "items": [{"name": "x", "other": 1}], "former_b": 1},
        "own": [{"anything": 1}], "list_of_x": 1, "closed": true, "typo": {"a": 1, "b": 2},
    }));
    let file = json!({"new": {"key": 2, "any": {"a": {"b": 1}}, "items": [{"name": "x"}]}, "own": [{"anything": 1}]});
    assert_eq!(translation.file, file);
    let expected = [
        ("closed", refused("protects")),
        ("list_of_x", not_needed("any")),
        ("old.any", used_as("new.any")),
        ("old.former_b", ignored("former")),
        ("old.gone", ignored("gone")),
        ("old.items.name", used_as("new.items.name")),
        ("old.items.other", ignored("unknown")),
        ("old.key", used_as("new.key")),
        ("old.lost", ignored("gone")),
        ("own", KeyEffect::Used),
        ("typo", ignored("unknown")),
    ];
    assert_eq!(translation.effects, expected.map(|(path, effect)| (path.to_owned(), effect)));
}

#[test]
fn newer_keys_win_over_older_ones() {
    assert_eq!(walk(json!({"new": {"former": 5}})).file, json!({"new": {"key": 5}}));
    assert_eq!(walk(json!({"new": {"former": 5, "key": 6}})).file, json!({"new": {"key": 6}}));
}

#[test]
fn protection_that_is_off_is_not_refused() {
    for value in [json!(false), json!("no"), json!(""), json!([]), json!({}), Value::Null] {
        let effects = walk(json!({"closed": value})).effects;
        assert!(matches!(&effects[..], [(_, KeyEffect::NotNeeded(_))]), "{effects:?}");
    }
}
