//! Tests of rules and single texts. The modules compare whole stores.

mod data;
mod engines;
mod paths;
mod renamings;
mod selections;

use super::*;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

fn rule(fields: &[&str], values: &[&str], patterns: &[&str]) -> Result<HiddenFields> {
    let [fields, values, patterns] =
        [fields, values, patterns].map(|list| list.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>());
    HiddenFields::new("personal", &fields, &values, &patterns)
}

fn personal() -> HiddenFields {
    rule(&["password", "user.name"], &["email", "ip", "card"], &[r"ORD-\d+"]).unwrap()
}

fn forms() -> Vec<&'static str> {
    include_str!("tests/forms.txt").lines().filter(|line| !line.starts_with("# ")).collect()
}

fn stored(form: &str) -> String {
    form.replace(['«', '»', '‹', '›', '⟦', '⟧'], "").replace('␛', "\x1b").replace('␤', "\n")
}

/// The masked text by the marks of `form`, without any search.
fn expected(form: &str) -> String {
    let mut text = form.to_owned();
    for (marks, mask) in [(['«', '»'], "***"), (['‹', '›'], r#""***""#), (['⟦', '⟧'], r#"\"***\""#)]
    {
        text = text.split(marks).step_by(2).collect::<Vec<_>>().join(mask);
    }
    stored(&text)
}

fn pick<T: Clone>(random: &mut StdRng, items: &[T]) -> T {
    items.choose(random).unwrap().clone()
}

#[test]
fn exactly_the_marked_parts_are_masked() {
    let hidden = personal();
    let results =
        forms().into_iter().map(|form| (hidden.mask_text(&stored(form)).into_owned(), expected(form)));
    let wrong: Vec<_> = results.filter(|(masked, expected)| masked != expected).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn values_stay_hidden_in_layers_of_escapes() {
    let hidden = personal();
    let random = &mut StdRng::seed_from_u64(1);
    for form in forms().repeat(10) {
        let mut text = stored(form);
        for _ in 0..random.random_range(1..4) {
            let percent = |byte: u8| {
                if byte.is_ascii_alphanumeric() {
                    char::from(byte).to_string()
                } else {
                    format!("%{byte:02X}")
                }
            };
            text = match random.random_range(0..3) {
                0 => json!({"log": text}).to_string(),
                1 => format!("msg={} a=b", json!(text)),
                _ => text.bytes().map(percent).collect(),
            };
        }
        let masked = hidden.mask_text(&text);
        assert!(!masked.contains("cret") && !masked.contains("777"), "{text}\n{masked}");
    }
    assert_eq!(hidden.mask_text(&format!("secret%{}40example.com", "25".repeat(20))), MASK);
}

#[test]
fn random_texts_keep_json_valid_and_prefilters_right() {
    let hidden = personal().union(&rule(&[], &[], &[r"key\S+", "00", r"\bé"]).unwrap());
    let random = &mut StdRng::seed_from_u64(2);
    let forms: Vec<Vec<char>> = forms().into_iter().map(|form| stored(form).chars().collect()).collect();
    for _ in 0..3000 {
        let mut text = String::new();
        for _ in 0..random.random_range(1..5) {
            let form = pick(random, &forms);
            text.extend(
                form.iter().skip(random.random_range(0..form.len())).take(random.random_range(1..40)),
            );
            text += pick(random, &["", "\\", "\"", "password=", "key", "\u{9b}", "\\ud83d\\ude00", "%", "'"]);
        }
        for line in [json!({&text: [100, text]}).to_string(), format!("[\"{text}\",100]"), text] {
            let Some(masked) = text::mask(&hidden.0, line.as_bytes()) else { continue };
            let masked = String::from_utf8(masked).unwrap();
            if serde_json::from_str::<Value>(&line).is_ok_and(|value| value.is_object() || value.is_array()) {
                assert!(serde_json::from_str::<Value>(&masked).is_ok(), "{line}\n{masked}");
            }
            for needle in masked.as_bytes().chunks(random.random_range(1..12)) {
                assert!(memchr::memmem::find(line.as_bytes(), text::stored_part(needle)).is_some(), "{line}");
            }
        }
    }
}

#[test]
fn no_text_with_a_hidden_value_counts_as_clean() {
    let rules = [
        rule(&["password", "user.name"], &[], &[]),
        rule(&[], &["email"], &[]),
        rule(&[], &["ip"], &[]),
        rule(&[], &["card"], &[]),
        rule(&[], &[], &[r"\bORD-\d+"]),
        rule(&[], &[], &["(?i)^PASS"]),
    ];
    let mut clean_count = 0;
    for HiddenFields(rules) in rules.map(Result::unwrap) {
        for text in forms().into_iter().map(stored) {
            let is_clean = text::is_clean(&rules, format!("before{text}behind").as_bytes());
            assert!(!is_clean || text::mask(&rules, text.as_bytes()).is_none(), "{text} {rules:?}");
            clean_count += usize::from(is_clean);
        }
    }
    assert!(clean_count > forms().len(), "{clean_count}");
}

#[test]
fn bytes_that_are_no_text_do_not_end_a_value() {
    let masked = text::mask(&personal().0, b"\xff password=a\xffb to=c\xe9@example.com").unwrap();
    assert_eq!(masked, b"\xff password=*** to=***");
}

#[test]
fn long_repetitions_take_linear_time() {
    let hidden = personal();
    for piece in [
        "password=",
        "a=[",
        "a=b(",
        "<password>",
        "a@",
        "1.",
        "1:",
        "4111 ",
        "\\",
        "%25",
        "\x1b[",
        "\":",
        "' ",
    ] {
        let text = piece.repeat(200_000 / piece.len()) + " password=secret";
        let started = std::time::Instant::now();
        assert!(!hidden.mask_text(&text).contains("secret"), "{piece}");
        assert!(started.elapsed().as_secs() < 20, "{piece}");
    }
}

#[test]
fn names_are_compared_by_their_words() {
    let hidden = rule(&["user.id", "name", "größe"], &[], &[]).unwrap();
    for name in [
        "user_id",
        "userID",
        "USERID",
        "X-User-Id",
        "app.user.id.0",
        "HTTPUserId2",
        "name_extracted",
        "größe",
    ] {
        assert_eq!(hidden.mask_value(name, "a"), MASK, "{name}");
        assert_eq!(hidden.mask_text(&format!("{name}=a")), format!("{name}=***"));
    }
    for name in ["user", "id", "enduser.id", "user_idle", "namespace", "__name__"] {
        assert_eq!(hidden.mask_value(name, "a"), "a", "{name}");
    }
}

#[test]
fn wrong_rules_are_rejected_by_name() {
    for (result, part) in [
        (rule(&[], &[], &[]), "0 entries"),
        (rule(&["pass*"], &[], &[]), "wildcards"),
        (rule(&["_"], &[], &[]), "not a field name"),
        (rule(&[], &["mail"], &[]), "use email"),
        (rule(&[], &[], &["("]), "missing closing"),
        (rule(&[], &[], &["a*"]), "empty text"),
    ] {
        let message = result.unwrap_err().to_string();
        assert!(
            message.starts_with("trefoil.hidden_fields.personal: ") && message.contains(part),
            "{message}"
        );
    }
}

#[test]
fn sets_are_joined_compared_and_stored() {
    let one = rule(&["pin"], &[], &[]).unwrap();
    let other = rule(&[], &[], &["pin"]).unwrap();
    let both = one.union(&other);
    assert_eq!(both, other.union(&both));
    assert!(both.includes(&one) && !one.includes(&other) && one.includes(&HiddenFields::default()));
    assert_eq!(both.mask_text("pin=1"), "***=***");
    let text = r#"[{"name":"personal","fields":["pin"],"values":[],"patterns":[]}]"#;
    assert_eq!(serde_json::to_string(&one).unwrap(), text);
    assert_eq!(serde_json::from_str::<HiddenFields>(text).unwrap().mask_text("pin=1"), "pin=***");
    for newer in [r#""values":["iban"]"#, r#""values":[],"keys":[]"#] {
        assert!(serde_json::from_str::<HiddenFields>(&text.replace(r#""values":[]"#, newer)).is_err());
    }
}

#[test]
fn a_guess_does_not_get_the_pseudonym_of_the_value() {
    let labels = |value| Labels::from_pairs([("password", value)]);
    assert_eq!(personal().mask_output_labels(labels("guess").as_ref()), labels(MASK));
    assert_eq!(personal().mask_output_labels(labels("***#12").as_ref()), labels("***#12"));
    let suffix = |tenant, name| pseudonym_key().suffix(&model::Tenant::new(tenant).unwrap(), name, "guess");
    assert!(suffix("a", "x") != suffix("b", "x") && suffix("a", "x") != suffix("a", "y"));
}

#[test]
fn the_segment_of_a_downsampled_sample_is_not_masked() {
    let hidden = rule(&["segment"], &[], &[r"\d{9,}"]).unwrap();
    let masker =
        masker::Masker::new(hidden.0, &pseudonym_key(), &model::Tenant::single(), model::Signal::Sample);
    let segment = model::segment::Segment::new(0, 300_000_000_000, 19, 300_000_000_000).unwrap();
    assert_eq!(masker.metadata(segment.metadata().as_ref()), None);
    assert!(masker.metadata(model::Labels::from_pairs([("order", "1234567890")]).as_ref()).is_some());
}

fn pseudonym_key() -> PseudonymKey {
    PseudonymKey::from_secret(b"the secret of the tests")
}

#[test]
fn servers_in_one_process_share_pseudonyms_only_if_they_share_the_secret() {
    let suffix = |key: &PseudonymKey| key.suffix(&model::Tenant::single(), "host", "web-1");
    assert_eq!(suffix(&pseudonym_key()), suffix(&pseudonym_key()));
    assert_ne!(suffix(&pseudonym_key()), suffix(&PseudonymKey::from_secret(b"another secret")));
    let random = PseudonymKey::default();
    assert_eq!(suffix(&random.clone()), suffix(&random));
    assert_ne!(suffix(&random), suffix(&PseudonymKey::default()));
}
