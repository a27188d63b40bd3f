use super::*;

const S: i64 = 1_000_000_000;

fn silence(name: &str, value: &str, starts: i64, ends: i64) -> Silence {
    let matcher =
        SilenceMatcher { name: name.to_owned(), value: value.to_owned(), is_regex: true, is_equal: true };
    Silence {
        id: String::new(),
        matchers: vec![matcher],
        starts_at: starts * S,
        ends_at: ends * S,
        updated_at: 0,
        created_by: "me".to_owned(),
        comment: "maintenance".to_owned(),
        annotations: BTreeMap::new(),
        repeats: None,
    }
}

#[test]
fn silences_match_while_they_are_active() {
    let (mut silences, labels) = (Silences::default(), Labels::from_pairs([("host", "db1")]));
    let id = silences.set(silence("host", "db.*", 10, 20), 0, || "a".to_owned()).unwrap();
    let matching = |silences: &Silences, second: i64| silences.matching(&labels, second * S).len();
    assert_eq!((matching(&silences, 9), matching(&silences, 10), matching(&silences, 20)), (0, 1, 0));
    let longer = Silence { id: id.clone(), ends_at: 30 * S, ..silences.get(&id).unwrap().clone() };
    assert_eq!(silences.set(longer, 15 * S, || panic!("the identity stays")).unwrap(), "a");
    let other = Silence { id: id.clone(), ..silence("host", "web.*", 10, 30) };
    assert_eq!(silences.set(other, 16 * S, || "b".to_owned()).unwrap(), "b");
    assert_eq!(silences.get("a").unwrap().state(16 * S), SilenceState::Expired);
    assert_eq!(matching(&silences, 17), 0);
    let stored = Silences::decode(&silences.encode()).unwrap();
    assert_eq!(stored.iter().collect::<Vec<_>>(), silences.iter().collect::<Vec<_>>());
    silences.remove_ended_before(20 * S);
    assert_eq!(silences.iter().count(), 1);
}

#[test]
fn a_silence_can_repeat() {
    let (mut silences, labels) = (Silences::default(), Labels::from_pairs([("host", "db1")]));
    let repeats = serde_json::from_str(r#"{"startTime": "01:00", "endTime": "02:00"}"#).unwrap();
    // From half past one on the first day until half past one on the third.
    let (starts, ends) = (90 * 60, 90 * 60 + 2 * 86_400);
    let silence = Silence { repeats: Some(repeats), ..silence("host", "db.*", starts, ends) };
    let id = silences.set(silence, 0, || "a".to_owned()).unwrap();
    let silences = Silences::decode(&silences.encode()).unwrap();
    let state = |minute: i64| silences.get(&id).unwrap().state(minute * 60 * S);
    let day = 24 * 60;
    for (minute, expected) in [
        (70, SilenceState::Pending),
        (90, SilenceState::Active),
        (120, SilenceState::Pending),
        (day + 60, SilenceState::Active),
        (2 * day + 89, SilenceState::Active),
        (2 * day + 90, SilenceState::Expired),
    ] {
        assert_eq!(state(minute), expected, "{minute}");
        let is_silenced = !silences.matching(&labels, minute * 60 * S).is_empty();
        assert_eq!(is_silenced, expected == SilenceState::Active, "{minute}");
    }
}

#[test]
fn invalid_silences_are_refused() {
    let mut silences = Silences::default();
    for silence in [
        silence("host", ".*", 0, 10),
        silence("host", "(", 0, 10),
        silence("host", "a", 20, 10),
        Silence { id: "none".to_owned(), ..silence("host", "a", 0, 10) },
    ] {
        assert!(silences.set(silence, 5 * S, || "a".to_owned()).is_err());
    }
    assert!(silences.expire("none", 0).is_err());
}
