use super::*;
use proptest::prelude::*;

#[test]
fn names_become_identifiers() {
    let normal =
        |name: &str| normalize(name.as_bytes()).map(Cow::into_owned).map_err(|error| error.to_string());
    for (name, expected) in [
        ("a_b", "a_b"),
        ("k8s.pod.name", "k8s_pod_name"),
        ("dots.and-dashes", "dots_and_dashes"),
        ("ünï", "_n_"),
        ("9g", "key_9g"),
        ("a..b", "a_b"),
        ("a__b", "a_b"),
        ("_a", "_a"),
        ("__error__", "__error__"),
        ("__a.b__", "__a_b__"),
    ] {
        assert_eq!(normal(name).as_deref(), Ok(expected), "{name}");
    }
    assert_eq!(normal(""), Err("label name is empty".into()));
    let error = "normalization for label name \"ü\" resulted in invalid name \"_\"";
    assert_eq!(normal("ü"), Err(error.into()));
    assert!(normal("_").is_err() && normal("____").is_err());
}

#[test]
fn other_scripts_and_unusable_names_are_escaped() {
    for (name, expected) in [
        ("k8s.pod", "k8s_pod"),
        ("ünï", "_n_"),
        ("用户.id", "u7528_u6237_id"),
        ("user.имя2", "user_u0438_u043c_u044f_2"),
        ("ü", "u00fc"),
        ("_.", "u005f_u002e"),
        ("", "empty_name"),
    ] {
        assert_eq!(escape(name.as_bytes()), expected);
    }
}

proptest! {
    #[test]
    fn an_escaped_name_is_normal(name in prop_oneof![".{0,4}", "[_.1aüя]{0,6}"]) {
        let escaped = escape(name.as_bytes());
        prop_assert_eq!(normalize(escaped.as_bytes()).ok(), Some(Cow::Borrowed(escaped.as_str())));
    }

    #[test]
    fn a_normal_name_stays(name in proptest::collection::vec(any::<u8>(), 0..12)) {
        if let Ok(once) = normalize(&name) {
            prop_assert!(once.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'));
            prop_assert!(!once.as_bytes()[0].is_ascii_digit());
            prop_assert_eq!(normalize(once.as_bytes()).map_err(|error| error.to_string()), Ok(once.clone()));
        }
    }
}
